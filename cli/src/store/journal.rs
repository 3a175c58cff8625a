//! One shard's checkpoints, failing plans and result in a store.
//!
//! The result replaces the checkpoint under the same name, so a reader never sees a mix of attempts.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use holdover::plan::SavedPlan;
use holdover_events::text::file_stem;
use holdover_harness::report::count::counted;
use holdover_harness::search::Shard;
use holdover_harness::sweep::shard::{Identity, ShardFile, ShardState};
use holdover_harness::sweep::{Checkpoint, Execution, Status, Sweep};

use super::patience::Interrupt;
use super::uploader::{Stranded, Uploader};
use super::{Lookup, Store};
use crate::output;

/// The interval between checkpoints doubles, so a shard that is killed early also makes progress.
const INTERVAL_MIN: Duration = Duration::from_secs(1);
const INTERVAL_MAX: Duration = Duration::from_secs(20);

const FALLBACK_DIRECTORY: &str = "holdover-results";

pub(crate) struct Journal {
    identity: Identity,
    shard: Shard,
    uploader: Uploader,
    interrupt: Interrupt,
    stored_plans: BTreeSet<String>,
    last_checkpoint: Instant,
    interval: Duration,
}

impl Journal {
    /// Resumes `execution` from the shard's latest checkpoint, if it has one.
    ///
    /// Fails if the store cannot be written, or if writing could replace another sweep's work.
    pub(crate) fn open(
        store: Store,
        identity: Identity,
        shard: Shard,
        execution: &mut Execution<'_>,
    ) -> Result<Self, String> {
        let fallback = Store::open(&format!("{FALLBACK_DIRECTORY}/{}", identity.id()))?;
        let name = shard.file_name();
        let stored = store.read(&name).map_err(|cause| unusable(&store, &cause))?;
        check_shard_count(&store, shard)?;
        let local = fallback.read(&name).ok();
        let checkpoints = [
            checkpoint_in(&store, &stored, &identity, shard)?,
            local.and_then(|local| checkpoint_in(&fallback, &local, &identity, shard).ok()?),
        ];
        if let Some(latest) =
            checkpoints.into_iter().flatten().max_by_key(|one| one.progress().runs)
        {
            let runs = counted(latest.progress().runs, "run");
            output::note(&format!("resuming shard {shard} after {runs}"));
            execution.resume(latest);
        }
        let first = unfinished(&identity, shard, execution.status().checkpoint());
        write_first(&store, &name, &stored, &first)?;
        let interrupt = store.interrupt();
        let uploader = Uploader::spawn(store, fallback);
        Ok(Self {
            identity,
            shard,
            uploader,
            interrupt,
            stored_plans: BTreeSet::new(),
            last_checkpoint: Instant::now(),
            interval: Duration::ZERO,
        })
    }

    pub(crate) fn is_due(&self) -> bool {
        self.last_checkpoint.elapsed() >= self.interval
    }

    pub(crate) fn checkpoint(&mut self, sweep: &Sweep, status: &Status<'_>) {
        let checkpoint = status.checkpoint();
        checkpoint.failing_plans(sweep).iter().for_each(|plan| self.store_plan(plan));
        let file = unfinished(&self.identity, self.shard, checkpoint);
        self.uploader.write(self.shard.file_name(), file);
        self.last_checkpoint = Instant::now();
        self.interval = (2 * self.interval).clamp(INTERVAL_MIN, INTERVAL_MAX);
    }

    pub(crate) fn store_plan(&mut self, saved: &SavedPlan) {
        let (system, finding) = (file_stem(&saved.system), file_stem(&saved.expected.finding));
        let hash = saved.expected.plan_sha256.as_deref().unwrap_or_default();
        let name = format!("plans/{system}-{finding}-{hash:.16}.toml");
        if self.stored_plans.insert(name.clone()) {
            self.uploader.write(name, saved.to_toml());
        }
    }

    /// Stores the result and waits for all writes. Without a result, the shard was interrupted and
    /// can be resumed.
    ///
    /// Fails if the result does not reach the store, because the local disk may end with the process.
    pub(crate) fn close(self, result: Option<String>) -> Result<(), String> {
        let is_finished = result.is_some();
        match result {
            Some(json) => self.uploader.write(self.shard.file_name(), json),
            None => self.interrupt.raise(),
        }
        let Some(Stranded { store, cause, fallback }) = self.uploader.finish()? else {
            return Ok(());
        };
        if is_finished {
            return Err(format!(
                "--store: the result did not reach {store} ({cause}); it is on the local disk in {fallback}, which `merge` accepts"
            ));
        }
        output::error(&format!(
            "warning: the last checkpoint did not reach {store} ({cause}); it is on the local disk in {fallback}"
        ));
        Ok(())
    }
}

fn unfinished(identity: &Identity, shard: Shard, checkpoint: Checkpoint) -> String {
    ShardFile::new(identity.clone(), shard, ShardState::Unfinished(checkpoint.into())).to_json()
}

fn unusable(store: &Store, cause: &str) -> String {
    format!("--store: cannot write to {} ({cause}), so the sweep was not started", store.location)
}

/// Writes the first checkpoint, which proves that the store is writable.
fn write_first(store: &Store, name: &str, stored: &Lookup, contents: &str) -> Result<(), String> {
    let Lookup::Denied(denial) = stored else {
        return store.write(name, contents).map_err(|cause| unusable(store, &cause));
    };
    if store.create(name, contents).map_err(|cause| unusable(store, &cause))? {
        return Ok(());
    }
    Err(format!(
        "--store: {}/{name} exists but cannot be read ({denial}); a shard needs permission to read and write",
        store.location
    ))
}

/// Detects a part of a job array that was submitted again, and is taken for a smaller sweep. The
/// check is skipped if the store cannot be listed, for which a shard needs no permission.
fn check_shard_count(store: &Store, shard: Shard) -> Result<(), String> {
    let names = store.names().unwrap_or_default();
    let mut stored = names.iter().filter_map(|name| {
        let numbers = name.strip_prefix("shard-")?.strip_suffix(".json")?;
        numbers.replace("-of-", "/").parse::<Shard>().ok()
    });
    match stored.find(|other| other.count() != shard.count()).map(Shard::count) {
        None => Ok(()),
        Some(count) => Err(format!(
            "--store: this is shard {shard}, but {} has another sweep, with shard count {count}; give each sweep its own directory or prefix, or repeat a shard of that one with --shard I/{count}",
            store.location
        )),
    }
}

/// A finished shard starts again: the identity does not cover every file that a program reads, so
/// reusing its result could pass code that was never run.
fn checkpoint_in(
    store: &Store,
    stored: &Lookup,
    identity: &Identity,
    shard: Shard,
) -> Result<Option<Checkpoint>, String> {
    let Lookup::Found(bytes) = stored else { return Ok(None) };
    let name = format!("{}/{}", store.location, shard.file_name());
    match ShardFile::parse(bytes) {
        Ok(file) if file.identity != *identity => Err(format!(
            "--store: {name} is from another sweep, with {}; give each sweep its own directory or prefix",
            file.identity.differences(identity)
        )),
        Ok(ShardFile { state: ShardState::Unfinished(checkpoint), shard: saved, .. })
            if saved == shard =>
        {
            Ok(Some(*checkpoint))
        }
        Ok(_) => Ok(None),
        Err(problem) => Err(format!(
            "--store: cannot resume from {name}: {problem}; delete it to start the shard again"
        )),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;
    use std::sync::Arc;
    use std::sync::atomic::AtomicBool;

    use holdover::model::design::Design;
    use object_store::memory::InMemory;
    use object_store::throttle::{ThrottleConfig, ThrottledStore};

    use super::*;

    fn store(directory: &Path) -> Store {
        Store::open(directory.to_str().unwrap()).unwrap()
    }

    /// A store that never answers a write.
    fn hanging() -> Store {
        let never = ThrottleConfig {
            wait_put_per_call: Duration::from_hours(24),
            ..ThrottleConfig::default()
        };
        let mut store = Store::open("hanging").unwrap();
        store.backend = Arc::new(ThrottledStore::new(InMemory::new(), never));
        store
    }

    /// Writes two checkpoints, and closes the journal.
    fn close(
        remote: Store,
        fallback: &Path,
        is_stopped: bool,
        result: Option<&str>,
    ) -> Result<(), String> {
        let stop = Arc::new(AtomicBool::new(is_stopped));
        remote.interrupt().follow(&stop);
        let sweep = Sweep::new(Design::default()).runs(1).stopped_by(stop);
        let execution = Execution::new(&sweep, Some(Shard::WHOLE));
        let mut journal = Journal {
            identity: Identity::of(&execution, ""),
            shard: Shard::WHOLE,
            interrupt: remote.interrupt(),
            uploader: Uploader::spawn(remote, store(fallback)),
            stored_plans: BTreeSet::new(),
            last_checkpoint: Instant::now(),
            interval: Duration::ZERO,
        };
        journal.checkpoint(&sweep, &execution.status());
        journal.checkpoint(&sweep, &execution.status());
        journal.close(result.map(String::from))
    }

    fn shard_file(directory: &Path) -> String {
        fs::read_to_string(directory.join(Shard::WHOLE.file_name())).unwrap()
    }

    #[test]
    fn an_interrupt_abandons_a_hanging_store_and_keeps_the_checkpoint() {
        let local = tempfile::tempdir().unwrap();
        close(hanging(), local.path(), false, None).unwrap();
        let kept = ShardFile::parse(shard_file(local.path()).as_bytes()).unwrap();
        assert!(matches!(kept.state, ShardState::Unfinished(_)));
    }

    #[test]
    fn a_result_abandoned_after_an_interrupt_is_an_error() {
        let local = tempfile::tempdir().unwrap();
        let error = close(hanging(), local.path(), true, Some("result")).unwrap_err();
        assert!(error.contains("did not reach hanging (no response"), "{error}");
        assert_eq!(shard_file(local.path()), "result");
    }

    #[test]
    fn a_denied_read_allows_a_first_start_and_replaces_nothing() {
        let directory = tempfile::tempdir().unwrap();
        let (store, name) = (store(directory.path()), Shard::WHOLE.file_name());
        let denied = Lookup::Denied("HTTP 403".into());
        write_first(&store, &name, &denied, "first").unwrap();
        let error = write_first(&store, &name, &denied, "second").unwrap_err();
        assert!(error.contains("exists but cannot be read (HTTP 403)"), "{error}");
        assert_eq!(shard_file(directory.path()), "first");
    }
}
