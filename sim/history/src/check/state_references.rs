//! Chooses the references with whose [state](crate::state) a run may end.

use std::sync::Arc;

use super::anomaly::{Compared, Retried};
use super::not_judged::NotJudged;
use super::race::Race;
use super::references::{Reference, References, Seed, count_once};
use super::retry;
use super::retry_references::RetryReferences;
use super::row_references::RowReferences;
use crate::alignment::{Alignment, Bound};
use crate::history::History;
use crate::race::{Disorder, JobStart, is_get};
use crate::rules::copies;
use crate::rules::retries::{self, Answer};
use crate::rules::state::{self, Weight};
use crate::state::read_back::changes_state;

/// The references of a run that ends as none of them.
pub(super) struct StateReferences {
    pub(super) all: Vec<(Arc<History>, Compared)>,
    /// The reference without a failed request that was not sent again.
    pub(super) least: Option<Arc<History>>,
    /// That without a request whose retry was refused.
    pub(super) undone: Option<Arc<History>>,
    pub(super) retry: Option<Arc<Retried>>,
    pub(super) counts_once: bool,
    /// The most that a difference from these can weigh.
    pub(super) weight_max: Weight,
}

/// `None` if the run ends as some reference. Each costs a run, so the likeliest comes first.
pub(super) type Choice = Result<Option<StateReferences>, NotJudged>;

fn get(references: &dyn References, reference: Reference<'_>) -> Result<Arc<History>, NotJudged> {
    with_state(references.get(reference))
}

fn with_state(reference: Option<Arc<History>>) -> Result<Arc<History>, NotJudged> {
    reference.filter(|history| history.state.is_some()).ok_or(NotJudged::NoReference)
}

impl StateReferences {
    fn among(all: Vec<(Arc<History>, Compared)>) -> Self {
        Self {
            all,
            least: None,
            undone: None,
            retry: None,
            counts_once: false,
            weight_max: Weight::Failure,
        }
    }

    pub(super) fn of_race(run: &History, race: &Race, references: &dyn References) -> Choice {
        let baseline = &references.baseline();
        let is_right =
            |reference: &History| state::differences(run, reference, baseline).is_empty();
        let mut all = Vec::new();
        // A webhook is compared only with the test's order.
        let orders: &[usize] = if race.disorder.is_some() { &[0] } else { &[1, 0] };
        for first in orders.iter().copied() {
            let order = get(references, Reference::Serial { first, shift_ns: 0 })?;
            if is_right(&order) {
                return Ok(None);
            }
            all.push((order, Compared::SameRequests));
        }
        let usual: Vec<_> = all.iter().map(|(order, _)| &**order).collect();
        if !orders.iter().zip(&usual).all(|(first, order)| race.has_order(*first, order)) {
            return Err(NotJudged::JobTaken);
        }
        let is_as_alone =
            |index| get(references, Reference::Alone(index)).map(|alone| is_right(&alone));
        let judge = race.judge_with(baseline);
        let is_doubtful = match (&judge.newly_refused(run, &usual)[..], race.disorder) {
            ([index], _) if is_as_alone(1 - index)? => return Ok(None),
            ([_, ..], _) => true,
            // A user's request may rightly have another result before an event than after it, unless it has none.
            ([], Some(Disorder::Late)) if judge.style(run, 1).is_none() => !is_as_alone(0)?,
            // A handler may skip an event that is out of date.
            ([], Some(Disorder::Late)) => {
                let differences = state::differences(run, usual[0], baseline);
                let mut fields = differences.iter().flat_map(|difference| &difference.fields);
                fields.all(|field| field.own.is_empty()) || is_as_alone(1)?
            }
            ([], Some(Disorder::Early)) => false,
            // If the order matters, a third job makes further orders right.
            ([], None) => {
                judge.has_further_job(run, JobStart::AnyCall, |call| run.operations[call].writes)
                    && race.requests.iter().flatten().all(|bytes| !is_get(bytes))
                    && !state::differences(usual[0], usual[1], baseline).is_empty()
            }
        };
        let weight_max = if is_doubtful { Weight::Doubt } else { Weight::Failure };
        Ok(Some(Self { weight_max, ..Self::among(all) }))
    }

    pub(super) fn of(run: &History, seed: Seed, references: &dyn References) -> Choice {
        let baseline = &*references.baseline();
        let is_right =
            |reference: &History| state::differences(run, reference, baseline).is_empty();
        let matched =
            |bound| get(references, Reference::SameRequests { seed, run, baseline, bound });
        let most = matched(Bound::Most)?;
        let alignment = Alignment::of(run, &most, baseline);
        let uncertain = alignment.failed().map(|(usual, _)| usual).chain(alignment.reworded());
        let uncertain = uncertain.map(|call| &most.operations[call]);
        let uncertain_count = uncertain
            .filter(|call| {
                call.writes
                    || changes_state(&most, call)
                    || baseline.layout.is_writing_read(call.label())
            })
            .count();
        let seconds = copies::second_requests(run);
        if let ([second], 0) = (&seconds[..], uncertain_count)
            && second.is_carried_out
        {
            let chosen = RowReferences::of(run, seed, references).ok_or(NotJudged::NoReference)?;
            let (serial, compared) = chosen.most();
            if is_right(serial) {
                return Ok(None);
            }
            if compared == Compared::WithCopyInSequence && !copies::have_same_requests(run, serial)
            {
                return Err(NotJudged::NoReference);
            }
            return Ok(Some(Self::among(vec![(Arc::clone(serial), compared)])));
        }
        let is_retried = !run.retries.is_empty();
        if is_right(&most) && (!is_retried || retries::ends_as(run, &most, baseline)) {
            return Ok(None);
        }
        let found = if is_retried {
            Self::after_retries(run, &most, &|| matched(Bound::Least), references)?
        } else if uncertain_count > 0 {
            let least = matched(Bound::Least)?;
            let all = vec![(most, Compared::WithFailedRequests)];
            (!is_right(&least)).then(|| Self { least: Some(least), ..Self::among(all) })
        } else {
            Some(Self::among(vec![(most, Compared::SameRequests)]))
        };
        if found.is_some() && (uncertain_count > 1 || !seconds.is_empty()) {
            return Err(NotJudged::SeveralOutcomes);
        }
        Ok(found)
    }

    /// These are the references of [`retry`]. The state must agree with the rows and the effects on which it is.
    fn after_retries(
        run: &History,
        once: &Arc<History>,
        least: &dyn Fn() -> Result<Arc<History>, NotJudged>,
        references: &dyn References,
    ) -> Choice {
        let baseline = &*references.baseline();
        let has_rest = |reference: &History| retries::ends_as(run, reference, baseline);
        let is_right = |reference: &History| {
            state::differences(run, reference, baseline).is_empty() && has_rest(reference)
        };
        let resent = retries::first_attempts(run);
        let alignment = Alignment::of(run, once, baseline);
        let retried = RetryReferences::new(&alignment, &resent, once, references);
        let requests: Vec<_> = retried.calls.iter().map(|call| &run.operations[*call]).collect();
        let latest = retries::latest(run, &requests).filter(|latest| !latest.is_empty());
        let latest = latest.ok_or(NotJudged::NoReference)?;
        let twice = with_state(retried.twice().ok())?;
        let counts_once = count_once(run, &retried.calls, [once, &twice], references);
        if !counts_once && is_right(&twice) {
            return Ok(None);
        }
        let least = least()?;
        let late = with_state(retried.late(&least).ok())?;
        let answer = retried.answer(&latest, &twice, &late);
        let undone = (!answer.owes_work(counts_once)).then(|| Arc::clone(&least));
        if is_right(&late) || undone.as_deref().is_some_and(is_right) {
            return Ok(None);
        }
        if answer == Answer::Unusable {
            return Err(NotJudged::Unanswered);
        }
        let retry = Some(Arc::new(retry::account(run, &least, requests[0], latest[0])));
        let mut all = retried.allowed(&twice, &late, counts_once);
        if answer == Answer::Refused {
            all.push((least, Compared::WithoutFailedRequests));
        }
        let has_effects = |reference: &History| retries::has_same_effects(run, reference, baseline);
        if all.iter().any(|(reference, _)| has_rest(reference)) {
            all.retain(|(reference, _)| has_rest(reference));
        } else if all.iter().any(|(reference, _)| has_effects(reference)) {
            all.retain(|(reference, _)| has_effects(reference));
        }
        // A lock may last for longer than the user waits.
        let weight_max = if answer == Answer::Conflict { Weight::Doubt } else { Weight::Failure };
        Ok(Some(Self { all, least: None, undone, retry, counts_once, weight_max }))
    }
}
