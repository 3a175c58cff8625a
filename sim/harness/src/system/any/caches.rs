//! What earlier runs have shown of a system, so that later ones need not repeat them.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use holdover_events::event::EventKind;
use serde_json::Value;

use super::AnySystem;
use super::isolation::{EarlierStatics, TrialResult};
use crate::plan::Plan;
use crate::system::calibrations::{Calibration, Calibrations};
use crate::system::chores::Chores;
use crate::system::design_verdict::DesignVerdict;
use crate::system::memo::Memo;
use crate::system::references::ReferenceCache;
use crate::system::roster::Roster;
use crate::world::{Pulse, machine};

/// Clones share their entries.
#[derive(Clone, Default)]
pub(crate) struct Caches {
    /// By workload.
    rosters: Memo<Roster>,
    calibrations: Calibrations,
    pub(crate) references: ReferenceCache,
    /// The kinds of receipt that each workload logs without faults.
    pub(crate) logged_kinds: Memo<BTreeSet<EventKind>>,
    /// The independent workloads that a survey has accepted. The first takes the place of the simplest.
    pub(in crate::system) accepted_tests: Arc<OnceLock<Vec<Value>>>,
    /// Set by the first sweep of a system that has a design.
    pub(crate) design_verdict: Arc<OnceLock<DesignVerdict>>,
    /// What reports have learned by repeating runs. Its type belongs to a higher layer.
    analyses: Memo<Arc<dyn Any + Send + Sync>>,
    chores: Chores,
    /// Set once some run has called for isolation.
    pub(crate) isolation_trial: Arc<OnceLock<TrialResult>>,
    pub(crate) earlier_statics: Arc<OnceLock<EarlierStatics>>,
    pub(in crate::system) has_statics: Arc<AtomicBool>,
    pub(in crate::system) is_process_spoiled: Arc<AtomicBool>,
}

impl Caches {
    /// Those that still hold for the same hosts under other rules.
    #[cfg(feature = "model")]
    pub(in crate::system) fn without_verdicts(&self) -> Self {
        let (references, logged_kinds, design_verdict) = Default::default();
        Self { references, logged_kinds, design_verdict, ..self.clone() }
    }
}

impl AnySystem {
    /// The first call for a workload builds its world.
    pub(crate) fn roster(&self, work: &Value) -> Arc<Roster> {
        let find = |_: &Pulse| {
            let plan = Plan::new(work.clone(), 0);
            // A new world reseeds its thread, on which a run may be in progress. An invalid workload has no hosts.
            machine::on_its_own(|| self.rehearse(&plan).map_or_default(|world| Roster::of(&world)))
        };
        self.caches.rosters.get(work.to_string(), &Pulse::default(), find)
    }

    pub(crate) fn chores(&self) -> &Chores {
        &self.caches.chores
    }

    /// The analysis of the run that `key` identifies, which `make` provides the first time.
    pub(crate) fn analysis<T: Send + Sync + 'static>(
        &self,
        key: &str,
        make: impl FnOnce() -> T,
    ) -> Arc<T> {
        let key = format!("{:?} {} {key}", self.isolation, self.shares_boots);
        let entry = self.caches.analyses.get(key, &Pulse::default(), |_| Arc::new(make()));
        Arc::clone(&*entry).downcast().expect("all analyses have one type")
    }

    /// Reuses the fault-free results of `earlier`, which must have the same hosts and commands.
    #[doc(hidden)]
    #[must_use]
    pub fn with_calibrations_of(mut self, earlier: &Self) -> Self {
        self.caches.calibrations = earlier.caches.calibrations.clone();
        self.caches.references = earlier.caches.references.clone();
        self.caches.accepted_tests = Arc::clone(&earlier.caches.accepted_tests);
        self
    }

    /// The fault-free results of a workload, which `make` provides the first time.
    pub(crate) fn calibration(
        &self,
        plan: &Plan,
        pulse: &Pulse,
        make: impl FnOnce(&Pulse) -> Calibration,
    ) -> Arc<Calibration> {
        self.caches.calibrations.get(self.calibration_key(plan), pulse, make)
    }

    /// Says what the rules that compare results have ignored, or why they compared nothing.
    #[doc(hidden)]
    pub fn comparison_notes(&self) -> Vec<String> {
        let notes =
            self.caches.calibrations.notes(|| self.calibration_key(&Plan::new(self.simplest(), 0)));
        notes.into_iter().map(|note| note.text).collect()
    }

    /// The rules that could not compare their results, each with the note that says why.
    #[doc(hidden)]
    pub fn comparison_gaps(&self) -> Vec<(String, String)> {
        let notes =
            self.caches.calibrations.notes(|| self.calibration_key(&Plan::new(self.simplest(), 0)));
        notes.into_iter().filter_map(|note| Some((note.unchecked?, note.text))).collect()
    }

    /// Identifies the fault-free runs of a plan's workload.
    pub(crate) fn calibration_key(&self, Plan { work, fast_forwards, .. }: &Plan) -> String {
        format!("{:?} {} {work} {fast_forwards:?}", self.isolation, self.shares_boots)
    }
}
