//! The two references between which a run must end: with the requests whose outcome is uncertain, and without them.

use std::sync::Arc;

use super::not_judged::NotJudged;
use super::references::{Reference, References, Seed};
use crate::alignment::{Alignment, Bound};
use crate::baseline::Baseline;
use crate::history::History;

pub(super) struct Matched {
    /// It has every request that the run may have carried out.
    pub(super) most: Arc<History>,
    /// It lacks the uncertain ones. `None` if there are none, or it was not needed.
    pub(super) least: Result<Option<Arc<History>>, NotJudged>,
    pub(super) is_uncertain: bool,
}

impl Matched {
    /// `None` if no reference has the run's requests. The second costs a run, so `needs_least` decides from the first.
    pub(super) fn of(
        run: &History,
        seed: Seed,
        baseline: &Baseline,
        references: &dyn References,
        needs_least: impl FnOnce(&History) -> bool,
    ) -> Option<Self> {
        let get = |bound| references.get(Reference::SameRequests { seed, run, baseline, bound });
        let most = get(Bound::Most)?;
        let is_uncertain = Alignment::of(run, &most, baseline).uncertain_count() > 0;
        let least = if is_uncertain && needs_least(&most) {
            get(Bound::Least).map(Some).ok_or(NotJudged::NoReference)
        } else {
            Ok(None)
        };
        Some(Self { most, least, is_uncertain })
    }
}
