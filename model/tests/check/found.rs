//! What was called safe once, because nobody did it: each is found within the portfolio, alone.

use holdover_model::check::{
    Bounds, Budget, Graph, Judgement, Options, Outlook, Settling, Verdict, check, portfolio,
    small_portfolio,
};
use holdover_model::design::Design;
use holdover_model::invariant::InvariantId;

fn design(text: &str) -> Design {
    Design::from_toml("found.toml", text).unwrap()
}

fn found(text: &str) -> Verdict {
    let design = design(text);
    // None of them takes more than the first bounds, which are the small ones.
    check(&design, &portfolio(&design)[..5], Options::default())
}

#[track_caller]
fn breaks(text: &str, invariant: InvariantId) -> Verdict {
    let verdict = found(text);
    assert_eq!(verdict.invariant(), Some(invariant), "{text}: {verdict}");
    verdict
}

#[test]
fn an_id_that_is_reused_is_missed_by_a_ledger_that_does_not_block() {
    breaks("identity.on-mismatch = \"newest-wins\"", InvariantId::OneOperationPerIntent);
    breaks("identity.on-mismatch = \"record-only\"", InvariantId::CollisionBlocks);
}

#[test]
fn a_clock_that_is_ahead_takes_a_lease_that_is_not_over() {
    let text = "authority.time = \"caller-supplied\"\n\
                [guarantee]\nautomatic-takeover = false\nstable-identity = false\n\
                fenced-from = \"never\"\nexpiry = false\n";
    let verdict = breaks(text, InvariantId::SingleHolder);
    let steps = verdict.counterexample.unwrap().steps;
    assert!(steps.iter().any(|step| step.action.contains("clock set forward")), "{steps:?}");
}

/// Whoever is not fenced by a successor may still claim that a lease ends by itself, or by a word.
#[test]
fn a_fence_that_is_off_is_missed_whatever_is_claimed_of_it() {
    for claim in ["expiry", "revocation"] {
        for from in ["first-write", "never"] {
            let text = format!(
                "fence.misconfigured = \"silently-off\"\n\
                 [guarantee]\nfenced-from = \"{from}\"\nexpiry = false\nrevocation = false\n"
            );
            let design = design(&text.replace(&format!("{claim} = false"), ""));
            for mut bounds in [portfolio(&design), small_portfolio(&design)] {
                bounds.retain(|bounds| bounds.budgets[Budget::Misconfigurations] > 0);
                let verdict = check(&design, &bounds, Options::default());
                let broken = Some(InvariantId::NoStaleEffect);
                assert_eq!(verdict.invariant(), broken, "{claim}, {from}: {verdict}");
            }
        }
    }
}

#[test]
fn a_lease_that_is_renewed_beside_a_job_that_hangs_is_kept_for_ever() {
    breaks("lease.renewal = \"background\"", InvariantId::EveryOperationSettles);
    let coupled = design("lease.renewal = \"progress-coupled\"");
    let one = Bounds { operations: 1, ..Bounds::default() };
    for budget in [Budget::StuckJobs, Budget::LossesForGood] {
        let verdict = check(&coupled, &[one.clone().with(budget, 1)], Options::default());
        assert_eq!(verdict.verdict, Judgement::Safe, "{verdict}");
    }
}

/// Each takes the other's tries for failed. They are always one step from the end.
#[test]
fn two_workers_that_never_believe_each_other_go_round_for_ever() {
    let text = "guarantee.definite-outcomes = false\n\
                identity.retention = \"shorter-then-refuse\"\n\
                recovery.on-timeout = \"assume-failed\"\n";
    let verdict = breaks(text, InvariantId::EveryOperationSettles);
    let graph = Graph::of(&design(text), &verdict, 300).unwrap();
    let found = verdict.counterexample.unwrap();
    let round = &found.steps[found.repeats_from.unwrap()..];
    let leaves = |worker: &str| {
        let is_it = |step: &&holdover_model::check::Moment| step.actor == worker;
        round.iter().filter(is_it).any(|step| !step.events.is_empty())
    };
    assert!(leaves("worker-A") && leaves("worker-B"), "{found}");
    // Neither time nor the agent's patience ends it.
    assert!(round.iter().any(|step| step.actor == "clock"), "{found}");
    assert!(round.iter().any(|step| step.actor == "agent-1"), "{found}");
    // In a picture, the last step leads back to where the round begins.
    let way: Vec<_> = graph.steps.iter().filter(|step| step.is_taken).collect();
    assert_eq!(way.len(), found.steps.len());
    let back = way.iter().find(|step| step.to < step.from).expect("one leads back");
    assert_eq!(graph.states[back.to].outlook, Outlook::Stuck(found.violation));
}

/// Without a backoff, each new request for a lease fences the worker's own next write.
#[test]
fn a_repeated_lease_request_causes_no_livelock() {
    let design = Design::default();
    let one = Bounds { operations: 1, attempts_max: 1, is_conditional: false, ..Bounds::default() };
    assert!(portfolio(&design).contains(&one.clone().with(Budget::Resends, 1)));
    for fault in [Budget::Resends, Budget::Duplications] {
        let verdict = check(&design, &[one.clone().with(fault, 1)], Options::default());
        assert_eq!(verdict.verdict, Judgement::Safe, "{verdict}");
        assert_eq!(verdict.bounds[0].settling, Settling::EveryFairRun);
    }
}

#[test]
fn a_verdict_says_of_which_runs_it_is_known_that_they_settle() {
    let one = Bounds { operations: 1, attempts_max: 1, ..Bounds::default() };
    let settling = |bounds: Bounds| {
        let verdict = check(&Design::default(), &[bounds], Options::default());
        assert_eq!(verdict.verdict, Judgement::Safe, "{verdict}");
        verdict.bounds[0].settling
    };
    assert_eq!(settling(one.clone().with(Budget::Retries, 1)), Settling::EveryFairRun);
    let more = one.clone().with(Budget::Retries, 1).with(Budget::Takeovers, 1);
    assert_eq!(settling(Bounds { is_conditional: false, ..more }), Settling::EvenRun);
    assert_eq!(settling(Bounds { attempts_max: 2, ..one }), Settling::SomeRun);
}
