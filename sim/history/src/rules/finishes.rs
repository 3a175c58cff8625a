//! The rule `work-finishes`, for the writes to stand-ins.
//!
//! A server must make each write that it makes in a reference with the same acknowledged requests, unless it
//! records that the work has failed. A client's own write is not owed, because the client sees it fail.
//!
//! For example, a worker claims a job and is killed. Nothing claims the job again, so its report is never
//! sent. The reference shows the request, the claim and the report, and the run has only the first two.
//!
//! Writes are counted by route, because a retry may change their parameters. Batching and coalescing change
//! the number of requests, so a list counts as its items, and an update only if no later one replaces it.

use std::collections::{BTreeMap, BTreeSet};

use holdover_standin::{Change, Role};

pub use super::recorded::Ending;
use super::recorded::{ending, recorded_in_file};
use super::violation::is_declared_effect;
use crate::alignment::Alignment;
use crate::baseline::Baseline;
use crate::cause::{self, Rhythm, Step, Trail};
use crate::history::History;
use crate::operation::{HostKind, Operation, SiteName, Store};
use crate::outside::{OutsideWrite, list_item};
use crate::text::{Words, common, group, request_line};

/// The writes of servers that have landed, by route. A repeated update counts once.
fn landed(history: &History) -> BTreeMap<&str, Vec<&OutsideWrite>> {
    let mut updates = BTreeSet::new();
    let writes = history.writes.iter().filter(|write| {
        write.write.has_landed()
            && write.sending.kind != Some(HostKind::Client)
            && (write.write.role == Role::Effect || updates.insert(&write.timeless))
    });
    group(writes, |write| write.route())
}

fn item_count(writes: &[&OutsideWrite]) -> usize {
    let size = |write: &&OutsideWrite| {
        if write.write.updated_object().is_some() { 1 } else { write.item_count() }
    };
    writes.iter().map(size).sum()
}

/// The routes to which every fault-free run sends as much.
fn steady_routes(baseline: &Baseline) -> BTreeSet<&str> {
    let counts = baseline.runs.iter().map(|run| {
        let routes = landed(run).into_iter();
        routes.map(|(route, writes)| (route, item_count(&writes))).collect::<BTreeSet<_>>()
    });
    let shared = counts.reduce(|one, other| &one & &other).unwrap_or_default();
    shared.into_iter().map(|(route, _)| route).collect()
}

/// Whether the rule could have failed at a stand-in that `is_checked`.
pub fn applies(baseline: &Baseline, is_checked: impl Fn(&str) -> bool) -> bool {
    let steady = steady_routes(baseline);
    let mut writes = baseline.runs.iter().take(1).flat_map(|run| &run.writes);
    writes.any(|write| is_checked(&write.host) && steady.contains(write.route()))
}

/// For each route, the first write of `reference` that a run lacks, in the order of their arrival.
pub fn missing<'a>(
    history: &History,
    reference: &'a History,
    baseline: &Baseline,
) -> Vec<&'a OutsideWrite> {
    let steady = steady_routes(baseline);
    let own = landed(history);
    let mut missing = Vec::new();
    for (route, usual) in landed(reference) {
        let own = own.get(route).map_or(&[][..], Vec::as_slice);
        let is_short =
            item_count(own) < item_count(&usual) || has_shorter_list(route, own, &usual, baseline);
        if !steady.contains(route) || !is_short {
            continue;
        }
        let mut unpaired = unpaired(own, &usual, baseline);
        if !is_merged(own, &usual, &unpaired, baseline) && !has_same_total(own, &usual) {
            unpaired.retain(|write| !is_superseded(write, reference));
            missing.extend(unpaired.first());
        }
    }
    for update in &reference.writes {
        if steady.contains(update.route())
            && missing.iter().all(|other: &&OutsideWrite| other.route() != update.route())
            && is_lost_return(update, history, reference)
        {
            missing.push(update);
        }
    }
    missing.sort_by_key(|write: &&OutsideWrite| write.at_ns);
    missing
}

/// All the writes of `reference` that a run lacks on the routes of its [`missing`] ones.
pub fn all_missing<'a>(
    history: &History,
    reference: &'a History,
    missing: &[&OutsideWrite],
    baseline: &Baseline,
) -> Vec<&'a OutsideWrite> {
    let own = landed(history);
    let mut all = Vec::new();
    for (route, usual) in landed(reference) {
        if missing.iter().any(|write| write.route() == route) {
            all.extend(unpaired(own.get(route).map_or(&[], Vec::as_slice), &usual, baseline));
        }
    }
    all.retain(|write| !is_superseded(write, reference));
    all.sort_by_key(|write| write.at_ns);
    all
}

/// The number of items in each list of some effects.
fn list_sizes<'a>(writes: &[&'a OutsideWrite]) -> BTreeMap<&'a str, usize> {
    let mut sizes = BTreeMap::new();
    let effects = writes.iter().filter(|write| write.write.updated_object().is_none());
    for (list, items) in effects.flat_map(|write| write.lists()) {
        *sizes.entry(list).or_default() += items.len();
    }
    sizes
}

/// Whether as many writes have fewer items in a list of steady size. A longer list, of tags for example, hides
/// that from the item count.
fn has_shorter_list(
    route: &str,
    own: &[&OutsideWrite],
    usual: &[&OutsideWrite],
    baseline: &Baseline,
) -> bool {
    let is_steady = |list: &str| {
        let sizes = baseline.runs.iter().map(|run| {
            landed(run).get(route).and_then(|writes| list_sizes(writes).get(list).copied())
        });
        sizes.collect::<BTreeSet<_>>().len() == 1
    };
    own.len() == usual.len() && shorter_lists(own, usual).into_iter().any(is_steady)
}

/// The lists that both have, and of which `own` has fewer items.
fn shorter_lists<'a>(own: &[&OutsideWrite], usual: &[&'a OutsideWrite]) -> Vec<&'a str> {
    let own = list_sizes(own);
    let mut sizes = list_sizes(usual);
    sizes.retain(|list, size| own.get(*list).is_some_and(|own_size| *own_size < *size));
    sizes.into_keys().collect()
}

/// Whether an update sets an earlier value again, as in `on`, `off`, `on`, and the run has stopped before it.
fn is_lost_return(update: &OutsideWrite, history: &History, reference: &History) -> bool {
    let Some(object) = update.write.updated_object() else { return false };
    let count = |run: &History| {
        let landed = run.writes.iter().filter(|write| write.write.has_landed());
        landed.filter(|write| write.timeless == update.timeless).count()
    };
    let overlaps = |other: &&OutsideWrite| {
        other.host == update.host
            && other.write.updated_object() == Some(object)
            && (other.write.change != Change::Merges
                || update.write.change != Change::Merges
                || update
                    .write
                    .parameters
                    .keys()
                    .any(|name| other.write.parameters.contains_key(name)))
    };
    update.sending.kind != Some(HostKind::Client)
        && (1..count(reference)).contains(&count(history))
        && !is_superseded(update, reference)
        && history
            .writes
            .iter()
            .rfind(overlaps)
            .is_some_and(|last| last.timeless != update.timeless)
}

/// The usual writes that are left once each of the run's has taken the most similar one. A batch that has lost
/// items is left too.
fn unpaired<'a>(
    own: &[&OutsideWrite],
    usual: &[&'a OutsideWrite],
    baseline: &Baseline,
) -> Vec<&'a OutsideWrite> {
    let constant_fields = |write: &OutsideWrite| -> BTreeSet<_> {
        write
            .row
            .iter()
            .map(|(name, value)| {
                // An item may have another place in another batch.
                let name = list_item(name)
                    .map_or_else(|| name.clone(), |(list, _, rest)| format!("{list}..{rest}"));
                (name, baseline.effects.constant_part(value))
            })
            .collect()
    };
    let usual_fields: Vec<_> = usual.iter().map(|write| constant_fields(write)).collect();
    let mut pairs = Vec::new();
    for (own_place, write) in own.iter().enumerate() {
        let fields = constant_fields(write);
        for (place, other) in usual_fields.iter().enumerate() {
            pairs.push((fields.symmetric_difference(other).count(), place, own_place));
        }
    }
    pairs.sort_unstable();
    let mut partners = vec![None; usual.len()];
    let mut taken = BTreeSet::new();
    for (_, place, own_place) in pairs {
        if partners[place].is_none() && taken.insert(own_place) {
            partners[place] = Some(own[own_place]);
        }
    }
    let left = usual.iter().zip(partners).filter(|(write, partner)| {
        partner.is_none_or(|partner| {
            item_count(&[partner]) < item_count(&[write])
                || !shorter_lists(&[partner], &[write]).is_empty()
        })
    });
    left.map(|(write, _)| *write).collect()
}

/// Whether the run's writes have absorbed the others, as a digest does: they are longer, and have each constant
/// word that sets the others apart.
fn is_merged(
    own: &[&OutsideWrite],
    usual: &[&OutsideWrite],
    unpaired: &[&OutsideWrite],
    baseline: &Baseline,
) -> bool {
    let all_words = |writes: &[&OutsideWrite]| -> Words {
        writes.iter().flat_map(|write| write.words()).collect()
    };
    let longest = |writes: &[&OutsideWrite]| writes.iter().map(|write| write.words().len()).max();
    let constants = common(baseline.runs.iter().map(|run| all_words(&Vec::from_iter(&run.writes))));
    let shared = common(usual.iter().map(|write| write.words()));
    let distinctive = &(&all_words(unpaired) & &constants) - &shared;
    longest(own) > longest(usual)
        && !distinctive.is_empty()
        && distinctive.is_subset(&all_words(own))
}

/// Whether fewer writes add up to the same positive amounts, as reports of usage do.
fn has_same_total(own: &[&OutsideWrite], usual: &[&OutsideWrite]) -> bool {
    let total = |writes: &[&OutsideWrite], name: &str| -> Option<u128> {
        let amount = |write: &&OutsideWrite| write.write.parameters.get(name)?.parse::<u64>().ok();
        writes.iter().map(|write| amount(write).filter(|amount| *amount > 0).map(u128::from)).sum()
    };
    let mut names = own.iter().take(1).flat_map(|write| write.write.parameters.keys());
    own.len() < usual.len()
        && names.any(|name| total(own, name).is_some_and(|sum| total(usual, name) == Some(sum)))
}

/// Whether later updates replace all that an update has set.
fn is_superseded(update: &OutsideWrite, reference: &History) -> bool {
    let Some(object) = update.write.updated_object() else { return false };
    let later: Vec<_> = reference
        .writes
        .iter()
        .filter(|other| {
            other.at_ns > update.at_ns
                && other.host == update.host
                && other.write.updated_object() == Some(object)
        })
        .collect();
    let is_set_again = |name| later.iter().any(|other| other.write.parameters.contains_key(name));
    later.iter().any(|other| other.write.change != Change::Merges)
        || !later.is_empty() && update.write.parameters.keys().all(is_set_again)
}

/// The change that would have let the work finish.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Remedy {
    /// A step failed while the request was handled, and the request succeeded.
    ReturnError,
    /// Nothing durable says that the next step is due.
    Outbox,
    /// The step writes to the same database as the one before it.
    OneTransaction,
    /// The step belongs to no request's handler and to no known queue, as in the relay of an outbox.
    DurableJob,
    /// A webhook was acknowledged, although its handler had found nothing to do.
    RefusedWebhook,
    /// The job is still claimed.
    ExpiringClaim,
    /// The step has failed, and the job has left its queue all the same.
    RaisedError,
    /// The job has left its queue before the step.
    LateAcknowledgement,
    /// The job is in its queue, and no worker takes it.
    ResumedPolling,
}

/// The place at which work has stopped. An index refers to the reference, unless it is said to be the run's.
#[derive(Debug)]
pub struct Stop {
    /// The index of the first write that is missing because of it.
    pub goal: usize,
    /// The index of the request that caused the work. `None` if a server started it by itself.
    pub request: Option<usize>,
    /// The index of that request in the run.
    pub acknowledged: Option<usize>,
    /// The index of the last step that the run has too, unless that is the request.
    pub last_step: Option<usize>,
    /// The index of the first step that the run lacks.
    pub missing_step: usize,
    /// The index of the run's last failed attempt at that step, if it made one.
    pub attempt: Option<usize>,
    /// The index of the step that stands for the cause. One cause may stop many steps.
    pub site: usize,
    /// The change that fits.
    pub remedy: Remedy,
    /// The indices of the run's requests that came before this work could finish, and may have cancelled it.
    pub overtakers: Vec<usize>,
}

/// Where and how a run's work has stopped.
#[derive(Debug)]
pub struct Stoppage {
    /// One for each cause.
    pub stops: Vec<Stop>,
    /// Whether the system has taken note.
    pub ending: Ending,
}

/// Explains the missing writes, which have these indices in the reference. `usual` are further fault-free runs, whose writes record no failure.
pub fn stoppage(
    history: &History,
    reference: &History,
    goals: &[usize],
    baseline: &Baseline,
    usual: &[&History],
) -> Stoppage {
    let steps = cause::steps(&reference.operations, reference.end_ns);
    let trails: Vec<_> = goals.iter().map(|goal| Trail::of(&steps, *goal)).collect();
    let progress = Progress {
        history,
        steps: &steps,
        alignment: Alignment::of(history, reference, baseline),
        reference,
    };
    let mut causes: Vec<_> =
        goals.iter().zip(&trails).map(|(goal, trail)| progress.stop(*goal, trail)).collect();
    let mut sites = BTreeSet::new();
    causes.retain(|stop| sites.insert(steps[stop.site].site));
    let known =
        baseline.runs.iter().map(|run| &**run).chain(usual.iter().copied()).chain([reference]);
    Stoppage { stops: causes, ending: ending(history, &steps, &trails, &known.collect::<Vec<_>>()) }
}

/// The [`stoppage`] of the [`missing`] writes to stand-ins.
pub fn stoppage_of_effects(
    history: &History,
    reference: &History,
    missing: &[&OutsideWrite],
    baseline: &Baseline,
    usual: &[&History],
) -> Stoppage {
    let goals: Vec<_> = missing.iter().filter_map(|write| write.call).collect();
    let mut stoppage = stoppage(history, reference, &goals, baseline, usual);
    if matches!(stoppage.ending, Ending::Recorded(_)) {
        return stoppage;
    }
    if let Some(record) =
        recorded_in_file([history, reference], &stoppage.ending, missing, baseline)
    {
        stoppage.ending = Ending::RecordedInFile(record);
    } else if missing.iter().any(|write| is_declared_effect(write)) {
        stoppage.ending = Ending::Silent;
    }
    stoppage
}

/// A run beside the steps of its reference.
struct Progress<'a> {
    history: &'a History,
    reference: &'a History,
    steps: &'a [Step<'a>],
    alignment: Alignment,
}

impl Progress<'_> {
    fn stop(&self, goal: usize, trail: &Trail) -> Stop {
        let earlier = &trail.steps[..trail.steps.len() - 1];
        let last_place = earlier.iter().rposition(|step| self.has_happened(*step));
        let last_step = last_place.map(|place| trail.steps[place]);
        let missing_step = trail.steps[last_place.map_or(0, |place| place + 1)];
        let mut pairs = self.alignment.acknowledged();
        let acknowledged =
            pairs.find(|(usual, _)| Some(*usual) == trail.request).map(|(_, own)| own);
        let claim = trail.claims.iter().rfind(|(claim, _)| {
            self.steps[*claim].host.role == self.steps[missing_step].host.role
                && self.steps[*claim].end_ns() <= self.steps[missing_step].end_ns()
        });
        let attempt = self.failed_attempt(missing_step);
        let has_survived = attempt.is_some_and(|attempt| {
            let attempt = &self.history.operations[attempt];
            !self.history.has_stopped(&attempt.host.name, [attempt.at_ns, self.history.end_ns])
        });
        let (site, remedy) = match claim {
            Some(&(claim, _)) if claim == missing_step => (claim, Remedy::ResumedPolling),
            Some(&(claim, Some(acknowledgement)))
                if self.steps[claim].writes && !self.has_happened(acknowledgement) =>
            {
                (claim, Remedy::ExpiringClaim)
            }
            Some(_) if has_survived => (missing_step, Remedy::RaisedError),
            Some(&(claim, _)) => (claim, Remedy::LateAcknowledgement),
            None if attempt.is_none() && self.is_skipped_by_handler(missing_step) => {
                (missing_step, Remedy::RefusedWebhook)
            }
            None if acknowledged.is_some_and(|request| {
                self.is_part_of(missing_step, trail.request)
                    && self.has_failed_within(missing_step, request)
            }) =>
            {
                (missing_step, Remedy::ReturnError)
            }
            None if last_step.is_some_and(|last| self.share_database(last, missing_step)) => {
                (missing_step, Remedy::OneTransaction)
            }
            None if self.steps[missing_step].parent.is_none() => (missing_step, Remedy::DurableJob),
            None => (missing_step, Remedy::Outbox),
        };
        Stop {
            goal,
            request: trail.request,
            acknowledged,
            last_step,
            missing_step,
            attempt,
            site,
            remedy,
            overtakers: self.overtakers(goal, trail.request),
        }
    }

    /// Whether one handler sends both steps to one SQL server.
    fn share_database(&self, first: usize, second: usize) -> bool {
        let [first, second] = [&self.steps[first], &self.steps[second]];
        second.delivery.store == Some(Store::Sql)
            && first.peer_name() == second.peer_name()
            && first.parent.is_some()
            && first.parent == second.parent
            && !first.delivery.is_uncommitted
    }

    /// Whether the run has as many results at a step's site as the reference. Which of several jobs has stopped
    /// is not known.
    fn has_happened(&self, step: usize) -> bool {
        let site = self.steps[step].site_name();
        // A poll that is not known to have returned work says nothing.
        self.steps[step].rhythm != Rhythm::Periodic
            && result_count(self.history, &site) >= result_count(self.reference, &site)
    }

    /// Whether a step belongs to the handler of a webhook that the run has acknowledged at its first attempt.
    fn is_skipped_by_handler(&self, step: usize) -> bool {
        let Some(webhook) = self.steps[step].parent.map(|parent| &self.steps[parent]) else {
            return false;
        };
        let site = webhook.site_name();
        let mut calls = self.history.operations.iter().zip(&self.history.outcomes);
        webhook.webhook.is_some()
            && calls.all(|(call, outcome)| {
                call.site_name() != site || outcome.is_applied && call.delivery.packet.is_some()
            })
    }

    fn failed_attempt(&self, step: usize) -> Option<usize> {
        let site = self.steps[step].site_name();
        let mut calls = self.history.operations.iter().zip(&self.history.outcomes);
        // A blocking read is still open when a run ends.
        let last =
            calls.rposition(|(call, outcome)| !outcome.is_applied && call.site_name() == site);
        last.filter(|_| self.steps[step].rhythm != Rhythm::Claim)
    }

    /// Whether a step belongs to the handler of this request, rather than to a webhook or a job that follows it.
    fn is_part_of(&self, step: usize, request: Option<usize>) -> bool {
        let mut parents =
            std::iter::successors(self.steps[step].parent, |parent| self.steps[*parent].parent);
        parents.any(|parent| Some(parent) == request)
    }

    /// Whether the run attempted a step in vain while it handled a request that then succeeded.
    fn has_failed_within(&self, step: usize, request: usize) -> bool {
        let site = self.steps[step].site_name();
        let request = &self.history.operations[request];
        let is_handler = request.peer.as_ref().is_some_and(|peer| peer.role == site.role);
        let attempts = || {
            self.history
                .operations
                .iter()
                .zip(&self.history.outcomes)
                .filter(|(call, _)| call.site_name() == site)
        };
        let span = request.at_ns..=request.end_ns();
        let has_earlier_attempt = self.history.requests.iter().any(|other| {
            let call = &self.history.operations[other.call];
            call.site == request.site
                && call.at_ns < request.at_ns
                && !self.history.outcomes[other.call].is_confirmed
        });
        // A refused connection leaves no attempt.
        let has_failed =
            attempts().any(|(call, outcome)| !outcome.is_confirmed && span.contains(&call.at_ns));
        // A proxy's second delivery is no attempt of the client, but the first one has ended with its handler.
        let was_interrupted = request.peer.as_ref().is_some_and(|handler| {
            self.history.has_stopped(&handler.name, [request.at_ns, request.end_ns()])
        });
        is_handler && (has_failed || !(has_earlier_attempt || was_interrupted))
    }

    /// The acknowledged requests that follow a background write in the reference. Another creation at the
    /// site of the work's own request is another piece of work.
    fn overtakers(&self, goal: usize, request: Option<usize>) -> Vec<usize> {
        let write = &self.reference.operations[goal];
        let landed_ns = write.delivery.arrived_ns.unwrap_or(write.at_ns);
        let is_redelivered = |(usual, own): (usize, usize)| {
            Some(usual) == request && self.history.operations[own].delivery.packet.is_none()
        };
        let is_late = self.alignment.acknowledged().any(is_redelivered);
        let request = request.map(|request| &self.reference.operations[request]);
        if !is_late && request.is_some_and(|request| request.end_ns() >= landed_ns) {
            return Vec::new();
        }
        let is_sibling = |later: &Operation| {
            request.is_some_and(|request| request.site == later.site)
                && request_line(&later.sent).is_none_or(|(method, _)| method == "POST")
        };
        let later = self.alignment.acknowledged().filter(|(usual, own)| {
            let usual = &self.reference.operations[*usual];
            usual.at_ns > landed_ns && !is_sibling(usual) && self.history.outcomes[*own].is_applied
        });
        later.map(|(_, own)| own).collect()
    }
}

/// The number of operations at a site that were carried out and found something to do.
fn result_count(history: &History, site: &SiteName) -> usize {
    let all = history.operations.iter().zip(&history.outcomes);
    all.filter(|(call, outcome)| outcome.is_applied && !call.is_idle && call.site_name() == *site)
        .count()
}
