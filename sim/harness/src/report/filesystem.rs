//! The filesystem assumption that a failure needs, found by rerunning its plan on ext4.

use std::time::Duration;

use crate::fault::{DiskFault, Fault, PlannedFault};
use crate::interface::Setting;
use crate::plan::Plan;
use crate::run::{Run, watchdog};
use crate::system::AnySystem;
use crate::world::Filesystem::{Ext4, Posix};

/// The number of values of `survivors` to try on ext4.
const SUBSETS: u64 = 16;

/// The value of `survivors` with which a power loss keeps every change.
const EVERYTHING: u64 = 1;

/// States whether a failure needs POSIX's minimum or also occurs on ext4. Returns `None` if it does
/// not depend on the loss of unsynced changes, or if ext4 is already assumed.
pub(super) fn needed(
    system: &AnySystem,
    plan: &Plan,
    run: &Run,
    hang_after: Duration,
) -> Option<String> {
    let class = run.finding.as_ref()?.class();
    let uses_files = run.hosts.iter().any(|host| host.keeps_files);
    if !uses_files || system.environment().assumed_filesystem() != Posix {
        return None;
    }
    let affects_disk = |planned: &PlannedFault| {
        matches!(planned.fault, Fault::Crash { .. } | Fault::CrashLoop { .. } | Fault::Disk(_))
    };
    // Only in-process hosts can cut their own power, and only their runs are cheap.
    if !plan.faults.iter().any(affects_disk)
        && system.rehearse(plan).is_ok_and(|world| !world.programs().is_empty())
    {
        return None;
    }
    // `None` if the environment excludes the plan.
    let fails = |plan: &Plan, filesystem| {
        let run =
            watchdog::run(system, plan, hang_after, move |world| world.set_filesystem(filesystem));
        Some(run.ok()?.finding.is_some_and(|finding| finding.class() == class))
    };
    let fails_keeping = |survivors| fails(&with_survivors(plan, survivors)?, Ext4);
    if fails(plan, Ext4)? {
        let is_partial = plan
            .faults
            .iter()
            .any(|planned| matches!(planned.fault, Fault::Disk(DiskFault::PowerLoss { .. })));
        return (is_partial || fails_keeping(EVERYTHING) == Some(false))
            .then(|| "The failure also occurs with ext4's guarantees.".into());
    }
    // The original run may have had additional hosts.
    if !fails(plan, Posix)? {
        return None;
    }
    Some(match (0..SUBSETS).find(|survivors| fails_keeping(*survivors) == Some(true)) {
        Some(survivors) => format!(
            "The failure also occurs with ext4's guarantees, after a `disk.power-loss` with \
             `survivors = {survivors}`."
        ),
        None => format!(
            "This run needs a filesystem with only POSIX's guarantees; it did not fail this way with \
             ext4's. To assume those, use {}.",
            system.interface().name_of(Setting::Ext4)
        ),
    })
}

/// The plan with these `survivors` in each power loss, or `None` if it has none.
fn with_survivors(plan: &Plan, survivors: u64) -> Option<Plan> {
    let (mut plan, mut loses_power) = (plan.clone(), false);
    for planned in &mut plan.faults {
        if let Fault::Crash { host, restart_after_us }
        | Fault::Disk(
            DiskFault::Tear { host, restart_after_us, .. }
            | DiskFault::PowerLoss { host, restart_after_us, .. },
        ) = planned.fault.clone()
        {
            planned.fault = Fault::Disk(DiskFault::PowerLoss { host, survivors, restart_after_us });
            loses_power = true;
        }
    }
    loses_power.then_some(plan)
}
