//! One step of a run, for a timeline.

use serde::Serialize;

use crate::check::action::Action;
use crate::check::cache::SpaceCache;
use crate::check::in_flight::{Happening, InFlight};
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

/// Describes `action` in `state` as step `index` of a run.
pub(crate) fn moment(
    cache: &mut SpaceCache<'_>,
    in_flight: &mut InFlight,
    state: &[u32],
    action: Action,
    index: usize,
) -> Moment {
    let space = cache.space;
    let happening = in_flight.happening(space, action);
    let outcome = cache.outcome_of(state, action);
    if let Some(outcome) = outcome {
        in_flight.send(space, cache.sends(outcome), Some(index));
    }
    Moment {
        actor: action.actor(space).map_or("clock", |actor| actor.name()).to_owned(),
        action: action.describe(space),
        events: outcome.map_or_else(Vec::new, |outcome| space.events(outcome.events).to_vec()),
        happening,
    }
}
