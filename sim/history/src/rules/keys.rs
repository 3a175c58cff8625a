//! The rule `one-intent-per-key`.

use holdover_standin::Fate;

use super::violation::{Breach, Violation};
use crate::baseline::Baseline;
use crate::history::History;
use crate::outside::{OutsideWrite, effects};

/// Whether the rule could have failed.
pub fn applies(history: &History) -> bool {
    history.writes.iter().filter(|write| write.write.key.is_some()).count() > 1
}

/// Each request that was rejected for its parameters, after the first one with its key.
pub fn reuses(history: &History) -> impl Iterator<Item = [&OutsideWrite; 2]> {
    history.writes.iter().filter_map(|second| {
        let Fate::KeyReused(serial) = second.write.fate else { return None };
        let is_first =
            |first: &&OutsideWrite| first.host == second.host && first.write.serial == serial;
        Some([history.writes.iter().find(is_first)?, second])
    })
}

/// The reuses that are not retries with another time or nonce.
pub fn violations<'a>(history: &'a History, baseline: &Baseline) -> Vec<Violation<'a>> {
    let usual = &baseline.effects;
    let are_two_intents = |[first, second]: &[&OutsideWrite; 2]| {
        let intents = [first, second].map(|write| usual.intent(write));
        if first.timeless == second.timeless {
            // A time is a part of the intent if fault-free runs agree on it, as in two bookings.
            return intents[0] != intents[1]
                && intents.iter().all(|intent| usual.intents.contains_key(intent));
        }
        // A generated id that differs is an order's or an attempt's. It is an order's if an effect is
        // missing, and the sender had no reason to retry.
        let count =
            effects(&history.writes).filter(|effect| usual.intent(effect) == intents[0]).count();
        let is_missing = usual.intents.get(&intents[0]).is_some_and(|class| count < class.count);
        intents[0] != intents[1] || is_missing && first.sending.was_accepted()
    };
    let pairs = reuses(history).filter(are_two_intents);
    pairs.map(|pair| Violation::certain(Breach::SharedKey, pair)).collect()
}
