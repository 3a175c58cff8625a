//! The columns that refer to rows of other tables by their numbers.
//!
//! A rollback changes those numbers in a correct system too. So a link is compared by the values of its parent row.

use std::collections::BTreeMap;

use holdover_wire::field_name;

use super::difference::differing_rows;
use super::mask::{Masked, Noise, TableId, TableLayout};
use super::table::{Column, Extent, Table, date_of, names_table};

/// The replicas of each table of a run.
type Tables<'a> = BTreeMap<TableId, Vec<&'a Table>>;

/// A column that has the serial key of another table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Link {
    pub(super) child: TableId,
    column: String,
    parent: TableId,
}

impl Link {
    pub(super) fn joins(&self, table: &TableId) -> bool {
        [&self.child, &self.parent].contains(&table)
    }

    /// The child's rows, with their parents' values in this column. `None` unless each table has one whole replica.
    pub(super) fn rows<'a>(
        &self,
        tables: &Tables<'a>,
        layouts: &BTreeMap<TableId, TableLayout>,
        noise: Noise<'_>,
    ) -> Option<Vec<Masked<'a>>> {
        let whole = |id: &TableId| match tables.get(id)?[..] {
            [table] if table.extent == Extent::Whole => Some((table, layouts.get(id)?)),
            _ => None,
        };
        let (child, child_layout) = whole(&self.child)?;
        let (parent, parent_layout) = whole(&self.parent)?;
        let key = parent.columns.iter().position(|column| column.is_key && column.is_serial)?;
        let mut names = BTreeMap::new();
        for Masked { row, values, .. } in parent_layout.mask(&[parent], noise) {
            let timeless = values.into_iter().flatten().filter(|value| date_of(value).is_none());
            names.insert(row.get(key)?, timeless.collect::<Vec<_>>().join("\0"));
        }
        let read_place = child.columns.iter().position(|column| column.name == self.column)?;
        let compared_place = child_layout.columns().position(|name| *name == self.column)?;
        let mut rows = child_layout.mask(&[child], noise);
        for Masked { row, values, .. } in &mut rows {
            values[compared_place] = names.get(row.get(read_place)?).cloned();
        }
        Some(rows)
    }
}

/// The links on which fault-free runs agree.
pub(super) fn learn(
    layouts: &BTreeMap<TableId, TableLayout>,
    runs: &[Tables<'_>],
    noise: Noise<'_>,
) -> Vec<Link> {
    let tables = || layouts.keys().filter_map(|id| Some((id, *runs[0].get(id)?.first()?)));
    let mut links = Vec::new();
    for (id, child) in tables() {
        for column in &child.columns {
            let parent = tables().find(|(_, parent)| refers_to(child, column, parent));
            links.extend(parent.map(|(parent, _)| Link {
                child: id.clone(),
                column: column.name.clone(),
                parent: parent.clone(),
            }));
        }
    }
    links.retain(|link| {
        let rows: Option<Vec<_>> = runs.iter().map(|run| link.rows(run, layouts, noise)).collect();
        let layout = &layouts[&link.child];
        rows.is_some_and(|rows| {
            rows[1..].iter().all(|other| differing_rows(other, &rows[0], layout).is_empty())
        })
    });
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
