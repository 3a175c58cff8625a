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

/// Finds stale writes and repeated effects by running your programs under simulated faults.
#[derive(Parser)]
#[command(name = "holdover", version = VERSION, max_term_width = 100)]
#[command(help_template = OVERVIEW, after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
struct Arguments {
    #[command(flatten)]
    loudness: Loudness,
    #[command(subcommand)]
    command: Command,
}

/// clap cannot group subcommands, and hiding the rare ones would drop their completions and manual pages.
const OVERVIEW: &str = "\
{about}

{usage-heading} {usage}

Commands:
  init         Write holdover.toml, the system file that lists your programs
  run          Run them once, and show their output
  sweep        Run them many times under faults, and report what breaks
  replay       Repeat a saved failure exactly
  review       Decide whether the other endings that a sweep has seen are right

More tests:
  mcp          Test an MCP server whose tools agents retry
  accept       Run a release checklist for takeovers or operation ids
  audit        Check production logs

Model checking:
  design       Write a design, which describes your leases and retries
  check        Search a design for a counterexample
  repair       Find the smallest changes that make a design safe
  ablate       Show what breaks without each safeguard of a design
  rollout      Check the change from one design to another
  zoo          Check every built-in design

Utilities:
  doctor       Check whether this machine can run programs
  sites        List where a sweep injects faults, and what it costs
  merge        Combine the results of a sweep on several machines
  situations   List the coverage goals that a sweep can require
  completions  Print a shell completion script
  man          Write a manual page for each command
  help         Print the options of a command

Options:
{options}{after-help}";

const EXAMPLES: &str = "\
Examples:
  holdover init --from .                  start from the project in this directory
  holdover run                            check that it works without faults
  holdover sweep --depth quick            try the likeliest faults
  holdover replay seeds/FILE.toml         repeat a failure, or check its fix";

#[derive(Subcommand)]
enum Command {
    Init(init::Arguments),
    Run(simulate::Run),
    Sweep(simulate::Sweep),
    Replay(simulate::Replay),
    Review(holdover_cli::review::Arguments),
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
        if holdover_harness::report::annotation::are_wanted() {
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
        Command::Review(arguments) => holdover_cli::review::run(&arguments),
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
