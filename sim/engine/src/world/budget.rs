//! The step and memory limits of a run, and the host to report when one is exceeded.

use std::mem::size_of;

use super::WorldConfig;
use super::engine::{Core, ScheduledEvent};
use super::record::Record;
use crate::kernel::packet::Packet;

/// The interval between memory measurements.
const STEPS_BETWEEN_COUNTS: u64 = 1 << 12;

/// An exceeded limit, and the host that consumed the largest share.
pub(super) enum Exceeded {
    Steps { host: usize },
    Memory { host: usize },
}

impl Core {
    /// Returns the exceeded limit, if any.
    pub(super) fn check_budgets(&mut self, config: &WorldConfig) -> Option<Exceeded> {
        if self.scheduler.steps < self.scheduler.memory_counted_at.min(config.steps_max) {
            return None;
        }
        self.measure(config)
    }

    #[cold]
    fn measure(&mut self, config: &WorldConfig) -> Option<Exceeded> {
        if self.scheduler.steps >= config.steps_max {
            let host = largest_share(self.hosts.iter().map(|host| host.poll_counts.polls));
            return Some(Exceeded::Steps { host });
        }
        self.scheduler.memory_counted_at = self.scheduler.steps + STEPS_BETWEEN_COUNTS;
        let memory = self.memory();
        let is_exceeded = memory.iter().sum::<u64>() > config.memory_max_bytes;
        is_exceeded.then(|| Exceeded::Memory { host: largest_share(memory.into_iter()) })
    }

    /// The bytes that the world retains for each host: its events, and its undelivered packets.
    fn memory(&self) -> Vec<u64> {
        let mut memory: Vec<_> = self.hosts.iter().map(|host| host.record_bytes).collect();
        for event in self.queue.iter() {
            if let ScheduledEvent::Arrival { from, packet, .. } = event {
                memory[*from] += packet_bytes(packet);
            }
        }
        for (from, packet) in self.network.held() {
            memory[from] += packet_bytes(packet);
        }
        for (index, host) in self.hosts.iter().enumerate() {
            memory[index] +=
                host.outbox.iter().map(|(_, packet)| packet_bytes(packet)).sum::<u64>();
            for (from, packet) in &host.inbox {
                memory[*from] += packet_bytes(packet);
            }
        }
        memory
    }
}

/// The size of a record whose event serializes to `written` bytes.
pub(super) fn record_bytes(written: usize) -> u64 {
    (size_of::<Record>() + written) as u64
}

fn packet_bytes(packet: &Packet) -> u64 {
    (size_of::<Packet>() + packet.data().len()) as u64
}

/// The index of the first host with the largest share.
fn largest_share(shares: impl Iterator<Item = u64>) -> usize {
    let shares = shares.enumerate();
    shares.max_by_key(|(host, share)| (*share, usize::MAX - host)).map_or(0, |(host, _)| host)
}
