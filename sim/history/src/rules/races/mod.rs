//! The rule `same-data`, for two requests or jobs that have raced.
//!
//! The run must end as one of their two serial orders does: in its rows, in the number of its effects, in its
//! objects at stand-ins, and in what its responses promise. A server may also refuse one of the two, as after a deadlock. The other must then have its
//! effect.
//!
//! An order has the index of the contender that comes first in it.

mod disorder;
mod logs;
mod objects;

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;

pub use self::objects::ObjectDifference;
use super::data::{FieldName, fields};
use super::reply::Reply;
use super::rows::annotation::is_log;
use super::rows::bookkeeping::differences;
use super::rows::claims::Claims;
use super::violation::Doubt;
use crate::baseline::Baseline;
use crate::diff::layout::Layout;
use crate::history::History;
use crate::outside::landed;
use crate::race::{self, JobStart};
use crate::rows::TableDifference;
use crate::text::{Words, common, words_of};

/// The ways in which a race can be wrong.
#[derive(Clone, Debug)]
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
    /// An object at a stand-in ends as in no order that has these rows and effects.
    Object(ObjectDifference),
    /// The data ends as in one order, but the contender with this index got the response of the other.
    Response(usize),
    /// Both requests have succeeded, although each order refuses its second one.
    BothAccepted,
}

/// A race that has gone wrong.
#[derive(Debug)]
pub struct RaceViolation {
    /// What is wrong.
    pub breach: RaceBreach,
    /// The order with which the rows are compared.
    pub order: usize,
    /// The first table that differs from that order.
    pub table: Option<TableDifference>,
    /// The guess that would make the run acceptable, if there is one.
    pub doubt: Option<Doubt>,
}

/// The parts of a race's runs that are compared.
#[derive(Clone)]
pub(crate) struct RaceJudge<'a> {
    baseline: &'a Baseline,
    /// The bytes of each contender that is a request.
    requests: [Option<&'a Bytes>; 2],
    /// The times at which the first contender starts, and by which both have ended.
    span_ns: [u64; 2],
    layout: Layout,
    /// The routes whose number of effects depends on the timing.
    varying_routes: Words,
    /// The fields of objects that vary, or whose stand-in is not compared.
    omitted_fields: BTreeSet<FieldName>,
    /// The words that a response may only echo.
    sent_words: Words,
    scope: Scope,
}

/// The data that is compared together.
#[derive(Clone, Copy)]
enum Scope {
    /// The effects and most tables.
    Results,
    /// See [`logs`].
    Logs,
}

/// The differences between the run and one order.
struct Gap {
    tables: Vec<TableDifference>,
    routes: Vec<String>,
    objects: Vec<ObjectDifference>,
}

impl Gap {
    fn is_empty(&self) -> bool {
        self.tables.is_empty() && self.routes.is_empty() && self.objects.is_empty()
    }
}

impl<'a> RaceJudge<'a> {
    /// Compares what the workload's fault-free runs agree on.
    pub(crate) fn new(
        baseline: &'a Baseline,
        requests: [Option<&'a Bytes>; 2],
        span_ns: [u64; 2],
    ) -> Self {
        let routes = baseline.effects.routes.iter().filter(|(_, class)| !class.is_stable);
        Self {
            baseline,
            requests,
            span_ns,
            scope: Scope::Results,
            layout: baseline.layout.clone(),
            varying_routes: routes.map(|(route, _)| route.clone()).collect(),
            omitted_fields: objects::varying(baseline.runs.iter().map(Arc::as_ref)),
            sent_words: baseline.runs.first().map_or_default(|run| run.sent_words()),
        }
    }

    /// Leaves out what differs between two runs of one order at different times.
    pub(crate) fn narrow(&mut self, runs: &[Arc<History>; 2]) {
        self.layout.narrow(runs);
        self.varying_routes.extend(self.differing_routes(&runs[0], &runs[1]));
        self.omitted_fields.extend(objects::varying(runs.iter().map(Arc::as_ref)));
    }

    /// Leaves out a run's objects at the stand-ins that are not compared.
    pub(crate) fn omit_objects(&mut self, run: &History, is_compared: impl Fn(&str) -> bool) {
        for (name, objects) in fields(run) {
            if !is_compared(&objects[0].last_write().host) {
                self.omitted_fields.insert(name);
            }
        }
    }

    /// The HTTP status of each contender that is a request, and was answered.
    pub(crate) fn statuses(&self, run: &History) -> [Option<u16>; 2] {
        self.replies(run).map(|reply| Some(reply?.status))
    }

    /// Whether each request was answered, and the rows were read.
    pub(crate) fn is_complete(&self, run: &History) -> bool {
        let mut statuses = self.statuses(run).into_iter().zip(self.requests);
        run.tables.is_some() && statuses.all(|(status, bytes)| status.is_some() == bytes.is_some())
    }

    /// Whether nothing tells a run from an order, so that the other one is not needed.
    pub(crate) fn is_like(&self, run: &History, order: &History) -> bool {
        let has_no_gap = |judge: &Self| judge.gap(run, order).is_some_and(|gap| gap.is_empty());
        has_no_gap(self) && has_no_gap(&self.of_logs()) && self.replies(run) == self.replies(order)
    }

    /// Compares a run with its two serial orders. `alone` gives the run of only the contender with an index.
    pub(crate) fn violation(
        &self,
        run: &History,
        orders: [&History; 2],
        alone: &dyn Fn(usize) -> Option<Arc<History>>,
    ) -> Option<RaceViolation> {
        let results = self.violation_in_scope(run, orders, alone);
        if results.as_ref().is_some_and(|violation| violation.doubt.is_none()) {
            return results;
        }
        let both = results.into_iter().chain(self.log_violation(run, orders, alone));
        both.min_by_key(|violation| violation.doubt)
    }

    fn violation_in_scope(
        &self,
        run: &History,
        orders: [&History; 2],
        alone: &dyn Fn(usize) -> Option<Arc<History>>,
    ) -> Option<RaceViolation> {
        let gaps = [self.gap(run, orders[0])?, self.gap(run, orders[1])?];
        let mut violation = match gaps.each_ref().map(Gap::is_empty) {
            [true, true] => self.both_accepted(run, orders),
            [false, false] => self.unserialisable(run, orders, &gaps, alone),
            [is_first, _] => {
                let other = usize::from(is_first);
                let (contender, doubt) =
                    self.false_response(run, orders[1 - other], orders[other])?;
                let table = gaps[other].tables.first().cloned();
                let breach = RaceBreach::Response(contender);
                Some(RaceViolation { breach, order: other, table, doubt })
            }
        }?;
        if self.has_third_party(run, &violation.breach, violation.table.as_ref()) {
            violation.doubt = Some(Doubt::Race);
        }
        Some(violation)
    }

    /// The rows do not show that a ticket was used twice.
    fn both_accepted(&self, run: &History, orders: [&History; 2]) -> Option<RaceViolation> {
        let own = self.replies(run);
        let usual = orders.map(|order| self.replies(order));
        // Equal requests are told apart only by their places.
        let is_refused = |order: &[Option<Reply>; 2]| {
            let mut pairs = own.iter().flatten().zip(order.iter().flatten());
            pairs.any(|(own, usual)| usual.denies(own))
        };
        let are_accepted = own.iter().all(|reply| reply.as_ref().is_some_and(Reply::is_accepted));
        let are_as_first = (0..2).all(|index| usual.iter().flatten().any(|one| *one == own[index]));
        let breach = RaceBreach::BothAccepted;
        (are_accepted && are_as_first && usual.iter().all(is_refused)).then_some(RaceViolation {
            breach,
            order: 0,
            table: None,
            doubt: None,
        })
    }

    /// The request whose success contradicts the data, which is that of the order `actual`.
    fn false_response(
        &self,
        run: &History,
        actual: &History,
        other: &History,
    ) -> Option<(usize, Option<Doubt>)> {
        let replies = [run, actual, other].map(|history| self.replies(history));
        let found = (0..2).filter_map(|index| {
            let [own, actual, other] = replies.each_ref().map(|all| all[index].as_ref());
            let (own, actual) = own.filter(|own| own.is_accepted()).zip(actual)?;
            let is_as_other = Some(own) == other;
            if !actual.is_accepted() {
                // Another response may refuse the request in other words.
                return Some((index, (!is_as_other).then_some(Doubt::Race)));
            }
            // A state in a response may only be a copy of the row from before the other's write.
            (is_as_other && !own.says_the_same(actual))
                .then_some((index, (!actual.denies(own)).then_some(Doubt::Race)))
        });
        found.min_by_key(|(_, doubt)| *doubt)
    }

    /// The violation of a run whose data ends as in neither order.
    fn unserialisable(
        &self,
        run: &History,
        orders: [&History; 2],
        gaps: &[Gap; 2],
        alone: &dyn Fn(usize) -> Option<Arc<History>>,
    ) -> Option<RaceViolation> {
        let has_other_statuses = |order: usize| self.statuses(orders[order]) != self.statuses(run);
        let distance = |order: &usize| {
            let row_count: usize = gaps[*order].tables.iter().map(|table| table.rows.len()).sum();
            (has_other_statuses(*order), row_count, gaps[*order].objects.len())
        };
        let order = [1, 0].into_iter().min_by_key(distance)?;
        let Gap { tables, routes, objects } = &gaps[order];
        let counts = |route: &String| {
            [run, orders[0], orders[1]]
                .map(|one| landed(&one.writes).get(route).copied().unwrap_or(0))
        };
        let excess = routes.iter().find(|route| {
            let [count, first, second] = counts(route);
            count > first.max(second)
        });
        let refused = self.refused(run, orders);
        let is_excused = match refused[..] {
            _ if excess.is_some() => false,
            [] => false,
            [index] => {
                alone(1 - index).is_none_or(|alone| self.has_only_leftovers(run, &alone, gaps))
            }
            _ => true,
        };
        if is_excused {
            return None;
        }
        let claims = Claims::of(orders[order]);
        let table = tables.iter().min_by_key(|table| is_minor(table, &claims));
        let breach = match excess.or(routes.first().filter(|_| table.is_none())) {
            Some(route) => {
                let [count, usual @ ..] = counts(route);
                RaceBreach::Effects { route: route.clone(), count, usual }
            }
            None => match objects.iter().min_by_key(|object| object.is_minor()) {
                Some(object) if table.is_none() => RaceBreach::Object(object.clone()),
                _ => RaceBreach::Rows,
            },
        };
        let is_nearly_serial = gaps.iter().zip(orders).any(|(gap, order)| {
            gap.routes.is_empty()
                && gap.objects.iter().all(ObjectDifference::is_minor)
                && gap.tables.iter().all(|table| is_minor(table, &claims))
                && self.replies(order).iter().flatten().all(Reply::is_accepted)
        });
        let is_doubtful = !refused.is_empty()
            || is_nearly_serial
            || self.may_be_random(run, gaps)
            || self.may_flash_an_error(run, orders);
        let doubt = (is_doubtful && excess.is_none()).then_some(Doubt::Race);
        Some(RaceViolation { breach, order, table: table.cloned(), doubt })
    }

    /// The requests that have failed, or have a response that neither order has, such as `{"ok": false}`.
    fn refused(&self, run: &History, orders: [&History; 2]) -> Vec<usize> {
        let own = self.replies(run);
        let usual = orders.map(|order| self.replies(order));
        let is_refused = |index: &usize| match &own[*index] {
            Some(own) => {
                let mut others = usual.iter().filter_map(|order| order[*index].as_ref());
                !own.is_accepted() || !others.any(|other| own.says_the_same(other))
            }
            None => self.requests[*index].is_some(),
        };
        (0..2).filter(is_refused).collect()
    }

    /// The writes that were refused, by their status or their words, as in no order.
    pub(crate) fn newly_refused(&self, run: &History, orders: &[&History]) -> Vec<usize> {
        let own = self.replies(run);
        let usual: Vec<_> = orders.iter().map(|order| self.replies(order)).collect();
        let is_refused = |index: &usize| {
            let Some(own) = &own[*index] else { return false };
            let mut others = usual.iter().filter_map(|order| order[*index].as_ref());
            self.requests[*index].is_some_and(|bytes| !race::is_get(bytes))
                && others.all(|other| {
                    !own.says_the_same(other) && (!own.is_accepted() || own.denies(other))
                })
        };
        (0..2).filter(is_refused).collect()
    }

    /// Whether each table and object is as in an order, or as the other contender leaves it, apart from additions.
    fn has_only_leftovers(&self, run: &History, alone: &History, gaps: &[Gap; 2]) -> bool {
        let Some(Gap { tables, objects, .. }) = self.gap(run, alone) else { return true };
        let is_leftover = |object: &ObjectDifference| {
            object.values[1].is_none()
                || gaps.iter().any(|gap| gap.objects.iter().all(|other| other.name != object.name))
        };
        objects.iter().all(is_leftover)
            && tables.iter().all(|table| {
                table.rows.iter().all(|row| row.usual.is_none())
                    || gaps
                        .iter()
                        .any(|gap| gap.tables.iter().all(|other| other.id() != table.id()))
            })
    }

    /// Whether the values that differ may be drawn at random, as a one-time code is. The baseline does not show that
    /// for a column that is empty at its end, but any other value is in the statements of all its runs.
    fn may_be_random(&self, run: &History, gaps: &[Gap; 2]) -> bool {
        let written = |run: &History| -> Words {
            let calls = run.row_writes.iter().filter_map(|write| write.call);
            calls.flat_map(|call| words_of(&run.operations[call].sent)).collect()
        };
        let constants = common(self.baseline.runs.iter().map(|run| written(run)));
        let own_words = written(run);
        let cells = |gap| self.unlearned_cells(gap);
        let has_only_such_cells = |gap: &Gap| {
            let rows = gap.tables.iter().flat_map(|table| &table.rows);
            let count: usize = rows.map(|row| row.columns.len().max(1)).sum();
            gap.routes.is_empty() && count > 0 && self.unlearned_cells(gap).len() == count
        };
        gaps.iter().any(has_only_such_cells)
            && gaps
                .iter()
                .flat_map(cells)
                .all(|[own, usual]| own_words.contains(own) && !constants.contains(usual))
    }

    /// The values of the run and the order in the differing columns of which the baseline ends without a value.
    fn unlearned_cells<'b>(&self, gap: &'b Gap) -> Vec<[&'b str; 2]> {
        let mut cells = Vec::new();
        for table in &gap.tables {
            let is_empty = |name: &&String| !self.baseline.has_value(&table.id(), name, |_| true);
            for row in &table.rows {
                let values = row.columns.iter().filter(is_empty).map(|name| row.values_of(name));
                cells.extend(values.filter_map(|[own, usual]| Some([own?, usual?])));
            }
        }
        cells
    }

    /// Whether a request was redirected as usual, but may have left its write out and put an error in its session.
    fn may_flash_an_error(&self, run: &History, orders: [&History; 2]) -> bool {
        let write_count = |run: &History| {
            run.row_writes.iter().filter(|write| !is_log(run, &write.store, &write.table)).count()
        };
        self.replies(run).iter().flatten().any(Reply::is_redirect)
            && orders.into_iter().all(|order| write_count(run) < write_count(order))
    }

    /// Whether another job has run during the race, so that there are more than two right orders.
    fn has_third_party(
        &self,
        run: &History,
        breach: &RaceBreach,
        table: Option<&TableDifference>,
    ) -> bool {
        let (start, writes): (_, Vec<_>) = if let RaceBreach::Object(object) = breach {
            let writes =
                run.writes.iter().filter(|write| write.write.object == object.write.write.object);
            (JobStart::AnyCall, writes.filter_map(|write| write.call).collect())
        } else {
            let writes = run
                .row_writes
                .iter()
                .filter(|write| table.is_none_or(|table| write.goes_to(&table.role, &table.path)));
            (JobStart::Statement, writes.filter_map(|write| write.call).collect())
        };
        self.has_further_job(run, start, |call| writes.contains(&call))
    }

    /// Whether a job that is no contender has made one of some calls during the race.
    pub(crate) fn has_further_job(
        &self,
        run: &History,
        start: JobStart,
        is_relevant: impl Fn(usize) -> bool,
    ) -> bool {
        let [from_ns, to_ns] = self.span_ns;
        let jobs = race::jobs(run, start).into_iter().filter(|job| {
            let start_ns = job.start().at_ns;
            start_ns <= to_ns
                && start_ns + job.length_ns() >= from_ns
                && job.calls.iter().any(|call| is_relevant(*call))
        });
        jobs.count() > self.requests.iter().filter(|bytes| bytes.is_none()).count()
    }

    fn gap(&self, run: &History, order: &History) -> Option<Gap> {
        let mut tables = differences(run, order, &self.layout)?;
        let is_aside = |table: &TableDifference| is_log(order, &table.role, &table.path);
        let mut routes = Vec::new();
        let mut objects = Vec::new();
        match self.scope {
            Scope::Results => {
                tables.retain(|table| !is_aside(table));
                routes = self.differing_routes(run, order);
                objects = objects::differences(run, order);
                objects.retain(|object| !self.omitted_fields.contains(&object.name));
            }
            Scope::Logs => tables.retain(is_aside),
        }
        Some(Gap { tables, routes, objects })
    }

    fn differing_routes(&self, one: &History, other: &History) -> Vec<String> {
        let [own, others] = [one, other].map(|run| landed(&run.writes));
        let routes: Words = own.keys().chain(others.keys()).cloned().collect();
        let differs = |route: &String| {
            own.get(route) != others.get(route) && !self.varying_routes.contains(route)
        };
        routes.into_iter().filter(differs).collect()
    }

    fn replies(&self, run: &History) -> [Option<Reply>; 2] {
        std::array::from_fn(|index| {
            let bytes = self.requests[index]?;
            let mut sent = run.operations.iter().filter(|call| {
                call.delivery.packet.is_none()
                    && call.at_ns >= self.span_ns[0]
                    && call.sent.first() == Some(bytes)
            });
            let call = sent.nth(usize::from(index == 1 && self.requests[0] == Some(bytes)))?;
            match self.requests[1 - index] {
                Some(rival) => Reply::beside(call, rival, &self.sent_words),
                None => Reply::of(call, &self.sent_words),
            }
        })
    }
}

/// Whether only what may be an id differs, or the number of a queue's jobs. A job that is queued twice may still run once.
fn is_minor(table: &TableDifference, claims: &Claims) -> bool {
    table.rows.iter().all(|row| {
        if row.columns.is_empty() {
            claims.is_queue(table)
        } else {
            row.columns.iter().all(|column| row.may_have_id_in(column))
        }
    })
}
