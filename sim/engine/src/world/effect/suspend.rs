//! Machine suspension: a freeze in which the kernel and the monotonic clock stop too.

use super::Core;

impl Core {
    /// Returns `false` if the host is down or already suspended.
    pub(super) fn suspend(&mut self, host: usize) -> bool {
        if self.hosts[host].suspended_from.is_some() || !self.freeze(host) {
            return false;
        }
        let (peers, local_ns) = (self.hosts.len(), self.local_ns(host));
        self.hosts[host].suspended_from = Some(peers);
        self.hosts[host].clock.mark_suspension(local_ns);
        self.isolate(host);
        true
    }

    /// Restarts the clock and the links of a host, if it is suspended. Its process stays frozen.
    pub(super) fn resume(&mut self, host: usize) {
        let Some(peers) = self.hosts[host].suspended_from.take() else { return };
        self.hosts[host].clock.resume(self.now_ns);
        for other in (0..peers).filter(|other| *other != host) {
            self.rejoin(host, other);
            self.rejoin(other, host);
        }
    }
}
