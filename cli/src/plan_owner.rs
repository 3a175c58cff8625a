//! The system file to which a saved plan belongs.

use std::fs;
use std::path::{Path, PathBuf};

use holdover::plan::SavedPlan;
use holdover::system::AnySystem;
use holdover_events::text::shell_word;

use crate::reports::replay_command;

/// The system file that a plan names. The recorded path is relative to the directory of the sweep, which usually
/// contains the plan. A plan may have the name of its system file, so plans are passed over.
pub fn find_system_file(plan: &Path, recorded: &str) -> Option<PathBuf> {
    let plan = fs::canonicalize(plan).ok()?;
    let directories = plan.ancestors().chain([Path::new("")]);
    let mut files = directories.map(|directory| directory.join(recorded));
    files.find(|file| file.is_file() && SavedPlan::load(file).is_err())
}

/// The command that gives a plan with another name to the system of a file, unless some other file owns the plan.
pub(crate) fn mend_command(system: &AnySystem, plan: &Path, saved: &SavedPlan) -> Option<String> {
    let work = system.simplest();
    let own = work["system_file"].as_str()?;
    // The sweeps of several projects may share a directory outside them, and each has its own `holdover.toml`.
    if !fs::canonicalize(plan).ok()?.starts_with(fs::canonicalize(".").ok()?) {
        return None;
    }
    let is_of_other_file = match saved.plan.work["system_file"].as_str() {
        Some(recorded) => match fs::canonicalize(recorded) {
            Ok(file) => fs::canonicalize(own).ok()? != file,
            Err(_) => find_system_file(plan, recorded).is_some(),
        },
        // A handwritten plan need not name its file.
        None if saved.is_handwritten() && saved.plan.work.get("design").is_none() => {
            is_named_beside(Path::new(own), &saved.system)
        }
        None => true,
    };
    (!is_of_other_file)
        .then(|| format!("{} --system {} --update", replay_command(plan), shell_word(own)))
}

/// Whether a system file in the directory of this one has a name.
fn is_named_beside(file: &Path, name: &str) -> bool {
    let has_name = |path: PathBuf| {
        let table = fs::read_to_string(path).ok()?.parse::<toml::Table>().ok()?;
        Some(table.get("name")?.as_str()? == name)
    };
    let entries =
        fs::read_dir(Path::new(".").join(file).with_file_name("")).into_iter().flatten().flatten();
    let files = entries
        .map(|entry| entry.path())
        .filter(|path| path.extension().is_some_and(|one| one == "toml"));
    files.filter_map(has_name).any(|is_named| is_named)
}
