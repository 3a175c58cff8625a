//! A run whose course its caller conducts.

use crate::fault::PlannedFault;
use crate::plan::Plan;
use crate::run::execution::Execution;
use crate::run::references::References;
use crate::run::side_run::side_run;
use crate::run::{Purpose, execute};
use crate::system::chores::Chore;

impl References<'_> {
    /// The faults that follow the plan's takeover.
    pub(super) fn further_faults(&self) -> &[PlannedFault] {
        self.plan.faults.get(1..).unwrap_or_default()
    }

    /// Lets `conduct` advance a run of the plan without its takeover and its rules. `None` if it cannot start.
    pub(super) fn experiment<T: Send>(
        &self,
        conduct: impl Fn(&mut Execution<'_>) -> T + Sync,
    ) -> Option<T> {
        let system = &self.system.without_verdict();
        let plan = &Plan { faults: self.further_faults().to_vec(), ..self.plan.clone() };
        let _chore = system.chores().begin(Chore::Reference);
        side_run(&self.pulse, |prepare| {
            let mut result = None;
            let mut serve = |execution: &mut Execution<'_>| {
                execution.runner.rules.take();
                result = Some(conduct(execution));
            };
            execute(system, plan, prepare, Purpose::Serve(&mut serve), |_, _| ()).ok()?;
            result
        })
    }
}
