//! Running hosts, and their clocks and network.

use super::*;

#[test]
fn datagrams_beyond_the_capacity_are_dropped() {
    let capacity = Capacity { datagrams: 2, ..Capacity::default() };
    let mut world = World::new(Seed(1), WorldConfig { capacity, ..WorldConfig::default() });
    world.host("bell", || async {
        let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
        sleep(Duration::from_secs(1)).await;
        while socket.recv_from(&mut [0; 8]).await.is_ok() {
            emit("ding");
        }
    });
    world.client("ringer", || async {
        let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
        for _ in 0..5 {
            socket.send_to(b"ring", "bell:80").await.unwrap();
        }
    });
    let _ = world.run_for(Duration::from_secs(2));
    assert_eq!(world.records().len(), 2);
}

#[test]
fn only_unfinished_clients_are_busy() {
    let mut world = empty_world();
    for (name, seconds) in [("anna", 2), ("ben", 5)] {
        world.client(name, move || sleep(Duration::from_secs(seconds)));
    }
    let _ = world.run_for(Duration::from_secs(3));
    assert_eq!(world.busy_clients(), ["ben"]);
}

#[test]
fn the_wall_clock_starts_at_a_fixed_time() {
    let mut world = empty_world();
    world.client("ringer", || async {
        sleep(Duration::from_secs(3)).await;
        assert_eq!(unix_now().unix_ns, START_UNIX_NS + 3_000_000_000);
    });
    assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
}

#[test]
fn registered_timers_save_steps() {
    let steps = |plain_timers| {
        let mut world = empty_world();
        world.host_with("bell", HostOptions { plain_timers }, bell);
        let _ = world.run_for(Duration::from_secs(3));
        world.steps()
    };
    assert!(steps(true) > 100 * steps(false));
}

#[test]
fn only_hosts_that_write_keep_files() {
    let mut world = world_with_bell();
    world.host("diary", || async { fs::write("/rung", "once").unwrap() });
    let _ = world.run_for(Duration::from_secs(3));
    let keepers = world.hosts().into_iter().filter(|host| host.keeps_files);
    assert_eq!(keepers.map(|host| host.name).collect::<Vec<_>>(), ["diary"]);
}

#[test]
fn the_monotonic_clock_follows_sleeps() {
    let mut world = empty_world();
    world.client("ringer", || async {
        let before = machine::monotonic().unwrap();
        sleep(Duration::from_secs(2)).await;
        assert_eq!(machine::monotonic().unwrap(), before + Duration::from_secs(2));
    });
    assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
    assert_eq!(machine::monotonic(), None);
}

#[test]
fn the_wall_clock_matches_unix_now() {
    let mut world = empty_world();
    world.client("ringer", || async {
        assert_eq!(machine::wall(), Some(Duration::from_nanos(unix_now().unix_ns)));
    });
    assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
    assert_eq!(machine::wall(), None);
}

#[test]
fn standing_still_advances_the_clock_at_once() {
    let mut world = empty_world();
    world.client("ringer", || async {
        let before = machine::monotonic().unwrap();
        assert!(machine::stand_still(Duration::from_secs(2)));
        assert_eq!(machine::monotonic().unwrap(), before + Duration::from_secs(2));
    });
    assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
    assert!(!machine::stand_still(Duration::from_secs(2)));
}

#[test]
fn random_bytes_depend_only_on_the_seed() {
    let draw = |seed| {
        let _world = World::new(Seed(seed), WorldConfig::default());
        let mut bytes = [0; 16];
        assert!(machine::fill_random(&mut bytes));
        bytes
    };
    assert_eq!(draw(1), draw(1));
    assert_ne!(draw(1), draw(2));
    assert!(!machine::fill_random(&mut [0; 16]));
}

#[test]
fn an_empty_world_is_idle() {
    let mut world = empty_world();
    assert_eq!(world.run_for(Duration::from_secs(3)), RunEnd::Idle);
}

#[test]
fn a_fixed_latency_is_exact() {
    let link = LinkProfile { latency_us_min: 3_000, latency_us_max: 3_000 };
    let mut world = World::new(Seed(1), WorldConfig { link, ..WorldConfig::default() });
    world.host("bell", || async {
        let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
        socket.recv_from(&mut [0; 8]).await.unwrap();
        emit("ding");
    });
    world.client("ringer", || async {
        let socket = UdpSocket::bind("0.0.0.0:80").await?;
        socket.send_to(b"ring", "bell:80").await.map(drop)
    });
    let _ = world.run_for(Duration::from_secs(1));
    assert_eq!(world.records()[0].at_ns, 3_000_000);
}

#[test]
fn racing_packets_arrive_in_either_order() {
    let first = |seed| {
        let config = WorldConfig { order: Order::Race, ..WorldConfig::default() };
        let mut world = World::new(Seed(seed), config);
        world.host("bell", || async {
            let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
            let mut name = [0; 4];
            socket.recv_from(&mut name).await.unwrap();
            emit(name);
        });
        for name in ["anna", "bert"] {
            world.client(name, move || async move {
                let socket = UdpSocket::bind("0.0.0.0:80").await?;
                socket.send_to(name.as_bytes(), "bell:80").await.map(drop)
            });
        }
        let _ = world.run_for(Duration::from_millis(50));
        *world.records()[0].event.get::<[u8; 4]>().unwrap()
    };
    let firsts: Vec<_> = (0..10).map(first).collect();
    assert!(firsts.contains(b"anna") && firsts.contains(b"bert"));
}

#[test]
fn run_for_is_relative() {
    let mut world = world_with_bell();
    assert_eq!(world.run_for(Duration::from_secs(3)), RunEnd::Deadline);
    assert_eq!(world.run_for(Duration::from_secs(3)), RunEnd::Deadline);
    assert_eq!(world.records().len(), 6);
}

#[test]
fn run_until_is_absolute() {
    let mut world = world_with_bell();
    assert_eq!(world.run_until(Duration::from_secs(3)), RunEnd::Deadline);
    assert_eq!(world.run_until(Duration::from_secs(4)), RunEnd::Deadline);
    assert_eq!(world.records().len(), 4);
}

#[test]
fn the_step_limit_can_be_lowered() {
    let mut world = world_with_bell();
    world.limit_steps(1_000);
    let end = world.run_for(Duration::from_secs(60));
    assert_eq!(end, RunEnd::OutOfSteps { host: "bell".into() });
}

#[test]
fn a_spare_host_runs_only_once_switched_on() {
    let mut world = world_with_bell();
    world.host_off("spare", HostOptions::default(), bell);
    let _ = world.run_until(Duration::from_secs(5));
    world.switch_on("spare");
    let _ = world.run_until(Duration::from_secs(8));
    assert_eq!(world.records().len(), 8 + 3);
}

#[test]
fn expect_plain_timers_overrides_host_options() {
    let mut world = empty_world();
    world.host_with("bell", HostOptions { plain_timers: false }, || async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        emit("ding");
    });
    world.expect_plain_timers();
    let _ = world.run_for(Duration::from_secs(3));
    assert_eq!(world.records().len(), 1);
}

#[test]
fn step_advances_to_the_next_timer() {
    let mut world = empty_world();
    world.host_with("bell", HostOptions { plain_timers: false }, bell);
    let _ = world.step();
    assert_eq!(world.step(), RunEnd::Deadline);
    assert_eq!(world.now(), Duration::from_secs(1));
    assert_eq!(world.records().len(), 1);
}

#[test]
#[should_panic(expected = "unknown host `spar`; expected one of: bell")]
fn switching_on_an_unknown_host_lists_the_known_ones() {
    world_with_bell().switch_on("spar");
}
