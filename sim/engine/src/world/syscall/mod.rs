//! System calls of code on a host, for `holdover-unchanged`, which answers them in the place of libc. Nobody
//! else needs this: what code on a host imports is [`net`](crate::net), [`fs`](crate::fs) and
//! [`time`](crate::time).
//!
//! Each function does what the call of its name does, with Rust's types. It gives `None` where there is no
//! host, and for what is none of a host's: then the real call has to be made.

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
pub use poll::{Control, Event, control_poll, events_of, has_events, poll_instance, take_events};
pub use socket::{
    Address, Arrived, Ended, Family, Kind, Resolution, accept, bind, connect, disconnect,
    finish_connect, host_name, is_listening, kind, linger, listen, local_address, lookup, option,
    peer_address, readable_bytes, receive, resolve, send, set_linger, set_member, set_option,
    shutdown, socket, socket_pair, take_error,
};

/// What a call gives back, if it is answered here.
pub type Answer<T> = Option<io::Result<T>>;

/// Whether the calling code runs on a host, and not while its world is at work.
pub fn is_on_host() -> bool {
    context::if_free(|_, _| ()).is_some()
}

/// Whether a descriptor is that of a host, which its number alone tells.
pub fn is_simulated(descriptor: i32) -> bool {
    descriptor >= FIRST
}

/// Has the operating system of the calling host do something.
fn ask<T>(call: impl FnOnce(&mut Core, usize) -> io::Result<T>) -> Answer<T> {
    context::if_free(call)
}
