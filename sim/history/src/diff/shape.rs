//! Tells the random parts of a field's values from the rest, by what differs among the fault-free runs.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use crate::comparison::{is_generated, replace_words};
use crate::state::leaves::is_hash;
use crate::text::{Words, common, group, has_digit};

/// The lengths of the ids that may lack a digit.
const SHORT_ID_BYTES: RangeInclusive<usize> = 6..=32;

/// A longer word is encoded data, rather than an id.
const ID_BYTES_MAX: usize = 64;

/// A shorter text in Base64 cannot be told from an id.
const BASE64_BYTES_MIN: usize = 40;

/// What is known of the ids in a field. By default, only a long word with a digit is one.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Ids {
    /// The words and tokens that every run has.
    constants: Words,
    /// The lengths of the tokens of which each run has its own.
    lengths: BTreeSet<usize>,
}

fn ends_token(letter: char) -> bool {
    !letter.is_alphanumeric() && letter != '-' && letter != '_'
}

fn tokens<'a>(texts: &[&'a str]) -> impl Iterator<Item = &'a str> {
    texts.iter().flat_map(|text| text.split(ends_token))
}

fn is_number(word: &str) -> bool {
    word.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b'.' | b'-'))
}

impl Ids {
    pub(super) fn learn(runs: &[Vec<&str>]) -> Self {
        let constants = common(runs.iter().map(|run| {
            let mut words: Words = tokens(run).map(Into::into).collect();
            for text in run {
                replace_words(text, |word| words.insert(word.into()));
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
    /// `masked` is the text that was `read`, without its times.
    pub(super) fn shape(&self, read: &str, masked: &str) -> String {
        if is_hash(read) {
            return read.into();
        }
        if is_encoded(read) {
            return "*".into();
        }
        let mut text = String::new();
        for piece in masked.split_inclusive(ends_token) {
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

/// Whether a value is encoded data, such as a pickle in Base64 or a signed token. Its shape says nothing.
pub(super) fn is_encoded(text: &str) -> bool {
    let has_only = |marks: &[u8]| {
        text.bytes().all(|byte| byte.is_ascii_alphanumeric() || marks.contains(&byte))
    };
    // Base64 has many more capitals than a path or a name, and has them within its words.
    let capitals = text.bytes().filter(u8::is_ascii_uppercase);
    let pairs = text.as_bytes().windows(2);
    let inner = pairs.filter(|pair| pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase());
    text.len() > ID_BYTES_MAX && has_only(b"+=")
        || text.len() >= BASE64_BYTES_MIN
            && has_only(b"+/=-_.:")
            && !text.contains("://")
            && 6 * capitals.count() > text.len()
            && inner.count() > 2
}
