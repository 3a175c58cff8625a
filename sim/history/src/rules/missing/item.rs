//! The parts of a reference that a run may lack, whatever their store, and the work that has made each.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_standin::words;

use crate::baseline::Baseline;
use crate::history::History;
use crate::outside::OutsideWrite;
use crate::rows::mask::id_of;
use crate::rows::{Fields, Row, TableDifference, TableId, layout};
use crate::rules::finishes;
use crate::state::{self, CollectionId, Source, Value};
use crate::text::{Words, words_of};
use crate::work::{Owner, RowId, marks};

/// Where items of one kind are, in any run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Place {
    /// A stand-in and an operation, or the label of another write.
    Route(String),
    Table(TableId),
    /// A path in some keys, files or answers.
    Field(CollectionId, String),
}

/// An effect, a row or one value of a record.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Item {
    pub(super) place: Place,
    content: Content,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Content {
    Effect { call: Option<usize>, words: Words },
    Row(Row),
    Value { record: Arc<str>, text: String },
}

/// An item that a run lacks, or has in another form.
pub(super) struct Lack {
    pub(super) item: Item,
    pub(super) form: Form,
}

/// What a run has in the place of an item.
#[derive(Clone, PartialEq)]
pub(super) enum Form {
    Nothing,
    /// Only numbers differ. Each column or field has grown by this much.
    OtherAmount(BTreeMap<String, f64>),
    OtherValue,
}

impl Form {
    fn of(is_absent: bool, growths: Option<BTreeMap<String, f64>>) -> Self {
        if is_absent { Self::Nothing } else { growths.map_or(Self::OtherValue, Self::OtherAmount) }
    }
}

impl Item {
    pub(crate) fn effect(write: &OutsideWrite) -> Self {
        let words = &write.words() | &marks::of(&write.timeless);
        let content = Content::Effect { call: write.call, words };
        Self { place: Place::Route(write.route().into()), content }
    }

    pub(super) fn call(call: usize, run: &History) -> Self {
        let content = Content::Effect { call: Some(call), words: Words::new() };
        Self { place: Place::Route(run.operations[call].label().into()), content }
    }

    pub(crate) fn row(table: &TableDifference, fields: &Fields) -> Self {
        let row = fields.iter().map(|(_, value)| value.clone()).collect();
        Self { place: Place::Table(table.id()), content: Content::Row(row) }
    }

    pub(crate) fn value(id: &CollectionId, path: &str, value: &Value) -> Self {
        let content =
            Content::Value { record: Arc::clone(&value.record), text: value.text.clone() };
        Self { place: Place::Field(id.clone(), path.into()), content }
    }

    /// All that a run has in a place.
    pub(super) fn all(place: &Place, run: &History, baseline: &Baseline) -> Vec<Self> {
        match place {
            Place::Route(route) => {
                finishes::owed(run, route).into_iter().map(Self::effect).collect()
            }
            Place::Table(id) => {
                let tables = run.tables.iter().flatten().filter(|table| id_of(table) == *id);
                let rows = tables.flat_map(|table| table.rows.clone());
                rows.map(|row| Self { place: place.clone(), content: Content::Row(row) }).collect()
            }
            Place::Field(id, path) => {
                let Some(state) = baseline.state.view(run) else { return Vec::new() };
                state.values(id, path).iter().map(|value| Self::value(id, path, value)).collect()
            }
        }
    }

    /// Whether both are values of one key, file or answer, and neither is in a list.
    pub(super) fn shares_record(&self, other: &Self) -> bool {
        let [own, other] = [self, other].map(|item| match (&item.place, &item.content) {
            (Place::Field(id, path), Content::Value { record, .. }) if !path.contains("[]") => {
                Some((id, record))
            }
            _ => None,
        });
        own.is_some() && own == other
    }

    fn text(&self) -> String {
        match (&self.content, &self.place) {
            (Content::Effect { words, .. }, _) => Vec::from_iter(words.clone()).join(" "),
            (Content::Row(row), _) => row.iter().flatten().cloned().collect::<Vec<_>>().join(" "),
            (Content::Value { record, text }, Place::Field(id, _)) => {
                format!("{} {text}", id.local(record))
            }
            (Content::Value { text, .. }, Place::Route(_) | Place::Table(_)) => text.clone(),
        }
    }

    pub(super) fn words(&self) -> Words {
        words::tokens(&self.text()).map(Into::into).collect()
    }

    /// The acts that have written it in its run, in order. Those of a file or an answer are not seen.
    pub(crate) fn writers(&self, run: &History) -> Vec<usize> {
        match (&self.content, &self.place) {
            (Content::Effect { call, .. }, _) => Vec::from_iter(*call),
            (Content::Row(row), Place::Table(id)) => {
                let mut tables = run.tables.iter().flatten().enumerate();
                let found = tables.find(|(_, table)| id_of(table) == *id);
                found.map_or_else(Vec::new, |(index, table)| {
                    run.works().writers(&RowId::of(index, table, row)).into()
                })
            }
            (Content::Value { record, text }, Place::Field(id, path))
                if id.source == Source::Key =>
            {
                let member: Words = words::tokens(text).map(Into::into).collect();
                let writes = run.writers_of_key(record).iter().copied().filter(|call| {
                    !path.contains("[]") || member.is_subset(&words_of(&run.operations[*call].sent))
                });
                writes.collect()
            }
            (Content::Row(_) | Content::Value { .. }, _) => Vec::new(),
        }
    }

    /// Those of a row's writers that may have set one of its columns.
    pub(crate) fn setters(&self, column: &str, run: &History) -> Vec<usize> {
        let mut writers = self.writers(run);
        writers.retain(|act| {
            run.acts()[*act].row_write.is_some_and(|write| run.row_writes[write].assigns(column))
        });
        writers
    }

    /// The work that its own words name, or else those of the rest of its record.
    pub(super) fn named_owner(&self, run: &History, baseline: &Baseline) -> Owner {
        let works = run.works();
        let owner = works.named_in(&self.text());
        let (Content::Value { record, .. }, Place::Field(id, _)) = (&self.content, &self.place)
        else {
            return owner;
        };
        let Some(state) = baseline.state.view(run) else { return owner };
        let mut texts = vec![id.local(record)];
        for (path, values) in state.collections.get(id).iter().flat_map(|all| &all.fields) {
            let own = values.iter().filter(|value| value.record == *record);
            texts.extend(own.flat_map(|value| [path.as_str(), &value.text]));
        }
        owner.or(works.named_in(&texts.join(" ")))
    }

    /// The work that has written it last.
    pub(crate) fn owner(&self, run: &History, baseline: &Baseline) -> Owner {
        let writers = self.writers(run);
        let owners = || writers.iter().map(|act| &run.works().owners[*act]);
        let known: BTreeSet<_> = owners().filter_map(Owner::known).collect();
        match (owners().next_back(), &Vec::from_iter(known)[..]) {
            (Some(Owner::Known(works)), _) | (_, &[works]) => Owner::Known(works.clone()),
            (last, _) => self.named_owner(run, baseline).or(last.cloned().unwrap_or_default()),
        }
    }
}

/// The items of a reference that a run lacks, in all stores that were read.
pub(super) fn lacks(run: &History, reference: &History, baseline: &Baseline) -> Vec<Lack> {
    let effects = finishes::all_missing(
        run,
        reference,
        &finishes::missing(run, reference, baseline),
        baseline,
    );
    let mut all: Vec<_> = effects
        .into_iter()
        .map(|write| Lack { item: Item::effect(write), form: Form::Nothing })
        .collect();
    let mut tables = layout::differences(run, reference, &baseline.layout).unwrap_or_default();
    tables.extend(layout::absent_rows(run, reference, &baseline.layout));
    for table in tables {
        for row in &table.rows {
            let growths = row.columns.iter().map(|column| {
                let [own, usual] = row.values_of(column).map(|value| value?.parse::<f64>().ok());
                Some((column.clone(), own? - usual?))
            });
            let form = Form::of(row.own.is_none(), growths.collect());
            all.extend(
                row.usual
                    .iter()
                    .map(|usual| Lack { item: Item::row(&table, usual), form: form.clone() }),
            );
        }
    }
    if let [Some(own), Some(usual)] = &[run, reference].map(|run| baseline.state.view(run)) {
        for difference in state::differences([own, usual], &baseline.state, &[]) {
            for field in &difference.fields {
                let form = Form::of(field.own.is_empty(), field.numbers().map(|_| field.growths()));
                let items =
                    field.usual.iter().map(|value| Item::value(&difference.id, &field.path, value));
                all.extend(items.map(|item| Lack { item, form: form.clone() }));
            }
        }
    }
    all
}
