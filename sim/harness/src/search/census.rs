//! Discovery of the moments in a run at which a fault can be injected.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use holdover_events::parallel;
use holdover_history::rows::sqlite;
use holdover_wire::Change;

use crate::evidence::EventName;
use crate::fault::Trigger;
use crate::fs::SYNC;
use crate::plan::{Plan, PlanError, role_of};
use crate::policy::Policy;
use crate::run::{Run, is_inspector, watchdog};
use crate::system::AnySystem;
use crate::system::horizon::LookAhead;
use crate::time::Instant;
use crate::wire::{Capture, Exchange, Label, Labels, Request, ResponseClass, RunningThreads};
use crate::world::guest::{
    LocalRequest, OutputLine, Ready, SeveralTasks, StopsAtOnce, Unmodelled, Upgradable,
};
use crate::world::{
    DiskFiles, FastForwarded, Record, Sight, SigtermHandled, Skip, Tapped, World, nanoseconds,
};

/// tokio parks until the slot of its earliest timer starts. Slots for timers of seconds are this wide.
const TOKIO_SLOT: Duration = Duration::from_millis(4_096);

/// A wait that ends this close to the end of an earlier one is its remainder.
const SAME_DEADLINE_US: u64 = 25_000;

/// The number of words that identify a log message, and the most messages kept.
const LOG_WORDS: usize = 5;
const LOG_MESSAGES_MAX: usize = 256;

/// A moment that a trigger can name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Moment {
    /// A host is at the failpoint before a named message.
    Message {
        /// The sender.
        from: String,
        /// The recipient.
        to: String,
        /// The kind of message.
        kind: String,
        /// The occurrence, counting from 1.
        nth: u64,
    },
    /// A host reaches any other failpoint.
    Point {
        /// The host.
        host: String,
        /// The name of the failpoint.
        name: String,
        /// The occurrence, counting from 1.
        nth: u64,
    },
    /// A host is about to sync its disk.
    Sync {
        /// The host.
        host: String,
        /// The occurrence, counting from 1.
        nth: u64,
    },
    /// An event is recorded on a host.
    Event {
        /// The host.
        host: String,
        /// The kind of event.
        kind: EventName,
        /// The occurrence on this host, counting from 1.
        nth: u64,
    },
    /// A packet with data is about to leave a host.
    Packet {
        /// The sender.
        from: String,
        /// The recipient.
        to: String,
        /// Whether it is a datagram, and not part of a connection.
        is_datagram: bool,
        /// The occurrence between these hosts in this direction, counting from 1.
        nth: u64,
    },
}

/// A moment without its occurrence, and with roles in place of hosts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Likeness<'a> {
    Message(&'a str, &'a str, &'a str),
    Point(&'a str, &'a str),
    Sync(&'a str),
    Event(&'a EventName),
    Packet(&'a str, &'a str, Option<&'a Label>),
}

impl Moment {
    /// Whether two moments are equal apart from the occurrence and the choice of host within a
    /// role.
    pub fn is_like(&self, other: &Self) -> bool {
        self.likeness(None) == other.likeness(None)
    }

    fn likeness<'a>(&'a self, label: Option<&'a Label>) -> Likeness<'a> {
        match self {
            Self::Message { from, to, kind, .. } => {
                Likeness::Message(role_of(from), role_of(to), kind)
            }
            Self::Point { host, name, .. } => Likeness::Point(role_of(host), name),
            Self::Sync { host, .. } => Likeness::Sync(role_of(host)),
            Self::Event { kind, .. } => Likeness::Event(kind),
            Self::Packet { from, to, .. } => Likeness::Packet(role_of(from), role_of(to), label),
        }
    }

    /// The acting host.
    pub(super) fn host(&self) -> &str {
        self.hosts()[0]
    }

    /// The sender and recipient, for a message or packet.
    fn ends(&self) -> Option<(&str, &str)> {
        match self {
            Self::Message { from, to, .. } | Self::Packet { from, to, .. } => Some((from, to)),
            _ => None,
        }
    }

    /// Every host that it names.
    pub(super) fn hosts(&self) -> Vec<&str> {
        match self {
            Self::Message { from, to, .. } | Self::Packet { from, to, .. } => vec![from, to],
            Self::Point { host, .. } | Self::Sync { host, .. } | Self::Event { host, .. } => {
                vec![host]
            }
        }
    }

    /// Whether the sender opened the connection, judged by which side sent first.
    pub fn opens(&self, before: &[Self]) -> bool {
        let Some((from, to)) = self.ends() else { return false };
        let first = before
            .iter()
            .filter_map(Self::ends)
            .find(|ends| [(ends.0, ends.1), (ends.1, ends.0)].contains(&(from, to)));
        first.is_none_or(|first| first.0 == from)
    }

    /// The trigger that fires at this moment.
    pub fn trigger(&self) -> Trigger {
        match self.clone() {
            Self::Message { from, kind, nth, .. } => {
                Trigger::Point { host: from, name: format!("before-{kind}"), nth }
            }
            Self::Point { host, name, nth } => Trigger::Point { host, name, nth },
            Self::Sync { host, nth } => Trigger::Point { host, name: SYNC.into(), nth },
            Self::Event { host, kind, nth } => Trigger::Event { kind, nth, host: Some(host) },
            Self::Packet { from, to, nth, .. } => Trigger::BeforePacket { from, to, nth },
        }
    }
}

/// A moment with its time in the run that it is from.
///
/// A [`Moment`] is only a name, which may mean nothing in another run or in another part of this one. The
/// search therefore takes a time together with its moment, and never assumes that it can look one up.
#[derive(Clone, Debug)]
pub(super) struct TimedMoment {
    pub(super) moment: Moment,
    pub(super) at_us: u64,
}

impl Deref for TimedMoment {
    type Target = Moment;

    fn deref(&self) -> &Moment {
        &self.moment
    }
}

/// The moments and timer durations observed in a run.
#[derive(Clone, Default)]
pub struct Census {
    /// Every moment, in order.
    pub moments: Vec<Moment>,
    /// The distinct durations of [`time`](crate::time)'s timers, in microseconds.
    pub waits_us: BTreeSet<u64>,
    /// The hosts that have a next version.
    pub(super) upgradable: BTreeSet<String>,
    /// The hosts that handle `SIGTERM`.
    pub(super) sigterm_handlers: BTreeSet<String>,
    /// The waits of unmodified code, by host. They include the remainders of interrupted waits, so only
    /// the longest is meaningful.
    pub(super) native_waits_us: BTreeSet<(String, u64)>,
    /// The waits of unmodified code that did not continue an earlier one, by host.
    pub(super) timeouts_us: BTreeSet<(String, u64)>,
    /// All waits of unmodified code, by host and start.
    timeouts_from_us: BTreeMap<(String, u64), u64>,
    pub(super) deadlines_us: BTreeSet<(String, u64)>,
    /// The first words of each line that a program printed, without numbers, after its role.
    pub(super) log_messages: BTreeSet<String>,
    times_us: BTreeMap<Moment, u64>,
    pub(super) clients: BTreeSet<String>,
    /// Whether the work goes on after the clients.
    pub(super) has_background_jobs: bool,
    /// The time at which the clients had finished.
    pub(super) settled_at_us: u64,
    /// The hosts that run outside this process, and the programs among them.
    pub(super) guests: BTreeSet<String>,
    pub(super) programs: BTreeSet<String>,
    /// The hosts that may do part of their work on another thread.
    pub(super) threaded: BTreeSet<String>,
    /// The programs that have had several processes.
    pub(super) forking: BTreeSet<String>,
    /// The hosts that have written a SQLite file.
    pub(super) sqlite_owners: BTreeSet<String>,
    /// The clients that may fail.
    pub(super) fallible: BTreeSet<String>,
    /// Whether each client does the application's work, if its user has said so.
    pub(super) in_process: BTreeMap<String, bool>,
    /// The thread of a program that acted at each moment.
    pub(super) threads: BTreeMap<Moment, u64>,
    /// The packets whose recipient had no handler for its stop signal.
    pub(super) to_unhandled_stop: BTreeSet<Moment>,
    /// The events. They never change, so the census stays unwind-safe.
    pub(super) records: BTreeMap<Moment, Arc<AssertUnwindSafe<Record>>>,
    /// The roles that sent requests to their own host once they were ready, with the ports.
    pub(super) local_ports: BTreeSet<(String, u16)>,
    pub(super) unmodelled: BTreeSet<(String, Unmodelled)>,
    /// The time at which the rules began to query the final state.
    pub(super) inspected_at_us: Option<u64>,
    /// The real duration of the run. Only estimates for the user may depend on it.
    pub(super) wall: Duration,
    pub(super) first_fault_us: Option<u64>,
    /// The times of the plan's fast-forwards.
    pub(super) fast_forwards_us: BTreeSet<u64>,
    /// The time of the workload's end or last event.
    pub(super) busy_until_us: u64,
    /// The time after which no fault can be injected, however late the plan heals.
    pub(super) injectable_until_us: u64,
    pub(super) simulated_us: u64,
    pub(super) steps: u64,
    pub(super) has_passed: bool,
    /// The moments at which a program was not ready yet.
    booting: BTreeSet<Moment>,
    /// The scripts that never return anything, and do not recur as polls do.
    silent_scripts: BTreeSet<Arc<Request>>,
    labels: Labels,
    /// The number of times that a server's process has ended.
    pub(super) exits: u64,
}

/// Runs a plan and records its moments.
///
/// # Errors
///
/// Fails if the plan is invalid for the system.
pub fn of(system: &AnySystem, plan: &Plan) -> Result<(Run, Census), PlanError> {
    within(system, plan, watchdog::HANG_AFTER)
}

/// Like [`of`], with the time after which the run counts as hung.
pub(super) fn within(
    system: &AnySystem,
    plan: &Plan,
    hang_after: Duration,
) -> Result<(Run, Census), PlanError> {
    limited(system, plan, hang_after, u64::MAX)
}

/// Like [`within`], with a lower step limit.
pub(super) fn limited(
    system: &AnySystem,
    plan: &Plan,
    hang_after: Duration,
    steps_max: u64,
) -> Result<(Run, Census), PlanError> {
    prepared(system, plan, hang_after, move |world| world.limit_steps(steps_max))
}

/// Like [`within`], in a world modified by `prepare`.
pub(super) fn prepared(
    system: &AnySystem,
    plan: &Plan,
    hang_after: Duration,
    prepare: impl FnOnce(&mut World) + Send + 'static,
) -> Result<(Run, Census), PlanError> {
    let began = Instant::now();
    let system = &system.looking_ahead(LookAhead::Never);
    let (run, census) = watchdog::observe(system, plan, hang_after, move |world| {
        prepare(world);
        let recorder = Recorder::attach(world);
        move |_: &mut World, _: &Run| recorder.finish()
    })?;
    let wall = began.elapsed();
    let census = Census { wall, ..census.unwrap_or_default() };
    let census = census.after(&run);
    Ok((run, census))
}

/// Makes a batch of runs in parallel. A single one stays on this thread, which keeps its panic message.
pub(super) fn in_parallel<T: Sync, R: Send>(batch: &[T], run: impl Fn(&T) -> R + Sync) -> Vec<R> {
    if let [only] = batch { vec![run(only)] } else { parallel::map(batch.len(), batch, run) }
}

/// Takes the census of a world.
#[derive(Clone)]
pub(crate) struct Recorder {
    recording: Arc<Mutex<Recording>>,
    capture: Capture,
}

impl Recorder {
    pub(crate) fn attach(world: &mut World) -> Self {
        let capture = Capture::default();
        capture.attach(world);
        Self::attach_beside(capture, world)
    }

    /// Like [`attach`](Self::attach), for a world whose traffic `capture` already records.
    pub(crate) fn attach_beside(capture: Capture, world: &mut World) -> Self {
        let guests = BTreeSet::from_iter(world.guests());
        let programs = BTreeSet::from_iter(world.programs());
        let clients = BTreeSet::from_iter(world.busy_clients());
        // A client counts as ready only when it has finished.
        let unready = &programs - &clients;
        let threaded = &guests - &programs;
        let fallible = BTreeSet::from_iter(world.fallible_clients());
        let in_process = BTreeMap::from_iter(world.in_process_declarations());
        let census = Census {
            clients,
            guests,
            programs,
            threaded,
            fallible,
            in_process,
            ..Census::default()
        };
        let recording = Recording { census, unready, ..Recording::default() };
        let recorder = Self { recording: Arc::new(Mutex::new(recording)), capture };
        let watcher = recorder.clone();
        world.watch(move |sight| watcher.sees(sight));
        let tap = recorder.clone();
        world.tap(move |tapped| tap.recording().census.note_wait(tapped));
        let tap = recorder.clone();
        world.tap_disks(move |host, _, disk| tap.recording().census.note_files(host, disk));
        recorder
    }

    /// Treats hosts as programs, so that a test needs no real ones.
    #[cfg(test)]
    pub(super) fn assume_programs(&self, programs: BTreeSet<String>) {
        self.recording().census.programs = programs;
    }

    fn recording(&self) -> MutexGuard<'_, Recording> {
        self.recording.lock().expect("the lock is never poisoned")
    }

    fn sees(&self, sight: &Sight<'_>) {
        match sight {
            Sight::Shown { what, .. } if what.is::<Skip>() => self.close(),
            _ => self.recording().sees(sight),
        }
    }

    /// Ends the moments and the traffic together, so that no exchange has a packet that is not a moment.
    fn close(&self) {
        let mut recording = self.recording();
        if !recording.is_closed {
            recording.census.labels = self.capture.labels();
            recording.is_closed = true;
        }
    }

    pub(crate) fn finish(self) -> Census {
        self.close();
        let mut census = std::mem::take(&mut *self.recording()).census;
        // The inspector is not part of the system.
        let is_inspection = |moment: &Moment| moment.hosts().into_iter().any(is_inspector);
        let first = census.timeline().find(|(moment, _)| is_inspection(moment));
        census.inspected_at_us = first.map(|(_, at_us)| at_us);
        census.moments.retain(|moment| !is_inspection(moment));
        census.native_waits_us.retain(|(host, _)| !is_inspector(host));
        census
    }
}

impl Census {
    /// Adds the facts that only the finished run has.
    pub(super) fn after(mut self, run: &Run) -> Self {
        let last_event =
            self.timeline().rfind(|(moment, _)| matches!(moment, Moment::Event { .. }));
        let last_event_us = last_event.map_or(0, |(_, at_us)| at_us);
        let settled_at_us = nanoseconds(run.settled_at) / 1_000;
        self.busy_until_us = last_event_us.max(settled_at_us);
        self.simulated_us = nanoseconds(run.simulated) / 1_000;
        self.settled_at_us = settled_at_us;
        self.has_background_jobs = run.has_jobs;
        let heals_with_clients = !self.clients.is_empty() && !self.outlasts_clients();
        self.injectable_until_us = if heals_with_clients {
            settled_at_us
        } else {
            self.inspected_at_us.unwrap_or(self.simulated_us)
        };
        self.steps = run.steps;
        self.has_passed = run.finding.is_none();
        self.silent_scripts = self.find_silent_scripts();
        self
    }

    fn find_silent_scripts(&self) -> BTreeSet<Arc<Request>> {
        let idle_from_us = self.busy_until_us.midpoint(self.injectable_until_us);
        let mut scripts = BTreeMap::new();
        for (moment, at_us) in self.timeline() {
            if let Some((exchange, Label { request, .. })) =
                self.exchange(moment).zip(self.label(moment))
                && exchange.store.is_some_and(|store| !store.has_statements)
                && request.writes
                && request.change() == Change::Unknown
            {
                *scripts.entry(request).or_insert(true) &=
                    exchange.class != Some(ResponseClass::Success) && at_us <= idle_from_us;
            }
        }
        scripts.retain(|_, is_silent| *is_silent);
        scripts.into_keys().cloned().collect()
    }

    /// Whether a request found nothing to do, like most polls. An empty response does not show that if there is never
    /// another, as from a script without a `return`.
    pub(super) fn is_idle(&self, moment: &Moment) -> bool {
        self.exchange(moment).is_some_and(|exchange| exchange.class == Some(ResponseClass::Empty))
            && self.label(moment).is_none_or(|label| !self.silent_scripts.contains(&label.request))
    }

    /// Whether faults continue after the clients have finished, because those may only have submitted jobs.
    pub(super) fn outlasts_clients(&self) -> bool {
        self.has_background_jobs || !self.programs.is_disjoint(&self.clients)
    }

    /// The [`moments`](Self::moments) with their times.
    pub(super) fn timeline(&self) -> impl DoubleEndedIterator<Item = (&Moment, u64)> {
        self.moments.iter().filter_map(|moment| Some((moment, self.time_us(moment)?)))
    }

    /// The time of a moment, if this run has it.
    pub(super) fn time_us(&self, moment: &Moment) -> Option<u64> {
        self.times_us.get(moment).copied()
    }

    /// The times of all moments, those of the final inspection included, in no order.
    pub(super) fn times_us(&self) -> impl Iterator<Item = &u64> {
        self.times_us.values()
    }

    pub(super) fn policy(&self) -> Policy {
        Policy::for_program_count(self.programs.len())
    }

    /// Whether any request is in a protocol that holdover decodes.
    pub(super) fn has_decoded_request(&self) -> bool {
        self.moments.iter().any(|moment| self.label(moment).is_some())
    }

    /// The roles of each server that writes and of its recipient, and those that emit an event, once they are ready.
    pub(super) fn working_roles(&self) -> BTreeSet<Vec<&str>> {
        let is_work = |moment: &&Moment| {
            let writes = self.label(moment).is_some_and(|label| label.request.writes)
                && self.exchange(moment).is_some()
                && !self.is_idle(moment);
            (writes || matches!(moment, Moment::Event { .. }))
                && !self.is_booting(moment)
                && !self.clients.contains(moment.host())
        };
        self.moments
            .iter()
            .filter(is_work)
            .map(|moment| moment.hosts().into_iter().map(role_of).collect())
            .collect()
    }

    pub(super) fn is_booting(&self, moment: &Moment) -> bool {
        self.booting.contains(moment)
    }

    pub(super) fn label(&self, moment: &Moment) -> Option<&Label> {
        let Moment::Packet { from, to, nth, .. } = moment else { return None };
        self.labels.get(from, to, *nth)
    }

    /// The exchange whose request starts at this moment.
    pub(super) fn exchange(&self, moment: &Moment) -> Option<&Exchange> {
        let Moment::Packet { from, to, nth, .. } = moment else { return None };
        self.labels.exchange(from, to, *nth)
    }

    /// Whether the moment at this index is a request. Unlike [`Moment::opens`], this knows that a
    /// server may speak first.
    pub(super) fn is_request(&self, scene: usize) -> bool {
        match &self.moments[scene] {
            Moment::Packet { from, to, nth, is_datagram: false } => {
                self.labels.is_from_client(from, to, *nth)
            }
            moment => moment.opens(&self.moments[..scene]),
        }
    }

    /// Unlike [`Moment::is_like`], this tells different requests apart.
    pub(super) fn likeness<'a>(&'a self, moment: &'a Moment) -> Likeness<'a> {
        moment.likeness(self.label(moment))
    }

    fn note_files(&mut self, host: &str, disk: &DiskFiles<'_>) {
        if !self.sqlite_owners.contains(host) && !disk.starting_with(sqlite::MAGIC).is_empty() {
            self.sqlite_owners.insert(host.into());
        }
    }

    fn note_wait(&mut self, tapped: &Tapped) {
        let (host, timeout) = match tapped {
            Tapped::RuntimeWait { host, timeout } if *timeout > TOKIO_SLOT / 2 => {
                (host, timeout.saturating_add(TOKIO_SLOT))
            }
            Tapped::RuntimeWait { host, timeout } | Tapped::ThreadWait { host, timeout, .. } => {
                (host, *timeout)
            }
            Tapped::Packet(_) => return,
        };
        if let Tapped::ThreadWait { is_main: false, .. } = tapped {
            self.threaded.insert(host.to_string());
        }
        self.native_waits_us.insert((host.to_string(), nanoseconds(timeout) / 1_000));
    }

    /// The wait that the sender of a request began right after it, which is probably its timeout.
    pub(super) fn wait_after_us(&self, request: &TimedMoment) -> Option<u64> {
        let at = |after_us| (request.host().to_owned(), request.at_us + after_us);
        self.timeouts_from_us.range(at(0)..=at(SAME_DEADLINE_US)).map(|(_, us)| *us).next()
    }

    fn note_timeout(&mut self, host: &str, at_us: u64, for_us: u64) {
        let at = |us| (host.to_owned(), us);
        let ends_us = at_us.saturating_add(for_us);
        let near = at(ends_us.saturating_sub(SAME_DEADLINE_US))
            ..=at(ends_us.saturating_add(SAME_DEADLINE_US));
        self.timeouts_from_us.insert(at(at_us), for_us);
        if self.deadlines_us.range(near).next().is_none() {
            self.timeouts_us.insert(at(for_us));
        }
        self.deadlines_us.insert(at(ends_us));
    }

    fn note_line(&mut self, host: &str, line: &str) {
        if self.log_messages.len() < LOG_MESSAGES_MAX && !is_inspector(host) {
            let words = line.split(|c: char| !c.is_alphanumeric());
            let words =
                words.filter(|word| word.len() > 1 && word.chars().all(char::is_alphabetic));
            let words: Vec<_> = [role_of(host)].into_iter().chain(words.take(LOG_WORDS)).collect();
            self.log_messages.insert(words.join(" "));
        }
    }
}

/// A census in progress, with the state that only its recording needs.
#[derive(Default)]
struct Recording {
    census: Census,
    /// The number of moments so far, by host and name.
    counts: BTreeMap<(String, String), u64>,
    /// The hosts that have sent a packet.
    senders: BTreeSet<String>,
    /// The programs that are not ready yet.
    unready: BTreeSet<String>,
    running_threads: RunningThreads,
    /// Whether each program now lacks a handler for its stop signal.
    stops_at_once: BTreeMap<String, bool>,
    /// Set once time is skipped, or the run has ended. No fault can be injected that late.
    is_closed: bool,
}

impl Recording {
    fn add(&mut self, at_ns: u64, moment: Moment) {
        if moment.hosts().iter().any(|host| self.unready.contains(*host)) {
            self.census.booting.insert(moment.clone());
        }
        self.census.times_us.insert(moment.clone(), at_ns / 1_000);
        if let Some(thread) = self.running_threads.on(moment.host()) {
            self.census.threads.insert(moment.clone(), thread);
        }
        if moment.ends().is_some_and(|(_, to)| self.stops_at_once.get(to) == Some(&true)) {
            self.census.to_unhandled_stop.insert(moment.clone());
        }
        self.census.moments.push(moment);
    }

    fn sees(&mut self, sight: &Sight<'_>) {
        self.running_threads.see(sight);
        match *sight {
            _ if self.is_closed => {}
            Sight::Point { at_ns, host, name } => {
                let nth = self.count(host, name);
                let (host, name) = (host.to_owned(), name.to_owned());
                self.add(at_ns, Moment::Point { host, name, nth });
            }
            Sight::Syncs { host, at_ns } => {
                let nth = self.count(host, SYNC);
                self.add(at_ns, Moment::Sync { host: host.to_owned(), nth });
            }
            Sight::Sends { at_ns, host, to, kind } => {
                // The host has just passed the failpoint for this message.
                if let Some(Moment::Point { host: at, name, nth }) = self.census.moments.last()
                    && at == host
                    && name.strip_prefix("before-") == Some(kind)
                {
                    let (from, to, kind, nth) = (host.into(), to.into(), kind.into(), *nth);
                    self.census.moments.pop();
                    self.add(at_ns, Moment::Message { from, to, kind, nth });
                }
            }
            Sight::Event(record) => {
                let (host, kind) = (record.host.to_string(), record.event.kind());
                let nth = self.count(&host, kind.as_str());
                let moment = Moment::Event { host, kind, nth };
                self.census
                    .records
                    .insert(moment.clone(), Arc::new(AssertUnwindSafe(record.clone())));
                self.add(record.at_ns, moment);
            }
            Sight::Leaves { at_ns, host, to, is_datagram, .. } if host != to => {
                let nth = self.count(host, &format!("-> {to}"));
                let (from, to) = (host.to_owned(), to.to_owned());
                self.senders.insert(from.clone());
                self.add(at_ns, Moment::Packet { from, to, is_datagram, nth });
            }
            Sight::Shown { host, what, .. } if what.is::<SigtermHandled>() => {
                self.census.sigterm_handlers.insert(host.to_owned());
            }
            Sight::Shown { host, what, .. } if what.is::<Upgradable>() => {
                self.census.upgradable.insert(host.to_owned());
            }
            Sight::Shown { at_ns, what, .. } if what.is::<FastForwarded>() => {
                self.census.fast_forwards_us.insert(at_ns / 1_000);
            }
            Sight::Shown { host, what, .. } if what.is::<Ready>() => {
                self.unready.remove(host);
            }
            Sight::Shown { host, what, .. } => {
                // A boot image hides the tasks of a start-up, which ends before the first packet.
                if let Some(tasks) = what.downcast_ref().filter(|_| self.senders.contains(host)) {
                    self.census.threaded.insert(host.to_owned());
                    if let SeveralTasks::Processes = tasks {
                        self.census.forking.insert(host.to_owned());
                    }
                } else if let Some(line) = what.downcast_ref::<OutputLine>() {
                    self.census.note_line(host, &line.text);
                } else if let Some(StopsAtOnce(is_so)) = what.downcast_ref() {
                    self.stops_at_once.insert(host.to_owned(), *is_so);
                } else if let Some(used) = what.downcast_ref().filter(|_| !is_inspector(host)) {
                    self.census.unmodelled.insert((role_of(host).to_owned(), *used));
                } else if let Some(LocalRequest(port)) = what.downcast_ref()
                    && !self.unready.contains(host)
                    && !is_inspector(host)
                {
                    self.census.local_ports.insert((role_of(host).to_owned(), *port));
                }
            }
            Sight::Down { host, .. }
                if !is_inspector(host) && !self.census.clients.contains(host) =>
            {
                self.census.exits += 1;
            }
            Sight::Struck { at_ns, .. } => {
                self.census.first_fault_us.get_or_insert(at_ns / 1_000);
            }
            Sight::Waits { at_ns, host, for_ns } if self.census.guests.contains(host) => {
                self.census.native_waits_us.insert((host.to_owned(), for_ns / 1_000));
                self.census.note_timeout(host, at_ns / 1_000, for_ns / 1_000);
            }
            Sight::Waits { for_ns, .. } => {
                self.census.waits_us.insert(for_ns / 1_000);
            }
            _ => {}
        }
    }

    fn count(&mut self, host: &str, what: &str) -> u64 {
        let count = self.counts.entry((host.to_owned(), what.to_owned())).or_default();
        *count += 1;
        *count
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::search::{census, quiet};

    #[test]
    fn a_failpoint_becomes_a_trigger() -> Result<(), crate::plan::PlanError> {
        let shop = AnySystem::from(crate::system("shop", |world| {
            world.client("buyer", || async { holdover_engine::point("at-the-till").await });
        }));
        let (_, census) = census::of(&shop, &quiet(shop.simplest()))?;
        let moments: Vec<_> = census.moments.iter().map(|one| one.trigger().to_string()).collect();
        assert_eq!(moments, ["at point at-the-till of buyer, time 1"]);
        Ok(())
    }

    #[test]
    fn hosts_of_one_role_are_alike() {
        let comes =
            |host: &str, nth| Moment::Point { host: host.into(), name: "at-the-till".into(), nth };
        assert!(comes("buyer-1", 1).is_like(&comes("buyer-2", 5)));
        assert!(!comes("buyer-1", 1).is_like(&comes("thief", 1)));
    }

    #[test]
    fn the_first_sender_opens_the_connection() {
        let packet = |from: &str, to: &str| Moment::Packet {
            from: from.into(),
            to: to.into(),
            is_datagram: false,
            nth: 1,
        };
        let (request, answer) = (packet("buyer", "till"), packet("till", "buyer"));
        assert!(request.opens(&[]));
        assert!(!answer.opens(&[request]));
    }
}
