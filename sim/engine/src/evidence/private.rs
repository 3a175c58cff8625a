//! The parts of a private value that are masked.
//!
//! A value from an env-file or the shell may be a secret, whatever its name. Only a short one of plain words stays
//! readable, because it also occurs in unrelated text. Programs take values apart, so each long part is masked too.
//! For `https://chat.example/hooks/Xk29fJq0Lm`, those are the URL and `Xk29fJq0Lm`.

use std::env;

/// A shorter value, such as `1`, `true` or `8000`, also occurs in unrelated text.
pub(super) const CHARS_MIN: usize = 6;

/// The same limit for a part of a value.
const PART_CHARS_MIN: usize = 8;

/// Plain words of this length may be a passphrase.
const PHRASE_CHARS_MIN: usize = 16;

/// As in `notifications`.
const WORD_CHARS_MAX: usize = 13;

/// Enough for a size in bytes, or a timeout in milliseconds.
const NUMBER_DIGITS_MAX: usize = 9;

/// The characters between the parts of a URL, a list, a command or JSON.
const SEPARATORS: &str = "/:?&=#@,;.|\\\"'`{}[]()<>";

/// Whether a value is a path on this machine, or a list of them, as `HOME` and `PATH` are.
pub(super) fn is_local_path(value: &str) -> bool {
    let paths: Vec<_> = env::split_paths(value).collect();
    value.starts_with('/')
        && paths.iter().all(|path| path.is_absolute() || path.as_os_str().is_empty())
        && paths.iter().any(|path| path.exists())
}

/// The value and its lines and parts, apart from the ordinary ones.
pub(super) fn secret_parts(value: &str) -> Vec<String> {
    let whole = value.lines().chain([value]).map(str::trim);
    let whole = whole.filter(|text| !is_ordinary(text, CHARS_MIN));
    let is_secret = |text: &&str| !is_ordinary(text, PART_CHARS_MIN);
    // A token may be spread over short segments.
    let paths = value.split_whitespace().filter_map(url_path);
    let paths = paths.filter(|path| !is_plain(path) && !pieces(path).iter().any(is_secret));
    let stems = pieces(value).into_iter().flat_map(without_numbered_words);
    let parts = paths.chain(pieces(value)).chain(stems).filter(is_secret);
    whole.chain(parts).map(String::from).collect()
}

/// The texts between the words that have a digit. Reports name a collection of keys or files with `*` for such words.
fn without_numbered_words(piece: &str) -> Vec<&str> {
    let is_gap = |letter: char| !letter.is_alphanumeric();
    let (mut texts, mut start, mut end) = (Vec::new(), 0, 0);
    for word in piece.split_inclusive(is_gap) {
        if word.contains(char::is_numeric) {
            texts.push(&piece[start..end]);
            start = end + word.len();
        }
        end += word.len();
    }
    if start > 0 {
        texts.push(&piece[start..]);
    }
    texts.into_iter().map(|text| text.trim_matches(is_gap)).collect()
}

pub(super) fn is_ordinary(text: &str, chars_min: usize) -> bool {
    let length = text.chars().count();
    length < chars_min || (length < PHRASE_CHARS_MIN && is_plain(text))
}

/// Whether a text has only words and numbers, as `email_queue`, `us-east-1` and `127.0.0.1:8000` do.
fn is_plain(text: &str) -> bool {
    text.split(['-', '_', '.', '/', ':', ',', ' ']).all(is_word_or_number)
}

/// Also accepts `worker2` and `30s`.
fn is_word_or_number(text: &str) -> bool {
    let is_digit = |letter: char| letter.is_ascii_digit();
    let word = text.trim_matches(is_digit);
    let has_one_case =
        !word.contains(char::is_lowercase) || word.chars().skip(1).all(char::is_lowercase);
    let is_unit = word.len() <= 2 && !text.ends_with(is_digit);
    text.len() - word.len() <= NUMBER_DIGITS_MAX
        && word.chars().count() <= WORD_CHARS_MAX
        && word.chars().all(char::is_alphabetic)
        && has_one_case
        && (word.is_empty() || is_unit || !text.starts_with(is_digit))
}

fn url_path(url: &str) -> Option<&str> {
    url.split_once("://")?.1.split(['?', '#']).next()?.split_once('/').map(|(_, path)| path)
}

/// The texts between separators, apart from a URL's scheme and the names of settings and options.
fn pieces(value: &str) -> Vec<&str> {
    let is_separator = |letter: char| letter.is_whitespace() || SEPARATORS.contains(letter);
    let mut pieces = Vec::new();
    let mut rest = value.trim_start_matches(is_separator);
    while !rest.is_empty() {
        let (piece, after) = rest.split_at(rest.find(is_separator).unwrap_or(rest.len()));
        // Base64 also ends in `=`.
        let is_assigned =
            after.strip_prefix('=').is_some_and(|next| next.starts_with(char::is_alphanumeric));
        let names_next = is_assigned || after.starts_with("://") || after.starts_with("\":");
        let is_name = piece.chars().all(|letter| letter.is_alphabetic() || "-_+".contains(letter));
        if !(is_name && (names_next || piece.starts_with("--"))) {
            pieces.push(piece);
        }
        rest = after.trim_start_matches(is_separator);
    }
    pieces
}

/// A part of a URL as a program uses it, if that differs.
pub(super) fn percent_decoded(text: &str) -> Option<String> {
    let (start, escapes) = text.split_once('%')?;
    let mut bytes = Vec::from(start);
    for piece in escapes.split('%') {
        let (digits, rest) = piece.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    String::from_utf8(bytes).ok()
}
