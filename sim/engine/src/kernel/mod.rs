//! What the operating system of a simulated machine keeps for its processes: what they have opened, and what
//! it is.
//!
//! Pure: it knows of no world. Time comes in with a call, and what is to be sent is taken from it.

pub(crate) mod descriptor;
pub(crate) mod file;
pub(crate) mod packet;
pub(crate) mod poll;
pub(crate) mod socket;
pub(crate) mod threads;

use std::io;

/// An error as the operating system would report it.
pub(crate) fn error(code: i32) -> io::Error {
    io::Error::from_raw_os_error(code)
}
