//! Detection of servers that keep failing after all faults have healed.
//!
//! A run usually ends seconds after its workload, when a crash loop still looks like a server that
//! waits for a dependency. So a run in which a server has failed since healing continues until that
//! server has recovered or has used up the system's settle timeout. Other runs are not extended. A client
//! that waits for such a server changes neither the pace of its restarts nor the finding.

use std::time::Duration;

use super::finding::EVERYTHING_SETTLES;
use crate::world::{FailedExit, FailingServer, RunEnd, World};

/// A process that lives this long has recovered. This outlasts a 30-second connect timeout.
const RECOVERED_AFTER: Duration = Duration::from_secs(60);

/// Fewer consecutive failures are not a loop.
const EXITS_MIN: u32 = 5;

/// Each restart of a program costs a boot, so its delay grows to this share of the settle timeout.
const RESTARTS_PER_TIMEOUT: u32 = 30;

/// The interval at which the servers are examined.
const STEP: Duration = Duration::from_millis(250);

/// The same while the workload settles, which is in most runs.
const LOOK_STEP: Duration = Duration::from_secs(2);

/// The rule that a program breaks when it exceeds one of its limits.
const WITHIN_LIMITS: &str = "within-limits";

/// A server's consecutive failures since faults healed.
struct Streak {
    host: String,
    exits: usize,
    /// The time from the first exit to the last.
    span: Duration,
    last: FailedExit,
}

impl Streak {
    /// Returns `None` if the server has recovered.
    fn of(server: &FailingServer<'_>, healed_at: Duration) -> Option<Self> {
        let last = server.exits.last().filter(|_| server.up_for < RECOVERED_AFTER)?;
        let recent = server.exits.iter().rev();
        let recent =
            recent.take_while(|exit| exit.at >= healed_at && exit.ran_for < RECOVERED_AFTER);
        let (exits, first) = (1..).zip(recent).last()?;
        let span = last.at.saturating_sub(first.at);
        Some(Self { host: server.name.into(), exits, span, last: last.clone() })
    }

    fn is_loop(&self, lasts: Duration) -> bool {
        self.exits >= EXITS_MIN as usize && self.span >= lasts
    }

    fn last_exit(&self, world: &World) -> String {
        let output = match &self.last.error {
            Some(error) => format!("; its last error was: {error}"),
            None => world.last_output(&self.host),
        };
        format!("most recently with exit status {}{output}", self.last.status)
    }

    fn finding(&self, world: &World) -> RunEnd {
        let explanation = format!(
            "the server is in a crash loop: it failed {} times in {:.0} s after all faults healed, {}",
            self.exits,
            self.span.as_secs_f64(),
            self.last_exit(world)
        );
        RunEnd::Broken { host: self.host.clone(), rule: EVERYTHING_SETTLES.into(), explanation }
    }
}

/// Names the servers that keep failing, which is the likely reason why a client cannot finish.
pub(super) fn describe(world: &World) -> String {
    let streaks = world.failing_servers(|server| Streak::of(&server, Duration::ZERO));
    let describe = |streak: &Streak| {
        format!("; {} is in a crash loop, {}", streak.host, streak.last_exit(world))
    };
    streaks.iter().filter(|streak| streak.is_loop(STEP)).map(describe).collect()
}

/// Waits with `run_until` for the clients or the goals. Programs that are in a loop meanwhile restart ever less often.
pub(super) fn wait(
    world: &mut World,
    run_until: fn(&mut World, Duration) -> RunEnd,
    deadline: Duration,
    settles_within: Duration,
) -> RunEnd {
    if !world.programs().is_empty() {
        let delay_max = settles_within / RESTARTS_PER_TIMEOUT;
        let waits_since = world.now();
        while world.now() + LOOK_STEP < deadline {
            let end = run_until(world, world.now() + LOOK_STEP);
            if end != RunEnd::Deadline {
                return end;
            }
            let streaks = world.failing_servers(|server| Streak::of(&server, waits_since));
            if streaks.iter().any(|streak| streak.is_loop(STEP)) {
                world.back_off_programs(delay_max);
                break;
            }
        }
    }
    run_until(world, deadline)
}

/// The loop of a server that has kept failing for most of the time for which clients have waited in vain.
pub(super) fn behind_stuck_clients(world: &World, waited: Duration) -> Option<RunEnd> {
    if has_lost_host(world) {
        return None;
    }
    let since = world.now().saturating_sub(waited);
    let streaks = world.failing_servers(|server| Streak::of(&server, since));
    Some(streaks.iter().find(|streak| streak.is_loop(waited / 2))?.finding(world))
}

/// A server cannot be expected to recover from the permanent loss of its dependency.
fn has_lost_host(world: &World) -> bool {
    world.faults_fired().iter().any(|fired| fired.fault.takes_away().is_some())
}

/// Runs until every server has recovered, or one is in a loop, or its restarts are too slow to tell.
pub(super) fn watch(world: &mut World, healed_at: Duration, settles_within: Duration) -> RunEnd {
    let streaks = |world: &World| world.failing_servers(|server| Streak::of(&server, healed_at));
    if streaks(world).is_empty() || has_lost_host(world) {
        return RunEnd::Deadline;
    }
    world.back_off_programs(settles_within / RESTARTS_PER_TIMEOUT);
    let deadline =
        world.now().saturating_add(settles_within).saturating_add(EXITS_MIN * RECOVERED_AFTER);
    let mut end = RunEnd::Deadline;
    loop {
        let streaks = streaks(world);
        // The extension is not part of the workload, so it may exhaust a budget without a finding.
        let is_exhausted = match &end {
            RunEnd::Deadline | RunEnd::Idle | RunEnd::Stopped => false,
            RunEnd::OutOfSteps { .. } | RunEnd::OutOfMemory { .. } => true,
            RunEnd::Broken { rule, .. } if rule == WITHIN_LIMITS => true,
            _ => return end,
        };
        let is_looping = |streak: &&Streak| {
            // A loop that exhausts a budget gets no more time, if it is still going on.
            let is_ongoing = world.now().saturating_sub(streak.last.at) <= streak.span / EXITS_MIN;
            streak.is_loop(settles_within) || is_exhausted && is_ongoing && streak.is_loop(STEP)
        };
        if let Some(streak) = streaks.iter().find(is_looping) {
            return streak.finding(world);
        }
        if streaks.is_empty() || is_exhausted || end == RunEnd::Idle || world.now() >= deadline {
            return RunEnd::Deadline;
        }
        end = world.run_for(STEP);
    }
}
