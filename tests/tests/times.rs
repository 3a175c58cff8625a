//! For any value of a time in a plan, the plan either finishes quickly or is refused with that field's name.

use std::collections::BTreeSet;
use std::time::Duration;

use holdover::fault::{FaultKind, PlannedFault, Trigger};
use holdover::net::UdpSocket;
use holdover::plan::{Plan, PlanError, SavedPlan};
use holdover::random::Seed;
use holdover::run::{Run, run};
use holdover::search::quiet;
use holdover::system::AnySystem;
use holdover::time::timeout;
use holdover_harness::sweep::{replay, save};
use holdover_model::design::Design;
use holdover_reference::Reference;
use serde_json::{Value, json};

use crate::faults::sample::{general_kinds, sample};

/// A run of this many steps takes at most a second.
const STEPS_MAX: u64 = 300_000;

/// The JSON pointers of all times in a plan.
fn times(value: &Value, at: &str) -> Vec<String> {
    match value {
        Value::Object(fields) => {
            fields.iter().flat_map(|(name, value)| times(value, &format!("{at}/{name}"))).collect()
        }
        Value::Array(items) => {
            let items = items.iter().enumerate();
            items.flat_map(|(index, item)| times(item, &format!("{at}/{index}"))).collect()
        }
        Value::Number(_) if at.ends_with("_us") || at.contains("_us_") => vec![at.into()],
        _ => Vec::new(),
    }
}

/// Runs a plan with each selected time set to 0, 1 and its maximum. Returns the fields for which it was refused.
fn refused(
    system: &AnySystem,
    plan: &Plan,
    is_selected: impl Fn(&str) -> bool,
) -> BTreeSet<String> {
    let data = serde_json::to_value(plan).unwrap();
    let mut refused = BTreeSet::new();
    for at in times(&data, "").into_iter().filter(|at| is_selected(at)) {
        let with = |us: Value| {
            let mut data = data.clone();
            *data.pointer_mut(&at).unwrap() = us;
            serde_json::from_value::<Plan>(data)
        };
        // Signed fields have a smaller maximum.
        let largest = with(u64::MAX.into()).or_else(|_| with(i64::MAX.into()));
        for plan in [with(0.into()), with(1.into()), largest] {
            let plan = plan.unwrap();
            match run(system, &plan) {
                Ok(Run { finding, steps, .. }) => {
                    assert!(steps < STEPS_MAX, "{at}: {steps} steps, {finding:?}");
                }
                Err(error) => {
                    let field = at.rsplit('/').next().unwrap();
                    let name = field.replace("_us_min", "").replace("_us_max", "");
                    assert!(error.to_string().contains(&name), "{at}: {error}");
                    refused.insert(field.to_owned());
                }
            }
        }
    }
    refused
}

/// One plan for each kind of fault.
fn with_faults(plan: &Plan, from: &str, to: &str) -> Vec<Plan> {
    let planned = |kind: &FaultKind| {
        let from = if *kind == FaultKind::Restore { "authority" } else { from };
        let trigger = Trigger::At { at_us: 10_000 };
        vec![PlannedFault { trigger, fault: sample(*kind, from, to, 200_000) }]
    };
    let faults = general_kinds().map(planned);
    faults.map(|faults| Plan { faults, ..plan.clone() }).collect()
}

#[test]
fn any_time_in_a_plan_of_the_reference_system() {
    let system = AnySystem::from(Reference::new(Design::default()));
    let mut plan = holdover_reference::sweep(Design::default()).plan(Seed(7));
    plan.faults.clear();
    plan.work["interventions"] =
        json!([{ "at_us": 1_000, "intervention": { "revoke": "billing-limit" } }]);
    plan.work["timing"]["retention_us"] = 1_000_000.into();
    let waits = plan.work["timing"].as_object().unwrap().keys().map(String::as_str);
    let others = ["at_us", "begin_at_us", "heal_at_us", "latency_us_max", "latency_us_min"];
    let expected: BTreeSet<_> = waits.chain(others).map(str::to_owned).collect();
    assert_eq!(refused(&system, &plan, |_| true), expected);
    for plan in with_faults(&plan, "worker-A", "destination") {
        assert_eq!(refused(&system, &plan, |at| at.starts_with("/faults")), BTreeSet::new());
    }
}

#[test]
fn any_time_in_a_plan_of_another_system() {
    let echo = holdover::system("echo", |world| {
        world.host("server", || async {
            let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
            while let Ok((_, from)) = socket.recv_from(&mut [0; 8]).await {
                let _ = socket.send_to(b"there", from).await;
            }
        });
        world.client("client", || async {
            let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
            let mut answered = 0;
            while answered < 20 {
                let _ = socket.send_to(b"there?", "server:7").await;
                let answer =
                    timeout(Duration::from_millis(20), socket.recv_from(&mut [0; 8])).await;
                answered += u32::from(answer.is_ok());
            }
        });
    });
    let system = AnySystem::from(echo.settles_within(Duration::MAX));
    let plan = quiet(system.simplest());
    let expected = ["heal_at_us", "latency_us_max", "latency_us_min"].map(str::to_owned);
    assert_eq!(refused(&system, &plan, |_| true), expected.into());
    for plan in with_faults(&plan, "server", "client") {
        if system.admits(&plan).is_ok() {
            assert_eq!(refused(&system, &plan, |at| at.starts_with("/faults")), BTreeSet::new());
        }
    }
}

#[test]
fn an_invalid_time_in_a_file_names_its_line() {
    let system = AnySystem::from(Reference::new(Design::default()));
    let mut plan = holdover_reference::sweep(Design::default()).plan(Seed(7));
    plan.work["timing"]["resend_us"] = 0.into();
    let directory = tempfile::tempdir().unwrap();
    let file = save(&system, &plan, None, [0; 32]).save(directory.path()).unwrap();
    let error = replay(&system, SavedPlan::load(&file).unwrap()).unwrap_err().in_file(&file);
    let PlanError::InFile { line: Some(line), .. } = error else { panic!("{error}") };
    let text = std::fs::read_to_string(&file).unwrap();
    assert_eq!(text.lines().nth(line - 1), Some("resend_us = 0"));
    assert!(
        error
            .to_string()
            .ends_with("`timing.resend_us`: 0 us; from 10000 to 86400000000 are accepted"),
        "{error}"
    );
}
