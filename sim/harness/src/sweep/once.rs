//! A single run with the faults that a user asks for, as `holdover run` makes it.

use std::collections::BTreeMap;
use std::sync::mpsc;

use holdover_history::check::NotJudged;

use super::completion::Completer;
use super::counts::Counts;
use super::divergence::origin::Recorder;
use super::injection::Injections;
use super::results::{Definition, Ending};
use super::review::{Review, SeenOutcomes};
use super::shown::{anchored, repeat, save_run};
use super::{Observations, Results, Shown};
use crate::check::wording::remarks::clause;
use crate::plan::handwritten::OPEN_HEAL_AT_US;
use crate::plan::{Plan, PlanError, SavedPlan, StartUps};
use crate::random::Seed;
use crate::review::{AnswerFile, Answers, ReviewError};
use crate::run::addresses;
use crate::run::watchdog::{self, HANG_AFTER};
use crate::search::{BlindSpot, census, in_process, quiet, unused};
use crate::stand_in::facts::Fact;
use crate::system::AnySystem;
use crate::system::chores::Chore;
use crate::wire::WrittenFault;
use crate::world::World;

/// A finished run, and the evidence for its verdict.
#[non_exhaustive]
pub struct Once {
    /// The run, and its plan with each fault anchored to its site.
    pub shown: Shown,
    /// Descriptions of the faults that had no effect.
    pub(crate) missed: Vec<String>,
    /// The run as a sweep of one, which decides whether a rule was checked.
    pub(crate) results: Results,
    /// The rules that could not judge the run, or only a part of it.
    pub(crate) unjudged_rules: BTreeMap<String, NotJudged>,
    /// The advice on names and addresses that no host serves.
    pub(crate) address_advice: String,
    /// The notes on hosts that a fault-free run did not use.
    pub(crate) unused_hosts: Vec<String>,
}

impl Once {
    /// Makes the plan of faults in the words of reports, and notes on the choices made for it. Without a
    /// seed, the workload is the simplest one. Finding a site takes a run.
    ///
    /// # Errors
    ///
    /// Fails if a fault is malformed, is outside the fault model, or does not name exactly one site.
    pub fn plan(
        system: &AnySystem,
        seed: Option<Seed>,
        faults: &[String],
    ) -> Result<(Plan, Vec<String>), PlanError> {
        let parse = |text: &String| {
            WrittenFault::unresolved(text)
                .map_err(|problem| PlanError::Invalid { subject: format!("{text:.200}"), problem })
        };
        let faults = faults.iter().map(parse).collect::<Result<_, _>>()?;
        let work = seed.map_or_else(|| system.simplest(), |seed| system.draw(seed));
        let seed = seed.unwrap_or(Seed(0));
        let mut draft = Plan { seed, heal_at_us: OPEN_HEAL_AT_US, faults, ..quiet(work) };
        system.set_start_ups(&mut draft, StartUps::shared(seed));
        Completer { system, hosts: |_, _| (), hang_after: HANG_AFTER }.complete(&draft)
    }

    /// Runs a plan, which `watch` may observe. A run that fails or `is_saved` is repeated unobserved, to
    /// confirm that it replays. A failure is given to `on_failure` before that.
    ///
    /// # Errors
    ///
    /// Fails if the plan is invalid for the system.
    pub fn run(
        system: &AnySystem,
        plan: &Plan,
        is_saved: bool,
        watch: impl FnOnce(&mut World) + Send + 'static,
        on_failure: impl FnOnce(SavedPlan),
    ) -> Result<Self, PlanError> {
        let (injections, recorder) = (Injections::default(), Recorder::default());
        let observers = (injections.clone(), recorder.clone());
        let (advice_sender, advice) = mpsc::channel();
        let own_system = system.clone();
        let (census_sender, census_recorders) = mpsc::channel();
        // A fault can end a client before it has called a server.
        let is_fault_free = plan.faults.is_empty();
        let (run, mut activity) =
            watchdog::run_with_activity(system, plan, HANG_AFTER, move |world| {
                observers.0.attach(world);
                observers.1.attach(world);
                let _ = advice_sender.send(addresses::watch(world, &own_system));
                if is_fault_free && !world.programs().is_empty() {
                    let capture = observers.0.capture.clone();
                    let _ = census_sender.send(census::Recorder::attach_beside(capture, world));
                }
                watch(world);
            })?;
        let missed = injections.missed(plan, &run).into_values().collect();
        if run
            .heard
            .iter()
            .all(|(entry, was_received)| *was_received || entry.default_rule().is_some())
        {
            // A silent host deserves a warning only if an event is missing.
            activity.has_printed.clear();
        }
        let mut counts = Counts {
            runs: 1,
            runs_with_faults: (!run.faults_fired.is_empty()).into(),
            events: run.records.len() as u64,
            observations: Observations::recording(),
            ..Counts::default()
        };
        let unjudged_rules = std::mem::take(&mut activity.unjudged_rules);
        counts.observations.outcomes = SeenOutcomes::of_run(&activity);
        counts.observations.add_activity(activity);
        counts.add_subscriptions(run.heard.iter().cloned());
        let rules = system.rules(&plan.work)?;
        let census = census_recorders.try_recv().map_or_default(census::Recorder::finish);
        let mut blind_spots = in_process::blind_spots(&census, &system.stand_ins());
        // A guess about test data qualifies only the verdict of a sweep.
        blind_spots.retain(|spot| matches!(spot, BlindSpot::InProcess { .. }));
        let definition = Definition {
            blind_spots,
            system: system.name(),
            rules: rules.demands().into_iter().map(|rule| (rule.name, rule.meaning)).collect(),
            required_rules: rules.required(),
            known: system.known_failures(),
            interface: system.interface(),
            ..Definition::default()
        };
        let review = Review::of(&counts.observations.outcomes, &Answers::default());
        let results = Results {
            definition,
            counts,
            review,
            ending: Ending::Complete,
            ..Results::unstarted("")
        };
        let plan = anchored(plan, &run, &injections.capture);
        if run.finding.is_some() {
            on_failure(save_run(system, &plan, &run));
        }
        let (run, divergence) = if is_saved || run.finding.is_some() {
            let _chore = run.finding.is_some().then(|| system.chores().begin(Chore::Confirmation));
            repeat(recorder.finish(run), system, &plan, |_, _| (), HANG_AFTER)?
        } else {
            (run, None)
        };
        let shown = Shown::new(save_run(system, &plan, &run), run, divergence);
        Ok(Self {
            shown,
            missed,
            results,
            unjudged_rules,
            address_advice: advice.try_recv().map_or_default(|words| words()),
            unused_hosts: unused::notes(&[&census]),
        })
    }

    /// Applies the user's answers to its outcomes.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, or cannot be written although the environment accepts the outcomes.
    pub fn review_outcomes(&mut self, file: &AnswerFile) -> Result<(), ReviewError> {
        self.results.review = Review::of_run(&self.results.counts.observations.outcomes, file)?;
        Ok(())
    }

    /// Describes the further run on which a run of this system is waiting, if any.
    #[doc(hidden)]
    pub fn chore(system: &AnySystem) -> Option<&'static str> {
        system.chores().describe()
    }

    /// Whether the run passed, every fault took effect and every rule that applies could judge it.
    pub fn holds(&self) -> bool {
        self.shown.run.finding.is_none()
            && self.shown.divergence.is_none()
            && self.shortfall().is_none()
    }

    /// Whether the plan is worth saving. A replay would not notice that a fault has never had an effect.
    pub fn tests_its_faults(&self) -> bool {
        self.missed.is_empty() || self.shown.run.finding.is_some()
    }

    /// The reason why a run without a failure still does not pass, if any.
    pub(crate) fn shortfall(&self) -> Option<String> {
        match self.missed.len() {
            0 if self.shown.run.finding.is_some() => None,
            0 => self.results.shortfall().or_else(|| self.unjudged_part()),
            1 => Some("a fault did not take effect".into()),
            count => Some(format!("{count} faults did not take effect")),
        }
    }

    /// Names the first part of the run that could not be judged. The report's other lines have the details.
    fn unjudged_part(&self) -> Option<String> {
        let results = &self.results;
        let of_fact = |(.., fact): &(_, _, Fact)| match fact {
            Fact::UnjudgedRace { .. } | Fact::SerialServer => Some("its race was not judged"),
            Fact::UnjudgedTakeover { .. } => Some("its takeover was not judged"),
            Fact::UnjudgedRetry { .. } => Some("the retry of a failed request was not judged"),
            Fact::NoReference if results.counts.runs_with_faults > 0 => {
                Some("too few fault-free runs passed to judge its effects")
            }
            _ => None,
        };
        if !results.blind_rules().is_empty() || results.missing_receipts().next().is_some() {
            Some("a rule lacks the receipts that it needs".into())
        } else if results.unread_state().next().is_some() {
            Some("some of its state could not be read".into())
        } else if let Some(part) = results.stand_in_facts().find_map(of_fact) {
            Some(part.into())
        } else {
            let (rule, reason) = self.unjudged_rules.first_key_value()?;
            Some(format!("the rule {rule} could not judge the run, because {}", clause(*reason)))
        }
    }
}
