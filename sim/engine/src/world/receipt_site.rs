//! The places in Rust code that log receipts, and those that evidently try to.
//!
//! They only explain a report, and do not enter a run's digest.

use holdover_events::event::Event;
use serde::{Deserialize, Serialize};

/// A call site, with the first receipt of one kind that it logged in a run.
#[derive(Clone, Debug)]
pub struct ReceiptSite {
    /// The file and line.
    pub source: String,
    /// The receipt.
    pub event: Event,
    /// The reason why the rules do not receive it, if so.
    pub flaw: Option<SiteFlaw>,
}

/// The reason why an event with the name and fields of a receipt is not one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SiteFlaw {
    /// The call has `target =`, which makes a field, for `target:`.
    TargetAsField,
    /// It has this other target.
    Target(String),
    /// It has this level, which is more verbose than `INFO`.
    Level(String),
}

/// The sites that one run has reached.
#[derive(Default)]
pub(super) struct ReceiptSites(Vec<ReceiptSite>);

impl ReceiptSites {
    pub(super) fn add(&mut self, source: &str, event: &Event, flaw: Option<SiteFlaw>) {
        let is_same = |site: &ReceiptSite| {
            site.event.kind() == event.kind() && site.source == source && site.flaw == flaw
        };
        if !self.0.iter().any(is_same) {
            self.0.push(ReceiptSite { source: source.into(), event: event.clone(), flaw });
        }
    }

    pub(super) fn all(&self) -> &[ReceiptSite] {
        &self.0
    }
}
