//! System files, which describe programs in any language and their rules.

mod acceptance;
mod adapter;
mod agents;
mod baseline;
#[doc(hidden)]
pub mod command;
mod convert;
mod databases;
mod each;
mod env_file;
mod error;
mod event_rule;
mod events;
mod fault_name;
mod faults;
mod first_boot;
mod hosts;
mod invariants;
mod known;
mod names;
mod paths;
mod preflight;
mod preparation;
mod providers;
mod read_back;
mod rules;
mod schema;
mod secrets;
mod selector;
mod shell_words;
mod stand_ins;
mod start_time;
mod store_server;
mod system;
mod webhooks;

use std::path::Path;

use holdover::sweep::Sweep;
use holdover_events::text::{printable, shell_word};
use holdover_harness::run::watchdog::HANG_AFTER;
use holdover_harness::system::{AnySystem, Boots};

use crate::Problem;
use baseline::Baseline;
use error::Readable;
use system::ProgramSystem;

/// Loads a system file, runs it without faults, and returns the sweep that `holdover sweep` would
/// run. Warnings are printed to standard error.
///
/// ```no_run
/// let sweep = holdover_cli::system_file::sweep("holdover.toml").unwrap();
/// sweep.corpus("seeds").assert_holds();
/// ```
///
/// # Errors
///
/// Returns an error if the file is invalid, or if the system fails without faults.
pub fn sweep(path: impl AsRef<Path>) -> Result<Sweep, Problem> {
    load_sweep(path.as_ref()).map_err(|problem| Readable(problem.to_string()).into())
}

fn load_sweep(path: &Path) -> Result<Sweep, Problem> {
    let (boots, jobs) = (Boots::new(true), holdover_model::parallel::cores());
    let system = ProgramSystem::load(path, &[], Some(&boots))?;
    let erase = |system: ProgramSystem| AnySystem::from(system).for_sweep(boots.clone(), jobs);
    let baseline = Baseline::run(erase(system.clone()), HANG_AFTER, &|_| ())?;
    let failing_race = || {
        let (work, servers) = system.race()?;
        baseline.failing_race(serde_json::json!(work), servers, HANG_AFTER)?;
        Some(preflight::FAILING_RACE.to_owned())
    };
    if let Some(failure) = baseline.failure().or_else(failing_race) {
        let file = shell_word(&path.to_string_lossy());
        return Err(format!("{failure}\nfor the full report: holdover sweep {file}").into());
    }
    // The test harness captures only what the standard macros print.
    preflight::warnings(&baseline, &system)
        .for_each(|warning| eprintln!("{}", printable(&warning)));
    preflight::sweep_after(&baseline, system, erase)
}
