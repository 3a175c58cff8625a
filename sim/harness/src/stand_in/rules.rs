//! The declaration of the default rules, and the writes that their violations name.
//!
//! They need other runs and a run's traffic, so the run checks them. Their [`Judge`] only declares them.

use holdover_events::invariant::Subject;
pub use holdover_history::check::DefaultRule;
use holdover_standin::Write;

use super::definition::StandIn;
use crate::rule::{Broken, Demand, Judge, Subscription};
use crate::world::Record;

/// The rules that any of these stand-ins has.
pub(crate) fn of_stand_ins(stand_ins: &[StandIn]) -> Vec<DefaultRule> {
    let is_on = |rule: &DefaultRule| stand_ins.iter().any(|stand_in| stand_in.has_rule(*rule));
    DefaultRule::ALL.into_iter().filter(is_on).collect()
}

/// Declares the rules.
pub(crate) struct Declaration(pub(crate) Vec<DefaultRule>);

impl Judge for Declaration {
    fn sees(&mut self, _: &Record) -> Result<(), Broken> {
        Ok(())
    }

    fn heard(&self) -> Vec<(Subscription, bool)> {
        self.0.iter().map(|rule| (Subscription::Writes(*rule), false)).collect()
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

/// The subject of a violation by the writes with these indices among the records.
pub(crate) fn subject(writes: &[usize], records: &[Record]) -> Subject {
    let ids = writes.iter().filter_map(|index| operation_id(&records[*index]));
    Subject { operations: ids.map(|id| id.as_str().into()).collect(), ..Subject::default() }
}

/// The indices of the writes that a violation of a default rule names.
pub(crate) fn evidence(broken: &Broken, records: &[Record]) -> Option<Vec<usize>> {
    let is_named = |id: String| broken.subject.operations.iter().any(|named| named.as_str() == id);
    let named = (0..records.len()).filter(|at| operation_id(&records[*at]).is_some_and(is_named));
    Some(named.collect::<Vec<_>>()).filter(|named| !named.is_empty())
}
