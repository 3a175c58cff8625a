//! What the old attempt has made its servers write to their own disks, in SQLite or in plain files.
//!
//! The log has the thread and the time of such a write, but no call. It is the attempt's if one of its requests
//! [is behind it](crate::changes), unless the twin writes the same values. For example, a timer that saves a counter during
//! a late request does so at about that time if the worker never resumes. If the twin gives those fields other values,
//! either may have made the write, so the ends of the two runs decide.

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
                    && other.after.is_some() == change.after.is_some()
                    && other.at_ns.abs_diff(change.at_ns) <= WRITE_BEHIND_NS
                    && (!rivals.is_empty() || !serves_write(&twin, &received_by_twin, other))
            });
            let evidence = match overlap(&change, alike) {
                Overlap::Values => return None,
                _ if rivals.iter().any(|rival| self.is_for_worker(*rival)) => {
                    Evidence::SharedWithWorker
                }
                Overlap::Fields => Evidence::SharedWithOthers,
                Overlap::None => Evidence::Exclusive,
            };
            let is_during_call =
                change.at_ns <= self.run.call(call.index).answered_ns.unwrap_or(u64::MAX);
            Some(OwnChange { change, call, evidence, is_during_call })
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

/// How much of a change some others of its item have too.
#[derive(PartialEq, Eq, Debug)]
enum Overlap {
    None,
    /// They change each of its fields.
    Fields,
    /// They also write each of its values.
    Values,
}

fn overlap<'a>(change: &StoreChange, others: impl Iterator<Item = &'a StoreChange>) -> Overlap {
    let others: Vec<_> = others.map(StoreChange::differences).collect();
    if others.is_empty() {
        return Overlap::None;
    }
    let mut overlap = Overlap::Values;
    for (field, [_, gained]) in change.differences() {
        let sides: Vec<_> = others.iter().filter_map(|other| other.get(field)).collect();
        if sides.is_empty() {
            return Overlap::None;
        }
        let is_written = |value: &&str| sides.iter().any(|[_, usual]| usual.contains(value));
        let is_cleared = sides.iter().any(|[_, usual]| usual.is_empty());
        if !gained.iter().all(is_written) || gained.is_empty() && !is_cleared {
            overlap = Overlap::Fields;
        }
    }
    overlap
}

/// Whether the thread behind a change was handling a request that writes.
fn serves_write(run: &History, received: &Received<'_>, change: &StoreChange) -> bool {
    let thread = change.by.as_ref().and_then(|by| by.thread);
    received.open(thread, change.at_ns).into_iter().any(|request| run.operations[request].writes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::changes::Version;

    /// A change of one file, from and to such fields as `state=done ticks=4`.
    fn change(before: &str, after: &str) -> StoreChange {
        let version = |fields: &str| -> Option<Version> {
            let pairs = fields.split_whitespace().filter_map(|field| field.split_once('='));
            Some(pairs.map(|(name, value)| (name.into(), vec![value.into()])).collect())
        };
        StoreChange {
            store: "api".into(),
            collection: "/data/job.json".into(),
            item: ItemId::File { path: "/data/job.json".into() },
            before: version(before),
            after: version(after),
            at_ns: 0,
            by: None,
            is_expiry: false,
        }
    }

    #[test]
    fn only_equal_values_in_the_twin_explain_a_write() {
        for (own, twin, expected) in [
            ("state=new ticks=4", Some("state=new ticks=4"), Overlap::Values),
            ("state=stale ticks=3", Some("state=done ticks=3"), Overlap::Fields),
            ("ticks=3", Some("state=done ticks=3"), Overlap::Fields),
            ("state=stale ticks=4", Some("state=new ticks=4"), Overlap::None),
            ("state=new ticks=3", None, Overlap::None),
        ] {
            let [own, twin] = [Some(own), twin]
                .map(|after| after.map(|after| change("state=new ticks=3", after)));
            assert_eq!(overlap(&own.unwrap(), twin.iter()), expected, "{twin:?}");
        }
    }
}
