//! Fault targets: a system's hosts, links, disks and triggers.
//!
//! They are discovered in a few fault-free runs, or supplied manually as [`Targets`].

use std::time::Duration;

use serde_json::Value;

use super::Profile;
use super::census::{self, Census, Moment};
use super::quiet_run::{PROGRAM_WORKLOAD_US, QuietRun};
use super::suite::Suite;
use super::surviving_state::Repeats;
use super::ways::Ways;
use crate::evidence::EventName;
use crate::fault::{Fault, FaultKind};
use crate::fs::SYNC;
use crate::plan::PlanError;
use crate::random::Seed;
use crate::run::watchdog::{HANG_AFTER, HungPlan};
use crate::run::{Run, is_inspector};
use crate::system::{AnySystem, Environment};
use crate::world::machine;

/// The parts of a system that faults can affect. Anything not listed is left alone.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Targets {
    /// Every host.
    pub hosts: Vec<String>,
    /// Hosts that exist only for some workloads. Faults on them are checked against each workload.
    pub sometimes: Vec<String>,
    /// Replaceable hosts, which receive as many faults as all others together.
    pub replaceable: Vec<String>,
    /// The other hosts that receive process and clock faults.
    pub others: Vec<String>,
    /// TCP connections, as client and server.
    pub conversations: Vec<(String, String)>,
    /// UDP traffic, as sender and recipient.
    pub datagrams: Vec<(String, String)>,
    /// Failpoints, as host and name.
    pub points: Vec<(String, String)>,
    /// The events that can trigger a fault.
    pub events: Vec<EventName>,
    /// The named messages.
    pub messages: Vec<Messages>,
    /// The hosts that use their disk.
    pub disks: Vec<String>,
    /// The point that is reached between a write and its sync.
    pub sync_point: Option<String>,
}

/// The kinds of messages between two hosts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Messages {
    /// The client.
    pub from: String,
    /// The server.
    pub to: String,
    /// The kinds of request.
    pub there: Vec<String>,
    /// The kinds of response.
    pub back: Vec<String>,
}

/// The facts observed in a system's fault-free runs.
#[derive(Clone, Debug)]
pub struct Observed {
    /// The system.
    pub system: AnySystem,
    /// The fault targets.
    pub targets: Targets,
    /// The clients.
    pub clients: Vec<String>,
    /// The duration of the workload, in microseconds.
    pub lasts_us: u64,
    /// The distinct durations of the system's timeouts and sleeps, in microseconds, shortest first.
    pub waits_us: Vec<u64>,
}

/// A workload and its fault-free run.
type WorkloadCensus = (Value, Census);

/// The [`Observed`] facts, with the runs behind them.
pub(super) struct Observation {
    pub(super) observed: Observed,
    /// The simplest workload comes first.
    pub(super) censuses: Vec<WorkloadCensus>,
    pub(super) hung: Option<HungPlan>,
    /// Those of the simplest workload, and of the busiest if that is another.
    pub(super) repeats: Vec<Repeats>,
    /// The run with the most moments, or else the one that has failed.
    pub(super) busiest: QuietRun,
}

/// The number of random workloads observed in addition to the simplest.
const DRAWN: u64 = 3;

/// Longer waits are treated as infinite rather than as timeouts.
pub(super) const WAIT_US_MAX: u64 = 120_000_000;

impl Observed {
    /// Observes a few fault-free runs of a system.
    ///
    /// # Errors
    ///
    /// Fails if the system has no client or rejects its own workload.
    pub fn new(system: &AnySystem) -> Result<Self, PlanError> {
        Self::within(system, HANG_AFTER, None, None).map(|observation| observation.observed)
    }

    /// Like [`new`](Self::new), and also returns the runs.
    pub(super) fn within(
        system: &AnySystem,
        hang_after: Duration,
        first: Option<QuietRun>,
        suite: Option<&Suite>,
    ) -> Result<Observation, PlanError> {
        let mut hung = None;
        let mut observed = Self {
            system: system.clone(),
            targets: Targets::default(),
            clients: Vec::new(),
            lasts_us: 0,
            waits_us: Vec::new(),
        };
        let (mut looks, mut censuses) = (Vec::new(), Vec::new());
        let first =
            first.map_or_else(|| QuietRun::of(system, system.simplest(), hang_after), Ok)?;
        let mut repeats = Repeats::of(&first.plan);
        let (mut busiest_repeats, mut busiest) = (None, first.clone());
        let drawn = suite.is_none().then(|| run_drawn(system, &first, hang_after));
        let tests = suite.into_iter().flat_map(|suite| &suite.others).cloned().map(Ok);
        for quiet_run in std::iter::once(Ok(first)).chain(drawn.into_iter().flatten()).chain(tests)
        {
            let quiet_run = quiet_run?;
            let is_busier = quiet_run.census.moments.len() > busiest.census.moments.len();
            // The simplest workload may not reach the code that has the state.
            if (is_busier || !quiet_run.census.has_passed) && machine::is_interposed() {
                busiest = quiet_run.clone();
                busiest_repeats.insert(Repeats::of(&busiest.plan)).add(&busiest.plan, &busiest.run);
            }
            let QuietRun { plan, run, census } = quiet_run;
            observed.add(&run, &census);
            repeats.add(&plan, &run);
            censuses.push((plan.work.clone(), census));
            looks.push(run.hosts.iter().map(|host| host.name.clone()).collect::<Vec<_>>());
            if run.finding.is_some() {
                // The system fails without faults. The sweep will report it.
                hung = HungPlan::of(&plan, &run, hang_after);
                break;
            }
        }
        let is_always = |host: &&String| looks.iter().all(|there| there.contains(*host));
        let hosts = observed.targets.hosts.iter();
        observed.targets.sometimes = hosts.filter(|host| !is_always(host)).cloned().collect();
        let environment = system.environment();
        observed.targets.replaceable = environment.losable().map(str::to_owned).collect();
        let is_other = |host: &&String| !observed.targets.replaceable.contains(host);
        observed.targets.others = observed.targets.hosts.iter().filter(is_other).cloned().collect();
        let repeats = [repeats].into_iter().chain(busiest_repeats).collect();
        Ok(Observation { observed, censuses, hung, repeats, busiest })
    }

    fn add(&mut self, run: &Run, census: &Census) {
        let moments = &census.moments;
        let Self { targets, clients, lasts_us, waits_us: known_us, .. } = self;
        for host in run.hosts.iter().filter(|host| !host.is_off && !is_inspector(&host.name)) {
            note(&mut targets.hosts, host.name.clone());
            if host.is_client {
                note(clients, host.name.clone());
            } else if host.keeps_files {
                note(&mut targets.disks, host.name.clone());
            }
        }
        for (place, moment) in moments.iter().enumerate() {
            match moment {
                Moment::Packet { from, to, is_datagram: true, .. } => {
                    note(&mut targets.datagrams, (from.clone(), to.clone()));
                }
                Moment::Packet { from, to, .. } => {
                    let (from, to) = if census.is_request(place) { (from, to) } else { (to, from) };
                    if !targets.conversations.contains(&(to.clone(), from.clone())) {
                        note(&mut targets.conversations, (from.clone(), to.clone()));
                    }
                }
                Moment::Message { from, to, kind, .. } => {
                    let opens = moment.opens(&moments[..place]);
                    note_message(&mut targets.messages, from, to, kind, opens);
                }
                Moment::Sync { .. } => targets.sync_point = Some(SYNC.into()),
                Moment::Point { host, name, .. } => {
                    note(&mut targets.points, (host.clone(), name.clone()));
                }
                Moment::Event { kind, .. } => note(&mut targets.events, kind.clone()),
            }
        }
        let took_us = u64::try_from(run.settled_at.as_micros()).unwrap_or(u64::MAX);
        *lasts_us =
            (*lasts_us).max(if census.policy().outlasts_clients || census.has_background_jobs {
                census.busy_until_us
            } else {
                took_us
            });
        known_us.extend(census.waits_us.iter().copied().filter(|us| *us <= WAIT_US_MAX));
        known_us.sort_unstable();
        // Merge durations within 10% of each other.
        known_us.dedup_by(|later, earlier| *later - *earlier <= *earlier / 10);
    }

    /// The system's fault model, plus the assumption that clients do not crash.
    pub fn environment(&self) -> Environment {
        self.system.environment().sparing(&self.clients)
    }

    /// Fault durations for the matrix, chosen to outlast the system's timeouts.
    pub fn ways(&self) -> Ways {
        let longer = |us: u64| us + us / 4;
        match &self.waits_us[..] {
            [] => Ways::default(),
            [shortest, .., longest] => Ways {
                short_us: longer(*shortest).max(Ways::default().boot_us),
                middle_us: longer(self.waits_us[self.waits_us.len() / 2]),
                // A lease that expires by clock comparison has no observable timer.
                long_us: longer(*longest).max(Ways::default().long_us),
                ..Ways::default()
            },
            [only] => Ways {
                middle_us: only / 2,
                long_us: longer(*only).max(Ways::default().long_us),
                ..Ways::default()
            },
        }
    }

    /// A profile whose faults start during the workload and outlast its timeouts.
    pub fn profile(&self) -> Profile {
        let usual = Profile::default();
        let longest_us = self.waits_us.last().copied().unwrap_or(0);
        let derived_us = usual.fault_us_max.max(longest_us * 3 / 2);
        let fault_us_max = self.system.environment().longest_us().unwrap_or(derived_us);
        Profile {
            fault_within_us: (self.lasts_us * 3 / 2).max(usual.fault_us_min),
            fault_us_min: usual.fault_us_min.min(fault_us_max / 2),
            fault_us_max,
            ..usual
        }
    }
}

fn drawn_works(system: &AnySystem) -> impl Iterator<Item = Value> {
    (0..DRAWN).map(|seed| system.draw(Seed(seed)))
}

/// The simplest workload and the random ones, each once.
pub(super) fn surveyed_works(system: &AnySystem) -> Vec<Value> {
    let mut works = vec![system.simplest()];
    drawn_works(system).for_each(|work| note(&mut works, work));
    works
}

/// The fault-free runs of the random workloads, made in batches as they are needed.
fn run_drawn<'a>(
    system: &'a AnySystem,
    first: &QuietRun,
    hang_after: Duration,
) -> impl Iterator<Item = Result<QuietRun, PlanError>> + use<'a> {
    let (saves_runs, heal_at_us) = (first.census.policy().saves_runs, first.plan.heal_at_us);
    let outlasts_clients = first.census.outlasts_clients();
    let mut known = vec![first.plan.work.clone()];
    let mut works = drawn_works(system).filter(move |work| {
        let is_repeat = saves_runs && known.contains(work);
        known.push(work.clone());
        !is_repeat
    });
    let run = move |work: &Value| {
        if !outlasts_clients || heal_at_us != PROGRAM_WORKLOAD_US {
            return QuietRun::of(system, work.clone(), hang_after);
        }
        QuietRun::with_jobs(system, work.clone(), hang_after, |_| ())
    };
    let jobs = system.preparation_jobs();
    let batches = std::iter::from_fn(move || {
        let batch: Vec<_> = works.by_ref().take(jobs).collect();
        (!batch.is_empty()).then(|| census::in_parallel(&batch, run))
    });
    batches.flatten()
}

fn note<T: PartialEq>(known: &mut Vec<T>, one: T) {
    if !known.contains(&one) {
        known.push(one);
    }
}

fn note_message(known: &mut Vec<Messages>, from: &str, to: &str, kind: &str, opens: bool) {
    let (client, server) = if opens { (from, to) } else { (to, from) };
    let place = known.iter().position(|one| (&*one.from, &*one.to) == (client, server));
    let place = place.unwrap_or_else(|| {
        let (from, to) = (client.to_owned(), server.to_owned());
        known.push(Messages { from, to, there: Vec::new(), back: Vec::new() });
        known.len() - 1
    });
    let kinds = if opens { &mut known[place].there } else { &mut known[place].back };
    note(kinds, kind.to_owned());
}

impl Targets {
    /// A partition between one host and all hosts that exist in every run.
    pub(super) fn isolate(&self, host: &str, for_us: u64) -> Fault {
        let others =
            self.hosts.iter().filter(|other| *other != host && !self.sometimes.contains(other));
        Fault::Partition { a: vec![host.into()], b: others.cloned().collect(), for_us }
    }

    /// The kinds of fault that have a target and that the fault model allows.
    pub fn kinds(&self, environment: &Environment) -> Vec<FaultKind> {
        let has_target = |kind: &FaultKind| match kind {
            FaultKind::LoseDatagrams
            | FaultKind::DuplicateDatagrams
            | FaultKind::ReorderDatagrams => !self.datagrams.is_empty(),
            FaultKind::LoseMessage | FaultKind::Redeliver => !self.messages.is_empty(),
            FaultKind::Stall | FaultKind::GoneStall => !self.points.is_empty(),
            FaultKind::Tear
            | FaultKind::Fail
            | FaultKind::Slow
            | FaultKind::Fill
            | FaultKind::PowerLoss
            | FaultKind::FailSync
            | FaultKind::FailMetadata
            | FaultKind::Latency => !self.disks.is_empty(),
            FaultKind::Partition
            | FaultKind::PartitionOneWay
            | FaultKind::Delay
            | FaultKind::Late
            | FaultKind::SlowLink
            | FaultKind::ShortReads
            | FaultKind::ShortWrites
            | FaultKind::Reset
            | FaultKind::LoseRequest
            | FaultKind::LoseResponse => !self.conversations.is_empty(),
            FaultKind::Freeze
            | FaultKind::Crash
            | FaultKind::CrashLoop
            | FaultKind::Throttle
            | FaultKind::Kill
            | FaultKind::Terminate
            | FaultKind::Suspend
            | FaultKind::ClockStep
            | FaultKind::ClockDrift => !self.replaceable.is_empty() || !self.others.is_empty(),
            // Otherwise some freezes are narrowed, on the hosts that have several threads.
            FaultKind::FreezeOne => {
                !(environment.has(FaultKind::Freeze)
                    || self.replaceable.is_empty() && self.others.is_empty())
            }
            FaultKind::DnsFailure | FaultKind::DnsDelay => {
                !self.conversations.is_empty() || !self.datagrams.is_empty()
            }
            FaultKind::PartitionGroups => self.hosts.len() > 1,
            FaultKind::Restore
            | FaultKind::GoneCrash
            | FaultKind::GoneFreeze
            | FaultKind::GoneCutOff => true,
            // Proxy faults and changes of version are drawn apart from these.
            _ => false,
        };
        let all = FaultKind::ALL.iter().copied();
        all.filter(|kind| environment.has(*kind) && has_target(kind)).collect()
    }
}

#[cfg(test)]
mod tests {

    use holdover_engine::message::delivery;

    use super::*;

    #[test]
    fn the_fault_window_covers_a_long_workload() {
        let slow = crate::system("slow", |world| {
            world.client("walker", || crate::time::sleep(Duration::from_secs(40)));
        });
        let observed = Observed::new(&slow.into()).expect("the system runs");
        assert_eq!(
            (observed.lasts_us, observed.profile().fault_within_us),
            (40_000_000, 60_000_000)
        );
    }

    #[test]
    fn a_server_may_speak_first() -> Result<(), PlanError> {
        use holdover_engine::net::{TcpListener, TcpStream};
        use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

        let mail = crate::system("mail", |world| {
            world.try_host("server", || async {
                TcpListener::bind("0.0.0.0:25").await?.accept().await?.0.write_u8(220).await
            });
            world.client("sender", || async {
                TcpStream::connect("server:25").await?.read_u8().await.map(drop)
            });
        });
        assert_eq!(
            Observed::new(&mail.into())?.targets.conversations,
            [("sender".into(), "server".into())]
        );
        Ok(())
    }

    #[test]
    fn a_fault_needs_a_target() {
        let shop = Targets { disks: vec!["till".into()], ..Targets::default() };
        let kinds = shop.kinds(&Environment::default());
        assert!(kinds.contains(&FaultKind::Tear));
        assert!(!kinds.contains(&FaultKind::Crash), "no host may crash");
    }

    #[test]
    fn named_messages_are_discovered() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.host("till", || async {});
            world.client("buyer", || async {
                holdover_engine::point("before-order").await;
                let _ = delivery("till", "order");
            });
        });
        let messages = Observed::new(&shop.into())?.targets.messages;
        assert_eq!((&*messages[0].to, &*messages[0].there[0]), ("till", "order"));
        Ok(())
    }

    #[test]
    fn clients_and_failpoints_are_discovered() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.host("till", || async {});
            world.client("buyer", || async { holdover_engine::point("at-the-till").await });
        });
        let observed = Observed::new(&shop.into())?;
        assert_eq!(observed.clients, ["buyer"]);
        assert_eq!(observed.targets.points, [("buyer".into(), "at-the-till".into())]);
        Ok(())
    }

    #[test]
    fn faults_outlast_timeouts() -> Result<(), crate::plan::PlanError> {
        let patient = crate::system("shop", |world| {
            world.client("buyer", || crate::time::sleep(Duration::from_secs(4)));
        });
        let ways = Observed::new(&patient.into())?.ways();
        assert_eq!(ways.long_us, 5_000_000, "longer than the buyer waits");
        Ok(())
    }

    #[test]
    fn faults_start_during_the_workload() -> Result<(), crate::plan::PlanError> {
        let patient = crate::system("shop", |world| {
            world.client("buyer", || crate::time::sleep(Duration::from_secs(4)));
        });
        let profile = Observed::new(&patient.into())?.profile();
        assert_eq!(profile.fault_within_us, 6_000_000, "faults start during the workload");
        Ok(())
    }
}
