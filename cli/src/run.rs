//! `run`: one run of a system, with every host's output as it is printed.

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, Sender};
use std::time::{Duration, Instant};
use std::{fs, panic, thread};

use holdover::random::Seed;
use holdover::system::AnySystem;
use holdover::world::World;
use holdover_events::text::{one_line, printable};
use holdover_harness::plan::{Expected, SavedPlan, directory};
use holdover_harness::report::actions::JobReport;
use holdover_harness::report::case::{Came, Case};
use holdover_harness::report::{annotation, once, stream};
use holdover_harness::review::AnswerFile;
use holdover_harness::sweep::Once;

use crate::progress::Watch;
use crate::{Problem, Verdict, cases, interrupt, note, output, reports, say};

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Progress is shown once the run has printed nothing for this long.
const SILENCE: Duration = Duration::from_millis(500);

/// Run the system once, and show each host's output with its simulated time.
///
/// Without --fault, no fault is injected. Exits with 0 if every rule was checked and holds, with 1 if
/// one is broken or not checked, an outcome needs review or a fault did not take effect, and with 2 on invalid input.
#[derive(clap::Args, Clone)]
#[command(after_help = "\
Examples (after the program name):
  run                                                run without faults
  run --fault 'freeze worker for 2s at event paid'   inject a fault
  run --fault 'kill db at 1s' --save seeds           save the run as a plan")]
pub struct Arguments {
    /// Inject a fault, in the words of a report's `fault:` line. Repeatable.
    ///
    /// A fault, such as `freeze HOST for 31s`, `kill HOST, restart after 1s`, `partition A | B for 10s`
    /// or `lose a response SERVER -> CLIENT`, is followed by its moment: `before REQUEST`, `after
    /// REQUEST`, `at 3s`, `at event NAME` or `at point NAME of HOST`. Add `(occurrence 2)` or `(FROM ->
    /// TO)` to choose among requests. Without a duration or restart, a fault lasts until everything heals.
    #[arg(long, value_name = "FAULT")]
    fault: Vec<String>,
    /// Seed of the workload and of all randomness. It adds no faults [default: 0, with the simplest
    /// workload]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(..=i64::MAX as u64))]
    seed: Option<u64>,
    /// Save the run as a plan for `replay`: in this directory, or in this file if it ends in .toml. A
    /// different existing file is never replaced.
    #[arg(long, value_name = "DIR|FILE")]
    save: Option<PathBuf>,
}

/// The output of the run's thread. It does not print, because a slow reader would make the run look hung.
enum Message {
    Phase(&'static str),
    Header(String),
    Line(String),
    /// The run has failed, and is being repeated.
    Unconfirmed(Box<SavedPlan>),
    Report(String),
    Job(JobReport),
}

/// Runs `run`.
///
/// # Errors
///
/// Returns an error if a fault is invalid for the system, or the plan cannot be saved.
pub fn run(arguments: &Arguments, system: AnySystem) -> Result<Verdict, Problem> {
    let mut arguments = arguments.clone();
    if let Some(target) = &mut arguments.save {
        // This also keeps the directory of a named file out of the programs' listings.
        let chosen = directory::choose(Some(directory_of(target)));
        if !is_file(target) {
            *target = chosen;
        }
        reports::check_directory(directory_of(target))?;
    }
    let (stop, name) = (interrupt::flag()?, system.name());
    let (sender, messages) = mpsc::channel();
    let (observed, target) = (system.clone(), arguments.save.clone());
    let runner = thread::Builder::new().name("run".into()).spawn(move || {
        execute(&arguments, &system, &sender).map_err(|problem| problem.to_string())
    })?;
    let started_at = Instant::now();
    let mut printed_at = started_at;
    let mut phase = "preparing the data, and finding the sites of any faults";
    let mut watch = None;
    let mut unconfirmed = None::<Box<SavedPlan>>;
    loop {
        if stop.load(Ordering::Relaxed) {
            drop(watch);
            if let Some(failure) = unconfirmed {
                return report_unconfirmed(&failure, target.as_deref());
            }
            say(&format!("STOPPED {}: the run was interrupted", one_line(&name)));
            return Ok(Verdict::Found);
        }
        // A run that hung keeps its sender, so only the thread shows the end.
        let has_ended = runner.is_finished();
        let message = messages.try_recv();
        if message.is_ok() {
            watch = None;
            printed_at = Instant::now();
        } else if printed_at.elapsed() >= SILENCE {
            let work = Once::chore(&observed).unwrap_or(phase);
            let status = format!("{work} ({} s in all)", started_at.elapsed().as_secs());
            watch.get_or_insert_with(Watch::telling).tell(status);
        }
        match message {
            Ok(Message::Phase(next)) => phase = next,
            Ok(Message::Header(header)) => note(header.trim_end()),
            Ok(Message::Line(line)) => {
                if output::try_print(&line).is_err() {
                    return Ok(Verdict::Found);
                }
            }
            Ok(Message::Unconfirmed(failure)) => unconfirmed = Some(failure),
            Ok(Message::Report(report)) => {
                unconfirmed = None;
                say(&format!("\n{}", report.trim_end()));
            }
            Ok(Message::Job(report)) => cases::publish(&report),
            Err(_) if has_ended => break,
            Err(_) => thread::sleep(POLL_INTERVAL),
        }
    }
    Ok(runner.join().unwrap_or_else(|panic| panic::resume_unwind(panic))?)
}

/// Reports the failure of a run that was interrupted before its report was ready.
fn report_unconfirmed(failure: &SavedPlan, target: Option<&Path>) -> Result<Verdict, Problem> {
    let Expected { finding, explanation, .. } = &failure.expected;
    say(&printable(&format!("\nFAILED {finding}: {explanation}")));
    if let Some(target) = target {
        say(&reports::replay_instructions(&save(failure, target)?));
    }
    say(&one_line(&format!(
        "FAILS {}: {finding} is broken; unconfirmed, because the run was interrupted",
        failure.system
    )));
    Ok(Verdict::Found)
}

/// Sending fails only once the command is ending, so its errors are ignored.
fn execute(
    Arguments { fault, seed, save: target }: &Arguments,
    system: &AnySystem,
    sender: &Sender<Message>,
) -> Result<Verdict, Problem> {
    let (plan, notes) = Once::plan(system, seed.map(Seed), fault)?;
    let _ = sender.send(Message::Header(once::header(system, &plan, &notes)));
    let _ = sender.send(Message::Phase("running the hosts, and checking their work"));
    let (watched, lines, page) = (plan.clone(), sender.clone(), crate::page());
    let watch = move |world: &mut World| {
        stream::attach(world, &watched, page, move |line| drop(lines.send(Message::Line(line))));
    };
    let on_failure = |failure| drop(sender.send(Message::Unconfirmed(Box::new(failure))));
    let mut result = Once::run(system, &plan, target.is_some(), watch, on_failure)?;
    let plan_directory = directory::choose(target.as_deref().filter(|target| !is_file(target)));
    result.review_outcomes(&AnswerFile::of(&plan_directory, &system.name()))?;
    let _ = sender.send(Message::Phase("writing the report"));
    let file = target.as_ref().filter(|_| result.tests_its_faults());
    let file = file.map(|target| save(&result.shown.saved, target)).transpose();
    let again = match &file {
        Ok(Some(file)) => reports::replay_instructions(file),
        Ok(None) if target.is_some() => "not saved, because a fault did not take effect".into(),
        Ok(None) if result.shown.run.finding.is_some() => {
            "to keep this run, add --save seeds".into()
        }
        _ => String::new(),
    };
    let _ = sender.send(Message::Report(once::verdict(system, &result, &again, page)));
    if let Some(finding) = result.shown.run.finding.as_ref().filter(|_| annotation::are_wanted()) {
        let file = file.as_ref().ok().cloned().flatten();
        let ending = Came::Failed { why: finding.explanation(), text: String::new(), file };
        let case = Case::new(&format!("{}.rules", system.name()), finding.class(), "", ending);
        let _ = sender.send(Message::Job(JobReport::of_run(system, &result.shown, &case)));
    }
    file?;
    Ok(if result.holds() { Verdict::Holds } else { Verdict::Found })
}

fn is_file(target: &Path) -> bool {
    target.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml"))
}

fn directory_of(target: &Path) -> &Path {
    target.parent().filter(|_| is_file(target)).unwrap_or(target)
}

fn save(saved: &SavedPlan, target: &Path) -> Result<PathBuf, Problem> {
    if !is_file(target) {
        return reports::saved_or_printed(saved, saved.save(target));
    }
    let failed =
        |problem: &dyn std::fmt::Display| format!("--save {}: {problem}", target.display());
    if target.exists() && fs::read(target).ok() != Some(saved.to_toml().into_bytes()) {
        return Err(failed(&"a different file exists; delete it or choose another name").into());
    }
    fs::create_dir_all(directory_of(target)).map_err(|error| failed(&error))?;
    reports::saved_or_printed(saved, saved.save_again(target).map(|()| target.to_owned()))
}
