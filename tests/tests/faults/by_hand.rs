//! Manually injected faults, and their replay as plans.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use holdover::fault::{Fault, PlannedFault};
use holdover::net::{TcpListener, TcpStream, UdpSocket};
use holdover::time::{sleep, timeout};
use holdover::world::{HostOptions, LinkProfile, RunEnd, What, World, WorldConfig, by_hand};
use holdover_engine::random::{Seed, between, choose};
use holdover_tests::Diary;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::faults::scene::{request_forever, serve};

const NAMES: [&str; 3] = ["server", "client", "other"];

/// A server and two looping clients, all of which also exchange datagrams.
fn new_world(seed: u64) -> World {
    let mut world = World::new(Seed(seed), WorldConfig::default());
    for name in NAMES {
        let options = HostOptions { plain_timers: seed.is_multiple_of(2) };
        world.host_with(name, options, move || async move {
            tokio::task::spawn_local(async move {
                let socket = UdpSocket::bind("0.0.0.0:53").await.unwrap();
                for round in 0..u64::MAX {
                    sleep(Duration::from_micros(7_001)).await;
                    for other in NAMES {
                        socket.send_to(&round.to_le_bytes(), (other, 53)).await.unwrap();
                    }
                }
            });
            if name == "server" {
                serve(Diary::default()).await;
            } else {
                request_forever(name, Diary::default()).await;
            }
        });
    }
    world
}

/// Injects random manual faults for two seconds.
fn inject_randomly(world: &mut World, seed: u64) {
    let mut random = Seed(seed).stream("hands");
    // Drift puts the host's timers and packets at fractions of a microsecond.
    let (host, for_us) = ("client".into(), 1_500_000);
    world.by_hand().strike(Fault::ClockDrift { host, ppm: 1_234, for_us });
    while world.now() < Duration::from_secs(2) {
        let [a, b] = [(); 2].map(|()| *choose(&mut random, &NAMES));
        let hand = world.by_hand();
        match between(&mut random, 0, 13) {
            0 => hand.partition(a, b),
            1 => hand.partition_one_way(a, b),
            2 | 3 => hand.repair(a, b),
            4 => hand.repair_one_way(a, b),
            5 => hand.hold(a, b),
            6 => hand.hold_one_way(a, b),
            7 | 8 => hand.release(a, b),
            9 => hand.freeze(a),
            10 | 11 => hand.thaw(a),
            12 => hand.crash(a),
            _ => hand.bounce(a),
        }
        let pause = Duration::from_micros(between(&mut random, 1, 200_000));
        let at = world.now() + pause;
        let _ = match between(&mut random, 0, 2) {
            0 => world.run_until(at),
            1 => world.step(),
            _ => world.run_until_true(at, |world| world.packets() % 5 == 0),
        };
    }
}

#[test]
fn manual_faults_replay_as_a_plan() {
    for seed in 0..30 {
        let mut world = new_world(seed);
        world.record_trace();
        inject_randomly(&mut world, seed);
        let end = world.now() + Duration::from_secs(1);
        // The world is idle if every host is down or frozen.
        let last = world.run_until(end);
        assert!(matches!(last, RunEnd::Deadline | RunEnd::Idle), "seed {seed}: {last:?}");
        let (plan, digest, trace) = (world.plan_so_far(), world.digest(), world.trace());
        drop(world);

        let mut again = new_world(seed);
        again.record_trace();
        for planned in &plan {
            // Round-trip through the file format.
            let saved = toml::to_string(planned).unwrap();
            let planned: PlannedFault = toml::from_str(&saved).unwrap();
            again.plan(planned).unwrap();
        }
        let _ = again.run_until(end);
        assert!(again.faults_fired().len() > 5, "seed {seed}");
        let differs = trace.iter().zip(&again.trace()).find_map(|(one, other)| {
            // Only the planned fault knows its duration.
            let is_fault = matches!((&one.what, &other.what), (What::Fault(_), What::Fault(_)));
            (one != other && !is_fault).then(|| one.difference(other))
        });
        assert!(again.digest() == digest, "seed {seed}: {differs:?}");
    }
}

#[test]
fn faults_that_host_code_injects_are_not_in_the_plan() {
    let run = |plan: &[PlannedFault]| {
        let mut world = new_world(1);
        world.host("saboteur", || async {
            sleep(Duration::from_millis(300)).await;
            by_hand().partition("client", "server");
            sleep(Duration::from_millis(300)).await;
            by_hand().repair("client", "server");
            by_hand().bounce("other");
        });
        for planned in plan {
            world.plan(planned.clone()).unwrap();
        }
        let _ = world.run_until(Duration::from_millis(100));
        if plan.is_empty() {
            world.by_hand().freeze("server");
        }
        let _ = world.run_until(Duration::from_millis(350));
        if plan.is_empty() {
            world.by_hand().thaw("server");
        }
        let _ = world.run_until(Duration::from_secs(2));
        assert_eq!(world.faults_fired().len(), 4);
        (world.plan_so_far(), world.digest())
    };
    let (plan, digest) = run(&[]);
    assert_eq!(plan.len(), 1, "{plan:?}");
    assert_eq!(run(&plan), (plan, digest));
}

/// The datagrams and bytes that a server receives around a fault. One of each is in flight when the client calls
/// `inject`, and one more is sent afterwards. Packets take 5 ms.
fn received(inject: fn(), end: fn()) -> Vec<(u64, String)> {
    let link = LinkProfile { latency_us_min: 5_000, latency_us_max: 5_000 };
    let mut world = World::new(Seed(1), WorldConfig { link, ..WorldConfig::default() });
    let diary = Diary::default();
    let notes = diary.clone();
    world.host("server", move || {
        let (segments, datagrams) = (notes.clone(), notes.clone());
        async move {
            tokio::task::spawn_local(async move {
                let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
                while socket.recv_from(&mut [0; 8]).await.is_ok() {
                    datagrams.note("datagram");
                }
            });
            let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
            let (mut stream, _) = listener.accept().await.unwrap();
            while stream.read_u8().await.is_ok() {
                segments.note("segment");
            }
        }
    });
    world.client("client", move || async move {
        let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
        let mut stream = TcpStream::connect("server:80").await.unwrap();
        let mut send = async || {
            socket.send_to(b"x", "server:80").await.unwrap();
            stream.write_all(b"x").await.unwrap();
        };
        sleep(Duration::from_millis(90)).await;
        send().await; // At 100 ms.
        sleep(Duration::from_millis(3)).await;
        inject();
        send().await;
        sleep(Duration::from_millis(97)).await;
        end();
        sleep(Duration::from_millis(50)).await;
    });
    assert_eq!(world.run_until_clients_end(Duration::from_secs(10)), RunEnd::Stopped);
    diary.entries()
}

#[test]
fn a_partition_drops_datagrams_in_flight_and_a_hold_does_not() {
    let both = ["datagram", "segment"];
    let all = ["datagram", "datagram", "segment", "segment"];
    let entries = |at: u64, what: &[&str]| -> Vec<_> {
        what.iter().map(|what| (at, (*what).to_owned())).collect()
    };
    let cut = received(
        || by_hand().partition("client", "server"),
        || by_hand().repair("client", "server"),
    );
    assert_eq!(cut, entries(205, &["segment"; 2]));
    let held =
        received(|| by_hand().hold("client", "server"), || by_hand().release("client", "server"));
    assert_eq!(held, entries(205, &all));
    let held_the_other_way = received(
        || by_hand().hold_one_way("server", "client"),
        || by_hand().release_one_way("server", "client"),
    );
    assert_eq!(held_the_other_way, [entries(105, &both), entries(108, &both)].concat());
}

#[test]
fn before_the_first_run_a_host_can_be_down_or_cut_off_already() {
    let mut world = new_world(1);
    world.by_hand().crash("other");
    world.by_hand().partition("client", "server");
    world.host("latecomer", || async {}); // Hosts can still be added.
    world.record_trace();
    let arrived = |world: &World| {
        let trace = world.trace();
        let to = trace.iter().filter_map(|moment| match &moment.what {
            // Ignore loopback packets.
            What::Packet { to, .. } if moment.host.as_ref() != Some(to) => Some(to.to_string()),
            _ => None,
        });
        to.collect::<BTreeSet<_>>()
    };
    let _ = world.run_for(Duration::from_millis(500));
    assert_eq!(
        arrived(&world),
        BTreeSet::from(["other".into()]),
        "packets to a host that is down are queued"
    );
    world.by_hand().repair("server", "client");
    let _ = world.run_for(Duration::from_millis(500));
    assert_eq!(arrived(&world), NAMES.map(String::from).into());
}

#[test]
fn a_host_that_bounces_itself_has_no_further_effect() {
    let mut world = World::new(Seed(1), WorldConfig::default());
    let boots = Rc::new(Cell::new(0));
    world.host("worker", move || {
        boots.set(boots.get() + 1);
        let boot = boots.get();
        async move {
            holdover::emit(boot);
            sleep(Duration::from_secs(1)).await;
            if boot < 3 {
                by_hand().bounce("worker");
            }
            holdover::emit("it lives on");
        }
    });
    let _ = world.run_for(Duration::from_secs(10));
    let events: Vec<_> = world.records().iter().map(|record| record.event.to_string()).collect();
    assert_eq!(events, ["1", "2", "3", r#""it lives on""#]);
}

#[test]
fn an_unknown_host_name_lists_the_known_ones() {
    let mut world = new_world(1);
    world.client("typist", || async {
        assert!(timeout(Duration::ZERO, std::future::pending::<()>()).await.is_err());
        by_hand().thaw("sever");
    });
    let end = world.run_for(Duration::from_secs(1));
    let RunEnd::Panicked { host, message } = end else { panic!("{end:?}") };
    assert_eq!(host, "typist");
    let expected = "unknown host `sever`; expected one of: server, client, other, typist";
    assert!(message.starts_with(expected) && message.contains("by_hand.rs"), "{message}");
}
