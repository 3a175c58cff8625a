//! The transition system: participants, initial states and possible steps.
//!
//! A global state consists of one [`Component`] per slot, the messages in flight, the remaining
//! budgets, the clock, the authority's backup and the invariants' state. This module uses plain
//! values; the search uses interned ids.
//!
//! * Any message in flight can be delivered next. Loss and duplication consume a budget.
//! * An armed signal can fire at any time if its [`Pace`] is free, and otherwise consumes a budget.
//! * The shared clock counts lease terms, and advancing it consumes the `expiries` budget.
//! * A crashed role restarts immediately from its durable records. Messages stay in flight.
//! * A delivery is a step even if it only consumes the message. A signal, crash or restart that
//!   changes nothing is not a step.

use std::cell::Cell;
use std::sync::Arc;

use crate::check::bounds::{Bounds, Budget, Consents};
use crate::check::component::{Component, Host, Input, Machine, Pace, Step};
use crate::check::deployment::{Deployment, Tier};
use crate::check::rule_set::RuleSet;
use crate::design::Design;
use crate::design::request::Key;
use crate::design::setting::SettingSet;
use crate::event::Event;
use crate::identity::{AgentId, OperationId, WorkerId};
use crate::intent::{Payload, Target};
use crate::invariant::{Monitor, Violation};
use crate::resource::{ResourceId, ResourceVersion};
use crate::role::agent::{Agent, Brief, Task};
use crate::role::authority::Authority;
use crate::role::co_located::CoLocated;
use crate::role::destination::Destination;
use crate::role::ledger::Ledger;
use crate::role::supervisor::Supervisor;
use crate::role::worker::Worker;
use crate::role::{Actor, Delay, Message, Signal};

/// The largest number of roles, because a slot has to fit into four bits of a message's
/// number.
pub const SLOTS_MAX: usize = 16;

/// One design within one bound.
#[derive(Clone, Debug)]
pub struct System {
    design: Design,
    bounds: Bounds,
    /// Whether authority and destination are one store.
    is_co_located: bool,
    /// The settings that determine the participants.
    asked: SettingSet,
    actors: Vec<Actor>,
    stimuli: Vec<(usize, Signal, Budget)>,
    /// Whether operations on different resources have the same client key.
    pub(crate) shares_keys: bool,
    /// The invariants whose violation ends a run. Runs continue past all others.
    pub(crate) watched: RuleSet,
    /// In a rollout, the design that replaces `design`.
    pub(crate) deployment: Option<Arc<Deployment>>,
}

/// The random number that the ledger receives for the nth operation.
fn allocated_number(operation: u8) -> u64 {
    u64::from(operation) << 32
}

/// The id that the ledger allocates for the nth operation.
fn allocated_id(operation: u8) -> OperationId {
    OperationId::new(format!("op_{:016x}", allocated_number(operation)))
}

/// The cost of firing an armed signal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Leave {
    /// The signal is free.
    Free,
    /// The signal is free, and repeats a denied request.
    Poll,
    /// The signal costs one unit of this budget.
    Spends(Budget),
}

impl System {
    /// Creates the system for a design and bound.
    ///
    /// # Panics
    ///
    /// Panics if there are more than [`SLOTS_MAX`] roles, no workers or no resources.
    pub fn new(design: &Design, bounds: &Bounds) -> Self {
        assert!(bounds.workers > 0 && bounds.resources > 0, "nothing to explore: {bounds}");
        let agents = (1..=bounds.operations).map(|n| Actor::Agent(agent_id(n)));
        let workers = (0..bounds.workers).map(|n| Actor::Worker(worker_id(n)));
        let services = [Actor::Supervisor, Actor::Authority, Actor::Ledger, Actor::Destination];
        let asked = Cell::new(SettingSet::default());
        let is_co_located = design.asked_noting(&asked).fence().is_co_located();
        let shares_keys =
            bounds.resources > 1 && design.asked_noting(&asked).request().key() != Key::None;
        // A co-located destination shares the authority's slot.
        let has_own_slot = |actor: &Actor| *actor != Actor::Destination || !is_co_located;
        let services = services.into_iter().filter(has_own_slot);
        let actors: Vec<_> = agents.chain(workers).chain(services).collect();
        assert!(actors.len() <= SLOTS_MAX, "{} roles are more than {SLOTS_MAX}", actors.len());
        let mut system = Self {
            design: design.clone(),
            bounds: bounds.clone(),
            is_co_located,
            asked: asked.get(),
            actors,
            stimuli: Vec::new(),
            shares_keys,
            watched: RuleSet::all(),
            deployment: None,
        };
        let slot = |actor| system.slot(&actor).expect("every service has a slot");
        let (supervisor, authority) = (slot(Actor::Supervisor), slot(Actor::Authority));
        let suspect = |n| (supervisor, Signal::Suspect(worker_id(n)), Budget::Takeovers);
        let revoke = |n| (authority, Signal::Revoke(resource_id(n)), Budget::Revocations);
        let (ledger, destination) = (slot(Actor::Ledger), slot(Actor::Destination));
        let recreate = |n| (destination, Signal::Recreate(resource_id(n)), Budget::Recreations);
        let forget = |slot| move |n| (slot, Signal::Forget(allocated_id(n)), Budget::Forgettings);
        let worker_slots = (0..bounds.workers).map(|n| slot(Actor::Worker(worker_id(n))));
        let invent = |worker| {
            (0..bounds.resources)
                .map(move |n| (worker, Signal::InventEpoch(resource_id(n)), Budget::InventedEpochs))
        };
        let reuse = |worker| {
            (1..=bounds.operations).map(move |n| {
                (worker, Signal::ReuseId(step_name(n).as_str().into()), Budget::ReusedIds)
            })
        };
        let hang = |worker| {
            (1..=bounds.operations).map(move |n| {
                (worker, Signal::Hang(step_name(n).as_str().into()), Budget::StuckJobs)
            })
        };
        let worker_slots: Vec<_> = worker_slots.collect();
        // Other roles only record the time, so their clocks cannot matter.
        let clocks = worker_slots.iter().copied().chain([authority]);
        let set_clock = |slot| {
            [true, false].map(|forward| (slot, Signal::SetClock { forward }, Budget::ClockSteps))
        };
        let survivors = usize::from(bounds.budgets[Budget::LossesForGood] >= bounds.workers);
        let vanishing = worker_slots.iter().skip(survivors);
        let misconfigure = (destination, Signal::Misconfigure, Budget::Misconfigurations);
        system.stimuli = (0..bounds.workers)
            .map(suspect)
            .chain((0..bounds.resources).map(revoke))
            .chain((0..bounds.resources).map(recreate))
            .chain((1..=bounds.operations).map(forget(ledger)))
            .chain((1..=bounds.operations).map(forget(destination)))
            .chain([misconfigure])
            .chain(worker_slots.iter().copied().flat_map(invent))
            .chain(worker_slots.iter().copied().flat_map(reuse))
            .chain(worker_slots.iter().copied().flat_map(hang))
            .chain(clocks.flat_map(set_clock))
            .chain(vanishing.map(|worker| (*worker, Signal::Vanish, Budget::LossesForGood)))
            .collect();
        system
    }

    /// Returns the design.
    pub fn design(&self) -> &Design {
        &self.design
    }

    /// Returns the settings that determine the participants.
    pub fn asked(&self) -> SettingSet {
        self.asked
    }

    /// Returns the bound.
    pub fn bounds(&self) -> &Bounds {
        &self.bounds
    }

    /// Returns the participants, one per slot, with the agents first.
    pub fn actors(&self) -> &[Actor] {
        &self.actors
    }

    /// Returns the slot of an actor.
    pub fn slot(&self, actor: &Actor) -> Option<usize> {
        let actor = match actor {
            Actor::Destination if self.is_co_located => &Actor::Authority,
            actor => actor,
        };
        self.actors.iter().position(|candidate| candidate == actor)
    }

    /// Returns the sender of a message from this slot, which a co-located store's two roles share.
    pub fn speaker(&self, slot: usize, message: &Message) -> Actor {
        match &self.actors[slot] {
            Actor::Authority if self.is_co_located => CoLocated::speaker(message),
            actor => actor.clone(),
        }
    }

    /// Returns each external signal with its target slot and its budget.
    pub fn stimuli(&self) -> &[(usize, Signal, Budget)] {
        &self.stimuli
    }

    /// Returns the initial invariant monitor.
    pub fn monitor(&self) -> Monitor {
        Monitor::new(self.design.guarantee)
    }

    /// Restricts the invariants that are checked.
    pub(crate) fn watching(self, watched: RuleSet) -> Self {
        Self { watched, ..self }
    }

    /// Feeds all `events` to `monitor`, and returns the first violation of a watched invariant.
    pub(crate) fn observe(&self, monitor: &mut Monitor, events: &[Event]) -> Option<Violation> {
        let found: Vec<_> = events.iter().flat_map(|event| monitor.observe_each(event)).collect();
        found.into_iter().find(|violation| self.watched.contains(violation.invariant))
    }

    /// Returns the role for a slot, before it has started.
    pub fn fresh(&self, slot: usize) -> Component {
        let Bounds { workers, attempts_max, .. } = self.bounds;
        let workers = || (0..workers).map(worker_id).collect();
        let machine = match &self.actors[slot] {
            Actor::Agent(id) => {
                let number = u8::try_from(slot + 1).expect("slots fit in four bits");
                let agent = Agent::new(self.brief(id.clone(), number, workers()));
                Machine::Agent(Host::new(agent))
            }
            Actor::Worker(id) => {
                Machine::Worker(Host::new(Worker::new(id.clone(), Some(attempts_max))))
            }
            Actor::Supervisor => Machine::Supervisor(Host::new(Supervisor::new(workers()))),
            Actor::Authority if self.is_co_located => {
                let store = CoLocated::new(Authority::new(), self.destination());
                Machine::CoLocated(Host::new(store))
            }
            Actor::Authority => Machine::Authority(Host::new(Authority::new())),
            Actor::Ledger => Machine::Ledger(Host::new(Ledger::new())),
            Actor::Destination => Machine::Destination(Host::new(self.destination())),
        };
        Component::new(machine)
    }

    fn destination(&self) -> Destination {
        let resources = 0..self.bounds.resources;
        Destination::new(resources.map(|n| (resource_id(n), ResourceVersion::default())))
    }

    /// Operations differ only in their step, which keeps them symmetric. They share a payload, so
    /// that permuting names need not change it.
    fn brief(&self, id: AgentId, number: u8, workers: Vec<WorkerId>) -> Brief {
        let key = if self.shares_keys { number.div_ceil(self.bounds.resources) } else { number };
        let task = Task {
            step_id: step_name(key).as_str().into(),
            target: target(self.resource_of(number)),
            method: "update".into(),
            payload: Payload::new("new"),
            // Named like the step, so that operations stay symmetric.
            approval_id: match self.bounds.consents {
                Consents::Shared => "approval-1".into(),
                Consents::Own | Consents::Borrowed => step_name(number).as_str().into(),
            },
            is_conditional: self.bounds.is_conditional,
            is_approved: self.bounds.consents != Consents::Borrowed,
        };
        Brief {
            id,
            run_id: "run-1".into(),
            principal: "release".into(),
            policy_version: "policy-1".into(),
            workers,
            tasks: vec![task],
            requests_max: None,
        }
    }

    /// The zero-based resource of a one-based operation.
    pub(crate) fn resource_of(&self, operation: u8) -> u8 {
        (operation - 1) % self.bounds.resources
    }

    /// Takes one step of the role in a slot.
    #[must_use]
    pub fn step(&self, slot: usize, component: &Component, tick: u8, input: &Input) -> Step {
        let under = |design| self.step_under(design, slot, component, tick, input);
        let Some(deployment) = &self.deployment else { return under(&self.design) };
        let (old, new) = (&self.design, &deployment.new);
        let (own, other) = if component.runs_new { (new, old) } else { (old, new) };
        let step = under(own);
        let differs = || Step { asked: step.asked, ..under(other) } != step;
        deployment.compare(Tier::of(&self.actors[slot]), step.asked, differs);
        step
    }

    /// Returns `component` with its other design installed, ready to restart.
    pub(crate) fn switched(&self, component: &Component) -> Component {
        let new = &self.deployment.as_ref().expect("only a rollout has switches").new;
        component.switched(new.identity.binds != self.design.identity.binds)
    }

    /// Takes a step under another design with the same roles.
    pub(crate) fn step_under(
        &self,
        design: &Design,
        slot: usize,
        component: &Component,
        tick: u8,
        input: &Input,
    ) -> Step {
        // The ledger allocates the first free id from this number. Deriving it from the operation
        // makes ids independent of the order of claims.
        let number = match input {
            Input::Message { message: Message::Claim { intent, .. }, .. } => {
                let step = intent.record().step_id.as_str();
                (1..=self.bounds.operations)
                    .find(|number| step_name(*number) == step)
                    .map(allocated_number)
            }
            _ => None,
        };
        component.step(design, slot, tick, number, input)
    }

    /// Returns the cost of firing a signal that was armed with `pace`.
    ///
    /// Lease deadlines are free, because they do nothing until the clock reaches them.
    pub fn leave(pace: Pace) -> Leave {
        match pace {
            Pace::AtWill => Leave::Free,
            Pace::After(delay) => match delay {
                Delay::LeaseTerm | Delay::AttemptTimeout | Delay::Effect | Delay::Insertion => {
                    Leave::Free
                }
                Delay::Poll => Leave::Poll,
                Delay::Renewal => Leave::Spends(Budget::Renewals),
                Delay::Resend => Leave::Spends(Budget::Resends),
                Delay::AgentTimeout => Leave::Spends(Budget::Retries),
                Delay::Idle => Leave::Spends(Budget::Idles),
            },
        }
    }

    /// Returns the budget for crashes of the role in a slot.
    pub fn crash_budget(&self, slot: usize) -> Budget {
        Tier::of(&self.actors[slot]).crash_budget()
    }
}

// Names of one kind have the same length: renaming replaces bytes in place.

fn agent_id(number: u8) -> AgentId {
    AgentId::new(agent_name(number))
}

pub(crate) fn agent_name(number: u8) -> String {
    format!("agent-{number:x}")
}

pub(crate) fn step_name(number: u8) -> String {
    format!("step-{number:x}")
}

/// The prefix of the ids that the ledger allocates for an operation.
pub(crate) fn operation_name(number: u8) -> String {
    format!("op_{number:08x}")
}

pub(crate) fn resource_name(number: u8) -> String {
    format!("resource-{:x}", number + 1)
}

fn worker_id(number: u8) -> WorkerId {
    WorkerId::new(format!("worker-{}", char::from(b'A' + number)))
}

fn target(resource: u8) -> Target {
    Target { system: "staging".into(), environment: "eu".into(), resource: resource_name(resource) }
}

fn resource_id(number: u8) -> ResourceId {
    target(number).resource_id()
}
