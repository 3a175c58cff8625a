//! Values that a handler copies from a provider's events to another API.

use crate::rules::stale;
use crate::testing::Link::Works;
use crate::testing::{Script, baseline, history};
use crate::webhook::{EventState, SentEvent};

/// Each delivery is an event's type, and the value that its handler writes.
fn handles<'a>(deliveries: [(&'a str, &'a str); 2]) -> impl Fn(&mut Script) + 'a {
    move |script| {
        for (kind, value) in deliveries {
            script.webhook(&format!(r#"{{"type":"{kind}"}}"#), |script| {
                script.call("web", &format!(r#"PUT /shops/mine {{"state":"{value}"}}"#), Works);
            });
        }
    }
}

/// The values are those for the first and the second event. The run receives the second event first.
fn is_stale(usual: [&str; 2], own: [&str; 2]) -> bool {
    let usual = handles([("applied", usual[0]), ("approved", usual[1])]);
    has_violation(usual, handles([("approved", own[1]), ("applied", own[0])]))
}

/// The run's events were created in the reverse order of their deliveries.
fn has_violation(usual: impl Fn(&mut Script), own: impl Fn(&mut Script)) -> bool {
    let mut run = history(&[], own);
    let deliveries = run.operations.iter().rev().filter(|call| call.webhook.is_some());
    let events = deliveries.map(|call| SentEvent {
        host: "api".into(),
        kind: "seller".into(),
        attempts: call.sent.clone(),
        miss: None,
        state: EventState::Acknowledged,
    });
    run.events = events.collect();
    !stale::violations(&run, &baseline(&[], usual)).is_empty()
}

#[test]
fn an_overtaken_event_must_not_restore_its_value() {
    assert!(is_stale(["closed", "open"], ["closed", "open"]));
    assert!(!is_stale(["closed", "open"], ["open", "open"]));
}

#[test]
fn the_type_of_the_latest_delivery_is_not_stale() {
    assert!(!is_stale(["applied", "approved"], ["applied", "approved"]));
}

#[test]
fn a_late_event_makes_the_write_of_another_service_stale() {
    let script = |steps: [(&'static str, &'static str); 2]| {
        move |script: &mut Script| {
            for (kind, _) in steps {
                script.webhook(&format!(r#"{{"type":"{kind}"}}"#), |_| ());
            }
            for (_, writer) in steps {
                script.call(writer, &format!(r#"PUT /shops/mine {{"seen":"by {writer}"}}"#), Works);
            }
        }
    };
    let [first, second] = [("applied", "web"), ("approved", "worker")];
    assert!(has_violation(script([first, second]), script([second, first])));
}
