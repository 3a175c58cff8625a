//! The faults that apply at each moment of a scenario, and their priority.

use holdover_engine::fault::{Fault, GoneFault};
use holdover_harness::plan::role_of;
use holdover_harness::search::Ways;
use holdover_harness::search::census::Moment;
use holdover_model::event::EventKind;

use super::scenario::{Scene, Use};
use crate::stack::{WORKERS, hosts};

/// Longer than a lease, a suspicion and an agent's patience.
const LONG_US: u64 = 1_200_000;

/// Longer than a suspicion, so that there is a successor, and shorter than a lease and than an
/// agent's patience, so that it has not written yet.
pub(super) const TAKEN_OVER_US: u64 = 600_000;

/// Longer than a try waits for its answer, shorter than a suspicion.
pub(super) const SHORT_US: u64 = 300_000;

const WAYS: Ways =
    Ways { boot_us: 10_000, short_us: SHORT_US, middle_us: TAKEN_OVER_US, long_us: LONG_US };

/// How many other ways come before the one in which a job is stuck for good that is about to write.
const BEFORE_STUCK: usize = 5;

/// By how many ranks a scene comes later for each time that something like it has happened before.
const FOR_EACH_BEFORE: usize = 3;

/// The rank of the first way in a scene of a use; the next have the next. The lower, the more
/// telling.
pub(super) fn rank(used: &Use, scene: &Scene) -> usize {
    let importance = match &scene.moment {
        Moment::Message { kind, .. } if used.about.contains(&kind.as_str()) => 0,
        // There are few of them, and it takes a fault to come there at all.
        _ if used.recovers() => 1,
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
    importance + FOR_EACH_BEFORE * scene.occurrence
}

/// What can go wrong in a scene of a use, the most telling first.
pub(super) fn ways(used: &Use, scene: &Scene) -> Vec<Fault> {
    match &scene.moment {
        Moment::Message { from, to, kind, .. } => {
            about_a_message(used, from, to, kind, scene.opens)
        }
        Moment::Point { host, name, .. } => WAYS.at_a_point(host, name, name == "before-sync"),
        Moment::Sync { host, .. } => WAYS.before_a_sync(host),
        Moment::Event { host, .. } => {
            // What plans restore: an authority that has its store for itself.
            let is_co_located = used.plan.work.design.fence.asked().is_co_located();
            WAYS.after_an_event(host, host == "authority" && !is_co_located)
        }
        Moment::Packet { .. } => Vec::new(),
    }
}

fn about_a_message(used: &Use, from: &str, to: &str, kind: &str, opens: bool) -> Vec<Fault> {
    let (f, point) = (|| from.to_owned(), format!("before-{kind}"));
    let (mut first, rest) = WAYS.about_a_message((from, to, kind), opens, others(from));
    if used.recovers() {
        // A second try has to be told from what comes of the first a second time.
        first.sort_by_key(|way| !matches!(way, Fault::Redeliver { .. }));
    }
    if role_of(from) == "worker" && role_of(to) == "destination" {
        // The supervisor hears nothing of a worker that lives.
        let supervisor = "supervisor".to_owned();
        let silence =
            Fault::LoseDatagrams { from: f(), to: supervisor, percent: 100, for_us: TAKEN_OVER_US };
        let is_inside_for_long = used.plan.work.timing.effect_us >= TAKEN_OVER_US;
        first.insert(if is_inside_for_long { 0 } else { first.len() }, silence);
    }
    if used.plan.work.timing.agent_timeout_us < TAKEN_OVER_US {
        first.insert(0, Fault::Stall { host: f(), point: point.clone(), for_us: TAKEN_OVER_US });
    }
    let mut ways = [first, rest].concat();
    // One of them has to remain, and any two of these can make a pair: so it is always the same one.
    if from == WORKERS[0] {
        let mut gone = WAYS.for_good(from, Some(&point));
        let stuck = gone.remove(0);
        debug_assert!(matches!(stuck, Fault::Gone(GoneFault::Stall { .. })));
        let place = if kind == "apply" { BEFORE_STUCK } else { ways.len() };
        ways.insert(place, stuck);
        ways.extend(gone);
    }
    ways
}

/// Everybody else.
fn others(host: &str) -> Vec<String> {
    hosts().filter(|other| *other != host).map(str::to_owned).collect()
}
