//! A query in which each constant is one token, however a driver has spelled it.
//!
//! `'7'`, `$1::int`, `CAST(? AS int)` and `(7)::numeric(9, 2)` all become the value `7`.

use super::literal::{self, control_character, unquoted};
use super::{lexer, mysql};
use crate::cells::CALL_BYTES_MAX;

/// The words that continue the name of a type.
const TYPE_WORDS: [&str; 6] = ["precision", "time", "varying", "with", "without", "zone"];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    Postgres,
    MySql { has_escapes: bool },
}

pub(super) enum Token {
    /// A keyword, a name or punctuation, in lower case.
    Word(String),
    /// `None` if it is null or cannot be decoded.
    Value(Option<String>),
}

impl Token {
    /// A value reads as `?`.
    pub(super) fn word(&self) -> &str {
        match self {
            Self::Word(word) => word,
            Self::Value(_) => lexer::VALUE,
        }
    }

    pub(super) fn value(&self) -> Option<&str> {
        match self {
            Self::Word(_) => None,
            Self::Value(value) => value.as_deref(),
        }
    }
}

pub(super) fn of(query: &[u8], dialect: Dialect, parameters: &[Option<String>]) -> Vec<Token> {
    if query.len() > CALL_BYTES_MAX {
        return Vec::new();
    }
    let query = String::from_utf8_lossy(query);
    let words = match dialect {
        Dialect::Postgres => lexer::words_with_values(&query),
        Dialect::MySql { has_escapes } => mysql::words_with_values(&query, has_escapes),
    };
    let mut rest = &words[..];
    let mut positional = parameters.iter();
    let mut tokens = Vec::new();
    // A query can repeat a long parameter.
    let mut value_bytes = 0;
    while let Some(word) = rest.split_off_first()
        && value_bytes < CALL_BYTES_MAX
    {
        let is_cast =
            word.eq_ignore_ascii_case("as") && ends_with(&tokens, &["cast", "(", lexer::VALUE]);
        if is_cast {
            tokens.drain(tokens.len() - 3..tokens.len() - 1);
            cast(&mut tokens, &mut rest);
            skip_parenthesis(&mut rest);
        } else if word == "::" {
            cast(&mut tokens, &mut rest);
        } else if word == "?" && dialect != Dialect::Postgres {
            tokens.push(Token::Value(positional.next().cloned().flatten()));
        } else {
            tokens.push(token(word, dialect, parameters));
            fold(&mut tokens);
        }
        value_bytes += tokens.last().and_then(Token::value).map_or(0, str::len);
    }
    tokens
}

fn token(word: &str, dialect: Dialect, parameters: &[Option<String>]) -> Token {
    Token::Value(match word.as_bytes() {
        [b'\'', ..] => Some(unquoted(word, None)),
        [b'N' | b'n', b'\'', ..] => Some(unquoted(&word[1..], None)),
        [b'E' | b'e', b'\'', ..] => Some(unquoted(&word[1..], Some(control_character))),
        [_, b'\'', ..] | [_, b'&', b'\'', ..] => None,
        [b'$', b'0'..=b'9', ..] => {
            let number = word[1..].parse::<usize>().ok();
            number.and_then(|number| parameters.get(number.checked_sub(1)?)?.clone())
        }
        [b'$', ..] => word[1..]
            .split_once('$')
            .and_then(|(tag, rest)| rest.strip_suffix(&format!("${tag}$")).map(String::from)),
        // PyMySQL marks a float with this exponent.
        [b'0'..=b'9', ..] | [b'-' | b'.', b'0'..=b'9', ..] => {
            Some(word.strip_suffix("e0").unwrap_or(word).into())
        }
        _ => match &*word.to_lowercase() {
            "null" => None,
            "true" | "false" if dialect == Dialect::Postgres => literal::boolean(word),
            "true" => Some("1".into()),
            "false" => Some("0".into()),
            other => return Token::Word(other.into()),
        },
    })
}

fn ends_with(tokens: &[Token], words: &[&str]) -> bool {
    let start = tokens.len().saturating_sub(words.len());
    tokens[start..].iter().map(Token::word).eq(words.iter().copied())
}

/// Removes a type from the start of `rest`, and applies it to the last token.
fn cast(tokens: &mut [Token], rest: &mut &[String]) {
    let Some(name) = rest.split_off_first() else { return };
    while let [next, after @ ..] = *rest {
        match &*next.to_lowercase() {
            "(" => skip_parenthesis(rest),
            "[" => *rest = after.get(1..).unwrap_or_default(),
            word if TYPE_WORDS.contains(&word) => *rest = after,
            _ => break,
        }
    }
    let convert = match &*name.to_lowercase() {
        "uuid" => literal::uuid,
        "bool" | "boolean" => literal::boolean,
        _ => return,
    };
    if let Some(Token::Value(value)) = tokens.last_mut() {
        *value = value.as_ref().and_then(|text| literal::converted(text, convert));
    }
}

fn skip_parenthesis(rest: &mut &[String]) {
    while rest.split_off_first().is_some_and(|word| word != ")") {}
}

/// Reduces the last tokens to one, if they are a constant.
fn fold(tokens: &mut Vec<Token>) {
    let count = tokens.len();
    if ["_binary", "_utf8mb4"].iter().any(|charset| ends_with(tokens, &[charset, "?"])) {
        tokens.remove(count - 2);
    } else if ends_with(tokens, &["=", "(", "?", ")"])
        || ends_with(tokens, &["(", "(", "?", ")"])
        || ends_with(tokens, &["?", ",", "(", "?", ")"])
    {
        tokens.pop();
        tokens.remove(count - 3);
    } else if ends_with(tokens, &["]"])
        && let Some(open) =
            tokens[..count - 1].iter().rposition(|token| !["?", ","].contains(&token.word()))
        && ends_with(&tokens[..=open], &["array", "["])
    {
        let elements = tokens.drain(open - 1..).filter_map(|token| match token {
            Token::Word(_) => None,
            Token::Value(value) => Some(value),
        });
        let array = literal::array(elements);
        tokens.push(Token::Value(Some(array)));
    }
}
