//! Verdicts for each rule, on everyday designs.

use std::cell::RefCell;

use holdover_model::check::Budget::{Expiries, Retries, StuckJobs, Takeovers, WorkerCrashes};
use holdover_model::check::{
    Bounds, Budget, Failure, Graph, Judgement, Options, Reductions, RuleOptions, RuleStatus,
    RuleVerdicts, Unchecked, check, check_rules, portfolio,
};
use holdover_model::design::{Design, TEMPLATES};
use holdover_model::invariant::InvariantId::{
    self, AtMostOneEffect, ClaimBeforeDispatch, CollisionBlocks, EpochMonotonic,
    EveryOperationSettles, NoLostUpdate, NoStaleEffect, UnknownStaysUnknown,
};

use crate::{examples, sample};

fn bounds(operations: u8, attempts_max: u32, faults: &[Budget]) -> Bounds {
    let budgets = faults.iter().map(|fault| (*fault, 1)).collect();
    Bounds { operations, attempts_max, budgets, is_conditional: false, ..Bounds::default() }
}

fn design(text: &str) -> Design {
    Design::from_toml("test", text).unwrap()
}

fn verdicts(design: &Design, bounds: &[Bounds], only: &[InvariantId]) -> RuleVerdicts {
    let mut rules = RuleOptions::default();
    rules.only = only;
    check_rules(design, bounds, Options::default(), &rules)
}

fn broken(found: &RuleVerdicts) -> Vec<InvariantId> {
    found.broken().map(|failure| failure.counterexample.violation.invariant).collect()
}

/// With `HOLDOVER_TABLES=1`, safe designs are checked within their whole portfolio.
#[test]
fn examples_and_templates_break_exactly_the_expected_rules() {
    let templates = TEMPLATES.iter().map(|(_, text)| design(text));
    for design in examples::all().into_iter().chain(templates) {
        let two = Bounds { attempts_max: 1, ..Bounds::default() };
        let mut within = vec![
            bounds(1, 2, &[Takeovers]),
            bounds(1, 1, &[Retries]),
            two.clone(),
            Bounds { resources: 2, ..two },
        ];
        let mut only = &[][..];
        if design.name == "cached-state" {
            (within, only) = (portfolio(&design).pop().into_iter().collect(), &design.expect);
        } else if design.name == "counter-reset" {
            only = &design.expect;
        } else if sample::is_exhaustive() && design.expect.is_empty() {
            within = portfolio(&design);
        }
        let found = verdicts(&design, &within, only);
        assert_eq!(broken(&found), design.expect, "{}", found.first);
        assert_ne!(found.first.verdict, Judgement::NotExhausted, "{}", design.name);
    }
}

#[test]
fn reductions_change_no_rule_of_an_example() {
    for (row, design) in examples::all().iter().enumerate() {
        let two_endpoints = Bounds { resources: 2, ..bounds(2, 1, &[]) };
        let all = vec![
            bounds(1, 2, &[Retries, WorkerCrashes]),
            bounds(1, 2, &[Takeovers]),
            two_endpoints,
        ];
        for within in sample::cells(row, all) {
            let [reduced, full] = [Reductions::all(), Reductions::none()].map(|reductions| {
                let options = Options { reductions, ..Options::default() };
                broken(&check_rules(
                    design,
                    std::slice::from_ref(&within),
                    options,
                    &RuleOptions::default(),
                ))
            });
            assert_eq!(reduced, full, "{} within {within}", design.name);
        }
    }
}

#[test]
fn a_hung_job_does_not_hide_whether_fencing_works() {
    let within = [bounds(1, 2, &[StuckJobs]), bounds(1, 2, &[Takeovers])];
    let fenced = verdicts(&design("lease.renewal = 'background'"), &within, &[]);
    assert_eq!(broken(&fenced), [EveryOperationSettles]);
    assert_eq!(*fenced.status(NoStaleEffect), RuleStatus::Holds);

    let unfenced = design("lease.renewal = 'background'\nfence.enforced-at = 'nowhere'");
    let reported = RefCell::new(Vec::new());
    let on_broken =
        |found: &Failure| reported.borrow_mut().push(found.counterexample.violation.invariant);
    let mut rules = RuleOptions::default();
    rules.on_broken = Some(&on_broken);
    let found = check_rules(&unfenced, &within, Options::default(), &rules);
    assert_eq!(*reported.borrow(), [EveryOperationSettles, NoStaleEffect]);
    assert_eq!(broken(&found), [NoStaleEffect, EveryOperationSettles]);
    let plain = check(&unfenced, &within, Options::default());
    assert_eq!(found.first.invariant(), plain.invariant());
    assert_eq!(found.first.unique_states(), plain.unique_states());
}

#[test]
fn a_broken_precaution_leads_to_its_harm_or_to_none() {
    let late_key = design("identity.claimed = 'after-effect'");
    let race = [bounds(1, 1, &[Retries, Takeovers])];
    let found = verdicts(&late_key, &race, &[ClaimBeforeDispatch, UnknownStaysUnknown]);
    assert_eq!(broken(&found), [AtMostOneEffect, UnknownStaysUnknown, ClaimBeforeDispatch]);

    let alone = verdicts(&late_key, &[bounds(1, 1, &[])], &[ClaimBeforeDispatch]);
    assert_eq!(broken(&alone), [ClaimBeforeDispatch]);
    assert_eq!(*alone.status(AtMostOneEffect), RuleStatus::Holds);

    // The graph follows the run past the rule that was not selected.
    let harm = verdicts(&late_key, &race, &[AtMostOneEffect]).first;
    let graph = Graph::of(&late_key, &harm, 10).unwrap();
    let taken = graph.steps.iter().filter(|step| step.is_taken);
    assert_eq!(taken.count(), harm.counterexample.unwrap().steps.len());
}

#[test]
fn reaching_the_attempt_limit_breaks_no_rule() {
    let retrying = "recovery.on-timeout = 'retry-blindly'";
    for attempts in 1..=3 {
        let found = verdicts(&design(retrying), &[bounds(1, attempts, &[Retries])], &[]);
        assert_eq!(found.first.verdict, Judgement::Safe, "{}", found.first);
        assert_eq!(*found.status(EveryOperationSettles), RuleStatus::Holds);
    }
    // A second effect beyond the limit is not a deadlock either.
    let keyless = design(&format!("{retrying}\ndestination.dedupe = 'none'"));
    assert_eq!(broken(&verdicts(&keyless, &[bounds(1, 1, &[])], &[])), []);
    assert_eq!(broken(&verdicts(&keyless, &[bounds(1, 2, &[])], &[])), [AtMostOneEffect]);
}

/// One worker repeats a request that the ledger ignores, until the other takes over and finishes.
#[test]
fn a_recovery_that_needs_several_timers_is_no_deadlock() {
    let stubborn = design(
        "guarantee.definite-outcomes = false\n\
         recovery = { on-timeout = 'retry-blindly', on-refused = 'go-on' }",
    );
    let within = Bounds { operations: 1, ..Bounds::default() };
    let within = within.with(Retries, 1).with(Budget::Duplications, 1);
    let found = verdicts(&stubborn, &[within], &[EveryOperationSettles]);
    assert_eq!(*found.status(EveryOperationSettles), RuleStatus::Holds, "{}", found.first);
}

#[test]
fn a_rule_without_evidence_does_not_hold() {
    let quiet = [bounds(1, 2, &[])];
    let found = verdicts(&design("guarantee.definite-outcomes = false"), &quiet, &[]);
    assert_eq!(*found.status(UnknownStaysUnknown), RuleStatus::NotChecked(Unchecked::NotClaimed));
    assert_eq!(*found.status(NoLostUpdate), RuleStatus::NotChecked(Unchecked::NoEvents));
    let selected = verdicts(&Design::default(), &quiet, &[CollisionBlocks]);
    assert_eq!(selected.first.verdict, Judgement::NotExhausted);

    let reissuing = design("authority.epoch = 'per-owner-change'");
    let found = verdicts(&reissuing, &[bounds(1, 2, &[Expiries])], &[NoStaleEffect]);
    assert_eq!(
        *found.status(NoStaleEffect),
        RuleStatus::NotChecked(Unchecked::Needs(EpochMonotonic))
    );

    let mut rules = RuleOptions::default();
    rules.states_max_once_broken = Some(10);
    let found = check_rules(
        &Design::named("key-after-effect").unwrap(),
        &quiet,
        Options::default(),
        &rules,
    );
    let incomplete = Unchecked::Incomplete { exhausted: 0, of: 1 };
    assert_eq!(*found.status(AtMostOneEffect), RuleStatus::NotChecked(incomplete));
}

#[test]
fn a_second_safeguard_makes_each_mistake_harmless() {
    for (mistake, within) in [
        // The fence compares the worker as well as the token.
        ("handover.token = 'read-back'", bounds(1, 2, &[Takeovers])),
        // The destination checks the version from which the write was computed.
        ("handover.cache = 'across-leases'", bounds(2, 1, &[Budget::Recreations])),
        // The fingerprint includes the endpoint.
        ("request.key = 'global'", Bounds { resources: 2, ..bounds(2, 1, &[]) }),
    ] {
        let found = verdicts(&design(mistake), &[within], &[]).first;
        assert_eq!(found.verdict, Judgement::Safe, "{mistake}: {found}");
        let setting = mistake.split(' ').next().unwrap().parse().unwrap();
        assert!(!found.not_exercised().contains(setting), "{mistake}");
    }
}
