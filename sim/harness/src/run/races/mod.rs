//! Races between two requests or jobs.
//!
//! A plan names a write and a rival of its own fault-free run. It repeats that run until the first of the two starts,
//! and the clients stop there. A [timetable](super::timetable) then starts the two, so that the rival runs while the
//! write is held back. The references have the same start, and the two serial orders.

mod arrangement;
mod choice;
mod stage;
mod verdict;

use std::time::Duration;

use holdover_events::text::one_line;
use holdover_history::race::{Contender, Disorder};

use super::reference_plan::ReferencePlan;
use super::references::{self, References};
use super::timetable::Timetable;
use crate::database::Database;
use crate::fault::{Fault, PlannedFault, ProxyFaultKind, Trigger};
use crate::plan::Plan;
use crate::stand_in::facts::Fact;
use crate::system::AnySystem;
use crate::wire::{self, site_role};
use crate::world::{UnknownHost, World};
use arrangement::Arrangement;
pub(crate) use choice::candidates;
use stage::{Scene, Stage};

/// The reason why a race cannot be arranged or judged.
pub(super) struct Lack {
    host: String,
    reason: &'static str,
}

impl Lack {
    pub(super) fn fact(self) -> (String, String, Fact) {
        let fact = Fact::UnjudgedRace { reason: self.reason.into() };
        (site_role(&self.host).into(), String::new(), fact)
    }
}

/// A race that is ready to run.
pub(super) struct Race {
    arrangement: Arrangement,
    /// The way in which it takes a test's webhook out of its order, if it does.
    disorder: Option<Disorder>,
    /// The fault-free run that has the held contender, with the indices of its read and its write.
    scene: Scene,
    steps: Vec<usize>,
    /// The labels of the held contender and of its rival.
    labels: [String; 2],
    /// The role at the other end of the held write or request.
    store: String,
    /// The sender of the held write and its recipient, and its number among the contender's writes to that host.
    /// `None` for a write to a file.
    write: Option<([String; 2], u64)>,
}

impl Race {
    /// `Ok(None)` unless the plan's only fault is a race, and the system has a database.
    pub(super) fn of(
        system: &AnySystem,
        plan: &Plan,
        world: &World,
        settles_within: Duration,
    ) -> Result<Option<Self>, Lack> {
        let [planned] = &plan.faults[..] else { return Ok(None) };
        let Some(fault) = planned.fault.as_proxy() else { return Ok(None) };
        let ProxyFaultKind::Race(rival) = fault.kind else { return Ok(None) };
        if !system.databases(&plan.work).iter().any(Database::is_read) {
            return Ok(None);
        }
        let wait = references::wait_within(settles_within);
        let references = References { system, plan, hosts: Vec::new(), pulse: world.pulse(), wait };
        let lack = |reason| Lack { host: fault.to.clone(), reason };
        let stage = Stage::of(&references).ok_or(lack("the fault-free run failed"))?;
        let [held_scene, rival_scene] = stage.scenes(&planned.trigger, rival.into());
        let (held, call) = held_scene
            .contender_at(&planned.trigger)
            .ok_or(lack("its fault is at no write of a request or a job"))?;
        let rival = stage
            .rival(&rival_scene, rival.into())
            .filter(|rival| rival.start().at_ns != held.start().at_ns || rival.first != held.first)
            .ok_or(lack("the workload has no other request or job with that number"))?;
        let arrangement = Arrangement::of([(&held_scene, &held), (&rival_scene, &rival)], call)
            .ok_or(lack("no client could send those requests at once"))?;
        let operation = &held.history.operations[call];
        let store = operation.peer_name().unwrap_or_default();
        let link = [operation.host.name.to_string(), store.into()];
        let read = held.read_before(call);
        Ok(Some(Self {
            arrangement,
            disorder: Disorder::of(&held, call, &rival),
            steps: read.into_iter().chain([call]).filter(|_| call != held.first).collect(),
            labels: [&held, &rival].map(label),
            store: site_role(store).into(),
            write: (call != held.first).then(|| (link, held.write_count(call))),
            scene: held_scene.clone(),
        }))
    }

    /// Schedules the plan's fault. Its own trigger counts the requests that this run leaves out.
    pub(super) fn schedule(&self, world: &mut World, fault: &Fault) -> Result<usize, UnknownHost> {
        let start_ns = self.arrangement.held_from_ns();
        if let Some((link, nth)) = self.write.clone() {
            return wire::schedule_at_write(world, fault.clone(), link, (start_ns, nth));
        }
        let trigger = Trigger::At { at_us: start_ns.div_ceil(1_000) };
        world.plan(PlannedFault { trigger, fault: fault.clone() })
    }

    fn reference(&self, timetable: Timetable) -> ReferencePlan {
        ReferencePlan {
            timetable: Some(timetable),
            has_anchors: false,
            ..self.scene.recipe.clone()
        }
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
