//! Tests of the public methods of [`World`].

mod faults;
mod hosts;
mod observation;

use std::time::Duration;

use super::*;
use crate::evidence::Evidence;
use crate::fault::{FOR_EVER_US, Fault, PlannedFault, Trigger};
use crate::fs;
use crate::net::UdpSocket;
use crate::time::{sleep, unix_now};

/// Emits an event every second.
async fn bell() {
    loop {
        sleep(Duration::from_secs(1)).await;
        emit("ding");
    }
}

fn empty_world() -> World {
    World::new(Seed(1), WorldConfig::default())
}

fn world_with_bell() -> World {
    let mut world = empty_world();
    world.host("bell", bell);
    world
}

#[test]
fn host_queries_have_defaults_outside_a_simulation() {
    assert_eq!((since_start(), restores()), (None, 0));
    assert!(!machine::rest(None));
}
