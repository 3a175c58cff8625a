//! The rows that are still wrong once some work has given up.
//!
//! The counts of a table's writes say little then: the failed work lacks some, and another's repetition may offset that.
//! So each row goes before the [judge](crate::rules::missing), and each number is [weighed](crate::rules::doubled) by the
//! writes of each work.

use holdover_wire::Change;

use super::{RowBreach, RowViolation, amounts};
use crate::baseline::Baseline;
use crate::rows::{RowDifference, RowWrite, TableDifference, layout};
use crate::rules::doubled::{Amount, Doubling};
use crate::rules::missing::{Cover, Item, Judge, keep_worst};
use crate::rules::tally::Tally;
use crate::rules::violation::Doubt;
use crate::text::Words;
use crate::work::Relation;

/// A table with a number that is doubled, or may be.
pub(crate) struct Doubled {
    pub(crate) violation: RowViolation,
    /// Whether its usual values are those of the reference without the failed requests.
    pub(crate) is_against_experiment: bool,
}

/// A violation with only those of its rows that are covered least. `None` if all are covered.
pub(crate) fn rest_of(mut violation: RowViolation, judge: &Judge<'_>) -> Option<RowViolation> {
    let mut rows = std::mem::take(&mut violation.table.rows);
    match keep_worst(&mut rows, |row| judge.cover_row(&violation.table, row)) {
        Cover::Own => return None,
        Cover::Doubtful => violation.doubt = Some(Doubt::Rows),
        Cover::None => {}
    }
    violation.table.rows = rows;
    Some(violation)
}

/// The rows of one table that differ, although they lack no write.
#[derive(Debug)]
pub(crate) struct Suspects {
    pub(super) table: TableDifference,
    /// Those that would fail as repetitions if all work had finished.
    pub(super) repeated: Vec<RowDifference>,
    pub(super) is_against_least: bool,
}

impl Suspects {
    /// A value that other work has changed twice, or else a doubt about the rows that no failure covers.
    pub(crate) fn rest(&self, judge: &Judge<'_>) -> Option<RowViolation> {
        let table = &self.table;
        let repetitions = self.repeated.iter().flat_map(|row| {
            row.columns.iter().filter_map(|column| self.repetition(row, column, judge))
        });
        if let Some(repetition) = repetitions.min_by_key(|violation| violation.doubt) {
            return Some(repetition);
        }
        let mut rows = table.rows.clone();
        let worst = keep_worst(&mut rows, |row| match (&row.own, &row.usual) {
            (Some(added), None) => match judge.cover_rest(&Item::row(table, added)) {
                // Each attempt of the failed work may have added a row.
                Cover::Doubtful if !self.repeated.contains(row) => Cover::Own,
                cover => cover,
            },
            _ => judge.cover_row(table, row),
        });
        (worst != Cover::Own).then(|| self.in_doubt(rows))
    }

    /// It is certain if nothing else in the row differs, and the value is as usual without the failed requests.
    /// Numbers are left to [`doubled`].
    fn repetition(
        &self,
        row: &RowDifference,
        column: &str,
        judge: &Judge<'_>,
    ) -> Option<RowViolation> {
        if self.is_against_least {
            return None;
        }
        let text = Text::of(&self.table, row, column, judge)?;
        let (mut violation, is_usual_without) =
            text.in_doubt(RowBreach::Repeated, text.repeated_by_other_work()?)?;
        let [run, _] = judge.sides();
        let Tally { lacking, novel, further, .. } = &text.tally;
        let is_certain = is_usual_without
            && row.columns.len() == 1
            && lacking.is_empty()
            && novel.is_empty()
            && further.iter().all(|pair| {
                run.works().owners[pair.own].known().is_some() && text.is_of_other_work(pair.usual)
            });
        if is_certain {
            violation.doubt = None;
        }
        Some(violation)
    }

    fn in_doubt(&self, rows: Vec<RowDifference>) -> RowViolation {
        RowViolation {
            breach: RowBreach::Unexplained,
            table: TableDifference { rows, ..self.table.clone() },
            write: None,
            is_against_least: self.is_against_least,
            doubt: Some(Doubt::Rows),
        }
    }
}

fn usual_write(act: usize, judge: &Judge<'_>) -> Option<RowWrite> {
    let [_, reference] = judge.sides();
    reference.acts()[act].row_write.map(|write| reference.row_writes[write].clone())
}

/// The most certain of the doubled numbers. `owed` are the tables that differ from the judge's reference.
pub(crate) fn doubled(
    owed: &[TableDifference],
    judge: &Judge<'_>,
    baseline: &Baseline,
) -> Option<Doubled> {
    let [run, _] = judge.sides();
    let sent = amounts::sent(run);
    let offset = offset_rows(judge, baseline);
    let rows =
        owed.iter().chain(&offset).flat_map(|table| table.rows.iter().map(move |row| (table, row)));
    let all = rows.flat_map(|(table, row)| {
        row.columns.iter().filter_map(|column| weigh(table, row, column, judge, &sent))
    });
    all.min_by_key(|doubled| doubled.violation.doubt)
}

/// Asks about the texts that only the failure hides, although other work has not made its usual writes to them. Each is in
/// one of the `stopped` rows, or its digits are masked because the failed work lacks a row with a serial id.
pub(crate) fn hidden_texts(
    stopped: &[RowViolation],
    judge: &Judge<'_>,
    baseline: &Baseline,
) -> Vec<RowViolation> {
    let [run, reference] = judge.sides();
    let masked = layout::masked_texts(run, reference, &baseline.layout);
    let tables = stopped.iter().map(|violation| &violation.table).chain(&masked);
    let doubts = tables.filter_map(|table| {
        table.rows.iter().find_map(|row| {
            row.columns.iter().find_map(|column| Text::of(table, row, column, judge)?.weigh())
        })
    });
    doubts.collect()
}

/// A cell that differs and is no number, with the writes that have set it.
struct Text<'a> {
    table: &'a TableDifference,
    row: &'a RowDifference,
    column: &'a str,
    judge: &'a Judge<'a>,
    tally: Tally,
}

impl<'a> Text<'a> {
    fn of(
        table: &'a TableDifference,
        row: &'a RowDifference,
        column: &'a str,
        judge: &'a Judge<'a>,
    ) -> Option<Self> {
        if row.differs_in_number(column) {
            return None;
        }
        Some(Self { table, row, column, judge, tally: judge.tally_of_column(table, row, column) })
    }

    fn is_of_other_work(&self, act: usize) -> bool {
        self.judge.relation_to_ended(act) == Relation::Apart
    }

    /// The first act of the reference that is repeated by work which has not given up.
    fn repeated_by_other_work(&self) -> Option<usize> {
        self.tally.further.iter().map(|pair| pair.usual).find(|act| self.is_of_other_work(*act))
    }

    /// Asks about it if other work repeats or lacks its write.
    fn weigh(&self) -> Option<RowViolation> {
        let Tally { made, lacking, novel, .. } = &self.tally;
        // A write that no reference makes, such as that of a failed state, explains any value.
        if !novel.is_empty() {
            return None;
        }
        let doubt = match self.repeated_by_other_work() {
            Some(act) => self.in_doubt(RowBreach::Repeated, act),
            None if made.is_empty() && lacking.iter().all(|act| self.is_of_other_work(*act)) => {
                self.in_doubt(RowBreach::Bystander, *lacking.first()?)
            }
            None => None,
        };
        doubt.map(|(violation, _)| violation)
    }

    /// The doubt that blames an act, and whether the reference without the failed requests has the usual value.
    /// `None` if that has the run's value.
    fn in_doubt(&self, breach: RowBreach, act: usize) -> Option<(RowViolation, bool)> {
        let Self { table, row, column, judge, .. } = *self;
        let without = judge.value_without_ended(table, row, column);
        let without = without.as_ref().map(Option::as_deref);
        let [own, usual] = row.values_of(column);
        if without == Some(own) {
            return None;
        }
        let violation = RowViolation {
            breach,
            table: TableDifference { rows: vec![row.clone()], ..table.clone() },
            write: usual_write(act, judge),
            is_against_least: false,
            doubt: Some(Doubt::Rows),
        };
        Some((violation, without == Some(usual)))
    }
}

fn weigh(
    table: &TableDifference,
    row: &RowDifference,
    column: &str,
    judge: &Judge<'_>,
    sent: &Words,
) -> Option<Doubled> {
    let [own, usual] = row.values_of(column).map(|value| value?.parse().ok());
    let amount =
        Amount { own: own?, usual: usual?, tally: judge.tally_of_column(table, row, column), sent };
    let without = || judge.value_without_ended(table, row, column).flatten();
    let Doubling { write, is_certain, is_against_experiment } =
        amount.doubling(judge, || without()?.parse().ok())?;
    let mut shown = row.clone();
    if is_against_experiment {
        let mut fields = shown.usual.iter_mut().flatten();
        fields.find(|(own, _)| own.name == column)?.1 = without();
    }
    let violation = RowViolation {
        breach: RowBreach::Repeated,
        table: TableDifference { rows: vec![shown], ..table.clone() },
        write: write.and_then(|act| usual_write(act, judge)),
        is_against_least: false,
        doubt: (!is_certain).then_some(Doubt::Rows),
    };
    Some(Doubled { violation, is_against_experiment })
}

/// The rows of the run and of its reference, with the columns that both have unlike the reference without the failed
/// requests. That one is made only if the counts of some write cancel, or those of an update may. If it cannot be made,
/// any number is a candidate for counts that cancel.
fn offset_rows(judge: &Judge<'_>, baseline: &Baseline) -> Vec<TableDifference> {
    let sides @ [run, reference] = judge.sides();
    let is_update = |write: &RowWrite| write.access.change == Change::Set;
    let has_offset = Tally::of_row_writes(sides, baseline, |_| true).has_offset(reference);
    if !has_offset && Tally::of_row_writes(sides, baseline, is_update).knows_requests(sides) {
        return Vec::new();
    }
    let Some(without) = judge.without_ended() else {
        return if has_offset {
            layout::equal_numbers(run, reference, &baseline.layout)
        } else {
            Vec::new()
        };
    };
    let [mut tables, usual] = [run, reference]
        .map(|history| layout::differences(history, without, &baseline.layout).unwrap_or_default());
    for table in &mut tables {
        let id = table.id();
        let usual_rows =
            || usual.iter().filter(|other| other.id() == id).flat_map(|other| &other.rows);
        table.rows.retain_mut(|row| {
            let is_version =
                |other: &&RowDifference| other.usual.is_some() && other.usual == row.usual;
            let Some(other) = usual_rows().find(is_version) else { return false };
            let mut columns = std::mem::take(&mut row.columns);
            columns.retain(|column| row.values_of(column)[0] == other.values_of(column)[0]);
            row.columns = columns;
            row.usual.clone_from(&other.own);
            true
        });
    }
    tables
}
