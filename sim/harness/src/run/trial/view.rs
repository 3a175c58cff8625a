//! A run in progress and its references, as the driver and its checks see them.

use std::cell::{Cell, OnceCell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use holdover_history::check::{
    self, Anomaly, Complaint, DefaultRule, Evidence, Halt, Output, PartialOutput, ReadRows,
    Reference, Seed, Stake, Status, Stopped,
};
use holdover_history::rows::teardown_ns;
use holdover_history::rules::cleanup::Cleanup;
use holdover_history::rules::ids::KeyedRequest;
use holdover_history::state::Source;
use holdover_history::takeover::ClaimOrigin;
use holdover_history::{Baseline, Bound, History, comparison};

use super::earlier::EarlierReferences;
use crate::check::settings::Settings;
use crate::check::wording::state::site_label;
use crate::check::wording::{StopWording, Wording, takeover};
use crate::fault::{ClockRange, Fault, PlannedFault, ProxyFault, ProxyFaultKind};
use crate::plan::Plan;
use crate::rule::explanation::StepPlace;
use crate::rule::{Broken, ResultCommand};
use crate::run::diagnosis::Diagnosis;
use crate::run::execution::Execution;
use crate::run::history::is_own_call;
use crate::run::impact::Impact;
use crate::run::races::Race;
use crate::run::reference_plan::{ReferencePlan, WAIT};
use crate::run::references::denial::{self, request_triggers};
use crate::run::references::{Made, References, deny};
use crate::run::side_run::side_run;
use crate::run::timetable::{Timetable, recorded};
use crate::run::{FailureSite, Finding, Purpose, execute};
use crate::system::AnySystem;
use crate::system::calibrations::Calibration;
use crate::system::horizon::LookAhead;
use crate::world::{Pulse, RecordedRequest, World};

/// Makes the fault-free run of a plan's workload that lasts through all the time which its runs may skip.
pub(super) type LastingHistory = fn(&AnySystem, &Plan, &Pulse) -> Option<Arc<History>>;

/// An anomaly that fails its run.
pub(in crate::run) struct Failure {
    pub(in crate::run) evidence: Evidence,
    pub(in crate::run) broken: Broken,
    pub(in crate::run) diagnosis: Option<Box<Diagnosis>>,
}

/// The experiment that takes the place of a run's workload, if any.
pub(super) struct Staged<'a> {
    pub(super) race: Option<&'a Race>,
    /// The fault-free run of a takeover.
    pub(super) scene: Option<&'a Made>,
}

pub(super) struct View<'a, 'b> {
    execution: RefCell<&'a mut Execution<'b>>,
    settings: Rc<Settings>,
    commands: &'a [(String, ResultCommand)],
    race: Option<&'a Race>,
    scene: Option<&'a Made>,
    is_isolated: bool,
    lasting_history: LastingHistory,
    references: OnceCell<References<'b>>,
    /// The references that checks have received.
    made: RefCell<Vec<Made>>,
    /// The latest repetition of the run that has stopped before a clean-up.
    earlier: RefCell<Option<Made>>,
    /// The checks share it until the world advances.
    history: RefCell<Option<Arc<History>>>,
    /// The finding behind the latest [`Halt`].
    halt: Cell<Option<Finding>>,
}

impl<'a, 'b> View<'a, 'b> {
    pub(super) fn new(
        execution: &'a mut Execution<'b>,
        commands: &'a [(String, ResultCommand)],
        Staged { race, scene }: Staged<'a>,
        is_isolated: bool,
        lasting_history: LastingHistory,
    ) -> Self {
        Self {
            settings: Rc::clone(&execution.settings),
            execution: RefCell::new(execution),
            commands,
            race,
            scene,
            is_isolated,
            lasting_history,
            references: OnceCell::new(),
            made: RefCell::default(),
            earlier: RefCell::default(),
            history: RefCell::default(),
            halt: Cell::default(),
        }
    }

    pub(super) fn into_halt(self) -> Finding {
        self.halt.take().expect("only the run halts its checks")
    }

    pub(super) fn failure(&self, anomaly: Anomaly) -> Failure {
        let Execution { system, settings, world, triage, .. } = &**self.execution.borrow();
        let contenders = self.race.map(|race| &race.contenders);
        let history = check::Run::history(self);
        let redelivery = anomaly.redelivery_in(&history);
        let broken = Wording { settings, world, interface: system.interface(), contenders }
            .failure(&anomaly, &history, redelivery);
        let impact = Impact::of(&anomaly, redelivery, contenders);
        let impact = world.secrets().mask_data(&impact).unwrap_or(impact);
        triage.impacts.borrow_mut().insert((broken.rule.clone(), self.site(&anomaly)), impact);
        Failure {
            broken,
            diagnosis: self.diagnosis(&anomaly).map(Box::new),
            evidence: anomaly.evidence,
        }
    }

    fn diagnosis(&self, anomaly: &Anomaly) -> Option<Diagnosis> {
        let Anomaly { rule, evidence, .. } = anomaly;
        let (reference, steps) = match evidence {
            Evidence::Missing { stopped, .. } | Evidence::Rows { stopped: Some(stopped), .. } => {
                (self.made(&stopped.reference), StopWording::of(stopped).steps())
            }
            Evidence::Rows { violation, reference, .. } => {
                // Under another rule, the write may be missing, and its occurrences belong to other rows.
                let is_data = *rule == DefaultRule::SameData.into();
                let place = if is_data { StepPlace::Occurrences } else { StepPlace::Last };
                let steps = violation.write.iter().filter_map(|write| Some((write.call?, place)));
                (self.made(reference), steps.collect())
            }
            Evidence::State { violation, reference, .. } if self.race.is_none() => {
                let is_data = *rule == DefaultRule::SameData.into();
                let place = if is_data { StepPlace::Occurrences } else { StepPlace::Last };
                (
                    self.made(reference),
                    violation.write.iter().map(|write| (*write, place)).collect(),
                )
            }
            Evidence::Ids(violation) => return self.diagnosis_of_ids(anomaly, &violation.pair[1]),
            Evidence::Race { .. } | Evidence::State { .. } => {
                (self.race?.scene.clone(), self.race?.steps.clone())
            }
            Evidence::Takeover(effect) => {
                let claim = effect.succession.first_claim;
                let steps = [(claim, StepPlace::Earlier), (claim, StepPlace::Last)];
                let write = effect.usual_write.map(|write| (write, StepPlace::Last));
                (self.scene?.clone(), steps.into_iter().chain(write).collect())
            }
            Evidence::Write(_)
            | Evidence::Writes { .. }
            | Evidence::Output(_)
            | Evidence::Inspection { .. }
            | Evidence::InspectedWrite { .. }
            | Evidence::InspectedRead { .. } => return None,
        };
        let site = self.site(anomaly)?;
        let mut diagnosis =
            Diagnosis::new(rule.clone(), site, &reference.recipe, &reference.history, &steps);
        if let Evidence::Takeover(effect) = evidence {
            let claims_on_disk = matches!(effect.succession.origin, ClaimOrigin::Disk(_));
            let on_disk = [claims_on_disk, claims_on_disk, effect.disk_write.is_some()];
            for (step, is_on_disk) in diagnosis.steps.iter_mut().zip(on_disk) {
                step.is_on_disk = is_on_disk;
            }
        }
        if let Some(versions) = evidence.versions() {
            diagnosis.add_versions(
                &versions,
                &reference.history,
                &self.execution.borrow().world.secrets(),
            );
        }
        // An expiry could remove a doubled row, and that would be no recovery. But a reconciler may finish a retry's work.
        // So may the next round of a slow job.
        let has_next_round = !self.execution.borrow().plan.fast_forwards.is_empty();
        let is_in_file = matches!(evidence, Evidence::State { violation, .. }
            if violation.difference.id.source == Source::File);
        diagnosis.may_recover = anomaly.cleanup.is_none()
            && !matches!(evidence, Evidence::Takeover(_))
            && (*rule != DefaultRule::SameData.into()
                || (anomaly.retry.is_some() || has_next_round) && !may_expire(evidence)
                || has_next_round && is_in_file);
        Some(diagnosis)
    }

    /// Its one step is the request in a reference, which has the sender's source line.
    fn diagnosis_of_ids(&self, anomaly: &Anomaly, request: &KeyedRequest) -> Option<Diagnosis> {
        let recipe = self.references().timed(0);
        let reference = self.references().observe(&recipe).history.clone().unwrap_or_default();
        let step = request.counterpart_in(&reference).map(|call| (call, StepPlace::Occurrences));
        let site = self.site(anomaly)?;
        Some(Diagnosis::new(anomaly.rule.clone(), site, &recipe, &reference, step.as_slice()))
    }

    fn site(&self, Anomaly { evidence, cleanup, .. }: &Anomaly) -> Option<FailureSite> {
        let Execution { world, triage, .. } = &**self.execution.borrow();
        let secrets = &world.secrets();
        match evidence {
            // These writes are those of a repetition of the run.
            Evidence::Writes { pair, .. } if cleanup.is_some() => {
                let calls = &self.earlier.borrow().clone()?.observation.calls;
                Some(FailureSite::of_call(&calls[pair[1].call?], calls))
            }
            Evidence::Writes { pair, .. } => {
                if let Some(record) = pair[1].record {
                    return triage.site_of(&world.records()[record]);
                }
                let mut calls = triage.labelled_calls();
                calls.retain(is_own_call);
                Some(FailureSite::of_call(&calls[pair[1].call?], &calls))
            }
            Evidence::Missing { stopped: Stopped { stop, reference, .. }, .. } => {
                let calls = &self.made(reference).observation.calls;
                Some(FailureSite::of_call(&calls[stop.site], calls))
            }
            Evidence::Race { stake, .. } => Some(FailureSite::of_stake(stake, secrets)),
            Evidence::Ids(violation) => {
                let KeyedRequest { receiver, label, .. } = violation.pair[1].clone();
                Some(FailureSite::of_stake(
                    &Stake::Response { server: receiver.role, request: label },
                    secrets,
                ))
            }
            Evidence::InspectedWrite { write, .. } => {
                Some(FailureSite::of_stake(&Stake::Write(write.clone()), secrets))
            }
            Evidence::Takeover(effect) => {
                if let Some(collection) = &effect.collection {
                    let label = takeover::site_label(collection, secrets);
                    return Some(FailureSite::of_data(label));
                }
                let server = Arc::clone(&effect.write.peer.as_ref()?.role);
                let request = effect.write.label().into();
                Some(FailureSite::of_stake(&Stake::Response { server, request }, secrets))
            }
            Evidence::Rows { .. } => {
                evidence.table().map(|name| FailureSite::of_table(name, secrets))
            }
            Evidence::State { violation, .. } => {
                Some(FailureSite::of_data(site_label(&violation.difference.id, secrets)))
            }
            Evidence::Write(_)
            | Evidence::Output(_)
            | Evidence::Inspection { .. }
            | Evidence::InspectedRead { .. } => None,
        }
    }

    /// `rule` is the one whose command the step runs, if any.
    fn advance<T>(
        &self,
        rule: Option<&str>,
        step: impl FnOnce(&mut Execution<'b>) -> Result<T, Finding>,
    ) -> Result<T, Halt> {
        self.history.take();
        step(&mut self.execution.borrow_mut()).map_err(|finding| {
            let halt = match finding {
                Finding::OutOfSteps { .. } | Finding::OutOfMemory { .. } => Halt::Limit,
                _ if rule == Some(finding.class()) => Halt::Command,
                _ => Halt::Failure,
            };
            self.halt.set(Some(finding));
            halt
        })
    }

    fn keep_reading(&self, history: Arc<History>) -> Arc<History> {
        self.execution.borrow_mut().latest_reading = Some(Arc::clone(&history));
        history
    }

    fn references(&self) -> &References<'b> {
        self.references.get_or_init(|| self.execution.borrow().references())
    }

    fn make(&self, references: &References<'_>, reference: Reference<'_>) -> Option<Arc<History>> {
        let Execution { system, plan, world, triage, policy, .. } = &**self.execution.borrow();
        let made = match reference {
            Reference::Whole(seed) => references.make(self.whole(references, seed)),
            Reference::SameRequests { seed, run, baseline, bound } => {
                references.matched(&self.whole(references, seed), run, baseline, bound)
            }
            Reference::WithCopy { plain, run, request } => {
                let trigger = request_triggers(run, &triage.anchors()).remove(&request)?;
                let call = &run.operations[request];
                let kind = ProxyFaultKind::DuplicateRequest;
                let fault = ProxyFault::new(&*call.host.name, call.peer_name()?, kind).into();
                let mut recipe = self.made(plain).recipe;
                recipe.deny([PlannedFault { trigger, fault }], plain.last_request_ns());
                references.make(recipe)
            }
            Reference::Retried { plain, source, requests } => {
                let calls = &self.made(source).observation.calls;
                let retries = requests.iter().map(|request| recorded(&calls[*request])).collect();
                references.make(ReferencePlan {
                    retries,
                    has_outputs: false,
                    ..self.made(plain).recipe
                })
            }
            Reference::Varied { plain, requests } => {
                let Made { recipe, observation, .. } = self.made(plain);
                let retries = requests.iter().map(|(request, variant)| {
                    let call = &observation.calls[*request];
                    RecordedRequest { bytes: variant.clone(), ..recorded(call) }
                });
                references.make(ReferencePlan {
                    retries: retries.collect(),
                    has_outputs: false,
                    ..recipe
                })
            }
            Reference::Until { plain, denied } => {
                let Made { mut recipe, observation, .. } = self.made(plain);
                let triggers = denied.iter().filter_map(|call| observation.triggers.get(call));
                let unwanted: Vec<_> = triggers.map(|trigger| (trigger, true)).collect();
                recipe.deny(denial::faults(&unwanted), plain.last_request_ns());
                references.make(ReferencePlan { retries: Vec::new(), has_outputs: false, ..recipe })
            }
            Reference::Restarted { host, end } => {
                references.make(references.timed(0).restarted(host, end))
            }
            Reference::Prolonged => {
                let until = self.length(world.now());
                let recipe = ReferencePlan { until, has_outputs: false, ..references.timed(0) };
                references.make(references.with_skips(recipe))
            }
            Reference::Aged { plain } => {
                let age = world.now().min(self.length(world.now()));
                references.make(references.with_skips(self.made(plain).recipe.aged(age)?))
            }
            Reference::Lasting if policy.looks_ahead => {
                return (self.lasting_history)(system, plan, &references.pulse);
            }
            Reference::Lasting => references.make(references.twin(self.length(world.now()))),
            Reference::Serial { first, shift_ns } => {
                references.make(self.race?.serial(first, shift_ns))
            }
            Reference::Alone(index) => references.make(self.race?.alone(index)),
        }?;
        let history = Arc::clone(&made.history);
        self.made.borrow_mut().push(made);
        Some(history)
    }

    fn made(&self, history: &Arc<History>) -> Made {
        let all = self.made.borrow();
        let made = all.iter().find(|made| Arc::ptr_eq(&made.history, history));
        made.expect("a check has only the references that it has asked for").clone()
    }

    fn whole(&self, references: &References<'_>, seed: Seed) -> ReferencePlan {
        match seed {
            Seed::Shared => references.timed(0),
            Seed::Own { until } => {
                references.twin(until.map_or(Duration::ZERO, |last| self.length(last)))
            }
        }
    }

    /// The time for which a reference must last to show what happens by the time `last`.
    fn length(&self, last: Duration) -> Duration {
        let Execution { plan, settles_within, interludes, .. } = &**self.execution.borrow();
        // The look-ahead has a control of its own.
        let longest =
            Duration::from_micros(plan.heal_at_us).max(interludes.ended_at) + 2 * *settles_within;
        let length = last.min(longest) + WAIT;
        if !interludes.skips.is_empty() {
            return length;
        }
        // Rounding lets the candidates of a shrinking share the run.
        Duration::from_secs(length.as_secs().next_power_of_two())
    }

    fn calibration(&self) -> Arc<Calibration> {
        let rules: Vec<_> = self.commands.iter().map(|(rule, _)| rule.clone()).collect();
        self.references().calibration(&rules, self.execution.borrow().settles_within)
    }
}

/// Whether a table has a row that its reference lacks, or a record may be in a cache.
fn may_expire(evidence: &Evidence) -> bool {
    let Evidence::Rows { violation, .. } = evidence else {
        return matches!(evidence, Evidence::State { .. });
    };
    violation.table.rows.iter().any(|row| row.usual.is_none())
}

impl check::Run for View<'_, '_> {
    fn settings(&self) -> &dyn check::Settings {
        &*self.settings
    }

    fn status(&self) -> Status {
        let execution = self.execution.borrow();
        let was_quiet = execution.was_quiet();
        let has_stand_ins = !self.settings.stand_ins.is_empty();
        let has_state = self.settings.has_rows() || has_stand_ins || self.settings.has_state();
        let has_known_failure = !execution.triage.matched.borrow().is_empty();
        let faults = execution.world.faults_fired();
        Status {
            has_faults: !faults.is_empty(),
            has_failed_client: execution.has_failed_client(),
            has_outside_write: execution.has_outside_write(),
            has_rows: self.settings.has_rows() && !was_quiet,
            outlasts_clients: execution.policy.outlasts_clients,
            has_jobs: execution.has_jobs(),
            is_short: execution.world.now() < WAIT,
            may_retry: has_state && !was_quiet && !has_known_failure,
            has_stand_ins,
            has_known_failure,
            has_clock_step: faults
                .iter()
                .any(|fired| matches!(fired.fault, Fault::ClockStep { .. })),
        }
    }

    fn clocks(&self) -> ClockRange {
        self.execution.borrow().world.clock_range()
    }

    fn history(&self) -> Arc<History> {
        let build = || self.execution.borrow().history().into();
        Arc::clone(self.history.borrow_mut().get_or_insert_with(build))
    }

    fn read_rows(&self) -> Option<ReadRows> {
        let references = self.references();
        let mut reading = self.advance(None, Execution::read_rows).ok()?;
        let usual = references.observe(&references.timed(0));
        self.execution.borrow_mut().unread_facts =
            reading.require_usual_servers(&usual.store_facts);
        let tables = reading.tables;
        let mut history = self.execution.borrow().history();
        // If a client has removed its tables, the plan is repeated up to that moment.
        if let Some(teardown_ns) = teardown_ns(&history) {
            // A repetition would lack the stall.
            if self.scene.is_some() {
                return None;
            }
            let timetable = Some(Timetable::ending_before(teardown_ns));
            let cut = ReferencePlan::exact(references.plan.clone(), references.wait, timetable);
            let history = self.keep_reading(references.make(cut)?.history);
            return Some(ReadRows { history, is_cut_short: true });
        }
        history.set_tables(tables?);
        Some(ReadRows { history: self.keep_reading(history.into()), is_cut_short: false })
    }

    fn may_have_state(&self) -> bool {
        self.execution.borrow().may_have_state(|| self.history())
    }

    fn read_state(&self) -> Option<Arc<History>> {
        let mut history = self.execution.borrow().history_with_latest_rows();
        if self.settings.has_rows() && teardown_ns(&history).is_some() {
            return Some(self.read_rows()?.history);
        }
        let model = self.execution.borrow().read_model();
        let reading = self.advance(None, |execution| Ok(execution.read_state(&history, &model)));
        history.state = Some(reading.ok()??.state);
        Some(self.keep_reading(history.into()))
    }

    fn with_latest_rows(&self) -> Arc<History> {
        self.execution.borrow().history_with_latest_rows().into()
    }

    fn send_again(&self, requests: &[usize]) -> Result<(), Halt> {
        if requests.is_empty() {
            return Ok(());
        }
        self.advance(None, |execution| execution.send_again(&execution.recorded_requests(requests)))
    }

    fn before(
        &self,
        cleanup: &Cleanup,
        requests: &[usize],
    ) -> Option<(Arc<History>, Box<dyn check::References + '_>)> {
        let execution = self.execution.borrow();
        let retries = execution.recorded_requests(requests);
        let earlier =
            self.references().make(ReferencePlan { retries, ..execution.plan_before(cleanup)? })?;
        let history = Arc::clone(&earlier.history);
        self.earlier.replace(Some(earlier));
        let references = EarlierReferences {
            references: References { cleanup: Some(cleanup.clone()), ..execution.references() },
            make: Box::new(|references, reference| self.make(references, reference)),
        };
        Some((history, Box::new(references)))
    }

    fn output(&self, rule: usize) -> Result<Output, Halt> {
        let (rule, command) = &self.commands[rule];
        self.advance(Some(rule), |execution| {
            let text = execution.output(rule, command)?;
            Ok(Output { text, clocks: execution.world.clock_range() })
        })
    }

    fn inspect(&self) -> Result<Vec<Complaint>, Halt> {
        self.advance(None, Execution::inspect)?;
        let Execution { world, runner, .. } = &**self.execution.borrow();
        let mut rules = runner.rules.borrow_mut();
        let violations = rules.review(world).into_iter();
        let certain = violations.map(|Broken { rule, mut explanation, .. }| {
            let remedies = std::mem::take(&mut explanation.remedies);
            Complaint { rule, explanation: explanation.to_string(), remedies, guess: None }
        });
        Ok(certain.chain(rules.take_doubts()).collect())
    }

    fn has_open_job(&self) -> Option<bool> {
        let Execution { world, runner, .. } = &**self.execution.borrow();
        runner.rules.borrow().have_open_job(world)
    }

    fn wait(&self, fifths: u32) -> Result<(), Halt> {
        let wait = self.execution.borrow().settles_within * fifths / 5;
        self.advance(None, |execution| execution.advance(|world| world.wait_for(wait)))
    }

    fn is_known(&self, anomaly: &Anomaly) -> bool {
        let triage = &self.execution.borrow().triage;
        let rule = anomaly.rule.name();
        triage.has_entry(rule) && triage.accepts_at(rule, self.site(anomaly).as_ref())
    }
}

impl check::References for View<'_, '_> {
    fn baseline(&self) -> Arc<Baseline> {
        self.references().baseline()
    }

    fn get(&self, reference: Reference<'_>) -> Option<Arc<History>> {
        self.make(self.references(), reference)
    }

    fn stops_without(&self, run: &History, requests: &[usize]) -> bool {
        if self.is_isolated {
            return true;
        }
        let References { system, plan, pulse, .. } = self.references();
        let triggers = request_triggers(run, &self.execution.borrow().triage.anchors());
        let all = triggers.iter().map(|(call, trigger)| (trigger, requests.contains(call)));
        let denials = denial::faults(&all.collect::<Vec<_>>());
        let key = format!("{} {plan:?} {denials:?}", system.calibration_key(plan));
        *system.caches.references.isolations.get(key, pulse, |pulse| {
            let system = &system.looking_ahead(LookAhead::ForRecovery);
            let finding = side_run(pulse, |prepare| {
                let prepare = |world: &mut World| {
                    prepare(world);
                    deny(world, &denials);
                };
                execute(system, plan, prepare, Purpose::Isolate, |_, _| ()).ok()?.0.finding
            });
            finding.is_some_and(|finding| finding.class() == DefaultRule::WorkFinishes.name())
        })
    }

    fn usual_output(
        &self,
        rule: &str,
        part: Option<(&History, Bound)>,
    ) -> Option<Arc<comparison::Reference>> {
        let calibration = self.calibration();
        let Some((run, bound)) = part else { return calibration.rules.get(rule)?.clone().ok() };
        let references = self.references();
        references.learn(references.partial(run, bound, calibration.wait).flatten(), rule)
    }

    fn partial_output(&self, rule: &str, run: &History, bound: Bound) -> Option<PartialOutput> {
        let made = self.references().partial(run, bound, self.calibration().wait).next()??;
        let text = made.observation.outputs.as_ref().map(|(outputs, _)| outputs[rule].clone());
        Some(PartialOutput { history: made.history, text })
    }
}
