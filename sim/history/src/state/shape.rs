//! Tells the random parts of a field's values from the rest, by what differs among the fault-free runs.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::collection::Value;
use super::leaves::is_hash;
use crate::comparison::{is_generated, replace_words};
use crate::text::{Words, common, group, has_digit};

/// The lengths of the ids that may lack a digit.
const SHORT_ID_BYTES: RangeInclusive<usize> = 6..=32;

/// A longer word is encoded data, rather than an id.
const ID_BYTES_MAX: usize = 64;

/// What is known of the ids in a field. By default, only a long word with a digit is one.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(crate) struct Ids {
    /// The words and tokens that every run has.
    constants: Words,
    /// The lengths of the tokens of which each run has its own.
    lengths: BTreeSet<usize>,
}

fn ends_token(letter: char) -> bool {
    !letter.is_alphanumeric() && letter != '-' && letter != '_'
}

fn tokens(values: &[Value]) -> impl Iterator<Item = &str> {
    values.iter().flat_map(|value| value.timeless.split(ends_token))
}

fn is_number(word: &str) -> bool {
    word.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b'.' | b'-'))
}

impl Ids {
    pub(super) fn learn(runs: &[&[Value]]) -> Self {
        let constants = common(runs.iter().map(|run| {
            let mut words: Words = tokens(run).map(Into::into).collect();
            for value in *run {
                replace_words(&value.timeless, |word| words.insert(word.into()));
            }
            words
        }));
        let mut ids = Self { constants, lengths: BTreeSet::new() };
        let mut samples = BTreeSet::new();
        for (index, run) in runs.iter().enumerate() {
            samples.extend(tokens(run).map(|token| (ids.without_prefix(token), index)));
        }
        let by_token = group(samples, |(token, _)| *token).into_values();
        let drawn = by_token.filter(|all| all.len() == 1).flatten();
        for (length, all) in group(drawn, |(token, _)| token.len()) {
            let indices: BTreeSet<_> = all.iter().map(|(_, index)| index).collect();
            if SHORT_ID_BYTES.contains(&length)
                && indices.len() == runs.len()
                && !all.iter().all(|(token, _)| is_number(token))
            {
                ids.lengths.insert(length);
            }
        }
        ids
    }

    /// A token without a constant start, such as `paid-`.
    fn without_prefix<'a>(&self, mut token: &'a str) -> &'a str {
        while let Some((word, rest)) = token.split_once(['-', '_'])
            && word.len() > 2
            && !has_digit(word)
            && self.constants.contains(word)
        {
            token = rest;
        }
        token
    }

    /// A value without its ids. An amount that every run has stays, however many digits it has, and so does a hash.
    pub(super) fn shape(&self, value: &Value) -> String {
        if is_hash(&value.text) {
            return value.text.clone();
        }
        let mut text = String::new();
        for piece in value.timeless.split_inclusive(ends_token) {
            let token = piece.trim_end_matches(ends_token);
            let id = self.without_prefix(token);
            if self.lengths.contains(&id.len()) && !self.constants.contains(token) {
                text.extend([&token[..token.len() - id.len()], "*", &piece[token.len()..]]);
            } else {
                text += piece;
            }
        }
        replace_words(&text, |word| {
            is_generated(word) && !(is_number(word) && self.constants.contains(word))
        })
    }
}

/// Whether a value is one long word, such as a document in Base64. Its shape says nothing.
pub(super) fn is_encoded(value: &Value) -> bool {
    let is_base64 = |byte: u8| byte.is_ascii_alphanumeric() || b"+=".contains(&byte);
    value.text.len() > ID_BYTES_MAX && value.text.bytes().all(is_base64)
}
