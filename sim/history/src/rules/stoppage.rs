//! Finds the step at which work has stopped, and the change that would have let it finish.
//!
//! A missing write is followed back to its request in the reference. The first step of that trail which the run has
//! less often decides the remedy and the site.

use std::collections::BTreeSet;

pub use super::recorded::Ending;
use super::recorded::{ending, recorded_in_file};
pub(crate) use super::trace::Trace;
use super::violation::is_declared_effect;
use crate::alignment::Alignment;
use crate::baseline::Baseline;
use crate::cause::{Rhythm, Step, Trail};
use crate::history::History;
use crate::operation::{Operation, SiteName, Store};
use crate::outside::OutsideWrite;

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
    let steps = reference.steps();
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
    Stoppage {
        stops: causes,
        ending: ending([history, reference], &trails, &known.collect::<Vec<_>>()),
    }
}

/// The [`stoppage`] of the `missing` writes to stand-ins.
pub(crate) fn stoppage_of_effects(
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
        let is_sibling =
            |later: &Operation| request.is_some_and(|request| later.is_sibling_of(request));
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
