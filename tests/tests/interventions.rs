//! Operator actions and retention: revoked leases, recreated resources, misconfigured fences and expired records.

use std::time::Duration;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::run::Run;
use holdover::world::LinkProfile;
use holdover_model::design::Design;
use holdover_model::event::{Event, LeaseEnd, Rejection};
use holdover_reference::stack::{AGENTS, Effect, Intervention, Misuse};
use holdover_reference::work::{PlannedIntervention, PlannedTask};
use holdover_reference::{Plan, Work, sweep};
use holdover_tests::plan_of;

const RULE: Effect = Effect::RoutingRule;

fn task(effect: Effect) -> PlannedTask {
    PlannedTask { agent: AGENTS[0].into(), begin_at_us: 0, effect, misuse: None }
}

/// A fault-free plan with one task.
fn quiet(design: &str) -> Plan {
    let link = LinkProfile { latency_us_min: 2_000, latency_us_max: 2_000 };
    let plan = plan_of(&sweep(Design::named(design).unwrap()), 0);
    let work = Work { tasks: vec![task(RULE)], interventions: Vec::new(), ..plan.work };
    Plan { link, faults: Vec::new(), work, ..plan }
}

/// Runs a plan with these interventions, each at its time in milliseconds.
fn run(plan: &Plan, actions: &[(u64, Intervention)]) -> Run {
    let planned = |(at_ms, intervention): &(u64, _)| PlannedIntervention {
        at_us: at_ms * 1_000,
        intervention: *intervention,
    };
    let mut plan = plan.clone();
    plan.work.interventions = actions.iter().map(planned).collect();
    holdover_reference::run(&plan).unwrap()
}

/// The times of the matching events.
fn times(run: &Run, predicate: impl Fn(&Event) -> bool) -> Vec<Duration> {
    let records = run.records.iter().filter(|record| record.event.known().is_some_and(&predicate));
    records.map(|record| Duration::from_nanos(record.at_ns)).collect()
}

/// In a co-located design, the authority's host receives every intervention.
#[test]
fn each_intervention_happens_once_and_on_time() {
    let at = Duration::from_millis;
    for design in ["push-before-ready", "co-located-gate"] {
        let plan = quiet(design);
        let recreated =
            run(&plan, &[(0, Intervention::Recreate(RULE)), (5, Intervention::Recreate(RULE))]);
        let is_new = |event: &Event| matches!(event, Event::ResourceRecreated { .. });
        assert_eq!(times(&recreated, is_new), [at(0), at(5)], "{design}");

        let misconfigured = run(&plan, &[(0, Intervention::Misconfigure)]);
        let reason = |wanted| move |event: &Event| matches!(event, Event::EffectRejected { reason, .. } if *reason == wanted);
        assert_eq!(times(&misconfigured, reason(Rejection::Misconfigured)).len(), 1, "{design}");

        let revoked = run(&plan, &[(35, Intervention::Revoke(RULE))]);
        let is_revoked =
            |event: &Event| matches!(event, Event::LeaseEnded { cause: LeaseEnd::Revoked, .. });
        assert_eq!(times(&revoked, is_revoked).len(), 1, "{design}");
        for run in [recreated, misconfigured, revoked] {
            assert_eq!(run.finding, None, "{design}");
        }
    }
}

#[test]
fn an_intervention_on_a_crashed_host_is_skipped() {
    let fault = Fault::Crash { host: "destination".into(), restart_after_us: 20_000 };
    let faults = vec![PlannedFault { trigger: Trigger::At { at_us: 1_000 }, fault }];
    let plan = Plan { faults, ..quiet("push-before-ready") };
    let recreate = Intervention::Recreate(RULE);
    let run = run(&plan, &[(0, recreate), (10, recreate), (30, recreate)]);
    let is_new = |event: &Event| matches!(event, Event::ResourceRecreated { .. });
    assert_eq!(times(&run, is_new), [0, 30].map(Duration::from_millis));
}

/// An operation that is forgotten before its retry is performed again.
#[test]
fn a_short_retention_matters_only_if_the_design_limits_it() {
    let found = |design, retention_us| {
        let lost = Fault::LoseMessage {
            from: "destination".into(),
            to: "worker-A".into(),
            kind: "applied".into(),
            times: 1,
        };
        let faults = vec![PlannedFault { trigger: Trigger::At { at_us: 0 }, fault: lost }];
        let mut plan = Plan { faults, ..quiet(design) };
        plan.work.timing.retention_us = retention_us;
        run(&plan, &[]).finding.map(|finding| finding.class().to_owned())
    };
    assert_eq!(found("pruned-key", 100_000), Some("one-operation-per-intent".into()));
    assert_eq!(found("pruned-key", 10_000_000), None);
    assert_eq!(found("push-before-ready", 100_000), None);
}

#[test]
fn one_change_to_two_resources_is_two_operations_unless_keyed_by_body() {
    let alike = PlannedTask {
        begin_at_us: 400_000,
        misuse: Some(Misuse::SameChange { of_task: 0 }),
        ..task(Effect::BillingLimit)
    };
    let of = |design| {
        let mut plan = quiet(design);
        plan.work.tasks.push(alike.clone());
        run(&plan, &[])
    };
    let safe = of("push-before-ready");
    assert_eq!(safe.finding, None);
    let receipts: Vec<_> = safe
        .records
        .iter()
        .filter_map(|record| match record.event.known()? {
            Event::EffectCommitted { receipt, .. } => Some(receipt),
            _ => None,
        })
        .collect();
    let [one, other] = &receipts[..] else { panic!("{} effects", receipts.len()) };
    assert_eq!(one.payload_hash, other.payload_hash);
    assert_ne!((&one.resource, &one.operation_id), (&other.resource, &other.operation_id));
    let confused = of("fingerprint-of-the-body").finding.expect("two changes look alike");
    assert_eq!(confused.class(), "receipt-binds-intent");
}
