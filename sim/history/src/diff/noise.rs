//! What a comparison overlooks in any value, because it rightly differs after a retry or a rollback.

use std::collections::BTreeSet;
use std::sync::Arc;

use holdover_standin::words;

use super::items::CollectionKey;
use super::moved::{Ids, MovedIds};
use super::quotes::{Label, Nouns, Quotes};
use crate::comparison::{is_generated, replace_words};
use crate::history::History;
use crate::operation::HostKind;
use crate::state::Value;
use crate::text::{Words, common, text_of};

/// Within a text, a number with this many digits is taken for a Unix time.
const TIME_DIGITS_MIN: usize = 10;

const DAY_NS: u64 = 86_400_000_000_000;

/// The sorted numbers of one serial column, in a run and in its reference.
pub(super) type Serial = [Vec<i64>; 2];

#[derive(Default)]
pub(super) struct Noise {
    /// The ids that stand-ins have issued. They are equal without faults, but not after a retry.
    issued: BTreeSet<u32>,
    /// The serial columns whose numbers differ. A text may quote those in any form, as in `INV-1003`.
    shifted: Vec<Serial>,
    pub(super) moved: MovedIds,
    /// The words in the names of the collections that have those.
    pub(super) nouns: Nouns,
    pub(super) quotes: Quotes,
    /// See [`constant_codes`].
    pub(super) codes: Arc<Words>,
    /// The whole days that the longest run has lasted.
    pub(super) days: i64,
}

/// The words that look generated, but are in the rows or at the stand-ins of every fault-free run, as an article's number
/// is. The ids with which stand-ins answer writes are not among them, because those differ after a retry.
pub(super) fn constant_codes(runs: &[Arc<History>]) -> Words {
    if runs.len() < 2 {
        return Words::new();
    }
    common(runs.iter().map(|run| {
        let cells = run.tables.iter().flatten().flat_map(|table| &table.rows).flatten().flatten();
        let mut codes: Words = cells.flat_map(|text| codes_in(text)).collect();
        let writes =
            run.operations.iter().filter(|call| call.is_write() && call.goes_to(HostKind::StandIn));
        let mut issued = Words::new();
        for write in writes {
            let sent = codes_in(&text_of(&write.sent));
            issued.extend(&codes_in(&text_of(&write.returned)) - &sent);
            codes.extend(sent);
        }
        let webhooks = run.operations.iter().filter(|call| call.host.kind == HostKind::StandIn);
        issued.extend(webhooks.flat_map(|webhook| codes_in(&text_of(&webhook.sent))));
        &codes - &issued
    }))
}

fn codes_in(text: &str) -> Words {
    let mut codes = Words::new();
    replace_words(text, |word| is_generated(word) && codes.insert(word.into()));
    codes
}

impl Noise {
    pub(super) fn of<'a>(runs: impl IntoIterator<Item = &'a History>, quotes: Quotes) -> Self {
        let mut noise = Self { quotes, ..Self::default() };
        for run in runs {
            noise.issued.extend(run.writes.iter().filter_map(|write| write.write.issued));
            noise.days = noise.days.max((run.end_ns / DAY_NS).cast_signed());
        }
        noise
    }

    /// Another length is normal for a column that `may_grow`, and shifts nothing.
    pub(super) fn add_serial(&mut self, table: &str, serial: Serial, may_grow: bool) {
        let [own, usual] = serial.each_ref().map(BTreeSet::from_iter);
        let has_gap = !own.is_subset(&usual) && !usual.is_subset(&own);
        if has_gap {
            let pairs = own.iter().zip(&usual).filter(|(own, usual)| own != usual);
            let ids: (BTreeSet<_>, BTreeSet<_>) =
                pairs.map(|(own, usual)| (**own, **usual)).unzip();
            self.moved.add(table, &ids.into());
        } else if own == usual && !own.is_empty() {
            self.moved.add(table, &Ids::default());
        }
        if has_gap || !may_grow && own != usual {
            self.shifted.push(serial);
            self.nouns.add(table);
        }
    }

    pub(super) fn has_shifted_rows(&self) -> bool {
        !self.shifted.is_empty()
    }

    pub(super) fn is_serial(&self, numbers: &Serial) -> bool {
        self.shifted.contains(numbers)
    }

    /// The name by which the moved ids are chosen. For direct evidence, any of them will do.
    pub(super) fn decisive<'a>(&self, name: Option<&'a str>) -> Option<&'a str> {
        if self.quotes == Quotes::Labelled { name } else { None }
    }

    /// A key or a file may have nothing but a digest, so it keeps the words that look generated.
    pub(super) fn mask(&self, collection: &CollectionKey, value: &Value) -> String {
        let text = value.timeless.as_str();
        let is_issued =
            |word: &str| words::numbers(word).any(|number| self.issued.contains(&number));
        if let CollectionKey::Records(_) = collection {
            return if self.issued.is_empty() {
                text.into()
            } else {
                replace_words(text, is_issued)
            };
        }
        let is_text = text.parse::<f64>().is_err();
        let is_noise = |word: &str| {
            if word.parse::<f64>().is_err() {
                // A code may be derived from a serial id.
                let is_constant = self.codes.contains(word) && !self.has_shifted_rows();
                return is_generated(word) && !is_constant;
            }
            let digits = words::tokens(word).next().map_or(0, str::len);
            is_issued(word) || is_text && digits >= TIME_DIGITS_MIN
        };
        let has_shifted_rows = self.has_shifted_rows();
        if !is_text || !has_shifted_rows && self.moved.is_empty() {
            return replace_words(text, is_noise);
        }
        // The leaves of a document are compared too, each under its name.
        let has_only_ids =
            has_shifted_rows && (self.quotes == Quotes::Possible || value.is_document);
        self.nouns.replace_words(text, |word, label| {
            is_noise(word)
                || match label {
                    _ if has_only_ids => word.parse::<f64>().is_ok(),
                    Label::Prefix => has_shifted_rows || self.moved.include(None, word),
                    Label::Name(name) => self.moved.include(Some(name), word),
                    Label::None => false,
                }
        })
    }
}
