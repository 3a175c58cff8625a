//! The acceptance table of a system file: one row for each rule and each kind of fault.

use std::collections::BTreeMap;

use holdover::accept::Acceptance;
use holdover::fault::FaultKind;
use holdover::row::{Judge, Row, Verdict};
use holdover::situation::{Detector, Situation};
use holdover::sweep::Sweep;
use holdover::world::Sight;
use holdover_harness::run::{Finding, is_inspector};
use holdover_harness::stand_in::DefaultRule;
use holdover_process::Assertion;

/// The number of planned runs, taken from the start of the fault matrix.
const CELLS: u64 = 150;

/// The default number of random seeds.
const SEEDS: u64 = 100;

const FAULT_EVIDENCE: &str = "Every rule holds and the workload finishes";

/// Passes once a run reaches a situation. A broken rule overrides that.
struct Reaches(Box<dyn Detector>, bool);

impl Judge for Reaches {
    fn sees(&mut self, sight: &Sight<'_>) {
        self.1 = self.1 || self.0.sees(sight);
    }

    fn verdict(&self) -> Verdict {
        if self.1 { Verdict::Right } else { Verdict::NotExercised }
    }
}

fn row(step: &Situation, evidence: &str) -> Row {
    let situation = step.clone();
    let judge = move || Box::new(Reaches(situation.detector(), false)) as Box<dyn Judge>;
    Row::judged(
        step.name(),
        step.meaning().trim_end_matches('.'),
        evidence.trim_end_matches('.'),
        judge,
    )
}

/// The rows of the `uncompared` rules are never exercised.
pub(super) fn of(sweep: Sweep, uncompared: &[&str]) -> Acceptance {
    let work = sweep.system.simplest();
    let demands = sweep.system.rules(&work).unwrap_or_default().demands();
    let invariants = holdover::events::invariant::InvariantId::ALL.iter().map(ToString::to_string);
    let all = demands.iter().cloned().chain(Finding::always_demanded());
    let all: Vec<_> = all.map(|demand| demand.name).chain(invariants).collect();

    let any_run = |name: &str| Situation::new(name, "The workload runs.", || is_activity);
    let mut rows = vec![
        row(&any_run("workload"), "Every client succeeds")
            .unless_broken(Finding::always_demanded().into_iter().map(|demand| demand.name))
            .happens_in(&work, Vec::new())
            .in_section("Rules"),
    ];
    // A default rule that does not apply needs a row only if there is no other.
    let is_idle = |name: &str| {
        uncompared.contains(&name)
            && !sweep.system.stand_ins().is_empty()
            && DefaultRule::ALL.iter().any(|rule| rule.name() == name)
    };
    let are_all_idle = demands.iter().all(|demand| is_idle(&demand.name));
    for demand in demands.iter().filter(|demand| are_all_idle || !is_idle(&demand.name)) {
        let exercised = sweep.situations.iter().find(|situation| situation.name() == demand.name);
        let step = if uncompared.contains(&&*demand.name) {
            let step = if is_idle(&demand.name) {
                "A stand-in has writes to compare."
            } else {
                "The command has a stable output."
            };
            Situation::new(&demand.name, step, || |_: &Sight<'_>| false)
        } else {
            exercised.cloned().unwrap_or_else(|| any_run(&demand.name))
        };
        rows.push(row(&step, &demand.meaning).unless_broken([&demand.name]).in_section("Rules"));
    }

    let (matrix, mut by_kind) = (sweep.guide.matrix(), BTreeMap::new());
    for plan in (0..CELLS).map_while(|cell| matrix.plan(cell)) {
        if let Some(kind) = plan.faults.first().map(|planned| planned.fault.kind()) {
            let row = by_kind.entry(kind).or_insert_with(|| fault_row(kind).unless_broken(&all));
            row.runs.push((plan.work, plan.faults));
        }
    }
    if by_kind.is_empty() {
        // Random seeds may still inject a fault. Otherwise, the table must not pass.
        let is_fault = |sight: &Sight<'_>| matches!(sight, Sight::Struck { .. });
        let step = Situation::new("any-fault", "Inject any fault.", move || is_fault);
        rows.push(row(&step, FAULT_EVIDENCE).unless_broken(&all).in_section("Faults"));
    }
    rows.extend(by_kind.into_values());
    Acceptance { rows, ..Acceptance::new(sweep) }.seeds(SEEDS)
}

/// A run without an event, traffic or an assertion exercises nothing.
fn is_activity(sight: &Sight<'_>) -> bool {
    match *sight {
        Sight::Event(_) => true,
        Sight::Leaves { host, to, .. } => !is_inspector(host) && !is_inspector(to),
        Sight::Shown { what, .. } => {
            what.downcast_ref().is_some_and(|one: &Assertion| one.is_reached)
        }
        _ => false,
    }
}

fn fault_row(kind: FaultKind) -> Row {
    let step = Situation::new(kind.name(), &format!("Inject {kind}."), move || {
        move |sight: &Sight<'_>| matches!(sight, Sight::Struck { fault, .. } if fault.kind() == kind)
    });
    row(&step, FAULT_EVIDENCE).in_section("Faults")
}
