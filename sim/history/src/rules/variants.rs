//! The rule `effect-once`, for repetitions that equal parameters do not reveal.
//!
//! A request must not have more effects than in a reference with the same requests. A retry that rewords its
//! reason is one too many, whereas an apology on the route of receipts is not. The rule fails where the traffic
//! shows a retry, and otherwise asks.

use holdover_standin::Role;

use super::once::{item_total, likeliest_pair, repetitions};
use super::violation::{Breach, Doubt, Violation};
use crate::baseline::Baseline;
use crate::comparison::mask_times;
use crate::compensation::is_money;
use crate::history::History;
use crate::outside::{OutsideWrite, effects, lasting};
use crate::purpose::Purpose;
use crate::text::{group, has_digit};

/// A shorter value is an order's id only under the same name.
const REFERENCE_CHARS_MIN: usize = 3;

/// The routes that have more effects than in any reference. `references` returns those that have the run's
/// requests, and is called only if a route has two effects.
pub(crate) fn repeated_by_request<'a, R: AsRef<History>>(
    history: &'a History,
    baseline: &Baseline,
    references: impl FnOnce(&dyn Fn(&History) -> bool) -> Vec<R>,
) -> Vec<Violation<'a>> {
    let mut routes = group(effects(&history.writes), |effect| effect.route());
    routes.retain(|route, alike| {
        lasting(alike) > 1
            && baseline.effects.routes.get(*route).is_some_and(|class| class.is_stable)
    });
    if routes.is_empty() {
        return Vec::new();
    }
    let count_in = |reference: &History, route: &str| {
        effects(&reference.writes).filter(|effect| effect.route() == route).count()
    };
    let exceeds = |reference: &History| {
        routes.iter().any(|(route, alike)| lasting(alike) > count_in(reference, route))
    };
    let references = references(&exceeds);
    let violations = routes.iter().filter_map(|(route, alike)| {
        let counts = references.iter().map(|reference| count_in(reference.as_ref(), route));
        let usual = counts.max().unwrap_or(baseline.effects.routes[*route].count);
        let alike: Vec<_> = alike.iter().copied().filter(|effect| !effect.is_cancelled).collect();
        let totals = references.iter().map(|one| item_total(&one.as_ref().writes, route));
        let usual_items = totals.max().unwrap_or(baseline.effects.routes[*route].items);
        (alike.len() > usual && item_total(&history.writes, route) > usual_items).then(|| {
            let breach = Breach::Repeated { count: alike.len(), usual };
            let pair = likeliest_pair(&alike);
            if is_retry(history, pair) {
                Violation::certain(breach, pair)
            } else if let Some(pair) = fallback_among(&alike, baseline) {
                Violation::certain(breach, pair)
            } else {
                Violation::doubtful(breach, pair, Doubt::OtherEffect)
            }
        })
    });
    violations.collect()
}

/// Whether the second effect differs only in free text and numbers, and its sender had a reason to repeat the
/// first.
pub(super) fn is_retry(history: &History, [first, second]: [&OutsideWrite; 2]) -> bool {
    let is_free = |value: &str| value.contains(char::is_whitespace) || has_digit(value);
    let fields = || first.row.iter().zip(&second.row);
    let is_alike = first.row.len() == second.row.len()
        && fields().all(|((name, value), (other_name, other))| {
            name == other_name && (value == other || is_free(value) || is_free(other))
        });
    let equal_count = fields().skip(1).filter(|(one, other)| one == other).count();
    let field_count = first.fields().len();
    if !first.sending.was_accepted_before(&second.sending) {
        return is_alike && 2 * equal_count >= field_count;
    }
    let is_redone = first.sending.client != second.sending.client
        || history.has_stopped(&first.sending.client, [first.at_ns, second.at_ns]);
    is_alike && (equal_count == field_count || is_redone && 2 * equal_count > field_count)
}

/// An effect and its [fallback](is_fallback), in the order of their arrival.
fn fallback_among<'a>(
    alike: &[&'a OutsideWrite],
    baseline: &Baseline,
) -> Option<[&'a OutsideWrite; 2]> {
    let usual = &baseline.effects;
    let mut unusual =
        alike.iter().filter(|effect| !usual.intents.contains_key(&usual.intent(effect)));
    let mut pair = unusual.find_map(|&fallback| {
        let attempt = alike.iter().rfind(|attempt| is_fallback(fallback, attempt))?;
        Some([*attempt, fallback])
    })?;
    pair.sort_by_key(|effect| effect.at_ns);
    Some(pair)
}

/// Whether an effect does the work of an attempt in another way, as a charge to a second card does. It was sent while the
/// attempt's outcome was unknown, and keeps most of its values, including an id or an amount.
fn is_fallback(effect: &OutsideWrite, attempt: &OutsideWrite) -> bool {
    let has_number = |value: &str| has_digit(&mask_times(value, attempt.write.unix_s));
    let is_id_in_path = !attempt.write.operation.contains(&attempt.write.path);
    let values = if is_id_in_path { &attempt.row } else { attempt.fields() };
    let kept: Vec<_> = values.iter().filter(|field| effect.row.contains(field)).collect();
    attempt.sending.sent_ns < effect.sending.sent_ns
        && !attempt.sending.was_accepted_before(&effect.sending)
        && 2 * kept.len() > values.len()
        && kept.iter().any(|(_, value)| has_number(value))
        // An apology has the recipient and the order of its receipt, so a message remains a doubt.
        && Purpose::of(effect) != Purpose::Notification
}

/// The repetitions that only the guessed meaning of a route excuses.
pub(crate) fn undeclared_repeats<'a>(
    history: &'a History,
    baseline: &Baseline,
) -> Vec<Violation<'a>> {
    let mut found = repetitions(&history.guessed, &baseline.guessed, !history.has_failed_client);
    for violation in &mut found {
        let repeated = &violation.pair[1];
        let is_update = history
            .writes
            .iter()
            .any(|write| write.write.role == Role::Update && write.route() == repeated.route());
        violation.doubt = Some(if is_update { Doubt::Update } else { Doubt::NoEffect });
    }
    found.extend(repeated_reversals(history, baseline));
    found.extend(second_effects(history, baseline));
    found
}

/// A reversal that fault-free runs make too may be an ordinary step, as the release of a payout is. Only
/// `DELETE` promises to take something back.
fn repeated_reversals<'a>(history: &'a History, baseline: &Baseline) -> Vec<Violation<'a>> {
    let reversals = effects(&history.writes).filter(|effect| {
        effect.write.reverses && effect.is_cancelled && effect.write.method != "DELETE"
    });
    let routes = group(reversals, |reversal| reversal.route()).into_iter();
    let violations = routes.filter_map(|(route, alike)| {
        let usual = baseline.effects.routes.get(route).filter(|class| class.is_stable)?.count;
        (alike.len() > usual).then(|| {
            let breach = Breach::Repeated { count: alike.len(), usual };
            Violation::doubtful(breach, likeliest_pair(&alike), Doubt::Reversal)
        })
    });
    violations.collect()
}

/// The effects that only faults cause, and that name the same order as another effect.
fn second_effects<'a>(history: &'a History, baseline: &Baseline) -> Vec<Violation<'a>> {
    let lasting: Vec<_> = effects(&history.writes)
        .filter(|effect| !effect.is_cancelled && !effect.write.reverses)
        .collect();
    let is_usual = |effect: &OutsideWrite| baseline.effects.routes.contains_key(effect.route());
    let violations = lasting.iter().filter(|effect| !is_usual(effect)).filter_map(|second| {
        let others = lasting.iter().rev().filter(|other| is_usual(other));
        let shared = others.filter_map(|first| Some((*first, shared_reference(first, second)?)));
        // An effect that its sender saw fail is the likeliest to be replaced.
        let (first, field) = shared.min_by_key(|(first, _)| first.sending.was_accepted())?;
        let breach = Breach::SecondEffect { field: field.into() };
        Some(Violation::doubtful(breach, [first, second], Doubt::Notice))
    });
    violations.collect()
}

/// The parameter of the second write whose value is an id in the first.
fn shared_reference<'a>(first: &OutsideWrite, second: &'a OutsideWrite) -> Option<&'a str> {
    let mut ids = second.fields().iter().filter(|(name, value)| {
        !is_money(name) && has_digit(&mask_times(value, second.write.unix_s))
    });
    let (name, _) = ids.find(|(name, value)| {
        first.fields().iter().any(|(other_name, other)| {
            other == value
                && !is_money(other_name)
                && (other_name == name || value.chars().count() >= REFERENCE_CHARS_MIN)
        })
    })?;
    Some(name)
}
