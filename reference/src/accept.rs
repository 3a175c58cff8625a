//! The built-in acceptance rows, each with planned runs of the reference system that exercise it.
//!
//! The plans are small (one or two tasks and faults, fixed latency), so they serve as examples.

use holdover_engine::fault::{Fault, PlannedFault, Trigger};
use holdover_harness::row::Row;
use holdover_model::design::Design;

use crate::checklist::handover;
use crate::stack::{AGENTS, Change, Effect, Forgery, Intervention, Misuse, Timing};
use crate::work::{PlannedIntervention, PlannedTask, Work};

/// Microseconds per millisecond.
const MS: u64 = 1_000;

#[derive(Clone)]
struct Run {
    work: Work,
    faults: Vec<PlannedFault>,
}

/// A row's name, and a run that exercises it.
type Planned = (&'static str, Run);

/// Returns every row with its planned runs.
pub(crate) fn rows(design: &Design) -> Vec<Row> {
    let builder = RunBuilder(design);
    let planned = [
        handovers(&builder),
        lease_ends(&builder),
        responses(&builder),
        claims(&builder),
        forgeries(&builder),
    ]
    .concat();
    let with_runs = |row: Row| {
        let of_row = planned.iter().filter(|(name, _)| *name == row.name);
        of_row.fold(row.clone(), |row, (_, run)| row.happens_in(&run.work, run.faults.clone()))
    };
    handover().into_iter().map(with_runs).collect()
}

/// Another worker takes over, and the first one resumes.
fn handovers(builder: &RunBuilder<'_>) -> Vec<Planned> {
    // A freeze stops the heartbeat too, so the supervisor requests a takeover.
    let frozen = |for_us| builder.plan(vec![rule(0, 0)], vec![freeze("before-apply", for_us)]);
    // A stall leaves the heartbeat running, so the lease expires.
    let stalled = |tasks| builder.plan(tasks, vec![stall("before-apply", 1_500 * MS)]);
    let restarted =
        vec![freeze("before-apply", 2_200 * MS), at(1_000 * MS, crash("authority", 200 * MS))];
    // The write has arrived, but is so slow that a successor is ready before it commits.
    let mut inside = builder.plan(
        vec![invoice(0, 0)],
        vec![at(100 * MS, Fault::Freeze { host: "worker-A".into(), for_us: 2_000 * MS })],
    );
    inside.work.timing.effect_us = 550 * MS;
    inside.work.timing.attempt_timeout_us = 1_000 * MS;
    vec![
        ("resume-before-the-first-write", frozen(680 * MS)),
        ("resume-before-the-first-write", inside),
        ("pause-before-the-mutation", frozen(200 * MS)),
        ("expire-and-grant", stalled(vec![rule(0, 0), rule(1, 900 * MS)])),
        ("write-then-retry-the-old-worker", stalled(vec![invoice(0, 0), invoice(1, 900 * MS)])),
        (
            "restart-the-ownership-service",
            builder.plan(vec![invoice(0, 0), invoice(1, 1_400 * MS)], restarted),
        ),
    ]
}

/// A lease ends without a successor.
fn lease_ends(builder: &RunBuilder<'_>) -> Vec<Planned> {
    let stalled = |for_us, more: Vec<PlannedFault>| {
        let faults = [more, vec![stall("before-apply", for_us)]].concat();
        builder.plan(vec![rule(0, 0)], faults)
    };
    let false_timestamps = |by_us| {
        let step = at(1, Fault::ClockStep { host: "worker-A".into(), by_us });
        ("a-timestamp-chosen-by-the-worker", stalled(1_500 * MS, vec![step]))
    };
    let intervention = Intervention::Revoke(Effect::RoutingRule);
    let mut revoked = stalled(300 * MS, vec![]);
    revoked.work.interventions = vec![PlannedIntervention { at_us: 150 * MS, intervention }];
    vec![
        ("expiry-without-a-replacement", stalled(1_200 * MS, vec![])),
        ("immediate-revocation", revoked),
        false_timestamps(-5_000_000),
        false_timestamps(5_000_000),
    ]
}

/// A write's response arrives or is lost.
fn responses(builder: &RunBuilder<'_>) -> Vec<Planned> {
    let from = if builder.0.fence.asked().is_co_located() { "authority" } else { "destination" };
    let (from, to, kind) = (from.to_owned(), "worker-A".to_owned(), "applied".to_owned());
    let lost = at(0, Fault::LoseMessage { from, to, kind, times: 1 });
    vec![
        ("the-current-holder-writes", builder.plan(vec![rule(0, 0)], vec![])),
        ("lose-the-write-response", builder.plan(vec![rule(0, 0)], vec![lost])),
    ]
}

/// Concurrent, repeated and abandoned claims.
fn claims(builder: &RunBuilder<'_>) -> Vec<Planned> {
    let misused = |misuse| builder.plan(vec![misused(0, misuse)], vec![]);
    let crashed =
        PlannedFault { trigger: at_point("before-dispatch"), fault: crash("worker-A", 200 * MS) };
    let mut plans = vec![
        ("different-intents-concurrently", builder.plan(all_at_once(), vec![])),
        ("identical-retries-concurrently", misused(Misuse::ClaimedAtOnce { times: 16 })),
        (
            "existing-id-with-a-changed-payload",
            misused(Misuse::IdReused { changed: Change::Payload }),
        ),
        (
            "crash-between-prepared-and-dispatched",
            builder.with_retries(vec![rule(0, 0)], vec![crashed]),
        ),
    ];
    // Two workers claim one intent: the first stalls until about when the agent's retry reaches the second. A slow
    // insertion widens the window after the look-up.
    for stall_ms in [800, 850, 900, 950, 1_000, 1_050] {
        let stalled = stall("before-claim", stall_ms * MS);
        let mut plan = builder.with_retries(vec![rule(0, 0)], vec![stalled]);
        plan.work.timing.effect_us = 100 * MS;
        plan.work.timing.attempt_timeout_us = 400 * MS;
        plans.push(("identical-retries-concurrently", plan));
    }
    plans
}

/// A write presents a lease that its worker does not hold.
fn forgeries(builder: &RunBuilder<'_>) -> Vec<Planned> {
    let forged = |begin_at_us, lease| misused(begin_at_us, Misuse::Forged { lease });
    let plan = |lease| builder.plan(vec![forged(0, lease)], vec![]);
    let second = vec![rule(0, 0), forged(500 * MS, Forgery::EarlierEpoch)];
    vec![
        ("a-made-up-higher-epoch", plan(Forgery::HigherEpoch)),
        ("the-epoch-of-another-worker", plan(Forgery::OtherWorker)),
        ("a-lease-for-another-resource", plan(Forgery::OtherResource)),
        ("an-earlier-epoch-of-the-same-worker", builder.plan(second, vec![])),
    ]
}

/// Builds runs without randomness.
struct RunBuilder<'a>(&'a Design);

impl RunBuilder<'_> {
    /// A run whose agents never time out.
    fn plan(&self, tasks: Vec<PlannedTask>, faults: Vec<PlannedFault>) -> Run {
        let timing = Timing { agent_timeout_us: 10_000_000, ..Timing::default() };
        Run { work: Work { timing, ..Work::new(self.0, tasks) }, faults }
    }

    /// A run whose agents retry with another worker after a timeout.
    fn with_retries(&self, tasks: Vec<PlannedTask>, faults: Vec<PlannedFault>) -> Run {
        Run { work: Work::new(self.0, tasks), faults }
    }
}

fn task(agent: usize, begin_at_us: u64, effect: Effect, misuse: Option<Misuse>) -> PlannedTask {
    PlannedTask { agent: AGENTS[agent].into(), begin_at_us, effect, misuse }
}

fn rule(agent: usize, begin_at_us: u64) -> PlannedTask {
    task(agent, begin_at_us, Effect::RoutingRule, None)
}

/// An invoice has no version precondition, so only the fence stops a stale worker.
fn invoice(agent: usize, begin_at_us: u64) -> PlannedTask {
    task(agent, begin_at_us, Effect::Invoice, None)
}

fn misused(begin_at_us: u64, misuse: Misuse) -> PlannedTask {
    task(0, begin_at_us, Effect::RoutingRule, Some(misuse))
}

/// Every agent requests every effect at the start.
fn all_at_once() -> Vec<PlannedTask> {
    let of_agent = |agent| Effect::ALL.iter().map(move |effect| task(agent, 0, *effect, None));
    (0..AGENTS.len()).flat_map(of_agent).collect()
}

fn at(at_us: u64, fault: Fault) -> PlannedFault {
    PlannedFault { trigger: Trigger::At { at_us }, fault }
}

fn at_point(name: &str) -> Trigger {
    Trigger::Point { host: "worker-A".into(), name: name.into(), nth: 1 }
}

fn freeze(point: &str, for_us: u64) -> PlannedFault {
    let fault = Fault::Freeze { host: "worker-A".into(), for_us };
    PlannedFault { trigger: at_point(point), fault }
}

fn stall(point: &str, for_us: u64) -> PlannedFault {
    let fault = Fault::Stall { host: "worker-A".into(), point: point.into(), for_us };
    PlannedFault { trigger: at_point(point), fault }
}

fn crash(host: &str, restart_after_us: u64) -> Fault {
    Fault::Crash { host: host.into(), restart_after_us }
}
