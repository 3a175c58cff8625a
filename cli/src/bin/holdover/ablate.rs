//! `holdover ablate`: the safeguards that a design depends on.

use std::path::PathBuf;

use holdover_model::ablate::{Ablation, Finding, Options, ablate};
use holdover_model::check::Judgement;
use holdover_model::design::Design;
use holdover_model::trial::Trial;
use holdover_reference::report;
use holdover_reference::trial::Trials;

use crate::given::DesignFlags;
use crate::progress::Watch;
use crate::search::{Search, SearchFlags};
use crate::{Problem, Verdict, interrupt};

/// Remove each safeguard of a design in turn and report what breaks.
///
/// Changes one setting at a time to each of its other values and model-checks the result, by
/// default within the same portfolio of bounds as `holdover check`. A safeguard is load-bearing if
/// removing it breaks an invariant, covered if an invariant breaks only when a second safeguard is
/// also removed, and otherwise not needed. It is not exercised if no step consulted it.
///
/// These results hold only within the bounds, so covered and unneeded safeguards are also tested in
/// simulation. If a run fails, the safeguard is reported as load-bearing.
///
/// Exits with 0 if the design is safe and every search finished, 1 if it is broken or a search ran
/// out of memory or was interrupted, and 2 on invalid input. Press Ctrl-C once for partial results,
/// or twice to exit immediately.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover ablate ours.toml
  holdover ablate push-before-ready --small --pairs")]
pub(crate) struct Arguments {
    #[command(flatten)]
    design: DesignFlags,
    /// Also test every pair of changes, and list the pairs that are unsafe only in combination.
    #[arg(long)]
    pairs: bool,
    /// Number of simulated runs for each change that the model checker finds safe.
    #[arg(long, value_name = "RUNS", default_value_t = 500)]
    simulate: u64,
    /// Skip the simulated runs.
    #[arg(long, conflicts_with = "simulate")]
    no_simulate: bool,
    /// Directory for plans that fail in simulation although the model checker found no violation.
    #[arg(long, value_name = "DIR", default_value = "seeds")]
    save: PathBuf,
    #[command(flatten)]
    search: SearchFlags,
    /// Print one JSON object instead of text.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(arguments: &Arguments) -> Result<Verdict, Problem> {
    let design = arguments.design.demanded()?;
    let search = arguments.search.search()?;
    if arguments.simulate == 0 {
        return Err("--simulate 0: must be at least 1; use --no-simulate to skip simulation".into());
    }
    let stop = interrupt::flag()?;
    search.announce("ablate", &design);
    let Search { scope, threads, memory_mib_max } = search;
    let watch = Watch::counting();
    // Designs are already tested in parallel, so each gets one job.
    let trials = Trials { runs: arguments.simulate, jobs: 1, save: arguments.save.clone() };
    let objection = |design: &Design| trials.objection(design);
    let trial = Trial { runs: trials.runs, objection: &objection };
    let ablation = ablate(
        &design,
        &Options {
            scope,
            pairs: arguments.pairs,
            trial: (!arguments.no_simulate).then_some(trial),
            threads,
            memory_mib_max,
            stop: Some(&stop),
            progress: &|at| watch.count(at.stage, at.done as u64, at.of as u64, at.what),
        },
    );
    watch.finish();
    if arguments.json {
        crate::say(&serde_json::to_string_pretty(&ablation)?);
    } else {
        crate::say(&report::ablate::ablation(&ablation, arguments.pairs));
        if ablation.verdict == Judgement::Violated {
            let design = arguments.design.as_arguments();
            crate::say(&format!("to find a fix, run: holdover repair {design}"));
        }
    }
    Ok(if is_known(&ablation) { Verdict::Holds } else { Verdict::Found })
}

/// Returns `true` if the design is safe and every safeguard was classified.
fn is_known(ablation: &Ablation) -> bool {
    let is_exhausted = |finding: &Finding| !matches!(finding, Finding::NotExhausted);
    ablation.verdict == Judgement::Safe
        && ablation.is_complete
        && ablation.ablated.iter().all(|ablated| is_exhausted(&ablated.finding))
}
