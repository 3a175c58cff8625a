//! The source lines of a run, and their completion from an instrumented run.
//!
//! Node and Ruby tell their lines only with a preloaded script, which may change what they do. So the plan runs once
//! more with it, and that run decides nothing but lines. One of its lines counts only if the two hosts have exchanged
//! the same requests so far in both runs, in the same order and on corresponding connections.

use std::collections::BTreeMap;

use super::{Finding, Run, watchdog};
use crate::fault::Trigger;
use crate::plan::Plan;
use crate::stand_in::sender;
use crate::system::AnySystem;
use crate::wire::{Call, Capture, Request, Site};
use crate::world::guest::{FaultLocation, SourceLine};
use crate::world::{FiredFault, Record, World};

/// The lines of one run.
#[derive(Default)]
pub(crate) struct Located {
    pub(crate) locations: Vec<FaultLocation>,
    pub(super) faults: Vec<FiredFault>,
    /// The hosts that would have had lines in an instrumented run.
    pub(super) uninstrumented: Vec<String>,
    calls: Vec<Call>,
    /// The line of each call to a stand-in.
    call_lines: Vec<Option<SourceLine>>,
}

impl Located {
    /// Reads a world that [locates its faults](World::locate_faults), at the end of its run.
    pub(crate) fn of(world: &World, calls: Vec<Call>) -> Self {
        let line = |call: &Call| world.request_line(call.connection.0, call.sent_ns);
        Self {
            locations: world.fault_locations(),
            faults: world.faults_fired(),
            uninstrumented: world.uninstrumented_hosts(),
            call_lines: calls.iter().map(line).collect(),
            calls,
        }
    }

    /// The line that sent the call behind a stand-in's event.
    pub(crate) fn sending_line(&self, record: &Record) -> Option<SourceLine> {
        self.call_lines[sender::call_of(record, &self.calls)?].clone()
    }

    /// Makes an instrumented run if some host needs one. It must end as `run` did.
    pub(crate) fn complete_by_running(&mut self, system: &AnySystem, plan: &Plan, run: &Run) {
        if self.uninstrumented.is_empty() {
            return;
        }
        let hosts = self.uninstrumented.clone();
        let observed = watchdog::observe(system, plan, watchdog::HANG_AFTER, move |world| {
            let capture = Capture::default();
            capture.attach_at_both_ends(world);
            world.locate_faults_instrumenting(&hosts);
            move |world: &mut World, _: &Run| Self::of(world, capture.calls(&capture.labels()))
        });
        if let Ok((again, Some(instrumented))) = observed
            && again.finding.as_ref().map(Finding::class)
                == run.finding.as_ref().map(Finding::class)
        {
            self.complete(&instrumented, |index| Some(&plan.faults.get(index)?.trigger));
        }
    }

    /// Adds the lines of an instrumented run of the same plan. `trigger` takes the index of a planned fault.
    pub(super) fn complete<'a>(
        &mut self,
        instrumented: &Self,
        trigger: impl Fn(usize) -> Option<&'a Trigger>,
    ) {
        let locations = instrumented.locations.iter().filter_map(|location| {
            let other = &instrumented.faults[location.fired_index];
            let [from, to] = link(trigger(other.plan_index?)?)?;
            let index = self.faults.iter().position(|own| own.plan_index == other.plan_index)?;
            let own = self.dialogue([&from, &to], self.faults[index].at_ns);
            let mut location = location.clone();
            location.fired_index = index;
            (own == instrumented.dialogue([&from, &to], other.at_ns)).then_some(location)
        });
        self.locations.extend(locations.collect::<Vec<_>>());

        let line = |(index, known): (usize, &Option<SourceLine>)| {
            known.clone().or_else(|| instrumented.line_of(self, index))
        };
        self.call_lines = self.call_lines.iter().enumerate().map(line).collect();
    }

    /// The line of the call that corresponds to one of another run.
    fn line_of(&self, other: &Self, call: usize) -> Option<SourceLine> {
        let Call { client, server, .. } = &other.calls[call];
        let hosts = [&**client, &**server];
        // Most calls go to other hosts than stand-ins, and comparing their dialogues would take long.
        self.on_link(hosts).find(|(index, _)| self.call_lines[*index].is_some())?;
        let position = other.on_link(hosts).position(|(index, _)| index == call)?;
        let (index, own) = self.on_link(hosts).nth(position)?;
        let agrees =
            self.dialogue(hosts, own.sent_ns) == other.dialogue(hosts, other.calls[call].sent_ns);
        if agrees { self.call_lines[index].clone() } else { None }
    }

    fn on_link<'a>(&'a self, hosts: [&str; 2]) -> impl Iterator<Item = (usize, &'a Call)> {
        self.calls.iter().enumerate().filter(move |(_, call)| {
            hosts.contains(&&*call.client) && hosts.contains(&&*call.server)
        })
    }

    /// The requests between two hosts up to a time, each with the number of its connection.
    fn dialogue(&self, hosts: [&str; 2], until_ns: u64) -> Vec<(usize, &Request)> {
        let mut connections = BTreeMap::new();
        let calls = self.on_link(hosts).filter(|(_, call)| call.sent_ns <= until_ns);
        let numbered = calls.map(|(_, call)| {
            let next = connections.len();
            (*connections.entry(call.connection).or_insert(next), &*call.request)
        });
        numbered.collect()
    }
}

/// The hosts of the packet for which a trigger waits.
fn link(trigger: &Trigger) -> Option<[String; 2]> {
    if let Trigger::BeforePacket { from, to, .. } = trigger {
        return Some([from.clone(), to.clone()]);
    }
    Site::of(trigger).map(|(site, _)| [site.from, site.to])
}
