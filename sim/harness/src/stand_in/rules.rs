//! The names of the default rules, and their violations.
//!
//! They need other runs and a run's traffic, so the run checks them. Their [`Judge`] only declares them.

use holdover_events::invariant::Subject;
use holdover_standin::Write;

use crate::rule::{Broken, Demand, Judge};
use crate::world::Record;

/// A rule that every stand-in brings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub enum DefaultRule {
    EffectOnce,
    OneIntentPerKey,
    NoStaleOverwrite,
}

impl DefaultRule {
    pub const ALL: [Self; 3] = [Self::EffectOnce, Self::OneIntentPerKey, Self::NoStaleOverwrite];

    pub const fn name(self) -> &'static str {
        match self {
            Self::EffectOnce => "effect-once",
            Self::OneIntentPerKey => "one-intent-per-key",
            Self::NoStaleOverwrite => "no-stale-overwrite",
        }
    }

    /// Its entry in `Run::heard`, which says whether it could have failed.
    pub fn subscription(self) -> String {
        format!("{}: writes to compare", self.name())
    }

    pub fn subscribed_as(entry: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|rule| rule.subscription() == entry)
    }

    fn meaning(self) -> &'static str {
        match self {
            Self::EffectOnce => "No intent takes effect more often than without faults.",
            Self::OneIntentPerKey => "An idempotency key is used for only one intent.",
            Self::NoStaleOverwrite => "An older write does not replace a newer one.",
        }
    }

    pub(crate) fn unchecked_reason(self) -> &'static str {
        match self {
            Self::EffectOnce => "no stand-in received an effect that can be counted",
            Self::OneIntentPerKey => "no run had two requests with a key that a stand-in honours",
            Self::NoStaleOverwrite => "fault-free runs overwrite no value in a fixed order",
        }
    }
}

/// Declares the rules.
pub(crate) struct Declaration;

impl Judge for Declaration {
    fn sees(&mut self, _: &Record) -> Result<(), Broken> {
        Ok(())
    }

    fn heard(&self) -> Vec<(String, bool)> {
        DefaultRule::ALL.map(|rule| (rule.subscription(), false)).into()
    }

    fn demands(&self) -> Vec<Demand> {
        DefaultRule::ALL
            .map(|rule| Demand { name: rule.name().into(), meaning: rule.meaning().into() })
            .into()
    }

    fn can_break(&mut self, rule: &str) -> bool {
        DefaultRule::ALL.iter().any(|own| own.name() == rule)
    }
}

pub(crate) struct Violation {
    pub(crate) rule: DefaultRule,
    /// The indices of the records of the two writes, in the order of their arrival.
    pub(crate) records: [usize; 2],
    pub(crate) explanation: String,
}

fn operation_id(record: &Record) -> Option<String> {
    Some(format!("{}#{}", record.host, record.event.get::<Write>()?.serial))
}

impl Violation {
    pub(crate) fn into_broken(self, records: &[Record]) -> Broken {
        let ids = self.records.iter().filter_map(|index| operation_id(&records[*index]));
        let operations = ids.map(|id| id.as_str().into()).collect();
        let subject = Box::new(Subject { operations, ..Subject::default() });
        Broken { rule: self.rule.name().into(), host: None, explanation: self.explanation, subject }
    }
}

/// The indices of the writes that a violation of a default rule names.
pub(crate) fn evidence(broken: &Broken, records: &[Record]) -> Option<Vec<usize>> {
    let is_named = |id: String| broken.subject.operations.iter().any(|named| named.as_str() == id);
    let named = (0..records.len()).filter(|at| operation_id(&records[*at]).is_some_and(is_named));
    Some(named.collect::<Vec<_>>()).filter(|named| !named.is_empty())
}
