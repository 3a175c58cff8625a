//! Ranks the columns of a table by how well they show which request a row belongs to.
//!
//! What a client has sent stays with its row in any order of the requests. What a server has chosen, such as the next
//! version, may not.

use holdover_standin::words;

use super::table::{Table, date_of};
use crate::text::Words;

/// Where the values of a column come from. A time counts as a number, and a small number may be in a request by chance.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Origin {
    SentText,
    SentNumber,
    OtherText,
    OtherNumber,
}

impl Origin {
    pub(super) fn is_text(self) -> bool {
        matches!(self, Self::SentText | Self::OtherText)
    }
}

/// The names of the columns, from the one that shows most.
pub(super) fn by_origin<'a>(replicas: &[&'a Table], sent: &Words) -> Vec<(Origin, &'a str)> {
    let mut columns = Vec::new();
    for column in &replicas[0].columns {
        let values = || replicas.iter().flat_map(|table| table.values_of(&column.name));
        // Prepared rows have values that no client sends.
        let is_sent = values().any(|value| {
            words::tokens(value).next().is_some()
                && words::tokens(value).all(|word| sent.contains(word))
        });
        let is_text =
            values().any(|value| value.parse::<f64>().is_err() && date_of(value).is_none());
        let origin = match (is_sent, is_text) {
            (true, true) => Origin::SentText,
            (true, false) => Origin::SentNumber,
            (false, true) => Origin::OtherText,
            (false, false) => Origin::OtherNumber,
        };
        columns.push((origin, column.name.as_str()));
    }
    columns.sort_by_key(|(origin, _)| *origin);
    columns
}
