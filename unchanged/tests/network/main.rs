//! Sockets and name resolution in unmodified code.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod blocking;
mod names;
mod options;
mod sequences;
mod streams;
mod sweeps;
mod timeouts;
mod unix;

use std::io;
use std::net::{TcpListener, TcpStream};
use std::os::fd::AsRawFd;
use std::time::Duration;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::random::Seed;
use holdover::world::{RunEnd, World, WorldConfig};
use holdover_unchanged as _;
use libc::{c_int, socklen_t};

fn world() -> World {
    World::new(Seed(1), WorldConfig::default())
}

/// Runs `code` to its end on a blocking thread of a new host named `client`.
fn run_client(mut world: World, faults: &[(u64, Fault)], code: fn()) {
    world.client("client", move || async move { tokio::task::spawn_blocking(code).await.unwrap() });
    for (at_ms, fault) in faults {
        let trigger = Trigger::After { at_us: (*at_ms > 0).then_some(at_ms * 1_000) };
        world.plan(PlannedFault { trigger, fault: fault.clone() }).unwrap();
    }
    assert_eq!(world.run_until_clients_end(Duration::from_hours(24)), RunEnd::Stopped);
}

/// Runs a conformance case on the real kernel, then in simulation.
fn on_both_kernels(case: fn()) {
    case();
    run_client(world(), &[], case);
}

/// Both ends of a loopback connection.
fn connection() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    (client, listener.accept().unwrap().0)
}

/// The result of a libc call, or its `errno`.
fn checked(result: c_int) -> Result<(), c_int> {
    if result < 0 { Err(io::Error::last_os_error().raw_os_error().unwrap()) } else { Ok(()) }
}

fn set_option<T: Copy>(
    socket: &impl AsRawFd,
    level: c_int,
    name: c_int,
    value: T,
) -> Result<(), c_int> {
    let size = socklen_t::try_from(size_of::<T>()).unwrap();
    // SAFETY: `value` has that size.
    checked(unsafe {
        libc::setsockopt(socket.as_raw_fd(), level, name, (&raw const value).cast(), size)
    })
}
