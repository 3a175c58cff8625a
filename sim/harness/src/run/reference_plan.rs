//! The plans of references: a seed, a timing, and the requests that the servers must not receive.

use std::collections::BTreeSet;
use std::time::Duration;

use holdover_history::rules::cleanup::Cleanup;

use crate::fault::{Fault, PlannedFault, ProxyFaultKind, Trigger};
use crate::plan::{Plan, StartUps};
use crate::random::Seed;
use crate::run::is_inspector;
use crate::run::timetable::Timetable;
use crate::system::AnySystem;
use crate::system::references::Skip;
use crate::world::{HostFacts, LinkProfile, Order, RecordedRequest};

/// The time that a reference gives jobs which outlast their clients. The settle timeout limits it.
pub(super) const WAIT: Duration = Duration::from_secs(60);

/// Denials can be injected for this long after the last request of the whole workload.
pub(super) const DENIAL_MARGIN_US: u64 = 60_000_000;

/// The time for which a restarted host is down.
const RESTART_US: u64 = 1_000_000;

/// Runs of about the same age share a reference.
const AGE_STEP_S: u64 = 32;

/// Different waits reveal values that keep changing, such as a heartbeat.
const WAIT_STEP: Duration = Duration::from_millis(1_300);

/// The time between late clients. A boot seed delays a start by up to four seconds, so closer ones may start together.
const CLIENT_GAP_US: u64 = 4_100_000;

/// The difference between a fault-free run and the others, apart from its seeds.
#[derive(Clone, Copy)]
enum Timing {
    /// The largest latency.
    Latency(u64),
    /// The clients start late, one after another.
    LateClients { is_reversed: bool },
    /// All clocks are set, as far as a long fault, a clock step or skipped time would move a timestamp.
    Clocks { by_us: i64 },
}

const TIMINGS: [Timing; 9] = [
    Timing::Latency(2_000),
    Timing::Latency(1_000),
    Timing::Latency(10_000),
    Timing::Latency(20_000),
    Timing::LateClients { is_reversed: false },
    Timing::LateClients { is_reversed: true },
    Timing::Clocks { by_us: 4_033_300_000 },
    Timing::Clocks { by_us: -67_700_000 },
    Timing::Clocks { by_us: 93_722_900_000 },
];

/// The indices of all timings.
pub(super) const ALL_TIMINGS: [u8; 9] = [0, 1, 2, 3, 4, 5, 6, 7, 8];

/// Everything that determines a reference.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ReferencePlan {
    /// Its faults only produce the timing, and need not be in the fault model.
    pub(super) plan: Plan,
    /// The faults on the clients' links, each of which denies the servers one attempt of a request, or repeats it.
    pub(super) denials: Vec<PlannedFault>,
    /// The time for jobs after the clients have finished.
    pub(super) wait: Duration,
    /// The run lasts at least until this time.
    pub(super) until: Duration,
    /// The skips of the run with which it is compared, up to that time.
    pub(super) skips: Vec<Skip>,
    /// How far the clocks are set.
    pub(super) clock_step_us: i64,
    /// Whether it runs the commands of `same-result` rules.
    pub(super) has_outputs: bool,
    /// Whether other runs have its boot seed, so that boot images pay.
    pub(super) shares_boots: bool,
    /// What takes the place of the rest of the workload, if that is cut short.
    pub(super) timetable: Option<Timetable>,
    /// The request before which the clients stop, if they send it. [`observe`](super::references::observe) finds its time.
    pub(super) cleanup: Option<Cleanup>,
    /// The requests that are sent at the end.
    pub(super) retries: Vec<RecordedRequest>,
    /// The reads that are not sent again, because an earlier attempt at this reference has seen them write.
    pub(super) writing_reads: BTreeSet<usize>,
}

impl ReferencePlan {
    /// A workload's fault-free run with one of [`ALL_TIMINGS`], and seeds of its own.
    pub(super) fn timed(
        system: &AnySystem,
        plan: &Plan,
        hosts: &[HostFacts],
        index: u8,
        wait: Duration,
    ) -> Self {
        // Seeds this far apart share no boot seed.
        let seed = Seed(u64::from(index) * 1_000);
        let timing = TIMINGS[usize::from(index)];
        let latency_us_max = if let Timing::Latency(us) = timing { us } else { 5_000 };
        let faults = shifts(system, hosts, timing);
        // Healing would end a delay early.
        let heal_at_us = faults.iter().map(delay_us).max().unwrap_or(0) + 1;
        let mut plan = Plan {
            seed,
            order: if index.is_multiple_of(2) { Order::Uniform } else { Order::Race },
            link: LinkProfile { latency_us_min: latency_us_max / 10, latency_us_max },
            faults,
            fast_forwards: plan.fast_forwards.clone(),
            ..Plan::new(plan.work.clone(), heal_at_us)
        };
        system.set_start_ups(&mut plan, StartUps::shared(seed));
        Self {
            plan,
            denials: Vec::new(),
            wait: wait + WAIT_STEP * index.into(),
            until: Duration::ZERO,
            skips: Vec::new(),
            clock_step_us: if let Timing::Clocks { by_us } = timing { by_us } else { 0 },
            has_outputs: true,
            shares_boots: index == 0,
            timetable: None,
            cleanup: None,
            retries: Vec::new(),
            writing_reads: BTreeSet::new(),
        }
    }

    /// A run that repeats a plan exactly, until a timetable takes over.
    pub(super) fn exact(plan: Plan, wait: Duration, timetable: Option<Timetable>) -> Self {
        Self {
            plan,
            denials: Vec::new(),
            wait,
            until: Duration::ZERO,
            skips: Vec::new(),
            clock_step_us: 0,
            has_outputs: false,
            shares_boots: true,
            timetable,
            cleanup: None,
            retries: Vec::new(),
            writing_reads: BTreeSet::new(),
        }
    }

    /// A run that repeats a plan without its faults.
    pub(super) fn without_faults(
        plan: &Plan,
        wait: Duration,
        timetable: Option<Timetable>,
    ) -> Self {
        let plan = Plan { faults: Vec::new(), ..plan.clone() };
        Self::exact(plan, wait, timetable)
    }

    /// The same run until just before `now`, if it only lacks some requests. An older one could excuse a loss.
    pub(super) fn aged(self, now: Duration) -> Option<Self> {
        let has_copy = self.denials.iter().any(|denial| {
            denial
                .fault
                .as_proxy()
                .is_some_and(|fault| fault.kind == ProxyFaultKind::DuplicateRequest)
        });
        let is_cut_short = self.timetable.is_some() || self.cleanup.is_some();
        if self.denials.is_empty() || has_copy || !self.retries.is_empty() || is_cut_short {
            return None;
        }
        let until = Duration::from_secs(now.as_secs() / AGE_STEP_S * AGE_STEP_S);
        Some(Self { until, has_outputs: false, ..self })
    }

    /// The same run, at whose `end` a host is killed and starts again.
    pub(super) fn restarted(mut self, host: &str, end: Duration) -> Self {
        let at_us = u64::try_from(end.as_micros()).unwrap_or(0);
        let fault = Fault::Kill { host: host.into(), restart_after_us: RESTART_US };
        self.plan.faults.push(PlannedFault { trigger: Trigger::At { at_us }, fault });
        self.plan.heal_at_us = at_us + 2 * RESTART_US;
        Self { until: end + WAIT, has_outputs: false, ..self }
    }

    /// Adds faults on the clients' links. The workload's last request is at `last_request_ns`.
    pub(super) fn deny(
        &mut self,
        faults: impl IntoIterator<Item = PlannedFault>,
        last_request_ns: u64,
    ) {
        if self.denials.is_empty() {
            self.plan.heal_at_us += last_request_ns / 1_000 + DENIAL_MARGIN_US;
        }
        self.denials.extend(faults);
    }

    /// A plan without its faults. Its clients draw the same random workload, and it lasts at least `until` this
    /// time, so that a periodic job runs as often.
    pub(super) fn twin(system: &AnySystem, plan: &Plan, wait: Duration, until: Duration) -> Self {
        let mut recipe = Self::timed(system, plan, &[], 0, wait);
        recipe.plan.seed = plan.seed;
        (recipe.plan.start_ups, recipe.plan.waits_for_jobs) = (plan.start_ups, plan.waits_for_jobs);
        Self { until, has_outputs: false, ..recipe }
    }
}

/// The pauses and clock steps that produce a timing.
fn shifts(system: &AnySystem, hosts: &[HostFacts], timing: Timing) -> Vec<PlannedFault> {
    let hosts = hosts.iter().filter(|host| !is_inspector(&host.name));
    let at_start = |fault| PlannedFault { trigger: Trigger::After { at_us: None }, fault };
    match timing {
        Timing::Latency(_) => Vec::new(),
        Timing::LateClients { is_reversed } => {
            let mut clients: Vec<_> = hosts.filter(|host| host.is_client).collect();
            if is_reversed {
                clients.reverse();
            }
            let first_us = if is_reversed { 3_400_000 } else { 61_200_000 };
            let freeze = |(place, host): (u64, &HostFacts)| {
                at_start(Fault::Freeze {
                    host: host.name.clone(),
                    for_us: first_us + place * CLIENT_GAP_US,
                })
            };
            (0..).zip(clients).map(freeze).collect()
        }
        Timing::Clocks { by_us } => {
            let steps =
                hosts.map(|host| at_start(Fault::ClockStep { host: host.name.clone(), by_us }));
            // Only a clock step moves a timestamp back, and the fault model may exclude it.
            let environment = system.environment();
            steps
                .filter_map(|step| if by_us > 0 { Some(step) } else { environment.fit(step) })
                .collect()
        }
    }
}

fn delay_us(planned: &PlannedFault) -> u64 {
    if let Fault::Freeze { for_us, .. } = planned.fault { for_us } else { 0 }
}
