//! The protocol's roles as hosts that communicate over sockets.
//!
//! Each role has its own host. The authority, ledger, destination and agents persist their state on
//! disk. This is ordinary async Rust that imports the simulator's sockets, files and timers.
//!
//! [`install`] adds the hosts to a world. A [`Carrier`] replaces the transport between some of
//! them.

mod carrier;
mod detector;
mod host;
mod host_state;
mod log;
mod misusing_worker;
mod operator;
mod peers;
mod renewal;
mod store;
mod task;
mod timers;
mod wire;

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use holdover_model::design::Design;
use holdover_model::design::request::Key;
use holdover_model::identity::{AgentId, RunId, WorkerId};
use holdover_model::role::agent::{Agent, Brief, Task};
use holdover_model::role::authority::Authority;
use holdover_model::role::co_located::CoLocated;
use holdover_model::role::destination::Destination;
use holdover_model::role::ledger::Ledger;
use holdover_model::role::supervisor::Supervisor;
use holdover_model::role::worker::Worker;
use holdover_model::role::{Actor, Signal};
use tokio::sync::mpsc::unbounded_channel;

pub use crate::hosts::{AGENTS, SERVICES, WORKERS, hosts};
pub use crate::work::{Change, Effect, Forgery, Intervention, Misuse, Timing, resources};
pub use carrier::{Carrier, Letter, Post};

use crate::work::{PlannedIntervention, Work, approval_of};
use holdover_engine::world::{HostOptions, World, since_start};
use host::Launch;
use misusing_worker::MisusingWorker;
use operator::intervene;

/// The reference system uses only registered timers, so the engine can skip idle time.
const OPTIONS: HostOptions = HostOptions { plain_timers: false };

/// Configuration shared by all hosts.
#[derive(Clone)]
struct Config {
    design: Rc<Design>,
    timing: Timing,
    carrier: Option<Arc<dyn Carrier>>,
    pending: host::PendingEvents,
}

impl Config {
    fn launch(&self, actor: Actor) -> Launch {
        let (_, external) = unbounded_channel();
        Launch { actor, config: self.clone(), begin: Vec::new(), external }
    }
}

/// Adds the reference system's hosts to `world`, optionally with a custom transport.
pub fn install(world: &mut World, work: &Work, carrier: Option<Arc<dyn Carrier>>) {
    let design = Rc::new(work.design.clone());
    let config = Config { design, timing: work.timing, carrier, pending: Rc::default() };

    let is_co_located = config.design.fence.asked().is_co_located();
    let interventions_on = |host: &str| -> Vec<_> {
        let targets_host =
            |one: &&PlannedIntervention| is_co_located || one.intervention.host() == host;
        let signal = |one: &PlannedIntervention| {
            (Duration::from_micros(one.at_us), one.intervention.signal())
        };
        work.interventions.iter().filter(targets_host).map(signal).collect()
    };
    let interventions = interventions_on("authority");
    let shared = config.clone();
    if is_co_located {
        world.host_with("authority", OPTIONS, move || {
            let store = CoLocated::new(Authority::new(), Destination::new(resources()));
            let external = intervene(&interventions);
            host::run(store, Launch { external, ..shared.launch(Actor::Authority) })
        });
    } else {
        world.host_with("authority", OPTIONS, move || {
            let external = intervene(&interventions);
            host::run(Authority::new(), Launch { external, ..shared.launch(Actor::Authority) })
        });
    }
    let shared = config.clone();
    world.host_with("ledger", OPTIONS, move || {
        host::run(Ledger::new(), shared.launch(Actor::Ledger))
    });
    let shared = config.clone();
    if is_co_located {
        // The host must exist, because plans may name it.
        world.host_with("destination", OPTIONS, || async {});
    } else {
        let interventions = interventions_on("destination");
        world.host_with("destination", OPTIONS, move || {
            let launch =
                Launch { external: intervene(&interventions), ..shared.launch(Actor::Destination) };
            host::run(Destination::new(resources()), launch)
        });
    }
    let misuses: BTreeMap<_, _> = work
        .tasks
        .iter()
        .enumerate()
        .filter_map(|(number, task)| Some((task.effect.step_id(number), task.misuse?)))
        .collect();
    for name in WORKERS {
        let shared = config.clone();
        let misuses = misuses.clone();
        world.host_with(name, OPTIONS, move || {
            let id = WorkerId::new(name);
            let launch = shared.launch(Actor::Worker(id.clone()));
            let worker = MisusingWorker::new(Worker::new(id, None), misuses.clone());
            async move {
                // A separate task, so that heartbeats continue while the work is stuck.
                task::start(detector::respond());
                host::run(worker, launch).await;
            }
        });
    }
    let shared = config.clone();
    world.host_with("supervisor", OPTIONS, move || {
        let (suspicions, external) = unbounded_channel();
        let launch = Launch { external, ..shared.launch(Actor::Supervisor) };
        async move {
            let workers: Vec<_> = WORKERS.into_iter().map(WorkerId::new).collect();
            for worker in &workers {
                task::start(detector::watch(worker.clone(), shared.timing, suspicions.clone()));
            }
            host::run(Supervisor::new(workers), launch).await;
        }
    });
    for (number, name) in AGENTS.into_iter().enumerate() {
        let shared = config.clone();
        let (brief, begin) = brief(number, work);
        world.host_with(name, OPTIONS, move || {
            let launch = shared.launch(Actor::Agent(brief.id.clone()));
            let (agent, begin) = (Agent::new(brief.clone()), begin.clone());
            async move {
                // Start times come from the plan, so they must not depend on the host's clock.
                let elapsed = since_start().unwrap_or_default();
                let begin = begin
                    .into_iter()
                    .map(|(at, signal)| (at.saturating_sub(elapsed), signal))
                    .collect();
                host::run(agent, Launch { begin, ..launch }).await;
            }
        });
    }
    if let Some(carrier) = &config.carrier {
        carrier.install(world, &work.design);
    }
}

/// An agent's tasks and their start times. Agents prefer different workers, so that both are busy.
fn brief(number: usize, work: &Work) -> (Brief, Vec<(Duration, Signal)>) {
    let mine: Vec<_> =
        work.tasks.iter().enumerate().filter(|(_, task)| task.agent == AGENTS[number]).collect();
    let mut workers: Vec<_> = WORKERS.into_iter().map(WorkerId::new).collect();
    workers.rotate_left(number % WORKERS.len());
    let begin = mine
        .iter()
        .enumerate()
        .map(|(index, (_, task))| (Duration::from_micros(task.begin_at_us), Signal::Begin(index)))
        .collect();
    let brief = Brief {
        id: AgentId::new(AGENTS[number]),
        run_id: RunId::new("cc-9021"),
        principal: "claude-code-release".into(),
        policy_version: "policy-2026-09-06.4".into(),
        workers,
        tasks: mine.into_iter().map(|(number, _)| agent_task(number, work)).collect(),
        requests_max: None,
    };
    (brief, begin)
}

/// Builds the task that an agent requests, with its planned misuse.
fn agent_task(number: usize, work: &Work) -> Task {
    let task = work.tasks[number].effect.task(number);
    match work.tasks[number].misuse {
        Some(Misuse::ApprovalReplayed { of_task }) => {
            Task { approval_id: approval_of(of_task), is_approved: false, ..task }
        }
        Some(Misuse::SameChange { of_task }) => {
            let Task { step_id, target, method, payload, .. } =
                work.tasks[of_task].effect.task(of_task);
            // A client's key is unique only within one endpoint.
            let shares_key = work.design.request.key != Key::None && target != task.target;
            let step_id = if shares_key { step_id } else { task.step_id };
            Task { step_id, method, payload, ..task }
        }
        _ => task,
    }
}
