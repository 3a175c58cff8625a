//! Reads a SQLite file from the simulated disk whenever it has changed, which the run cannot notice.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use holdover_history::rows::sqlite::{Follower, Update};
use holdover_history::rows::{self, RowWrite, Table, sqlite};
use holdover_history::{Host, HostKind};

use super::{Contents, Read, Source, Store, Unread};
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
        Box::pin(async { self.files.borrow().tables(&source.host).map(Contents::from) })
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
struct Version {
    follower: Follower,
    /// The threads that have written to those files since.
    writers: BTreeSet<u64>,
    /// Whether the bytes are no valid database.
    is_damaged: bool,
    /// Whether its disk has lost power since, so that a change may be no write.
    has_lost_power: bool,
}

impl Version {
    fn new(role: Arc<str>, path: &[u8]) -> Self {
        let name =
            String::from_utf8_lossy(path.rsplit(|byte| *byte == b'/').next().unwrap_or_default());
        let follower = Follower::new(role, name.into());
        Self { follower, writers: BTreeSet::new(), is_damaged: false, has_lost_power: false }
    }
}

#[derive(Default)]
struct FileWatch {
    /// By host and path.
    versions: BTreeMap<(String, Vec<u8>), Version>,
    writes: Vec<RowWrite>,
}

impl FileWatch {
    fn add(&mut self, database: &Database, host: &str, at_ns: u64, disk: &DiskFiles<'_>) {
        let role = Arc::<str>::from(site_role(host));
        for path in disk.starting_with(sqlite::MAGIC) {
            let version = |(_, path): &(String, Vec<u8>)| Version::new(Arc::clone(&role), path);
            self.versions.entry((host.into(), path)).or_insert_with_key(version);
        }
        for ((_, path), version) in self.versions.iter_mut().filter(|((owner, _), _)| owner == host)
        {
            let paths = ["", "-wal", "-journal"].map(|suffix| [path, suffix.as_bytes()].concat());
            let [main, log, journal] =
                paths.each_ref().map(|path| disk.read(path).unwrap_or_default());
            let files = sqlite::Files { main, log, journal };
            if let Some(adopted) = disk.adopted {
                // These rows were prepared before the run. The journal of its first write may already exist.
                if paths[..2].iter().any(|path| path == adopted) {
                    version.follower.advance(sqlite::Files { journal: &[], ..files });
                }
                continue;
            }
            let has_lost_power = std::mem::take(&mut version.has_lost_power);
            version.writers.extend(paths.iter().flat_map(|path| disk.writers(path)));
            if files.has_open_transaction() && !main.is_empty() {
                continue;
            }
            // The commits of several threads in one instant cannot be told apart.
            let writers = std::mem::take(&mut version.writers);
            let thread = if writers.len() == 1 { writers.first().copied() } else { None };
            let update = version.follower.advance(files);
            version.is_damaged = update.is_none();
            if let Some(Update { before, after }) = update
                && !has_lost_power
            {
                let writer =
                    Host { name: host.into(), role: Arc::clone(&role), kind: HostKind::Server };
                let changes = rows::changes(&writer, thread, &before, &after, at_ns).into_iter();
                self.writes.extend(changes.filter(|write| !database.ignores_table(&write.table)));
            }
        }
    }

    fn lose_power(&mut self, host: &str) {
        for (_, version) in self.versions.iter_mut().filter(|((owner, _), _)| owner == host) {
            version.has_lost_power = true;
            version.follower.recheck_log();
        }
    }

    fn tables(&self, host: &str) -> Result<Vec<Table>, Unread> {
        let mut tables = Vec::new();
        for (_, version) in self.versions.iter().filter(|((owner, _), _)| owner == host) {
            if version.is_damaged {
                return Err(Unread::Failed("a SQLite file is damaged, or is not in UTF-8".into()));
            }
            tables.extend(version.follower.tables());
        }
        Ok(tables)
    }
}
