//! Planning and healing faults.

use std::time::Duration;

use super::engine::{Core, ScheduledEvent};
use super::queue::Last;
use super::{SentPacket, UnknownHost, World, nanoseconds};
use crate::fault::{DiskFault, Fault, PlannedFault, Trigger};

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

    /// Like [`plan`](Self::plan), for a [`Trigger::BeforePacket`] that counts only the packets that
    /// `filter` selects. The filter also receives the packets of the opposite direction.
    #[doc(hidden)]
    pub fn plan_with_filter(
        &mut self,
        planned: PlannedFault,
        filter: impl FnMut(&SentPacket) -> bool + 'static,
    ) -> Result<usize, UnknownHost> {
        let plan_index = self.plan(planned)?;
        self.core.borrow_mut().plans.filter_packets(plan_index, Box::new(filter));
        Ok(plan_index)
    }

    /// Whether every host that a planned fault names was added.
    #[doc(hidden)]
    pub fn knows_hosts_of(&self, planned: &PlannedFault) -> Result<(), UnknownHost> {
        let hosts = [planned.trigger.hosts(), planned.fault.hosts()].concat();
        self.core.borrow().check_hosts(&hosts)
    }

    /// Ends all faults except permanent ones. Frozen hosts resume, crashed hosts restart, and
    /// faults that have not triggered yet are cancelled. Grace periods and slow disk calls that
    /// have started run to their end.
    pub fn heal(&mut self) {
        // The run may have stopped at the instant of a crash.
        self.drop_crashed();
        self.core.borrow_mut().heal();
    }

    /// Ends the oldest active fault that equals this one, if there is any.
    #[doc(hidden)]
    pub fn end_fault(&mut self, fault: &Fault) {
        let core = &mut *self.core.borrow_mut();
        if let Some(active) = core.faults.active.iter().find(|active| active.fault == *fault) {
            core.end_fault(active.id);
        }
    }

    /// Whether a grace period or a slow disk call is in progress.
    #[doc(hidden)]
    pub fn has_lingering_faults(&self) -> bool {
        let core = self.core.borrow();
        core.hosts.iter().any(|host| {
            host.lifecycle.sigterm.grace.is_some() || host.slow_call_ends_ns > core.now_ns
        })
    }

    /// The time of the last fault or start of a process, or of the last retry after a fault, which
    /// may lie ahead. `None` while a fault is active, armed or planned for a time, or a start is
    /// due.
    #[doc(hidden)]
    pub fn undisturbed_since(&self) -> Option<Duration> {
        let core = self.core.borrow();
        let is_armed = !(core.network.losses.is_empty()
            && core.network.late.is_empty()
            && core.network.proxies.armed.is_empty());
        let is_scheduled = core.queue.iter().any(|event| {
            matches!(
                event,
                ScheduledEvent::Planned { .. }
                    | ScheduledEvent::Supervise { .. }
                    | ScheduledEvent::Start { .. }
            )
        });
        let has_lost_host =
            core.history.fired.iter().any(|fired| fired.fault.takes_away().is_some());
        if is_armed || is_scheduled || has_lost_host || !core.faults.is_empty() {
            return None;
        }
        let starts_ns = core.hosts.iter().map(|host| host.lifecycle.started_ns);
        let times_ns = starts_ns.chain(core.history.fired.last().map(|fired| fired.at_ns));
        let ahead_ns = core.faults.retried_by_ns.max(core.proxies_act_until_ns());
        let since = Duration::from_nanos(times_ns.fold(ahead_ns, u64::max));
        (!self.has_lingering_faults()).then_some(since)
    }

    /// Schedules [`heal`](Self::heal) for a time since the start.
    pub fn heal_at(&mut self, at: Duration) {
        let core = &mut *self.core.borrow_mut();
        core.queue.push(nanoseconds(at).max(core.now_ns), ScheduledEvent::Heal);
    }
}

impl Core {
    /// Plans a fault whose hosts have been checked, and returns its index.
    pub(super) fn plan(&mut self, planned: PlannedFault) -> usize {
        let trigger = planned.trigger.clone();
        let plan_index = self.add_to_plan(planned);
        let in_ns = |at_us: u64| at_us.saturating_mul(1_000).max(self.now_ns);
        let event = ScheduledEvent::Planned { plan_index };
        match trigger {
            Trigger::At { at_us } => self.queue.push(in_ns(at_us), event),
            Trigger::After { at_us: None } if !self.scheduler.has_started => {
                self.inject(plan_index);
            }
            Trigger::After { at_us } => {
                self.queue.push_last(in_ns(at_us.unwrap_or(0)), Last::Begins, event);
            }
            _ => {}
        }
        plan_index
    }

    /// Adds a fault to the plan, and sets up the backups or the proxy that it needs.
    pub(super) fn add_to_plan(&mut self, planned: PlannedFault) -> usize {
        self.back_up_for(&planned.fault);
        self.install_proxy_for(&planned.fault);
        let Self { hosts, plans, .. } = self;
        let host_of = |name: &str| {
            hosts.iter().position(|host| *host.name == *name).expect("the hosts of a plan exist")
        };
        plans.add(planned, host_of)
    }

    /// Starts backups of the disk that a fault restores, if any.
    pub(super) fn back_up_for(&mut self, fault: &Fault) {
        if let Fault::Disk(DiskFault::Restore { host, .. }) = fault {
            let host = self.host_of(host);
            self.hosts[host].disk.back_up(self.now_ns, self.settings.backup_every_ns);
        }
    }
}
