//! The depth of each step of a fault-free run.
//!
//! An effect is an event that a rule watches or, if no server prints one, a write that the clients
//! cause. From each effect, the search follows the request that its host was handling, the job of the
//! caller, and the queue from which that job came. A write to a compared table is an effect too.
//!
//! If a destination is known, by its name or from its receipts, its writes come first. The other receipts and writes
//! only coordinate the workers.

mod concurrent;
pub(super) mod destinations;
mod entries;
mod operations;

use std::collections::{BTreeMap, BTreeSet};

use holdover_events::event::EventKind;
use holdover_history::HostKind;
use holdover_history::cause::{self, Job, Rhythm, Step, series};

use super::handler;
use super::relation::{EarlyWrite, Part, Relation};
use super::site::Occurrence;
use crate::database::Database;
use crate::rule::Rules;
use crate::search::census::{Census, Moment, TimedMoment};
use crate::search::sites::TRAILING_US;
use crate::stand_in::Write;
use crate::system::Depth;
use crate::world::Record;

/// The most services and queues between an effect and a job of the first depth.
const HOPS_MAX: usize = 2;

/// The reads and the writes on each side of an effect that belong to the first depth. A whole
/// application's job has dozens, of which the nearest decide whether the effect repeats.
const NEAR_READS: usize = 2;
const NEAR_WRITES: usize = 4;

/// Effects with the same site and cause are followed this often, in case their jobs differ.
const ALIKE_MAX: usize = 3;

/// Only this many events are tested for the importance of their order, because each test replays them all.
const REORDERED_MAX: usize = 64;

/// Sets the relation of every occurrence of a run. `rules` returns rules that have seen no event.
pub(super) fn assign(
    all: &mut [Occurrence<'_>],
    census: &Census,
    databases: &[Database],
    has_tests: bool,
    rules: &dyn Fn() -> Rules,
) {
    let operations = operations::of(all, census);
    let steps = cause::steps(&operations, census.injectable_until_us.saturating_mul(1_000));
    for (one, step) in all.iter_mut().zip(&steps) {
        one.is_in_handler = step.parent.is_some();
    }
    for (index, step) in steps.iter().enumerate() {
        if let Some(write) = step.parent
            && receipt_kind(&all[index]) == Some(EventKind::EffectCommitted)
        {
            all[write].is_to_destination = true;
        }
    }
    let mut marks = Marks {
        steps: &steps,
        all,
        census,
        relations: outer_depths(&steps, all, census).into_iter().map(Relation::at).collect(),
        early_writes: BTreeMap::new(),
        checks: BTreeMap::new(),
        interim_packets: BTreeMap::new(),
        is_superseded: false,
    };
    marks.effects(rules);
    marks.progress_events();
    marks.rows(databases);
    marks.webhooks();
    let series = series::starts(&steps);
    let Marks { relations, mut early_writes, mut checks, interim_packets, .. } = marks;
    for (index, (one, relation)) in all.iter_mut().zip(relations).enumerate() {
        (one.relation, one.early_write) = (relation, early_writes.remove(&index));
        one.checked = checks.remove(&index);
        one.series = series[index];
        one.interim_packets = interim_packets.get(&index).copied().unwrap_or(0);
    }
    concurrent::assign(all, &steps);
    if has_tests {
        entries::assign(all, &steps);
    }
}

/// The kind of a built-in event.
fn receipt_kind(occurrence: &Occurrence<'_>) -> Option<EventKind> {
    Some(occurrence.census.records.get(occurrence.site.moment)?.event.known()?.kind())
}

/// Tells the workload from start-up and housekeeping. A step of unknown cause counts as workload.
fn outer_depths(steps: &[Step<'_>], all: &[Occurrence<'_>], census: &Census) -> Vec<Depth> {
    let is_client = |step: &Step<'_>| step.host.kind == HostKind::Client;
    let starts_ns = steps.iter().find(|step| is_client(step)).map_or(0, |step| step.at_ns);
    let is_given_work = |step: &Step<'_>| {
        step.end_ns() >= starts_ns && (step.rhythm == Rhythm::Claim || step.parent.is_some())
    };
    // The first time at which each role had work, and whether it takes any from a queue.
    let mut roles = BTreeMap::new();
    for (step, one) in steps.iter().zip(all).filter(|(step, _)| is_given_work(step)) {
        let (_, has_queue) = roles.entry(&one.key.role).or_insert((step.at_ns, false));
        *has_queue |= step.rhythm == Rhythm::Claim;
    }
    let depth = |(step, one): (&Step<'_>, &Occurrence<'_>)| {
        let (first_ns, may_work_late) =
            roles.get(&one.key.role).copied().unwrap_or((starts_ns, true));
        let is_workload = if census.is_booting(one.site.moment) {
            false
        } else if is_client(step) || is_given_work(step) {
            true
        } else if step.rhythm == Rhythm::Periodic {
            // It may renew a lease.
            step.is_write() && !step.is_idle
        } else {
            step.at_ns >= first_ns
                && (may_work_late || one.site.at_us <= census.busy_until_us + TRAILING_US)
        };
        if is_workload { Depth::Workload } else { Depth::All }
    };
    steps.iter().zip(all).map(depth).collect()
}

/// The findings so far, by the index of their step.
struct Marks<'a> {
    steps: &'a [Step<'a>],
    all: &'a [Occurrence<'a>],
    census: &'a Census,
    relations: Vec<Relation>,
    early_writes: BTreeMap<usize, EarlyWrite>,
    checks: BTreeMap<usize, TimedMoment>,
    interim_packets: BTreeMap<usize, usize>,
    /// See [`Relation::is_superseded`], for the effect that is being followed.
    is_superseded: bool,
}

impl Marks<'_> {
    fn is_client(&self, index: usize) -> bool {
        self.steps[index].host.kind == HostKind::Client
    }

    fn effects(&mut self, rules: &dyn Fn() -> Rules) {
        let census = self.census;
        let all = self.all;
        let record = |index: &usize| census.records.get(all[*index].site.moment);
        let printed = self.sample(|index| record(&index).is_some());
        let mut events = printed.clone();
        events.retain(|index| record(index).is_some_and(|record| rules().watch(record)));
        let has_server_event = events.iter().any(|index| !self.is_client(*index));
        let has_destination = all.iter().any(|one| one.is_to_destination);
        for write in self.sample(|index| all[index].is_to_destination) {
            self.is_superseded = destinations::is_overwritten(all, write);
            let part = if all[write].is_uncommitted() { Part::Other } else { Part::Effect };
            self.request(write, part, 0);
        }
        if !has_server_event {
            self.writes(usize::from(has_destination));
        }
        let superseded = self.superseded(rules);
        events.extend(superseded.iter().filter(|index| !printed.contains(index)));
        // The event of a `never` rule is absent, so the others are the only landmarks.
        for event in if events.is_empty() { printed } else { events } {
            self.is_superseded = superseded.contains(&event);
            let kind = receipt_kind(&all[event]);
            let coordinates =
                has_destination && kind.is_some_and(|kind| kind != EventKind::EffectCommitted);
            let is_remote = coordinates || (has_server_event && self.is_client(event));
            self.event(event, usize::from(is_remote));
            // An epoch and an id must survive a restart of the host that has given them out.
            if matches!(kind, Some(EventKind::LeaseGranted | EventKind::OperationClaimed)) {
                self.mark(event, Part::Event, 0, 0);
            }
        }
        self.is_superseded = false;
    }

    /// Marks a role's first event during its work, if no rule watches any. It often announces a job,
    /// and is then the moment at which to pause the role's stores.
    fn progress_events(&mut self) {
        let marked = self.all.iter().zip(&self.relations);
        let watched = marked.filter(|(_, relation)| relation.part == Part::Event);
        let mut roles: BTreeSet<_> = watched.map(|(one, _)| &one.key.role).collect();
        let mut working = BTreeSet::new();
        for (index, step) in self.steps.iter().enumerate() {
            let Relation { depth, hops, .. } = self.relations[index];
            if depth == Depth::Effects && hops == 0 && !self.is_client(index) {
                working.insert(&step.host.name);
            } else if self.all[index].site.is_event()
                && working.contains(&step.host.name)
                && roles.insert(&self.all[index].key.role)
            {
                self.mark(index, Part::Other, 0, 1);
            }
        }
    }

    /// A sample of the events that break a rule if they are moved to the end. Only those can be stale.
    fn superseded(&self, rules: &dyn Fn() -> Rules) -> Vec<usize> {
        let records = self.all.iter().map(|one| self.census.records.get(one.site.moment));
        let (indices, records): (Vec<_>, Vec<&Record>) = records
            .enumerate()
            .filter_map(|(index, record)| Some((index, &record?.0)))
            .take(REORDERED_MAX)
            .unzip();
        // The rules of stand-ins do not read events in order, so their objects decide.
        let object = |place: usize| {
            Some((&records[place].host, records[place].event.get::<Write>()?.updated_object()?))
        };
        let is_stale_when_last = |place: &usize| {
            if object(*place).is_some() {
                return (place + 1..records.len()).any(|later| object(later) == object(*place));
            }
            let mut reordered = records.clone();
            reordered[*place..].rotate_left(1);
            rules().reject(&reordered) && !rules().reject(&reordered[..reordered.len() - 1])
        };
        let found: Vec<_> =
            (0..records.len()).filter(is_stale_when_last).map(|place| indices[place]).collect();
        self.sample(|index| found.contains(&index))
    }

    /// The first few selected steps of each site and cause.
    fn sample(&self, is_selected: impl Fn(usize) -> bool) -> Vec<usize> {
        let (mut counts, mut previous) = (BTreeMap::new(), BTreeMap::new());
        let is_sampled = |index: &usize| {
            let step = &self.steps[*index];
            let previous = previous.insert(&step.host.name, step.site);
            let cause = step.parent.map(|parent| self.steps[parent].site).or(previous);
            let count = counts.entry((step.site, cause)).or_insert(0);
            *count += usize::from(is_selected(*index));
            is_selected(*index) && *count <= ALIKE_MAX
        };
        (0..self.steps.len()).filter(is_sampled).collect()
    }

    /// Whether a step commits a file or changes a server's data for the workload, and belongs to no effect yet.
    fn is_workload_write(&self, index: usize) -> bool {
        let step = &self.steps[index];
        self.relations[index].depth == Depth::Workload
            && (self.all[index].site.is_commit || step.is_write())
            && (step.rhythm != Rhythm::Periodic || step.parent.is_some())
            && !step.is_idle
    }

    /// Takes the workload's writes for its effects.
    fn writes(&mut self, hops: usize) {
        let steps = self.steps;
        let writes = self.sample(|index| self.is_workload_write(index));
        for index in writes {
            let step = &steps[index];
            let is_call = self.all[index]
                .exchange
                .is_some_and(|one| one.is_service_call || one.tls.is_some());
            self.is_superseded =
                !self.is_client(index) && destinations::is_overwritten(self.all, index);
            if is_call && !self.is_client(index) {
                // No transaction can undo a call to another service.
                self.request(index, Part::Effect, hops);
                continue;
            }
            let part = if self.all[index].is_uncommitted() { Part::Other } else { Part::Effect };
            self.mark(index, part, hops, 0);
            let job = Job::around(steps, index);
            let mut nearest = job.before.iter().take(NEAR_READS);
            if let Some(check) = nearest.find(|other| steps[**other].shares_target(step)) {
                self.mark(*check, Part::Other, hops, 1);
            }
            self.read_before(&job, index, hops);
        }
    }

    /// Marks the writes to compared tables that belong to no other effect's job. Their faults follow those.
    fn rows(&mut self, databases: &[Database]) {
        const HOPS: usize = 1;
        let steps = self.steps;
        let writes = self.sample(|index| {
            let step = &steps[index];
            let committed = self.all[index].exchange.iter().flat_map(|exchange| &exchange.commits);
            let mut tables = committed.chain(&step.request).map(|request| &request.target);
            let is_compared = |database: &Database| {
                database.is_read()
                    && database.is_server()
                    && step.peer_name().is_some_and(|peer| database.is_on(peer))
                    && tables.any(|table| !table.is_empty() && !database.ignores_table(table))
            };
            let owns_file = |database: &Database| {
                database.is_read()
                    && database.is_on(&step.host.name)
                    && self.census.sqlite_owners.contains(&*step.host.name)
            };
            let site = &self.all[index].site;
            if matches!(site.moment, Moment::Sync { .. }) {
                // A server that calls other hosts has no syncs that are known as commits.
                let is_in_handler =
                    step.parent.is_some() && self.relations[index].depth == Depth::Workload;
                return (is_in_handler || self.is_workload_write(index))
                    && databases.iter().any(owns_file);
            }
            self.is_workload_write(index) && databases.iter().any(is_compared)
        });
        for index in writes {
            let part = if self.all[index].is_uncommitted() { Part::Other } else { Part::Effect };
            self.mark(index, part, HOPS, 0);
            let job = Job::around(steps, index);
            self.read_before(&job, index, HOPS);
            self.fetch_before(&job, HOPS);
            // A test that may fail does not retry, but a provider does.
            if let Some(parent) = steps[index].parent
                && (!self.census.fallible.contains(&*steps[parent].host.name)
                    || steps[parent].expects_redelivery())
            {
                self.mark(parent, Part::Effect, HOPS, 0);
            }
        }
    }

    /// Marks the webhooks whose handlers do something, even if that only writes to a file.
    fn webhooks(&mut self) {
        const HOPS: usize = 1;
        let all = self.all;
        for index in self.sample(|index| all[index].webhook.is_some()) {
            if handler::steps(all, &all[index])
                .chain(handler::sequel(all, &all[index]))
                .next()
                .is_some()
            {
                self.mark(index, Part::Effect, HOPS, 0);
            }
        }
    }

    /// Marks the job's last read of the table or key of a write. It decides the write, however far away it is.
    fn read_before(&mut self, job: &Job, write: usize, hops: usize) {
        let steps = self.steps;
        let decides = |read: usize| {
            read < write && !steps[read].is_write() && steps[read].shares_target(&steps[write])
        };
        if let Some((distance, read)) = (1..).zip(&job.before).find(|(_, read)| decides(**read)) {
            self.mark(*read, Part::Other, hops, distance);
        }
    }

    /// Marks the job's last read from another service. If that fails unnoticed, the job stores wrong data.
    fn fetch_before(&mut self, job: &Job, hops: usize) {
        let is_fetch = |step: &Occurrence<'_>| {
            !step.writes() && step.exchange.is_some_and(|exchange| exchange.is_service_call)
        };
        if let Some((distance, read)) =
            (1..).zip(&job.before).find(|(_, read)| is_fetch(&self.all[**read]))
        {
            self.mark(*read, Part::Other, hops, distance);
        }
    }

    fn event(&mut self, event: usize, hops: usize) {
        let (steps, step) = (self.steps, &self.steps[event]);
        self.mark(event, Part::Event, hops, 0);
        let job = self.job(event, hops);
        // A program prints an event once the write that it reports has succeeded.
        let reported = job.before.iter().find(|index| steps[**index].is_write());
        if let Some(&write) = reported {
            self.mark(write, Part::Effect, hops, 0);
            self.handler(write, hops + 1);
            self.early_write(&job, write, event);
            if hops == 0 {
                self.check(&job, write);
                self.read_before(&job, write, hops);
            }
        }
        self.early_write(&job, event, event);
        if let Some(parent) = step.parent {
            let responses = &self.all[parent].responses;
            let interim = responses
                .iter()
                .take_while(|packet| packet.at_us < self.all[event].site.at_us)
                .count();
            if interim < responses.len() {
                self.interim_packets.insert(parent, interim);
            }
            let job = self.request(parent, Part::Effect, hops);
            self.early_write(&job, parent, event);
        }
    }

    /// Marks a request with its job, and the requests whose retry would repeat it.
    fn request(&mut self, request: usize, part: Part, hops: usize) -> Job {
        self.mark(request, part, hops, 0);
        if self.all[request].is_of_provider() {
            return Job::default();
        }
        // A test's other requests to the application are other jobs.
        let is_test = self.census.fallible.contains(&*self.steps[request].host.name);
        if is_test && self.handling(Some(request)).any(|index| self.steps[index].peer.is_some()) {
            return Job::default();
        }
        let job = self.job(request, hops);
        if hops == 0 {
            self.early_write(&job, request, request);
            self.check(&job, request);
        }
        // A test that may fail does not retry, apart from its webhooks.
        let retries = |parent: &usize| {
            let parent = &self.steps[*parent];
            !self.census.fallible.contains(&*parent.host.name) || parent.webhook.is_some()
        };
        if let Some(parent) = self.steps[request].parent.filter(retries)
            && hops < HOPS_MAX
        {
            self.request(parent, Part::Effect, hops + 1);
        }
        job
    }

    /// Marks the requests around a step, and follows its job back through the queue.
    fn job(&mut self, middle: usize, hops: usize) -> Job {
        let (steps, job) = (self.steps, Job::around(self.steps, middle));
        for side in [&job.before, &job.after] {
            let mut budgets = BTreeMap::new();
            for (distance, index) in (1..).zip(side) {
                // Further from the effect, only the gap between two stores matters.
                let (is_write, store) = (steps[*index].is_write(), steps[*index].peer_name());
                let left = match (hops, is_write) {
                    (0, false) => budgets.entry((false, None)).or_insert(NEAR_READS),
                    (0, true) => budgets.entry((true, None)).or_insert(NEAR_WRITES),
                    (_, false) => continue,
                    (_, true) => budgets.entry((true, store)).or_insert(1),
                };
                if *left > 0 {
                    *left -= 1;
                    self.mark(*index, Part::Other, hops, distance);
                }
            }
        }
        let next_write = job.after.iter().copied().find(|index| steps[*index].is_write());
        for (index, part) in [
            (next_write, Part::Record),
            (job.acknowledgement(steps), Part::Acknowledgement),
            (job.claim, Part::Other),
        ] {
            if let Some(index) = index {
                self.mark(index, part, hops, 1);
            }
        }
        if let Some(enqueue) = job.enqueue(steps).filter(|_| hops < HOPS_MAX) {
            self.request(enqueue, Part::Enqueue, hops + 1);
        }
        for sync in self.handling(steps[middle].parent).filter(|one| self.all[*one].site.is_commit)
        {
            self.mark(sync, Part::Effect, hops, 1);
        }
        job
    }

    /// Notes the last response of the job before the effect was sent, or an event with which its sender announced it.
    fn check(&mut self, job: &Job, effect: usize) {
        let write = &self.all[effect];
        let is_of_sender =
            |one: &&Occurrence<'_>| one.site.moment.host() == write.site.moment.host();
        // A pause at a response lets the check's own timeout expire, after which many clients discard it.
        if let Some(previous) = self.all[..effect].iter().rfind(is_of_sender)
            && previous.site.is_event()
            && write.is_to_destination
        {
            self.checks.insert(effect, previous.site.timed());
            return;
        }
        let is_answered = |index: &&usize| {
            let (step, effect) = (&self.steps[**index], &self.steps[effect]);
            // An undecoded request to the same host may be a part of the effect's.
            let is_same_stream =
                self.all[**index].key.is_undecoded() && step.peer_name() == effect.peer_name();
            self.all[**index].response().is_some()
                && step.end_ns() <= effect.at_ns
                && !is_same_stream
        };
        let check = job.before.iter().chain(&job.claim).find(is_answered);
        let response = check.and_then(|check| self.all[*check].response());
        self.checks.extend(response.map(|response| (effect, response.clone())));
    }

    /// Marks the writes with which the recipient of a request handles it.
    fn handler(&mut self, request: usize, hops: usize) {
        for index in self.handling(Some(request)) {
            let step = &self.steps[index];
            if self.all[index].site.is_commit
                || (step.is_write() && !self.all[index].is_uncommitted())
            {
                self.mark(index, Part::Effect, hops, 0);
            }
            if step.is_write() {
                self.read_before(&Job::around(self.steps, index), index, hops);
            }
        }
    }

    fn handling(&self, request: Option<usize>) -> std::vec::IntoIter<usize> {
        let later = request.unwrap_or(usize::MAX)..self.steps.len();
        later.filter(|index| self.steps[*index].parent == request).collect::<Vec<_>>().into_iter()
    }

    /// Notes the writes before `effect` that could still be under way once it has landed at `landed`.
    fn early_write(&mut self, job: &Job, effect: usize, landed: usize) {
        let (steps, landed) = (self.steps, &self.all[landed]);
        let Some(landed) = landed
            .response()
            .cloned()
            .or_else(|| landed.site.is_event().then(|| landed.site.timed()))
        else {
            return;
        };
        let is_durable = |index: &&usize| {
            let step = &steps[**index];
            let is_same_stream = self.all[**index].key.is_undecoded()
                && step.peer_name() == steps[effect].peer_name();
            **index < effect
                && step.is_write()
                && !self.all[**index].is_uncommitted()
                && !is_same_stream
        };
        for (place, index) in job.before.iter().filter(is_durable).enumerate() {
            let (write, effect) = (&steps[*index], &steps[effect]);
            let is_unawaited = write.end_ns() >= effect.at_ns
                || self.all[*index].response().is_none()
                || write.thread != effect.thread;
            // A quick response hides that it was not awaited, so the nearest write is always tried.
            if is_unawaited || place == 0 {
                let was_unawaited =
                    self.early_writes.get(index).is_some_and(|one| one.is_unawaited);
                let is_unawaited = is_unawaited || was_unawaited;
                self.early_writes
                    .insert(*index, EarlyWrite { landed: landed.clone(), is_unawaited });
            }
        }
    }

    fn mark(&mut self, index: usize, part: Part, hops: usize, distance: usize) {
        let is_start_up = self.census.is_booting(self.all[index].site.moment);
        let new = Relation {
            depth: Depth::Effects,
            hops,
            part,
            distance,
            is_superseded: self.is_superseded,
        };
        let known = &mut self.relations[index];
        if (new.remoteness(), distance) < (known.remoteness(), known.distance) && !is_start_up {
            *known = new;
        }
    }
}
