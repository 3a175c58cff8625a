//! The system calls of host code, for the crates that intercept them. Code under test imports
//! [`net`](crate::net), [`fs`](crate::fs) and [`time`](crate::time) instead.
//!
//! Each function implements the corresponding system call with Rust types. It returns `None`
//! outside a host, and the caller must then make the real call.

mod descriptor;
pub mod file;
mod poll;
mod socket;
pub mod threads;

use std::io;

use super::context;
use super::engine::Core;
use crate::kernel::descriptor::FIRST;
pub use descriptor::{close, counter, duplicate, is_nonblocking, read, set_nonblocking, write};
pub(super) use poll::is_any_ready;
pub use poll::{Control, Event, control_poll, events_of, poll_instance, take_events};
pub use socket::{
    Address, Arrived, Ended, Family, Kind, Resolution, accept, bind, connect, disconnect,
    finish_connect, host_name, is_listening, kind, linger, listen, local_address, lookup, option,
    peer_address, readable_bytes, receive, resolve, send, set_linger, set_member, set_option,
    shutdown, socket, socket_pair, take_error,
};

/// The result of a call, or `None` if it is not simulated.
pub type Answer<T> = Option<io::Result<T>>;

/// Whether the caller is host code, as opposed to the engine or the test.
pub fn is_on_host() -> bool {
    context::try_with_current(|_, _| ()).is_some()
}

/// Whether a descriptor belongs to a host, which its number alone shows.
pub fn is_simulated(descriptor: i32) -> bool {
    descriptor >= FIRST
}

/// Makes a call in the kernel of the calling host.
fn with_kernel<T>(call: impl FnOnce(&mut Core, usize) -> io::Result<T>) -> Answer<T> {
    context::try_with_current(call)
}
