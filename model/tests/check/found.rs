//! Regression tests for violations that the portfolio once missed.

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
    // The first, small bounds are enough for these.
    check(&design, &portfolio(&design)[..5], Options::default())
}

#[track_caller]
fn breaks(text: &str, invariant: InvariantId) -> Verdict {
    let verdict = found(text);
    assert_eq!(verdict.invariant(), Some(invariant), "{text}: {verdict}");
    verdict
}

#[test]
fn a_reused_id_breaks_a_ledger_that_does_not_block() {
    breaks("identity.on-mismatch = \"newest-wins\"", InvariantId::OneOperationPerIntent);
    breaks("identity.on-mismatch = \"record-only\"", InvariantId::CollisionBlocks);
}

#[test]
fn a_fast_clock_takes_an_unexpired_lease() {
    let text = "authority.time = \"caller-supplied\"\n\
                [guarantee]\nautomatic-takeover = false\nstable-identity = false\n\
                fenced-from = \"never\"\nexpiry = false\n";
    let verdict = breaks(text, InvariantId::SingleHolder);
    let steps = verdict.counterexample.unwrap().steps;
    assert!(steps.iter().any(|step| step.action.contains("clock set forward")), "{steps:?}");
}

/// A design with late or no fencing can still claim expiry or revocation.
#[test]
fn a_disabled_fence_breaks_expiry_and_revocation_claims() {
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
fn background_renewal_deadlocks_with_a_hung_job() {
    breaks("lease.renewal = \"background\"", InvariantId::EveryOperationSettles);
    let coupled = design("lease.renewal = \"progress-coupled\"");
    let one = Bounds { operations: 1, ..Bounds::default() };
    for budget in [Budget::StuckJobs, Budget::LossesForGood] {
        let verdict = check(&coupled, &[one.clone().with(budget, 1)], Options::default());
        assert_eq!(verdict.verdict, Judgement::Safe, "{verdict}");
    }
}

/// Each worker treats the other's attempts as failed, so a settled state stays reachable but is
/// never reached.
#[test]
fn workers_that_fail_each_others_attempts_livelock() {
    let text = "guarantee.definite-outcomes = false\n\
                identity.retention = \"shorter-then-refuse\"\n\
                recovery.on-timeout = \"assume-failed\"\n";
    let verdict = breaks(text, InvariantId::EveryOperationSettles);
    let graph = Graph::of(&design(text), &verdict, 300).unwrap();
    let found = verdict.counterexample.unwrap();
    let cycle = &found.steps[found.repeats_from.unwrap()..];
    let emits = |worker: &str| {
        let is_by_worker = |step: &&holdover_model::check::Moment| step.actor == worker;
        cycle.iter().filter(is_by_worker).any(|step| !step.events.is_empty())
    };
    assert!(emits("worker-A") && emits("worker-B"), "{found}");
    // The cycle is fair to the clock and the agent's timer.
    assert!(cycle.iter().any(|step| step.actor == "clock"), "{found}");
    assert!(cycle.iter().any(|step| step.actor == "agent-1"), "{found}");
    // In the graph, the last step leads back to the start of the cycle.
    let path: Vec<_> = graph.steps.iter().filter(|step| step.is_taken).collect();
    assert_eq!(path.len(), found.steps.len());
    let back = path.iter().find(|step| step.to < step.from).expect("the cycle has a back edge");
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
fn the_verdict_reports_the_liveness_strength() {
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
