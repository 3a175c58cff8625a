//! Races on the tables that [may be logs](crate::rules::rows::annotation::is_log) of other work, such as `django_session`.
//!
//! A store of sessions lets the last writer win, and a log records each retry. So these tables are judged apart from
//! the others, and a difference is a doubt. It fails only if it is a lost amount: both orders end with one number,
//! but the run has the number that one contender leaves alone.

use std::sync::Arc;

use super::{RaceBreach, RaceJudge, RaceViolation, Scope};
use crate::history::History;
use crate::rows::{RowDifference, TableDifference};
use crate::rules::violation::Doubt;

impl RaceJudge<'_> {
    pub(super) fn of_logs(&self) -> Self {
        Self { scope: Scope::Logs, ..self.clone() }
    }

    pub(super) fn log_violation(
        &self,
        run: &History,
        orders: [&History; 2],
        alone: &dyn Fn(usize) -> Option<Arc<History>>,
    ) -> Option<RaceViolation> {
        let judge = self.of_logs();
        let mut violation = judge.violation_in_scope(run, orders, alone)?;
        // If the results show the order, the responses must agree only with those.
        if !matches!(violation.breach, RaceBreach::Rows)
            && !self.gap(orders[0], orders[1])?.is_empty()
        {
            return None;
        }
        match judge.table_with_lost_amount(run, orders, alone) {
            Some(table) => violation.table = Some(table),
            None => violation.doubt = Some(Doubt::Race),
        }
        Some(violation)
    }

    /// A doubt about the rows that a webhook out of order has left. They may only log its deliveries.
    pub(super) fn log_disorder(&self, run: &History, usual: &History) -> Option<RaceViolation> {
        let table = self.of_logs().gap(run, usual)?.tables.into_iter().next()?;
        Some(RaceViolation {
            breach: RaceBreach::Rows,
            order: 0,
            table: Some(table),
            doubt: Some(Doubt::Race),
        })
    }

    fn table_with_lost_amount(
        &self,
        run: &History,
        orders: [&History; 2],
        alone: &dyn Fn(usize) -> Option<Arc<History>>,
    ) -> Option<TableDifference> {
        let is_lost = |table: &TableDifference, column: &String| {
            let is_as_alone = |alone: Arc<History>| self.agree_on([run, &alone], table, column);
            table.rows.iter().any(|row| differs_in_amount(row, column))
                && self.agree_on(orders, table, column)
                && (0..2).filter_map(alone).any(is_as_alone)
        };
        let mut tables = self.gap(run, orders[1])?.tables.into_iter();
        tables.find(|table| columns(table).any(|column| is_lost(table, column)))
    }

    /// Whether two runs have the same rows of a table, with equal values in one column.
    fn agree_on(&self, runs: [&History; 2], table: &TableDifference, column: &String) -> bool {
        let Some(gap) = self.gap(runs[0], runs[1]) else { return false };
        let same = gap.tables.iter().filter(|other| other.id() == table.id());
        same.flat_map(|other| &other.rows)
            .all(|row| !row.columns.is_empty() && !row.columns.contains(column))
    }
}

fn columns(table: &TableDifference) -> impl Iterator<Item = &String> {
    table.rows.iter().flat_map(|row| &row.columns)
}

fn differs_in_amount(row: &RowDifference, column: &String) -> bool {
    row.columns.contains(column) && row.differs_in_number(column) && !row.may_have_id_in(column)
}
