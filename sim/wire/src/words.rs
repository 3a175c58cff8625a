//! Telling the names in a path or key from its values.

/// Stands for a segment of a path or key that may be a value.
pub const ID: &str = "{id}";

/// A longer run of letters is more likely a token than a word.
const WORD_CHARS_MAX: usize = 24;

/// Replaces the segments of a path or key that are certainly values. The result is for comparing
/// requests, not for showing them.
pub(crate) fn without_ids(name: &str, separator: &str) -> String {
    let segments = name.split(separator).map(|segment| if has_id(segment) { ID } else { segment });
    segments.collect::<Vec<_>>().join(separator)
}

fn has_id(segment: &str) -> bool {
    !is_version(segment) && segment.contains(|c: char| c.is_ascii_digit() || "@%=".contains(c))
}

/// Like [`without_ids`], but keeps the words around an id within a segment, as in `lock_42` or `17:cancel`.
pub(crate) fn around_ids(name: &str, separator: &str) -> String {
    let segment = |segment: &str| if has_id(segment) { around_id(segment) } else { segment.into() };
    name.split(separator).map(segment).collect::<Vec<_>>().join(separator)
}

fn around_id(segment: &str) -> String {
    const UUID_GROUP_CHARS: usize = 8;
    let is_hex = |piece: &str| piece.bytes().all(|byte| byte.is_ascii_hexdigit());
    // A short piece of a random token, or a group of a UUID, may have only letters by chance.
    let is_fixed = |piece: &&str| {
        let capitals = piece.bytes().filter(u8::is_ascii_uppercase).count();
        piece.len() >= 3
            && is_word(piece)
            && (3 * capitals < piece.len() || capitals == piece.len())
            && !(piece.len() >= UUID_GROUP_CHARS && is_hex(piece))
    };
    let pieces = || segment.split(|c: char| c.is_ascii_punctuation() && !"@%".contains(c));
    let with_separator = |piece: &str| piece.len() + 1;
    let mut start: usize = pieces().take_while(is_fixed).map(with_separator).sum();
    let mut end_bytes: usize = pieces().rev().take_while(is_fixed).map(with_separator).sum();
    if let Some(at) = segment.find(['@', '%', '=']) {
        // The words of an email address or an encoded text are a part of the value.
        start = segment[..at.min(start)].find(['_', '-', '/', '|']).map_or(0, |end| end + 1);
        end_bytes = 0;
    } else if let stem = segment.trim_end_matches(|c: char| c.is_ascii_digit())
        && is_fixed(&stem)
        && !is_hex(stem)
    {
        start = stem.len();
    }
    [&segment[..start], ID, &segment[segment.len() - end_bytes..]].concat()
}

/// The start of a key, whose ids may have been replaced. Later segments are often values.
pub(crate) fn key_prefix(key: &str) -> String {
    let (prefix, rest) = key.split_once(':').map_or((key, ""), |(prefix, _)| (prefix, ":*"));
    match prefix.split_once(ID) {
        Some((words, _)) if !words.is_empty() => format!("{words}*"),
        _ => format!("{}{rest}", if is_name(prefix) { prefix } else { ID }),
    }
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
