//! The threads of a process: their wait states, and the choice of the next one to run.
//!
//! One thread has the turn, and keeps it until it blocks. The next is sampled from the runnable
//! ones, so the interleaving depends only on the seed.

use std::collections::BTreeSet;

use rand_chacha::ChaCha8Rng;

use crate::random::choose;

/// Identifies a thread among the live threads of its process.
pub type Name = usize;

/// The initial thread of a process, which always exists.
pub(crate) const MAIN: Name = 0;

/// The condition that a thread waits for, besides its deadline.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Awaits {
    /// Its next turn, after a yield.
    Turn,
    /// None: it sleeps until its deadline.
    Deadline,
    /// A futex wake-up with any of these bits.
    Wake {
        /// The address of the futex.
        address: usize,
        /// The bit mask, as in `FUTEX_WAIT_BITSET`.
        bits: u32,
    },
    /// The exit of another thread.
    End(Name),
    /// The readiness of any of these descriptors, each with its requested `epoll` or `poll` bits.
    Events(Vec<(i32, u32)>),
}

/// The outcome of a wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Waited {
    /// The condition was met.
    Came,
    /// The deadline has passed.
    TimedOut,
    /// The wait can never end, because all other threads depend on the waiting one.
    CannotEnd,
}

/// A thread, and the handle through which it gets turns.
#[derive(Debug)]
struct Thread<S> {
    name: Name,
    /// Its real id, once it has reported that.
    number: Option<i32>,
    seat: Option<S>,
    state: State,
    /// It gets no turn before this monotonic time.
    frozen_until_ns: u64,
}

#[derive(PartialEq, Eq, Debug)]
enum State {
    /// It has the turn or had it last. The value is the outcome of its last wait.
    Runs(Waited),
    Waits {
        awaits: Awaits,
        /// The deadline, in monotonic time.
        until_ns: Option<u64>,
    },
}

/// All threads of a process.
#[derive(Debug)]
pub(crate) struct Threads<S> {
    /// In creation order.
    all: Vec<Thread<S>>,
    running: Name,
    /// The thread that had the turn most recently.
    last: Name,
    random: Option<ChaCha8Rng>,
    /// Every futex address on which a thread has waited.
    addresses: BTreeSet<usize>,
}

impl<S> Default for Threads<S> {
    fn default() -> Self {
        let main = Thread {
            name: MAIN,
            number: None,
            seat: None,
            state: State::Runs(Waited::Came),
            frozen_until_ns: 0,
        };
        Self {
            all: vec![main],
            running: MAIN,
            last: MAIN,
            random: None,
            addresses: BTreeSet::new(),
        }
    }
}

impl<S: Clone> Threads<S> {
    /// Adds a runnable thread.
    pub(crate) fn begin(&mut self, name: Name, seat: S, random: impl FnOnce() -> ChaCha8Rng) {
        self.random.get_or_insert_with(random);
        let state = State::Waits { awaits: Awaits::Turn, until_ns: None };
        self.all.push(Thread { name, number: None, seat: Some(seat), state, frozen_until_ns: 0 });
    }

    /// Removes a thread, and returns whether it existed.
    pub(crate) fn end(&mut self, name: Name) -> bool {
        let before = self.all.len();
        self.all.retain(|thread| thread.name != name);
        self.all.len() < before
    }

    /// Records the real id of the running thread.
    pub(crate) fn introduce(&mut self, number: i32) {
        self.running_thread().number = Some(number);
    }

    /// Whether a thread has this real id.
    pub(crate) fn has(&self, number: i32) -> bool {
        self.all.iter().any(|thread| thread.number == Some(number))
    }

    /// Whether the main thread is the only one.
    pub(crate) fn is_alone(&self) -> bool {
        self.all.len() == 1
    }

    /// Whether the main thread has the turn.
    pub(crate) fn is_main_running(&self) -> bool {
        self.running == MAIN
    }

    /// The live threads in creation order.
    pub(crate) fn names(&self) -> impl Iterator<Item = Name> {
        self.all.iter().map(|thread| thread.name)
    }

    /// The thread that had the turn most recently.
    pub(crate) fn last(&self) -> Name {
        self.last
    }

    /// Records that the main thread starts a turn without having waited.
    pub(crate) fn start_main_turn(&mut self) {
        self.last = MAIN;
    }

    /// Denies a thread its turns until a monotonic time.
    pub(crate) fn freeze(&mut self, name: Name, until_ns: u64) {
        if let Some(thread) = self.all.iter_mut().find(|thread| thread.name == name) {
            thread.frozen_until_ns = thread.frozen_until_ns.max(until_ns);
        }
    }

    pub(crate) fn thaw(&mut self, name: Name) {
        if let Some(thread) = self.all.iter_mut().find(|thread| thread.name == name) {
            thread.frozen_until_ns = 0;
        }
    }

    /// Whether the thread that has the turn is frozen.
    pub(crate) fn is_frozen(&self, monotonic_ns: u64) -> bool {
        self.all
            .iter()
            .any(|thread| thread.name == self.running && thread.frozen_until_ns > monotonic_ns)
    }

    /// Whether a thread has ever waited on this futex address.
    pub(crate) fn knows(&self, address: usize) -> bool {
        self.addresses.contains(&address)
    }

    /// Blocks the running thread until `awaits` is met or the monotonic clock reaches `until_ns`.
    /// Returns its seat.
    pub(crate) fn wait(&mut self, awaits: Awaits, until_ns: Option<u64>) -> Option<S> {
        if let Awaits::Wake { address, .. } = awaits {
            self.addresses.insert(address);
        }
        let thread = self.running_thread();
        thread.state = State::Waits { awaits, until_ns };
        thread.seat.clone()
    }

    /// The outcome of the running thread's last wait.
    pub(crate) fn waited(&mut self) -> Waited {
        match self.running_thread().state {
            State::Runs(waited) => waited,
            State::Waits { .. } => unreachable!("the running thread is not waiting"),
        }
    }

    /// Resumes the running thread from a wait that can never end.
    pub(crate) fn abandon_wait(&mut self) {
        self.running_thread().state = State::Runs(Waited::CannotEnd);
    }

    fn running_thread(&mut self) -> &mut Thread<S> {
        let running = self.running;
        let mut threads = self.all.iter_mut();
        threads.find(|thread| thread.name == running).expect("the running thread exists")
    }

    /// Wakes up to `at_most` threads that wait on `address` for any of `bits`. Returns their
    /// number.
    pub(crate) fn wake(&mut self, address: usize, bits: u32, at_most: usize) -> usize {
        let mut woken = 0;
        while woken < at_most && self.knows(address) {
            let is_woken = |thread: &Thread<S>| {
                matches!(thread.state, State::Waits { awaits: Awaits::Wake { address: at, bits: any }, .. }
                    if at == address && any & bits != 0)
            };
            let Some(index) = self.draw(is_woken) else { break };
            self.all[index].state = State::Waits { awaits: Awaits::Turn, until_ns: None };
            woken += 1;
        }
        woken
    }

    /// Gives the turn to a random runnable thread, if there is one. `is_ready` checks a set of
    /// descriptors. The main thread has no seat.
    pub(crate) fn next(
        &mut self,
        monotonic_ns: u64,
        mut is_ready: impl FnMut(&[(i32, u32)]) -> bool,
    ) -> Option<(Name, Option<S>)> {
        let ends = self.all.iter().map(|thread| self.end_of(thread, monotonic_ns, &mut is_ready));
        let ends: Vec<_> = ends.collect();
        let index = self.draw_index(&ends)?;
        let thread = &mut self.all[index];
        thread.state = State::Runs(ends[index]?);
        self.running = thread.name;
        self.last = thread.name;
        Some((thread.name, thread.seat.clone()))
    }

    /// Whether any thread is runnable at this time.
    pub(crate) fn is_runnable(
        &self,
        monotonic_ns: u64,
        mut is_ready: impl FnMut(&[(i32, u32)]) -> bool,
    ) -> bool {
        let mut threads = self.all.iter();
        threads.any(|thread| self.end_of(thread, monotonic_ns, &mut is_ready).is_some())
    }

    /// Returns the turn to the main thread, which schedules the others.
    pub(crate) fn return_to_main(&mut self) {
        self.running = MAIN;
    }

    /// The earliest deadline of any thread after `monotonic_ns`.
    pub(crate) fn earliest_ns(&self, monotonic_ns: u64) -> Option<u64> {
        let deadline = |thread: &Thread<S>| match thread.state {
            _ if thread.frozen_until_ns > monotonic_ns => Some(thread.frozen_until_ns),
            State::Waits { until_ns, .. } => until_ns,
            State::Runs(_) => None,
        };
        self.all.iter().filter_map(deadline).filter(|until_ns| *until_ns > monotonic_ns).min()
    }

    /// The threads that are waiting to be woken, each with its address.
    pub(crate) fn sleepers(&self) -> impl Iterator<Item = (Name, usize)> {
        self.all.iter().filter_map(|thread| match thread.state {
            State::Waits { awaits: Awaits::Wake { address, .. }, .. } => {
                Some((thread.name, address))
            }
            _ => None,
        })
    }

    /// The seats of the remaining threads.
    pub(crate) fn seats(&self) -> impl Iterator<Item = &S> {
        self.all.iter().filter_map(|thread| thread.seat.as_ref())
    }

    /// The outcome of a thread's wait, if it ends at this time.
    fn end_of(
        &self,
        thread: &Thread<S>,
        monotonic_ns: u64,
        is_ready: &mut impl FnMut(&[(i32, u32)]) -> bool,
    ) -> Option<Waited> {
        let State::Waits { awaits, until_ns } = &thread.state else { return None };
        if thread.frozen_until_ns > monotonic_ns {
            return None;
        }
        let is_met = match awaits {
            Awaits::Turn => true,
            Awaits::Deadline | Awaits::Wake { .. } => false,
            Awaits::End(name) => self.all.iter().all(|other| other.name != *name),
            Awaits::Events(wanted) => is_ready(wanted),
        };
        if is_met {
            return Some(Waited::Came);
        }
        until_ns.filter(|until_ns| *until_ns <= monotonic_ns).map(|_| Waited::TimedOut)
    }

    fn draw(&mut self, is_selected: impl Fn(&Thread<S>) -> bool) -> Option<usize> {
        let selected: Vec<_> =
            self.all.iter().map(|thread| is_selected(thread).then_some(())).collect();
        self.draw_index(&selected)
    }

    /// Samples the index of a `Some`. Consumes randomness only if there are several.
    fn draw_index<T>(&mut self, among: &[Option<T>]) -> Option<usize> {
        let candidates = among.iter().enumerate().filter(|(_, candidates)| candidates.is_some());
        let indices: Vec<_> = candidates.map(|(index, _)| index).collect();
        match (&indices[..], &mut self.random) {
            ([], _) => None,
            ([_, _, ..], Some(random)) => Some(*choose(random, &indices)),
            ([first, ..], _) => Some(*first),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Seed;

    fn of(names: &[Name]) -> Threads<Name> {
        let mut threads = Threads::default();
        for name in names {
            threads.begin(*name, *name, || Seed(7).stream("threads"));
        }
        threads
    }

    /// Runs threads until none is runnable at this time. Each then sleeps forever.
    fn turns(threads: &mut Threads<Name>, monotonic_ns: u64) -> Vec<(Name, Waited)> {
        let mut turns = Vec::new();
        while let Some((name, seat)) = threads.next(monotonic_ns, |_| false) {
            assert_eq!(seat, Some(name));
            turns.push((name, threads.waited()));
            threads.wait(Awaits::Deadline, None);
            threads.return_to_main();
        }
        turns.sort_by_key(|(name, _)| *name);
        turns
    }

    #[test]
    fn each_thread_resumes_when_its_condition_is_met() {
        let mut threads = of(&[1, 2, 3, 4]);
        let at_seven = |bits| Awaits::Wake { address: 7, bits };
        let awaited = [
            (at_seven(1), Some(50)),
            (at_seven(2), None),
            (Awaits::End(2), None),
            (Awaits::Events(vec![(9, 1)]), Some(10)),
        ];
        for _ in 0..4 {
            let (name, _) = threads.next(0, |_| false).unwrap();
            let (awaits, until_ns) = awaited[name - 1].clone();
            assert_eq!(threads.wait(awaits, until_ns), Some(name));
        }
        threads.return_to_main();
        assert_eq!((threads.earliest_ns(0), threads.earliest_ns(10)), (Some(10), Some(50)));
        assert!(threads.knows(7));
        assert!(!threads.is_runnable(9, |_| false));
        assert!(threads.is_runnable(9, |wanted| wanted == [(9, 1)]));
        assert_eq!(turns(&mut threads, 10), [(4, Waited::TimedOut)]);

        assert_eq!(threads.wake(8, !0, 9), 0, "no thread waits on this address");
        assert_eq!(threads.wake(7, 2, 9), 1, "the other one waits for another bit");
        assert_eq!(turns(&mut threads, 49), [(2, Waited::Came)]);
        threads.end(2);
        assert_eq!(turns(&mut threads, 50), [(1, Waited::TimedOut), (3, Waited::Came)]);
    }

    #[test]
    fn wake_respects_its_limit() {
        let mut threads = of(&[1, 2, 3]);
        for _ in 0..3 {
            threads.next(0, |_| false).unwrap();
            threads.wait(Awaits::Wake { address: 7, bits: !0 }, None);
        }
        assert_eq!(threads.wake(7, !0, 2), 2);
        assert_eq!(turns(&mut threads, 0).len(), 2);
        assert_eq!(threads.wake(7, !0, 2), 1);
    }

    /// Every order occurs, and equal seeds give equal orders.
    #[test]
    fn the_seed_determines_the_schedule() {
        let order = |seed| {
            let mut threads = Threads::default();
            for name in 1..=3 {
                threads.begin(name, (), || Seed(seed).stream("threads"));
            }
            let next = |_| {
                let (name, _) = threads.next(0, |_| false)?;
                threads.wait(Awaits::Deadline, None);
                Some(name)
            };
            (0..3).filter_map(next).collect::<Vec<_>>()
        };
        let orders: BTreeSet<_> = (0..100).map(order).collect();
        assert_eq!(orders.len(), 6);
        assert_eq!(order(5), order(5));
    }
}
