//! Repair: the smallest changes that make a design meet its guarantees.
//!
//! Candidates are sets of changes, ordered by size and then by total [cost](crate::design::cost).
//! Each is model-checked. A counterexample depends on certain settings and refutes every design
//! that shares their values, so the next candidates must change one of them. This lazily builds the
//! hitting-set tree of R. Reiter, *A theory of diagnosis from first principles* (1987), with
//! counterexamples as conflicts.
//!
//! A setting changes only to its safe default, or to its value in a safe
//! [built-in](crate::design::NAMED) design. [Fixed](crate::design::changeable) settings never
//! change. If no repair exists, the same search determines which claims must be dropped. If the
//! destination cannot reject stale writes, the safe fallback is to disable automatic takeover.
//!
//! Small bounds refute candidates quickly but are weak evidence of safety, so a candidate can also
//! be verified within the full portfolio and [in simulation](crate::trial). A failure there becomes
//! another conflict, and the search continues.
//!
//! ```
//! use holdover_model::design::Design;
//! use holdover_model::repair::{Options, repair};
//!
//! // The destination compares epochs, but does not abort writes that it has already admitted.
//! let design = Design::named("fence-without-drain")?;
//! let found = repair(&design, &Options::default());
//! let changes: Vec<_> = found.repairs[0].changes.iter().map(|change| change.to_string()).collect();
//! assert_eq!(changes, ["fence.in-flight-writes = \"drained\""]);
//! # Ok::<(), holdover_model::design::DesignError>(())
//! ```

mod candidate;
mod concession;
mod conflict;
mod found;
mod options;
mod search;

use std::time::Instant;

pub use found::{Concession, Impossible, Refused, Repair, Repairs};
pub use options::{Options, Progress};

use crate::check::Judgement;
use crate::design::Design;
use candidate::Domain;
use search::RepairSearch;

/// Finds the smallest changes that make `design` meet its guarantees.
pub fn repair(design: &Design, options: &Options<'_>) -> Repairs {
    let began = Instant::now();
    let mut search = RepairSearch::new(options);
    let domain = Domain::new(design);
    let found = search.run("repairs", &domain, options.repairs_max);
    let unchanged = found.repairs.iter().find(|repair| repair.changes.is_empty());
    let is_safe = unchanged.is_some();
    let within = unchanged.map_or_else(Vec::new, |repair| repair.within.clone());
    let violation = found.conflict.as_ref().map(|conflict| conflict.violation.clone());
    let (are_all, undecided, refused) = (found.are_all, found.undecided, found.refused);
    let repairs = if is_safe { Vec::new() } else { found.repairs };
    let impossible = match &violation {
        Some(violation) if repairs.is_empty() && !search.judge.is_stopped() => {
            Some(concession::impossible(&mut search, &domain, violation, found.is_exhausted))
        }
        _ => None,
    };
    // An interrupted search does not prove that a claim cannot be met.
    let impossible = impossible.filter(|_| !search.judge.is_stopped());
    Repairs {
        design: design.name.clone(),
        verdict: match (is_safe, &violation) {
            (true, _) => Judgement::Safe,
            (_, Some(_)) => Judgement::Violated,
            _ => Judgement::NotExhausted,
        },
        within,
        violation,
        fixed: design.fixed,
        repairs,
        are_all,
        undecided,
        refused,
        impossible,
        is_complete: !search.judge.is_stopped(),
        candidates: search.judged,
        searches: search.judge.searches(),
        searches_spared: search.judge.spared(),
        seconds: began.elapsed().as_secs_f64(),
    }
}
