//! The words in names and in prose.

pub(crate) use holdover_standin::words::is_among;
use holdover_standin::words::split;

/// Splits a name such as `entityNames` or `add_credit` into lower-case words in the singular.
pub(crate) fn of_name(name: &str) -> Vec<String> {
    split(name).iter().map(|word| singular(word)).collect()
}

fn singular(word: &str) -> String {
    match (word.strip_suffix("ies"), word.strip_suffix('s')) {
        (Some(stem), _) => format!("{stem}y"),
        (_, Some(stem)) if stem.len() > 1 && !stem.ends_with(['s', 'u']) => stem.into(),
        _ => word.into(),
    }
}

/// Whether a field holds a generated id, as `id` and `accountId` do.
pub(crate) fn is_id(name: &str) -> bool {
    of_name(name).last().is_some_and(|word| is_among(word, "id uuid uid guid rowid pk"))
}

/// The words, numbers and ids in a text.
pub(crate) fn tokens(text: &str) -> impl Iterator<Item = &str> {
    let parts = text.split(|letter: char| !letter.is_alphanumeric() && !"-_".contains(letter));
    parts.filter(|part| part.contains(char::is_alphanumeric))
}

/// The number of colons between digits, of which a time of day has one or two.
pub(crate) fn clock_colons(text: &str) -> usize {
    let is_colon = |at: &&[u8]| at[1] == b':' && at[0].is_ascii_digit() && at[2].is_ascii_digit();
    text.as_bytes().windows(3).filter(is_colon).count()
}

fn sorted<'a>(tokens: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut all: Vec<_> = tokens.collect();
    all.sort_unstable();
    all
}

/// The tokens of a text, apart from times of day and Unix times, sorted.
pub(crate) fn timeless_tokens(text: &str) -> Vec<&str> {
    let parts = text.split(|letter: char| !letter.is_alphanumeric() && !"-_:.+".contains(letter));
    let is_time = |part: &&str| {
        clock_colons(part) > 0
            || part.trim_matches(':').parse().is_ok_and(|number: f64| number >= 1e9)
    };
    sorted(parts.filter(|part| !is_time(part)).flat_map(tokens))
}

/// Whether two texts have the same tokens, in any order.
pub(crate) fn are_permuted(one: &str, other: &str) -> bool {
    sorted(tokens(one)) == sorted(tokens(other))
}

#[cfg(test)]
mod tests {
    #[test]
    fn names_are_split_in_any_convention() {
        for name in ["entityIds", "entity_id", "entities.ID", "Entity-id"] {
            assert_eq!(super::of_name(name), ["entity", "id"], "{name}");
        }
        assert!(!super::is_id("paid"));
    }

    #[test]
    fn times_are_left_out_and_other_numbers_stay() {
        let text = r#"{"at":"2026-01-01T00:00:01.5+00:00","ms":1767225600123,"n":12} 1767225600.5"#;
        assert_eq!(super::timeless_tokens(text), ["12", "at", "ms", "n"]);
    }
}
