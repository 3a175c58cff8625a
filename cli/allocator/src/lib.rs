//! Makes mimalloc the global allocator of the `holdover` command, because simulation, model checking and audits are
//! allocation-heavy.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
