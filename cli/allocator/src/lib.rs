//! Makes mimalloc the global allocator of the `holdover` command, because simulation, model checking and audits are
//! allocation-heavy.
//!
//! The allocation functions are compiled in the crate that declares the allocator. This crate is optimized, and the
//! command's own crate is not.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
