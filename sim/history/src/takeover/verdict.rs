//! Judges a run in which a replaced worker has resumed. The first row that applies gives the verdict.
//!
//! | The old attempt | Verdict |
//! | --- | --- |
//! | Changes a destination | Broken |
//! | Frees the successor's claim, which a third claim shows | Broken |
//! | Leaves another [result](super::result) than if it had never resumed | Broken |
//! | Changes anything else | Harmless |
//! | Changes nothing | Unchanged |
//!
//! The successor of an [item's claim](super::item_claims) may have other work, so both attempts may count. A result is then
//! wrong only if it replaces what was written during the stall, and no fault-free run has it. That of a handler must be one
//! that its request and the rival reach [in turns](super::turns).

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use holdover_wire::ResponseClass;
use holdover_wire::field_name::announces_credential;

use super::item_claims::{ItemClaim, changes_of};
use super::jobs::Jobs;
use super::late::{Evidence, LateCall, LateChange, OldAttempt, assigns, is_opaque, may_write};
use super::result::{Comparison, Difference, Weight, Worker};
use super::succession::{Rivals, Succession};
use super::turns::{Turn, TurnComparison};
use crate::changes::{ItemId, RecordVersions, RowVersions, Versions};
use crate::check::NotJudged;
use crate::history::History;
use crate::operation::{HostKind, Operation};
use crate::snapshot::{Collection, CollectionKind, Item, Snapshot, Value, outer_field};
use crate::state::{PRESENCE, Source};
use crate::text::has_digit;
use crate::work::messages::Target;

/// A run at the moments at which its state was read.
pub struct Scenes {
    /// Just before the worker resumes.
    pub before: Arc<History>,
    /// When the successor's hold is over.
    pub after: Arc<History>,
    /// When all attempts have had their time.
    pub end: Arc<History>,
    pub resumed_ns: u64,
    /// The end of the successor's hold, if it is held.
    pub released_ns: Option<u64>,
    /// Near the clocks of the run.
    pub now_s: i64,
}

/// The further runs of a staged takeover. Each returns a run with its state, or `None` if that cannot be read.
pub trait Experiment {
    /// The same run, up to a time. Only a store without a log needs it.
    fn until(&self, end_ns: u64) -> Option<Arc<History>>;

    /// The same run to its end, but the worker never resumes.
    fn twin(&self) -> Option<Arc<History>>;

    /// The run that has found the successor, in which that is not held either.
    fn rehearsal(&self) -> Arc<History>;

    /// The run in which a stalled handler's request has this turn instead.
    fn in_turn(&self, turn: Turn) -> Option<Arc<History>>;

    /// Fault-free runs with different seeds.
    fn references(&self) -> Vec<Arc<History>>;

    fn is_destination(&self, host: &str) -> bool;

    /// Whether the data of a role is read, as that of a store or a stand-in is.
    fn reads(&self, role: &str) -> bool;

    /// Whether the user's settings let a result be in a collection.
    fn compares(&self, collection: &Collection) -> bool;
}

pub enum Verdict {
    Unchanged,
    /// These calls, one for each peer, have changed something, but the result is the same.
    Harmless(Vec<Operation>),
    Broken(Box<StaleEffect>),
}

/// A late write that has done harm.
#[derive(Clone)]
pub struct StaleEffect {
    pub breach: StaleBreach,
    pub succession: Succession,
    /// The two calls of the stall.
    pub first_claim: Operation,
    pub stalled: Operation,
    /// Whether the successor had finished when the worker resumed.
    pub has_finished: bool,
    /// The worker's own call.
    pub write: Operation,
    /// The label of the write to its own disk that has followed that call, if that has done the harm.
    pub disk_write: Option<String>,
    /// The same request in the fault-free run, if that has it.
    pub usual_write: Option<usize>,
    /// `None` if the data of its destination is not read.
    pub collection: Option<Collection>,
    pub changes: Vec<FieldChange>,
    /// Those of the changed item, if its store has reported them.
    pub versions: Option<Versions>,
    /// Whether a value of that collection is the name of a credential, as in a list of settings.
    pub names_credential: bool,
    /// Whether only a guess could make it bookkeeping.
    pub is_doubtful: bool,
}

#[derive(Clone)]
pub enum StaleBreach {
    /// The destination with this role has accepted the write.
    Destination(Arc<str>),
    /// This claim has succeeded while the successor held its own.
    FreedClaim(Box<Operation>),
    Result,
}

/// The values of one field, each joined by commas. `None` if it has none.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FieldChange {
    /// The key of its item, unless that is new.
    pub key: Option<String>,
    /// Empty for a whole item.
    pub field: String,
    /// Before the late write or, for a [result](StaleBreach::Result), at the end of the run without it.
    pub without: Option<String>,
    pub with: Option<String>,
}

impl FieldChange {
    fn of(difference: &Difference) -> Self {
        Self {
            key: difference.key.clone(),
            field: difference.field.clone(),
            without: joined(&difference.without),
            with: joined(&difference.own),
        }
    }
}

struct Judge<'a> {
    rivals: Rivals<'a>,
    succession: &'a Succession,
    scenes: &'a Scenes,
    experiment: &'a dyn Experiment,
    old: OldAttempt<'a>,
    before: Snapshot,
    twin: OnceCell<Option<Arc<History>>>,
}

/// # Errors
///
/// Fails if the run shows neither a change nor the lack of one.
pub fn judge(
    jobs: &Jobs<'_>,
    succession: &Succession,
    scenes: &Scenes,
    experiment: &dyn Experiment,
) -> Result<Verdict, NotJudged> {
    let run = &jobs.attempts_in(&scenes.end);
    let rivals = Rivals { jobs, stall: succession.stall, run };
    let is_destination = |host: &str| experiment.is_destination(host);
    let old = OldAttempt::of(&rivals, succession, scenes.resumed_ns, &is_destination);
    let before = Snapshot::of(&scenes.before, scenes.now_s);
    Judge { rivals, succession, scenes, experiment, old, before, twin: OnceCell::new() }.verdict()
}

impl Judge<'_> {
    fn verdict(&self) -> Result<Verdict, NotJudged> {
        if self.old.calls.is_empty() {
            return Err(NotJudged::NoLateCall);
        }
        let changes = self.changes()?;
        let unseen = self.unseen_writes(&changes);
        let breach =
            self.at_destination(&changes, &unseen).or_else(|| self.freed_claim(&changes, &unseen));
        if let Some(effect) = breach {
            return Ok(self.broken(effect));
        }
        let effect = match self.rivals.jobs.item_claim(self.succession.stall) {
            Some(item) if item.requests.is_some() => self.unordered_result(item, &changes)?,
            _ if changes.is_empty() && unseen.is_empty() => return self.unchanged(),
            _ => self.other_result(&changes, &unseen)?,
        };
        if let Some(effect) = effect {
            return Ok(self.broken(effect));
        }
        let may_have_landed = |change: &LateChange| {
            change.is_shared()
                && change.call.at_destination.is_some()
                && !change.fields().is_empty()
        };
        if changes.iter().any(may_have_landed) {
            return Err(NotJudged::SharedChange);
        }
        let mut peers = BTreeSet::new();
        let landed = changes.iter().filter(|change| {
            let may_be_read = change.is_shared() && is_opaque(self.call(change.call.index));
            change.evidence != Evidence::SharedWithWorker
                && self.disk_write(change).is_none()
                && !may_be_read
                && !self.records_rejection(change)
                && !self.is_refused_by_destination(change.call.root)
        });
        let writes = landed.map(|change| self.call(change.call.root));
        let writes: Vec<_> =
            writes.filter(|write| peers.insert(write.peer_name())).cloned().collect();
        if !writes.is_empty() {
            Ok(Verdict::Harmless(writes))
        } else if unseen.is_empty() {
            self.unchanged()
        } else {
            Err(NotJudged::UnseenWrite)
        }
    }

    /// The label of a change, if it is on the worker's own disk.
    fn disk_write(&self, change: &LateChange) -> Option<String> {
        let logged = change.logged.as_ref()?;
        let mut on_disk = self.old.disk_changes.iter();
        on_disk.find(|own| own.is_of_same_item(logged))?.by.as_ref()?.label.clone()
    }

    fn has_item_claim(&self) -> bool {
        self.rivals.jobs.item_claim(self.succession.stall).is_some()
    }

    /// No call shows who has written a worker's own files, so the old attempt may have.
    fn unchanged(&self) -> Result<Verdict, NotJudged> {
        let role = &self.call(self.old.calls[0].root).host.role;
        let after = self.snapshot(&self.scenes.after);
        let is_own = |id: &Collection| {
            let is_logged = id.kind == CollectionKind::Table && self.has_item_claim();
            id.role == *role && id.kind != CollectionKind::Records(Source::Read) && !is_logged
        };
        if self.before.is_like(&after, is_own) {
            Ok(Verdict::Unchanged)
        } else {
            Err(NotJudged::LocalWrite)
        }
    }

    fn call(&self, index: usize) -> &Operation {
        self.rivals.run.call(index)
    }

    fn twin(&self) -> Result<Arc<History>, NotJudged> {
        self.twin.get_or_init(|| self.experiment.twin()).clone().ok_or(NotJudged::UnreadState)
    }

    fn broken(&self, mut effect: StaleEffect) -> Verdict {
        let end = self.snapshot(&self.scenes.end);
        let items = [&self.before, &end]
            .into_iter()
            .filter_map(|snapshot| snapshot.collections.get(effect.collection.as_ref()?));
        let mut values =
            items.flat_map(|items| items.all.values()).flat_map(Item::values).flatten();
        let shown = effect.changes.iter().flat_map(|one| [&one.with, &one.without]).flatten();
        let shows_name = shown.flat_map(|values| values.split(", ")).any(announces_credential);
        effect.names_credential = shows_name || values.any(|one| announces_credential(&one.text));
        if let Some(Versions::Record(versions)) = &mut effect.versions {
            versions.names_credential = effect.names_credential;
        }
        Verdict::Broken(effect.into())
    }

    fn snapshot(&self, history: &History) -> Snapshot {
        Snapshot::of(history, self.scenes.now_s)
    }

    fn changes(&self) -> Result<Vec<LateChange>, NotJudged> {
        let mut changes =
            self.old.logged_changes(&self.scenes.before, &self.before, &|| self.twin())?;
        changes.extend(self.unlogged_changes()?);
        changes.sort_by(|one, other| {
            (&one.collection, &one.key).cmp(&(&other.collection, &other.key))
        });
        Ok(changes)
    }

    /// The scene after the hold also has the worker's next jobs, so only a lack of changes is taken from it.
    fn unlogged_changes(&self) -> Result<Vec<LateChange>, NotJudged> {
        let peers =
            self.old.unlogged_writes().filter_map(|late| self.call(late.index).peer.as_ref());
        let roles: BTreeSet<_> = peers.map(|peer| &peer.role).collect();
        if roles.is_empty() {
            return Ok(Vec::new());
        }
        let end_ns = self.old.end_ns();
        let after = self.snapshot(&self.scenes.after);
        if end_ns <= self.scenes.after.end_ns
            && self.before.is_like(&after, |id| roles.contains(&id.role))
        {
            return Ok(Vec::new());
        }
        let ended = self.experiment.until(end_ns).ok_or(NotJudged::UnreadState)?;
        Ok(self.old.unlogged_changes(&self.scenes.before, &ended, self.scenes.now_s))
    }

    /// Whether a call has got another answer than without faults: an error, no row, or other words.
    fn is_refused(&self, index: usize) -> bool {
        let answer = self.rivals.run.messages.answer(index);
        let usual = &self.rivals.jobs.usual;
        let target = Target::of(self.call(index));
        let mut alike = (0..usual.history.operations.len())
            .filter(|call| Target::of(usual.call(*call)) == target)
            .peekable();
        if alike.peek().is_none() {
            return answer.is_none_or(|answer| answer.class != ResponseClass::Success);
        }
        alike.all(|call| usual.messages.answer(call) != answer)
    }

    /// Whether a role is a store or a stand-in that is read, or has tables of its own.
    fn is_read(&self, role: &str) -> bool {
        let mut collections = self.before.collections.keys();
        self.experiment.reads(role)
            || collections.any(|id| *id.role == *role && id.kind == CollectionKind::Table)
    }

    /// The accepted writes to servers that keep their data to themselves.
    fn unseen_writes(&self, changes: &[LateChange]) -> Vec<LateCall> {
        let acts = self.rivals.run.history.acts();
        let is_unseen = |late: &LateCall| {
            let Some(peer) = &self.call(late.index).peer else { return false };
            let mut further = self.old.calls.iter().map(|other| other.index);
            let is_passed_on = further.any(|index| {
                let call = self.call(index);
                acts[index].handlers.contains(&late.index)
                    && (call.writes || call.peer.as_ref().is_some_and(|to| self.is_read(&to.role)))
            });
            // An answer in other words may echo the stale value.
            let answer = self.rivals.run.messages.answer(late.index);
            let may_be_accepted = !self.is_refused(late.index)
                || answer.is_some_and(|answer| answer.class == ResponseClass::Success);
            !self.is_read(&peer.role)
                && !is_passed_on
                && may_be_accepted
                && changes.iter().all(|change| change.collection.role != peer.role)
        };
        self.old.writes().filter(is_unseen).collect()
    }

    /// Such a server may still keep count of its requests.
    fn is_refused_by_destination(&self, index: usize) -> bool {
        let call = self.call(index);
        call.peer_name().is_some_and(|peer| self.experiment.is_destination(peer))
            && matches!(call.delivery.served, Some(ResponseClass::Error(_)))
    }

    /// Whether a change only adds an item for a request that was refused.
    fn records_rejection(&self, change: &LateChange) -> bool {
        let mut earlier = self.old.calls.iter().take_while(|late| late.root <= change.call.root);
        self.may_be_record(change) && earlier.any(|late| self.is_refused(late.root))
    }

    /// Whether a change adds an item, and not with a request that the job also makes with the same words if all goes well.
    fn may_be_record(&self, change: &LateChange) -> bool {
        let Rivals { jobs, stall, run } = &self.rivals;
        let root = change.call.root;
        let mut words = run.messages.sent_words(root);
        words.retain(|word| word == "0" || !has_digit(word));
        let is_usual = jobs.attempt(*stall).steps.iter().any(|step| {
            Target::of(jobs.usual.call(*step)) == Target::of(self.call(root))
                && words.is_subset(&jobs.usual.messages.sent_words(*step))
        });
        change.before.is_none() && (!is_usual || self.is_refused(root))
    }

    /// Whether the peer of a late call has refused it, or an earlier write of the old attempt.
    fn follows_refusal(&self, index: usize) -> bool {
        let mut earlier = self.old.calls.iter().take_while(|late| late.index < index);
        self.is_refused(index)
            || earlier.any(|late| {
                let call = self.call(late.index);
                call.writes
                    && call.peer_name() == self.call(index).peer_name()
                    && self.is_refused(late.index)
            })
    }

    fn at_destination(&self, changes: &[LateChange], unseen: &[LateCall]) -> Option<StaleEffect> {
        let stalled = self.rivals.jobs.usual.call(self.succession.stall.step);
        let second = &self.succession.second_claim;
        // The tasks of one thread look alike, so the stalled attempt may only have renewed its claim.
        if self.has_item_claim()
            && second.host.name == stalled.host.name
            && second.thread == stalled.thread
        {
            return None;
        }
        let breach = |call: usize| {
            Some(StaleBreach::Destination(Arc::clone(&self.call(call).peer.as_ref()?.role)))
        };
        let landed = changes.iter().filter(|change| {
            let is_rejection = |call| self.may_be_record(change) && self.follows_refusal(call);
            !change.is_shared()
                && !change.fields().is_empty()
                && change.call.at_destination.is_some_and(|call| !is_rejection(call))
        });
        if let Some(change) = landed.max_by_key(|change| change.call.index) {
            return Some(self.of_change(breach(change.call.at_destination?)?, change));
        }
        // Once the successor has made the same write, the usual answer may be a replay.
        let is_first = |late: &&LateCall| {
            let held = &self.succession.step;
            self.scenes
                .released_ns
                .is_some_and(|released_ns| self.call(late.index).end_ns() <= released_ns)
                && late.at_destination == Some(late.index)
                && !self.is_refused(late.index)
                && Target::of(self.call(late.root)) == Target::of(held)
        };
        let late = unseen.iter().find(is_first)?;
        Some(self.effect(breach(late.index)?, late.root))
    }

    fn freed_claim(&self, changes: &[LateChange], unseen: &[LateCall]) -> Option<StaleEffect> {
        let Rivals { jobs, stall, run } = &self.rivals;
        let Succession { first_claim, step: held, .. } = self.succession;
        let held_ns = self.scenes.resumed_ns..self.scenes.released_ns?;
        let lease = Target::of(jobs.usual.call(*first_claim));
        let job = self.rivals.job_identity();
        let third = run.claims.iter().find_map(|attempt| {
            let call = attempt.calls().find(|call| {
                let own = run.call(*call);
                Target::of(own) == lease
                    && held_ns.contains(&own.end_ns())
                    && jobs.is_granted(run, *call, *first_claim)
            })?;
            let is_same = if jobs.habits.is_election(run.call(call)) {
                held.host.name != run.call(call).host.name
            } else if *first_claim == stall.claim {
                self.rivals.held_part(attempt, &job).is_some()
                    && self.rivals.is_same_work(attempt, usize::MAX, &job)
            } else {
                self.rivals.names_lock(call, *first_claim)
            };
            // A query that finds the job takes nothing, unless another host goes on to write.
            let goes_on = held.host.name != run.call(call).host.name
                && attempt.calls().any(|step| run.call(step).writes && !run.call(step).is_idle);
            (is_same && (run.call(call).writes || goes_on)).then_some(call)
        })?;
        let claimed_ns = self.call(third).end_ns();
        let authority = &self.call(third).peer.as_ref()?.role;
        let is_cause = |late: &LateCall| {
            let call = self.call(late.root);
            call.peer.as_ref().is_some_and(|peer| peer.role == *authority)
                && call.delivery.arrived_ns < Some(claimed_ns)
        };
        let breach = StaleBreach::FreedClaim(self.call(third).clone().into());
        let own = changes.iter().filter(|change| is_cause(&change.call));
        match own.max_by_key(|change| (change.evidence, change.call.index)) {
            Some(change) => Some(self.of_change(breach, change)),
            None => Some(self.effect(breach, unseen.iter().rfind(|late| is_cause(late))?.root)),
        }
    }

    fn other_result(
        &self,
        changes: &[LateChange],
        unseen: &[LateCall],
    ) -> Result<Option<StaleEffect>, NotJudged> {
        let twin = self.twin()?;
        let usual = self.references()?;
        let own = self.snapshot(&self.scenes.end);
        let Succession { stall, second_claim, .. } = self.succession;
        let jobs = self.rivals.jobs;
        let worker = |call: &Operation| Worker {
            host: call.host.name.to_string(),
            ids: jobs.identity(&call.host.name),
        };
        let assigned = jobs.usual.values_assigned_by(&[stall.claim, self.succession.first_claim]);
        let comparison = Comparison {
            before: &self.before,
            own: &own,
            twin: &self.snapshot(&twin),
            unheld: &self.snapshot(&self.experiment.rehearsal()),
            orders: if self.has_item_claim() { &usual } else { &[] },
            usual: &usual,
            replicas: &self.scenes.end.replicas,
            workers: [worker(jobs.usual.call(stall.claim)), worker(second_claim)],
            claimed: self.claimed_columns(&own),
            replaced: jobs.replaced_values(*stall, self.succession.first_claim, &assigned),
            assigned,
            personal: &self.succession.lease_request.personal_values,
            was_refused: self.old.calls.iter().any(|late| self.is_refused(late.root)),
        };
        let mut differences = Vec::new();
        for (collection, key) in self.compared_items(changes, &own, !unseen.is_empty()) {
            differences.extend(comparison.differences(collection, key));
        }
        let cause = |difference: &Difference| {
            let causes = changes.iter().filter(|change| {
                change.collection == difference.collection
                    && difference
                        .key
                        .as_ref()
                        .map_or(change.before.is_none(), |key| *key == change.key)
            });
            causes.min_by_key(|change| change.evidence == Evidence::SharedWithWorker)
        };
        if self.has_item_claim() {
            let late = self.late_items(changes);
            differences.retain(|difference| {
                cause(difference)
                    .is_some_and(|change| late.contains(&(&change.collection, &change.key)))
            });
        }
        // The twin also lacks the worker's housekeeping and next jobs, so a difference alone does not convict it.
        let may_be_other_work = |change: &LateChange| change.evidence == Evidence::SharedWithWorker;
        let has_no_trace = unseen.is_empty() && changes.iter().all(LateChange::is_shared);
        let may_be_unrelated = has_no_trace || self.takes_next_job();
        for difference in &mut differences {
            if cause(difference).map_or(may_be_unrelated, may_be_other_work)
                || self.may_be_of_request(difference)
            {
                difference.weight = difference.weight.min(Weight::Doubtful);
            }
        }
        let worst = differences.iter().max_by_key(|one| (one.weight, cause(one).is_some()));
        let Some(worst) = worst.filter(|worst| worst.weight > Weight::Bookkeeping) else {
            return Ok(None);
        };
        let late =
            cause(worst).or(changes.last()).map(|change| change.call).or(unseen.last().copied());
        let shown = differences
            .iter()
            .filter(|one| one.weight == worst.weight && one.collection == worst.collection);
        Ok(late.map(|late| StaleEffect {
            collection: Some(worst.collection.clone()),
            changes: shown.map(FieldChange::of).collect(),
            versions: cause(worst).and_then(|change| self.versions(change)),
            disk_write: cause(worst).and_then(|change| self.disk_write(change)),
            is_doubtful: worst.weight == Weight::Doubtful,
            ..self.effect(StaleBreach::Result, late.root)
        }))
    }

    /// The items of those `changes` that others have changed during the stall.
    fn late_items<'b>(&self, changes: &'b [LateChange]) -> BTreeSet<(&'b Collection, &'b String)> {
        let stalled_ns = self.rivals.jobs.usual.call(self.succession.stall.step).at_ns;
        let mut others = changes_of(&self.scenes.end);
        others.extend(self.scenes.end.stand_in_changes().into_iter().map(Arc::new));
        others.retain(|change| (stalled_ns..self.scenes.resumed_ns).contains(&change.at_ns));
        // A store without a log does not say, so the fault-free runs decide alone.
        let late = changes.iter().filter(|change| {
            (change.logged.as_ref())
                .is_none_or(|own| others.iter().any(|other| other.is_of_same_item(own)))
        });
        late.map(|change| (&change.collection, &change.key)).collect()
    }

    fn references(&self) -> Result<Vec<Snapshot>, NotJudged> {
        let runs = self.experiment.references();
        if runs.is_empty() {
            return Err(NotJudged::NoReference);
        }
        Ok(runs.iter().map(|run| self.snapshot(run)).collect())
    }

    /// A request that has not succeeded may also be left undone. A field that no such end has is direct evidence, unless the
    /// handler has noticed that its lock was gone.
    fn unordered_result(
        &self,
        item: &ItemClaim,
        changes: &[LateChange],
    ) -> Result<Option<StaleEffect>, NotJudged> {
        let Rivals { jobs, stall, .. } = &self.rivals;
        let own = &self.snapshot(&self.scenes.end);
        let late = changes.iter().map(|change| change.collection.clone()).collect();
        let mut collections = item.guarded_collections(jobs.usual.history, &late);
        collections.retain(|id| match id.kind {
            CollectionKind::Effects => self.experiment.reads(&id.role),
            _ => self.experiment.compares(id),
        });
        let comparison = TurnComparison {
            own,
            usual: &self.references()?,
            replicas: &self.scenes.end.replicas,
            collections,
            claimed: self.claimed_columns(own),
        };
        let has_succeeded = item.requests.as_ref().is_some_and(|requests| {
            self.call(requests.own).delivery.served == Some(ResponseClass::Success)
        });
        let undone = (!has_succeeded).then_some(None);
        let mut by_end = Vec::new();
        for turn in undone.into_iter().chain([Some(Turn::Last), Some(Turn::First)]) {
            let end = match turn {
                Some(turn) => self.experiment.in_turn(turn).ok_or(NotJudged::UnreadState)?,
                None => self.twin()?,
            };
            let differences = comparison.differences(&self.snapshot(&end));
            if differences.is_empty() {
                return Ok(None);
            }
            by_end.push(differences);
        }
        let is_in_each = |difference: &&Difference| {
            by_end.iter().all(|others| {
                others.iter().any(|other| {
                    other.collection == difference.collection && other.field == difference.field
                })
            })
        };
        let Some(in_turn) = by_end.last() else { return Ok(None) };
        let direct = in_turn.iter().find(is_in_each);
        let collection = &direct.unwrap_or(&in_turn[0]).collection;
        let roots = self.old.calls.iter().filter(|late| late.index == late.root);
        let late: Vec<_> =
            roots.map(|late| (self.call(late.root), self.is_refused(late.root))).collect();
        let has_gone_on = item.goes_on(jobs.usual.history, stall.step, &late);
        let cause = changes.iter().find(|change| change.collection == *collection);
        let write = cause.map_or(self.old.calls[0].root, |change| change.call.root);
        let shown = in_turn.iter().filter(|difference| difference.collection == *collection);
        Ok(Some(StaleEffect {
            collection: Some(collection.clone()),
            changes: shown.map(FieldChange::of).collect(),
            versions: cause.and_then(|change| self.versions(change)),
            is_doubtful: direct.is_none() || !has_gone_on,
            ..self.effect(StaleBreach::Result, write)
        }))
    }

    /// The items that the old attempt has changed, and the others in which that may show. A key of `None` stands for the
    /// new items.
    fn compared_items<'b>(
        &'b self,
        changes: &'b [LateChange],
        end: &'b Snapshot,
        has_unseen_write: bool,
    ) -> BTreeSet<(&'b Collection, Option<&'b str>)> {
        let own = changes
            .iter()
            .map(|change| (&change.collection, change.before.as_ref().map(|_| &*change.key)));
        let mut items: BTreeSet<_> = own.collect();
        // The twin's worker never does its other work either.
        if self.late_requests().next().is_none() && !self.has_other_job() {
            for collection in self.before.collections.keys().chain(end.collections.keys()) {
                let is_read = collection.kind == CollectionKind::Records(Source::Read);
                if is_read && has_unseen_write || self.is_written_by_jobs(collection) {
                    let keys = self
                        .before
                        .collections
                        .get(collection)
                        .into_iter()
                        .flat_map(|items| items.all.keys());
                    items.extend(
                        keys.map(|key| Some(key.as_str()))
                            .chain([None])
                            .map(|key| (collection, key)),
                    );
                }
            }
        }
        items.retain(|(collection, _)| self.experiment.compares(collection));
        items
    }

    fn is_written_by_jobs(&self, collection: &Collection) -> bool {
        let usual = &self.rivals.jobs.usual;
        let steps = &self.rivals.jobs.attempt(self.succession.stall).steps;
        usual.row_writes_of(steps).any(|write| collection.is_table(&write.store, &write.table))
    }

    /// Whether the replaced worker's host has gone on with another job that it had claimed before.
    fn has_other_job(&self) -> bool {
        let Rivals { jobs, stall, run } = &self.rivals;
        let claim = jobs.usual.call(stall.claim);
        let stalled_ns = jobs.usual.call(stall.step).at_ns;
        run.claims.iter().any(|attempt| {
            let call = run.call(attempt.call);
            call.host.name == claim.host.name
                && call.at_ns != claim.at_ns
                && call.at_ns <= stalled_ns
                && attempt
                    .steps
                    .iter()
                    .any(|step| run.call(*step).end_ns() >= self.scenes.resumed_ns)
        })
    }

    /// Whether the resumed worker claims other work, which the twin leaves to other workers.
    fn takes_next_job(&self) -> bool {
        let Rivals { jobs, stall, run } = &self.rivals;
        let claim = jobs.usual.call(stall.claim);
        let job = self.rivals.job_identity();
        run.claims.iter().any(|attempt| {
            let call = run.call(attempt.call);
            call.host.name == claim.host.name
                && call.at_ns >= self.scenes.resumed_ns
                && Target::of(call) == Target::of(claim)
                && !self.rivals.is_same_work(attempt, usize::MAX, &job)
        })
    }

    /// The writes for those requests of clients that have waited for the stalled host.
    fn late_requests(&self) -> impl Iterator<Item = &Operation> {
        let history = self.rivals.run.history;
        let is_late = |request: &usize| {
            let request = &history.operations[*request];
            request.host.kind == HostKind::Client
                && request.writes
                && request.end_ns() >= self.scenes.resumed_ns
        };
        let calls = history.operations.iter().zip(history.acts()).enumerate();
        let writes = calls.filter(move |(index, (call, act))| {
            may_write(call)
                && act.handlers.iter().any(is_late)
                && self.old.own_call(*index).is_none()
        });
        writes.map(|(_, (call, _))| call)
    }

    /// Whether such a request may have caused a difference, because the twin never handles it.
    fn may_be_of_request(&self, difference: &Difference) -> bool {
        let Difference { collection, key, field, .. } = difference;
        self.late_requests().any(|call| match &call.access {
            Some(access) if collection.kind == CollectionKind::Table => {
                collection.is_table(&access.store, &access.collection)
                    && (assigns(access, field) || key.is_none() || field == PRESENCE)
            }
            _ => call.peer.as_ref().is_some_and(|peer| peer.role == collection.role),
        })
    }

    /// The columns that the stalled attempt has set with its claim, in lower case.
    fn claimed_columns(&self, end: &Snapshot) -> BTreeSet<(String, String)> {
        let claims = [self.succession.stall.claim, self.succession.first_claim];
        let mut columns = BTreeSet::new();
        for write in self.rivals.jobs.usual.row_writes_of(&claims) {
            for table in
                end.collections.keys().filter(|one| one.is_table(&write.store, &write.table))
            {
                columns.extend(
                    write
                        .access
                        .fields
                        .iter()
                        .map(|field| (table.name.clone(), field.to_lowercase())),
                );
            }
        }
        columns
    }

    fn effect(&self, breach: StaleBreach, write: usize) -> StaleEffect {
        let jobs = self.rivals.jobs;
        let target = Target::of(self.call(write));
        let stall = self.succession.stall;
        let mut steps =
            jobs.attempt(stall).steps.iter().copied().filter(|step| *step >= stall.step);
        let is_same = |step: &usize| Target::of(jobs.usual.call(*step)) == target;
        // Another statement is other code, but the shape of a request to a service follows from its values too.
        let is_alike = |step: &usize| {
            let call = jobs.usual.call(*step);
            call.delivery.store.is_none() && call.label() == self.call(write).label()
        };
        StaleEffect {
            breach,
            succession: self.succession.clone(),
            first_claim: jobs.usual.call(self.succession.first_claim).clone(),
            stalled: jobs.usual.call(stall.step).clone(),
            has_finished: self.scenes.released_ns.is_none(),
            write: self.call(write).clone(),
            disk_write: None,
            usual_write: steps.clone().find(is_same).or_else(|| steps.find(is_alike)),
            collection: None,
            changes: Vec::new(),
            versions: None,
            names_credential: false,
            is_doubtful: false,
        }
    }

    fn versions(&self, change: &LateChange) -> Option<Versions> {
        let (end, logged) = (&self.scenes.end, change.logged.as_ref()?);
        let fields = change.fields().into_iter();
        if let ItemId::Row(_) = logged.item {
            let columns = fields.map(|field| outer_field(field).to_owned()).collect();
            return RowVersions::around(end, logged, columns).map(Versions::Row);
        }
        let fields = fields.map(String::from).collect();
        RecordVersions::of_item(end, &logged.store, &logged.item, fields).map(Versions::Record)
    }

    fn of_change(&self, breach: StaleBreach, change: &LateChange) -> StaleEffect {
        let values = |item: &Option<Item>, field: &str| joined(item.as_ref()?.get(field)?);
        let fields = change.fields().into_iter().filter(|field| *field != PRESENCE);
        let fields = fields.map(|field| FieldChange {
            key: change.before.as_ref().map(|_| change.key.clone()),
            field: field.into(),
            without: values(&change.before, field),
            with: values(&change.after, field),
        });
        StaleEffect {
            collection: Some(change.collection.clone()),
            changes: fields.collect(),
            versions: self.versions(change),
            ..self.effect(breach, change.call.root)
        }
    }
}

fn joined(values: &[Value]) -> Option<String> {
    let texts: Vec<_> = values.iter().map(|value| value.text.as_str()).collect();
    (!texts.is_empty()).then(|| texts.join(", "))
}
