//! The references of a run that is judged before a clean-up. Each stops before that request too.

use std::sync::Arc;

use holdover_history::check::{self, PartialOutput, Reference};
use holdover_history::{Baseline, Bound, History, comparison};

use crate::run::references::References;

/// Makes a reference with these means, and keeps it for the report.
type Maker<'a, 'b> = dyn Fn(&References<'b>, Reference<'_>) -> Option<Arc<History>> + 'a;

pub(super) struct EarlierReferences<'a, 'b> {
    pub(super) references: References<'b>,
    pub(super) make: Box<Maker<'a, 'b>>,
}

impl check::References for EarlierReferences<'_, '_> {
    fn baseline(&self) -> Arc<Baseline> {
        self.references.baseline()
    }

    fn get(&self, reference: Reference<'_>) -> Option<Arc<History>> {
        (self.make)(&self.references, reference)
    }

    /// No later request is left that could have cancelled the work.
    fn stops_without(&self, _: &History, _: &[usize]) -> bool {
        true
    }

    /// The commands of rules run only at the end of the whole workload.
    fn usual_output(
        &self,
        _: &str,
        _: Option<(&History, Bound)>,
    ) -> Option<Arc<comparison::Reference>> {
        None
    }

    fn partial_output(&self, _: &str, _: &History, _: Bound) -> Option<PartialOutput> {
        None
    }
}
