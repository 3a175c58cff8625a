//! Flags that configure the model checker.

use clap::ValueEnum;
use holdover_cli::jobs::Jobs;
use holdover_events::design::refusal::refusal;
use holdover_model::check::{Assumptions, DEFAULT_MEMORY_MIB, Options, Reductions, is_claimed};
use holdover_model::design::guarantee::Guarantee;
use holdover_model::invariant::InvariantId;

use crate::Problem;

/// The rules to check, and the resources and reductions of the search.
#[derive(clap::Args)]
pub(crate) struct CheckerFlags {
    /// Check only this rule, such as no-stale-effect, and those needed to interpret it. Repeatable.
    #[arg(long, value_name = "RULE")]
    rule: Vec<String>,
    #[command(flatten)]
    jobs: Jobs,
    /// Memory limit for the search, in MiB.
    #[arg(long, value_name = "N", default_value_t = DEFAULT_MEMORY_MIB)]
    memory_mib: usize,
    /// Disable a state-space reduction. The search visits more states and reaches the same verdict.
    #[arg(long, value_name = "NAME")]
    no_reduction: Vec<Reduction>,
    /// Assume restricted network behaviour. Violations that need the excluded behaviour are missed.
    #[arg(long, value_name = "NAME")]
    assume: Vec<Assumption>,
}

#[derive(Clone, Copy, ValueEnum)]
enum Reduction {
    DeadMessages,
    Symmetry,
    PartialOrder,
    All,
}

#[derive(Clone, Copy, ValueEnum)]
enum Assumption {
    OrderedLinks,
    UnawaitedRepliesVanish,
}

impl CheckerFlags {
    pub(crate) fn options<'a>(&self) -> Result<Options<'a>, Problem> {
        Ok(Options {
            threads: self.jobs.count()?,
            memory_mib_max: crate::search::memory_mib(self.memory_mib)?,
            reductions: reductions(&self.no_reduction),
            assumptions: assumptions(&self.assume),
            ..Options::default()
        })
    }

    /// Returns the selected rules, which `guarantee` must claim.
    pub(crate) fn rules(&self, guarantee: Guarantee) -> Result<Vec<InvariantId>, Problem> {
        let all = || InvariantId::ALL.iter().copied();
        let parse = |name: &String| match all().find(|rule| rule.as_str() == name) {
            Some(rule) if is_claimed(rule, guarantee) => Ok(rule),
            Some(rule) => Err(format!("--rule {rule}: not claimed; add the claim with --demand")),
            None => {
                Err(format!("--rule: {}", refusal(name, "a rule", all().map(InvariantId::as_str))))
            }
        };
        Ok(self.rule.iter().map(parse).collect::<Result<_, _>>()?)
    }
}

fn reductions(without: &[Reduction]) -> Reductions {
    let mut reductions = Reductions::all();
    for reduction in without {
        match reduction {
            Reduction::DeadMessages => reductions.dead_messages = false,
            Reduction::Symmetry => reductions.symmetry = false,
            Reduction::PartialOrder => reductions.partial_order = false,
            Reduction::All => reductions = Reductions::none(),
        }
    }
    reductions
}

fn assumptions(made: &[Assumption]) -> Assumptions {
    let mut assumptions = Assumptions::none();
    for assumption in made {
        match assumption {
            Assumption::OrderedLinks => assumptions.ordered_links = true,
            Assumption::UnawaitedRepliesVanish => assumptions.unawaited_replies_vanish = true,
        }
    }
    assumptions
}
