//! The works of one run, and the owner of each act.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use super::handlers::Act;
use super::ids;
use super::touch::RowId;
use crate::operation::SiteName;
use crate::text::{Words, has_digit};

/// The index of a work in its run.
pub(crate) type WorkId = usize;

/// What has started a work. It is the same in every run of a workload.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Origin {
    /// A client's request at this site.
    Request(SiteName),
    /// A row of the table with this name, which was prepared or is one of a request's several jobs.
    Job(String),
}

/// A request or a job, with every change that it causes.
#[derive(Debug)]
pub(crate) struct Work {
    pub(crate) origin: Origin,
    pub(super) start_ns: u64,
    /// The indices of the client's calls: each attempt at a request, or each command of an enqueue.
    pub(crate) calls: Vec<usize>,
    /// The request that has made a job.
    pub(crate) parent: Option<WorkId>,
    /// The works whose failure may rightly stop this one, as that of an order stops its payment.
    pub(super) prerequisites: BTreeSet<WorkId>,
    /// The ids in its request or its row.
    pub(super) given: Words,
    /// The further ids in the response.
    pub(super) returned: Words,
}

impl Work {
    /// Whether no fact shows what has started it.
    fn is_orphan(&self) -> bool {
        self.calls.is_empty() && self.parent.is_none()
    }
}

/// The work to which something belongs.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) enum Owner {
    /// The facts show it. There are several if they have all written the row that it is about.
    Known(BTreeSet<WorkId>),
    /// It is probably one of these.
    Guessed(BTreeSet<WorkId>),
    #[default]
    Unknown,
}

impl Owner {
    pub(super) fn guessed(works: BTreeSet<WorkId>) -> Self {
        if works.is_empty() { Self::Unknown } else { Self::Guessed(works) }
    }

    pub(crate) fn known(&self) -> Option<&BTreeSet<WorkId>> {
        match self {
            Self::Known(works) => Some(works),
            Self::Guessed(_) | Self::Unknown => None,
        }
    }

    pub(crate) fn candidates(&self) -> BTreeSet<WorkId> {
        match self {
            Self::Known(works) | Self::Guessed(works) => works.clone(),
            Self::Unknown => BTreeSet::new(),
        }
    }

    /// The more certain of two, or both guesses.
    #[must_use]
    pub(crate) fn or(self, other: Self) -> Self {
        match (self, other) {
            (known @ Self::Known(_), _) | (_, known @ Self::Known(_)) => known,
            (own, other) => Self::guessed(&own.candidates() | &other.candidates()),
        }
    }
}

/// Whether something belongs to some works. The closest comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Relation {
    Same,
    Uncertain,
    Apart,
}

/// Who makes an attempt: a role that handles a request, or else works in the background.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Actor {
    pub(super) role: Arc<str>,
    pub(super) request: Option<usize>,
    /// The works for which it acts, if they are known.
    pub(super) works: Option<BTreeSet<WorkId>>,
}

/// The model of one run.
#[derive(Default, Debug)]
pub(crate) struct Works {
    pub(crate) all: Vec<Work>,
    /// The owner of each [act](Act).
    pub(crate) owners: Vec<Owner>,
    /// The request that each act has handled.
    pub(crate) handled: Vec<Option<usize>>,
    /// The works that have each id.
    pub(super) holders: BTreeMap<String, BTreeSet<WorkId>>,
    /// The acts that have written each row.
    pub(super) writers: BTreeMap<RowId, Vec<usize>>,
    /// The polls and deliveries that have brought a job, in order.
    pub(super) claims: Vec<usize>,
    /// The acts of each attempt that a rule has asked for.
    pub(super) attempts: Mutex<BTreeMap<Actor, Arc<[usize]>>>,
}

impl Works {
    /// The claims that are known to have started an attempt at a work, in order.
    pub(crate) fn claims_of(&self, owner: &Owner) -> impl Iterator<Item = usize> {
        let claims = self.claims.iter().copied();
        claims.filter(|claim| self.relation_between(&self.owners[*claim], owner) == Relation::Same)
    }

    /// The attempt to which the act `own` belongs, as indices of the run's `acts`. Each is found once.
    pub(super) fn attempt(&self, own: usize, acts: &[Act]) -> Arc<[usize]> {
        let role = &acts[own].host.role;
        let request = self.handled[own];
        let owner = &self.owners[own];
        let is_member = |act: &usize| {
            acts[*act].host.role == *role
                && self.handled[*act] == request
                && (request.is_some()
                    || self.relation_between(&self.owners[*act], owner) != Relation::Apart)
        };
        let actor = Actor { role: Arc::clone(role), request, works: owner.known().cloned() };
        let mut attempts = self.attempts.lock().unwrap_or_else(PoisonError::into_inner);
        let members = || (0..acts.len()).filter(is_member).collect();
        Arc::clone(attempts.entry(actor).or_insert_with(members))
    }

    pub(crate) fn writers(&self, row: &RowId) -> &[usize] {
        self.writers.get(row).map_or(&[], Vec::as_slice)
    }

    /// The work that a text names.
    pub(crate) fn named_in(&self, text: &str) -> Owner {
        self.holder(&ids::of(text), u64::MAX)
    }

    /// The work that some ids name, among those that have started by a time.
    ///
    /// A work is ruled out if another has all of its ids and more. One that remains alone is known if an id
    /// [identifies](Self::identifies) it.
    pub(super) fn holder(&self, ids: &Words, at_ns: u64) -> Owner {
        let mut matches = BTreeMap::<_, BTreeSet<&str>>::new();
        for id in ids {
            for work in self.holders.get(id).into_iter().flatten() {
                if self.all[*work].start_ns <= at_ns {
                    matches.entry(*work).or_default().insert(id);
                }
            }
        }
        let distinct: BTreeSet<_> = matches.values().collect();
        let is_best = |own: &BTreeSet<&str>| {
            distinct.iter().all(|other| other.len() <= own.len() || !own.is_subset(other))
        };
        let best: Vec<_> = matches.iter().filter(|(_, own)| is_best(own)).collect();
        let works = best.iter().map(|(work, _)| **work).collect();
        match best[..] {
            [(work, own)] if own.iter().any(|id| self.identifies(id, *work)) => Owner::Known(works),
            _ => Owner::guessed(works),
        }
    }

    /// Whether an id tells a work from another of its origin. If it has no such sibling, the id must look like one.
    fn identifies(&self, id: &str, work: WorkId) -> bool {
        let Work { origin, given, returned, .. } = &self.all[work];
        let siblings = self.of_origin(origin);
        if siblings.len() > 1 {
            return siblings.iter().any(|other| !self.holders[id].contains(other));
        }
        has_digit(id) && (!ids::is_small_number(id) || given.contains(id) || returned.contains(id))
    }

    pub(super) fn of_origin(&self, origin: &Origin) -> Vec<WorkId> {
        (0..self.all.len()).filter(|work| self.all[*work].origin == *origin).collect()
    }

    /// The owner in this run that corresponds to one in another. It is empty if this run lacks that work.
    pub(crate) fn counterpart(&self, owner: &Owner, other: &Self) -> Owner {
        let works = owner.candidates().into_iter().filter_map(|work| self.find(work, other));
        let works: BTreeSet<_> = works.collect();
        let is_job = |work: &WorkId| matches!(other.all[*work].origin, Origin::Job(_));
        match owner {
            Owner::Known(own) if !works.is_empty() || !own.iter().any(is_job) => {
                Owner::Known(works)
            }
            Owner::Known(_) | Owner::Guessed(_) | Owner::Unknown => Owner::guessed(works),
        }
    }

    /// The most similar work of the same origin. Their order breaks a tie.
    fn find(&self, work: WorkId, other: &Self) -> Option<WorkId> {
        let nearest = |works: &Self, work: WorkId, from: &Self| {
            let Work { origin, given, .. } = &from.all[work];
            let place = from.of_origin(origin).partition_point(|earlier| *earlier < work);
            let alike = works.of_origin(origin).into_iter().enumerate();
            let distances = alike.map(|(index, own)| {
                let shared_count = works.all[own].given.intersection(given).count();
                (std::cmp::Reverse(shared_count), index.abs_diff(place), own)
            });
            distances.min().map(|(shared_count, _, own)| (shared_count, own))
        };
        let Some((shared_count, found)) = nearest(self, work, other) else {
            return self.find(other.all[work].parent?, other);
        };
        // Otherwise it is the counterpart of another work.
        (nearest(other, found, self)?.0 == shared_count).then_some(found)
    }

    /// Whether something is a part of `works`. A request and its job count as one, but two of its jobs do not.
    pub(crate) fn relation(&self, owner: &Owner, works: &BTreeSet<WorkId>) -> Relation {
        let of_work = |own: WorkId| {
            works.iter().map(|work| self.relation_of(own, *work)).min().unwrap_or(Relation::Apart)
        };
        let relations: BTreeSet<_> = match owner {
            Owner::Known(own) => own.iter().copied().map(of_work).collect(),
            Owner::Guessed(_) | Owner::Unknown => (0..self.all.len()).map(of_work).collect(),
        };
        match Vec::from_iter(relations)[..] {
            [relation] => relation,
            // What servers do without any request or job is one work.
            [] if self.all.is_empty() => Relation::Same,
            _ => Relation::Uncertain,
        }
    }

    /// Whether two things belong to one work.
    pub(crate) fn relation_between(&self, owner: &Owner, other: &Owner) -> Relation {
        match other.known() {
            _ if self.all.len() <= 1 => Relation::Same,
            Some(works) => self.relation(owner, works),
            None => Relation::Uncertain,
        }
    }

    fn relation_of(&self, own_id: WorkId, other_id: WorkId) -> Relation {
        let own = &self.all[own_id];
        let other = &self.all[other_id];
        let may_be_one = own.is_orphan()
            || other.is_orphan()
            || own.parent.is_some() && own.parent == other.parent;
        if own_id == other_id || own.parent == Some(other_id) || other.parent == Some(own_id) {
            Relation::Same
        } else if own.prerequisites.contains(&other_id) || may_be_one && own.origin != other.origin
        {
            Relation::Uncertain
        } else {
            Relation::Apart
        }
    }
}
