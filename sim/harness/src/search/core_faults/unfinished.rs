//! Core faults that stop a host with work half done, and then let something else acknowledge that work: a
//! concurrent job, or a second delivery of the request. A kill alone leaves it unacknowledged, and so not owed.

use std::collections::{BTreeMap, BTreeSet};

use holdover_standin::WebhookStyle;
use holdover_standin::expects_redelivery;

use super::catalogue::{Catalogue, Cell, CoreFault, kill};
use super::handler;
use super::site::{Occurrence, SiteKey};
use super::timing::link;
use crate::fault::{Fault, Outage, OutageKind, PlannedFault, ProxyFault, ProxyFaultKind};
use crate::system::Depth;

/// These faults follow the single faults at the effect itself.
const RANK: usize = 1;

/// The jobs of one site that are held in turn. Their requests need not leave in the order of their queue.
const HELD_JOBS_MAX: usize = 3;

/// The extra time for the other jobs, whose timing the hold changes. It is within the held request's timeout.
const SETTLE_US: u64 = 250_000;

/// The places in one handler at which it is killed.
const GAPS_MAX: usize = 3;

/// The cells of a run with `all` these occurrences.
pub(super) fn cells(all: &[Occurrence<'_>], catalogue: &Catalogue) -> Vec<(SiteKey, Cell)> {
    let mut cells = held_jobs(all, catalogue);
    cells.extend(kills_and_retries(all, catalogue));
    cells.extend(killed_handlers(all, catalogue));
    cells
}

fn cell(
    site: &Occurrence<'_>,
    depth: Depth,
    kind: CoreFault,
    faults: Vec<PlannedFault>,
    at_us: u64,
) -> (SiteKey, Cell) {
    let leads = depth == Depth::Effects;
    let cell = Cell { kind, rank: RANK, faults, at_us, depth, leads, only_fails_client: false };
    (site.key.clone(), cell)
}

/// The number of earlier calls with the site of this occurrence.
fn next_index<'a>(counts: &mut BTreeMap<&'a SiteKey, usize>, site: &'a Occurrence<'_>) -> usize {
    let count = counts.entry(&site.key).or_insert(0);
    *count += 1;
    *count - 1
}

/// Holds one job at its effect, lets those beside it finish, and stops their host.
fn held_jobs(all: &[Occurrence<'_>], catalogue: &Catalogue) -> Vec<(SiteKey, Cell)> {
    let mut counts = BTreeMap::new();
    let mut cells = Vec::new();
    for effect in all {
        let Some(overtaken_us) = effect.overtaken_us else { continue };
        let stop_us = (overtaken_us.max(effect.end_us()) + SETTLE_US).next_multiple_of(10_000);
        let index = next_index(&mut counts, effect);
        if index < HELD_JOBS_MAX
            && let Some(faults) = hold_until(effect, stop_us, catalogue)
        {
            cells.push(cell(effect, Depth::Effects, CoreFault::HeldJob(index), faults, stop_us));
        }
    }
    cells
}

/// The faults that keep a request from ever arriving, and stop its sender at a time.
fn hold_until(
    effect: &Occurrence<'_>,
    stop_us: u64,
    catalogue: &Catalogue,
) -> Option<Vec<PlannedFault>> {
    let (from, to) = link(effect);
    let fit = |fault| {
        catalogue.environment.fit(PlannedFault { trigger: effect.site.moment.trigger(), fault })
    };
    // A delayed packet would outlive its sender, and land.
    let for_us = (stop_us - effect.site.at_us + SETTLE_US).next_multiple_of(1_000_000);
    let outage = ProxyFaultKind::Outage(Outage::new(OutageKind::Silence, 1, for_us));
    let silence = if effect.exchange?.is_service_call {
        fit(ProxyFault::new(from, to, outage).into())
    } else {
        None
    };
    // A lost request holds its job too, if that backs off before a retry.
    let hold = silence.or_else(|| fit(Fault::LoseRequest { from: from.into(), to: to.into() }))?;
    Some(vec![hold, catalogue.restart(from, stop_us)?])
}

/// Kills the handler of a webhook or a test's keyed request between two of its writes. A proxy delivers a test's
/// request again.
fn kills_and_retries(all: &[Occurrence<'_>], catalogue: &Catalogue) -> Vec<(SiteKey, Cell)> {
    let fit = |at: &Occurrence<'_>, fault| {
        catalogue.environment.fit(PlannedFault { trigger: at.site.moment.trigger(), fault })
    };
    let mut tried = BTreeSet::new();
    let mut counts = BTreeMap::new();
    let mut cells = Vec::new();
    for request in all.iter().filter(|request| is_redeliverable(request)) {
        let (client, server) = link(request);
        let retry = ProxyFault::new(client, server, ProxyFaultKind::RetryRequest);
        let retry = if request.is_of_provider() { None } else { fit(request, retry.into()) };
        if retry.is_none() && !request.is_of_provider() {
            continue;
        }
        for [commit, write] in writes_after_commits(all, request).take(GAPS_MAX) {
            if tried.insert((&request.key, &write.key))
                && let Some(kill) = fit(write, kill(server))
            {
                // The link from an enqueue to its job's effect is easily missed.
                let site =
                    if commit.relation.depth < write.relation.depth { commit } else { write };
                let kind = CoreFault::KillAndRetry(next_index(&mut counts, site));
                let faults = retry.iter().cloned().chain([kill]).collect();
                cells.push(cell(site, site.relation.depth, kind, faults, write.site.at_us));
            }
        }
    }
    cells
}

/// Kills a webhook's recipient after its acknowledgement, and between the commits to its file. Depending on the journal,
/// a commit is complete at its first sync or only after its last.
fn killed_handlers(all: &[Occurrence<'_>], catalogue: &Catalogue) -> Vec<(SiteKey, Cell)> {
    let mut sites = BTreeSet::new();
    let mut cells = Vec::new();
    for webhook in all.iter().filter(|one| {
        one.webhook.is_some() && one.relation.depth == Depth::Effects && sites.insert(&one.key)
    }) {
        let mut syncs: Vec<_> =
            handler::steps(all, webhook).filter(|step| handler::is_sync(step)).collect();
        if !webhook.webhook.is_some_and(WebhookStyle::repeats) {
            syncs.clear();
        }
        let last = syncs.pop();
        let steps = [handler::sequel(all, webhook), last, syncs.first().copied()];
        for (index, step) in steps.into_iter().flatten().enumerate() {
            let planned =
                PlannedFault { trigger: step.site.moment.trigger(), fault: kill(link(webhook).1) };
            if let Some(planned) = catalogue.environment.fit(planned) {
                let kind = CoreFault::KilledHandler(index);
                let (key, cell) =
                    cell(webhook, Depth::Effects, kind, vec![planned], step.site.at_us);
                cells.push((key, Cell { rank: index.min(RANK), ..cell }));
            }
        }
    }
    cells
}

fn is_redeliverable(request: &Occurrence<'_>) -> bool {
    let Some(exchange) = request.exchange else { return false };
    if request.is_of_provider() {
        return request.webhook.is_some_and(WebhookStyle::repeats);
    }
    exchange.is_http1
        && request.writes()
        && request.census.fallible.contains(request.site.moment.host())
        && (request.webhook.is_some()
            || expects_redelivery(exchange.data.iter().map(|packet| &**packet)))
}

/// Each write of a request's server that has become durable, with the one that follows it.
fn writes_after_commits<'a, 'b>(
    all: &'b [Occurrence<'a>],
    request: &'b Occurrence<'a>,
) -> impl Iterator<Item = [&'b Occurrence<'a>; 2]> {
    let during_us = request.site.at_us..request.end_us();
    let writes = all.iter().filter(move |write| {
        during_us.contains(&write.site.at_us)
            && write.exchange.is_some()
            && !write.is_push()
            && write.writes()
            && write.relation.depth != Depth::All
            && link(write).0 == link(request).1
    });
    let pairs = writes.clone().zip(writes.skip(1));
    pairs.filter(|(previous, _)| !previous.is_uncommitted()).map(<[_; 2]>::from)
}
