//! Real programs in simulated worlds.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod assertions;
mod bytecode;
mod calls;
mod clocks;
mod containers;
mod containment;
mod cpython;
mod failures;
mod faults;
mod files;
mod image_trees;
mod images;
mod launchers;
mod layouts;
mod linux;
mod rdrand;
mod runtimes;
mod sockets;
mod source_lines;
mod support;
