//! Compares the results of a run's reads with those after one fault-free sequence of calls.

use std::collections::BTreeSet;
use std::sync::Arc;

use holdover::fault::ClockRange;
use holdover_harness::rule::Reference;

use super::reference;
use crate::placeholder::CallId;
use crate::snapshot::Snapshot;
use crate::words;

/// The most words that a difference quotes.
const QUOTED_WORDS_MAX: usize = 5;

/// A read whose result differs from that of a sequence.
#[derive(Clone)]
pub(super) struct Difference {
    pub(super) read: usize,
    pub(super) expected: String,
    pub(super) diff: String,
}

/// A state in which no read is direct evidence of a bug.
#[derive(Default)]
pub(super) struct Agreement {
    /// Whether any value was compared.
    pub(super) is_compared: bool,
    /// The differences that are left to review.
    pub(super) doubts: Vec<Difference>,
}

/// `samples` are the results of fault-free runs, each of this number of `steps`.
pub(super) fn compare(
    samples: &[Arc<[Snapshot]>],
    steps: usize,
    state: &[Snapshot],
    clocks: ClockRange,
) -> Result<Agreement, Difference> {
    let mut agreement = Agreement::default();
    for (read, observed) in state.iter().enumerate() {
        let texts: Vec<_> = samples.iter().map(|sample| sample[read].text.as_str()).collect();
        let difference = |diff| Difference { read, expected: texts[0].into(), diff };
        // Prose may list a set on one line, in any order.
        let is_line = observed.content.is_string() && !observed.text.contains('\n');
        let permuted = texts.iter().filter(|text| {
            is_line && **text != observed.text && words::are_permuted(text, &observed.text)
        });
        let permuted: Vec<_> = permuted.collect();
        let has_usual_items = permuted.iter().any(|text| items(text) == items(&observed.text));
        let mut doubt = None;
        // The later samples are days ahead, so a date that equals theirs may still be wrong.
        if texts[0] == observed.text || has_usual_items {
            agreement.is_compared = true;
        } else if let Some(text) = permuted.first() {
            agreement.is_compared = true;
            if !texts.contains(&observed.text.as_str()) {
                doubt = Some(format!(
                    "has the words of a fault-free run in another order (- without faults, + this run):\n  - {text}\n  + {}",
                    observed.text
                ));
            }
        } else {
            let expected = texts.iter().enumerate();
            let expected = expected.map(|(index, text)| (*text, reference::clocks(index, steps)));
            if let Ok(reference) = Reference::learn(&Vec::from_iter(expected), &[], &[]) {
                let reference = reference.in_any_order();
                let compared = reference.compare(&observed.text, clocks);
                compared.map_err(|found| difference(found.text))?;
                agreement.is_compared |= reference.is_empty() || reference.has_stable_value();
            } else {
                doubt = unusual_words(&texts, &observed.text);
            }
        }
        agreement.is_compared |= texts.contains(&observed.text.as_str());
        agreement.doubts.extend(doubt.map(difference));
    }
    Ok(agreement)
}

/// The sorted items of a list such as `Tags: red, dark blue`, after its heading.
fn items(line: &str) -> Vec<Vec<&str>> {
    let list = match line.split_once(": ") {
        Some((_, rest)) if !rest.contains(": ") => rest,
        _ => line,
    };
    let separator = if list.contains(';') { ';' } else { ',' };
    let mut items: Vec<Vec<_>> =
        list.split(separator).map(|item| words::tokens(item).collect()).collect();
    items.sort();
    items
}

/// Describes how a result differs from `samples` whose rows vary, as when a record has expired in one of them. Only the
/// words without a digit count then, and the calls that are named.
fn unusual_words(samples: &[&str], observed: &str) -> Option<String> {
    let words_of = |text: &str| -> BTreeSet<String> {
        let plain = words::tokens(text).filter(|word| !word.contains(char::is_numeric));
        let calls = CallId::mentioned_in(text).into_iter().map(|call| call.to_string());
        plain.map(String::from).chain(calls).collect()
    };
    let usual: Vec<_> = samples.iter().map(|text| words_of(text)).collect();
    let own = words_of(observed);
    let added = own.iter().filter(|word| !usual.iter().any(|words| words.contains(*word)));
    let shared = usual[0].iter().filter(|word| usual.iter().all(|words| words.contains(*word)));
    let lacking = shared.filter(|word| !own.contains(*word));
    let [added, lacking] = [Vec::from_iter(added), Vec::from_iter(lacking)].map(|words| {
        let quoted = words.iter().take(QUOTED_WORDS_MAX).map(|word| format!("`{word}`"));
        quoted.collect::<Vec<_>>().join(", ")
    });
    if !added.is_empty() {
        Some(format!("has {added}, which it has in no fault-free run"))
    } else if !lacking.is_empty() {
        Some(format!("lacks {lacking}, which it has in every fault-free run"))
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The difference that is left to review, or `None` for a failure.
    fn doubt(samples: &[&str], observed: &str) -> Option<String> {
        let read =
            |text: &str| [Snapshot::of(serde_json::from_str(text).unwrap_or_else(|_| text.into()))];
        let samples: Vec<Arc<[_]>> = samples.iter().map(|text| read(text).into()).collect();
        let agreement = compare(&samples, 1, &read(observed), reference::clocks(0, 1)).ok()?;
        Some(agreement.doubts.into_iter().map(|difference| difference.diff).collect())
    }

    #[test]
    fn a_read_whose_rows_vary_is_compared_by_its_words() {
        let samples =
            [r#"[{"job": "agent-1-1"}]"#, r#"[{"job": "agent-1-1", "state": "done", "run": 7}]"#];
        for (observed, expected) in [
            (r#"[{"job": "agent-1-1", "state": "done", "run": 9}]"#, ""),
            (r#"[{"job": "agent-1-1", "state": "dead", "run": 9}]"#, "has `dead`, which"),
            ("[]", "lacks `agent-1-1`, `job`, which"),
        ] {
            let doubt = doubt(&samples, observed).unwrap();
            assert_eq!(doubt.split(" it has").next(), Some(expected), "{observed}");
        }
    }

    #[test]
    fn the_items_of_a_line_may_change_places_but_not_their_values() {
        let is_reviewed =
            |samples: &[&str], observed| !doubt(samples, observed).unwrap().is_empty();
        assert!(!is_reviewed(&["Tags: red, dark blue"], "Tags: dark blue, red"));
        assert!(!is_reviewed(&["ann: paid, bob: open"], "bob: open, ann: paid"));
        assert!(is_reviewed(&["ann: paid, bob: open"], "ann: open, bob: paid"));
        assert!(is_reviewed(&["ann has 5 and bob has 0"], "ann has 0 and bob has 5"));
        assert!(is_reviewed(&["ann, paid; bob, open"], "ann, open; bob, paid"));
        assert!(is_reviewed(&["ann paid, bob open", "bob open, ann paid"], "ann open, bob paid"));
        assert!(is_reviewed(&["ann 5 bob 0", "bob 0 ann 5"], "ann 0 bob 5"));
        assert!(!is_reviewed(&["ann 5 bob 0", "bob 0 ann 5"], "bob 0 ann 5"));
        assert_eq!(doubt(&["ann: paid"], "ann: open"), None);
    }
}
