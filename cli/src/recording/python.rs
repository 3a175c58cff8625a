//! Python source. Recorded text becomes a string literal, a comment or a made-up name, and nothing else.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use holdover_wire::field_name;

const LINE_CHARS_MAX: usize = 110;

const NAME_CHARS_MAX: usize = 30;

/// Keywords, and the names that the session's function uses.
const RESERVED: &str = "and as assert async await break browser class continue def del elif else escape except finally find_in_mail for from \
    global if import in int is json lambda nonlocal not not_recorded or pass raise reply return secret str time try while with yield";

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Expression {
    Text(String),
    Variable(String),
    /// A number, or code of holdover's own.
    Code(String),
    /// A string made of these parts.
    Joined(Vec<Expression>),
    /// A call or a collection. Each item follows a label such as `form=`.
    Group {
        open: String,
        items: Vec<(String, Expression)>,
        close: char,
    },
}

impl Expression {
    pub(super) fn text(text: &str) -> Self {
        Self::Text(text.into())
    }

    pub(super) fn code(code: &impl ToString) -> Self {
        Self::Code(code.to_string())
    }

    pub(super) fn call(function: &'static str, arguments: impl IntoIterator<Item = Self>) -> Self {
        let items = arguments.into_iter().map(|argument| (String::new(), argument)).collect();
        Self::Group { open: format!("{function}("), items, close: ')' }
    }

    /// Adds a keyword argument to a call.
    pub(super) fn pass(&mut self, keyword: &'static str, value: Self) {
        if let Self::Group { items, .. } = self {
            items.push((format!("{keyword}="), value));
        }
    }

    pub(super) fn list(items: impl IntoIterator<Item = Self>) -> Self {
        Self::Group {
            open: "[".into(),
            items: items.into_iter().map(|item| (String::new(), item)).collect(),
            close: ']',
        }
    }

    /// A dictionary, or a list of pairs if a key is repeated.
    pub(super) fn fields(pairs: Vec<(Self, Self)>) -> Self {
        if pairs.iter().map(|(key, _)| key).collect::<BTreeSet<_>>().len() < pairs.len() {
            return Self::list(pairs.into_iter().map(|(key, value)| Self::call("", [key, value])));
        }
        let items = pairs.into_iter().map(|(key, value)| (key.flat() + ": ", value)).collect();
        Self::Group { open: "{".into(), items, close: '}' }
    }

    pub(super) fn joined(parts: impl IntoIterator<Item = Self>) -> Self {
        let flattened = parts
            .into_iter()
            .flat_map(|part| if let Self::Joined(inner) = part { inner } else { vec![part] });
        let mut merged = Vec::new();
        for part in flattened {
            match (merged.last_mut(), part) {
                (_, Self::Text(text)) if text.is_empty() => {}
                (Some(Self::Text(last)), Self::Text(text)) => last.push_str(&text),
                (_, part) => merged.push(part),
            }
        }
        if merged.len() > 1 { Self::Joined(merged) } else { merged.pop().unwrap_or(Self::text("")) }
    }

    pub(super) fn flat(&self) -> String {
        match self {
            Self::Text(text) if text.contains('"') && !text.contains('\'') => {
                format!("'{}'", escape(text, '\''))
            }
            Self::Text(text) => format!("\"{}\"", escape(text, '"')),
            Self::Variable(code) | Self::Code(code) => code.clone(),
            Self::Joined(parts) => {
                let pieces = parts.iter().map(|part| match part {
                    Self::Text(text) => {
                        Some(escape(text, '"').replace('{', "{{").replace('}', "}}"))
                    }
                    Self::Variable(name) => Some(format!("{{{name}}}")),
                    Self::Code(_) | Self::Joined(_) | Self::Group { .. } => None,
                });
                if let Some(text) = pieces.collect::<Option<String>>() {
                    return format!("f\"{text}\"");
                }
                let term = |part: &Self| {
                    if let Self::Variable(name) = part {
                        format!("str({name})")
                    } else {
                        part.flat()
                    }
                };
                parts.iter().map(term).collect::<Vec<_>>().join(" + ")
            }
            Self::Group { open, items, close } => {
                let items: Vec<_> =
                    items.iter().map(|(label, item)| label.clone() + &item.flat()).collect();
                format!("{open}{}{close}", items.join(", "))
            }
        }
    }

    /// The lines of `label` and the expression, at `depth` levels of indentation.
    pub(super) fn wrapped(&self, label: &str, depth: usize) -> String {
        let margin = "    ".repeat(depth);
        let line = format!("{margin}{label}{}", self.flat());
        match self {
            Self::Group { open, items, close } if line.chars().count() > LINE_CHARS_MAX => {
                let lines: String = items
                    .iter()
                    .map(|(label, item)| item.wrapped(label, depth + 1) + ",\n")
                    .collect();
                format!("{margin}{label}{open}\n{lines}{margin}{close}")
            }
            _ => line,
        }
    }
}

fn escape(text: &str, quote: char) -> String {
    let mut escaped = String::new();
    for letter in text.chars() {
        match letter {
            '\n' | '\r' | '\t' | '\\' => escaped.extend(letter.escape_default()),
            _ if letter == quote => escaped.extend(['\\', letter]),
            _ if is_visible(letter) => escaped.push(letter),
            _ => write!(escaped, "\\U{:08x}", u32::from(letter)).expect("a string has no limit"),
        }
    }
    escaped
}

/// Excludes all that could end a line, control a terminal or reverse the text.
fn is_visible(letter: char) -> bool {
    letter == ' ' || letter.is_ascii_graphic() || letter.is_alphanumeric()
}

/// Makes text safe for a comment and for the terminal.
pub(super) fn visible(text: &str) -> String {
    text.replace(|letter| !is_visible(letter), "?")
}

/// The names of variables.
#[derive(Default)]
pub(super) struct Names(BTreeSet<String>);

impl Names {
    pub(super) fn reserve(&mut self, wanted: &str) -> String {
        let mut stem = field_name::split(wanted).join("_");
        stem.retain(|letter| letter.is_ascii_alphanumeric() || letter == '_');
        stem.truncate(NAME_CHARS_MAX);
        if !stem.starts_with(|letter: char| letter.is_ascii_lowercase())
            || RESERVED.split(' ').any(|word| word == stem)
        {
            stem = format!("value_{stem}").trim_end_matches('_').into();
        }
        let mut name = stem.clone();
        let mut number = 1;
        while !self.0.insert(name.clone()) {
            number += 1;
            name = format!("{stem}_{number}");
        }
        name
    }
}
