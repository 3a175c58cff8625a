//! Tells work that has failed on record from work that has stopped silently.
//!
//! A failure is recorded if the job's last act is a write that no fault-free run makes, such as a move to a
//! dead-letter queue, `status = 'failed'` or a refund. Such a write is *novel*: it is at a new site, has a new
//! word, or has a result at a site that otherwise finds nothing to do.
//!
//! Housekeeping after a restart is novel too, so the write must also belong to the job. It does if it follows
//! the job's failed attempt on the same host, or shares an id or a table with the job's steps. And it is not the
//! last act if the job is attempted or resumed afterwards.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::cause::{self, Rhythm, Step, Trail};
use crate::history::History;
use crate::operation::{HostKind, Kind, Operation, SiteName, Store};
use crate::text::{Words, has_digit, is_name, words_of};
use crate::workload::{returned_names, sent_words};

/// The longest time from an attempt to the write that records its failure. It exceeds the usual timeouts.
const REACTION_NS: u64 = 125_000_000_000;

/// A longer number is an id or a time rather than a state.
const STATE_DIGITS_MAX: usize = 2;

/// The end of work that has not finished.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Ending {
    /// Nothing has taken note.
    Silent,
    /// The operation with this index has recorded the failure.
    Recorded(usize),
    /// After its failed attempt, this host has written to its disk or sent undecoded traffic.
    Unread(Arc<str>),
}

/// The writes of fault-free runs at one site.
#[derive(Default)]
struct UsualWrites {
    words: Words,
    has_result: bool,
}

/// What fault-free runs write.
struct Vocabulary(BTreeMap<SiteName, UsualWrites>);

/// The ways in which a write differs from those without faults.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Novelty {
    None,
    /// It has another small number, which may be a state or a gap in serial ids.
    Number,
    Clear,
}

impl Vocabulary {
    fn learn(runs: &[&History]) -> Self {
        let mut sites = BTreeMap::<_, UsualWrites>::new();
        for write in runs.iter().flat_map(|run| &run.operations).filter(|call| call.is_write()) {
            let usual = sites.entry(write.site_name()).or_default();
            usual.words.extend(words_of(&write.sent));
            usual.has_result |= !write.is_idle;
        }
        Self(sites)
    }

    /// `given` are the words of the clients' requests, which differ in every run.
    fn novelty(&self, write: &Operation, given: &Words) -> Novelty {
        let site = write.site_name();
        let words = &words_of(&write.sent) - given;
        let Some(usual) = self.0.get(&site) else {
            // Timing decides which commands share a pipeline.
            let is_pipeline = write.request.as_ref().is_some_and(|request| request.is_compound());
            let to_peer = || {
                self.0
                    .iter()
                    .filter(|(other, _)| other.role == site.role && other.peer == site.peer)
            };
            let is_known = |word: &String| to_peer().any(|(_, usual)| usual.words.contains(word));
            let is_rearranged =
                is_pipeline && words.iter().filter(|word| is_name(word)).all(is_known);
            return if is_rearranged { Novelty::None } else { Novelty::Clear };
        };
        let new = &words - &usual.words;
        if !write.is_idle && !usual.has_result || new.iter().any(|word| is_name(word)) {
            Novelty::Clear
        } else if new
            .iter()
            .any(|word| word.len() <= STATE_DIGITS_MAX && word.parse::<u8>().is_ok())
        {
            Novelty::Number
        } else {
            Novelty::None
        }
    }
}

/// A run, and the steps of its stopped jobs in the reference.
struct Stopped<'a> {
    history: &'a History,
    steps: Vec<Step<'a>>,
    usual_steps: &'a [Step<'a>],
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
    let given = sent_words(history);
    let first = attempt.map_or(0, |attempt| attempt + 1);
    let record = (first..history.operations.len()).rev().find(|index| {
        let write = &stopped.steps[*index];
        if !stopped.has_changed_data(*index) {
            return false;
        }
        let is_reaction = attempt
            .is_some_and(|attempt| stopped.reacts_to(attempt, &write.host.name, write.at_ns));
        let belongs = match vocabulary.novelty(write, &given) {
            Novelty::None => false,
            Novelty::Number => is_reaction && write.delivery.store == Some(Store::Sql),
            Novelty::Clear => is_reaction || stopped.shares_id_or_table(write),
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
        // Times have at least ten digits, and differ in each attempt.
        let identity = |call: &Operation| -> Words {
            let words = words_of(&call.sent).into_iter();
            words
                .filter(|word| has_digit(word) && (word.len() < 10 || word.parse::<u64>().is_err()))
                .collect()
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

    fn shares_id_or_table(&self, write: &Step<'_>) -> bool {
        let has_table = |step: &&Step<'_>| {
            step.shares_target(write) && step.site_name().peer == write.site_name().peer
        };
        let has_id = |step: &Step<'_>| {
            step.at_ns < write.at_ns && step.shares_value(write) && self.is_earlier_step(step)
        };
        // Without a connection, a failed attempt leaves no trace.
        let is_same_role =
            |goal: &SiteName| goal.role == write.host.role && write.goes_to(HostKind::StandIn);
        self.earlier.iter().chain(&self.later).any(has_table)
            || self.steps.iter().any(has_id)
            || self.goals.iter().any(is_same_role)
    }

    /// Whether a job was started again after an operation, and has skipped the missing write. Its steps then
    /// occur more often than in the reference, and more often than that write.
    fn is_resumed_after(&self, index: usize) -> bool {
        let later = &self.steps[index + 1..];
        let attempt_count =
            later.iter().filter(|call| self.goals.contains(&call.site_name())).count();
        self.redelivery_count(index) > attempt_count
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

    /// The number of writes after an operation that return a job which its role had received before. A script
    /// that claims jobs responds in the same way to an empty queue, so it may not be known as a claim.
    fn redelivery_count(&self, index: usize) -> usize {
        let may_deliver = |step: &&Step<'_>| {
            step.is_write()
                && !step.goes_to(HostKind::StandIn)
                && self.goals.iter().any(|goal| goal.role == step.host.role)
        };
        let usual = self
            .usual_steps
            .iter()
            .filter(may_deliver)
            .filter(|step| !step.received_values().is_empty());
        let sites: BTreeSet<_> = usual.map(|step| step.site_name()).collect();
        let jobs = |steps: &[Step<'_>]| -> Vec<_> {
            let deliveries =
                steps.iter().filter(may_deliver).filter(|step| sites.contains(&step.site_name()));
            deliveries.map(Step::received_values).filter(|values| !values.is_empty()).collect()
        };
        let earlier = jobs(&self.steps[..index]);
        // The time of the claim changes, and two jobs may have the same customer.
        let is_known = |job: &&_| {
            earlier.iter().any(|known| 2 * known.intersection(job).count() > known.len())
        };
        jobs(&self.steps[index + 1..]).iter().filter(is_known).count()
    }

    /// Whether a later response to a client has a word that a write has introduced. A retry that returns the
    /// recorded `failed` has not resumed the job.
    fn is_told(&self, index: usize, vocabulary: &Vocabulary) -> bool {
        let mut introduced = words_of(&self.steps[index].sent);
        introduced.retain(|word| {
            is_name(word) && vocabulary.0.values().all(|usual| !usual.words.contains(word))
        });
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
