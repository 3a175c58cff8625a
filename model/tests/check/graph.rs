//! The state graph matches the search and contains the counterexample.

use holdover_model::check::{
    Bounds, Budget, Graph, Options, Outlook, Reductions, Verdict, check, portfolio,
};
use holdover_model::design::Design;

/// Checks with the reductions that the graph uses.
fn checked(design: &Design, bounds: &[Bounds]) -> Verdict {
    let reductions = Reductions { dead_messages: true, ..Reductions::none() };
    check(design, bounds, Options { reductions, threads: 1, ..Options::default() })
}

/// Follows the counterexample through the graph, and returns the outlook of its last state.
#[track_caller]
fn follow<'a>(graph: &'a Graph, verdict: &Verdict) -> &'a Outlook {
    let found = verdict.counterexample.as_ref().unwrap();
    let mut at = 0;
    for expected in &found.steps {
        let mut next = graph.steps.iter().filter(|step| step.is_taken && step.from == at);
        let step = next.next().expect("the path continues");
        assert!(next.next().is_none(), "the path does not branch");
        assert_eq!((&step.actor, &step.action), (&expected.actor, &expected.action));
        assert_eq!(step.events, expected.events);
        at = step.to;
    }
    &graph.states[at].outlook
}

#[test]
fn a_small_system_has_as_many_states_as_the_search_reports() {
    let one = Bounds { operations: 1, attempts_max: 1, ..Bounds::default() };
    let takeover = one.clone().with(Budget::Takeovers, 1);
    for (name, bounds) in [("chubby-sequencer", one), ("highest-seen", takeover)] {
        let design = Design::named(name).unwrap();
        let verdict = checked(&design, &[bounds]);
        let graph = Graph::of(&design, &verdict, 300).unwrap();
        assert!(graph.is_whole);
        assert_eq!(graph.states_unbroken() as u64, verdict.unique_states(), "{name}");
        if let Some(found) = &verdict.counterexample {
            assert_eq!(*follow(&graph, &verdict), Outlook::Broken(found.violation.clone()));
        }
    }
}

#[test]
fn a_large_system_shows_the_counterexample_and_its_alternatives() {
    let design = Design::named("highest-seen").unwrap();
    let verdict = check(&design, &portfolio(&design), Options::default());
    let graph = Graph::of(&design, &verdict, 300).unwrap();
    assert!(!graph.is_whole);
    let found = verdict.counterexample.as_ref().unwrap();
    assert_eq!(*follow(&graph, &verdict), Outlook::Broken(found.violation.clone()));

    // The late write violates the invariant after each alternative step too.
    let is_broken = |index: usize| matches!(graph.states[index].outlook, Outlook::Broken(_));
    let (breaking, harmless): (Vec<_>, Vec<_>) =
        graph.steps.iter().filter(|step| !step.is_taken).partition(|step| is_broken(step.to));
    assert!(breaking.len() > 1);
    for step in breaking {
        assert!(step.to_string().contains(" executes "), "{step}");
        assert!(harmless.iter().any(|before| before.to == step.from), "{step}");
    }
    let is_on_path = |index| graph.steps.iter().any(|step| step.is_taken && step.from == index);
    assert!(harmless.iter().all(|step| is_on_path(step.from)));
}

#[test]
fn a_run_that_never_settles_ends_where_it_is_stuck() {
    let design = Design::from_toml("stuck.toml", "lease.renewal = \"background\"").unwrap();
    let one = Bounds { operations: 1, ..Bounds::default() }.with(Budget::StuckJobs, 1);
    let verdict = check(&design, &[one], Options::default());
    let graph = Graph::of(&design, &verdict, 300).unwrap();
    let violation = verdict.counterexample.as_ref().unwrap().violation.clone();
    assert_eq!(*follow(&graph, &verdict), Outlook::Stuck(violation));
}
