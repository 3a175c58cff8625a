//! The entries of [`Judge::heard`](super::Judge::heard).

use std::cmp::Ordering;
use std::fmt;

use holdover_events::event::EventKind;
use holdover_history::check::DefaultRule;
use serde::{Deserialize, Serialize};

/// What a rule needs in order to be checked.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Subscription {
    /// An event, or whatever else `event` describes.
    Event { rule: String, event: String },
    /// A stable output of the rule's command.
    Output { rule: String },
    /// The writes that an automatic rule compares.
    Writes(DefaultRule),
    /// Any events of a built-in invariant, which applies without being declared.
    Invariant { rule: String },
    /// The events of one part of a rule. They do not decide whether the rule was checked.
    Part { rule: String, part: String },
    /// The receipt for lack of which a rule could not judge a run. It is never received.
    MissingReceipt { rule: String, kind: EventKind },
}

impl Subscription {
    pub fn event(rule: &str, event: impl Into<String>) -> Self {
        Self::Event { rule: rule.into(), event: event.into() }
    }

    pub fn output(rule: &str) -> Self {
        Self::Output { rule: rule.into() }
    }

    pub fn part(rule: &str, part: impl Into<String>) -> Self {
        Self::Part { rule: rule.into(), part: part.into() }
    }

    pub fn missing_receipt(rule: &str, kind: EventKind) -> Self {
        Self::MissingReceipt { rule: rule.into(), kind }
    }

    pub fn rule(&self) -> &str {
        match self {
            Self::Event { rule, .. }
            | Self::Output { rule }
            | Self::Invariant { rule }
            | Self::Part { rule, .. }
            | Self::MissingReceipt { rule, .. } => rule,
            Self::Writes(rule) => rule.name(),
        }
    }

    /// Whether it counts in deciding that this rule was checked.
    pub fn decides(&self, rule: &str) -> bool {
        self.rule() == rule && !matches!(self, Self::Part { .. })
    }

    pub(crate) fn is_missing_receipt(&self) -> bool {
        matches!(self, Self::MissingReceipt { .. })
    }

    pub(crate) fn default_rule(&self) -> Option<DefaultRule> {
        if let Self::Writes(rule) = self { Some(*rule) } else { None }
    }

    /// The pieces of its text.
    fn words(&self) -> [&str; 4] {
        let rule = self.rule();
        match self {
            Self::Event { event, .. } => [rule, ": ", event, ""],
            Self::Output { .. } => [rule, ": ", "output to compare", ""],
            Self::Writes(_) => [rule, ": ", "writes to compare", ""],
            Self::Invariant { .. } => [rule, "", "", ""],
            Self::Part { part, .. } => [rule, " (", part, ")"],
            Self::MissingReceipt { kind, .. } => {
                [rule, ": ", kind.as_str(), " (in the runs that lack this receipt)"]
            }
        }
    }
}

impl fmt::Display for Subscription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.words().into_iter().try_for_each(|word| f.write_str(word))
    }
}

/// The order of the texts, in which reports list them.
impl Ord for Subscription {
    fn cmp(&self, other: &Self) -> Ordering {
        let [own_text, other_text] =
            [self, other].map(|entry| entry.words().into_iter().flat_map(str::bytes));
        // Only a user's own names can give two entries the same text.
        let [own_names, other_names] =
            [self, other].map(|entry| (entry.words(), matches!(entry, Self::Event { .. })));
        own_text.cmp(other_text).then_with(|| own_names.cmp(&other_names))
    }
}

impl PartialOrd for Subscription {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Stores a map from subscriptions as a list of pairs, because the keys of JSON are strings.
pub(crate) mod as_pairs {
    use std::collections::BTreeMap;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::Subscription;

    pub(crate) fn serialize<S: Serializer>(
        map: &BTreeMap<Subscription, impl Serialize>,
        output: S,
    ) -> Result<S::Ok, S::Error> {
        output.collect_seq(map)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>, V: Deserialize<'de>>(
        input: D,
    ) -> Result<BTreeMap<Subscription, V>, D::Error> {
        Vec::deserialize(input).map(BTreeMap::from_iter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_users_own_names_stay_names() {
        let own = Subscription::event("paid", "output to compare");
        assert_eq!(own.to_string(), Subscription::output("paid").to_string());
        assert!(own.cmp(&Subscription::output("paid")).is_ne());
        assert!(!Subscription::event("db: same", "paid").decides("db"));
    }

    #[test]
    fn entries_have_the_order_of_their_texts() {
        let entries = [
            Subscription::part("paid", "in part"),
            Subscription::output("paid-once"),
            Subscription::event("paid", "charged"),
        ];
        assert!(entries.is_sorted() && entries.map(|entry| entry.to_string()).is_sorted());
    }
}
