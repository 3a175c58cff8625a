//! The numbers that may quote the id of a row or of a record.
//!
//! After a gap in a sequence, `Order 2` rightly stands for `Order 1`. `2 seats` in place of `1 seats` is no evidence of a
//! bug then, but nothing shows that it is right either.

use holdover_standin::words;
use holdover_wire::field_name;

use crate::comparison::replace_words;
use crate::text::Words;

/// The last words of the names of ids.
const ID_WORDS: &str = "id ids pk";

/// These may also name a cursor or a place, so only the ids of some table show that they name an id.
const SERIAL_WORDS: &str = "seq sequence uid parent";

/// These name an id only by themselves, or after the name of a table.
const NUMBER_WORDS: &str = "number no ref reference";

/// Which numbers a comparison takes for ids, once a gap has moved some.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Quotes {
    /// Each that could be one. What still differs may be direct evidence.
    #[default]
    Possible,
    /// Only those with a label. A run passes if nothing differs then.
    Labelled,
}

/// What stands before a number in a text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Label<'a> {
    None,
    /// The name of a thing or a path, as in `order 2` and `/orders/2`. `your order: 1200` has one too.
    Name(&'a str),
    /// A prefix, as in `#2` and `INV-1002`. The number is then no amount, although it may not be the id itself.
    Prefix,
}

impl<'a> Label<'a> {
    pub(super) fn name(self) -> Option<&'a str> {
        if let Self::Name(name) = self { Some(name) } else { None }
    }
}

/// The names of the things whose ids have moved, in the singular.
#[derive(Clone, Default)]
pub(super) struct Nouns(Words);

impl Nouns {
    /// Adds those in the name of a collection, such as `shop_orders` or `GET /orders/*`.
    pub(super) fn add(&mut self, name: &str) {
        for word in field_name::split(name) {
            self.0.extend(singulars(&word));
            // `orders: 2` is a count.
            if !word.ends_with('s') || word.ends_with("ss") {
                self.0.insert(word);
            }
        }
    }

    /// Whether the last part of a path is one word, or has one of these before its last, as `order_id` has.
    pub(super) fn own(&self, path: &str) -> bool {
        let words = field_name::split(path.rsplit('.').next().unwrap_or(path));
        words.iter().nth_back(1).is_none_or(|stem| self.0.contains(stem))
    }

    /// Whether the name of a field, or the word before a number, announces an id. `seat_number` does not, beside orders.
    pub(super) fn announce(&self, name: &str) -> bool {
        field_name::split(name).last().is_some_and(|word| {
            self.0.contains(word)
                || [ID_WORDS, SERIAL_WORDS].iter().any(|list| words::is_among(word, list))
                || words::is_among(word, NUMBER_WORDS) && self.own(name)
        })
    }

    /// Like [`replace_words`], but `is_selected` also gets the label of each number.
    pub(super) fn replace_words(
        &self,
        text: &str,
        mut is_selected: impl FnMut(&str, Label<'_>) -> bool,
    ) -> String {
        let mut previous = "";
        replace_words(text, |word| {
            let Some(place) = text.substr_range(word) else { return false };
            let before = &text[..place.start];
            let has_prefix = before.ends_with('#')
                || before.strip_suffix('-').is_some_and(|stem| stem.ends_with(char::is_alphabetic));
            let label = if word.parse::<u64>().is_err() {
                Label::None
            } else if has_prefix {
                Label::Prefix
            } else if before.ends_with(['/', '-']) && !previous.is_empty()
                || self.announce(previous)
            {
                Label::Name(previous)
            } else {
                Label::None
            };
            previous = &text[place];
            is_selected(word, label)
        })
    }
}

fn singulars(word: &str) -> impl Iterator<Item = String> {
    let endings = [("s", ""), ("es", ""), ("ies", "y")].into_iter();
    endings.filter_map(|(plural, singular)| Some([word.strip_suffix(plural)?, singular].concat()))
}

/// The forms of the thing that a collection or a field is about, such as `order` for `shop_orders`, `order_id` and
/// `order.id`. A list may be only an envelope, so `items[].id` has none.
pub(super) fn noun_of(name: &str) -> Vec<String> {
    let mut words = field_name::split(name.rsplit("[]").next().unwrap_or(name));
    words.retain(|word| {
        ![ID_WORDS, SERIAL_WORDS, NUMBER_WORDS].iter().any(|list| words::is_among(word, list))
    });
    words.pop().map_or_default(|noun| singulars(&noun).chain([noun.clone()]).collect())
}

fn ends_with_any(name: &str, list: &str) -> bool {
    field_name::split(name).last().is_some_and(|word| words::is_among(word, list))
}

pub(super) fn names_id(name: &str) -> bool {
    ends_with_any(name, ID_WORDS)
}

pub(crate) fn may_be_id(name: &str) -> bool {
    names_id(name) || ends_with_any(name, SERIAL_WORDS)
}
