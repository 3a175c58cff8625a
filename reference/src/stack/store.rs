//! A role's durable records: one `log` entry per step, synced before the step becomes visible.

use std::marker::PhantomData;
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::log::{Log, LogError};
use holdover_engine::point;

pub(super) struct Store<R> {
    log: Log,
    records: PhantomData<R>,
}

impl<R: Serialize + DeserializeOwned> Store<R> {
    /// Opens or creates the store, and returns its records in order.
    pub(super) fn open(path: &Path) -> Result<(Self, Vec<R>), LogError> {
        let (log, entries) = Log::open(path)?;
        let mut records = Vec::new();
        for entry in entries {
            records.extend(postcard::from_bytes::<Vec<R>>(&entry.bytes).map_err(|error| {
                Log::undecodable(path, entry.offset, "an entry of records", error.to_string())
            })?);
        }
        Ok((Self { log, records: PhantomData }, records))
    }

    /// Persists the records of one step. After an error, the store must be reopened.
    pub(super) async fn persist(&mut self, records: &[R]) -> Result<(), LogError> {
        let mut entry = Vec::with_capacity(512);
        postcard::to_extend(records, &mut entry).expect("records are plain data");
        self.log.write(&entry)?;
        point("before-sync").await;
        self.log.sync()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(flavor = "current_thread")]
    async fn records_persist_on_a_real_disk() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("role.log");
        for (already, new) in [(vec![], vec![1, 2]), (vec![1, 2], vec![3])] {
            let (mut store, records) = Store::<u32>::open(&path).unwrap();
            assert_eq!(records, already);
            store.persist(&new).await.unwrap();
        }
        assert_eq!(Store::<u32>::open(&path).unwrap().1, [1, 2, 3]);
    }

    #[tokio::test(flavor = "current_thread")]
    async fn records_of_another_kind_are_refused() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("role.log");
        let (mut store, _) = Store::<u8>::open(&path).unwrap();
        store.persist(&[7]).await.unwrap();
        let error = Store::<String>::open(&path).err().unwrap();
        assert!(error.to_string().contains("role.log: damaged at byte 0: expected an entry"));
    }
}
