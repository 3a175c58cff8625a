//! Writes to the store in the background, so that an outage neither delays runs nor loses them.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread::{self, JoinHandle};

use super::Store;
use crate::output;

/// The name and contents of an object.
type Object = (String, String);

pub(super) struct Uploader {
    queue: Sender<Object>,
    thread: JoinHandle<Result<Option<Stranded>, String>>,
}

/// Objects that the store never accepted, and that are in the fallback directory.
pub(super) struct Stranded {
    pub(super) store: String,
    pub(super) cause: String,
    pub(super) fallback: String,
}

impl Uploader {
    /// Objects go to `fallback`, a local directory, for as long as `store` rejects them.
    pub(super) fn spawn(store: Store, fallback: Store) -> Self {
        let (queue, objects) = mpsc::channel();
        Self { queue, thread: thread::spawn(move || upload(&objects, &store, &fallback)) }
    }

    pub(super) fn write(&self, name: String, contents: String) {
        // `finish` reports a thread that has died.
        let _ = self.queue.send((name, contents));
    }

    /// Waits for all writes. Fails if an object could be written to neither place.
    pub(super) fn finish(self) -> Result<Option<Stranded>, String> {
        drop(self.queue);
        self.thread.join().unwrap_or_else(|_| Err("--store: the client panicked".into()))
    }
}

fn upload(
    objects: &Receiver<Object>,
    store: &Store,
    fallback: &Store,
) -> Result<Option<Stranded>, String> {
    let (remote, local) = (&store.location, &fallback.location);
    // Plans sort before the shard's file, so a stored result always has its plans.
    let mut pending = BTreeMap::new();
    let (mut outage, mut kept) = (None, Ok(()));
    while let Ok(first) = objects.recv() {
        pending.extend([first].into_iter().chain(objects.try_iter()));
        let was_available = outage.is_none();
        outage = flush(&mut pending, store, Path::new(local)).err();
        kept = pending.iter().try_for_each(|(name, contents)| fallback.write(name, contents));
        match &outage {
            Some(cause) if was_available => output::error(&format!(
                "warning: store {remote} is unreachable ({cause}); writing to {local}"
            )),
            None if !was_available => output::error(&format!("store {remote} is reachable again")),
            _ => {}
        }
    }
    let Some(cause) = outage else { return Ok(None) };
    kept.map_err(|error| {
        format!("--store: cannot write to {remote} ({cause}) or to {local} ({error})")
    })?;
    Ok(Some(Stranded { store: remote.clone(), cause, fallback: local.clone() }))
}

fn flush(
    pending: &mut BTreeMap<String, String>,
    store: &Store,
    fallback: &Path,
) -> Result<(), String> {
    while let Some(object) = pending.first_entry() {
        store.write(object.key(), object.get())?;
        // An outdated local copy must not be resumed or merged.
        let _ = std::fs::remove_file(fallback.join(object.key()));
        object.remove();
    }
    Ok(())
}
