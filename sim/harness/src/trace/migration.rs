//! The values that releases up to 0.1.6 wrote only inside other values of a trace.

use std::borrow::Cow;

use super::{Log, Mark, Trace};
use crate::plan::format_2;

const MARK_LEVEL: &str = "RELEVANT";

/// The manual of 0.1.6 tells programs to find the marks among the logs, so a file has a copy there.
pub(super) fn with_marks_in_logs(trace: &Trace) -> Cow<'_, Trace> {
    if trace.marks.is_empty() {
        return Cow::Borrowed(trace);
    }
    let mut stored = trace.clone();
    for Mark { place, host, remark: text } in trace.marks.iter().cloned() {
        stored.logs.push(Log { place, host, level: MARK_LEVEL.into(), text, spans: Vec::new() });
    }
    stored.logs.sort_by_key(|log| log.place);
    Cow::Owned(stored)
}

pub(super) fn take_marks_from_logs(trace: &mut Trace) {
    let copies = trace.logs.extract_if(.., |log| log.level == MARK_LEVEL);
    let marks =
        copies.map(|Log { place, host, text, .. }| Mark { place, host, remark: text }).collect();
    if trace.marks.is_empty() {
        trace.marks = marks;
    }
}

/// Fills in `found.parts`, `steps` and `notes` from the sentences.
pub(super) fn recover_parts(trace: &mut Trace) {
    let Some(found) = &mut trace.found else { return };
    found.parts = format_2::explanation::parse(&found.explanation);
    for sentence in &trace.explanation {
        // A trace that was made without a report starts with the finding itself.
        if sentence.trim_end_matches('.') == found.explanation.trim_end_matches('.') {
            continue;
        }
        match sentence.strip_prefix(&format!("{}. ", trace.steps.len() + 1)) {
            Some(step) => trace.steps.push(step.into()),
            None => trace.notes.push(sentence.clone()),
        }
    }
}
