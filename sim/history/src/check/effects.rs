//! The check of the writes that stand-ins have received: none is repeated, stale or sent with another's key.

use std::sync::Arc;
use std::time::Duration;

use super::anomaly::{Anomaly, Evidence};
use super::look::{Check, Look, Moment, Place, Run};
use super::matched::Matched;
use super::not_judged::NotJudged;
use super::outcome::{Halt, Outcome, Remark};
use super::references::{Reference, References, Seed};
use super::rule::DefaultRule;
use super::start_up;
use crate::alignment::Alignment;
use crate::baseline::Baseline;
use crate::history::History;
use crate::outside::{OutsideWrite, landed};
use crate::rules::{self, Breach, Doubt, Violation, copies, data, duplicates, keys, once, stale};

pub(super) struct Effects {
    /// Whether some stand-in has `same-data`.
    pub(super) compares_data: bool,
}

impl Check for Effects {
    fn judge(&mut self, look: &Look<'_>, references: &dyn References) -> Result<Outcome, Halt> {
        let mut outcome = Outcome::default();
        if !look.status.has_outside_write {
            return Ok(outcome);
        }
        let run = &*look.run.history();
        // A short run does not show whether a write is periodic.
        let needs_baseline = look.is_compared()
            || look.status.is_short
            || self.compares_data
            || once::has_repetition(run);
        let baseline = if needs_baseline { references.baseline() } else { Arc::default() };
        let is_usable = !needs_baseline || !baseline.runs.is_empty();
        // Without faults, there is no retry that could explain another nonce.
        let literal = Baseline::default();
        let reuses = keys::violations(run, if look.is_compared() { &baseline } else { &literal });
        outcome.remarks = remarks(run, &baseline, reuses.is_empty());
        outcome.anomalies.extend(reuses.into_iter().map(anomaly));
        let mut data_result = Ok(());
        if !is_usable {
            let host = run.writes.last().map(|write| Arc::clone(&write.host));
            outcome.remarks.extend(host.map(|host| Remark::NoReference { host }));
        } else if look.is_compared() {
            let baseline = &with_own_seed(&baseline, look.seed, references);
            data_result = Comparison { look, references, run, baseline }.add_to(&mut outcome);
        } else {
            let mut duplicates = duplicates::violations(run, &baseline);
            // A doubt describes a run with faults.
            duplicates.retain(|violation| violation.doubt.is_none());
            outcome.anomalies.extend(duplicates.into_iter().map(anomaly));
        }
        // A duplicate that is reported was not taken to be intended.
        let is_duplicate = |anomaly: &Anomaly, host: &str, operation: &str| {
            matches!(&anomaly.evidence, Evidence::Writes { breach: Breach::Duplicated { .. }, pair }
                if *pair[1].host == *host && pair[1].write.operation == operation)
        };
        outcome.remarks.retain(|remark| {
            !matches!(remark, Remark::Gap { host, operation, .. }
                if outcome.anomalies.iter().any(|anomaly| is_duplicate(anomaly, host, operation)))
        });
        for (rule, applies, result) in [
            (DefaultRule::EffectOnce, is_usable && once::applies(run, &baseline), Ok(())),
            (DefaultRule::OneIntentPerKey, keys::applies(run), Ok(())),
            (DefaultRule::NoStaleOverwrite, stale::applies(&baseline), Ok(())),
            (
                DefaultRule::SameData,
                data::applies(&baseline, |host| has_data(look, host)),
                data_result,
            ),
        ] {
            if applies {
                outcome.rules.push((rule.into(), result));
            }
        }
        Ok(outcome)
    }

    fn cross_check(&self, anomaly: &Anomaly, run: &dyn Run) -> Option<Doubt> {
        let Evidence::Writes { breach: Breach::Repeated { .. }, pair } = &anomaly.evidence else {
            return None;
        };
        let is_start_up = start_up::is_once_per_boot(&pair[1], &run.history(), run);
        is_start_up.then_some(Doubt::StartUp)
    }
}

fn has_data(look: &Look<'_>, host: &str) -> bool {
    look.settings.has_rule(DefaultRule::SameData, Place::StandIn(host))
}

/// In a confirmation, what the run's own seed does without faults is usual too.
fn with_own_seed(
    baseline: &Arc<Baseline>,
    seed: Seed,
    references: &dyn References,
) -> Arc<Baseline> {
    if seed == Seed::Shared {
        return Arc::clone(baseline);
    }
    let runs = baseline.runs.iter().cloned().chain(references.get(Reference::Whole(seed)));
    Arc::new(Baseline::learn(runs.collect()))
}

fn remarks(run: &History, baseline: &Baseline, are_keys_right: bool) -> Vec<Remark> {
    let gaps = once::gaps(baseline).map(|(effect, gap)| Remark::Gap {
        host: Arc::clone(&effect.host),
        operation: effect.write.operation.clone(),
        gap,
    });
    let mut remarks: Vec<_> = gaps.collect();
    if are_keys_right {
        remarks.extend(keys::reuses(run).map(|[_, retry]| Remark::RetryDiffers {
            host: Arc::clone(&retry.host),
            operation: retry.write.operation.clone(),
        }));
    }
    remarks
}

pub(super) fn anomaly(Violation { breach, pair, doubt }: Violation<'_>) -> Anomaly {
    let rule = match breach {
        Breach::Repeated { .. }
        | Breach::Duplicated { .. }
        | Breach::RepeatedItem { .. }
        | Breach::SecondEffect { .. } => DefaultRule::EffectOnce,
        Breach::SharedKey => DefaultRule::OneIntentPerKey,
        Breach::Stale { .. } => DefaultRule::NoStaleOverwrite,
        Breach::Value { .. } => DefaultRule::SameData,
    };
    let may_be_mended = breach != Breach::SharedKey;
    let evidence = Evidence::Writes { breach, pair: pair.map(Clone::clone).into() };
    Anomaly { may_be_mended, ..Anomaly::new(rule, evidence, doubt) }
}

struct Comparison<'a> {
    look: &'a Look<'a>,
    references: &'a dyn References,
    run: &'a History,
    baseline: &'a Baseline,
}

impl<'a> Comparison<'a> {
    /// Adds the anomalies, and returns whether the final values of objects were compared.
    fn add_to(&self, outcome: &mut Outcome) -> Result<(), NotJudged> {
        let Self { run, baseline, .. } = *self;
        let mut violations = duplicates::violations(run, baseline);
        violations.extend(once::violations(run, baseline));
        violations.extend(stale::violations(run, baseline));
        let mut further = rules::repeated_by_request(run, baseline, |exceeds| self.bounds(exceeds));
        further.extend(rules::undeclared_repeats(run, baseline));
        let values = self.values();
        let result = if values.is_some() { Ok(()) } else { Err(NotJudged::NoReference) };
        let mut values = values.unwrap_or_default();
        // One route has one verdict.
        for violation in further.into_iter().chain(values.violations) {
            if violations.iter().all(|other| {
                other.pair[1].route() != violation.pair[1].route()
                    || other.doubt.is_some() && violation.doubt.is_none()
            }) {
                violations.push(violation);
            }
        }
        // Time alone may cause a write that the references are too short to show.
        if self.look.moment.follows_skip() {
            violations.retain(|violation| violation.doubt.is_none());
            values.recorded.clear();
        }
        if let Moment::Late { from_ns } = self.look.moment
            && !run.retries.is_empty()
        {
            violations.retain(|violation| self.is_late_damage(violation.pair[1], from_ns));
        }
        if !violations.is_empty() {
            let writes =
                violations.iter().map(|violation| violation.pair[1]).chain(run.writes.last());
            let until = writes.map(|write| Duration::from_nanos(write.at_ns)).max();
            outcome.confirmation = Some(Seed::Own { until });
        }
        outcome.anomalies.extend(violations.into_iter().map(anomaly));
        outcome.anomalies.extend(values.recorded.into_iter().map(|write| {
            let evidence = Evidence::Write(write.clone().into());
            Anomaly::new(DefaultRule::SameData, evidence, Some(Doubt::Recorded))
        }));
        result
    }

    /// Whether a write that follows a retry is new damage. The retry has been judged, and may have counted as a second
    /// request, whose own late work is right.
    fn is_late_damage(&self, write: &OutsideWrite, from_ns: u64) -> bool {
        let Self { run, baseline, references, .. } = *self;
        let count = |history: &History| landed(&history.writes).get(write.route()).copied();
        let is_usually_late = || {
            let lasting = references.get(Reference::Lasting);
            lasting.is_some_and(|lasting| {
                baseline.runs.iter().all(|early| count(early) < count(&lasting))
            })
        };
        let counts_once =
            run.retries.iter().all(|retry| copies::counts_once(run, &run.operations[*retry]));
        run.has_write_since(write, from_ns) && (counts_once || !is_usually_late())
    }

    /// The fields that end as in no reference. `None` if they cannot be compared.
    fn values(&self) -> Option<data::Differences<'a>> {
        let Self { look, run, baseline, .. } = *self;
        if !data::applies(baseline, |host| has_data(look, host)) || data::has_second_request(run) {
            return None;
        }
        let is_exact = |host: &str| look.settings.is_exact(Place::StandIn(host));
        let against = |usual: &[&History]| data::differences(run, usual, baseline, &is_exact);
        let differs = |reference: &History| !against(&[reference]).is_empty();
        let bounds = self.bounds(&differs);
        let usual: Vec<_> = bounds.iter().map(Arc::as_ref).collect();
        let most = usual.first()?;
        // With several uncertain requests, any subset of them gives a right value.
        if differs(most) && Alignment::of(run, most, baseline).uncertain_count() >= usual.len() {
            return None;
        }
        let mut differences = against(&usual);
        differences.violations.retain(|violation| has_data(look, &violation.pair[1].host));
        differences.recorded.retain(|write| has_data(look, &write.host));
        Some(differences)
    }

    /// The reference with the most that the run may have done and, if that `differs`, the one with the least.
    fn bounds(&self, differs: &dyn Fn(&History) -> bool) -> Vec<Arc<History>> {
        let Self { look, references, run, baseline } = *self;
        let Some(matched) = Matched::of(run, look.seed, baseline, references, differs) else {
            return Vec::new();
        };
        [matched.most].into_iter().chain(matched.least.unwrap_or_default()).collect()
    }
}
