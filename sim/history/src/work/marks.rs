//! The *marks* of MCP calls: the strings that holdover's agents make unique to a call, such as `agent-1-2`.
//!
//! Their numbers are too small to be ids by themselves, so each mark becomes one word.

use crate::text::Words;

/// Only letters, so that a mark stays one word when a text is split again.
const WORD_PREFIX: &str = "agentmark";

/// A word for each mark in a text. A call's further strings have a third number.
pub(crate) fn of(text: &str) -> Words {
    let marks = text.split("agent-").skip(1).filter_map(|rest| {
        let digits = rest.split(|next: char| !next.is_ascii_digit() && next != '-').next()?;
        let numbers = digits.split('-').take_while(|number| number.parse::<u8>().is_ok());
        let numbers: Vec<_> = numbers.take(3).collect();
        (numbers.len() > 1).then(|| format!("{WORD_PREFIX}{}", numbers.join("x")))
    });
    marks.collect()
}

pub(crate) fn among(words: &Words) -> Words {
    words.iter().filter(|word| word.starts_with(WORD_PREFIX)).cloned().collect()
}
