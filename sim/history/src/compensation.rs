//! Pairs each refund, cancellation or deletion with the effect that it takes back.
//!
//! A reversal names its effect by the id that the stand-in has issued. A client that has lost the response
//! knows no id, and uses its key or its own reference instead. A partial refund takes nothing back.
//!
//! A payment page, such as a Checkout Session, is an effect that lasts only if a buyer pays. So a run fails only if it
//! has both more pages and more payments than its references, and the timing of a buyer alone decides nothing.

use holdover_standin::{Change, words};

use crate::outside::OutsideWrite;

/// Marks both writes of each pair. The later steps of the effect, such as a capture, go with it.
pub(crate) fn mark_cancelled(writes: &mut [OutsideWrite]) {
    mark_unpaid(writes);
    for index in 0..writes.len() {
        let (earlier, [reversal, ..]) = writes.split_at_mut(index) else { break };
        if !reversal.write.reverses || !reversal.write.has_landed() {
            continue;
        }
        // A refund may also name its customer, who was created before the charge.
        let named = earlier
            .iter()
            .rposition(|effect| effect.write.issued.is_some() && names(reversal, effect));
        let is_meant = |effect: &OutsideWrite| {
            !effect.is_cancelled
                && !effect.write.reverses
                && covers(reversal, effect)
                && refers_to(reversal, effect)
        };
        let found = named.or_else(|| earlier.iter().rposition(is_meant));
        let Some(at) = found.filter(|at| covers(reversal, &earlier[*at])) else { continue };
        reversal.is_cancelled = !std::mem::replace(&mut earlier[at].is_cancelled, true);
        let issued = earlier[at].write.issued;
        for step in earlier.iter_mut() {
            if step.host == reversal.host && !step.write.reverses {
                step.is_cancelled |=
                    words::numbers(&step.write.path).any(|number| Some(number) == issued);
            }
        }
    }
}

/// The objects of a payment have the number of its page in their ids.
fn mark_unpaid(writes: &mut [OutsideWrite]) {
    for index in 0..writes.len() {
        let [page, later @ ..] = &mut writes[index..] else { break };
        if !page.write.invites_payment {
            continue;
        }
        let number = page.write.object.as_deref().and_then(|path| words::numbers(path).next());
        let is_reversal = |other: &OutsideWrite| {
            let mut numbers = other.row.iter().flat_map(|(_, value)| words::numbers(value));
            other.host == page.host
                && other.write.reverses
                && other.write.has_landed()
                && numbers.any(|own| Some(own) == number)
        };
        page.is_cancelled = !page.is_paid || later.iter().any(is_reversal);
    }
}

/// Whether a reversal has the id of the object that an effect has created.
fn names(reversal: &OutsideWrite, effect: &OutsideWrite) -> bool {
    if reversal.write.change != Change::Adds && reversal.write.object.is_some() {
        return reversal.write.object == effect.write.object;
    }
    let id = effect.write.object.as_deref().and_then(|path| path.rsplit('/').next());
    let mut numbers = reversal.row.iter().flat_map(|(_, value)| words::numbers(value));
    numbers.any(|number| Some(number) == effect.write.issued)
        || id.is_some_and(|id| has_value(reversal, id))
}

/// Whether a reversal has the key of an effect, or the client's own reference.
fn refers_to(reversal: &OutsideWrite, effect: &OutsideWrite) -> bool {
    let shared = effect.write.parameters.iter().filter(|(name, _)| !is_money(name));
    let mut shared = shared
        .filter_map(|(name, value)| Some(reversal.write.parameters.get(name)? == value))
        .peekable();
    effect.write.key.as_ref().is_some_and(|key| has_value(reversal, key))
        || reversal.write.change == Change::Adds
            && shared.peek().is_some()
            && shared.all(|is_equal| is_equal)
}

fn has_value(write: &OutsideWrite, text: &str) -> bool {
    write.row.iter().any(|(_, value)| value.split('/').any(|part| part == text))
}

/// Whether a reversal could take back all of an effect.
fn covers(reversal: &OutsideWrite, effect: &OutsideWrite) -> bool {
    let is_partial = reversal.write.parameters.iter().any(|(name, value)| {
        is_money(name) && effect.write.parameters.get(name).is_some_and(|whole| whole != value)
    });
    reversal.host == effect.host && effect.write.issued.is_some() && !is_partial
}

pub(crate) fn is_money(field: &str) -> bool {
    ["amount", "cents", "currency"].iter().any(|word| field.to_lowercase().contains(word))
}
