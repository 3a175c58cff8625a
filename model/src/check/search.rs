//! Parallel, level-synchronous breadth-first search.
//!
//! Each level is completed even if it has a violation, so state counts do not depend on thread
//! scheduling.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Barrier, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::check::bounds::Bounds;
use crate::check::cache::SpaceCache;
use crate::check::intern::QuickSet;
use crate::check::livelock::{self, Livelock, Settling};
use crate::check::neighbour::exercised;
use crate::check::rule_set::RuleSet;
use crate::check::settle::SettlingStates;
use crate::check::space::Space;
use crate::check::successors::Successors;
use crate::check::visited::Visited;
use crate::design::setting::SettingSet;

/// The limits and options of a search.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits<'a> {
    pub(crate) threads: usize,
    pub(crate) memory_bytes_max: usize,
    /// Deeper states are not expanded.
    pub(crate) depth_max: Option<usize>,
    /// The search stops after the level at which it exceeds this many states.
    pub(crate) states_max: Option<u64>,
    pub(crate) deadlocks: Deadlocks,
    /// Whether to search for livelocks after an exhaustive search.
    pub(crate) checks_livelocks: bool,
    /// Whether to keep exploring non-violating states after a violation.
    pub(crate) explores_past_violations: bool,
    /// The settings to test for an effect on any step.
    pub(crate) settings_to_test: SettingSet,
    /// The search stops when this flag is set.
    pub(crate) stop: Option<&'a AtomicBool>,
}

/// The deadlock detection of a search; see [`settle`](super::settle).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Deadlocks {
    Ignored,
    /// Finds a deadlock if there is one, and continues to look for violations.
    Any,
    /// Checks every state, and ends at the level of the first deadlock.
    Nearest,
}

/// The progress of a search.
#[derive(Clone, Copy, Debug)]
pub struct Progress<'a> {
    /// The bound that is explored.
    pub bounds: &'a Bounds,
    /// Distinct states so far.
    pub unique_states: u64,
    /// States generated so far, including duplicates.
    pub generated_states: u64,
    /// The current search depth.
    pub depth: usize,
    /// The number of states waiting to be explored.
    pub frontier_states: u64,
    /// The time spent on this bound so far.
    pub elapsed: Duration,
    /// Current memory use.
    pub memory_bytes: usize,
}

impl Progress<'_> {
    /// Returns distinct states per second.
    pub fn rate(&self) -> f64 {
        #[expect(clippy::cast_precision_loss, reason = "a rate is an estimate")]
        let unique = self.unique_states as f64;
        unique / self.elapsed.as_secs_f64().max(1e-9)
    }
}

/// The reason why a search ended. A path lists fingerprints, starting at the initial state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum End {
    /// Every state was explored.
    Exhausted,
    /// No settled state is reachable from the end of the path.
    Deadlocked(Vec<u64>),
    /// Every state was explored, and a livelock starts at the end of the path.
    Livelocked(Vec<u64>, Box<Livelock>),
    /// A step from the end of the path violates an invariant.
    Violated(Vec<u64>),
    /// A limit or an interrupt ended the search.
    Stopped,
    /// The operations are not symmetric.
    Asymmetric,
}

/// The result and statistics of a search.
#[derive(Debug)]
pub(crate) struct Found {
    pub(crate) end: End,
    /// Whether a limit or an interrupt left states unexplored.
    pub(crate) is_cut_short: bool,
    pub(crate) unique_states: u64,
    pub(crate) generated_states: u64,
    pub(crate) depth: usize,
    pub(crate) peak_bytes: usize,
    /// The settings that any step read.
    pub(crate) asked: SettingSet,
    /// The tested settings for which another value would have changed a step.
    pub(crate) exercised: SettingSet,
    /// The liveness property that was established.
    pub(crate) settling: Settling,
    /// The invariants that checked an event.
    pub(crate) checked: RuleSet,
}

/// The size of a unit of work. A chunk stores each state as its length followed by its words.
const CHUNK_WORDS: usize = 4096;

fn states_in(mut chunk: &[u32]) -> impl Iterator<Item = &[u32]> {
    std::iter::from_fn(move || {
        let (length, words) = chunk.split_first()?;
        let (state, rest) = words.split_at(*length as usize);
        chunk = rest;
        Some(state)
    })
}

/// Further threads start at the first level with more chunks than this. Each must fill its own
/// cache, which is most of the work in a small search.
const SINGLE_THREAD_CHUNKS_MAX: usize = 4;

struct Shared<'a> {
    space: &'a Space,
    limits: Limits<'a>,
    visited: Visited<u64>,
    settling_states: Option<SettlingStates>,
    level: Mutex<Vec<Vec<u32>>>,
    next: Mutex<Vec<Vec<u32>>>,
    unique: AtomicU64,
    generated: AtomicU64,
    /// The unexpanded states of this level and the next.
    waiting: AtomicU64,
    frontier_bytes: AtomicUsize,
    cache_bytes: Vec<AtomicUsize>,
    peak_bytes: AtomicUsize,
    asked: Mutex<SettingSet>,
    checked: Mutex<RuleSet>,
    exercised: Mutex<SettingSet>,
    is_cut_short: AtomicBool,
    is_done: AtomicBool,
    has_panicked: AtomicBool,
    panic: Mutex<Option<Box<dyn Any + Send>>>,
    /// A state with a step that violates an invariant.
    violating: Mutex<Option<u64>>,
    is_deadlocked: AtomicBool,
    deadlocked: Mutex<Option<u64>>,
}

/// Explores every state within the limits.
pub(crate) fn search(
    space: &Space,
    limits: Limits<'_>,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Found {
    search_with_cache(&mut SpaceCache::new(space), limits, progress)
}

/// Like [`search`], with a cache that the caller can inspect afterwards. It holds only the calling
/// thread's steps.
#[expect(clippy::too_many_lines, reason = "the main loop and its setup")]
pub(crate) fn search_with_cache(
    cache: &mut SpaceCache<'_>,
    limits: Limits<'_>,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Found {
    let space = cache.space;
    let began = Instant::now();
    let mut shared = Shared {
        space,
        limits,
        visited: Visited::new(),
        settling_states: (limits.deadlocks != Deadlocks::Ignored).then(|| {
            if limits.checks_livelocks {
                SettlingStates::recording_starts()
            } else {
                SettlingStates::new()
            }
        }),
        level: Mutex::default(),
        next: Mutex::default(),
        unique: AtomicU64::new(1),
        generated: AtomicU64::new(1),
        waiting: AtomicU64::new(1),
        frontier_bytes: AtomicUsize::new(0),
        cache_bytes: (0..limits.threads).map(|_| AtomicUsize::new(0)).collect(),
        peak_bytes: AtomicUsize::new(0),
        asked: Mutex::default(),
        checked: Mutex::default(),
        exercised: Mutex::default(),
        is_cut_short: AtomicBool::new(false),
        is_done: AtomicBool::new(false),
        has_panicked: AtomicBool::new(false),
        panic: Mutex::default(),
        violating: Mutex::default(),
        is_deadlocked: AtomicBool::new(false),
        deadlocked: Mutex::default(),
    };
    let Ok(initial) = cache.initial() else {
        return shared.found(End::Violated(Vec::new()), 0);
    };
    shared.visited.insert(cache.fingerprint(&initial), 0);
    let mut chunk = vec![u32::try_from(initial.len()).expect("a state has fewer than 2^32 words")];
    chunk.extend(initial);
    shared.frontier_bytes.store(chunk.capacity() * size_of::<u32>(), Ordering::Relaxed);
    shared.level.lock().expect("lock is not poisoned").push(chunk);

    let barrier = Barrier::new(limits.threads);
    let mut depth = 0;
    std::thread::scope(|scope| {
        let (shared, barrier) = (&shared, &barrier);
        let run_worker = |index| {
            let mut cache = SpaceCache::new(shared.space);
            loop {
                barrier.wait();
                if shared.is_done.load(Ordering::Relaxed) {
                    shared.examine(&cache);
                    return;
                }
                shared.work_guarded(index, &mut cache, &mut || ());
                barrier.wait();
            }
        };
        let mut is_single_threaded = true;
        let mut reported = began;
        loop {
            if is_single_threaded && shared.chunks() > SINGLE_THREAD_CHUNKS_MAX {
                is_single_threaded = false;
                for index in 1..limits.threads {
                    scope.spawn(move || run_worker(index));
                }
            }
            let synchronize = || {
                if !is_single_threaded {
                    barrier.wait();
                }
            };
            synchronize();
            shared.work_guarded(0, cache, &mut || {
                if reported.elapsed() >= Duration::from_millis(200) {
                    reported = Instant::now();
                    progress(shared.progress(depth, began));
                }
            });
            synchronize();
            let is_last = shared.has_panicked.load(Ordering::Relaxed) || shared.advance_level();
            let is_deep = limits.depth_max.is_some_and(|max| depth >= max)
                || limits.states_max.is_some_and(|max| shared.unique.load(Ordering::Relaxed) > max);
            if is_last || is_deep {
                shared.is_cut_short.fetch_or(!is_last, Ordering::Relaxed);
                shared.is_done.store(true, Ordering::Relaxed);
                synchronize();
                if !is_last {
                    shared.check_frontier(cache);
                }
                shared.examine(cache);
                return;
            }
            depth += 1;
        }
    });
    if let Some(panic) = shared.panic.lock().unwrap_or_else(PoisonError::into_inner).take() {
        resume_unwind(panic);
    }
    progress(shared.progress(depth, began));
    let end = shared.end();
    let mut found = shared.found(end, depth);
    if found.end == End::Exhausted
        && let Some((starts, are_all)) =
            shared.settling_states.take().and_then(SettlingStates::into_starts)
    {
        let result = livelock::search(space, &starts, are_all);
        cache.asked_by_livelock_search = result.asked;
        found.asked = found.asked.or(result.asked);
        found.settling = result.settling;
        if let Some(livelock) = result.livelock {
            found.end = End::Livelocked(shared.path(livelock.origin), Box::new(livelock));
        }
    }
    found
}

impl Shared<'_> {
    /// Runs `work`, and records a panic so that the other threads do not block at the barrier.
    fn work_guarded(
        &self,
        index: usize,
        cache: &mut SpaceCache<'_>,
        after_chunk: &mut dyn FnMut(),
    ) {
        let work = AssertUnwindSafe(|| self.work(index, cache, after_chunk));
        if let Err(panic) = catch_unwind(work) {
            self.has_panicked.store(true, Ordering::Relaxed);
            *self.panic.lock().unwrap_or_else(PoisonError::into_inner) = Some(panic);
        }
    }

    /// Expands states until this level has none left.
    fn work(&self, index: usize, cache: &mut SpaceCache<'_>, after_chunk: &mut dyn FnMut()) {
        let mut successors = Successors::default();
        let mut fresh = Vec::with_capacity(CHUNK_WORDS);
        let mut fresh_states = 0;
        // The states of the next level that this thread has found.
        let mut next_level = QuickSet::default();
        let defers = self.limits.deadlocks == Deadlocks::Any;
        loop {
            let Some(chunk) = self.level.lock().expect("lock is not poisoned").pop() else { break };
            if self.must_stop() {
                break;
            }
            let mut generated = 0;
            let mut taken = 0;
            for state in states_in(&chunk) {
                taken += 1;
                let mut is_deferred = false;
                cache.expand(state, &mut successors);
                let parent = cache.fingerprint(state);
                generated += successors.len() as u64;
                for (_, successor) in successors.iter() {
                    let Some(successor) = successor else {
                        let mut violating = self.violating.lock().expect("lock is not poisoned");
                        violating.get_or_insert(parent);
                        continue;
                    };
                    let fingerprint = cache.fingerprint(successor);
                    let is_fresh = self.visited.insert(fingerprint, parent);
                    if defers {
                        if is_fresh {
                            next_level.insert(fingerprint);
                        }
                        is_deferred = is_deferred
                            || (is_fresh || next_level.contains(&fingerprint))
                                && cache.is_fault_free(state, successor);
                    }
                    if !is_fresh {
                        continue;
                    }
                    fresh_states += 1;
                    fresh.push(
                        u32::try_from(successor.len()).expect("a state has fewer than 2^32 words"),
                    );
                    fresh.extend_from_slice(successor);
                    if fresh.len() >= CHUNK_WORDS {
                        let full = std::mem::replace(&mut fresh, Vec::with_capacity(CHUNK_WORDS));
                        self.enqueue(full, std::mem::take(&mut fresh_states));
                    }
                }
                if let Some(settling_states) = &self.settling_states {
                    settling_states.record_start(cache, state);
                }
                if !is_deferred {
                    self.check_settling(cache, state);
                }
            }
            self.frontier_bytes.fetch_sub(chunk.capacity() * size_of::<u32>(), Ordering::Relaxed);
            self.generated.fetch_add(generated, Ordering::Relaxed);
            self.waiting.fetch_sub(taken, Ordering::Relaxed);
            self.cache_bytes[index].store(cache.bytes(), Ordering::Relaxed);
            self.measure();
            after_chunk();
        }
        self.enqueue(fresh, fresh_states);
        let mut asked = self.asked.lock().expect("lock is not poisoned");
        *asked = asked.or(cache.asked);
        let mut checked = self.checked.lock().expect("lock is not poisoned");
        *checked = checked.or(cache.checked);
    }

    fn check_settling(&self, cache: &mut SpaceCache<'_>, state: &[u32]) {
        // One deadlock is enough, and proving one is slow.
        if let Some(settling_states) = &self.settling_states
            && !self.is_deadlocked.load(Ordering::Relaxed)
            && !settling_states.settles(cache, state)
        {
            self.is_deadlocked.store(true, Ordering::Relaxed);
            self.deadlocked
                .lock()
                .expect("lock is not poisoned")
                .get_or_insert(cache.fingerprint(state));
        }
    }

    /// Checks the states that a limit leaves unexpanded, because earlier states rely on them.
    fn check_frontier(&self, cache: &mut SpaceCache<'_>) {
        if self.limits.deadlocks == Deadlocks::Any {
            for chunk in &*self.level.lock().expect("lock is not poisoned") {
                states_in(chunk).for_each(|state| self.check_settling(cache, state));
            }
        }
    }

    /// Records the settings that one thread's steps exercised, unless the search ended early.
    fn examine(&self, cache: &SpaceCache<'_>) {
        let is_violated = || self.violating.lock().expect("lock is not poisoned").is_some();
        if !self.limits.settings_to_test.is_empty() && !self.must_stop() && !is_violated() {
            let found = exercised(cache, self.limits.settings_to_test);
            let mut exercised = self.exercised.lock().expect("lock is not poisoned");
            *exercised = exercised.or(found);
        }
    }

    fn enqueue(&self, mut chunk: Vec<u32>, states: u64) {
        if chunk.is_empty() {
            return;
        }
        chunk.shrink_to_fit();
        self.frontier_bytes.fetch_add(chunk.capacity() * size_of::<u32>(), Ordering::Relaxed);
        self.unique.fetch_add(states, Ordering::Relaxed);
        self.waiting.fetch_add(states, Ordering::Relaxed);
        self.next.lock().expect("lock is not poisoned").push(chunk);
    }

    /// The number of unclaimed chunks in this level.
    fn chunks(&self) -> usize {
        self.level.lock().expect("lock is not poisoned").len()
    }

    /// Advances to the next level. Returns `true` if the search is over.
    fn advance_level(&self) -> bool {
        let next = std::mem::take(&mut *self.next.lock().expect("lock is not poisoned"));
        let is_violated = self.violating.lock().expect("lock is not poisoned").is_some();
        let is_over = next.is_empty()
            || self.must_stop()
            || self.limits.deadlocks == Deadlocks::Nearest
                && self.is_deadlocked.load(Ordering::Relaxed)
            || is_violated && !self.limits.explores_past_violations;
        *self.level.lock().expect("lock is not poisoned") = next;
        is_over
    }

    fn must_stop(&self) -> bool {
        if self.limits.stop.is_some_and(|stop| stop.load(Ordering::Relaxed)) {
            self.is_cut_short.store(true, Ordering::Relaxed);
        }
        self.is_cut_short.load(Ordering::Relaxed)
            || self.space.is_asymmetric()
            || self.has_panicked.load(Ordering::Relaxed)
    }

    fn memory_bytes(&self) -> usize {
        let caches: usize =
            self.cache_bytes.iter().map(|bytes| bytes.load(Ordering::Relaxed)).sum();
        self.visited.bytes()
            + self.frontier_bytes.load(Ordering::Relaxed)
            + self.space.bytes()
            + self.settling_states.as_ref().map_or(0, SettlingStates::bytes)
            + caches
    }

    fn measure(&self) {
        let bytes = self.memory_bytes();
        self.peak_bytes.fetch_max(bytes, Ordering::Relaxed);
        if bytes > self.limits.memory_bytes_max {
            self.is_cut_short.store(true, Ordering::Relaxed);
        }
    }

    fn progress(&self, depth: usize, began: Instant) -> Progress<'_> {
        Progress {
            bounds: self.space.system.bounds(),
            unique_states: self.unique.load(Ordering::Relaxed),
            generated_states: self.generated.load(Ordering::Relaxed),
            depth,
            frontier_states: self.waiting.load(Ordering::Relaxed),
            elapsed: began.elapsed(),
            memory_bytes: self.memory_bytes(),
        }
    }

    fn end(&self) -> End {
        let violating = *self.violating.lock().expect("lock is not poisoned");
        let deadlocked = *self.deadlocked.lock().expect("lock is not poisoned");
        if self.space.is_asymmetric() {
            End::Asymmetric
        } else if let Some(fingerprint) = violating {
            End::Violated(self.path(fingerprint))
        } else if let Some(fingerprint) = deadlocked {
            End::Deadlocked(self.path(fingerprint))
        } else if self.is_cut_short.load(Ordering::Relaxed) {
            End::Stopped
        } else {
            End::Exhausted
        }
    }

    /// The fingerprints from the initial state to `last`.
    fn path(&self, last: u64) -> Vec<u64> {
        let mut path = vec![last];
        while let Some(parent) = self.visited.get(path[path.len() - 1]).filter(|p| *p != 0) {
            path.push(parent);
        }
        path.reverse();
        path
    }

    fn found(&self, end: End, depth: usize) -> Found {
        Found {
            end,
            is_cut_short: self.is_cut_short.load(Ordering::Relaxed),
            unique_states: self.unique.load(Ordering::Relaxed),
            generated_states: self.generated.load(Ordering::Relaxed),
            depth,
            peak_bytes: self.peak_bytes.load(Ordering::Relaxed),
            asked: *self.asked.lock().expect("lock is not poisoned"),
            exercised: *self.exercised.lock().expect("lock is not poisoned"),
            settling: Settling::SomeRun,
            checked: *self.checked.lock().expect("lock is not poisoned"),
        }
    }
}
