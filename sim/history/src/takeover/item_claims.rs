//! The attempts that no poll starts. The log of changes shows them, so no queue or lock has to be recognised.
//!
//! For example, a thread sets `leased_until` in row 7 of its own SQLite file, calls an API, and then sets `done` in that row.
//! Or a handler adds the key `lock:ann`, writes a balance, and deletes the key. The first change *may* be a claim, and the
//! calls before the second are its steps. It is one if, during a stall at such a step, another attempt changes that item
//! after a wait and does the same work. Nothing repeats the work of a handler by itself, so the test's next request for that
//! item is its *rival*.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;

use super::attempts::Attempts;
use crate::cause::{Rhythm, Step};
use crate::changes::{Author, ItemId, KeyChanges, StoreChange};
use crate::history::History;
use crate::operation::{HostKind, Kind, Operation};
use crate::race::{self, Contender};
use crate::snapshot::{Collection, CollectionKind, table_of};
use crate::text::group;
use crate::work::claims::Claim;
use crate::work::habits::{is_handling, is_of_server};
use crate::work::messages::Target;

/// Each change of a key has two whole values. A log with more is not used.
pub(super) const KEY_CHANGES_MAX: usize = 5_000;

/// The claims of one kind whose steps are sought.
const ALIKE_MAX: usize = 16;

/// Another attempt that gets the item sooner has not had to wait.
const WAIT_NS_MIN: u64 = 1_000_000_000;

/// An old attempt may take this much longer than without faults, as on an error path.
const OVERTIME_NS: u64 = 5_000_000_000;

/// An attempt of a fault-free run.
pub(super) struct ItemClaim {
    /// If it claims on its own disk, its first step stands for that.
    pub(super) attempt: Claim,
    pub(super) change: Arc<StoreChange>,
    /// The same thread's next change of that item.
    pub(super) release: Arc<StoreChange>,
    pub(super) requests: Option<RivalRequests>,
}

/// The request whose handler makes a claim, and a later one that makes the same. The numbers are indices of operations.
pub struct RivalRequests {
    pub own: usize,
    pub rival: usize,
    /// Without what the client has learned from the first response.
    pub rival_bytes: Bytes,
    rival_claim: usize,
}

/// What has happened to the item of a stalled attempt.
pub(super) enum Retaken {
    /// This attempt has waited for it. Its one step is where it can be held.
    By(Claim),
    AtOnce,
    No,
}

/// The changes of rows with a primary key and of Redis keys, in order.
pub(super) fn changes_of(run: &History) -> Vec<Arc<StoreChange>> {
    let rows = run.changes.iter().filter(|change| !change.item.primary_key().is_empty());
    let mut all: Vec<_> = rows.cloned().collect();
    for log in KeyChanges::of(run, |_| true) {
        all.extend(log.by_each_call(KEY_CHANGES_MAX).into_iter().flatten().map(Arc::new));
    }
    all.sort_by_key(|change| change.at_ns);
    all
}

fn collection_of(change: &StoreChange, run: &History) -> Option<Collection> {
    if let Some((collection, _)) = Collection::of_record(change) {
        return Some(collection);
    }
    let table = table_of(change, run)?;
    Some(Collection {
        kind: CollectionKind::Table,
        role: Arc::clone(&table.role),
        name: table.name.clone(),
    })
}

fn is_by(call: &Operation, author: &Author) -> bool {
    call.host.name == author.host.name && call.thread == author.thread
}

/// The request of a change or, on a disk, the columns that it sets.
fn kind_of<'a>(
    change: &'a StoreChange,
    run: &History,
) -> (&'a str, Option<Target>, Vec<&'a String>) {
    match change.call() {
        Some(call) => ("", Some(Target::of(&run.operations[call])), Vec::new()),
        None => (&change.collection, None, change.updated_fields().collect()),
    }
}

/// Each change that a second attempt could make too, with its thread's next change of that item.
fn pairs(changes: &[Arc<StoreChange>], start_ns: u64) -> Vec<[&Arc<StoreChange>; 2]> {
    let of_servers = changes.iter().filter(|change| {
        change.at_ns >= start_ns
            && change.by.as_ref().is_some_and(|by| by.host.kind == HostKind::Server)
    });
    let by_thread = group(of_servers, |change| {
        let thread = change.by.as_ref().map(|by| (&by.host.name, by.thread));
        (thread, &change.store, &change.collection, &change.item)
    });
    let all = by_thread.values().flat_map(|own| own.array_windows().copied());
    // The changes of one transaction have one time, and nothing else can see a claim between them.
    let mut pairs: Vec<_> = all
        .filter(|[first, second]| {
            first.at_ns < second.at_ns
                && first.after.is_some()
                && !first.is_void()
                && (first.before.is_some() || second.after.is_none())
        })
        .collect();
    pairs.sort_by_key(|[first, _]| first.at_ns);
    pairs
}

/// A fault-free run, in which such attempts are sought.
struct Finder<'a> {
    history: &'a History,
    steps: Vec<Step<'a>>,
    changes: &'a [Arc<StoreChange>],
    requests: Vec<Contender<'a>>,
    /// The calls of the attempts that a poll has started.
    polled: BTreeSet<usize>,
}

impl Finder<'_> {
    /// The calls that the author of two changes makes between them.
    fn calls_between(&self, [first, second]: [&Arc<StoreChange>; 2]) -> Vec<usize> {
        let operations = &self.history.operations;
        let [start, end] = [first, second]
            .map(|change| operations.partition_point(|call| call.at_ns <= change.at_ns));
        let own = (start..end).filter(|index| {
            let call = &operations[*index];
            first.by.as_ref().is_some_and(|by| is_by(call, by))
                && call.kind == Kind::Call
                && is_of_server(call)
                && self.steps[*index].rhythm != Rhythm::Periodic
                && !self.polled.contains(index)
        });
        own.collect()
    }

    fn of_job(&self, pair: [&Arc<StoreChange>; 2]) -> Option<ItemClaim> {
        let [change, release] = pair;
        let mut steps = self.calls_between(pair);
        steps.retain(|step| !is_handling(self.history, *step));
        let call = change.call().unwrap_or(*steps.first()?);
        let is_heartbeat = kind_of(change, self.history) == kind_of(release, self.history)
            && change.call().is_none_or(|call| self.steps[call].rhythm == Rhythm::Periodic);
        if is_heartbeat || self.polled.contains(&call) || is_handling(self.history, call) {
            return None;
        }
        let [change, release] = pair.map(Arc::clone);
        Some(ItemClaim { attempt: Claim::new(call, steps), change, release, requests: None })
    }

    fn of_handler(&self, pair: [&Arc<StoreChange>; 2]) -> Option<ItemClaim> {
        let [change, release] = pair;
        let (call, last) = (change.call()?, release.call()?);
        let own = self.requests.iter().find(|own| own.calls.contains(&call))?;
        if !own.calls.contains(&last) {
            return None;
        }
        let kind = kind_of(change, self.history);
        let repetitions = self.changes.iter().filter(|other| {
            other.at_ns > release.at_ns
                && other.is_of_same_item(change)
                && kind_of(other, self.history) == kind
        });
        let requests = repetitions.take(ALIKE_MAX).find_map(|repetition| {
            let rival_claim = repetition.call()?;
            let mut later = self.requests.iter().filter(|other| other.first > own.first);
            let rival = later.find(|other| other.calls.contains(&rival_claim))?;
            let rival_bytes = race::bytes_beside(rival, own)?;
            Some(RivalRequests { own: own.first, rival: rival.first, rival_bytes, rival_claim })
        })?;
        let mut steps = self.calls_between(pair);
        steps.retain(|step| own.calls.contains(step));
        let [change, release] = pair.map(Arc::clone);
        let attempt = Claim::new(call, steps);
        Some(ItemClaim { attempt, change, release, requests: Some(requests) })
    }
}

impl ItemClaim {
    /// In order.
    pub(super) fn all(usual: &Attempts<'_>) -> Vec<Self> {
        let history = usual.history;
        let changes = &changes_of(history);
        let finder = Finder {
            history,
            steps: history.steps(),
            changes,
            requests: race::requests(history),
            polled: usual.claims.iter().flat_map(Claim::calls).collect(),
        };
        let mut counts = BTreeMap::new();
        let mut all = Vec::new();
        for pair in pairs(changes, history.start_ns()) {
            let count = counts.entry(kind_of(pair[0], history)).or_insert(0);
            *count += 1;
            if *count <= ALIKE_MAX {
                all.extend(finder.of_handler(pair).or_else(|| finder.of_job(pair)));
            }
        }
        all
    }

    fn author(&self) -> &Author {
        self.change.by.as_ref().expect("a server has made it")
    }

    /// The label of its change, if that is on its own disk.
    pub(super) fn disk_label(&self) -> Option<&str> {
        self.author().label.as_deref().filter(|_| self.change.call().is_none())
    }

    /// The steps at which a stall shows the most. A handler that stalls before a read only reads newer data.
    pub(super) fn telling_steps(&self, usual: &History) -> Vec<usize> {
        let mut steps = self.attempt.steps.clone();
        if self.requests.is_some() {
            steps.retain(|step| usual.operations[*step].writes);
            if steps.len() > 1 {
                steps.retain(|step| Some(*step) != self.release.call());
            }
        }
        steps
    }

    /// The hosts and threads that may claim the item, its own included.
    pub(super) fn claimants<'a>(&self, usual: &'a History) -> BTreeSet<(&'a str, Option<u64>)> {
        let own = &self.author().host;
        let rival = self.requests.as_ref().map(|requests| &usual.operations[requests.rival_claim]);
        let calls = usual.operations.iter().filter(|call| call.kind == Kind::Call);
        let threads = calls.flat_map(|call| {
            [(Some(&call.host), call.thread), (call.peer.as_ref(), call.responder)]
        });
        let able = threads.filter_map(|(host, thread)| {
            let host = host?;
            let is_able = match rival {
                _ if host.name == own.name => true,
                Some(rival) => host.name == rival.host.name,
                None => host.role == own.role && self.change.call().is_some(),
            };
            is_able.then_some((&*host.name, thread))
        });
        able.collect()
    }

    /// The collections that its steps change without faults, and the `late` ones. The keys that it uses for the claim
    /// itself, such as a counter of tokens, are not among them.
    pub(super) fn guarded_collections(
        &self,
        usual: &History,
        late: &BTreeSet<Collection>,
    ) -> BTreeSet<Collection> {
        let mut changes = changes_of(usual);
        changes.extend(usual.stand_in_changes().into_iter().map(Arc::new));
        let changed_by = |is_own: &dyn Fn(usize) -> bool| -> BTreeSet<_> {
            let own = changes.iter().filter(|change| change.call().is_some_and(is_own));
            own.filter_map(|change| collection_of(change, usual)).collect()
        };
        let first = self.requests.as_ref().map_or(self.attempt.call, |requests| requests.own);
        let mut for_claim = changed_by(&|call| (first..=self.attempt.call).contains(&call));
        for_claim.retain(|collection| collection.kind != CollectionKind::Table);
        &(&changed_by(&|call| self.attempt.steps.contains(&call)) | late) - &for_claim
    }

    /// Whether the `late` calls of a run are its usual ones from the call `stalled` on, each with whether it was refused. Of
    /// its writes only the release may be, and then no other may follow.
    pub(super) fn goes_on(
        &self,
        usual: &History,
        stalled: usize,
        late: &[(&Operation, bool)],
    ) -> bool {
        let remaining: Vec<_> =
            self.attempt.steps.iter().filter(|step| **step >= stalled).collect();
        let is_usual = |(step, (call, _)): (&&usize, &(&Operation, bool))| {
            Target::of(&usual.operations[**step]) == Target::of(call)
        };
        let refusal = late.iter().position(|(call, is_refused)| call.writes && *is_refused);
        late.len() >= remaining.len()
            && remaining.iter().zip(late).all(is_usual)
            && refusal.is_none_or(|place| {
                place + 1 >= remaining.len()
                    && late[place + 1..].iter().all(|(call, _)| !call.writes)
            })
    }

    /// Whether a change is to the claimed item. Each replica has a disk of its own.
    fn is_changed_by(&self, change: &StoreChange) -> bool {
        change.is_of_same_item(&self.change)
            && (self.change.call().is_some()
                || change.by.as_ref().is_some_and(|by| by.host.name == self.author().host.name))
    }

    /// `run` repeats `usual` up to the call `stalled`, which never goes on.
    pub(super) fn retaken(&self, usual: &History, stalled: usize, run: &History) -> Retaken {
        let stalled_ns = usual.operations[stalled].at_ns;
        let remaining = self.attempt.steps.iter().filter(|step| **step >= stalled);
        let remaining: BTreeSet<_> =
            remaining.map(|step| Target::of(&usual.operations[*step])).collect();
        let attempt_of = |change: &StoreChange| {
            if self.requests.is_some() {
                let is_repeated = kind_of(change, run) == kind_of(&self.change, usual);
                return change
                    .call()
                    .filter(|_| is_repeated)
                    .map(|call| Claim::new(call, vec![call]));
            }
            let author = change.by.as_ref()?;
            let step = run.operations.iter().position(|call| {
                call.at_ns >= change.at_ns
                    && is_by(call, author)
                    && remaining.contains(&Target::of(call))
            })?;
            Some(Claim::new(change.call().unwrap_or(step), vec![step]))
        };
        let lead_ns = self.requests.as_ref().map_or(0, |requests| {
            usual.operations[requests.rival_claim].at_ns - usual.operations[requests.rival].at_ns
        });
        for change in changes_of(run) {
            if change.at_ns > stalled_ns
                && self.is_changed_by(&change)
                && change.after.is_some()
                && !change.is_void()
                && let Some(attempt) = attempt_of(&change)
            {
                let has_waited = change.at_ns > stalled_ns + lead_ns + WAIT_NS_MIN;
                return if has_waited { Retaken::By(attempt) } else { Retaken::AtOnce };
            }
        }
        Retaken::No
    }

    /// What its thread does from the call `stalled` on, in a run in which that resumes: its calls, and its changes of rows on
    /// its own disk. It ends with its time, or at the next claim.
    pub(super) fn late_steps(
        &self,
        usual: &History,
        stalled: usize,
        run: &History,
        resumed_ns: u64,
    ) -> (Vec<usize>, Vec<StoreChange>) {
        let author = self.author();
        let kind = kind_of(&self.change, usual);
        let is_own = |change: &&Arc<StoreChange>| {
            change.at_ns >= resumed_ns
                && (change.by.as_ref()).is_some_and(|by| {
                    by.host.name == author.host.name && by.thread == author.thread
                })
        };
        let changes = changes_of(run);
        let own: Vec<_> = changes.iter().filter(is_own).collect();
        let usual_ns = self.release.at_ns.saturating_sub(usual.operations[stalled].at_ns);
        let mut end_ns = resumed_ns + usual_ns + OVERTIME_NS;
        // One statement may both claim and end a job.
        if kind != kind_of(&self.release, usual)
            && let Some(next) = own.iter().find(|change| kind_of(change, run) == kind)
        {
            end_ns = end_ns.min(next.call().map_or(next.at_ns, |call| run.operations[call].at_ns));
        }
        let calls = (0..run.operations.len()).filter(|index| {
            let call = &run.operations[*index];
            is_by(call, author)
                && is_of_server(call)
                && call.delivery.arrived_ns >= Some(resumed_ns)
                && call.at_ns < end_ns
        });
        let on_disk = own.into_iter().filter(|change| {
            change.call().is_none()
                && matches!(change.item, ItemId::Row(_))
                && change.at_ns < end_ns
        });
        (calls.collect(), on_disk.map(|change| StoreChange::clone(change)).collect())
    }
}
