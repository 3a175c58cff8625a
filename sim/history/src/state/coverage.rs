//! What the comparison of the state covers, for the summary.

use std::sync::Arc;

use super::collection::CollectionId;
use super::layout::Precision;
use super::record::{Omission, PRESENCE, Source};
use crate::baseline::Baseline;

/// A collection that is compared, or a collection or field that is not.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Coverage {
    pub source: Source,
    pub role: Arc<str>,
    /// The collection's pattern, and for a field its path after a dot.
    pub name: String,
    pub omission: Option<Omission>,
}

impl Coverage {
    pub(crate) fn of(id: &CollectionId, path: &str, omission: Option<Omission>) -> Self {
        let dot = if path == PRESENCE { "" } else { "." };
        let name = format!("{}{dot}{path}", id.pattern);
        Self { source: id.source, role: Arc::clone(&id.role), name, omission }
    }
}

/// What is compared in the runs of a workload, and what is not.
pub fn coverage(baseline: &Baseline) -> Vec<Coverage> {
    let mut all = Vec::new();
    for (id, fields) in &baseline.state.collections {
        all.push(Coverage::of(id, PRESENCE, fields.as_ref().err().copied()));
        for (path, precision) in fields.iter().flatten() {
            let omission = match precision {
                Precision::Values | Precision::Shapes => continue,
                Precision::Count(_) => Omission::Varies,
                Precision::Nothing(omission) => *omission,
            };
            all.push(Coverage::of(id, path, Some(omission)));
        }
    }
    all
}
