//! The check of `work-finishes` at stand-ins. A write is missing only if no reference with the run's requests lacks it.

use std::sync::Arc;

use super::anomaly::{Anomaly, Evidence, Stopped};
use super::look::{Check, Look, Moment, Place, Run};
use super::not_judged::NotJudged;
use super::outcome::{Halt, Outcome};
use super::references::{Reference, References, Seed, cancellation, stoppage};
use super::rule::DefaultRule;
use crate::alignment::{Alignment, Bound};
use crate::baseline::Baseline;
use crate::history::History;
use crate::outcome::Times;
use crate::outside::OutsideWrite;
use crate::rules::rows::failed_states;
use crate::rules::stoppage::{self, Ending, Trace};
use crate::rules::{Doubt, finishes};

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
        let has_given_up = anomalies.as_ref().is_ok_and(|all| !all.is_empty());
        Ok(Outcome { confirmation, has_given_up, ..Outcome::of([RULE], anomalies) })
    }

    fn cross_check(&self, anomaly: &Anomaly, references: &dyn Run) -> Option<Doubt> {
        let Evidence::Missing { stopped, .. } = &anomaly.evidence else { return None };
        cancellation(stopped, references)
    }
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
        let has_other_response = alignment.reworded().next().is_some();
        return Ok(Vec::from_iter(
            has_other_response.then(|| of_write(lacking, Some(Doubt::OtherResponse))),
        ));
    }
    explain(look, references, [run, &least], &missing)
}

/// The anomalies of the writes of a reference that a run lacks, of which there is at least one.
pub(super) fn explain(
    look: &Look<'_>,
    references: &dyn References,
    [run, reference]: [&Arc<History>; 2],
    missing: &[&OutsideWrite],
) -> Result<Vec<Anomaly>, NotJudged> {
    let baseline = &references.baseline();
    let stoppage = stoppage(references, |usual| {
        stoppage::stoppage_of_effects(run, reference, missing, baseline, usual)
    });
    let mut doubt = match stoppage.ending {
        Ending::Silent => None,
        Ending::Unread(_) => Some(Doubt::Missing),
        Ending::Recorded(_) | Ending::RecordedInFile(_) => Some(Doubt::Recorded),
    };
    if look.status.has_rows
        && stoppage.ending.is_in_table(run)
        && let Ok(rows) = look.rows()
    {
        match stoppage.ending.trace([&rows.history, reference], baseline) {
            Some(Trace::Overwritten) => doubt = None,
            Some(Trace::Ignored) => doubt = Some(Doubt::Missing),
            Some(Trace::Kept) | None => {}
        }
    }
    // Reading the rows takes time, so it waits for the deadline.
    if doubt != Some(Doubt::Recorded)
        && look.moment != Moment::Early
        && look.status.has_rows
        && look.settings.has_declared_states()
        && look
            .rows()
            .is_ok_and(|rows| failed_states::has_ended_row(&rows.history, reference, baseline))
    {
        doubt = Some(Doubt::Recorded);
    }
    if doubt == Some(Doubt::Recorded) {
        let counted = missing.iter().map(|write| {
            let is_several = finishes::shortfall(run, reference, write.route()) > 1;
            Anomaly {
                times: if is_several { Times::Several } else { Times::Once },
                ..of_write(write, doubt)
            }
        });
        return Ok(counted.collect());
    }
    if stoppage.stops.is_empty() {
        // Nothing shows where the work has stopped, but it may still finish.
        return if look.moment == Moment::Early {
            Ok(vec![of_write(missing[0], None)])
        } else {
            Err(NotJudged::UnknownSender)
        };
    }
    let anomalies = stoppage.stops.into_iter().filter_map(|stop| {
        let write = *missing.iter().find(|write| write.call == Some(stop.goal))?;
        let stopped = Stopped { stop, run: Arc::clone(run), reference: Arc::clone(reference) };
        Some(Anomaly::new(RULE, Evidence::Missing { write: write.clone().into(), stopped }, doubt))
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

fn of_write(write: &OutsideWrite, doubt: Option<Doubt>) -> Anomaly {
    Anomaly::new(RULE, Evidence::Write(write.clone().into()), doubt)
}
