//! Whether the [outcome](crate::outcome) of a run shows a doubt, or that needs an outcome of its own.

use std::sync::Arc;

use super::anomaly::{Anomaly, Evidence};
use super::look::{Place, Settings};
use crate::rules::Doubt;

/// How much of an anomaly the outcome shows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Visibility {
    /// The doubt says only that some data differs, which is for the outcome to decide.
    Whole,
    /// It shows if the data of this role differs. That need not be so, as with an effect whose row has a declared state.
    Partial(Arc<str>),
    /// An outcome knows no ids or jobs. It neither counts repeatable requests, nor sees what a clean-up hides, or new
    /// damage in skipped time.
    None,
}

impl Anomaly {
    pub fn visibility(&self, settings: &dyn Settings) -> Visibility {
        if self.cleanup.is_some()
            || self.is_late
            || matches!(self.doubt, Some(Doubt::Update | Doubt::NoEffect))
        {
            return Visibility::None;
        }
        let (role, place) = match &self.evidence {
            Evidence::Write(write) | Evidence::Missing { write, .. } => {
                (&write.host, Place::StandIn(&write.host))
            }
            Evidence::Rows { violation, .. } => {
                let table = &violation.table;
                (&table.role, Place::Table(&table.role, &table.path))
            }
            Evidence::State { violation, .. } => {
                let role = &violation.difference.id.role;
                (role, Place::Records(role))
            }
            Evidence::Writes { pair, .. } => return Visibility::Partial(pair[1].host.clone()),
            Evidence::Race { stake, .. } => return Visibility::Partial(stake.role().clone()),
            Evidence::Takeover(_)
            | Evidence::Ids(_)
            | Evidence::Output(_)
            | Evidence::Inspection { .. }
            | Evidence::InspectedWrite { .. }
            | Evidence::InspectedRead { .. } => return Visibility::None,
        };
        let is_about_data = match self.doubt {
            Some(Doubt::Recorded | Doubt::Missing | Doubt::Lagging) => true,
            // The check of a retry allows fewer references.
            Some(Doubt::Rows) => self.retry.is_none(),
            _ => false,
        };
        if is_about_data && settings.compares(place) {
            Visibility::Whole
        } else {
            Visibility::Partial(Arc::clone(role))
        }
    }
}
