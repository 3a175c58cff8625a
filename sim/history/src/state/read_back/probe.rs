//! Finds by experiment the reads that make a server write after its response, as one that counts a download in a job does.
//!
//! The workload cannot show that: the write may as well belong to the job that a read polls. Once the work is over, a set of
//! reads is to blame if the same write follows it twice in a row, and not in a longer time without reads. Any heartbeat that
//! meets both trials also meets that pause. Such a set is halved until the reads are found.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Read;
use super::handling::{WriteName, changes_since};
use crate::history::History;

/// The time that a server gets for the first write after its response.
const AFTERMATH: Duration = Duration::from_secs(2);

/// Sends some reads and then waits. Returns the time at which it began, and the run up to now. `None` if the run halts.
pub type Trial<'a> = dyn FnMut(&[Read], Duration) -> Option<(u64, History)> + 'a;

/// The variants of the `reads` that cause a write.
pub fn writing_reads(reads: &[Read], trial: &mut Trial<'_>) -> BTreeSet<usize> {
    if reads.is_empty() || caused_writes(reads, trial).is_none_or(|writes| writes.is_empty()) {
        return BTreeSet::new();
    }
    if let [read] = reads {
        return [read.record.variant].into();
    }
    let (first, second) = reads.split_at(reads.len() / 2);
    &writing_reads(first, trial) | &writing_reads(second, trial)
}

fn caused_writes(reads: &[Read], trial: &mut Trial<'_>) -> Option<BTreeSet<WriteName>> {
    let (start_ns, run) = trial(reads, AFTERMATH)?;
    let first = changes_since(&run, start_ns);
    if first.is_empty() {
        return Some(first);
    }
    let (second_ns, run) = trial(reads, AFTERMATH)?;
    let both = &first & &changes_since(&run, second_ns);
    let (pause_ns, run) = trial(&[], 2 * Duration::from_nanos(run.end_ns - start_ns))?;
    Some(&both - &changes_since(&run, pause_ns))
}
