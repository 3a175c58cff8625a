//! One direction between two hosts: the arrival times of its packets.
//!
//! A link preserves order, which the sockets require of TCP segments. Faults can drop, duplicate
//! and reorder datagrams.

use std::collections::VecDeque;

use rand_chacha::ChaCha8Rng;

use crate::kernel::packet::Packet;
use crate::random::between;

/// One direction between two hosts.
#[derive(Default)]
pub(super) struct Link {
    /// The link's own stream of latencies. Created on first use.
    pub(super) latencies: Option<ChaCha8Rng>,
    last_arrival_ns: u64,
    /// The latest arrival of a packet that a fault has delayed.
    delayed_until_ns: u64,
    /// The packets that have met it, whatever their fate, and the datagrams among them.
    pub(super) packet_count: u64,
    pub(super) datagram_count: u64,
    /// The number of partitions that cut it.
    pub(super) cuts: u32,
    /// The number of those that also hold datagrams.
    pub(super) holds: u32,
    /// The sum of the active delays.
    pub(super) extra_ns: u64,
    /// The packets that wait for the end of a partition.
    pub(super) held: VecDeque<Packet>,
    /// The active bandwidth limits.
    pub(super) bytes_per_s: Vec<u64>,
    /// The time until which earlier packets occupy it.
    busy_until_ns: u64,
    pub(super) datagrams: DatagramFaults,
    /// Samples the offsets at which segments are split. Created on first use.
    pub(super) splits: Option<Box<ChaCha8Rng>>,
}

impl Link {
    /// Holds or drops a packet that a partition blocks.
    pub(super) fn stop(&mut self, packet: Packet) {
        if self.holds > 0 || !packet.can_be_lost() {
            self.held.push_back(packet);
        }
    }

    /// Records the arrival time of a packet that a fault has delayed.
    pub(super) fn delays_until(&mut self, at_ns: u64) {
        self.delayed_until_ns = self.delayed_until_ns.max(at_ns);
    }

    /// Forgets the arrival times of in-flight packets if a fault has delayed any, and returns
    /// whether it has.
    pub(super) fn reset_delayed_arrivals(&mut self, now_ns: u64) -> bool {
        let has_delayed = std::mem::take(&mut self.delayed_until_ns) > now_ns;
        if has_delayed {
            self.last_arrival_ns = now_ns;
            self.busy_until_ns = now_ns;
        }
        has_delayed
    }

    /// The time at which a packet that is sent now has been fully transmitted.
    pub(super) fn depart_ns(&mut self, now_ns: u64, bytes: u32) -> u64 {
        let Some(bytes_per_s) = self.bytes_per_s.iter().min() else { return now_ns };
        let takes_ns = u64::from(bytes) * 1_000_000_000 / (*bytes_per_s).max(1);
        self.busy_until_ns = self.busy_until_ns.max(now_ns).saturating_add(takes_ns);
        self.busy_until_ns
    }

    /// Like [`arrive_ns`](Self::arrive_ns), but preserves the link's order.
    pub(super) fn arrive_in_order_ns(&mut self, depart_ns: u64, latency_ns: u64) -> u64 {
        self.in_order_from(self.arrive_ns(depart_ns, latency_ns))
    }

    /// Like [`in_order_ns`](Self::in_order_ns), and also orders later packets after this one.
    pub(super) fn in_order_from(&mut self, at_ns: u64) -> u64 {
        self.last_arrival_ns = self.last_arrival_ns.max(at_ns);
        self.last_arrival_ns
    }

    /// Whether a delay or a bandwidth limit is active.
    pub(super) fn is_slow(&self) -> bool {
        self.extra_ns > 0 || !self.bytes_per_s.is_empty()
    }

    /// The earliest arrival at or after `at_ns` that overtakes no earlier packet.
    pub(super) fn in_order_ns(&self, at_ns: u64) -> u64 {
        self.last_arrival_ns.max(at_ns)
    }

    /// The arrival time of a packet that may overtake others.
    pub(super) fn arrive_ns(&self, depart_ns: u64, latency_ns: u64) -> u64 {
        depart_ns.saturating_add(latency_ns.saturating_add(self.extra_ns))
    }
}

/// The active datagram faults of a link, with one entry per fault.
#[derive(Default)]
pub(super) struct DatagramFaults {
    /// Shared by all of these faults. Created on first use.
    pub(super) random: Option<ChaCha8Rng>,
    /// The percentages of datagrams dropped.
    pub(super) loss: Vec<u64>,
    /// The percentages of datagrams duplicated.
    pub(super) duplication: Vec<u64>,
    /// The percentages of datagrams delayed, each with the maximum delay in nanoseconds.
    pub(super) reordering: Vec<(u64, u64)>,
}

/// The effect of the active faults on one datagram.
#[derive(Clone, Copy, Default)]
pub(super) struct DatagramFate {
    pub(super) is_lost: bool,
    /// The latency of its duplicate, if there is one.
    pub(super) copy_ns: Option<u64>,
    /// The extra delay, if it is reordered.
    pub(super) reorder_ns: Option<u64>,
}

impl DatagramFaults {
    pub(super) fn is_active(&self) -> bool {
        !(self.loss.is_empty() && self.duplication.is_empty() && self.reordering.is_empty())
    }

    /// Samples the fate of the next datagram.
    pub(super) fn draw(
        &mut self,
        profile: LinkProfile,
        stream: impl FnOnce() -> ChaCha8Rng,
    ) -> DatagramFate {
        let random = self.random.get_or_insert_with(stream);
        let is_hit = |random: &mut _, percent| between(random, 1, 100) <= percent;
        let mut fate = DatagramFate::default();
        for percent in &self.loss {
            fate.is_lost |= is_hit(random, *percent);
        }
        for percent in &self.duplication {
            if is_hit(random, *percent) {
                fate.copy_ns = Some(profile.draw_ns(random));
            }
        }
        for (percent, extra_ns) in &self.reordering {
            if is_hit(random, *percent) {
                let reorder_ns = fate.reorder_ns.unwrap_or(0);
                fate.reorder_ns = Some(reorder_ns.saturating_add(between(random, 1, *extra_ns)));
            }
        }
        fate
    }
}

/// Removes the entry of a fault that has ended.
pub(super) fn remove_one<T: PartialEq>(entries: &mut Vec<T>, ended: &T) {
    let index = entries.iter().position(|entry| entry == ended);
    entries.remove(index.expect("a fault that ends is active"));
}

/// The range of packet latencies.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LinkProfile {
    /// The minimum latency.
    pub latency_us_min: u64,
    /// The maximum latency.
    pub latency_us_max: u64,
}

impl LinkProfile {
    /// Samples a latency.
    pub(super) fn draw_ns(self, random: &mut ChaCha8Rng) -> u64 {
        between(random, self.latency_us_min, self.latency_us_max).saturating_mul(1_000)
    }
}
