//! The threads of programs: which is running, and which has sent each packet.

use std::collections::BTreeMap;

use super::Call;
use crate::world::Sight;
use crate::world::guest::ThreadTurn;

/// The thread that each program is running.
#[derive(Default)]
pub(crate) struct RunningThreads(BTreeMap<String, u64>);

impl RunningThreads {
    pub(crate) fn see(&mut self, sight: &Sight<'_>) {
        if let Sight::Shown { host, what, .. } = *sight
            && let Some(&ThreadTurn(thread)) = what.downcast_ref()
        {
            // Turns are frequent, so only a host's first one allocates.
            match self.0.get_mut(host) {
                Some(running) => *running = thread,
                None => _ = self.0.insert(host.into(), thread),
            }
        }
    }

    pub(crate) fn on(&self, host: &str) -> Option<u64> {
        self.0.get(host).copied()
    }
}

/// The thread that has sent each packet. It must see `Shown` and `Leaves` from the start of a run.
#[derive(Default)]
pub(crate) struct PacketThreads {
    running: RunningThreads,
    /// By sender and recipient, in the order of the packets.
    links: BTreeMap<String, BTreeMap<String, Vec<Option<u64>>>>,
}

impl PacketThreads {
    pub(crate) fn see(&mut self, sight: &Sight<'_>) {
        self.running.see(sight);
        if let Sight::Leaves { host, to, .. } = *sight {
            let link = self.links.entry(host.into()).or_default().entry(to.into()).or_default();
            link.push(self.running.on(host));
        }
    }

    pub(crate) fn sender(&self, call: &Call) -> Option<u64> {
        self.of_packet(&call.client, &call.server, *call.packets.as_ref()?.start())
    }

    /// The later packets of a long response may wait for the window, and leave during another thread's turn.
    pub(crate) fn responder(&self, call: &Call) -> Option<u64> {
        self.of_packet(&call.server, &call.client, *call.response.as_ref()?.packets.start())
    }

    fn of_packet(&self, from: &str, to: &str, nth: u64) -> Option<u64> {
        let index = usize::try_from(nth.checked_sub(1)?).ok()?;
        *self.links.get(from)?.get(to)?.get(index)?
    }
}
