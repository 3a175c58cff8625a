//! One step of a run, for a timeline.

use serde::Serialize;

use crate::check::action::Action;
use crate::check::lens::Lens;
use crate::check::mail::{Happening, Mail};
use crate::event::Event;

/// One step of a counterexample.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Moment {
    /// The acting role, or `clock` when time advances.
    pub actor: String,
    /// A description of the step.
    pub action: String,
    /// The events that it emits.
    pub events: Vec<Event>,
    /// The step as data, for reproducing it in simulation.
    #[serde(skip)]
    pub happening: Happening,
}

/// The step that an action is in a state, the `index`-th of a run.
pub(crate) fn moment(
    lens: &mut Lens<'_>,
    mail: &mut Mail,
    state: &[u32],
    action: Action,
    index: usize,
) -> Moment {
    let space = lens.space;
    let happening = mail.happening(space, action);
    let outcome = lens.outcome_of(state, action);
    if let Some(outcome) = outcome {
        mail.send(space, lens.sends(outcome), Some(index));
    }
    Moment {
        actor: action.actor(space).map_or("clock", |actor| actor.name()).to_owned(),
        action: action.describe(space),
        events: outcome.map_or_else(Vec::new, |outcome| space.events(outcome.events).to_vec()),
        happening,
    }
}
