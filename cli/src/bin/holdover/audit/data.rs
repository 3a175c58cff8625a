//! The JSON report of an audit.

use holdover_audit::{Finding, Gap, RuleResult, Verdict};
use holdover_model::event::line::Field;
use serde_json::{Value, json};

use super::cited::Cited;
use super::outcome::Outcome;
use super::words;

/// Returns the object that `--json` prints.
pub(super) fn report(outcome: &Outcome) -> Value {
    let Outcome { design, report, notes, copies, .. } = outcome;
    let counts = &report.counts;
    let at = |place| notes.file_line(place).to_string();
    let cited = outcome.cited();
    let left_out =
        outcome.unread().into_iter().map(|(at, why)| json!({ "at": at.to_string(), "why": why }));
    let unrecognised = outcome.survey().map(|survey| {
        let mapping = survey.suggestions().into_iter().map(|(key, value)| format!("{key}={value}"));
        json!({ "fields": survey.fields(), "events": survey.events(), "suggested_mapping": mapping.collect::<Vec<_>>() })
    });
    let unjudged = report.unjudged.iter().map(|unjudged| {
        json!({
            "invariant": unjudged.invariant,
            "event": unjudged.event,
            "field": unjudged.field.map(Field::as_str),
            "lines": unjudged.lines,
            "first": unjudged.first.map(at),
        })
    });
    let unfinished = report.unfinished.iter().map(|unfinished| {
        json!({
            "explanation": unfinished.explanation,
            "subject": unfinished.subject,
            "last": cited.json(&unfinished.last),
        })
    });
    let unknown = report.unknown.iter().map(|unknown| {
        json!({
            "operation_id": unknown.operation_id,
            "attempt_id": outcome.citations.fields(&unknown.since).get(Field::AttemptId),
            "since": cited.json(&unknown.since),
            "lines_since": unknown.lines_since,
            "age_ns": unknown.age_ns,
        })
    });
    let model = outcome.model.as_ref().map(|model| {
        let wrong = model.wrong.as_ref().map(|(place, wrong)| {
            json!({
                "at": at(*place),
                "host": wrong.host,
                "event": wrong.event,
                "explanation": wrong.to_string(),
                "instead": wrong.instead,
                "fits": wrong.fits,
            })
        });
        json!({ "wrong": wrong, "unjudged": model.unjudged() })
    });
    let copies = copies
        .iter()
        .map(|(copy, of)| json!({ "file": copy.to_string_lossy(), "of": of.to_string_lossy() }));
    json!({
        "version": env!("CARGO_PKG_VERSION"),
        "design": design.name,
        "waits_as_designed": outcome.waits_as_designed,
        "verdict": outcome.standing().as_str(),
        "rules": outcome.rules.iter().map(rule).collect::<Vec<_>>(),
        "files_without_events": notes.files_without_events(),
        "reversed_files": notes.reversed_files(),
        "unrecognised": unrecognised,
        "broken": report.broken,
        "undetermined": report.undetermined,
        "findings": report.findings.iter().map(|one| finding(one, cited)).collect::<Vec<_>>(),
        "unjudged": unjudged.collect::<Vec<_>>(),
        "model": model,
        "left_out_count": outcome.left_out(),
        "left_out": left_out.collect::<Vec<_>>(),
        "was_stopped": outcome.was_stopped,
        "unfinished_count": report.unfinished_count,
        "unfinished": unfinished.collect::<Vec<_>>(),
        "unknown_count": report.unknown_count,
        "unknown": unknown.collect::<Vec<_>>(),
        "events": counts.events,
        "hosts": counts.hosts,
        "repeated": counts.repeated,
        "others": notes.progress().others,
        "copies": copies.collect::<Vec<_>>(),
    })
}

/// One finding, as it is in the report.
pub(super) fn finding(finding: &Finding, cited: Cited<'_>) -> Value {
    let notes = cited.notes;
    let unordered = match &finding.verdict {
        Verdict::Undetermined { unordered: Some((one, other)) } => {
            json!([notes.file_line(*one).to_string(), notes.file_line(*other).to_string()])
        }
        _ => Value::Null,
    };
    json!({
        "invariant": finding.invariant,
        "verdict": if finding.verdict == Verdict::Broken { "broken" } else { "undetermined" },
        "explanation": finding.explanation,
        "subject": finding.subject,
        "unordered": unordered,
        "rests_on": finding.rests_on.iter().map(|one| cited.json(one)).collect::<Vec<_>>(),
    })
}

fn rule(rule: &RuleResult) -> Value {
    let needs = rule.gaps.iter().filter_map(|gap| match gap {
        Gap::Event(event) => Some(json!({ "event": event, "field": null })),
        Gap::Field(event, field) => Some(json!({ "event": event, "field": field.as_str() })),
        _ => None,
    });
    json!({
        "invariant": rule.invariant,
        "status": words::status(rule).replace(' ', "-"),
        "reason": words::reason(rule),
        "violations": rule.violations,
        "could_fail": rule.could_fail,
        "needs": needs.collect::<Vec<_>>(),
    })
}
