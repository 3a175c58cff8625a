//! Compares the end of a run with that of its twin, in which the replaced worker never resumes.
//!
//! The first finisher may win in an at-least-once queue, so a difference counts only if it is in the *result*. It is not if
//! the facts show that it tells who did the work, how often it was tried, or a value that varies without faults too. If
//! only a name suggests that, the difference is doubtful.

use std::collections::BTreeSet;

use holdover_standin::words::has_any;

use crate::comparison::{hide_replicas, is_generated, replace_words};
use crate::rows::{Column, suggests_log};
use crate::rules::state::is_bookkeeping;
use crate::snapshot::{Collection, CollectionKind, Item, Items, Snapshot, Value, outer_field};
use crate::state::{Omission, PRESENCE, Source};
use crate::text::{ASSUMED_STATES, Words, has_digit, is_name, surplus};
use crate::work::messages::{NamedWords, words};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Weight {
    Bookkeeping,
    Doubtful,
    Result,
}

/// A field that ends differently in the two runs.
pub(super) struct Difference {
    pub(super) collection: Collection,
    /// `None` for the items that were added after the worker had resumed, whose ids may differ.
    pub(super) key: Option<String>,
    pub(super) field: String,
    /// The values that only the run has.
    pub(super) own: Vec<Value>,
    /// Those that only its twin has.
    pub(super) without: Vec<Value>,
    pub(super) weight: Weight,
}

/// A worker, as stored values name it.
pub(super) struct Worker {
    pub(super) host: String,
    /// See [`Jobs::identity`](super::Jobs::identity).
    pub(super) ids: Words,
}

impl Worker {
    fn is_in(&self, text: &str) -> bool {
        holdover_standin::words::contains_whole(text, &self.host)
            || words(text).iter().any(|word| self.ids.contains(word))
    }

    /// Whether a text says no more than who it is, as `worker-1:4711` does.
    fn is_named_by(&self, text: &str) -> bool {
        let rest = words(&text.replace(&self.host, ""));
        rest.iter().any(|word| self.ids.contains(word))
            || text.contains(&self.host) && rest.iter().all(|word| has_digit(word))
    }
}

pub(super) struct Comparison<'a> {
    /// The state when the worker resumes.
    pub(super) before: &'a Snapshot,
    pub(super) own: &'a Snapshot,
    pub(super) twin: &'a Snapshot,
    /// The end of the rehearsal, in which the successor is not held either.
    pub(super) unheld: &'a Snapshot,
    /// The ends of further runs that have a right result.
    pub(super) orders: &'a [Snapshot],
    /// The ends of fault-free runs.
    pub(super) usual: &'a [Snapshot],
    pub(super) replicas: &'a [String],
    /// The replaced worker and its successor.
    pub(super) workers: [Worker; 2],
    /// The columns that a claim sets, each after its table.
    pub(super) claimed: BTreeSet<(String, String)>,
    /// The values that a claim assigns.
    pub(super) assigned: NamedWords,
    /// Those that a later step of its job replaces.
    pub(super) replaced: NamedWords,
    /// Those in which the successor's claim differs.
    pub(super) personal: &'a NamedWords,
    /// Whether some request of the old attempt was refused, so that it has a rejection to record.
    pub(super) was_refused: bool,
}

/// One field of one item, or of all new ones.
struct Cell<'a> {
    collection: &'a Collection,
    key: Option<&'a str>,
    field: &'a str,
    own: Vec<&'a Value>,
    without: Vec<&'a Value>,
}

impl Cell<'_> {
    fn difference(&self, weight: Weight) -> Difference {
        Difference {
            collection: self.collection.clone(),
            key: self.key.map(String::from),
            field: self.field.into(),
            own: self.own.iter().copied().cloned().collect(),
            without: self.without.iter().copied().cloned().collect(),
            weight,
        }
    }
}

impl Comparison<'_> {
    /// The differences in an item that existed when the worker resumed, or else in the later ones together.
    pub(super) fn differences(
        &self,
        collection: &Collection,
        key: Option<&str>,
    ) -> Vec<Difference> {
        // The twin's worker answers no read.
        let is_answered = |end: &Snapshot| end.collections.contains_key(collection);
        if collection.kind == CollectionKind::Records(Source::Read) && !is_answered(self.twin) {
            return Vec::new();
        }
        let [own, twin, unheld] =
            [self.own, self.twin, self.unheld].map(|end| self.fields(end, collection, key));
        let orders: Vec<_> =
            self.orders.iter().map(|end| self.fields(end, collection, key)).collect();
        let fields: BTreeSet<_> = own.keys().chain(twin.keys()).collect();
        let mut cells = Vec::new();
        for field in fields {
            let [own, twin, unheld] = [&own, &twin, &unheld].map(|item| values(item, field));
            let is_like =
                |other: &[Value]| other.len() == own.len() && only_in(own, other).is_empty();
            let has_order = orders.iter().any(|item| is_like(values(item, field)));
            // The hold may have cost the twin's successor its attempt.
            if !is_like(twin) && !is_like(unheld) && !has_order {
                let without = only_in(twin, own);
                cells.push(Cell { collection, key, field, own: only_in(own, twin), without });
            }
        }
        // An item that only one run has is weighed as a whole.
        let content: Vec<_> = cells.iter().skip(1).flat_map(|cell| cell.own.clone()).collect();
        let presence = cells.first().filter(|cell| cell.field == PRESENCE);
        if presence.is_some() && key.is_none() && self.has_equal_counts(collection) {
            return self.replacements(collection, cells.iter().skip(1).map(|cell| cell.field));
        }
        let whole = presence.map(|cell| self.weigh(cell, &content));
        if whole.is_none() && values(&own, PRESENCE).len() != values(&twin, PRESENCE).len() {
            return Vec::new();
        }
        let weight = |cell: &Cell<'_>| whole.unwrap_or_else(|| self.weigh(cell, &cell.own));
        cells.iter().map(|cell| cell.difference(weight(cell))).collect()
    }

    fn has_equal_counts(&self, collection: &Collection) -> bool {
        self.own.item_count(collection) == self.twin.item_count(collection)
    }

    /// The differences if new items have taken the place of others, as after a `DELETE` and an `INSERT`.
    fn replacements<'b>(
        &self,
        collection: &Collection,
        fields: impl Iterator<Item = &'b str>,
    ) -> Vec<Difference> {
        let mut differences = Vec::new();
        for field in fields {
            let [own, twin] = [self.own, self.twin].map(|end| -> Vec<Value> {
                let items = end.collections.get(collection).into_iter();
                items.flat_map(|items| items.values(field)).cloned().collect()
            });
            let without = only_in(&twin, &own);
            let cell = Cell { collection, key: None, field, own: only_in(&own, &twin), without };
            // The new item has a key of its own, whatever it says.
            if !self.column(&cell).is_some_and(|column| column.is_key) {
                differences.push(cell.difference(self.weigh(&cell, &cell.own)));
            }
        }
        differences
    }

    fn fields(&self, end: &Snapshot, collection: &Collection, key: Option<&str>) -> Item {
        if let Some(key) = key {
            return end.item(collection, key).cloned().unwrap_or_default();
        }
        let mut merged = Item::new();
        for (key, item) in end.collections.get(collection).iter().flat_map(|items| &items.all) {
            if self.before.item(collection, key).is_none() && !self.is_own_record(key) {
                for (field, values) in item {
                    merged.entry(field.clone()).or_default().extend(values.iter().cloned());
                }
            }
        }
        merged
    }

    /// Whether an item's key names the replaced worker, as its entry in a registry does.
    fn is_own_record(&self, key: &str) -> bool {
        let [worker, successor] = &self.workers;
        worker.host != successor.host && worker.is_in(key)
    }

    /// `content` has the values that only the run has in the cell's items.
    fn weigh(&self, cell: &Cell<'_>, content: &[&Value]) -> Weight {
        let [own, twin] = [self.own, self.twin].map(|end| all_values(end, cell));
        let is_reordered = own.len() == twin.len()
            && surplus(own, twin.iter().map(|one| &one.timeless), |one| &one.timeless).is_empty();
        if is_reordered || self.describes_worker(cell) {
            return Weight::Bookkeeping;
        }
        let usual_count =
            self.usual.iter().map(|end| all_values(end, cell).len()).max().unwrap_or(0);
        // The takeover alone adds such values, so each stands for one attempt.
        let is_per_attempt = twin.len().max(all_values(self.unheld, cell).len()) > usual_count;
        let is_claimed = self.is_claimed(cell);
        match cell.own.len().cmp(&cell.without.len()) {
            std::cmp::Ordering::Equal => self.weigh_replacement(cell, usual_count),
            _ if is_claimed || is_per_attempt => Weight::Bookkeeping,
            std::cmp::Ordering::Less => Weight::Result,
            std::cmp::Ordering::Greater => self.weigh_addition(cell, content, usual_count),
        }
    }

    /// Whether the item was about the replaced worker alone when it resumed, as the row of its attempt is.
    fn describes_worker(&self, cell: &Cell<'_>) -> bool {
        let Some((key, item)) =
            cell.key.and_then(|key| Some((key, self.before.item(cell.collection, key)?)))
        else {
            return false;
        };
        let [worker, successor] = &self.workers;
        let names =
            |one: &Worker| item.values().flatten().any(|value| one.is_named_by(&value.text));
        // Otherwise it may be the job itself, which the successor has not written yet.
        let has_sibling = self.before.collections[cell.collection]
            .all
            .values()
            .any(|other| other.values().flatten().any(|value| successor.is_named_by(&value.text)));
        self.is_own_record(key) || names(worker) && !names(successor) && has_sibling
    }

    fn is_claimed(&self, cell: &Cell<'_>) -> bool {
        let column = outer_field(cell.field).to_lowercase();
        self.claimed.contains(&(cell.collection.name.clone(), column))
    }

    /// Whether a number that the claim sets is the job's status. The twin then ends with the value of a fault-free run,
    /// whereas a takeover alone changes a count of attempts, an epoch or the number of a worker.
    fn is_status(&self, cell: &Cell<'_>) -> bool {
        let is_time = |value: &&Value| value.text != value.timeless;
        let is_personal = |value: &&Value| {
            self.personal.iter().any(|one| one.is_of_column(cell.field) && one.text == value.text)
        };
        if cell.own.iter().chain(&cell.without).any(is_time) || cell.own.iter().all(is_personal) {
            return false;
        }
        let items = self.usual.iter().filter_map(|end| end.item(cell.collection, cell.key?));
        let mut usual: Vec<_> = items.flat_map(|item| values(item, cell.field)).collect();
        // Generated keys match no item. Another job may have this count of attempts, but only a status moves on.
        if usual.is_empty() && self.moves_on(cell) {
            usual = self.usual.iter().flat_map(|end| all_values(end, cell)).collect();
        }
        cell.without.iter().all(|value| usual.contains(value))
    }

    /// Whether the value that a claim gives a column does not last. The job replaces it, or something else does, so that
    /// no fault-free run ends with it.
    fn moves_on(&self, cell: &Cell<'_>) -> bool {
        let last = self.usual.iter().flat_map(|end| all_values(end, cell));
        let last: Words = last.flat_map(|value| words(&value.text)).collect();
        let mut assigned = self.assigned.iter().filter(|value| value.is_of_column(cell.field));
        assigned.any(|value| self.replaced.contains(value) || !last.contains(&value.text))
    }

    fn items(&self, collection: &Collection) -> Option<&Items> {
        self.own.collections.get(collection).or(self.twin.collections.get(collection))
    }

    fn column(&self, cell: &Cell<'_>) -> Option<&Column> {
        self.items(cell.collection)?.columns.iter().find(|column| column.name == cell.field)
    }

    fn is_of_queue(&self, cell: &Cell<'_>) -> bool {
        self.items(cell.collection).is_some_and(|items| items.omission == Some(Omission::Queue))
    }

    fn weigh_addition(&self, cell: &Cell<'_>, content: &[&Value], usual_count: usize) -> Weight {
        let name = &cell.collection.name;
        let usual_words: Words = self
            .usual
            .iter()
            .filter_map(|end| end.collections.get(cell.collection))
            .flat_map(|items| items.all.values().flat_map(Item::values).flatten())
            .flat_map(|value| words(&value.text))
            .collect();
        let mut own_words = content.iter().flat_map(|value| words(&value.text));
        let is_copy =
            usual_count > 0 && own_words.all(|word| !is_name(&word) || usual_words.contains(&word));
        if is_copy && self.is_of_queue(cell) {
            Weight::Bookkeeping
        } else if is_copy {
            if suggests_log(name) { Weight::Doubtful } else { Weight::Result }
        } else if self.was_refused && !has_any(name, &ASSUMED_STATES.join(" ")) {
            Weight::Bookkeeping
        } else {
            Weight::Doubtful
        }
    }

    fn weigh_replacement(&self, cell: &Cell<'_>, usual_count: usize) -> Weight {
        let values = || cell.own.iter().chain(&cell.without);
        let is_number = values().all(|value| value.text.parse::<f64>().is_ok());
        let names_worker =
            |value: &&Value| self.workers.iter().any(|one| one.is_named_by(&value.text));
        let column = self.column(cell);
        let is_generated_id = values().all(|value| is_generated(&value.text) && !is_number);
        if values().all(names_worker)
            || usual_count == 0
            || self.varies(cell)
            || column.is_some_and(|column| column.is_serial)
            || self.is_claimed(cell) && (is_generated_id || is_number && !self.is_status(cell))
        {
            return Weight::Bookkeeping;
        }
        let is_plain = cell.field == "value" && cell.collection.kind != CollectionKind::Table;
        let name = if is_plain { &cell.collection.name } else { outer_field(cell.field) };
        // A queue's statistics count each attempt, but it may also store a job's status as a number.
        if self.is_of_queue(cell) && is_number {
            let is_count = is_plain || is_bookkeeping(name);
            return if is_count { Weight::Bookkeeping } else { Weight::Doubtful };
        }
        let count = |end: &Snapshot| end.item_count(cell.collection);
        let has_item_per_attempt =
            self.usual.iter().all(|end| count(end) < count(self.twin).max(count(self.unheld)));
        let may_be_id = column.is_some_and(Column::may_refer);
        if is_bookkeeping(name) || may_be_id || has_item_per_attempt {
            return Weight::Doubtful;
        }
        Weight::Result
    }

    /// Whether fault-free runs differ in a field, and the run's values look like theirs.
    fn varies(&self, cell: &Cell<'_>) -> bool {
        let plain = |value: &Value| hide_replicas(&value.timeless, self.replicas);
        let look = |value: &Value| replace_words(&plain(value), |word| !is_name(word));
        let sets: BTreeSet<Words> = self
            .usual
            .iter()
            .map(|end| all_values(end, cell).into_iter().map(plain).collect())
            .collect();
        let looks: Words =
            self.usual.iter().flat_map(|end| all_values(end, cell)).map(look).collect();
        sets.len() > 1
            && (looks.len() > 1 || cell.own.iter().all(|value| looks.contains(&look(value))))
    }
}

/// The values of a cell's field in all items of its collection.
fn all_values<'a>(end: &'a Snapshot, cell: &Cell<'a>) -> Vec<&'a Value> {
    end.collections
        .get(cell.collection)
        .into_iter()
        .flat_map(|items| items.values(cell.field))
        .collect()
}

fn only_in<'a>(own: &'a [Value], other: &'a [Value]) -> Vec<&'a Value> {
    surplus(own, other.iter().map(|value| &value.timeless), |value| &value.timeless)
}

fn values<'a>(item: &'a Item, field: &str) -> &'a [Value] {
    item.get(field).map_or(&[], Vec::as_slice)
}
