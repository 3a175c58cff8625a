//! The rule `no-stale-overwrite`.
//!
//! Writes are compared field by field, because two updates may set different fields, and a takeover
//! changes an epoch beside the data.

use std::collections::{BTreeMap, BTreeSet};

use holdover_standin::{Change, Fate, words};

use super::violation::{Breach, Violation};
use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::Operation;
use crate::outside::{OutsideWrite, Sending};
use crate::request::ClientRequest;
use crate::text::group;
use crate::webhook::order::{event_names, overtaken_events};

/// The field that every write but a deletion sets. No parameter has this name.
const EXISTENCE: &str = "\0";

/// The value of a field that a `PUT` or a deletion has removed.
const ABSENT: &str = "\0";

struct Update<'a> {
    /// Its place among the history's writes.
    index: usize,
    entry: &'a OutsideWrite,
    fields: BTreeMap<&'a str, String>,
}

impl Update<'_> {
    /// `None` if it leaves the field as it is.
    fn value(&self, field: &str) -> Option<&str> {
        let absent = (self.entry.write.change != Change::Merges).then_some(ABSENT);
        self.fields.get(field).map(String::as_str).or(absent)
    }
}

/// The updates of one object that have landed or were replayed.
struct Object<'a> {
    /// The host and the path, as they are in every run.
    name: String,
    updates: Vec<Update<'a>>,
}

impl<'a> Object<'a> {
    /// The objects, without the parts of their names and values that vary between fault-free runs.
    fn all(history: &'a History, baseline: &Baseline) -> Vec<Self> {
        Self::all_with(history, |text| baseline.effects.constant_part(text))
    }

    fn all_with(history: &'a History, compared_part: impl Fn(&str) -> String) -> Vec<Self> {
        let entries = history.writes.iter().enumerate().filter(|(_, entry)| {
            entry.write.change != Change::Adds
                && matches!(entry.write.fate, Fate::Landed | Fate::Replayed)
        });
        let update = |(index, entry): (usize, &'a OutsideWrite)| {
            let given = entry.row[1..].iter().map(|(name, value)| (&**name, compared_part(value)));
            let fields = given.chain([(EXISTENCE, String::new())]);
            Update {
                index,
                entry,
                fields: fields.filter(|_| entry.write.change != Change::Deletes).collect(),
            }
        };
        let grouped = group(entries, |(_, entry)| (&entry.host, &entry.write.object)).into_iter();
        let objects = grouped.filter_map(|((host, path), entries)| {
            let name = format!("{host} {}", compared_part(path.as_ref()?));
            Some(Self { name, updates: entries.into_iter().map(update).collect() })
        });
        objects.collect()
    }

    fn landed(&self) -> impl DoubleEndedIterator<Item = &Update<'a>> {
        self.updates.iter().filter(|update| update.entry.write.has_landed())
    }

    /// For each field, the first write of each value that was replaced, and the last write.
    fn overwrites(&self) -> Vec<Overwrite<'_>> {
        let fields: BTreeSet<_> = self.landed().flat_map(|update| update.fields.keys()).collect();
        let mut found = Vec::new();
        for field in fields.into_iter().rev() {
            let mut writers = self.landed().filter(|update| update.value(field).is_some());
            let Some(last) = writers.next_back() else { continue };
            let mut seen = BTreeSet::from([last.value(field)]);
            let replaced = writers.filter(|update| seen.insert(update.value(field)));
            found.extend(replaced.map(|replaced| Overwrite {
                object: self,
                field,
                replaced,
                last,
            }));
        }
        found
    }

    /// The times at which a field received one value and, later, another.
    fn succession(&self, field: &str, [one, other]: [Option<&str>; 2]) -> Option<[u64; 2]> {
        let mut updates = self.landed();
        let first = updates.find(|update| update.value(field) == one)?;
        let second = updates.find(|update| update.value(field) == other)?;
        Some([first.entry.at_ns, second.entry.at_ns])
    }
}

/// The objects of each fault-free run.
struct Usual<'a>(Vec<(&'a History, Vec<Object<'a>>)>);

impl<'a> Usual<'a> {
    /// If the clients begin one after another, their order is part of the workload. A run that was made to reverse it
    /// then says nothing about the order of their writes.
    fn of(baseline: &'a Baseline) -> Self {
        let usual = baseline.runs.first().map_or_default(|run| first_requests(run));
        let take_turns = usual.array_windows().all(|[one, next]| one.was_accepted_before(next));
        let has_usual_order = |run: &History| {
            let clients = first_requests(run).into_iter().map(|one| &one.client);
            clients.eq(usual.iter().map(|one| &one.client))
        };
        let runs = baseline.runs.iter().filter(|run| !take_turns || has_usual_order(run));
        Self(runs.map(|run| (&**run, Object::all(run, baseline))).collect())
    }

    /// The runs in which a field has the values of two updates in this order, with their times.
    fn successions(
        &self,
        object: &str,
        field: &str,
        updates: [&Update<'_>; 2],
    ) -> Vec<(&History, [u64; 2])> {
        let values = updates.map(|update| update.value(field));
        let runs =
            self.0.iter().filter(|_| !values.contains(&None)).filter_map(|(history, objects)| {
                let mut own = objects.iter().filter(|one| one.name == object);
                Some((*history, own.find_map(|one| one.succession(field, values))?))
            });
        runs.collect()
    }

    fn always_orders(&self, object: &str, field: &str, [older, newer]: [&Update<'_>; 2]) -> bool {
        self.successions(object, field, [older, newer]).len() == self.0.len().max(1)
            && self.successions(object, field, [newer, older]).is_empty()
    }
}

struct Overwrite<'a> {
    object: &'a Object<'a>,
    field: &'a str,
    replaced: &'a Update<'a>,
    last: &'a Update<'a>,
}

impl Overwrite<'_> {
    fn pair<'a>(&self, history: &'a History) -> [&'a OutsideWrite; 2] {
        [self.replaced, self.last].map(|update| &history.writes[update.index])
    }

    /// Whether the last write is the older one. A fixed order without faults may be mere timing, so the
    /// system must also have accepted it before the other was requested.
    fn is_stale(
        &self,
        history: &History,
        usual: &Usual<'_>,
        overtaken: &[[&Operation; 2]],
    ) -> bool {
        let Self { object: Object { name: object, .. }, field, replaced, last } = *self;
        let is_newer_in = |field: &&str| usual.always_orders(object, field, [replaced, last]);
        usual.always_orders(object, field, [last, replaced])
            && self.order_by_values(history).unwrap_or_else(|| {
                !last.fields.keys().any(is_newer_in)
                    && (self.was_confirmed(history)
                        || self.follows_requests(history, usual)
                        || self.follows_late_event(history, overtaken))
            })
    }

    /// Whether the two writes follow an event and the older one that it has overtaken. A field with
    /// an event's id or type may rightly describe the latest delivery.
    fn follows_late_event(&self, history: &History, overtaken: &[[&Operation; 2]]) -> bool {
        let [last, replaced] = [self.last, self.replaced].map(|update| &update.entry.sending);
        let is_cause = |[late, newer]: &[&Operation; 2]| {
            late.at_ns <= last.sent_ns && newer.at_ns <= replaced.sent_ns
        };
        let value = self.last.entry.write.parameters.get(self.field);
        overtaken.iter().any(is_cause)
            && value.is_none_or(|value| !event_names(history).contains(value.as_str()))
    }

    /// Decides by the clients' requests that carry the two values, if there are such.
    fn order_by_values(&self, history: &History) -> Option<bool> {
        let [older, newer] = [self.last, self.replaced].map(|update| {
            words::tokens(update.value(self.field).unwrap_or_default()).collect::<BTreeSet<_>>()
        });
        let carriers = |update: &Update<'_>, own: BTreeSet<&str>| -> Vec<_> {
            let carries = |one: &&ClientRequest| {
                !own.is_empty()
                    && one.sending.sent_ns <= update.entry.sending.sent_ns
                    && own.iter().all(|token| one.tokens.contains(*token))
            };
            history.requests.iter().filter(carries).collect()
        };
        let (of_older, of_newer) =
            (carriers(self.last, &older - &newer), carriers(self.replaced, &newer - &older));
        let is_among =
            |one: &ClientRequest, all: &[&ClientRequest]| all.iter().any(|it| it.repeats(one));
        let older = of_older.iter().find(|one| !is_among(one, &of_newer))?;
        let newer = of_newer.iter().rfind(|one| !is_among(one, &of_older))?;
        // A request that was retried counts from its first attempt, and until its last.
        let older = history.requests.iter().rfind(|one| one.repeats(older))?;
        let newer = history.requests.iter().find(|one| one.repeats(newer))?;
        // A server that reports a failure may have abandoned its write, which must not land after the next request's.
        let call = &history.operations[older.call];
        let is_abandoned = call.answered_ns.is_some_and(|answered_ns| {
            (self.last.entry.sending.sent_ns..=newer.sending.sent_ns).contains(&answered_ns)
        });
        Some(is_abandoned || older.sending.was_accepted_before(&newer.sending))
    }

    /// Whether the stand-in had confirmed another copy of the last write before the replaced one was sent.
    fn was_confirmed(&self, history: &History) -> bool {
        let [last, replaced] = [self.last, self.replaced].map(|update| &update.entry.sending);
        let is_requested_again = history.requests.iter().enumerate().any(|(index, one)| {
            (replaced.sent_ns..last.sent_ns).contains(&one.sending.sent_ns)
                && history.requests[..index].iter().any(|earlier| earlier.repeats(one))
        });
        let is_copy =
            |update: &&Update<'_>| update.value(self.field) == self.last.value(self.field);
        let mut copies = self.object.updates.iter().filter(is_copy).map(|one| &one.entry.sending);
        // An independent writer may send its value again, as after a restart.
        !is_requested_again
            && copies.any(|copy| {
                copy.was_accepted_before(replaced)
                    && (last.sent_ns < replaced.sent_ns || copy.role == replaced.role)
            })
    }

    /// Whether separate requests cause the two writes, and the clients made them one after another, in
    /// their usual order.
    fn follows_requests(&self, history: &History, usual: &Usual<'_>) -> bool {
        let Self { object: Object { name: object, .. }, field, replaced, last } = *self;
        let mut requests = attempts(history);
        requests.retain(|all| all[0].sending.sent_ns <= replaced.entry.sending.sent_ns);
        let name = last.entry.write.object.iter().flat_map(|path| words::tokens(path)).last();
        let naming =
            requests.iter().filter(|all| name.is_some_and(|it| all[0].tokens.contains(it)));
        let runs = usual.successions(object, field, [last, replaced]);
        let has_request_between = runs.iter().all(|(run, [from_ns, to_ns])| {
            run.requests.iter().any(|one| (from_ns..to_ns).contains(&&one.sending.sent_ns))
        });
        let is_sequential = requests.windows(2).all(|pair| {
            pair[0].last().is_some_and(|one| one.sending.was_accepted_before(&pair[1][0].sending))
        });
        let has_usual_order = runs.iter().all(|(run, _)| {
            attempts(run)
                .iter()
                .zip(&requests)
                .all(|(usual, own)| usual[0].sending.client == own[0].sending.client)
        });
        (naming.count() > 1 || has_request_between && requests.len() > 1)
            && is_sequential
            && has_usual_order
    }
}

/// The first request of each client, in the order in which they were sent.
fn first_requests(history: &History) -> Vec<&Sending> {
    let mut seen = BTreeSet::new();
    history.requests.iter().map(|one| &one.sending).filter(|one| seen.insert(&one.client)).collect()
}

/// The attempts of each request of the clients.
fn attempts(history: &History) -> Vec<&[ClientRequest]> {
    history.requests.chunk_by(ClientRequest::repeats).collect()
}

/// Each field whose value was replaced, with the first write of that value and the last write. Nothing is masked.
pub(super) fn literal_overwrites(history: &History) -> Vec<(String, [&OutsideWrite; 2])> {
    let objects = Object::all_with(history, str::to_owned);
    let overwrites = objects.iter().flat_map(Object::overwrites);
    overwrites.map(|one| (one.field.into(), one.pair(history))).collect()
}

/// Whether the rule could have failed.
pub fn applies(baseline: &Baseline) -> bool {
    let usual = Usual::of(baseline);
    let objects = usual.0.iter().take(1).flat_map(|(_, objects)| objects);
    let mut overwrites = objects.flat_map(Object::overwrites);
    overwrites.any(|one| usual.always_orders(&one.object.name, one.field, [one.replaced, one.last]))
}

/// The older writes that have replaced newer ones.
pub fn violations<'a>(history: &'a History, baseline: &Baseline) -> Vec<Violation<'a>> {
    let usual = Usual::of(baseline);
    let objects = Object::all(history, baseline);
    let overwrites = objects.iter().flat_map(Object::overwrites);
    let overtaken = overtaken_events(history);
    let violations =
        overwrites.filter(|one| one.is_stale(history, &usual, &overtaken)).map(|stale| {
            let field = (stale.field != EXISTENCE).then(|| stale.field.to_owned());
            Violation::certain(Breach::Stale { field }, stale.pair(history))
        });
    violations.collect()
}
