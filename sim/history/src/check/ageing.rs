//! What time alone does to the work of a part of the workload.
//!
//! A test that stops halfway may leave a reservation, which then expires. The whole workload never shows that.
//! A reservation that was wrongly released earlier looks the same by then, so that data counts as not compared.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::look::Moment;
use super::outcome::Remark;
use super::references::{Reference, References, end_alike};
use crate::history::History;
use crate::rules::{rows, state};
use crate::state::{Coverage, Omission, PRESENCE};

/// If a run ends exactly as `plain` does once time has changed it, returns the remarks that name what has changed.
pub(super) fn ageing(
    run: &History,
    plain: &Arc<History>,
    moment: Moment,
    references: &dyn References,
) -> Option<Vec<Remark>> {
    let baseline = &references.baseline();
    if moment != Moment::Deadline || end_alike(run, plain, baseline) {
        return None;
    }
    let aged = references.get(Reference::Aged { plain })?;
    // What that reference could not read equals anything, so it must show each difference itself.
    let tables =
        |history: &History| rows::differing_tables(history, plain, baseline).unwrap_or_default();
    let collections = |history: &History| -> BTreeSet<_> {
        state::differences(history, plain, baseline)
            .into_iter()
            .map(|difference| difference.id)
            .collect()
    };
    let is_explained =
        tables(run).is_subset(&tables(&aged)) && collections(run).is_subset(&collections(&aged));
    if !is_explained || !end_alike(run, &aged, baseline) {
        return None;
    }
    let of_state = collections(run)
        .into_iter()
        .map(|id| Remark::OmittedInRun(Coverage::of(&id, PRESENCE, Some(Omission::Drifts))));
    let remarks: Vec<_> =
        tables(run).into_iter().map(Remark::DriftingTable).chain(of_state).collect();
    (!remarks.is_empty()).then_some(remarks)
}
