//! Finds an adapter's write that lands after the write of a later call.

use super::history::Entry;
use super::outside_reference::Outcome;
use crate::placeholder::CallId;
use crate::survey::traffic::OutsideWrite;

/// A write that has set an object's state, with the call that caused it.
#[derive(Clone, Copy)]
struct Update<'a> {
    entry: &'a Entry,
    sent: &'a OutsideWrite,
}

impl<'a> Update<'a> {
    /// The updates in the order of landing. One that several calls may have caused has no call.
    fn all(
        landed: &'a [OutsideWrite],
        pairs: &[(&'a Entry, &Outcome)],
    ) -> Vec<(&'a OutsideWrite, Option<Self>)> {
        let attributed = |sent: &'a OutsideWrite| {
            let mut causes =
                pairs.iter().filter(|(_, usual)| usual.writes.iter().any(|one| one.is_like(sent)));
            let only = causes.next().filter(|_| causes.next().is_none());
            (sent, only.map(|(entry, _)| Self { entry, sent }))
        };
        landed.iter().filter(|one| one.write.updated_object().is_some()).map(attributed).collect()
    }
}

/// The last update of an object, and an earlier one that has given the same field another value.
pub(super) struct Overwrite<'a> {
    replaced: Update<'a>,
    last: Update<'a>,
}

impl<'a> Overwrite<'a> {
    pub(super) fn all(landed: &'a [OutsideWrite], pairs: &[(&'a Entry, &Outcome)]) -> Vec<Self> {
        let (updates, mut found) = (Update::all(landed, pairs), Vec::new());
        for replaced in updates.iter().filter_map(|(_, update)| *update) {
            let OutsideWrite { operation, write, .. } = replaced.sent;
            // Only a call's own strings are known to be its data, rather than a time or a nonce.
            let is_own =
                |text: &str| CallId::mentioned_in(text).contains(&replaced.entry.exchange.id);
            let data = write.parameters.iter().filter(|(_, value)| is_own(value));
            for (field, _) in data {
                let last = updates.iter().rfind(|(other, _)| {
                    (&other.operation.api, &other.write.object) == (&operation.api, &write.object)
                        && other.write.parameters.contains_key(field)
                });
                let last = last.and_then(|(_, update)| *update);
                let last = last.filter(|one| !is_own(&one.sent.write.parameters[field]));
                found.extend(last.map(|last| Self { replaced, last }));
            }
        }
        found
    }

    /// Whether one call had ended before the other began. Calls that overlap may land in either order.
    pub(super) fn has_order(&self) -> bool {
        self.is_stale() || self.replaced.entry.precedes(self.last.entry)
    }

    pub(super) fn is_stale(&self) -> bool {
        self.last.entry.precedes(self.replaced.entry)
    }

    pub(super) fn explanation(&self) -> String {
        let [older, newer] = [self.last, self.replaced].map(|one| one.entry.exchange.id);
        let [late, replaced] = [self.last, self.replaced].map(|one| one.sent.write.request());
        format!(
            "the call {older} had ended before {newer} began, but its write to {} landed last: {late} \
             replaced {replaced}. Send the version that the caller has seen in `If-Match`, or the \
             same idempotency key in every attempt",
            self.last.sent.operation.api
        )
    }
}
