//! The results of each workload's fault-free runs, for [`Rule::same_result`](crate::rule::Rule::same_result).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::rule::Reference;
use crate::world::Pulse;

/// Random workloads rarely repeat, so later ones are forgotten beyond this number.
const WORKLOADS_MAX: usize = 1024;

/// For each rule, its reference or the reason why there is none.
pub(crate) type Calibration = BTreeMap<String, Result<Reference, String>>;

/// A cache, which clones share. An entry depends only on its workload.
#[derive(Clone, Default)]
pub(crate) struct Calibrations(Arc<Mutex<Vec<Arc<Entry>>>>);

#[derive(Default)]
struct Entry {
    key: String,
    /// Held while the runs are made.
    running: Mutex<()>,
    /// Follows those runs.
    pulse: Arc<Pulse>,
    result: Mutex<Option<Arc<Calibration>>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Calibrations {
    /// Returns a workload's calibration, which the first caller makes. Meanwhile each caller's `pulse`
    /// follows the one that `make` receives, so a watchdog sees the progress or the hang.
    pub(crate) fn get(
        &self,
        key: String,
        pulse: &Pulse,
        make: impl FnOnce(&Pulse) -> Calibration,
    ) -> Arc<Calibration> {
        let entry = {
            let mut entries = lock(&self.0);
            entries.iter().find(|entry| entry.key == key).cloned().unwrap_or_else(|| {
                let entry = Arc::new(Entry { key, ..Entry::default() });
                entries.truncate(WORKLOADS_MAX);
                entries.push(Arc::clone(&entry));
                entry
            })
        };
        pulse.follow(Some(Arc::clone(&entry.pulse)));
        let _running = lock(&entry.running);
        let known = lock(&entry.result).clone();
        let result = known.unwrap_or_else(|| Arc::new(make(&entry.pulse)));
        *lock(&entry.result) = Some(Arc::clone(&result));
        pulse.follow(None);
        result
    }

    /// Says what each rule ignores in the workload with this key, or else in the first that ran, and
    /// why any workload was not compared.
    pub(crate) fn notes(&self, key: impl FnOnce() -> String) -> Vec<String> {
        let entries = lock(&self.0).clone();
        let Some(first) = entries.first() else { return Vec::new() };
        let key = key();
        let main = entries.iter().find(|entry| entry.key == key).unwrap_or(first);
        let (mut notes, mut gaps) = (Vec::new(), BTreeSet::new());
        for entry in &entries {
            let is_main = Arc::ptr_eq(main, entry);
            let Some(calibration) = lock(&entry.result).clone() else { continue };
            for (rule, reference) in calibration.iter() {
                match (gap(reference), reference) {
                    (Some(gap), _) if is_main => {
                        notes.push(format!("{rule} is not checked, because {gap}"));
                    }
                    (Some(_), _) => drop(gaps.insert(rule.clone())),
                    (None, Ok(reference)) if is_main && !reference.ignored().is_empty() => notes
                        .push(format!(
                            "{rule} ignores what varies without faults: {}.",
                            reference.ignored().join("; ")
                        )),
                    (None, _) => {}
                }
            }
        }
        notes.extend(gaps.iter().map(|rule| {
            format!("{rule} is not checked in some workloads, whose output is empty or unstable without faults.")
        }));
        notes
    }
}

/// The reason why a rule could not have failed for a changed value, if so.
pub(crate) fn gap(reference: &Result<Reference, String>) -> Option<&str> {
    match reference {
        Err(reason) => Some(reason),
        Ok(reference) if reference.is_empty() => Some("its command prints nothing without faults."),
        Ok(reference) if !reference.has_stable_value() => {
            Some("every value that its command prints varies without faults.")
        }
        Ok(_) => None,
    }
}
