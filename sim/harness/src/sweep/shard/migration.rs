//! The shard results and checkpoints of releases up to 0.1.6.

use std::collections::BTreeMap;

use holdover_history::check::DefaultRule;
use holdover_history::outcome::{Change, Outcome};
use holdover_history::rules::Doubt;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::plan::format_2;
use crate::rule::Subscription;

/// The notes about differences that a run passed with, each with the doubt that it has become.
const NOTES: [(&str, Doubt); 11] = [
    ("excused-records", Doubt::Recorded),
    ("failed-state", Doubt::Recorded),
    ("other-response", Doubt::OtherResponse),
    ("overtaken", Doubt::Missing),
    ("overtaken-row", Doubt::Missing),
    ("recorded-failure", Doubt::Missing),
    ("recorded-row", Doubt::Recorded),
    ("recorded-state", Doubt::Recorded),
    ("reordered-row", Doubt::Rows),
    ("row-after-other-response", Doubt::OtherResponse),
    ("waiting-row", Doubt::Recorded),
];

/// Rewrites the JSON of a shard's state in its current form.
pub(super) fn migrate(data: &mut Value) {
    migrate_failures(data);
    migrate_counts(data);
}

/// A checkpoint had each explanation as one text.
fn migrate_failures(data: &mut Value) {
    let failures = data.pointer_mut("/state/unfinished/collected/failures");
    for failure in failures.and_then(Value::as_array_mut).into_iter().flatten() {
        if let Some(stored) = failure.pointer_mut("/finding/broken/explanation")
            && let Value::String(text) = stored
        {
            *stored = json!(format_2::explanation::parse(text));
        }
    }
}

fn migrate_counts(data: &mut Value) {
    let rules = data.pointer("/state/finished/definition/rules").cloned();
    let rules: Vec<(String, String)> =
        rules.and_then(|rules| serde_json::from_value(rules).ok()).unwrap_or_default();
    for path in ["/state/finished/counts", "/state/unfinished/collected/counts"] {
        let Some(counts) = data.pointer_mut(path) else { continue };
        // The observations were further keys of `situations`. Each of the two types ignores the other's keys.
        if let Some(situations) = counts.get("situations").cloned()
            && let Some(counts) = counts.as_object_mut()
        {
            counts.entry("observations").or_insert(situations);
        }
        if let Some(observations) = counts.get_mut("observations") {
            migrate_notes(observations);
            migrate_questions(observations);
        }
        for path in ["/subscriptions", "/observations/activity/unknown_runs"] {
            if let Some(stored) = counts.pointer_mut(path)
                && let Value::Object(by_text) = stored
            {
                let pair =
                    |(text, value): (&String, &Value)| json!([subscription(text, &rules), value]);
                *stored = by_text.iter().map(pair).collect();
            }
        }
    }
}

/// Each of the [`NOTES`] becomes a question, whose evidence has its fields.
fn migrate_notes(observations: &mut Value) {
    let facts = observations.pointer_mut("/activity/stand_ins").and_then(Value::as_array_mut);
    for fact in facts.into_iter().flatten().filter_map(|entry| entry.get_mut(2)) {
        let is_kind = |(kind, _): &&(&str, Doubt)| *fact == *kind || fact.get(kind).is_some();
        let Some((kind, doubt)) = NOTES.iter().find(is_kind) else { continue };
        let mut evidence = vec![format!("An earlier release accepted this as `{kind}`.")];
        let fields = fact[kind].as_object().into_iter().flatten();
        evidence.extend(
            fields.filter_map(|(name, value)| Some(format!("{name}: {}", value.as_str()?))),
        );
        let faults = fact[kind].get("faults").cloned().unwrap_or(json!([]));
        *fact = json!({ "question": { "doubt": doubt, "evidence": evidence.join("\n"), "faults": faults } });
    }
}

fn doubt_of(stored: &Value) -> Option<Doubt> {
    match stored.as_str()? {
        "late-work" | "owner" | "unread-store" => Some(Doubt::Missing),
        "conflict" | "failed-state" | "waiting" => Some(Doubt::Rows),
        _ => Doubt::deserialize(stored).ok(),
    }
}

/// Each topic of the questions becomes the outcome of a check. Its example is the question's plan, if it has one.
fn migrate_questions(observations: &mut Value) {
    let Some(Value::Array(facts)) = observations.pointer_mut("/activity/stand_ins") else { return };
    let mut questions: Vec<_> =
        facts.extract_if(.., |fact| fact[2].get("question").is_some()).collect();
    if questions.is_empty() {
        return;
    }
    questions.sort_by_key(|fact| fact[2]["question"]["faults"].as_array().map(Vec::len));
    let plans = observations["question_plans"].as_array().cloned().unwrap_or_default();
    let mut outcomes = BTreeMap::new();
    for fact in &questions {
        let question = &fact[2]["question"];
        let Some(doubt) = doubt_of(&question["doubt"]) else { continue };
        let [host, subject, evidence] =
            [&fact[0], &fact[1], &question["evidence"]].map(|text| text.as_str().unwrap_or(""));
        let plan = plans.iter().find(|plan| {
            let open = &plan["open"];
            [&open["host"], &open["subject"], &open["question"]["doubt"]]
                == [&fact[0], &fact[1], &question["doubt"]]
        });
        let example = json!({
            "faults": plan.unwrap_or(question)["faults"],
            "toml": plan.map(|plan| &plan["toml"]),
            "evidence": Vec::from_iter(evidence.lines()),
        });
        let outcome = Outcome::of_check(host, subject, Change::InDoubt(doubt));
        outcomes.entry(outcome).or_insert((0, example)).0 += 1;
    }
    let seen = outcomes.into_iter().map(
        |(outcome, (runs, example))| json!({ "outcome": outcome, "runs": runs, "example": example }),
    );
    observations["outcomes"] = seen.collect();
}

/// Reads an entry such as `paid: charged`. The name of one of the declared `rules` may itself have a colon.
fn subscription(text: &str, rules: &[(String, String)]) -> Subscription {
    let declared = rules.iter().filter_map(|(name, _)| {
        Some((name.as_str(), text.strip_prefix(name.as_str())?.strip_prefix(": ")?))
    });
    let Some((rule, need)) = declared.max_by_key(|(name, _)| name.len()).or(text.split_once(": "))
    else {
        return match text.strip_suffix(')').and_then(|rest| rest.split_once(" (")) {
            Some((rule, part)) => Subscription::part(rule, part),
            None => Subscription::Invariant { rule: text.into() },
        };
    };
    if let Some(kind) = need.strip_suffix(" (in the runs that lack this receipt)")
        && let Ok(kind) = serde_json::from_value(kind.into())
    {
        return Subscription::missing_receipt(rule, kind);
    }
    match (need, DefaultRule::named(rule)) {
        ("output to compare", _) => Subscription::output(rule),
        ("writes to compare", Some(rule)) => Subscription::Writes(rule),
        _ => Subscription::event(rule, need),
    }
}

#[cfg(test)]
mod tests {
    use holdover_events::event::EventKind;

    use super::*;
    use crate::sweep::shard::{ShardFile, ShardState};

    #[test]
    fn each_kind_of_subscription_is_recovered() {
        let rules = ["db", "db: same"].map(|name| (name.to_owned(), String::new()));
        for (text, expected) in [
            ("paid: charged or refunded", Subscription::event("paid", "charged or refunded")),
            ("db: same: output to compare", Subscription::output("db: same")),
            ("same-data: writes to compare", Subscription::Writes(DefaultRule::SameData)),
            ("no-stale-effect", Subscription::Invariant { rule: "no-stale-effect".into() }),
            ("no-stale-effect (in part)", Subscription::part("no-stale-effect", "in part")),
            (
                "single-holder: lease-ended (in the runs that lack this receipt)",
                Subscription::missing_receipt("single-holder", EventKind::LeaseEnded),
            ),
        ] {
            assert_eq!(subscription(text, &rules), expected);
            assert_eq!(expected.to_string(), text);
        }
    }

    #[test]
    fn old_notes_and_questions_become_outcomes() {
        let question = json!({ "doubt": "owner", "evidence": "a label is missing", "faults": [] });
        let record = json!({ "record": "`LPUSH dead` to cache", "faults": ["worker was killed"] });
        let mut observations = json!({ "activity": { "stand_ins": [
            ["db", "orders", "recorded-row"],
            ["db", "orders", "compared-table"],
            ["mail", "POST /labels", { "question": question }],
            ["pay", "POST /charges", { "recorded-failure": record }],
        ] } });
        migrate_notes(&mut observations);
        migrate_questions(&mut observations);
        assert_eq!(
            observations["activity"]["stand_ins"],
            json!([["db", "orders", "compared-table"]])
        );
        let outcomes = observations["outcomes"].as_array().unwrap();
        let expected = [
            ("db", "orders", Doubt::Recorded),
            ("mail", "POST /labels", Doubt::Missing),
            ("pay", "POST /charges", Doubt::Missing),
        ];
        assert_eq!(
            outcomes.iter().map(|seen| seen["outcome"].clone()).collect::<Vec<_>>(),
            expected.map(|(host, subject, doubt)| json!(Outcome::of_check(
                host,
                subject,
                Change::InDoubt(doubt)
            )))
        );
        assert_eq!(outcomes[2]["example"]["faults"], record["faults"]);
        assert_eq!(outcomes[2]["example"]["evidence"][1], "record: `LPUSH dead` to cache");
    }

    #[test]
    fn a_released_shard_has_typed_values_that_survive_rewriting() {
        let shard = "/../../cli/tests/released/46d47f6c/shards/failing/shard-1-of-2.json";
        let bytes = std::fs::read([env!("CARGO_MANIFEST_DIR"), shard].concat()).unwrap();
        let released = ShardFile::parse(&bytes).unwrap();
        let rewritten =
            ShardFile::parse(&serde_json::to_vec(&released.envelope()).unwrap()).unwrap();
        assert_eq!(json!(rewritten), json!(released));

        let ShardState::Finished(results) = released.state else { panic!("it is finished") };
        assert!(results.counts.subscriptions[&Subscription::Writes(DefaultRule::NoStaleEffect)]);
        assert!(results.failure_site(results.failures[0].run).is_some());
        let explanation = &results.classes[0].expected.explanation;
        assert_eq!((explanation.steps.len(), explanation.remedies.len()), (3, 2));
    }
}
