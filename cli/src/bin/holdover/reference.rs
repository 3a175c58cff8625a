//! `sweep`, `replay` and `accept` for the reference system: the generic commands plus `--design`.

use holdover_cli::{accept, replay, sweep};
use holdover_reference::Reference;

use crate::{Problem, Verdict};

/// Run the reference system under injected faults, checking every invariant on every event.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover sweep --seeds 2000                      test the default, safe design
  holdover sweep --design highest-seen             test a broken design
  holdover sweep --design ours.toml --require all  fail unless every situation is reached")]
pub(crate) struct Sweep {
    #[command(flatten)]
    arguments: sweep::Arguments,
    /// A built-in design name or a .toml file.
    #[arg(long, value_name = "NAME|FILE", default_value = "push-before-ready")]
    design: String,
}

impl Sweep {
    pub(crate) fn run(&self) -> Result<Verdict, Problem> {
        sweep::run(
            &self.arguments,
            holdover_reference::sweep(crate::design("--design", &self.design)?),
        )
    }
}

/// Replay a saved plan or a seed, and compare its digest and verdict with the saved ones.
///
/// For one plan or seed, exits with 0 if the run passes and 1 if it fails. With --all, exits with 0
/// if every plan reproduces its saved verdict, even if a code change has made its digest stale, and
/// 1 otherwise. Exits with 2 on invalid input.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover replay seeds/FILE.toml        reproduce a saved failure
  holdover replay 13 --design ours.toml  run one seed
  holdover replay --all                  replay every saved plan")]
pub(crate) struct Replay {
    #[command(flatten)]
    arguments: replay::Arguments,
    /// Design to run a seed with: a built-in name or a .toml file. A saved plan contains its own
    /// design.
    #[arg(long, value_name = "NAME|FILE")]
    design: Option<String>,
}

impl Replay {
    pub(crate) fn run(&self) -> Result<Verdict, Problem> {
        if self.design.is_some() && !self.arguments.is_seed() {
            return Err(
                "--design applies only to a seed; a saved plan contains its own design".into()
            );
        }
        let design = self.design.as_deref().unwrap_or("push-before-ready");
        let sweep = || Ok(holdover_reference::sweep(crate::design("--design", design)?));
        replay::run(&self.arguments, &sweep, &|_, saved| Reference::of(saved))
    }
}

/// Run the acceptance checklist and report the result and evidence for each row.
///
/// Exits with 0 if every row passes and no other failure was found, 1 otherwise, and 2 on invalid
/// input.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover accept --design ours.toml      print the checklist
  holdover accept --markdown > packet.md  write a review packet with the evidence")]
pub(crate) struct Accept {
    #[command(flatten)]
    arguments: accept::Arguments,
    /// A built-in design name or a .toml file.
    #[arg(long, value_name = "NAME|FILE", default_value = "push-before-ready")]
    design: String,
}

impl Accept {
    pub(crate) fn run(&self) -> Result<Verdict, Problem> {
        accept::run(
            &self.arguments,
            holdover_reference::sweep(crate::design("--design", &self.design)?),
        )
    }
}
