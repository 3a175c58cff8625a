//! The settings that all hosts of a world share.

use super::WorldConfig;
use super::clock::START_UNIX_NS;
use crate::evidence::{Decoders, Secrets};

/// The real paths that all hosts can read by default. Every system has them, and reading them is
/// deterministic.
const SHARED_PATHS: [&str; 14] = [
    "/bin",
    "/dev",
    "/etc/ca-certificates",
    "/etc/localtime",
    "/etc/pki",
    "/etc/ssl",
    "/etc/timezone",
    "/lib",
    "/lib64",
    "/nix/store",
    "/proc",
    "/sbin",
    "/sys",
    "/usr",
];

pub(super) struct Settings {
    pub(super) start_unix_ns: u64,
    /// The interval at which hosts with plain timers are run.
    pub(super) tick_ns: u64,
    /// The backup interval of disks that the plan restores.
    pub(super) backup_every_ns: u64,
    pub(super) block_bytes: u64,
    pub(super) decoders: Decoders,
    pub(super) secrets: Secrets,
    shared_paths: Vec<Vec<u8>>,
}

impl Settings {
    pub(super) fn new(config: &WorldConfig) -> Self {
        let in_ns = |us: u64| us.max(1).saturating_mul(1_000);
        Self {
            start_unix_ns: START_UNIX_NS,
            tick_ns: in_ns(config.timer_resolution_us),
            backup_every_ns: in_ns(config.backup_every_us),
            block_bytes: config.block_bytes,
            decoders: Decoders::default(),
            secrets: Secrets::default(),
            shared_paths: SHARED_PATHS.map(|path| path.as_bytes().to_vec()).into(),
        }
    }

    pub(super) fn share(&mut self, path: &str) {
        self.shared_paths.push(path.trim_end_matches('/').as_bytes().to_vec());
    }

    /// Whether hosts may read this path on the real machine.
    pub(super) fn is_shared(&self, path: &[u8]) -> bool {
        let climbs = path.split(|byte| *byte == b'/').any(|name| name == b"..");
        let mut rests =
            self.shared_paths.iter().filter_map(|shared| path.strip_prefix(&shared[..]));
        !climbs && rests.any(|rest| rest.is_empty() || rest.starts_with(b"/"))
    }
}
