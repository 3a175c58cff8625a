//! The entries of [`Judge::heard`](super::Judge::heard). Runs and shard results store them as text.

use holdover_events::event::EventKind;

/// Follows the rule's name.
const SEPARATOR: &str = ": ";

const OUTPUT: &str = "output to compare";
const LACKING: &str = " (in the runs that lack this receipt)";

/// What a rule needs in order to be checked.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Subscription<'a> {
    /// An event, or whatever else the entry describes.
    Event { rule: &'a str },
    /// A stable output of the rule's command.
    Output { rule: &'a str },
    /// Any events of a built-in invariant, which applies without being declared.
    Invariant { rule: &'a str },
    /// The further events that such an invariant needs to be checked in full.
    WholeInvariant,
}

impl<'a> Subscription<'a> {
    pub fn decode(entry: &'a str) -> Self {
        let of_output = entry.strip_suffix(OUTPUT).and_then(|rest| rest.strip_suffix(SEPARATOR));
        match (of_output, entry.split_once(SEPARATOR)) {
            (Some(rule), _) => Self::Output { rule },
            (None, Some((rule, _))) => Self::Event { rule },
            (None, None) if entry.contains(' ') => Self::WholeInvariant,
            (None, None) => Self::Invariant { rule: entry },
        }
    }
}

/// The entry of a rule that compares results.
#[doc(hidden)]
pub fn comparable_output(rule: &str) -> String {
    [rule, SEPARATOR, OUTPUT].concat()
}

/// The entry of a rule that could not judge a run, for lack of a receipt. It is never received.
#[doc(hidden)]
pub fn missing_receipt(rule: &str, kind: EventKind) -> String {
    format!("{rule}{SEPARATOR}{kind}{LACKING}")
}

/// A decoded [`missing_receipt`].
pub(crate) struct MissingReceipt<'a> {
    pub(crate) rule: &'a str,
    pub(crate) kind: &'a str,
}

impl<'a> MissingReceipt<'a> {
    pub(crate) fn decode(entry: &'a str) -> Option<Self> {
        let (rule, kind) = entry.strip_suffix(LACKING)?.rsplit_once(SEPARATOR)?;
        Some(Self { rule, kind })
    }
}

/// The entry for one part of a rule. It does not decide whether the rule was checked.
#[doc(hidden)]
pub fn part_of(rule: &str, part: &str) -> String {
    format!("{rule} ({part})")
}

/// Whether an entry belongs to a rule, whose name may itself contain the separator.
pub(crate) fn is_subscription_of(entry: &str, rule: &str) -> bool {
    entry.strip_prefix(rule).is_some_and(|rest| rest.is_empty() || rest.starts_with(SEPARATOR))
}

/// Like [`is_subscription_of`], and also for a [part](part_of) of the rule.
pub(crate) fn is_entry_of(entry: &str, rule: &str) -> bool {
    is_subscription_of(entry, rule)
        || entry.strip_prefix(rule).is_some_and(|rest| rest.starts_with(" ("))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_entries_are_decoded() {
        for (entry, expected) in [
            ("paid: charged or refunded", Subscription::Event { rule: "paid" }),
            ("db: same: output to compare", Subscription::Output { rule: "db: same" }),
            ("no-stale-effect", Subscription::Invariant { rule: "no-stale-effect" }),
            ("no-stale-effect (in part)", Subscription::WholeInvariant),
        ] {
            assert_eq!(Subscription::decode(entry), expected);
        }
    }
}
