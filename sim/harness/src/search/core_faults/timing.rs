//! Core faults in which nothing fails, but the work has another timing: a request twice at once, two at one
//! instant, a long quiet period, and a replica that lags. Each depends on several steps of a run.

use std::collections::{BTreeMap, BTreeSet};

use super::catalogue::{Cell, CoreFault};
use super::site::{Occurrence, SiteKey};
use crate::fault::{Fault, PlannedFault, ProxyFault, ProxyFaultKind, Trigger};
use crate::search::census::{Census, Moment};
use crate::system::{Depth, Environment};
use crate::wire::ResponseClass;

/// These faults follow the first plans of each effect.
const RANK: usize = 3;

/// A double click is a common trigger, and no single fault has its result.
const DOUBLE_CLICK_RANK: usize = 1;

/// The number of a handler's writes before which a second request overtakes the first.
const OVERLAPS_MAX: usize = 2;

/// The second handler has this long to overtake. It is within most timeouts.
const OVERLAP_US: u64 = 900_000;

/// A request waits at most this long for another client's, which is within most timeouts, and this much after it.
const MEETING_US_MAX: u64 = 4_000_000;
const MEETING_MARGIN_US: u64 = 100_000;

/// Just past the usual lives of tokens, cache entries and idle connections: 8 hours, 1 hour, 15 and 5 minutes.
const QUIET_MINUTES: [u16; 4] = [490, 65, 16, 6];

/// Servers keep running through a quiet period, so it is the longest that adds at most this many packets
/// and timers.
const QUIET_STEPS_MAX: u64 = 12_000;

/// A client that neither sends nor receives for this long is between two steps.
const REST_US: u64 = 200_000;

/// It outlasts the delay of a queue, but not the timeouts of replication.
const LAG_SECONDS: u16 = 5;

/// The labels of the requests with which a replica follows its primary.
const REPLICATION: [&str; 4] = ["START_REPLICATION", "PSYNC", "SYNC", "BINLOG DUMP"];

/// The cells of a run with `all` these occurrences. `compares_results` if a rule expects the fault-free result.
pub(super) fn cells(
    all: &[Occurrence<'_>],
    census: &Census,
    environment: &Environment,
    compares_results: bool,
) -> Vec<(SiteKey, Cell)> {
    let mut timing = Timing { all, census, environment, cells: Vec::new() };
    let mut writes: Vec<_> = timing.requests().filter(|one| one.writes()).collect();
    writes.sort_by_key(|one| (&one.key, one.promise()));
    writes.dedup_by_key(|one| &one.key);
    let replicas = replicas(census);
    for write in writes {
        timing.overlaps(write);
        timing.one_instant(write);
        timing.lags(write, &replicas);
    }
    // Data that expires by design would differ from the fault-free state, which MCP agents compare too.
    for client in census.clients.intersection(&census.programs).filter(|_| !compares_results) {
        timing.quiet_period(client);
    }
    timing.cells
}

/// The replicas of each primary.
fn replicas(census: &Census) -> BTreeMap<&str, BTreeSet<&str>> {
    let mut replicas = BTreeMap::<_, BTreeSet<_>>::new();
    for moment in &census.moments {
        if let (Moment::Packet { from, to, .. }, Some(label)) = (moment, census.label(moment))
            && !label.is_response
            && REPLICATION.contains(&&*label.request.text)
        {
            replicas.entry(&**to).or_default().insert(&**from);
        }
    }
    replicas
}

struct Timing<'a> {
    all: &'a [Occurrence<'a>],
    census: &'a Census,
    environment: &'a Environment,
    cells: Vec<(SiteKey, Cell)>,
}

/// The sender and the recipient of a request.
pub(super) fn link<'a>(request: &Occurrence<'a>) -> (&'a str, &'a str) {
    let hosts = request.site.moment.hosts();
    (hosts[0], hosts[1])
}

impl<'a> Timing<'a> {
    /// The requests of the workload, in order.
    fn requests(&self) -> impl Iterator<Item = &'a Occurrence<'a>> + use<'a> {
        self.all.iter().filter(|one| {
            one.exchange.is_some() && !one.is_push() && one.relation.depth != Depth::All
        })
    }

    fn fit(
        &self,
        trigger: Trigger,
        (from, to): (&str, &str),
        kind: ProxyFaultKind,
    ) -> Option<PlannedFault> {
        self.environment
            .fit(PlannedFault { trigger, fault: ProxyFault::new(from, to, kind).into() })
    }

    fn add(&mut self, site: &Occurrence<'_>, kind: CoreFault, faults: Vec<PlannedFault>) {
        self.add_ranked(site, kind, faults, RANK);
    }

    fn add_ranked(
        &mut self,
        site: &Occurrence<'_>,
        kind: CoreFault,
        faults: Vec<PlannedFault>,
        rank: usize,
    ) {
        let (at_us, depth) = (site.end_us(), site.relation.depth);
        let cell =
            Cell { kind, rank, faults, at_us, depth, leads: false, only_fails_client: false };
        self.cells.push((site.key.clone(), cell));
    }

    /// Sends a request again once its handler has read, and holds back the handler's write meanwhile.
    fn overlaps(&mut self, request: &Occurrence<'_>) -> Option<()> {
        request.exchange.filter(|exchange| exchange.is_http1)?;
        let ((client, server), trigger) = (link(request), request.site.moment.trigger());
        let copy = self.fit(trigger, (client, server), ProxyFaultKind::ConcurrentRequest)?;
        let during_us = request.site.at_us..request.end_us();
        // A transaction's first write locks the second handler out of the later ones.
        let is_unguarded_write = |one: &&Occurrence<'_>| {
            link(one).0 == server
                && during_us.contains(&one.site.at_us)
                && one.writes()
                && one.exchange.is_some_and(|exchange| !exchange.follows_write)
        };
        let writes: Vec<_> =
            self.requests().filter(is_unguarded_write).take(OVERLAPS_MAX).collect();
        for (index, write) in writes.iter().enumerate() {
            let at_write = |fault| PlannedFault { trigger: write.site.moment.trigger(), fault };
            let late =
                Fault::Late { from: server.into(), to: link(write).1.into(), extra_us: OVERLAP_US };
            let faults = match self.environment.fit(at_write(late)) {
                Some(late) => vec![at_write(copy.fault.clone()), late],
                None if index == 0 => vec![copy.clone()],
                None => break,
            };
            // A test's request is not at the first depth, although the write that it causes is.
            let site = if write.relation.depth < request.relation.depth { write } else { request };
            let is_own = |(key, cell): &&(SiteKey, Cell)| {
                *key == site.key && matches!(cell.kind, CoreFault::Overlap(_))
            };
            let number = self.cells.iter().filter(is_own).count();
            let rank = if index == 0 && site.relation.depth == Depth::Effects {
                DOUBLE_CLICK_RANK
            } else {
                RANK
            };
            self.add_ranked(site, CoreFault::Overlap(number), faults, rank);
        }
        if writes.is_empty() {
            // The handler keeps its state in memory or in files.
            let slow =
                PlannedFault { fault: Environment::ordinary_write_time(server), ..copy.clone() };
            let slow = self.census.forking.contains(server).then_some(slow);
            self.add(request, CoreFault::Overlap(0), [copy].into_iter().chain(slow).collect());
        }
        Some(())
    }

    /// Freezes the servers until another client has sent the same request. Ids that are made of the time then collide.
    fn one_instant(&mut self, request: &Occurrence<'_>) -> Option<()> {
        let is_of_client = |one: &Occurrence<'_>| self.census.clients.contains(link(one).0);
        let mut alike = self
            .requests()
            .filter(|other| other.key.is_same_request(&request.key) && is_of_client(other));
        let first = alike.next()?;
        let second = alike.find(|other| link(other).0 != link(first).0)?;
        let gap_us = second.site.at_us.saturating_sub(first.site.at_us);
        if first.key != request.key || gap_us > MEETING_US_MAX {
            return None;
        }
        let servers = BTreeSet::from([first, second].map(|one| link(one).1));
        let freeze = |host: &&str| {
            let fault = Fault::Freeze { host: (*host).into(), for_us: gap_us + MEETING_MARGIN_US };
            self.environment.fit(PlannedFault { trigger: first.site.moment.trigger(), fault })
        };
        let faults = servers.iter().map(freeze).collect::<Option<_>>()?;
        // A test's request is not at the first depth, although the write that it causes is.
        let writes = self.requests().filter(|one| {
            link(one).0 == link(first).1
                && (first.site.at_us..first.end_us()).contains(&one.site.at_us)
                && one.writes()
        });
        let site = [first].into_iter().chain(writes).min_by_key(|one| one.relation.depth)?;
        self.add(site, CoreFault::OneInstant, faults);
        Some(())
    }

    /// Keeps a committed write from the replicas.
    fn lags(&mut self, write: &Occurrence<'_>, replicas: &BTreeMap<&str, BTreeSet<&str>>) {
        let (writer, primary) = link(write);
        let Some(replicas) = replicas.get(primary) else { return };
        let lag = |replica: &&str| {
            self.fit(
                write.site.moment.trigger(),
                (replica, primary),
                ProxyFaultKind::ReplicaLag(LAG_SECONDS),
            )
        };
        let faults: Vec<_> = replicas.iter().filter_map(lag).collect();
        if !(faults.is_empty() || write.is_uncommitted() || replicas.contains(writer)) {
            self.add(write, CoreFault::ReplicaLag, faults);
        }
    }

    /// Keeps a client quiet before its last step that writes, when the most state has built up.
    fn quiet_period(&mut self, client: &str) -> Option<()> {
        let requests: Vec<_> = self.requests().filter(|one| link(one).0 == client).collect();
        let (mut idle_from_us, mut has_worked, mut best) = (0, false, None);
        for (index, pair) in requests.windows(2).enumerate() {
            idle_from_us = pair[0].end_us().max(idle_from_us);
            has_worked |= pair[0].is_work();
            if has_worked
                && let Some(trigger) = self.rest(pair[0], idle_from_us, pair[1])
                && let Some(work) = requests[index + 1..].iter().find(|one| one.is_work())
                && best.as_ref().is_none_or(|(_, known): &(_, &Occurrence<'_>)| {
                    work.writes() || !known.writes()
                })
            {
                best = Some((trigger, *work));
            }
        }
        let (trigger, work) = best?;
        let minutes_max = self.affordable_minutes();
        let fault = QUIET_MINUTES
            .into_iter()
            .filter(|minutes| u64::from(*minutes) <= minutes_max)
            .find_map(|minutes| {
                self.fit(trigger.clone(), link(work), ProxyFaultKind::QuietPeriod(minutes))
            })?;
        self.add(work, CoreFault::QuietPeriod, vec![fault]);
        Some(())
    }

    /// A moment between two requests at which their client has finished a step, if there is one.
    fn rest(
        &self,
        previous: &Occurrence<'_>,
        idle_from_us: u64,
        next: &Occurrence<'_>,
    ) -> Option<Trigger> {
        let (client, gap_us) = (link(next).0, next.site.at_us.checked_sub(idle_from_us)?);
        let may_retry = matches!(previous.exchange?.class, Some(ResponseClass::Error(_)));
        if previous.is_uncommitted() || may_retry {
            return None;
        }
        if gap_us >= REST_US {
            return Some(Trigger::At { at_us: idle_from_us + gap_us / 2 });
        }
        let mut between = self.census.moments[previous.site.scene..next.site.scene].iter();
        let event = between.find(|moment| {
            matches!(moment, Moment::Event { host, .. } if host == client)
                && self.census.time_us(moment) >= Some(idle_from_us)
        });
        // The request's own timeout may expire here, which is harmless only if the client may fail.
        let response = previous.responses.last().filter(|_| self.census.fallible.contains(client));
        event.or(response.map(|last| &last.moment)).map(Moment::trigger)
    }

    /// The longest quiet period, judged by the run's second half. The shortest is always tried.
    fn affordable_minutes(&self) -> u64 {
        let from_us = (self.census.simulated_us / 2).max(self.census.busy_until_us);
        let timers_us = self.census.deadlines_us.iter().map(|(_, us)| us);
        let steps_us = self.census.times_us().chain(timers_us);
        let steps =
            steps_us.filter(|us| (from_us..self.census.simulated_us).contains(*us)).count() as u64;
        let idle_us = self.census.simulated_us.saturating_sub(from_us);
        let minutes = idle_us.saturating_mul(QUIET_STEPS_MAX) / (steps + 1) / 60_000_000;
        minutes.max(QUIET_MINUTES[QUIET_MINUTES.len() - 1].into())
    }
}
