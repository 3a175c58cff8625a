//! The kernel state of a simulated machine: descriptors, files, sockets and threads.
//!
//! It is plain data with no reference to the world. The caller passes in the time and collects
//! outgoing packets.

pub(crate) mod descriptor;
pub(crate) mod file;
pub(crate) mod packet;
pub(crate) mod poll;
pub(crate) mod socket;
pub(crate) mod threads;

use std::io;

/// The error for an `errno` value.
pub(crate) fn error(code: i32) -> io::Error {
    io::Error::from_raw_os_error(code)
}
