//! The failures of a sweep that have recurred without boot images.
//!
//! A report shows one failure of each rule and site, so only the first is confirmed at once. That run has its faults
//! anchored to sites, and serves the report too. Any other failure is confirmed if it is shown.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::plan::Plan;
use crate::run::{FailureSite, Finding, Run};
use crate::system::AnySystem;

#[derive(Clone)]
pub(super) struct Confirmation {
    pub(super) plan: Plan,
    pub(super) anchored: Plan,
    pub(super) site: Option<FailureSite>,
    /// The run of the anchored plan.
    pub(super) run: Run,
}

impl Confirmation {
    pub(super) fn keep(self, system: &AnySystem) {
        if let Some(mut all) = all(system) {
            all.push(self);
        }
    }

    /// A cache may outlive its sweep, and the programs may have changed since.
    pub(super) fn forget_all(system: &AnySystem) {
        if let Some(mut all) = all(system) {
            all.clear();
        }
    }

    pub(super) fn of_plan(system: &AnySystem, plan: &Plan) -> Option<Self> {
        all(system)?.iter().find(|known| known.plan == *plan).cloned()
    }

    pub(super) fn exists(
        system: &AnySystem,
        finding: &Finding,
        site: Option<&FailureSite>,
    ) -> bool {
        let is_alike = |known: &Self| {
            known.run.finding.as_ref().map(Finding::class) == Some(finding.class())
                && known.site.as_ref() == site
        };
        all(system).is_some_and(|all| all.iter().any(is_alike))
    }
}

fn all(system: &AnySystem) -> Option<MutexGuard<'_, Vec<Confirmation>>> {
    let all: &Mutex<_> = system.confirmations()?;
    Some(all.lock().unwrap_or_else(PoisonError::into_inner))
}
