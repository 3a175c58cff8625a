//! Rust rules over the events that programs print.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use holdover::events::design::guarantee::Guarantee;
use holdover::events::invariant::InvariantId;
use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::plan::Plan;
use holdover::process::{EventPattern, Mapping, Program};
use holdover::run::{Finding, Run};
use holdover_harness::rule::{Invariants, Rule, Rules, fields_of, holds};
use serde_json::json;

fn printing(lines: &[&str]) -> Program {
    Program::new("sh").args(["-c", r#"for line; do printf '%s\n' "$line"; done"#, "sh"]).args(lines)
}

fn run(program: Program, rules: fn() -> Rules, faults: Vec<PlannedFault>) -> Run {
    let system =
        holdover::system("shop", move |world| world.program_client("till", program.clone()));
    let plan = Plan { faults, ..holdover::search::quiet(().into()) };
    holdover::run::run(&system.rule(rules).into(), &plan).unwrap()
}

fn finding(lines: &[&str], rules: fn() -> Rules) -> String {
    let finding = run(printing(lines), rules, Vec::new()).finding;
    finding.map_or_default(|one| format!("{}: {}", one.class(), one.explanation()))
}

fn positive() -> Rules {
    #[derive(serde::Deserialize)]
    struct Charged {
        cents: i64,
    }
    let rule = Rule::new("positive", "Charges are positive.", ());
    rule.on_event("charged", |(), Charged { cents }| holds(*cents > 0, || cents.to_string())).into()
}

fn fenced() -> Rules {
    Invariants::claiming(Guarantee::default()).only(&[InvariantId::NoStaleEffect]).into()
}

#[test]
fn a_rule_receives_events_by_name() {
    assert_eq!(finding(&[r#"{"event":"charged","cents":5}"#], positive), "");
    assert_eq!(
        finding(&[r#"INFO {"event":"charged","extra":{"cents":-5}}"#], positive),
        "positive: -5"
    );
    assert!(finding(&[r#"{"event":"charged"}"#], positive).contains("missing field `cents`"));
    let other = run(printing(&[r#"{"event":"refunded"}"#]), positive, Vec::new());
    assert_eq!(
        other.heard,
        [(holdover_harness::rule::Subscription::event("positive", "charged"), false)]
    );
}

#[test]
fn a_rule_receives_events_that_are_printed_as_maps() {
    for template in [
        "{'event': 'charged', 'cents': $}",
        "INFO:root:{'cents': $,\n 'event': 'charged'}",
        "{\n  event: 'charged',\n  cents: $\n}",
        r#"{:event=>"charged", :cents=>$}"#,
        "map[cents:$ event:charged]",
    ] {
        assert_eq!(finding(&[&template.replace('$', "-5")], positive), "positive: -5");
        assert_eq!(finding(&[&template.replace('$', "5")], positive), "");
    }
}

#[test]
fn a_rule_receives_the_numbers_that_a_pattern_captures() {
    let pattern = EventPattern::new("charged", r"Charged (?<cents>-?\d+) cents").unwrap();
    for (line, expected) in [("Charged 5 cents", None), ("Charged -5 cents", Some("positive"))] {
        let run = run(printing(&[line]).event_pattern(pattern.clone()), positive, Vec::new());
        assert_eq!(run.finding.as_ref().map(Finding::class), expected);
    }
}

#[test]
fn fields_keep_their_types() {
    let line =
        r#"{"event":"wrote","type":"dispatched","fencing_token":3,"rate":0.5,"tags":["7",null]}"#;
    let record = &run(printing(&["starting", line]), Rules::none, Vec::new()).records[0];
    assert_eq!(record.event.kind(), "wrote");
    assert_eq!(
        fields_of(record),
        json!({"type": "dispatched", "fencing_token": 3, "rate": 0.5, "tags": ["7", null]})
    );
    assert!(run(printing(&[line]).without_events(), Rules::none, Vec::new()).records.is_empty());
}

#[test]
fn mapped_names_reach_the_built_in_invariants() {
    let mut mapping = Mapping::default();
    mapping.insert("effect-committed", "wrote").unwrap();
    mapping.insert("epoch", "token").unwrap();
    for (tokens, expected) in [([41, 42], None), ([42, 41], Some("no-stale-effect"))] {
        let [first, second] = tokens.map(|token| {
            format!("event=wrote operation_id=op{token} resource=r worker=w{token} token={token}")
        });
        let run = run(printing(&[&first, &second]).mapping(mapping.clone()), fenced, Vec::new());
        assert_eq!(run.finding.as_ref().map(Finding::class), expected);
    }
}

#[test]
fn an_unreadable_event_is_a_finding() {
    for line in [
        r#"{"event":"effect-committed","resource":"r"}"#,
        r#"{"event":"effect-comitted","operation_id":"a","resource":"r","worker":"w","epoch":1}"#,
        "{'event': 'effect-committed', 'operation_id': 'a', 'epoch': 1}",
        r#"{"event":"charged","cents":NaN}"#,
        r#"{"event":"charged","cents":"#,
        "{'event': 'charged', 'cents': 5,",
    ] {
        assert!(finding(&[line], Rules::none).starts_with("evidence-is-whole"), "{line}");
    }
    let traceback = [
        r#"    print(json.dumps({"event": "charged", "cents": cents}))"#,
        "{",
        "  code: 'EPIPE'",
        "}",
    ];
    assert_eq!(finding(&traceback, positive), "");
}

#[test]
fn an_event_triggers_a_fault_before_the_program_continues() {
    let trigger = Trigger::Event { kind: "job.claimed".into(), nth: 1, host: None };
    let fault = Fault::Freeze { host: "till".into(), for_us: 1_000_000 };
    let program = printing(&[r#"{"event":"job.claimed"}"#, r#"{"event":"job.done"}"#]);
    let run = run(program, Rules::none, vec![PlannedFault { trigger, fault }]);
    assert_eq!((run.records[1].at_ns - run.records[0].at_ns) / 1_000_000_000, 1);
}

#[test]
fn an_invariant_does_not_pass_on_a_placeholder() {
    let rules = || {
        Invariants::claiming(Guarantee::default())
            .only(&[InvariantId::OneIntentPerOperation])
            .into()
    };
    let line = "event=effect-committed operation_id=a resource=r worker=w epoch=1";
    assert!(finding(&[line], rules).contains("lacks `intent_hash`"));
    assert_eq!(finding(&[&format!("{line} intent_hash=abc")], rules), "");
}
