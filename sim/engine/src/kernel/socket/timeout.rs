//! TCP's timeouts: keepalive, `TCP_USER_TIMEOUT` and the retransmission limit.
//!
//! Acknowledgements and probes are not packets. The world reports data that cannot be acknowledged,
//! and decides at each deadline whether the peer would respond. A healthy connection therefore
//! needs no timer, unless it has keepalive or its window is closed.

use libc::{IPPROTO_TCP, SO_KEEPALIVE, SOL_SOCKET};

use super::option::{
    Options, TCP_KEEPCNT, TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_SYNCNT, TCP_USER_TIMEOUT,
};

const SECOND_NS: u64 = 1_000_000_000;

/// The retransmission timeout doubles from the minimum to the maximum.
const RTO_MIN_NS: u64 = SECOND_NS / 5;
const RTO_MAX_NS: u64 = 120 * SECOND_NS;

/// Linux's default retransmission limits: `tcp_retries2`, and the one for a closed socket.
const RETRIES: u32 = 15;
const ORPHAN_RETRIES: u32 = 8;

/// The timer state of one end of a connection.
#[derive(Default, Debug)]
pub(super) struct Timeouts {
    /// The deadline that the world has scheduled.
    pub(super) scheduled_ns: Option<u64>,
    /// The time of the connection's last segment.
    active_ns: u64,
    unanswered_probes: u32,
    pub(super) unacknowledged_since_ns: Option<u64>,
    pub(super) window_closed_since_ns: Option<u64>,
}

/// The action that is due at a deadline.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Expiry {
    Wait,
    /// A probe reaches the peer, which resets a connection that it does not know.
    Probe,
    /// The connection times out.
    Abort,
}

impl Timeouts {
    pub(super) fn note_activity(&mut self, now_ns: u64) {
        (self.active_ns, self.unanswered_probes) = (now_ns, 0);
    }

    /// The deadline of a pending `connect`, if an option limits it.
    pub(super) fn connect_deadline_ns(&self, options: &Options) -> Option<u64> {
        let retries = options.explicit(IPPROTO_TCP, TCP_SYNCNT);
        let by_retries = retries.map(|retries| backoff_ns(SECOND_NS, retries.unsigned_abs()));
        // Linux first checks the user timeout when it retransmits the SYN.
        let by_user = user_timeout_ns(options).map(|limit_ns| limit_ns.max(SECOND_NS));
        let limit_ns = by_retries.into_iter().chain(by_user).min()?;
        Some(self.active_ns.saturating_add(limit_ns))
    }

    /// The next deadline of an established connection.
    pub(super) fn deadline_ns(
        &self,
        options: &Options,
        is_orphan: bool,
        now_ns: u64,
    ) -> Option<u64> {
        if let Some(since_ns) = self.stalled_since_ns() {
            let retry_ns = now_ns.saturating_add((now_ns - since_ns + RTO_MIN_NS).min(RTO_MAX_NS));
            return Some(
                retry_ns.min(self.stall_deadline_ns(options, is_orphan).unwrap_or(u64::MAX)),
            );
        }
        self.keepalive_deadline_ns(options).filter(|_| !is_orphan)
    }

    /// Handles a deadline of an established connection.
    pub(super) fn expire(
        &mut self,
        options: &Options,
        is_orphan: bool,
        is_reachable: bool,
        now_ns: u64,
    ) -> Expiry {
        let has_passed =
            |deadline_ns: Option<u64>| deadline_ns.is_some_and(|at_ns| at_ns <= now_ns);
        if is_reachable && self.unacknowledged_since_ns.take().is_some() {
            self.note_activity(now_ns);
            return Expiry::Wait;
        }
        let is_exhausted = if self.stalled_since_ns().is_some() {
            has_passed(self.stall_deadline_ns(options, is_orphan))
                || user_timeout_ns(options).is_none() && self.unanswered_probes > RETRIES
        } else if !has_passed(self.deadline_ns(options, is_orphan, now_ns)) {
            return Expiry::Wait;
        } else if let Some(limit_ns) = user_timeout_ns(options) {
            self.unanswered_probes > 0 && now_ns - self.active_ns >= limit_ns
        } else {
            self.unanswered_probes >= options.get(IPPROTO_TCP, TCP_KEEPCNT).unsigned_abs()
        };
        if is_exhausted {
            return Expiry::Abort;
        }
        if is_reachable {
            self.note_activity(now_ns);
            return Expiry::Probe;
        }
        // Retransmissions are limited by time, not by their number.
        self.unanswered_probes += u32::from(self.unacknowledged_since_ns.is_none());
        Expiry::Wait
    }

    fn stalled_since_ns(&self) -> Option<u64> {
        self.unacknowledged_since_ns.or(self.window_closed_since_ns)
    }

    /// Without a user timeout, a peer that answers probes may keep its window closed indefinitely.
    fn stall_deadline_ns(&self, options: &Options, is_orphan: bool) -> Option<u64> {
        let retries = if is_orphan { ORPHAN_RETRIES } else { RETRIES };
        let default_ns = self.unacknowledged_since_ns.map(|_| backoff_ns(RTO_MIN_NS, retries));
        Some(self.stalled_since_ns()?.saturating_add(user_timeout_ns(options).or(default_ns)?))
    }

    fn keepalive_deadline_ns(&self, options: &Options) -> Option<u64> {
        options.is_on(SOL_SOCKET, SO_KEEPALIVE).then(|| {
            let seconds = |name| u64::from(options.get(IPPROTO_TCP, name).unsigned_abs());
            let probing = u64::from(self.unanswered_probes) * seconds(TCP_KEEPINTVL);
            self.active_ns.saturating_add((seconds(TCP_KEEPIDLE) + probing) * SECOND_NS)
        })
    }
}

fn user_timeout_ns(options: &Options) -> Option<u64> {
    let limit_ms = options.get(IPPROTO_TCP, TCP_USER_TIMEOUT).unsigned_abs();
    (limit_ms > 0).then(|| u64::from(limit_ms) * 1_000_000)
}

/// The time until a transmission and all its retries have timed out.
fn backoff_ns(first_ns: u64, retries: u32) -> u64 {
    (0..=retries).map(|retry| (first_ns << retry.min(10)).min(RTO_MAX_NS)).sum()
}
