//! The values that releases up to 0.1.6 wrote only inside other values of a trace.

use super::Trace;
use crate::plan::format_2;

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
