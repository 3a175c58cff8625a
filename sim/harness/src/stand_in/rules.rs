//! The names of the default rules, and their violations.
//!
//! They need other runs and a run's traffic, so the run checks them. Their [`Judge`] only declares them.

use holdover_events::invariant::Subject;
use holdover_history::rules::Breach;
use holdover_standin::Write;

use crate::rule::{Broken, Demand, Judge};
use crate::world::Record;

/// A rule that stand-ins or databases bring.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub enum DefaultRule {
    EffectOnce,
    OneIntentPerKey,
    NoStaleOverwrite,
    WorkFinishes,
    SameData,
    EffectRecorded,
}

impl DefaultRule {
    pub const ALL: [Self; 6] = [
        Self::EffectOnce,
        Self::OneIntentPerKey,
        Self::NoStaleOverwrite,
        Self::WorkFinishes,
        Self::SameData,
        Self::EffectRecorded,
    ];

    /// Those that databases bring. A run declares each once it has found rows to which that applies.
    pub(crate) const OF_ROWS: [Self; 3] =
        [Self::WorkFinishes, Self::SameData, Self::EffectRecorded];

    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|rule| rule.name() == name)
    }

    pub(crate) fn of(breach: &Breach) -> Self {
        match breach {
            Breach::Repeated { .. } | Breach::RepeatedItem { .. } | Breach::SecondEffect { .. } => {
                Self::EffectOnce
            }
            Breach::SharedKey => Self::OneIntentPerKey,
            Breach::Stale { .. } => Self::NoStaleOverwrite,
            Breach::Value { .. } => Self::SameData,
        }
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::EffectOnce => "effect-once",
            Self::OneIntentPerKey => "one-intent-per-key",
            Self::NoStaleOverwrite => "no-stale-overwrite",
            Self::WorkFinishes => "work-finishes",
            Self::SameData => "same-data",
            Self::EffectRecorded => "effect-recorded",
        }
    }

    /// Its entry in `Run::heard`, which says whether it could have failed.
    pub fn subscription(self) -> String {
        format!("{}: writes to compare", self.name())
    }

    pub fn subscribed_as(entry: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|rule| rule.subscription() == entry)
    }

    pub(crate) fn meaning(self) -> &'static str {
        match self {
            Self::EffectOnce => "No intent takes effect more often than without faults.",
            Self::OneIntentPerKey => "An idempotency key is used for only one intent.",
            Self::NoStaleOverwrite => "An older write does not replace a newer one.",
            Self::WorkFinishes => "Accepted work takes effect, unless its failure is recorded.",
            Self::SameData => {
                "Each object and row ends with values that it ends with without faults."
            }
            Self::EffectRecorded => {
                "The rows say that an effect has landed if, and only if, it has."
            }
        }
    }

    pub(crate) fn unchecked_reason(self) -> &'static str {
        match self {
            Self::EffectOnce => "no stand-in received an effect that can be counted",
            Self::OneIntentPerKey => "no run had two requests with a key that a stand-in honours",
            Self::NoStaleOverwrite => "fault-free runs overwrite no value in a fixed order",
            Self::WorkFinishes => {
                "no server makes a fixed number of writes to a stand-in without faults"
            }
            Self::SameData => "fault-free runs update no object to a fixed value",
            Self::EffectRecorded => "no write to a table follows an effect without faults",
        }
    }
}

/// Declares the rules.
pub(crate) struct Declaration(pub(crate) Vec<DefaultRule>);

impl Judge for Declaration {
    fn sees(&mut self, _: &Record) -> Result<(), Broken> {
        Ok(())
    }

    fn heard(&self) -> Vec<(String, bool)> {
        self.0.iter().map(|rule| (rule.subscription(), false)).collect()
    }

    fn demands(&self) -> Vec<Demand> {
        let demand = |rule: &DefaultRule| Demand {
            name: rule.name().into(),
            meaning: rule.meaning().into(),
        };
        self.0.iter().map(demand).collect()
    }

    fn can_break(&mut self, rule: &str) -> bool {
        self.0.iter().any(|own| own.name() == rule)
    }
}

fn operation_id(record: &Record) -> Option<String> {
    Some(format!("{}#{}", record.host, record.event.get::<Write>()?.serial))
}

/// The violation of a rule by the writes with these indices among the records.
pub(super) fn broken(
    rule: DefaultRule,
    explanation: String,
    writes: impl Iterator<Item = usize>,
    records: &[Record],
) -> Broken {
    let ids = writes.filter_map(|index| operation_id(&records[index]));
    let operations = ids.map(|id| id.as_str().into()).collect();
    let subject = Box::new(Subject { operations, ..Subject::default() });
    Broken { rule: rule.name().into(), host: None, explanation, subject }
}

/// The indices of the writes that a violation of a default rule names.
pub(crate) fn evidence(broken: &Broken, records: &[Record]) -> Option<Vec<usize>> {
    let is_named = |id: String| broken.subject.operations.iter().any(|named| named.as_str() == id);
    let named = (0..records.len()).filter(|at| operation_id(&records[*at]).is_some_and(is_named));
    Some(named.collect::<Vec<_>>()).filter(|named| !named.is_empty())
}
