//! The search for an input that makes a role emit a given event.

use super::exercised::Exercised;
use super::history::History;
use super::normalize::normalize;
use super::play::{Clock, Input, play};
use super::worker_outputs::WorkerOutputs;
use crate::design::Design;
use crate::design::asked::Asked;
use crate::event::{Event, EventKind};
use crate::resource::ResourceId;
use crate::role::Role;

/// An event that must follow, because it belongs to a step whose first event was seen.
#[derive(Clone, PartialEq, Eq, Debug)]
#[expect(clippy::large_enum_variant, reason = "few events are pending at once")]
pub(super) enum Pending {
    Exactly(Event),
    /// Any event of this kind about this resource.
    Like(EventKind, ResourceId),
}

/// Diagnostics for an event that no input explains.
#[derive(Clone, Debug, Default)]
pub(super) struct Unexplained {
    /// The events that the candidate inputs produced instead.
    pub(super) instead: Vec<Event>,
    /// A missing event that another role should have emitted first.
    pub(super) before: Option<Event>,
}

/// A design, and the outputs that its workers can produce.
#[derive(Clone, Debug)]
pub(super) struct Model {
    pub(super) design: Design,
    pub(super) worker_outputs: WorkerOutputs,
}

impl Model {
    pub(super) fn new(design: &Design) -> Self {
        Self { design: design.clone(), worker_outputs: WorkerOutputs::of(design) }
    }
}

/// The search for inputs that explain one event.
pub(super) struct Search<'a> {
    pub(super) design: Asked<'a, Design>,
    pub(super) worker_outputs: &'a WorkerOutputs,
    /// The earlier events, if the log is complete. Otherwise any message is possible.
    pub(super) history: Option<&'a History>,
    model: &'a Model,
    exercised: Option<&'a mut Exercised>,
    pub(super) unexplained: Unexplained,
    /// Whether the role's state was inferred from the event. Such a step exercises no setting.
    pub(super) is_presumed: bool,
    /// The other events of the step that was found.
    pub(super) pending: Vec<Pending>,
    /// Whether a receipt may be missing, late or repeated. The role's state may then be ahead of
    /// the tracked one, but never behind it.
    pub(super) allows_gap: bool,
    /// The kind of receipt that the step needs to be missing.
    pub(super) missing: Option<EventKind>,
}

impl<'a> Search<'a> {
    pub(super) fn new(
        model: &'a Model,
        history: Option<&'a History>,
        exercised: Option<&'a mut Exercised>,
    ) -> Self {
        let (design, worker_outputs) = (model.design.asked(), &model.worker_outputs);
        let (unexplained, pending) = (Unexplained::default(), Vec::new());
        let is_presumed = false;
        Self {
            design,
            worker_outputs,
            history,
            model,
            exercised,
            unexplained,
            is_presumed,
            pending,
            allows_gap: false,
            missing: None,
        }
    }

    /// Returns the role after `inputs` if they make it emit `event`. In a complete log it must be
    /// the first event; other logs can reorder or omit a step's events.
    pub(super) fn try_inputs<R: Role>(
        &mut self,
        role: R,
        clock: Clock,
        inputs: Vec<Input<R>>,
        event: &Event,
    ) -> Option<R> {
        let is_noted = self.exercised.is_some() && !self.is_presumed;
        let noted = is_noted.then(|| (role.clone(), inputs.clone()));
        let (role, output) = play(self.design, role, clock, inputs);
        let mut emitted: Vec<_> = output.events.iter().map(normalize).collect();
        let index = emitted.iter().position(|emitted| emitted == event);
        let Some(index) = index.filter(|index| *index == 0 || self.history.is_none()) else {
            let instead = &mut self.unexplained.instead;
            let first = emitted.into_iter().next().filter(|first| !instead.contains(first));
            instead.extend(first);
            return None;
        };
        if let (Some(exercised), Some((role, inputs))) = (&mut self.exercised, noted) {
            exercised.note(&self.model.design, &role, clock, &inputs);
        }
        emitted.remove(index);
        self.pending = emitted.into_iter().map(Pending::Exactly).collect();
        Some(role)
    }
}
