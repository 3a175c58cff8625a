//! Rollouts between designs that are each safe alone.

use std::sync::atomic::AtomicBool;

use holdover_model::check::rollout::{Answer, Rollout, RolloutOptions, common_claims, rollout};
use holdover_model::check::{Bounds, Budget, Judgement, Options, Reductions, check};
use holdover_model::design::Design;
use holdover_model::design::guarantee::Guarantee;
use serde::Deserialize;

use crate::sample;

/// An entry of `rollouts.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Pair {
    name: String,
    #[serde(default)]
    old: Design,
    #[serde(default)]
    new: Design,
    #[serde(default)]
    faults: Vec<Budget>,
    attempts: u32,
    answer: String,
}

impl Pair {
    fn bounds(&self) -> [Bounds; 1] {
        let budgets = self.faults.iter().map(|fault| (*fault, 1)).collect();
        [Bounds { operations: 1, attempts_max: self.attempts, budgets, ..Bounds::default() }]
    }

    fn run(&self, options: Options<'_>) -> Rollout {
        let bounds = self.bounds();
        let mut scope = RolloutOptions::default();
        scope.bounds = &bounds;
        rollout(&self.old, &self.new, options, &scope).unwrap()
    }
}

fn pairs() -> Vec<Pair> {
    let text =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/check/rollouts.toml"))
            .unwrap();
    text.parse::<toml::Table>().unwrap()["pair"].clone().try_into().unwrap()
}

fn list(items: impl IntoIterator<Item = impl ToString>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}

fn summary(found: &Rollout) -> String {
    let answer = match (found.answer, &found.precedences) {
        (Answer::AnyOrder, _) => format!("any order of {}", list(&found.steps)),
        (Answer::SomeOrders, Some(precedences)) => list(precedences),
        (Answer::NoSafeOrder, _) => {
            format!("no safe order: {}", found.counterexample().unwrap().violation.invariant)
        }
        (other, _) => format!("{other:?}"),
    };
    let irreversible = found.rollbacks.iter().filter(|rollback| rollback.failure.is_some());
    match list(irreversible.map(|rollback| rollback.after)).as_str() {
        "" => answer,
        steps => format!("{answer}; no rollback after {steps}"),
    }
}

#[test]
fn each_pair_gets_its_answer_and_the_state_counts_of_check() {
    let mut wrong = Vec::new();
    for pair in pairs() {
        let found = pair.run(Options::default());
        if summary(&found) != pair.answer {
            wrong.push(format!("{}: {}", pair.name, summary(&found)));
            continue;
        }
        assert_eq!(found.verdict == Judgement::Safe, found.answer == Answer::AnyOrder);
        for step in &found.forbidden {
            let run = step.failure.counterexample.to_string();
            assert_eq!(run.matches("with the new design").count(), step.after.len() + 1, "{run}");
        }
        for failure in found.rollbacks.iter().filter_map(|rollback| rollback.failure.as_ref()) {
            assert!(failure.counterexample.to_string().contains("with the old design"));
        }
        let common = common_claims(pair.old.guarantee, pair.new.guarantee);
        for (design, alone) in [(&pair.old, &found.old), (&pair.new, &found.new)] {
            let guarantee =
                Guarantee { automatic_takeover: design.guarantee.automatic_takeover, ..common };
            let design = Design { guarantee, ..design.clone() };
            let checked = check(
                &design,
                &pair.bounds(),
                Options { checks_settling: false, ..Options::default() },
            );
            assert_eq!(alone.verdict, Judgement::Safe, "{}", pair.name);
            assert_eq!(alone.unique_states(), checked.unique_states(), "{}", pair.name);
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// `HOLDOVER_TABLES=1` includes the pairs with several faults.
#[test]
fn answers_are_the_same_without_reductions() {
    for pair in pairs().iter().filter(|pair| pair.faults.len() < 2 || sample::is_exhaustive()) {
        let found = pair.run(Options { reductions: Reductions::none(), ..Options::default() });
        assert_eq!(summary(&found), pair.answer, "{}", pair.name);
    }
}

#[test]
fn an_incomplete_search_names_no_safe_order() {
    let stop = AtomicBool::new(true);
    for options in [
        Options { stop: Some(&stop), ..Options::default() },
        Options { memory_mib_max: 0, ..Options::default() },
    ] {
        let found = pairs()[0].run(options);
        assert_eq!((found.verdict, found.answer), (Judgement::NotExhausted, Answer::Inconclusive));
        assert!(found.safe_orders.is_empty() && found.rollbacks.is_empty());
    }
}
