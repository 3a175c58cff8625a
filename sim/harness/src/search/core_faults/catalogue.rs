//! The core faults of one site, and how promising each is there.

mod lasting;
mod shutdown;

use std::collections::BTreeSet;

use super::pauses::{ASSUMED_LEASE_US, Pauses};
use super::relation::{Part, Relation};
use super::site::{Occurrence, Position};
use crate::fault::{
    ExecutionUnit, Fault, OutageKind, PlannedFault, ProxyFault, ProxyFaultKind, Successor, Trigger,
};
use crate::plan::edit::freeze_at_once;
use crate::plan::role_of;
use crate::search::census::{Moment, TimedMoment};
use crate::search::sites::OUTSIDE_WORKLOAD;
use crate::search::takeover::Hold;
use crate::search::targets::Targets;
use crate::search::ways::{Ways, freeze};
use crate::system::{Depth, Environment};
use crate::wire::{RequestFault, StoreError};

/// A kind of core fault. Ties in rank are broken in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::search) enum CoreFault {
    /// The host stalls until another attempt has its job, and then resumes.
    StagedTakeover(Successor),
    /// Likewise, but its request has been lost.
    TakeoverWithError,
    /// The events of a write are handled before its response, or before its record.
    EarlyWebhook(usize),
    RepeatedWebhook(usize),
    /// Later events overtake the state that this one's handler has fetched.
    StaleFetch(usize),
    /// Later events or requests overtake the webhook.
    LateWebhook(usize),
    LongPause,
    /// A long pause at the response or event that precedes an effect. The effect's timeout has not started yet,
    /// so it cannot cancel the request.
    PauseAfterCheck,
    /// A long pause at a write, which lands although the sender's timeout expires meanwhile.
    StalledWrite,
    /// The host resumes once a replica has its job, and is about to make the same write.
    TakeoverBeforeWrite,
    /// Likewise, once that write has landed.
    TakeoverAfterWrite,
    /// The host resumes while that replica computes, and has time for its own next steps.
    TakeoverDuringWork,
    /// The connection that holds a lock is reset.
    LoseSession,
    ShortPause,
    ErrorAfter(u16),
    LoseResponse,
    /// It precedes the kills, whose job may be delivered again only after an hour.
    LoseRequest,
    Forget,
    Terminate,
    KillAfter,
    ThreadPause,
    /// The indices of a pause and of a store that the host uses.
    StorePause(usize, usize),
    ShortDelay,
    /// A delay that the sender waits out, if the short one would only make it give up.
    DelayWithinTimeout,
    Duplicate,
    KillBefore,
    /// The sender is killed before its second effect with an idempotency key.
    KillBetweenKeys,
    LongDelay,
    ErrorBefore(u16),
    /// The pause with this index, of the host itself.
    TimeoutPause(usize),
    /// The pause with this index, of every replica of the host's role.
    ReplicasPause(usize),
    Isolate,
    ProcessPause,
    PowerLoss,
    /// The request is delayed, and its sender is killed once a later effect has landed.
    HeldWrite,
    /// The concurrent job with this index is held at its effect, and its host stops once the others are done.
    HeldJob(usize),
    /// The sender is killed while it handles the request with this index, which is then delivered again.
    KillAndRetry(usize),
    /// A webhook's recipient is killed at a commit to its file, or after its acknowledgement.
    KilledHandler(usize),
    Refusal(StoreError),
    /// A copy of the request overtakes its handler's write with this index.
    Overlap(usize),
    /// The requests of two clients are handled at one instant.
    OneInstant,
    /// The race with this index, in which a rival overtakes the write.
    Race(usize),
    /// The next event overtakes a write of this one's handler.
    OvertakenHandler(usize),
    SavedError,
    ReplicaLag,
    QuietPeriod,
    Outage(OutageKind),
    /// The sender gets its stop signal while a dependency is in trouble.
    Shutdown(Trouble),
    CutResponse,
    /// The stream ends at the place with this index.
    EndStream(usize),
    /// The fault with this index, at another occurrence in the same job.
    Elsewhere(Position, usize),
}

/// What a program's dependencies do while it shuts down.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::search) enum Trouble {
    /// The request's server refuses connections.
    Down,
    /// The request's server does not answer.
    Slow,
    /// No host can be reached, so the job cannot be handed back either.
    Unreachable,
}

impl CoreFault {
    pub(super) fn is_staged_takeover(self) -> bool {
        matches!(self, Self::StagedTakeover(_) | Self::TakeoverWithError)
    }

    /// Whether it is among the few faults that break most systems at this occurrence.
    fn leads_at(self, occurrence: &Occurrence<'_>) -> bool {
        let Relation { part, is_superseded, distance, .. } = occurrence.relation;
        // A transaction's first write locks its rivals out, so a pause must precede that one.
        if let Some(exchange) =
            occurrence.exchange.filter(|one| one.is_uncommitted || one.follows_write)
            && occurrence.writes()
            && self == Self::LongPause
        {
            return !exchange.follows_write && distance <= NEAR_STEPS;
        }
        let leading: &[_] = match part {
            Part::Effect if occurrence.site.is_commit => &[Self::KillBefore],
            Part::Effect => &[
                Self::LongPause,
                Self::PauseAfterCheck,
                Self::StalledWrite,
                Self::LoseResponse,
                Self::ErrorAfter(500),
                Self::KillAfter,
                Self::KillBefore,
            ],
            Part::Record => &[Self::LongPause, Self::LoseRequest, Self::KillBefore],
            Part::Acknowledgement | Part::Enqueue => &[Self::LoseRequest, Self::KillBefore],
            Part::Event => &[Self::KillBefore],
            Part::Other => &[],
        };
        let is_unawaited = occurrence.early_write.as_ref().is_some_and(|write| write.is_unawaited);
        leading.contains(&self)
            // A driver that reconnects in silence goes on without the lock.
            || (self == Self::LoseRequest && occurrence.holds_session_lock)
            || (self == Self::LongDelay && part == Part::Effect && is_superseded)
            || (self == Self::HeldWrite && is_unawaited)
    }

    /// The heading of its column in reports.
    pub(super) fn heading(self) -> &'static str {
        match self {
            Self::StagedTakeover(Successor::Working) => "resumed beside a successor",
            Self::StagedTakeover(_) => "resumed after a successor",
            Self::TakeoverWithError => "resumed with an error",
            Self::EarlyWebhook(_) => "early webhook",
            Self::LateWebhook(_) => "late webhook",
            Self::StaleFetch(_) => "stale fetch",
            Self::SavedError => "saved error",
            Self::LongPause => "long pause",
            Self::PauseAfterCheck => "pause after the check",
            Self::StalledWrite => "stalled write",
            Self::TakeoverBeforeWrite | Self::TakeoverAfterWrite | Self::TakeoverDuringWork => {
                "takeover"
            }
            Self::LoseSession => "session lost",
            Self::ShortPause => "short pause",
            Self::ErrorAfter(_) => "error after the work",
            Self::LoseResponse => "response lost",
            Self::Forget => "connection forgotten",
            Self::Terminate => "termination",
            Self::KillAfter => "kill after",
            Self::ThreadPause => "pause of a thread",
            Self::StorePause(..) => "pause of a store",
            Self::ShortDelay | Self::DelayWithinTimeout => "short delay",
            Self::Duplicate => "second delivery",
            Self::RepeatedWebhook(_) => "repeated webhook",
            Self::KillBefore | Self::KillBetweenKeys => "kill before",
            Self::LongDelay => "long delay",
            Self::ErrorBefore(_) => "error before the work",
            Self::TimeoutPause(_) => "pause past a timeout",
            Self::ReplicasPause(_) => "pause of all replicas",
            Self::Isolate => "partition",
            Self::LoseRequest => "request lost",
            Self::ProcessPause => "pause of a process",
            Self::PowerLoss => "power loss",
            Self::HeldWrite => "write held back",
            Self::HeldJob(_) => "job held back",
            Self::KilledHandler(_) => "handler killed",
            Self::KillAndRetry(_) => "kill and second delivery",
            Self::Refusal(StoreError::Deadlock) => "deadlock",
            Self::Refusal(StoreError::LockTimeout) => "lock timeout",
            Self::Refusal(StoreError::SerializationFailure) => "serialization failure",
            Self::Refusal(StoreError::Shutdown | StoreError::Loading) => "store unavailable",
            Self::Refusal(StoreError::ReadOnly) => "failover",
            Self::Overlap(_) => "twice at once",
            Self::OneInstant => "two requests at one instant",
            Self::Race(_) | Self::OvertakenHandler(_) => "race",
            Self::ReplicaLag => "replica lag",
            Self::QuietPeriod => "quiet period",
            Self::Outage(kind) if kind.delivers_first() => "outage after the work",
            Self::Outage(_) => "outage",
            Self::Shutdown(_) => "termination in an outage",
            Self::CutResponse => "response cut",
            Self::EndStream(_) => "stream ended",
            Self::Elsewhere(..) => "another occurrence",
        }
    }
}

/// The ranks by which each service or queue between a job and its effect postpones the job's faults.
const HOP_RANKS: usize = 2;

/// The faults of steps that are further from the middle of their job run later.
const NEAR_STEPS: usize = 2;

/// A core fault at one occurrence.
pub(in crate::search) struct Cell {
    pub(in crate::search) kind: CoreFault,
    /// Lower ranks run first.
    pub(in crate::search) rank: usize,
    pub(in crate::search) faults: Vec<PlannedFault>,
    /// The time of the injection in the run that the occurrence is from.
    pub(in crate::search) at_us: u64,
    pub(super) depth: Depth,
    /// Whether it is one of the first plans for an effect.
    pub(super) leads: bool,
    /// Whether it only breaks the connection of a client that may fail.
    pub(super) only_fails_client: bool,
}

/// The facts about a system that decide its core faults.
#[derive(Clone)]
pub(in crate::search) struct Catalogue {
    pub(in crate::search) environment: Environment,
    pub(in crate::search) targets: Targets,
    pub(in crate::search) pauses: Pauses,
    /// It outlasts the workload, so that a slow shutdown meets the lease's expiry.
    pub(in crate::search) grace_us: u64,
}

/// The cells of one occurrence, while they are collected.
struct Cells<'a> {
    environment: &'a Environment,
    occurrence: &'a Occurrence<'a>,
    rank: usize,
    all: Vec<Cell>,
}

impl Cells<'_> {
    fn add(&mut self, kind: CoreFault, rank: usize, moment: &TimedMoment, fault: Fault) {
        self.add_together(kind, rank, moment, vec![fault]);
    }

    fn add_together(
        &mut self,
        kind: CoreFault,
        rank: usize,
        moment: &TimedMoment,
        faults: Vec<Fault>,
    ) {
        self.add_each(kind, rank, faults.into_iter().map(|fault| (moment, fault)).collect());
    }

    /// Skips faults that the fault model excludes, or clamps to those of another cell.
    fn add_each(&mut self, kind: CoreFault, rank: usize, faults: Vec<(&TimedMoment, Fault)>) {
        let at_us = faults.iter().map(|(moment, _)| moment.at_us).max();
        let fit = |(moment, fault): (&TimedMoment, _)| {
            let mut planned = PlannedFault { trigger: moment.trigger(), fault };
            freeze_at_once(&mut planned);
            self.environment.fit(planned)
        };
        if let Some((faults, at_us)) =
            faults.into_iter().map(fit).collect::<Option<Vec<_>>>().zip(at_us)
            && self.all.iter().all(|known| known.faults != faults)
        {
            let Relation { depth, hops, part, is_superseded, .. } = self.occurrence.relation;
            let leads = depth == Depth::Effects && kind.leads_at(self.occurrence);
            // Once an effect is recorded, a second delivery of its job is usually harmless. Unless its
            // order matters, a pause at the effect usually shows all that one after the check does.
            let is_minor = part == Part::Acknowledgement
                || (matches!(kind, CoreFault::PauseAfterCheck | CoreFault::StalledWrite)
                    && !is_superseded);
            let rank =
                if leads { HOP_RANKS * hops + usize::from(is_minor) } else { self.rank + rank };
            // No other host takes over the work of the only client.
            let is_unrivalled = matches!(kind, CoreFault::LongPause | CoreFault::PauseAfterCheck)
                && self.occurrence.census.clients.iter().eq([self.occurrence.site.moment.host()]);
            let rank = rank + if is_unrivalled { HOP_RANKS } else { 0 };
            let only_fails_client = kind != CoreFault::Duplicate
                && self.occurrence.census.fallible.contains(self.occurrence.site.moment.host());
            self.all.push(Cell { kind, rank, faults, at_us, depth, leads, only_fails_client });
        }
    }
}

impl Catalogue {
    /// The core faults of an occurrence.
    pub(in crate::search) fn cells(
        &self,
        occurrence: &Occurrence<'_>,
        Place { is_landmark, is_covered }: Place,
    ) -> Vec<Cell> {
        let site = &occurrence.site;
        let rank = match occurrence.relation {
            Relation { depth: Depth::Effects, hops, distance, .. } => {
                HOP_RANKS * hops + usize::from(distance > NEAR_STEPS)
            }
            _ => site.rank_as_first(),
        };
        let rank = rank + if occurrence.is_idle() { 4 } else { 0 };
        let mut cells = Cells { environment: &self.environment, occurrence, rank, all: Vec::new() };
        let moment = &site.timed();
        match site.moment {
            Moment::Packet { to, .. } => self.at_request(&mut cells, occurrence, to),
            Moment::Sync { host, .. } => {
                let crash = Fault::Crash { host: host.clone(), restart_after_us: restart_us() };
                cells.add(CoreFault::KillBefore, 0, moment, kill(host));
                cells.add(CoreFault::PowerLoss, 3, moment, crash);
            }
            _ => {
                let host = moment.host();
                if !is_covered {
                    self.pauses_of_host(&mut cells, moment, 1);
                    cells.add(CoreFault::ShortPause, 4, moment, freeze(host, self.pauses.short_us));
                    cells.add(CoreFault::KillBefore, 1, moment, kill(host));
                }
                cells.add(CoreFault::Terminate, 0, moment, self.terminate(host));
            }
        }
        if occurrence.is_empty_boundary() {
            // The statements next to it have the same kills and races. Only its error handling is its own.
            use CoreFault::{Forget, LongPause, LoseRequest, LoseResponse};
            cells.all.retain(|cell| {
                matches!(cell.kind, Forget | LongPause | LoseRequest | LoseResponse)
            });
        }
        if occurrence.is_of_provider() {
            // The provider retries every failure alike.
            use CoreFault::{LongDelay, LoseRequest};
            let repeats = occurrence.webhook.is_some_and(holdover_standin::WebhookStyle::repeats);
            cells.all.retain(|cell| repeats && matches!(cell.kind, LongDelay | LoseRequest));
        } else if is_landmark {
            self.at_landmark(&mut cells, moment);
        }
        cells.all
    }

    /// Pauses of the acting host, given the rank of the long one.
    fn pauses_of_host(&self, cells: &mut Cells<'_>, moment: &TimedMoment, long: usize) {
        let (host, Pauses { past_timeouts_us, long_us, .. }) = (moment.host(), &self.pauses);
        cells.add(CoreFault::LongPause, long, moment, freeze(host, *long_us));
        for (index, us) in past_timeouts_us.iter().enumerate() {
            cells.add(CoreFault::TimeoutPause(index), long + 4, moment, freeze(host, *us));
        }
        // With one thread or process, these would repeat the pause of the host.
        let one = |unit| Fault::FreezeOne { host: host.into(), unit, nth: None, for_us: *long_us };
        let may_freeze = cells.all.iter().any(|cell| cell.kind == CoreFault::LongPause);
        if cells.occurrence.census.threaded.contains(host) || !may_freeze {
            cells.add(CoreFault::ThreadPause, long + 2, moment, one(ExecutionUnit::Thread));
        }
        if cells.occurrence.census.forking.contains(host) {
            cells.add(CoreFault::ProcessPause, long + 5, moment, one(ExecutionUnit::Process));
        }
    }

    fn at_request(&self, cells: &mut Cells<'_>, occurrence: &Occurrence<'_>, to: &str) {
        let (request, exchange) = (&occurrence.site.timed(), occurrence.exchange);
        let from = request.host();
        let response = occurrence.response();
        let writes = occurrence.writes();
        let is_uncommitted = exchange.is_some_and(|exchange| exchange.is_uncommitted);
        let holds_locks = exchange.is_some_and(|exchange| exchange.follows_write);
        // An interruption matters most where an effect becomes durable, and a long pause where the
        // first write of a transaction has not yet locked the others out.
        let effect = if writes && !is_uncommitted { 0 } else { 4 };
        let long = if writes && !holds_locks { 0 } else { 2 };
        self.pauses_of_host(cells, request, long);
        if let Some(checked) = occurrence.checked.as_ref().filter(|_| !holds_locks) {
            cells.add(CoreFault::PauseAfterCheck, long, checked, freeze(from, self.pauses.long_us));
        }
        self.races(cells, occurrence, to);

        let late = |extra_us| Fault::Late { from: from.into(), to: to.into(), extra_us };
        self.late_arrivals(cells, to, effect + 3);
        cells.add(CoreFault::KillBefore, effect + 3, request, kill(from));
        if let Some(write) = &occurrence.early_write {
            let faults = vec![(request, late(self.pauses.long_us)), (&write.landed, kill(from))];
            cells.add_each(CoreFault::HeldWrite, 4, faults);
        }
        // A signal can interrupt the wait for a response that carries a job.
        let after = response.unwrap_or(request);
        cells.add(CoreFault::Terminate, effect + 1, after, self.terminate(from));
        let Some(exchange) = exchange else {
            let (from, to, for_us) = (from.into(), to.into(), 1);
            let lose = Fault::LoseDatagrams { from, to, percent: 100, for_us };
            return cells.add(CoreFault::LoseRequest, 2, request, lose);
        };
        let lose = Fault::LoseRequest { from: from.into(), to: to.into() };
        // An effect that never arrives is the simplest way to lose work.
        let delay = if occurrence.relation.part == Part::Effect { 1 } else { 4 };
        cells.add(CoreFault::LoseRequest, effect + delay, request, lose);
        if let Some(response) = response {
            let lose = Fault::LoseResponse { from: from.into(), to: to.into() };
            cells.add(CoreFault::LoseResponse, effect, response, lose);
            cells.add(CoreFault::KillAfter, effect + 1, response, kill(from));
        }
        let proxy = |kind| Fault::from(ProxyFault::new(from, to, kind));
        // A client that expects long waits rarely has a read timeout.
        let forget = if occurrence.may_block { 0 } else { 6 };
        cells.add(CoreFault::Forget, forget, request, proxy(ProxyFaultKind::ForgetConnection));
        self.outages(cells, to);
        self.shutdowns(cells, to);
        for (index, fault) in exchange.faults.iter().enumerate() {
            let kind = match *fault {
                RequestFault::Reject(status) => CoreFault::ErrorBefore(status),
                RequestFault::Replace(status) => CoreFault::ErrorAfter(status),
                RequestFault::Duplicate => CoreFault::Duplicate,
                RequestFault::Outage(_) => continue,
                RequestFault::Cut => CoreFault::CutResponse,
                RequestFault::EndStream(_) => CoreFault::EndStream(index),
                RequestFault::Refuse(error) => CoreFault::Refusal(error),
            };
            // A conflict concerns the earlier writes of its transaction too.
            let is_conflict = fault.store_error().is_some_and(StoreError::is_conflict);
            let effect = if is_conflict { 0 } else { effect };
            // A rate limit often has a branch of its own, which postpones the effect.
            let postpones =
                kind == CoreFault::ErrorBefore(429) && occurrence.relation.part == Part::Effect;
            let rank = if postpones { 2 } else { fault.rank() };
            cells.add(kind, effect + rank, request, proxy(ProxyFaultKind::of_request(*fault)));
        }
    }

    /// Faults after which a request arrives later than every timeout.
    fn late_arrivals(&self, cells: &mut Cells<'_>, to: &str, rank: usize) {
        let occurrence = cells.occurrence;
        let request = &occurrence.site.timed();
        let fault = |hold: Hold| hold.fault(request.host(), to, self.pauses.long_us);
        let held = PlannedFault { trigger: request.trigger(), fault: fault(Hold::Proxy) };
        if !occurrence.is_cancellable || self.environment.fit(held).is_none() {
            return cells.add(CoreFault::LongDelay, rank, request, fault(Hold::Request));
        }
        cells.add(CoreFault::LongDelay, rank, request, fault(Hold::Proxy));
        if self.has_rival(occurrence) {
            let faults = vec![fault(Hold::Host), fault(Hold::Proxy)];
            cells.add_together(CoreFault::StalledWrite, rank, request, faults);
        }
    }

    /// Whether another host may take over the work of a write's sender: a server's replica, or any host that sends
    /// the same request to a destination.
    pub(super) fn has_rival(&self, write: &Occurrence<'_>) -> bool {
        let census = write.census;
        let own = write.site.moment;
        let has_replica = self.replicas(own.host()).count() > 1;
        if !write.is_to_destination {
            return has_replica && !census.clients.contains(own.host());
        }
        let is_of_rival = |other: &Moment| {
            other.host() != own.host()
                && other.hosts().get(1) == own.hosts().get(1)
                && census.label(other) == census.label(own)
        };
        has_replica || census.moments.iter().any(is_of_rival)
    }

    /// Short pauses before a request, during which another host may change what the sender has read.
    fn races(&self, cells: &mut Cells<'_>, occurrence: &Occurrence<'_>, to: &str) {
        let (request, short_us) = (&occurrence.site.timed(), self.pauses.short_us);
        let (from, writes) = (request.host(), occurrence.writes());
        let is_commit = occurrence.exchange.is_some_and(|exchange| !exchange.commits.is_empty());
        let follows_read = occurrence.exchange.is_some_and(|exchange| exchange.follows_read);
        let rank = match (is_commit, writes, follows_read) {
            (true, _, true) => 0,
            // The other store already refers to data that is not committed yet.
            (true, ..) if occurrence.follows_other_store => 0,
            (true, ..) => 1,
            (_, true, true) => 2,
            (_, true, _) => 3,
            _ => 6,
        };
        // A race needs no lease, so it is as likely far from any event, and in a client.
        let usual = cells.rank;
        if usual < OUTSIDE_WORKLOAD && !occurrence.is_idle() {
            cells.rank = 0;
        }
        cells.add(CoreFault::ShortPause, rank, request, freeze(from, short_us));
        // A server's rival may be another request to the same process, which a pause would stop too.
        if writes && self.targets.conversations.iter().any(|(_, server)| server == from) {
            let late = |extra_us| Fault::Late { from: from.into(), to: to.into(), extra_us };
            cells.add(CoreFault::ShortDelay, rank + 1, request, late(short_us));
            if let Some(us) = cells
                .occurrence
                .census
                .wait_after_us(request)
                .and_then(|us| self.pauses.within_us(us))
            {
                cells.add(CoreFault::DelayWithinTimeout, rank + 1, request, late(us));
            }
        }
        cells.rank = usual;
    }

    /// Faults of more than the acting host, while it is in the middle of its work.
    fn at_landmark(&self, cells: &mut Cells<'_>, moment: &TimedMoment) {
        let (host, Pauses { past_timeouts_us, long_us, .. }) = (moment.host(), &self.pauses);
        cells.add(CoreFault::Isolate, 3, moment, self.targets.isolate(host, *long_us));
        let links = self.targets.conversations.iter();
        let stores: BTreeSet<_> = links
            .filter(|(client, _)| role_of(client) == role_of(host))
            .map(|(_, server)| server)
            .collect();
        let replicas: Vec<_> = self.replicas(host).collect();
        let mut pauses_us: Vec<_> = past_timeouts_us.iter().chain([long_us]).collect();
        pauses_us.sort_by_key(|us| us.abs_diff(ASSUMED_LEASE_US));
        for (index, us) in pauses_us.into_iter().enumerate() {
            for (number, store) in stores.iter().enumerate() {
                let kind = CoreFault::StorePause(index, number);
                cells.add(kind, 2 + index, moment, freeze(store, *us));
            }
            if replicas.len() > 1 {
                let faults = replicas.iter().map(|replica| freeze(replica, *us)).collect();
                cells.add_together(CoreFault::ReplicasPause(index), 4 + index, moment, faults);
            }
        }
    }

    /// The hosts with the role of `host`, itself included, that every workload has.
    pub(in crate::search) fn replicas(&self, host: &str) -> impl Iterator<Item = &String> {
        let Targets { hosts, sometimes, .. } = &self.targets;
        hosts
            .iter()
            .filter(move |other| role_of(other) == role_of(host) && !sometimes.contains(other))
    }

    fn terminate(&self, host: &str) -> Fault {
        Fault::Terminate {
            host: host.into(),
            grace_us: self.grace_us,
            restart_after_us: restart_us(),
        }
    }

    /// A restart of `host` at a time, if the fault model allows one.
    pub(in crate::search) fn restart(&self, host: &str, at_us: u64) -> Option<PlannedFault> {
        let fit =
            |fault| self.environment.fit(PlannedFault { trigger: Trigger::At { at_us }, fault });
        fit(kill(host)).or_else(|| fit(self.terminate(host)))
    }
}

/// The relation of an occurrence to the others of its run.
#[derive(Clone, Copy, Default)]
pub(in crate::search) struct Place {
    /// Whether its role is in the middle of its work.
    pub(super) is_landmark: bool,
    /// Whether the host sends a request in the same instant, whose site has the same pauses and kill.
    pub(super) is_covered: bool,
}

fn restart_us() -> u64 {
    Ways::default().boot_us
}

pub(super) fn kill(host: &str) -> Fault {
    Fault::Kill { host: host.into(), restart_after_us: restart_us() }
}
