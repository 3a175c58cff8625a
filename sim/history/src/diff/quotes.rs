//! The numbers within a text that may quote the id of a row or of a record.
//!
//! After a gap in a sequence, `Order 2` rightly stands for `Order 1`. `2 seats` in place of `1 seats` is no evidence of a
//! bug then, but nothing shows that it is right either.

use holdover_standin::words;
use holdover_wire::field_name;

use crate::comparison::replace_words;
use crate::text::Words;

/// The words that announce the id of anything.
const LABELS: &str = "id ids pk uid parent number no ref reference";

/// Which numbers a comparison takes for ids, once a gap has moved some.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Quotes {
    /// Each that could be one. What still differs may be direct evidence.
    #[default]
    Possible,
    /// Only those with a label, as in `/orders/2`, `#2`, `INV-2` and `order 2`. A run passes if nothing differs then.
    Labelled,
}

/// The names of the things whose ids have moved, in the singular.
#[derive(Clone, Default)]
pub(super) struct Nouns(Words);

impl Nouns {
    /// Adds those in the name of a collection, such as `shop_orders` or `GET /orders/*`.
    pub(super) fn add(&mut self, name: &str) {
        for word in field_name::split(name) {
            let singulars = [("s", ""), ("es", ""), ("ies", "y")].into_iter().filter_map(
                |(plural, singular)| Some([word.strip_suffix(plural)?, singular].concat()),
            );
            self.0.extend(singulars);
            // `orders: 2` is a count.
            if !word.ends_with('s') || word.ends_with("ss") {
                self.0.insert(word);
            }
        }
    }

    pub(super) fn has(&self, word: &str) -> bool {
        self.0.contains(word)
    }

    /// Whether the name of a field, or the word before a number, announces an id.
    pub(super) fn is_label(&self, name: &str) -> bool {
        let last = field_name::split(name).pop();
        last.is_some_and(|word| self.has(&word) || words::is_among(&word, LABELS))
    }
}

impl Quotes {
    /// Like [`replace_words`], but `is_selected` also learns whether a word stands where an id may.
    pub(super) fn replace(
        self,
        text: &str,
        nouns: &Nouns,
        mut is_selected: impl FnMut(&str, bool) -> bool,
    ) -> String {
        // One label may announce a list of ids.
        let mut label = "";
        replace_words(text, |word| {
            let Some(place) = text.substr_range(word) else { return false };
            let is_quote = self == Self::Possible
                || word.contains(char::is_numeric)
                    && (ends_with_prefix(&text[..place.start]) || nouns.is_label(label));
            if word.parse::<f64>().is_err() {
                label = &text[place];
            }
            is_selected(word, is_quote)
        })
    }
}

/// Whether a text ends as `/orders/`, `#` and `INV-` do. A hyphen by itself is a sign.
fn ends_with_prefix(text: &str) -> bool {
    text.ends_with(['/', '#'])
        || text.strip_suffix('-').is_some_and(|stem| stem.ends_with(char::is_alphanumeric))
}
