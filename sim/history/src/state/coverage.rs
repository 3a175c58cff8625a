//! What the comparison of the state covers, for the summary.

use std::sync::Arc;

use super::collection::{Collection, CollectionId};
use super::leaves::{SIZE, is_hash};
use super::record::{Omission, PRESENCE, Source};
use crate::baseline::Baseline;
use crate::diff::precision::Precision;
use crate::diff::usual::Usual;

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
    let states: Vec<_> = baseline.runs.iter().filter_map(|run| baseline.layout.view(run)).collect();
    for (id, omission) in &baseline.layout.records {
        let collection = states.iter().find_map(|state| state.collections.get(id));
        if collection.is_some_and(Collection::expires_late) {
            all.push(Coverage::of(id, PRESENCE, None));
            continue;
        }
        let failure = collection.and_then(|own| own.failed_status).map(Omission::Fails);
        let learned = baseline.layout.of_records(id).filter(|_| omission.is_none());
        let fields = || learned.into_iter().flat_map(Usual::precisions);
        let mut omitted = Vec::new();
        for (path, precision) in fields() {
            let values = collection.map_or(&[][..], |own| own.values(path));
            let omission = match precision {
                Precision::Shapes(_)
                    if !values.is_empty() && values.iter().all(|value| precision.hides(value)) =>
                {
                    Omission::Varies
                }
                Precision::Values | Precision::Days | Precision::Shapes(_) => continue,
                Precision::Nothing(omission) => *omission,
                _ if values.iter().any(|value| is_hash(&value.text)) => Omission::Opaque,
                _ => Omission::Varies,
            };
            omitted.push(Coverage::of(id, path, Some(omission)));
        }
        let omission = omission.or(failure);
        let content = fields().filter(|(path, _)| *path != PRESENCE && *path != SIZE);
        // If all of its fields are left out, it does not count as compared.
        if omission.is_some() || omitted.len() < content.count().max(1) {
            all.push(Coverage::of(id, PRESENCE, omission));
        }
        all.extend(omitted);
    }
    all
}
