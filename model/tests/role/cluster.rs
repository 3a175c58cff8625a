//! A cluster of all roles in which the test controls message delivery.
//!
//! Nothing happens automatically. A test delivers all messages, or holds some back as a network or
//! a paused process would.

use std::collections::VecDeque;
use std::time::Duration;

use holdover_model::design::Design;
use holdover_model::event::{Event, EventKind, Outcome, Rejection};
use holdover_model::identity::{AgentId, OperationId, RunId, WorkerId};
use holdover_model::intent::{IntentHash, Payload, Target};
use holdover_model::invariant::{Monitor, Violation};
use holdover_model::lease::{Epoch, Timestamp};
use holdover_model::resource::{ResourceId, ResourceVersion};
use holdover_model::role::agent::{Agent, Brief, Task};
use holdover_model::role::authority::Authority;
use holdover_model::role::co_located::CoLocated;
use holdover_model::role::destination::{Cell, Destination};
use holdover_model::role::ledger::{Entry, Ledger};
use holdover_model::role::relevance::Relevance;
use holdover_model::role::supervisor::Supervisor;
use holdover_model::role::worker::Worker;
use holdover_model::role::{Actor, Context, Delay, Message, Signal};

use crate::role::host::{Effects, Host, Input};

/// The lease duration.
pub(crate) const TERM: Duration = Duration::from_secs(1);

/// A limit that detects livelocks.
const STEPS_MAX: u32 = 10_000;

/// Generates a test of each function for both safe designs, passing the design's name.
macro_rules! for_both_designs {
    ($($case:ident)*) => {
        mod push_before_ready {
            $(#[test] fn $case() { super::$case("push-before-ready"); })*
        }
        mod co_located {
            $(#[test] fn $case() { super::$case("co-located-gate"); })*
        }
    };
}
pub(crate) use for_both_designs;

/// The resource that most tests use.
pub(crate) fn rule() -> ResourceId {
    target("routing-rule").resource_id()
}

pub(crate) fn target(resource: &str) -> Target {
    Target { system: "gateway".into(), environment: "staging".into(), resource: resource.into() }
}

pub(crate) fn task(step: &str, resource: &str) -> Task {
    Task {
        step_id: step.into(),
        target: target(resource),
        method: "update".into(),
        payload: Payload::new(format!("payload of {step}")),
        approval_id: format!("approval-{step}").as_str().into(),
        is_conditional: true,
        is_approved: true,
    }
}

pub(crate) fn worker_id(letter: &str) -> WorkerId {
    WorkerId::new(format!("worker-{letter}"))
}

pub(crate) fn worker(letter: &str) -> Actor {
    Actor::Worker(worker_id(letter))
}

/// A message in flight, with its sender and receiver.
pub(crate) type Packet = (Actor, Actor, Message);

pub(crate) fn is(kind: &'static str) -> impl Fn(&Packet) -> bool {
    move |(_, _, message)| message.kind() == kind
}

/// The authority and destination, separate or co-located.
#[derive(Clone)]
enum Store {
    Separate(Host<Authority>, Host<Destination>),
    CoLocated(Host<CoLocated>),
}

#[derive(Clone)]
pub(crate) struct Cluster {
    design: Design,
    pub(crate) now: Timestamp,
    store: Store,
    ledger: Host<Ledger>,
    workers: Vec<(Actor, Host<Worker>)>,
    supervisor: Host<Supervisor>,
    agents: Vec<(Actor, Host<Agent>)>,
    pub(crate) in_flight: VecDeque<Packet>,
    armed: Vec<(Actor, Delay, Signal)>,
    /// The number of delayed messages sent.
    pub(crate) held_back: usize,
    /// The number of records persisted.
    pub(crate) records: usize,
    pub(crate) events: Vec<Event>,
    monitor: Monitor,
    /// The violations so far, or `None` if a violation panics.
    broken: Option<Vec<Violation>>,
    steps: u32,
}

impl Cluster {
    /// Creates workers A and B under a named design, and one agent per task.
    pub(crate) fn new(design: &str, tasks: Vec<Task>) -> Self {
        Self::with_workers(Design::named(design).unwrap(), &["A", "B"], tasks)
    }

    /// Creates these workers and one agent per task. The nth agent tries the nth worker first.
    pub(crate) fn with_workers(design: Design, letters: &[&str], tasks: Vec<Task>) -> Self {
        Self::with_attempt_limit(None, design, letters, tasks)
    }

    /// Like `with_workers`, but limits both workers' attempts and agents' requests.
    pub(crate) fn with_attempt_limit(
        attempts_max: Option<u32>,
        design: Design,
        letters: &[&str],
        tasks: Vec<Task>,
    ) -> Self {
        let names: Vec<_> = letters.iter().copied().map(worker_id).collect();
        let version = ResourceVersion::default();
        let resources: Vec<_> =
            tasks.iter().map(|task| (task.target.resource_id(), version)).collect();
        let agents = tasks
            .into_iter()
            .enumerate()
            .map(|(index, task)| {
                let id = AgentId::new(format!("agent-{}", index + 1));
                let mut workers = names.clone();
                workers.rotate_left(index % names.len());
                let brief = Brief {
                    id: id.clone(),
                    run_id: RunId::new("cc-9021"),
                    principal: "claude-code-release".into(),
                    policy_version: "policy-2026-09-06.4".into(),
                    workers,
                    tasks: vec![task],
                    requests_max: attempts_max,
                };
                (Actor::Agent(id), Host::new(Agent::new(brief)))
            })
            .collect();
        let (authority, destination) = (Authority::new(), Destination::new(resources));
        let store = if design.fence.asked().is_co_located() {
            Store::CoLocated(Host::new(CoLocated::new(authority, destination)))
        } else {
            Store::Separate(Host::new(authority), Host::new(destination))
        };
        let a_worker = |id: &WorkerId| {
            (Actor::Worker(id.clone()), Host::new(Worker::new(id.clone(), attempts_max)))
        };
        Self {
            monitor: Monitor::new(design.guarantee),
            design,
            now: Timestamp { unix_ns: 1_000_000_000 },
            store,
            ledger: Host::new(Ledger::new()),
            workers: names.iter().map(a_worker).collect(),
            supervisor: Host::new(Supervisor::new(names)),
            agents,
            in_flight: VecDeque::new(),
            armed: Vec::new(),
            held_back: 0,
            records: 0,
            events: Vec::new(),
            broken: None,
            steps: 0,
        }
    }

    /// Records violations instead of panicking.
    pub(crate) fn tolerating_violations(self) -> Self {
        Self { broken: Some(Vec::new()), ..self }
    }

    /// The recorded violations.
    pub(crate) fn broken(&self) -> &[Violation] {
        self.broken.as_deref().unwrap_or_default()
    }

    /// The liveness violation, if an operation or request is unsettled.
    pub(crate) fn unsettled(&self) -> Option<Violation> {
        self.monitor.clone().finish().err().map(|violation| *violation)
    }

    pub(crate) fn actors(&self) -> Vec<Actor> {
        let others = [Actor::Authority, Actor::Destination, Actor::Ledger, Actor::Supervisor];
        let (workers, agents) = (self.workers.iter(), self.agents.iter());
        let busy = workers.map(|(actor, _)| actor).chain(agents.map(|(actor, _)| actor));
        others.into_iter().chain(busy.cloned()).collect()
    }

    /// The armed timers and their owners.
    pub(crate) fn armed(&self) -> impl Iterator<Item = (Actor, Delay, Signal)> {
        self.armed.iter().cloned()
    }

    /// Whether an armed signal would have no effect.
    pub(crate) fn is_out_of_date(&self, home: &Actor, signal: &Signal) -> bool {
        match (home, &self.store) {
            (Actor::Authority, Store::CoLocated(store)) => store.role().is_out_of_date(signal),
            (Actor::Authority, Store::Separate(..)) => self.authority().is_out_of_date(signal),
            (Actor::Destination, _) => self.destination().is_out_of_date(signal),
            (Actor::Ledger, _) => self.ledger().is_out_of_date(signal),
            (Actor::Supervisor, _) => self.supervisor.role().is_out_of_date(signal),
            (Actor::Worker(_), _) => self
                .workers
                .iter()
                .any(|(actor, host)| actor == home && host.role().is_out_of_date(signal)),
            (Actor::Agent(_), _) => self
                .agents
                .iter()
                .any(|(actor, host)| actor == home && host.role().is_out_of_date(signal)),
        }
    }

    pub(crate) fn agents(&self) -> impl Iterator<Item = &Agent> {
        self.agents.iter().map(|(_, host)| host.role())
    }

    pub(crate) fn workers(&self) -> impl Iterator<Item = &Worker> {
        self.workers.iter().map(|(_, host)| host.role())
    }

    pub(crate) fn authority(&self) -> &Authority {
        match &self.store {
            Store::Separate(authority, _) => authority.role(),
            Store::CoLocated(store) => &store.role().authority,
        }
    }

    pub(crate) fn destination(&self) -> &Destination {
        match &self.store {
            Store::Separate(_, destination) => destination.role(),
            Store::CoLocated(store) => &store.role().destination,
        }
    }

    pub(crate) fn worker(&self, letter: &str) -> &Worker {
        let found = self.workers.iter().find(|(actor, _)| *actor == worker(letter));
        found.expect("the worker exists").1.role()
    }

    pub(crate) fn ledger(&self) -> &Ledger {
        self.ledger.role()
    }

    /// The ledger's only operation.
    pub(crate) fn operation(&self) -> (&OperationId, &Entry) {
        let mut entries = self.ledger().entries();
        let operation = entries.next().expect("an operation was claimed");
        assert!(entries.next().is_none(), "one operation only");
        operation
    }

    /// The only operation's entry.
    pub(crate) fn entry(&self) -> &Entry {
        self.operation().1
    }

    /// The only operation's id and intent hash.
    pub(crate) fn identity(&self) -> (OperationId, IntentHash) {
        let (operation_id, entry) = self.operation();
        (operation_id.clone(), entry.intent.hash())
    }

    /// The current state of [`rule()`].
    pub(crate) fn rule(&self) -> Cell {
        self.destination().cell(&rule())
    }

    pub(crate) fn signal(&mut self, to: &Actor, signal: Signal) {
        let home = self.home(to);
        self.armed.retain(|(actor, _, armed)| (actor, armed) != (&home, &signal));
        self.act(&home, Input::Signal(signal));
    }

    /// Delivers a message, which `from` need not have sent.
    pub(crate) fn deliver(&mut self, from: Actor, to: &Actor, message: Message) {
        self.act(&self.home(to), Input::Message(from, message));
    }

    /// Starts the nth agent.
    pub(crate) fn begin(&mut self, number: usize) {
        let agent = self.agents[number - 1].0.clone();
        self.signal(&agent, Signal::Begin(0));
    }

    /// Times out the nth agent, which retries with the next worker.
    pub(crate) fn retry(&mut self, number: usize) {
        let agent = self.agents[number - 1].0.clone();
        self.fire(&agent, Delay::AgentTimeout);
    }

    /// Delivers messages in order until none is left, except those that match `is_held`, which it
    /// returns.
    pub(crate) fn flow_except(&mut self, is_held: impl Fn(&Packet) -> bool) -> Vec<Packet> {
        let mut held = Vec::new();
        loop {
            while let Some(packet) = self.in_flight.pop_front() {
                if is_held(&packet) {
                    held.push(packet);
                } else {
                    let (from, to, message) = packet;
                    self.deliver(from, &to, message);
                }
            }
            if !self.take_internal_step() {
                return held;
            }
        }
    }

    /// Commits one admitted mutation or inserts one pending claim, if there is any.
    pub(crate) fn take_internal_step(&mut self) -> bool {
        let is_inner = |delay| matches!(delay, Delay::Effect | Delay::Insertion);
        let next = self.armed.iter().find(|(_, delay, _)| is_inner(*delay)).cloned();
        if let Some((actor, _, signal)) = &next {
            self.signal(actor, signal.clone());
        }
        next.is_some()
    }

    /// Delivers every message.
    pub(crate) fn flow(&mut self) {
        self.flow_except(|_| false);
    }

    /// Puts held messages back in flight.
    pub(crate) fn release(&mut self, held: impl IntoIterator<Item = Packet>) {
        self.in_flight.extend(held);
    }

    /// Fires all of an actor's timers with this delay.
    pub(crate) fn fire(&mut self, of: &Actor, delay: Delay) {
        let home = self.home(of);
        let due: Vec<_> = self
            .armed
            .iter()
            .filter(|(actor, armed, _)| *actor == home && *armed == delay)
            .map(|(_, _, signal)| signal.clone())
            .collect();
        for signal in due {
            self.signal(&home, signal);
        }
    }

    /// Advances every clock by a lease term, and fires the lease timers.
    pub(crate) fn expire_leases(&mut self) {
        self.now = self.now.after(TERM);
        for actor in self.actors() {
            self.fire(&actor, Delay::LeaseTerm);
        }
    }

    /// Makes the supervisor suspect a worker.
    pub(crate) fn suspect(&mut self, letter: &str) {
        self.signal(&Actor::Supervisor, Signal::Suspect(worker_id(letter)));
    }

    /// Crashes an actor and restarts it from its records.
    pub(crate) fn restart(&mut self, actor: &Actor) {
        let home = self.home(actor);
        self.armed.retain(|(owner, ..)| *owner != home);
        self.act(&home, Input::Start);
    }

    pub(crate) fn outcome(&self, agent: usize) -> Option<Outcome> {
        self.agents[agent - 1].1.role().outcomes().next().flatten()
    }

    pub(crate) fn count(&self, kind: EventKind) -> usize {
        self.events.iter().filter(|event| event.kind() == kind).count()
    }

    /// The reasons for rejected mutations, in order.
    pub(crate) fn rejections(&self) -> Vec<Rejection> {
        let reason = |event: &Event| match event {
            Event::EffectRejected { reason, .. } => Some(*reason),
            _ => None,
        };
        self.events.iter().filter_map(reason).collect()
    }

    /// The epochs that were issued, in order.
    pub(crate) fn epochs(&self) -> Vec<Epoch> {
        let epoch = |event: &Event| match event {
            Event::LeaseGranted { lease, .. } => Some(lease.epoch),
            _ => None,
        };
        self.events.iter().filter_map(epoch).collect()
    }

    /// The actor that hosts this one. A co-located store hosts the destination.
    fn home(&self, actor: &Actor) -> Actor {
        match (&self.store, actor) {
            (Store::CoLocated(_), Actor::Destination) => Actor::Authority,
            _ => actor.clone(),
        }
    }

    /// The sender of a message from the host `home`.
    fn speaker(&self, home: &Actor, message: &Message) -> Actor {
        match (&self.store, home) {
            (Store::CoLocated(_), Actor::Authority) => CoLocated::speaker(message),
            _ => home.clone(),
        }
    }

    fn act(&mut self, home: &Actor, input: Input) {
        self.steps += 1;
        assert!(self.steps < STEPS_MAX, "livelock: too many steps");
        // Every step gets the same random number, so that unique ids cannot be due to chance.
        let context = Context {
            design: self.design.asked(),
            now: self.now,
            lease_term: TERM,
            entropy: 7.into(),
        };
        let Effects { events, sends, held_back, timers, records } = match (home, &mut self.store) {
            (Actor::Authority, Store::Separate(authority, _)) => authority.step(context, input),
            (Actor::Authority, Store::CoLocated(store)) => store.step(context, input),
            (Actor::Destination, Store::Separate(_, destination)) => {
                destination.step(context, input)
            }
            (Actor::Destination, Store::CoLocated(_)) => unreachable!("hosted by the authority"),
            (Actor::Ledger, _) => self.ledger.step(context, input),
            (Actor::Supervisor, _) => self.supervisor.step(context, input),
            (Actor::Worker(_), _) => {
                let found = self.workers.iter_mut().find(|(actor, _)| actor == home);
                found.expect("the worker exists").1.step(context, input)
            }
            (Actor::Agent(_), _) => {
                let found = self.agents.iter_mut().find(|(actor, _)| actor == home);
                found.expect("the agent exists").1.step(context, input)
            }
        };
        self.held_back += held_back;
        self.records += records;
        for event in events {
            let violations = self.monitor.observe_each(&event);
            match (&mut self.broken, violations.first()) {
                (None, Some(violation)) => panic!("{violation}"),
                (None, None) => {}
                (Some(broken), _) => broken.extend(violations),
            }
            self.events.push(event);
        }
        for (delay, signal) in timers {
            self.armed.retain(|(actor, _, armed)| (actor, armed) != (home, &signal));
            self.armed.push((home.clone(), delay, signal));
        }
        for (to, message) in sends {
            self.in_flight.push_back((self.speaker(home, &message), to, message));
        }
    }
}
