//! Explanations of failures: the steps that led to the violation, the broken rule, and a safeguard that
//! prevents it.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use super::narrative::Narrative;
use super::transcript::Transcript;
use super::{clients, filesystem};
use crate::plan::{Plan, PlanError};
use crate::run::{Finding, watchdog};
use crate::sweep::records::SourceRecord;
use crate::sweep::{Shown, Sweep};
use crate::system::{AnySystem, Safeguard};
use crate::trace::Trace;

/// The watchdog timeout for a run with an added safeguard or another filesystem.
const HANG_AFTER: Duration = Duration::from_secs(5);

/// Explains a failure, one sentence per element, without repeating [`Finding::explanation`]. The
/// first sentences are numbered steps. Empty if the run passed.
pub fn of(system: &AnySystem, shown: &Shown) -> Vec<String> {
    let (steps, notes) = steps_and_notes(system, shown);
    sentences(&steps, &notes)
}

/// Gives the trace of a run the explanation of its failure.
pub fn add_to(trace: Trace, system: &AnySystem, shown: &Shown) -> Trace {
    let (steps, notes) = steps_and_notes(system, shown);
    let versions = if shown.run.finding.is_some() {
        Analysis::of(system, shown).transcript.versions.clone()
    } else {
        Vec::new()
    };
    Trace { explanation: sentences(&steps, &notes), steps, notes, versions, ..trace }
}

fn steps_and_notes(system: &AnySystem, shown: &Shown) -> (Vec<String>, Vec<String>) {
    if shown.run.finding.is_none() {
        return (Vec::new(), Vec::new());
    }
    let Analysis { steps, notes, statement, advice, transcript, .. } =
        &*Analysis::of(system, shown);
    let steps = steps.iter().map(|step| step.replace('\n', " "));
    let notes = notes.iter().chain(statement).chain(advice).chain(&transcript.stuck);
    (steps.collect(), notes.cloned().collect())
}

fn sentences(steps: &[String], notes: &[String]) -> Vec<String> {
    let steps = (1..).zip(steps).map(|(number, step)| format!("{number}. {step}"));
    steps.chain(notes.iter().cloned()).collect()
}

/// The line of a failure that is likeliest to need a change.
pub(super) fn source(system: &AnySystem, shown: &Shown) -> Option<SourceRecord> {
    shown.run.finding.as_ref()?;
    let analysis = Analysis::of(system, shown);
    let line = analysis.transcript.offending_line()?;
    let system_file = shown.saved.plan.work["system_file"].as_str().map(Path::new);
    Some(SourceRecord {
        file: line.file.clone().into(),
        line: line.line?,
        text: line.text.clone(),
        directory: system_file.and_then(Path::parent).map_or_default(Into::into),
    })
}

/// Reruns a plan with the sweep's hosts to record a trace with an explanation.
pub(crate) fn trace(sweep: &Sweep, shown: &Shown) -> Result<Trace, PlanError> {
    let (hosts, plan) = (sweep.hosts, shown.saved.plan.clone());
    let trace =
        Trace::prepared(&sweep.system, &shown.saved.plan, sweep.hang_after, move |world| {
            hosts(world, &plan);
        })?;
    Ok(add_to(trace, &sweep.system, shown))
}

/// The parts of a report that take further runs. The terminal, JUnit and HTML reports share them.
pub(super) struct Analysis {
    /// See [`grounds`].
    pub(super) evidence: Vec<usize>,
    pub(super) transcript: Transcript,
    /// See [`Narrative::steps`].
    pub(super) steps: Vec<String>,
    /// The sentences that qualify the steps.
    pub(super) notes: Vec<String>,
    /// The broken rule and its meaning.
    pub(super) statement: Option<String>,
    /// The remedies besides the rule's own.
    pub(super) advice: Vec<String>,
}

impl Analysis {
    pub(super) fn of(system: &AnySystem, shown: &Shown) -> Arc<Self> {
        let Shown { saved, run, divergence, .. } = shown;
        let key = format!("{:?}", (run.digest, &saved.plan, &run.finding, divergence.is_some()));
        system.analysis(&key, || {
            let evidence = grounds(system, shown);
            let transcript = Transcript::of(system, shown, &evidence);
            let plan = &saved.plan;
            let narrative = Narrative::new(plan, run, &transcript, &evidence);
            let steps = narrative.as_ref().map_or_default(Narrative::steps);
            let mut notes =
                Vec::from_iter(narrative.and_then(|narrative| narrative.other_faults()));
            notes.extend(filesystem::needed(system, plan, run, HANG_AFTER));
            let statement = run
                .finding
                .as_ref()
                .map(|finding| statement(finding, run.statement(system, &plan.work)));
            let mut advice = Vec::from_iter(clients::advice(system, run));
            advice
                .extend(run.finding.as_ref().and_then(|finding| would_help(system, plan, finding)));
            Self { evidence, transcript, steps, notes, statement, advice }
        })
    }
}

/// The indices, in the run's records, of the events that are evidence for the finding.
pub fn grounds(system: &AnySystem, shown: &Shown) -> Vec<usize> {
    shown.run.evidence(system, &shown.saved.plan.work)
}

fn statement(finding: &Finding, meaning: Option<String>) -> String {
    let class = finding.class();
    match meaning {
        Some(meaning) => format!("This breaks `{class}`: {meaning}"),
        None => format!("This breaks `{class}`."),
    }
}

/// The first safeguard with which the same plan passes.
fn would_help(system: &AnySystem, plan: &Plan, finding: &Finding) -> Option<String> {
    if matches!(finding, Finding::Hang { .. }) {
        return None;
    }
    let helps = |safeguard: &Safeguard| {
        let mut plan = plan.clone();
        safeguard.system.renew(&mut plan.work);
        let run = watchdog::run(&safeguard.system, &plan, HANG_AFTER, |_| ());
        run.is_ok_and(|run| run.finding.is_none())
    };
    let first = system.safeguards().into_iter().find(helps)?;
    Some(format!("With {} the same run holds.", first.name))
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::random::Seed;
    use crate::report::explanation;
    use crate::rule::{Rule, holds};

    #[test]
    fn an_explanation_names_the_evidence_and_the_rule() {
        #[derive(Debug, serde::Serialize)]
        struct Paid {
            cents: u64,
        }

        let shop = crate::system("shop", |world| {
            world.client("anna", || async { holdover_engine::emit(Paid { cents: 300 }) });
        });
        let cheap = || {
            Rule::new("cheap", "Nothing costs more than 2.00.", ()).on(|(), paid: &Paid| {
                holds(paid.cents <= 200, || format!("{} were paid", paid.cents))
            })
        };
        let sweep = shop.rule(cheap).sweep();
        let shown = Shown::of_seed(&sweep, Seed(7));
        let sentences = explanation::of(&sweep.system, &shown);
        assert_eq!(sentences[0], "1. anna emitted Paid { cents: 300 }.");
        assert_eq!(sentences[1], "The run fails without any fault.");
        assert_eq!(sentences[2], "This breaks `cheap`: Nothing costs more than 2.00.");
    }
}
