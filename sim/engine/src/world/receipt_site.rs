//! The places in Rust code that log receipts, and those that evidently try to.
//!
//! They only explain a report, and do not enter a run's digest.

use holdover_events::event::{Event, EventKind};
use serde::{Deserialize, Serialize};

/// A call site, with the first receipt of one kind that it logged in a run.
#[derive(Clone, Debug)]
pub struct ReceiptSite {
    /// The file and line.
    pub source: String,
    /// The receipt.
    pub event: Event,
}

/// An event with the name of a receipt, which the rules do not receive.
#[derive(Clone, Debug)]
pub struct StrayReceipt {
    /// The file and line.
    pub source: String,
    /// The receipt that its message names.
    pub kind: EventKind,
    /// `None` if its fields are wrong too.
    pub event: Option<Event>,
    /// The reason why the rules do not receive it.
    pub flaw: SiteFlaw,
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
#[derive(Default, Debug)]
pub struct ReceiptSites {
    /// Those that log receipts.
    pub proper: Vec<ReceiptSite>,
    /// Every event of the others.
    pub strays: Vec<StrayReceipt>,
}

impl ReceiptSites {
    pub(super) fn add(&mut self, source: &str, event: &Event) {
        let is_same =
            |site: &ReceiptSite| site.event.kind() == event.kind() && site.source == source;
        if !self.proper.iter().any(is_same) {
            self.proper.push(ReceiptSite { source: source.into(), event: event.clone() });
        }
    }
}
