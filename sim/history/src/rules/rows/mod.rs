//! The rules `same-data`, `effect-recorded` and `work-finishes`, for the rows of databases.
//!
//! A run is right if its tables end as those of a reference do. Otherwise its writes say what went wrong:
//!
//! * An effect landed more often than the write that records it: `effect-recorded`.
//! * A write of the reference never happened: `work-finishes`.
//! * A write happened too often, an older one landed last, or two requests interleaved: `same-data`.
//!
//! Any other table that differs gets a doubt. A request that its client saw fail may be half done until it is
//! [sent again](super::retries). Before that, only what it doubles counts in the tables that it writes.

pub mod amounts;
pub(super) mod annotation;
pub(super) mod bookkeeping;
pub(super) mod claims;
mod comparison;
pub mod failed_states;
mod lost_update;
mod overlap;
mod revoked;
mod stale;
pub mod times;
mod token;
mod unfinished;
mod unrecorded;
pub(crate) mod values;

use std::collections::BTreeSet;

use super::finishes;
use super::inputs::ChangedInputs;
use super::violation::Doubt;
use crate::baseline::Baseline;
use crate::history::History;
use crate::outside::OutsideWrite;
use crate::rows::{RowWrite, Table, TableDifference, evidence};
use crate::rows::{TableId, id_of};
use crate::snapshot::outer_field;
use crate::webhook::order;
use claims::Claims;
use comparison::Comparison;
pub(super) use unrecorded::records;

/// The references of one run.
#[derive(Clone, Copy)]
pub struct Bounds<'a> {
    /// It has every request that the run may have carried out.
    pub most: &'a History,
    /// It lacks those that a client saw fail. `None` if there are none.
    pub least: Option<&'a History>,
    /// Whether a proxy has sent a copy of a request, which the servers have carried out too.
    pub has_copy: bool,
}

/// The ways in which rows can be wrong.
#[derive(Clone, Debug)]
pub enum RowBreach {
    /// A change was made twice, or an older one was made again.
    Repeated,
    /// A request and its copy have interleaved.
    Interleaved,
    /// Of two requests or jobs that overlapped, one has erased the other's change.
    LostUpdate,
    /// A webhook has arrived out of order, and the result depends on that.
    Reordered,
    /// An older write has replaced a newer one.
    Stale,
    /// A failed state has replaced the result of work that is complete.
    Revoked,
    /// The writes do not show why the rows differ.
    Unexplained,
    /// These writes of the reference never happened.
    Unfinished(Vec<RowWrite>),
    /// The server has confirmed a write, and then lost it in a crash.
    LostCommit,
    /// A request is half done, and its retry is refused.
    HalfMade,
    /// Work is missing, and these rows have a value that no reference writes.
    GivenUp,
    /// This effect has landed and was not taken back, although the rows have given up the work that it belongs to.
    Uncompensated(Box<OutsideWrite>),
    /// This effect of the reference has landed, and the rows do not say so.
    Unrecorded(Box<OutsideWrite>),
    /// The rows say that this effect has landed, and it has not.
    Unfounded(Box<OutsideWrite>),
}

/// A table that ends wrong.
#[derive(Clone, Debug)]
pub struct RowViolation {
    /// What is wrong.
    pub breach: RowBreach,
    /// The rows that differ.
    pub table: TableDifference,
    /// The write that sets those rows in the reference, if it is known.
    pub write: Option<RowWrite>,
    /// Whether that reference is [`Bounds::least`].
    pub is_against_least: bool,
    /// `None` if it is direct evidence.
    pub doubt: Option<Doubt>,
}

/// The result of a comparison.
#[derive(Default, Debug)]
pub struct Judgement {
    /// Those that break a rule, or raise a doubt.
    pub violations: Vec<RowViolation>,
    /// Whether a write is missing, or a row says that its work will not finish.
    pub has_given_up: bool,
    /// The names of the tables with a row that waits for a person.
    pub waiting_tables: BTreeSet<String>,
}

impl Judgement {
    /// Overwritten rows add nothing to another failure in their table.
    fn add_overwritten(&mut self, breach: RowBreach, table: TableDifference, reference: &History) {
        let id = table.id();
        if self.violations.iter().all(|other| other.table.id() != id || other.doubt.is_some()) {
            self.violations.push(RowViolation {
                breach,
                write: crate::rows::kinds::writes_to(reference, &table).last().cloned(),
                table,
                is_against_least: false,
                doubt: None,
            });
        }
    }
}

/// The tables of the first fault-free run, each with whether it is compared.
pub fn tables(baseline: &Baseline) -> impl Iterator<Item = (&Table, bool)> {
    let tables = baseline.runs.iter().find_map(|run| run.tables.as_ref());
    let is_compared = |table| baseline.layout.is_fixed(&id_of(table));
    tables.into_iter().flatten().map(move |table| (table, is_compared(table)))
}

/// Whether servers write a table only for themselves, so that it is not compared.
pub fn is_housekeeping(table: &Table, baseline: &Baseline) -> bool {
    baseline.housekeeping.contains(&id_of(table))
}

/// The writes of the first fault-free run that may change a compared table.
pub(crate) fn compared_writes(baseline: &Baseline) -> impl Iterator<Item = &RowWrite> {
    let writes = baseline.runs.iter().take(1).flat_map(|run| &run.row_writes);
    writes.filter(|write| {
        let own = || tables(baseline).filter(|(table, _)| table.role == write.store);
        match own().find(|(table, _)| write.goes_to(&table.role, &table.path)) {
            Some((_, is_compared)) => is_compared,
            // A function may write any table.
            None => write.is_indirect() && own().any(|(_, is_compared)| is_compared),
        }
    })
}

/// Whether a server's write follows an effect in the fault-free runs, so that `effect-recorded` could fail.
pub fn has_records(baseline: &Baseline) -> bool {
    baseline.runs.first().is_some_and(|run| !records(run, baseline).is_empty())
}

/// Whether the task that makes an effect in a reference also writes a table.
pub(crate) fn is_written_with(
    effect: &OutsideWrite,
    table: &TableDifference,
    reference: &History,
) -> bool {
    let mut writes =
        reference.row_writes.iter().filter(|write| write.goes_to(&table.role, &table.path));
    writes.any(|write| {
        write.writer.role == effect.sending.role
            && crate::work::Attempt::of(reference, write).has_effect
    })
}

/// The compared tables in which two runs differ. `None` unless the rows of both were read.
pub(crate) fn differing_tables(
    run: &History,
    reference: &History,
    baseline: &Baseline,
) -> Option<BTreeSet<TableId>> {
    let differences = evidence::differences(run, reference, &baseline.layout)?;
    Some(differences.iter().map(TableDifference::id).collect())
}

/// The columns and JSON leaves of a compared table whose values vary among fault-free runs.
pub fn left_out(table: &Table, baseline: &Baseline) -> BTreeSet<String> {
    let usual = baseline.layout.of_table(&id_of(table));
    let leaves = evidence::varying_fields(&usual).filter_map(|field| {
        let (column, rest) = field.split_once('.')?;
        (outer_field(field) == column).then(|| format!("{column}.{}", outer_field(rest)))
    });
    evidence::varying_columns(&usual).map(String::from).chain(leaves).collect()
}

/// Whether a run has written to a table from some time on.
pub(crate) fn is_written_since(table: &TableDifference, run: &History, since_ns: u64) -> bool {
    crate::rows::kinds::writes_to(run, table).any(|write| write.at_ns >= since_ns)
}

/// Whether a run has made a write after some time that fault-free runs make a fixed number of times, and at least once.
pub(crate) fn has_late_repetition(run: &History, since_ns: u64, baseline: &Baseline) -> bool {
    let kinds = &baseline.write_kinds;
    let Some(usual) = baseline.runs.first() else { return false };
    let mut late = run.row_writes.iter().filter(|write| write.at_ns >= since_ns).peekable();
    if late.peek().is_none() {
        return false;
    }
    let (own, usual) = (kinds.tally(run), kinds.tally(usual));
    late.any(|write| kinds.is_steady(write) && usual.count(write) > 0 && own.count(write) > 1)
}

/// Compares the tables that are `selected`. `None` unless the rows of all runs were read.
pub fn judge(
    run: &History,
    bounds: Bounds<'_>,
    baseline: &Baseline,
    selected: &BTreeSet<TableId>,
) -> Option<Judgement> {
    if selected.is_empty() {
        return Some(Judgement::default());
    }
    let claims = Claims::of(bounds.most);
    let against = |reference| {
        let mut tables = bookkeeping::differences(run, reference, &baseline.layout)?;
        tables.retain(|table| selected.contains(&table.id()));
        Some(tables)
    };
    let against_most = against(bounds.most)?;
    let new_names = &baseline.write_kinds.new_names(run);
    let order = order::of(run, bounds.most);
    let inputs = ChangedInputs::of(run, bounds.most);
    let [own_writes, most_writes] = [run, bounds.most].map(|one| baseline.write_kinds.tally(one));
    let comparison = Comparison {
        run,
        bounds,
        baseline,
        claims: &claims,
        new_names,
        inputs,
        order,
        own_writes,
        most_writes,
    };
    let owed = match bounds.least {
        Some(least) => comparison.beyond_both(&against_most, against(least)?, least),
        None => against_most.clone(),
    };
    let lacking = comparison.lacking_writes(bounds.least.unwrap_or(bounds.most), &owed);
    let waiting = against_most.iter().filter(|table| table.rows.iter().any(failed_states::waits));
    let has_ended_row = owed.iter().flat_map(|table| &table.rows).any(failed_states::has_ended);
    let mut judgement = Judgement {
        violations: Vec::from_iter(unrecorded::violation(&comparison, &against_most)),
        has_given_up: has_ended_row || !lacking.is_empty(),
        waiting_tables: waiting.map(|table| table.name.clone()).collect(),
    };
    for table in &owed {
        judgement.violations.extend(comparison.wrong_values(
            table,
            &against_most,
            !lacking.is_empty(),
        ));
    }
    for table in owed.iter().filter(|table| lost_update::is_in(table, run, bounds.most)) {
        judgement.add_overwritten(RowBreach::LostUpdate, table.clone(), bounds.most);
    }
    for table in &against_most {
        if let Some(stale) = stale::rows(table, run, bounds.most, new_names)
            && !annotation::is_annotation(table, &against_most, bounds.most)
        {
            judgement.add_overwritten(RowBreach::Stale, stale, bounds.most);
        }
    }
    // Another table, or a request that no reference makes, may have taken the work back.
    if let [table] = &against_most[..]
        && has_ended_row
        && let Some(revoked) = revoked::rows(table, run)
        && comparison.lacking_writes(bounds.most, &against_most).is_empty()
        && finishes::missing(run, bounds.most, baseline).is_empty()
        && run
            .writes
            .iter()
            .all(|own| bounds.most.writes.iter().any(|usual| usual.route() == own.route()))
    {
        judgement.add_overwritten(RowBreach::Revoked, revoked, bounds.most);
    }
    if !has_ended_row && judgement.violations.iter().all(|violation| violation.doubt.is_some()) {
        judgement.violations.extend(comparison.unfinished(&lacking, &owed));
    }
    for table in owed {
        if judgement.violations.iter().all(|other| other.table.id() != table.id()) {
            judgement.violations.extend(comparison.in_doubt(
                table,
                has_ended_row,
                !lacking.is_empty(),
            ));
        }
    }
    Some(judgement)
}
