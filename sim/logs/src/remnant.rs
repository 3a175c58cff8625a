//! The clues in text that could not be read, which show whether an event that matters was lost.

use holdover_events::event::line::Field;

use crate::mapping::Mapping;
use crate::names;
use crate::resemblance::resembles_receipt;

/// The legible parts of a malformed or truncated record.
#[derive(Debug)]
#[non_exhaustive]
pub struct Remnant {
    /// The value of each event key, or `None` where it is cut short.
    names: Vec<Option<String>>,
    /// Whether the text has a built-in event's name or typical fields.
    pub may_be_built_in: bool,
}

impl Remnant {
    /// Examines the text.
    pub fn of(text: &str, mapping: &Mapping) -> Self {
        // A record within a string has escaped quotes.
        let text = anstream::adapter::strip_str(text).to_string().replace('\\', "");
        let (mut names, mut may_be_built_in) = (Vec::new(), resembles_receipt(&text, mapping));
        for (index, _) in text.match_indices([':', '=']) {
            let before = text[..index].trim_end_matches([' ', '"', '\'', ']']);
            match mapping.column(&before[before.trim_end_matches(is_name_letter).len()..]) {
                Some(Field::Event) => names.push(name_at(&text[index + 1..])),
                Some(Field::Holdover | Field::IntentHash | Field::OperationId) => {
                    may_be_built_in = true;
                }
                _ => {}
            }
        }
        may_be_built_in |= names.iter().flatten().any(|name| {
            !mapping.ignores(name)
                && (mapping.event(name).is_some() || names::misspelt_event(name).is_some())
        });
        Self { names, may_be_built_in }
    }

    /// Returns whether the text has an event key. If not, the key may have been in the lost part.
    pub fn has_event_key(&self) -> bool {
        !self.names.is_empty()
    }

    /// Returns whether an event key has this name, a misspelling of it, or an illegible one.
    pub fn may_name(&self, event: &str) -> bool {
        let fold = |name: &str| names::folded(name).map(char::from).collect::<String>();
        let is_close = |name: &String| strsim::osa_distance(&fold(name), &fold(event)) <= 1;
        self.names.iter().any(|name| name.as_ref().is_none_or(is_close))
    }
}

fn is_name_letter(letter: char) -> bool {
    letter.is_alphanumeric() || "_-.".contains(letter)
}

/// Returns the name after a key's separator, if its end is visible.
fn name_at(text: &str) -> Option<String> {
    let text = text.trim_start_matches(['>', ' ', ':']);
    let name = if let Some(quoted) = text.strip_prefix(['"', '\'']) {
        quoted.split_once(&text[..1])?.0
    } else {
        let (word, rest) = text.split_at(text.find(|letter| !is_name_letter(letter))?);
        rest.starts_with([' ', ',', '}', ']', ')']).then_some(word)?
    };
    let is_cut = name.is_empty() || name.contains("...") || name.contains(['\u{2026}', '{', '\n']);
    (!is_cut).then(|| name.into())
}
