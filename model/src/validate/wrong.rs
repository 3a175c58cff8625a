//! The error for an event that a design does not allow.

use std::fmt;

use super::normalize::{normalize, restore_targets};
use super::search::Unexplained;
use crate::design::Design;
use crate::design::change::Change;
use crate::event::{Event, EventKind};

/// The maximum number of events or changes in a message.
const SHOWN_MAX: usize = 3;

/// An event that the design does not allow at its position in the log.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub struct WrongStep {
    /// The host that emitted the event.
    pub host: String,
    /// The event.
    pub event: Event,
    /// The events that the design would emit for the same inputs.
    pub instead: Vec<Event>,
    /// A missing event that another role should have emitted first.
    pub before: Option<Event>,
    /// The design's settings that each rule out the event.
    pub because: Vec<Change>,
    /// The same settings, with the values that would allow it.
    pub fits: Vec<Change>,
}

impl WrongStep {
    pub(super) fn new(
        design: &Design,
        host: &str,
        event: &Event,
        Unexplained { instead, before }: Unexplained,
        fits: Vec<Change>,
    ) -> Self {
        let mut because: Vec<_> = fits
            .iter()
            .map(|change| Change { setting: change.setting, to: design.value(change.setting) })
            .collect();
        because.dedup();
        // Scenarios for other events also emit `TakeoverComplete`, so it is not a useful
        // alternative.
        let is_shown = |instead: &&Event| {
            **instead != normalize(event) && instead.kind() != EventKind::TakeoverComplete
        };
        let mut instead: Vec<_> = instead
            .iter()
            .filter(is_shown)
            .map(|instead| restore_targets(event, instead))
            .collect();
        if instead.iter().any(|instead| instead.kind() == event.kind()) {
            instead.retain(|instead| instead.kind() == event.kind());
        }
        let (host, event) = (host.to_owned(), event.clone());
        Self { host, event, instead, before, because, fits }
    }
}

/// Joins the first few items with commas and "or".
fn alternatives(all: impl Iterator<Item = String>) -> String {
    let mut shown: Vec<_> = all.collect();
    shown.dedup();
    shown.truncate(SHOWN_MAX);
    match shown.pop() {
        Some(last) if shown.is_empty() => last,
        Some(last) => format!("{} or {last}", shown.join(", ")),
        None => String::new(),
    }
}

impl fmt::Display for WrongStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, event, instead, before, because, fits } = self;
        write!(f, "{host} emitted \"{event}\", which the design does not allow at this point.")?;
        if !instead.is_empty() {
            match &because[..] {
                [only] => write!(f, " With `{only}`, expected ")?,
                _ => f.write_str(" Expected ")?,
            }
            write!(f, "{}.", alternatives(instead.iter().map(|instead| format!("\"{instead}\""))))?;
        }
        if let Some(before) = before {
            write!(f, " It must be preceded by \"{before}\".")?;
        }
        if !fits.is_empty() {
            write!(
                f,
                " The event is consistent with {}.",
                alternatives(fits.iter().map(|change| format!("`{change}`")))
            )?;
        }
        Ok(())
    }
}
