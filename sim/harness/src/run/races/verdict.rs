//! Runs a race, and compares it with its serial orders.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use holdover_history::History;
use holdover_history::race::Disorder;
use holdover_history::rules::races::{RaceJudge, RaceViolation};

use super::{Lack, Race};
use crate::database::race_wording::RaceWording;
use crate::plan::Plan;
use crate::rule::account::StepPlace;
use crate::rule::{Broken, with_remedies};
use crate::run::Execution;
use crate::run::failure_site::FailureSite;
use crate::run::finding::Finding;
use crate::run::references::References;
use crate::run::stoppage::StoppedWork;
use crate::stand_in::DefaultRule;
use crate::stand_in::facts::Fact;
use crate::stand_in::question::Question;
use crate::system::AnySystem;

const RULE: DefaultRule = DefaultRule::SameData;

/// An order is repeated this much later, which reveals the columns that have a time.
const SHIFT_NS: u64 = 1_300_000_000;

/// A violation, with the statuses of the run and of its orders.
type Finds = Option<(RaceViolation, [[Option<u16>; 2]; 3])>;

impl Execution {
    pub(in crate::run) fn execute_race(
        &mut self,
        race: &Race,
        system: &AnySystem,
        plan: &Plan,
    ) -> Result<(), Finding> {
        let references = self.references(system, plan);
        let timetable = match race.disorder {
            Some(Disorder::Late) => race.arrangement.serial(1, 0),
            Some(Disorder::Early) | None => race.arrangement.interleaved(),
        };
        let result = self
            .follow(&timetable, plan)
            .and_then(
                |()| if race.disorder.is_some() { self.redeliver(system, plan) } else { Ok(()) },
            )
            .and_then(|()| self.advance(|world| world.wait_for(references.wait)));
        self.settled_at = Duration::from_nanos(race.arrangement.span_ns()[1]);
        match result {
            // As in the references.
            Ok(()) | Err(Finding::OutOfSteps { .. }) => {}
            Err(finding) => {
                // A rule may expect the order in which the test sends its requests.
                let passes = |first| {
                    let recipe = race.reference(race.arrangement.serial(first, 0));
                    references.observe(&recipe).failure.is_none()
                };
                if passes(0) && (race.disorder.is_some() || passes(1)) {
                    return Err(finding);
                }
                self.note_unjudged(race, "it breaks a rule, but so does one of its serial orders");
                return Ok(());
            }
        }
        if system.skips_verdict() {
            return Ok(());
        }
        self.judged.insert(RULE.name().into(), false);
        let Some(history) = self.history_with_rows(&references) else {
            self.note_unjudged(race, "the rows could not be read");
            return Ok(());
        };
        match compare(race, &history, &references) {
            Ok(finds) => {
                self.count_as_judged(RULE);
                let failure = finds.and_then(|(violation, statuses)| {
                    self.race_failure(race, &history, &violation, statuses, system)
                });
                failure.map_or(Ok(()), |failure| Err(Finding::Broken(self.fail_with(failure))))
            }
            Err(reason) => {
                self.note_unjudged(race, reason);
                Ok(())
            }
        }
    }

    fn note_unjudged(&mut self, race: &Race, reason: &'static str) {
        self.rows.facts.insert(Lack { host: race.store.clone(), reason }.fact());
    }

    /// The failure, unless it is known or doubtful.
    fn race_failure(
        &mut self,
        race: &Race,
        history: &History,
        violation: &RaceViolation,
        statuses: [[Option<u16>; 2]; 3],
        system: &AnySystem,
    ) -> Option<StoppedWork> {
        let databases = self.databases.clone()?;
        // If only effects differ, the table is the one for which the two have contended.
        let contended = || {
            let [from_ns, _] = race.arrangement.span_ns();
            let mut writes = history.row_writes.iter().filter(|write| write.at_ns >= from_ns);
            let is_compared =
                |role, table| databases.of_role(role).is_some_and(|one| one.is_effect_table(table));
            let write = writes.find(|write| is_compared(&write.store, &write.table))?;
            Some((&write.store, &write.table))
        };
        let table = violation.table.as_ref().map(|table| (&table.role, &table.name));
        let (role, table_name) = table.or_else(contended)?;
        let database = databases.of_role(role).filter(|database| database.has_rule(RULE))?;
        let site = FailureSite::of_table(table_name);
        if self.triage.accepts_at(RULE.name(), Some(&site)) {
            return None;
        }
        let operations = &race.scene.history.operations;
        let wording = RaceWording {
            violation,
            labels: &race.labels,
            disorder: race.disorder,
            statuses,
            steps: race.steps.iter().map(|step| &operations[*step]).collect(),
            table_name,
            host: &database.host,
            interface: system.interface(),
            secrets: &self.world.secrets(),
        };
        if let Some(doubt) = violation.doubt.filter(|_| !database.is_exact) {
            let question = Question {
                doubt,
                rule: RULE.name().into(),
                route: None,
                site: Some(site.entry(&BTreeSet::new())),
                faults: self.faults_in_words(),
                evidence: wording.evidence(),
            };
            let fact = Fact::Question(question.into());
            self.rows.facts.insert((database.host.clone(), wording.entry(), fact));
            return None;
        }
        let explanation = with_remedies(&wording.evidence(), &[&wording.advice()]);
        let broken =
            Broken { rule: RULE.name().into(), host: None, explanation, subject: Box::default() };
        // The write is the last of the steps.
        let place = |step: &usize| {
            if race.steps.last() == Some(step) { StepPlace::Last } else { StepPlace::Earlier }
        };
        let steps: Vec<_> = race.steps.iter().map(|step| (*step, place(step))).collect();
        Some(StoppedWork::new(broken, site, &race.scene.recipe, &race.scene.history, &steps))
    }
}

/// The error says why the run cannot be judged.
fn compare(race: &Race, run: &History, references: &References<'_>) -> Result<Finds, &'static str> {
    let baseline = references.baseline();
    let arrangement = &race.arrangement;
    let requests = arrangement.requests().map(|request| Some(&request?.bytes));
    let mut judge = RaceJudge::new(&baseline, requests, arrangement.span_ns());
    let observe = |timetable| references.observe(&race.reference(timetable)).history.clone();
    let serial = |judge: &RaceJudge<'_>, first, shift_ns| {
        let history = observe(arrangement.serial(first, shift_ns));
        history
            .filter(|history| judge.is_complete(history))
            .ok_or("one of its serial orders failed")
    };
    let alone = |index| observe(arrangement.alone(index));
    if let Some(disorder) = race.disorder {
        let usual = serial(&judge, 0, 0)?;
        let violation =
            |judge: &RaceJudge<'_>| judge.disorder_violation(disorder, [run, &usual], &|| alone(0));
        if violation(&judge).is_none() {
            return Ok(None);
        }
        let shifted = serial(&judge, 0, SHIFT_NS)?;
        judge.narrow(&[Arc::clone(&usual), shifted]);
        let statuses = [run, &usual, &usual].map(|history| judge.statuses(history));
        return Ok(violation(&judge).map(|violation| (violation, statuses)));
    }
    // Most races end like this, and then need no other reference.
    let rival_first = serial(&judge, 1, 0)?;
    if judge.is_like(run, &rival_first) {
        return Ok(None);
    }
    let orders = [serial(&judge, 0, 0)?, rival_first];
    let usual = orders.each_ref().map(|history| &**history);
    if judge.violation(run, usual, &alone).is_none() {
        return if judge.is_complete(run) { Ok(None) } else { Err("a request got no response") };
    }
    for (first, history) in orders.iter().enumerate() {
        if !arrangement.is_kept(first, history) {
            return Err("another worker took its job in one of the serial orders");
        }
        let shifted = serial(&judge, first, SHIFT_NS)?;
        judge.narrow(&[Arc::clone(history), shifted]);
    }
    let statuses = [run, usual[0], usual[1]].map(|history| judge.statuses(history));
    Ok(judge.violation(run, usual, &alone).map(|violation| (violation, statuses)))
}
