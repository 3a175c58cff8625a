//! The settings that a log exercises: those that affected an event.
//!
//! The inputs that explain an event are replayed under every other value of each setting that the
//! role read. The setting is exercised if the events differ.

use std::cell::Cell;
use std::collections::BTreeSet;

use super::normalize::normalize;
use super::play::{Clock, Input, play};
use crate::design::Design;
use crate::design::asked::Asked;
use crate::design::change::Change;
use crate::design::setting::{SettingId, SettingSet};
use crate::event::Event;
use crate::role::{Message, Role, Signal};

/// The number of times that a change is tested without effect before it is dropped.
const TESTS_MAX: u32 = 2_000;

/// Every single-setting change. Claims are excluded, except the one that affects behaviour.
pub(super) fn changes(design: &Design) -> Vec<Change> {
    let is_setting =
        |id: &SettingId| !id.is_claim() || id.to_string() == "guarantee.automatic-takeover";
    SettingId::all().filter(is_setting).flat_map(|id| design.alternatives(id)).collect()
}

/// The changes that a log has exercised so far.
#[derive(Clone, Debug)]
pub(super) struct Exercised {
    /// The changes without an effect so far, and the number of times that each was tested.
    open: Vec<(Change, Design, u32)>,
    found: BTreeSet<Change>,
}

impl Exercised {
    pub(super) fn new(design: &Design) -> Self {
        let open = changes(design).into_iter().map(|change| (change, design.with(change), 0));
        Self { open: open.collect(), found: BTreeSet::new() }
    }

    pub(super) fn changes(&self) -> BTreeSet<Change> {
        self.found.clone()
    }

    /// Tests the open changes on one role's inputs.
    pub(super) fn note<R: Role>(
        &mut self,
        design: &Design,
        role: &R,
        clock: Clock,
        inputs: &[Input<R>],
    ) {
        let noted = Cell::new(SettingSet::default());
        let emitted = |design: Asked<'_, Design>| -> Option<Vec<Event>> {
            let (_, output) = play(design, role.clone(), clock, inputs.iter().cloned());
            let is_deferred = output.events.is_empty()
                && (output
                    .sends
                    .iter()
                    .any(|(_, message)| matches!(message, Message::Confirm { .. }))
                    || output
                        .timers
                        .iter()
                        .any(|(_, signal)| matches!(signal, Signal::Insert(..))));
            (!is_deferred).then(|| output.events.iter().map(normalize).collect())
        };
        let expected = emitted(design.asked_noting(&noted));
        let found = &mut self.found;
        self.open.retain_mut(|(change, other, tests)| {
            if !noted.get().contains(change.setting) {
                return true;
            }
            *tests += 1;
            // A role that defers its decision may emit the same events later.
            if emitted(other.asked()).is_none_or(|emitted| Some(emitted) == expected) {
                return *tests < TESTS_MAX;
            }
            found.insert(*change);
            false
        });
    }
}
