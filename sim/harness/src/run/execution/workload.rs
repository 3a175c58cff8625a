//! The phases before the checks: the workload under faults, its recovery, and the watch for delayed effects.

use std::time::Duration;

use super::Execution;
use crate::fault::catalogue::GRACE_US;
use crate::rule::Broken;
use crate::run::quiet::{self, Quiet};
use crate::run::{EVERYTHING_SETTLES, Finding, crash_loop};
use crate::world::World;

/// The time that a run continues after the workload finishes, to catch delayed effects.
const WATCH_FOR: Duration = Duration::from_millis(1500);

/// The time for servers to restart. It replaces `WATCH_FOR` if a rule runs a program.
const RECOVER_FOR: Duration = Duration::from_secs(10);

/// The times of a run whose faults have healed.
pub(in crate::run) struct Recovery {
    pub(in crate::run) healed_at: Duration,
    /// Whether the faults healed early, because nothing had happened for long enough.
    pub(in crate::run) is_quiet: bool,
    /// The time by which clients and liveness goals must settle.
    deadline: Duration,
    /// The time at which the workload finished, if faults continued after that.
    finished_at: Option<Duration>,
}

impl Execution<'_> {
    /// Runs the workload until its faults have healed.
    pub(in crate::run) fn inject_faults(
        &mut self,
        is_reference: bool,
    ) -> Result<Recovery, Finding> {
        let plan = self.plan;
        let heal_at = Duration::from_micros(plan.heal_at_us);
        self.world.heal_at(heal_at);
        let watch = |time| Quiet::watch(&mut self.world, time, heal_at + RECOVER_FOR);
        let quiet = plan.quiet_us.map(Duration::from_micros).map(watch);
        if self.has_clients {
            self.advance(|world| world.run_until_clients_end(heal_at))?;
        } else {
            self.advance(|world| world.run_until(heal_at))?;
        }
        self.settled_at = self.world.now();
        let mut finished_at = None;
        if !is_reference && !plan.fast_forwards.is_empty() {
            self.settle_clients(self.world.now().saturating_add(self.settles_within))?;
            self.fast_forward()?;
        }
        let mut is_quiet = false;
        // A reference has a wait of its own, in which its harmless faults may still be injected.
        let ends_early =
            !is_reference && self.settled_at < heal_at && self.world.busy_clients().is_empty();
        if ends_early && (self.has_program_client || self.has_jobs()) {
            self.settle(heal_at)?;
            finished_at = Some(self.world.now());
            self.settled_at = self.world.now();
            is_quiet = self.wait_for_late_effects(heal_at, quiet)?;
        } else if ends_early {
            self.world.heal();
        }
        self.await_healing(is_quiet, finished_at)
    }

    /// Heals the faults of an experiment that has given the work its time.
    pub(in crate::run) fn heal(&mut self) -> Result<Recovery, Finding> {
        self.world.heal();
        self.await_healing(true, Some(self.world.now()))
    }

    fn await_healing(
        &mut self,
        is_quiet: bool,
        finished_at: Option<Duration>,
    ) -> Result<Recovery, Finding> {
        let Self { system, plan, settles_within, .. } = *self;
        let heal_at = Duration::from_micros(plan.heal_at_us);
        if self.world.has_lingering_faults() {
            // Healing cannot cut these short, so the time for recovery starts after them.
            let grace_us = GRACE_US.max(system.environment().longest_grace_us());
            let longest = heal_at.saturating_add(Duration::from_micros(grace_us));
            let deadline = self.world.now().saturating_add(longest);
            self.advance(|world| {
                world.run_until_true(deadline, |world| !world.has_lingering_faults())
            })?;
        }
        let healed_at = self.world.now();
        if self.world.has_delayed_starts() {
            let deadline = healed_at.saturating_add(settles_within);
            self.advance(|world| {
                world.run_until_true(deadline, |world| !world.has_delayed_starts())
            })?;
        }
        let deadline = self.world.now().saturating_add(settles_within);
        Ok(Recovery { healed_at, is_quiet, deadline, finished_at })
    }

    /// Waits for the clients, the webhooks and the liveness goals.
    pub(in crate::run) fn recover(
        &mut self,
        recovery: &Recovery,
        is_reference: bool,
    ) -> Result<(), Finding> {
        self.settle_clients(recovery.deadline)?;
        if !is_reference && self.stands_in_for_tests() {
            self.deliver_for_tests()?;
        }
        self.wait_for_webhooks(recovery.healed_at, recovery.deadline)?;
        self.settle_goals(recovery.deadline)
    }

    /// Ends a run that is only observed.
    pub(in crate::run) fn watch_briefly(&mut self, recovery: &Recovery) -> Result<(), Finding> {
        self.settled_at = recovery.finished_at.unwrap_or(self.settled_at);
        self.advance(|world| world.run_for(WATCH_FOR))
    }

    /// Watches for delayed effects. If a rule `has_command`, the servers also get the time to restart.
    pub(in crate::run) fn watch(
        &mut self,
        recovery: &Recovery,
        has_command: bool,
    ) -> Result<(), Finding> {
        let Recovery { is_quiet, deadline, finished_at, .. } = *recovery;
        let watch_for = if has_command && !is_quiet { RECOVER_FOR } else { WATCH_FOR };
        while self.runner.rules.borrow().are_settled() {
            self.advance(|world| world.run_for(watch_for))?;
            if self.runner.rules.borrow().are_settled() || self.world.now() >= deadline {
                break;
            }
            // A delayed message may have started new work.
            self.settle(deadline)?;
        }
        self.settled_at = finished_at.unwrap_or(self.settled_at);
        Ok(())
    }

    /// Gives the operations for which no client waits the time to settle.
    pub(in crate::run) fn wait_for_receipts(&mut self, recovery: &Recovery) -> Result<(), Finding> {
        while self.world.now() < recovery.deadline && self.runner.rules.borrow().await_receipt() {
            self.advance(|world| world.wait_for(WATCH_FOR))?;
        }
        Ok(())
    }

    /// Runs until `heal_at`, or heals early once the world has been quiet for long enough. Returns
    /// whether it healed early.
    fn wait_for_late_effects(
        &mut self,
        heal_at: Duration,
        quiet: Option<Quiet>,
    ) -> Result<bool, Finding> {
        if let Some(mut quiet) = quiet {
            quiet.restart(&self.world);
            while self.world.now() + quiet::STEP < heal_at {
                let has_lasted = quiet.has_lasted(&self.world);
                if has_lasted
                    && self.world.busy_clients().is_empty()
                    && self.runner.rules.borrow().are_settled()
                {
                    self.world.heal();
                    return Ok(true);
                }
                self.advance(|world| world.run_for(quiet::STEP))?;
            }
        }
        self.advance(|world| world.run_until(heal_at)).map(|()| false)
    }

    /// Waits until every client has finished and every liveness goal is met.
    fn settle(&mut self, deadline: Duration) -> Result<(), Finding> {
        self.settle_clients(deadline)?;
        self.settle_goals(deadline)
    }

    fn settle_clients(&mut self, deadline: Duration) -> Result<(), Finding> {
        let within = deadline.saturating_sub(self.world.now());
        if self.has_clients {
            let settles_within = self.settles_within;
            self.advance(|world| {
                crash_loop::wait(world, World::run_until_clients_end, deadline, settles_within)
            })?;
            // Other clients may have waited for those that are stopped.
            while self.world.stop_hung_clients() {
                let deadline = self.world.now().saturating_add(within);
                self.advance(|world| world.run_until_clients_end(deadline))?;
            }
            if let Err(stuck) = self.has_ended(within) {
                let in_loop = crash_loop::behind_stuck_clients(&self.world, within);
                let in_loop = in_loop.and_then(|end| self.advance(|_| end).err());
                return Err(self.open_rule(within).or(in_loop).unwrap_or(stuck));
            }
            self.settled_at = self.world.now();
        }
        Ok(())
    }

    fn settle_goals(&mut self, deadline: Duration) -> Result<(), Finding> {
        if !self.runner.rules.borrow().are_settled() {
            self.runner.ends_when_settled.set(true);
            let within = self.settles_within;
            let end =
                self.advance(|world| crash_loop::wait(world, World::run_until, deadline, within));
            self.runner.ends_when_settled.set(false);
            end?;
        }
        Ok(())
    }

    /// Checks that every client has finished.
    pub(super) fn has_ended(&self, within: Duration) -> Result<(), Finding> {
        let busy = self.world.busy_clients();
        let mut output = match &busy[..] {
            [] => return Ok(()),
            [only] => self.world.last_output(only),
            _ => String::new(),
        };
        output.extend(
            busy.iter().filter_map(|host| Some(format!("; {host} {}", self.world.status(host)?))),
        );
        let explanation = self.stuck_clients(within) + &output + &crash_loop::describe(&self.world);
        Err(Finding::Broken(Broken::new(EVERYTHING_SETTLES, explanation)))
    }

    fn stuck_clients(&self, within: Duration) -> String {
        let busy = self.world.busy_clients().join(", ");
        format!("{busy} had not finished {} s after all faults healed", within.as_secs_f64())
    }

    /// The first rule whose goal is open, which says more than a program that waits for that goal.
    fn open_rule(&self, within: Duration) -> Option<Finding> {
        let open = self.runner.rules.borrow_mut().open_goals().into_iter().next()?;
        let stuck = self.stuck_clients(within) + &crash_loop::describe(&self.world);
        Some(Finding::Broken(open.with_stuck_clients(&stuck)))
    }
}
