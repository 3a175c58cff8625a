//! The behaviours that a workload turns on.

/// The behaviours that change a run's digest or verdict. A plan's workload stores them, so that a plan of an
/// earlier release still runs without them.
#[derive(Clone, Copy, Default, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent switch")]
pub struct Switches {
    /// Whether programs may still finish the workload after the settle timeout.
    pub allows_late_recovery: bool,
    /// Whether a client's signed webhooks are delivered again if it fails to get them through.
    pub redelivers_webhooks: bool,
    /// Whether no failed write is sent again, whatever the environment says.
    pub omits_retries: bool,
    /// Whether no read is sent again, whatever the environment says.
    pub omits_read_back: bool,
    /// Whether a reading of the state ends with its last answer, reads are probed for later writes, all
    /// rules see responses without their compression, and the tables of racing clients are compared.
    pub refines_state: bool,
    /// Whether the ids that the system's own servers receive are not checked.
    pub omits_ids: bool,
    /// Whether every stand-in follows its provider's current API, whatever its own setting.
    pub uses_current_apis: bool,
    /// Whether every stand-in has a private address, whatever its own setting.
    pub omits_public_addresses: bool,
}
