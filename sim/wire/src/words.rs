//! Telling the names in a path or key from its values.

/// Stands for a segment of a path or key that may be a value.
pub(crate) const ID: &str = "{id}";

/// A longer run of letters is more likely a token than a word.
const WORD_CHARS_MAX: usize = 24;

/// Replaces the segments of a path or key that are certainly values. The result is for comparing
/// requests, not for showing them.
pub(crate) fn without_ids(name: &str, separator: &str) -> String {
    let is_id = |segment: &str| {
        !is_version(segment) && segment.contains(|c: char| c.is_ascii_digit() || "@%=".contains(c))
    };
    let segments = name.split(separator).map(|segment| if is_id(segment) { ID } else { segment });
    segments.collect::<Vec<_>>().join(separator)
}

/// Whether a segment is a version such as `v2`.
pub(crate) fn is_version(segment: &str) -> bool {
    segment.strip_prefix('v').is_some_and(|rest| rest.parse::<u8>().is_ok())
}

/// Whether a segment has only letters.
pub(crate) fn is_word(segment: &str) -> bool {
    segment.len() <= WORD_CHARS_MAX && segment.bytes().all(|byte| byte.is_ascii_alphabetic())
}

/// Whether a segment is a name such as `jobs`, `line-items` or `payment_intents`.
pub(crate) fn is_name(segment: &str) -> bool {
    let is_joined_by = |separator| segment.split(separator).all(is_word);
    segment.len() <= WORD_CHARS_MAX && (is_joined_by('-') || is_joined_by('_'))
}
