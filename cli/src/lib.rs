//! A command-line interface for any system under test.
//!
//! [`main`] gives your binary the subcommands `run`, `sweep`, `merge`, `replay`, `review`, `accept`,
//! `sites`, `situations`, `completions` and `man`:
//!
//! ```no_run
//! # fn shop() -> holdover::system::SystemBuilder { holdover::system("shop", |_| ()) }
//! fn main() -> std::process::ExitCode {
//!     holdover_cli::main(shop())
//! }
//! ```
//!
//! The exit code is 0 if every rule held, 1 if a failure was found or the check was incomplete, and
//! 2 on invalid input, or if an output cannot be written.
//!
//! [`system_file::sweep`] loads a `holdover.toml` for `cargo test`.
//!
//! This package also contains the `holdover` binary, which runs these subcommands on the reference
//! system and adds others that check designs and audit logs.

pub mod accept;
pub mod cases;
#[doc(hidden)]
pub mod conversion;
#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
mod cost;
mod default_limit;
mod draft;
pub mod duration;
mod exec;
pub mod interrupt;
pub mod jobs;
pub mod manual;
#[doc(hidden)]
pub mod mcp_config;
pub mod merge;
pub mod near;
pub mod output;
mod overtime;
pub mod picture;
#[doc(hidden)]
pub mod plan_owner;
pub mod progress;
#[doc(hidden)]
pub mod recording;
pub mod replay;
mod reports;
mod resources;
pub mod review;
pub mod run;
pub mod sites;
pub mod situations;
mod store;
pub mod sweep;
#[cfg_attr(
    not(all(
        target_os = "linux",
        target_env = "gnu",
        any(target_arch = "x86_64", target_arch = "aarch64")
    )),
    path = "system_file/unsupported.rs"
)]
pub mod system_file;
mod system_of;
#[doc(hidden)]
pub mod text_file;

use std::process::ExitCode;

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser, Subcommand};
use holdover::plan::SavedPlan;
use holdover::sweep::Sweep;
use holdover::system::AnySystem;
use holdover_engine::evidence::conceal_urls;
pub use output::{note, page, say};

/// The result of a command, which determines its exit code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Every check passed (exit code 0).
    Holds,
    /// A failure was found, or the check was incomplete (exit code 1).
    Found,
}

/// An error that stops a command. It is printed as one line, with exit code 2.
pub type Problem = Box<dyn std::error::Error>;

/// The crate version, followed by the source commit if it is known.
pub const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), env!("HOLDOVER_COMMIT"));

/// Deterministic simulation testing: run this system under injected faults and replay failures.
#[derive(Parser)]
#[command(version = VERSION, max_term_width = 100, after_help = EXIT_CODES)]
struct Arguments {
    #[command(flatten)]
    loudness: output::Loudness,
    #[command(subcommand)]
    command: Command,
}

/// The description of the exit codes at the end of the top-level help.
pub const EXIT_CODES: &str = "Exit codes: 0 passed, 1 failed or incomplete, 2 invalid input.";

#[derive(Subcommand)]
enum Command {
    Run(run::Arguments),
    Sweep(sweep::Arguments),
    Sites(sites::Arguments),
    Merge(merge::Arguments),
    Replay(replay::Arguments),
    Review(review::Arguments),
    Accept(accept::Arguments),
    Situations(situations::Arguments),
    Completions(manual::Completions),
    Man(manual::Man),
}

/// Parses the process arguments, runs the subcommand on `system` and returns the exit code.
pub fn main(system: impl Into<AnySystem>) -> ExitCode {
    let arguments = parse::<Arguments>();
    arguments.loudness.apply();
    let system = system.into();
    let sweep = || Sweep::try_new(system.clone()).map_err(Problem::from);
    end(match &arguments.command {
        Command::Run(arguments) => run::run(arguments, system.clone()),
        Command::Sweep(arguments) => arguments
            .prepare(&system.name())
            .and_then(|preparation| {
                preparation.begin("observing runs without faults");
                sweep()
            })
            .and_then(|sweep| sweep::run(arguments, sweep)),
        Command::Sites(arguments) => sweep().and_then(|sweep| sites::run(arguments, sweep)),
        Command::Merge(arguments) => merge::run(arguments),
        Command::Review(arguments) => review::run(arguments),
        Command::Replay(arguments) => {
            let of_plan = |file: &str, saved: &SavedPlan| {
                system.is_of(file, saved)?;
                Ok(system.clone())
            };
            replay::run(arguments, &sweep, &of_plan)
        }
        Command::Accept(arguments) => sweep().and_then(|sweep| accept::run(arguments, sweep)),
        Command::Situations(arguments) => situations::run(arguments, &system.situations()),
        Command::Completions(arguments) => arguments.run(Arguments::command()),
        Command::Man(arguments) => arguments.run(Arguments::command()),
    })
}

/// Parses the process arguments. Exits after printing help, the version or a one-line usage error.
pub fn parse<A: Parser>() -> A {
    A::try_parse().unwrap_or_else(|error| refuse(&error))
}

fn refuse(error: &clap::Error) -> ! {
    if !error.use_stderr() || error.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand {
        let _ = error.print().inspect_err(output::record_print_error);
        std::process::exit(error.exit_code().max(exit_code(Ok(Verdict::Holds)).into()));
    }
    let text = error.to_string();
    let problem = text.split("\nUsage:").next().unwrap_or_default();
    let problem = problem.split("\nFor more information").next().unwrap_or_default();
    print_problem(problem.trim_start_matches("error: "));
    std::process::exit(2)
}

/// Converts a command's result to an exit code, printing any error to standard error.
pub fn end(result: Result<Verdict, Problem>) -> ExitCode {
    exit_code(result).into()
}

fn exit_code(result: Result<Verdict, Problem>) -> u8 {
    let is_found = matches!(result, Ok(Verdict::Found));
    match output::all_written([result.map(drop), output::check_printed()]) {
        Ok(()) => is_found.into(),
        Err(problem) => {
            print_problem(&problem.to_string());
            2
        }
    }
}

/// Any error may quote a URL that the user has pasted.
fn print_problem(problem: &str) {
    output::error(&format!("holdover: {}", conceal_urls(&one_line(problem))));
}

fn one_line(text: &str) -> String {
    text.lines().map(str::trim).filter(|line| !line.is_empty()).collect::<Vec<_>>().join("; ")
}
