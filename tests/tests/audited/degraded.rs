//! Logs of the zoo with event kinds, fields and hosts dropped, and lines duplicated and wrapped.
//!
//! A violated rule never holds while its violating events are in the log, and a safe run is never
//! broken. `HOLDOVER_LONG=1` tries twenty times as many logs.

use std::collections::{BTreeMap, BTreeSet};

use holdover::random::Seed;
use holdover::run::Run;
use holdover_audit::read::Logs;
use holdover_audit::{Audit, Conclusion, RuleStatus, Step};
use holdover_model::design::{Design, NAMED};
use holdover_model::event::line::{Field, Fields};
use holdover_model::event::{Event, EventKind};
use holdover_model::invariant::{InvariantId, Monitor};
use holdover_reference::sweep;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::subsequence;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use serde_json::json;

use super::broken_runs;

#[derive(Clone, Debug)]
struct Damage {
    kinds: Vec<EventKind>,
    fields: Vec<Field>,
    hosts: Vec<String>,
    /// For each line in turn: its envelope, and whether it is delivered twice.
    deliveries: Vec<(u8, bool)>,
}

fn events(run: &Run) -> impl Iterator<Item = (&str, &Event)> {
    run.records.iter().map(|record| (&*record.host, record.event.get().expect("a built-in event")))
}

fn some_of<T: Clone + std::fmt::Debug + 'static>(
    all: BTreeSet<T>,
) -> impl Strategy<Value = Vec<T>> {
    let all = Vec::from_iter(all);
    let count = all.len();
    prop_oneof![2 => subsequence(all.clone(), 0..=1), 1 => subsequence(all, 0..=count.div_ceil(2))]
}

fn damage(run: &Run) -> impl Strategy<Value = Damage> {
    let mut fields = BTreeSet::new();
    for (_, event) in events(run) {
        fields.extend(Fields::from(event).iter().map(|(field, _)| field));
    }
    // Without its payload, a line no longer violates `no-payload-in-evidence`.
    fields.retain(|field| ![Field::Event, Field::Payload].contains(field));
    let parts = (
        some_of(events(run).map(|(_, event)| event.kind()).collect()),
        some_of(fields),
        subsequence(vec![Field::Order, Field::Number, Field::Host], 0..=3),
        some_of(events(run).map(|(host, _)| host.to_owned()).collect()),
        vec((0..6_u8, proptest::bool::weighted(0.2)), 1..8),
    );
    parts.prop_map(|(kinds, fields, stamps, hosts, deliveries)| Damage {
        kinds,
        fields: [fields, stamps].concat(),
        hosts,
        deliveries,
    })
}

fn wrap(fields: &Fields<'_>, envelope: u8) -> String {
    let line = json!(fields).to_string();
    match envelope {
        0 => line,
        1 => json!({ "log": line + "\n", "stream": "stdout" }).to_string(),
        2 => format!("2026-09-21T14:13:00Z stdout F {line}"),
        3 => json!({ "logRecords": [{ "body": { "stringValue": line } }] }).to_string(),
        4 => format!("{:#}", json!({ "jsonPayload": fields })),
        _ => {
            let pairs =
                fields.iter().map(|(field, value)| format!("{}={}", field.as_str(), json!(value)));
            pairs.collect::<Vec<_>>().join(" ")
        }
    }
}

impl Damage {
    fn keeps(&self, (host, event): (&str, &Event)) -> bool {
        !self.kinds.contains(&event.kind()) && !self.hosts.iter().any(|dropped| dropped == host)
    }

    fn audit(&self, design: &Design, run: &Run, is_at_rest: bool) -> Conclusion {
        let mut files = BTreeMap::from([("empty", String::new())]);
        let lines = events(run).zip(1_u64..).zip(self.deliveries.iter().cycle());
        for (((host, event), number), (envelope, is_doubled)) in
            lines.filter(|((line, _), _)| self.keeps(*line))
        {
            let (mut all, mut kept) = (Fields::from(event), Fields::default());
            all.set(Field::Host, host);
            all.set(Field::Number, number);
            all.set(Field::Order, number);
            for (field, value) in all.iter().filter(|(field, _)| !self.fields.contains(field)) {
                kept.set(field, value.clone());
            }
            let line = wrap(&kept, *envelope) + "\n";
            files.entry(host).or_default().push_str(&line.repeat(1 + usize::from(*is_doubled)));
        }
        let directory = tempfile::tempdir().unwrap();
        for (host, text) in files {
            std::fs::write(directory.path().join(host), text).unwrap();
        }
        let Logs { logs, notes, .. } = Logs::open(&[directory.path().into()], false).unwrap();
        let audit = Audit::new(design, logs);
        let mut audit = if is_at_rest { audit.ending_at_rest() } else { audit };
        while !matches!(audit.step(), Step::Done) {}
        assert_eq!(notes.troubles(0), [], "every envelope is supported");
        audit.conclude()
    }
}

/// Checks a property on random damage to a run, and returns the shrunk failure.
fn failure(
    run: &Run,
    seed: u64,
    property: impl Fn(Damage) -> Result<(), TestCaseError>,
) -> Option<String> {
    let cases = if std::env::var_os("HOLDOVER_LONG").is_some() { 400 } else { 20 };
    let config = Config {
        cases,
        rng_seed: RngSeed::Fixed(seed),
        failure_persistence: None,
        ..Config::default()
    };
    TestRunner::new(config).run(&damage(run), property).err().map(|error| format!("{error:?}"))
}

/// Returns each violation of a run with its violating events.
fn violations<'a>(design: &Design, run: &'a Run) -> Vec<(InvariantId, Vec<(&'a str, &'a Event)>)> {
    let (mut monitor, mut found) = (Monitor::new(design.guarantee), Vec::new());
    for (index, line) in events(run).enumerate() {
        for violation in monitor.observe_each(line.1) {
            let rule = violation.invariant;
            // Two intents for one operation take two events, which may be of different kinds.
            let first = events(run).take(index).find(|(_, event)| {
                rule == InvariantId::OneIntentPerOperation
                    && rule.speaks_of().contains(&event.kind())
                    && event.operation_id() == line.1.operation_id()
            });
            found.push((rule, first.into_iter().chain([line]).collect()));
        }
    }
    found
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_violated_rule_never_holds() {
    let mut failures = Vec::new();
    for ((truth, run), seed) in broken_runs().zip(0..) {
        let violations = violations(&truth.design, &run);
        assert!(
            !violations.is_empty() || truth.broken.contains(&InvariantId::EveryOperationSettles)
        );
        failures.extend(failure(&run, seed, |damage| {
            let rules = damage.audit(&truth.design, &run, false).rules;
            for (rule, _) in
                violations.iter().filter(|(_, lines)| lines.iter().all(|line| damage.keeps(*line)))
            {
                let status = rules.iter().find(|one| one.invariant == *rule).unwrap().status();
                prop_assert!(status != RuleStatus::Holds, "{}: {rule} holds", truth.design.name);
            }
            Ok(())
        }));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_safe_run_is_never_broken() {
    let mut failures = Vec::new();
    let designs = NAMED.iter().map(|(name, _)| Design::named(name).unwrap());
    for (design, index) in designs.filter(|design| design.expect.is_empty()).zip(0..) {
        for seed in index * 3..index * 3 + 3 {
            let run = sweep(design.clone()).run_seed(Seed(seed));
            assert_eq!(run.finding, None, "{}, seed {seed}", design.name);
            failures.extend(failure(&run, seed, |damage| {
                let report = damage.audit(&design, &run, true).report;
                let broken = report
                    .findings
                    .iter()
                    .find(|one| one.verdict == holdover_audit::Verdict::Broken);
                let explanation = broken.map(|finding| &finding.explanation);
                prop_assert!(broken.is_none(), "{}, seed {seed}: {explanation:?}", design.name);
                Ok(())
            }));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
