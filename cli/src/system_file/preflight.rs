//! From the fault-free run of a system file to its sweep.

use holdover::situation::Situation;
use holdover::sweep::Sweep;
use holdover::system::AnySystem;
use holdover::world::{Sight, SightKind};
use holdover_harness::stand_in::DefaultRule;
use holdover_mcp_agents::{OWN_ANSWER, SAFE_TO_RETRY};
use holdover_process::{Assertion, AssertionKind};

use super::baseline::Baseline;
use super::system::ProgramSystem;
use crate::Problem;
use crate::sweep::Arguments;

pub(super) const FAILING_RACE: &str = "Two agents that call at the same time break a rule, so no \
    other fault was injected. To test the rest, use one agent (--agents 1).\n";

const ONLY_FALLIBLE_CLIENTS: &str = "warning: nothing can be checked, because the clients may fail and \
    there is no rule. Add a [[rules]] table, such as one whose `command` checks the data after recovery, or \
    a stand-in (service = \"http\") for an outside API that the system calls";

const NO_STATE: &str =
    "warning: nothing can be checked, because no change of the state can be compared";

const ONLY_ANSWERS: &str = "warning: the sweep cannot pass, because no change of the state can be compared. \
    It makes one run, unless you give it a length. To check only own-answer, use --no-state-check or \
    `check-state = false`";

const NO_EFFECT: &str = "warning: without faults, no stand-in received an effect, and there is no other \
    rule. The sweep goes on in case a fault or a slow job causes one, and otherwise checks nothing. Add a \
    test that causes an effect, or a [[rules]] table";

/// Shortens a sweep that cannot pass, and says what to add. A rule that the fault-free run did not exercise
/// is no reason for that, because a fault may exercise it.
pub(super) fn shorten_if_unchecked(
    mut arguments: Arguments,
    baseline: &Baseline,
    system: &ProgramSystem,
) -> (Arguments, Option<&'static str>) {
    let warning = if system.checks_nothing() && !baseline.may_assert() {
        arguments = arguments.with_default_runs(1);
        if baseline.has_checked(OWN_ANSWER) {
            return (arguments, Some(ONLY_ANSWERS));
        }
        NO_STATE
    } else if baseline.only_checks().is_some_and(|rules| rules.is_empty()) {
        ONLY_FALLIBLE_CLIENTS
    } else {
        return (arguments, None);
    };
    (arguments.with_nothing_to_check(), Some(warning))
}

/// Warns if only a fault could give the rules of stand-ins something to check.
fn effect_warning(baseline: &Baseline) -> Option<String> {
    let rules = baseline.only_checks()?;
    let uncompared = baseline.uncompared_rules();
    let is_idle_default = |rule: &String| {
        DefaultRule::ALL.iter().any(|default| default.name() == rule)
            && uncompared.contains(&rule.as_str())
    };
    (!rules.is_empty() && rules.iter().all(is_idle_default)).then(|| NO_EFFECT.into())
}

pub(super) fn warnings(
    baseline: &Baseline,
    system: &ProgramSystem,
) -> impl Iterator<Item = String> {
    // Agents make other calls in later runs.
    let unused = if system.agents.is_some() { Vec::new() } else { baseline.first.unused_hosts() };
    system
        .warnings()
        .chain(baseline.warning())
        .chain(baseline.comparison_warnings())
        .chain(effect_warning(baseline))
        .chain(baseline.launcher_warnings())
        .chain(unused.into_iter().map(|note| format!("note: {note}")))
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
    let depends_on_api =
        system.agents.as_ref().is_some_and(|agents| agents.workload.depends_on_api_for_retries());
    let system = erase(system).with_calibrations_of(&baseline.system).with_first_plans(suspects);
    let system = if has_no_takeover { system.without_probes() } else { system };
    let system = if depends_on_api { system.reporting_last(SAFE_TO_RETRY) } else { system };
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
