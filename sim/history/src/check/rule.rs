//! The names and meanings of the automatic rules.

/// A rule that stand-ins or databases bring.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize, serde::Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum DefaultRule {
    EffectOnce,
    OneIntentPerKey,
    NoStaleOverwrite,
    WorkFinishes,
    SameData,
    EffectRecorded,
    NoStaleEffect,
}

struct Definition {
    name: &'static str,
    meaning: &'static str,
    unchecked_reason: &'static str,
}

impl DefaultRule {
    pub const ALL: [Self; 7] = [
        Self::EffectOnce,
        Self::OneIntentPerKey,
        Self::NoStaleOverwrite,
        Self::WorkFinishes,
        Self::SameData,
        Self::EffectRecorded,
        Self::NoStaleEffect,
    ];

    /// Those that databases bring.
    pub const OF_ROWS: [Self; 3] = [Self::WorkFinishes, Self::SameData, Self::EffectRecorded];

    const fn definition(self) -> Definition {
        match self {
            Self::EffectOnce => Definition {
                name: "effect-once",
                meaning: "No intent takes effect more often than without faults.",
                unchecked_reason: "no stand-in received an effect that can be counted",
            },
            Self::OneIntentPerKey => Definition {
                name: "one-intent-per-key",
                meaning: "An idempotency key is used for only one intent.",
                unchecked_reason: "no run had two requests with a key that a stand-in honours",
            },
            Self::NoStaleOverwrite => Definition {
                name: "no-stale-overwrite",
                meaning: "An older write does not replace a newer one.",
                unchecked_reason: "fault-free runs overwrite no value in a fixed order",
            },
            Self::WorkFinishes => Definition {
                name: "work-finishes",
                meaning: "Accepted work takes effect, unless its failure is recorded.",
                unchecked_reason: "no server makes a fixed number of writes to a stand-in without faults",
            },
            Self::SameData => Definition {
                name: "same-data",
                meaning: "Stored data and the answers to reads end as they do without faults.",
                unchecked_reason: "fault-free runs update no object to a fixed value",
            },
            Self::EffectRecorded => Definition {
                name: "effect-recorded",
                meaning: "The rows say that an effect has landed if, and only if, it has.",
                unchecked_reason: "no write to a table follows an effect without faults",
            },
            Self::NoStaleEffect => Definition {
                name: "no-stale-effect",
                meaning: "A worker that has been replaced changes neither a destination, its successor's claim nor the result.",
                unchecked_reason: "no worker took over the job of a stalled one",
            },
        }
    }

    pub const fn name(self) -> &'static str {
        self.definition().name
    }

    pub fn meaning(self) -> &'static str {
        self.definition().meaning
    }

    /// The reason why no run could have broken the rule.
    pub fn unchecked_reason(self) -> &'static str {
        self.definition().unchecked_reason
    }

    /// Whether it only compares a run with references, and so has nothing to do in a run without faults.
    pub fn needs_fault(self) -> bool {
        !matches!(self, Self::EffectOnce | Self::OneIntentPerKey | Self::NoStaleEffect)
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|rule| rule.name() == name)
    }
}

/// A rule that a check judges.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RuleId {
    Default(DefaultRule),
    /// The system has named it, as it does each `same-result` rule.
    Named(String),
}

impl RuleId {
    pub fn name(&self) -> &str {
        match self {
            Self::Default(rule) => rule.name(),
            Self::Named(name) => name,
        }
    }
}

impl From<DefaultRule> for RuleId {
    fn from(rule: DefaultRule) -> Self {
        Self::Default(rule)
    }
}
