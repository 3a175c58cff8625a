//! The check of a race: the run must end as one of the serial orders of its two contenders does.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use holdover_wire::RACE_HOLD_US;

use super::anomaly::{Anomaly, Evidence, Stake};
use super::look::{Check, Look, Place};
use super::not_judged::NotJudged;
use super::outcome::{Halt, Outcome, Remark};
use super::references::{Reference, References};
use super::rule::DefaultRule;
use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::{HostKind, Operation};
use crate::race::{self, Disorder, JobStart};
use crate::rows::suggests_log;
use crate::rules::Doubt;
use crate::rules::races::{RaceBreach, RaceJudge, RaceViolation};

const RULE: DefaultRule = DefaultRule::SameData;

/// An order is repeated this much later, which reveals the columns that have a time.
const SHIFT_NS: u64 = 1_300_000_000;

/// A race between a held contender and its rival. An order has the index of its first contender.
#[derive(Clone)]
pub struct Race {
    /// The bytes of each contender that is a request.
    pub requests: [Option<Bytes>; 2],
    /// The times between which the race takes place.
    pub span_ns: [u64; 2],
    /// The way in which it takes a test's webhook out of its order, if it does.
    pub disorder: Option<Disorder>,
    /// For each order that ends with a job.
    pub job_orders: [Option<JobOrder>; 2],
    /// The role at the other end of the held write or request.
    pub store: Arc<str>,
}

/// The condition under which a reference has its order. Another worker may take a job whose claim is held back.
#[derive(Clone)]
pub struct JobOrder {
    /// The time before the second contender is due.
    pub early_ns: Range<u64>,
    /// The number of jobs that may be claimed in that time.
    pub early_jobs_max: usize,
    /// The call by which a job counts as started.
    pub start: JobStart,
}

impl JobOrder {
    fn is_kept(&self, reference: &History) -> bool {
        let jobs = race::jobs(reference, self.start).into_iter();
        let early = jobs.filter(|job| self.early_ns.contains(&job.start().end_ns()));
        early.count() <= self.early_jobs_max
    }
}

impl Check for Race {
    fn judge(&mut self, look: &Look<'_>, references: &dyn References) -> Result<Outcome, Halt> {
        let anomalies = self.compare(look, references).map(Vec::from_iter);
        if anomalies.as_ref().is_ok_and(Vec::is_empty)
            && let Some(server) =
                look.rows().ok().and_then(|rows| self.serial_server(&rows.history))
        {
            let remarks = vec![Remark::SerialServer(server)];
            return Ok(Outcome { remarks, ..Outcome::of([RULE], Err(NotJudged::NotConcurrent)) });
        }
        // Two responses say too little for a pass.
        if anomalies.as_ref().is_ok_and(Vec::is_empty) && !has_compared_data(look) {
            return Ok(Outcome::default());
        }
        let remark = anomalies.as_ref().err().map(|reason| self.unjudged(*reason));
        Ok(Outcome { remarks: Vec::from_iter(remark), ..Outcome::of([RULE], anomalies) })
    }
}

fn has_compared_data(look: &Look<'_>) -> bool {
    look.rows().is_ok_and(|rows| {
        !rows.history.writes.is_empty() || rows.history.tables.iter().flatten().next().is_some()
    })
}

/// The time at which a call's wait has ended, if a race has held it. A read at a stand-in waits for its response.
fn released_ns(call: &Operation) -> Option<u64> {
    let end_ns = if call.goes_to(HostKind::StandIn) && !call.writes {
        call.delivery.reply.as_ref()?.at_ns
    } else {
        call.delivery.arrived_ns?
    };
    (end_ns >= call.at_ns + RACE_HOLD_US * 1_000).then_some(end_ns)
}

impl Race {
    /// The remark that excuses the violation of one of the system's own rules, which may expect the order in which
    /// the test sends its requests. `passes` says whether an order breaks no rule.
    pub fn excuse_own_rule(&self, passes: impl Fn(usize) -> bool) -> Option<Remark> {
        let is_cause = passes(0) && (self.disorder.is_some() || passes(1));
        (!is_cause).then(|| self.unjudged(NotJudged::BrokenOrder))
    }

    /// The role of the server that has left the rival waiting while its own write was held, as one with a single thread
    /// does. A wait for a file's lock shows no traffic either, so only a write to another host counts.
    fn serial_server(&self, run: &History) -> Option<Arc<str>> {
        let [Some(_), Some(bytes)] = &self.requests else { return None };
        let calls = || run.operations.iter().filter(|call| call.at_ns >= self.span_ns[0]);
        let rival = calls()
            .rfind(|call| call.delivery.packet.is_none() && call.sent.first() == Some(bytes))?;
        let (write, landed_ns) = calls().find_map(|call| Some((call, released_ns(call)?)))?;
        let has_acted = calls().any(|call| {
            let may_be_rival = call.host.role == write.host.role
                || call.delivery.store.is_some() && rival.peer_name() == Some(&call.host.name);
            may_be_rival
                && (rival.at_ns..landed_ns).contains(&call.at_ns)
                && !std::ptr::eq(call, write)
        });
        let has_waited = (rival.at_ns..rival.end_ns()).contains(&landed_ns) && !has_acted;
        (has_waited && self.disorder.is_none()).then(|| Arc::clone(&write.host.role))
    }

    pub(super) fn judge_with<'a>(&'a self, baseline: &'a Baseline) -> RaceJudge<'a> {
        RaceJudge::new(baseline, self.requests.each_ref().map(Option::as_ref), self.span_ns)
    }

    /// Whether a reference has run its contenders in the order that starts with `first`.
    pub(super) fn has_order(&self, first: usize, reference: &History) -> bool {
        self.disorder.is_some()
            || self.job_orders[first].as_ref().is_none_or(|jobs| jobs.is_kept(reference))
    }

    fn unjudged(&self, reason: NotJudged) -> Remark {
        Remark::UnjudgedRace { store: Arc::clone(&self.store), reason }
    }

    fn compare(
        &self,
        look: &Look<'_>,
        references: &dyn References,
    ) -> Result<Option<Anomaly>, NotJudged> {
        let run = &*look.rows()?.history;
        let baseline = references.baseline();
        let mut judge = self.judge_with(&baseline);
        let serial = |judge: &RaceJudge<'_>, first, shift_ns| {
            let order = references.get(Reference::Serial { first, shift_ns });
            order.filter(|order| judge.is_complete(order)).ok_or(NotJudged::FailedOrder)
        };
        let alone = |index| references.get(Reference::Alone(index));
        let mut orders = Vec::new();
        if self.disorder.is_none() {
            orders.push(serial(&judge, 1, 0)?);
            // Most races end like this, and then need no other reference.
            if judge.is_like(run, &orders[0]) {
                return Ok(None);
            }
        }
        // A webhook is compared only with the test's order.
        orders.insert(0, serial(&judge, 0, 0)?);
        let usual = [&*orders[0], &*orders[orders.len() - 1]];
        for history in [run, usual[0], usual[1]] {
            judge.omit_objects(history, |host| look.settings.has_rule(RULE, Place::StandIn(host)));
        }
        let violation = |judge: &RaceJudge<'_>| match self.disorder {
            Some(disorder) => judge.disorder_violation(disorder, [run, usual[0]], &|| alone(0)),
            None => judge.violation(run, usual, &alone),
        };
        if violation(&judge).is_none() {
            let is_judged = self.disorder.is_some() || judge.is_complete(run);
            return if is_judged { Ok(None) } else { Err(NotJudged::Unanswered) };
        }
        for (first, order) in orders.iter().enumerate() {
            if !self.has_order(first, order) {
                return Err(NotJudged::JobTaken);
            }
            let shifted = serial(&judge, first, SHIFT_NS)?;
            judge.narrow(&[Arc::clone(order), shifted]);
        }
        let statuses = [run, usual[0], usual[1]].map(|history| judge.statuses(history));
        Ok(violation(&judge).and_then(|violation| {
            self.anomaly(look, [run, usual[0], usual[1]], violation, statuses)
        }))
    }

    /// `None` if the user has turned the comparison of its stake off. `runs` are the race and its orders.
    fn anomaly(
        &self,
        look: &Look<'_>,
        runs: [&History; 3],
        violation: RaceViolation,
        statuses: [[Option<u16>; 2]; 3],
    ) -> Option<Anomaly> {
        let stake = self.stake(look, runs, &violation)?;
        let (place, doubt) = match &stake {
            Stake::Table { store, name } => (Place::Table(store, name), Doubt::Race),
            Stake::Write(write) => (Place::StandIn(&write.host), Doubt::RaceResult),
            Stake::Response { server, .. } => (Place::Records(server), Doubt::RaceResult),
        };
        if !look.settings.has_rule(RULE, place) {
            return None;
        }
        let is_doubtful = violation.doubt.is_some() && !look.settings.is_exact(place);
        let evidence = Evidence::Race { violation, stake, statuses };
        Some(Anomaly::new(RULE, evidence, is_doubtful.then_some(doubt)))
    }

    /// `None` if the two have written only tables that the user ignores.
    fn stake(
        &self,
        look: &Look<'_>,
        runs: [&History; 3],
        violation: &RaceViolation,
    ) -> Option<Stake> {
        if let Some(table) = &violation.table {
            return Some(Stake::Table { store: Arc::clone(&table.role), name: table.name.clone() });
        }
        if let RaceBreach::Object(object) = &violation.breach {
            return Some(Stake::Write(object.write.clone()));
        }
        // Only effects or responses differ, so the table is the one for which the two have contended.
        let [run, ..] = runs;
        let mut writes: Vec<_> = run.row_writes.iter().collect();
        writes.retain(|write| {
            write.at_ns >= self.span_ns[0] && look.settings.compares_table(&write.store, "")
        });
        if !writes.is_empty() {
            writes.retain(|write| look.settings.compares_table(&write.store, &write.table));
            let write = writes.iter().min_by_key(|write| suggests_log(&write.table))?;
            return Some(Stake::Table {
                store: Arc::clone(&write.store),
                name: write.table.clone(),
            });
        }
        let contender = match &violation.breach {
            RaceBreach::Effects { route, .. } => {
                let mut writes = runs.iter().flat_map(|run| &run.writes);
                return Some(Stake::Write(
                    writes.find(|write| write.route() == route)?.clone().into(),
                ));
            }
            RaceBreach::Response(index) => *index,
            RaceBreach::Rows | RaceBreach::Object(_) | RaceBreach::BothAccepted => 0,
        };
        let bytes = self.requests[contender].as_ref()?;
        let call = run.operations.iter().find(|call| call.sent.first() == Some(bytes))?;
        let server = Arc::clone(&call.peer.as_ref()?.role);
        Some(Stake::Response { server, request: call.label().into() })
    }
}
