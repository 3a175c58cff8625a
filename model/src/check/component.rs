//! A role in the model checker: its volatile state, durable state and timers.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::design::Design;
use crate::design::setting::SettingSet;
use crate::event::Event;
use crate::lease::Timestamp;
use crate::role::agent::Agent;
use crate::role::authority::Authority;
use crate::role::co_located::CoLocated;
use crate::role::destination::Destination;
use crate::role::ledger::Ledger;
use crate::role::relevance::Relevance;
use crate::role::supervisor::Supervisor;
use crate::role::worker::Worker;
use crate::role::{Actor, Context, Delay, Entropy, Message, Output, Role, Signal};

/// The lease duration, which is one tick of the shared clock.
pub(crate) const LEASE_TERM: Duration = Duration::from_secs(1);

/// The initial clock reading in lease terms. It is positive so that clocks can be set back.
const TERMS_BEFORE: i32 = 8;

pub(crate) fn shared_clock(tick: u8) -> Timestamp {
    clock(tick, 0)
}

/// The time on a machine whose clock is `terms_ahead` of the shared one.
fn clock(tick: u8, terms_ahead: i8) -> Timestamp {
    let terms = TERMS_BEFORE + i32::from(tick) + i32::from(terms_ahead);
    Timestamp::default().after(LEASE_TERM * u32::try_from(terms).unwrap_or(0))
}

/// A role, and the state to which a crash would reset it.
///
/// The durable state is a fresh role into which every record was loaded, so the checker need not
/// know which records replace others. Late records become durable at the role's next step, and a
/// crash before then loses them.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Host<R> {
    live: R,
    kept: R,
    /// The durable state including late records, while those are pending.
    late: Option<R>,
}

impl<R: Role> Host<R> {
    /// Wraps a role that has not started.
    pub fn new(role: R) -> Self {
        Self { kept: role.clone(), live: role, late: None }
    }

    fn step(&mut self, context: Context<'_>, input: &Input) -> Effects {
        let mut output = Output::default();
        match (self.late.take(), input) {
            (None, _) | (_, Input::Start | Input::Restore(_)) => {}
            (Some(late), _) => self.kept = late,
        }
        match input {
            Input::Message { from, message } => {
                self.live.receive(context, from.clone(), message.clone(), &mut output);
            }
            Input::Signal(signal) => self.live.signal(context, signal.clone(), &mut output),
            Input::Start | Input::Restore(_) => {
                self.live = self.kept.clone();
                self.live.resume(context, &mut output);
            }
        }
        for record in output.records {
            self.kept.load(record);
        }
        if !output.late_records.is_empty() {
            let mut late = self.kept.clone();
            for record in output.late_records {
                late.load(record);
            }
            self.late = Some(late);
        }
        let prompt = output.sends.len();
        let later = output.sends_later.into_iter().map(|(_, to, message)| (to, message));
        let sends = output.sends.into_iter().chain(later).collect();
        Effects { sends, prompt, events: output.events, timers: output.timers }
    }
}

/// The output of a step, without the records, which are already persisted.
#[derive(PartialEq, Eq)]
struct Effects {
    sends: Vec<(Actor, Message)>,
    prompt: usize,
    events: Vec<Event>,
    timers: Vec<(Delay, Signal)>,
}

impl Effects {
    fn append(&mut self, later: Self) {
        self.sends.extend(later.sends);
        self.prompt = self.sends.len();
        self.events.extend(later.events);
        self.timers.extend(later.timers);
    }
}

/// Any of the roles.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Machine {
    /// An agent.
    Agent(Host<Agent>),
    /// A worker.
    Worker(Host<Worker>),
    /// The supervisor.
    Supervisor(Host<Supervisor>),
    /// The authority.
    Authority(Host<Authority>),
    /// Authority and destination in one store.
    CoLocated(Host<CoLocated>),
    /// The ledger.
    Ledger(Host<Ledger>),
    /// The destination.
    Destination(Host<Destination>),
}

macro_rules! with_host {
    ($machine:expr, $host:ident => $body:expr) => {
        match $machine {
            Machine::Agent($host) => $body,
            Machine::Worker($host) => $body,
            Machine::Supervisor($host) => $body,
            Machine::Authority($host) => $body,
            Machine::CoLocated($host) => $body,
            Machine::Ledger($host) => $body,
            Machine::Destination($host) => $body,
        }
    };
}

impl Machine {
    fn step(&mut self, context: Context<'_>, input: &Input) -> Effects {
        if let (Self::Authority(host), Input::Restore(backup)) = (&mut *self, input)
            && let Self::Authority(backup) = &backup.machine
        {
            // The restore count is stored outside the backup.
            let times = host.live.incarnation() + 1;
            host.kept = backup.kept.clone();
            let mut effects = host.step(context, input);
            effects.append(host.step(context, &Input::Signal(Signal::Restored(times))));
            return effects;
        }
        with_host!(self, host => host.step(context, input))
    }

    fn is_out_of_date(&self, signal: &Signal) -> bool {
        with_host!(self, host => host.live.is_out_of_date(signal))
    }

    /// Returns the role if it is a worker.
    pub fn worker(&self) -> Option<&Worker> {
        if let Self::Worker(host) = self { Some(&host.live) } else { None }
    }

    /// Returns the role if it is an agent.
    pub fn agent(&self) -> Option<&Agent> {
        if let Self::Agent(host) = self { Some(&host.live) } else { None }
    }

    /// Returns the role if it is the ledger.
    pub fn ledger(&self) -> Option<&Ledger> {
        if let Self::Ledger(host) = self { Some(&host.live) } else { None }
    }

    /// Returns the destination, including a co-located one.
    pub fn destination(&self) -> Option<&Destination> {
        match self {
            Self::Destination(host) => Some(&host.live),
            Self::CoLocated(host) => Some(&host.live.destination),
            _ => None,
        }
    }

    /// Returns the authority, including a co-located one.
    pub fn authority(&self) -> Option<&Authority> {
        match self {
            Self::Authority(host) => Some(&host.live),
            Self::CoLocated(host) => Some(&host.live.authority),
            _ => None,
        }
    }
}

/// The input to one step of a role.
#[expect(clippy::large_enum_variant, reason = "inputs are short-lived")]
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Input {
    /// The role starts, or restarts from its durable state.
    Start,
    /// The role restarts from a backup. A co-located store is never partly restored, so it treats
    /// this as `Start`.
    Restore(Arc<Component>),
    /// A message.
    Message {
        /// The sender.
        from: Actor,
        /// The message.
        message: Message,
    },
    /// A timer or an external stimulus.
    Signal(Signal),
}

/// The timing of an armed signal.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Pace {
    /// At any time, as when an agent starts.
    AtWill,
    /// After a delay that the role requested.
    After(Delay),
}

/// A role's whole state.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Component {
    machine: Machine,
    armed: BTreeMap<Signal, Pace>,
    /// The number of steps so far that depended on their random number.
    draws: u32,
    /// The offset of its clock from the shared one, in lease terms.
    terms_ahead: i8,
    /// Whether its machine has failed permanently.
    is_gone: bool,
    /// In a rollout, whether it runs the new design.
    pub(crate) runs_new: bool,
}

/// The result of one step of a role.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    /// The role's state.
    pub component: Component,
    /// Messages to send.
    pub sends: Vec<(Actor, Message)>,
    /// The number of `sends` that leave immediately. The rest are delayed.
    pub prompt: usize,
    /// Events to emit.
    pub events: Vec<Event>,
    /// The settings that the step read. It is independent of all others.
    pub asked: SettingSet,
}

impl Component {
    /// Wraps a role that has not started.
    pub fn new(machine: Machine) -> Self {
        Self {
            machine,
            armed: BTreeMap::new(),
            draws: 0,
            terms_ahead: 0,
            is_gone: false,
            runs_new: false,
        }
    }

    /// Returns the role.
    pub fn machine(&self) -> &Machine {
        &self.machine
    }

    /// Returns a copy that has only the durable state.
    #[must_use]
    pub fn backup(&self) -> Self {
        let mut machine = self.machine.clone();
        with_host!(&mut machine, host => host.live = host.kept.clone());
        Self::new(machine)
    }

    /// Installs the other design of a rollout.
    pub(crate) fn switched(&self, changes_fingerprint: bool) -> Self {
        let mut component = Self { runs_new: !self.runs_new, ..self.clone() };
        if changes_fingerprint && let Machine::Ledger(host) = &mut component.machine {
            host.kept.switch_fingerprint();
        }
        component
    }

    /// Returns a copy without a worker's attempt limit.
    pub(crate) fn without_giving_up(&self) -> Self {
        let mut component = self.clone();
        if let Machine::Worker(host) = &mut component.machine {
            let Host { live, kept, late } = host;
            [Some(live), Some(kept), late.as_mut()]
                .into_iter()
                .flatten()
                .for_each(Worker::never_give_up);
        }
        component
    }

    /// Handles an input that affects only the machine. Returns `None` if the role must handle it.
    fn machine_step(&self, input: &Input) -> Option<Self> {
        match input {
            _ if self.is_gone => Some(self.clone()),
            Input::Signal(Signal::Vanish) => {
                Some(Self { is_gone: true, runs_new: self.runs_new, ..self.backup() })
            }
            Input::Signal(Signal::SetClock { forward }) => {
                let terms_ahead = self.terms_ahead + if *forward { 1 } else { -1 };
                Some(Self { terms_ahead, ..self.clone() })
            }
            _ => None,
        }
    }

    /// Returns the pending signals.
    pub fn armed(&self) -> impl Iterator<Item = (&Signal, Pace)> {
        self.armed.iter().map(|(signal, pace)| (signal, *pace))
    }

    /// Takes one step. `tick` is the time on the shared clock, and `slot` identifies the role.
    ///
    /// The step's random number must be unique and yet a function of the state. Unless `number`
    /// supplies it, it is derived from the slot and a counter. The counter advances only if another
    /// number would have changed the step.
    #[must_use]
    pub fn step(
        &self,
        design: &Design,
        slot: usize,
        tick: u8,
        number: Option<u64>,
        input: &Input,
    ) -> Step {
        if let Some(component) = self.machine_step(input) {
            let asked = SettingSet::default();
            return Step { component, sends: Vec::new(), prompt: 0, events: Vec::new(), asked };
        }
        let drawn = ((0x10 + slot as u64) << 32) | u64::from(self.draws);
        let asked = Cell::new(SettingSet::default());
        let is_drawn = Cell::new(false);
        let context = |entropy| Context {
            design: design.asked_noting(&asked),
            now: clock(tick, self.terms_ahead),
            lease_term: LEASE_TERM,
            entropy: Entropy::noting(entropy, &is_drawn),
        };
        let mut next = self.clone();
        let effects = next.machine.step(context(number.unwrap_or(drawn)), input);
        if number.is_none() && is_drawn.get() {
            let mut other = self.machine.clone();
            if other.step(context(!drawn), input) != effects || other != next.machine {
                next.draws += 1;
            }
        }
        let Effects { sends, prompt, events, timers } = effects;
        match input {
            Input::Start | Input::Restore(_) => {
                next.armed.clear();
                // Each agent has one task here.
                if matches!(next.machine, Machine::Agent(_)) {
                    next.armed.insert(Signal::Begin(0), Pace::AtWill);
                }
            }
            Input::Signal(signal) => {
                next.armed.remove(signal);
            }
            Input::Message { .. } => {}
        }
        for (delay, signal) in timers {
            next.armed.insert(signal, Pace::After(delay));
        }
        let machine = &next.machine;
        next.armed.retain(|signal, _| !machine.is_out_of_date(signal));
        Step { component: next, sends, prompt, events, asked: asked.get() }
    }
}
