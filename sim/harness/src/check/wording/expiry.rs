//! The words for a failure whose job has lost its lock.

use holdover_events::text::one_line;
use holdover_history::History;
use holdover_history::cause::ExpiredLock;
use holdover_history::check::{Anomaly, Evidence};

pub(super) const REMEDY: &str = "Renew the lock while the job runs, and give each call a timeout within it. A worker \
    that is frozen or cut off still loses its lock, so the write must be safe too.";

/// Finding the job of a write takes a pass over the run.
const WRITES_MAX: usize = 200;

/// A line of evidence, if the lock of a job behind the anomaly has expired.
pub(super) fn evidence(anomaly: &Anomaly, run: &History) -> Option<String> {
    // These may show in a repetition of the run, which has other operations.
    if anomaly.cleanup.is_some() || anomaly.retry.is_some() {
        return None;
    }
    let writes: Vec<_> = match &anomaly.evidence {
        Evidence::Writes { pair, .. } => {
            let is_named = |record: Option<usize>| pair.iter().any(|write| write.record == record);
            run.writes
                .iter()
                .filter(|write| is_named(write.record))
                .filter_map(|write| write.call)
                .collect()
        }
        Evidence::Rows { violation, stopped: None, .. } => {
            let table = &violation.table;
            let own = run.row_writes.iter().filter(|write| write.goes_to(&table.role, &table.path));
            own.rev().filter_map(|write| write.call).take(WRITES_MAX).collect()
        }
        _ => return None,
    };
    let lock = ExpiredLock::behind(run, &writes)?;
    Some(format!(
        "\n  The job's lock expired while {holder} was still working on it: {} claimed the same job {} s after {holder}, \
         with `{}` on {}.",
        lock.second.host.name,
        lock.held_ns() / 1_000_000_000,
        one_line(lock.second.label()),
        lock.second.peer_name()?,
        holder = lock.first.host.name,
    ))
}
