//! The changes of a host's plain files, from its [log](super::file_log).

use std::collections::BTreeMap;
use std::sync::Arc;

use super::change::{Author, ItemId, StoreChange, Version};
use super::file_log::{FileLog, FileOrigin};
use crate::history::History;
use crate::state::leaves::pattern;
use crate::state::{FilePath, Record};

/// The edits of a file that serve no request make one change for each period of this length. Once its requests are answered,
/// a longer pause also ends a change, so that a timer's repair does not hide what a request has written.
const PERIOD_NS: u64 = 50_000_000;

/// Successive edits of a file with one cause make one change, as those of a truncation and a write do.
#[derive(PartialEq)]
enum Cause {
    Requests(Vec<usize>),
    Background { period: u64 },
    Crash,
}

/// The change of a file that its next edit may continue.
struct OpenChange {
    cause: Cause,
    /// Its index among the changes.
    place: usize,
    edited_ns: u64,
}

impl FileLog {
    /// The changes from some time to the end of a run. `is_wanted` takes the path of a file, and the requests that are behind an edit.
    /// `None` if they are more than `count_max`.
    pub fn changes(
        &self,
        run: &History,
        since_ns: u64,
        count_max: usize,
        is_wanted: impl Fn(&str, &[usize]) -> bool,
    ) -> Option<Vec<StoreChange>> {
        let received = run.requests_to(&self.host.name);
        let mut contents = BTreeMap::new();
        let mut changes = Vec::<StoreChange>::new();
        let mut open = BTreeMap::<&str, OpenChange>::new();
        for edit in &self.edits {
            let mut is_answered = false;
            let (at_ns, by, cause) = match edit.origin {
                FileOrigin::Lost { at_ns } if at_ns >= since_ns => (at_ns, None, Cause::Crash),
                FileOrigin::Written { at_ns, thread } if at_ns >= since_ns => {
                    let requests = received.behind_write(thread, at_ns);
                    let handled = received.open(thread, at_ns);
                    is_answered = handled.is_empty();
                    let label = match handled[..] {
                        [request] => Some(run.operations[request].label().into()),
                        _ => None,
                    };
                    let host = self.host.clone();
                    let by = Author { host, thread, label, call: None, request: None };
                    let cause = if requests.is_empty() {
                        Cause::Background { period: at_ns / PERIOD_NS }
                    } else {
                        Cause::Requests(requests)
                    };
                    (at_ns, Some(by), cause)
                }
                FileOrigin::Prepared | FileOrigin::Lost { .. } | FileOrigin::Written { .. } => {
                    edit.apply(&mut contents);
                    continue;
                }
            };
            if at_ns > run.end_ns {
                break;
            }
            let path = &*edit.path;
            if let Some(change) = open.get_mut(path) {
                let pause_ns =
                    at_ns.saturating_sub(std::mem::replace(&mut change.edited_ns, at_ns));
                if change.cause != cause || is_answered && pause_ns > PERIOD_NS {
                    changes[change.place].after = self.version(&contents, path);
                    open.remove(path);
                }
            }
            let requests = if let Cause::Requests(requests) = &cause { &requests[..] } else { &[] };
            if !open.contains_key(path) && is_wanted(path, requests) {
                if changes.len() == count_max {
                    return None;
                }
                open.insert(path, OpenChange { cause, place: changes.len(), edited_ns: at_ns });
                changes.push(StoreChange {
                    store: Arc::clone(&self.host.role),
                    collection: pattern(path).into(),
                    item: ItemId::File { path: path.into() },
                    before: self.version(&contents, path),
                    after: None,
                    at_ns,
                    by,
                    is_expiry: false,
                });
            }
            edit.apply(&mut contents);
        }
        for (path, OpenChange { place, .. }) in open {
            changes[place].after = self.version(&contents, path);
        }
        changes.retain(|change| change.before != change.after);
        Some(changes)
    }

    /// The compared values of a file, as far as it exists and is not left out.
    fn version(&self, contents: &BTreeMap<Arc<str>, Vec<u8>>, path: &str) -> Option<Version> {
        let file = FilePath::new(path, &self.project);
        let mut record = Record::of_file(&self.host.role, file, contents.get(path)?);
        (self.select)(std::slice::from_mut(&mut record));
        record.omission.is_none().then(|| record.into_version())
    }
}
