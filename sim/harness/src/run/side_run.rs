//! Runs that are made while another run's world is still alive.

use super::watchdog;
use crate::world::{Pulse, World};

/// Calls `run` with the preparation of its world, whose progress `pulse` follows. A thread has one world at a time.
pub(super) fn side_run<T: Send>(pulse: &Pulse, run: impl Fn(&dyn Fn(&mut World)) -> T + Sync) -> T {
    let result = watchdog::on_another_thread(|| run(&|world| pulse.follow(Some(world.pulse()))));
    pulse.follow(None);
    result
}
