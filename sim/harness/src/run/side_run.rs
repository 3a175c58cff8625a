//! Runs that are made while another run's world is still alive.

use super::watchdog;
use crate::plan::Plan;
use crate::system::AnySystem;
use crate::system::lazy_hosts::Laziness;
use crate::world::{Pulse, World};

/// Calls `run` with the preparation of its world, whose progress `pulse` follows. A thread has one world at a time.
pub(super) fn side_run<T: Send>(
    system: &AnySystem,
    plan: &Plan,
    pulse: &Pulse,
    run: impl Fn(&dyn Fn(&mut World)) -> T + Sync,
) -> T {
    let laziness = if plan.faults.is_empty() { Laziness::Shared } else { Laziness::Transient };
    let result = watchdog::on_another_thread(|| {
        system.with_lazy_hosts(plan, laziness, |lazy| {
            run(&|world| {
                lazy.attach(world);
                pulse.follow(Some(world.pulse()));
            })
        })
    });
    pulse.follow(None);
    result
}
