//! Tells work that has failed on record from work that has stopped silently.
//!
//! A failure is recorded if the job's last act is a write that no fault-free run makes, such as a move to a
//! dead-letter queue, `status = 'failed'` or a refund. Such a write is *novel*: it is at a new site, has a new
//! word, or has a result at a site that otherwise finds nothing to do.
//!
//! Housekeeping after a restart or a reconnection is novel too, so the write must also follow the job's failed call to
//! another service, or be in a place where jobs end. It is not the last act if that work is attempted or resumed afterwards.
//!
//! Only work that has stopped silently fails its run. Any other leaves an [outcome](crate::outcome).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::rows::annotation::is_log;
use super::rows::records;
use super::trace::Trace;
use super::vocabulary::{Novelty, Vocabulary};
use crate::baseline::Baseline;
use crate::cause::{Rhythm, Step, Trail};
use crate::history::History;
use crate::operation::{HostKind, Kind, Operation, SiteName, Store};
use crate::outside::OutsideWrite;
use crate::rows::RowWrite;
use crate::text::{Words, has_digit, is_name, text_of, words_of};
use crate::work::Relation;
use crate::workload::returned_names;

/// The longest time from an attempt to the write that records its failure. It exceeds the usual timeouts.
const REACTION_NS: u64 = 125_000_000_000;

/// Each record takes a pass over the run, and a retry loop may write thousands.
const RECORDS_MAX: usize = 100;

fn names_work(call: usize, run: &History) -> bool {
    run.works().named_in(&text_of(&run.operations[call].sent)).known().is_some()
}

/// The end of work that has not finished.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Ending {
    /// Nothing has taken note.
    Silent,
    /// The operations with these indices have recorded failures. There is at least one, and the latest comes first.
    Recorded(Vec<usize>),
    /// The write to a SQLite file with this index has recorded it.
    RecordedInFile(usize),
    /// After its failed attempt, this host has written to its disk or sent undecoded traffic.
    Unread(Arc<str>),
}

impl Ending {
    /// Whether a table has the latest record, so that the rows must show whether that has lasted.
    pub(crate) fn is_in_table(&self, run: &History) -> bool {
        match self {
            Self::Recorded(records) => run.acts()[records[0]].row_write.is_some(),
            Self::RecordedInFile(_) => true,
            Self::Silent | Self::Unread(_) => false,
        }
    }

    /// The clearest trace of any record.
    pub(crate) fn trace(&self, sides: [&History; 2], baseline: &Baseline) -> Option<Trace> {
        let [run, reference] = sides;
        match self {
            Self::Recorded(records) => {
                records.iter().map(|record| trace(*record, sides, baseline)).min()
            }
            Self::RecordedInFile(index) => {
                Some(Trace::of(run.row_writes.get(*index)?, run, reference, baseline))
            }
            Self::Silent | Self::Unread(_) => None,
        }
    }
}

fn trace(call: usize, [run, reference]: [&History; 2], baseline: &Baseline) -> Trace {
    let note = run.row_writes.iter().find(|write| write.call == Some(call));
    note.map_or(Trace::Kept, |note| Trace::of(note, run, reference, baseline))
}

/// A run, and the steps of its stopped jobs in the reference.
struct Stopped<'a> {
    history: &'a History,
    steps: Vec<Step<'a>>,
    reference: &'a History,
    usual_steps: &'a [Step<'a>],
    /// The sites of the missing writes.
    goals: BTreeSet<SiteName>,
    /// The steps before them.
    earlier: Vec<&'a Step<'a>>,
    /// The steps after them.
    later: Vec<&'a Step<'a>>,
}

/// `trails` lead to the missing writes of the reference.
pub(super) fn ending(
    [history, reference]: [&History; 2],
    trails: &[Trail],
    known: &[&History],
) -> Ending {
    let usual_steps = &reference.steps();
    let mut stopped = Stopped {
        history,
        steps: history.steps(),
        reference,
        usual_steps,
        goals: BTreeSet::new(),
        earlier: Vec::new(),
        later: Vec::new(),
    };
    for trail in trails {
        let Some((goal, earlier)) = trail.steps.split_last() else { continue };
        stopped.goals.insert(usual_steps[*goal].site_name());
        stopped
            .earlier
            .extend(earlier.iter().chain(&trail.reads).map(|index| &usual_steps[*index]));
        stopped.later.extend(trail.sequel.iter().map(|index| &usual_steps[*index]));
    }
    let vocabulary = Vocabulary::learn(known);
    let given = history.sent_words();
    let mut attempts = BTreeMap::new();
    let mut records = Vec::new();
    for index in
        (0..history.operations.len()).rev().filter(|index| stopped.has_changed_data(*index))
    {
        let write = &stopped.steps[index];
        let novelty = vocabulary.novelty(write, &given);
        if novelty == Novelty::None {
            continue;
        }
        let works = history.works().owners[index].known();
        let has_later_record = records.iter().any(|later: &usize| {
            works.is_some() && history.works().owners[*later].known() == works
        });
        let attempt =
            *attempts.entry(works).or_insert_with(|| stopped.last_open_attempt(Some(index)));
        if has_later_record || attempt >= Some(index) || stopped.has_reached_goals(index) {
            continue;
        }
        // After an error of a store, a worker may only be setting up its connection again.
        let is_reaction = attempt.is_some_and(|attempt| {
            history.operations[attempt].delivery.store.is_none()
                && stopped.reacts_to(attempt, &write.host.name, write.at_ns)
        });
        let belongs = if novelty == Novelty::Number {
            is_reaction && write.delivery.store == Some(Store::Sql)
        } else {
            is_reaction || stopped.is_where_jobs_end(index, &vocabulary)
        };
        if belongs && (!stopped.is_resumed_after(index) || stopped.is_told(index, &vocabulary)) {
            records.push(index);
        }
        if records.len() == RECORDS_MAX {
            break;
        }
    }
    if !records.is_empty() {
        return Ending::Recorded(records);
    }
    match stopped.last_open_attempt(None) {
        Some(attempt)
            if stopped.has_unread_reaction(attempt) && !stopped.is_resumed_after(attempt) =>
        {
            Ending::Unread(Arc::clone(&history.operations[attempt].host.name))
        }
        _ => Ending::Silent,
    }
}

impl Stopped<'_> {
    fn is_earlier_step(&self, call: &Operation) -> bool {
        let site = call.site_name();
        self.earlier.iter().any(|step| step.site_name() == site)
    }

    fn has_changed_data(&self, index: usize) -> bool {
        let call = &self.steps[index];
        call.kind == Kind::Call
            && call.host.kind == HostKind::Server
            && call.request.is_some()
            && call.is_write()
            && self.history.outcomes[index].is_applied
            && !(call.is_idle && call.delivery.store == Some(Store::Sql))
            && (!call.goes_to(HostKind::StandIn)
                || self.history.writes.iter().any(|write| write.call == Some(index)))
    }

    /// The last step of a stopped job that its sender saw fail, and never repeated with success. Beside a `write`, only its
    /// own work counts.
    fn last_open_attempt(&self, write: Option<usize>) -> Option<usize> {
        let outcomes = &self.history.outcomes;
        let given = self.history.sent_words();
        // Times have at least ten digits, and differ in each attempt.
        let is_id =
            |word: &str| has_digit(word) && (word.len() < 10 || word.parse::<u64>().is_err());
        let identity = |call: &Operation| -> Words {
            let words = words_of(&call.sent).into_iter();
            words.filter(|word| is_id(word) || !has_digit(word) && given.contains(word)).collect()
        };
        (0..self.steps.len()).rev().find(|index| {
            let attempt = &self.steps[*index];
            let is_of_job = || {
                let is_usual = |step: &Step<'_>| step.site_name() == attempt.site_name();
                attempt.goes_to(HostKind::StandIn) && self.usual_steps.iter().any(is_usual)
                    || attempt.rhythm == Rhythm::Occasional && self.is_earlier_step(attempt)
            };
            let is_repeated = || {
                let later = self.steps.iter().zip(outcomes).skip(index + 1);
                let mut confirmed = later
                    .filter(|(call, outcome)| call.site == attempt.site && outcome.is_confirmed);
                confirmed.any(|(call, _)| identity(call) == identity(attempt))
            };
            attempt.host.kind == HostKind::Server
                && !outcomes[*index].is_confirmed
                && is_of_job()
                && write.is_none_or(|write| self.relation(*index, write) != Relation::Apart)
                && !is_repeated()
        })
    }

    /// Whether the process that made an attempt acts soon after it.
    fn reacts_to(&self, attempt: usize, host: &str, at_ns: u64) -> bool {
        let attempt = &self.steps[attempt];
        *attempt.host.name == *host
            && (attempt.at_ns..=attempt.at_ns + REACTION_NS).contains(&at_ns)
            && !self.history.has_stopped(host, [attempt.at_ns, at_ns])
    }

    fn relation(&self, step: usize, other: usize) -> Relation {
        let works = self.history.works();
        works.relation_between(&works.owners[step], &works.owners[other])
    }

    /// Whether the work of a write is known to have made the missing writes as often as in the reference. Work that is
    /// complete has not failed.
    fn has_reached_goals(&self, write: usize) -> bool {
        let works = self.history.works();
        let count = |history: &History, limit: Relation| {
            let own = history.works();
            let owner = own.counterpart(&works.owners[write], works);
            let goals = history.operations.iter().enumerate().filter(|(index, call)| {
                history.outcomes[*index].is_confirmed
                    && call.delivery.store.is_none()
                    && self.goals.contains(&call.site_name())
                    && own.relation_between(&own.owners[*index], &owner) <= limit
            });
            goals.count()
        };
        works.all.len() > 1
            && (1..=count(self.history, Relation::Same))
                .contains(&count(self.reference, Relation::Uncertain))
    }

    /// Whether a novel write is a candidate for a record, although it follows no failed call. A refused connection
    /// leaves no call, and neither does a crash.
    fn is_where_jobs_end(&self, index: usize, vocabulary: &Vocabulary) -> bool {
        let write = &self.steps[index];
        let is_worker = self.goals.iter().any(|goal| goal.role == write.host.role);
        if write.goes_to(HostKind::StandIn) {
            return is_worker;
        }
        if write.delivery.store == Some(Store::Sql) {
            let has_table = |step: &&Step<'_>| {
                step.shares_target(write) && step.site_name().peer == write.site_name().peer
            };
            let has_restarted = self.history.has_stopped(&write.host.name, [0, write.at_ns]);
            if self.earlier.iter().chain(&self.later).any(has_table) || is_worker && !has_restarted
            {
                return true;
            }
        }
        let is_ending = self.later.iter().any(|step| {
            step.site_name() == write.site_name() || self.write_same_entry([step, write])
        });
        let works = self.history.works();
        let is_chosen =
            names_work(index, self.history) || vocabulary.is_always_idle(write) && is_worker;
        let mut claims = works.claims_of(&works.owners[index]);
        let is_claimed_again =
            claims.any(|claim| claim > index && self.is_earlier_step(&self.steps[claim]));
        (is_ending || is_chosen && !self.is_earlier_step(write)) && !is_claimed_again
    }

    /// Whether two commands write one key of Redis for the same thing that a client has named, as `HSET runs sales ok` and
    /// `HSETNX runs sales missed` do. All jobs share the keys of a queue, so a key alone says nothing.
    fn write_same_entry(&self, calls: [&Step<'_>; 2]) -> bool {
        if !calls.iter().all(|call| call.delivery.store == Some(Store::Other) && call.writes) {
            return false;
        }
        let [own_keys, other_keys] = calls.map(|call| -> BTreeSet<_> {
            call.key_accesses().into_iter().map(|access| access.key).collect()
        });
        let keys = Vec::from_iter(&own_keys & &other_keys);
        let shared = &(&words_of(&calls[0].sent) & &words_of(&calls[1].sent)) - &words_of(&keys);
        let given = self.history.sent_words();
        !keys.is_empty() && shared.iter().any(|word| is_name(word) && given.contains(word))
    }

    /// Whether a job was started again after an operation, and has skipped the missing write. Its steps then
    /// occur more often than in the reference, and more often than that write.
    fn is_resumed_after(&self, index: usize) -> bool {
        let later = (index + 1..self.steps.len())
            .filter(|later| self.relation(*later, index) != Relation::Apart);
        let later: Vec<_> = later.map(|later| &self.steps[later]).collect();
        let attempt_count =
            later.iter().filter(|call| self.goals.contains(&call.site_name())).count();
        self.has_idle_redelivery(index)
            || self.earlier.iter().any(|step| {
                let site = step.site_name();
                let count = |steps: &mut dyn Iterator<Item = &Step<'_>>| {
                    steps
                        .filter(|call| {
                            call.rhythm != Rhythm::Periodic
                                && call.answered_ns.is_some()
                                && call.site_name() == site
                        })
                        .count()
                };
                // The job's own next steps, such as its acknowledgement, may share a site with earlier ones.
                let is_also_later = self.later.iter().any(|other| other.site == step.site);
                step.rhythm != Rhythm::Periodic
                    && !is_also_later
                    && self.goals.iter().any(|goal| goal.role == site.role)
                    && count(&mut self.steps.iter()) > count(&mut self.usual_steps.iter())
                    && count(&mut later.iter().copied()) > attempt_count
            })
    }

    /// Whether a write after an operation returns a job which its role had received before, and no attempt at
    /// the missing write follows from it. An attempt belongs to the latest delivery that has none.
    ///
    /// A script that claims jobs responds in the same way to an empty queue, so it may not be known as a claim.
    fn has_idle_redelivery(&self, index: usize) -> bool {
        let may_deliver = |step: &&Step<'_>| {
            step.is_write()
                && !step.goes_to(HostKind::StandIn)
                && self.goals.iter().any(|goal| goal.role == step.host.role)
        };
        // Without faults, a poll may never find a job, because each acknowledgement returns the next one.
        let usual = self.usual_steps.iter().filter(may_deliver);
        let sites: BTreeSet<_> = usual.map(|step| step.site_name()).collect();
        let jobs = |steps: &[Step<'_>]| -> Vec<_> {
            let deliveries =
                steps.iter().filter(may_deliver).filter(|step| sites.contains(&step.site_name()));
            deliveries.map(Step::received_values).filter(|values| !values.is_empty()).collect()
        };
        let earlier = jobs(&self.steps[..index]);
        // The time of the claim changes, and two jobs may have the same customer.
        let is_known =
            |job: &_| earlier.iter().any(|known| 2 * known.intersection(job).count() > known.len());
        let mut idle = Vec::new();
        for step in &self.steps[index + 1..] {
            if self.goals.contains(&step.site_name()) {
                idle.pop();
            } else {
                idle.extend(jobs(std::slice::from_ref(step)));
            }
        }
        idle.iter().any(is_known)
    }

    /// Whether a later response to a client has a word that a write has introduced. A retry that returns the
    /// recorded `failed` has not resumed the job.
    fn is_told(&self, index: usize, vocabulary: &Vocabulary) -> bool {
        let mut introduced = words_of(&self.steps[index].sent);
        introduced.retain(|word| is_name(word) && !vocabulary.has(word));
        let mut later =
            self.steps[index..].iter().filter(|call| call.host.kind == HostKind::Client);
        later.any(|call| !returned_names(call).is_disjoint(&introduced))
    }

    fn has_unread_reaction(&self, attempt: usize) -> bool {
        let host = &self.steps[attempt].host.name;
        let syncs_ns = self.history.syncs_ns.get(host).into_iter().flatten().copied();
        let undecoded = self
            .steps
            .iter()
            .filter(|call| call.host.name == *host && call.request.is_none() && call.is_write());
        syncs_ns
            .chain(undecoded.map(|call| call.at_ns))
            .any(|at_ns| self.reacts_to(attempt, host, at_ns))
    }
}

/// The index of the write with which a host has recorded a failure in its own file. It has a word that no fault-free
/// run writes, such as `failed`. It either follows a failed call in the same process, which the `ending` has noticed, or
/// sets another value than the record of a `missing` effect would, as a recovery after a restart does.
pub(super) fn recorded_in_file(
    [run, reference]: [&History; 2],
    ending: &Ending,
    missing: &[&OutsideWrite],
    baseline: &Baseline,
) -> Option<usize> {
    if run.row_writes.iter().all(|write| write.call.is_some()) {
        return None;
    }
    let new_names = baseline.write_kinds.new_names(run);
    let is_reaction = |write: &RowWrite| {
        let host = &write.writer.name;
        let mut calls = run.operations.iter().zip(&run.outcomes);
        *ending == Ending::Unread(Arc::clone(host))
            && calls
                .rfind(|(call, outcome)| call.host.name == *host && !outcome.is_confirmed)
                .is_some_and(|(attempt, _)| {
                    write.at_ns >= attempt.at_ns
                        && !run.has_stopped(host, [attempt.at_ns, write.at_ns])
                })
    };
    let mut owed = records(reference, baseline);
    owed.retain(|(effect, _)| missing.iter().any(|other| other.route() == effect.route()));
    let replaces_record = |write: &RowWrite| {
        owed.iter()
            .any(|(_, record)| write.overwrites(record) && write.names.is_disjoint(&record.names))
    };
    run.row_writes.iter().position(|write| {
        write.call.is_none()
            && !write.names.is_disjoint(&new_names)
            && !is_log(run, &write.store, &write.table)
            && (is_reaction(write) || replaces_record(write))
    })
}
