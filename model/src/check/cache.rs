//! A per-thread cache over the [`Space`].

use std::ops::Range;

use crate::check::intern::QuickMap;
use crate::check::kind::Facts;
use crate::check::reduction::fingerprint::Fingerprints;
use crate::check::rule_set::RuleSet;
use crate::check::space::{InputNumber, NONE, RemainingBudget, Space};
use crate::check::successors::Successors;
use crate::check::system::{Leave, System};
use crate::design::setting::SettingSet;

/// The interned result of a local step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Outcome {
    pub(crate) component: u32,
    pub(crate) events: u32,
    /// The offset of its messages in `SpaceCache::sends`.
    pub(super) sends: u32,
    pub(super) sends_count: u32,
}

/// The result of feeding a step's events to the invariants.
#[derive(Clone, Copy)]
struct Observed {
    monitor: u32,
    checked: RuleSet,
    is_violation: bool,
}

/// The slot, component, tick and input of a local step.
pub(crate) type LocalStep = (usize, u32, u8, InputNumber);

/// One thread's cached results for a [`Space`].
pub(crate) struct SpaceCache<'a> {
    pub(crate) space: &'a Space,
    /// The settings read by any step so far.
    pub(crate) asked: SettingSet,
    /// The settings read by the livelock search, whose steps are not cached here.
    pub(crate) asked_by_livelock_search: SettingSet,
    /// The cached steps, indexed by tick.
    pub(super) steps: Vec<QuickMap<u64, Outcome>>,
    /// The settings that each cached step read.
    pub(super) asked_by_step: Vec<(SettingSet, LocalStep)>,
    pub(crate) sends: Vec<u32>,
    observed: QuickMap<u64, Observed>,
    /// The invariants that have checked an event within the bounds.
    pub(crate) checked: RuleSet,
    /// Each component's range of `signals`.
    armed: Vec<Option<(u32, u32)>>,
    pub(super) signals: Vec<(u32, Leave)>,
    backups: QuickMap<u32, u32>,
    switched: QuickMap<u32, (u32, bool)>,
    remaining_budgets: Vec<Option<RemainingBudget>>,
    remaining_numbers: QuickMap<RemainingBudget, u32>,
    pub(crate) settled: Vec<u32>,
    pub(crate) facts: Vec<Option<Facts>>,
    /// The results of the queries in `facts`.
    pub(crate) answers: QuickMap<u64, u32>,
    pub(super) fingerprints: Fingerprints,
    /// The number of steps of each kind considered for the symmetry check.
    pub(super) symmetry_checks: QuickMap<u64, usize>,
    pub(crate) steps_ahead: Successors,
    pub(crate) ahead: Successors,
}

/// Returns the value cached at `index`, computing it if necessary.
pub(crate) fn memoize(table: &mut Vec<u32>, index: u32, compute: impl FnOnce() -> u32) -> u32 {
    let index = index as usize;
    if index >= table.len() {
        table.resize((index + 1).next_power_of_two(), NONE);
    }
    if table[index] == NONE {
        table[index] = compute();
    }
    table[index]
}

pub(super) fn narrow_index(index: usize) -> u32 {
    u32::try_from(index).expect("fewer than 2^32 entries")
}

impl Outcome {
    /// The range of its messages in `SpaceCache::sends`.
    pub(super) fn sends_range(self) -> Range<usize> {
        let start = self.sends as usize;
        start..start + self.sends_count as usize
    }
}

impl<'a> SpaceCache<'a> {
    pub(crate) fn new(space: &'a Space) -> Self {
        Self {
            space,
            asked: space.system.asked(),
            asked_by_livelock_search: SettingSet::default(),
            steps: Vec::new(),
            asked_by_step: Vec::new(),
            sends: Vec::new(),
            observed: QuickMap::default(),
            checked: RuleSet::default(),
            armed: Vec::new(),
            signals: Vec::new(),
            backups: QuickMap::default(),
            switched: QuickMap::default(),
            remaining_budgets: Vec::new(),
            remaining_numbers: QuickMap::default(),
            settled: Vec::new(),
            facts: Vec::new(),
            answers: QuickMap::default(),
            fingerprints: Fingerprints::default(),
            symmetry_checks: QuickMap::default(),
            steps_ahead: Successors::default(),
            ahead: Successors::default(),
        }
    }

    /// The fingerprint of a state's orbit; see [`Fingerprints`].
    pub(crate) fn fingerprint(&mut self, state: &[u32]) -> u64 {
        self.fingerprints.fingerprint(self.space, state)
    }

    /// The approximate memory use.
    pub(crate) fn bytes(&self) -> usize {
        self.steps.iter().map(QuickMap::capacity).sum::<usize>() * 25
            + self.asked_by_step.capacity() * size_of::<(SettingSet, LocalStep)>()
            + self.observed.capacity() * 25
            + self.armed.len() * 12
    }

    pub(crate) fn sends(&self, outcome: Outcome) -> &[u32] {
        &self.sends[outcome.sends_range()]
    }

    /// See [`Space::rank`].
    pub(crate) fn rank(&self, letter: u32) -> u32 {
        self.space.rank(letter)
    }

    pub(crate) fn remaining(&mut self, number: u32) -> RemainingBudget {
        let index = number as usize;
        if index >= self.remaining_budgets.len() {
            self.remaining_budgets.resize(index + 1, None);
        }
        *self.remaining_budgets[index]
            .get_or_insert_with(|| *self.space.remaining_budgets.value(number))
    }

    pub(crate) fn remaining_number(&mut self, remaining: RemainingBudget) -> u32 {
        let space = self.space;
        *self
            .remaining_numbers
            .entry(remaining)
            .or_insert_with(|| space.remaining_budgets.number(remaining))
    }

    pub(crate) fn backup(&mut self, component: u32) -> u32 {
        let components = &self.space.components;
        *self
            .backups
            .entry(component)
            .or_insert_with(|| components.number(components.value(component).backup()))
    }

    /// The component with its other design installed, and whether that is the new one.
    pub(crate) fn switched(&mut self, component: u32) -> (u32, bool) {
        let Space { system, components, .. } = self.space;
        *self.switched.entry(component).or_insert_with(|| {
            let before = components.value(component);
            (components.number(system.switched(&before)), !before.runs_new)
        })
    }

    /// The range of `signals` that a component has armed.
    pub(crate) fn armed(&mut self, component: u32) -> Range<usize> {
        let Self { space, armed, signals, .. } = self;
        let index = component as usize;
        if index >= armed.len() {
            armed.resize((index + 1).next_power_of_two(), None);
        }
        let (start, end) =
            *armed[index].get_or_insert_with(|| {
                let start = narrow_index(signals.len());
                signals.extend(space.components.value(component).armed().map(|(signal, pace)| {
                    (space.signals.number(signal.clone()), System::leave(pace))
                }));
                (start, narrow_index(signals.len()))
            });
        start as usize..end as usize
    }

    /// The monitor after these events, or [`NONE`] if a violation ends the run.
    pub(crate) fn observe(&mut self, monitor: u32, events: u32, remaining: RemainingBudget) -> u32 {
        if events == NONE {
            return monitor;
        }
        let space = self.space;
        let key = u64::from(monitor) << 32 | u64::from(events);
        let observed = *self.observed.entry(key).or_insert_with(|| {
            let mut monitor = space.monitors.value(monitor).as_ref().clone();
            let events = space.events(events);
            let is_violation = space.system.observe(&mut monitor, &events).is_some();
            let checked =
                events.iter().map(RuleSet::checking).fold(RuleSet::default(), RuleSet::or);
            Observed { monitor: space.monitors.number(monitor), checked, is_violation }
        });
        if !remaining.faults_stopped {
            self.checked = self.checked.or(observed.checked);
        }
        let is_tolerated = remaining.faults_stopped && space.settles_past_violations;
        if observed.is_violation && !is_tolerated { NONE } else { observed.monitor }
    }
}
