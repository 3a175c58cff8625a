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
use crate::placeholder::CallId;
use crate::tool::Role;
use crate::words;

/// How much more often a tool that changes the state is called.
const CHANGE_WEIGHT: u32 = 6;

/// The most tools that a single tour calls. Each fault repeats its whole tour, so more tools get shorter ones.
const SINGLE_TOUR_TOOLS_MAX: usize = 32;
const TOUR_TOOLS: usize = 12;

/// The tools whose operation ids are tested.
const IDENTIFIED_TOOLS_MAX: usize = 4;

/// Sequences with a call to each tool that changes the state, or else to every tool, with records of its own.
///
/// Deletions come first, so that they remove no evidence. The search starts with the last calls,
/// so those are the ones that a retry would repeat.
pub(crate) fn tours(survey: &Survey) -> Vec<Vec<Call>> {
    let mut usages: Vec<_> = survey.usages.iter().collect();
    usages.retain(|usage| usage.changes_state() || !survey.shows_state());
    if usages.iter().all(|usage| usage.overlay.is_some()) {
        usages.sort_by_key(|usage| (usage.role != Role::Deleter, usage.repeat));
    }
    let overwriter = survey.overwriter();
    let calls = |usage: &&Usage| {
        // A late write does harm only if there is a newer one.
        let may_be_late = survey.has_jobs || !usage.outside_writes.is_empty();
        let contender = usage.contender.as_ref().filter(|_| may_be_late);
        let second = contender.or(overwriter.filter(|call| **call == usage.call)).cloned();
        survey.with_sources(&usage.call).into_iter().chain(second)
    };
    let length =
        if usages.len() > SINGLE_TOUR_TOOLS_MAX { TOUR_TOOLS } else { SINGLE_TOUR_TOOLS_MAX };
    let tour = |usages: &[&Usage]| {
        survey.setup.iter().cloned().chain(usages.iter().flat_map(calls)).collect()
    };
    usages.chunks(length).map(tour).collect()
}

/// Workloads that test operation ids: different calls at once, equal calls at once, and a key with two payloads.
pub(crate) fn identities(survey: &Survey) -> Vec<Vec<Vec<Call>>> {
    let mut writers: Vec<_> = survey.usages.iter().collect();
    writers.retain(|usage| {
        if survey.writes_outside() {
            !usage.outside_writes.is_empty()
        } else {
            !survey.only_reads(&usage.call.tool)
        }
    });
    writers.sort_by_key(|usage| usage.role);
    writers.truncate(IDENTIFIED_TOOLS_MAX);
    let mut workloads = Vec::new();
    for (usage, next) in writers.iter().zip(writers.iter().cycle().skip(1)) {
        let call = &usage.call;
        workloads.push(with_sources(survey, &[vec![call.clone()], vec![next.call.clone()]]));
        let number = survey.setup.len() + survey.with_sources(call).len();
        let constant = vec![call.clone().filled(CallId { agent: 1, number })];
        workloads.push(with_sources(survey, &[constant.clone(), constant]));
        let changed = usage.contender.as_ref().or(usage.variations.first()).unwrap_or(call);
        let same_key = usage.key_argument.iter().map(|pointer| {
            let link =
                Link { tool: call.tool.clone(), path: pointer[1..].replace('/', "."), nth: 1 };
            (pointer.clone(), link.to_string().into())
        });
        workloads
            .push(with_sources(survey, &[vec![call.clone(), apply(&same_key.collect(), changed)]]));
    }
    workloads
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
    let contender = survey.usages.iter().find_map(|usage| usage.contender.as_ref());
    let update = update.map(|usage| &usage.call).or(contender);
    let calls: Vec<_> =
        update.into_iter().chain(changes().next().map(|usage| &usage.call)).cloned().collect();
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
        let known =
            [std::slice::from_ref(&usage.call), &usage.variations, usage.contender.as_slice()];
        let known = select(known.concat()).boxed();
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
