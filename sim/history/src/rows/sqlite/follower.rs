//! Follows a database from commit to commit, and decodes only the pages that have changed.

use std::sync::Arc;

use super::Files;
use super::pages::{Log, Pages};
use super::schema::Definition;
use super::tree::Tree;
use super::virtual_table::VirtualTable;
use crate::rows::table::{Extent, ROWS_MAX, Row, Table};

/// The root of the table that lists all others.
const SCHEMA_PAGE: u32 = 1;

/// The latest committed version of one database.
pub struct Follower {
    role: Arc<str>,
    file_name: String,
    log: Log,
    schema: Tree,
    tables: Vec<Followed>,
}

#[derive(Clone)]
struct Followed {
    /// It has no rows.
    table: Table,
    /// `None` for a virtual table.
    storage: Option<Storage>,
    tree: Tree,
}

#[derive(Clone)]
struct Storage {
    root: u32,
    definition: Arc<Definition>,
}

/// The tables that a commit has changed. Both versions have only the rows of the changed pages.
#[derive(Default)]
pub struct Update {
    pub before: Vec<Table>,
    pub after: Vec<Table>,
}

impl Follower {
    /// Follows the file with this name, on a host with this role. It starts without tables.
    pub fn new(role: Arc<str>, file_name: String) -> Self {
        Self { role, file_name, log: Log::default(), schema: Tree::default(), tables: Vec::new() }
    }

    /// Call this if the write-ahead log may have lost or damaged a committed frame.
    pub fn recheck_log(&mut self) {
        self.log = Log::default();
    }

    /// Moves on to the version in `files`. `None` if a transaction is being written, or the files are damaged.
    pub fn advance(&mut self, files: Files<'_>) -> Option<Update> {
        if files.main.is_empty() {
            (self.schema, self.tables) = Default::default();
            return Some(Update::default());
        }
        if files.has_open_transaction() {
            return None;
        }
        let pages = Pages::new(files.main, files.log, &mut self.log)?;
        let mut schema = self.schema.reread(&pages, SCHEMA_PAGE)?;
        schema.decode(&pages)?;
        let has_same_schema = schema.records().eq(self.schema.records());
        let mut tables = if has_same_schema {
            self.tables.clone()
        } else {
            listed_tables(&self.role, &self.file_name, &schema)?
        };
        let mut update = Update::default();
        for followed in &mut tables {
            let Some(storage) = &followed.storage else { continue };
            let earlier =
                self.tables.iter().find(|earlier| earlier.table.path == followed.table.path);
            let no_tree = Tree::default();
            let old_tree = earlier.map_or(&no_tree, |earlier| &earlier.tree);
            followed.tree = old_tree.reread(&pages, storage.root)?;
            if followed.tree.cell_count() > ROWS_MAX {
                followed.table.extent = Extent::TooLarge;
                continue;
            }
            followed.table.extent = Extent::Whole;
            followed.tree.decode(&pages)?;
            let earlier = earlier.filter(|earlier| earlier.table.extent == Extent::Whole);
            let Some(earlier) = earlier else {
                update.after.push(followed.whole());
                continue;
            };
            let before = earlier.with_rows(earlier.tree.records_apart_from(&followed.tree));
            let before = storage.definition.with_present_columns(before);
            let after = followed.with_rows(followed.tree.records_apart_from(&earlier.tree));
            if before.rows != after.rows {
                update.before.push(before);
                update.after.push(after);
            }
        }
        (self.schema, self.tables) = (schema, tables);
        Some(update)
    }

    /// The tables with all their rows.
    pub fn tables(&self) -> Vec<Table> {
        self.tables.iter().map(Followed::whole).collect()
    }
}

impl Followed {
    fn whole(&self) -> Table {
        if self.table.extent == Extent::Whole {
            self.with_rows(self.tree.records())
        } else {
            self.table.clone()
        }
    }

    fn with_rows<'a>(&self, records: impl Iterator<Item = &'a (Option<i64>, Row)>) -> Table {
        let Some(Storage { definition, .. }) = &self.storage else { return self.table.clone() };
        let rows = records.map(|(row_id, values)| definition.row(*row_id, values.clone()));
        Table { rows: rows.collect(), ..self.table.clone() }
    }
}

/// The tables that a schema lists, without their trees.
fn listed_tables(role: &Arc<str>, file_name: &str, schema: &Tree) -> Option<Vec<Followed>> {
    let mut definitions = Vec::new();
    let mut virtual_tables = Vec::new();
    for (_, values) in schema.records() {
        let [Some(kind), Some(name), _, root, Some(statement)] = &values[..] else { continue };
        match root.as_deref().and_then(|root| root.parse::<u32>().ok()) {
            _ if kind != "table" || name.starts_with("sqlite_") => {}
            None | Some(0) => virtual_tables.push(VirtualTable::parse(name, statement)),
            Some(root) => definitions.push((name.clone(), root, Definition::parse(statement)?)),
        }
    }
    let empty =
        |name: String, extent| Table::empty(role, format!("{file_name}.{name}"), name, extent);
    let mut tables = Vec::new();
    for table in virtual_tables {
        if let Some((name, _, content)) =
            definitions.iter_mut().find(|(name, ..)| table.has_rows_in(name))
        {
            name.clone_from(&table.name);
            table.name_columns(&mut content.columns);
        } else {
            let table = empty(table.name.clone(), Extent::Virtual);
            tables.push(Followed { table, storage: None, tree: Tree::default() });
        }
        definitions.retain(|(name, ..)| !table.has_index_in(name));
    }
    for (name, root, definition) in definitions {
        let table = Table { columns: definition.columns.clone(), ..empty(name, Extent::Whole) };
        let storage = Some(Storage { root, definition: definition.into() });
        tables.push(Followed { table, storage, tree: Tree::default() });
    }
    Some(tables)
}
