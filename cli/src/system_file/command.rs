//! What the subcommands of the `holdover` binary do with a system file.

use std::path::{Path, PathBuf};

use holdover::accept::Checklist;
use holdover_events::parallel;
use holdover_harness::run::watchdog::HANG_AFTER;
use holdover_harness::sweep::ObservedDesign;
use holdover_harness::system::{AnySystem, Boots, System};

use super::adapter::Discovery;
use super::baseline::Baseline;
pub use super::convert::convert;
use super::preflight::{FAILING_RACE, satisfied, shorten_if_unchecked, sweep_after, warnings};
pub use super::secrets::conceal;
use super::system::ProgramSystem;
use super::{acceptance, error, schema};
use crate::{Problem, Verdict, note};

pub fn json_schema() -> Result<String, Problem> {
    Ok(schema::json_schema())
}

pub fn load(path: &Path, given: &[(String, String)]) -> Result<AnySystem, Problem> {
    Ok(ProgramSystem::load(path, given, None)?.into())
}

/// Like [`load`], for `run`, which has no situations to show that the rules of agents were checked.
pub fn load_for_one_run(
    path: &Path,
    given: &[(String, String)],
    test: Option<&str>,
) -> Result<AnySystem, Problem> {
    let mut system = ProgramSystem::load(path, given, None)?;
    system.warnings().for_each(|line| note(&line));
    system.choose_test(test)?.iter().for_each(|line| note(line));
    system.is_single_run = true;
    Ok(system.into())
}

/// Loads the text of a system file that `holdover mcp` has generated.
pub fn load_inline(text: &str, given: &[(String, String)]) -> Result<AnySystem, Problem> {
    Ok(ProgramSystem::inline(text, given, None, None)?.into())
}

/// Reads the file of `--calls`, and returns its lists as keys of an `mcp` table.
pub fn read_calls(path: &Path) -> Result<serde_json::Map<String, serde_json::Value>, Problem> {
    let text = crate::text_file::read(path)?;
    let describe = |error| error::describe_syntax(path, &text, &error);
    let schema::CallsFile { setup, calls, reads } = toml::from_str(&text).map_err(describe)?;
    if setup.len() + calls.len() + reads.len() == 0 {
        return Err(format!(
            "{}: expected a [[setup]], [[calls]] or [[reads]] table",
            path.display()
        )
        .into());
    }
    Ok(toml::from_str(&text).map_err(describe)?)
}

/// The file for a system of `holdover mcp`. With `descriptions`, even none, it gets stand-ins.
pub fn generated_text(
    system: &serde_json::Value,
    given: &[(String, String)],
    descriptions: Option<&[PathBuf]>,
) -> Result<String, Problem> {
    let Some(descriptions) = descriptions else {
        return Ok(Discovery::default().text_of(system.clone())?);
    };
    let (discovery, boots) = (Discovery::new(descriptions)?, Boots::new(true));
    let (text, loaded) = discovery.complete(system, |text| {
        ProgramSystem::inline(text, given, Some(&boots), Some(&discovery))
    })?;
    if let Err(problem) = loaded {
        note(&format!(
            "warning: stand-ins may be missing, because the system does not run yet: {problem}"
        ));
    }
    Ok(text)
}

/// Sweeps the system that [`generated_text`] describes.
pub fn sweep_generated(
    system: &serde_json::Value,
    given: &[(String, String)],
    descriptions: Option<&[PathBuf]>,
    arguments: crate::sweep::Arguments,
) -> Result<Verdict, Problem> {
    let discovery = Discovery::new(descriptions.unwrap_or_default())?;
    let watcher = descriptions.map(|_| &discovery);
    let load = |boots: &Boots| {
        let (_, loaded) = discovery
            .complete(system, |text| ProgramSystem::inline(text, given, Some(boots), watcher))?;
        loaded.map_err(|problem| [vec![problem], discovery.notes()].concat().join("\n"))
    };
    sweep_system("mcp", &load, arguments)
}

pub fn sweep(path: &Path, arguments: crate::sweep::Arguments) -> Result<Verdict, Problem> {
    sweep_system(
        &path.to_string_lossy(),
        &|boots| ProgramSystem::load(path, &[], Some(boots)),
        arguments,
    )
}

/// `label` names the system until it has been loaded.
fn sweep_system(
    label: &str,
    load: &dyn Fn(&Boots) -> Result<ProgramSystem, String>,
    arguments: crate::sweep::Arguments,
) -> Result<Verdict, Problem> {
    let hang_after = arguments.hang_after()?;
    let (boots, jobs) = (arguments.boots(), arguments.job_count()?);
    let preparation = arguments.prepare(label)?;
    preparation.begin("loading the system and its services");
    let system = load(&boots)?;
    let erase = |system: ProgramSystem| AnySystem::from(system).for_sweep(boots.clone(), jobs);
    preparation.rename(&System::name(&system));
    let arguments = arguments.for_source(&system.source);
    preparation.begin("running the system without faults");
    let baseline =
        Baseline::run(erase(system.clone()), hang_after, &|step| preparation.begin(step))?;
    if let Some(failure) = baseline.failure() {
        system.warnings().for_each(|line| preparation.note(&line));
        drop(preparation);
        note(&failure);
        arguments.run_unshrunk(&baseline.sweep().hang_after(hang_after))?;
        return Ok(Verdict::Found);
    }
    warnings(&baseline, &system).for_each(|warning| preparation.note(&warning));
    let (arguments, warning) = shorten_if_unchecked(arguments, &baseline, &system);
    if let Some(warning) = warning {
        preparation.note(warning);
    }
    if let Some((work, servers)) = system.race() {
        preparation.begin("running two agents at the same time");
        if let Some(sweep) = baseline.failing_race(serde_json::json!(work), servers, hang_after) {
            drop(preparation);
            note(FAILING_RACE);
            arguments.run_unshrunk(&sweep.hang_after(hang_after))?;
            return Ok(Verdict::Found);
        }
    }
    preparation.begin("finding the system's requests and timeouts");
    let mut sweep = sweep_after(&baseline, system, erase)?;
    drop(preparation);
    // Only a run with faults may reach an assertion, so any name can be required.
    for name in arguments.required() {
        if name != "all" && sweep.situations.iter().all(|known| known.name() != name) {
            sweep.situations.push(satisfied(name));
        }
    }
    crate::sweep::run(&arguments, sweep)
}

pub fn sites(path: &Path, arguments: &crate::sites::Arguments) -> Result<Verdict, Problem> {
    let (boots, jobs) = (Boots::new(true), arguments.job_count()?);
    let watch = crate::progress::Watch::telling();
    watch.tell("finding the system's requests and timeouts".into());
    let system = ProgramSystem::load(path, &[], Some(&boots))?;
    let erase = |system: ProgramSystem| AnySystem::from(system).for_sweep(boots.clone(), jobs);
    let baseline =
        Baseline::run(erase(system.clone()), HANG_AFTER, &|step| watch.tell(step.into()))?;
    if let Some(failure) = baseline.failure() {
        watch.finish();
        note(&failure);
        return Ok(Verdict::Found);
    }
    warnings(&baseline, &system).for_each(|warning| watch.note(&warning));
    let sweep = sweep_after(&baseline, system, erase)?;
    watch.finish();
    crate::sites::run(arguments, sweep)
}

/// Runs the experiments and the quick sweep of `design --from`.
pub fn observe_design(path: &Path) -> Result<ObservedDesign, Problem> {
    let boots = Boots::new(true);
    let watch = crate::progress::Watch::telling();
    let progress = |step: &str| watch.tell(format!("running: {step}"));
    let system = ProgramSystem::load(path, &[], Some(&boots))?;
    let erase =
        |system: ProgramSystem| AnySystem::from(system).for_sweep(boots.clone(), parallel::cores());
    let baseline =
        Baseline::run(erase(system.clone()), HANG_AFTER, &|step| watch.tell(step.into()))?;
    let failure = baseline.failure();
    failure.iter().cloned().chain(warnings(&baseline, &system)).for_each(|line| watch.note(&line));
    let takeover = workloads_of(&system, Checklist::Takeover);
    let identity = workloads_of(&system, Checklist::Identity);
    let (mut observed, _) = baseline.sweep().run_experiments(&takeover, &identity, &progress)?;
    if let Some(obstacle) = observed.obstacle() {
        return Err(format!("{}: {obstacle}", path.display()).into());
    }
    if observed.failures().is_empty() {
        watch.tell("finding the system's requests and timeouts".into());
        let sweep = if failure.is_some() {
            baseline.sweep()
        } else {
            sweep_after(&baseline, system, erase)?
        };
        sweep.search_beyond_design(&mut observed, &progress);
    }
    Ok(observed)
}

fn workloads_of(system: &ProgramSystem, checklist: Checklist) -> Vec<serde_json::Value> {
    system.checklist_workloads(checklist).iter().map(|work| serde_json::json!(work)).collect()
}

pub fn accept(path: &Path, arguments: crate::accept::Arguments) -> Result<Verdict, Problem> {
    let (boots, jobs) = (arguments.boots(), arguments.job_count()?);
    let system = ProgramSystem::load(path, &[], Some(&boots))?;
    let erase = |system: ProgramSystem| AnySystem::from(system).for_sweep(boots.clone(), jobs);
    let baseline = Baseline::run(erase(system.clone()), HANG_AFTER, &|_| ())?;
    if let Some(checklist) = arguments.checklist() {
        // A row may explain the failure, and then shows it.
        baseline.failure().iter().for_each(|failure| note(failure));
        warnings(&baseline, &system).for_each(|warning| note(&warning));
        let workloads = workloads_of(&system, checklist);
        return crate::accept::run_checklist(&arguments, checklist, baseline.sweep(), &workloads);
    }
    if let Some(failure) = baseline.failure() {
        note(&failure);
        let situations = System::situations(&system);
        let table = acceptance::of(baseline.sweep().situations(situations), &[]);
        crate::accept::run_table(&arguments.without_seeds(), table)?;
        return Ok(Verdict::Found);
    }
    warnings(&baseline, &system).for_each(|warning| note(&warning));
    crate::accept::run_table(
        &arguments,
        acceptance::of(sweep_after(&baseline, system, erase)?, &baseline.uncompared_rules()),
    )
}
