//! The shrinking passes, with the largest reductions first.

use serde_json::Value;

use super::size::STEADY_LATENCY_US;
use super::{Shrinker, numbers};
use crate::fault::{Trigger, simpler};
use crate::plan::Plan;
use crate::plan::data::{Kind, columns, places};
use crate::world::{LinkProfile, Order};

/// Runs every pass once and returns whether the plan shrank.
pub(super) fn all(shrinker: &mut Shrinker<'_>) -> bool {
    let passes: [fn(&mut Shrinker<'_>) -> bool; 8] = [
        |shrinker| {
            let drop = |plan: &mut Plan, start, end| drop(plan.faults.drain(start..end));
            drop_chunks(shrinker, &|plan| plan.faults.len(), &drop)
        },
        drop_entries,
        drop_fields,
        drop_entries_that_only_count,
        simplify_kinds,
        begin_together,
        simplify_words,
        simplify_numbers,
    ];
    // These change the timing of a whole run.
    let cosmetic: &[fn(&mut Shrinker<'_>) -> bool] = if shrinker.policy.shrinks_timing {
        &[steady_network, involve_fewer, name_fewer_hosts]
    } else {
        &[]
    };
    let mut helped = false;
    for pass in passes.iter().chain(cosmetic) {
        helped |= pass(shrinker);
    }
    helped
}

/// Drops all, halves, quarters and so on down to single ones, as delta debugging does.
fn drop_chunks(
    shrinker: &mut Shrinker<'_>,
    length: &dyn Fn(&Plan) -> usize,
    drop: &dyn Fn(&mut Plan, usize, usize),
) -> bool {
    let mut helped = false;
    let mut chunk = length(&shrinker.plan);
    while chunk > 0 {
        let mut start = 0;
        while start < length(&shrinker.plan) {
            let end = (start + chunk).min(length(&shrinker.plan));
            let dropped = shrinker.accept_with(|plan| drop(plan, start, end));
            helped |= dropped;
            // After a removal, the next chunk is at the same index.
            if !dropped {
                start += chunk;
            }
        }
        chunk /= 2;
    }
    helped
}

/// JSON pointers to the values of this kind in the current workload.
fn places_of(shrinker: &Shrinker<'_>, wanted: Kind) -> Vec<String> {
    let places = places(&shrinker.plan.work, &shrinker.fixed);
    places.into_iter().filter(|(_, kind)| *kind == wanted).map(|(place, _)| place).collect()
}

fn entries<'a>(plan: &'a mut Plan, list: &str) -> Option<&'a mut Vec<Value>> {
    plan.work.pointer_mut(list).and_then(Value::as_array_mut)
}

/// Shortens the workload's lists, outermost first.
fn drop_entries(shrinker: &mut Shrinker<'_>) -> bool {
    let mut helped = false;
    let mut next = 0;
    // Removing an entry also removes its nested lists.
    while let Some(list) = places_of(shrinker, Kind::List).get(next).cloned() {
        let length =
            |plan: &Plan| plan.work.pointer(&list).and_then(Value::as_array).map_or(0, Vec::len);
        let drop = |plan: &mut Plan, start, end| {
            if let Some(entries) = entries(plan, &list) {
                entries.drain(start..end);
            }
        };
        helped |= drop_chunks(shrinker, &length, &drop);
        next += 1;
    }
    helped
}

/// Removes optional workload fields.
fn drop_fields(shrinker: &mut Shrinker<'_>) -> bool {
    let mut helped = false;
    let mut next = 0;
    while let Some((place, _)) = places(&shrinker.plan.work, &shrinker.fixed).get(next).cloned() {
        let dropped = place.rsplit_once('/').is_some_and(|(parent, field)| {
            let field = field.replace("~1", "/").replace("~0", "~");
            shrinker.accept_with(|plan| {
                if let Some(Value::Object(fields)) = plan.work.pointer_mut(parent) {
                    fields.remove(&field);
                }
            })
        });
        helped |= dropped;
        next += usize::from(!dropped);
    }
    helped
}

/// Removes an entry and decrements a trigger's count together. If a fault is injected at the sixth
/// claim, five entries may exist only to be counted.
fn drop_entries_that_only_count(shrinker: &mut Shrinker<'_>) -> bool {
    let mut helped = false;
    for fault in 0..shrinker.plan.faults.len() {
        for list in places_of(shrinker, Kind::List) {
            let mut entry = 0;
            while entries(&mut shrinker.plan, &list).is_some_and(|entries| entry < entries.len()) {
                let dropped = shrinker.accept_with(|plan| {
                    if let Some(entries) = entries(plan, &list) {
                        entries.remove(entry);
                    }
                    if let Some(nth) = plan.faults[fault].trigger.nth_mut() {
                        *nth = nth.saturating_sub(1).max(1);
                    }
                });
                helped |= dropped;
                entry += usize::from(!dropped);
            }
        }
    }
    helped
}

fn simplify_kinds(shrinker: &mut Shrinker<'_>) -> bool {
    let mut helped = false;
    for index in 0..shrinker.plan.faults.len() {
        let forms = simpler::forms(&shrinker.plan.faults[index].fault);
        helped |= forms
            .into_iter()
            .any(|form| shrinker.accept_with(|plan| plan.faults[index].fault = form));
    }
    helped
}

/// Moves start times earlier together, so that concurrent actions stay concurrent. Any numeric
/// field of a list entry may be a time.
fn begin_together(shrinker: &mut Shrinker<'_>) -> bool {
    let mut helped = false;
    let columns = columns(&shrinker.plan.work, &shrinker.fixed);
    for (list, field) in &columns {
        let earliest = numbers_in(&shrinker.plan, list, field).into_iter().min().unwrap_or(0);
        let only = [(list.clone(), field.clone())];
        let earlier = |plan: &mut Plan, all: &[(String, String)], with_faults: bool| {
            for (list, field) in all {
                change_numbers(plan, list, field, &|number| number.saturating_sub(earliest));
            }
            for planned in &mut plan.faults {
                if let (Trigger::At { at_us }, true) = (&mut planned.trigger, with_faults) {
                    *at_us = at_us.saturating_sub(earliest);
                }
            }
        };
        helped |= earliest > 0
            && (shrinker.accept_with(|plan| earlier(plan, &columns, true))
                || shrinker.accept_with(|plan| earlier(plan, &only, true))
                || shrinker.accept_with(|plan| earlier(plan, &only, false)));
        helped |= shrinker.accept_with(|plan| change_numbers(plan, list, field, &|_| 0));
    }
    helped
}

fn numbers_in(plan: &Plan, list: &str, field: &str) -> Vec<u64> {
    let entries = plan.work.pointer(list).and_then(Value::as_array);
    entries.into_iter().flatten().filter_map(|entry| entry[field].as_u64()).collect()
}

fn change_numbers(plan: &mut Plan, list: &str, field: &str, change: &dyn Fn(u64) -> u64) {
    for entry in entries(plan, list).into_iter().flatten() {
        if let Some(number) = entry[field].as_u64() {
            entry[field] = change(number).into();
        }
    }
}

/// Shortens strings, selects earlier variants and sets booleans to false.
fn simplify_words(shrinker: &mut Shrinker<'_>) -> bool {
    let mut helped = false;
    for place in places_of(shrinker, Kind::Text) {
        let simpler = shrinker.words.simpler(&shrinker.plan.work, &place);
        let set = |plan: &mut Plan, text: String| {
            if let Some(value) = plan.work.pointer_mut(&place) {
                *value = text.into();
            }
        };
        helped |= simpler.into_iter().any(|text| shrinker.accept_with(|plan| set(plan, text)));
    }
    for place in places_of(shrinker, Kind::Other) {
        if shrinker.plan.work.pointer(&place) == Some(&Value::Bool(true)) {
            helped |= shrinker.accept_with(|plan| {
                if let Some(value) = plan.work.pointer_mut(&place) {
                    *value = false.into();
                }
            });
        }
    }
    helped
}

/// Minimises each number: tries the simplest value first, then bisects.
fn simplify_numbers(shrinker: &mut Shrinker<'_>) -> bool {
    let mut helped = false;
    let fixed = shrinker.fixed.clone();
    for index in 0..numbers::of(&shrinker.plan, &fixed).len() {
        let number = numbers::of(&shrinker.plan, &fixed)[index];
        if !shrinker.policy.shrinks_timing && number.meaning == numbers::Meaning::Count {
            // An earlier packet is a different request, not a simpler one.
            continue;
        }
        let values = number.simpler();
        let Some((first, _)) = values.split_first() else { continue };
        let mut accept =
            |value: u64| shrinker.accept_with(|plan| numbers::set(plan, &fixed, index, value));
        if accept(*first) {
            helped = true;
            continue;
        }
        // The first value passes; the index past the end stands for the current value.
        let (mut too_small, mut enough) = (0, values.len());
        while enough - too_small > 1 {
            let middle = too_small.midpoint(enough);
            if accept(values[middle]) {
                helped = true;
                enough = middle;
            } else {
                too_small = middle;
            }
        }
        // The smallest failing amount may reveal a limit in the system.
        let (mut low, mut high) =
            (values[too_small], values.get(enough).copied().unwrap_or(number.value));
        while number.is_exact(high) && high - low > 1 {
            let middle = low.midpoint(high);
            if accept(middle) {
                helped = true;
                high = middle;
            } else {
                low = middle;
            }
        }
    }
    helped
}

fn steady_network(shrinker: &mut Shrinker<'_>) -> bool {
    let LinkProfile { latency_us_min, latency_us_max } = shrinker.plan.link;
    let is_steady =
        STEADY_LATENCY_US.into_iter().chain([latency_us_max, latency_us_min]).any(|us| {
            let steady = LinkProfile { latency_us_min: us, latency_us_max: us };
            shrinker.accept_with(|plan| {
                plan.link = steady;
                plan.order = Order::Uniform;
            })
        });
    is_steady || shrinker.accept_with(|plan| plan.order = Order::Uniform)
}

/// Swaps or replaces other hosts with the first host of their role.
fn involve_fewer(shrinker: &mut Shrinker<'_>) -> bool {
    let mut helped = false;
    let words = std::rc::Rc::clone(&shrinker.words);
    let swap = |pairs: &[(&str, &str)], plan: &mut Plan| {
        words.rename(plan, &|host| {
            let other = pairs.iter().find_map(|(a, b)| match host {
                _ if host == *a => Some(*b),
                _ if host == *b => Some(*a),
                _ => None,
            });
            other.map(str::to_owned)
        });
    };
    let all: Vec<_> = words.roles().iter().map(|hosts| (&*hosts[0], &*hosts[1])).collect();
    helped |= shrinker.accept_with(|plan| swap(&all, plan));
    for hosts in words.roles() {
        for other in &hosts[1..] {
            helped |= shrinker.accept_with(|plan| swap(&[(&hosts[0], other)], plan));
        }
    }
    for place in places_of(shrinker, Kind::Text) {
        let first = |plan: &Plan| {
            let host = plan.work.pointer(&place).and_then(Value::as_str)?;
            words.first_like(host).map(str::to_owned)
        };
        if let Some(first) = first(&shrinker.plan) {
            helped |= shrinker.accept_with(|plan| {
                if let Some(value) = plan.work.pointer_mut(&place) {
                    *value = first.into();
                }
            });
        }
    }
    helped
}

fn name_fewer_hosts(shrinker: &mut Shrinker<'_>) -> bool {
    let mut helped = false;
    for index in 0..shrinker.plan.faults.len() {
        loop {
            let forms = simpler::with_fewer_hosts(&shrinker.plan.faults[index].fault);
            let found = forms
                .into_iter()
                .any(|form| shrinker.accept_with(|plan| plan.faults[index].fault = form));
            if !found {
                break;
            }
            helped = true;
        }
    }
    helped
}
