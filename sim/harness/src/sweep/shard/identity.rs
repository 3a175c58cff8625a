//! The test of whether two shards belong to the same sweep.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::search::{Shard, quiet};
use crate::sweep::execution::Execution;

/// The executable contains the search, and the code under test unless that is a separate program.
fn executable_hash() -> String {
    let bytes =
        std::fs::read("/proc/self/exe").or_else(|_| std::fs::read(std::env::current_exe()?));
    bytes.map_or_else(|_| "unreadable".into(), |bytes| short_hash(&bytes))
}

/// The properties that decide which runs a sweep makes, and their results. Long ones are hashed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Identity(BTreeMap<String, String>);

impl Identity {
    /// Identifies a sweep. `source` is the text that the system was loaded from, if any.
    pub fn of(execution: &Execution<'_>, source: &str) -> Self {
        let (system, sweep) = (&execution.sweep.system, execution.definition());
        // Building the world may be the step that hung.
        let world = execution
            .sweep
            .guide
            .hung()
            .is_none()
            .then(|| system.rehearse(&quiet(system.simplest())).ok());
        let mut programs = BTreeSet::new();
        if let Some(world) = world.flatten() {
            for host in world.hosts() {
                // Paths may differ between machines.
                programs.extend(world.fingerprints(&host.name).into_iter().map(|(_, hash)| hash));
            }
        }
        let hash = |value: &dyn Debug| short_hash(format!("{value:?}").as_bytes());
        let situations: Vec<_> =
            execution.sweep.situations.iter().map(crate::situation::Situation::name).collect();
        let properties = [
            ("version", env!("CARGO_PKG_VERSION").into()),
            ("executable", executable_hash()),
            ("system", sweep.system),
            (
                "configuration",
                hash(&(source, system.simplest(), system.tests(), sweep.rules, sweep.known)),
            ),
            ("programs", hash(&programs)),
            ("shard count", execution.shard.map_or(1, Shard::count).to_string()),
            ("seeds", format!("{:?}", sweep.seeds)),
            ("mix", sweep.mix.to_string()),
            ("choice of sites", hash(&sweep.scope)),
            ("matrix cells", sweep.matrix_cells.to_string()),
            ("fault model", hash(&(sweep.profile, sweep.assumptions))),
            ("situations", hash(&(situations, sweep.required))),
            ("determinism check", sweep.checks_determinism.to_string()),
        ];
        Self(properties.into_iter().map(|(name, value)| (name.into(), value)).collect())
    }

    /// A short name for the sweep, in hexadecimal.
    pub fn id(&self) -> String {
        short_hash(format!("{:?}", self.0).as_bytes())
    }

    /// Lists the properties that differ from the `expected` ones.
    pub fn differences(&self, expected: &Self) -> String {
        let differences = expected.0.iter().filter_map(|(name, expected)| {
            let found = self.0.get(name).map_or("unknown", String::as_str);
            (found != expected).then(|| format!("{name} {found} instead of {expected}"))
        });
        differences.collect::<Vec<_>>().join("; ")
    }
}

fn short_hash(bytes: &[u8]) -> String {
    hex::encode(&Sha256::digest(bytes)[..8])
}
