//! Container images as the root file systems of hosts.
//!
//! An image is verified and unpacked once, into the cache. Its files then belong to the real user, so
//! their owners are kept in a table, and the supervisor simulates users.

mod account;
mod bundle;
mod compression;
mod config;
mod layer;
mod load;
mod local;
mod manifest;
mod ownership;
mod settings;
mod tree;

pub(crate) use account::Credentials;
pub(crate) use ownership::{Owner, OwnerTable};
pub(crate) use tree::{Container, Image, Overrides};
