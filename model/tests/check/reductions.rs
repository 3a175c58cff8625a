//! Reductions change state counts, but not verdicts.

use holdover_model::check::{Assumptions, Bounds, Budget, Options, Reductions, Verdict, check};
use holdover_model::design::{Design, NAMED};

use crate::sample;
use crate::snapshot::snapshot;

fn verdict(design: &Design, bounds: &Bounds, reductions: Reductions) -> Verdict {
    let options = Options { reductions, checks_settling: false, ..Options::default() };
    check(design, std::slice::from_ref(bounds), options)
}

fn each() -> [Reductions; 4] {
    let none = Reductions::none();
    [
        Reductions { dead_messages: true, ..none },
        Reductions { symmetry: true, ..none },
        Reductions { partial_order: true, ..none },
        Reductions::all(),
    ]
}

#[test]
fn with_and_without_reductions_the_verdict_is_the_same() {
    let one = Bounds { operations: 1, ..Bounds::default() };
    let bounds = vec![
        Bounds { attempts_max: 1, ..one.clone() }
            .with(Budget::Takeovers, 1)
            .with(Budget::Retries, 1),
        Bounds { is_conditional: false, ..one.clone() }
            .with(Budget::Takeovers, 1)
            .with(Budget::WorkerCrashes, 1),
        Bounds { attempts_max: 1, is_conditional: false, ..Bounds::default() },
        one.with(Budget::Expiries, 1).with(Budget::Revocations, 1),
    ];
    let rows = NAMED.iter().enumerate();
    for (row, (name, _)) in rows.filter(|(row, _)| sample::is_sampled(*row, 5)) {
        let design = Design::named(name).unwrap();
        for bounds in &sample::cells(row, bounds.clone()).collect::<Vec<_>>() {
            let plain = verdict(&design, bounds, Reductions::none());
            for reductions in each() {
                let reduced = verdict(&design, bounds, reductions);
                let label = format!("{name} within {bounds}: {reductions:?}");
                assert_eq!(reduced.verdict, plain.verdict, "{label}");
                assert_eq!(reduced.invariant(), plain.invariant(), "{label}");
                let steps = |v: &Verdict| v.counterexample.as_ref().map(|c| c.steps.len());
                assert_eq!(steps(&reduced), steps(&plain), "{label}");
                assert!(reduced.unique_states() <= plain.unique_states(), "{label}");
            }
        }
    }
}

/// Pins the state counts, because a bug in a reduction or a stale field in a role can enlarge the
/// search without changing a verdict. Review and update them when the protocol changes.
#[test]
fn state_counts_for_each_reduction() {
    let design = Design::named("push-before-ready").unwrap();
    let one = Bounds { operations: 1, attempts_max: 1, ..Bounds::default() };
    let bounds = [
        one.clone().with(Budget::Takeovers, 1).with(Budget::Retries, 1),
        one.with(Budget::WorkerCrashes, 1).with(Budget::Expiries, 1),
        Bounds { attempts_max: 1, is_conditional: false, ..Bounds::default() },
    ];
    let states = bounds.map(|bounds| {
        [Reductions::none()]
            .into_iter()
            .chain(each())
            .map(|reductions| verdict(&design, &bounds, reductions).unique_states())
            .collect::<Vec<_>>()
    });
    assert_eq!(
        states,
        [
            [89057, 38744, 89057, 7060, 2802],
            [1319, 732, 1319, 396, 210],
            [8749, 2596, 4424, 1071, 125],
        ],
        "without any, with dead messages, with symmetry, with partial order, with all"
    );
}

/// One design exercises only some of the rules, so counts are pinned for every named design.
#[test]
fn state_counts_for_each_named_design() {
    let one = Bounds { operations: 1, attempts_max: 1, ..Bounds::default() };
    let small = [
        one.clone().with(Budget::WorkerCrashes, 1).with(Budget::Expiries, 1),
        one.clone().with(Budget::Takeovers, 1),
        one.with(Budget::Retries, 1).with(Budget::DestinationCrashes, 1),
    ];
    // Two operations are slow, so only every tenth design gets this bound.
    let two = Bounds { attempts_max: 1, is_conditional: false, ..Bounds::default() };
    let mut lines = Vec::new();
    for (index, (name, _)) in NAMED.iter().enumerate() {
        let design = Design::named(name).unwrap();
        let bounds = small.iter().chain(index.is_multiple_of(10).then_some(&two));
        let left = bounds
            .map(|bounds| verdict(&design, bounds, Reductions::all()).unique_states().to_string());
        lines.push(format!("{name} {}\n", left.collect::<Vec<_>>().join(" ")));
    }
    snapshot("check/states.txt", &lines.concat());
}

/// These bounds exercise the rules for concurrent operations and repeated messages.
#[test]
fn state_counts_for_combined_faults() {
    let design = Design::named("push-before-ready").unwrap();
    let two = Bounds { attempts_max: 1, ..Bounds::default() };
    let free = Bounds { is_conditional: false, ..two.clone() };
    let one = Bounds { operations: 1, attempts_max: 2, ..Bounds::default() };
    let both = |bounds: &Bounds, a, b| bounds.clone().with(a, 1).with(b, 1);
    let bounds = [
        (both(&one, Budget::WorkerCrashes, Budget::Duplications), 6012),
        (both(&one, Budget::Takeovers, Budget::SupervisorCrashes), 371),
        (both(&one, Budget::Retries, Budget::AgentCrashes), 2045),
        (both(&one, Budget::Retries, Budget::Revocations), 2037),
        (both(&one, Budget::Takeovers, Budget::Revocations), 532),
        (both(&one, Budget::SupervisorCrashes, Budget::Duplications), 2239),
        (both(&two, Budget::Expiries, Budget::DestinationCrashes), 2703),
        (both(&two, Budget::SupervisorCrashes, Budget::Restores), 3874),
        (both(&free, Budget::WorkerCrashes, Budget::LedgerCrashes), 1901),
        (free.clone().with(Budget::WorkerCrashes, 2), 961),
        (free.with(Budget::Takeovers, 1), 677),
        (two.clone().with(Budget::Resends, 1), 8068),
        (two.clone().with(Budget::Retries, 1), 1332),
        (two.with(Budget::Renewals, 1), 1207),
        (one.clone().with(Budget::Restores, 1), 405),
        (one.with(Budget::LedgerCrashes, 1), 55),
    ];
    let states =
        |(bounds, _): &(Bounds, _)| verdict(&design, bounds, Reductions::all()).unique_states();
    assert_eq!(bounds.each_ref().map(states), bounds.map(|(_, expected)| expected));
}

#[test]
fn all_reductions_shrink_the_search_twentyfold() {
    let design = Design::named("push-before-ready").unwrap();
    let bounds = Bounds { attempts_max: 1, ..Bounds::default() }.with(Budget::Takeovers, 1);
    let plain = verdict(&design, &bounds, Reductions::none());
    let reduced = verdict(&design, &bounds, Reductions::all());
    assert!(reduced.unique_states() * 20 <= plain.unique_states());
    assert!(reduced.bounds[0].symmetric);
}

/// On ordered links, two states can differ only in the order of their messages.
#[test]
fn symmetry_preserves_message_order() {
    let states = |symmetry| {
        let options = Options {
            reductions: Reductions { symmetry, ..Reductions::none() },
            assumptions: Assumptions { ordered_links: true, ..Assumptions::none() },
            ..Options::default()
        };
        let bounds = Bounds { attempts_max: 1, is_conditional: false, ..Bounds::default() };
        check(&Design::default(), &[bounds], options).unique_states()
    };
    assert_eq!((states(false), states(true)), (2463, 1243));
}

#[test]
fn ordered_links_get_no_partial_order_reduction() {
    let states = |partial_order| {
        let options = Options {
            reductions: Reductions { partial_order, ..Reductions::none() },
            assumptions: Assumptions { ordered_links: true, ..Assumptions::none() },
            ..Options::default()
        };
        let bounds = Bounds { attempts_max: 1, is_conditional: false, ..Bounds::default() };
        check(&Design::default(), &[bounds], options).unique_states()
    };
    assert_eq!(states(true), states(false));
}
