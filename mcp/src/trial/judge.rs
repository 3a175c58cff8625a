//! Black-box rules for tools with side effects. They compare requests, responses and effects.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use holdover::rule::{Rule, Rules, holds};

use super::call::{Attempt, Call, Fields};

/// The id of the rule that each response matches its request.
pub const OWN_ANSWER: &str = "own-answer";

/// The id of the rule that a call has at most one effect, and a successful call exactly one.
pub const DONE_ONCE: &str = "done-once";

/// Calls as they were made, by their names.
type Calls = BTreeMap<String, Made>;

struct Made {
    call: Call,
    is_done: bool,
}

/// Checks that any argument echoed in a response has the requested value.
pub(super) fn answers(own_meaning: BTreeSet<String>) -> Rules {
    let meaning = "Arguments echoed in a response match those of the request.";
    Rule::new(OWN_ANSWER, meaning, BTreeMap::<String, Call>::new())
        .on(move |calls, attempt: &Attempt| match attempt {
            Attempt::Sent { call, tool, arguments, .. } => {
                let made = Call { tool: tool.clone(), arguments: arguments.clone() };
                calls.insert(call.clone(), made);
                Ok(())
            }
            Attempt::Done { call, answer } => {
                let asked = &calls[call];
                let differs = |(name, value): &(&String, &serde_json::Value)| {
                    !own_meaning.contains(*name)
                        && asked.arguments.0.get(*name).is_some_and(|asked| asked != *value)
                };
                let other = answer.0.iter().find(differs);
                other.map_or(Ok(()), |(name, value)| {
                    Err(format!("{call} requested {asked}, but the response has {name} {value}"))
                })
            }
            _ => Ok(()),
        })
        .into()
}

/// Matches effects to calls by the fields that they share.
pub(super) fn effects<F>(
    look: impl FnOnce() -> F + 'static,
    without_effect: BTreeSet<String>,
) -> Rules
where
    F: Future<Output = Vec<Fields>> + 'static,
{
    let meaning = "Every successful call has exactly one effect, and no call has more than one.";
    Rule::new(DONE_ONCE, meaning, Calls::new())
        .on(move |calls, attempt: &Attempt| {
            match attempt {
                Attempt::Sent { call, tool, arguments, .. } if !without_effect.contains(tool) => {
                    let made = Call { tool: tool.clone(), arguments: arguments.clone() };
                    calls.entry(call.clone()).or_insert(Made { call: made, is_done: false });
                }
                Attempt::Done { call, .. } => {
                    if let Some(made) = calls.get_mut(call) {
                        made.is_done = true;
                    }
                }
                _ => {}
            }
            Ok(())
        })
        .afterwards(move |calls| {
            let calls = std::mem::take(calls);
            async move { compare(&calls, &look().await) }
        })
        .into()
}

/// Checks that each effect belongs to a distinct call, and that each successful call has an effect.
fn compare(calls: &Calls, effects: &[Fields]) -> Result<(), String> {
    let made: Vec<_> = calls.iter().collect();
    let is_of = |effect: &Fields, made: &Made| {
        let asked = &made.call.arguments.0;
        let common = || effect.0.iter().filter_map(|(name, value)| Some((asked.get(name)?, value)));
        common().next().is_some() && common().all(|(asked, done)| asked == done)
    };
    let without_call =
        left_over(effects.len(), made.len(), |effect, call| is_of(&effects[effect], made[call].1));
    if let Some(effect) = without_call {
        let effect = &effects[effect];
        let Some((name, one)) = made.iter().find(|(_, made)| is_of(effect, made)) else {
            return Err(format!("the effect {effect:?} matches no call"));
        };
        let mut told = format!("{name} requested {}, which took effect more than once:", one.call);
        for effect in effects.iter().filter(|effect| is_of(effect, one)) {
            write!(told, " {effect:?}").expect("writing to a string cannot fail");
        }
        return Err(told);
    }
    let done: Vec<_> = made.iter().filter(|(_, made)| made.is_done).collect();
    let without_effect =
        left_over(done.len(), effects.len(), |call, effect| is_of(&effects[effect], done[call].1));
    let missing = without_effect.map(|call| done[call]);
    holds(missing.is_none(), || {
        let (name, made) = missing.expect("it is there");
        format!("{name} received a success response for {}, but it had no effect", made.call)
    })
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
            (format!("call-{number}"), Made { call, is_done: *is_done })
        });
        let fields = |effect: &Value| Fields(effect.as_object().unwrap().clone());
        compare(&made.collect(), &effects.iter().map(fields).collect::<Vec<_>>())
    }

    #[test]
    fn what_is_done_has_one_effect_and_what_is_unknown_may_have_one() {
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
    fn calls_that_look_the_same_have_as_many_effects_as_there_are_calls() {
        let seats = |seats: u32| json!({ "seats": seats });
        let calls = [(seats(2), true), (seats(2), true), (seats(3), true)];
        assert_eq!(judged(&calls, &[seats(2), seats(3), seats(2)]), Ok(()));
        assert!(judged(&calls, &[seats(2), seats(3)]).is_err());
        assert!(judged(&calls, &[seats(2), seats(2), seats(3), seats(2)]).is_err());
    }
}
