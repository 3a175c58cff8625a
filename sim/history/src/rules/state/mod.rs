//! Judges the [state](crate::state) of a run beside that of one reference.
//!
//! For example, `GET /balance` says 90 where the reference says 95. A value that is doubled, lost or stale fails. Any other
//! difference raises a doubt.
//!
//! The rules of rows know more about SQL than a read shows, so a difference that the rows have too is left to them.

mod expiring;
mod given_up;
mod repetition;
mod weight;
mod witness;

use self::weight::Scale;
pub use self::weight::Weight;
pub(crate) use self::weight::is_bookkeeping;
pub(crate) use self::witness::may_show_work;
pub use self::witness::witnesses;
use super::inputs::ChangedInputs;
use super::rows::amounts::are_equal;
use crate::baseline::Baseline;
use crate::history::History;
use crate::rows::{TableDifference, evidence, names_table};
use crate::state::writes::Writes;
use crate::state::{self, Difference, FieldDifference, PRESENCE, Value};

/// A collection that differs from a reference.
#[derive(Clone, Debug)]
pub struct StateViolation {
    /// Its gravest field comes first.
    pub difference: Difference,
    pub breach: StateBreach,
    pub weight: Weight,
    /// The index of the reference's write that the run has repeated or lacks, if one explains it.
    pub write: Option<usize>,
}

/// What has happened to a collection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StateBreach {
    Repeated,
    Unfinished,
    /// Its first field has a state that no reference has.
    GivenUp,
    /// A file was written in part.
    Torn,
    /// A read gets a server's error.
    Unreadable,
    Wrong,
}

/// What a comparison knows about its run, beside the history.
#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub struct Circumstances {
    pub is_race: bool,
    /// Whether holdover has sent a request again that [counts once](super::copies).
    pub counts_once: bool,
    /// Whether another check has a doubt.
    pub has_doubt: bool,
    /// Whether one has seen that some work will not finish.
    pub has_given_up: bool,
    /// Whether a clock was set, so that data may have expired.
    pub has_clock_step: bool,
}

/// The collections that differ, apart from those in which SQL rows differ too. Empty unless both states were read.
pub fn differences(run: &History, reference: &History, baseline: &Baseline) -> Vec<Difference> {
    let [Some(own), Some(usual)] = &[run, reference].map(|run| baseline.layout.view(run)) else {
        return Vec::new();
    };
    let drawn = &(&run.sent_words() & &reference.sent_words()) - &baseline.workload.constants;
    let drawn: Vec<f64> = drawn.iter().filter_map(|word| word.parse().ok()).collect();
    let mut all = state::differences([run, reference], &baseline.layout, &drawn);
    all.extend(expiring::doubled_amounts([own, usual], run));
    if all.is_empty() {
        return all;
    }
    let tables = evidence::differences(run, reference, &baseline.layout).unwrap_or_default();
    let judged = super::retries::differing_tables(run, reference, baseline);
    for difference in &mut all {
        let origins = own.collections.get(&difference.id).into_iter().flat_map(|one| &one.origins);
        let read: Vec<_> = judged
            .iter()
            .filter(|table| {
                origins
                    .clone()
                    .any(|(store, name)| table.role == *store && names_table(name, &table.path))
            })
            .collect();
        difference.fields.retain(|field| {
            (read.is_empty() || counts_added_row(field, &read)) && !is_in_rows(field, &tables)
        });
    }
    all.retain(|difference| !difference.fields.is_empty());
    all
}

/// Whether a number is off by an amount in a row that only the run has. The rules of rows take such a row for the harmless
/// rest of a failed attempt, which it is only if no read counts it.
fn counts_added_row(field: &FieldDifference, tables: &[&TableDifference]) -> bool {
    let added = || tables.iter().flat_map(|table| &table.rows).filter(|row| row.usual.is_none());
    field.numbers().iter().flatten().any(|[own, usual]| {
        let step = (own - usual).abs();
        let mut amounts = added()
            .flat_map(|row| row.values.iter().flatten())
            .filter_map(|value| value.parse::<f64>().ok());
        step > 1.0 && amounts.any(|amount| are_equal(amount.abs(), step))
    })
}

/// Whether each value of a field is one in which the rows differ, on the same side.
fn is_in_rows(field: &FieldDifference, tables: &[TableDifference]) -> bool {
    let is_in = |value: &Value, side: usize| {
        let mut rows = tables.iter().flat_map(|table| &table.rows);
        rows.any(|row| {
            let mut cells = [&row.own, &row.usual][side].iter().flatten();
            cells.any(|(_, cell)| cell.as_deref().unwrap_or("null") == value.text)
        })
    };
    field.own.iter().all(|value| is_in(value, 0)) && field.usual.iter().all(|value| is_in(value, 1))
}

/// Weighs the [`differences`] from a reference. The gravest comes first.
pub fn judge(
    [run, reference]: [&History; 2],
    differences: Vec<Difference>,
    baseline: &Baseline,
    circumstances: Circumstances,
) -> Vec<StateViolation> {
    let states = [run, reference].map(|run| baseline.layout.view(run));
    let [Some(own), Some(usual)] = &states else { return Vec::new() };
    if differences.is_empty() {
        return Vec::new();
    }
    let writes = Writes::of(run, reference, &baseline.steady_sites);
    let sent = run.sent_words();
    let scale = Scale {
        run,
        reference,
        states: [own, usual],
        baseline,
        circumstances,
        writes: &writes,
        sent,
        inputs: ChangedInputs::of(run, reference),
    };
    let mut all: Vec<_> = differences.into_iter().map(|one| scale.weigh(one)).collect();
    if !circumstances.is_race {
        given_up::lower_weights(&mut all, &scale);
    }
    all.sort_by_key(|violation| std::cmp::Reverse(violation.weight));
    all
}

/// Keeps what a request with an unknown outcome does not explain. It may stay half done, but nothing may exceed the whole.
pub(crate) fn beyond_uncertain(
    differences: &mut Vec<Difference>,
    [least, most]: [&History; 2],
    baseline: &Baseline,
) {
    let work = self::differences(most, least, baseline);
    for difference in differences.iter_mut() {
        let Some(work) = work.iter().find(|other| other.id == difference.id) else {
            difference.fields.retain(|field| !field.usual.is_empty());
            continue;
        };
        difference.is_torn = false;
        difference.fields.retain(|field| {
            let step = work.fields.iter().find(|other| other.path == field.path);
            let steps = step.map_or_default(FieldDifference::growths);
            let is_beyond = |(shape, growth): (String, f64)| {
                step.is_none() || steps.get(&shape).is_some_and(|step| step * growth > 0.0)
            };
            field.is_copy || field.path != PRESENCE && field.growths().into_iter().any(is_beyond)
        });
    }
    differences.retain(|difference| !difference.fields.is_empty());
}
