//! Splits a command that is given as one string.

/// Returns the words, and whether Compose ignores the rest of the text because a shell operator follows.
pub(super) fn split(command: &str) -> Option<(Vec<String>, bool)> {
    // Unlike a shell, Compose has no comments, and treats `\` the same inside double quotes.
    let (mut posix, mut quote, mut letters) = (String::new(), None, command.chars());
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (None, ';' | '&' | '|' | '<' | '>') => {
                let without_digits = posix.trim_end_matches(|last: char| last.is_ascii_digit());
                let has_descriptor = letter == '>' && without_digits.ends_with(' ');
                let kept = if has_descriptor { without_digits } else { &posix };
                return Some((shlex::split(kept)?, true));
            }
            (None, '#') => posix.push_str("\\#"),
            (None | Some('"'), '\\') => {
                let escaped = match letters.next()? {
                    'n' => "\n",
                    't' => "\t",
                    '"' => "\\\"",
                    '\\' => "\\\\",
                    other => &other.to_string(),
                };
                let delimiter = if quote.is_some() { "" } else { "\"" };
                posix.extend([delimiter, escaped, delimiter]);
            }
            (None, '"' | '\'') => {
                quote = Some(letter);
                posix.push(letter);
            }
            _ => {
                quote = quote.filter(|quote| *quote != letter);
                posix.push(letter);
            }
        }
    }
    Some((shlex::split(&posix)?, false))
}
