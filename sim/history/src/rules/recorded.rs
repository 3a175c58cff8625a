//! Tells work that has failed on record from work that has stopped silently.
//!
//! A failure is recorded if the job's last act is a write that no fault-free run makes, such as a move to a
//! dead-letter queue, `status = 'failed'` or a refund. Such a write is *novel*: it is at a new site, has a new
//! word, or has a result at a site that otherwise finds nothing to do.
//!
//! Housekeeping after a restart or a reconnection is novel too, so the write must also belong to the job. It does
//! if it follows the job's failed call to another service, names the job, or changes the job's table. And it is
//! not the last act if the job is attempted or resumed afterwards.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::rows::annotation::is_log;
use super::rows::records;
use super::vocabulary::{Novelty, Vocabulary};
use crate::baseline::Baseline;
use crate::cause::{self, Rhythm, Step, Trail};
use crate::history::History;
use crate::operation::{HostKind, Kind, Operation, SiteName, Store};
use crate::outside::OutsideWrite;
use crate::rows::RowWrite;
use crate::text::{Words, common, group, has_digit, is_name, words_of};
use crate::workload::returned_names;

/// The longest time from an attempt to the write that records its failure. It exceeds the usual timeouts.
const REACTION_NS: u64 = 125_000_000_000;

/// A shorter number occurs everywhere.
const ID_DIGITS_MIN: usize = 3;

/// The end of work that has not finished.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Ending {
    /// Nothing has taken note.
    Silent,
    /// The operation with this index has recorded the failure.
    Recorded(usize),
    /// The write to a SQLite file with this index has recorded it.
    RecordedInFile(usize),
    /// After its failed attempt, this host has written to its disk or sent undecoded traffic.
    Unread(Arc<str>),
}

impl Ending {
    /// The write to a table that has recorded the failure in a run.
    pub(crate) fn row_write<'a>(&self, run: &'a History) -> Option<&'a RowWrite> {
        match *self {
            Self::Recorded(call) => run.row_writes.iter().find(|write| write.call == Some(call)),
            Self::RecordedInFile(index) => run.row_writes.get(index),
            Self::Silent | Self::Unread(_) => None,
        }
    }
}

/// A run, and the steps of its stopped jobs in the reference.
struct Stopped<'a> {
    history: &'a History,
    steps: Vec<Step<'a>>,
    usual_steps: &'a [Step<'a>],
    /// The sites of the requests that have caused the work.
    requests: BTreeSet<SiteName>,
    /// The sites of the missing writes.
    goals: BTreeSet<SiteName>,
    /// The steps before them.
    earlier: Vec<&'a Step<'a>>,
    /// The steps after them.
    later: Vec<&'a Step<'a>>,
}

/// `trails` lead to the missing writes, through the `usual_steps` of the reference.
pub(super) fn ending(
    history: &History,
    usual_steps: &[Step<'_>],
    trails: &[Trail],
    known: &[&History],
) -> Ending {
    let mut stopped = Stopped {
        history,
        steps: cause::steps(&history.operations, history.end_ns),
        usual_steps,
        requests: trails
            .iter()
            .filter_map(|trail| Some(usual_steps[trail.request?].site_name()))
            .collect(),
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
    let attempt = stopped.last_open_attempt();
    let vocabulary = Vocabulary::learn(known);
    let given = history.sent_words();
    let job_words = stopped.job_words();
    // After an error of a store, a worker may only be setting up its connection again.
    let failed_call =
        attempt.filter(|attempt| history.operations[*attempt].delivery.store.is_none());
    let first = attempt.map_or(0, |attempt| attempt + 1);
    let record = (first..history.operations.len()).rev().find(|index| {
        let write = &stopped.steps[*index];
        if !stopped.has_changed_data(*index) {
            return false;
        }
        let is_reaction = failed_call
            .is_some_and(|attempt| stopped.reacts_to(attempt, &write.host.name, write.at_ns));
        let belongs = match vocabulary.novelty(write, &given) {
            Novelty::None => false,
            Novelty::Number => is_reaction && write.delivery.store == Some(Store::Sql),
            Novelty::Clear => is_reaction || stopped.is_about_job(*index, &vocabulary, &job_words),
        };
        belongs && (!stopped.is_resumed_after(*index) || stopped.is_told(*index, &vocabulary))
    });
    if let Some(record) = record {
        return Ending::Recorded(record);
    }
    match attempt {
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

    /// The last step of a stopped job that its sender saw fail, and never repeated with success.
    fn last_open_attempt(&self) -> Option<usize> {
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

    /// Whether a novel write is about a stopped job, although it follows no failed call. A refused connection
    /// leaves no call, and neither does a crash.
    fn is_about_job(&self, index: usize, vocabulary: &Vocabulary, job_words: &Words) -> bool {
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
        // All jobs share the keys of a queue, so those say nothing.
        let is_ending = self.later.iter().any(|step| step.site_name() == write.site_name());
        let own = &words_of(&write.sent) & job_words;
        let is_chosen =
            is_ending || !own.is_empty() || vocabulary.is_always_idle(write) && is_worker;
        is_chosen && (is_ending || !self.is_earlier_step(write)) && !self.moves_on(index, &own)
    }

    /// Whether the job with these words is delivered after a write, or makes its call in the same delivery.
    fn moves_on(&self, index: usize, job_words: &Words) -> bool {
        let is_delivery =
            |step: &Step<'_>| step.rhythm == Rhythm::Claim && self.is_earlier_step(step);
        let names_job = |step: &Step<'_>| !words_of(&step.returned).is_disjoint(job_words);
        let latest = self.steps[..index]
            .iter()
            .rposition(is_delivery)
            .filter(|at| names_job(&self.steps[*at]));
        let has_succeeded = latest.is_some_and(|latest| {
            let next = (index..self.steps.len()).find(|at| is_delivery(&self.steps[*at]));
            (latest..next.unwrap_or(self.steps.len())).any(|at| {
                self.history.outcomes[at].is_confirmed
                    && self.goals.contains(&self.steps[at].site_name())
            })
        });
        has_succeeded
            || self.steps[index + 1..].iter().any(|step| is_delivery(step) && names_job(step))
    }

    /// The words by which the run's requests and enqueues tell their jobs apart. A single job has only its ids.
    fn job_words(&self) -> Words {
        let is_source = |step: &&Step<'_>| {
            step.is_write()
                && (self.requests.contains(&step.site_name())
                    || self.is_earlier_step(step)
                        && self.goals.iter().all(|goal| goal.role != step.host.role))
        };
        let mut words = Words::new();
        for alike in group(self.steps.iter().filter(is_source), |step| step.site).into_values() {
            let jobs: BTreeSet<_> = alike
                .iter()
                .map(|step| &words_of(&step.sent) | &words_of(&step.returned))
                .collect();
            let shared = common(jobs.iter().cloned());
            let is_own = |word: &&String| {
                if jobs.len() > 1 { !shared.contains(*word) } else { has_digit(word) }
            };
            words.extend(jobs.iter().flatten().filter(is_own).cloned());
        }
        words.retain(|word| {
            word.len() >= ID_DIGITS_MIN || word.len() > 1 && word.parse::<u8>().is_err()
        });
        words
    }

    /// Whether a job was started again after an operation, and has skipped the missing write. Its steps then
    /// occur more often than in the reference, and more often than that write.
    fn is_resumed_after(&self, index: usize) -> bool {
        let later = &self.steps[index + 1..];
        let attempt_count =
            later.iter().filter(|call| self.goals.contains(&call.site_name())).count();
        self.has_idle_redelivery(index)
            || self.earlier.iter().any(|step| {
                let site = step.site_name();
                let count = |steps: &[Step<'_>]| {
                    steps
                        .iter()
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
                    && count(&self.steps) > count(self.usual_steps)
                    && count(later) > attempt_count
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
