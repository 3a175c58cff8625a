//! The reference system's durable state, and the failures of designs that persist late or trust a restored backup.

use std::collections::BTreeSet;

use holdover::fault::{Cut, DiskFault, Fault, PlannedFault, Trigger};
use holdover::run::Run;
use holdover_model::design::Design;
use holdover_model::design::authority::Durability;
use holdover_model::event::EventKind;
use holdover_reference::{Plan, run, run_with, sweep};
use holdover_tests::plan_of;

fn named(name: &str) -> Design {
    Design::named(name).unwrap()
}

fn at_point(host: &str, name: &str, nth: u64) -> Trigger {
    Trigger::Point { host: host.into(), name: name.into(), nth }
}

fn crash(host: &str) -> Fault {
    Fault::Crash { host: host.into(), restart_after_us: 50_000 }
}

/// Runs seeds 1 to 40 of a design, each with only the fault that `planned` returns.
fn runs(
    design: &Design,
    planned: impl Fn(u64) -> (Trigger, Fault),
) -> impl Iterator<Item = (Plan, Run)> {
    runs_with(design, move |number| vec![planned(number)])
}

fn runs_with(
    design: &Design,
    planned: impl Fn(u64) -> Vec<(Trigger, Fault)>,
) -> impl Iterator<Item = (Plan, Run)> {
    (1..=40).map(move |number| {
        let mut plan = plan_of(&sweep(design.clone()), number);
        let planned = planned(number).into_iter();
        plan.faults = planned.map(|(trigger, fault)| PlannedFault { trigger, fault }).collect();
        let run = run(&plan).unwrap();
        (plan, run)
    })
}

/// The findings of the runs in which the fault was injected. There must be at least ten such runs.
fn findings(design: &Design, planned: impl Fn(u64) -> (Trigger, Fault)) -> BTreeSet<String> {
    findings_of(runs(design, planned))
}

fn findings_of(runs: impl Iterator<Item = (Plan, Run)>) -> BTreeSet<String> {
    let injected: Vec<_> = runs.filter(|(_, run)| !run.faults_fired.is_empty()).collect();
    assert!(injected.len() >= 10, "only {} runs had a fault", injected.len());
    injected.iter().filter_map(|(_, run)| Some(run.finding.as_ref()?.class().to_owned())).collect()
}

fn with_durability(durability: Durability) -> Design {
    let mut design = named("push-before-ready");
    design.authority.durability = durability;
    design
}

#[test]
fn a_crash_loses_a_grant_that_is_persisted_after_its_reply() {
    let between = |nth| (at_point("authority", "before-late-records", nth), crash("authority"));
    let found = findings(&with_durability(Durability::AfterReply), between);
    assert!(found.contains("epoch-monotonic"), "{found:?}");

    // The reply was sent, so the destination acted on the lost state.
    let design = with_durability(Durability::AfterReply);
    let affected = runs(&design, between).filter(|(_, run)| {
        let Some(fired) = run.faults_fired.first() else { return false };
        let later = run.records.iter().filter(|record| record.at_ns > fired.at_ns);
        later.filter(|record| record.host.starts_with("destination")).count() > 0
    });
    assert!(affected.count() > 0);

    // The safe design has no late records, so the failpoint is never reached.
    let safe = with_durability(Durability::BeforeReply);
    assert!(runs(&safe, between).all(|(_, run)| run.faults_fired.is_empty()));
}

#[test]
fn a_grant_survives_a_crash_only_if_persisted_before_its_reply() {
    let after_grant = |nth| {
        let host = Some("authority".to_owned());
        (
            Trigger::Event { kind: EventKind::LeaseGranted.into(), nth: nth % 8 + 1, host },
            crash("authority"),
        )
    };
    assert_eq!(findings(&with_durability(Durability::BeforeReply), after_grant), BTreeSet::new());
    for unsafe_value in [Durability::AfterReply, Durability::Memory] {
        let found = findings(&with_durability(unsafe_value), after_grant);
        assert!(found.contains("epoch-monotonic"), "{unsafe_value:?}: {found:?}");
    }
}

#[test]
fn a_crash_loses_a_receipt_that_is_persisted_after_its_effect() {
    let at_effect = |nth| {
        let host = Some("destination".to_owned());
        Trigger::Event { kind: EventKind::EffectCommitted.into(), nth, host }
    };
    // The worker misses the response, and reconciles after the destination restarts.
    let between = |number| {
        let nth = number % 5 + 1;
        let cut = |to: &str| {
            let (from, to) = ("destination".to_owned(), to.to_owned());
            (at_effect(nth), Fault::PartitionOneWay { from, to, for_us: 200_000, cut: Cut::Ahead })
        };
        let at_late = at_point("destination", "before-late-records", nth);
        vec![cut("worker-A"), cut("worker-B"), (at_late, crash("destination"))]
    };
    let after_effect = |number| (at_effect(number % 5 + 1), crash("destination"));
    let (late, safe) = (named("inbox-after-effect"), named("push-before-ready"));
    let expected: BTreeSet<_> = late.expect.iter().map(ToString::to_string).collect();
    for found in [findings_of(runs_with(&late, between)), findings(&late, after_effect)] {
        assert!(!found.is_empty() && found.is_subset(&expected), "{found:?}: {expected:?}");
    }
    // The safe design has no late records, so the crash is never injected.
    assert!(runs_with(&safe, between).all(|(_, run)| run.faults_fired.len() <= 2));
    assert_eq!(findings(&safe, after_effect), BTreeSet::new());
}

#[test]
fn an_unsynced_entry_that_survives_is_reported_at_recovery() {
    let stop = |number: u64| {
        let host = ["authority", "ledger", "destination"][usize::try_from(number % 3).unwrap()];
        let trigger = at_point(host, "before-sync", number % 7 + 1);
        let (host, restart_after_us) = (host.to_owned(), 50_000);
        if number.is_multiple_of(4) {
            return (trigger, Fault::Kill { host, restart_after_us });
        }
        (trigger, Fault::Disk(DiskFault::PowerLoss { host, survivors: number, restart_after_us }))
    };
    assert_eq!(findings(&named("push-before-ready"), stop), BTreeSet::new());
}

#[test]
fn a_torn_entry_is_dropped_safely() {
    for host in ["authority", "ledger", "destination", "agent-1"] {
        let torn = |number: u64| {
            let host = host.to_owned();
            let kept_bytes = number * 3;
            (
                at_point(&host, "before-sync", number % 9 + 1),
                Fault::Disk(DiskFault::Tear { host, kept_bytes, restart_after_us: 50_000 }),
            )
        };
        assert_eq!(findings(&named("push-before-ready"), torn), BTreeSet::new(), "{host}");
    }
}

#[test]
fn a_role_is_silent_while_its_disk_fails() {
    for host in ["authority", "ledger", "destination"] {
        for fault in [
            DiskFault::Fail { host: host.into(), for_us: 700_000 },
            DiskFault::Fill { host: host.into(), free_bytes: 40, for_us: 700_000 },
        ] {
            let at = (Trigger::At { at_us: 300_000 }, Fault::Disk(fault.clone()));
            let mut emitted_later = 0;
            for (plan, run) in runs(&named("push-before-ready"), |_| at.clone()) {
                assert_eq!(run.finding, None, "{fault}, seed {}", plan.seed);
                let of_host = run.records.iter().filter(|record| *record.host == *host);
                let during = |at_ns: u64| (300_000_000..1_000_000_000).contains(&at_ns);
                if matches!(fault, DiskFault::Fail { .. }) {
                    let emitted = of_host.clone().find(|record| during(record.at_ns));
                    assert_eq!(emitted, None, "seed {}", plan.seed);
                }
                emitted_later += of_host.filter(|record| record.at_ns >= 1_000_000_000).count();
            }
            assert!(emitted_later > 0, "{fault}");
        }
    }
}

fn restored(host: &str, number: u64) -> (Trigger, Fault) {
    let host = host.to_owned();
    let age_us = 20_000 * number;
    let trigger = Trigger::At { at_us: 400_000 + 37_000 * (number % 10) };
    (trigger, Fault::Disk(DiskFault::Restore { host, age_us, restart_after_us: 50_000 }))
}

#[test]
fn an_authority_that_trusts_a_backup_reissues_epochs() {
    let found = findings(&named("etcd-restored-snapshot"), |number| restored("authority", number));
    assert_eq!(found, BTreeSet::from(["epoch-monotonic".to_owned()]));
}

#[test]
fn a_restored_authority_begins_a_new_incarnation() {
    let mut voided = 0;
    let design = named("push-before-ready");
    for (plan, run) in runs(&design, |number| restored("authority", number)) {
        assert_eq!(run.finding, None, "seed {}", plan.seed);
        let is_voided = |kind| kind == EventKind::LeasesVoided;
        voided += run.records.iter().filter(|record| is_voided(record.event.kind())).count();
    }
    assert!(voided > 0);
}

/// The second start learns of the restore from its own log, and the third from the world.
#[test]
fn an_incarnation_outlasts_crashes_and_further_restores() {
    for number in 1..=40 {
        let mut plan = plan_of(&sweep(named("push-before-ready")), number);
        let (trigger, fault) = restored("authority", number);
        let again = |after_us| match trigger {
            Trigger::At { at_us } => Trigger::At { at_us: at_us + after_us },
            _ => unreachable!("restores are planned for a time"),
        };
        // Crash before the restart, during recovery, and well after it.
        plan.faults = vec![
            PlannedFault { trigger: again(40_000 + 1_000 * number), fault: crash("authority") },
            PlannedFault { trigger: again(400_000), fault: crash("authority") },
            PlannedFault { trigger: again(800_000), fault: fault.clone() },
            PlannedFault { trigger, fault },
        ];
        let run = run(&plan).unwrap();
        assert_eq!(run.finding, None, "seed {number}");
        assert_eq!(run.faults_fired.len(), 4);
    }
}

/// Documents a limit: no design claims to survive this. The environment rejects such a plan, so the test injects the
/// fault directly.
#[test]
fn a_restored_destination_loses_acknowledged_effects() {
    let found = runs_with(&named("push-before-ready"), |_| Vec::new()).zip(1..).any(
        |((plan, _), number)| {
            let (trigger, fault) = restored("destination", number);
            let restored = PlannedFault { trigger, fault };
            let refused =
                run(&Plan { faults: vec![restored.clone()], ..plan.clone() }).unwrap_err();
            assert!(
                refused.to_string().contains("the disk of destination never loses"),
                "{refused}"
            );
            let run = run_with(&plan, |world| {
                world.plan(restored).unwrap();
            });
            let run = run.unwrap();
            run.finding.is_some()
        },
    );
    assert!(found);
}
