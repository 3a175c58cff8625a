//! The values that releases up to 0.1.6 wrote only inside other values of a trace.

use super::{Log, Mark, Trace};
use crate::plan::format_2;

const MARK_LEVEL: &str = "RELEVANT";

pub(super) fn take_marks_from_logs(trace: &mut Trace) {
    let logs = trace.logs.extract_if(.., |log| log.level == MARK_LEVEL);
    trace.marks.extend(logs.map(|Log { place, host, text, .. }| Mark {
        place,
        host,
        remark: text,
    }));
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
