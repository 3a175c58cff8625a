//! Rust code that follows the manual of release 46d47f6c still compiles and works.
//!
//! The modules have copies of its listings, so rewriting a page does not change them. Edit a copy only to apply an
//! upgrade step of the changelog. A listing's tests are plain functions here, and the tutorial's make fewer runs. Those
//! that no test calls are only compiled, because they are slow or incomplete. The examples supply the reader's services.

#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![allow(clippy::pedantic, unreachable_pub, reason = "the listings are kept as they were printed")]
#![allow(dead_code, reason = "some listings are only compiled")]

mod fragments;
mod mcp;
mod names;
mod readme;
mod relay;
mod rust_service;
mod tutorial;
