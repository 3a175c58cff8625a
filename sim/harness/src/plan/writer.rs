//! The text of a plan file, in which a trigger, a fault or a program takes one line.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use holdover_events::text::{is_layout, printable_json};
use serde::Serialize;
use serde_json::Value;
use toml::de::{DeTable, DeValue};
use toml::ser::ValueSerializer;

use super::provenance::Provenance;
use super::{Expected, FastForward, Plan, StartUps};
use crate::random::Seed;
use crate::rule::Explanation;
use crate::world::{LinkProfile, Order};

/// The prefix of a workload that is embedded as JSON because TOML cannot represent it.
pub(super) const AS_JSON: &str = "json:";

/// A [`Plan`] without its faults.
#[derive(Serialize)]
struct Settings {
    seed: Seed,
    heal_at_us: u64,
    #[serde(skip_serializing_if = "Order::is_uniform")]
    order: Order,
    link: LinkProfile,
    #[serde(skip_serializing_if = "StartUps::is_default")]
    start_ups: StartUps,
    #[serde(skip_serializing_if = "Option::is_none")]
    quiet_us: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    waits_for_jobs: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    fast_forwards: Vec<FastForward>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    isolated: BTreeSet<String>,
    work: Value,
}

/// Erasing the serializer compiles each type once, not once for each serializer in `toml`.
type Data<'a> = &'a dyn erased_serde::Serialize;

/// A table at the top of the document, after an empty line. `None` if TOML cannot represent it.
fn table(name: &str, data: Data<'_>) -> Option<String> {
    let text = toml::to_string(&std::collections::BTreeMap::from([(name, data)])).ok()?;
    Some(format!("\n{text}"))
}

/// The table `plan`, and those within it.
pub(super) fn plan(plan: &Plan) -> String {
    let Plan {
        seed,
        heal_at_us,
        order,
        link,
        start_ups,
        quiet_us,
        waits_for_jobs,
        fast_forwards,
        isolated,
        work,
        faults,
    } = plan.clone();
    let is_ambiguous = work.as_str().is_some_and(|work| work.starts_with(AS_JSON));
    let json = work.to_string();
    let mut settings = Settings {
        seed,
        heal_at_us,
        order,
        link,
        start_ups,
        quiet_us,
        waits_for_jobs,
        fast_forwards,
        isolated,
        work,
    };
    // The TOML writer leaves bidirectional controls raw.
    let as_toml =
        if is_ambiguous || json.contains(is_layout) { None } else { table("plan", &settings) };
    let mut text = as_toml.unwrap_or_else(|| {
        settings.work = format!("{AS_JSON}{}", printable_json(&json)).into();
        table("plan", &settings).expect("TOML can represent everything but the workload")
    });
    for planned in faults {
        let (trigger, fault) =
            (variant("trigger", &planned.trigger), variant("fault", &planned.fault));
        let _ = write!(text, "\n[[plan.faults]]\n{trigger}\n{fault}\n");
    }
    text
}

/// The table `provenance`, unless it is empty.
pub(super) fn provenance(provenance: &Provenance) -> String {
    if provenance.is_empty() {
        return String::new();
    }
    let mut text = "\n[provenance]\n".to_owned();
    for (key, value) in [("test", &provenance.test), ("architecture", &provenance.architecture)] {
        if let Some(value) = value {
            let _ = writeln!(text, "{key} = {}", inline(value));
        }
    }
    text + &list("programs", &provenance.programs)
}

/// The table `expected`. The explanation has dotted keys, because a table of its own would follow the digest.
pub(super) fn expected(expected: &Expected) -> String {
    let Expected {
        finding,
        fault_kinds,
        roles,
        reported_by,
        explanation,
        not_injected,
        version,
        plan_sha256,
        digest,
    } = expected;
    let Explanation { consequence, evidence, steps, further_evidence, remedies, addenda } =
        explanation;
    let entry = |key: &str, value: Data<'_>| format!("{key} = {}\n", inline(value));
    [
        "\n[expected]\n".into(),
        entry("finding", finding),
        entry("fault_kinds", fault_kinds),
        entry("roles", roles),
        reported_by.as_ref().map_or_default(|host| entry("reported_by", host)),
        entry("explanation.consequence", consequence),
        list("explanation.evidence", evidence),
        list("explanation.steps", steps),
        list("explanation.further_evidence", further_evidence),
        list("explanation.remedies", remedies),
        list("explanation.addenda", addenda),
        if not_injected.is_empty() { String::new() } else { entry("not_injected", not_injected) },
        entry("version", version),
        plan_sha256.as_ref().map_or_default(|checksum| entry("plan_sha256", checksum)),
        entry("digest", digest),
    ]
    .concat()
}

/// An array with a line for each item, or nothing if it is empty.
fn list(key: &str, items: impl IntoIterator<Item: Serialize>) -> String {
    let lines: Vec<_> = items.into_iter().map(|item| format!("    {},\n", inline(&item))).collect();
    if lines.is_empty() {
        return String::new();
    }
    format!("{key} = [\n{}]\n", lines.concat())
}

pub(super) fn inline(data: Data<'_>) -> String {
    let mut text = String::new();
    Serialize::serialize(data, ValueSerializer::new(&mut text))
        .expect("TOML can represent the value");
    text
}

/// An enum with its variants as a dotted key, as in `fault.disk.fail = { host = "db", for_us = 1 }`. It assumes that
/// the first field of a variant is no table.
fn variant(key: &str, data: Data<'_>) -> String {
    let text = inline(data);
    let (mut key, mut value) = (key.to_owned(), &*text);
    while let Some(entry) = value.strip_prefix("{ ").and_then(|rest| rest.strip_suffix(" }"))
        && let Some((name, inner)) = entry.split_once(" = ")
        && inner.starts_with('{')
    {
        (key, value) = (format!("{key}.{name}"), inner);
    }
    format!("{key} = {value}")
}

/// Rewrites the strings of a TOML document that have bidirectional controls. JSON's escapes are also TOML's.
pub(super) fn escape_layout(document: &str) -> String {
    if !document.contains(is_layout) {
        return document.into();
    }
    let mut open = Vec::new();
    if let Ok(table) = DeTable::parse(document) {
        open.extend(table.into_inner().into_iter().map(|(_, value)| value));
    }
    let mut strings = Vec::new();
    while let Some(value) = open.pop() {
        let span = value.span();
        match value.into_inner() {
            DeValue::String(text) if text.contains(is_layout) => strings.push((span, text)),
            DeValue::Array(items) => open.extend(items),
            DeValue::Table(table) => open.extend(table.into_iter().map(|(_, value)| value)),
            _ => {}
        }
    }
    strings.sort_by_key(|(span, _)| span.start);
    let mut escaped = document.to_owned();
    for (span, text) in strings.into_iter().rev() {
        escaped.replace_range(span, &printable_json(&Value::from(&*text).to_string()));
    }
    escaped
}
