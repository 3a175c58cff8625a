//! turmoil's file system tests, run against unmodified `std::fs`.
#![allow(
    clippy::all,
    clippy::pedantic,
    missing_docs,
    unreachable_pub,
    unsafe_code,
    unused,
    reason = "others wrote it"
)]

use holdover_unchanged as _;

mod judge;
use judge::judge;

#[cfg(has_checkout)]
include!(concat!(env!("OUT_DIR"), "/fs.rs"));
