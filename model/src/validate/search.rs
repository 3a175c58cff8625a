//! The search for an input that makes a role emit a given event.

use super::exercised::Exercised;
use super::habits::Habits;
use super::others::Others;
use super::plain::plain;
use super::play::{Clock, Input, play};
use crate::design::Design;
use crate::design::asked::Asked;
use crate::event::{Event, EventKind};
use crate::resource::ResourceId;
use crate::role::Role;

/// What a host still has to say of a step that it has begun to tell of.
#[derive(Clone, PartialEq, Eq, Debug)]
#[expect(clippy::large_enum_variant, reason = "there is hardly ever more than one at a time")]
pub(super) enum Due {
    /// This.
    Exactly(Event),
    /// Something of this kind about the same resource; what exactly, the hidden part of the step decides.
    Like(EventKind, ResourceId),
}

/// What there is to say of an event to which no way leads.
#[derive(Clone, Debug, Default)]
pub(super) struct Unexplained {
    /// What the role would have said instead, on the ways that were tried.
    pub(super) instead: Vec<Event>,
    /// What somebody else would have had to say before.
    pub(super) before: Option<Event>,
}

/// A design, and what follows from it for all steps.
#[derive(Clone, Debug)]
pub(super) struct Frame {
    pub(super) design: Design,
    pub(super) habits: Habits,
}

impl Frame {
    pub(super) fn new(design: &Design) -> Self {
        Self { design: design.clone(), habits: Habits::of(design) }
    }
}

/// The search for a way to one event.
pub(super) struct Search<'a> {
    pub(super) design: Asked<'a, Design>,
    pub(super) habits: &'a Habits,
    /// What everybody has said, if the log is whole. Else anybody may have said anything.
    pub(super) others: Option<&'a Others>,
    frame: &'a Frame,
    exercised: Option<&'a mut Exercised>,
    /// What there is to say of the event if no way leads to it.
    pub(super) unexplained: Unexplained,
    /// Whether what the role kept was made up to fit the event: then a setting that makes a difference proves nothing.
    pub(super) is_presumed: bool,
    /// What the same step says beside the event that was found.
    pub(super) due: Vec<Due>,
}

impl<'a> Search<'a> {
    pub(super) fn new(
        frame: &'a Frame,
        others: Option<&'a Others>,
        exercised: Option<&'a mut Exercised>,
    ) -> Self {
        let (design, habits) = (frame.design.asked(), &frame.habits);
        let (unexplained, due) = (Unexplained::default(), Vec::new());
        let is_presumed = false;
        Self { design, habits, others, frame, exercised, unexplained, is_presumed, due }
    }

    /// The role after these inputs, if it says this event then. In a log that is whole, that has to be the first thing
    /// that it says. Others have the events of one step in another order, or not all of them.
    pub(super) fn leads<R: Role>(
        &mut self,
        role: R,
        clock: Clock,
        inputs: Vec<Input<R>>,
        event: &Event,
    ) -> Option<R> {
        let is_noted = self.exercised.is_some() && !self.is_presumed;
        let noted = is_noted.then(|| (role.clone(), inputs.clone()));
        let (role, output) = play(self.design, role, clock, inputs);
        let mut said: Vec<_> = output.events.iter().map(plain).collect();
        let place = said.iter().position(|said| said == event);
        let Some(place) = place.filter(|place| *place == 0 || self.others.is_none()) else {
            let instead = &mut self.unexplained.instead;
            let first = said.into_iter().next().filter(|first| !instead.contains(first));
            instead.extend(first);
            return None;
        };
        if let (Some(exercised), Some((role, inputs))) = (&mut self.exercised, noted) {
            exercised.note(&self.frame.design, &role, clock, &inputs);
        }
        said.remove(place);
        self.due = said.into_iter().map(Due::Exactly).collect();
        Some(role)
    }
}
