//! Real programs in simulated worlds.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

#[cfg(target_arch = "aarch64")]
mod aarch64;
mod assertions;
mod bytecode;
mod calls;
mod causes;
mod clocks;
mod containers;
mod containment;
mod cores;
mod cpython;
mod failures;
mod faults;
mod files;
mod image_trees;
mod images;
mod launchers;
mod layouts;
mod linux;
#[cfg(target_arch = "x86_64")]
mod rdrand;
mod runtimes;
mod sockets;
mod source_lines;
mod support;
