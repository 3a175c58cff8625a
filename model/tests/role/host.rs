//! A role and its durable state.

use holdover_model::event::Event;
use holdover_model::role::{Actor, Context, Delay, Message, Output, Role, Signal};

/// A role, and the state to which a crash would reset it.
#[derive(Clone)]
pub(crate) struct Host<R> {
    live: R,
    kept: R,
}

/// The input to one step.
#[allow(clippy::large_enum_variant, reason = "lives for one step")]
pub(crate) enum Input {
    Message(Actor, Message),
    Signal(Signal),
    /// The role crashes and restarts.
    Start,
}

/// The output of a step, without the records, which are already persisted.
pub(crate) struct Effects {
    pub(crate) events: Vec<Event>,
    pub(crate) sends: Vec<(Actor, Message)>,
    /// The number of `sends` that are delayed.
    pub(crate) held_back: usize,
    pub(crate) timers: Vec<(Delay, Signal)>,
    /// The number of records persisted.
    pub(crate) records: usize,
}

impl<R: Role> Host<R> {
    pub(crate) fn new(role: R) -> Self {
        Self { kept: role.clone(), live: role }
    }

    pub(crate) fn role(&self) -> &R {
        &self.live
    }

    pub(crate) fn step(&mut self, context: Context<'_>, input: Input) -> Effects {
        let mut output = Output::default();
        match input {
            Input::Message(from, message) => self.live.receive(context, from, message, &mut output),
            Input::Signal(signal) => self.live.signal(context, signal, &mut output),
            Input::Start => {
                self.live = self.kept.clone();
                self.live.resume(context, &mut output);
            }
        }
        let records = output.records.len() + output.late_records.len();
        for record in output.records.into_iter().chain(output.late_records) {
            self.kept.load(record);
        }
        let held_back = output.sends_later.len();
        let later = output.sends_later.into_iter().map(|(_, to, message)| (to, message));
        let sends = output.sends.into_iter().chain(later).collect();
        Effects { events: output.events, sends, held_back, timers: output.timers, records }
    }
}
