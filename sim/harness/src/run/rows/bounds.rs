//! Chooses the references for a run's rows.
//!
//! A copy of a request without a key or a signature is a second request. Its reference delivers the two in sequence.

use std::collections::BTreeSet;
use std::sync::Arc;

use holdover_history::rows::TableId;
use holdover_history::rules::copies::{self, SecondRequest};
use holdover_history::rules::rows::{self, Bounds};
use holdover_history::{Alignment, Baseline, Bound, History};

use crate::fault::{PlannedFault, ProxyFault, ProxyFaultKind};
use crate::run::Execution;
use crate::run::reference_plan::ReferencePlan;
use crate::run::references::{Matched, References};

pub(super) struct RowReferences {
    pub(super) most: Matched,
    pub(super) least: Option<Matched>,
    pub(super) copy: CopyOutcome,
    /// The index of a client's call whose copy changes rows even in sequence.
    pub(super) repeated_call: Option<usize>,
}

/// What the servers do with the run's second request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CopyOutcome {
    /// The run has none that was carried out.
    Absent,
    /// They refuse it in sequence, so `most` lacks it.
    RefusedInSequence,
    /// `most` has the two in sequence.
    InSequence,
}

impl RowReferences {
    /// `None` if no reference has the run's requests.
    pub(super) fn of(
        execution: &Execution,
        references: &References<'_>,
        whole: &ReferencePlan,
        run: &History,
        baseline: &Baseline,
    ) -> Option<Self> {
        let most = references.matched(whole, run, baseline, Bound::Most)?;
        let is_equal = |reference: &History| {
            rows::differing_tables(run, reference, baseline).is_some_and(|tables| tables.is_empty())
        };
        let is_uncertain = Alignment::of(run, &most.history, baseline).uncertain_count() > 0;
        let mut found = Self { most, least: None, copy: CopyOutcome::Absent, repeated_call: None };
        match copies::second_requests(run)[..] {
            [] if is_uncertain && !is_equal(&found.most.history) => {
                found.least = Some(references.matched(whole, run, baseline, Bound::Least)?);
            }
            [] => {}
            [second] if second.is_carried_out && !is_uncertain => {
                let serial = in_sequence(execution, references, &found.most, run, second)?;
                found.copy = CopyOutcome::RefusedInSequence;
                // A server that refuses the copy in sequence must end as if it had come alone.
                if copies::second_requests(&serial.history).iter().any(|copy| copy.is_carried_out) {
                    if !copies::have_same_requests(run, &serial.history)
                        && !is_equal(&serial.history)
                    {
                        return None;
                    }
                    let changed =
                        rows::differing_tables(&serial.history, &found.most.history, baseline);
                    if second.is_of_client && changed.is_some_and(|tables| !tables.is_empty()) {
                        found.repeated_call = second.original;
                    }
                    found.most = serial;
                    found.copy = CopyOutcome::InSequence;
                }
            }
            // One of the two may have been carried out, or both, or a part of each.
            _ if is_equal(&found.most.history) => {}
            _ => return None,
        }
        Some(found)
    }

    pub(super) fn bounds(&self) -> Bounds<'_> {
        Bounds {
            most: &self.most.history,
            least: self.least.as_ref().map(|least| &*least.history),
            has_copy: self.copy != CopyOutcome::Absent,
        }
    }

    /// The tables that differ from either reference.
    pub(super) fn differing_tables(
        &self,
        run: &History,
        baseline: &Baseline,
    ) -> Option<BTreeSet<TableId>> {
        let mut tables = rows::differing_tables(run, &self.most.history, baseline)?;
        // Rows that claim an effect are as in that reference.
        if let Some(least) = &self.least {
            tables.extend(rows::differing_tables(run, &least.history, baseline)?);
        }
        Some(tables)
    }
}

/// A reference in which a client's request is delivered again once its server has handled it.
fn in_sequence(
    execution: &Execution,
    references: &References<'_>,
    plain: &Matched,
    run: &History,
    second: SecondRequest,
) -> Option<Matched> {
    let original = second.original?;
    let (_, trigger) =
        execution.request_triggers(run).into_iter().find(|(call, _)| *call == original)?;
    let request = &run.operations[original];
    let fault = ProxyFault::new(
        &*request.host.name,
        request.peer_name()?,
        ProxyFaultKind::DuplicateRequest,
    );
    let mut recipe = plain.recipe.clone();
    recipe.deny([PlannedFault { trigger, fault: fault.into() }], plain.history.last_request_ns());
    let observation = references.observe(&recipe);
    let history = Arc::clone(observation.history.as_ref()?);
    let has_copy = !copies::second_requests(&history).is_empty();
    has_copy.then_some(Matched { recipe, observation, history })
}
