//! What the old attempt has made its servers write to their own disks, in SQLite or in plain files.
//!
//! The log has the thread and the time of such a write, but no call. It is the attempt's if one of its requests
//! [is behind it](crate::changes), unless the twin has it too. For example, a timer that saves a counter during a late
//! request does so at about that time if the worker never resumes.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::late::{Evidence, OldAttempt, OwnChange};
use crate::changes::{ItemId, Received, StoreChange, WRITE_BEHIND_NS};
use crate::check::NotJudged;
use crate::history::History;

/// Provides the run in which the worker never resumes.
pub(super) type Twin<'a> = &'a dyn Fn() -> Result<Arc<History>, NotJudged>;

impl OldAttempt<'_> {
    /// Those of one item are in order.
    pub(super) fn changes_on_disks(&self, twin: Twin<'_>) -> Result<Vec<OwnChange>, NotJudged> {
        let logged = self.calls.iter().filter(|late| self.is_logged(late.index));
        let hosts: BTreeSet<_> =
            logged.filter_map(|late| self.run.call(late.index).peer_name()).collect();
        let mut changes = Vec::new();
        for host in hosts {
            changes.extend(self.changes_on_disk(host, twin)?);
        }
        Ok(changes)
    }

    fn changes_on_disk(&self, host: &str, twin: Twin<'_>) -> Result<Vec<OwnChange>, NotJudged> {
        let run = self.run.history;
        let received = run.requests_to(host);
        let is_late = |calls: &[usize]| calls.iter().any(|call| self.own_call(*call).is_some());
        let mut suspects = Vec::new();
        for change in self.written_since_resumption(run, host, |_, requests| is_late(requests)) {
            let thread = change.by.as_ref().and_then(|by| by.thread);
            let mut requests = received.behind_write(thread, change.at_ns);
            let late = requests.iter().filter_map(|request| self.own_call(*request));
            let Some(call) = late.max_by_key(|late| self.run.call(late.index).writes) else {
                continue;
            };
            requests
                .retain(|other| self.own_call(*other).is_none() && self.run.call(*other).writes);
            suspects.push((change, call, requests));
        }
        if suspects.is_empty() {
            return Ok(Vec::new());
        }
        let twin = twin()?;
        let items: BTreeSet<_> = suspects.iter().map(|(change, ..)| change.item.clone()).collect();
        let is_wanted =
            |path: &str, _: &[usize]| items.contains(&ItemId::File { path: path.into() });
        let mut usual = self.written_since_resumption(&twin, host, is_wanted);
        usual.retain(|change| items.contains(&change.item));
        let received_by_twin = twin.requests_to(host);
        let own = suspects.into_iter().filter_map(|(change, call, rivals)| {
            // Without a rival, the twin's request is the successor's, which may well write the same fields.
            let alike = usual.iter().filter(|other| {
                other.is_of_same_item(&change)
                    && other.at_ns.abs_diff(change.at_ns) <= WRITE_BEHIND_NS
                    && (!rivals.is_empty() || !serves_write(&twin, &received_by_twin, other))
            });
            let usual_fields: BTreeSet<_> =
                alike.flat_map(|other| other.differences().into_keys()).collect();
            if change.differences().keys().all(|field| usual_fields.contains(field)) {
                return None;
            }
            let evidence = if rivals.iter().any(|rival| self.is_for_worker(*rival)) {
                Evidence::SharedWithWorker
            } else {
                Evidence::Exclusive
            };
            Some(OwnChange { change, call, evidence })
        });
        Ok(own.collect())
    }

    /// The changes on a host's disk. `is_wanted` chooses among those of plain files.
    fn written_since_resumption(
        &self,
        run: &History,
        host: &str,
        is_wanted: impl Fn(&str, &[usize]) -> bool,
    ) -> Vec<StoreChange> {
        let is_own = |change: &StoreChange| {
            change.at_ns >= self.resumed_ns
                && change.by.as_ref().is_some_and(|by| by.call.is_none() && *by.host.name == *host)
        };
        let rows = run.changes.iter().filter(|change| is_own(change));
        let mut logs = run.state.iter().flat_map(|state| &state.file_logs);
        let log = logs.find(|log| *log.host.name == *host);
        let files = log.and_then(|log| log.changes(run, self.resumed_ns, usize::MAX, is_wanted));
        let files = files.into_iter().flatten().filter(is_own);
        rows.map(|change| StoreChange::clone(change)).chain(files).collect()
    }
}

/// Whether the thread behind a change was handling a request that writes.
fn serves_write(run: &History, received: &Received<'_>, change: &StoreChange) -> bool {
    let thread = change.by.as_ref().and_then(|by| by.thread);
    received.open(thread, change.at_ns).into_iter().any(|request| run.operations[request].writes)
}
