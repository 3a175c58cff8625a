//! The verdict of literal results in each report, with and without strictness.

use std::collections::BTreeSet;

use super::case::{self, Came};
use super::html;
use crate::evidence::Secrets;
use crate::interface::Interface;
use crate::review::{Answers, OpenOutcome};
use crate::rule::witness::{Claim, Witnesses};
use crate::run::Activity;
use crate::search::{BlindSpot, CoreSize, ListedSite, Mix, Shard};
use crate::stand_in::facts::Fact;
use crate::sweep::results::Ending;
use crate::sweep::verdict::Verdict;
use crate::sweep::{Observations, Results};
use crate::system::Depth;
use crate::world::ReceiptSites;

/// A sweep that has tried the first of two core faults, which is at an effect, and then `others`.
fn sweep(depth: Option<Depth>, others: &[u64], fact: Option<Fact>) -> Results {
    let site = |depth, index| ListedSite {
        depth,
        role: "app".into(),
        peer: Some("api".into()),
        hosts: BTreeSet::new(),
        label: "POST /charges".into(),
        general_label: None,
        faults: vec![(index, "lose a response".into())],
        quick_count: usize::from(depth == Depth::Effects),
    };
    let mut activity = Activity::default();
    activity.has_acted = true;
    activity.core_results = [0].iter().chain(others).map(|index| (*index, false)).collect();
    activity.core_faults = activity.core_results.len() as u64;
    activity.stand_ins.extend(fact.map(|fact| ("api".into(), "POST /charges".into(), fact)));

    let mut results = Results { ending: Ending::Complete, ..Results::unstarted("shop") };
    results.definition.interface = Interface::SystemFile;
    results.definition.mix = Mix::PROGRAMS;
    results.definition.scope.depth = depth;
    results.definition.core = Some(CoreSize { sites: 2, total: 2, equivalent: 0, runs: 2 });
    results.definition.sites = [site(Depth::Effects, 0), site(Depth::Workload, 1)].into();
    results.counts.runs = activity.core_faults;
    results.counts.runs_with_faults = activity.core_faults;
    results.counts.observations = Observations::recording();
    results.counts.observations.add_activity(activity);
    results
}

fn at_effects(fact: Option<Fact>) -> Results {
    sweep(Some(Depth::Effects), &[], fact)
}

/// Applies the answers of a user who has accepted every outcome, or none.
fn reviewed(mut results: Results, accepts: bool) -> Results {
    let mut answers = Answers::default();
    results.apply_answers(&answers);
    if accepts {
        answers.accept_all(results.review.open.iter().map(OpenOutcome::outcome).collect());
        results.apply_answers(&answers);
    }
    results
}

fn strict(mut results: Results) -> Results {
    results.make_strict();
    results
}

fn last_line(results: &Results) -> String {
    results.summary().lines().last().unwrap().into()
}

/// Whether the sweep passes by its exit code, by its test cases and by its page.
fn passes(results: &Results) -> [bool; 3] {
    let page = html::of_results(results);
    [
        results.holds(),
        case::of_results(results).iter().all(|case| !matches!(case.came, Came::Failed { .. })),
        !["the sweep did not pass", "but undecided"].iter().any(|words| page.contains(words)),
    ]
}

#[test]
fn the_last_line_has_the_verdict_the_coverage_and_one_next_step() {
    let effects = "PARTIAL shop: no failure in 1 of 1 core fault at effects, 0 of 1 in the workload and 0 of 0 others";
    let quick = "PARTIAL shop: no failure in 1 of 1 quick faults, which are only the likeliest of 2 core faults";
    let all = "HOLDS shop: all 2 core faults at 2 sites, 0 follow-ups and 0 random seeds";
    let undecided = effects.replace("PARTIAL", "UNDECIDED");
    let timed = Results { ending: Ending::OutOfTime, planned_runs: 2, ..sweep(None, &[], None) };
    let cases = vec![
        (timed, effects, ". Next: a --duration of about 0 s would try the 1 remaining core fault"),
        (at_effects(None), effects, ". Next: --depth workload would try 1 more"),
        (sweep(Some(Depth::Quick), &[], None), quick, ". Next: --depth workload would try 1 more"),
        (
            reviewed(at_effects(Some(Fact::SerialServer)), false),
            &undecided,
            ", but 1 outcome needs review. Next: `holdover review` goes through each REVIEW above",
        ),
        (
            sweep(None, &[], None),
            effects,
            ". Next: --seeds 2 would try the 1 remaining core fault, in about 0 s",
        ),
        (
            sweep(None, &[1], None),
            all,
            ". Next: --seeds 20 would try further combinations of faults",
        ),
    ];
    for (results, claim, ending) in cases {
        assert_eq!(last_line(&results), [claim, ending].concat());
    }
}

#[test]
fn a_strict_sweep_passes_once_its_chosen_sites_are_finished() {
    for (results, verdict) in [
        (at_effects(None), Verdict::Partial),
        (at_effects(Some(Fact::UnreadStore)), Verdict::Partial),
        (sweep(None, &[1], None), Verdict::Holds),
    ] {
        let results = strict(results);
        assert_eq!(passes(&results), [true; 3]);
        assert_eq!(results.verdict(), verdict);
    }
}

#[test]
fn a_gap_is_undecided_until_it_is_accepted_and_then_partial() {
    let whole = |fact| sweep(None, &[1], fact);
    let mut in_process = whole(None);
    let spot = BlindSpot::InProcess { client: "tests".into(), hosts: vec!["api".into()] };
    in_process.definition.blind_spots.push(spot);
    let mut unjudged = whole(None);
    let mut takeover = Activity::default();
    takeover.judged_runs.insert("no-stale-effect".into(), 0);
    unjudged.counts.observations.add_activity(takeover);
    let cases = vec![
        (unjudged, "no witness for no-stale-effect"),
        (in_process, "in-process work of tests"),
        (whole(Some(Fact::SerialServer)), "a race without overlap on api"),
        (whole(Some(Fact::NoHandledWebhook)), "no accepted webhook of api"),
        (whole(Some(Fact::WaitingBuyer)), "an unpaid Checkout Session of api"),
        (whole(Some(Fact::NoUsualState)), "a failed reading of "),
        (whole(Some(Fact::UnreadWrite)), "writes to api, whose data is not read"),
    ];
    for (results, gap) in cases {
        let open = reviewed(results, false);
        assert_eq!((passes(&open), open.verdict()), ([false; 3], Verdict::Undecided), "{gap}");
        assert!(open.summary().contains(&format!("Not checked: {gap}")), "{}", open.summary());
        let accepted = strict(reviewed(open, true));
        assert_eq!((passes(&accepted), accepted.verdict()), ([true; 3], Verdict::Partial), "{gap}");
        assert!(last_line(&accepted).contains(gap), "{}", last_line(&accepted));
    }
}

#[test]
fn the_answer_about_an_unread_store_covers_only_the_requests_that_it_names() {
    let mut results = reviewed(sweep(None, &[1], Some(Fact::UnreadWrite)), false);
    let mut answers = Answers::default();
    answers.accept_all(vec![results.review.open[0].outcome()]);
    let mut further = Activity::default();
    further.stand_ins.insert(("api".into(), "insert refunds".into(), Fact::UnreadWrite));
    results.counts.observations.add_activity(further);
    results.apply_answers(&answers);
    assert_eq!(results.verdict(), Verdict::Undecided);
}

#[test]
fn an_accepted_changed_payload_is_no_gap() {
    let open = reviewed(sweep(None, &[1], Some(Fact::AcceptedChange)), false);
    assert_eq!(open.verdict(), Verdict::Undecided);
    assert_eq!(reviewed(open, true).verdict(), Verdict::Holds);
}

#[test]
fn an_open_point_fails_only_a_strict_sweep() {
    let mut without_rule = at_effects(None);
    without_rule.definition.interface = Interface::Rust;
    let cases = vec![(without_rule, "no rule"), (sweep(None, &[], None), "1 untried core fault")];
    for (results, point) in cases {
        assert_eq!(passes(&results), [true; 3], "{point}");
        let open = point.replace("untried", "remaining");
        assert!(last_line(&results).contains(&open), "{}", last_line(&results));
        let results = strict(results);
        assert_eq!(passes(&results), [false; 3], "{point}");
        assert_eq!(results.verdict(), Verdict::Partial);
        let reason = format!(", but a strict sweep does not pass with {point}. Next: ");
        assert!(last_line(&results).contains(&reason), "{}", last_line(&results));
    }
}

#[test]
fn unjudged_takeovers_do_not_fail_a_selected_invariant() {
    let rule = "no-stale-effect";
    let mut activity = Activity::default();
    let claims = vec![(rule, Claim::default())];
    activity.witnesses = Witnesses::of(claims, &[], &ReceiptSites::default(), &Secrets::default());
    activity.judged_runs.insert(rule.into(), 0);
    let mut results = at_effects(None);
    results.definition.required_rules = vec![vec![rule.into()]];
    results.counts.observations.add_activity(activity);
    let open = reviewed(results, false);
    assert_eq!(open.verdict(), Verdict::Undecided);
    assert_eq!(passes(&reviewed(open, true)), [true; 3]);
}

#[test]
fn a_strict_shard_leaves_the_decision_to_the_merge() {
    let mut results = strict(sweep(None, &[], None));
    results.shard = Some(Shard::resolve("1/2").unwrap());
    assert_eq!(passes(&results), [true; 3]);
    let stored: Results = serde_json::from_str(&serde_json::to_string(&results).unwrap()).unwrap();
    assert!(!Results { shard: None, ..stored }.holds());
}

#[test]
fn a_strict_rust_sweep_needs_something_to_check() {
    for has_assertion in [false, true] {
        let shop = crate::system("shop", move |world| {
            world.client("buyer", move || async move {
                holdover_engine::point("at-the-till").await;
                holdover_engine::emit("order");
                if has_assertion {
                    holdover_engine::ensure!("open", true, "the shop is closed");
                }
            });
        });
        let sweep = shop.sweep().runs(5);
        assert!(sweep.clone().run().holds());
        assert_eq!(sweep.strict().run().holds(), has_assertion);
    }
}
