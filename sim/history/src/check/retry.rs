//! The check of the state after the user has [tried again](crate::rules::retries).
//!
//! The run may end as any of these references does:
//!
//! | Reference | The first attempt | The retry |
//! | --- | --- | --- |
//! | Once | Did everything | Did nothing |
//! | Late | Did nothing | Did everything, after the client's other requests |
//! | Twice, unless it is [the same request](copies) | Did everything | Counted as a second request |
//!
//! A retry may also be refused while nothing is done, unless the same request is refused as a duplicate. One that is refused
//! as "in progress" is sent again after the look-ahead, and must then be accepted. Otherwise the other checks' rules say
//! how the run differs from the nearest reference, in the tables and routes that the request changes.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::ageing::ageing;
use super::anomaly::{Anomaly, Compared, Evidence, Retried};
use super::look::{Check, Look, Moment, Place, Run, SHORT_WAIT};
use super::not_judged::NotJudged;
use super::outcome::{Halt, Outcome, Remark};
use super::references::{Reference, References, Seed, count_once};
use super::retry_references::RetryReferences;
use super::row_references::RowReferences;
use super::rule::DefaultRule;
use super::{effects, lost_work, rows};
use crate::alignment::{Alignment, Bound};
use crate::baseline::Baseline;
use crate::changes::RowVersions;
use crate::history::History;
use crate::operation::Operation;
use crate::outside::lasting_effects;
use crate::purpose::Purpose;
use crate::rows::{TableDifference, TableId};
use crate::rules::cleanup::{self, Cleanup};
use crate::rules::retries::{self, Answer, FirstAttempt};
use crate::rules::rows::{RowBreach, RowViolation};
use crate::rules::{self, Doubt, copies, data, finishes};
use crate::text::response_status;

/// Each combination of requests that count twice needs a run, so the retries of more requests are not judged.
const MIXED_REQUESTS_MAX: usize = 4;

#[derive(Default)]
pub(super) struct Retry {
    /// `None` until some write is sent again.
    failed: Option<Failed>,
    /// Whether they have been sent a last time, after all the skipped time.
    is_last: bool,
}

/// The writes that a client saw fail.
struct Failed {
    /// The run before the retries, with its rows if they were read.
    before: Arc<History>,
    /// Their indices there.
    calls: Vec<usize>,
    /// The clean-up that follows them. They are then sent again in a repetition of the run that stops there.
    cleanup: Option<Cleanup>,
}

impl Failed {
    fn requests(&self) -> Vec<&Operation> {
        self.calls.iter().map(|call| &self.before.operations[*call]).collect()
    }

    fn server_and_label(&self) -> Option<(Arc<str>, String)> {
        let request = self.requests()[0];
        Some((Arc::clone(&request.peer.as_ref()?.role), request.label().into()))
    }

    fn remark(&self, reason: NotJudged) -> Option<Remark> {
        let (server, request) = self.server_and_label()?;
        Some(Remark::UnjudgedRetry { server, request, reason })
    }

    fn compare(
        &self,
        look: &Look<'_>,
        references: &dyn References,
        is_last: bool,
    ) -> Result<Outcome, NotJudged> {
        let Some(cleanup) = &self.cleanup else {
            return Comparison::of(self, look, references, is_last);
        };
        let (earlier, references) =
            look.before(cleanup, &self.calls).ok_or(NotJudged::NoReference)?;
        Comparison::of(self, &earlier, &*references, false)
    }

    /// Whether a retry has got a conflict that it gets in no reference, neither as a duplicate nor as a late first attempt.
    /// That needs no store to be read.
    fn is_refused(&self, look: &Look<'_>, references: &dyn References) -> Option<bool> {
        let (run, requests) = (&look.run.history(), self.requests());
        let retries = retries::latest(run, &requests)?;
        if !retries.iter().copied().any(retries::is_conflict) {
            return Some(false);
        }
        let baseline = &*references.baseline();
        let matched = |bound| {
            references.get(Reference::SameRequests { seed: look.seed, run, baseline, bound })
        };
        let once = &matched(Bound::Most)?;
        let alignment = Alignment::of(run, once, baseline);
        let resent = RetryReferences::new(&alignment, &self.calls, once, references);
        let (twice, late) = (resent.twice().ok()?, resent.late(&matched(Bound::Least)?).ok()?);
        let is_usual =
            late.retries.iter().any(|call| retries::is_conflict(&late.operations[*call]));
        Some(!is_usual && resent.answer(&retries, &twice, &late) == Answer::Conflict)
    }
}

impl Check for Retry {
    fn prepare(&mut self, look: &Look<'_>) -> Result<(), Halt> {
        let is_first = self.failed.is_none();
        if is_first {
            self.failed = failed_writes(look);
        }
        let Some(failed) = self.failed.as_ref().filter(|failed| failed.cleanup.is_none()) else {
            return Ok(());
        };
        if is_first {
            look.run.send_again(&failed.calls)?;
        }
        let has_repeated = repeat_refused(look, &failed.calls, !is_first)?;
        // A job that a retry has queued may not have started yet.
        if is_first || has_repeated { look.run.wait(SHORT_WAIT) } else { Ok(()) }
    }

    fn prepare_last(&mut self, look: &Look<'_>) -> Result<bool, Halt> {
        let Some(failed) = self.failed.as_ref().filter(|failed| failed.cleanup.is_none()) else {
            return Ok(false);
        };
        let calls = with_latest_retry(look, &failed.calls, retries::is_conflict_without_effect);
        self.is_last = !calls.is_empty();
        if self.is_last {
            look.run.send_again(&calls)?;
            // A server may first have to replace a dead connection.
            repeat_refused(look, &calls, false)?;
            look.run.wait(SHORT_WAIT)?;
        }
        Ok(self.is_last)
    }

    fn judge(&mut self, look: &Look<'_>, references: &dyn References) -> Result<Outcome, Halt> {
        let Some(failed) = &self.failed else { return Ok(Outcome::default()) };
        let mut outcome = Outcome::default();
        if look.status.has_rows || look.status.has_stand_ins {
            outcome = failed.compare(look, references, self.is_last).unwrap_or_else(|reason| {
                let remarks = Vec::from_iter(failed.remark(reason));
                Outcome { remarks, is_unsure: true, ..Outcome::default() }
            });
        }
        outcome.is_refused = failed.is_refused(look, references) == Some(true);
        if outcome.is_refused && self.is_last {
            let named = failed.server_and_label();
            outcome
                .remarks
                .extend(named.map(|(server, request)| Remark::LastingRefusal { server, request }));
        }
        Ok(outcome)
    }

    fn cross_check(&self, anomaly: &Anomaly, references: &dyn Run) -> Option<Doubt> {
        // The requests of a repetition that stops early are not those of this run.
        let is_whole = anomaly.cleanup.is_none();
        is_whole.then(|| lost_work::LostWork.cross_check(anomaly, references))?
    }
}

/// Sends those of the `failed` requests yet again whose retry is worth repeating, and returns whether there were any.
pub(super) fn repeat_refused(
    look: &Look<'_>,
    failed: &[usize],
    is_patient: bool,
) -> Result<bool, Halt> {
    let is_wanted =
        |run: &History, retry: &Operation| retries::is_worth_repeating(run, retry, is_patient);
    let calls = with_latest_retry(look, failed, is_wanted);
    look.run.send_again(&calls)?;
    Ok(!calls.is_empty())
}

/// Those of the `failed` requests whose latest retry `is_wanted`.
fn with_latest_retry(
    look: &Look<'_>,
    failed: &[usize],
    is_wanted: impl Fn(&History, &Operation) -> bool,
) -> Vec<usize> {
    let run = look.run.history();
    let mut calls = failed.to_vec();
    calls.retain(|call| {
        let latest = retries::latest(&run, &[&run.operations[*call]]);
        latest.is_some_and(|latest| is_wanted(&run, latest[0]))
    });
    calls
}

fn failed_writes(look: &Look<'_>) -> Option<Failed> {
    if !look.status.has_faults || !look.status.may_retry {
        return None;
    }
    let run = look.run.history();
    let has_state =
        || look.run.may_have_state() && rules::state::may_show_work(&look.run.baseline());
    if !retries::has_failed_write(&run)
        || !(look.status.has_rows || look.status.has_stand_ins || has_state())
    {
        return None;
    }
    let whole = look.run.get(Reference::Whole(Seed::Shared))?;
    let mut calls = retries::failed_writes(&run, &whole, &look.run.baseline());
    calls.retain(|call| look.settings.retries(&run.operations[*call].host.name));
    let cleanup = cleanup::after(&run, *calls.first()?).filter(|_| look.status.has_rows);
    if let Some(until_ns) = cleanup.as_ref().and_then(|cleanup| cleanup.time_ns(&run)) {
        calls.retain(|call| run.operations[*call].at_ns < until_ns);
    }
    Some(Failed { before: look.run.with_latest_rows(), calls, cleanup })
}

struct Comparison<'a> {
    failed: &'a Failed,
    look: &'a Look<'a>,
    references: &'a dyn References,
    baseline: &'a Baseline,
    run: &'a Arc<History>,
    /// The reference without the failed writes.
    least: &'a Arc<History>,
    /// The tables that they change.
    tables: BTreeSet<TableId>,
    counts_once: bool,
}

impl Comparison<'_> {
    fn of(
        failed: &Failed,
        look: &Look<'_>,
        references: &dyn References,
        is_last: bool,
    ) -> Result<Outcome, NotJudged> {
        let baseline = &*references.baseline();
        let run = &if look.status.has_rows {
            Arc::clone(&look.rows()?.history)
        } else {
            look.run.history()
        };
        let requests = failed.requests();
        let retries = retries::latest(run, &requests).ok_or(NotJudged::Unanswered)?;
        let get = |reference| references.get(reference).ok_or(NotJudged::NoReference);
        let matched =
            |bound| get(Reference::SameRequests { seed: look.seed, run, baseline, bound });
        let is_right = |reference: &History| retries::ends_as(run, reference, baseline);
        let once = &matched(Bound::Most)?;
        if is_right(once) {
            return Ok(Outcome {
                remarks: errors(&retries),
                is_settled: true,
                ..Outcome::default()
            });
        }
        let alignment = Alignment::of(run, once, baseline);
        let resent = RetryReferences::new(&alignment, &failed.calls, once, references);
        let sources = &resent.sources;
        let twice = &resent.twice()?;
        let counts_once = count_once(run, &failed.calls, [once, twice], references);
        let settled = Ok(Outcome { is_settled: true, ..Outcome::default() });
        if !counts_once && is_right(twice) {
            let is_settled = !hides_second_payment([once, twice], baseline);
            return Ok(Outcome { is_settled, ..Outcome::default() });
        }
        let least = &matched(Bound::Least)?;
        let late = &resent.late(least)?;
        if is_right(late) {
            return settled;
        }
        let answer = resent.answer(&retries, twice, late);
        let has_done_nothing = retries::has_done_nothing(run, [least, once], baseline);
        // Rows that an attempt has only added are harmless, unless they are why the retry is refused.
        match answer {
            Answer::Refused | Answer::Unusable if has_done_nothing => return settled,
            Answer::Conflict if !is_last && is_right(least) => return settled,
            Answer::AlreadyDone if !counts_once && is_right(least) => return settled,
            Answer::Unusable => return Err(NotJudged::Unanswered),
            Answer::Accepted | Answer::AlreadyDone | Answer::Conflict | Answer::Refused => {}
        }
        if alignment.uncertain_count() != requests.len() || !copies::second_requests(run).is_empty()
        {
            return Err(NotJudged::SeveralOutcomes);
        }
        if requests.len() > 1 {
            // There is no reference in which only some of the requests are late or absent.
            if answer != Answer::Accepted {
                return Err(NotJudged::SeveralOutcomes);
            }
            if !retries::ends_as(twice, once, baseline) {
                if requests.len() > MIXED_REQUESTS_MAX || !retries::ends_as(late, once, baseline) {
                    return Err(NotJudged::SeveralOutcomes);
                }
                for some in parts(sources) {
                    let may_count_twice = sources.iter().zip(&retries).all(|(source, retry)| {
                        !some.contains(source) || !copies::counts_once(run, retry)
                    });
                    if may_count_twice && is_right(&*resent.again(once, &some)?) {
                        return settled;
                    }
                }
            }
        }
        let changed = [[once, least], [twice, once], [late, least]]
            .into_iter()
            .flat_map(|[one, other]| retries::differing_tables(one, other, baseline));
        let mut tables: BTreeSet<_> = changed.map(|table| table.id()).collect();
        if look.moment != Moment::Early && !tables.is_empty() {
            // What the request needs may have expired before its retry.
            let mut allowed =
                [once].into_iter().chain((!answer.owes_work(counts_once)).then_some(least));
            if let Some(remarks) =
                allowed.find_map(|plain| ageing(run, plain, look.moment, references))
            {
                return Ok(Outcome { remarks, is_settled: true, ..Outcome::default() });
            }
            tables = &tables - &rows::drifting_tables(references).unwrap_or_default();
        }
        let comparison =
            Comparison { failed, look, references, baseline, run, least, tables, counts_once };
        let mut anomalies =
            comparison.against_nearest(&resent.allowed(twice, late, counts_once))?;
        if !counts_once && anomalies.iter().all(|anomaly| anomaly.doubt.is_some()) {
            anomalies.extend(comparison.unrecorded_effects([once, twice])?);
        }
        let is_blocked = answer == Answer::Conflict && has_done_nothing;
        comparison.weigh(&mut anomalies, is_blocked, is_last);
        let account = Arc::new(comparison.account(&retries));
        for anomaly in &mut anomalies {
            if answer != Answer::Accepted && !has_done_nothing {
                comparison.call_half_made(anomaly);
            }
            anomaly.retry = Some(Arc::clone(&account));
            anomaly.cleanup = failed.cleanup.as_ref().map(|cleanup| cleanup.label().into());
        }
        Ok(comparison.outcome(anomalies))
    }

    fn outcome(&self, anomalies: Vec<Anomaly>) -> Outcome {
        let confirmation = (self.look.moment != Moment::Early).then_some(Seed::Own { until: None });
        // A row with a declared state has no anomaly.
        let has_given_up = anomalies.is_empty()
            || anomalies.iter().any(|anomaly| anomaly.rule != DefaultRule::SameData.into());
        Outcome { anomalies, confirmation, has_given_up, is_settled: true, ..Outcome::default() }
    }

    /// The differences from the reference that explains the run best.
    fn against_nearest(
        &self,
        allowed: &[(Arc<History>, Compared)],
    ) -> Result<Vec<Anomaly>, NotJudged> {
        let ((first, compared), rest) = allowed.split_first().ok_or(NotJudged::NoReference)?;
        let mut anomalies = self.against(first, *compared)?;
        for (other, compared) in rest {
            if anomalies.iter().any(is_suspect) {
                let others = self.against(other, *compared)?;
                if is_milder(&others, &anomalies) {
                    anomalies = others;
                }
            }
        }
        Ok(anomalies)
    }

    /// If both attempts have made their effects, only the reference that has them twice shows whether each has its record.
    fn unrecorded_effects(
        &self,
        [once, twice]: [&Arc<History>; 2],
    ) -> Result<Vec<Anomaly>, NotJudged> {
        let [own, single, double] =
            [self.run, once, twice].map(|run| lasting_effects(&run.writes).count());
        if own != double || own == single {
            return Ok(Vec::new());
        }
        let mut anomalies = self.against(twice, Compared::WithRetries)?;
        anomalies
            .retain(|one| one.rule == DefaultRule::EffectRecorded.into() && one.doubt.is_none());
        Ok(anomalies)
    }

    /// The differences from one reference.
    fn against(
        &self,
        reference: &Arc<History>,
        compared: Compared,
    ) -> Result<Vec<Anomaly>, NotJudged> {
        let mut anomalies = self.further_effects(reference);
        let missing = self.missing_effects(reference)?;
        let mut differing = retries::differing_tables(self.run, reference, self.baseline);
        differing.retain(|table| self.tables.contains(&table.id()));
        if differing.is_empty() {
            anomalies.extend(missing.into_iter().map(|anomaly| self.unless_recorded(anomaly)));
            return Ok(anomalies);
        }
        let compared = RowReferences::only(Arc::clone(reference), compared);
        let tables = differing.iter().map(TableDifference::id).collect();
        let mut of_rows = rows::anomalies(self.look, self.references, compared, &tables)?;
        for anomaly in &mut of_rows {
            if let Evidence::Rows { violation, .. } = &anomaly.evidence
                && missing.is_empty()
                && retries::is_unseen_rest(
                    &violation.table,
                    self.run,
                    self.baseline,
                    self.counts_once,
                )
            {
                anomaly.doubt = Some(Doubt::Recorded);
                anomaly.may_be_mended = false;
            }
        }
        anomalies.extend(missing);
        anomalies.extend(of_rows);
        Ok(anomalies)
    }

    /// The effects that the retries have repeated, and the objects that they have left wrong.
    fn further_effects(&self, reference: &Arc<History>) -> Vec<Anomaly> {
        let Self { run, baseline, look, .. } = *self;
        let is_exact = |host: &str| look.settings.is_exact(Place::StandIn(host));
        let mut violations =
            rules::repeated_by_request(run, baseline, |_| vec![Arc::clone(reference)]);
        violations.extend(data::differences(run, &[reference], baseline, &is_exact).violations);
        violations
            .retain(|violation| run.has_write_since(violation.pair[1], self.failed.before.end_ns));
        let mut anomalies: Vec<_> = violations.into_iter().map(effects::anomaly).collect();
        anomalies.retain(|anomaly| {
            let Evidence::Writes { pair, .. } = &anomaly.evidence else { return false };
            let rule = DefaultRule::named(anomaly.rule.name());
            rule.is_some_and(|rule| look.settings.has_rule(rule, Place::StandIn(&pair[1].host)))
        });
        anomalies
    }

    /// The writes to stand-ins that the requests cause in a reference, and that the run still lacks.
    fn missing_effects(&self, reference: &Arc<History>) -> Result<Vec<Anomaly>, NotJudged> {
        let Self { run, baseline, look, .. } = *self;
        let caused = finishes::missing(self.least, reference, baseline);
        let mut missing = finishes::missing(run, reference, baseline);
        missing.retain(|write| {
            caused.iter().any(|other| other.route() == write.route())
                && look.settings.has_rule(DefaultRule::WorkFinishes, Place::StandIn(&write.host))
        });
        if missing.is_empty() {
            return Ok(Vec::new());
        }
        let mut anomalies = lost_work::explain(look, self.references, [run, reference], &missing)?;
        // A repetition that stops early does not wait for late work.
        if self.failed.cleanup.is_some() {
            for anomaly in anomalies.iter_mut().filter(|anomaly| anomaly.doubt.is_none()) {
                let Evidence::Missing { write, .. } = &anomaly.evidence else { continue };
                if !rules::is_declared_effect(write) {
                    anomaly.doubt = Some(Doubt::Missing);
                }
            }
        }
        Ok(anomalies)
    }

    /// A missing effect breaks `effect-recorded` instead if the rows say that all the work is done.
    fn unless_recorded(&self, anomaly: Anomaly) -> Anomaly {
        let Evidence::Missing { write, stopped } = &anomaly.evidence else { return anomaly };
        let mut written =
            retries::differing_tables(self.run, self.least, self.baseline).into_iter();
        let record = written.find(|table| {
            let place = Place::Table(&table.role, &table.path);
            self.tables.contains(&table.id())
                && self.look.settings.has_rule(DefaultRule::EffectRecorded, place)
                && rules::rows::is_written_with(write, table, &stopped.reference)
        });
        let Some(table) = record.filter(|_| anomaly.doubt.is_none()) else { return anomaly };
        let breach = RowBreach::Unfounded(write.clone());
        let violation =
            RowViolation { breach, table, write: None, is_against_least: true, doubt: None };
        let evidence = Evidence::Rows {
            versions: RowVersions::of(self.run, &violation.table),
            violation: violation.into(),
            reference: Arc::clone(self.least),
            compared: Compared::WithoutFailedRequests,
            stopped: None,
        };
        Anomaly::new(DefaultRule::EffectRecorded, evidence, None)
    }

    /// Decides which anomalies are certain, if the retry `is_blocked` by a conflict or `is_last`.
    fn weigh(&self, anomalies: &mut Vec<Anomaly>, is_blocked: bool, is_last: bool) {
        if is_blocked && is_last && !anomalies.iter().any(may_record_failure) {
            for anomaly in anomalies {
                self.call_lost(anomaly);
            }
        } else if is_blocked {
            anomalies.retain_mut(|anomaly| self.doubt_conflict(anomaly));
        } else if is_last {
            // Rows and their work may have expired by now, so only a repeated effect is certain.
            for anomaly in anomalies.iter_mut().filter(|anomaly| anomaly.doubt.is_none()) {
                if !matches!(anomaly.evidence, Evidence::Writes { .. }) {
                    anomaly.doubt = Some(Doubt::Rows);
                }
            }
        }
    }

    /// A lock may last for longer than the user waits, so the rows that block a retry are in doubt until the last one.
    /// Returns whether the anomaly is about rows.
    fn doubt_conflict(&self, anomaly: &mut Anomaly) -> bool {
        let Evidence::Rows { violation, .. } = &anomaly.evidence else { return false };
        let place = Place::Table(&violation.table.role, &violation.table.path);
        if anomaly.doubt.is_none() && !self.look.settings.is_exact(place) {
            anomaly.doubt = Some(Doubt::Rows);
        }
        true
    }

    /// A retry that is still refused after all the skipped time can never finish, whatever its rows are called.
    fn call_lost(&self, anomaly: &mut Anomaly) {
        if let Evidence::Rows { violation, .. } = &anomaly.evidence
            && let place = Place::Table(&violation.table.role, &violation.table.path)
            && self.look.settings.has_rule(DefaultRule::WorkFinishes, place)
        {
            anomaly.rule = DefaultRule::WorkFinishes.into();
            anomaly.doubt = None;
        }
    }

    /// Work that no server has acknowledged is not owed, but must not stay half made.
    fn call_half_made(&self, anomaly: &mut Anomaly) {
        if let Evidence::Rows { violation, .. } = &mut anomaly.evidence
            && let RowBreach::Unfinished(_) = violation.breach
            && let RowViolation { table, .. } = &**violation
            && self
                .look
                .settings
                .has_rule(DefaultRule::SameData, Place::Table(&table.role, &table.path))
        {
            violation.breach = RowBreach::HalfMade;
            anomaly.rule = DefaultRule::SameData.into();
        }
    }

    fn account(&self, retries: &[&Operation]) -> Retried {
        let request = self.failed.requests()[0];
        let mut rows = Vec::new();
        if self.failed.cleanup.is_none() {
            rows = retries::differing_tables(&self.failed.before, self.least, self.baseline);
        }
        Retried { rows, ..account(self.run, self.least, request, retries[0]) }
    }
}

/// What became of a request and its retry, without any rows. `least` is a reference without the request.
pub(super) fn account(
    run: &History,
    least: &History,
    request: &Operation,
    retry: &Operation,
) -> Retried {
    let first_status = request.delivery.reply.as_ref().and(response_status(&request.returned));
    Retried {
        client: Arc::clone(&request.host.role),
        request: request.label().into(),
        statuses: [first_status, response_status(&retry.returned)],
        first: FirstAttempt::of(run, least),
        rows: Vec::new(),
    }
}

/// Whether an anomaly shows that its work has failed, or may have. A conflict is then a final answer.
fn may_record_failure(anomaly: &Anomaly) -> bool {
    let has_unusual_state = matches!(&anomaly.evidence, Evidence::Rows { violation, .. }
        if matches!(violation.breach, RowBreach::GivenUp));
    has_unusual_state || !is_suspect(anomaly)
}

fn is_suspect(anomaly: &Anomaly) -> bool {
    anomaly.doubt != Some(Doubt::Recorded)
}

/// Whether a second request pays again and changes no row. The record of the first payment is then still lacking.
fn hides_second_payment([once, twice]: [&History; 2], baseline: &Baseline) -> bool {
    let payments = |run: &History| {
        lasting_effects(&run.writes)
            .filter(|effect| Purpose::of(effect) == Purpose::Payment)
            .count()
    };
    payments(twice) > payments(once) && retries::differing_tables(twice, once, baseline).is_empty()
}

/// Each selection of some but not all of the requests.
fn parts(requests: &[usize]) -> impl Iterator<Item = Vec<usize>> {
    (1..(1 << requests.len()) - 1).map(|bits: usize| {
        let places = (0..requests.len()).filter(|place| bits >> place & 1 == 1);
        places.map(|place| requests[place]).collect()
    })
}

/// Whether one reference explains a run better than another. It must not lack any work that the run lacks.
fn is_milder(anomalies: &[Anomaly], others: &[Anomaly]) -> bool {
    let lacks_work = |anomaly: &Anomaly| anomaly.rule != DefaultRule::SameData.into();
    let weight = |all: &[Anomaly]| {
        let suspects = all.iter().filter(|anomaly| is_suspect(anomaly));
        suspects.map(|anomaly| anomaly.doubt.is_none()).max()
    };
    weight(anomalies) < weight(others) && !anomalies.iter().any(lacks_work)
}

/// The retries that have got a server's error, although their work is done.
fn errors(retries: &[&Operation]) -> Vec<Remark> {
    let failed = retries.iter().filter_map(|retry| {
        let status = response_status(&retry.returned).filter(|status| *status >= 500)?;
        let server = Arc::clone(&retry.peer.as_ref()?.role);
        Some(Remark::RetryFails { server, request: retry.label().into(), status })
    });
    failed.collect()
}
