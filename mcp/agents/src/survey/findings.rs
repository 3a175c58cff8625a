//! The facts that a fault-free run reveals about a server's tools: the arguments that each accepts,
//! whether it changes the state, and the reads that show that change.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use holdover_engine::world::UnknownName;

use super::guess::Overlay;
use super::traffic::{JOB_TIME_MAX, Operation};
use crate::answers::Exemptions;
use crate::call::Call;
use crate::link::{Exchanges, Link};
use crate::snapshot::SETTLE;
use crate::tool::Role;

/// Bounds the calls that one call requires, in case the links of given calls form a cycle.
const DEPTH_MAX: usize = 6;

/// A way to call a tool that succeeded without faults.
#[derive(Clone)]
pub(crate) struct Usage {
    pub(crate) call: Call,
    pub(crate) role: Role,
    /// The values that generated arguments need. A given call has none, and is never varied.
    pub(crate) overlay: Option<Overlay>,
    /// Other arguments that succeeded.
    pub(crate) variations: Vec<Call>,
    /// The readers whose results it changed.
    pub(crate) shown_by: BTreeSet<String>,
    /// Whether one of them repeats a unique string of the call, and needs nothing from its response.
    pub(crate) shows_own_string: bool,
    pub(crate) repeat: Repeat,
    /// Its writes to stand-ins, and the effects there of sending it again.
    pub(crate) outside_writes: BTreeSet<Operation>,
    pub(crate) repeated_writes: BTreeSet<Operation>,
    /// Whether one of those writes follows its response.
    pub(crate) is_deferred: bool,
    /// A call that writes other values to the resource of the latest call to this tool.
    pub(crate) contender: Option<Call>,
    /// The JSON pointer of the argument that identifies its operation.
    pub(crate) key_argument: Option<String>,
}

/// The effect of sending the same call again, in the order of severity.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Repeat {
    Harmless,
    /// It changes a value, such as a balance or a revision.
    Changes,
    /// It adds a record or an item.
    Adds,
}

impl Usage {
    /// Whether a read or a stand-in has shown its effect.
    pub(crate) fn changes_state(&self) -> bool {
        !self.shown_by.is_empty() || !self.outside_writes.is_empty()
    }

    /// Whether the same call changes the state again.
    pub(crate) fn accumulates(&self) -> bool {
        self.repeat != Repeat::Harmless && self.changes_state()
    }
}

#[derive(Clone, Default)]
pub(crate) struct Survey {
    /// A usage comes after those that its links refer to.
    pub(crate) usages: Vec<Usage>,
    /// The error message of each tool that never succeeded.
    pub(crate) refusals: BTreeMap<String, (Role, String)>,
    /// The error of each resource without variables whose latest read failed.
    pub(crate) unreadable: BTreeMap<String, String>,
    /// The calls with which each agent starts.
    pub(crate) setup: Vec<Call>,
    /// The reads that need no value from a call.
    pub(crate) global_reads: Vec<Call>,
    /// By tool, the reads whose links refer to a call to it.
    pub(crate) linked_reads: BTreeMap<String, Vec<Call>>,
    /// The readers that show a change only on the connection that made it.
    pub(crate) per_connection: BTreeSet<String>,
    /// The readers whose results an orderly restart of the server resets.
    pub(crate) lost_on_restart: BTreeSet<String>,
    /// Whether the source of effects is anything but a list to which a call adds one entry.
    pub(crate) has_irregular_effects: bool,
    /// The directory of generated paths.
    pub(crate) directory: Option<String>,
    pub(crate) exemptions: Exemptions,
    /// Whether `own-answer` had anything to compare.
    pub(crate) has_echo: bool,
    pub(crate) exchanges: Exchanges,
    /// The writes to stand-ins that are no tool's effect, such as telemetry.
    pub(crate) incidental: BTreeSet<Operation>,
    /// The writes to stand-ins that set a field of an object to a string of their call.
    pub(crate) updates: BTreeSet<Operation>,
    /// The writes with which a stand-in has received an idempotency key.
    pub(crate) keyed: BTreeSet<Operation>,
    /// Whether the servers act between calls, as a worker does.
    pub(crate) has_jobs: bool,
    /// The longest time from a response to a write of its call.
    pub(crate) job_delay: Duration,
    /// A call to each tool that has failed because of a guessed response, as it was sent.
    pub(crate) instructive_calls: BTreeMap<String, Call>,
    /// The last request of each tool, with the response that its stand-in guessed.
    pub(crate) guesses: BTreeMap<String, (Operation, String)>,
    pub(crate) unknown_names: Vec<UnknownName>,
}

impl Survey {
    fn usages_of<'a>(&'a self, tool: &'a str) -> impl Iterator<Item = &'a Usage> {
        self.usages.iter().filter(move |usage| usage.call.tool == tool)
    }

    pub(crate) fn changes_state(&self, tool: &str) -> bool {
        self.usages_of(tool).any(Usage::changes_state)
    }

    /// Whether each call to a tool creates a record of its own, in which reads show its unique string.
    pub(crate) fn creates_named_record(&self, tool: &str) -> bool {
        let mut usages = self.usages_of(tool).peekable();
        usages.peek().is_some()
            && usages.all(|usage| usage.role == Role::Creator && usage.shows_own_string)
    }

    pub(crate) fn shows_state(&self) -> bool {
        self.usages.iter().any(Usage::changes_state)
    }

    pub(crate) fn writes_outside(&self) -> bool {
        self.usages.iter().any(|usage| !usage.outside_writes.is_empty())
    }

    /// A call that updates an existing object at a stand-in, so that a second one overwrites it.
    pub(crate) fn overwriter(&self) -> Option<&Call> {
        let updaters =
            self.usages.iter().filter(|one| !one.outside_writes.is_disjoint(&self.updates));
        // Without a link, a generated call may name another object each time.
        updaters.map(|usage| &usage.call).min_by_key(|call| Link::all_in(call).is_empty())
    }

    /// Whether the calls of a workload may overwrite each other's values at a stand-in.
    pub(crate) fn has_overwrites(&self) -> bool {
        let contends =
            |usage: &Usage| usage.contender.is_some() && !usage.outside_writes.is_empty();
        self.overwriter().is_some() || self.usages.iter().any(contends)
    }

    pub(crate) fn has_keys(&self) -> bool {
        !self.keyed.is_empty()
    }

    /// The time that a fault-free run gives the work of a call.
    pub(crate) fn job_time(&self) -> Duration {
        (2 * self.job_delay).clamp(SETTLE, JOB_TIME_MAX)
    }

    /// The time after which all work is done without faults. No write shows the end of a job that changes only the state.
    pub(crate) fn time_to_finish(&self) -> Duration {
        if self.has_jobs { JOB_TIME_MAX } else { SETTLE }
    }

    /// The number of writes to stand-ins that a job makes for a tool.
    pub(crate) fn deferred_writes(&self, tool: &str) -> usize {
        let deferred = self.usages_of(tool).filter(|usage| usage.is_deferred);
        deferred.map(|usage| usage.outside_writes.len()).max().unwrap_or(0)
    }

    pub(crate) fn has_deferred_writes(&self) -> bool {
        self.usages.iter().any(|usage| usage.is_deferred && !usage.outside_writes.is_empty())
    }

    /// Whether a reader shows only jobs, whose effects are compared at stand-ins.
    pub(crate) fn shows_only_jobs(&self, reader: &str) -> bool {
        let shown = || self.usages.iter().filter(|usage| usage.shown_by.contains(reader));
        shown().next().is_some() && shown().all(|usage| self.deferred_writes(&usage.call.tool) > 0)
    }

    /// Whether a read has shown a change of the server's own state.
    pub(crate) fn has_readable_state(&self) -> bool {
        self.usages.iter().any(|usage| !usage.shown_by.is_empty())
    }

    /// Whether a tool looks like a reader and was not seen to change the state.
    pub(crate) fn only_reads(&self, tool: &str) -> bool {
        !self.changes_state(tool) && self.usages_of(tool).any(|usage| usage.role == Role::Reader)
    }

    /// The tools that may have effects, including those that never succeeded.
    pub(crate) fn writers(&self) -> impl Iterator<Item = &String> {
        let working = self.usages.iter().map(|usage| &usage.call.tool);
        let refused = self.refusals.iter().filter(|(_, (role, _))| *role != Role::Reader);
        let all =
            working.filter(|tool| !self.only_reads(tool)).chain(refused.map(|(tool, _)| tool));
        all.collect::<BTreeSet<_>>().into_iter()
    }

    /// Whether a call has a path in the server's directory as an argument.
    pub(crate) fn names_file(&self, call: &Call) -> bool {
        let mut texts = call.arguments.0.values().filter_map(|value| value.as_str());
        self.directory
            .as_ref()
            .is_some_and(|directory| texts.any(|text| text.starts_with(directory)))
    }

    pub(crate) fn reads_after(&self, tool: &str) -> &[Call] {
        self.linked_reads.get(tool).map_or(&[], Vec::as_slice)
    }

    /// Appends `call` after the calls that its links need and that neither `calls` nor `elsewhere` has.
    pub(crate) fn push_with_sources(&self, calls: &mut Vec<Call>, elsewhere: &[Call], call: &Call) {
        self.push_within(DEPTH_MAX, calls, elsewhere, call);
    }

    fn push_within(&self, depth: usize, calls: &mut Vec<Call>, elsewhere: &[Call], call: &Call) {
        for Link { tool, nth, .. } in Link::all_in(call).into_iter().filter(|_| depth > 0) {
            let Some(source) = self.usages_of(&tool).next() else { continue };
            let all = calls.iter().chain(elsewhere).chain(&self.setup);
            for _ in all.filter(|earlier| earlier.tool == tool).count()..nth {
                self.push_within(depth - 1, calls, elsewhere, &source.call);
            }
        }
        calls.push(call.clone());
    }

    /// A call after those that create its own records.
    pub(crate) fn with_sources(&self, call: &Call) -> Vec<Call> {
        let mut calls = Vec::new();
        self.push_with_sources(&mut calls, &[], call);
        calls
    }
}
