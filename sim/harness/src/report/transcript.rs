//! The requests, output and source lines of a run, for text reports. Sweeps record none of these, so
//! they come from running the plan again.

use super::stuck::Standstill;
use crate::plan::Plan;
use crate::run::located::Located;
use crate::run::{Finding, Run, watchdog};
use crate::sweep::Shown;
use crate::system::AnySystem;
use crate::trace::conversation::{Conversation, Recorder};
use crate::wire::Labels;
use crate::world::guest::{FaultLocation, SourceLine};
use crate::world::{FiredFault, World};

#[derive(Default)]
pub(super) struct Transcript {
    pub(super) labels: Labels,
    /// `None` if the run has neither programs nor decoded requests.
    pub(super) conversation: Option<Conversation>,
    /// For a liveness failure, a line on each host that has something to report.
    pub(super) stuck: Vec<String>,
    /// The end of each injected fault.
    pub(super) fault_ends_ns: Vec<u64>,
    /// The labelled position of each planned fault.
    positions: Vec<Option<String>>,
    locations: Vec<FaultLocation>,
    /// For each event of the evidence that is a stand-in's write, its sender and the line that sent it.
    pub(super) senders: Vec<Option<(String, SourceLine)>>,
    /// For work that has stopped, the host and the line of each numbered step of the explanation.
    pub(super) steps: Vec<(usize, String, SourceLine)>,
}

impl Transcript {
    /// Empty if the run cannot be reproduced. `evidence` holds indices of the run's events.
    pub(super) fn of(system: &AnySystem, shown: &Shown, evidence: &[usize]) -> Self {
        if shown.divergence.is_some() || matches!(shown.run.finding, Some(Finding::Hang { .. })) {
            return Self::default();
        }
        Self::record(system, &shown.saved.plan, &shown.run, evidence).unwrap_or_default()
    }

    fn record(system: &AnySystem, plan: &Plan, run: &Run, evidence: &[usize]) -> Option<Self> {
        let open_rules = run.open_rules(system, &plan.work);
        let (own_plan, evidence) = (plan.clone(), evidence.to_vec());
        let observed =
            watchdog::observe_with_activity(system, plan, watchdog::HANG_AFTER, move |world| {
                let recorder = Recorder::default();
                recorder.attach(world);
                world.locate_faults();
                move |world: &mut World, run: &Run| {
                    recorder.finish(world);
                    let labels = recorder.capture.labels_for(&own_plan.faults);
                    let recording = recorder.take_recording(run, &labels);
                    let (fault_ends_ns, has_content) =
                        (recording.fault_ends_ns.clone(), recording.has_content());
                    let conversation =
                        Conversation::new(recording, &own_plan, run, &evidence, &labels);
                    let located = Located::of(world, recorder.capture.calls(&labels));
                    let sent =
                        evidence.iter().map(|index| located.call_of(run.records.get(*index)?));
                    let sent: Vec<_> = sent.collect();
                    let stuck = open_rules.map(|open_rules| {
                        Standstill::inspect(world, &conversation).describe(run, &open_rules)
                    });
                    let positions = own_plan.faults.iter().map(|planned| labels.position(planned));
                    let transcript = Self {
                        positions: positions.collect(),
                        labels,
                        fault_ends_ns,
                        conversation: has_content.then_some(conversation),
                        stuck: stuck.unwrap_or_default(),
                        ..Self::default()
                    };
                    (transcript, located, sent)
                }
            });
        let (activity, (transcript, mut located, sent)) =
            observed.ok().filter(|(again, _)| again.digest == run.digest)?.1?;
        let steps = activity.stopped_work.map(|stopped| stopped.source_lines(system));
        located.complete_by_running(system, plan, run);
        let senders = sent.into_iter().map(|call| located.sender(call?)).collect();
        let locations = located.locations;
        Some(Self { steps: steps.unwrap_or_default(), locations, senders, ..transcript })
    }

    /// See [`Labels::position`].
    pub(super) fn position(&self, fired: &FiredFault) -> Option<&str> {
        self.positions.get(fired.plan_index?)?.as_deref()
    }

    /// The host and the line at which a program stood when the fault with this index was injected.
    pub(super) fn location(&self, fired_index: usize) -> Option<(&str, &SourceLine)> {
        let location = self.locations.iter().find(|one| one.fired_index == fired_index)?;
        Some((&location.host, &location.line))
    }
}
