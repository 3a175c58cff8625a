//! The columns that refer to rows of other tables by their numbers.
//!
//! A rollback changes those numbers in a correct system too. So a link is compared by the values of its parent row.

use std::collections::BTreeMap;

use holdover_wire::field_name;

use super::entry::{Cell, Entry};
use super::items::Replicas;
use super::movable::without;
use super::precision::Precision;
use super::usual::Usual;
use crate::rows::table::{Column, Extent, Table, TableId, names_table};

/// A column that has the serial key of another table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Link {
    pub(super) child: TableId,
    column: String,
    pub(super) parent: TableId,
    key: String,
}

impl Link {
    /// Whether a run has one whole replica of each table.
    pub(super) fn is_read(&self, tables: &BTreeMap<TableId, Replicas<'_>>) -> bool {
        [&self.child, &self.parent].into_iter().all(|id| {
            matches!(tables.get(id).map(Vec::as_slice), Some([(_, table)]) if table.extent == Extent::Whole)
        })
    }

    /// The child's rows, with their parents' values in this column. No order of the clients changes either.
    pub(super) fn rows(&self, child: (&[Entry], &Usual), parent: (&[Entry], &Usual)) -> Vec<Entry> {
        let (parents, usual) = parent;
        let is_fixed = |field: &String| {
            usual.precision(field) == Some(&Precision::Values) && !usual.movable.contains(field)
        };
        let mut names = BTreeMap::new();
        for parent in parents {
            let fixed = parent.fields.iter().filter(|(field, _)| is_fixed(field));
            let cells = fixed.flat_map(|(_, cells)| cells).filter(|cell| !cell.is_time());
            // An outcome would quote a plain word, which may be a secret of the parent.
            let name = format!("{:?}", Vec::from_iter(cells.map(|cell| &cell.masked)));
            names.extend(parent.item.values_of(&self.key).first().map(|id| (&id.text, name)));
        }
        let mut rows = without(child.0, &child.1.movable);
        for row in &mut rows {
            let cells = row.item.values_of(&self.column).iter().filter_map(|id| {
                Some(Cell { masked: names.get(&id.text)?.clone(), read: id.clone(), day: None })
            });
            row.set(&self.column, cells.collect());
        }
        rows
    }
}

/// The links that the columns of some tables may have.
pub(super) fn candidates(tables: &[(&TableId, &Table)]) -> Vec<Link> {
    let mut links = Vec::new();
    for (id, child) in tables {
        for column in child.columns.iter().filter(|column| column.may_refer()) {
            let parent = tables.iter().find(|(_, parent)| refers_to(child, column, parent));
            let Some((parent_id, parent)) = parent else { continue };
            let key = parent.columns.iter().find(|column| column.is_key && column.is_serial);
            links.extend(key.map(|key| Link {
                child: (*id).clone(),
                column: column.name.clone(),
                parent: (*parent_id).clone(),
                key: key.name.clone(),
            }));
        }
    }
    links
}

/// Without a foreign key, `user_id` refers to `user` or `users`.
fn refers_to(child: &Table, column: &Column, parent: &Table) -> bool {
    let database = |table: &Table| table.path.split('.').next().map(String::from);
    let is_named = || match &field_name::split(&column.name)[..] {
        [stem @ .., last] if last == "id" && !stem.is_empty() => {
            let name = field_name::split(&parent.name).join("_");
            name.strip_prefix(&stem.join("_")).is_some_and(|rest| matches!(rest, "" | "s" | "es"))
        }
        _ => false,
    };
    column.parent.as_ref().map_or_else(is_named, |name| names_table(name, &parent.path))
        && child.role == parent.role
        && database(child) == database(parent)
}
