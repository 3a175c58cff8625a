//! Custom event types are evidence, like the built-in ones.

use std::time::Duration;

use holdover::emit;
use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::run::Run;
use holdover::system::system;
use holdover::time::sleep;
use holdover_harness::report::{Page, timeline};
use serde::Serialize;

use super::run_with;

#[derive(Debug, Serialize)]
struct CardCharged {
    cents: u64,
}

#[derive(Debug, Serialize)]
enum Parcel {
    Sent { to: String },
    CameBack,
}

fn charges(cents: u64, faults: Vec<PlannedFault>) -> Run {
    let shop = system("shop", move |world| {
        world.client("buyer", move || async move {
            emit(CardCharged { cents });
            sleep(Duration::from_millis(1)).await;
            emit(Parcel::Sent { to: "Mrs Miller".into() });
            emit(Parcel::CameBack);
        });
    });
    run_with(shop, faults)
}

#[test]
fn event_contents_enter_the_digest() {
    let digest = |cents| charges(cents, Vec::new()).digest;
    assert_eq!(digest(4_200), digest(4_200));
    assert_ne!(digest(4_200), digest(4_201));
}

#[test]
fn custom_events_are_shown_and_found_by_type() {
    let run = charges(4_200, Vec::new());
    let text = timeline::of(&run, &[], Page::default());
    for part in ["buyer", "CardCharged { cents: 4200 }", "Mrs Miller", "CameBack"] {
        assert!(text.contains(part), "no {part} in {text}");
    }
    let kinds: Vec<_> = run.records.iter().map(|record| record.event.kind().to_string()).collect();
    assert_eq!(kinds, ["card-charged", "sent", "came-back"]);
    let charged = run.records.iter().filter_map(|record| record.event.get::<CardCharged>());
    assert_eq!(charged.map(|charged| charged.cents).collect::<Vec<_>>(), [4_200]);
}

#[test]
fn a_custom_event_can_trigger_a_fault() {
    let at = |kind: &str| PlannedFault {
        trigger: Trigger::Event { kind: kind.into(), nth: 1, host: None },
        fault: Fault::Freeze { host: "buyer".into(), for_us: 40_000 },
    };
    let run = charges(1, vec![at("card-charged"), at("card-declined")]);
    assert_eq!(run.faults_fired.len(), 1, "nothing was declined");
    assert!(
        run.settled_at >= Duration::from_millis(40),
        "the freeze was injected: {:?}",
        run.settled_at
    );
}
