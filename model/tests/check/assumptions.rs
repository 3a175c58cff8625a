//! Assumptions restrict behaviour, are off by default, and appear in the verdict.

use holdover_model::check::{
    Assumptions, Bounds, Budget, Judgement, Options, Reductions, Verdict, check,
};
use holdover_model::design::Design;
use holdover_model::invariant::InvariantId;

const ORDERED: Assumptions = Assumptions { ordered_links: true, unawaited_replies_vanish: false };
const AWAITED: Assumptions = Assumptions { ordered_links: false, unawaited_replies_vanish: true };

fn verdict(design: &str, bounds: Bounds, assumptions: Assumptions) -> Verdict {
    let reductions = Reductions::none();
    let options = Options { assumptions, reductions, ..Options::default() };
    check(&Design::named(design).unwrap(), &[bounds], options)
}

/// The violation needs a worker's second lease request to overtake its release of the first lease.
#[test]
fn a_late_release_needs_an_unordered_link() {
    let bounds = || {
        Bounds { attempts_max: 1, is_conditional: false, ..Bounds::default() }
            .with(Budget::Retries, 1)
    };
    let any_order = verdict("released-by-earlier-self", bounds(), Assumptions::none());
    assert_eq!(any_order.invariant(), Some(InvariantId::SingleHolder), "{any_order}");
    let ordered = verdict("released-by-earlier-self", bounds(), ORDERED);
    assert_eq!(ordered.verdict, Judgement::Safe, "{ordered}");
}

#[test]
fn each_assumption_removes_states() {
    let states = |assumptions| {
        let bounds = Bounds { operations: 1, ..Bounds::default() }.with(Budget::Takeovers, 1);
        verdict("push-before-ready", bounds, assumptions).unique_states()
    };
    let all = states(Assumptions::none());
    let both = Assumptions { ordered_links: true, unawaited_replies_vanish: true };
    for one in [ORDERED, AWAITED] {
        assert!(states(one) < all, "{one} restricts nothing");
        assert!(states(both) < states(one), "{both} restrict no more than {one}");
    }
}

#[test]
fn assumptions_are_opt_in_and_reported() {
    assert_eq!(Options::default().assumptions, Assumptions::none());
    let quick = || Bounds { operations: 1, attempts_max: 1, ..Bounds::default() };
    for (assumptions, words, key) in [
        (ORDERED, "assumed: links deliver in order", "ordered-links"),
        (AWAITED, "assumed: unawaited replies are dropped", "unawaited-replies-vanish"),
    ] {
        let assumed = verdict("push-before-ready", quick(), assumptions);
        assert!(assumed.to_string().contains(words), "{assumed}");
        assert_eq!(serde_json::to_value(&assumed).unwrap()["assumptions"][key], true);
        let free = verdict("push-before-ready", quick(), Assumptions::none());
        assert!(!free.to_string().contains("assumed"), "{free}");
        assert_eq!(serde_json::to_value(&free).unwrap()["assumptions"][key], false);
    }
}
