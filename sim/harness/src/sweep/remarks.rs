//! Facts about a sweep's programs that fail no run, but qualify its verdict.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use serde::{Deserialize, Serialize};

use crate::world::World;

/// The remarks of one or more runs.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Remarks {
    /// Whether a line matched each event pattern.
    patterns: BTreeMap<String, bool>,
}

impl Remarks {
    pub(super) fn add(&mut self, other: Self) {
        for (pattern, has_matched) in other.patterns {
            *self.patterns.entry(pattern).or_default() |= has_matched;
        }
    }

    /// Describes the evidence that may be missing from a sweep without failures.
    pub(super) fn warnings(&self) -> Vec<String> {
        let patterns = never_true(&self.patterns)
            .map(|pattern| format!("no line matched the event pattern `{pattern}`"));
        patterns.collect()
    }
}

fn never_true(flags: &BTreeMap<String, bool>) -> impl Iterator<Item = &String> {
    flags.iter().filter(|(_, flag)| !**flag).map(|(key, _)| key)
}

/// Collects the remarks of the runs of one plan.
#[derive(Default)]
pub(super) struct RemarkWatch(Arc<Mutex<Seen>>);

#[derive(Default)]
struct Seen {
    remarks: Remarks,
}

impl RemarkWatch {
    #[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
    pub(super) fn attach(&self, world: &mut World) {
        use holdover_process::Remark;

        use crate::world::{Sight, SightKind, Watches};

        if world.programs().is_empty() {
            return;
        }
        let seen = Arc::clone(&self.0);
        world.watch_only(Watches::of(&[SightKind::Shown]), move |sight| {
            let Sight::Shown { what, .. } = *sight else { return };
            let Some(remark) = what.downcast_ref::<Remark>() else { return };
            let mut seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
            match remark {
                Remark::Pattern { text, has_matched } => {
                    *seen.remarks.patterns.entry(text.clone()).or_default() |= has_matched;
                }
            }
        });
    }

    #[cfg(not(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64")))]
    #[allow(clippy::unused_self, reason = "other platforms run no programs")]
    pub(super) fn attach(&self, _: &mut World) {}

    pub(super) fn finish(&self) -> Remarks {
        let seen = std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner));
        seen.remarks
    }
}
