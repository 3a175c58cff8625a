//! For each situation, a script that reaches it and near misses that do not.

use std::collections::BTreeSet;

use holdover::fault::{DiskFault, Fault, GoneFault};
use holdover::situation::Situation;
use holdover_model::event::{Event, LeaseEnd, Outcome, Rejection};
use holdover_model::identity::AttemptId;
use holdover_model::intent::{Intent, PayloadHash};
use holdover_model::resource::ResourceId;
use holdover_model::role::{Actor, Message};
use holdover_reference::situation::catalogue;

use crate::situations::script::{Script, intent, only_the_first_reaches, receipt, sealed, worker};

macro_rules! scripts {
    ($($test:ident: $name:literal => $reaches:expr; not $($misses:expr),+ $(,)?;)*) => {
        $(#[test]
        fn $test() {
            only_the_first_reaches($name, &[&$reaches, $(&$misses),+]);
        })*

        const NAMES: &[&str] = &[$($name),*];
    };
}

#[test]
fn every_situation_has_a_script() {
    let covered: BTreeSet<_> = NAMES.iter().copied().collect();
    let situations = catalogue();
    let all: BTreeSet<_> = situations.iter().map(Situation::name).collect();
    assert_eq!(covered, all);
}

scripts! {
    paused: "worker-paused-before-mutation" =>
        |run: &mut Script| { run.ready("A", 1).dispatches("A", 1, 1).is_held("worker-A", "before-apply", false); };
    not
        // At another point.
        |run: &mut Script| { run.ready("A", 1).dispatches("A", 1, 1).is_held("worker-A", "before-settle", false); },
        // The lease has already ended.
        |run: &mut Script| {
            run.ready("A", 1).dispatches("A", 1, 1).lease_ends("A", 1, LeaseEnd::Revoked);
            run.is_held("worker-A", "before-apply", false);
        };

    expired: "lease-expired-while-paused" =>
        |run: &mut Script| { run.ready("A", 1).freezes("worker-A").lease_ends("A", 1, LeaseEnd::Expired); };
    not
        |run: &mut Script| { run.ready("A", 1).freezes("worker-A").thaws("worker-A").lease_ends("A", 1, LeaseEnd::Expired); },
        |run: &mut Script| { run.ready("A", 1).freezes("worker-B").lease_ends("A", 1, LeaseEnd::Expired); },
        |run: &mut Script| { run.ready("A", 1).freezes("worker-A").lease_ends("A", 1, LeaseEnd::Released); },
        |run: &mut Script| { run.ready("A", 1).freezes("worker-A").goes_down("worker-A").lease_ends("A", 1, LeaseEnd::Expired); },
        |run: &mut Script| {
            run.is_held("worker-A", "before-apply", true).ends(&stall("worker-A"));
            run.lease_ends("A", 1, LeaseEnd::Expired);
        };

    takeover: "takeover-complete-before-first-write" =>
        |run: &mut Script| { run.ready("A", 1).dispatches("A", 1, 1).ready("B", 2); };
    not
        // The earlier holder has no write in flight.
        |run: &mut Script| { run.ready("A", 1).dispatches("A", 1, 1).commits("A", 1, 1).ready("B", 2); },
        // The same worker is not a successor.
        |run: &mut Script| { run.ready("A", 1).dispatches("A", 1, 1).ready("A", 2); };

    stale_before: "stale-write-before-first-write" =>
        |run: &mut Script| { run.ready("B", 2).arrives("A", 1, 1).rejects("A", 1, 1, Rejection::StaleEpoch); };
    not
        |run: &mut Script| { run.ready("B", 2).commits("B", 2, 7).arrives("A", 1, 1).rejects("A", 1, 1, Rejection::StaleEpoch); },
        |run: &mut Script| { run.ready("B", 2).arrives("B", 2, 1).commits("B", 2, 1); },
        // The write arrived before the takeover.
        |run: &mut Script| { run.ready("A", 1).arrives("A", 1, 1).ready("B", 2).rejects("A", 1, 1, Rejection::StaleEpoch); },
        // The rejection is for the attempt, not for the epoch.
        |run: &mut Script| { run.ready("B", 2).arrives("A", 1, 1).rejects("A", 1, 1, Rejection::AttemptClosed); };

    stale_after: "stale-write-after-first-write" =>
        |run: &mut Script| { run.ready("B", 2).commits("B", 2, 7).arrives("A", 1, 1).commits("A", 1, 1); };
    not
        |run: &mut Script| { run.ready("B", 2).arrives("A", 1, 1).commits("A", 1, 1); },
        // The earlier write precedes the takeover.
        |run: &mut Script| { run.ready("A", 1).commits("A", 1, 7).ready("B", 2).arrives("A", 1, 1).rejects("A", 1, 1, Rejection::StaleEpoch); };

    inside: "stale-write-inside-the-destination" =>
        |run: &mut Script| { run.arrives("A", 1, 1).later_ms(1).fence_admits("B", 2); };
    not
        |run: &mut Script| { run.arrives("A", 1, 1).rejects("A", 1, 1, Rejection::Sealed).later_ms(1).fence_admits("B", 2); },
        // The fence moves in the step in which the write arrives.
        |run: &mut Script| { run.arrives("A", 1, 1).fence_admits("B", 2); },
        // A crash has aborted the write.
        |run: &mut Script| { run.arrives("A", 1, 1).goes_down("destination").later_ms(1).fence_admits("B", 2); },
        |run: &mut Script| { run.arrives("A", 1, 1).later_ms(1).fence_admits("A", 1); };

    restarted: "authority-restarted" =>
        |run: &mut Script| { run.ready("A", 1).goes_down("authority").comes_up("authority"); };
    not
        |run: &mut Script| { run.ready("A", 1).goes_down("ledger").comes_up("ledger"); },
        |run: &mut Script| { run.ready("A", 1).goes_down("authority"); },
        |run: &mut Script| { run.ready("A", 1).lease_ends("A", 1, LeaseEnd::Released).goes_down("authority").comes_up("authority"); };

    restored: "authority-restored-and-epoch-issued" =>
        |run: &mut Script| { run.later_ms(100).ready("A", 1).later_ms(10).injects(&restore(20)).ready("B", 2); };
    not
        // The backup has the grant.
        |run: &mut Script| { run.later_ms(100).ready("A", 1).later_ms(10).injects(&restore(5)).ready("B", 2); },
        // No epoch follows.
        |run: &mut Script| { run.later_ms(100).ready("A", 1).later_ms(10).injects(&restore(20)); };

    response_lost: "response-lost-after-commit" =>
        |run: &mut Script| { run.commits("A", 1, 1).times_out(1); };
    not
        |run: &mut Script| { run.times_out(1).commits("A", 1, 1); },
        |run: &mut Script| { run.commits("A", 1, 1).times_out(2); },
        |run: &mut Script| { run.rejects("A", 1, 1, Rejection::Sealed).times_out(1); };

    request_lost: "request-lost-before-commit" =>
        |run: &mut Script| { run.times_out(1).reconciles(1, false); };
    not
        |run: &mut Script| { run.rejects("A", 1, 1, Rejection::Sealed).times_out(1).reconciles(1, false); },
        |run: &mut Script| { run.times_out(1).reconciles(1, true); },
        |run: &mut Script| { run.reconciles(1, false); };

    reconciled_committed: "unknown-reconciled-to-committed" =>
        |run: &mut Script| { run.times_out(1).reconciles(1, true); };
    not
        |run: &mut Script| { run.times_out(1).reconciles(1, false); },
        |run: &mut Script| { run.reconciles(1, true); };

    reconciled_not_committed: "unknown-reconciled-to-not-committed" =>
        |run: &mut Script| { run.times_out(1).reconciles(1, false); };
    not
        |run: &mut Script| { run.times_out(1).reconciles(1, true); },
        |run: &mut Script| { run.reconciles(1, false); };

    replayed: "retry-answered-from-receipt" =>
        |run: &mut Script| {
            let attempt_id = AttemptId(2);
            run.emits("destination", Event::EffectReplayed { receipt: receipt("A", 1, 1), attempt_id });
        };
    not
        |run: &mut Script| { run.commits("A", 1, 1).arrives("A", 1, 1); };

    one_intent: "many-claims-of-one-intent" =>
        |run: &mut Script| { for _ in 0..4 { run.later_ms(1).claims(&intent("one"), None); } };
    not
        |run: &mut Script| { for _ in 0..3 { run.later_ms(1).claims(&intent("one"), None); } },
        |run: &mut Script| { for _ in 0..4 { run.later_ms(50).claims(&intent("one"), None); } },
        |run: &mut Script| { for step in STEPS { run.later_ms(1).claims(&intent(step), None); } },
        |run: &mut Script| {
            run.claims(&intent("one"), None).is_claimed(&intent("one")).is_marked();
            for _ in 0..4 { run.claims(&intent("one"), None); }
        };

    different_intents: "many-claims-in-one-millisecond" =>
        |run: &mut Script| { for step in STEPS { run.claims(&intent(step), None); } };
    not
        |run: &mut Script| { for step in STEPS { run.later_ms(1).claims(&intent(step), None); } },
        |run: &mut Script| { for _ in STEPS { run.claims(&intent("one"), None); } };

    changed_payload: "operation-id-reused-with-changed-payload" =>
        |run: &mut Script| reuses(run, "op_1", &Intent { payload_hash: PayloadHash::of(b"x"), ..intent("one") });
    not
        |run: &mut Script| reuses(run, "op_2", &Intent { payload_hash: PayloadHash::of(b"x"), ..intent("one") }),
        |run: &mut Script| reuses(run, "op_1", &Intent { policy_version: "x".into(), ..intent("one") }),
        |run: &mut Script| reuses(run, "op_1", &intent("one"));

    changed_target: "operation-id-reused-with-changed-target" =>
        |run: &mut Script| reuses(run, "op_1", &elsewhere());
    not
        |run: &mut Script| reuses(run, "op_2", &elsewhere()),
        // More than the target differs.
        |run: &mut Script| reuses(run, "op_1", &Intent { step_id: "two".into(), ..elsewhere() });

    changed_version: "operation-id-reused-with-changed-version" =>
        |run: &mut Script| reuses(run, "op_1", &Intent { expected_version: None, ..intent("one") });
    not
        |run: &mut Script| reuses(run, "op_1", &Intent { payload_hash: PayloadHash::of(b"x"), ..intent("one") }),
        |run: &mut Script| reuses(run, "op_1", &intent("one"));

    changed_approval: "operation-id-reused-with-changed-approval" =>
        |run: &mut Script| reuses(run, "op_1", &Intent { approval_id: "x".into(), ..intent("one") });
    not
        |run: &mut Script| reuses(run, "op_1", &Intent { policy_version: "x".into(), ..intent("one") }),
        |run: &mut Script| reuses(run, "op_1", &intent("one"));

    changed_policy: "operation-id-reused-with-changed-policy" =>
        |run: &mut Script| reuses(run, "op_1", &Intent { policy_version: "x".into(), ..intent("one") });
    not
        |run: &mut Script| reuses(run, "op_1", &Intent { approval_id: "x".into(), ..intent("one") }),
        |run: &mut Script| reuses(run, "op_1", &intent("one"));

    crash_prepared: "crash-between-prepared-and-dispatched" =>
        |run: &mut Script| { run.claims(&intent("one"), None).is_claimed(&intent("one")).goes_down("worker-A"); };
    not
        |run: &mut Script| { run.claims(&intent("one"), None).is_claimed(&intent("one")).goes_down("worker-B"); },
        |run: &mut Script| { run.claims(&intent("one"), None).goes_down("worker-A"); },
        |run: &mut Script| { run.claims(&intent("one"), None).is_claimed(&intent("one")).is_marked().goes_down("worker-A"); };

    crash_dispatched: "crash-between-dispatched-and-reply" =>
        |run: &mut Script| { run.dispatches("A", 1, 1).goes_down("worker-A"); };
    not
        |run: &mut Script| { run.dispatches("A", 1, 1).goes_down("worker-B"); },
        |run: &mut Script| {
            let intent_hash = sealed(&intent("one")).hash();
            let attempt_id = AttemptId(1);
            let applied = Message::Applied { intent_hash, attempt_id, receipt: receipt("A", 1, 1) };
            run.dispatches("A", 1, 1).receives("worker-A", Actor::Destination, applied).goes_down("worker-A");
        };

    approval: "approval-replayed" =>
        |run: &mut Script| { reuses_approval(run, "two", true); };
    not
        |run: &mut Script| { reuses_approval(run, "two", false); },
        // A retry of the operation that used the approval.
        |run: &mut Script| { reuses_approval(run, "one", true); };

    clock_of_authority: "clock-step-on-authority" =>
        |run: &mut Script| steps(run, "authority", true);
    not |run: &mut Script| steps(run, "authority", false), |run: &mut Script| steps(run, "ledger", true);

    clock_of_ledger: "clock-step-on-ledger" =>
        |run: &mut Script| steps(run, "ledger", true);
    not |run: &mut Script| steps(run, "ledger", false), |run: &mut Script| steps(run, "agent-1", true);

    clock_of_destination: "clock-step-on-destination" =>
        |run: &mut Script| steps(run, "destination", true);
    not |run: &mut Script| steps(run, "destination", false), |run: &mut Script| steps(run, "worker-A", true);

    clock_of_worker: "clock-step-on-worker" =>
        |run: &mut Script| steps(run, "worker-B", true);
    not |run: &mut Script| steps(run, "worker-B", false), |run: &mut Script| steps(run, "supervisor", true);

    clock_of_supervisor: "clock-step-on-supervisor" =>
        |run: &mut Script| steps(run, "supervisor", true);
    not |run: &mut Script| steps(run, "supervisor", false), |run: &mut Script| steps(run, "worker-A", true);

    clock_of_agent: "clock-step-on-agent" =>
        |run: &mut Script| steps(run, "agent-2", true);
    not |run: &mut Script| steps(run, "agent-2", false), |run: &mut Script| steps(run, "worker-A", true);

    stuck: "heartbeat-alive-while-stuck" =>
        |run: &mut Script| { beats(run.is_held("worker-A", "before-apply", true), "worker-A", 3); };
    not
        |run: &mut Script| { beats(run.is_held("worker-A", "before-apply", true), "worker-A", 2); },
        |run: &mut Script| { beats(run.is_held("worker-A", "before-apply", true), "worker-B", 3); },
        // The whole process stops.
        |run: &mut Script| { beats(run.is_held("worker-A", "before-apply", false), "worker-A", 3); },
        // The heartbeat itself stops.
        |run: &mut Script| { beats(run.is_held("worker-A", "heartbeat", true), "worker-A", 3); },
        |run: &mut Script| { beats(run.is_held("worker-A", "before-apply", true).ends(&stall("worker-A")), "worker-A", 3); };

    job_stuck: "job-stuck-while-heartbeat-lives" =>
        |run: &mut Script| { beats(run.injects(&permanent_stall()).is_held("worker-A", "before-apply", true), "worker-A", 3); };
    not
        // The stall is temporary.
        |run: &mut Script| { beats(run.injects(&stall("worker-A")).is_held("worker-A", "before-apply", true), "worker-A", 3); },
        |run: &mut Script| { beats(run.injects(&permanent_stall()).is_held("worker-A", "before-settle", true), "worker-A", 3); },
        |run: &mut Script| { beats(run.injects(&permanent_stall()), "worker-A", 3); },
        |run: &mut Script| { beats(run.injects(&permanent_stall()).is_held("worker-A", "before-apply", true).goes_down("worker-A"), "worker-A", 3); };

    lost: "worker-gone-for-good" =>
        |run: &mut Script| { run.ready("A", 1).injects(&gone("worker-A")); };
    not
        |run: &mut Script| { run.injects(&gone("worker-A")); },
        |run: &mut Script| { run.ready("A", 1).injects(&gone("worker-B")); },
        |run: &mut Script| { run.ready("A", 1).lease_ends("A", 1, LeaseEnd::Released).injects(&gone("worker-A")); },
        // The process is still alive.
        |run: &mut Script| { run.ready("A", 1).injects(&permanent_stall()); };
}

const STEPS: [&str; 4] = ["one", "two", "three", "four"];

fn stall(host: &str) -> Fault {
    Fault::Stall { host: host.into(), point: "before-apply".into(), for_us: 1 }
}

fn permanent_stall() -> Fault {
    Fault::Gone(GoneFault::Stall { host: "worker-A".into(), point: "before-apply".into() })
}

fn gone(host: &str) -> Fault {
    Fault::Gone(GoneFault::Crash { host: host.into() })
}

fn restore(age_ms: u64) -> Fault {
    let host = "authority".into();
    Fault::Disk(DiskFault::Restore { host, age_us: age_ms * 1_000, restart_after_us: 1 })
}

fn elsewhere() -> Intent {
    let mut elsewhere = intent("one");
    elsewhere.target.resource.push_str("/other");
    elsewhere
}

/// Assigns `op_1` to one intent, then claims `id` for `second`.
fn reuses(run: &mut Script, id: &str, second: &Intent) {
    let first = intent("one");
    run.claims(&first, None).is_claimed(&first).claims(second, Some(id));
}

/// Uses an approval for step `one`, then claims `step` with it, and optionally dispatches that claim.
fn reuses_approval(run: &mut Script, step: &str, dispatches: bool) {
    let (first, second) = (sealed(&intent("one")), intent(step));
    let used = Event::ApprovalUsed {
        approval_id: first.record().approval_id.clone(),
        operation_id: "op_1".into(),
        intent_hash: first.hash(),
    };
    run.emits("ledger", used).claims(&second, None);
    if dispatches {
        let dispatch = Message::Dispatch {
            operation_id: "op_2".into(),
            intent_hash: sealed(&second).hash(),
            after: AttemptId(0),
        };
        run.receives("ledger", worker("A"), dispatch);
    }
}

/// Steps a host's clock while an agent waits, or after its response.
fn steps(run: &mut Script, host: &str, is_waiting: bool) {
    let intent_hash = sealed(&intent("one")).hash();
    let resource = ResourceId::new("rule");
    run.emits("agent-1", Event::IntentRequested { intent_hash, resource });
    if !is_waiting {
        let outcome = Outcome::Committed;
        run.emits("agent-1", Event::IntentAnswered { intent_hash, outcome });
    }
    run.injects(&Fault::ClockStep { host: host.into(), by_us: -5 });
}

fn beats(run: &mut Script, host: &str, times: usize) {
    for _ in 0..times {
        run.passes(host, "heartbeat");
    }
}
