//! Loss and redelivery of messages of a named kind.

use std::time::Duration;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::message::{Delivery, delivery};
use holdover::net::{TcpListener, TcpStream};
use holdover::run::Run;
use holdover_model::design::Design;
use holdover_model::event::EventKind;
use holdover_reference::{Plan, sweep};
use holdover_tests::{Diary, plan_of};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::faults::scene::Scene;

/// Sends four jobs over one connection, applying message faults to each.
async fn send_jobs(diary: Diary) {
    let mut stream = TcpStream::connect("worker:80").await.unwrap();
    for number in b'1'..=b'4' {
        holdover::time::sleep(Duration::from_millis(100)).await;
        match delivery("worker", "job") {
            Delivery::Once => stream.write_all(&[number]).await.unwrap(),
            Delivery::Never => diary.note(format!("lost {}", char::from(number))),
            Delivery::AgainAfter(pause) => {
                stream.write_all(&[number]).await.unwrap();
                holdover::time::sleep(pause).await;
                stream.write_all(&[number]).await.unwrap();
            }
        }
    }
    std::future::pending::<()>().await;
}

async fn receive_jobs(diary: Diary) {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    let (mut stream, _) = listener.accept().await.unwrap();
    while let Ok(number) = stream.read_u8().await {
        diary.note(format!("took {}", char::from(number)));
    }
}

fn scene() -> Scene {
    let mut scene = Scene::new();
    scene.host("worker", receive_jobs);
    scene.host("queue", send_jobs);
    scene
}

fn lose(kind: &str, times: u32) -> Fault {
    Fault::LoseMessage { from: "queue".into(), to: "worker".into(), kind: kind.into(), times }
}

#[test]
fn messages_are_lost_without_breaking_the_connection() {
    let mut scene = scene();
    scene.at(150, lose("job", 2));
    // Faults for another kind or the other direction have no effect.
    scene.at(0, lose("ping", 9));
    scene.at(
        0,
        Fault::LoseMessage {
            from: "worker".into(),
            to: "queue".into(),
            kind: "job".into(),
            times: 9,
        },
    );
    scene.run();
    let notes: Vec<_> = scene.diary.entries().into_iter().map(|entry| entry.1).collect();
    assert_eq!(notes, ["took 1", "lost 2", "lost 3", "took 4"]);
}

#[test]
fn a_message_is_delivered_again_once_and_later() {
    let mut scene = scene();
    let (from, to, kind) = ("queue".into(), "worker".into(), "job".into());
    scene.at(150, Fault::Redeliver { from, to, kind, after_us: 250_000 });
    scene.run();
    let expected = [(115, "took 1"), (215, "took 2"), (465, "took 2"), (565, "took 3")];
    assert_eq!(scene.diary.entries()[..4], expected.map(|(at, notes)| (at, notes.to_owned())));
}

#[test]
fn healing_disarms_message_faults() {
    let mut scene = scene();
    scene.at(0, lose("job", 9));
    scene.world.heal_at(Duration::from_millis(250));
    scene.run();
    assert_eq!(scene.diary.times("took 3").len(), 1);
    assert_eq!(scene.diary.times("took 2").len(), 0);
}

pub(crate) fn fault_free_plan(design: &str) -> Plan {
    let mut plan = plan_of(&sweep(Design::named(design).unwrap()), 1);
    plan.faults.clear();
    plan
}

/// Redelivers eight finished jobs. They take new leases, but cause no second effect.
#[test]
fn redelivered_jobs_have_one_effect() {
    let mut plan = fault_free_plan("push-before-ready");
    let count = |run: &Run, kind: EventKind| {
        run.records.iter().filter(|record| record.event.kind() == kind).count()
    };
    let once = holdover_reference::run(&plan).unwrap();
    for (agent, worker) in [("agent-1", "worker-A"), ("agent-2", "worker-B")] {
        for _ in 0..4 {
            let (from, to, kind) = (agent.into(), worker.into(), "perform".into());
            plan.faults.push(PlannedFault {
                trigger: Trigger::At { at_us: 0 },
                fault: Fault::Redeliver { from, to, kind, after_us: 800_000 },
            });
        }
    }
    let twice = holdover_reference::run(&plan).unwrap();
    assert_eq!((once.faults_fired.len(), twice.faults_fired.len()), (0, 8));
    assert_eq!((&once.finding, &twice.finding), (&None, &None));
    let [effects, again] = [&once, &twice].map(|run| count(run, EventKind::EffectCommitted));
    assert!(effects >= 3);
    assert_eq!(effects, again);
    // The jobs were repeated, starting with their leases.
    let [leases, again] = [&once, &twice].map(|run| count(run, EventKind::LeaseGranted));
    assert!(leases < again, "{leases} leases, {again} with redelivered jobs");
}
