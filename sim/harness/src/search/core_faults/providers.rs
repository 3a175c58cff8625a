//! The core faults that only a provider has: its webhooks come early, late or twice, and it saves an error.
//!
//! Each changes the timing of ordinary packets. For example, the response to `POST /v1/payments` is delayed until the
//! payment's webhook has been handled. A delay beyond the provider's timeout would only cause a retry, so an outage
//! takes its place, and the first retry after that is the late delivery.

use std::collections::{BTreeMap, BTreeSet};

use holdover_standin::words;

use super::catalogue::{Cell, CoreFault};
use super::handler;
use super::site::{Occurrence, SiteKey};
use super::timing::link;
use crate::fault::{Fault, Outage, OutageKind, PlannedFault, ProxyFault, ProxyFaultKind};
use crate::search::census::TimedMoment;
use crate::stand_in::StandIn;
use crate::stand_in::courier::{DELAY_US, REDIRECT_WAIT_US, TURN_US};
use crate::system::{Depth, Environment};

/// It covers a handler that takes another path than without faults.
const MARGIN_US: u64 = 300_000;

/// An event that comes later than this after a write has another cause, such as a buyer.
const REACTION_US_MAX: u64 = DELAY_US + TURN_US;

/// The cells of one kind at one site.
const ALIKE_MAX: usize = 3;

const SAVED_ERROR_RANK: usize = 3;

/// The cells of a run with `all` these occurrences.
pub(super) fn cells(
    all: &[Occurrence<'_>],
    stand_ins: &[StandIn],
    environment: &Environment,
) -> Vec<(SiteKey, Cell)> {
    let mut providers = Providers { all, environment, counts: BTreeMap::new(), cells: Vec::new() };
    for stand_in in stand_ins {
        let sent = all.iter().filter(|one| one.webhook.is_some() && link(one).0 == stand_in.name);
        let mut webhooks: Vec<_> = sent.collect();
        // A handler ignores most types of event. One that keeps its state in memory shows no step for any.
        let is_handled = |webhook: &&Occurrence<'_>| {
            webhook.relation.depth == Depth::Effects
                || handler::steps(all, webhook).next().is_some()
        };
        if webhooks.iter().any(is_handled) {
            webhooks.retain(is_handled);
        }
        providers.early(&webhooks);
        for (index, webhook) in webhooks.iter().enumerate() {
            providers.repeated(webhook);
            providers.late(webhook, &webhooks[index + 1..]);
        }
        if stand_in.saves_errors() {
            providers.saved_errors(&stand_in.name);
        }
    }
    providers.cells
}

struct Providers<'a> {
    all: &'a [Occurrence<'a>],
    environment: &'a Environment,
    counts: BTreeMap<(&'a SiteKey, CoreFault), usize>,
    cells: Vec<(SiteKey, Cell)>,
}

impl<'a> Providers<'a> {
    fn writes(&self) -> impl DoubleEndedIterator<Item = &'a Occurrence<'a>> + use<'a> {
        self.all
            .iter()
            .filter(|one| one.exchange.is_some() && !one.is_push() && one.is_work() && one.writes())
    }

    fn add(
        &mut self,
        site: &'a Occurrence<'a>,
        kind: fn(usize) -> CoreFault,
        rank: usize,
        moment: &TimedMoment,
        fault: Fault,
    ) {
        let Some(fault) = self.environment.fit(PlannedFault { trigger: moment.trigger(), fault })
        else {
            return;
        };
        let faults = vec![fault];
        let count = self.counts.entry((&site.key, kind(0))).or_default();
        if *count == ALIKE_MAX || self.cells.iter().any(|(_, cell)| cell.faults == faults) {
            return;
        }
        let cell = Cell {
            kind: kind(*count),
            rank,
            faults,
            at_us: moment.at_us,
            depth: site.relation.depth,
            leads: rank < SAVED_ERROR_RANK,
            only_fails_client: false,
        };
        *count += 1;
        self.cells.push((site.key.clone(), cell));
    }

    /// Lets the events of a write be handled before its response arrives, and before its caller's next write.
    fn early(&mut self, webhooks: &[&'a Occurrence<'a>]) {
        let mut handled_us = BTreeMap::new();
        for webhook in webhooks {
            if let Some(cause) = self.cause(webhook) {
                handled_us.insert(cause.site.scene, (cause, webhook.end_us()));
            }
        }
        for (cause, until_us) in handled_us.into_values() {
            let (caller, provider) = link(cause);
            let Some(response) = cause.response() else { continue };
            self.add(
                cause,
                CoreFault::EarlyWebhook,
                0,
                response,
                late([provider, caller], response.at_us, until_us),
            );
            let record = self.writes().find(|write| {
                link(write).0 == caller
                    && (cause.end_us()..cause.site.at_us + DELAY_US).contains(&write.site.at_us)
            });
            if let Some(record) = record {
                let fault = late(link(record).into(), record.site.at_us, until_us);
                self.add(cause, CoreFault::EarlyWebhook, 1, &record.site.timed(), fault);
            }
        }
    }

    /// The latest write that could have caused a webhook, preferably one whose object it names.
    fn cause(&self, webhook: &Occurrence<'_>) -> Option<&'a Occurrence<'a>> {
        let named = numbers(webhook);
        let recent = self.writes().filter(|write| {
            let gap_us = webhook.site.at_us.saturating_sub(write.site.at_us);
            link(write).1 == link(webhook).0 && (DELAY_US..REACTION_US_MAX).contains(&gap_us)
        });
        recent.max_by_key(|write| !numbers(write).is_disjoint(&named))
    }

    /// Loses a webhook's acknowledgement, so that its provider sends it again.
    fn repeated(&mut self, webhook: &'a Occurrence<'a>) {
        let (provider, handler) = link(webhook);
        if let Some(response) = webhook.response() {
            let fault = Fault::LoseResponse { from: provider.into(), to: handler.into() };
            self.add(webhook, CoreFault::RepeatedWebhook, 0, response, fault);
        }
    }

    /// Lets the next event overtake a webhook or its handler's write, and then everything else.
    fn late(&mut self, webhook: &'a Occurrence<'a>, later: &[&Occurrence<'_>]) {
        let start = webhook.site.timed();
        // All that follows a page which waits for the webhook is held up with it, until the page gives up.
        let page = self.all.iter().find(|page| {
            page.exchange.is_some()
                && link(page).1 == link(webhook).0
                && page.site.at_us + DELAY_US <= webhook.site.at_us
                && (webhook.end_us()..webhook.end_us() + MARGIN_US).contains(&page.end_us())
        });
        let held_us = if page.is_some() { REDIRECT_WAIT_US } else { 0 };
        if let Some(next) = later.first() {
            self.add(
                webhook,
                CoreFault::LateWebhook,
                1,
                &start,
                postponement(webhook, next.end_us() + held_us),
            );
            let is_unguarded = |step: &&Occurrence<'_>| {
                step.writes()
                    && step.exchange.is_some_and(|one| one.follows_read && !one.follows_write)
            };
            if let Some(write) = handler::steps(self.all, webhook).find(is_unguarded) {
                let fault =
                    late(link(write).into(), write.site.at_us, next.end_us() + TURN_US + held_us);
                self.add(webhook, CoreFault::OvertakenHandler, 2, &write.site.timed(), fault);
            }
        }
        // A handler that fetches the current state may store it after a later handler has stored a newer one.
        let is_fetch = |step: &&Occurrence<'_>| {
            step.exchange.is_some() && !step.writes() && link(step).1 == link(webhook).0
        };
        if let Some(last) = later.last()
            && let Some(fetch) = handler::steps(self.all, webhook).filter(is_fetch).last()
            && let Some(response) = fetch.response()
        {
            let (handler, provider) = link(fetch);
            let fault =
                late([provider, handler], response.at_us, last.end_us() + TURN_US + held_us);
            self.add(webhook, CoreFault::StaleFetch, 0, response, fault);
        }
        let last_request =
            self.writes().rfind(|write| write.census.clients.contains(link(write).0));
        let last_us = later
            .last()
            .copied()
            .into_iter()
            .chain(last_request)
            .chain(page)
            .map(Occurrence::end_us)
            .max();
        if let Some(last_us) = last_us.filter(|last_us| *last_us > webhook.site.at_us) {
            self.add(
                webhook,
                CoreFault::LateWebhook,
                2,
                &start,
                postponement(webhook, last_us + held_us),
            );
        }
    }

    fn saved_errors(&mut self, provider: &str) {
        let mut sites = BTreeSet::new();
        for write in
            self.writes().filter(|write| link(write).1 == provider && sites.insert(&write.key))
        {
            let fault = ProxyFault::new(link(write).0, provider, ProxyFaultKind::SavedError);
            self.add(
                write,
                |_| CoreFault::SavedError,
                SAVED_ERROR_RANK,
                &write.site.timed(),
                fault.into(),
            );
        }
    }
}

/// The numbers in a request and its response that a stand-in may have issued.
fn numbers(request: &Occurrence<'_>) -> BTreeSet<u32> {
    let data = request.exchange.map_or_default(|exchange| exchange.data.concat());
    let text = String::from_utf8_lossy(&data);
    // The end of a Unix time would pass for one.
    let words =
        words::tokens(&text).filter(|word| word.len() != 10 || word.parse::<u64>().is_err());
    words.flat_map(words::numbers).collect()
}

/// Holds the packet that is sent at one time until after another.
fn late([from, to]: [&str; 2], sent_us: u64, until_us: u64) -> Fault {
    Fault::Late { from: from.into(), to: to.into(), extra_us: wait_us(sent_us, until_us) }
}

fn wait_us(from_us: u64, until_us: u64) -> u64 {
    (until_us.saturating_sub(from_us) + MARGIN_US).next_multiple_of(100_000)
}

/// Keeps a webhook from its handler until after a time. The next event waits for its turn meanwhile.
fn postponement(webhook: &Occurrence<'_>, until_us: u64) -> Fault {
    let (provider, handler) = link(webhook);
    let until_us = until_us + TURN_US;
    let for_us = wait_us(webhook.site.at_us, until_us);
    let would_retry = |style: holdover_standin::WebhookStyle| {
        style.repeats() && u128::from(for_us + MARGIN_US) >= style.timeout().as_micros()
    };
    if webhook.webhook.is_some_and(would_retry) {
        let outage = Outage::new(OutageKind::Errors, 20, for_us);
        return ProxyFault::new(provider, handler, ProxyFaultKind::Outage(outage)).into();
    }
    late([provider, handler], webhook.site.at_us, until_us)
}
