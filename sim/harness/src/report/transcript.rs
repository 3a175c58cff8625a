//! The requests, output and source lines of a run, for text reports. Sweeps record none of these, so
//! they come from running the plan again.

use std::cell::Cell;
use std::rc::Rc;

use super::stuck::Standstill;
use crate::plan::Plan;
use crate::rule::explanation::StepPlace;
use crate::run::Diagnosis;
use crate::run::located::Located;
use crate::run::staged::is_staging;
use crate::run::{Finding, Run, WorkStep, watchdog};
use crate::stand_in::sender::call_of;
use crate::sweep::Shown;
use crate::system::AnySystem;
use crate::trace::conversation::{Conversation, Recorder};
use crate::wire::{Labels, role_of};
use crate::world::guest::{FaultLocation, SourceLine};
use crate::world::{FastForwarded, FiredFault, Record, Sight, World};

#[derive(Default)]
pub(super) struct Transcript {
    pub(super) labels: Labels,
    /// `None` if the run has neither programs nor decoded requests.
    pub(super) conversation: Option<Conversation>,
    /// For a liveness failure, a line on each host that has something to report.
    pub(super) stuck: Vec<String>,
    /// The end of each injected fault.
    pub(super) fault_ends_ns: Vec<u64>,
    /// The time of the last fast-forward.
    pub(super) fast_forwarded_ns: Option<u64>,
    /// The indices of the injected faults that only stage a race or a takeover.
    pub(super) staging: Vec<usize>,
    /// The labelled position of each planned fault.
    positions: Vec<Option<String>>,
    locations: Vec<FaultLocation>,
    /// The requests behind those events of the evidence that are writes to stand-ins.
    evidence_calls: Vec<EvidenceCall>,
    /// Whether a rule for work or rows has explained the failure. It may list steps that are no requests.
    pub(super) has_listed_steps: bool,
    /// A heading, and then a line for each version of the wrong row. Empty if they are not known.
    pub(super) versions: Vec<String>,
    /// The requests among those steps.
    pub(super) steps: Vec<ListedStep>,
}

pub(super) struct EvidenceCall {
    /// The sequence number of its event.
    sequence: u64,
    /// Its index in the conversation.
    pub(super) call: usize,
    pub(super) line: Option<SourceLine>,
}

pub(super) struct ListedStep {
    pub(super) place: StepPlace,
    /// Its calls in the conversation.
    pub(super) calls: Vec<usize>,
    pub(super) line: Option<SourceLine>,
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
                let fast_forwarded_ns = watch_fast_forwards(world);
                move |world: &mut World, run: &Run| {
                    recorder.finish(world);
                    let labels = recorder.capture.labels_for(&own_plan.faults);
                    let recording = recorder.take_recording(run, &labels);
                    let (fault_ends_ns, has_content) =
                        (recording.fault_ends_ns.clone(), recording.has_content());
                    let conversation =
                        Conversation::new(recording, &own_plan, run, &evidence, &labels);
                    let located = Located::of(world, recorder.capture.calls(&labels));
                    let evidence_call = |index: &usize| {
                        let record = run.records.get(*index)?;
                        let call = call_of(record, &conversation.calls)?;
                        Some(EvidenceCall { sequence: record.sequence, call, line: None })
                    };
                    let evidence_calls = evidence.iter().filter_map(evidence_call).collect();
                    let stuck = open_rules.map(|open_rules| {
                        Standstill::inspect(world, &conversation).describe(run, &open_rules)
                    });
                    let positions = own_plan.faults.iter().map(|planned| labels.position(planned));
                    let transcript = Self {
                        positions: positions.collect(),
                        labels,
                        fault_ends_ns,
                        fast_forwarded_ns: fast_forwarded_ns.get(),
                        conversation: has_content.then_some(conversation),
                        stuck: stuck.unwrap_or_default(),
                        evidence_calls,
                        ..Self::default()
                    };
                    (transcript, located)
                }
            });
        let (activity, (mut transcript, mut located)) =
            observed.ok().filter(|(again, _)| again.digest == run.digest)?.1?;
        let fired = 0..run.faults_fired.len();
        transcript.staging =
            fired.filter(|index| is_staging(plan, &run.faults_fired[*index])).collect();
        located.complete_by_running(system, plan, run);
        for sent in &mut transcript.evidence_calls {
            let record = run.records.iter().find(|record| record.sequence == sent.sequence);
            sent.line = record.and_then(|record| located.sending_line(record));
        }
        transcript.locations = located.locations;
        if let Some((diagnosis, conversation)) =
            activity.diagnosis.zip(transcript.conversation.as_mut())
        {
            transcript.has_listed_steps = true;
            let lines = diagnosis.source_lines(system);
            transcript.versions = versions(&diagnosis, &lines);
            for (step, line) in diagnosis.steps.iter().zip(lines) {
                if step.is_on_disk {
                    transcript.steps.push(ListedStep {
                        place: step.place,
                        calls: Vec::new(),
                        line: None,
                    });
                    continue;
                }
                let calls = calls_of(step, conversation);
                for call in &calls {
                    conversation.require(*call);
                }
                transcript.steps.push(ListedStep { place: step.place, calls, line });
            }
        }
        Some(transcript)
    }

    pub(super) fn evidence_call(&self, record: &Record) -> Option<&EvidenceCall> {
        self.evidence_calls.iter().find(|sent| sent.sequence == record.sequence)
    }

    /// The line that is likeliest to need a change: that of the offending write, or else that of the nearest fault.
    pub(super) fn offending_line(&self) -> Option<&SourceLine> {
        let writes = self.evidence_calls.iter().rev().map(|sent| sent.line.as_ref());
        // A client's request is not at fault.
        let steps =
            self.steps.iter().rev().filter(|step| !matches!(step.place, StepPlace::Request { .. }));
        let episodes = self.conversation.iter().flat_map(|conversation| &conversation.episodes);
        let faults = episodes.map(|episode| Some(self.location(episode.fault)?.1));
        let lines = writes.chain(steps.map(|step| step.line.as_ref())).chain(faults);
        lines.flatten().find(|line| line.line.is_some())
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

/// `lines` are those of the diagnosis's probes.
fn versions(diagnosis: &Diagnosis, lines: &[Option<SourceLine>]) -> Vec<String> {
    let Some(versions) = &diagnosis.versions else { return Vec::new() };
    let mut texts = vec![format!("versions of {}", versions.subject)];
    for (version, probe) in versions.lines.iter().zip(&diagnosis.writer_probes) {
        let line = probe.and_then(|probe| lines[probe].as_ref());
        texts.push(format!("{}{}", version.text, line.map_or_default(|line| format!(" ({line})"))));
    }
    texts
}

/// The calls that stand for a step. Of several jobs, the one next to the nearest fault is taken.
fn calls_of(step: &WorkStep, conversation: &Conversation) -> Vec<usize> {
    let calls = &conversation.calls;
    let alike = (0..calls.len()).filter(|index| {
        let call = &calls[*index];
        let host = if call.is_push { &call.server } else { &call.client };
        step.request.as_ref() == Some(&call.request)
            && role_of(host) == role_of(&step.role)
            && call.arrived_ns.is_some()
    });
    let fault_ns =
        conversation.episodes.first().map_or(u64::MAX, |episode| *episode.period_ns.start());
    let (before, after): (Vec<_>, Vec<_>) =
        alike.partition(|index| calls[*index].sent_ns <= fault_ns);
    let around = before.last().into_iter().chain(after.first()).copied();
    match step.place {
        StepPlace::Request { sent_ns: Some(sent_ns) } => Vec::from_iter(
            before
                .into_iter()
                .chain(after)
                .min_by_key(|index| calls[*index].sent_ns.abs_diff(sent_ns)),
        ),
        StepPlace::Request { sent_ns: None } | StepPlace::Earlier => around.take(1).collect(),
        StepPlace::Occurrences => around.filter(|index| calls[*index].response.is_some()).collect(),
        StepPlace::Last => Vec::new(),
    }
}

fn watch_fast_forwards(world: &mut World) -> Rc<Cell<Option<u64>>> {
    let last_ns = Rc::<Cell<_>>::default();
    let own = Rc::clone(&last_ns);
    world.watch(move |sight| {
        if let Sight::Shown { at_ns, what, .. } = *sight
            && what.is::<FastForwarded>()
        {
            own.set(Some(at_ns));
        }
    });
    last_ns
}
