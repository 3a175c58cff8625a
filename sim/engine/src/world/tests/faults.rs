//! Manual and planned faults.

use super::*;

#[test]
fn lookup_returns_a_bindable_address() {
    let mut world = empty_world();

    world.client("anna", || async {
        let socket = UdpSocket::bind((lookup("anna"), 80)).await.unwrap();
        assert_eq!(socket.local_addr().unwrap().ip(), lookup("anna"));
    });
    assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
}

#[test]
fn repair_ends_a_partition_of_groups() {
    let mut world = empty_world();
    world.host("anna", || async {});
    world.host("shop", || async {});
    let groups = vec![vec!["anna".into()], vec!["shop".into()]];
    world.by_hand().strike(Fault::PartitionGroups { groups, for_us: FOR_EVER_US });
    let _ = world.run_for(Duration::from_secs(2));
    world.by_hand().repair("anna", "shop");
    assert_eq!(world.plan_so_far()[0].fault.to_string(), "partition anna | shop for 2 s");
}

#[test]
fn repair_one_way_leaves_the_reverse_cut() {
    let mut world = empty_world();
    world.host("anna", || async {});
    world.host("shop", || async {});
    world.by_hand().partition("anna", "shop");
    let _ = world.run_for(Duration::from_secs(2));
    world.by_hand().repair_one_way("anna", "shop");
    let plan = world.plan_so_far();
    assert_eq!(plan[0].fault.to_string(), "cut anna -> shop for 2 s");
    assert_eq!(plan[1].fault.to_string(), "cut shop -> anna for ever");
}

#[test]
fn held_datagrams_arrive_on_release() {
    async fn shop() {
        let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
        while socket.recv_from(&mut [0; 8]).await.is_ok() {
            emit("ordered");
        }
    }
    let mut world = empty_world();
    world.host("shop", shop);
    world.client("anna", || async {
        let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
        for _ in 0..5 {
            socket.send_to(b"order", "shop:80").await.unwrap();
            sleep(Duration::from_secs(1)).await;
        }
    });
    world.by_hand().hold("anna", "shop");
    let _ = world.run_until(Duration::from_secs(10));
    assert_eq!(world.records().len(), 0);
    world.by_hand().release("anna", "shop");
    let _ = world.run_until(Duration::from_secs(11));
    assert_eq!(world.records().len(), 5);
}

#[test]
fn release_ends_a_one_way_hold() {
    let mut world = empty_world();
    world.host("anna", || async {});
    world.host("shop", || async {});
    world.by_hand().hold_one_way("anna", "shop");
    let _ = world.run_for(Duration::from_secs(2));
    world.by_hand().release("anna", "shop");
    assert_eq!(world.plan_so_far()[0].fault.to_string(), "hold anna -> shop for 2 s");
}

#[test]
fn release_one_way_leaves_the_reverse_held() {
    let mut world = empty_world();
    world.host("anna", || async {});
    world.host("shop", || async {});
    world.by_hand().hold("anna", "shop");
    world.by_hand().release_one_way("shop", "anna");
    assert_eq!(world.plan_so_far()[0].fault.to_string(), "hold anna -> shop for ever");
}

#[test]
fn a_frozen_host_does_not_run() {
    let mut world = world_with_bell();
    let _ = world.run_until(Duration::from_secs(3));
    world.by_hand().freeze("bell");
    let _ = world.run_until(Duration::from_secs(8));
    assert_eq!(world.records().len(), 3);
}

#[test]
fn a_host_frozen_before_boot_starts_on_thaw() {
    let mut world = world_with_bell();
    world.by_hand().freeze("bell");
    let _ = world.run_until(Duration::from_secs(5));
    world.by_hand().thaw("bell");
    let _ = world.run_until(Duration::from_secs(8));
    assert_eq!(world.records().len(), 3);
}

#[test]
fn bounce_restarts_a_running_host() {
    let mut world = world_with_bell();
    let _ = world.run_until(Duration::from_millis(3_500));
    world.by_hand().bounce("bell");
    let _ = world.run_until(Duration::from_secs(5));
    assert_eq!(world.records()[3].at_ns, 4_500_000_000);
}

#[test]
fn a_crash_at_the_sync_point_loses_the_file() {
    let mut world = empty_world();
    world.host("bell", || async {
        emit(fs::exists("/rung"));
        fs::write("/rung", "once").unwrap();
        fs::File::open("/rung").unwrap().sync_all().unwrap();
    });
    let trigger = Trigger::Point { host: "bell".into(), name: fs::SYNC.into(), nth: 1 };
    let fault = Fault::Crash { host: "bell".into(), restart_after_us: 1_000_000 };
    world.plan(PlannedFault { trigger, fault }).unwrap();
    let _ = world.run_for(Duration::from_secs(3));
    assert_eq!(world.records()[1].event.get(), Some(&false));
}

#[test]
fn heal_restarts_a_crashed_host() {
    let mut world = world_with_bell();
    let an_hour_us = 3_600_000_000;
    world
        .plan(PlannedFault {
            trigger: Trigger::At { at_us: 1_500_000 },
            fault: Fault::Crash { host: "bell".into(), restart_after_us: an_hour_us },
        })
        .unwrap();
    let _ = world.run_for(Duration::from_secs(5));
    assert_eq!(world.records().len(), 1);
    world.heal();
    let _ = world.run_for(Duration::from_secs(3));
    assert_eq!(world.records().len(), 4);
}

#[test]
fn heal_at_waits_for_its_time() {
    let mut world = world_with_bell();
    let crash = Fault::Crash { host: "bell".into(), restart_after_us: 3_600_000_000 };
    let crash = PlannedFault { trigger: Trigger::At { at_us: 1_500_000 }, fault: crash };
    world.plan(crash).unwrap();
    world.heal_at(Duration::from_secs(5));
    let _ = world.run_until(Duration::from_secs(8));
    assert_eq!(world.records().len(), 4);
}
