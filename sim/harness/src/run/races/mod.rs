//! Races between two requests or jobs.
//!
//! A plan names a write and a rival of its own fault-free run. It repeats that run until the first of the two starts,
//! and the clients stop there. A [timetable](super::timetable) then starts the two, so that the rival runs while the
//! write is held back. The references have the same start, and the two serial orders.

mod arrangement;
mod choice;
mod rival;
mod stage;

use holdover_events::text::one_line;
use holdover_history::Operation;
use holdover_history::check::{self, NotJudged, Remark};
use holdover_history::race::{Contender, Culprit, Disorder};

use super::reference_plan::ReferencePlan;
use super::references::References;
use super::timetable::Timetable;
use crate::check::wording::Contenders;
use crate::database::Database;
use crate::fault::{Fault, FaultKind, PlannedFault, Trigger};
use crate::plan::Plan;
use crate::policy::Policy;
use crate::rule::explanation::StepPlace;
use crate::system::AnySystem;
use crate::wire::{self, Counted, site_role};
use crate::world::{UnknownHost, World};
use arrangement::Arrangement;
pub(crate) use choice::{Candidate, candidates};
use rival::Rival;
use stage::{Scene, Stage};

/// A race that is ready to run.
pub(super) struct Race {
    arrangement: Arrangement,
    pub(super) check: check::Race,
    pub(super) contenders: Contenders,
    /// The fault-free run that has the held contender.
    recipe: ReferencePlan,
    /// The one that has the culprit, with the indices of its read and its write.
    pub(super) scene: Scene,
    pub(super) steps: Vec<(usize, StepPlace)>,
    /// The sender of the held call and its recipient.
    link: [String; 2],
    /// See [`Scene::position`]. `None` for a write to a file.
    position: Option<(Counted, u64)>,
}

/// Whether a system has a store or a read-back, by which races are judged. Any program of a system file has files.
pub(crate) fn are_judged(system: &AnySystem, plan: &Plan) -> bool {
    let work = &plan.work;
    system.stores(work).iter().any(Database::is_read)
        || !system.repeated_requests(&system.roster(work), work).read_back.is_empty()
}

impl Race {
    /// `Ok(None)` unless the plan's only fault is a race, and races [are judged](are_judged).
    pub(super) fn of(
        system: &AnySystem,
        plan: &Plan,
        world: &World,
    ) -> Result<Option<Self>, Remark> {
        let [planned] = &plan.faults[..] else { return Ok(None) };
        let Some(fault) = planned.fault.as_proxy() else { return Ok(None) };
        if planned.fault.kind() != FaultKind::Race || !are_judged(system, plan) {
            return Ok(None);
        }
        let references = References::new(system, plan, Policy::of(world), world.pulse());
        let unjudged = |reason| Remark::UnjudgedRace { store: site_role(&fault.to).into(), reason };
        let stage = Stage::of(&references).ok_or(unjudged(NotJudged::NoFaultFreeRun))?;
        let rival = Rival::of(fault.kind, stage.requests.len()).expect("the fault is a race");
        let [held_scene, rival_scene] = stage.scenes(&planned.trigger, rival);
        let (held, call) = held_scene
            .contender_at(&planned.trigger, rival.job_start())
            .ok_or(unjudged(NotJudged::NoContender))?;
        let rival = stage
            .rival(&rival_scene, rival)
            .filter(|rival| rival.start().at_ns != held.start().at_ns || rival.first != held.first)
            .ok_or(unjudged(NotJudged::NoRival))?;
        let arrangement = Arrangement::of([(&held_scene, &held), (&rival_scene, &rival)], call)
            .ok_or(unjudged(NotJudged::NotConcurrent))?;
        let operation = &held.history.operations[call];
        let store = operation.peer_name().unwrap_or_default();
        let link = [operation.host.name.to_string(), store.into()];
        let position = if held.is_request(call) {
            None
        } else {
            Some(held_scene.position(&held, call).ok_or(unjudged(NotJudged::NoContender))?)
        };
        let culprit = Culprit::of(&held, call, &rival);
        let scene = if let Culprit::Rival { .. } = culprit { &rival_scene } else { &held_scene };
        let disorder = Disorder::of(&held, call, &rival);
        Ok(Some(Self {
            check: check::Race {
                requests: arrangement.requests().map(|request| Some(request?.bytes.clone())),
                span_ns: arrangement.span_ns(),
                disorder,
                job_orders: [0, 1].map(|first| arrangement.job_order(first)),
                store: site_role(store).into(),
            },
            contenders: Contenders {
                labels: [&held, &rival].map(label),
                disorder,
                culprit: with_calls(culprit, &held, &rival),
            },
            arrangement,
            recipe: held_scene.recipe.clone(),
            scene: scene.clone(),
            steps: steps(culprit),
            link,
            position,
        }))
    }

    /// Schedules the plan's fault. Its own trigger counts the requests that this run leaves out.
    pub(super) fn schedule(&self, world: &mut World, fault: &Fault) -> Result<usize, UnknownHost> {
        let start_ns = self.arrangement.held_from_ns();
        if let Some((counted, nth)) = self.position.clone() {
            return wire::schedule_among(
                world,
                fault.clone(),
                self.link.clone(),
                counted,
                (start_ns, nth),
            );
        }
        let trigger = Trigger::At { at_us: start_ns.div_ceil(1_000) };
        world.plan(PlannedFault { trigger, fault: fault.clone() })
    }

    pub(super) fn timetable(&self) -> Timetable {
        match self.check.disorder {
            Some(Disorder::Late) => self.arrangement.serial(1, 0),
            Some(Disorder::Early) | None => self.arrangement.interleaved(),
        }
    }

    /// See [`check::Reference::Serial`].
    pub(super) fn serial(&self, first: usize, shift_ns: u64) -> ReferencePlan {
        let timetable = Some(self.arrangement.serial(first, shift_ns));
        ReferencePlan { timetable, ..self.recipe.clone() }
    }

    pub(super) fn alone(&self, index: usize) -> ReferencePlan {
        ReferencePlan { timetable: Some(self.arrangement.alone(index)), ..self.recipe.clone() }
    }
}

/// The calls that the explanation lists first. Reports show their code.
fn steps(culprit: Culprit) -> Vec<(usize, StepPlace)> {
    match culprit {
        Culprit::Held { read: earlier, write } | Culprit::Refill { clearing: earlier, write } => {
            let earlier = earlier.map(|call| (call, StepPlace::Earlier));
            earlier.into_iter().chain([(write, StepPlace::Last)]).collect()
        }
        Culprit::Rival { read, write, .. } => {
            vec![(read, StepPlace::Last), (write, StepPlace::Last)]
        }
        Culprit::File => Vec::new(),
    }
}

fn with_calls(culprit: Culprit, held: &Contender<'_>, rival: &Contender<'_>) -> Culprit<Operation> {
    let own = |call: usize| held.history.operations[call].clone();
    let other = |call: usize| rival.history.operations[call].clone();
    match culprit {
        Culprit::Held { read, write } => Culprit::Held { read: read.map(own), write: own(write) },
        Culprit::Rival { guard, read, write } => {
            Culprit::Rival { guard: own(guard), read: other(read), write: other(write) }
        }
        Culprit::Refill { clearing, write } => {
            Culprit::Refill { clearing: clearing.map(own), write: own(write) }
        }
        Culprit::File => Culprit::File,
    }
}

fn label(contender: &Contender<'_>) -> String {
    let start = contender.start();
    if contender.is_job {
        format!("a job of {}", start.host.role)
    } else {
        format!("`{}`", one_line(start.label()))
    }
}
