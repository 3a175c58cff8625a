//! What the comparison of the state covers, for the summary.

use std::sync::Arc;

use super::collection::{Collection, CollectionId};
use super::layout::Precision;
use super::leaves::{SIZE, is_hash};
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
    let states: Vec<_> = baseline.runs.iter().filter_map(|run| baseline.state.view(run)).collect();
    for (id, fields) in &baseline.state.collections {
        let collection = states.iter().find_map(|state| state.collections.get(id));
        if collection.is_some_and(Collection::expires_late) {
            all.push(Coverage::of(id, PRESENCE, None));
            continue;
        }
        let failure = collection.and_then(|own| own.failed_status).map(Omission::Fails);
        let mut omitted = Vec::new();
        for (path, precision) in fields.iter().flatten() {
            let values = collection.map_or(&[][..], |own| own.values(path));
            let omission = match precision {
                Precision::Shapes(_)
                    if !values.is_empty() && values.iter().all(|value| precision.hides(value)) =>
                {
                    Omission::Varies
                }
                Precision::Values | Precision::Shapes(_) => continue,
                Precision::Count(_) if values.iter().any(|value| is_hash(&value.text)) => {
                    Omission::Opaque
                }
                Precision::Count(_) => Omission::Varies,
                Precision::Nothing(omission) => *omission,
            };
            omitted.push(Coverage::of(id, path, Some(omission)));
        }
        let omission = fields.as_ref().err().copied().or(failure);
        let content =
            fields.iter().flatten().filter(|(path, _)| *path != PRESENCE && *path != SIZE);
        // If all of its fields are left out, it does not count as compared.
        if omission.is_some() || omitted.len() < content.count().max(1) {
            all.push(Coverage::of(id, PRESENCE, omission));
        }
        all.extend(omitted);
    }
    all
}
