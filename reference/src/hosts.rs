//! Host names of the reference system.

/// The names of the workers.
pub const WORKERS: [&str; 2] = ["worker-A", "worker-B"];

/// The names of the agents.
pub const AGENTS: [&str; 2] = ["agent-1", "agent-2"];

/// The names of the unreplicated services.
pub const SERVICES: [&str; 4] = ["authority", "ledger", "destination", "supervisor"];

/// The names of all hosts.
pub fn hosts() -> impl Iterator<Item = &'static str> {
    WORKERS.into_iter().chain(SERVICES).chain(AGENTS)
}
