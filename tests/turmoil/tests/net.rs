//! turmoil's network tests.
#![allow(
    clippy::all,
    clippy::pedantic,
    missing_docs,
    unreachable_pub,
    unused,
    reason = "others wrote it"
)]

mod judge;
use judge::judge;

#[cfg(has_checkout)]
include!(concat!(env!("OUT_DIR"), "/net.rs"));
