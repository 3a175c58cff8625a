//! The steps with which a server handles a webhook.

use super::site::Occurrence;
use super::timing::link;
use crate::search::census::Moment;

/// Work that starts later than this after an acknowledgement is not taken for that of its webhook.
const SEQUEL_US: u64 = 2_000_000;

/// The requests, syncs and events of a webhook's recipient before its response.
pub(super) fn steps<'a, 'b>(
    all: &'b [Occurrence<'a>],
    webhook: &'b Occurrence<'a>,
) -> impl Iterator<Item = &'b Occurrence<'a>> {
    all.iter().filter(move |step| {
        step.site.moment.host() == link(webhook).1
            && (webhook.site.at_us..webhook.end_us()).contains(&step.site.at_us)
            && (step.is_work() || step.exchange.is_none())
    })
}

/// The first write or sync that the recipient makes by itself after its response.
pub(super) fn sequel<'a, 'b>(
    all: &'b [Occurrence<'a>],
    webhook: &Occurrence<'_>,
) -> Option<&'b Occurrence<'a>> {
    all.iter().find(|step| {
        step.site.moment.host() == link(webhook).1
            && step.site.scene > webhook.site.scene
            && (webhook.end_us()..webhook.end_us() + SEQUEL_US).contains(&step.site.at_us)
            && (!step.is_in_handler || step.site.at_us == webhook.end_us())
            && (is_sync(step)
                || step.exchange.is_some() && step.is_work() && step.writes() && !step.is_idle())
    })
}

pub(super) fn is_sync(step: &Occurrence<'_>) -> bool {
    matches!(step.site.moment, Moment::Sync { .. })
}
