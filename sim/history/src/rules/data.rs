//! The rule `same-data`, for the objects at stand-ins.
//!
//! A field must end with a value that it ends with in some reference. For example, a job that reads a balance,
//! adds 100 and writes it back is repeated, and leaves 300 instead of 200.
//!
//! Only fields on which all fault-free runs agree are compared, and the order of a list's items or a text's
//! words is not. An older value that lands last is left to `no-stale-overwrite`, and an update that never lands
//! to `work-finishes`.

use std::collections::{BTreeMap, BTreeSet};

use holdover_standin::{Basis, Change, words};

use super::attempts;
use super::copies::second_requests;
use super::violation::{Breach, Doubt, Violation};
use crate::baseline::Baseline;
use crate::comparison::{is_generated, replace_words};
use crate::history::History;
use crate::outside::{OutsideWrite, list_item};
use crate::text::{group, has_digit, is_name, request_line};

/// The words of a value, in alphabetical order.
type Value = Vec<String>;

/// A stand-in with an object's path without its ids, and a field without its index.
pub(super) type FieldName = (String, String);

/// The writes that have set one field of one object, in order.
pub(super) struct Field<'a> {
    /// Its parameter in the last of them.
    parameter: &'a str,
    writes: Vec<(&'a OutsideWrite, Value)>,
}

impl Field<'_> {
    pub(super) fn last_write(&self) -> &OutsideWrite {
        self.writes[self.writes.len() - 1].0
    }

    /// Its last value, as `name=value`.
    pub(super) fn shown(&self) -> String {
        self.last_write().write.field(self.parameter)
    }

    pub(super) fn last(&self) -> &Value {
        &self.writes[self.writes.len() - 1].1
    }

    fn object(&self) -> Option<&str> {
        self.writes[0].0.write.object.as_deref()
    }
}

type Fields<'a> = BTreeMap<FieldName, Vec<Field<'a>>>;

/// The fields of the objects that exist at the end.
pub(super) fn fields(history: &History) -> Fields<'_> {
    let updates = history.writes.iter().filter(|write| write.write.updated_object().is_some());
    let mut all = Fields::new();
    for ((host, path), updates) in group(updates, |write| (&write.host, &write.write.object)) {
        let class =
            format!("{host} {}", replace_words(path.as_deref().unwrap_or_default(), has_digit));
        let mut own = BTreeMap::<String, Field<'_>>::new();
        for update in updates {
            let values = values(update);
            if update.write.change != Change::Merges {
                own.retain(|name, _| {
                    update.write.change == Change::Replaces && values.contains_key(name)
                });
            }
            for (name, (parameter, value)) in values {
                if update.write.change != Change::Deletes {
                    let field = own.entry(name).or_insert(Field { parameter, writes: Vec::new() });
                    field.parameter = parameter;
                    field.writes.push((update, value));
                }
            }
        }
        for (name, field) in own {
            all.entry((class.clone(), name)).or_default().push(field);
        }
    }
    all
}

/// The value of each field of an update, after its last parameter.
fn values(update: &OutsideWrite) -> BTreeMap<String, (&str, Value)> {
    let mut values = BTreeMap::<_, (_, Value)>::new();
    for (parameter, text) in update.fields() {
        let name = list_item(parameter)
            .map_or_else(|| parameter.clone(), |(list, _, rest)| format!("{list}..{rest}"));
        let (last, value) = values.entry(name).or_insert(("", Vec::new()));
        *last = parameter;
        // An id that an API has issued is the same in every fault-free run, but not after a retry.
        let is_id = |word: &str| {
            is_generated(word)
                && (word.parse::<f64>().is_err() || words::numbers(word).next().is_some())
        };
        let text = replace_words(text, is_id);
        if text.parse::<f64>().is_ok() {
            value.push(text);
        } else {
            value.extend(words::tokens(&text).map(String::from));
        }
        value.sort();
    }
    values
}

/// The fields that end with the same values in every fault-free run.
fn steady_fields(baseline: &Baseline) -> BTreeSet<FieldName> {
    let finals = baseline.runs.iter().map(|run| {
        let finals = fields(run).into_iter().map(|(name, objects)| {
            let mut values: Vec<_> = objects.iter().map(|field| field.last().clone()).collect();
            values.sort();
            (name, values)
        });
        finals.collect::<BTreeSet<_>>()
    });
    let shared = finals.reduce(|one, other| &one & &other).unwrap_or_default();
    let has_value = |values: &[Value]| values.iter().any(|value| !value.is_empty());
    shared.into_iter().filter(|(_, values)| has_value(values)).map(|(name, _)| name).collect()
}

/// Whether the rule could have failed at a stand-in that `is_checked`.
pub fn applies(baseline: &Baseline, is_checked: impl Fn(&str) -> bool) -> bool {
    let steady = steady_fields(baseline);
    let mut all = baseline.runs.iter().take(1).flat_map(|run| fields(run));
    all.any(|(name, objects)| steady.contains(&name) && is_checked(&objects[0].writes[0].0.host))
}

/// Whether a proxy has sent a second request in the name of a client. No reference has that.
pub(crate) fn has_second_request(history: &History) -> bool {
    second_requests(history).iter().any(|second| second.is_of_client)
}

/// The fields that end as in no reference.
#[derive(Default)]
pub struct Differences<'a> {
    /// Those that break the rule, or raise a doubt.
    pub violations: Vec<Violation<'a>>,
    /// The last writes of those that have a word which no reference writes, such as `failed`.
    pub recorded: Vec<&'a OutsideWrite>,
}

impl Differences<'_> {
    /// Whether every field ends as in a reference.
    pub fn is_empty(&self) -> bool {
        self.violations.is_empty() && self.recorded.is_empty()
    }
}

/// Compares a run with references that have its requests. At a stand-in that `is_exact`, no value may be
/// bookkeeping.
pub fn differences<'a>(
    history: &'a History,
    references: &[&History],
    baseline: &Baseline,
    is_exact: &dyn Fn(&str) -> bool,
) -> Differences<'a> {
    let steady = steady_fields(baseline);
    let usual: Vec<_> = references.iter().map(|reference| fields(reference)).collect();
    let mut differences = Differences::default();
    let kept = usual.iter().take(1).flatten().filter(|(name, _)| steady.contains(*name));
    for (name, objects) in kept {
        for field in objects {
            let has_field = |all: &Fields<'_>| {
                all.get(name).into_iter().flatten().any(|one| one.object() == field.object())
            };
            if usual.iter().all(has_field) {
                differences.violations.extend(removal(history, &name.1, field, references));
            }
        }
    }
    for (name, objects) in fields(history) {
        let per_reference: Vec<_> = usual.iter().filter_map(|all| all.get(&name)).collect();
        let usual: Vec<_> = per_reference.iter().copied().flatten().collect();
        if usual.is_empty() || !steady.contains(&name) {
            continue;
        }
        for field in &objects {
            let count =
                |all: &[Field<'_>]| all.iter().filter(|one| one.last() == field.last()).count();
            let most = per_reference.iter().map(|all| count(all)).max().unwrap_or(0);
            let mut same = usual.clone();
            same.retain(|other| other.object() == field.object());
            // Objects may swap their ids, so another one's value is right unless too many have it.
            let is_surplus = (1..count(&objects)).contains(&most) && !same.is_empty();
            let usual = if is_surplus { &same } else { &usual };
            if usual.iter().all(|other| other.last() != field.last()) {
                differences.add(history, field, usual, references, is_exact);
            }
        }
    }
    differences
}

impl<'a> Differences<'a> {
    fn add(
        &mut self,
        history: &History,
        field: &Field<'a>,
        usual: &[&Field<'_>],
        references: &[&History],
        is_exact: &dyn Fn(&str) -> bool,
    ) {
        let (last, value) = &field.writes[field.writes.len() - 1];
        let (previous, _) = field.writes[field.writes.len().saturating_sub(2)];
        let passed = || usual.iter().flat_map(|other| &other.writes).map(|(_, value)| value);
        let is_passed = passed().any(|other| other == value);
        let has_had_usual_value =
            field.writes.iter().any(|(_, value)| usual.iter().any(|other| other.last() == value));
        let model = usual
            .iter()
            .find(|other| other.writes[0].0.write.object == last.write.object)
            .unwrap_or(&usual[0]);
        let (model_write, _) = model.writes[model.writes.len() - 1];
        let reads_first = model.writes.len() > 1
            && references.iter().any(|reference| {
                has_read_between(reference, [model.writes[model.writes.len() - 2].0, model_write])
            });
        let is_interleaved = field.writes.len() > 1
            && reads_first
            && previous.sending.was_accepted()
            && !has_read_between(history, [previous, last]);
        let breach = Breach::Value {
            field: field.parameter.into(),
            usual: model_write.write.field(model.parameter),
            is_interleaved,
        };
        let pair = [previous, *last];
        let most_writes = usual.iter().map(|other| other.writes.len()).max().unwrap_or(0);
        let has_new_name =
            value.iter().any(|word| is_name(word) && passed().all(|other| !other.contains(word)));
        if is_passed && (has_had_usual_value || !is_interleaved) {
            return;
        }
        if has_new_name {
            self.recorded.push(last);
        } else if is_interleaved
            || field.writes.len() > most_writes
                && !may_be_counter(field, model, history, references)
            || field.writes.len() >= model.writes.len() && is_exact(&last.host)
        {
            self.violations.push(Violation::certain(breach, pair));
        } else if field.writes.len() >= model.writes.len() {
            let violation = Violation::doubtful(breach, pair, Doubt::Bookkeeping);
            // A route that is declared repeatable has settled the doubt.
            if violation.doubt.is_none() || last.write.basis != Basis::Declared {
                self.violations.push(violation);
            }
        }
    }
}

/// The violation if the run's last update of an object has removed a field that `usual` keeps.
fn removal<'a>(
    history: &'a History,
    name: &str,
    usual: &Field<'_>,
    references: &[&History],
) -> Option<Violation<'a>> {
    let (model, _) = usual.writes[usual.writes.len() - 1];
    let mut updates = history.writes.iter().rev().filter(|write| {
        write.host == model.host && write.write.updated_object() == model.write.updated_object()
    });
    let has_field = |write: &&OutsideWrite| values(write).contains_key(name);
    let last =
        updates.next().filter(|last| last.write.change == Change::Replaces && !has_field(last))?;
    let previous = updates.find(has_field)?;
    // A new word may record a failure, and an older request is left to `no-stale-overwrite`.
    let known = || references.iter().flat_map(|reference| &reference.writes);
    let is_new =
        |word: &String| is_name(word) && known().all(|write| !write.words().contains(word));
    if last.words().iter().any(is_new) || known().any(|write| write.timeless == last.timeless) {
        return None;
    }
    let breach = Breach::Value {
        field: usual.parameter.into(),
        usual: model.write.field(usual.parameter),
        is_interleaved: false,
    };
    Some(Violation::certain(breach, [previous, last]))
}

/// Whether a field is a number beside other data, and has grown by no more than the run's further attempts.
fn may_be_counter(
    field: &Field<'_>,
    usual: &Field<'_>,
    history: &History,
    references: &[&History],
) -> bool {
    let number = |field: &Field<'_>| field.last().concat().parse::<usize>().ok();
    let steps = number(field).zip(number(usual)).and_then(|(own, usual)| own.checked_sub(usual));
    let can_count = |steps| {
        references.iter().any(|reference| steps <= attempts::at_any_site(history, reference))
    };
    field.writes[0].0.fields().len() > 1 && steps.is_some_and(can_count)
}

/// Whether the sender of the second write read its object after the first had landed.
fn has_read_between(history: &History, [first, second]: [&OutsideWrite; 2]) -> bool {
    history.operations.iter().any(|read| {
        read.host.name == second.sending.client
            && read.peer_name() == Some(&second.host)
            && read
                .delivery
                .arrived_ns
                .is_some_and(|at_ns| (first.at_ns..second.sending.sent_ns).contains(&at_ns))
            && request_line(&read.sent) == Some(("GET", &second.write.path))
    })
}
