//! Finds the owner of each act, in three passes.
//!
//! 1. What a handler does belongs to its request, which then *holds* the rows that it writes and the ids that it sees.
//! 2. Any other act belongs to the work that holds its row or its ids.
//! 3. The other acts of a thread, from one claim to the next, belong to the one work that those steps name.
//!
//! An async worker interleaves its jobs on one thread. Its steps then name several works, and the rest stay guesses.
//! Last, the [jobs](super::jobs) are split off.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use holdover_wire::Change;

use super::facts::{ActFacts, Facts, Stretch};
use super::handlers::{Act, in_order};
use super::model::{Owner, WorkId, Works};
use super::touch::RowId;
use super::{ids, jobs, requests};
use crate::cause::Rhythm;
use crate::history::History;
use crate::operation::HostKind;
use crate::text::Words;

pub(super) fn works(history: &History) -> Works {
    let acts = history.acts();
    let handlers = requests::handlers(history);
    let writes = history.writes.iter().filter_map(|write| write.call);
    let writes = writes.chain((0..acts.len()).filter(|act| acts[*act].row_write.is_some()));
    let active = writes.flat_map(|act| handlers[act]).copied().collect();
    let mut works = Works {
        all: requests::works(history, &active),
        owners: vec![Owner::Unknown; acts.len()],
        handled: vec![None; acts.len()],
        ..Works::default()
    };
    let facts = Facts::of(history);
    works.claims = (0..acts.len()).filter(|act| facts.acts[*act].rhythm == Rhythm::Claim).collect();
    for act in (0..acts.len()).filter(|act| acts[*act].row_write.is_some()) {
        for row in &facts.acts[act].rows {
            works.writers.entry(row.clone()).or_default().push(act);
        }
    }
    let mut attribution = Attribution {
        history,
        acts,
        facts: &facts.acts,
        works,
        row_holders: BTreeMap::new(),
        added: BTreeMap::new(),
        constants: Words::new(),
        stretches: Vec::new(),
    };
    let background = attribution.follow_requests(&handlers);
    attribution.follow_ids(&background);
    attribution.follow_threads();
    jobs::split(&mut attribution.works, history, &facts, &attribution.stretches);
    attribution.works
}

struct Attribution<'a> {
    history: &'a History,
    acts: &'a [Act],
    facts: &'a [ActFacts],
    works: Works,
    row_holders: BTreeMap<RowId, BTreeSet<WorkId>>,
    /// The act that has added each row in the background. Other jobs may share such a row, as they do a total.
    added: BTreeMap<RowId, usize>,
    /// The ids of start-ups and vain polls, which name a worker or a queue.
    constants: Words,
    stretches: Vec<Stretch>,
}

impl Attribution<'_> {
    /// Returns the acts that no client has asked for, in order.
    fn follow_requests(&mut self, handlers: &[&[usize]]) -> Vec<usize> {
        let facts = self.facts;
        for (index, work) in self.works.all.iter().enumerate() {
            for call in &work.calls {
                self.works.owners[*call] = Owner::Known([index].into());
            }
        }
        let start_ns = self.history.start_ns();
        let mut background = Vec::new();
        let mut is_requested = vec![false; self.acts.len()];
        for act in in_order(self.acts) {
            let ActFacts { ids, rows, change, .. } = &facts[act];
            let likeness = |request: &usize| facts[*request].ids.intersection(ids).count();
            let best = handlers[act].iter().map(likeness).max();
            let mut handled = handlers[act].to_vec();
            handled.retain(|request| Some(likeness(request)) == best);
            // Of a write and a poll for its result, the write has caused the act.
            let likeliest =
                handled.iter().max_by_key(|request| self.history.operations[**request].writes);
            self.works.handled[act] = likeliest.copied();
            is_requested[act] = self.acts[act].host.kind == HostKind::Client
                || likeliest.is_some_and(|request| is_requested[*request]);
            if !is_requested[act] {
                let is_constant = facts[act].is_vain_poll || self.acts[act].at_ns < start_ns;
                // What a job says first, such as `paid`, names no request that reads it later.
                let unheld = ids.iter().filter(|id| !self.works.holders.contains_key(*id));
                self.constants
                    .extend(unheld.filter(|id| is_constant || !ids::is_unique(id)).cloned());
                background.push(act);
                continue;
            }
            if let Some(request) = likeliest {
                let owners = handled.iter().map(|request| &self.works.owners[*request]);
                let candidates = owners.flat_map(Owner::candidates).collect();
                let owner = &self.works.owners[*request];
                let is_clear = owner.candidates() == candidates;
                self.works.owners[act] =
                    if is_clear { owner.clone() } else { Owner::guessed(candidates) };
            }
            let Some(works) = self.works.owners[act].known().cloned() else { continue };
            // A query may list the data of other works.
            if *change != Change::Read {
                let is_given = self.acts[act].host.kind == HostKind::Client;
                for id in ids.iter().filter(|id| is_given || !self.constants.contains(*id)) {
                    self.works.holders.entry(id.clone()).or_default().extend(&works);
                }
                for row in rows {
                    self.row_holders.entry(row.clone()).or_default().extend(&works);
                }
            }
        }
        background
    }

    fn follow_ids(&mut self, background: &[usize]) {
        let facts = self.facts;
        // The latest stretch of each thread, with its time, and the stretch of each act.
        let mut open = BTreeMap::new();
        let mut places = BTreeMap::new();
        for &act in background {
            let Act { host, thread, at_ns, .. } = &self.acts[act];
            let caller = self.works.handled[act].and_then(|request| places.get(&request).copied());
            let latest = if caller.is_none() { open.remove(&(&host.name, thread)) } else { None };
            if facts[act].is_vain_poll {
                continue;
            }
            // A provider's event starts an attempt, as a delivery does.
            let is_claim = facts[act].rhythm == Rhythm::Claim || host.kind == HostKind::StandIn;
            let latest = latest.filter(|(_, since_ns)| {
                !is_claim && !self.history.has_stopped(&host.name, [*since_ns, *at_ns])
            });
            let stretch = caller.or(latest.map(|(stretch, _)| stretch)).unwrap_or_else(|| {
                self.stretches
                    .push(Stretch { has_claim: is_claim && !facts[act].is_list, acts: Vec::new() });
                self.stretches.len() - 1
            });
            if caller.is_none() {
                open.insert((&host.name, thread), (stretch, *at_ns));
            }
            places.insert(act, stretch);
            let owner = self.named_by(&facts[act]);
            self.adopt(act, &facts[act], &owner);
            if owner.known().is_some() || facts[act].rhythm != Rhythm::Periodic {
                self.stretches[stretch].acts.push(act);
            }
            self.works.owners[act] = owner;
        }
    }

    fn named_by(&self, facts: &ActFacts) -> Owner {
        let end_ns = facts.end_ns;
        let by_ids = self.works.holder(&facts.ids, end_ns);
        let holders = facts.rows.iter().filter_map(|row| self.row_holders.get(row)).flatten();
        let holders: BTreeSet<_> =
            holders.copied().filter(|work| self.works.all[*work].start_ns <= end_ns).collect();
        if holders.is_empty() {
            let enqueue = facts.only_row().and_then(|row| self.added.get(row));
            return match enqueue {
                Some(enqueue) if facts.rhythm == Rhythm::Claim => {
                    self.works.owners[*enqueue].clone().or(by_ids)
                }
                _ => by_ids,
            };
        }
        // Equal insertions may each have made any of their rows.
        let is_ambiguous = |row: &RowId| {
            self.works
                .writers(row)
                .iter()
                .filter(|act| self.facts[**act].change == Change::Add)
                .count()
                > 1
        };
        if holders.len() > 1 && (facts.rows.len() > 1 || facts.rows.iter().any(is_ambiguous)) {
            return Owner::Guessed(holders);
        }
        Owner::Known(holders)
    }

    /// Gives a work the row that it has claimed, and the ids that it is the first to have.
    fn adopt(&mut self, act: usize, facts: &ActFacts, owner: &Owner) {
        if facts.change == Change::Add {
            self.added.extend(facts.rows.iter().map(|row| (row.clone(), act)));
        }
        let Some(works) = owner.known() else { return };
        for id in facts.ids.iter().filter(|id| ids::is_unique(id) && !self.constants.contains(*id))
        {
            self.works.holders.entry(id.clone()).or_insert_with(|| works.clone());
        }
        if let (Some(row), Rhythm::Claim) = (facts.only_row(), facts.rhythm) {
            self.row_holders.entry(row.clone()).or_insert_with(|| works.clone());
        }
    }

    /// The times at which each work has a running job: from a claim to the last write to the claimed row. Without such
    /// a write, nothing shows its end.
    fn attempt_spans_ns(&self) -> BTreeMap<WorkId, Vec<RangeInclusive<u64>>> {
        let mut spans_ns = BTreeMap::<_, Vec<_>>::new();
        let attempts = self.stretches.iter().filter(|stretch| stretch.has_claim);
        for &claim in attempts.filter_map(|stretch| stretch.acts.first()) {
            let writers = self.facts[claim].only_row().map(|row| self.works.writers(row));
            let last_ns = writers.into_iter().flatten().map(|act| self.acts[*act].at_ns).max();
            let from_ns = self.acts[claim].at_ns;
            let until_ns = last_ns.filter(|last_ns| *last_ns > from_ns).unwrap_or(u64::MAX);
            for work in self.works.owners[claim].known().into_iter().flatten() {
                spans_ns.entry(*work).or_default().push(from_ns..=until_ns);
            }
        }
        spans_ns
    }

    fn follow_threads(&mut self) {
        let spans_ns = self.attempt_spans_ns();
        let Works { all, owners, .. } = &mut self.works;
        for Stretch { has_claim, acts } in &self.stretches {
            // A job also updates the rows of requests that have no job just then, such as the account of a sign-up.
            if *has_claim
                && let Some(job) = acts.first().and_then(|claim| owners[*claim].known()).cloned()
            {
                for act in acts {
                    let has_no_job = |work: &WorkId| {
                        let mut attempts = spans_ns.get(work).into_iter().flatten();
                        !attempts.any(|span_ns| span_ns.contains(&self.acts[*act].at_ns))
                            && job.iter().all(|own| all[*own].origin != all[*work].origin)
                    };
                    if owners[*act].known().is_some_and(|works| works.iter().all(has_no_job)) {
                        owners[*act] = Owner::Known(job.clone());
                    }
                }
            }
            let named = acts.iter().enumerate();
            let named: Vec<_> = named
                .filter_map(|(place, act)| Some((place, owners[*act].known()?.clone())))
                .collect();
            let common =
                named.iter().map(|(_, works)| works.clone()).reduce(|one, other| &one & &other);
            if let Some(works) = common.filter(|works| *has_claim && !works.is_empty()) {
                for act in acts {
                    owners[*act] = Owner::Known(works.clone());
                }
                continue;
            }
            for (place, act) in acts.iter().enumerate() {
                let (earlier, later) = named.split_at(named.partition_point(|(at, _)| *at < place));
                let around = match [earlier.last(), later.first()] {
                    [Some((_, before)), Some((_, after))] if before == after => {
                        Owner::Known(before.clone())
                    }
                    sides => Owner::guessed(
                        sides.into_iter().flatten().flat_map(|(_, works)| works).copied().collect(),
                    ),
                };
                owners[*act] = owners[*act].clone().or(around);
            }
        }
    }
}
