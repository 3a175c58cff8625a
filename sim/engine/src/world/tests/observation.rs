//! Records, traces and counters.

use super::*;

#[test]
fn a_watcher_sees_each_sleep() {
    let mut world = world_with_bell();
    let (seen, sights) = std::sync::mpsc::channel();
    world.watch(move |sight| {
        if let Sight::Waits { for_ns, .. } = *sight {
            seen.send(for_ns).unwrap();
        }
    });
    let _ = world.run_for(Duration::from_millis(1_500));
    assert_eq!(sights.try_iter().collect::<Vec<_>>(), [1_000_000_000; 2]);
}

#[test]
fn a_trace_starts_when_recording_does() {
    let mut world = world_with_bell();
    let _ = world.run_for(Duration::from_secs(2));
    world.record_trace();
    let _ = world.run_for(Duration::from_secs(1));
    assert_eq!(world.trace().len(), 1);
}

#[test]
fn a_moment_displays_time_host_and_event() {
    let mut world = world_with_bell();
    world.record_trace();
    let _ = world.run_for(Duration::from_secs(3));
    assert_eq!(world.trace()[1].to_string(), r#"2000.000000 ms, bell: event: "ding""#);
}

#[test]
fn a_pending_fault_is_not_listed_as_fired() {
    let mut world = world_with_bell();
    for at_us in [1_500_000, 60_000_000] {
        let fault = Fault::Freeze { host: "bell".into(), for_us: 2_000_000 };
        world.plan(PlannedFault { trigger: Trigger::At { at_us }, fault }).unwrap();
    }
    let _ = world.run_for(Duration::from_secs(5));
    assert_eq!(world.faults_fired().len(), 1);
}

#[test]
fn idle_time_takes_no_steps() {
    let mut world = empty_world();
    world.host_with("bell", HostOptions { plain_timers: false }, bell);
    let _ = world.run_for(Duration::from_secs(3));
    let steps = world.steps();
    let _ = world.run_for(Duration::from_millis(900));
    assert_eq!(world.steps(), steps);
}

#[test]
fn the_packet_count_includes_icmp() {
    let mut world = world_with_bell();
    world.client("ringer", || async {
        let socket = UdpSocket::bind("0.0.0.0:80").await?;
        socket.send_to(b"ring", "bell:80").await.map(drop)
    });
    let _ = world.run_for(Duration::from_secs(3));
    assert_eq!(world.packets(), 2);
}

#[test]
fn the_pulse_advances_with_the_run() {
    let mut world = world_with_bell();
    let pulse = world.pulse();
    let _ = world.run_for(Duration::from_secs(1));
    let before = pulse.beats();
    let _ = world.run_for(Duration::from_secs(1));
    assert!(pulse.beats() > before);
}

#[test]
fn the_pulse_names_the_last_host() {
    let mut world = world_with_bell();
    let pulse = world.pulse();
    assert_eq!(pulse.host(), None);
    let _ = world.run_for(Duration::from_secs(1));
    assert_eq!(pulse.host().as_deref(), Some("bell"));
}

#[test]
fn a_record_has_host_time_and_event() {
    let mut world = world_with_bell();
    let _ = world.run_for(Duration::from_secs(3));
    let record = &world.records()[1];
    assert_eq!((&*record.host, record.at_ns), ("bell", 2_000_000_000));
    assert_eq!(record.event.get(), Some(&"ding"));
}

#[test]
fn a_fired_fault_counts_earlier_events() {
    let mut world = world_with_bell();
    world
        .plan(PlannedFault {
            trigger: Trigger::At { at_us: 1_500_000 },
            fault: Fault::Freeze { host: "bell".into(), for_us: 2_000_000 },
        })
        .unwrap();
    let _ = world.run_for(Duration::from_secs(3));
    let fired = &world.faults_fired()[0];
    assert_eq!(fired.after_events, 1);
    assert_eq!(fired.fault.to_string(), "freeze bell for 2 s");
}

#[test]
fn a_traced_packet_has_receiver_and_payload() {
    let mut world = world_with_bell();
    world.client("ringer", || async {
        let socket = UdpSocket::bind("0.0.0.0:80").await?;
        socket.send_to(b"ring", "bell:80").await.map(drop)
    });
    world.record_trace();
    let _ = world.run_for(Duration::from_secs(3));
    let trace = world.trace();
    let sent = trace.iter().find_map(|moment| match &moment.what {
        What::Packet { to, payload, .. } => Some((&**to, &**payload)),
        _ => None,
    });
    assert_eq!(sent, Some(("bell", &b"ring"[..])));
}

#[test]
fn a_difference_shows_the_other_moment() {
    let moment = |sound: &'static str| Moment {
        at: Duration::from_secs(1),
        host: Some("bell".into()),
        what: What::Event(Evidence::new(sound)),
    };
    let difference = moment("ding").difference(&moment("dong"));
    assert!(difference.ends_with(r#"in the other run: 1000.000000 ms, bell: event: "dong""#));
}
