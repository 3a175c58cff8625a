//! `holdover ablate`: the safeguards that a design depends on.

use std::path::PathBuf;

use holdover_model::ablate::{Ablation, Finding, Focus, Options, ablate_with};
use holdover_model::check::Judgement;
use holdover_model::design::Design;
use holdover_model::design::setting::SettingId;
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
/// Small bounds are searched first, and each result is printed to standard error when it is known.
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
  holdover ablate ours.toml --setting fence.check
  holdover ablate push-before-ready --small --pairs")]
pub(crate) struct Arguments {
    #[command(flatten)]
    design: DesignFlags,
    /// Remove only this safeguard, such as fence.check. Repeatable.
    #[arg(long, value_name = "SETTING")]
    setting: Vec<String>,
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
    let mut focus = Focus::default();
    focus.settings =
        arguments.setting.iter().map(|name| safeguard(name)).collect::<Result<_, _>>()?;
    let stop = interrupt::flag()?;
    search.announce("ablate", &design);
    let Search { scope, threads, memory_mib_max } = search;
    let watch = Watch::counting();
    // Designs are already tested in parallel, so each gets one job.
    let trials = Trials {
        runs: arguments.simulate,
        jobs: 1,
        save: holdover_harness::plan::directory::choose(Some(&arguments.save)),
    };
    let objection = |design: &Design| trials.objection(design);
    let trial = Trial { runs: trials.runs, objection: &objection };
    let on_finding =
        |change, finding: &Finding| watch.note(&report::ablate::finding(change, finding));
    focus.on_finding = Some(&on_finding);
    let ablation = ablate_with(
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
        &focus,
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

/// Parses the value of `--setting`.
fn safeguard(name: &str) -> Result<SettingId, Problem> {
    let setting = SettingId::named(name).map_err(|error| format!("--setting: {error}"))?;
    if SettingId::safeguards().any(|safeguard| safeguard == setting) {
        return Ok(setting);
    }
    Err(format!("--setting {setting}: expected a safeguard, not a claim or the workload").into())
}

/// Returns `true` if the design is safe and every safeguard was classified.
fn is_known(ablation: &Ablation) -> bool {
    let is_exhausted = |finding: &Finding| !matches!(finding, Finding::NotExhausted);
    ablation.verdict == Judgement::Safe
        && ablation.is_complete
        && ablation.ablated.iter().all(|ablated| is_exhausted(&ablated.finding))
}
