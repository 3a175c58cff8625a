//! The check of `work-finishes` at stand-ins. A write is missing only if no reference with the run's requests lacks it.

use std::sync::Arc;

use super::anomaly::{Anomaly, Evidence, Excuse, Stopped};
use super::look::{Check, Look, Moment, Place};
use super::outcome::{Halt, NotJudged, Outcome};
use super::references::{Reference, References, Seed, cancellation, stoppage};
use super::rule::DefaultRule;
use crate::alignment::{Alignment, Bound};
use crate::baseline::Baseline;
use crate::history::History;
use crate::outside::OutsideWrite;
use crate::rules::finishes::{self, Ending};
use crate::rules::{Doubt, rows};

const RULE: DefaultRule = DefaultRule::WorkFinishes;

pub(super) struct LostWork;

impl Check for LostWork {
    fn judge(&mut self, look: &Look<'_>, references: &dyn References) -> Result<Outcome, Halt> {
        if let Moment::Late { .. } = look.moment {
            return Ok(Outcome::default());
        }
        // The references of each workload are costly.
        if look.has_finished_jobs {
            return Ok(Outcome::of([RULE], Ok(Vec::new())));
        }
        // The fault-free run before a sweep may end before its jobs do.
        if !look.is_compared() && !look.status.has_outside_write && !look.status.outlasts_clients {
            return Ok(Outcome::default());
        }
        let baseline = references.baseline();
        if !finishes::applies(&baseline, |host| look.settings.has_rule(RULE, Place::StandIn(host)))
        {
            return Ok(Outcome::default());
        }
        let anomalies =
            if look.is_compared() { compare(look, references, &baseline) } else { Ok(Vec::new()) };
        let confirmation = Some(Seed::Own { until: None });
        Ok(Outcome { confirmation, ..Outcome::of([RULE], anomalies) })
    }

    fn excuse(
        &self,
        anomaly: &Anomaly,
        look: &Look<'_>,
        references: &dyn References,
    ) -> Option<Excuse> {
        let Evidence::Missing { stopped, .. } = &anomaly.evidence else { return None };
        cancellation(stopped, references).or_else(|| {
            let is_declared = anomaly.excuse.is_none() && awaits_operator(look, references);
            is_declared.then_some(Excuse::Declared)
        })
    }
}

/// Whether a row says that its work waits for a person, who then decides about its effects.
fn awaits_operator(look: &Look<'_>, references: &dyn References) -> bool {
    if !look.status.has_rows || !look.settings.has_waiting_states() {
        return false;
    }
    let both = look.rows().ok().zip(references.get(Reference::Whole(Seed::Shared)));
    both.is_some_and(|(run, usual)| {
        rows::has_waiting_row(&run.history, &usual, &references.baseline())
    })
}

fn compare(
    look: &Look<'_>,
    references: &dyn References,
    baseline: &Baseline,
) -> Result<Vec<Anomaly>, NotJudged> {
    let seed = look.seed;
    let run = &look.run.history();
    let get = |reference| references.get(reference).ok_or(NotJudged::NoReference);
    let whole = get(Reference::Whole(seed))?;
    let Some(&lacking) = missing_writes(look, &whole, baseline).first() else {
        return Ok(Vec::new());
    };
    let least = get(Reference::SameRequests { seed, run, baseline, bound: Bound::Least })?;
    let mut missing = missing_writes(look, &least, baseline);
    let alignment = Alignment::of(run, &whole, baseline);
    if !missing.is_empty() && alignment.uncertain_count() > 0 {
        // A request that the client saw fail may have cancelled the work.
        let most = get(Reference::SameRequests { seed, run, baseline, bound: Bound::Most })?;
        let also = missing_writes(look, &most, baseline);
        missing.retain(|write| also.iter().any(|other| other.route() == write.route()));
    }
    if missing.is_empty() {
        let request = alignment.reworded().next().map(|call| whole.operations[call].label());
        let excuse = request.map(|request| Excuse::OtherResponse(request.into()));
        return Ok(Vec::from_iter(excuse.map(|excuse| excused(lacking, excuse))));
    }
    let stoppage = stoppage(references, |usual| {
        finishes::stoppage_of_effects(run, &least, &missing, baseline, usual)
    });
    let excuse = excuse_of(stoppage.ending, run);
    if let Some(record @ Excuse::RecordedFailure { .. }) = excuse {
        return Ok(vec![excused(missing[0], record)]);
    }
    if stoppage.stops.is_empty() {
        return Err(NotJudged::UnknownSender);
    }
    let anomalies = stoppage.stops.into_iter().filter_map(|stop| {
        let write = *missing.iter().find(|write| write.call == Some(stop.goal))?;
        let stopped = Stopped { stop, run: Arc::clone(run), reference: Arc::clone(&least) };
        let evidence = Evidence::Missing { write: write.clone().into(), stopped };
        Some(Anomaly::new(RULE, evidence, excuse.clone()))
    });
    Ok(anomalies.collect())
}

fn missing_writes<'a>(
    look: &Look<'_>,
    reference: &'a History,
    baseline: &Baseline,
) -> Vec<&'a OutsideWrite> {
    let mut missing = finishes::missing(&look.run.history(), reference, baseline);
    missing.retain(|write| look.settings.has_rule(RULE, Place::StandIn(&write.host)));
    missing
}

fn excused(write: &OutsideWrite, excuse: Excuse) -> Anomaly {
    Anomaly::new(RULE, Evidence::Write(write.clone().into()), Some(excuse))
}

fn excuse_of(ending: Ending, run: &History) -> Option<Excuse> {
    Some(match ending {
        Ending::Silent => return None,
        Ending::Unread(_) => Excuse::Guess(Doubt::UnreadStore),
        Ending::RecordedInFile { host, label } => {
            Excuse::RecordedFailure { label, host, is_in_file: true }
        }
        Ending::Recorded(call) => {
            let record = &run.operations[call];
            let host = record.peer.as_ref().map(|peer| Arc::clone(&peer.role)).unwrap_or_default();
            Excuse::RecordedFailure { label: record.label().into(), host, is_in_file: false }
        }
    })
}
