//! Ranks the fields of a collection by how well they show which request an item belongs to.
//!
//! What a client has sent stays with its row in any order of the requests. What a server has chosen, such as the next
//! version, may not.

use std::collections::BTreeMap;

use holdover_standin::words;

use super::items::Item;
use crate::rows::table::date_of;
use crate::text::Words;

/// Where the values of a field come from. A time counts as a number, and a small number may be in a request by chance.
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

/// The names of the fields, from the one that shows most.
pub(super) fn by_origin<'a>(
    items: impl IntoIterator<Item = &'a Item>,
    sent: &Words,
) -> Vec<(Origin, &'a String)> {
    let mut texts = BTreeMap::<_, Vec<&str>>::new();
    for (field, values) in items.into_iter().flat_map(|item| &item.values) {
        texts.entry(field).or_default().extend(values.iter().map(|value| value.text.as_str()));
    }
    let mut fields = Vec::new();
    for (field, texts) in texts {
        // Prepared rows have values that no client sends.
        let is_sent = texts.iter().any(|text| {
            words::tokens(text).next().is_some()
                && words::tokens(text).all(|word| sent.contains(word))
        });
        let is_text =
            texts.iter().any(|text| text.parse::<f64>().is_err() && date_of(text).is_none());
        let origin = match (is_sent, is_text) {
            (true, true) => Origin::SentText,
            (true, false) => Origin::SentNumber,
            (false, true) => Origin::OtherText,
            (false, false) => Origin::OtherNumber,
        };
        fields.push((origin, field));
    }
    fields.sort();
    fields
}
