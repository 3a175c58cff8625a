//! The comparison's masks for single records, such as the parameters of a request.

use std::collections::BTreeMap;
use std::time::Duration;

use super::row::{self, Cell, Row, shape};
use super::time::unix_s;
use super::tree::{Node, divide};
use super::value::{time_length, uuid_length};
use holdover_events::clock_range::ClockRange;

/// A number this near to the clock is taken for a Unix time.
const NEAR_S: u64 = 400 * 86_400;

/// A shorter word with a digit is more likely an amount or a serial id.
const GENERATED_BYTES_MIN: usize = 8;

/// The names and the values of a record's fields.
type Fields = [(String, String)];

/// The parts of records that vary between fault-free runs.
#[derive(Default)]
pub(crate) struct RecordMasks(BTreeMap<String, Node>);

fn row(fields: &Fields) -> Row {
    let cells = fields.iter().map(|(name, value)| Cell::new(format!("\0{name}\0"), value, 0));
    cells.chain([Cell::default()]).collect()
}

impl RecordMasks {
    pub(crate) fn learn(runs: Vec<Vec<&Fields>>) -> Self {
        let clocks = vec![ClockRange::shifted(0, Duration::ZERO); runs.len()];
        let samples = runs.into_iter().map(|run| run.into_iter().map(row).collect());
        let mut shapes = divide(samples.collect(), |row| shape(row));
        shapes.retain(|_, runs| runs.iter().all(|rows| rows.len() == runs[0].len()));
        Self(
            shapes
                .into_iter()
                .map(|(shape, runs)| (shape, Node::learn(runs, &clocks, 0)))
                .collect(),
        )
    }

    /// Returns `None` unless every run had as many records with these fields.
    pub(crate) fn apply(&self, fields: &Fields) -> Option<String> {
        let row = row(fields);
        Some(row::text(&self.0.get(&shape(&row))?.apply(row).0))
    }
}

/// Replaces the selected words with `*`. A UUID, a date with its time and a decimal number are one word each.
pub fn replace_words(mut text: &str, mut is_selected: impl FnMut(&str) -> bool) -> String {
    /// No time is longer. It keeps the search for one linear.
    const TIME_CHARS_MAX: usize = 64;
    let mut result = String::new();
    while let Some(start) = text.find(char::is_alphanumeric) {
        let (gap, rest) = text.split_at(start);
        let end_of = |text: &str| text.find(|c: char| !c.is_alphanumeric()).unwrap_or(text.len());
        let mut length = end_of(rest);
        if let Some(fraction) = rest[length..].strip_prefix('.').map(end_of).filter(|it| *it > 0)
            && rest[..=length + fraction].parse::<f64>().is_ok()
        {
            length += 1 + fraction;
        }
        let near = rest.char_indices().nth(TIME_CHARS_MAX).map_or(rest, |(end, _)| &rest[..end]);
        let (word, rest) =
            rest.split_at(uuid_length(near).or_else(|| time_length(near)).unwrap_or(length));
        result.extend([gap, if is_selected(word) { "*" } else { word }]);
        text = rest;
    }
    result + text
}

/// Replaces dates, and Unix times near `now_s`.
pub(crate) fn mask_times(text: &str, now_s: i64) -> String {
    replace_words(text, |word| is_time(word, now_s))
}

/// The latest of the times that [`mask_times`] replaces.
pub(crate) fn latest_time_s(text: &str, now_s: i64) -> Option<i64> {
    let mut latest = None;
    replace_words(text, |word| {
        if is_time(word, now_s) {
            latest = latest.max(unix_s(word));
        }
        false
    });
    latest
}

fn is_time(word: &str, now_s: i64) -> bool {
    let is_near = || unix_s(word).is_some_and(|time_s| time_s.abs_diff(now_s) < NEAR_S);
    time_length(word).is_some() || word.len() >= 10 && word.parse::<f64>().is_ok() && is_near()
}

/// Whether a word looks like a time or a random id.
pub(crate) fn is_generated(word: &str) -> bool {
    word.len() >= GENERATED_BYTES_MIN && word.contains(char::is_numeric)
}

/// One replica may win every fault-free run, and another takes over after a fault.
pub(crate) fn hide_replicas(output: &str, replicas: &[String]) -> String {
    replicas.iter().fold(output.into(), |text, name| {
        let (mut hidden, mut rest) = (String::new(), &*text);
        while let Some((before, after)) = rest.split_once(name.as_str()) {
            let is_whole = !before.ends_with(char::is_alphanumeric)
                && !after.starts_with(char::is_alphanumeric);
            let role = name.trim_end_matches(char::is_numeric);
            hidden.extend(if is_whole { [before, role, "N"] } else { [before, name, ""] });
            rest = after;
        }
        hidden + rest
    })
}
