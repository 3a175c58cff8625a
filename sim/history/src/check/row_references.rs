//! Chooses the references for a run's rows.
//!
//! If a copy is a [second request](copies), its reference delivers the two in sequence.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::anomaly::Compared;
use super::matched::Matched;
use super::outcome::Remark;
use super::references::{Reference, References, Seed, end_alike};
use crate::baseline::Baseline;
use crate::history::History;
use crate::rows::TableId;
use crate::rules::copies;
use crate::rules::rows::{self, Bounds, RowViolation};

pub(super) struct RowReferences {
    most: Arc<History>,
    least: Option<Arc<History>>,
    copy: CopyOutcome,
    /// What `most` is, unless the rest says so.
    compared: Option<Compared>,
    pub(super) remark: Option<Remark>,
}

/// What the servers do with the run's second request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CopyOutcome {
    /// The run has none that was carried out.
    Absent,
    /// They refuse it in sequence, so `most` lacks it.
    RefusedInSequence,
    /// `most` has the two in sequence.
    InSequence,
}

impl RowReferences {
    /// One reference that its caller has chosen.
    pub(super) fn only(most: Arc<History>, compared: Compared) -> Self {
        Self {
            most,
            least: None,
            copy: CopyOutcome::Absent,
            compared: Some(compared),
            remark: None,
        }
    }

    /// `None` if no reference has the run's requests.
    pub(super) fn of(run: &History, seed: Seed, references: &dyn References) -> Option<Self> {
        let baseline = &references.baseline();
        let are_equal = |run: &History, reference: &History| {
            rows::differing_tables(run, reference, baseline).is_some_and(|tables| tables.is_empty())
        };
        let seconds = copies::second_requests(run);
        let needs_least = |most: &History| seconds.is_empty() && !are_equal(run, most);
        let Matched { most, least, is_uncertain } =
            Matched::of(run, seed, baseline, references, needs_least)?;
        let least = least.ok()?;
        let mut found =
            Self { most, least, copy: CopyOutcome::Absent, compared: None, remark: None };
        match seconds[..] {
            [] => {}
            [second] if second.is_carried_out && !is_uncertain => {
                let request = second.original?;
                let serial =
                    references.get(Reference::WithCopy { plain: &found.most, run, request })?;
                let copies = copies::of_proxies(&serial);
                if copies.is_empty() {
                    return None;
                }
                // A server that refuses the copy in sequence must end as if it had come alone.
                if !copies.iter().any(|copy| copy.is_carried_out) {
                    return Some(Self { copy: CopyOutcome::RefusedInSequence, ..found });
                }
                // The writes between the two have made no difference, so this is the same request after all.
                if run.operations[request].has_idempotent_method()
                    && end_alike(run, &serial, baseline)
                {
                    return Some(found);
                }
                if !copies::have_same_requests(run, &serial) && !are_equal(run, &serial) {
                    return None;
                }
                if second.is_of_client && !are_equal(&serial, &found.most) {
                    let call = &run.operations[request];
                    let server = Arc::clone(&call.peer.as_ref()?.role);
                    found.remark =
                        Some(Remark::SecondRequest { server, request: call.label().into() });
                }
                found.most = serial;
                found.copy = CopyOutcome::InSequence;
            }
            // One of the two may have been carried out, or both, or a part of each.
            _ if are_equal(run, &found.most) => {}
            _ => return None,
        }
        Some(found)
    }

    pub(super) fn bounds(&self) -> Bounds<'_> {
        let has_copy = self.copy != CopyOutcome::Absent;
        Bounds { most: &self.most, least: self.least.as_deref(), has_copy }
    }

    /// The tables that differ from either reference.
    pub(super) fn differing_tables(
        &self,
        run: &History,
        baseline: &Baseline,
    ) -> Option<BTreeSet<TableId>> {
        let mut tables = rows::differing_tables(run, &self.most, baseline)?;
        // Rows that claim an effect are as in that reference.
        if let Some(least) = &self.least {
            tables.extend(rows::differing_tables(run, least, baseline)?);
        }
        Some(tables)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Arc<History>> {
        [&self.most].into_iter().chain(&self.least)
    }

    /// The reference from which a violation's rows differ.
    pub(super) fn behind(&self, violation: &RowViolation) -> (&Arc<History>, Compared) {
        match &self.least {
            Some(least) if violation.is_against_least => (least, Compared::WithoutFailedRequests),
            _ => self.most(),
        }
    }

    pub(super) fn most(&self) -> (&Arc<History>, Compared) {
        match &self.least {
            Some(_) => (&self.most, Compared::WithFailedRequests),
            None if self.copy == CopyOutcome::InSequence => {
                (&self.most, Compared::WithCopyInSequence)
            }
            None => (&self.most, self.compared.unwrap_or(Compared::SameRequests)),
        }
    }
}
