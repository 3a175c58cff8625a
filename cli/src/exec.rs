//! `replay --exec`: a command on one host, at a moment of a run.

use std::convert::Infallible;
use std::ffi::OsString;
use std::fmt::Write as _;

use holdover::plan::{Plan, SavedPlan};
use holdover::system::AnySystem;
use holdover_harness::run::visit::{At, Scene, Stance, Visit, VisitError};

use crate::{Problem, duration, note, output};

/// The flags that describe a report, which a command replaces.
const REPORT_FLAGS: [&str; 9] =
    ["all", "update", "json", "html", "perfetto", "trace", "receipts", "junit", "jsonl"];

/// The `--exec` and `--at` flags, and the command.
#[derive(clap::Args)]
pub(crate) struct Exec {
    /// Stop the run and run COMMAND on this host, with its files, environment and network. Workers
    /// and clients stay paused, and servers answer. Exits with the command's exit code.
    #[arg(long = "exec", value_name = "HOST", conflicts_with_all = REPORT_FLAGS)]
    host: Option<String>,
    /// When --exec stops the run: `fault` (the first that is injected), `fault:N`, a time such as
    /// 30.2s, or `end` [default: end]
    #[arg(long, value_name = "WHEN", value_parser = parse_moment, conflicts_with_all = REPORT_FLAGS)]
    at: Option<At>,
    /// The command for --exec, such as `bash`.
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

fn parse_moment(text: &str) -> Result<At, String> {
    match (text, text.strip_prefix("fault:")) {
        ("end", _) => Ok(At::End),
        ("fault", _) => Ok(At::Fault(1)),
        (_, Some(number)) => match number.parse() {
            Ok(nth @ 1..) => Ok(At::Fault(nth)),
            _ => Err("expected a number from 1 after `fault:`".into()),
        },
        _ => duration::parse(text)
            .map(At::Time)
            .map_err(|_| "expected fault, fault:N, end or a time such as 30.2s".into()),
    }
}

impl Exec {
    /// Returns the host, if a command was requested.
    pub(crate) fn host(&self) -> Result<Option<&str>, Problem> {
        match (&self.host, self.command.is_empty()) {
            (Some(host), false) => Ok(Some(host)),
            (Some(host), true) => {
                Err(format!("--exec needs a command, as in `--exec {host} -- bash`").into())
            }
            (None, true) if self.at.is_none() => Ok(None),
            (None, _) => Err("--at and a command need a host: add --exec HOST".into()),
        }
    }

    /// Runs the command, and exits with its exit code.
    pub(crate) fn run(
        &self,
        host: &str,
        system: &AnySystem,
        plan: &Plan,
        saved: Option<&SavedPlan>,
    ) -> Result<Infallible, Problem> {
        let at = self.at.unwrap_or(At::End);
        let visit = Visit::prepare(system, plan, at, host, &self.command).map_err(with_flag)?;
        let difference = saved.and_then(|saved| visit.difference_from(saved.clone()));
        let status = visit.run(|scene| {
            // The command's output would mislead without these, so `--quiet` keeps them.
            difference.inspect(|text| output::error(&format!("warning: {text}")));
            if !scene.is_deterministic {
                output::error("warning: the system is nondeterministic: two replays differ");
            }
            note(&describe(host, scene));
        });
        std::process::exit(status.map_err(with_flag)?)
    }
}

fn with_flag(error: VisitError) -> Problem {
    match error {
        VisitError::Moment(problem) => format!("--at: {problem}").into(),
        VisitError::Host(problem) => format!("--exec: {problem}").into(),
        error => error.into(),
    }
}

fn describe(host: &str, scene: &Scene) -> String {
    let mut line = format!("on {host} at {:.3}s", scene.now.as_secs_f64());
    for (stance, label) in
        [(Stance::Paused, "paused"), (Stance::Answering, "answering"), (Stance::Down, "down")]
    {
        let hosts = scene.stances.iter().filter(|(_, own)| *own == stance);
        let hosts: Vec<_> = hosts.map(|(name, _)| name.as_str()).collect();
        if !hosts.is_empty() {
            let _ = write!(line, "; {label}: {}", hosts.join(", "));
        }
    }
    line
}
