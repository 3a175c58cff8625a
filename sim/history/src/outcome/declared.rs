//! What a declared state of failure covers: the missing part of its own work.
//!
//! For example, order 701 says `declined`, and the labels of 701 and 702 are both missing. The first is covered, and the
//! second is a difference. The [model of work](crate::work) says whose each item is in the reference. Where it cannot, a
//! reference without the failed requests decides.

use std::collections::{BTreeMap, BTreeSet};

use holdover_wire::Change;

use super::description;
use super::difference::{self, Difference};
use super::scope::collection_of;
use crate::diff::entry::Entry;
use crate::diff::pairing::{Pair, Pairing};
use crate::history::History;
use crate::rules::rows::amounts::{are_equal, is_off_by, sent};
use crate::rules::rows::values::is_blank;
use crate::snapshot::{Collection, CollectionKind, outer_field, row_key};
use crate::state::Source;
use crate::text::{Words, group, surplus};
use crate::work::{Owner, Relation, RowId, WorkId};

/// The acts that have written the items of one collection. Those of a file or an answer are not seen.
pub(super) struct Writers<'a> {
    history: &'a History,
    collection: &'a Collection,
    rows: BTreeMap<String, RowId>,
}

impl<'a> Writers<'a> {
    pub(super) fn of(history: &'a History, collection: &'a Collection) -> Self {
        let mut rows = BTreeMap::new();
        for (index, table) in history.tables.iter().flatten().enumerate() {
            if collection_of(table) == *collection {
                rows.extend(
                    table
                        .rows
                        .iter()
                        .map(|row| (row_key(table, row), RowId::of(index, table, row))),
                );
            }
        }
        Self { history, collection, rows }
    }

    /// In order.
    fn of_item(&self, entry: &Entry) -> Vec<usize> {
        let key = &entry.item.key;
        let Self { history, collection, rows } = self;
        let writes = history.writes.iter().filter(|write| write.host == collection.role);
        match collection.kind {
            CollectionKind::Table => {
                rows.get(key).map_or_default(|row| history.works().writers(row).into())
            }
            CollectionKind::Records(Source::Key) => history.writers_of_key(key).into(),
            CollectionKind::Records(Source::File | Source::Read) => Vec::new(),
            CollectionKind::Objects => {
                let own = writes.filter(|write| write.write.object.as_ref() == Some(key));
                own.filter_map(|write| write.call).collect()
            }
            CollectionKind::Effects => {
                let own = writes.filter(|write| write.write.serial.to_string() == *key);
                own.filter_map(|write| write.call).collect()
            }
        }
    }

    /// Those that have set a column of an existing row.
    fn of_column(&self, row: &Entry, field: &str) -> Vec<usize> {
        let mut acts = self.of_item(row);
        acts.retain(|act| {
            self.history.writes_of_act(*act).iter().any(|write| write.assigns(outer_field(field)))
        });
        acts
    }

    /// Whether a row existed before its writers changed it. It is then missing only if something has deleted it.
    pub(super) fn only_update(&self, row: &Entry) -> bool {
        let acts = self.of_item(row);
        let mut writes = acts.iter().flat_map(|act| self.history.writes_of_act(*act)).peekable();
        writes.peek().is_some() && writes.all(|write| write.access.change == Change::Set)
    }

    /// The work that has written it last, or else the one that its key and values name.
    fn owner(&self, entry: &Entry, acts: &[usize]) -> Owner {
        let works = self.history.works();
        let mut owners = acts.iter().map(|act| &works.owners[*act]);
        owners.rfind(|owner| owner.known().is_some()).cloned().unwrap_or_else(|| {
            let values = entry.fields.values().flatten().map(|cell| cell.masked.as_str());
            works.named_in(
                &[entry.item.key.as_str()].into_iter().chain(values).collect::<Vec<_>>().join(" "),
            )
        })
    }
}

/// The works of a reference that have ended in a declared state in a run.
pub(super) struct EndedWorks<'a> {
    run: &'a History,
    reference: &'a History,
    works: BTreeSet<WorkId>,
    /// The words that the run's clients have sent.
    sent: Words,
}

impl<'a> EndedWorks<'a> {
    pub(super) fn new(run: &'a History, reference: &'a History) -> Self {
        Self { run, reference, works: BTreeSet::new(), sent: sent(run) }
    }

    /// Adds the work of an item with a declared state, which may stand in the place of a `usual` one.
    pub(super) fn add(&mut self, writers: &[Writers<'_>; 2], own: &Entry, usual: Option<&Entry>) {
        let works = self.reference.works();
        if works.all.len() == 1 && self.run.works().all.len() <= 1 {
            self.works.insert(0);
            return;
        }
        let [in_run, in_reference] = writers;
        // Another work may have written to the row since, as by adding to an amount.
        let mut acts = in_run.of_column(own, own.item.declared_fields()[0]);
        if acts.is_empty() {
            acts = in_run.of_item(own);
        }
        let owner = works.counterpart(&in_run.owner(own, &acts), self.run.works());
        let replaced =
            usual.map_or_default(|usual| in_reference.owner(usual, &in_reference.of_item(usual)));
        // A run that stops in a request's first job does not show that there are several.
        let parent = replaced.known().and_then(|jobs| works.all[*jobs.first()?].parent);
        let is_of_job = parent.is_some_and(|parent| owner == Owner::Known([parent].into()));
        let owner = if is_of_job { replaced } else { owner.or(replaced) };
        self.works.extend(owner.known().into_iter().flatten());
    }

    /// Whether an item of the reference is a part of these works. It belongs to each work that has written it.
    pub(super) fn own(&self, writers: &Writers<'_>, usual: &Entry) -> bool {
        let works = self.reference.works();
        let acts = writers.of_item(usual);
        let mut owners: Vec<_> = acts.iter().map(|act| works.owners[*act].clone()).collect();
        owners.retain(|owner| owner.known().is_some());
        // A request has added the rows of all its jobs.
        let is_job =
            |owner: &Owner| owner.candidates().iter().any(|work| works.all[*work].parent.is_some());
        if owners.iter().any(is_job) {
            owners.retain(is_job);
        }
        if owners.is_empty() {
            owners.push(writers.owner(usual, &[]));
        }
        owners.iter().all(|owner| works.relation(owner, &self.works) == Relation::Same)
    }

    /// Whether a field of an item with a declared state may differ because of that.
    pub(super) fn cover_field(&self, writers: &Writers<'_>, pair: Pair<'_>, field: &str) -> bool {
        let Pair { own, usual } = pair;
        // A list has the states of several works, and each accounts for its share of the values.
        let declared = own.item.declared_fields();
        let work_count = usual.cells(declared[0]).len();
        if work_count > 1 {
            let lost_count = surplus(usual.cells(field), own.cells(field), |cell| *cell).len();
            return lost_count * work_count <= declared.len() * usual.cells(field).len();
        }
        let works = self.reference.works();
        let is_of_other_work =
            |act: &usize| works.relation(&works.owners[*act], &self.works) == Relation::Apart;
        // No work is known only if nothing shows who has written the item, so no other work is either.
        self.works.is_empty()
            || declared.contains(&field)
            || !writers.of_column(usual, field).iter().any(is_of_other_work)
    }

    /// Whether a field of such an item has been doubled or overwritten, which no missing write explains.
    pub(super) fn have_damaged(
        &self,
        [in_run, in_reference]: &[Writers<'_>; 2],
        pair: Pair<'_>,
        field: &str,
    ) -> bool {
        let Pair { own, usual } = pair;
        let is_overwritten = !own.item.declared_fields().contains(&field)
            && usual
                .cells(field)
                .iter()
                .any(|cell| !cell.read.is_empty() && !is_blank(Some(&cell.masked)))
            && in_reference.of_column(usual, field).is_empty()
            && !in_run.of_column(own, field).is_empty();
        is_overwritten || self.has_further_amount(pair, field)
    }

    /// Whether a number exceeds its usual value by itself, or by an amount that a client has sent. Each attempt may have added that.
    fn has_further_amount(&self, pair: Pair<'_>, field: &str) -> bool {
        /// A larger multiple is likelier to be chance.
        const ATTEMPTS_MAX: usize = 5;
        let Some([own, usual]) = numbers(pair, field) else { return false };
        let is_amount = |amount: f64| {
            amount > 1.0 && (are_equal(amount, usual) || self.sent.contains(&amount.to_string()))
        };
        usual > 0.0 && own > usual && is_off_by([own, usual], ATTEMPTS_MAX, is_amount)
    }

    /// The indices of their requests. `None` unless a reference without those lacks just these works.
    pub(super) fn requests(&self) -> Option<Vec<usize>> {
        let all = &self.reference.works().all;
        let is_request =
            |work: &WorkId| all[*work].parent.is_none() && !all[*work].calls.is_empty();
        (!self.works.is_empty() && self.works.iter().all(is_request))
            .then(|| self.works.iter().flat_map(|work| all[*work].calls.clone()).collect())
    }
}

/// The numbers that several requests have sent, so that one's can take the place of another's.
pub(super) fn shared_amounts(reference: &History) -> Vec<f64> {
    let words = group(reference.requests.iter().flat_map(|request| &request.tokens), |word| *word);
    let shared = words.into_iter().filter(|(_, copies)| copies.len() > 1);
    shared.filter_map(|(word, _)| word.parse().ok()).filter(|amount| *amount > 1.0).collect()
}

/// The numbers of items without a declared state that are off by one of the `shares`.
pub(super) fn off_by_share(
    collection: &Collection,
    pairing: &Pairing<'_>,
    shares: &[f64],
) -> Vec<Difference> {
    let is_share = |step: f64| shares.iter().any(|share| are_equal(*share, step));
    let mut all = Vec::new();
    for pair in pairing.pairs.iter().filter(|pair| !pair.is_declared()) {
        let is_off = |field: &str| {
            numbers(*pair, field).is_some_and(|numbers| is_off_by(numbers, 1, is_share))
        };
        all.extend(description::of_pair(collection, *pair, |field| !is_off(field)));
    }
    // Another status of a read is no number.
    all.retain(|one| one.change != difference::Change::Replaced);
    all
}

/// The only value of a field on each side, if both are numbers.
fn numbers(Pair { own, usual }: Pair<'_>, field: &str) -> Option<[f64; 2]> {
    let ([own], [usual]) = (own.cells(field), usual.cells(field)) else { return None };
    Some([own.number()?, usual.number()?])
}
