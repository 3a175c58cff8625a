//! Optional assumptions that restrict the explored behaviour.

use std::fmt;

use serde::Serialize;

/// Restrictions on network behaviour. Violations that need the excluded behaviour are missed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Assumptions {
    /// Between two roles, messages arrive in the order in which they were sent.
    pub ordered_links: bool,
    /// A reply that its receiver would ignore at this moment is never delivered.
    pub unawaited_replies_vanish: bool,
}

impl Assumptions {
    /// Returns the empty set of assumptions.
    pub fn none() -> Self {
        Self::default()
    }
}

impl fmt::Display for Assumptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let named = [
            (self.ordered_links, "links deliver in order"),
            (self.unawaited_replies_vanish, "unawaited replies are dropped"),
        ];
        let made: Vec<_> = named.iter().filter(|(is, _)| *is).map(|(_, name)| *name).collect();
        f.pad(if made.is_empty() { "nothing".into() } else { made.join(", ") }.as_str())
    }
}
