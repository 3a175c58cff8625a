//! The check of the rules for rows, which follows that of `work-finishes` for effects.
//!
//! A table counts only if it differs at every look, also from the run's own seed without faults, and if time alone
//! does not change it.

mod bounds;
mod verdict;

use std::collections::BTreeSet;
use std::sync::Arc;

use holdover_history::rows::{Extent, TableId, teardown_ns};
use holdover_history::rules::rows::{self, RowBreach};
use holdover_history::{Baseline, History};

use super::Execution;
use super::finding::Finding;
use super::reference_plan::ReferencePlan;
use super::references::References;
use super::stoppage::{Deadline, Progress, StoppedWork};
use super::timetable::Timetable;
use crate::check::store::{Databases, Reading};
use crate::database::Database;
use crate::fault::ProxyFaultKind;
use crate::plan::Plan;
use crate::stand_in::DefaultRule;
use crate::stand_in::facts::{Fact, Facts};
use crate::system::AnySystem;
use bounds::RowReferences;
use verdict::Verdict;

/// What the earlier looks at a run's rows have found.
#[derive(Default)]
pub(super) struct RowCheck {
    /// The tables that have differed at every look. `None` before the first.
    suspects: Option<BTreeSet<TableId>>,
    /// The facts of the fault-free runs.
    pub(super) usual_facts: Facts,
    /// The rules that could fail. `None` before the first look.
    rules: Option<Vec<DefaultRule>>,
    /// Whether the rows were read before a client removed them, so that late work was not waited for.
    is_cut_short: bool,
    /// The facts of the latest look.
    pub(super) facts: Facts,
}

impl RowCheck {
    /// A run that fails has not shown how its work ends.
    pub(super) fn facts(&self, has_failed: bool) -> impl Iterator<Item = &(String, String, Fact)> {
        self.usual_facts.iter().chain(self.facts.iter().filter(move |_| !has_failed))
    }
}

impl Execution {
    pub(super) fn read_rows(&mut self) -> Result<Reading, Finding> {
        let Some(databases) = self.databases.clone() else { return Ok(Reading::default()) };
        let reader = databases.start_reading(&mut self.world);
        self.advance(|world| reader.wait(world))?;
        Ok(databases.finish_reading(&reader))
    }

    /// If a client has removed its tables, the plan is repeated up to that moment.
    pub(super) fn history_with_rows(
        &mut self,
        references: &References<'_>,
    ) -> Option<Arc<History>> {
        let tables = self.read_rows().ok()?.tables;
        let mut history = self.history();
        if let Some(teardown_ns) = teardown_ns(&history) {
            self.rows.is_cut_short = true;
            let timetable = Timetable::ending_before(teardown_ns);
            let recipe =
                ReferencePlan::exact(references.plan.clone(), references.wait, Some(timetable));
            return references.observe(&recipe).history.clone();
        }
        history.set_tables(tables?);
        Some(Arc::new(history))
    }

    /// Whether a row says that its work waits for a person, who then decides about its effects.
    pub(super) fn awaits_operator(&mut self, system: &AnySystem, plan: &Plan) -> bool {
        let has_states = system.databases(&plan.work).iter().any(Database::has_waiting_states);
        if !has_states || !self.compares_rows(system) {
            return false;
        }
        let references = self.references(system, plan);
        let usual = references.observe(&references.timed(0)).history.clone();
        let both = self.history_with_rows(&references).zip(usual);
        both.is_some_and(|(run, usual)| rows::has_waiting_row(&run, &usual, &references.baseline()))
    }

    /// Whether the rows may be compared. Data that expires by design differs after a quiet period.
    fn compares_rows(&self, system: &AnySystem) -> bool {
        let kinds = self
            .world
            .faults_fired()
            .into_iter()
            .filter_map(|fired| fired.fault.as_proxy().map(|fault| fault.kind));
        let was_quiet =
            kinds.into_iter().any(|kind| matches!(kind, ProxyFaultKind::QuietPeriod(_)));
        self.databases.as_ref().is_some_and(|all| all.exist())
            && !system.skips_verdict()
            && !was_quiet
    }

    pub(super) fn row_progress(
        &mut self,
        system: &AnySystem,
        plan: &Plan,
        deadline: Deadline,
    ) -> Progress {
        let Some(databases) = self.databases.clone().filter(|_| self.compares_rows(system)) else {
            return Progress::Settled;
        };
        let references = self.references(system, plan);
        let baseline = references.baseline();
        let rules = self.rows.rules.get_or_insert_with(|| {
            self.rows.usual_facts.extend(describe(&databases, &references, &baseline));
            applicable_rules(&databases, &baseline)
        });
        let rules = rules.clone();
        if rules.is_empty() {
            return Progress::Settled;
        }
        let progress = if self.is_compared() {
            self.compare_rows(&databases, &references, &baseline, deadline)
        } else {
            Some(Progress::Settled)
        };
        for rule in rules {
            self.judged.entry(rule.name().into()).or_default();
            self.compared.insert(rule.subscription());
            if progress.is_some() {
                self.count_as_judged(rule);
            }
        }
        // A failure stands until a look shows that it is mended.
        let standing = self.stopped_work.clone().filter(|stopped| stopped.is_of_rows);
        progress.unwrap_or_else(|| {
            standing.map_or(Progress::Settled, |stopped| Progress::Stopped(stopped.into()))
        })
    }

    /// `None` if the run cannot be judged.
    fn compare_rows(
        &mut self,
        databases: &Databases,
        references: &References<'_>,
        baseline: &Baseline,
        deadline: Deadline,
    ) -> Option<Progress> {
        self.rows.facts.clear();
        let history = self.history_with_rows(references)?;
        let mut whole = references.timed(0);
        if deadline == Deadline::Passed && self.rows.suspects.is_some() {
            if !self.is_looking_ahead() {
                self.drop_drifting_tables(references, baseline);
            }
            whole = references.twin(std::time::Duration::ZERO);
        }
        let compared = RowReferences::of(self, references, &whole, &history, baseline)?;
        let mut suspects = compared.differing_tables(&history, baseline)?;
        if let Some(earlier) = &self.rows.suspects {
            suspects.retain(|table| earlier.contains(table));
        }
        let judgement = rows::judge(&history, compared.bounds(), baseline, &suspects)?;
        let verdict = Verdict {
            execution: self,
            databases,
            references,
            baseline,
            history: &history,
            compared: &compared,
        };
        let mut facts = Facts::new();
        if let Some(call) = compared.repeated_call.map(|index| &history.operations[index])
            && let Some(server) = &call.peer
        {
            facts.insert((server.role.to_string(), call.label().into(), Fact::SecondRequest));
        }
        let progress = verdict.progress(judgement, deadline, &mut facts);
        self.rows.facts = facts;
        if !self.is_looking_ahead() {
            self.rows.suspects = Some(suspects);
        }
        Some(progress)
    }

    /// Leaves out the tables that a fault-free run changes if it lasts as long as this one.
    fn drop_drifting_tables(&mut self, references: &References<'_>, baseline: &Baseline) {
        let short = references.timed(0);
        let until = self.twin_length(references.plan, self.world.now());
        let long = ReferencePlan { until, has_outputs: false, ..short.clone() };
        let [short, long] = [short, long].map(|recipe| references.observe(&recipe).history.clone());
        let drifting = short
            .zip(long)
            .and_then(|(short, long)| rows::differing_tables(&long, &short, baseline));
        for (role, path) in drifting.unwrap_or_default() {
            if self
                .rows
                .suspects
                .as_mut()
                .is_some_and(|all| all.remove(&(role.clone(), path.clone())))
            {
                self.rows.usual_facts.insert((role.to_string(), path, Fact::DriftingTable));
            }
        }
    }

    /// The changes that a late retry has doubled. Anything else may be the work of time alone.
    pub(super) fn repeated_rows(
        &mut self,
        system: &AnySystem,
        plan: &Plan,
    ) -> Option<Vec<StoppedWork>> {
        let databases = self.databases.clone().filter(|_| self.compares_rows(system))?;
        let references = self.references(system, plan);
        let baseline = references.baseline();
        if !rows::has_late_repetition(&self.history(), self.looks_ahead_from_ns, &baseline) {
            return None;
        }
        let history = self.history_with_rows(&references)?;
        let compared =
            RowReferences::of(self, &references, &references.timed(0), &history, &baseline)?;
        let tables = compared.differing_tables(&history, &baseline)?;
        let mut violations =
            rows::judge(&history, compared.bounds(), &baseline, &tables)?.violations;
        violations.retain(|violation| matches!(violation.breach, RowBreach::Repeated));
        let verdict = Verdict {
            execution: self,
            databases: &databases,
            references: &references,
            baseline: &baseline,
            history: &history,
            compared: &compared,
        };
        let mut facts = Facts::new();
        let failures = violations
            .iter()
            .filter_map(|violation| verdict.failure(violation, &mut facts))
            .collect();
        self.rows.facts.append(&mut facts);
        Some(failures)
    }
}

/// The rules that could fail.
fn applicable_rules(databases: &Databases, baseline: &Baseline) -> Vec<DefaultRule> {
    let applies = |rule: &DefaultRule| {
        let mut writes = rows::compared_writes(baseline).filter(|write| {
            databases.of_role(&write.store).is_some_and(|database| database.has_rule(*rule))
        });
        match rule {
            DefaultRule::EffectRecorded => writes.next().is_some() && rows::has_records(baseline),
            DefaultRule::WorkFinishes => {
                writes.any(|write| write.writer.kind == holdover_history::HostKind::Server)
            }
            _ => writes.next().is_some(),
        }
    };
    DefaultRule::OF_ROWS.into_iter().filter(applies).collect()
}

/// What is compared, and what is not.
fn describe(databases: &Databases, references: &References<'_>, baseline: &Baseline) -> Facts {
    let mut facts = references.observe(&references.timed(0)).row_facts.clone();
    let written: Vec<_> = baseline.runs.iter().take(1).flat_map(|run| &run.row_writes).collect();
    for (table, is_compared) in rows::tables(baseline) {
        let fact = if table.extent == Extent::TooLarge {
            Fact::LargeTable
        } else if rows::is_housekeeping(table, baseline) {
            Fact::HousekeepingTable
        } else if !is_compared {
            Fact::VaryingTable
        } else if written.iter().any(|write| write.goes_to(&table.role, &table.path)) {
            Fact::ComparedTable
        } else {
            continue;
        };
        facts.insert((table.role.to_string(), table.name.clone(), fact));
    }
    for call in baseline.runs.iter().take(1).flat_map(|run| &run.operations) {
        if let Some(store) = call.peer.as_ref().filter(|store| !databases.has_server(&store.role))
            && call.delivery.store.is_some()
            && call.is_write()
        {
            facts.insert((store.role.to_string(), String::new(), Fact::UnreadStore));
        }
    }
    facts
}
