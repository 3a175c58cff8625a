//! Whether the [comparison of outcomes](crate::outcome) shows a doubt, or it needs an outcome of its own.

use super::anomaly::{Anomaly, Evidence};
use super::look::{Place, Settings};
use crate::rows::RowDifference;
use crate::rows::varying::day_of;
use crate::rules::Doubt;
use crate::rules::rows::failed_states;
use crate::state::FieldDifference;

/// How much of an anomaly the comparison of outcomes sees.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Visibility {
    Whole,
    /// The run may have it without any difference, as with an effect whose row has a declared state.
    Partial,
    /// That comparison knows no ids, times or jobs. It neither counts repeatable requests, nor sees what a clean-up hides.
    None,
}

impl Anomaly {
    /// How much of it that comparison sees.
    pub fn visibility(&self, settings: &dyn Settings) -> Visibility {
        let place = match &self.evidence {
            _ if self.cleanup.is_some() => return Visibility::None,
            Evidence::Ids(_) | Evidence::InspectedWrite { .. } => return Visibility::None,
            Evidence::Rows { violation, .. }
                if violation.table.rows.iter().any(has_masked_value) =>
            {
                return Visibility::None;
            }
            Evidence::State { violation, .. }
                if violation.difference.fields.iter().any(FieldDifference::is_only_in_times) =>
            {
                return Visibility::None;
            }
            Evidence::Write(write) | Evidence::Missing { write, .. } => {
                Some(Place::StandIn(&write.host))
            }
            Evidence::Rows { violation, .. } => {
                Some(Place::Table(&violation.table.role, &violation.table.path))
            }
            Evidence::State { violation, .. } => {
                Some(Place::Records(&violation.difference.id.role))
            }
            _ => None,
        };
        match self.doubt {
            Some(Doubt::Update | Doubt::NoEffect) => Visibility::None,
            Some(Doubt::Recorded | Doubt::Missing | Doubt::Lagging)
                if place.is_some_and(|place| settings.compares(place)) =>
            {
                Visibility::Whole
            }
            _ => Visibility::Partial,
        }
    }
}

/// Whether a row has another date or refers to another row, although its own work has not failed.
fn has_masked_value(row: &RowDifference) -> bool {
    let is_masked = |column: &String| {
        let [Some(own), Some(_)] = row.values_of(column) else { return false };
        row.may_have_id_in(column) || day_of(own).is_some()
    };
    row.columns.iter().any(is_masked) && !failed_states::has_ended(row)
}
