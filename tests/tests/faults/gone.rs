//! Permanent faults, which the workload must finish without.

use std::collections::BTreeSet;
use std::time::Duration;

use holdover::fault::{Fault, GoneFault, PlannedFault, Trigger};
use holdover::point;
use holdover_model::design::{Design, NAMED};
use holdover_reference::stack::{AGENTS, Effect};
use holdover_reference::work::PlannedTask;
use holdover_reference::{Plan, Work, run, sweep};
use holdover_tests::{Diary, describe, plan_of};

use crate::faults::scene::{Scene, crash, request_forever, serve};

/// Every permanent fault of a host whose work passes `point`.
fn losses(host: &str, point: &str) -> [GoneFault; 4] {
    let host = || host.to_owned();
    [
        GoneFault::Crash { host: host() },
        GoneFault::Freeze { host: host() },
        GoneFault::CutOff { host: host() },
        GoneFault::Stall { host: host(), point: point.into() },
    ]
}

/// A server that also does work every 100 ms.
async fn serve_and_work(diary: Diary) {
    let work = diary.clone();
    tokio::task::spawn_local(async move {
        loop {
            holdover::time::sleep(Duration::from_millis(100)).await;
            point("before-work").await;
            work.note("worked");
        }
    });
    serve(diary).await;
}

/// The notes that hosts still make long after healing.
fn after_healing(faults: &[Fault]) -> BTreeSet<String> {
    let mut scene = Scene::new();
    scene.host("server", serve_and_work);
    scene.host("client", |diary| request_forever("client", diary));
    for fault in faults {
        scene.at(150, fault.clone());
    }
    scene.world.heal_at(Duration::from_secs(1));
    let _ = scene.world.run_until(Duration::from_secs(3));
    let late = scene.diary.entries().into_iter().filter(|(at_ms, _)| *at_ms > 2_000);
    late.map(|(_, what)| what).collect()
}

#[test]
fn healing_does_not_end_a_permanent_fault() {
    let [crashed, frozen, cut_off, stalled] = losses("server", "before-work").map(Fault::Gone);
    let expected: [(&[Fault], &[&str]); 6] = [
        (&[crash("server", 10_000)], &["client ok", "served", "worked"]),
        (&[crashed], &["client failed"]),
        (std::slice::from_ref(&frozen), &["client failed"]),
        // A reboot does not revive a permanently frozen host.
        (&[frozen.clone(), crash("server", 100)], &["client failed"]),
        (&[cut_off], &["client failed", "worked"]),
        (&[stalled], &["client ok", "served"]),
    ];
    for (faults, still_happens) in expected {
        let still_happens = still_happens.iter().map(ToString::to_string).collect();
        assert_eq!(after_healing(faults), still_happens, "{faults:?}");
    }
}

/// A plan with two tasks, whose worker fails permanently just before its write.
fn plan(design: &Design, losses: impl IntoIterator<Item = GoneFault>) -> Plan {
    let task = |agent: usize, effect| PlannedTask {
        agent: AGENTS[agent].into(),
        begin_at_us: 0,
        effect,
        misuse: None,
    };
    let fault = |loss: GoneFault| PlannedFault {
        trigger: Trigger::Point { host: loss.host().into(), name: "before-apply".into(), nth: 1 },
        fault: Fault::Gone(loss),
    };
    let tasks = vec![task(0, Effect::RoutingRule), task(1, Effect::Invoice)];
    let plan = plan_of(&sweep(design.clone()), 0);
    let work = Work { tasks, interventions: Vec::new(), ..plan.work };
    Plan { work, faults: losses.into_iter().map(fault).collect(), ..plan }
}

#[test]
fn only_a_replaceable_host_may_fail_permanently() {
    let crash = |host: &str| GoneFault::Crash { host: host.into() };
    let design = Design::default();
    let one = plan(&design, [crash("worker-A")]);
    run(&one).unwrap();
    let text = describe(&one);
    assert!(
        text.ends_with("worker-A fails permanently: the workload must finish without it\n"),
        "{text}"
    );

    for gone in [&["authority"][..], &["agent-2"], &["supervisor"], &["worker-A", "worker-B"]] {
        let plan = plan(&design, gone.iter().map(|host| crash(host)));
        let error = run(&plan).unwrap_err().to_string();
        assert!(error.contains(gone[0]), "{error}");
        assert!(error.contains("only one of worker-A, worker-B may fail permanently"), "{error}");
    }
}

#[test]
fn safe_designs_settle_after_losing_a_worker() {
    let safe = NAMED.iter().map(|(name, _)| Design::named(name).unwrap());
    for design in safe.filter(|design| design.expect.is_empty()) {
        for loss in losses("worker-A", "before-apply") {
            let run = run(&plan(&design, [loss.clone()])).unwrap();
            assert_eq!(run.faults_fired.len(), 1, "{}: {loss}", design.name);
            assert_eq!(run.finding, None, "{}: {loss}", design.name);
        }
    }
}

/// A stuck job's lease is renewed forever, unless renewal depends on progress.
#[test]
fn a_renewal_thread_keeps_the_lease_of_a_stuck_job() {
    let design = Design::named("renewal-thread").unwrap();
    let found = losses("worker-A", "before-apply").map(|loss| {
        let finding = run(&plan(&design, [loss])).unwrap().finding;
        finding.map(|finding| finding.class().to_owned())
    });
    assert_eq!(found, [None, None, None, Some("every-operation-settles".into())]);
}
