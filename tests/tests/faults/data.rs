//! Faults as data: validation, serialization, descriptions and the catalogue page.

use holdover_engine::fault::{FaultKind, PlannedFault, Trigger, catalogue};
use holdover_tests::assert_rendered;

use crate::faults::sample::sample;
use crate::faults::scene::{Scene, crash, freeze, request_once, serve};

#[test]
fn a_fault_on_an_unknown_host_lists_the_known_ones() {
    let mut scene = Scene::new();
    scene.host("server", serve);
    scene.host("client", request_once);
    let trigger = Trigger::At { at_us: 0 };
    let error = scene.world.plan(PlannedFault { trigger, fault: freeze("sever", 1) }).unwrap_err();
    assert_eq!(error.to_string(), "unknown host `sever`; expected one of: server, client");
}

#[test]
fn faults_round_trip_and_describe_themselves() {
    let planned = PlannedFault {
        trigger: Trigger::Point { host: "w".into(), name: "before-effect".into(), nth: 2 },
        fault: crash("w", 3),
    };
    let text = serde_json::to_string(&planned).unwrap();
    assert_eq!(
        text,
        r#"{"trigger":{"point":{"host":"w","name":"before-effect","nth":2}},"fault":{"crash":{"host":"w","restart_after_us":3000}}}"#,
    );
    assert_eq!(serde_json::from_str::<PlannedFault>(&text).unwrap(), planned);
    let misspelt = text.replace("restart_after_us", "restart_us");
    let error = serde_json::from_str::<PlannedFault>(&misspelt).unwrap_err();
    assert!(error.to_string().contains("unknown field `restart_us`"), "{error}");
    assert_eq!(planned.trigger.to_string(), "at point before-effect of w, time 2");
    assert_eq!(planned.fault.to_string(), "crash w, restart after 3 ms");
}

#[test]
fn every_kind_has_a_unique_name_and_description() {
    for kind in FaultKind::ALL {
        let fault = sample(*kind, "here", "there", 1_000);
        assert_eq!(fault.kind(), *kind);
        let trigger = Trigger::At { at_us: 0 };
        let planned = PlannedFault { trigger, fault };
        let text = serde_json::to_string(&planned).unwrap();
        let name = match kind {
            FaultKind::OutageAfter => "proxy.outage".into(),
            _ if kind.as_proxy().is_some() => format!("proxy.{kind}"),
            _ => kind.to_string(),
        };
        let path = name.replace('.', r#"":{""#);
        assert!(text.contains(&format!(r#""fault":{{"{path}":{{"#)), "{text}");
        assert_eq!(serde_json::from_str::<PlannedFault>(&text).unwrap(), planned);
        assert!(planned.fault.to_string().contains("here"), "{}", planned.fault);
    }
    let mut words: Vec<_> =
        FaultKind::ALL.iter().map(|kind| sample(*kind, "a", "b", 10).to_string()).collect();
    words.sort_unstable();
    words.dedup();
    assert_eq!(words.len(), FaultKind::ALL.len());
}

/// `HOLDOVER_RENDER=1` regenerates the page.
#[test]
fn the_fault_catalogue_is_up_to_date() {
    assert_rendered("docs/reference/fault-catalogue.md", |_| catalogue::to_markdown());
}
