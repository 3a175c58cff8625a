//! The arguments that a server gets if a shell starts it.

use std::collections::BTreeMap;

/// Stands for what only the running shell knows, such as the output of a command.
pub(super) const UNKNOWN: &str = "\u{fffd}";

/// The words of a command, in which a script after `-c` is replaced by the words of its own commands.
pub(super) fn arguments(words: &[String], variables: &BTreeMap<String, String>) -> Vec<String> {
    let mut arguments = Vec::new();
    let mut is_script = false;
    for word in words {
        let inner = if is_script { shlex::split(&expanded(word, variables)) } else { None };
        arguments.extend(inner.unwrap_or_else(|| vec![word.clone()]));
        is_script = word.starts_with('-') && !word.starts_with("--") && word.contains('c');
    }
    arguments
}

/// A script without the variables and operators that `shlex` would take for text.
fn expanded(script: &str, variables: &BTreeMap<String, String>) -> String {
    let mut text = String::from(" ");
    let mut quote = None;
    let mut letters = script.chars();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (None, ';' | '&' | '|' | '<' | '>' | '(' | ')') => text.push(' '),
            (None, '#') if text.ends_with(char::is_whitespace) => {
                letters.find(|letter| *letter == '\n');
            }
            (None | Some('"'), '\\') => match letters.next() {
                Some('\n') | None => {}
                Some(escaped) => text.extend([letter, escaped]),
            },
            (None | Some('"'), '`') => text += UNKNOWN,
            (None | Some('"'), '$') => {
                let (value, rest) = variable(letters.as_str(), variables);
                let value = shlex::try_quote(value.unwrap_or(UNKNOWN)).unwrap_or(UNKNOWN.into());
                text.extend(quote.into_iter().chain(value.chars()).chain(quote));
                letters = rest.chars();
            }
            (None, '"' | '\'') => {
                quote = Some(letter);
                text.push(letter);
            }
            _ => {
                quote = quote.filter(|quote| *quote != letter);
                text.push(letter);
            }
        }
    }
    text
}

/// The value of the variable after a `$`, and the rest of the text.
fn variable<'a>(
    text: &'a str,
    variables: &'a BTreeMap<String, String>,
) -> (Option<&'a str>, &'a str) {
    let lookup = |text: &'a str| {
        let rest =
            text.trim_start_matches(|letter: char| letter.is_ascii_alphanumeric() || letter == '_');
        (variables.get(&text[..text.len() - rest.len()]).map(String::as_str), rest)
    };
    let Some((inner, rest)) = text.strip_prefix('{').and_then(|text| text.split_once('}')) else {
        return lookup(text);
    };
    let (value, modifier) = lookup(inner);
    let value = value.filter(|value| !value.is_empty() || !modifier.starts_with(':'));
    match modifier.trim_start_matches(':').split_at_checked(1) {
        None | Some(("?", _)) => (value, rest),
        Some(("-", default)) if !default.contains('$') => (value.or(Some(default)), rest),
        Some(_) => (None, rest),
    }
}
