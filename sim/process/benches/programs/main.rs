//! The cost of programs on hosts: CPU time beside a native run, scaling to two jobs, and memory.
//!
//! CPU time is that of the whole machine, to include the kernel's background work, so the machine
//! must be idle. Arguments select workloads by name.

#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod linux;

fn main() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    linux::main();
}
