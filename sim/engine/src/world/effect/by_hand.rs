//! Injecting and ending manual faults.
//!
//! An open-ended fault is planned to last forever. When it is ended, its actual duration is written
//! to the plan, so that a replay needs no manual step.

use super::{Cause, Core, Last, ScheduledEvent};
use crate::fault::{DiskFault, Fault, PlannedFault, Trigger};

impl Core {
    /// Injects a fault from the test, and adds it to the plan.
    pub(in crate::world) fn inject_from_test(&mut self, trigger: Trigger, fault: Fault) {
        let plan_index = self.add_to_plan(PlannedFault { trigger, fault });
        self.inject(plan_index);
    }

    /// Injects a fault from host code. A replay runs that code again, so the plan omits the fault.
    pub(in crate::world) fn inject_from_host(&mut self, host: usize, fault: Fault) {
        if !self.hosts[host].is_down() {
            self.back_up_for(&fault);
            self.flush();
            self.apply_fault(fault, Cause::Host(host));
        }
    }

    /// Ends the matching planned or manual faults. Returns whether there were any.
    pub(in crate::world) fn end_by_hand(&mut self, is_selected: &dyn Fn(&Fault) -> bool) -> bool {
        self.flush();
        let can_end = self.faults.active.iter().filter(|active| active.cause != Cause::Other);
        let selected = can_end.filter(|active| is_selected(&active.fault));
        let selected: Vec<_> =
            selected.map(|active| (active.id, active.cause, active.since_ns)).collect();
        for &(id, cause, since_ns) in &selected {
            if let Cause::Plan(plan_index) = cause {
                let lasted_us = (self.now_ns - since_ns).div_ceil(1_000);
                self.plans.planned[plan_index].fault.set_length(lasted_us);
            }
            // The old process must be dropped before the machine reboots.
            if self.is_crash(id) {
                self.queue.push_last(self.now_ns, Last::Ends, ScheduledEvent::FaultEnds { id });
            } else {
                self.end_fault(id);
            }
        }
        !selected.is_empty()
    }

    fn is_crash(&self, id: u64) -> bool {
        self.faults.active.iter().any(|active| active.id == id && active.fault.crashes().is_some())
    }
}

impl Fault {
    /// The host that is down for the fault's duration, if this is any kind of crash.
    pub(in crate::world) fn crashes(&self) -> Option<&str> {
        match self {
            Self::Crash { host, .. }
            | Self::Kill { host, .. }
            | Self::Disk(
                DiskFault::Tear { host, .. }
                | DiskFault::PowerLoss { host, .. }
                | DiskFault::Restore { host, .. },
            ) => Some(host),
            _ => None,
        }
    }

    /// Sets the duration, if this kind of fault can be ended manually.
    fn set_length(&mut self, lasts_us: u64) {
        if let Self::Freeze { for_us, .. }
        | Self::Crash { restart_after_us: for_us, .. }
        | Self::Kill { restart_after_us: for_us, .. }
        | Self::Suspend { for_us, .. }
        | Self::FreezeOne { for_us, .. }
        | Self::Partition { for_us, .. }
        | Self::PartitionOneWay { for_us, .. }
        | Self::PartitionGroups { for_us, .. }
        | Self::Disk(
            DiskFault::Tear { restart_after_us: for_us, .. }
            | DiskFault::PowerLoss { restart_after_us: for_us, .. }
            | DiskFault::Restore { restart_after_us: for_us, .. },
        ) = self
        {
            *for_us = lasts_us;
        }
    }
}
