//! The columns that have the same values in all fault-free runs, but in other rows.
//!
//! For example, Ann and Bob race for the versions 1 and 2. The column `version` is then *movable*, and the others are
//! *fixed*. Before a comparison, the reference's versions move to the rows that have them in the run. So either client
//! may get version 1, but not both.
//!
//! A few runs do not show every order. So any row may have any of the values, and each column moves by itself.

use super::mask::{Masked, Noise, TableLayout};
use super::origin::by_origin;
use super::table::Table;
use crate::text::{Words, group};

/// Pairing rows that differ is quadratic, so further ones get no partner.
const SIMILAR_ROWS_MAX: usize = 200;

/// The movable columns. The `runs` must agree on each column of `layout` by itself.
pub(super) fn learn(
    layout: &TableLayout,
    runs: &[Vec<&Table>],
    sent: &Words,
    noise: Noise<'_>,
) -> Vec<String> {
    let mut movable: Vec<_> = layout.columns().cloned().collect();
    for (_, column) in by_origin(&runs[0], sent) {
        let others: Vec<_> = movable.iter().filter(|other| *other != column).cloned().collect();
        if layout.without(&others).fits(runs, noise) {
            movable = others;
        }
    }
    movable
}

/// The sorted numbers of one column, in a run and in its reference.
pub(super) type Numbers = [Vec<i64>; 2];

/// The replicas `usual`, as if their clients had come in the order of `own`. `serials` are those of all tables.
pub(super) fn rearranged(
    [own, usual]: [&[&Table]; 2],
    layout: &TableLayout,
    movable: &[String],
    serials: &[Numbers],
    noise: Noise<'_>,
) -> Vec<Table> {
    let fixed = layout.without(movable);
    let partners = partners(&fixed.mask(own, noise), &fixed.mask(usual, noise));
    let [own_rows, usual_rows] = [own, usual].map(|replicas| layout.mask(replicas, noise));
    let mut tables: Vec<_> = usual.iter().copied().cloned().collect();
    for (place, column) in layout.columns().enumerate().filter(|(_, name)| movable.contains(name)) {
        let partners = partners.iter().map(|partner| Some(&own_rows[(*partner)?]));
        let wanted: Vec<_> = partners.map(|row| Some(Cell::of(row?, place, column))).collect();
        let cells: Vec<_> = usual_rows.iter().map(|row| Cell::of(row, place, column)).collect();
        let moved = by_rank(&wanted, &cells, serials).unwrap_or_else(|| by_value(&wanted, &cells));
        let mut moved = moved.into_iter();
        for table in &mut tables {
            let read_place = table.place_of(column);
            for (row, cell) in table.rows.iter_mut().zip(&mut moved) {
                if let Some(value) = read_place.and_then(|place| row.get_mut(place)) {
                    *value = cell.read.map(String::from);
                }
            }
        }
    }
    tables
}

#[derive(Clone, Copy)]
struct Cell<'a> {
    read: Option<&'a str>,
    compared: Option<&'a str>,
}

impl<'a> Cell<'a> {
    fn of(row: &'a Masked<'_>, place: usize, column: &str) -> Self {
        let read = row.table.place_of(column).and_then(|place| row.row.get(place)?.as_deref());
        Self { read, compared: row.values[place].as_deref() }
    }
}

/// For each row of `usual`, the index of an equal row of `own`, or else of the most similar one that is left.
fn partners(own: &[Masked<'_>], usual: &[Masked<'_>]) -> Vec<Option<usize>> {
    let mut free = group((0..own.len()).rev(), |index| &own[*index].values);
    let mut partners: Vec<_> = usual.iter().map(|row| free.get_mut(&row.values)?.pop()).collect();
    let left: Vec<_> = free.into_values().flatten().take(SIMILAR_ROWS_MAX).collect();
    let mut single: Vec<_> = (0..usual.len()).filter(|index| partners[*index].is_none()).collect();
    single.truncate(SIMILAR_ROWS_MAX);
    for index in left {
        let closest = (0..single.len()).max_by_key(|place| {
            let pairs = own[index].values.iter().zip(&usual[single[*place]].values);
            pairs.filter(|(own, usual)| own == usual).count()
        });
        let Some(place) = closest else { break };
        partners[single.remove(place)] = Some(index);
    }
    partners
}

/// Puts whole numbers in the order of those that are `wanted`. A gap in a sequence then shifts each later one by its
/// size, as it does without a race. `None` unless every row has a number on both sides.
fn by_rank<'a>(
    wanted: &[Option<Cell<'a>>],
    cells: &[Cell<'a>],
    serials: &[Numbers],
) -> Option<Vec<Cell<'a>>> {
    let mut moved: Vec<_> = wanted.iter().copied().collect::<Option<_>>()?;
    let own = ranked(&moved)?;
    let usual = ranked(cells)?;
    let numbers: Numbers =
        [&own, &usual].map(|side| side.iter().map(|(number, _)| *number).collect());
    // A column that follows a serial one has ids, whose gaps are right.
    if !serials.contains(&numbers) {
        for ((_, to), (_, from)) in own.into_iter().zip(usual) {
            moved[to] = cells[from];
        }
    }
    Some(moved)
}

/// The numbers in ascending order, each with its index.
fn ranked(cells: &[Cell<'_>]) -> Option<Vec<(i64, usize)>> {
    let mut numbers = Vec::new();
    for (index, cell) in cells.iter().enumerate() {
        numbers.push((cell.compared?.parse().ok()?, index));
    }
    numbers.sort_unstable();
    Some(numbers)
}

/// Gives each row the cell that is `wanted` while there is one, and the others what is left.
fn by_value<'a>(wanted: &[Option<Cell<'a>>], cells: &[Cell<'a>]) -> Vec<Cell<'a>> {
    // If two rows want one value, the row that has it keeps it.
    let misplaced = (0..cells.len())
        .filter(|index| wanted[*index].is_none_or(|cell| cell.compared != cells[*index].compared));
    let mut free = group(misplaced.clone(), |index| cells[*index].compared);
    let mut moved = cells.to_vec();
    let mut unserved = Vec::new();
    for to in misplaced {
        match wanted[to].and_then(|cell| free.get_mut(&cell.compared)?.pop()) {
            Some(from) => moved[to] = cells[from],
            None => unserved.push(to),
        }
    }
    let mut left: Vec<_> = free.into_values().flatten().collect();
    left.sort_unstable();
    for (to, from) in unserved.into_iter().zip(left) {
        moved[to] = cells[from];
    }
    moved
}
