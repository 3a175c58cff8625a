//! Planning and healing faults.

use std::time::Duration;

use super::engine::Happening;
use super::{UnknownHost, World, nanoseconds};
use crate::fault::PlannedFault;

impl World {
    /// Schedules a fault and returns its index in the plan. The trigger counts occurrences from
    /// now.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
    /// # let mut world = World::new(Seed(1), WorldConfig::default());
    /// # world.host("bell", bell);
    /// # use holdover::fault::{Fault, PlannedFault, Trigger};
    /// let index = world.plan(PlannedFault {
    ///     trigger: Trigger::At { at_us: 1_500_000 },
    ///     fault: Fault::Freeze { host: "bell".into(), for_us: 2_000_000 },
    /// })?;
    /// let _ = world.run_for(Duration::from_secs(5));
    /// assert_eq!(world.records().len(), 3); // After 1, 3.5 and 4.5 seconds.
    /// assert_eq!(world.faults_fired()[0].plan_index, Some(index));
    /// # Ok::<(), holdover::world::UnknownHost>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Fails if the fault or its trigger names an unknown host.
    pub fn plan(&mut self, planned: PlannedFault) -> Result<usize, UnknownHost> {
        self.knows_hosts_of(&planned)?;
        Ok(self.core.borrow_mut().plan(planned))
    }

    /// Whether every host that a planned fault names was added.
    #[doc(hidden)]
    pub fn knows_hosts_of(&self, planned: &PlannedFault) -> Result<(), UnknownHost> {
        let hosts = [planned.trigger.hosts(), planned.fault.hosts()].concat();
        self.core.borrow().knows(&hosts)
    }

    /// Ends all faults except permanent ones. Frozen hosts resume, crashed hosts restart, and
    /// faults that have not triggered yet are cancelled.
    pub fn heal(&mut self) {
        // A run may have been stopped in the very moment of a crash.
        self.bury_crashed();
        self.core.borrow_mut().heal();
    }

    /// Schedules [`heal`](Self::heal) for a time since the start.
    pub fn heal_at(&mut self, at: Duration) {
        let core = &mut *self.core.borrow_mut();
        core.queue.push(nanoseconds(at).max(core.now_ns), Happening::Heal);
    }
}
