//! From the fault-free run of a system file to its sweep.

use holdover::process::{Assertion, AssertionKind};
use holdover::situation::Situation;
use holdover::sweep::Sweep;
use holdover::system::AnySystem;
use holdover::world::{Sight, SightKind};

use super::agents;
use super::baseline::Baseline;
use super::system::ProgramSystem;
use crate::Problem;

pub(super) const FAILING_RACE: &str = "Two agents that call at the same time break a rule, so no \
    other fault was injected. To test the rest, use one agent (--agents 1).\n";

pub(super) fn warnings(
    baseline: &Baseline,
    system: &ProgramSystem,
) -> impl Iterator<Item = String> {
    system
        .agents
        .iter()
        .flat_map(agents::Agents::warnings)
        .chain(baseline.warning())
        .chain(baseline.comparison_warnings())
        .chain(baseline.launcher_warnings())
}

/// Creates a sweep that fails unless every rule and `always` assertion is exercised.
pub(super) fn sweep_after(
    baseline: &Baseline,
    mut system: ProgramSystem,
    erase: impl Fn(ProgramSystem) -> AnySystem,
) -> Result<Sweep, Problem> {
    let (rules, goals): (Vec<_>, Vec<_>) =
        baseline.assertions().partition(|assertion| assertion.kind() == AssertionKind::Rule);
    system.assertions = rules.iter().map(|rule| rule.message.clone()).collect();
    let required = rules.iter().filter(|rule| rule.must_be_reached);
    let of_agents = system.agent_situations();
    let suspects = system.suspects(&baseline.first.plan);
    let has_no_takeover = system.agents.as_ref().is_some_and(|agents| agents.has_no_takeover);
    let system = erase(system).with_calibrations_of(&baseline.system).with_first_plans(suspects);
    let system = if has_no_takeover { system.without_probes() } else { system };
    Ok(Sweep::try_after(system, Some(baseline.first.clone()))?
        .situations(required.map(|rule| satisfied(&rule.message)))
        .require_all()
        .situations(of_agents)
        .situations(goals.iter().map(|goal| satisfied(&goal.message))))
}

/// The situation in which a program reaches an assertion and it is true.
pub(super) fn satisfied(message: &str) -> Situation {
    let name = message.to_owned();
    let detector = move |sight: &Sight<'_>| {
        let Sight::Shown { what, .. } = sight else { return false };
        what.downcast_ref().is_some_and(|one: &Assertion| one.message == name && one.is_satisfied())
    };
    let meaning = "A program reaches the assertion, and it is true.";
    Situation::new(message, meaning, move || detector.clone()).watching(&[SightKind::Shown])
}
