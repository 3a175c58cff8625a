//! The `holdover` command.

mod ablate;
mod audit;
mod bounds;
mod check;
mod checker;
mod design;
mod doctor;
mod given;
mod graph;
mod init;
mod mcp;
mod mcp_launch;
mod repair;
mod rollout;
mod search;
mod simulate;
mod zoo;

use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};
use given::design;
use holdover_allocator as _;
use holdover_cli::output::Loudness;
use holdover_cli::system_file::command as system_file;
use holdover_cli::{EXIT_CODES, Problem, VERSION, Verdict, interrupt, manual, progress, say};

/// Deterministic simulation testing and model checking for leases and idempotency.
///
/// Finds two kinds of bug: a stale worker that still writes, and a receipt that maps to two
/// intents.
///
/// To test unmodified programs in any language under injected faults, start with `init`, then use
/// `run`, `sweep` and `replay`. Use `mcp` to test an MCP server; `check`, `ablate` and `repair` to
/// analyse a design; and `audit` to check production logs.
#[derive(Parser)]
#[command(name = "holdover", version = VERSION, max_term_width = 100)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
struct Arguments {
    #[command(flatten)]
    loudness: Loudness,
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
Examples:
  holdover init                           write a system file to start from
  holdover run holdover.toml              run your own programs once, and show their output
  holdover sweep holdover.toml            test your own programs under faults
  holdover sites holdover.toml            list where a sweep injects faults, and its cost
  holdover mcp -- python3 server.py       test an MCP server under faults
  holdover check highest-seen             find a design's shortest counterexample
  holdover repair ours.toml               find the smallest change that makes a design safe
  holdover rollout old.toml new.toml      find the safe orders for deploying a change
  holdover sweep --design ours.toml       simulate 1,000 runs under faults
  holdover replay seeds/FILE.toml         reproduce a saved failure
  holdover accept --markdown > packet.md  write the release checklist
  holdover audit receipts/                check production logs";

#[derive(Subcommand)]
enum Command {
    Init(init::Arguments),
    Run(simulate::Run),
    Sweep(simulate::Sweep),
    Replay(simulate::Replay),
    Sites(simulate::Sites),
    Mcp(Box<mcp::Arguments>),
    Merge(holdover_cli::merge::Arguments),
    Accept(simulate::Accept),
    Doctor(doctor::Arguments),
    Audit(audit::Arguments),
    Design(design::Arguments),
    // Boxed because the bounds flags make these variants large.
    Check(Box<check::Arguments>),
    Ablate(Box<ablate::Arguments>),
    Repair(Box<repair::Arguments>),
    Rollout(Box<rollout::Arguments>),
    Zoo(zoo::Arguments),
    Situations(holdover_cli::situations::Arguments),
    Completions(manual::Completions),
    Man(manual::Man),
}

/// This binary contains none of the user's code, so every panic is holdover's.
fn own_up_to_panics() {
    let print = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        // The message may quote a program.
        if holdover::report::annotation::are_wanted() {
            holdover_cli::output::error(&info.to_string());
        } else {
            print(info);
        }
        holdover_cli::output::error(
            "holdover: this is a bug in holdover, not in the system under test; please report it",
        );
    }));
}

fn main() -> ExitCode {
    let arguments = holdover_cli::parse::<Arguments>();
    arguments.loudness.apply();
    own_up_to_panics();
    holdover_cli::end(match arguments.command {
        Command::Check(arguments) => check::run(&arguments),
        Command::Ablate(arguments) => ablate::run(&arguments),
        Command::Repair(arguments) => repair::run(&arguments),
        Command::Rollout(arguments) => rollout::run(&arguments),
        Command::Init(arguments) => init::run(&arguments),
        Command::Run(arguments) => arguments.run(),
        Command::Sweep(arguments) => arguments.run(),
        Command::Sites(arguments) => arguments.run(),
        Command::Merge(arguments) => holdover_cli::merge::run(&arguments),
        Command::Replay(arguments) => arguments.run(),
        Command::Accept(arguments) => arguments.run(),
        Command::Mcp(arguments) => mcp::run(*arguments),
        Command::Audit(arguments) => audit::run(&arguments),
        Command::Design(arguments) => design::run(&arguments),
        Command::Doctor(_) => Ok(doctor::run()),
        Command::Zoo(arguments) => zoo::run(&arguments),
        Command::Situations(arguments) => {
            holdover_cli::situations::run(&arguments, &holdover_reference::situation::catalogue())
        }
        Command::Completions(arguments) => arguments.run(Arguments::command()),
        Command::Man(arguments) => arguments.run(Arguments::command()),
    })
}
