//! Finds the request with which a test removes its data, and so the evidence of a bug.
//!
//! For example, a credit is inserted twice, and the test's last request deletes all credits of its member. The tables then
//! end as in the reference, but the writes do not. The run is repeated up to that request, and judged there.
//!
//! A *clean-up* is any request that removes rows from a table without adding others, whatever its method or purpose.

use std::sync::Arc;

use holdover_wire::Change;

use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::{Operation, SiteName};
use crate::rows::{RowWrite, Table};
use crate::text::request_line;

/// A clean-up, in terms that are the same in every run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cleanup {
    site: SiteName,
    /// The number of earlier requests at that site.
    earlier_count: usize,
}

impl Cleanup {
    /// The one with the index `call` among the run's operations.
    fn of(run: &History, call: usize) -> Self {
        let site = run.operations[call].site_name();
        let earlier = own_requests(run).filter(|(index, _)| *index < call);
        let earlier_count = earlier.filter(|(_, other)| other.site_name() == site).count();
        Self { site, earlier_count }
    }

    /// The time at which a run's client sends it, if it does.
    pub fn time_ns(&self, run: &History) -> Option<u64> {
        let mut alike = own_requests(run).filter(|(_, call)| call.site_name() == self.site);
        alike.nth(self.earlier_count).map(|(_, call)| call.at_ns)
    }

    /// The role that sends it.
    pub fn client(&self) -> Arc<str> {
        Arc::clone(&self.site.role)
    }

    /// Its label in reports.
    pub fn label(&self) -> &str {
        self.site.request.as_ref().map_or("an undecoded request", |request| &request.text)
    }
}

/// The writes that the clients have sent themselves, after their indices.
fn own_requests(run: &History) -> impl Iterator<Item = (usize, &Operation)> {
    let calls = run.requests.iter().map(|request| (request.call, &run.operations[request.call]));
    calls.filter(|(_, call)| call.delivery.packet.is_some())
}

/// The writes with which a request removes rows.
fn removals(run: &History, index: usize) -> Vec<&RowWrite> {
    let request = &run.operations[index];
    let is_own = |write: &&RowWrite| {
        write.call == Some(index)
            || request.peer_name() == Some(&write.writer.name)
                && (request.at_ns..=request.end_ns()).contains(&write.at_ns)
    };
    let writes: Vec<_> = run.row_writes.iter().filter(is_own).collect();
    let is_refilled = |removal: &RowWrite| {
        writes
            .iter()
            .any(|other| other.access.change == Change::Add && other.table == removal.table)
    };
    writes.iter().copied().filter(|write| is_removal(write) && !is_refilled(write)).collect()
}

fn is_removal(write: &RowWrite) -> bool {
    matches!(write.access.change, Change::Delete | Change::Clear)
}

/// The indices of a run's clean-ups. Of several in a row, only the first counts.
fn cleanups(run: &History) -> &[usize] {
    run.derived.cleanups.get_or_init(|| find_cleanups(run))
}

fn find_cleanups(run: &History) -> Vec<usize> {
    let mut found = Vec::new();
    let mut follows_cleanup = false;
    for (index, _) in own_requests(run) {
        let is_cleanup = !removals(run, index).is_empty();
        if is_cleanup && !follows_cleanup {
            found.push(index);
        }
        follows_cleanup = is_cleanup;
    }
    found
}

/// Whether the workload has any clean-up.
pub fn exists(baseline: &Baseline) -> bool {
    baseline.runs.first().is_some_and(|run| !cleanups(run).is_empty())
}

/// The first clean-up after the operation with this index.
pub fn after(run: &History, call: usize) -> Option<Cleanup> {
    let later = cleanups(run).iter().copied().find(|cleanup| *cleanup > call)?;
    Some(Cleanup::of(run, later))
}

/// The first of the `DELETE` requests with which a run's clients end, unless it removes rows.
pub(crate) fn last_deletions(run: &History) -> Option<Cleanup> {
    let requests: Vec<_> = own_requests(run).collect();
    let is_deletion = |call: &Operation| matches!(request_line(&call.sent), Some(("DELETE", _)));
    let (first, _) =
        requests.get(requests.iter().rposition(|(_, call)| !is_deletion(call))? + 1)?;
    removals(run, *first).is_empty().then(|| Cleanup::of(run, *first))
}

/// The clean-up that may hide a write which the run has made more often than `most`, or less often than `least`.
pub(crate) fn hiding(
    run: &History,
    [least, most]: [&History; 2],
    baseline: &Baseline,
) -> Option<Cleanup> {
    let kinds = &baseline.write_kinds;
    let mut suspects = kinds.last_of_each(most.row_writes.iter());
    let [own_writes, least_writes, most_writes] = [run, least, most].map(|one| kinds.tally(one));
    suspects.retain(|write| {
        let usual = least_writes.count(write)..=most_writes.count(write);
        !is_removal(write)
            && kinds.is_steady(write)
            && !usual.contains(&own_writes.count(write))
            && may_be_removed(write, most)
    });
    let has_shown = |cleanup: &Cleanup| {
        suspects.iter().any(|write| {
            let count = |history: &History| {
                let until_ns = cleanup.time_ns(history).unwrap_or(u64::MAX);
                let earlier = history.row_writes.iter().take_while(|other| other.at_ns < until_ns);
                earlier.filter(|other| kinds.are_alike(other, write)).count()
            };
            !(count(least)..=count(most)).contains(&count(run))
        })
    };
    if suspects.is_empty() {
        return None;
    }
    let all: Vec<_> = cleanups(run).iter().map(|call| Cleanup::of(run, *call)).collect();
    // A copy of the last request may arrive while the clean-up is under way.
    all.iter().find(|cleanup| has_shown(cleanup)).or(all.last()).cloned()
}

/// Whether a clean-up removes rows from the table of a write, by itself or through a foreign key.
fn may_be_removed(write: &RowWrite, reference: &History) -> bool {
    let is_cascaded = |table: &Table| {
        write.goes_to(&table.role, &table.path)
            && (table.rows.is_empty() || table.columns.iter().any(|column| column.parent.is_some()))
    };
    let mut removals = own_requests(reference).flat_map(|(index, _)| removals(reference, index));
    removals.any(|removal| removal.table == write.table)
        || reference.tables.iter().flatten().any(is_cascaded)
}
