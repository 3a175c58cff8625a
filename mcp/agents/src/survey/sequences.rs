//! Workloads from the calls that succeeded in a survey.

use std::cmp::Reverse;
use std::sync::Arc;

use holdover::proptest::collection::vec;
use holdover::proptest::sample::select;
use holdover::proptest::strategy::{BoxedStrategy, Strategy as _, Union};

use super::findings::{Survey, Usage};
use super::guess::apply;
use crate::call::Call;
use crate::link::Link;
use crate::tool::Role;
use crate::words;

/// How much more often a tool that changes the state is called.
const CHANGE_WEIGHT: u32 = 6;

/// A call to each tool that changes the state, or else to every tool, with records of its own.
///
/// Deletions come first, so that they remove no evidence. The search starts with the last calls,
/// so those are the ones that a retry would repeat.
pub(crate) fn tour(survey: &Survey) -> Vec<Call> {
    let mut usages: Vec<_> = survey.usages.iter().collect();
    usages.retain(|usage| usage.changes_state() || !survey.shows_state());
    if usages.iter().all(|usage| usage.overlay.is_some()) {
        usages.sort_by_key(|usage| (usage.role != Role::Deleter, usage.repeat));
    }
    let overwriter = survey.overwriter();
    let calls = usages.into_iter().flat_map(|usage| {
        // A late write does harm only if there is a newer one.
        let second = overwriter.filter(|call| **call == usage.call).cloned();
        survey.with_sources(&usage.call).into_iter().chain(second)
    });
    survey.setup.iter().cloned().chain(calls).collect()
}

/// Two agents that update the same record, if a tool does that, and then each create one.
pub(crate) fn race(survey: &Survey) -> Vec<Vec<Call>> {
    let changes = || {
        survey.usages.iter().filter(|usage| {
            if survey.has_readable_state() {
                !usage.shown_by.is_empty()
            } else {
                usage.changes_state()
            }
        })
    };
    let is_update =
        |usage: &&Usage| usage.role != Role::Deleter && !Link::all_in(&usage.call).is_empty();
    let update = changes().filter(is_update).min_by_key(|usage| !usage.accumulates());
    let calls: Vec<_> =
        update.into_iter().chain(changes().next()).map(|usage| usage.call.clone()).collect();
    with_sources(survey, &[calls.clone(), calls])
}

/// A call that changed the state again when it was repeated, after the calls that it needs. Of the
/// tools that are `wanted`, it prefers one that adds a record, and then one that needs few calls.
pub(crate) fn repeated(survey: &Survey, wanted: impl Fn(&str) -> bool) -> Option<Vec<Call>> {
    let usages =
        survey.usages.iter().filter(|usage| usage.accumulates() && wanted(&usage.call.tool));
    let all = usages.map(|usage| (Reverse(usage.repeat), survey.with_sources(&usage.call)));
    // A stand-in counts any unknown `POST` as an effect, so a tool that may only set a value is a weak example.
    let may_only_set = |call: &Call| {
        words::of_name(&call.tool).iter().any(|word| words::is_among(word, "set update move"))
    };
    let (_, calls) = all.min_by_key(|(repeat, calls)| {
        (*repeat, calls.len(), calls.last().is_some_and(may_only_set))
    })?;
    Some([survey.setup.clone(), calls].concat())
}

/// Up to three calls for each of up to `agents` agents. `generated` varies the arguments of a tool.
pub(crate) fn random(
    survey: &Arc<Survey>,
    agents: usize,
    generated: &dyn Fn(&str) -> Option<BoxedStrategy<Call>>,
) -> BoxedStrategy<Vec<Vec<Call>>> {
    let calls_like = |usage: &Usage| {
        let known = select([std::slice::from_ref(&usage.call), &usage.variations].concat()).boxed();
        if !usage.changes_state() {
            // Other arguments could make it run for longer than any timeout.
            return (1, known);
        }
        let varied = usage.overlay.clone().zip(generated(&usage.call.tool));
        let varied = varied
            .map(|(overlay, calls)| calls.prop_map(move |call| apply(&overlay, &call)).boxed());
        (CHANGE_WEIGHT, Union::new([known].into_iter().chain(varied)).boxed())
    };
    let (call, survey) =
        (Union::new_weighted(survey.usages.iter().map(calls_like).collect()), Arc::clone(survey));
    vec(vec(call, 1..4), 1..=agents).prop_map(move |agents| with_sources(&survey, &agents)).boxed()
}

/// Adds the setup and the calls that links need. A later agent shares the records of earlier ones.
fn with_sources(survey: &Survey, agents: &[Vec<Call>]) -> Vec<Vec<Call>> {
    let mut completed: Vec<Vec<Call>> = Vec::new();
    for wanted in agents {
        let (mut calls, elsewhere) = (Vec::new(), completed.concat());
        for call in wanted {
            survey.push_with_sources(&mut calls, &elsewhere, call);
        }
        completed.push([survey.setup.clone(), calls].concat());
    }
    completed
}
