//! What the calls of a run have said, in a form that can be compared between attempts and between runs.

use std::collections::BTreeSet;
use std::sync::Arc;

use holdover_wire::{Cell, Cells, Request, ResponseClass, redis};

use crate::comparison::{hide_replicas, replace_words};
use crate::history::History;
use crate::operation::Operation;
use crate::text::{Words, has_digit, text_of};

/// Longer messages are bulk data, and have their ids near the start.
pub(crate) const WORDS_MAX: usize = 400;

/// A request to a role, from any host.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Target {
    peer: Option<Arc<str>>,
    request: Option<Arc<Request>>,
}

impl Target {
    pub(crate) fn of(call: &Operation) -> Self {
        let peer = call.peer.as_ref().map(|peer| Arc::clone(&peer.role));
        Self { peer, request: call.request.clone() }
    }
}

/// A response without its ids, times and numbers other than zero. Two vain polls have the same.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Answer {
    pub(crate) class: ResponseClass,
    words: Vec<String>,
}

/// One word of a message.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Value {
    /// Its column, or else the word before it.
    name: String,
    pub(crate) text: String,
}

impl Value {
    fn renamed(self, name: &str) -> Self {
        Self { name: name.into(), ..self }
    }

    pub(crate) fn is_of_column(&self, column: &str) -> bool {
        self.name.eq_ignore_ascii_case(column)
    }

    pub(crate) fn has_name_of(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

pub(crate) type NamedWords = BTreeSet<Value>;

pub(crate) struct Messages<'a> {
    history: &'a History,
    cells: &'a [Option<Cells>],
}

impl<'a> Messages<'a> {
    pub(crate) fn of(history: &'a History) -> Self {
        Self { history, cells: history.cells() }
    }

    /// `None` if the peer has sent none.
    pub(crate) fn answer(&self, call: usize) -> Option<Answer> {
        let class = self.history.operations[call].delivery.served.clone()?;
        let words = self.returned(call).into_iter().map(|Value { text, .. }| {
            if has_digit(&text) && text != "0" { String::new() } else { text }
        });
        Some(Answer { class, words: words.collect() })
    }

    /// Its answer without the words that only echo the request, such as the name of a resource or of its holder.
    pub(crate) fn own_answer(&self, call: usize) -> Option<Answer> {
        let sent = self.sent_words(call);
        let mut answer = self.answer(call)?;
        answer.words.retain(|word| word == "0" || !sent.contains(word));
        Some(answer)
    }

    pub(crate) fn sent_words(&self, call: usize) -> Words {
        self.sent(call).into_iter().map(|value| value.text).collect()
    }

    pub(crate) fn returned_words(&self, call: usize) -> Words {
        self.returned(call).into_iter().map(|value| value.text).collect()
    }

    /// Its words with their names and its label, so that job 2 differs from attempt 2.
    pub(crate) fn named_words(&self, call: usize, has_response: bool) -> NamedWords {
        let label = self.history.operations[call].label();
        let mut values = self.sent(call);
        if has_response {
            values.extend(self.returned(call));
        }
        values
            .into_iter()
            .map(|Value { name, text }| Value { name: format!("{label} {name}"), text })
            .collect()
    }

    /// The values that a call sends, each named only by its column, if it has one.
    pub(crate) fn sent_by_column(&self, call: usize) -> NamedWords {
        if let Some(cells) = &self.cells[call] {
            return self.by_column(cells.written.iter().flatten().chain(&cells.conditions));
        }
        // A script's `KEYS[1]` and its number of keys would pass for job 1.
        let operands = redis::operands(&self.history.operations[call].sent.concat());
        let values = if operands.is_empty() {
            self.sent(call)
        } else {
            self.of_text(&String::from_utf8_lossy(&operands.join(&b' ')))
        };
        values.into_iter().map(|value| value.renamed("")).collect()
    }

    /// The values to which a statement sets its columns, as opposed to those with which it compares them. A function
    /// may assign any of its arguments, so these are named by their places.
    pub(crate) fn assigned_values(&self, call: usize) -> NamedWords {
        let Some(cells) = &self.cells[call] else { return NamedWords::new() };
        let operation = &self.history.operations[call];
        if operation.writes && !operation.change().is_direct() && cells.written.is_empty() {
            let arguments = cells.conditions.iter().enumerate().flat_map(|(place, cell)| {
                let values = self.of_text(&cell.value).into_iter();
                values.map(move |value| value.renamed(&format!("argument {place}")))
            });
            return arguments.take(WORDS_MAX).collect();
        }
        self.by_column(cells.written.iter().flatten().filter(|cell| cell.column.is_some()))
    }

    /// The columns that a statement sets to any word. Each is a value without a text.
    pub(crate) fn filled_columns(&self, call: usize) -> NamedWords {
        let written = self.cells[call].iter().flat_map(|cells| &cells.written).flatten();
        let values = self.by_column(written).into_iter();
        values.map(|value| Value { text: String::new(), ..value }).collect()
    }

    /// The words with which a statement's conditions compare a column. They have no name.
    pub(crate) fn compared_words(&self, call: usize) -> NamedWords {
        let conditions = self.cells[call].iter().flat_map(|cells| &cells.conditions);
        let values = self.by_column(conditions.filter(|cell| cell.column.is_some()));
        values.into_iter().map(|value| value.renamed("")).collect()
    }

    /// The values of the columns that differ in each row that a call returns. Each is named only by its column, and
    /// also by the column that an alias stands for.
    pub(crate) fn row_keys(&self, call: usize) -> NamedWords {
        let cells = || self.cells[call].iter().flat_map(|cells| &cells.returned).flatten();
        let mut seen = BTreeSet::new();
        let repeats = cells().filter(|cell| !seen.insert((&cell.column, &cell.value)));
        let shared_columns: BTreeSet<_> = repeats.map(|cell| &cell.column).collect();
        let mut keys =
            self.by_column(cells().filter(|cell| !shared_columns.contains(&cell.column)));
        let request = self.history.operations[call].request.as_ref();
        for [column, alias] in request.map_or(Vec::new(), |request| aliases(&request.shape)) {
            let aliased: Vec<_> = keys.iter().filter(|key| key.name == alias).cloned().collect();
            keys.extend(aliased.into_iter().map(|key| key.renamed(&column)));
        }
        keys
    }

    fn by_column<'b>(&self, cells: impl Iterator<Item = &'b Cell>) -> NamedWords {
        let values = cells.flat_map(|cell| {
            let column = cell.column.as_deref().unwrap_or_default();
            self.of_text(&cell.value).into_iter().map(move |value| value.renamed(column))
        });
        values.take(WORDS_MAX).collect()
    }

    fn sent(&self, call: usize) -> Vec<Value> {
        match &self.cells[call] {
            Some(cells) => self.of_rows(cells.written.iter().chain([&cells.conditions])),
            None => self.of_text(&text_of(&self.history.operations[call].sent)),
        }
    }

    fn returned(&self, call: usize) -> Vec<Value> {
        match &self.cells[call] {
            Some(cells) => self.of_rows(cells.returned.iter()),
            None => self.of_text(&text_of(&self.history.operations[call].returned)),
        }
    }

    fn of_rows<'b>(&self, rows: impl Iterator<Item = &'b Vec<Cell>>) -> Vec<Value> {
        let cells = rows.flat_map(|row| row.iter().enumerate());
        let values = cells.flat_map(|(place, cell)| {
            let column = cell.column.clone().unwrap_or_else(|| place.to_string());
            let values = self.of_text(&cell.value).into_iter();
            values.map(move |Value { name, text }| Value { name: format!("{column} {name}"), text })
        });
        values.take(WORDS_MAX).collect()
    }

    fn of_text(&self, text: &str) -> Vec<Value> {
        let words = words(&hide_replicas(text, &self.history.replicas));
        let names = [String::new()].into_iter().chain(words.clone());
        names.zip(words).map(|(name, text)| Value { name, text }).collect()
    }
}

/// The names before and after each `AS` of a statement, in lower case.
fn aliases(statement: &str) -> Vec<[String; 2]> {
    let statement = statement.to_lowercase();
    let names = statement.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    let names: Vec<_> = names.filter(|name| !name.is_empty()).collect();
    let around = names.windows(3).filter(|names| names[1] == "as");
    around.map(|names| [names[0].into(), names[2].into()]).collect()
}

/// The first words of a text. A UUID, a time and a decimal number are one each.
pub(crate) fn words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    replace_words(text, |word| {
        if words.len() < WORDS_MAX {
            words.push(word.to_owned());
        }
        false
    });
    words
}
