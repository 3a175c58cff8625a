//! `holdover check`: bounded model checking of a design.

use std::path::PathBuf;

use holdover::trace::Trace;
use holdover_cli::cases::CaseFiles;
use holdover_cli::note;
use holdover_cli::picture::{self, Pictures};
use holdover_events::text::one_line;
use holdover_model::check::bounds::{deep_portfolio, portfolio};
use holdover_model::check::{
    Bounds, Failure, Graph, Judgement, Options, Progress, RuleOptions, check_rules,
};
use holdover_model::design::Design;
use holdover_reference::directed;
use holdover_reference::report::answer::CheckAnswer;
use holdover_reference::report::{self, InWorld};

use crate::bounds::BoundFlags;
use crate::checker::CheckerFlags;
use crate::given::DesignFlags;
use crate::graph;
use crate::progress::Watch;
use crate::{Problem, Verdict, interrupt};

/// The limit on each search of the default portfolio once a rule is broken. The exit code is known
/// by then, and a broken design can have far more states than a safe one.
const STATES_MAX_ONCE_BROKEN: u64 = 300_000;

/// Model-check a design: show that it is safe within bounds, or print the shortest counterexample.
///
/// Explores every interleaving. Unless you set custom bounds, it checks a built-in portfolio of
/// bounds. Prints the verdict, the bounds, a counterexample for the most harmful broken rule and
/// the main assumptions; --verbose prints the rest. Timelines, --graph and --replay-in-world show
/// the first violation found; select another with --rule.
///
/// Exits with 0 if every bound was exhausted without a violation; 1 if an invariant is broken, the
/// search was incomplete or the file lists `failures` of the code; and 2 on invalid input.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover check highest-seen
  holdover check ours.toml --rule at-most-one-effect
  holdover check ours.toml --demand fenced-from=ready
  holdover check ours.toml --operations 2 --takeovers 1 --worker-crashes 1
  holdover check highest-seen --replay-in-world --save seeds")]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent flag")]
pub(crate) struct Arguments {
    #[command(flatten)]
    design: DesignFlags,
    #[command(flatten)]
    checker: CheckerFlags,
    /// Also explore bounds that combine many faults, even if they are slow for this design.
    #[arg(long)]
    deep: bool,
    /// Reproduce the counterexample in simulation, by injecting faults at the corresponding
    /// moments.
    #[arg(long)]
    replay_in_world: bool,
    /// Directory in which to save the plan found by --replay-in-world.
    #[arg(long, value_name = "DIR", requires = "replay_in_world")]
    save: Option<PathBuf>,
    #[command(flatten)]
    bounds: BoundFlags,
    /// Print every rule, counterexample, bound and assumed safeguard.
    #[arg(long, short)]
    verbose: bool,
    /// Print one JSON object instead of text.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    pictures: Pictures,
    #[command(flatten)]
    cases: CaseFiles,
    /// Write the state graph as SVG. A small system is drawn in full; for a larger one, the graph
    /// shows the counterexample and the alternatives to each of its steps.
    #[arg(long, value_name = "FILE")]
    graph: Option<PathBuf>,
}

pub(crate) fn run(arguments: &Arguments) -> Result<Verdict, Problem> {
    let written = arguments.design.written()?;
    let assumed = written.assumed();
    let code_failures = written.failures();
    let open_points = written.open_points();
    let design = arguments.design.demanding(written.design)?;
    let only = arguments.checker.rules(design.guarantee)?;
    let own = arguments.bounds.own()?.map(|own| own.for_workload(&design));
    let is_default = own.is_none() && !arguments.deep && only.is_empty();
    let mut bounds = own.map_or_else(|| portfolio(&design), |own| vec![own]);
    if arguments.deep {
        let deep = deep_portfolio().into_iter().map(|deep| deep.for_workload(&design));
        bounds.extend(deep.filter(|deep| !bounds.contains(deep)).collect::<Vec<_>>());
    }
    let options = arguments.checker.options()?;
    let Options { threads, memory_mib_max, .. } = options;
    holdover_cli::note(&format!(
        "holdover {} check design={} bounds={} jobs={threads} memory_mib={}",
        env!("CARGO_PKG_VERSION"),
        design.name,
        bounds.len(),
        memory_mib_max,
    ));
    arguments.cases.check()?;
    let (stop, watch) = (interrupt::flag()?, Watch::telling());
    let on_broken = |failure: &Failure| {
        if arguments.verbose || arguments.json {
            watch.note(&report::rules::summary(failure));
        } else {
            watch.note(&format!("{} is broken", failure.counterexample.violation.invariant));
        }
    };
    let mut rules = RuleOptions::default();
    rules.only = &only;
    rules.states_max_once_broken = is_default.then_some(STATES_MAX_ONCE_BROKEN);
    rules.on_broken = Some(&on_broken);
    let progress = &mut |progress: Progress<'_>| watch.tell(standing(&progress, &bounds));
    let options = Options { stop: Some(&stop), progress: Some(progress), ..options };
    let found = check_rules(&design, &bounds, options, &rules);
    watch.finish();
    let verdict = &found.first;
    let in_world =
        if arguments.replay_in_world { Some(replay(arguments, &design, verdict)?) } else { None };
    let lines = |sentences: &[String]| -> Vec<_> {
        sentences.iter().map(|sentence| one_line(sentence)).collect()
    };
    let answer = CheckAnswer {
        design: &design,
        found: &found,
        is_selection: !only.is_empty(),
        assumed: &assumed,
        code_failures: &lines(&code_failures),
        open_points: &lines(&open_points),
    };
    if arguments.json {
        let mut object = serde_json::to_value(&found)?;
        object["assumed_safeguards"] = serde_json::to_value(&assumed)?;
        object["code_failures"] = serde_json::to_value(&code_failures)?;
        object["open_points"] = serde_json::to_value(&open_points)?;
        if verdict.verdict == Judgement::Safe && !code_failures.is_empty() {
            object["verdict"] = "code-failed".into();
        }
        if let Some(in_world) = &in_world {
            object["world"] = serde_json::to_value(in_world.data())?;
        }
        crate::say(&serde_json::to_string_pretty(&object)?);
    } else {
        let text = if arguments.verbose { answer.full() } else { answer.brief() };
        crate::say(holdover_cli::page().lines(&text).trim_end());
        if let Some(in_world) = &in_world {
            crate::say(&in_world.told(holdover_cli::page()));
        }
    }
    let trace = |found| Trace::of_counterexample(&design, found);
    let mut writes = vec![
        arguments.pictures.write_found(
            verdict.counterexample.as_ref(),
            trace,
            "no violation was found",
        ),
        arguments.cases.write(|| answer.cases()),
    ];
    if let Some(file) = &arguments.graph {
        match Graph::of(&design, verdict, graph::STATES_MAX) {
            Some(graph) => writes.push(picture::write(file, &graph::svg(verdict, &graph))),
            None => note(&format!(
                "no graph was written: there is no counterexample and the first bound has more \
                 than {} states; use smaller bounds, such as --operations 1 --attempts 1",
                graph::STATES_MAX,
            )),
        }
    }
    holdover_cli::output::all_written(writes)?;
    let holds = verdict.verdict == Judgement::Safe && code_failures.is_empty();
    Ok(if holds { Verdict::Holds } else { Verdict::Found })
}

/// Searches for a plan that reproduces the counterexample in simulation, and saves it on request.
fn replay(
    arguments: &Arguments,
    design: &Design,
    verdict: &holdover_model::check::Verdict,
) -> Result<InWorld, Problem> {
    let watch = Watch::telling();
    let found = directed::replay(design, verdict, &mut |tried| {
        watch.tell(format!("simulated {tried} of at most {} plans", directed::TRIES_MAX));
    });
    watch.finish();
    let in_world = InWorld::new(design, found);
    match &arguments.save {
        Some(named) => Ok(in_world.save(&holdover_harness::plan::directory::choose(Some(named)))?),
        None => Ok(in_world),
    }
}

/// Formats the progress of a check.
fn standing(progress: &Progress<'_>, bounds: &[Bounds]) -> String {
    let index = bounds.iter().position(|bounds| bounds == progress.bounds);
    let index = index.map_or(0, |index| index + 1);
    format!("bound {index}/{}: {}", bounds.len(), report::check::progress(progress))
}
