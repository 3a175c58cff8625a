//! The test, the architecture and the programs with which a plan was saved.

use std::collections::BTreeSet;
use std::env::consts::ARCH;

use holdover_events::text::one_line;
use serde::{Deserialize, Serialize};

use crate::world::World;

/// The table `provenance` of a plan file. It does not affect the run.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Provenance {
    /// The shell command that runs the test which saved the plan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) test: Option<String>,
    /// The architecture on which programs or isolated hosts ran.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) architecture: Option<String>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) programs: BTreeSet<ProgramHash>,
    /// The programs that a replay has found to differ, each as `FILE on HOST`.
    #[serde(skip)]
    pub(super) changed_programs: BTreeSet<String>,
}

/// An executable or a script of a host.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ProgramHash {
    pub(super) file: String,
    pub(super) host: String,
    pub(super) sha256: String,
}

impl Provenance {
    pub(super) fn is_empty(&self) -> bool {
        self.test.is_none() && self.architecture.is_none() && self.programs.is_empty()
    }

    pub(crate) fn record_programs(&mut self, world: &World) {
        let has_processes = !world.guests().is_empty();
        self.architecture = has_processes.then(|| ARCH.into());
        self.programs = programs_of(world);
    }

    pub(crate) fn has_programs(&self) -> bool {
        !self.programs.is_empty()
    }

    pub(crate) fn compare_programs(&mut self, world: &World) {
        let name = |ProgramHash { file, host, .. }: &ProgramHash| format!("{file} on {host}");
        self.changed_programs =
            programs_of(world).symmetric_difference(&self.programs).map(name).collect();
    }

    /// The architecture on which the plan's processes ran, unless it is that of this machine.
    pub(crate) fn other_architecture(&self) -> Option<&str> {
        self.architecture.as_deref().filter(|saved| *saved != ARCH)
    }

    pub(super) fn warning(&self) -> Option<String> {
        let moved = self.other_architecture().map(|saved| {
            format!("the plan was saved on {saved}, so other executables and another digest are normal on {ARCH}")
        });
        let changed = Vec::from_iter(self.changed_programs.iter().map(String::as_str)).join(", ");
        let changed = (!changed.is_empty())
            .then(|| format!("programs differ from the saved plan: {changed}"));
        let clauses: Vec<_> = moved.into_iter().chain(changed).collect();
        (!clauses.is_empty()).then(|| one_line(&clauses.join("; ")))
    }
}

fn programs_of(world: &World) -> BTreeSet<ProgramHash> {
    let mut programs = BTreeSet::new();
    for host in world.hosts() {
        for (file, hash) in world.fingerprints(&host.name) {
            let (file, host) = (one_line(&file), one_line(&host.name));
            programs.insert(ProgramHash { file, host, sha256: hex::encode(hash) });
        }
    }
    programs
}
