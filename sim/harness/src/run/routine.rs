//! Tells an idle system's polls and heartbeats from work.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use crate::plan::role_of;
use crate::run::is_inspector;
use crate::system::horizon::Action;
use crate::world::{SentPacket, Sight, Tapped, World};

/// Repetitions within this time count as one occurrence.
const BURST: Duration = Duration::from_millis(900);

/// An action is routine from this occurrence on.
const ROUTINE_FROM: u32 = 3;

struct Occurrences {
    count: u32,
    first: Duration,
    last: Duration,
}

/// The actions of a world's hosts.
#[derive(Default)]
pub(super) struct Routine {
    seen: BTreeMap<Action, Occurrences>,
    /// The hosts that have sent a request.
    callers: BTreeSet<String>,
    /// The time of the latest request to each host.
    called_at: BTreeMap<String, Duration>,
    /// The actions that were not routine, since the news was last taken.
    pub(super) news: BTreeSet<Action>,
    /// The actions that are never routine, because another run has seen a violation after them.
    pub(super) suspects: BTreeSet<Action>,
    pub(super) restarts: u32,
}

impl Routine {
    pub(super) fn watch(world: &mut World) -> Rc<RefCell<Self>> {
        let routine = Rc::<RefCell<Self>>::default();
        let (watcher, tap) = (Rc::clone(&routine), Rc::clone(&routine));
        world.watch(move |sight| watcher.borrow_mut().sees(sight));
        world.tap(move |tapped| {
            if let Tapped::Packet(packet) = tapped {
                tap.borrow_mut().add_packet(packet);
            }
        });
        routine
    }

    fn sees(&mut self, sight: &Sight<'_>) {
        match *sight {
            Sight::Event(record) if !is_inspector(&record.host) => {
                let (host, event) = (role_of(&record.host).into(), record.event.kind().to_string());
                self.add(record.at_ns, Action::Emits { host, event });
            }
            Sight::Syncs { at_ns, host }
                if !is_inspector(host) && !self.is_checkpoint(at_ns, host) =>
            {
                self.add(at_ns, Action::Syncs { host: role_of(host).into() });
            }
            Sight::Up { .. } => self.restarts += 1,
            _ => {}
        }
    }

    /// Whether a sync is the housekeeping of a database: a host that is polled, but was not asked just now.
    fn is_checkpoint(&self, at_ns: u64, host: &str) -> bool {
        let is_poll = |(action, seen): (&Action, &Occurrences)| {
            seen.count >= ROUTINE_FROM
                && matches!(action, Action::Sends { to, .. } if to == role_of(host))
        };
        !self.callers.contains(host)
            && self.called_at.get(host).is_some_and(|at| *at + BURST < Duration::from_nanos(at_ns))
            && self.seen.iter().any(is_poll)
    }

    fn add_packet(&mut self, packet: &SentPacket) {
        let SentPacket { at_ns, from, to, data, .. } = packet;
        if is_inspector(from) || is_inspector(to) {
            return;
        }
        if packet.is_from_client && from != to {
            self.callers.insert(from.to_string());
            self.called_at.insert(to.to_string(), Duration::from_nanos(*at_ns));
        }
        let (from, to) = (role_of(from).into(), role_of(to).into());
        self.add(*at_ns, Action::Sends { from, to, size: size_without_numbers(data) });
    }

    fn add(&mut self, at_ns: u64, action: Action) {
        let at = Duration::from_nanos(at_ns);
        let first = Occurrences { count: 1, first: at, last: at };
        let seen = self.seen.entry(action.clone()).or_insert(first);
        if at >= seen.last + BURST {
            (seen.count, seen.last) = (seen.count + 1, at);
        }
        if seen.count < ROUTINE_FROM || self.suspects.contains(&action) {
            self.news.insert(action);
        }
    }

    /// Whether there was work since the last call.
    pub(super) fn take_news(&mut self) -> bool {
        !std::mem::take(&mut self.news).is_empty()
    }

    /// Forgets the actions that have stopped recurring, so that another job is news again. Returns them.
    pub(super) fn forget_workload(&mut self, now: Duration) -> BTreeSet<Action> {
        let (recurring, ended) =
            std::mem::take(&mut self.seen).into_iter().partition(|(_, seen)| {
                let period = || seen.last.saturating_sub(seen.first) / (seen.count - 1);
                seen.count >= ROUTINE_FROM && now <= seen.last + 2 * period()
            });
        self.seen = recurring;
        self.news.clear();
        self.restarts = 0;
        ended.into_keys().collect()
    }

    /// Whether every known action has occurred since this time.
    pub(super) fn has_recurred_since(&self, time: Duration) -> bool {
        self.seen.values().all(|seen| seen.last >= time)
    }

    pub(super) fn actions_since(&self, time: Duration) -> BTreeSet<Action> {
        let recent = self.seen.iter().filter(|(_, seen)| seen.last >= time);
        recent.map(|(action, _)| action.clone()).collect()
    }

    /// The place of each calling host in the order of waking: 1 if it also serves, or else 2.
    pub(super) fn tiers(&self) -> BTreeMap<String, u32> {
        let tier =
            |host: &String| (host.clone(), if self.called_at.contains_key(host) { 1 } else { 2 });
        self.callers.iter().map(tier).collect()
    }
}

/// The size of a message, in which each word with a digit counts as one byte. Polls carry times and ids.
fn size_without_numbers(data: &[u8]) -> usize {
    if !data.is_ascii() {
        return data.len();
    }
    let words =
        data.chunk_by(|one, next| one.is_ascii_alphanumeric() && next.is_ascii_alphanumeric());
    words.map(|word| if word.iter().any(u8::is_ascii_digit) { 1 } else { word.len() }).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_and_ids_do_not_change_a_size() {
        assert_eq!(size_without_numbers(b"due 9.5 a1"), size_without_numbers(b"due 10.25 77fe"));
        assert_ne!(size_without_numbers(b"jobs: []"), size_without_numbers(b"jobs: [7]"));
    }

    #[test]
    fn a_sync_is_work_unless_a_polled_database_makes_it_unasked() {
        const SECOND_NS: u64 = 1_000_000_000;
        let mut routine = Routine::default();
        for second in 0..3 {
            assert!(!routine.is_checkpoint(60 * SECOND_NS, "db"));
            routine.add_packet(&SentPacket {
                at_ns: second * SECOND_NS,
                from: "worker".into(),
                to: "db".into(),
                connection: None,
                is_from_client: true,
                data: "poll".into(),
            });
        }
        assert!(routine.is_checkpoint(60 * SECOND_NS, "db"));
        assert!(!routine.is_checkpoint(2 * SECOND_NS + 1, "db"));
    }

    #[test]
    fn only_an_action_that_still_recurs_is_routine() {
        let mut routine = Routine::default();
        let add = |routine: &mut Routine, host: &str, second: u64| {
            routine.add(second * 1_000_000_000, Action::Syncs { host: host.into() });
        };
        for round in 0..5 {
            add(&mut routine, "worker", round);
            add(&mut routine, "poller", 10 * round);
        }
        routine.forget_workload(Duration::from_secs(45));
        add(&mut routine, "poller", 90);
        assert!(!routine.take_news());
        add(&mut routine, "worker", 90);
        assert!(routine.take_news());
        routine.suspects.insert(Action::Syncs { host: "poller".into() });
        add(&mut routine, "poller", 100);
        assert!(routine.take_news());
    }
}
