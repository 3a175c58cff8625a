//! The checks that a plan must pass before a system runs it.

use super::AnySystem;
use crate::fault::{PlannedFault, Trigger};
use crate::plan::{DAY_US, Plan, PlanError, SavedPlan};
use crate::world::{LinkProfile, World};

const FAST_FORWARDS_MAX: usize = 64;

impl AnySystem {
    /// Validates a plan. The host names in its faults are checked later, when it runs.
    ///
    /// # Errors
    ///
    /// Fails if the workload is invalid, a fault is outside the fault model, the latency range is
    /// reversed, or a time exceeds one day.
    pub fn admits(&self, plan: &Plan) -> Result<(), PlanError> {
        self.admits_all_but_work(plan)?;
        self.erased.admit(&plan.work).map_err(|problem| self.not_its_work(problem))
    }

    /// Validates a plan's network and faults. Building the hosts validates its workload.
    pub(crate) fn admits_all_but_work(&self, plan: &Plan) -> Result<(), PlanError> {
        let LinkProfile { latency_us_min, latency_us_max } = plan.link;
        if latency_us_min > latency_us_max {
            return Err(PlanError::Latency { latency_us_min, latency_us_max });
        }
        let is_written =
            |planned: &&PlannedFault| matches!(planned.trigger, Trigger::Written { .. });
        let times = [("heal_at_us", plan.heal_at_us), ("link.latency_us_max", latency_us_max)];
        let waits = [("fast_forwards.after_us", plan.waits_us())];
        let jumps = plan.fast_forwards.iter().map(|one| ("fast_forwards.by_us", one.by_us));
        if let Some((field, us)) =
            times.into_iter().chain(waits).chain(jumps).find(|(_, us)| *us > DAY_US)
        {
            return Err(PlanError::TooLong { field, us });
        }
        if plan.fast_forwards.len() > FAST_FORWARDS_MAX {
            let problem = format!("a plan can have at most {FAST_FORWARDS_MAX}");
            return Err(PlanError::Invalid { subject: "`fast_forwards`".into(), problem });
        }
        if let Some(PlannedFault { trigger, fault }) = plan.faults.iter().find(is_written) {
            let problem = format!(
                "its moment ({trigger}) has not been looked up; run the plan with `replay`"
            );
            return Err(PlanError::Invalid { subject: fault.to_string(), problem });
        }
        self.environment()
            .admits(&plan.faults)
            .map_err(|(fault, promise)| PlanError::Promised { fault, promise })
    }

    /// Checks that a saved plan belongs to this system. `file` labels errors.
    ///
    /// # Errors
    ///
    /// Fails if the plan was saved for another system.
    pub fn is_of(&self, file: &str, saved: &SavedPlan) -> Result<(), PlanError> {
        if saved.system == self.name() {
            return Ok(());
        }
        let (file, saved, asked) = (file.to_owned(), saved.system.clone(), self.name());
        Err(PlanError::OtherSystem { file, saved, asked })
    }

    /// Removes faults on hosts that this workload does not create.
    pub(crate) fn spare_the_absent(&self, plan: &mut Plan) {
        if let Ok(world) = self.rehearse(plan) {
            plan.faults.retain(|planned| {
                world.knows_hosts_of(planned).is_ok()
                    && self.leaves_another(planned, &world).is_ok()
            });
        }
    }

    /// Checks that a permanently failed host has a replacement.
    pub(crate) fn leaves_another(
        &self,
        planned: &PlannedFault,
        world: &World,
    ) -> Result<(), PlanError> {
        let fault = &planned.fault;
        if fault.takes_away().is_none() {
            return Ok(());
        }
        let is_there = |name: &str| world.hosts().iter().any(|host| host.name == name);
        self.environment()
            .leaves_another(fault, is_there)
            .map_err(|promise| PlanError::Promised { fault: fault.to_string(), promise })
    }
}
