//! The outcomes of a run without a failure. They are found after its verdict, so they change neither that nor its digest.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use holdover_history::History;
use holdover_history::check::{DefaultRule, Ending, NotJudged, Remark, Stage, Visibility};
use holdover_history::outcome::{Change, Gap, Kind, Outcome};
use holdover_history::rules::Doubt;

use super::Trial;
use crate::check::wording::outcome::without_secrets;
use crate::run::execution::Execution;
use crate::run::takeovers::Takeover;
use crate::run::{Activity, Run};
use crate::system::horizon::LookAhead;

/// A run whose checks are over, and which is yet to look ahead.
pub(in crate::run) struct Settled {
    /// `None` if it has failed. A late recovery may still let it pass.
    history: Option<Arc<History>>,
    at: Duration,
}

impl Trial<'_> {
    /// `None` if the run can have no outcome. One that does not look ahead in full only serves to shrink or explain a
    /// failure, and the rules of MCP agents compare their state themselves.
    pub(in crate::run) fn settled(&self, run: &Run) -> Option<Settled> {
        let Execution { system, settings, world, latest_reading, .. } = &self.execution;
        let is_staged = if self.race.is_some() {
            !self.driver.has_judged(Stage::Race) || self.race_remark.is_some()
        } else {
            self.is_takeover() && !self.is_past_takeover
        };
        let is_compared = system.horizon().look_ahead == LookAhead::Always
            && !(system.skips_verdict() || system.skips_comparisons() || system.has_agents())
            && !(settings.is_empty() || run.faults_fired.is_empty() || is_staged)
            && !self.execution.was_quiet();
        is_compared.then(|| {
            let latest =
                || latest_reading.clone().unwrap_or_else(|| self.execution.history().into());
            Settled { history: run.finding.is_none().then(latest), at: world.now() }
        })
    }

    /// The damage of a known failure would show again, so such a run has none.
    pub(in crate::run) fn outcomes(&mut self, settled: Settled) -> Vec<Outcome> {
        if !self.execution.triage.matched.borrow().is_empty() {
            return Vec::new();
        }
        let has_looked_ahead = self.execution.world.now() > settled.at;
        let race = self.race.as_ref().map(|race| race.check.clone());
        // Reading the rows again must not change what the summary says about them.
        let unread_facts = self.execution.unread_facts.clone();
        let outcomes = self.drive(|driver, view| {
            let settled = settled.history.filter(|_| !driver.has_retried_late());
            Ok(Ending { run: view, settled, has_looked_ahead, race: race.as_ref() }.outcomes())
        });
        self.execution.unread_facts = unread_facts;
        let secrets = self.execution.world.secrets();
        outcomes.into_iter().flatten().map(|outcome| without_secrets(outcome, &secrets)).collect()
    }

    /// Adds what the checks of a run without a failure could not decide. `activity` must have their results.
    pub(in crate::run) fn add_undecided_checks(&self, activity: &mut Activity, is_compared: bool) {
        let differences = activity.outcomes.iter().flat_map(|outcome| &outcome.differences);
        let differing_hosts: BTreeSet<_> = differences
            .filter(|difference| difference.kind != Kind::Check)
            .map(|difference| difference.host.clone())
            .collect();
        let has_known_failure = !self.execution.triage.matched.borrow().is_empty();
        for doubt in &activity.doubts {
            let is_covered = match &doubt.visibility {
                Visibility::Whole if has_known_failure => doubt.doubt == Doubt::Recorded,
                Visibility::Whole => is_compared,
                Visibility::Partial(role) => differing_hosts.contains(&**role),
                Visibility::None => false,
            };
            if !is_covered && !activity.outcomes.contains(&doubt.outcome) {
                activity.outcomes.push(doubt.outcome.clone());
            }
        }
        for remark in &activity.remarks {
            if let Remark::LastingRefusal { server, request } = remark {
                let change = Change::InDoubt(Doubt::LastingRefusal);
                let outcome = Outcome::of_check(server, request, change);
                activity.outcomes.push(without_secrets(outcome, &self.execution.world.secrets()));
            }
        }
        // Its receipts then judge the late write, and the verdict says if they lack a witness.
        if activity.witnesses.has_claim(DefaultRule::NoStaleEffect.name()) {
            return;
        }
        for remark in &activity.remarks {
            if let Remark::UnjudgedTakeover { worker, reason } = remark
                && let Some(gap) = gap_of_takeover(*reason)
            {
                let stalled = self.takeover.as_ref().and_then(Takeover::stalled_request);
                let subject =
                    self.execution.world.secrets().mask(stalled.unwrap_or_default()).into_owned();
                activity.outcomes.push(Outcome::of_check(worker, &subject, Change::Unchecked(gap)));
            }
        }
    }
}

/// `None` if the reason shows that there was no stale worker to judge, as when it had no claim or made no further call.
fn gap_of_takeover(reason: NotJudged) -> Option<Gap> {
    use NotJudged as Reason;
    match reason {
        Reason::UnseenWrite | Reason::LocalWrite | Reason::SharedChange => Some(Gap::LateWrite),
        Reason::NoSuccessor(_) => Some(Gap::NoSuccessor),
        Reason::FailedStall
        | Reason::BlockedServer
        | Reason::NoFaultFreeRun
        | Reason::OutOfTime
        | Reason::UnreadRows
        | Reason::UnreadState => Some(Gap::FailedTakeover),
        _ => None,
    }
}
