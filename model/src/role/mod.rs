//! The protocol's roles as pure state machines.
//!
//! A role receives a message or signal and returns messages, timers, durable records and events. It
//! uses no sockets, files, clocks or threads, and reads every configurable decision from the
//! [`Design`]. The simulator and the model checker run the same state machines.
//!
//! * [`authority`]: grants leases and issues epochs.
//! * [`co_located`]: combines the authority and the destination in one store.
//! * [`destination`]: owns the resources and applies mutations.
//! * [`ledger`]: maps operation ids to intents and records outcomes.
//! * [`worker`]: performs operations for agents.
//! * [`supervisor`]: suspects workers and requests takeovers.
//! * [`agent`]: the client, which requests effects and awaits responses.
//! * [`relevance`]: identifies outdated signals.

pub mod agent;
pub mod authority;
pub mod co_located;
pub mod destination;
pub mod ledger;
pub mod message;
pub mod relevance;
mod signal;
pub mod supervisor;
pub mod worker;

use std::cell::Cell;
use std::fmt;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) use message::EntryView;
pub use message::{Actor, Answer, Consent, Message};
pub use signal::{Delay, Signal};

use crate::design::Design;
use crate::design::asked::Asked;
use crate::event::Event;
use crate::lease::Timestamp;

/// The inputs available to a role during a step.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The design that is being run.
    pub design: Asked<'a, Design>,
    /// The local time.
    pub now: Timestamp,
    /// The duration of a lease.
    pub lease_term: Duration,
    /// Randomness for unique ids.
    pub entropy: Entropy<'a>,
}

/// A random number that is unique to one step.
#[derive(Clone, Copy, Debug)]
pub struct Entropy<'a> {
    number: u64,
    is_drawn: Option<&'a Cell<bool>>,
}

impl<'a> Entropy<'a> {
    /// Wraps `number`, and sets `is_drawn` when it is used.
    pub(crate) fn noting(number: u64, is_drawn: &'a Cell<bool>) -> Self {
        Self { number, is_drawn: Some(is_drawn) }
    }

    /// Returns the number, which is the same throughout a step.
    pub fn draw(self) -> u64 {
        self.is_drawn.inspect(|is_drawn| is_drawn.set(true));
        self.number
    }
}

impl From<u64> for Entropy<'_> {
    fn from(number: u64) -> Self {
        Self { number, is_drawn: None }
    }
}

/// The output of a step. The driver persists the records, then emits the events, then sends the
/// messages.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Output<R> {
    /// Records to persist first.
    pub records: Vec<R>,
    /// Records to persist last. A crash before that loses them.
    pub late_records: Vec<R>,
    /// Events to emit.
    pub events: Vec<Event>,
    /// Messages to send.
    pub sends: Vec<(Actor, Message)>,
    /// Messages to send after a delay, unless the role crashes first. The model checker treats them
    /// as ordinary messages, which it can already delay arbitrarily.
    pub sends_later: Vec<(Delay, Actor, Message)>,
    /// Signals to deliver to this role after a delay. Arming a pending signal reschedules it.
    pub timers: Vec<(Delay, Signal)>,
}

impl<R> Default for Output<R> {
    fn default() -> Self {
        Self {
            records: Vec::new(),
            late_records: Vec::new(),
            events: Vec::new(),
            sends: Vec::new(),
            sends_later: Vec::new(),
            timers: Vec::new(),
        }
    }
}

impl<R> Output<R> {
    fn send(&mut self, to: Actor, message: Message) {
        self.sends.push((to, message));
    }

    /// Delays every message from index `since` onwards.
    fn hold_back(&mut self, since: usize, delay: Delay) {
        let held_back = self.sends.drain(since..);
        self.sends_later.extend(held_back.map(|(to, message)| (delay, to, message)));
    }

    fn arm(&mut self, delay: Delay, signal: Signal) {
        self.timers.push((delay, signal));
    }
}

/// A protocol role: a pure state machine.
pub trait Role: Clone + Eq + std::hash::Hash + fmt::Debug {
    /// A durable record of one change.
    type Record: Clone + Eq + fmt::Debug + Serialize + DeserializeOwned;

    /// Restores one record. Records are loaded in the order in which they were persisted.
    fn load(&mut self, record: Self::Record);

    /// Resumes unfinished work. Called once after every start, when all records have been loaded.
    fn resume(&mut self, context: Context<'_>, output: &mut Output<Self::Record>);

    /// Handles a message. Late, duplicate and misdirected messages change nothing.
    fn receive(
        &mut self,
        context: Context<'_>,
        from: Actor,
        message: Message,
        output: &mut Output<Self::Record>,
    );

    /// Handles a signal. Outdated signals change nothing.
    fn signal(&mut self, context: Context<'_>, signal: Signal, output: &mut Output<Self::Record>);
}

/// The record type of a role without durable state.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub enum Nothing {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entropy_returns_its_number_and_records_the_draw() {
        let is_drawn = Cell::new(false);
        let entropy = Entropy::noting(7, &is_drawn);
        assert!(!is_drawn.get());
        assert_eq!((entropy.draw(), entropy.draw(), is_drawn.get()), (7, 7, true));
    }

    #[test]
    fn an_actor_has_the_name_of_its_host() {
        let names = [Actor::Worker("A".into()), Actor::Ledger].map(|actor| actor.to_string());
        assert_eq!(names, ["A", "ledger"]);
    }

    #[test]
    fn never_give_up_removes_the_attempt_limit() {
        let mut worker = worker::Worker::new("A".into(), Some(2));
        worker.never_give_up();
        assert_eq!(worker, worker::Worker::new("A".into(), None));
    }

    #[test]
    fn hold_back_delays_later_messages() {
        let mut out = Output::<()>::default();
        let denied = |resource: &str| Message::Denied { resource: resource.into() };
        for resource in ["one", "two"] {
            out.send(Actor::Ledger, denied(resource));
        }
        out.hold_back(1, Delay::Poll);
        assert_eq!(out.sends, [(Actor::Ledger, denied("one"))]);
        let later = [(Delay::Poll, Actor::Ledger, denied("two"))];
        assert_eq!(out.sends_later, later);
    }
}
