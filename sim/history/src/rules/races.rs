//! The rule `same-data`, for two requests or jobs that have raced.
//!
//! The run must end as one of their two serial orders does: in its rows, in the number of its effects, and in what
//! its responses promise. A server may also refuse one of the two, as after a deadlock. That is never wrong by itself.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;

use super::rows::claims::Claims;
use super::rows::values::counts_attempts;
use super::violation::Doubt;
use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::Operation;
use crate::outside::effects;
use crate::race;
use crate::rows::layout::Layout;
use crate::rows::{TableDifference, difference, is_bookkeeping_table};
use crate::text::Words;
use crate::workload::returned_names;

const REFUSAL_STATUS_MIN: u16 = 400;

/// The ways in which a race can be wrong.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RaceBreach {
    /// The rows end as in neither order.
    Rows,
    /// An effect has landed as often as in no order that has these rows.
    Effects {
        /// The stand-in and the operation.
        route: String,
        /// The number in the run.
        count: usize,
        /// The numbers in the orders.
        usual: [usize; 2],
    },
    /// The data ends as in one order, but the contender with this index got the response of the other.
    Response(usize),
}

/// A race that has gone wrong.
#[derive(Debug)]
pub struct RaceViolation {
    /// What is wrong.
    pub breach: RaceBreach,
    /// The index of the order with which the rows are compared.
    pub order: usize,
    /// The first table that differs from that order.
    pub table: Option<TableDifference>,
    /// The guess that would make the run acceptable, if there is one.
    pub doubt: Option<Doubt>,
}

/// The runs of one race, and the parts of them that are compared.
pub struct RaceJudge<'a> {
    baseline: &'a Baseline,
    /// The bytes of each contender that is a request.
    requests: [Option<&'a Bytes>; 2],
    /// The times at which the first contender starts, and by which both have ended.
    span_ns: [u64; 2],
    layout: Layout,
    /// The routes whose number of effects depends on the timing.
    varying_routes: Words,
}

/// The differences between the run and one order.
struct Gap {
    tables: Vec<TableDifference>,
    routes: Vec<String>,
}

impl Gap {
    fn is_empty(&self) -> bool {
        self.tables.is_empty() && self.routes.is_empty()
    }
}

impl<'a> RaceJudge<'a> {
    /// Compares what the workload's fault-free runs agree on.
    pub fn new(
        baseline: &'a Baseline,
        requests: [Option<&'a Bytes>; 2],
        span_ns: [u64; 2],
    ) -> Self {
        let routes = baseline.effects.routes.iter().filter(|(_, class)| !class.is_stable);
        let varying_routes = routes.map(|(route, _)| route.clone()).collect();
        Self { baseline, requests, span_ns, layout: baseline.layout.clone(), varying_routes }
    }

    /// Leaves out what differs between two runs of one order at different times.
    pub fn narrow(&mut self, runs: &[Arc<History>; 2]) {
        self.layout.narrow(runs);
        self.varying_routes.extend(self.differing_routes(&runs[0], &runs[1]));
    }

    /// The HTTP status of each contender that is a request, and was answered.
    pub fn statuses(&self, run: &History) -> [Option<u16>; 2] {
        self.responses(run).map(|call| status(call?))
    }

    /// Whether each request was answered, and the rows were read.
    pub fn is_complete(&self, run: &History) -> bool {
        let mut statuses = self.statuses(run).into_iter().zip(self.requests);
        run.tables.is_some() && statuses.all(|(status, bytes)| status.is_some() == bytes.is_some())
    }

    /// Whether nothing tells a run from an order, so that the other one is not needed.
    pub fn is_like(&self, run: &History, order: &History) -> bool {
        self.gap(run, order).is_some_and(|gap| gap.is_empty())
            && self.statuses(run) == self.statuses(order)
            && self.words(run) == self.words(order)
    }

    /// Compares a run with its two serial orders.
    pub fn violation(&self, run: &History, orders: [&History; 2]) -> Option<RaceViolation> {
        let gaps = [self.gap(run, orders[0])?, self.gap(run, orders[1])?];
        let mut violation = match gaps.each_ref().map(Gap::is_empty) {
            [true, true] => None,
            [false, false] => self.unserialisable(run, orders, gaps),
            [is_first, _] => {
                let other = usize::from(is_first);
                let (contender, doubt) =
                    self.false_response(run, orders[1 - other], orders[other])?;
                let table = gaps[other].tables.first().cloned();
                let breach = RaceBreach::Response(contender);
                Some(RaceViolation { breach, order: other, table, doubt })
            }
        }?;
        if self.has_third_party(run, violation.table.as_ref()) {
            violation.doubt = Some(Doubt::Race);
        }
        Some(violation)
    }

    /// The request whose success contradicts the data, which is that of the order `actual`.
    fn false_response(
        &self,
        run: &History,
        actual: &History,
        other: &History,
    ) -> Option<(usize, Option<Doubt>)> {
        let [own_words, actual_words, other_words] =
            [run, actual, other].map(|one| self.words(one));
        let accepted = (0..2).filter(|index| self.statuses(run)[*index].is_some_and(is_accepted));
        let found = accepted.filter_map(|index| {
            if !is_accepted(self.statuses(actual)[index]?) {
                return Some((index, None));
            }
            let differing = &own_words[index] ^ &actual_words[index];
            // A state in a response may only be a copy of the row from before the other's write.
            let is_flag = differing.iter().all(|word| matches!(&**word, "true" | "false" | "ok"));
            (!differing.is_empty() && own_words[index] == other_words[index])
                .then_some((index, (!is_flag).then_some(Doubt::Race)))
        });
        found.min_by_key(|(_, doubt)| *doubt)
    }

    /// The violation of a run whose data ends as in neither order.
    fn unserialisable(
        &self,
        run: &History,
        orders: [&History; 2],
        gaps: [Gap; 2],
    ) -> Option<RaceViolation> {
        let statuses = self.statuses(run);
        let has_other_statuses = |order: usize| self.statuses(orders[order]) != statuses;
        let row_count = |order: usize| gaps[order].tables.iter().map(|one| one.rows.len()).sum();
        let distance =
            |order: &usize| -> (_, usize) { (has_other_statuses(*order), row_count(*order)) };
        let order = (0..2).min_by_key(distance)?;
        let Gap { tables, routes } = &gaps[order];
        let counts = |route: &String| {
            [run, orders[0], orders[1]].map(|one| landed(one).get(route).copied().unwrap_or(0))
        };
        let excess = routes.iter().find(|route| {
            let [count, first, second] = counts(route);
            count > first.max(second)
        });
        let has_refusal = self.has_refusal(run);
        // What a refused request leaves behind is not owed to anyone.
        if excess.is_none() && has_refusal && has_other_statuses(order) {
            return None;
        }
        let claims = Claims::of(orders[order]);
        let table = tables.iter().min_by_key(|table| is_minor(table, &claims));
        let breach = match excess.or(routes.first().filter(|_| table.is_none())) {
            Some(route) => {
                let [count, usual @ ..] = counts(route);
                RaceBreach::Effects { route: route.clone(), count, usual }
            }
            None => RaceBreach::Rows,
        };
        let is_nearly_serial = gaps.iter().zip(orders).any(|(gap, order)| {
            gap.routes.is_empty()
                && gap.tables.iter().all(|table| is_minor(table, &claims))
                && !self.has_refusal(order)
        });
        let is_doubtful = excess.is_none() && (has_refusal || is_nearly_serial);
        let doubt = is_doubtful.then_some(Doubt::Race);
        Some(RaceViolation { breach, order, table: table.cloned(), doubt })
    }

    fn has_refusal(&self, run: &History) -> bool {
        self.statuses(run).into_iter().flatten().any(|status| !is_accepted(status))
    }

    /// Whether another job has run during the race, so that there are more than two right orders.
    fn has_third_party(&self, run: &History, table: Option<&TableDifference>) -> bool {
        let [from_ns, to_ns] = self.span_ns;
        let jobs = race::jobs(run).into_iter().filter(|job| {
            let start_ns = job.start().at_ns;
            let mut writes = run
                .row_writes
                .iter()
                .filter(|write| table.is_none_or(|table| write.goes_to(&table.role, &table.path)));
            start_ns <= to_ns
                && start_ns + job.length_ns() >= from_ns
                && writes.any(|write| write.call.is_some_and(|call| job.calls.contains(&call)))
        });
        jobs.count() > self.requests.iter().filter(|bytes| bytes.is_none()).count()
    }

    fn gap(&self, run: &History, order: &History) -> Option<Gap> {
        let mut tables = difference::between(run, order, &self.layout)?;
        tables.retain(|table| !is_bookkeeping_table(&table.name));
        if !tables.is_empty() {
            let claims = Claims::of(order);
            tables.retain_mut(|table| {
                claims.drop_bookkeeping(table);
                !table.rows.is_empty()
            });
        }
        Some(Gap { tables, routes: self.differing_routes(run, order) })
    }

    fn differing_routes(&self, one: &History, other: &History) -> Vec<String> {
        let [own, others] = [one, other].map(landed);
        let routes: Words = own.keys().chain(others.keys()).cloned().collect();
        let differs = |route: &String| {
            own.get(route) != others.get(route) && !self.varying_routes.contains(route)
        };
        routes.into_iter().filter(differs).collect()
    }

    fn responses<'b>(&self, run: &'b History) -> [Option<&'b Operation>; 2] {
        self.requests.map(|bytes| {
            let mut replayed = run.operations.iter().filter(|call| call.delivery.packet.is_none());
            replayed.find(|call| bytes.is_some() && call.sent.first() == bytes)
        })
    }

    /// The words of each response that the server has chosen.
    fn words(&self, run: &History) -> [Words; 2] {
        let mut sent =
            self.baseline.runs.first().map(|usual| usual.sent_words()).unwrap_or_default();
        sent.retain(|word| !matches!(&**word, "true" | "false"));
        self.responses(run).map(|call| &call.map(returned_names).unwrap_or_default() - &sent)
    }
}

fn is_accepted(status: u16) -> bool {
    status < REFUSAL_STATUS_MIN
}

/// The final status, which follows any `100 Continue`.
fn status(request: &Operation) -> Option<u16> {
    let response = request.returned.concat();
    let text = String::from_utf8_lossy(&response);
    let heads = text.split("\r\n\r\n").take_while(|head| head.starts_with("HTTP/1."));
    heads.filter_map(|head| head.get(9..12)?.parse().ok()).find(|status| *status >= 200)
}

/// The number of effects on each route that were not taken back.
fn landed(run: &History) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for effect in effects(&run.writes).filter(|effect| !effect.is_cancelled) {
        *counts.entry(effect.route().into()).or_default() += 1;
    }
    counts
}

/// Whether only a version differs, or the number of a queue's jobs. A job that is queued twice may still run once.
fn is_minor(table: &TableDifference, claims: &Claims) -> bool {
    table.rows.iter().all(|row| {
        if row.columns.is_empty() {
            claims.is_queue(table)
        } else {
            row.columns.iter().all(|column| counts_attempts(column))
        }
    })
}
