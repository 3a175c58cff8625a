//! Gives hosts processes of their own when their statics would decide the verdict.
//!
//! Two replicas that number their operations with a `static` counter collide in production. In one process they share
//! the counter, and never do. holdover sees that such state exists when two runs of a plan differ, or when a host wakes
//! a thread that an earlier run has left behind.
//!
//! Isolation also cuts the memory that a test shares on purpose, and a rule that reads it would then pass unchecked. A
//! fault-free trial therefore shows which hosts need the test's process, and those stay in it. It cannot tell whether
//! the test itself reads a static, so nothing is isolated without one of the two signs.

use std::time::Duration;

use super::quiet;
use crate::run::{Finding, Run, watchdog};
use crate::system::AnySystem;
use crate::system::horizon::LookAhead;
use crate::system::isolation::Isolation;
use crate::world::{HOST_SUCCEEDS, World, machine};

/// The rules that a host breaks if it cannot run in a process of its own.
const REFUSALS: [&str; 3] = ["all-is-simulated", "host-starts", HOST_SUCCEEDS];

/// Chooses the system's isolated hosts, if that is still open and the runs so far show state in statics.
pub(crate) fn choose_after_signs(
    system: &AnySystem,
    have_runs_differed: bool,
    hang_after: Duration,
) {
    // Without `holdover-unchanged`, runs also differ by the real clock.
    if machine::is_interposed() && (have_runs_differed || machine::orphan_waker().is_some()) {
        system.choose_isolation(|| isolable(system, hang_after));
    }
}

fn isolable(system: &AnySystem, hang_after: Duration) -> Isolation {
    let plan = quiet(system.simplest());
    let mut hosts = system.rehearse(&plan).map_or_default(|world| world.isolable_hosts());
    let system = system.uncached().without_comparisons().looking_ahead(LookAhead::Never);
    while !hosts.is_empty() {
        let trial = system.clone().with_isolation(Isolation::Watched(hosts.clone()));
        let watch = |_: &mut World| |world: &mut World, _: &Run| world.isolation_needs();
        let Ok((run, Some(needs))) = watchdog::observe(&trial, &plan, hang_after, watch) else {
            break;
        };
        // A host that has lost its shared memory may have misled the others.
        if hosts.extract_if(.., |host| needs.test_process.contains(host)).count() > 0 {
            continue;
        }
        hosts.retain(|host| needs.nothing.contains(host));
        if hosts.is_empty() || run.finding.as_ref().is_some_and(is_refusal) {
            break;
        }
        return Isolation::Chosen(hosts);
    }
    Isolation::None
}

/// Any other finding may be the bug that the shared statics have hidden.
fn is_refusal(finding: &Finding) -> bool {
    match finding {
        Finding::Broken(broken) => REFUSALS.contains(&broken.rule.as_ref()),
        Finding::Panic { .. } => false,
        _ => true,
    }
}
