//! The words for a failure whose job has lost its lock.

use holdover_events::text::one_line;
use holdover_history::History;
use holdover_history::cause::ExpiredLock;
use holdover_history::check::Anomaly;

pub(super) const REMEDY: &str = "Renew the lock while the job runs, and give each call a timeout within it. A worker \
    that is frozen or cut off still loses its lock, so the write must be safe too.";

/// A line of evidence, if the lock of a job behind the anomaly has expired.
pub(super) fn evidence(anomaly: &Anomaly, run: &History) -> Option<String> {
    let writes = anomaly.writes_in(run);
    if writes.is_empty() {
        return None;
    }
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
