//! The fields that have the same values in all fault-free runs, but in other items.
//!
//! For example, Ann and Bob race for the versions 1 and 2. The field `version` is then *movable*, and the others are
//! *fixed*. Before a comparison, the reference's versions move to the items that have them in the run. So either client
//! may get version 1, but not both.
//!
//! A few runs do not show every order. So any item may have any of the values, and each field moves by itself.

use std::iter::repeat_n;

use super::entry::{Cell, Entry, agree};
use super::noise::{Noise, Serial};
use super::origin::by_origin;
use super::pairing::Pair;
use crate::text::{Words, group, surplus};

/// Pairing items that differ is quadratic, so further ones get no partner.
const SIMILAR_ITEMS_MAX: usize = 200;

/// Finding the fixed fields is quadratic too, so with more fields all are movable.
const FIELDS_MAX: usize = 200;

/// The movable fields. The `runs` must agree on each field by itself.
pub(super) fn learn(runs: &[Vec<Entry>], sent: &Words) -> Words {
    let fields = by_origin(runs[0].iter().map(|entry| &*entry.item), sent);
    let mut movable: Words = fields.iter().map(|(_, field)| (*field).clone()).collect();
    if fields.len() > FIELDS_MAX {
        return movable;
    }
    for (_, field) in fields {
        movable.remove(field);
        if !agree(&Vec::from_iter(runs.iter().map(|run| without(run, &movable)))) {
            movable.insert(field.clone());
        }
    }
    movable
}

pub(super) fn without(entries: &[Entry], fields: &Words) -> Vec<Entry> {
    entries.iter().map(|entry| entry.without(fields)).collect()
}

/// Changes `usual` as if its clients had come in the order of `own`.
pub(super) fn rearrange(own: &[Entry], usual: &mut [Entry], movable: &Words, noise: &Noise) {
    if movable.is_empty() {
        return;
    }
    let partners = partners(&without(own, movable), &without(usual, movable));
    for field in movable {
        let of_partner =
            |partner: &Option<usize>| partner.map_or(&[][..], |one| own[one].cells(field));
        let wanted: Vec<_> = partners.iter().map(of_partner).collect();
        let cells: Vec<_> = usual.iter().map(|entry| entry.cells(field)).collect();
        let moved = by_rank(&wanted, &cells, noise).unwrap_or_else(|| by_value(&wanted, &cells));
        for (entry, cells) in usual.iter_mut().zip(moved) {
            entry.set(field, cells);
        }
    }
}

/// For each entry of `usual`, the index of an equal entry of `own`, or else of the most similar one that is left.
fn partners(own: &[Entry], usual: &[Entry]) -> Vec<Option<usize>> {
    let mut free = group((0..own.len()).rev(), |index| &own[*index].fields);
    let mut partners: Vec<_> =
        usual.iter().map(|entry| free.get_mut(&entry.fields)?.pop()).collect();
    let left: Vec<_> = free.into_values().flatten().take(SIMILAR_ITEMS_MAX).collect();
    let mut single: Vec<_> = (0..usual.len()).filter(|index| partners[*index].is_none()).collect();
    single.truncate(SIMILAR_ITEMS_MAX);
    for index in left {
        let closest = (0..single.len()).min_by_key(|place| {
            Pair { own: &own[index], usual: &usual[single[*place]] }.fields().count()
        });
        let Some(place) = closest else { break };
        partners[single.remove(place)] = Some(index);
    }
    partners
}

/// Puts whole numbers in the order of those that are `wanted`. A gap in a sequence then shifts each later one by its
/// size, as it does without a race. `None` unless every item has one number on both sides.
fn by_rank(wanted: &[&[Cell]], cells: &[&[Cell]], noise: &Noise) -> Option<Vec<Vec<Cell>>> {
    let own = ranked(wanted)?;
    let usual = ranked(cells)?;
    let numbers: Serial =
        [&own, &usual].map(|side| side.iter().map(|(number, _)| *number).collect());
    let mut moved: Vec<_> = wanted.iter().map(|cells| cells.to_vec()).collect();
    // A field that follows a serial column has ids, whose gaps are right.
    if !noise.is_serial(&numbers) {
        for ((_, to), (_, from)) in own.into_iter().zip(usual) {
            moved[to] = cells[from].to_vec();
        }
    }
    Some(moved)
}

/// The numbers in ascending order, each with its index.
fn ranked(items: &[&[Cell]]) -> Option<Vec<(i64, usize)>> {
    let mut numbers = Vec::new();
    for (index, cells) in items.iter().enumerate() {
        let [cell] = cells else { return None };
        numbers.push((cell.masked.parse().ok()?, index));
    }
    numbers.sort_unstable();
    Some(numbers)
}

/// Gives each item the cells that are `wanted` while there are any. The rest go to the items that want another cell, and
/// then to those that have lost one.
fn by_value(wanted: &[&[Cell]], cells: &[&[Cell]]) -> Vec<Vec<Cell>> {
    let mut moved = Vec::<Vec<&Cell>>::new();
    let mut spare = Vec::new();
    // If two items want one value, the item that has it keeps it.
    for (wanted, cells) in wanted.iter().zip(cells) {
        let unwanted = surplus(*cells, *wanted, |cell| *cell);
        moved.push(surplus(*cells, unwanted.iter().copied(), |cell| *cell));
        spare.extend(unwanted);
    }
    let mut free = group(spare, |cell| *cell);
    let mut unserved = Vec::new();
    for (index, wanted) in wanted.iter().enumerate() {
        for lacking in surplus(*wanted, cells[index], |cell| *cell) {
            match free.get_mut(lacking).and_then(Vec::pop) {
                Some(cell) => moved[index].push(cell),
                None => unserved.push(index),
            }
        }
    }
    let mut left = free.into_values().flatten();
    for (index, cell) in unserved.into_iter().zip(&mut left) {
        moved[index].push(cell);
    }
    let losses = (0..cells.len())
        .flat_map(|index| repeat_n(index, cells[index].len().saturating_sub(moved[index].len())));
    for (index, cell) in Vec::from_iter(losses).into_iter().zip(left) {
        moved[index].push(cell);
    }
    moved.into_iter().map(|cells| cells.into_iter().cloned().collect()).collect()
}
