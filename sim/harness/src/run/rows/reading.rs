//! Takes the committed rows from a run in progress.
//!
//! A server is queried from a host of its own, after the faults have healed. A SQLite file is read from the
//! simulated disk whenever it has changed, which the run cannot notice.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use holdover_history::rows::{self, RowWrite, Table, sqlite};
use holdover_history::{Host, HostKind};

use crate::database::server::{self, READ_TIMEOUT, Unread};
use crate::database::{Database, Engine};
use crate::fault::{DiskFault, Fault};
use crate::stand_in::facts::{Fact, Facts};
use crate::wire::{ROW_READER, site_role};
use crate::world::{DiskFiles, RunEnd, Sight, SightKind, Watches, World};

/// The latest committed version of a SQLite file.
#[derive(Default)]
struct Version {
    /// The bytes that were last seen of the database, its log and its journal.
    bytes: [Vec<u8>; 3],
    tables: Vec<Table>,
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
            let bytes = ["", "-wal", "-journal"]
                .map(|suffix| disk.read(&[path, suffix.as_bytes()].concat()).unwrap_or_default());
            let [main, log, journal] = bytes;
            let files = sqlite::Files { main, log, journal };
            if version.bytes == bytes || files.has_open_transaction() && !main.is_empty() {
                continue;
            }
            version.bytes = bytes.map(Vec::from);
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
                let changes = rows::changes(&writer, &version.tables, &tables, at_ns).into_iter();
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
}

/// The rows of a run at one moment.
#[derive(Default)]
pub(in crate::run) struct Reading {
    /// `None` if some server could not be read.
    pub(in crate::run) tables: Option<Vec<Table>>,
    /// The servers that were not read, and the settings that named nothing.
    pub(in crate::run) facts: Facts,
}

/// The databases of a run.
pub(in crate::run) struct Databases {
    all: Vec<Database>,
    files: Rc<RefCell<FileWatch>>,
}

impl Databases {
    pub(in crate::run) fn new(mut all: Vec<Database>) -> Option<Self> {
        all.retain(Database::is_read);
        (!all.is_empty()).then(|| Self { all, files: Rc::default() })
    }

    /// Starts to follow the SQLite files. A run without a verdict does not need them.
    pub(in crate::run) fn watch_files(&self, world: &mut World) {
        let mut owners = self.all.clone();
        owners.retain(|database| database.engine == Engine::Sqlite);
        if !owners.is_empty() {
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
    }

    /// Whether there is a server, or some host has written a SQLite file.
    pub(in crate::run) fn exist(&self) -> bool {
        self.all.iter().any(|database| database.engine != Engine::Sqlite)
            || !self.files.borrow().versions.is_empty()
    }

    pub(in crate::run) fn of_role(&self, role: &str) -> Option<&Database> {
        self.all.iter().find(|database| database.has_role(role))
    }

    /// Whether the rows of the server with this role are read.
    pub(in crate::run) fn has_server(&self, role: &str) -> bool {
        self.of_role(role).is_some_and(|database| database.engine != Engine::Sqlite)
    }

    pub(in crate::run) fn file_writes(&self) -> Vec<RowWrite> {
        self.files.borrow().writes.clone()
    }

    /// Starts to read the servers from a new host, if there are any.
    pub(in crate::run) fn start_reading(&self, world: &mut World) -> Reader {
        let hosts = world.hosts();
        let mut servers = Vec::new();
        for database in self.all.iter().filter(|database| database.engine != Engine::Sqlite) {
            let own = hosts.iter().filter(|host| database.is_on(&host.name) && !host.is_off);
            servers.extend(own.map(|host| (database.clone(), host.name.clone())));
        }
        let reader = Reader { count: servers.len(), results: Rc::default() };
        if !servers.is_empty() {
            let results = Rc::clone(&reader.results);
            world.built_in_host(&format!("{ROW_READER}{}", hosts.len()), move || {
                read_servers(servers.clone(), Rc::clone(&results))
            });
        }
        reader
    }

    /// Joins the tables of the servers with those of the files, and applies the settings.
    pub(in crate::run) fn finish_reading(&self, reader: &Reader) -> Reading {
        let results = reader.results.take();
        let mut is_whole = results.len() == reader.count;
        let mut facts = Facts::new();
        let mut found = Vec::new();
        for (host, result) in results {
            let reason = match result {
                Ok(tables) => {
                    found.push((host, tables));
                    continue;
                }
                Err(Unread::Replicated) => "it has a replica, or is one".into(),
                Err(Unread::Failed(reason)) => {
                    is_whole = false;
                    reason
                }
            };
            facts.insert((site_role(&host).into(), String::new(), Fact::UnreadRows { reason }));
        }
        for ((host, _), version) in &self.files.borrow().versions {
            if version.is_damaged {
                is_whole = false;
                let reason = "a SQLite file is damaged, or is not in UTF-8".into();
                facts.insert((site_role(host).into(), String::new(), Fact::UnreadRows { reason }));
            }
            found.push((host.clone(), version.tables.clone()));
        }
        let mut all = Vec::new();
        for database in &self.all {
            let own = found.extract_if(.., |(host, _)| database.is_on(host));
            let mut tables: Vec<_> = own.flat_map(|(_, tables)| tables).collect();
            let unused = database.select(&mut tables).into_iter();
            facts.extend(unused.map(|entry| (database.host.clone(), entry, Fact::UnknownColumn)));
            all.append(&mut tables);
        }
        Reading { tables: is_whole.then_some(all), facts }
    }
}

type Results = Rc<RefCell<Vec<(String, Result<Vec<Table>, Unread>)>>>;

async fn read_servers(servers: Vec<(Database, String)>, results: Results) {
    for (database, host) in servers {
        let tables = server::tables(&database, &host).await;
        results.borrow_mut().push((host, tables));
    }
    std::future::pending::<()>().await;
}

/// A read of the servers that is under way.
pub(in crate::run) struct Reader {
    count: usize,
    results: Results,
}

impl Reader {
    pub(in crate::run) fn wait(&self, world: &mut World) -> RunEnd {
        let deadline = world.now() + READ_TIMEOUT * u32::try_from(self.count).unwrap_or(1);
        world.run_until_true(deadline, |_| self.results.borrow().len() == self.count)
    }
}
