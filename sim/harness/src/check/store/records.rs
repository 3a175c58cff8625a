//! Takes the [records](holdover_history::state) from a run in progress: the answers to its reads, then its keys, and then its
//! files. In that order, every run has filled the same caches.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use holdover_history::changes::{FileLog, KeyLog, SelectRecords};
use holdover_history::state::read_back::Read;
use holdover_history::state::{FilePath, RECORDS_MAX, Record, Source};
use holdover_history::{Host, HostKind, stored_text};

use super::log_files::LogFiles;
use super::plain_files::PlainFiles;
use super::{Unread, http, redis, server};
use crate::database::{Database, Engine};
use crate::wire::{ROW_READER, site_role};
use crate::world::{RunEnd, World};

/// The records of a run at one moment.
#[derive(Default)]
pub(crate) struct Records {
    pub(crate) all: Vec<Record>,
    /// Each role whose keys or files could not be read, with the reason.
    pub(crate) unread: Vec<(Source, Arc<str>, String)>,
    /// Each role whose keys or files have no log, with the reason.
    pub(crate) unlogged: Vec<(Arc<str>, &'static str)>,
    pub(crate) key_logs: Vec<Arc<KeyLog>>,
    pub(crate) file_logs: Vec<Arc<FileLog>>,
    /// The Redis servers whose primary is read instead.
    pub(crate) replicas: Vec<String>,
    /// Each of the others, with its settings and the places of its keys in `all`.
    servers: Vec<(Database, String, Range<usize>)>,
}

/// Follows the changes of keys and files.
#[derive(Default)]
pub(crate) struct RecordLogs {
    keys: LogFiles,
    files: PlainFiles,
}

impl RecordLogs {
    pub(crate) fn watch(&self, world: &mut World, stores: &[Database]) {
        let [servers, disks] = [Engine::Redis, Engine::Files].map(|engine| -> Vec<_> {
            stores
                .iter()
                .filter(|store| store.engine == engine && store.is_read())
                .cloned()
                .collect()
        });
        if !servers.is_empty() {
            self.keys.watch(world, servers, redis::LOG);
        }
        if !disks.is_empty() {
            self.files.watch(world, disks);
        }
    }

    /// Asks the Redis servers without a log to start one, from a new host. That changes what they do if their disk fails.
    pub(crate) fn start_key_logs(&self, world: &mut World, stores: &[Database]) {
        let mut servers = hosts(world, stores, Engine::Redis);
        servers.retain(|(_, host)| !self.keys.exist(host));
        if servers.is_empty() {
            return;
        }
        world.built_in_host(&format!("{ROW_READER}{}", world.hosts().len()), move || {
            let servers = servers.clone();
            async move {
                for (database, host) in &servers {
                    // A server that refuses is judged without a log.
                    let _ = redis::start_log(database, host).await;
                }
                std::future::pending::<()>().await;
            }
        });
    }
}

fn server_named(host: &str) -> Host {
    Host { name: host.into(), role: site_role(host).into(), kind: HostKind::Server }
}

fn selection_of(store: &Database) -> SelectRecords {
    let store = store.clone();
    Arc::new(move |records| drop(store.select_records(records)))
}

/// The hosts that have a store of one kind, each after its settings.
fn hosts(world: &World, stores: &[Database], engine: Engine) -> Vec<(Database, String)> {
    let mut hosts = world.hosts();
    hosts.retain(|host| !host.is_off);
    let with_store = hosts.into_iter().filter_map(|host| {
        let store =
            stores.iter().find(|store| store.covers(engine, &host.name) && store.is_read())?;
        Some((store.clone(), host.name))
    });
    with_store.collect()
}

impl Records {
    /// Whether there is a Redis server, or a host that has written some file.
    pub(crate) fn may_exist(world: &World, stores: &[Database]) -> bool {
        let has_file = |(store, host): &(Database, String)| {
            world.read_disk(host, |disk| {
                disk.starting_with(b"").iter().any(|path| {
                    !FilePath::new(&String::from_utf8_lossy(path), &store.project)
                        .is_of_system(|path| disk.read(path.as_bytes()))
                })
            })
        };
        !hosts(world, stores, Engine::Redis).is_empty()
            || hosts(world, stores, Engine::Files).iter().any(has_file)
    }

    /// Sends the reads, and asks the Redis servers, from a new host. Its traffic enters the run's digest.
    ///
    /// Unless the reading `is_prompt`, it lasts at least until the next timer of the system, or until its deadline.
    pub(crate) fn of_servers(
        world: &mut World,
        stores: &[Database],
        reads: Vec<Read>,
        is_repeated: bool,
    ) -> (Option<Self>, RunEnd) {
        let servers = hosts(world, stores, Engine::Redis);
        if servers.is_empty() && reads.is_empty() {
            return (Some(Self::default()), RunEnd::Idle);
        }
        let count = u32::try_from(reads.len() + servers.len()).unwrap_or(1);
        let deadline = world.now() + http::READ_TIMEOUT.max(server::READ_TIMEOUT) * count;
        let result = Rc::new(Cell::new(None));
        let shared = Rc::clone(&result);
        world.built_in_host(&format!("{ROW_READER}{}", world.hosts().len()), move || {
            let reading = Self::read(reads.clone(), servers.clone(), is_repeated);
            let shared = Rc::clone(&shared);
            async move {
                shared.set(Some(reading.await));
                std::future::pending::<()>().await;
            }
        });
        // A new host has no event at which a step would end.
        match world.run_for(Duration::ZERO) {
            RunEnd::Deadline | RunEnd::Idle => {}
            end => return (None, end),
        }
        let mut records = None;
        let end = world.run_until_true(deadline, |_| {
            records = records.take().or(result.take());
            records.is_some()
        });
        (records.or(result.take()), end)
    }

    async fn read(reads: Vec<Read>, servers: Vec<(Database, String)>, is_repeated: bool) -> Self {
        let mut records = Self::default();
        for read in reads {
            records.all.push(http::record(read, is_repeated).await);
        }
        for (database, host) in servers {
            match server::with_retries(|| redis::records(&database, &host)).await {
                Ok(keys) => {
                    let first = records.all.len();
                    records.all.extend(keys);
                    records.servers.push((database, host, first..records.all.len()));
                }
                Err(Unread::Failed(reason) | Unread::Refused(reason)) => {
                    records.unread.push((Source::Key, site_role(&host).into(), reason));
                }
                Err(Unread::Replicated | Unread::Replica) => records.replicas.push(host),
            }
        }
        records
    }

    /// Adds the logs of the Redis servers. The settings must not yet have been applied to the keys.
    pub(crate) fn add_key_logs(&mut self, world: &World, logs: &RecordLogs) {
        for (database, host, keys) in &self.servers {
            let files = logs.keys.read(world, host);
            if files.is_empty() {
                if !keys.is_empty() {
                    self.unlogged.push((site_role(host).into(), redis::NO_LOG));
                }
                continue;
            }
            let [base, file] = [redis::BASE, redis::INCREMENT].map(|end| {
                let own = files.iter().find(|(path, _)| path.ends_with(end));
                own.map_or_default(|(_, file)| file.clone())
            });
            self.key_logs.push(Arc::new(KeyLog {
                server: server_named(host),
                base: base.bytes,
                file,
                keys: self.all[keys.clone()].to_vec(),
                select: selection_of(database),
            }));
        }
    }

    /// Adds the files and their logs, apart from those of the `store_roles`, which have a database's own format.
    pub(crate) fn add_files(
        &mut self,
        world: &World,
        stores: &[Database],
        store_roles: &BTreeSet<&str>,
        logs: &RecordLogs,
    ) {
        for (store, host) in hosts(world, stores, Engine::Files) {
            let role = Arc::from(site_role(&host));
            if store_roles.contains(&*role) {
                continue;
            }
            if let Some(edits) = logs.files.edits(&host) {
                let (project, select) = (store.project.clone(), selection_of(&store));
                let log = FileLog { host: server_named(&host), edits, project, select };
                self.file_logs.push(log.into());
            } else {
                self.unlogged.push((Arc::clone(&role), "it writes too much to its files"));
            }
            world.read_disk(&host, |disk| {
                let mut paths = disk.starting_with(b"");
                if paths.len() > RECORDS_MAX {
                    let reason = format!("it has more than {RECORDS_MAX} files");
                    return self.unread.push((Source::File, role, reason));
                }
                paths.sort();
                for path in paths {
                    let bytes = disk.read(&path).unwrap_or_default();
                    let path = stored_text::of_name(&path);
                    let path = FilePath::new(&path, &store.project);
                    if !path.is_of_system(|path| disk.read(path.as_bytes())) {
                        self.all.push(Record::of_file(&role, path, bytes));
                    }
                }
            });
        }
    }
}
