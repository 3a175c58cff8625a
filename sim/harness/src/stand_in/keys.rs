//! The rule `one-intent-per-key`.

use holdover_standin::Fate;

use super::log::{Entry, Log};
use super::reference::Reference;
use super::rules::Violation;
use super::wording;

/// Whether the rule could have failed.
pub(crate) fn applies(log: &Log) -> bool {
    log.entries.iter().filter(|entry| entry.write.key.is_some()).count() > 1
}

/// Each request that was rejected for its parameters, after the first one with its key.
pub(crate) fn reuses(log: &Log) -> impl Iterator<Item = [&Entry; 2]> {
    log.entries.iter().filter_map(|entry| {
        let Fate::KeyReused(serial) = entry.write.fate else { return None };
        let is_first = |one: &&Entry| one.host == entry.host && one.write.serial == serial;
        Some([log.entries.iter().find(is_first)?, entry])
    })
}

pub(crate) fn violations(log: &Log, reference: &Reference) -> Vec<Violation> {
    let are_two_intents = |[first, second]: &[&Entry; 2]| {
        let intents = [first, second].map(|entry| reference.intent(entry));
        if first.timeless == second.timeless {
            // A time is a part of the intent if fault-free runs agree on it, as in two bookings.
            return intents[0] != intents[1]
                && intents.iter().all(|one| reference.intents.contains_key(one));
        }
        // A generated id that differs is an order's or an attempt's. It is an order's if an effect is
        // missing, and the sender had no reason to retry.
        let count = log.effects().filter(|entry| reference.intent(entry) == intents[0]).count();
        let is_missing =
            reference.intents.get(&intents[0]).is_some_and(|class| count < class.count);
        intents[0] != intents[1] || is_missing && first.sending.was_accepted()
    };
    reuses(log).filter(are_two_intents).map(wording::shared_key).collect()
}
