//! What a takeover does to the rest of its run: it skips the wait for a long lease, and stops the clients.
//!
//! Neither may cost the run a rule, or break one. For example, "a heartbeat every ten seconds" breaks in any run that
//! skips a minute. So the system's own rules are set aside at the first skip, and get the events afterwards. A violation
//! then counts unless a fault-free run with the same skips has it too.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use holdover_history::check::NotJudged;

use super::Execution;
use crate::rule::Rules;
use crate::run::Finding;
use crate::system::references::Skip;

#[derive(Default)]
pub(in crate::run) struct Interludes {
    pub(in crate::run) skips: Vec<Skip>,
    /// The time at which the takeover was over.
    pub(in crate::run) ended_at: Duration,
    /// The system's own rules that cannot judge this run, or not its end.
    pub(in crate::run) unjudged_rules: BTreeMap<String, NotJudged>,
    stopped_clients: Vec<String>,
    /// Whether a client has not finished, although the system's own rules may rely on that.
    is_workload_cut: bool,
    /// The rules that are set aside, and the number of records that they have seen.
    paused_rules: Option<(Rules, usize)>,
}

impl Execution<'_> {
    pub(in crate::run) fn skip(&mut self, skip: Skip) -> Result<(), Finding> {
        self.wait_until(skip.at_ns)?;
        self.interludes.skips.push(skip);
        let paused = || (self.runner.rules.take(), self.world.records().len());
        self.interludes.paused_rules.get_or_insert_with(paused);
        self.wait_for_rest()?;
        self.skip_to(self.world.now() + Duration::from_nanos(skip.by_ns))
    }

    pub(in crate::run) fn stop_clients(&mut self) {
        self.interludes.stopped_clients.extend(self.world.busy_clients());
        self.world.stop_clients();
    }

    /// Whether some client has submitted only a part of its work.
    pub(in crate::run) fn has_failed_client(&self) -> bool {
        self.world.has_failed_client() || !self.interludes.stopped_clients.is_empty()
    }

    /// Lets the system's own rules judge the takeover that has just ended, and the rest of the run. Those of its end
    /// need the whole work of every client, apart from the `fallible_clients`.
    pub(in crate::run) fn resume_rules(
        &mut self,
        fallible_clients: &[String],
    ) -> Result<(), Finding> {
        self.interludes.ended_at = self.world.now();
        let result = self.catch_up();
        let unfinished =
            [self.world.failed_clients(), self.interludes.stopped_clients.clone()].concat();
        if unfinished.iter().any(|client| !fallible_clients.contains(client)) {
            self.interludes.is_workload_cut = true;
            self.runner.rules.replace(self.runner.rules.take().without_final_checks());
            for rule in self.system.rules(&self.plan.work).unwrap_or_default().into_final_rules() {
                self.interludes.unjudged_rules.insert(rule, NotJudged::CutWorkload);
            }
        }
        result
    }

    /// Gives the paused rules the events that they have missed.
    fn catch_up(&mut self) -> Result<(), Finding> {
        let Some((mut rules, seen)) = self.interludes.paused_rules.take() else { return Ok(()) };
        let mut violations: Vec<_> =
            self.world.records()[seen..].iter().flat_map(|record| rules.all_see(record)).collect();
        self.runner.rules.replace(rules);
        if violations.is_empty() {
            return Ok(());
        }
        let broken_by_skips = self.rules_broken_by_skips();
        violations.retain(|broken| !broken_by_skips.contains(&broken.rule));
        for rule in &broken_by_skips {
            self.interludes.unjudged_rules.insert(rule.clone(), NotJudged::SkippedTime);
        }
        self.runner.muted.replace(Some(broken_by_skips));
        let Some(broken) = violations.into_iter().next() else { return Ok(()) };
        self.runner.broken.replace(Some(broken.clone()));
        Err(Finding::Broken(broken))
    }

    fn rules_broken_by_skips(&self) -> BTreeSet<String> {
        let references = self.references();
        let control = references.observe(&references.twin(self.world.now()));
        let mut rules = self.system.rules(&self.plan.work).unwrap_or_default();
        let violations = control.records.iter().flat_map(|record| rules.all_see(record));
        violations.map(|broken| broken.rule).collect()
    }

    /// The system's own rules, as far as they apply to this run. They have seen no event.
    pub(in crate::run) fn fresh_rules(&self) -> Rules {
        let rules = self.system.rules(&self.plan.work).unwrap_or_default();
        let rules = self.triage.apply(rules, self.system, &self.plan.work);
        if self.interludes.is_workload_cut { rules.without_final_checks() } else { rules }
    }
}
