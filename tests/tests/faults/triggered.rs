//! Every trigger combined with every fault.

use std::io::Write;
use std::time::Duration;

use holdover::fault::{Fault, FaultKind, PlannedFault, Trigger};
use holdover::fs::OpenOptions;
use holdover::message::{Delivery, delivery};
use holdover::net::{TcpListener, TcpStream, UdpSocket};
use holdover::point;
use holdover::random::Seed;
use holdover::world::{self, HostOptions, World, WorldConfig};
use holdover_model::event::{Event, EventKind};
use holdover_model::lease::Epoch;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::faults::sample::{general_kinds, sample};

const FOR_US: u64 = 300_000;

/// The kinds whose effect this workload does not show in its digest.
const UNOBSERVED: &[FaultKind] =
    &[FaultKind::ClockStep, FaultKind::ShortWrites, FaultKind::FailMetadata];

/// Appends to a journal and syncs it.
fn journal() -> std::io::Result<()> {
    let mut journal = OpenOptions::new().append(true).create(true).open("/journal")?;
    journal.write_all(b"a job")?;
    journal.sync_all()
}

/// Every 50 ms, passes a failpoint, emits an event, sends a datagram, journals a job and sends it. Survives connection
/// and disk errors.
async fn work() {
    let heart = UdpSocket::bind("0.0.0.0:53").await.unwrap();
    for epoch in 1..u64::MAX {
        let Ok(mut stream) = TcpStream::connect("server:80").await else { continue };
        loop {
            holdover::time::sleep(Duration::from_millis(50)).await;
            point("before-work").await;
            let resource = "rule/1".into();
            world::emit(Event::FenceAdvanced { resource, admits: None, epoch: Epoch(epoch) });
            let _ = heart.send_to(b"alive", "server:53").await;
            if journal().is_err() {
                continue;
            }
            let again = match delivery("server", "job") {
                Delivery::Never => continue,
                Delivery::Once => None,
                Delivery::AgainAfter(pause) => Some(pause),
            };
            let done = async {
                stream.write_all(b"ping").await?;
                stream.read_exact(&mut [0; 4]).await?;
                if let Some(pause) = again {
                    holdover::time::sleep(pause).await;
                    stream.write_all(b"ping").await?;
                    stream.read_exact(&mut [0; 4]).await?;
                }
                std::io::Result::Ok(())
            };
            if !matches!(holdover::time::timeout(Duration::from_secs(2), done).await, Ok(Ok(()))) {
                break;
            }
        }
    }
}

/// Like [`work`], without failpoints, events, message kinds or registered timers.
async fn plain_work() {
    let heart = UdpSocket::bind("0.0.0.0:53").await.unwrap();
    loop {
        let Ok(mut stream) = TcpStream::connect("server:80").await else { continue };
        loop {
            tokio::time::sleep(Duration::from_millis(50)).await;
            let _ = heart.send_to(b"alive", "server:53").await;
            if journal().is_err() {
                continue;
            }
            let done = async {
                stream.write_all(b"ping").await?;
                stream.read_exact(&mut [0; 4]).await
            };
            if !matches!(tokio::time::timeout(Duration::from_secs(2), done).await, Ok(Ok(_))) {
                break;
            }
        }
    }
}

async fn echo() {
    let heartbeats = UdpSocket::bind("0.0.0.0:53").await.unwrap();
    tokio::task::spawn_local(async move {
        let mut buffer = [0; 8];
        while heartbeats.recv_from(&mut buffer).await.is_ok() {}
    });
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    loop {
        let (mut stream, _) = listener.accept().await.unwrap();
        tokio::task::spawn_local(async move {
            let mut request = [0; 4];
            while stream.read_exact(&mut request).await.is_ok() {
                if stream.write_all(&request).await.is_err() {
                    break;
                }
            }
        });
    }
}

/// The digest of one second of work under at most one fault.
fn digest(is_plain: bool, planned: Option<(Trigger, Fault)>) -> [u8; 32] {
    let mut world = World::new(Seed(5), WorldConfig::default());
    let options = HostOptions { plain_timers: is_plain };
    if is_plain {
        world.host_with("worker", options, plain_work);
    } else {
        world.host_with("worker", options, work);
    }
    world.host_with("server", options, echo);
    if let Some((trigger, fault)) = planned.clone() {
        world.plan(PlannedFault { trigger, fault }).unwrap();
    }
    let _ = world.run_until(Duration::from_secs(1));
    let fired = world.faults_fired();
    match planned {
        None => assert_eq!(fired, []),
        Some((trigger, fault)) => {
            assert_eq!(fired.len(), 1, "{trigger}: {fault}");
            assert_eq!((fired[0].plan_index, &fired[0].fault), (Some(0), &fault));
            assert!(fired[0].at_ns > 90_000_000, "{trigger}: {fault}: {}", fired[0].at_ns);
        }
    }
    world.digest()
}

fn before_packet() -> Trigger {
    Trigger::BeforePacket { from: "worker".into(), to: "server".into(), nth: 4 }
}

fn triggers() -> [Trigger; 4] {
    [
        Trigger::At { at_us: 120_000 },
        Trigger::Point { host: "worker".into(), name: "before-work".into(), nth: 2 },
        before_packet(),
        Trigger::Event { kind: EventKind::FenceAdvanced.into(), nth: 2, host: None },
    ]
}

/// Injecting any fault changes the digest, so the baseline injects a harmless one at the same trigger.
fn without_effect(trigger: Trigger) -> (Trigger, Fault) {
    (trigger, Fault::PartitionGroups { groups: vec![], for_us: 1 })
}

#[test]
fn every_trigger_works_with_every_fault() {
    for trigger in triggers() {
        let without = digest(false, Some(without_effect(trigger.clone())));
        for kind in general_kinds() {
            let fault = sample(*kind, "worker", "server", FOR_US);
            let with = digest(false, Some((trigger.clone(), fault)));
            if !UNOBSERVED.contains(kind) {
                assert_ne!(with, without, "{trigger}: {kind} has no effect");
            }
        }
    }
}

#[test]
fn packets_trigger_every_fault_on_code_without_any_annotation() {
    let without = digest(true, Some(without_effect(before_packet())));
    // These need failpoints or message kinds.
    let annotated =
        [FaultKind::Stall, FaultKind::LoseMessage, FaultKind::Redeliver, FaultKind::GoneStall];
    for kind in general_kinds() {
        let fault = sample(*kind, "worker", "server", FOR_US);
        let with = digest(true, Some((before_packet(), fault)));
        let has_effect = !UNOBSERVED.contains(kind) && !annotated.contains(kind);
        assert_eq!(with != without, has_effect, "{kind}");
    }
}
