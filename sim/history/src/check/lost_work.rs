//! The check of `work-finishes` at stand-ins. A write is missing only if no reference with the run's requests lacks it.

use std::sync::Arc;

use super::anomaly::{Anomaly, Evidence, Excuse, Stopped};
use super::look::{Check, Look, Moment, Place, Run};
use super::not_judged::NotJudged;
use super::outcome::{Halt, Outcome};
use super::references::{Reference, References, Seed, cancellation, stoppage, without};
use super::rule::DefaultRule;
use crate::alignment::{Alignment, Bound};
use crate::baseline::Baseline;
use crate::history::History;
use crate::outside::OutsideWrite;
use crate::rules::finishes;
use crate::rules::missing::{Cover, Item, Judge, Notice, keep_worst};
use crate::rules::rows::given_up::{self, Trace};
use crate::rules::stoppage::{self, Ending};
use crate::rules::{Doubt, is_declared_effect};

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

    fn excuse(&self, anomaly: &Anomaly, references: &dyn Run) -> Option<Excuse> {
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
        let request = alignment.reworded().next().map(|call| whole.operations[call].label());
        let excuse = request.map(|request| Excuse::OtherResponse(request.into()));
        return Ok(Vec::from_iter(excuse.map(|excuse| excused(lacking, excuse))));
    }
    explain(look, references, [run, &least], missing)
}

/// The anomalies of the writes of a reference that a run lacks, of which there is at least one.
pub(super) fn explain<'a>(
    look: &Look<'_>,
    references: &dyn References,
    [run, reference]: [&'a Arc<History>; 2],
    mut missing: Vec<&'a OutsideWrite>,
) -> Result<Vec<Anomaly>, NotJudged> {
    let baseline = &references.baseline();
    let mut stoppage = stoppage(references, |usual| {
        stoppage::stoppage_of_effects(run, reference, &missing, baseline, usual)
    });
    let mut excuse = excuse_of(&stoppage.ending, run);
    if look.status.has_rows
        && stoppage.ending.is_in_table(run)
        && let Ok(rows) = look.rows()
    {
        match stoppage.ending.trace([&rows.history, reference], baseline) {
            Some(Trace::Overwritten) => excuse = None,
            Some(Trace::Ignored) => excuse = Some(Excuse::Guess(Doubt::UnreadStore)),
            Some(Trace::Kept) | None => {}
        }
    }
    // Reading the rows enters the digest, so it waits for the deadline, unless a record would end the waits.
    let is_recorded = matches!(excuse, Some(Excuse::RecordedFailure { .. }));
    let mut all = finishes::all_missing(run, reference, &missing, baseline);
    // Saved plans do not read the rows for an update that restores a value.
    let unpaired = all.iter().filter(|write| !finishes::is_lost_return(write, run, reference));
    let needs_rows = (is_recorded || look.moment != Moment::Early)
        && look.status.has_rows
        && (look.settings.has_declared_states() || is_recorded && unpaired.count() > 1);
    let rows = if needs_rows { look.rows().ok() } else { look.rows_if_read() };
    let with_rows = rows.map_or(run, |rows| &rows.history);
    let (mut notices, has_ended_row) = given_up::notices(with_rows, reference, baseline);
    let is_declared = needs_rows && has_ended_row && look.settings.has_declared_states();
    if is_recorded || is_declared {
        if is_recorded {
            // Rows that were read early are those of a repetition, which has other operations.
            let whole = rows.filter(|rows| !rows.is_cut_short).map_or(run, |rows| &rows.history);
            notices.extend(stoppage.ending.notices([whole, reference], baseline));
        }
        if notices.is_empty() {
            notices.push(Notice::default());
        }
        let experiment = |calls: &[usize]| without(reference, calls, references);
        let judge = Judge::new([with_rows, reference], baseline, &notices, &experiment);
        let worst = keep_worst(&mut all, |write| judge.cover(&Item::effect(write)));
        if worst == Cover::Own {
            let excuse = excuse.filter(|_| !is_declared).unwrap_or(Excuse::Declared);
            return Ok(vec![excused(missing[0], excuse).with_notices(|| notices)]);
        }
        let is_doubtful =
            worst == Cover::Doubtful && !all.iter().any(|write| is_declared_effect(write));
        excuse = is_doubtful.then_some(Excuse::Guess(Doubt::Owner));
        missing = all;
        stoppage = stoppage::stoppage_of_effects(run, reference, &missing, baseline, &[]);
    }
    if stoppage.stops.is_empty() {
        // Nothing shows where the work has stopped, but it may still finish.
        let open = Anomaly::new(RULE, Evidence::Write(missing[0].clone().into()), None);
        return if look.moment == Moment::Early {
            Ok(vec![open])
        } else {
            Err(NotJudged::UnknownSender)
        };
    }
    let anomalies = stoppage.stops.into_iter().filter_map(|stop| {
        let write = *missing.iter().find(|write| write.call == Some(stop.goal))?;
        let notices = {
            let goal = stop.goal;
            let reference = Arc::clone(reference);
            move || vec![Notice::of_call(goal, &reference)]
        };
        let stopped = Stopped { stop, run: Arc::clone(run), reference: Arc::clone(reference) };
        let evidence = Evidence::Missing { write: write.clone().into(), stopped };
        Some(Anomaly::new(RULE, evidence, excuse.clone()).with_notices(notices))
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

fn excuse_of(ending: &Ending, run: &History) -> Option<Excuse> {
    Some(match *ending {
        Ending::Silent => return None,
        Ending::Unread(_) => Excuse::Guess(Doubt::UnreadStore),
        Ending::RecordedInFile(write) => {
            let record = &run.row_writes[write];
            let host = Arc::clone(&record.writer.name);
            Excuse::RecordedFailure { label: record.label.clone(), host, is_in_file: true }
        }
        Ending::Recorded(ref records) => {
            let record = &run.operations[records[0].call];
            let host = record.peer.as_ref().map_or_default(|peer| Arc::clone(&peer.role));
            Excuse::RecordedFailure { label: record.label().into(), host, is_in_file: false }
        }
    })
}
