//! Finds the owner of each act, in three passes.
//!
//! 1. What a handler does belongs to its request, which then *holds* the rows that it writes and the ids that it sees.
//! 2. Any other act belongs to the work that holds its row or its ids. A prepared row starts a job of its own, and so
//!    does each of a request's several unrelated rows in one table.
//! 3. The other acts of a thread, from one claim to the next, belong to the one work that those steps name.
//!
//! An async worker interleaves its jobs on one thread. Its steps then name several works, and the rest stay guesses.

use std::collections::{BTreeMap, BTreeSet};

use holdover_wire::{Cells, Change};

use super::handlers::{Act, in_order};
use super::model::{Origin, Owner, Work, WorkId, Works};
use super::touch::{RowId, TableIndex};
use super::{ids, requests};
use crate::cause::{Rhythm, Step};
use crate::history::History;
use crate::operation::HostKind;
use crate::rows::cells;
use crate::rows::table::{Table, names_table};
use crate::text::{Words, text_of};

pub(super) fn works(history: &History) -> Works {
    let acts = history.acts();
    let handlers = requests::handlers(history);
    let writes = history.writes.iter().filter_map(|write| write.call);
    let writes = writes.chain((0..acts.len()).filter(|act| acts[*act].row_write.is_some()));
    let active = writes.flat_map(|act| handlers[act]).copied().collect();
    let works = Works {
        all: requests::works(history, &active),
        owners: vec![Owner::Unknown; acts.len()],
        handled: vec![None; acts.len()],
        ..Works::default()
    };
    let mut attribution = Attribution {
        history,
        acts,
        steps: history.steps(),
        tables: history.tables.as_deref().unwrap_or_default(),
        indices: BTreeMap::new(),
        works,
        row_holders: BTreeMap::new(),
        added: BTreeMap::new(),
        constants: Words::new(),
        stretches: Vec::new(),
    };
    let facts = attribution.facts();
    let background = attribution.follow_requests(&handlers, &facts);
    attribution.follow_ids(&background, &facts);
    attribution.follow_jobs(&background, &facts);
    attribution.follow_threads();
    attribution.works
}

/// What an act says about itself.
#[derive(Default)]
struct Facts {
    ids: Words,
    rows: BTreeSet<RowId>,
    change: Change,
}

/// The acts of one thread from a claim or a vain poll to the next, with those of the servers that they call.
#[derive(Default)]
struct Stretch {
    has_claim: bool,
    acts: Vec<usize>,
}

struct Attribution<'a> {
    history: &'a History,
    acts: &'a [Act],
    steps: Vec<Step<'a>>,
    tables: &'a [Table],
    indices: BTreeMap<usize, TableIndex<'a>>,
    works: Works,
    row_holders: BTreeMap<RowId, BTreeSet<WorkId>>,
    /// The act that has added each row in the background. Other jobs may share such a row, as they do a total.
    added: BTreeMap<RowId, usize>,
    /// The ids of start-ups and vain polls, which name a worker or a queue.
    constants: Words,
    stretches: Vec<Stretch>,
}

impl Attribution<'_> {
    fn rhythm(&self, act: usize) -> Rhythm {
        self.steps.get(act).map_or(Rhythm::Occasional, |step| step.rhythm)
    }

    fn is_vain_poll(&self, act: usize) -> bool {
        self.rhythm(act) == Rhythm::Periodic && self.steps[act].is_idle
    }

    fn facts(&mut self) -> Vec<Facts> {
        let History { operations, row_writes, .. } = self.history;
        let decoded = cells::decode(operations);
        let mut all = Vec::new();
        let mut polls = BTreeSet::new();
        for (index, act) in self.acts.iter().enumerate() {
            // Most acts of a long run are vain polls, which all say the same.
            if self.is_vain_poll(index)
                && !polls.insert((act.site, operations[index].delivery.connection))
            {
                all.push(Facts::default());
                continue;
            }
            let write = act.row_write.map(|write| &row_writes[write]);
            let call = operations.get(index);
            let cells = decoded.get(index).or(write.map(|write| &write.cells));
            let access =
                write.map(|write| &write.access).or(call.and_then(|call| call.access.as_ref()));
            let mut facts = Facts::default();
            if let (Some(Some(cells)), Some(access)) = (cells, access) {
                facts.ids = ids_of(cells);
                facts.change = access.change;
                let name = write.map_or(&access.collection, |write| &write.table);
                let is_own =
                    |table: &Table| table.role == access.store && names_table(name, &table.path);
                if call.is_none_or(|call| !call.is_idle)
                    && let Some(table) = self.tables.iter().position(is_own)
                {
                    let entry = self.indices.entry(table);
                    let rows = entry
                        .or_insert_with(|| TableIndex::new(table, &self.tables[table], row_writes));
                    facts.rows = rows.touched(cells, access.change);
                }
            } else if let Some(call) = call {
                facts.ids =
                    ids::of(&format!("{} {}", text_of(&call.sent), text_of(&call.returned)));
            }
            if let [row] = Vec::from_iter(&facts.rows)[..] {
                facts.ids.extend(row.ids(self.tables));
            }
            if write.is_some() {
                for row in &facts.rows {
                    self.works.writers.entry(row.clone()).or_default().push(index);
                }
            }
            all.push(facts);
        }
        all
    }

    /// Returns the acts that no client has asked for, in order.
    fn follow_requests(&mut self, handlers: &[&[usize]], facts: &[Facts]) -> Vec<usize> {
        for (index, work) in self.works.all.iter().enumerate() {
            for call in &work.calls {
                self.works.owners[*call] = Owner::Known([index].into());
            }
        }
        let start_ns = self.history.start_ns();
        let mut background = Vec::new();
        let mut is_requested = vec![false; self.acts.len()];
        for act in in_order(self.acts) {
            let Facts { ids, rows, change } = &facts[act];
            let likeness = |request: &usize| facts[*request].ids.intersection(ids).count();
            let best = handlers[act].iter().map(likeness).max();
            let mut handled = handlers[act].to_vec();
            handled.retain(|request| Some(likeness(request)) == best);
            // Of a write and a poll for its result, the write has caused the act.
            let likeliest = handled.iter().max_by_key(|request| self.steps[**request].writes);
            self.works.handled[act] = likeliest.copied();
            is_requested[act] = self.acts[act].host.kind == HostKind::Client
                || likeliest.is_some_and(|request| is_requested[*request]);
            if !is_requested[act] {
                let is_constant = self.is_vain_poll(act) || self.acts[act].at_ns < start_ns;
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

    fn follow_ids(&mut self, background: &[usize], facts: &[Facts]) {
        // The latest stretch of each thread, with its time, and the stretch of each act.
        let mut open = BTreeMap::new();
        let mut places = BTreeMap::new();
        for &act in background {
            let Act { host, thread, at_ns, .. } = &self.acts[act];
            let caller = self.works.handled[act].and_then(|request| places.get(&request).copied());
            let latest = if caller.is_none() { open.remove(&(&host.name, thread)) } else { None };
            if self.is_vain_poll(act) {
                continue;
            }
            // A provider's event starts an attempt, as a delivery does.
            let is_claim = self.rhythm(act) == Rhythm::Claim || host.kind == HostKind::StandIn;
            let latest = latest.filter(|(_, since_ns)| {
                !is_claim && !self.history.has_stopped(&host.name, [*since_ns, *at_ns])
            });
            let stretch = caller.or(latest.map(|(stretch, _)| stretch)).unwrap_or_else(|| {
                self.stretches.push(Stretch { has_claim: is_claim, acts: Vec::new() });
                self.stretches.len() - 1
            });
            if caller.is_none() {
                open.insert((&host.name, thread), (stretch, *at_ns));
            }
            places.insert(act, stretch);
            let mut owner = self.named_by(act, &facts[act]);
            if let Some(job) = self.start_job(act, &facts[act], &owner, stretch) {
                owner = Owner::Known([job].into());
            }
            self.adopt(act, &facts[act], &owner);
            if owner.known().is_some() || self.rhythm(act) != Rhythm::Periodic {
                self.stretches[stretch].acts.push(act);
            }
            self.works.owners[act] = owner;
        }
    }

    /// A blocking read may return a job that was requested after it began.
    fn end_ns(&self, act: usize) -> u64 {
        self.steps.get(act).map_or(self.acts[act].at_ns, |step| step.end_ns())
    }

    fn named_by(&self, act: usize, facts: &Facts) -> Owner {
        let end_ns = self.end_ns(act);
        let by_ids = self.works.holder(&facts.ids, end_ns);
        let holders = facts.rows.iter().filter_map(|row| self.row_holders.get(row)).flatten();
        let holders: BTreeSet<_> =
            holders.copied().filter(|work| self.works.all[*work].start_ns <= end_ns).collect();
        if holders.is_empty() {
            let enqueue = facts.rows.first().and_then(|row| self.added.get(row));
            return match enqueue {
                Some(enqueue) if self.rhythm(act) == Rhythm::Claim && facts.rows.len() == 1 => {
                    self.works.owners[*enqueue].clone().or(by_ids)
                }
                _ => by_ids,
            };
        }
        // Equal insertions may each have made any of their rows.
        let is_ambiguous = |row: &RowId| {
            let writers =
                self.works.writers(row).iter().filter_map(|act| self.acts[*act].row_write);
            let changes = writers.map(|write| self.history.row_writes[write].access.change);
            changes.filter(|change| *change == Change::Add).count() > 1
        };
        if holders.len() > 1 && (facts.rows.len() > 1 || facts.rows.iter().any(is_ambiguous)) {
            return Owner::Guessed(holders);
        }
        Owner::Known(holders)
    }

    /// Starts a job if an act takes up a row that is not the whole work of any request.
    fn start_job(
        &mut self,
        act: usize,
        facts: &Facts,
        owner: &Owner,
        stretch: usize,
    ) -> Option<WorkId> {
        let [row] = Vec::from_iter(&facts.rows)[..] else { return None };
        let takes_row = match self.rhythm(act) {
            Rhythm::Claim => true,
            Rhythm::Occasional => facts.change == Change::Set,
            Rhythm::Periodic => false,
        };
        let origin = Origin::Job(self.tables[row.table].name.clone());
        let index = &self.indices[&row.table];
        let parents = index.parents(row);
        let others =
            self.row_holders.iter().filter(|(other, _)| other.table == row.table && *other != row);
        let holders = self.row_holders.get(row);
        let parent = match Vec::from_iter(holders.into_iter().flatten())[..] {
            _ if !takes_row || self.added.contains_key(row) => return None,
            [] if owner.known().is_none() => None,
            [request] if !self.works.all[*request].calls.is_empty() => Some(*request),
            _ => return None,
        };
        let is_of_parent =
            |work: &WorkId| Some(*work) == parent || self.works.all[*work].parent == parent;
        let (related, unrelated): (Vec<_>, Vec<_>) = others
            .filter(|(_, works)| works.iter().any(is_of_parent))
            .partition(|(other, _)| !index.parents(other).is_disjoint(&parents));
        // The steps of one workflow have a common parent row.
        if parent.is_some() && (unrelated.is_empty() || !related.is_empty()) {
            return None;
        }
        // A job that is under way may update other rows, such as those of the stock.
        let earlier = self.stretches[stretch].acts.iter().rev();
        let current = earlier.filter_map(|act| self.works.owners[*act].known()?.first()).next();
        if current
            .is_some_and(|work| Some(*work) != parent && self.works.all[*work].origin != origin)
        {
            return None;
        }
        let job = self.works.all.len();
        let given = &index.ids(row) | &row.ids(self.tables);
        self.works.all.push(Work {
            origin,
            start_ns: 0,
            calls: Vec::new(),
            parent,
            prerequisites: related.into_iter().flat_map(|(_, works)| works).copied().collect(),
            given,
            returned: Words::new(),
        });
        self.row_holders.insert(row.clone(), [job].into());
        Some(job)
    }

    /// Gives a work the row that it has claimed, and the ids that it is the first to have.
    fn adopt(&mut self, act: usize, facts: &Facts, owner: &Owner) {
        if facts.change == Change::Add {
            self.added.extend(facts.rows.iter().map(|row| (row.clone(), act)));
        }
        let Some(works) = owner.known() else { return };
        for id in facts.ids.iter().filter(|id| ids::is_unique(id) && !self.constants.contains(*id))
        {
            self.works.holders.entry(id.clone()).or_insert_with(|| works.clone());
        }
        if let ([row], Rhythm::Claim) = (&Vec::from_iter(&facts.rows)[..], self.rhythm(act)) {
            self.row_holders.entry(RowId::clone(row)).or_insert_with(|| works.clone());
        }
    }

    /// Lets each job hold the ids of its row in the place of its request, and looks at the earlier acts again.
    fn follow_jobs(&mut self, background: &[usize], facts: &[Facts]) {
        let Works { all, holders, .. } = &mut self.works;
        let jobs: Vec<_> =
            all.iter().enumerate().filter(|(_, work)| work.calls.is_empty()).collect();
        if jobs.is_empty() {
            return;
        }
        for (index, job) in jobs {
            for id in &job.given {
                let works = holders.entry(id.clone()).or_default();
                works.retain(|work| Some(*work) != job.parent);
                works.insert(index);
            }
        }
        let batches: BTreeSet<_> = all.iter().filter_map(|work| work.parent).collect();
        for &act in background {
            if self.works.owners[act].known().is_none_or(|works| works.is_subset(&batches)) {
                let owner = match self.named_by(act, &facts[act]) {
                    Owner::Known(works) if works.is_subset(&batches) => Owner::Guessed(works),
                    owner => owner,
                };
                self.adopt(act, &facts[act], &owner);
                self.works.owners[act] = owner;
            }
        }
    }

    fn follow_threads(&mut self) {
        for Stretch { has_claim, acts } in &self.stretches {
            let owners = &mut self.works.owners;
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

/// The names of the columns count only as the nouns of small numbers.
fn ids_of(cells: &Cells) -> Words {
    let rows = [&cells.conditions].into_iter().chain(&cells.written).chain(&cells.returned);
    let ids = rows.flatten().flat_map(|cell| {
        let column = cell.column.as_deref().unwrap_or_default();
        &ids::of(&format!("{column} {}", cell.value)) - &ids::of(column)
    });
    ids.collect()
}
