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

/// The event bits of `epoll` and `poll`.
pub(crate) mod events {
    /// Reported even if not requested.
    pub(crate) const ALWAYS: u32 = HAS_FAILED | IS_OVER;
    pub(crate) const TO_READ: u32 = bits(libc::EPOLLIN | libc::EPOLLRDNORM);
    pub(crate) const TO_WRITE: u32 = bits(libc::EPOLLOUT | libc::EPOLLWRNORM);
    pub(crate) const HAS_FAILED: u32 = bits(libc::EPOLLERR);
    pub(crate) const IS_OVER: u32 = bits(libc::EPOLLHUP);
    pub(crate) const PEER_HAS_ENDED: u32 = bits(libc::EPOLLRDHUP);
    pub(super) const EDGE_TRIGGERED: u32 = bits(libc::EPOLLET);
    pub(super) const ONE_SHOT: u32 = bits(libc::EPOLLONESHOT);
    /// The bits that select a reporting mode rather than an event.
    pub(super) const MANNER: u32 =
        EDGE_TRIGGERED | ONE_SHOT | bits(libc::EPOLLWAKEUP | libc::EPOLLEXCLUSIVE);

    const fn bits(flags: i32) -> u32 {
        flags.cast_unsigned()
    }
}

impl Ready {
    /// Converts to `epoll` bits.
    pub(crate) fn events(self) -> u32 {
        [
            (self.to_read, events::TO_READ),
            (self.to_write, events::TO_WRITE),
            (self.peer_has_ended, events::PEER_HAS_ENDED),
            (self.is_over, events::IS_OVER),
            (self.has_failed, events::HAS_FAILED),
        ]
        .iter()
        .filter(|(is, _)| *is)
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
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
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
        is: u32,
    ) -> io::Result<()> {
        if self.interests.contains_key(&watched) {
            return Err(error(EEXIST));
        }
        let mut interest = Interest { wanted, data, is_queued: false };
        if interest.note(is) {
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
        is: u32,
    ) -> io::Result<()> {
        let interest = self.interests.get_mut(&watched).ok_or_else(|| error(ENOENT))?;
        (interest.wanted, interest.data) = (wanted, data);
        if interest.note(is) {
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
    pub(crate) fn forget(&mut self, place: usize) {
        self.interests.retain(|watched, _| watched.0 != place);
        self.queue.retain(|queued| queued.0 != place);
    }

    /// Queues the interests that match a description's new readiness.
    pub(crate) fn happened(&mut self, place: usize, is: u32) {
        let at_place = (place, i32::MIN)..=(place, i32::MAX);
        for (watched, interest) in self.interests.range_mut(at_place) {
            if interest.note(is) {
                self.queue.push_back(*watched);
            }
        }
    }

    /// Whether it may have events to report.
    pub(crate) fn has_queued(&self) -> bool {
        !self.queue.is_empty()
    }

    /// A non-blocking `epoll_wait`: passes up to `max` events to `tell`, and returns their number.
    pub(crate) fn take(
        &mut self,
        max: usize,
        mut is: impl FnMut(usize) -> u32,
        mut tell: impl FnMut(Event),
    ) -> usize {
        let mut told = 0;
        for _ in 0..self.queue.len() {
            if told == max {
                break;
            }
            let Some(watched) = self.queue.pop_front() else { break };
            let Some(interest) = self.interests.get_mut(&watched) else { continue };
            interest.is_queued = false;
            let events = interest.tells(is(watched.0));
            if events == 0 {
                continue;
            }
            told += 1;
            tell(Event { events, data: interest.data });
            if interest.wanted & events::ONE_SHOT != 0 {
                // Disabled until `EPOLL_CTL_MOD` rearms it.
                interest.wanted &= events::MANNER;
            } else if interest.wanted & events::EDGE_TRIGGERED == 0 {
                interest.is_queued = true;
                self.queue.push_back(watched);
            }
        }
        told
    }
}

impl Interest {
    /// Marks the interest as queued if it has events to report. Returns whether the caller must
    /// queue it.
    fn note(&mut self, is: u32) -> bool {
        !self.is_queued && self.tells(is) != 0 && {
            self.is_queued = true;
            true
        }
    }

    /// The subset of `readiness` to report.
    fn tells(&self, is: u32) -> u32 {
        if self.wanted & !events::MANNER == 0 { 0 } else { is & (self.wanted | events::ALWAYS) }
    }
}

#[cfg(test)]
mod tests {
    use super::events::{EDGE_TRIGGERED, ONE_SHOT, TO_READ, TO_WRITE};
    use super::*;

    const AT: Watched = (3, 7);

    fn poll(manner: u32) -> Poll {
        let mut poll = Poll::default();
        poll.add(AT, TO_READ | manner, 42, 0).unwrap();
        poll
    }

    fn take(poll: &mut Poll, is: impl FnMut(usize) -> u32) -> Vec<Event> {
        let mut told = Vec::new();
        assert_eq!(poll.take(8, is, |event| told.push(event)), told.len());
        told
    }

    #[test]
    fn what_is_the_case_is_told_again_and_again() {
        let mut poll = poll(0);
        assert_eq!(take(&mut poll, |_| TO_READ), [], "nothing has happened");
        poll.happened(3, TO_WRITE);
        assert!(!poll.has_queued(), "nobody wants to know that");
        poll.happened(3, TO_READ);
        for _ in 0..2 {
            assert_eq!(take(&mut poll, |_| TO_READ), [Event { events: TO_READ, data: 42 }]);
        }
        assert_eq!(take(&mut poll, |_| 0), [], "it is over");
        assert!(!poll.has_queued());
    }

    #[test]
    fn an_edge_is_told_once_for_each_time_that_something_happens() {
        let mut poll = poll(EDGE_TRIGGERED);
        for _ in 0..2 {
            poll.happened(3, TO_READ);
            assert_eq!(take(&mut poll, |_| TO_READ).len(), 1);
            assert_eq!(take(&mut poll, |_| TO_READ).len(), 0);
        }
    }

    #[test]
    fn one_shot_is_one_until_it_is_wanted_again() {
        let mut poll = poll(ONE_SHOT);
        poll.happened(3, TO_READ);
        assert_eq!(take(&mut poll, |_| TO_READ).len(), 1);
        poll.happened(3, TO_READ);
        assert_eq!(take(&mut poll, |_| TO_READ).len(), 0);
        poll.change(AT, TO_READ | ONE_SHOT, 43, TO_READ).unwrap();
        assert_eq!(take(&mut poll, |_| TO_READ), [Event { events: TO_READ, data: 43 }]);
    }

    #[test]
    fn what_is_closed_is_forgotten() {
        let mut poll = poll(0);
        poll.happened(3, TO_READ);
        poll.forget(3);
        assert_eq!(take(&mut poll, |_| TO_READ), []);
        assert!(poll.add(AT, TO_READ, 1, 0).is_ok());
        assert!(poll.add(AT, TO_READ, 1, 0).is_err());
        assert!(poll.remove(AT).is_ok());
        assert!(poll.remove(AT).is_err());
    }
}
