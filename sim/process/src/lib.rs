//! Unmodified Linux programs as hosts of a simulated world.
//!
//! Pass a [`Program`] to `World::program` or `World::program_client`. It runs in private namespaces
//! under seccomp and ptrace, one thread at a time. Its clocks, randomness, network and disk come
//! from the same simulated kernel that in-process hosts use, so every fault applies to it.
//!
//! [`isolate`] runs the closures of Rust hosts in the same way.
//!
//! This crate is empty except on x86-64 and aarch64 Linux with glibc.
//!
//! This crate has no stable API apart from what holdover's manual names.

#![cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]

mod affinity;
mod arch;
mod bytecode;
mod cache;
mod connections;
mod container;
mod cost;
mod cpu_time;
mod data;
mod doctor;
mod events;
mod executable_hash;
mod expand;
mod export;
mod failure;
mod fingerprint;
mod host;
mod image;
mod inputs;
mod invocation;
mod isolated;
mod launch;
mod launcher;
mod machine;
mod plan_files;
mod prepared;
mod program;
mod quirks;
mod rdrand;
mod relay;
mod remark;
mod sandbox;
mod service;
mod sources;
mod statics;
mod store;
mod supervisor;
mod syscall;
mod tracee;
mod tracer;
mod unwind;

pub use cache::BootCache;
#[doc(hidden)]
pub use connections::ConnectionWatch;
pub use cost::{HostCost, Phase};
pub use cpu_time::CpuTime;
pub use data::{FirstBootObserver, OutputReceiver};
pub use doctor::{Diagnosis, check_machine, machine_warnings};
pub use events::{Assertion, AssertionKind, EventPattern, PatternError};
pub use expand::ExpandError;
pub use holdover_engine::world::guest::OutputLine;
pub use holdover_logs::{Mapping, MappingError};
pub use host::{isolate, isolate_some};
pub use image::store::Starts;
#[doc(hidden)]
pub use invocation::Invocation;
pub use launcher::{Launcher, LauncherWatch};
#[doc(hidden)]
pub use plan_files::reserve_for_plans;
pub use prepared::Preparation;
pub use program::{Limits, Program};
pub use remark::Remark;
pub use service::{MySql, Postgres, Redis, ServiceError};
pub use sources::Sources;
pub use statics::mutable_statics;
