//! Error messages for unknown names, with a suggestion and the accepted values.

/// The maximum number of input characters quoted in a message.
const WORD_CHARS_MAX: usize = 40;

/// Formats an error for the unknown `word`, which should have been `what` (such as "a setting").
pub fn refusal<'a>(word: &str, what: &str, accepted: impl Iterator<Item = &'a str>) -> String {
    let accepted: Vec<_> = accepted.collect();
    let near = match nearest(word, &accepted) {
        Some(near) => format!("; did you mean {near:?}?"),
        None => ";".into(),
    };
    format!("{} is not {what}{near} accepted: {}", quoted(word), accepted.join(", "))
}

/// The known word with the smallest edit distance, if it is close enough.
fn nearest<'a>(word: &str, known: &[&'a str]) -> Option<&'a str> {
    if word.chars().count() > WORD_CHARS_MAX {
        return None;
    }
    let word = word.to_lowercase().replace(['_', ' '], "-");
    known
        .iter()
        .map(|known| (strsim::damerau_levenshtein(&word, known), known))
        .filter(|(distance, known)| *distance <= (known.len() / 3).max(2))
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, known)| *known)
}

/// Quotes a word, truncating it if it is long.
pub fn quoted(word: &str) -> String {
    let short = short(word);
    let rest = if short.len() < word.len() { "..." } else { "" };
    format!("{short:?}{rest}")
}

/// Truncates a word to the length that messages quote.
pub fn short(word: &str) -> &str {
    word.char_indices().nth(WORD_CHARS_MAX).map_or(word, |(end, _)| &word[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_words_are_truncated() {
        let longest = "x".repeat(WORD_CHARS_MAX);
        assert_eq!(quoted(&longest), format!("{longest:?}"));
        assert_eq!(quoted(&format!("{longest}y")), format!("{longest:?}..."));
    }

    #[test]
    fn suggestions_allow_a_third_of_the_characters_to_differ() {
        assert_eq!(nearest("fenec", &["lease", "fence"]), Some("fence"));
        assert_eq!(nearest("abcdefxyz", &["abcdefghi"]), Some("abcdefghi"));
        assert_eq!(nearest("abcdewxyz", &["abcdefghi"]), None);
        let longest = "x".repeat(WORD_CHARS_MAX);
        assert_eq!(nearest(&longest, &[&longest]), Some(&*longest));
        assert_eq!(
            nearest(&format!("{longest}x"), &[&longest]),
            None,
            "long words get no suggestion"
        );
    }
}
