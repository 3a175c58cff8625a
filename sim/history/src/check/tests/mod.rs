//! The driver and the checks, on literal histories.

mod amounts;
mod bookkeeping;
mod cleanup;
mod driver;
mod effects;
mod ending;
mod ids;
mod inputs;
mod late_writes;
mod marks;
mod owners;
mod race;
mod racing_clients;
mod records;
mod renaming;
mod retry;
mod rows;
mod same_request;
mod same_result;
mod stale;
mod states;
mod stores;

use std::cell::{Cell, RefCell};
use std::sync::Arc;
use std::time::Duration;

use holdover_events::clock_range::ClockRange;

use super::{
    Anomaly, Complaint, DefaultRule, Driver, Ending, Halt, Output, PartialOutput, Place, ReadRows,
    Reference, References, Run, Seed, Settings, Setup, Stage, Status, Visibility,
};
use crate::rules::Doubt;
use crate::rules::cleanup::Cleanup;
use crate::testing::{Script, run};
use crate::{Baseline, Bound, History, comparison};

type Override = Box<dyn Fn(Reference<'_>) -> Option<Option<Arc<History>>>>;

/// A run without a world. Each wait takes it to its next history or output, if it has another.
#[derive(Default)]
struct Literal {
    histories: Vec<Arc<History>>,
    outputs: Vec<Result<&'static str, Halt>>,
    status: Status,
    /// Its first run is every reference for which `other` has no answer.
    baseline: Arc<Baseline>,
    other: Option<Override>,
    known: Vec<&'static str>,
    disabled: Vec<DefaultRule>,
    is_exact: bool,
    /// The number of waits that its job needs.
    job_waits: Option<usize>,
    halt: Option<Halt>,
    waits: RefCell<Vec<u32>>,
    reads: Cell<usize>,
    /// The requests that were sent again. The next history has them.
    resent: RefCell<Vec<usize>>,
    /// The run and its references if they stop before a clean-up.
    earlier: Option<Box<dyn Fn() -> Literal>>,
}

impl Literal {
    fn new(usual: &Arc<History>, histories: &[&Arc<History>]) -> Self {
        Self {
            histories: histories.iter().map(|history| Arc::clone(history)).collect(),
            status: Status {
                has_faults: true,
                has_outside_write: true,
                has_rows: true,
                may_retry: true,
                has_stand_ins: true,
                ..Status::default()
            },
            baseline: Baseline::learn(vec![Arc::clone(usual); 2]).into(),
            ..Self::default()
        }
    }

    fn with_reference(
        self,
        is_wanted: fn(Reference<'_>) -> bool,
        history: Option<&Arc<History>>,
    ) -> Self {
        let history = history.cloned();
        let earlier = self.other;
        let other = move |reference: Reference<'_>| {
            if is_wanted(reference) { Some(history.clone()) } else { earlier.as_ref()?(reference) }
        };
        Self { other: Some(Box::new(other)), ..self }
    }

    fn current<T: Clone>(&self, all: &[T]) -> T {
        let steps = self.waits.borrow().len() + usize::from(!self.resent.borrow().is_empty());
        all[steps.min(all.len() - 1)].clone()
    }
}

fn clocks() -> ClockRange {
    ClockRange::shifted(0, Duration::from_secs(60))
}

impl Run for Literal {
    fn settings(&self) -> &dyn Settings {
        self
    }

    fn status(&self) -> Status {
        self.status
    }

    fn history(&self) -> Arc<History> {
        self.current(&self.histories)
    }

    fn read_rows(&self) -> Option<ReadRows> {
        self.reads.set(self.reads.get() + 1);
        let history = self.history();
        history.tables.is_some().then_some(ReadRows { history, is_cut_short: false })
    }

    fn clocks(&self) -> ClockRange {
        clocks()
    }

    fn may_have_state(&self) -> bool {
        self.history().state.is_some()
    }

    fn read_state(&self) -> Option<Arc<History>> {
        Some(self.history())
    }

    fn with_latest_rows(&self) -> Arc<History> {
        self.history()
    }

    fn send_again(&self, requests: &[usize]) -> Result<(), Halt> {
        self.resent.borrow_mut().extend(requests);
        Ok(())
    }

    fn before(&self, _: &Cleanup, _: &[usize]) -> Option<(Arc<History>, Box<dyn References + '_>)> {
        let earlier = self.earlier.as_ref()?();
        Some((earlier.history(), Box::new(earlier)))
    }

    fn output(&self, _: usize) -> Result<Output, Halt> {
        Ok(Output { text: self.current(&self.outputs)?.into(), clocks: clocks() })
    }

    /// Each word of the output is a broken rule. With a final `?`, it has a doubt about the first write.
    fn inspect(&self) -> Result<Vec<Complaint>, Halt> {
        let rules = self.current(&self.outputs)?.split_whitespace();
        let complaints = rules.map(|word| {
            let write = || self.history().writes[0].clone().into();
            let guess =
                word.ends_with('?').then(|| (Doubt::OtherCall, super::Inspected::Write(write())));
            Complaint {
                rule: word.trim_end_matches('?').into(),
                explanation: String::new(),
                remedies: Vec::new(),
                guess,
            }
        });
        Ok(complaints.collect())
    }

    fn has_open_job(&self) -> Option<bool> {
        Some(self.waits.borrow().len() < self.job_waits?)
    }

    fn wait(&self, fifths: u32) -> Result<(), Halt> {
        self.waits.borrow_mut().push(fifths);
        self.halt.map_or(Ok(()), Err)
    }

    fn is_known(&self, anomaly: &Anomaly) -> bool {
        self.known.contains(&anomaly.rule.name())
    }
}

impl Settings for Literal {
    fn has_rule(&self, rule: DefaultRule, _: Place<'_>) -> bool {
        !self.disabled.contains(&rule)
    }

    fn is_exact(&self, _: Place<'_>) -> bool {
        self.is_exact
    }

    fn compares_table(&self, _: &str, _: &str) -> bool {
        true
    }

    fn has_declared_states(&self) -> bool {
        true
    }

    fn retries(&self, _: &str) -> bool {
        true
    }
}

impl References for Literal {
    fn baseline(&self) -> Arc<Baseline> {
        Arc::clone(&self.baseline)
    }

    fn get(&self, reference: Reference<'_>) -> Option<Arc<History>> {
        let other = self.other.as_ref().and_then(|other| other(reference));
        other.unwrap_or_else(|| match reference {
            Reference::Aged { plain } => Some(Arc::clone(plain)),
            _ => self.baseline.runs.first().cloned(),
        })
    }

    fn stops_without(&self, _: &History, _: &[usize]) -> bool {
        true
    }

    fn usual_output(
        &self,
        _: &str,
        _: Option<(&History, Bound)>,
    ) -> Option<Arc<comparison::Reference>> {
        Some(comparison::Reference::learn(&[("ann paid", clocks())], &[], &[]).unwrap().into())
    }

    fn partial_output(&self, _: &str, _: &History, _: Bound) -> Option<PartialOutput> {
        None
    }
}

/// A history whose table `users` ends with one row.
fn with_row(column: &str, value: &str, write: impl FnOnce(&mut Script)) -> Arc<History> {
    run(&[&format!("users: id {column}, 1 {value}")], write).into()
}

fn stand_in_driver() -> Driver {
    Driver::new(Setup { stand_in_rules: DefaultRule::ALL.into(), ..Setup::default() })
}

/// The failure of a stage, or else its doubts and unjudged rules. Empty if it passes.
fn verdict(driver: &mut Driver, stage: Stage, run: &Literal) -> String {
    match driver.check(stage, run) {
        Err(halt) => return format!("halts: {halt:?}"),
        Ok(Some(failure)) => return format!("fails: {}", failure.rule.name()),
        Ok(None) => {}
    }
    let doubts = driver.doubts().map(|anomaly| match anomaly.doubt {
        Some(Doubt::Recorded) => "recorded".into(),
        _ => format!("asks: {}", anomaly.rule.name()),
    });
    let unjudged = driver.judged_rules().into_iter().filter(|(_, is_judged)| !is_judged);
    let unjudged = unjudged.map(|(rule, _)| format!("unjudged: {}", rule.name()));
    let mut all: Vec<_> = doubts.chain(unjudged).collect();
    all.dedup();
    all.join(", ")
}

/// The verdict of all stores' checks and of the comparison of outcomes: a failure, `review`, or nothing for a pass.
fn final_verdict(run: &Literal) -> String {
    let stand_in_rules = DefaultRule::ALL.into();
    let mut driver = Driver::new(Setup {
        stand_in_rules,
        has_stores: true,
        has_state: true,
        ..Setup::default()
    });
    for stage in [Stage::Effects, Stage::Work, Stage::State] {
        let verdict = verdict(&mut driver, stage, run);
        if verdict.starts_with("fails") {
            return verdict;
        }
    }
    let ending = Ending { run, settled: Some(run.history()), has_looked_ahead: false, race: None };
    let has_doubt = driver.doubts().any(|anomaly| anomaly.visibility(run) != Visibility::Whole);
    if has_doubt || !ending.outcomes().is_empty() { "review".into() } else { String::new() }
}

fn has_own_seed(reference: Reference<'_>) -> bool {
    matches!(reference, Reference::Whole(seed) | Reference::SameRequests { seed, .. } if seed != Seed::Shared)
}
