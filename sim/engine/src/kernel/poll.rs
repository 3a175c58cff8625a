//! `epoll`.
//!
//! A change to a watched descriptor puts it in a queue. A wait returns the queued descriptors that
//! are still ready. An edge-triggered interest is reported once per change, and a level-triggered
//! one for as long as it is ready.

use std::collections::{BTreeMap, VecDeque};
use std::io;

use libc::{EEXIST, ENOENT};

use super::error;
use super::socket::Ready;

/// The event bits of `epoll` and `poll`. `libc` has them only on Linux, and the engine also builds on macOS.
pub(crate) mod events {
    /// Reported even if not requested.
    pub(crate) const ALWAYS: u32 = ERROR | HANGUP;
    pub(crate) const READABLE: u32 = 0x41;
    pub(crate) const WRITABLE: u32 = 0x104;
    pub(crate) const ERROR: u32 = 0x8;
    pub(crate) const HANGUP: u32 = 0x10;
    pub(crate) const READ_HANGUP: u32 = 0x2000;
    pub(super) const EDGE_TRIGGERED: u32 = 1 << 31;
    pub(super) const ONE_SHOT: u32 = 1 << 30;
    /// The bits that select a reporting mode rather than an event.
    pub(super) const MODE: u32 = 0xf << 28;

    #[cfg(target_os = "linux")]
    const _: () = {
        assert!(READABLE.cast_signed() == libc::EPOLLIN | libc::EPOLLRDNORM);
        assert!(WRITABLE.cast_signed() == libc::EPOLLOUT | libc::EPOLLWRNORM);
        assert!(ERROR.cast_signed() == libc::EPOLLERR);
        assert!(HANGUP.cast_signed() == libc::EPOLLHUP);
        assert!(READ_HANGUP.cast_signed() == libc::EPOLLRDHUP);
        assert!(EDGE_TRIGGERED.cast_signed() == libc::EPOLLET);
        assert!(ONE_SHOT.cast_signed() == libc::EPOLLONESHOT);
        let other_modes = MODE ^ EDGE_TRIGGERED ^ ONE_SHOT;
        assert!(other_modes.cast_signed() == libc::EPOLLWAKEUP | libc::EPOLLEXCLUSIVE);
    };
}

impl Ready {
    /// Converts to `epoll` bits.
    pub(crate) fn events(self) -> u32 {
        [
            (self.is_readable, events::READABLE),
            (self.is_writable, events::WRITABLE),
            (self.peer_has_ended, events::READ_HANGUP),
            (self.is_over, events::HANGUP),
            (self.has_failed, events::ERROR),
        ]
        .iter()
        .filter(|(readiness, _)| *readiness)
        .fold(0, |bits, (_, more)| bits | more)
    }
}

/// A watched descriptor: the index of its description, and its number.
pub(crate) type Watched = (usize, i32);

/// An `epoll` instance.
#[derive(Default, Debug)]
pub(crate) struct Poll {
    interests: BTreeMap<Watched, Interest>,
    queue: VecDeque<Watched>,
}

#[derive(Clone, Copy, Debug)]
struct Interest {
    wanted: u32,
    data: u64,
    is_queued: bool,
}

/// An `epoll_event`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub struct Event {
    /// The event bits.
    pub events: u32,
    /// The user data that was registered with the interest.
    pub data: u64,
}

impl Poll {
    /// `EPOLL_CTL_ADD`. `readiness` is the descriptor's current state.
    pub(crate) fn add(
        &mut self,
        watched: Watched,
        wanted: u32,
        data: u64,
        readiness: u32,
    ) -> io::Result<()> {
        if self.interests.contains_key(&watched) {
            return Err(error(EEXIST));
        }
        let mut interest = Interest { wanted, data, is_queued: false };
        if interest.note(readiness) {
            self.queue.push_back(watched);
        }
        self.interests.insert(watched, interest);
        Ok(())
    }

    /// `EPOLL_CTL_MOD`.
    pub(crate) fn change(
        &mut self,
        watched: Watched,
        wanted: u32,
        data: u64,
        readiness: u32,
    ) -> io::Result<()> {
        let interest = self.interests.get_mut(&watched).ok_or_else(|| error(ENOENT))?;
        (interest.wanted, interest.data) = (wanted, data);
        if interest.note(readiness) {
            self.queue.push_back(watched);
        }
        Ok(())
    }

    /// `EPOLL_CTL_DEL`.
    pub(crate) fn remove(&mut self, watched: Watched) -> io::Result<()> {
        self.queue.retain(|queued| *queued != watched);
        self.interests.remove(&watched).map(drop).ok_or_else(|| error(ENOENT))
    }

    /// Removes the interests in a closed description.
    pub(crate) fn forget(&mut self, index: usize) {
        self.interests.retain(|watched, _| watched.0 != index);
        self.queue.retain(|queued| queued.0 != index);
    }

    /// Queues the interests that match a description's new readiness.
    pub(crate) fn readiness_changed(&mut self, index: usize, readiness: u32) {
        let of_description = (index, i32::MIN)..=(index, i32::MAX);
        for (watched, interest) in self.interests.range_mut(of_description) {
            if interest.note(readiness) {
                self.queue.push_back(*watched);
            }
        }
    }

    /// Whether it may have events to report.
    pub(crate) fn has_queued(&self) -> bool {
        !self.queue.is_empty()
    }

    /// A non-blocking `epoll_wait`: passes up to `max` events to `report`, and counts them.
    pub(crate) fn take(
        &mut self,
        max: usize,
        mut readiness: impl FnMut(usize) -> u32,
        mut report: impl FnMut(Event),
    ) -> usize {
        let mut reported = 0;
        for _ in 0..self.queue.len() {
            if reported == max {
                break;
            }
            let Some(watched) = self.queue.pop_front() else { break };
            let Some(interest) = self.interests.get_mut(&watched) else { continue };
            interest.is_queued = false;
            let events = interest.reportable(readiness(watched.0));
            if events == 0 {
                continue;
            }
            reported += 1;
            report(Event { events, data: interest.data });
            if interest.wanted & events::ONE_SHOT != 0 {
                // Disabled until `EPOLL_CTL_MOD` rearms it.
                interest.wanted &= events::MODE;
            } else if interest.wanted & events::EDGE_TRIGGERED == 0 {
                interest.is_queued = true;
                self.queue.push_back(watched);
            }
        }
        reported
    }
}

impl Interest {
    /// Marks the interest as queued if it has events to report. Returns whether the caller must
    /// queue it.
    fn note(&mut self, readiness: u32) -> bool {
        !self.is_queued && self.reportable(readiness) != 0 && {
            self.is_queued = true;
            true
        }
    }

    /// The subset of `readiness` to report.
    fn reportable(&self, readiness: u32) -> u32 {
        if self.wanted & !events::MODE == 0 {
            0
        } else {
            readiness & (self.wanted | events::ALWAYS)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::events::{EDGE_TRIGGERED, ONE_SHOT, READABLE, WRITABLE};
    use super::*;

    const AT: Watched = (3, 7);

    fn poll(mode: u32) -> Poll {
        let mut poll = Poll::default();
        poll.add(AT, READABLE | mode, 42, 0).unwrap();
        poll
    }

    fn take(poll: &mut Poll, readiness: impl FnMut(usize) -> u32) -> Vec<Event> {
        let mut reported = Vec::new();
        assert_eq!(poll.take(8, readiness, |event| reported.push(event)), reported.len());
        reported
    }

    #[test]
    fn level_triggered_events_repeat_while_ready() {
        let mut poll = poll(0);
        assert_eq!(take(&mut poll, |_| READABLE), [], "nothing has happened");
        poll.readiness_changed(3, WRITABLE);
        assert!(!poll.has_queued(), "the event was not requested");
        poll.readiness_changed(3, READABLE);
        for _ in 0..2 {
            assert_eq!(take(&mut poll, |_| READABLE), [Event { events: READABLE, data: 42 }]);
        }
        assert_eq!(take(&mut poll, |_| 0), [], "it is no longer ready");
        assert!(!poll.has_queued());
    }

    #[test]
    fn edge_triggered_events_are_reported_once_per_change() {
        let mut poll = poll(EDGE_TRIGGERED);
        for _ in 0..2 {
            poll.readiness_changed(3, READABLE);
            assert_eq!(take(&mut poll, |_| READABLE).len(), 1);
            assert_eq!(take(&mut poll, |_| READABLE).len(), 0);
        }
    }

    #[test]
    fn one_shot_is_disabled_until_rearmed() {
        let mut poll = poll(ONE_SHOT);
        poll.readiness_changed(3, READABLE);
        assert_eq!(take(&mut poll, |_| READABLE).len(), 1);
        poll.readiness_changed(3, READABLE);
        assert_eq!(take(&mut poll, |_| READABLE).len(), 0);
        poll.change(AT, READABLE | ONE_SHOT, 43, READABLE).unwrap();
        assert_eq!(take(&mut poll, |_| READABLE), [Event { events: READABLE, data: 43 }]);
    }

    #[test]
    fn closing_removes_the_interest() {
        let mut poll = poll(0);
        poll.readiness_changed(3, READABLE);
        poll.forget(3);
        assert_eq!(take(&mut poll, |_| READABLE), []);
        assert!(poll.add(AT, READABLE, 1, 0).is_ok());
        assert!(poll.add(AT, READABLE, 1, 0).is_err());
        assert!(poll.remove(AT).is_ok());
        assert!(poll.remove(AT).is_err());
    }
}
