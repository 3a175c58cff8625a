//! The settings that a log exercises: those that affected an event.
//!
//! When a way to an event is found, the same role takes the same inputs once more under every other value of each
//! setting that was asked for. If it says something else then, a system with that value would have left another log.

use std::cell::Cell;
use std::collections::BTreeSet;

use super::plain::plain;
use super::play::{Clock, Input, play};
use crate::design::Design;
use crate::design::asked::Asked;
use crate::design::change::Change;
use crate::design::setting::{SettingId, SettingSet};
use crate::event::Event;
use crate::role::{Message, Role, Signal};

/// How often a setting is tried that has made no difference yet.
const TRIES_MAX: u32 = 2_000;

/// Every other value of each setting. What a design claims is not one, but for the claim on which roles act.
pub(super) fn changes(design: &Design) -> Vec<Change> {
    let is_setting =
        |id: &SettingId| !id.is_claim() || id.to_string() == "guarantee.automatic-takeover";
    SettingId::all().filter(is_setting).flat_map(|id| design.alternatives(id)).collect()
}

/// What a log has shown so far.
#[derive(Clone, Debug)]
pub(super) struct Exercised {
    /// The changes that have made no difference yet, and how often each was tried.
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

    /// The role has taken these inputs.
    pub(super) fn note<R: Role>(
        &mut self,
        design: &Design,
        role: &R,
        clock: Clock,
        inputs: &[Input<R>],
    ) {
        let noted = Cell::new(SettingSet::default());
        let said = |design: Asked<'_, Design>| -> Option<Vec<Event>> {
            let (_, output) = play(design, role.clone(), clock, inputs.iter().cloned());
            let is_put_off = output.events.is_empty()
                && (output
                    .sends
                    .iter()
                    .any(|(_, message)| matches!(message, Message::Confirm { .. }))
                    || output
                        .timers
                        .iter()
                        .any(|(_, signal)| matches!(signal, Signal::Insert(..))));
            (!is_put_off).then(|| output.events.iter().map(plain).collect())
        };
        let expected = said(design.asked_noting(&noted));
        let found = &mut self.found;
        self.open.retain_mut(|(change, other, tries)| {
            if !noted.get().contains(change.setting) {
                return true;
            }
            *tries += 1;
            // Who asks somebody else first may say the same a moment later.
            if said(other.asked()).is_none_or(|said| Some(said) == expected) {
                return *tries < TRIES_MAX;
            }
            found.insert(*change);
            false
        });
    }
}
