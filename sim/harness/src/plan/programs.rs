//! The architecture and the hashes of the programs with which a plan was saved.

use std::collections::BTreeSet;
use std::env::consts::ARCH;

use holdover_events::text::one_line;

use super::notes::Note;
use super::saved::SavedPlan;
use crate::world::World;

const HASH: &str = " sha256:";

impl SavedPlan {
    /// Returns the programs and scripts that a replay found to differ from the saved ones, each as
    /// `FILE on HOST`. Empty if the plan records none.
    pub fn changed_programs(&self) -> Vec<&str> {
        Note::ChangedProgram.read(&self.told).collect()
    }

    pub(crate) fn record_programs(&mut self, world: &World) {
        let has_processes = !world.guests().is_empty();
        Note::Architecture.write(&mut self.told, has_processes.then(|| ARCH.into()));
        Note::Program.write(&mut self.told, entries(world));
    }

    pub(crate) fn records_programs(&self) -> bool {
        Note::Program.read(&self.told).next().is_some()
    }

    pub(crate) fn compare_programs(&mut self, world: &World) {
        let saved = Note::Program.read(&self.told).map(str::to_owned).collect();
        let program = |entry: &String| Some(entry.rsplit_once(HASH)?.0.to_owned());
        let changed: BTreeSet<_> =
            entries(world).symmetric_difference(&saved).filter_map(program).collect();
        Note::ChangedProgram.write(&mut self.told, changed);
    }

    /// The architecture on which the plan's processes ran, unless it is that of this machine.
    pub(crate) fn other_architecture(&self) -> Option<&str> {
        // Versions without the note ran programs only there.
        let implied = self.records_programs().then_some("x86_64");
        Note::Architecture.read(&self.told).last().or(implied).filter(|saved| *saved != ARCH)
    }

    /// A warning for reports, if any program has changed or the plan is from another architecture.
    pub fn program_warning(&self) -> Option<String> {
        let moved = self.other_architecture().map(|saved| {
            format!("the plan was saved on {saved}, so other executables and another digest are normal on {ARCH}")
        });
        let changed = self.changed_programs().join(", ");
        let changed = (!changed.is_empty())
            .then(|| format!("programs differ from the saved plan: {changed}"));
        let clauses: Vec<_> = moved.into_iter().chain(changed).collect();
        (!clauses.is_empty()).then(|| one_line(&clauses.join("; ")))
    }
}

fn entries(world: &World) -> BTreeSet<String> {
    let mut entries = BTreeSet::new();
    for host in world.hosts() {
        for (file, hash) in world.fingerprints(&host.name) {
            entries.insert(one_line(&format!(
                "{file} on {}{HASH}{}",
                host.name,
                hex::encode(hash)
            )));
        }
    }
    entries
}
