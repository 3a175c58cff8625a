//! A file-backed store that appends each change as a line, then applies it to openraft's
//! `MemStore`.

use std::fmt::Debug;
use std::fs::{File, OpenOptions};
use std::io::{self, Cursor, Read, Write};
use std::ops::RangeBounds;
use std::sync::Arc;

use openraft::storage::{LogState, Snapshot};
use openraft::{
    Entry, LogId, OptionalSend, RaftLogReader, RaftStorage, SnapshotMeta, StorageError,
    StorageIOError, StoredMembership, Vote,
};
use openraft_memstore::{ClientResponse, MemStore, TypeConfig};
use serde::{Deserialize, Serialize};

type Result<T> = std::result::Result<T, StorageError<u64>>;

/// The journal's sync policy.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Sync {
    BeforeItCounts,
    /// Never syncs, and relies on background writeback.
    SomeTime,
}

#[derive(Serialize, Deserialize)]
enum Change {
    Vote(Vote<u64>),
    Append(Vec<Entry<TypeConfig>>),
    Truncate(LogId<u64>),
    Purge(LogId<u64>),
    Apply(Vec<Entry<TypeConfig>>),
    Install(SnapshotMeta<u64, ()>, Vec<u8>),
}

pub struct Journal {
    file: File,
    sync: Sync,
    known: Arc<MemStore>,
}

impl Journal {
    /// Replays the journal, creating it if necessary.
    pub async fn open(sync: Sync) -> io::Result<Self> {
        let mut file = OpenOptions::new().read(true).append(true).create(true).open("/journal")?;
        if sync == Sync::BeforeItCounts {
            // A crash can lose a synced file unless its directory is synced too.
            File::open("/")?.sync_all()?;
        }
        let mut text = String::new();
        file.read_to_string(&mut text)?;
        // An incomplete line was never acknowledged.
        // Sectors that did not reach the disk read as zeros.
        text.truncate(text.find('\0').unwrap_or(text.len()));
        let whole = text.rfind('\n').map_or(0, |end| end + 1);
        file.set_len(whole as u64)?;
        if sync == Sync::BeforeItCounts && whole > 0 {
            // After a kill, the last line may be unsynced.
            file.sync_all()?;
        }
        let mut journal = Self { file, sync, known: Arc::new(MemStore::new()) };
        for line in text[..whole].lines() {
            let change = serde_json::from_str(line)?;
            journal.take(change).await.map_err(io::Error::other)?;
        }
        Ok(journal)
    }

    async fn change(&mut self, change: Change) -> Result<Vec<ClientResponse>> {
        let line = serde_json::to_string(&change).expect("a change serializes to JSON") + "\n";
        let mut written = self.file.write_all(line.as_bytes());
        if self.sync == Sync::BeforeItCounts {
            written = written.and_then(|()| self.file.sync_all());
        }
        written.map_err(|error| StorageIOError::write(&error))?;
        self.take(change).await
    }

    async fn take(&mut self, change: Change) -> Result<Vec<ClientResponse>> {
        let known = &mut self.known;
        match change {
            Change::Vote(vote) => known.save_vote(&vote).await?,
            Change::Append(entries) => known.append_to_log(entries).await?,
            Change::Truncate(from) => known.delete_conflict_logs_since(from).await?,
            Change::Purge(upto) => known.purge_logs_upto(upto).await?,
            Change::Apply(entries) => return known.apply_to_state_machine(&entries).await,
            Change::Install(meta, data) => {
                known.install_snapshot(&meta, Box::new(Cursor::new(data))).await?;
            }
        }
        Ok(Vec::new())
    }
}

impl RaftLogReader<TypeConfig> for Journal {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> Result<Vec<Entry<TypeConfig>>> {
        self.known.try_get_log_entries(range).await
    }
}

impl RaftStorage<TypeConfig> for Journal {
    type LogReader = Arc<MemStore>;
    type SnapshotBuilder = Arc<MemStore>;

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Result<()> {
        self.change(Change::Vote(*vote)).await.map(drop)
    }

    async fn read_vote(&mut self) -> Result<Option<Vote<u64>>> {
        self.known.read_vote().await
    }

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>> {
        self.known.get_log_state().await
    }

    async fn get_log_reader(&mut self) -> Arc<MemStore> {
        Arc::clone(&self.known)
    }

    async fn append_to_log<I>(&mut self, entries: I) -> Result<()>
    where
        I: IntoIterator<Item = Entry<TypeConfig>> + OptionalSend,
    {
        self.change(Change::Append(entries.into_iter().collect())).await.map(drop)
    }

    async fn delete_conflict_logs_since(&mut self, from: LogId<u64>) -> Result<()> {
        self.change(Change::Truncate(from)).await.map(drop)
    }

    async fn purge_logs_upto(&mut self, upto: LogId<u64>) -> Result<()> {
        self.change(Change::Purge(upto)).await.map(drop)
    }

    async fn last_applied_state(
        &mut self,
    ) -> Result<(Option<LogId<u64>>, StoredMembership<u64, ()>)> {
        self.known.last_applied_state().await
    }

    async fn apply_to_state_machine(
        &mut self,
        entries: &[Entry<TypeConfig>],
    ) -> Result<Vec<ClientResponse>> {
        self.change(Change::Apply(entries.to_vec())).await
    }

    async fn get_snapshot_builder(&mut self) -> Arc<MemStore> {
        Arc::clone(&self.known)
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<Cursor<Vec<u8>>>> {
        self.known.begin_receiving_snapshot().await
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta<u64, ()>,
        snapshot: Box<Cursor<Vec<u8>>>,
    ) -> Result<()> {
        self.change(Change::Install(meta.clone(), snapshot.into_inner())).await.map(drop)
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<TypeConfig>>> {
        self.known.get_current_snapshot().await
    }
}
