//! `run`, `sweep`, `sites`, `replay` and `accept`, for a system file or for the reference system.

use std::path::{Path, PathBuf};

use holdover::accept::{Acceptance, Checklist};
use holdover::plan::{PlanError, SavedPlan};
use holdover::system::AnySystem;
use holdover_cli::plan_owner::find_system_file;
use holdover_cli::{accept, replay, run, sites, sweep};
use holdover_events::text::{one_line, shell_word};
use holdover_reference::Reference;
use holdover_reference::checklist::{CHECKLIST, RACES};

use crate::{Problem, Verdict, init, system_file};

const DEFAULT_DESIGN: &str = "push-before-ready";

/// The system under test.
#[derive(clap::Args)]
struct Subject {
    /// A system file [default: holdover.toml if it exists, or else the built-in design]
    #[arg(value_name = "FILE")]
    file: Option<PathBuf>,
    /// Design of the reference system: a built-in name or a .toml file [default: push-before-ready]
    #[arg(long, value_name = "NAME|FILE", conflicts_with = "file")]
    design: Option<String>,
}

impl Subject {
    /// Tests the reference system. If no design was asked for, the last line says what was tested.
    fn test_design(
        &self,
        test: impl FnOnce(holdover::sweep::Sweep) -> Result<Verdict, Problem>,
    ) -> Result<Verdict, Problem> {
        let verdict = test(reference(self.design.as_deref())?)?;
        if self.design.is_none() {
            holdover_cli::note(&format!(
                "warning: this tested the built-in design `{DEFAULT_DESIGN}`, not your code, because \
                 there is no holdover.toml here. Name a system file, or write one with `holdover init`"
            ));
        }
        Ok(verdict)
    }
}

/// Returns the given system file, or the default one if no design is given either. A pass of the
/// reference system would be mistaken for a pass of the user's.
fn chosen_file<'a>(file: Option<&'a Path>, design: Option<&str>) -> Option<&'a Path> {
    let default = Path::new(init::DEFAULT_FILE);
    file.or_else(|| (design.is_none() && default.is_file()).then_some(default))
}

fn reference(design: Option<&str>) -> Result<holdover::sweep::Sweep, Problem> {
    Ok(holdover_reference::sweep(crate::design("--design", design.unwrap_or(DEFAULT_DESIGN))?))
}

/// Run a system once, and show each host's output with its simulated time.
///
/// Without --fault, no fault is injected. Exits with 0 if every rule was checked and holds, with 1 if
/// one is broken or not checked or a fault did not take effect, and with 2 on invalid input.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover run                                                       run without faults
  holdover run --fault 'freeze worker-1 for 31s before UPDATE jobs'  inject a fault
  holdover run --fault 'kill db at 3s' --save seeds                  save the run as a plan")]
pub(crate) struct Run {
    /// A system file.
    #[arg(value_name = "FILE", default_value = init::DEFAULT_FILE)]
    file: PathBuf,
    #[command(flatten)]
    arguments: run::Arguments,
    /// The test to run, if a client has `each` [default: the first]
    #[arg(long, value_name = "NAME", allow_hyphen_values = true)]
    test: Option<String>,
    /// The value of a variable that the system file only names [default: from the environment].
    /// Repeatable.
    #[arg(long, value_name = "NAME=VALUE", value_parser = crate::mcp::assignment)]
    env: Vec<(String, String)>,
}

impl Run {
    pub(crate) fn run(&self) -> Result<Verdict, Problem> {
        let system =
            system_file::load_for_one_run(existing(&self.file)?, &self.env, self.test.as_deref())?;
        run::run(&self.arguments, system)
    }
}

fn existing(file: &Path) -> Result<&Path, Problem> {
    if file == Path::new(init::DEFAULT_FILE) && !file.exists() {
        return Err("holdover.toml was not found; name a system file, or write one with \
                    `holdover init`"
            .into());
    }
    Ok(file)
}

/// List the requests and events at which a sweep injects faults, with their depth and estimated cost.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover sites holdover.toml    list every site
  holdover sites --depth effects  list those next to the effects that rules watch
  holdover sites --focus orders   list those whose label or host contains the text")]
pub(crate) struct Sites {
    /// A system file.
    #[arg(value_name = "FILE", default_value = init::DEFAULT_FILE)]
    file: PathBuf,
    #[command(flatten)]
    arguments: sites::Arguments,
}

impl Sites {
    pub(crate) fn run(&self) -> Result<Verdict, Problem> {
        system_file::sites(existing(&self.file)?, &self.arguments)
    }
}

/// Run a system many times under injected faults, checking every rule on every event.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover sweep holdover.toml --depth quick       try the likeliest faults on your programs
  holdover sweep holdover.toml --duration 10m      search for ten minutes
  holdover sweep --design push-before-ready        test the built-in, safe design
  holdover sweep --design highest-seen             test a broken design
  holdover sweep --design ours.toml --require all  fail unless every situation is reached")]
pub(crate) struct Sweep {
    #[command(flatten)]
    subject: Subject,
    #[command(flatten)]
    arguments: sweep::Arguments,
}

impl Sweep {
    pub(crate) fn run(self) -> Result<Verdict, Problem> {
        match chosen_file(self.subject.file.as_deref(), self.subject.design.as_deref()) {
            Some(file) => system_file::sweep(file, self.arguments),
            None => self.subject.test_design(|sweep| sweep::run(&self.arguments, sweep)),
        }
    }
}

/// Replay a saved plan or a seed, and compare its digest and verdict with the saved ones.
///
/// If a saved failure holds, nearby runs are tried, and the plan is reported as "still fails", "fixed"
/// or "stale". A handwritten plan has no saved result, and is expected to hold.
///
/// For one plan or seed, exits with 0 if the run passes, and 1 if it fails or the plan is stale. With
/// --all, exits with 0 if every plan reproduces its saved verdict, even if a code change has altered
/// its run, and 1 otherwise. Exits with 2 on invalid input.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover replay seeds/FILE.toml        reproduce a saved failure
  holdover replay 13 --design ours.toml  run one seed
  holdover replay --all                  replay every saved plan
  holdover replay seeds/FILE.toml --at fault --exec worker-1 -- bash
                                         open a shell on a host, at the first fault")]
pub(crate) struct Replay {
    #[command(flatten)]
    arguments: replay::Arguments,
    /// Design to run a seed with: a built-in name or a .toml file. A saved plan contains its own
    /// design.
    #[arg(long, value_name = "NAME|FILE")]
    design: Option<String>,
    /// System file to run a seed with, or to use in place of the one that a saved plan names.
    #[arg(long, value_name = "FILE", conflicts_with = "design")]
    system: Option<PathBuf>,
    /// The value of a variable that the plan or system file only names [default: from the
    /// environment]. Repeatable.
    #[arg(long, value_name = "NAME=VALUE", value_parser = crate::mcp::assignment)]
    env: Vec<(String, String)>,
}

impl Replay {
    pub(crate) fn run(&self) -> Result<Verdict, Problem> {
        if self.design.is_some() && !self.arguments.is_seed() {
            return Err(
                "--design applies only to a seed; a saved plan contains its own design".into()
            );
        }
        let sweep = || match chosen_file(self.system.as_deref(), self.design.as_deref()) {
            Some(file) => Ok(holdover::sweep::Sweep::try_new(system_file::load(file, &self.env)?)?),
            None => reference(self.design.as_deref()),
        };
        replay::run(&self.arguments, &sweep, &|plan_path, saved| self.system_of(plan_path, saved))
    }

    fn system_of(&self, plan_path: &str, saved: &SavedPlan) -> Result<AnySystem, PlanError> {
        let failed = |problem: String| PlanError::File {
            file: plan_path.into(),
            error: std::io::Error::other(problem),
        };
        if let (None, Some(text)) = (&self.system, saved.plan.work["system"].as_str()) {
            return system_file::load_inline(text, &self.env)
                .map_err(|problem| failed(problem.to_string()));
        }
        let is_default = saved.is_handwritten() && saved.plan.work.get("design").is_none();
        let recorded = saved.plan.work["system_file"].as_str();
        let file = match (&self.system, recorded.or(is_default.then_some(init::DEFAULT_FILE))) {
            (Some(file), _) => file.clone(),
            (None, None) if saved.plan.work.get("design").is_none() => {
                return Err(failed(replay_in_cargo(plan_path, saved)));
            }
            (None, None) => return Reference::of(saved),
            (None, Some(recorded)) => {
                find_system_file(Path::new(plan_path), recorded).ok_or_else(|| {
                    failed(format!("its system file {recorded} was not found; pass --system FILE"))
                })?
            }
        };
        let system =
            system_file::load(&file, &self.env).map_err(|problem| failed(problem.to_string()))?;
        if self.system.is_none() {
            system.is_of(plan_path, saved)?;
        }
        Ok(system)
    }
}

/// Says how to replay the plan of a system that is compiled into a test.
fn replay_in_cargo(plan_path: &str, saved: &SavedPlan) -> String {
    // Cargo runs a test in its package's directory.
    let plan = std::path::absolute(plan_path).unwrap_or_else(|_| plan_path.into());
    // `--all` names only the directory.
    let plan = if plan.is_dir() { plan.join("PLAN.toml") } else { plan };
    let (test, command) = match saved.test_command() {
        Some(command) => ("its test", command),
        None => ("the TEST that sweeps it", "cargo test TEST"),
    };
    one_line(&format!(
        "the system `{}` is defined in Rust, so replay the plan with {test}: HOLDOVER_REPLAY={} {command}",
        saved.system,
        shell_word(&plan.to_string_lossy())
    ))
}

/// Run the acceptance checklist and report the result and evidence for each row.
///
/// Exits with 0 if every row passes and no other failure was found, 1 otherwise, and 2 on invalid
/// input.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover accept holdover.toml           check your own programs
  holdover accept --checklist takeover    test whether a replaced worker can still write
  holdover accept --design ours.toml      print the checklist
  holdover accept --markdown > packet.md  write a review packet with the evidence")]
pub(crate) struct Accept {
    #[command(flatten)]
    arguments: accept::Arguments,
    #[command(flatten)]
    subject: Subject,
}

impl Accept {
    pub(crate) fn run(self) -> Result<Verdict, Problem> {
        match chosen_file(self.subject.file.as_deref(), self.subject.design.as_deref()) {
            Some(file) => system_file::accept(file, self.arguments),
            None => self.subject.test_design(|sweep| {
                // A design has these rows already.
                let mut table = Acceptance::new(sweep);
                if let Some(checklist) = self.arguments.checklist() {
                    let section = if checklist == Checklist::Takeover { CHECKLIST } else { RACES };
                    table.rows.retain(|row| row.section == section);
                }
                accept::run_table(&self.arguments, table)
            }),
        }
    }
}
