//! The timeline of the lines that a finding rests on.

use holdover::trace::Trace;
use holdover_audit::Finding;

use super::outcome::Outcome;

/// The trace of a finding.
pub(super) fn of(finding: &Finding, outcome: &Outcome) -> Trace {
    let notes = &outcome.notes;
    let host = |witness| outcome.cited().host(witness);
    let events = finding.rests_on.iter().map(|witness| (host(witness), witness.event.clone()));
    let events: Vec<_> = events.collect();
    let design = &outcome.design.name;
    let mut trace = Trace::recorded(design, &events, finding.invariant, &finding.explanation);
    for (witness, event) in finding.rests_on.iter().zip(&mut trace.events) {
        event.fields = serde_json::json!(outcome.citations.fields(witness));
        event.text =
            format!("{} ({})", outcome.cited().text(witness), notes.file_line(witness.place));
    }
    trace
}
