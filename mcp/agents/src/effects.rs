//! The `done-once` rule, which matches a server's effects to the calls that caused them.

use std::collections::{BTreeMap, BTreeSet};

use holdover::world::Record;
use holdover_harness::rule::{Absence, Broken, Demand, Judge, Subscription};

use crate::call::{Attempt, Call, Fields};
use crate::equality::common_fields_agree;
use crate::placeholder::CallId;
use crate::session::LocalFuture;

/// The id of the rule that a call has at most one effect, and a successful call exactly one.
pub const DONE_ONCE: &str = "done-once";

/// The id of the rule that a retry does not repeat the effect of a tool that promises no idempotency.
pub const SAFE_TO_RETRY: &str = "safe-to-retry";

/// The effects of a successful call to a tool that is not read-only.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Expected {
    One,
    /// The tool is idempotent, so equal calls may share an effect.
    Shared,
    /// The tool had no visible effect in a fault-free run, so it may be a getter.
    AtMostOne,
}

struct Sent {
    name: String,
    call: Call,
    expected: Expected,
    is_done: bool,
}

type Reading = LocalFuture<'static, Result<Vec<Fields>, String>>;

pub(crate) struct DoneOnce {
    /// By tool. A read-only tool has `None`.
    expected: BTreeMap<String, Option<Expected>>,
    /// The effects that exist before any call.
    initial: Vec<Fields>,
    /// By tool, the words that follow the report of a repeated effect.
    pub(crate) remarks: BTreeMap<String, String>,
    /// Whether a pass needs a compared effect.
    pub(crate) is_required: bool,
    reading: Option<Reading>,
    calls: Vec<Sent>,
    /// Whether each tool's effects were compared.
    checked: BTreeMap<String, bool>,
}

impl DoneOnce {
    pub(crate) fn new(
        expected: BTreeMap<String, Option<Expected>>,
        initial: Vec<Fields>,
        reading: Option<Reading>,
    ) -> Self {
        let writers = expected.iter().filter(|(_, expected)| expected.is_some());
        let checked = writers.map(|(tool, _)| (tool.clone(), false)).collect();
        Self {
            expected,
            initial,
            remarks: BTreeMap::new(),
            is_required: false,
            reading,
            calls: Vec::new(),
            checked,
        }
    }
}

impl Judge for DoneOnce {
    fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        match record.event.get() {
            Some(Attempt::Sent { call: name, tool, arguments, .. }) => {
                if let Some(expected) = *self.expected.get(tool).unwrap_or(&Some(Expected::One))
                    && self.calls.iter().all(|sent| sent.name != *name)
                {
                    let call = Call { tool: tool.clone(), arguments: arguments.clone() };
                    self.calls.push(Sent { name: name.clone(), call, expected, is_done: false });
                }
            }
            Some(Attempt::Done { call, .. }) => {
                if let Some(sent) = self.calls.iter_mut().find(|sent| sent.name == *call) {
                    sent.is_done = true;
                    if self.reading.is_some() && sent.expected != Expected::AtMostOne {
                        self.checked.insert(sent.call.tool.clone(), true);
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn wants_inspection(&self) -> bool {
        self.reading.is_some()
    }

    fn inspection(&mut self) -> Option<(String, LocalFuture<'static, Result<(), String>>)> {
        let reading = self.reading.take()?;
        let (calls, initial) = (std::mem::take(&mut self.calls), std::mem::take(&mut self.initial));
        let remarks = std::mem::take(&mut self.remarks);
        Some((
            DONE_ONCE.into(),
            Box::pin(async move { compare(&calls, &reading.await?, &initial, &remarks) }),
        ))
    }

    fn heard(&self) -> Vec<(Subscription, bool)> {
        if self.checked.is_empty() {
            return vec![(Subscription::event(DONE_ONCE, "effect"), false)];
        }
        self.checked
            .iter()
            .map(|(tool, is_checked)| {
                (Subscription::event(DONE_ONCE, format!("effect of {tool}")), *is_checked)
            })
            .collect()
    }

    fn absence(&self) -> Absence {
        if self.is_required { Absence::Fails } else { Absence::IsReported }
    }

    fn demands(&self) -> Vec<Demand> {
        let meaning =
            "Every successful call has exactly one effect, and no call has more than one.";
        vec![Demand { name: DONE_ONCE.into(), meaning: meaning.into() }]
    }

    fn can_break(&mut self, rule: &str) -> bool {
        rule == DONE_ONCE
    }
}

/// Returns the indices of the calls that may have caused an effect.
fn causes(effect: &Fields, calls: &[Sent]) -> Vec<usize> {
    let mentions = |fields: &Fields| CallId::mentioned_in(&format!("{fields:?}"));
    let (named, mut ranked) = (mentions(effect), BTreeMap::<_, Vec<_>>::new());
    for (index, sent) in calls.iter().enumerate() {
        let is_named = !named.is_disjoint(&mentions(&sent.call.arguments));
        let agreement = common_fields_agree(&sent.call.arguments.0, &effect.0);
        if agreement.unwrap_or(is_named || named.is_empty()) {
            // Only the best evidence counts. Otherwise a getter or an unrelated call that was
            // refused would account for a duplicate.
            let rank = (is_named, sent.expected != Expected::AtMostOne, agreement.is_some());
            ranked.entry(rank).or_default().push(index);
        }
    }
    ranked.into_values().next_back().unwrap_or_default()
}

/// Checks that each effect belongs to a distinct call, and that each successful call has an effect.
fn compare(
    calls: &[Sent],
    effects: &[Fields],
    initial: &[Fields],
    remarks: &BTreeMap<String, String>,
) -> Result<(), String> {
    let mut effects: Vec<_> =
        effects.iter().map(|effect| (effect, causes(effect, calls))).collect();
    for old in initial {
        if let Some(index) = effects.iter().position(|(effect, _)| *effect == old) {
            effects.remove(index);
        }
    }
    let fits = |effect: usize, call: usize| effects[effect].1.contains(&call);
    // An idempotent call may take effect again, but only after a different call has undone it.
    let is_one_intent =
        calls.iter().all(|sent| sent.expected == Expected::Shared && sent.call == calls[0].call);
    let intents = if is_one_intent { calls.len().min(1) } else { calls.len() };
    if let Some(extra) = left_over(effects.len(), intents, fits) {
        let (effect, causes) = &effects[extra];
        let cause =
            *causes.first().ok_or_else(|| format!("the effect {effect:?} matches no call"))?;
        let all = effects.iter().filter(|(_, causes)| causes.contains(&cause));
        let all: Vec<_> = all.map(|(effect, _)| format!("{effect:?}")).collect();
        let Sent { name, call, .. } = &calls[cause];
        return Err(format!(
            "{name} requested {call}, which took effect more than once: {}{}",
            all.join(" "),
            remarks.get(&call.tool).map_or("", String::as_str)
        ));
    }
    let mut shared = BTreeSet::new();
    let mut needs_effect = |sent: &Sent| match sent.expected {
        Expected::One => true,
        Expected::Shared => shared.insert(sent.call.to_string()),
        Expected::AtMostOne => false,
    };
    let done: Vec<_> = (0..calls.len())
        .filter(|call| calls[*call].is_done && needs_effect(&calls[*call]))
        .collect();
    let Some(missing) =
        left_over(done.len(), effects.len(), |call, effect| fits(effect, done[call]))
    else {
        return Ok(());
    };
    let Sent { name, call, .. } = &calls[done[missing]];
    let has_twin = done[..missing].iter().any(|other| calls[*other].call == *call);
    let hint =
        if has_twin { " of its own; if equal calls share one, set `idempotentHint`" } else { "" };
    Err(format!("{name} received a success response for {call}, but it had no effect{hint}"))
}

/// Computes a bipartite matching and returns the first of `some` that cannot be matched.
fn left_over(some: usize, others: usize, fits: impl Fn(usize, usize) -> bool) -> Option<usize> {
    /// Searches for an augmenting path from `one`.
    fn find(
        one: usize,
        partners: &mut [Option<usize>],
        asked: &mut [bool],
        fits: &dyn Fn(usize, usize) -> bool,
    ) -> bool {
        for other in 0..partners.len() {
            if !fits(one, other) || std::mem::replace(&mut asked[other], true) {
                continue;
            }
            if partners[other].is_none_or(|before| find(before, partners, asked, fits)) {
                partners[other] = Some(one);
                return true;
            }
        }
        false
    }
    let mut partners = vec![None; others];
    (0..some).find(|one| !find(*one, &mut partners, &mut vec![false; others], &fits))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn judged(calls: &[(Value, bool)], effects: &[Value]) -> Result<(), String> {
        let made = calls.iter().enumerate().map(|(number, (arguments, is_done))| {
            let call = Call::new("buy", arguments.clone());
            Sent {
                name: format!("call-{number}"),
                call,
                expected: Expected::One,
                is_done: *is_done,
            }
        });
        let fields = |effect: &Value| Fields(effect.as_object().unwrap().clone());
        compare(
            &made.collect::<Vec<_>>(),
            &effects.iter().map(fields).collect::<Vec<_>>(),
            &[],
            &BTreeMap::new(),
        )
    }

    #[test]
    fn a_completed_call_has_one_effect_and_an_unknown_one_at_most_one() {
        let (one, other) = (json!({ "order": "a", "seats": 2 }), json!({ "order": "b" }));
        let calls = [(one.clone(), true), (other.clone(), false)];
        let (seat_a, seat_b) =
            (json!({ "order": "a", "row": 1 }), json!({ "order": "b", "row": 2 }));
        assert_eq!(judged(&calls, std::slice::from_ref(&seat_a)), Ok(()));
        assert_eq!(judged(&calls, &[seat_b.clone(), seat_a.clone()]), Ok(()));
        assert!(judged(&calls, &[]).unwrap_err().ends_with("but it had no effect"));
        assert!(
            judged(&calls, &[seat_a.clone(), seat_a.clone()]).unwrap_err().contains("than once")
        );
        assert!(
            judged(&calls, &[seat_a, json!({ "order": "c" })]).unwrap_err().contains("no call")
        );
    }

    #[test]
    fn identical_calls_need_one_effect_each() {
        let seats = |seats: u32| json!({ "seats": seats });
        let calls = [(seats(2), true), (seats(2), true), (seats(3), true)];
        assert_eq!(judged(&calls, &[seats(2), seats(3), seats(2)]), Ok(()));
        assert!(judged(&calls, &[seats(2), seats(3)]).is_err());
        assert!(judged(&calls, &[seats(2), seats(2), seats(3), seats(2)]).is_err());
    }
}
