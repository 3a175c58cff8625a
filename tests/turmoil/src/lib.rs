//! turmoil's API implemented on holdover, so that turmoil's tests can check holdover independently.
//!
//! The tests are not vendored. They are read from a checkout of
//! [turmoil](https://github.com/tokio-rs/turmoil):
//!
//! ```text
//! TURMOIL_CHECKOUT=../turmoil cargo test -p holdover-turmoil
//! ```
//!
//! | at commit 481407d | tests | pass | pass through emulation |
//! | --- | --- | --- | --- |
//! | `tests/net` | 96 | 90 | 5 |
//! | `tests/fs`, without `io_uring` | 104 | 94 | 7 |
//!
//! `tests/expected` lists the expected failures with their reasons; any other outcome fails. Where
//! turmoil differs from Linux, holdover follows Linux, as checked by `tests/tests/conformance`.
//!
//! The tests in the last column do not exercise holdover, because this crate emulates the
//! behaviour. It rejects addresses of the other IP version (four tests, such as
//! `bind_ipv4_version_missmatch`) and a second `shutdown` (`shutdown_write`), and adds disk latency
//! (the passing `cache` tests, `tokio_io_latency`, `tokio_file_io_latency`). It also adapts errors,
//! the time limit, the moment at which `connect` returns, and disk failure rates.

pub mod fs;
pub mod net;
mod sim;

pub use sim::{Builder, IpVersion, Sim};

use std::error::Error;
use std::net::IpAddr;
use std::time::Duration;

use holdover::world::{by_hand, connections, host_name, since_start};

/// The result of a host or test.
pub type Result<T = ()> = std::result::Result<T, Box<dyn Error>>;

/// The address of a host.
pub fn lookup(host: &str) -> IpAddr {
    holdover::world::lookup(host)
}

/// The simulated time since the start of the run.
pub fn elapsed() -> Duration {
    since_start().expect("called on a host")
}

/// See [`holdover::world::connections`].
pub fn established_tcp_stream_count_on(host: &str) -> usize {
    connections(host)
}

/// The number of connections on the calling host.
pub fn established_tcp_stream_count() -> usize {
    connections(&host_name().expect("called on a host"))
}

/// See [`holdover::world::ByHand::partition`].
pub fn partition(a: &str, b: &str) {
    by_hand().partition(a, b);
}

/// See [`holdover::world::ByHand::partition_one_way`].
pub fn partition_oneway(from: &str, to: &str) {
    by_hand().partition_one_way(from, to);
}

/// See [`holdover::world::ByHand::repair`].
pub fn repair(a: &str, b: &str) {
    by_hand().repair(a, b);
}

/// See [`holdover::world::ByHand::hold`].
pub fn hold(a: &str, b: &str) {
    by_hand().hold(a, b);
}

/// See [`holdover::world::ByHand::release`].
pub fn release(a: &str, b: &str) {
    by_hand().release(a, b);
}
