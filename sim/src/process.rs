//! Unmodified Linux programs as hosts.
//!
//! This module is empty except on x86-64 and aarch64 Linux with glibc. See [`holdover_process`] for an
//! introduction.

#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
#[doc(inline)]
pub use holdover_process::{
    CpuTime, EventPattern, ExpandError, Limits, Mapping, MappingError, MySql, PatternError,
    Postgres, Preparation, Program, Redis, ServiceError, isolate,
};
