//! Reads a SQLite file from the simulated disk whenever it has changed, which the run cannot notice.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use holdover_history::rows::{self, RowWrite, Table, sqlite};
use holdover_history::{Host, HostKind};

use super::{Read, Source, Store, Unread};
use crate::database::Database;
use crate::fault::{DiskFault, Fault};
use crate::wire::site_role;
use crate::world::{DiskFiles, Sight, SightKind, Watches, World};

#[derive(Default)]
pub(super) struct Sqlite {
    files: Rc<RefCell<FileWatch>>,
}

impl Store for Sqlite {
    fn tables<'a>(&'a self, source: &'a Source) -> Read<'a> {
        Box::pin(async { self.files.borrow().tables(&source.host) })
    }

    fn watch(&self, world: &mut World, owners: Vec<Database>) {
        let files = Rc::clone(&self.files);
        world.tap_disks(move |host, at_ns, disk| {
            if let Some(database) = owners.iter().find(|database| database.is_on(host)) {
                files.borrow_mut().add(database, host, at_ns, disk);
            }
        });
        let files = Rc::clone(&self.files);
        world.watch_only(Watches::of(&[SightKind::Struck]), move |sight| {
            if let Sight::Struck { fault, .. } = sight
                && let Fault::Crash { host, .. }
                | Fault::Disk(
                    DiskFault::PowerLoss { host, .. }
                    | DiskFault::Tear { host, .. }
                    | DiskFault::Restore { host, .. },
                ) = fault
            {
                files.borrow_mut().lose_power(host);
            }
        });
    }

    fn hosts_with_files(&self) -> BTreeSet<String> {
        self.files.borrow().versions.keys().map(|(host, _)| host.clone()).collect()
    }

    fn file_writes(&self) -> Vec<RowWrite> {
        self.files.borrow().writes.clone()
    }
}

/// The latest committed version of a SQLite file.
#[derive(Default)]
struct Version {
    /// The bytes that were last seen of the database, its log and its journal.
    bytes: [Vec<u8>; 3],
    tables: Vec<Table>,
    /// The threads that have written to those files since.
    writers: BTreeSet<u64>,
    /// Whether the bytes are no valid database.
    is_damaged: bool,
    /// Whether its disk has lost power since, so that a change may be no write.
    has_lost_power: bool,
}

#[derive(Default)]
struct FileWatch {
    /// By host and path.
    versions: BTreeMap<(String, Vec<u8>), Version>,
    writes: Vec<RowWrite>,
}

impl FileWatch {
    fn add(&mut self, database: &Database, host: &str, at_ns: u64, disk: &DiskFiles<'_>) {
        for path in disk.starting_with(sqlite::MAGIC) {
            self.versions.entry((host.into(), path)).or_default();
        }
        for ((_, path), version) in self.versions.iter_mut().filter(|((owner, _), _)| owner == host)
        {
            let has_lost_power = std::mem::take(&mut version.has_lost_power);
            let paths = ["", "-wal", "-journal"].map(|suffix| [path, suffix.as_bytes()].concat());
            version.writers.extend(paths.iter().flat_map(|path| disk.writers(path)));
            let bytes = paths.map(|path| disk.read(&path).unwrap_or_default());
            let [main, log, journal] = bytes;
            let files = sqlite::Files { main, log, journal };
            if version.bytes == bytes || files.has_open_transaction() && !main.is_empty() {
                continue;
            }
            version.bytes = bytes.map(Vec::from);
            // The commits of several threads in one instant cannot be told apart.
            let writers = std::mem::take(&mut version.writers);
            let thread = if writers.len() == 1 { writers.first().copied() } else { None };
            let name = String::from_utf8_lossy(
                path.rsplit(|byte| *byte == b'/').next().unwrap_or_default(),
            );
            let role = Arc::from(site_role(host));
            let tables = if main.is_empty() {
                Some(Vec::new())
            } else {
                sqlite::tables(&role, &name, files)
            };
            version.is_damaged = tables.is_none();
            let Some(tables) = tables else { continue };
            if !has_lost_power {
                let writer = Host { name: host.into(), role, kind: HostKind::Server };
                let changes =
                    rows::changes(&writer, thread, &version.tables, &tables, at_ns).into_iter();
                self.writes.extend(changes.filter(|write| !database.ignores_table(&write.table)));
            }
            version.tables = tables;
        }
    }

    fn lose_power(&mut self, host: &str) {
        for (_, version) in self.versions.iter_mut().filter(|((owner, _), _)| owner == host) {
            version.has_lost_power = true;
        }
    }

    fn tables(&self, host: &str) -> Result<Vec<Table>, Unread> {
        let mut tables = Vec::new();
        for (_, version) in self.versions.iter().filter(|((owner, _), _)| owner == host) {
            if version.is_damaged {
                return Err(Unread::Failed("a SQLite file is damaged, or is not in UTF-8".into()));
            }
            tables.extend_from_slice(&version.tables);
        }
        Ok(tables)
    }
}
