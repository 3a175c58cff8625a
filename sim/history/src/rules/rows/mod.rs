//! The rules `same-data`, `effect-recorded` and `work-finishes`, for the rows of databases.
//!
//! A run is right if its tables end as those of a reference do. Otherwise its writes say what went wrong:
//!
//! * An effect landed more often than the write that records it: `effect-recorded`.
//! * A write of the reference never happened: `work-finishes`.
//! * A write happened too often, an older one landed last, or two requests interleaved: `same-data`.
//!
//! A difference without such evidence may be another right order of the work, so it only raises a doubt. A
//! request that its client saw fail may be half done until it is [sent again](super::retries). Before that, only what it
//! doubles counts in the tables that it writes.

pub mod amounts;
pub(super) mod annotation;
mod back_off;
pub(super) mod bookkeeping;
pub(super) mod claims;
mod comparison;
mod failed_states;
pub mod given_up;
mod lease;
mod overlap;
mod renumbered;
mod revoked;
mod stale;
pub mod times;
mod token;
pub(crate) mod uncovered;
mod unrecorded;
mod values;

use std::collections::BTreeSet;

use super::finishes;
use super::inputs::ChangedInputs;
use super::missing::Experiment;
use super::violation::Doubt;
use crate::baseline::Baseline;
use crate::history::History;
use crate::outside::OutsideWrite;
use crate::rows::mask::{TableId, TableLayout, id_of};
use crate::rows::{RowWrite, Table, TableDifference, layout};
use crate::webhook::order;
use claims::Claims;
use comparison::Comparison;
use given_up::Marks;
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
    /// Of two requests that overlapped, one has erased the other's change.
    LostUpdate,
    /// A webhook has arrived out of order, and the result depends on that.
    Reordered,
    /// An older write has replaced a newer one.
    Stale,
    /// A failed state has replaced the result of work that is complete.
    Revoked,
    /// Only an id differs, which a restarted server may have counted from the start again.
    Renumbered,
    /// The writes do not show why the rows differ.
    Unexplained,
    /// These writes of the reference never happened.
    Unfinished(Vec<RowWrite>),
    /// The server has confirmed a write, and then lost it in a crash.
    LostCommit,
    /// A request is half done, and its retry is refused.
    HalfMade,
    /// The work of these rows has stopped, and only that of other rows has a record of its failure.
    Bystander,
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
    /// The guess that would make the run acceptable, if there is one.
    pub doubt: Option<Doubt>,
}

/// The result of a comparison.
#[derive(Default, Debug)]
pub struct Judgement {
    /// Those that break a rule, or raise a doubt.
    pub violations: Vec<RowViolation>,
    /// The tables in which the run has recorded a failure, or a failed attempt has left rows.
    pub recorded: Vec<TableDifference>,
    /// The rows that end in a declared or assumed state of failure.
    pub failed: Vec<TableDifference>,
    /// Whether any row has such a state, or another value that no reference writes.
    pub has_marked_row: bool,
    /// The tables that differ only because events have come in another right order.
    pub reordered: Vec<TableDifference>,
    /// The tables with a row that waits for a person.
    pub waiting: Vec<TableDifference>,
    /// The rows that lack a write. Once some work has given up, those of other work still count.
    pub stopped: Vec<RowViolation>,
    /// The other rows that differ, if any work has stopped.
    pub(crate) suspects: Vec<uncovered::Suspects>,
    /// All tables whose differences no uncertain request explains, if any work has stopped.
    pub owed: Vec<TableDifference>,
    /// The doubts about rows that another order of racing clients may lack too. A failure may settle them.
    pub absent: Vec<RowViolation>,
}

impl Judgement {
    /// Overwritten rows settle the doubt whether their table may differ, but add nothing to another failure in it.
    fn add_overwritten(&mut self, breach: RowBreach, table: TableDifference, reference: &History) {
        let id = table.id();
        self.violations.retain(|other| other.table.id() != id || other.doubt != Some(Doubt::Rows));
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
    let is_compared = |table| baseline.layout.compared.contains_key(&id_of(table));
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
    let differences = layout::differences(run, reference, &baseline.layout)?;
    Some(differences.iter().map(TableDifference::id).collect())
}

/// The columns and JSON leaves of a compared table whose values vary among fault-free runs.
pub fn left_out(table: &Table, baseline: &Baseline) -> BTreeSet<String> {
    baseline.layout.compared.get(&id_of(table)).map_or_default(TableLayout::left_out)
}

/// Whether a run has written to a table from some time on.
pub(crate) fn is_written_since(table: &TableDifference, run: &History, since_ns: u64) -> bool {
    crate::rows::kinds::writes_to(run, table).any(|write| write.at_ns >= since_ns)
}

/// Whether a run has made a write after some time that fault-free runs make a fixed number of times, and at least once.
pub(crate) fn has_late_repetition(run: &History, since_ns: u64, baseline: &Baseline) -> bool {
    let kinds = &baseline.write_kinds;
    let mut late = run.row_writes.iter().filter(|write| write.at_ns >= since_ns);
    late.any(|write| {
        kinds.is_steady(write)
            && baseline.runs.first().is_some_and(|usual| kinds.count(usual, write) > 0)
            && kinds.count(run, write) > 1
    })
}

/// Compares the tables that are `selected`. `None` unless the rows of all runs were read.
pub fn judge(
    run: &History,
    bounds: Bounds<'_>,
    baseline: &Baseline,
    selected: &BTreeSet<TableId>,
    experiment: Experiment<'_>,
) -> Option<Judgement> {
    if selected.is_empty() {
        return Some(Judgement::default());
    }
    let claims = Claims::of(bounds.most);
    let against = |reference| {
        let mut tables = bookkeeping::differences(run, reference, &baseline.layout, baseline)?;
        tables.retain(|table| selected.contains(&table.id()));
        Some(tables)
    };
    let against_most = against(bounds.most)?;
    let new_names = &baseline.write_kinds.new_names(run);
    let order = order::of(run, bounds.most);
    let inputs = ChangedInputs::of(run, bounds.most);
    let comparison =
        Comparison { run, bounds, baseline, claims: &claims, new_names, inputs, order, experiment };
    let owed = match bounds.least {
        Some(least) => comparison.beyond_both(&against_most, against(least)?, least),
        None => against_most.clone(),
    };
    let (reordered, owed): (Vec<_>, Vec<_>) = owed
        .into_iter()
        .partition(|table| comparison.lacks_only_skipped_states(table, &against_most));
    let (renumbered, owed): (Vec<_>, Vec<_>) = owed.into_iter().partition(|table| {
        renumbered::is_renumbered(table, run, bounds.least.unwrap_or(bounds.most))
    });
    let marks = Marks::of(&owed, run, bounds.most, new_names);
    let mut judgement = Judgement {
        failed: marks.failed_tables(),
        has_marked_row: !marks.is_empty(),
        reordered,
        waiting: against_most
            .iter()
            .filter(|table| table.rows.iter().any(values::row_waits))
            .cloned()
            .collect(),
        ..Judgement::default()
    };
    let unrecorded = unrecorded::violations(&comparison, &against_most);
    judgement.violations.extend(unrecorded);
    let reference = bounds.least.unwrap_or(bounds.most);
    let lacking = comparison.lacking_writes(reference, &owed);
    for table in &owed {
        comparison.read_values(table, &against_most, !lacking.is_empty(), &mut judgement);
    }
    judgement.violations.extend(renumbered.into_iter().map(|table| RowViolation {
        breach: RowBreach::Renumbered,
        table,
        write: None,
        is_against_least: bounds.least.is_some(),
        doubt: Some(Doubt::Rows),
    }));
    for table in &against_most {
        if let Some(stale) = stale::rows(table, run, bounds.most, new_names)
            && !annotation::is_annotation(table, &against_most, bounds.most)
        {
            judgement.add_overwritten(RowBreach::Stale, stale, bounds.most);
        }
    }
    // Another table, or a request that no reference makes, may have taken the work back.
    if let [table] = &against_most[..]
        && marks.has_ended_row()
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
    // Either answer about a row that may wait for a person also settles its missing writes.
    let leaves_work_open =
        |violation: &RowViolation| violation.doubt.is_some_and(|doubt| doubt != Doubt::Waiting);
    if judgement.violations.iter().all(leaves_work_open) {
        if !lacking.is_empty() || !finishes::missing(run, reference, baseline).is_empty() {
            judgement.violations.extend(marks.doubts(run, bounds, baseline));
        }
        comparison.add_unfinished(lacking.clone(), &owed, &marks, &mut judgement);
    }
    judgement.stopped = comparison.stopped_rows(&lacking, &owed);
    if !judgement.stopped.is_empty() {
        judgement.suspects = owed
            .iter()
            .map(|table| comparison.suspects(table, &owed, &judgement.stopped))
            .collect();
        judgement.owed = owed;
    }
    Some(judgement)
}
