//! `holdover rollout`: the safe orders for deploying a design change.

use holdover::trace::Trace;
use holdover_cli::cases::CaseFiles;
use holdover_cli::picture::Pictures;
use holdover_events::design::refusal::refusal;
use holdover_model::check::rollout::{Forbidden, RolloutOptions, Tier, common_claims, rollout};
use holdover_model::check::{Judgement, Options, Progress};
use holdover_model::design::Design;
use holdover_reference::report;

use crate::bounds::BoundFlags;
use crate::checker::CheckerFlags;
use crate::given::{design, with_demands};
use crate::progress::Watch;
use crate::{Problem, Verdict, interrupt};

/// Model-check a production change, during which two designs run side by side.
///
/// Each component can restart with the new design at any step, keeping its durable state. The
/// claims that both designs make must hold throughout. Reports the safe orders, a counterexample
/// for each forbidden step, the steps that can be rolled back, and the claims that are dropped.
///
/// Exits with 0 if every order, or the one given with --order, is safe within the bounds; 1 if not
/// or if the search was incomplete; and 2 on invalid input. An unsafe rollback or a dropped claim
/// does not change the exit code.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover rollout old.toml new.toml
  holdover rollout chubby-sequencer push-before-ready --order authority,destination")]
pub(crate) struct Arguments {
    /// The design in production: a built-in name or a .toml file.
    old: String,
    /// The design that replaces it.
    new: String,
    /// The planned order, separated by commas: destination, ledger, authority, supervisor, workers,
    /// agents. Components that the change does not affect can be omitted.
    #[arg(long, value_name = "COMPONENTS", value_delimiter = ',')]
    order: Vec<String>,
    /// Override a guarantee in both designs, for example fenced-from=first-write. Repeatable.
    #[arg(long, value_name = "CLAIM=VALUE")]
    demand: Vec<String>,
    #[command(flatten)]
    checker: CheckerFlags,
    #[command(flatten)]
    bounds: BoundFlags,
    /// Print one JSON object instead of text.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    pictures: Pictures,
    #[command(flatten)]
    cases: CaseFiles,
}

pub(crate) fn run(arguments: &Arguments) -> Result<Verdict, Problem> {
    let old = with_demands(design("OLD", &arguments.old)?, &arguments.demand)?;
    let new = with_demands(design("NEW", &arguments.new)?, &arguments.demand)?;
    let guarantee = common_claims(old.guarantee, new.guarantee);
    let only = arguments.checker.rules(guarantee)?;
    let order: Vec<_> = arguments.order.iter().map(|name| tier(name)).collect::<Result<_, _>>()?;
    let (bounds, options) = (arguments.bounds.own()?, arguments.checker.options()?);
    arguments.cases.check()?;

    let (stop, watch) = (interrupt::flag()?, Watch::telling());
    let on_forbidden = |step: &Forbidden| watch.note(&report::rollout::forbidden(step));
    let mut scope = RolloutOptions::default();
    (scope.bounds, scope.only, scope.order) = (bounds.as_slice(), &only, &order);
    scope.on_forbidden = Some(&on_forbidden);
    let progress = &mut |at: Progress<'_>| {
        watch.tell(format!("{}: {}", at.bounds, report::check::progress(&at)));
    };
    let found = rollout(
        &old,
        &new,
        Options { stop: Some(&stop), progress: Some(progress), ..options },
        &scope,
    );
    watch.finish();
    let found = found?;

    if arguments.json {
        crate::say(&serde_json::to_string_pretty(&found)?);
    } else {
        crate::say(holdover_cli::page().lines(&report::rollout::rollout(&found)).trim_end());
    }
    let both = Design { name: format!("{} -> {}", old.name, new.name), guarantee, ..new };
    let trace = |run| Trace::of_counterexample(&both, run);
    holdover_cli::output::all_written([
        arguments.pictures.write_found(found.counterexample(), trace, "no violation was found"),
        arguments.cases.write(|| report::case::of_rollout(&found)),
    ])?;
    Ok(if found.verdict == Judgement::Safe { Verdict::Holds } else { Verdict::Found })
}

fn tier(name: &str) -> Result<Tier, String> {
    let all = || Tier::ALL.iter().copied();
    all().find(|tier| tier.as_str() == name.trim()).ok_or_else(|| {
        format!("--order: {}", refusal(name, "a component", all().map(Tier::as_str)))
    })
}
