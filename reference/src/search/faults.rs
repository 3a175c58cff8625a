//! The faults that apply at each moment of a scenario, and their priority.

use holdover_engine::fault::{Fault, GoneFault};
use holdover_harness::plan::role_of;
use holdover_harness::search::Ways;
use holdover_harness::search::census::Moment;
use holdover_model::event::EventKind;

use super::scenario::{Opportunity, Scenario};
use crate::stack::{WORKERS, hosts};

/// Longer than a lease, the suspicion timeout and the agent timeout.
const LONG_US: u64 = 1_200_000;

/// Longer than the suspicion timeout, so a successor exists, but shorter than a lease and the agent timeout, so the
/// successor has not written.
pub(super) const TAKEN_OVER_US: u64 = 600_000;

/// Longer than the attempt timeout and shorter than the suspicion timeout.
pub(super) const SHORT_US: u64 = 300_000;

const WAYS: Ways =
    Ways { boot_us: 10_000, short_us: SHORT_US, middle_us: TAKEN_OVER_US, long_us: LONG_US };

/// The rank, within its site, of a permanent stall before a write.
const STUCK_RANK: usize = 5;

/// The rank penalty for each similar earlier site.
const REPEAT_PENALTY: usize = 3;

/// The rank of a site's first fault. Its other faults follow consecutively, and lower ranks run first.
pub(super) fn rank(scenario: &Scenario, site: &Opportunity) -> usize {
    let importance = match &site.moment {
        Moment::Message { kind, .. } if scenario.focus.contains(&kind.as_str()) => 0,
        // Recovery sites are few, and are reached only after a fault.
        _ if scenario.recovers() => 1,
        Moment::Message { kind, .. } => match kind.as_str() {
            "dispatch" | "ready" | "admit" => 2,
            "claim" | "entry" | "may-dispatch" | "settle" | "acquire" => 4,
            _ => 6,
        },
        Moment::Event { kind, .. }
            if *kind == EventKind::LeaseGranted || *kind == EventKind::EffectCommitted =>
        {
            2
        }
        Moment::Point { .. } | Moment::Sync { .. } => 4,
        Moment::Event { .. } | Moment::Packet { .. } => 6,
    };
    importance + REPEAT_PENALTY * site.occurrence
}

/// The faults for a site, most promising first.
pub(super) fn faults_at(scenario: &Scenario, site: &Opportunity) -> Vec<Fault> {
    match &site.moment {
        Moment::Message { from, to, kind, .. } => {
            message_faults(scenario, from, to, kind, site.opens)
        }
        Moment::Point { host, name, .. } => WAYS.at_a_point(host, name, name == "before-sync"),
        Moment::Sync { host, .. } => WAYS.before_a_sync(host),
        Moment::Event { host, .. } => {
            // Only an authority with its own store is restored.
            let is_co_located = scenario.plan.work.design.fence.asked().is_co_located();
            WAYS.after_an_event(host, host == "authority" && !is_co_located)
        }
        Moment::Packet { .. } => Vec::new(),
    }
}

fn message_faults(
    scenario: &Scenario,
    from: &str,
    to: &str,
    kind: &str,
    opens: bool,
) -> Vec<Fault> {
    let (f, point) = (|| from.to_owned(), format!("before-{kind}"));
    let (mut first, rest) = WAYS.about_a_message((from, to, kind), opens, others(from));
    if scenario.recovers() {
        // The system must distinguish a retry from a duplicate of the first attempt.
        first.sort_by_key(|fault| !matches!(fault, Fault::Redeliver { .. }));
    }
    if role_of(from) == "worker" && role_of(to) == "destination" {
        // The supervisor loses the heartbeats of a live worker.
        let supervisor = "supervisor".to_owned();
        let silence =
            Fault::LoseDatagrams { from: f(), to: supervisor, percent: 100, for_us: TAKEN_OVER_US };
        let has_slow_writes = scenario.plan.work.timing.effect_us >= TAKEN_OVER_US;
        first.insert(if has_slow_writes { 0 } else { first.len() }, silence);
    }
    if scenario.plan.work.timing.agent_timeout_us < TAKEN_OVER_US {
        first.insert(0, Fault::Stall { host: f(), point: point.clone(), for_us: TAKEN_OVER_US });
    }
    let mut faults = [first, rest].concat();
    // One worker must survive any pair of these faults, so they always target the same one.
    if from == WORKERS[0] {
        let mut gone = WAYS.for_good(from, Some(&point));
        let stuck = gone.remove(0);
        debug_assert!(matches!(stuck, Fault::Gone(GoneFault::Stall { .. })));
        let position = if kind == "apply" { STUCK_RANK } else { faults.len() };
        faults.insert(position, stuck);
        faults.extend(gone);
    }
    faults
}

fn others(host: &str) -> Vec<String> {
    hosts().filter(|other| *other != host).map(str::to_owned).collect()
}
