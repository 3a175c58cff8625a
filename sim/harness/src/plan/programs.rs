//! The hashes of the programs with which a plan was saved.

use std::collections::BTreeSet;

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

    /// A warning for reports, if any program has changed.
    pub fn program_warning(&self) -> Option<String> {
        let changed = self.changed_programs().join(", ");
        (!changed.is_empty())
            .then(|| one_line(&format!("programs differ from the saved plan: {changed}")))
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
