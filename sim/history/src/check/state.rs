//! The check of read-back, Redis and files. It comes last, because a read may fill a cache.
//!
//! A collection counts only if it differs at every look, so a cache that expires within the settle timeout may be stale.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::ageing::ageing;
use super::anomaly::{Anomaly, Evidence};
use super::look::{Check, Look, Moment, Place, SHORT_WAIT};
use super::not_judged::NotJudged;
use super::outcome::{Halt, Outcome, Remark};
use super::race::Race;
use super::references::{Reference, References, Seed};
use super::retry;
use super::rule::DefaultRule;
use super::state_references::StateReferences;
use crate::baseline::Baseline;
use crate::changes::RecordVersions;
use crate::history::History;
use crate::rules::state::{self, Circumstances, StateBreach, StateViolation, Weight};
use crate::rules::{Doubt, cleanup, retries};
use crate::state::writes::Writes;
use crate::state::{CollectionId, Coverage, Difference, Omission, PRESENCE, Source, State};
use crate::text::group;

#[derive(Default)]
pub(super) struct FinalState {
    race: Option<Race>,
    /// The collections that have differed at every look. `None` before the first.
    suspects: Option<BTreeSet<CollectionId>>,
}

impl Check for FinalState {
    /// A key that blocks a retry may have expired during the wait.
    fn prepare(&mut self, look: &Look<'_>) -> Result<(), Halt> {
        if self.suspects.as_ref().is_some_and(|suspects| !suspects.is_empty())
            && retry::repeat_refused(look, &retries::first_attempts(&look.run.history()), true)?
        {
            return look.run.wait(SHORT_WAIT);
        }
        Ok(())
    }

    fn judge(&mut self, look: &Look<'_>, references: &dyn References) -> Result<Outcome, Halt> {
        if !look.run.may_have_state() {
            return Ok(Outcome::default());
        }
        let whole = references.get(Reference::Whole(Seed::Shared));
        let Some(usual) = whole.as_ref().and_then(|whole| whole.state.as_ref()) else {
            let remarks = Vec::from_iter(look.status.has_faults.then_some(Remark::NoUsualState));
            return Ok(Outcome { remarks, ..Outcome::default() });
        };
        let is_data = |state: &State| state.collections.values().any(|one| one.omission.is_none());
        // A queue that ends empty has no key.
        let has_own_data = || {
            usual.has_redis
                && look.is_compared()
                && look.state().is_ok_and(|run| run.state.as_ref().is_some_and(is_data))
        };
        if usual.collections.is_empty() && usual.unread.is_empty() && !has_own_data() {
            return Ok(Outcome::default());
        }
        let baseline = references.baseline();
        let mut remarks = vec![Remark::State];
        if baseline.runs.is_empty() && is_data(usual) {
            remarks.push(Remark::NoUsualState);
        }
        let usual = whole.as_ref().and_then(|whole| baseline.layout.view(whole));
        let mut ids = usual.iter().flat_map(|state| state.collections.keys());
        let is_compared = look.is_compared()
            && (ids.any(|id| baseline.layout.has_fixed_records(id)) || has_own_data());
        let anomalies = if !is_compared {
            Ok(Vec::new())
        } else if look.status.has_known_failure {
            Err(NotJudged::KnownFailure)
        } else {
            self.compare(look, references, &mut remarks)
        };
        let mut rules = Vec::new();
        for (role, ids) in group(state::witnesses(&baseline), |id| Arc::clone(&id.role)) {
            let mut result = anomalies.as_ref().map(|_| ()).map_err(|reason| *reason);
            // A later look only asks whether a difference has gone.
            if is_compared && result.is_ok() && !look.moment.follows_skip() {
                result = self.require_witness(look, references, &ids);
            }
            if look.settings.has_rule(DefaultRule::SameData, Place::Records(&role)) {
                rules.push((DefaultRule::SameData.into(), result));
            }
            if let Err(reason) = result {
                remarks.push(Remark::UnjudgedState { server: role, reason });
            }
        }
        let confirmation = (look.moment != Moment::Early).then_some(Seed::Own { until: None });
        let is_unsure = anomalies.is_err();
        let anomalies = anomalies.unwrap_or_default();
        Ok(Outcome { rules, anomalies, remarks, confirmation, is_unsure, ..Outcome::default() })
    }
}

impl FinalState {
    pub(super) fn of_race(race: Race) -> Self {
        Self { race: Some(race), suspects: None }
    }

    fn compare(
        &mut self,
        look: &Look<'_>,
        references: &dyn References,
        remarks: &mut Vec<Remark>,
    ) -> Result<Vec<Anomaly>, NotJudged> {
        let baseline = &references.baseline();
        let run = look.state()?;
        let own = run.state.as_ref().ok_or(NotJudged::UnreadState)?;
        remarks.extend(omissions(own, baseline));
        if look.moment == Moment::Recovery && self.suspects.iter().flatten().all(|id| own.omits(id))
        {
            return Err(NotJudged::Unanswered);
        }
        let chosen = match &self.race {
            Some(race) => StateReferences::of_race(run, race, references)?,
            None => StateReferences::of(run, look.seed, references)?,
        };
        let Some(chosen) = chosen else {
            self.suspects = Some(BTreeSet::new());
            return Ok(Vec::new());
        };
        let allowed = chosen.all.iter().map(|(plain, _)| plain);
        let mut allowed = allowed.chain(&chosen.least).chain(&chosen.undone);
        if let Some(aged) = allowed.find_map(|plain| ageing(run, plain, look.moment, references)) {
            remarks.extend(aged);
            self.suspects = Some(BTreeSet::new());
            return Ok(Vec::new());
        }
        let mut suspects = BTreeSet::new();
        let mut results = Vec::new();
        for (reference, compared) in &chosen.all {
            let mut differences = state::differences(run, reference, baseline);
            differences
                .retain(|one| self.suspects.as_ref().is_none_or(|all| all.contains(&one.id)));
            if let Some(least) = &chosen.least {
                state::beyond_uncertain(&mut differences, [least, reference], baseline);
            }
            if look.moment != Moment::Early && !differences.is_empty() {
                remarks.extend(remove_drift(&mut differences, run, references));
            }
            suspects.extend(differences.iter().map(|one| one.id.clone()));
            let circumstances = Circumstances {
                is_race: self.race.is_some(),
                counts_once: chosen.counts_once,
                has_doubt: look.has_doubt,
                has_given_up: look.has_given_up,
                has_clock_step: look.status.has_clock_step,
            };
            let violations = state::judge([run, reference], differences, baseline, circumstances);
            results.push((violations, reference, *compared));
        }
        self.suspects = Some(suspects);
        let nearest = results.into_iter().min_by_key(|(all, ..)| all.first().map(|one| one.weight));
        let (violations, reference, compared) = nearest.ok_or(NotJudged::NoReference)?;
        let mut anomalies = Vec::<Anomaly>::new();
        for violation in violations {
            let rule = rule_of(&violation);
            let place = Place::Records(&violation.difference.id.role);
            let doubt = match violation.weight.min(chosen.weight_max) {
                _ if !look.settings.has_rule(rule, place) => continue,
                // One cause shows in several reads and keys.
                _ if !anomalies.is_empty() => break,
                Weight::Recorded => Some(Doubt::Recorded),
                Weight::Doubt if !look.settings.is_exact(place) => Some(self.doubt(&violation)),
                Weight::Doubt | Weight::Failure => None,
            };
            let reference = Arc::clone(reference);
            let versions = RecordVersions::of(run, &violation.difference);
            let evidence =
                Evidence::State { violation: violation.into(), reference, compared, versions };
            anomalies.push(Anomaly {
                retry: chosen.retry.clone(),
                ..Anomaly::new(rule, evidence, doubt)
            });
        }
        Ok(anomalies)
    }

    /// Fails unless both the run and its reference have read one of the `witnesses`.
    fn require_witness(
        &self,
        look: &Look<'_>,
        references: &dyn References,
        witnesses: &[CollectionId],
    ) -> Result<(), NotJudged> {
        let baseline = &references.baseline();
        let run = look.state()?;
        let own = run.state.as_ref().ok_or(NotJudged::UnreadState)?;
        let reference = references.get(match &self.race {
            Some(race) => Reference::Serial { first: race.disorder.is_none().into(), shift_ns: 0 },
            None => Reference::SameRequests {
                seed: look.seed,
                run,
                baseline,
                bound: crate::Bound::Most,
            },
        });
        let usual =
            reference.as_ref().and_then(|run| run.state.as_ref()).ok_or(NotJudged::NoReference)?;
        let has_failed_over = own.redis_replicas != usual.redis_replicas;
        let is_left_out = |id: &CollectionId| {
            own.omits(id) || usual.omits(id) || has_failed_over && id.source == Source::Key
        };
        if witnesses.iter().all(is_left_out) { Err(NotJudged::OmittedState) } else { Ok(()) }
    }

    fn doubt(&self, violation: &StateViolation) -> Doubt {
        match violation.breach {
            StateBreach::GivenUp => Doubt::Missing,
            _ if self.race.is_none() => Doubt::Rows,
            _ => Doubt::Race,
        }
    }
}

/// What only this run cannot compare.
fn omissions(own: &State, baseline: &Baseline) -> Vec<Remark> {
    let mut usual = baseline.runs.iter().filter_map(|run| run.state.as_ref());
    let has_failed_over = usual.any(|usual| usual.redis_replicas != own.redis_replicas);
    let mut remarks = Vec::new();
    for (id, collection) in &own.collections {
        let has_moved = has_failed_over && id.source == Source::Key;
        let omission = collection.omission.or(has_moved.then_some(Omission::Failover));
        if omission.is_some() && baseline.layout.records.get(id) == Some(&None) {
            remarks.push(Remark::OmittedInRun(Coverage::of(id, PRESENCE, omission)));
        }
    }
    for (_, server) in &own.unread {
        let server = Arc::clone(server);
        remarks.push(Remark::UnjudgedState { server, reason: NotJudged::UnreadState });
    }
    remarks
}

fn rule_of(violation: &StateViolation) -> DefaultRule {
    match violation.breach {
        StateBreach::Unfinished | StateBreach::GivenUp => DefaultRule::WorkFinishes,
        StateBreach::Repeated
        | StateBreach::Torn
        | StateBreach::Unreadable
        | StateBreach::Wrong => DefaultRule::SameData,
    }
}

/// Removes the fields that a fault-free run changes if it lasts as long as this one. A record that expires there may be
/// absent, but is compared while it exists.
fn remove_drift(
    differences: &mut Vec<Difference>,
    run: &History,
    references: &dyn References,
) -> Vec<Remark> {
    let short = references.get(Reference::Whole(Seed::Shared));
    let Some((short, long)) = short.zip(references.get(Reference::Prolonged)) else {
        return Vec::new();
    };
    let layout = &references.baseline().layout;
    let Some(own) = layout.view(run) else { return Vec::new() };
    let mut remarks = Vec::new();
    for drift in crate::state::differences([&long, &short], layout, &[]) {
        let id = &drift.id;
        let Some(difference) = differences.iter_mut().find(|one| one.id == *id) else { continue };
        difference.fields.retain(|field| {
            let drifts = drift.fields.iter().any(|other| {
                let has_expired = other.own.is_empty() && !own.values(id, &field.path).is_empty();
                other.path == field.path && (!has_expired || field.own.is_empty())
            });
            if drifts {
                remarks.push(Remark::OmittedInRun(Coverage::of(
                    id,
                    &field.path,
                    Some(Omission::Drifts),
                )));
            }
            !drifts
        });
    }
    differences.retain(|difference| !difference.fields.is_empty());
    remarks
}

/// The check of the state before a test's last `DELETE` requests. It costs a run, so it is made only if the run has
/// repeated a write. Rows have a check of their own.
pub(super) struct StateBeforeCleanup;

impl Check for StateBeforeCleanup {
    fn judge(&mut self, look: &Look<'_>, references: &dyn References) -> Result<Outcome, Halt> {
        if !look.status.has_faults || look.moment.follows_skip() || !look.run.may_have_state() {
            return Ok(Outcome::default());
        }
        let run = &look.run.history();
        let Some(cleanup) = cleanup::last_deletions(run).filter(|_| run.retries.is_empty()) else {
            return Ok(Outcome::default());
        };
        let baseline = &references.baseline();
        let bound = crate::Bound::Most;
        let most =
            references.get(Reference::SameRequests { seed: Seed::Shared, run, baseline, bound });
        if most.is_none_or(|most| Writes::of(run, &most, &baseline.steady_sites).repeated.is_none())
        {
            return Ok(Outcome::default());
        }
        let unjudged =
            || Outcome { remarks: vec![super::cleanup::unjudged(&cleanup)], ..Outcome::default() };
        let Some((earlier, references)) = look.before(&cleanup, &[]) else { return Ok(unjudged()) };
        let Outcome { mut anomalies, confirmation, is_unsure, .. } =
            FinalState::default().judge(&earlier, &*references)?;
        if is_unsure {
            return Ok(unjudged());
        }
        // The repetition does not wait for late work.
        anomalies.retain(|anomaly| anomaly.rule == DefaultRule::SameData.into());
        for anomaly in &mut anomalies {
            anomaly.cleanup = Some(cleanup.label().into());
        }
        Ok(Outcome { anomalies, confirmation, ..Outcome::default() })
    }
}
