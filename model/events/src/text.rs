//! Escaping of user-supplied text for terminals, CI logs, shells and file names.

use std::fmt::Write as _;

/// The longest result of [`file_stem`]. Three stems and a suffix fit in a 255-byte file name.
const STEM_BYTES_MAX: usize = 72;

/// Whether a character rearranges the text around it: Unicode's `Bidi_Control` set, and its line separators.
pub fn is_layout(character: char) -> bool {
    matches!(
        character,
        '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}'
    )
}

/// Makes the [layout characters](is_layout) visible, and keeps all others.
pub fn without_layout(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        if is_layout(character) {
            escaped.extend(character.escape_default());
        } else {
            escaped.push(character);
        }
    }
    escaped
}

/// Escapes what [`one_line`] does in a JSON text. It uses JSON's own escapes, so the values stay the same.
pub fn printable_json(json: &str) -> String {
    let mut escaped = String::with_capacity(json.len());
    for character in json.replace("##[", r"##\u005b").chars() {
        if is_layout(character) || character > '~' && character.is_control() {
            let _ = write!(escaped, "\\u{:04x}", u32::from(character));
        } else {
            escaped.push(character);
        }
    }
    escaped
}

/// Escapes control characters, including line breaks, so that `text` prints as one plain line.
pub fn one_line(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        if is_layout(character) || (character.is_control() && character != '\t') {
            escaped.extend(character.escape_default());
        } else {
            escaped.push(character);
        }
    }
    // GitHub Actions accepts its older command syntax anywhere in a line.
    escaped.replace("##[", "##\\[")
}

/// Escapes each line like [`one_line`], and any leading `::`, which starts a GitHub Actions command.
///
/// Apply this after wrapping and before adding colours. Applying it twice changes nothing.
pub fn printable(text: &str) -> String {
    let lines = text.split('\n').map(|line| {
        let line = one_line(line);
        if line.trim_start().starts_with("::") { line.replacen("::", "\\::", 1) } else { line }
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Quotes `word` for a POSIX shell, unless it needs no quoting.
pub fn shell_word(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_./:,+@".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Converts `name` to a short, portable part of a file name. Different names may give the same stem.
pub fn file_stem(name: &str) -> String {
    let portable = |c: char| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' };
    let stem: String = name.chars().take(STEM_BYTES_MAX).map(portable).collect();
    // A leading hyphen would make the file look like a command-line option.
    match stem.trim_start_matches('-') {
        "" => "unnamed".into(),
        stem => stem.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_become_visible() {
        assert_eq!(one_line("é\n\r\u{1b}[2J\u{9b}\u{202e}"), r"é\n\r\u{1b}[2J\u{9b}\u{202e}");
    }

    #[test]
    fn each_bidirectional_control_is_escaped() {
        let controls = "\u{61c}\u{200e}\u{200f}\u{202a}\u{202b}\u{202c}\u{202d}\u{202e}\u{2066}\u{2067}\u{2068}\u{2069}";
        let json = printable_json(&serde_json::to_string(controls).unwrap());
        assert!(
            one_line(controls).is_ascii() && without_layout(controls).is_ascii() && json.is_ascii()
        );
        assert_eq!(serde_json::from_str::<String>(&json).unwrap(), controls);
        assert_eq!(without_layout("\u{5d0}\u{200d}\n"), "\u{5d0}\u{200d}\n");
    }

    #[test]
    fn no_line_is_a_workflow_command() {
        let escaped = printable("std::io\n \t::error::x\na\r::error::y ##[error]z\n");
        assert_eq!(escaped, "std::io\n \t\\::error::x\na\\r::error::y ##\\[error]z\n");
        assert_eq!(printable(&escaped), escaped);
    }

    #[cfg(unix)]
    #[test]
    fn a_shell_reads_back_each_word() {
        for word in ["", "seeds/a-1.toml", "it's a \"b\"", "$HOME `pwd` \\ * ~ !;\n#"] {
            let script = format!("printf '[%s]' {}", shell_word(word));
            let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
            assert_eq!(String::from_utf8(output.stdout).unwrap(), format!("[{word}]"));
        }
    }

    #[test]
    fn file_stems_are_short_and_stay_in_their_directory() {
        assert_eq!(file_stem("../a/b c_d"), "a-b-c_d");
        assert_eq!(file_stem(".."), "unnamed");
        assert_eq!(file_stem(&"x".repeat(1_000)).len(), STEM_BYTES_MAX);
    }
}
