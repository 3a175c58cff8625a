//! The protocol's roles as hosts of a `turmoil::Sim`.
//!
//! Messages are datagrams, which the protocol retries. Durable records are a list that outlives a
//! bounce. There is no supervisor, so a takeover waits for the lease to expire.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use holdover_engine::random::Seed;
use holdover_model::event::Event;
use holdover_model::identity::{AgentId, RunId, WorkerId};
use holdover_model::lease::Timestamp;
use holdover_model::role::agent::{Agent, Brief};
use holdover_model::role::authority::Authority;
use holdover_model::role::destination::Destination;
use holdover_model::role::ledger::Ledger;
use holdover_model::role::worker::Worker;
use holdover_model::role::{Actor, Context, Message, Output, Role, Signal};
use holdover_reference::stack::{AGENTS, WORKERS, resources};
use holdover_reference::work::Work;
use rand_chacha::ChaCha8Rng;
use rand_core::Rng as _;
use tokio::time::{sleep, timeout};
use turmoil::net::UdpSocket;

use crate::{Action, Engine, LATENCY_MAX, LATENCY_MIN, TICK};

const PORT: u16 = 7000;

/// Armed signals, with their deadlines since the start of the run.
type Timers = BTreeMap<Signal, Duration>;

pub(crate) struct Turmoil {
    sim: turmoil::Sim<'static>,
    shared: Rc<Shared>,
}

struct Shared {
    work: Work,
    entropy: RefCell<ChaCha8Rng>,
    events: RefCell<Vec<Event>>,
}

impl Engine for Turmoil {
    fn start(seed: Seed, work: &Work) -> Self {
        let sim = turmoil::Builder::new()
            .rng_seed(seed.0)
            .tick_duration(TICK)
            .min_message_latency(LATENCY_MIN)
            .max_message_latency(LATENCY_MAX)
            .simulation_duration(Duration::MAX)
            .build();
        let entropy = RefCell::new(seed.stream("entropy"));
        let shared = Rc::new(Shared { work: work.clone(), entropy, events: RefCell::default() });
        let mut engine = Self { sim, shared };
        engine.host(Actor::Authority, Authority::new(), Timers::new());
        engine.host(Actor::Ledger, Ledger::new(), Timers::new());
        engine.host(Actor::Destination, Destination::new(resources()), Timers::new());
        let mut workers = WORKERS.map(WorkerId::new);
        for id in &workers {
            engine.host(Actor::Worker(id.clone()), Worker::new(id.clone(), None), Timers::new());
        }
        for name in AGENTS {
            let tasks = work.tasks.iter().enumerate().filter(|(_, task)| task.agent == name);
            let brief = Brief {
                id: AgentId::new(name),
                run_id: RunId::new("run"),
                principal: "principal".into(),
                policy_version: "policy".into(),
                workers: workers.to_vec(),
                tasks: tasks.clone().map(|(number, task)| task.effect.task(number)).collect(),
                requests_max: None,
            };
            let starts = tasks.map(|(_, task)| Duration::from_micros(task.begin_at_us));
            let timers = (0..).map(Signal::Begin).zip(starts).collect();
            engine.host(Actor::Agent(AgentId::new(name)), Agent::new(brief), timers);
            workers.rotate_left(1);
        }
        engine
    }

    fn tick(&mut self) -> Vec<Event> {
        self.sim.step().unwrap();
        self.shared.events.take()
    }

    fn apply(&mut self, action: Action) {
        match action {
            Action::Hold(a, b) => self.sim.hold(a, b),
            Action::Release(a, b) => self.sim.release(a, b),
            Action::Partition(a, b) => self.sim.partition(a, b),
            Action::Repair(a, b) => self.sim.repair(a, b),
            Action::Bounce(host) => self.sim.bounce(host),
        }
    }
}

impl Turmoil {
    fn host<R: Role + 'static>(&mut self, actor: Actor, role: R, timers: Timers) {
        let (shared, disk) = (Rc::clone(&self.shared), Rc::default());
        self.sim.host(actor.to_string(), move || {
            serve(actor.clone(), role.clone(), timers.clone(), Rc::clone(&disk), Rc::clone(&shared))
        });
    }
}

impl Shared {
    fn context(&self) -> Context<'_> {
        Context {
            design: self.work.design.asked(),
            now: Timestamp { unix_ns: now().as_nanos().try_into().unwrap() },
            lease_term: self.work.timing.lease_term(),
            entropy: self.entropy.borrow_mut().next_u64().into(),
        }
    }
}

fn now() -> Duration {
    turmoil::sim_elapsed().expect("roles run on hosts")
}

async fn serve<R: Role>(
    actor: Actor,
    mut role: R,
    mut timers: Timers,
    disk: Rc<RefCell<Vec<R::Record>>>,
    shared: Rc<Shared>,
) -> turmoil::Result {
    let socket = Rc::new(UdpSocket::bind(("0.0.0.0", PORT)).await?);
    let mut buffer = vec![0; 1 << 16];
    for record in disk.borrow().iter() {
        role.load(record.clone());
    }
    let mut output = Output::default();
    role.resume(shared.context(), &mut output);
    loop {
        assert!(output.late_records.is_empty(), "this driver does not support late records");
        disk.borrow_mut().append(&mut output.records);
        shared.events.borrow_mut().append(&mut output.events);
        for (delay, signal) in output.timers.drain(..) {
            timers.insert(signal, now() + shared.work.timing.of(delay));
        }
        for (to, message) in output.sends.drain(..) {
            socket.send_to(&postcard::to_vec(&(&actor, message))?, (to.name(), PORT)).await?;
        }
        for (delay, to, message) in output.sends_later.drain(..) {
            let (socket, delay) = (Rc::clone(&socket), shared.work.timing.of(delay));
            let bytes = postcard::to_vec(&(&actor, message))?;
            tokio::task::spawn_local(async move {
                sleep(delay).await;
                socket.send_to(&bytes, (to.name(), PORT)).await.unwrap();
            });
        }

        let next = timers.iter().min_by_key(|(_, due)| **due);
        let wait = next.map_or(Duration::MAX, |(_, due)| due.saturating_sub(now()));
        if let Ok(received) = timeout(wait, socket.recv_from(&mut buffer)).await {
            let (from, message): (Actor, Message) = postcard::from_bytes(&buffer[..received?.0])?;
            role.receive(shared.context(), from, message, &mut output);
        } else if let Some(signal) = next.map(|(signal, _)| signal.clone()) {
            timers.remove(&signal);
            role.signal(shared.context(), signal, &mut output);
        }
    }
}
