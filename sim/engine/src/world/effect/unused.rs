//! Telling watchers about the faults that were injected, but met nothing to act on.

use super::{Active, Core, Half, Loss, Sight};
use crate::fault::{DiskFault, Fault, ProxyFault};

/// Watchers are shown this when a fault ends or is cancelled without having had an effect.
#[doc(hidden)]
pub struct UnusedFault(pub Fault);

impl Core {
    pub(super) fn show_unused(&mut self, fault: Fault) {
        let unused = UnusedFault(fault);
        if let Some(host) = unused.0.hosts().first() {
            self.observers.see(&Sight::Shown { at_ns: self.now_ns, host, what: &unused });
        }
    }

    /// Shows the faults that still wait for their target.
    pub(super) fn show_armed_as_unused(&mut self) {
        let name = |host: usize| self.hosts[host].name.to_string();
        let mut armed: Vec<_> = self.faults.unused().cloned().collect();
        for &Loss { client, server, half } in &self.network.losses {
            armed.push(match half {
                Half::Request => Fault::LoseRequest { from: name(client), to: name(server) },
                Half::Response => Fault::LoseResponse { from: name(client), to: name(server) },
            });
        }
        for &(from, to, extra_ns) in &self.network.late {
            armed.push(Fault::Late { from: name(from), to: name(to), extra_us: extra_ns / 1_000 });
        }
        for &((from, to), kind) in &self.network.proxies.armed {
            armed.push(ProxyFault::new(name(from), name(to), kind).into());
        }
        for fault in armed {
            self.show_unused(fault);
        }
    }

    /// Call it before the fault's end releases any packets.
    pub(super) fn show_if_unused(&mut self, active: &Active) {
        let earlier = self.faults.earlier_traffic.remove(&active.id);
        if (earlier.is_some() && earlier == self.traffic_under(&active.fault))
            || self.network.proxies.outages.is_unused(active.id)
        {
            self.show_unused(active.fault.clone());
        }
    }

    /// The number of packets, lookups or uses of a disk so far that a fault would have met. `None` for a fault of anything else.
    pub(super) fn traffic_under(&mut self, fault: &Fault) -> Option<u64> {
        let links = match fault {
            Fault::DnsFailure { host, .. } | Fault::DnsDelay { host, .. } => {
                return Some(
                    self.network.lookup_counts.get(&self.host_of(host)).map_or(0, |count| *count),
                );
            }
            Fault::Disk(
                DiskFault::Fail { host, .. }
                | DiskFault::FailSync { host, .. }
                | DiskFault::FailMetadata { host, .. }
                | DiskFault::Fill { host, .. }
                | DiskFault::Slow { host, .. }
                | DiskFault::Latency { host, .. },
            ) => return Some(self.hosts[self.host_of(host)].disk.use_count),
            Fault::LoseDatagrams { from, to, .. }
            | Fault::DuplicateDatagrams { from, to, .. }
            | Fault::ReorderDatagrams { from, to, .. } => {
                return Some(self.link_between(from, to).datagram_count);
            }
            // It also stops the acknowledgements of the other direction.
            Fault::PartitionOneWay { from, to, .. } => {
                [(from, to), (to, from)].map(|(a, b)| (self.host_of(a), self.host_of(b))).into()
            }
            Fault::Delay { from, to, .. }
            | Fault::SlowLink { from, to, .. }
            | Fault::ShortReads { from, to, .. } => vec![(self.host_of(from), self.host_of(to))],
            Fault::Partition { a, b, .. } => [self.pairs(a, b), self.pairs(b, a)].concat(),
            Fault::PartitionGroups { groups, .. } => self.pairs_across(groups),
            _ => return None,
        };
        Some(links.into_iter().map(|(from, to)| self.network.link(from, to).packet_count).sum())
    }
}
