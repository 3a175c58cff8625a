//! The check of the ids that a system's own servers receive: each stands for one intent, and each intent has one.

use std::cell::OnceCell;
use std::sync::Arc;
use std::time::Duration;

use super::anomaly::{Anomaly, Evidence};
use super::look::{Check, Look, Place};
use super::not_judged::NotJudged;
use super::outcome::{Halt, Outcome, Remark};
use super::references::{Reference, References, Seed};
use super::rule::DefaultRule;
use crate::alignment::Bound;
use crate::baseline::Baseline;
use crate::history::History;
use crate::rules::ids::probe::{self, Finding};
use crate::rules::ids::shared::Usual;
use crate::rules::ids::{IdBreach, IdViolation, Links, changed, renewed, shared};

/// The check. It neither waits nor reads, so it leaves the digest of a run alone.
#[derive(Clone, Copy)]
pub struct Ids {
    /// Whether the system names a destination. Many others do not promise to refuse a changed payload.
    pub has_destination: bool,
}

impl Check for Ids {
    fn judge(&mut self, look: &Look<'_>, references: &dyn References) -> Result<Outcome, Halt> {
        let run = look.run.with_latest_rows();
        let links = &Links::of(&run);
        let baseline = OnceCell::new();
        let least = OnceCell::new();
        let usual = &FaultFree {
            run: &run,
            references,
            baseline: &baseline,
            least: &least,
            baseline_links: OnceCell::new(),
            least_links: OnceCell::new(),
        };
        let mut outcome = Outcome::default();
        let mut violations = shared::violations(links, usual);
        violations.extend(renewed::redrawn(links));
        if shared::applies(links) || !violations.is_empty() {
            outcome.rules.push((DefaultRule::OneIntentPerKey.into(), Ok(())));
        }
        violations.extend(renewals(look, references, &run, links, &mut outcome));
        violations.extend(self.changes(look, references, links, usual, &mut outcome));
        outcome.anomalies =
            violations.into_iter().map(|violation| anomaly(violation, look)).collect();
        Ok(outcome)
    }
}

impl Ids {
    /// The changed payloads that servers accept, from the workload and from holdover.
    fn changes(
        self,
        look: &Look<'_>,
        references: &dyn References,
        links: &Links<'_>,
        usual: &dyn Usual,
        outcome: &mut Outcome,
    ) -> Vec<IdViolation> {
        let has_faults = look.status.has_faults;
        let mut violations = changed::violations(links, usual, has_faults);
        let mut has_refusal = changed::has_refusal(links);
        if violations.iter().all(|violation| violation.doubt.is_some()) && probe::applies(links) {
            for (request, finding) in experiment(references) {
                match finding {
                    Finding::Refused => has_refusal = true,
                    Finding::Accepted(violation) => violations.push(*violation),
                    Finding::Unjudged if self.has_destination => {
                        outcome
                            .remarks
                            .push(Remark::UnjudgedChange { server: request.0, request: request.1 });
                    }
                    Finding::Unjudged | Finding::NoKey => {}
                }
            }
        }
        if !self.has_destination {
            outcome.remarks.extend(violations.drain(..).map(
                |IdViolation { pair: [_, second], doubt, .. }| Remark::AcceptedChange {
                    server: second.receiver.role,
                    request: second.label,
                    is_certain: doubt.is_none(),
                },
            ));
            outcome.remarks.extend(has_refusal.then_some(Remark::RefusedChange));
        } else if has_refusal || !violations.is_empty() {
            outcome.rules.push((DefaultRule::OneIntentPerKey.into(), Ok(())));
        }
        violations
    }
}

/// The finding of each probe, after the role of its server and its label. All runs of a workload share its two references.
fn experiment(references: &dyn References) -> Vec<((Arc<str>, String), Finding)> {
    let Some(plain) = &references.get(Reference::Whole(Seed::Shared)) else { return Vec::new() };
    let probes = probe::of(&Links::of(plain));
    let requests = &probe::sendings(&probes);
    let varied = if requests.is_empty() {
        None
    } else {
        references.get(Reference::Varied { plain, requests })
    };
    let findings = probe::findings(&probes, varied.as_deref().map(Links::of).as_ref());
    let names =
        probes.into_iter().map(|probe| (probe.original.receiver.role, probe.original.label));
    names.zip(findings).collect()
}

/// The intents that have taken effect twice.
fn renewals(
    look: &Look<'_>,
    references: &dyn References,
    run: &History,
    links: &Links<'_>,
    outcome: &mut Outcome,
) -> Vec<IdViolation> {
    let suspects = if look.is_compared() { renewed::suspects(links) } else { Vec::new() };
    let mut violations = Vec::new();
    let mut result = Ok(());
    if !suspects.is_empty() {
        let baseline = &references.baseline();
        match references.get(Reference::SameRequests {
            seed: look.seed,
            run,
            baseline,
            bound: Bound::Most,
        }) {
            Some(most) => {
                violations = renewed::violations(
                    links,
                    &suspects,
                    &Links::of(&most),
                    look.seed != Seed::Shared,
                );
            }
            None => result = Err(NotJudged::NoReference),
        }
    }
    if !violations.is_empty() {
        // A periodic job needs a reference that lasts as long.
        outcome.confirmation = Some(Seed::Own { until: Some(Duration::from_nanos(run.end_ns)) });
    }
    violations.extend(renewed::unrecognised(links));
    if renewed::applies(links) || result.is_err() || !violations.is_empty() {
        outcome.rules.push((DefaultRule::EffectOnce.into(), result));
    }
    violations
}

fn anomaly(violation: IdViolation, look: &Look<'_>) -> Anomaly {
    let rule = match violation.breach {
        IdBreach::Renewed { .. } | IdBreach::Unrecognised => DefaultRule::EffectOnce,
        IdBreach::Shared(_) | IdBreach::Redrawn | IdBreach::Changed { .. } => {
            DefaultRule::OneIntentPerKey
        }
    };
    let is_exact = look.settings.is_exact(Place::Records(&violation.pair[1].receiver.role));
    let doubt = violation.doubt.filter(|_| !is_exact);
    Anomaly { may_be_mended: false, ..Anomaly::new(rule, Evidence::Ids(violation.into()), doubt) }
}

/// Makes each reference, and reads its requests, on first use.
struct FaultFree<'a> {
    run: &'a History,
    references: &'a dyn References,
    baseline: &'a OnceCell<Arc<Baseline>>,
    least: &'a OnceCell<Option<Arc<History>>>,
    baseline_links: OnceCell<Vec<Links<'a>>>,
    least_links: OnceCell<Option<Links<'a>>>,
}

impl<'a> FaultFree<'a> {
    fn baseline(&self) -> &'a Baseline {
        self.baseline.get_or_init(|| self.references.baseline())
    }
}

impl Usual for FaultFree<'_> {
    fn runs(&self) -> &[Links<'_>] {
        self.baseline_links
            .get_or_init(|| self.baseline().runs.iter().map(|run| Links::of(run)).collect())
    }

    fn least(&self) -> Option<&Links<'_>> {
        let links = self.least_links.get_or_init(|| {
            let least = self.least.get_or_init(|| {
                let baseline = self.baseline();
                self.references.get(Reference::SameRequests {
                    seed: Seed::Shared,
                    run: self.run,
                    baseline,
                    bound: Bound::Least,
                })
            });
            least.as_deref().map(Links::of)
        });
        links.as_ref()
    }
}
