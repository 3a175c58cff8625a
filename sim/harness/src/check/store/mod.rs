//! Takes the committed rows from a run in progress.
//!
//! Each kind of store has a module that implements [`Store`], and an entry in [`store_of`]. [`Records`] has the state
//! that is in no table.

mod http;
mod log_files;
mod mysql;
mod password;
mod plain_files;
mod postgres;
mod query;
mod records;
mod redis;
mod server;
mod server_state;
mod sqlite;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use holdover_history::changes::Stream;
use holdover_history::rows::{RowWrite, Table, Tables, names_table};

use crate::database::{Database, Engine};
use crate::stand_in::facts::{Fact, Facts, ServerState};
use crate::wire::site_role;
use crate::world::World;
pub(crate) use records::{RecordLogs, Records};
pub(crate) use server::Reader;

/// Reads one kind of store, on every host of a run that has it. A server needs only [`Store::tables`].
trait Store {
    /// The committed tables on one host.
    ///
    /// A server is read from a host of the simulation, with a timeout and retries. Files are read from outside the
    /// simulation, so their reader must not wait.
    fn tables<'a>(&'a self, source: &'a Source) -> Read<'a>;

    /// Starts to follow the files of these databases.
    fn watch(&self, _world: &mut World, _owners: Vec<Database>) {}

    /// The hosts on which [`Store::watch`] has found files.
    fn hosts_with_files(&self) -> BTreeSet<String> {
        BTreeSet::new()
    }

    /// The writes that [`Store::watch`] has seen. Those to a server come from its codec.
    fn file_writes(&self) -> Vec<RowWrite> {
        Vec::new()
    }
}

fn store_of(engine: Engine) -> Rc<dyn Store> {
    match engine {
        Engine::Postgres => Rc::new(postgres::Postgres),
        Engine::MySql => Rc::new(mysql::MySql::default()),
        Engine::Sqlite => Rc::new(sqlite::Sqlite::default()),
        Engine::Redis | Engine::Files => unreachable!("`Records` reads the stores without rows"),
    }
}

type Read<'a> = Pin<Box<dyn Future<Output = Result<Contents, Unread>> + 'a>>;

/// What one host has stored.
struct Contents {
    tables: Vec<Table>,
    /// `None` for a file, whose changes come with its writes.
    read_stream: Option<ReadStream>,
}

/// Returns a server's commits, or the reason why they cannot be read. They may be on its disk.
type ReadStream = Box<dyn FnOnce(&World) -> Result<Stream, String>>;

impl From<Vec<Table>> for Contents {
    fn from(tables: Vec<Table>) -> Self {
        Self { tables, read_stream: None }
    }
}

/// The reason why a store's rows were not read.
#[derive(Debug)]
enum Unread {
    /// It has a replica, or is one. The rows of other stores can still be compared.
    Replicated,
    /// Its primary is read instead.
    Replica,
    /// It does not admit the user, so another attempt is futile. The rows of other stores can still be compared.
    Refused(String),
    /// A later attempt may succeed, as it does once a server has recovered.
    Failed(String),
}

/// A database on one of its hosts.
#[derive(Clone)]
struct Source {
    store: Rc<dyn Store>,
    database: Database,
    host: String,
    /// Its reader sets this if a replica follows it.
    has_replica: Cell<bool>,
}

impl Source {
    fn address(&self) -> String {
        format!("{}:{}", self.host, self.database.port)
    }

    fn role(&self) -> Arc<str> {
        site_role(&self.host).into()
    }

    fn read_files(self) -> Found {
        let mut context = Context::from_waker(Waker::noop());
        let Poll::Ready(tables) = self.store.tables(&self).as_mut().poll(&mut context) else {
            unreachable!("a reader of files does not wait");
        };
        Found { source: self, tables }
    }
}

/// The result of reading one source.
struct Found {
    source: Source,
    tables: Result<Contents, Unread>,
}

/// The rows of a run at one moment.
#[derive(Default)]
pub(crate) struct Reading {
    /// `None` if some store could not be read.
    pub(crate) tables: Option<Tables>,
    /// The stores that were not read, and the settings that named nothing.
    pub(crate) facts: Facts,
}

/// The databases of a run. A role may have several.
pub(crate) struct Databases {
    pub(super) all: Vec<Database>,
    stores: BTreeMap<Engine, Rc<dyn Store>>,
    /// For each database, the paths of its tables at the latest reading.
    paths: RefCell<Vec<Vec<String>>>,
}

impl Databases {
    pub(crate) fn new(mut all: Vec<Database>) -> Option<Self> {
        all.retain(Database::is_read);
        let stores =
            all.iter().map(|database| (database.engine, store_of(database.engine))).collect();
        (!all.is_empty()).then(|| Self { all, stores, paths: RefCell::default() })
    }

    pub(super) fn watch_files(&self, world: &mut World) {
        for (engine, store) in &self.stores {
            let owners = self.all.iter().filter(|database| database.engine == *engine);
            store.watch(world, owners.cloned().collect());
        }
    }

    /// Whether there is a server, or some host has written a file that is read.
    pub(crate) fn exist(&self) -> bool {
        self.all.iter().any(Database::is_server)
            || self.stores.values().any(|store| !store.hosts_with_files().is_empty())
    }

    /// The first database of a role.
    pub(crate) fn of_role(&self, role: &str) -> Option<&Database> {
        self.all.iter().find(|database| database.has_role(role))
    }

    /// The database from which a table with this name or path was read, or else the first of its role.
    pub(crate) fn of_table(&self, role: &str, table: &str) -> Option<&Database> {
        for (database, paths) in self.all.iter().zip(&*self.paths.borrow()) {
            if database.has_role(role) && paths.iter().any(|path| names_table(table, path)) {
                return Some(database);
            }
        }
        self.of_role(role)
    }

    /// Whether the rows of a server with this role are read.
    pub(crate) fn has_server(&self, role: &str) -> bool {
        self.all.iter().any(|database| database.is_server() && database.has_role(role))
    }

    pub(crate) fn file_writes(&self) -> Vec<RowWrite> {
        self.stores.values().flat_map(|store| store.file_writes()).collect()
    }

    /// Starts to read the servers from a new host, if there are any.
    pub(crate) fn start_reading(&self, world: &mut World) -> Reader {
        let hosts = world.hosts();
        let mut servers = Vec::new();
        for database in self.all.iter().filter(|database| database.is_server()) {
            let own = hosts.iter().filter(|host| database.is_on(&host.name) && !host.is_off);
            servers.extend(own.map(|host| self.source(database, &host.name)));
        }
        Reader::start(world, servers)
    }

    /// Joins the tables of the servers with those of the files, and applies the settings.
    pub(crate) fn finish_reading(&self, reader: &Reader, world: &World) -> Reading {
        let mut reading = Reading::default();
        let mut is_complete = reader.is_done();
        let mut found = reader.take();
        for (engine, store) in &self.stores {
            for host in store.hosts_with_files() {
                let owner = self.all.iter().find(|database| database.covers(*engine, &host));
                found.extend(owner.map(|database| self.source(database, &host).read_files()));
            }
        }
        let mut streams = Vec::new();
        for Found { source, tables } in &mut found {
            let Ok(contents) = tables else { continue };
            match contents.read_stream.take().map(|read| read(world)) {
                Some(Ok(mut stream)) => {
                    stream.complete(&contents.tables);
                    let (host, read_ns) = (source.host.as_str().into(), reader.started_ns);
                    streams.push(Stream { host, read_ns, ..stream });
                }
                Some(Err(reason)) => {
                    let role = source.role().to_string();
                    reading.facts.insert((role, String::new(), Fact::UnreadChanges { reason }));
                }
                None => {}
            }
        }
        let mut tables = Vec::new();
        let mut paths = Vec::new();
        for database in &self.all {
            let own = found.extract_if(.., |Found { source, .. }| {
                database.covers(source.database.engine, &source.host)
            });
            let own = reading.select(database, own);
            is_complete &= own.is_some();
            paths.push(own.iter().flatten().map(|table| table.path.clone()).collect());
            tables.extend(own.into_iter().flatten());
        }
        self.paths.replace(paths);
        reading.tables = is_complete.then(|| Tables::from_iter(tables).with_streams(streams));
        reading
    }

    fn source(&self, database: &Database, host: &str) -> Source {
        let store = Rc::clone(&self.stores[&database.engine]);
        Source {
            store,
            database: database.clone(),
            host: host.into(),
            has_replica: Cell::default(),
        }
    }
}

impl Reading {
    /// Notes the facts about the hosts of one database, and returns their selected tables. `None` if a read has failed.
    fn select(
        &mut self,
        database: &Database,
        found: impl Iterator<Item = Found>,
    ) -> Option<Vec<Table>> {
        let mut own = Vec::new();
        let mut has_failed = false;
        for Found { source, tables } in found {
            let reason = match tables {
                Ok(Contents { tables, .. }) => {
                    own.extend(tables);
                    if source.has_replica.get() {
                        self.note_server(source, ServerState::Primary);
                    }
                    continue;
                }
                Err(Unread::Replica) => {
                    self.note_server(source, ServerState::Replica);
                    continue;
                }
                Err(Unread::Refused(reason)) => {
                    self.note_server(source, ServerState::RefusesLogin { reason });
                    continue;
                }
                Err(Unread::Replicated) => "it has a replica, or is one".into(),
                Err(Unread::Failed(reason)) => {
                    has_failed = true;
                    reason
                }
            };
            self.facts.insert((
                source.role().to_string(),
                String::new(),
                Fact::UnreadRows { reason },
            ));
        }
        if has_failed {
            return None;
        }
        for entry in database.select(&mut own) {
            self.facts.insert((database.host.clone(), entry, Fact::UnknownColumn));
        }
        Some(own)
    }
}
