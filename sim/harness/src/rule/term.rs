//! The event names and field values that a rule selects, and whether they occurred.
//!
//! A rule with a misspelt name among several still receives events, but is blind to some.

use serde::{Deserialize, Serialize};

use crate::evidence::Secrets;

/// The most characters of a value that are compared and reported.
const CHARS_MAX: usize = 80;

/// The least lengths at which two words are unlikely to differ by one edit on purpose.
const SWAPPED_CHARS_MIN: usize = 4;
const MISSING_CHARS_MIN: usize = 6;
const REPLACED_CHARS_MIN: usize = 8;

/// An event name or field value that a rule selects.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Term {
    rule: String,
    field: String,
    expected: String,
    may_be_absent: bool,
    is_forbidden: bool,
    closest: Closest,
}

/// The closest value to a term that occurred, as `field=value`. The least is the closest.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Closest {
    Same,
    Misspelling(String),
    Other { distance: usize, text: String },
    Nothing,
}

impl Term {
    /// Creates a term that has not occurred yet. The field of an event's name is `event`.
    pub fn new(rule: &str, field: &str, expected: &str, may_be_absent: bool) -> Self {
        let (rule, field, expected) = (rule.into(), field.into(), expected.into());
        Self {
            rule,
            field,
            expected,
            may_be_absent,
            is_forbidden: false,
            closest: Closest::Nothing,
        }
    }

    /// Marks a term that must not occur. If it is a Boolean, its opposite confirms its spelling.
    #[must_use]
    pub fn forbidden(self) -> Self {
        Self { is_forbidden: true, ..self }
    }

    /// Records that the term occurred, possibly in an equivalent spelling.
    pub fn occur(&mut self) {
        self.closest = Closest::Same;
    }

    pub(super) fn has_occurred(&self) -> bool {
        self.closest == Closest::Same
    }

    /// Records a value of the term's field.
    pub fn observe(&mut self, value: &str) {
        let is_confirmed = self.is_forbidden && are_opposites(&self.expected, value);
        if self.closest == Closest::Same || value == self.expected || is_confirmed {
            return self.occur();
        }
        let text = format!("{}={value}", self.field);
        let value = format!("{value:.CHARS_MAX$}");
        let found = if !self.may_be_absent && is_misspelling(&self.expected, &value) {
            Closest::Misspelling(text)
        } else {
            Closest::Other { distance: strsim::osa_distance(&self.expected, &value), text }
        };
        self.closest = found.min(self.closest.clone());
    }

    /// Whether two words differ by an evident typing error.
    pub fn is_misspelling(one: &str, other: &str) -> bool {
        is_misspelling(one, other)
    }

    /// Returns the rule, the term as `field=value`, and the closest value, in the form for reports.
    pub(crate) fn into_masked(mut self, secrets: &Secrets) -> (String, String, Closest) {
        let shown = |text: &str| format!("{:.CHARS_MAX$}", secrets.mask_displayed(text));
        if let Closest::Misspelling(text) | Closest::Other { text, .. } = &mut self.closest {
            *text = shown(text);
        }
        (self.rule, shown(&format!("{}={}", self.field, self.expected)), self.closest)
    }
}

fn are_opposites(one: &str, other: &str) -> bool {
    let pair = (one.min(other), one.max(other));
    matches!(pair, ("false", "true") | ("False", "True") | ("FALSE", "TRUE"))
}

/// Whether two words differ by an evident typing error. Words that programs commonly use side by
/// side do not count: `500` and `200`, `acked` and `nacked`, `charged` and `changed`.
fn is_misspelling(one: &str, other: &str) -> bool {
    let letters = |word: &str| -> Vec<char> {
        word.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
    };
    let (one, other) = (letters(one), letters(other));
    let length = one.len().max(other.len());
    let prefix = one.iter().zip(&other).take_while(|(a, b)| a == b).count();
    let (rest, other_rest) = (&one[prefix..], &other[prefix..]);
    let suffix = rest.iter().rev().zip(other_rest.iter().rev()).take_while(|(a, b)| a == b).count();
    let is_in_word = |c: &char| c.is_alphabetic() && prefix > 0;
    match (&rest[..rest.len() - suffix], &other_rest[..other_rest.len() - suffix]) {
        ([], []) => one.iter().any(|c| c.is_alphabetic()),
        ([a, b], [c, d]) if (a, b) == (d, c) => {
            a.is_alphabetic() && b.is_alphabetic() && length >= SWAPPED_CHARS_MIN
        }
        ([extra], []) | ([], [extra]) => is_in_word(extra) && length >= MISSING_CHARS_MIN,
        // The last letter often tells apart tenses, plurals and replicas.
        ([a], [b]) => is_in_word(a) && is_in_word(b) && suffix > 0 && length >= REPLACED_CHARS_MIN,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typing_errors_are_misspellings() {
        for (written, printed) in [
            ("rechraged", "recharged"),
            ("faild", "failed"),
            ("commited", "committed"),
            ("refunfed", "refunded"),
            ("Failed", "failed"),
            ("timed_out", "timed-out"),
            ("lsot", "lost"),
        ] {
            assert!(is_misspelling(written, printed), "{written}");
            assert!(is_misspelling(printed, written), "{written}");
        }
    }

    #[test]
    fn related_words_are_not() {
        for (rare, common) in [
            ("500", "200"),
            ("120", "210"),
            ("-1", "1"),
            ("version-2", "version-1"),
            ("order-12", "order-1"),
            ("nacked", "acked"),
            ("recharged", "charged"),
            ("unlocked", "locked"),
            ("changed", "charged"),
            ("mailed", "failed"),
            ("lost", "last"),
            ("worker-a", "worker-b"),
            ("", "paid"),
        ] {
            assert!(!is_misspelling(rare, common), "{rare}");
        }
    }
}
