//! Strings, numbers and constants in the syntax of Python, JavaScript, Ruby and Go.

use serde_json::Value;

pub(super) const QUOTES: [char; 3] = ['\'', '"', '`'];

/// Parses a string or Python bytes at the start of `text`, and returns it with the remaining text.
pub(super) fn quoted(text: &str) -> Option<(String, &str)> {
    let text = text.strip_prefix(['b', 'u']).unwrap_or(text);
    let quote = text.chars().next().filter(|first| QUOTES.contains(first))?;
    let (mut string, mut rest) = (String::new(), &text[1..]);
    loop {
        let (plain, special) = rest.split_at(rest.find([quote, '\\', '\n'])?);
        string.push_str(plain);
        let Some(escape) = special.strip_prefix('\\') else {
            return Some((string, special.strip_prefix(quote)?));
        };
        // An unknown escape is kept, so that different strings stay different.
        let (letter, after) = unescape(escape).unwrap_or(('\\', escape));
        string.push(letter);
        rest = after;
    }
}

/// Parses the text after a backslash.
fn unescape(text: &str) -> Option<(char, &str)> {
    let code = |digits: &str| u32::from_str_radix(digits, 16).ok();
    let fixed = |width: usize| Some((code(text.get(1..=width)?)?, &text[width + 1..]));
    let (code, rest) = match text.bytes().next()? {
        b'x' => fixed(2)?,
        b'U' => fixed(8)?,
        b'u' if text.starts_with("u{") => {
            let width = text.bytes().take(10).position(|byte| byte == b'}')?;
            (code(&text[2..width])?, &text[width + 1..])
        }
        b'u' => fixed(4)?,
        letter => {
            let index = b"abefnrtv\\'\"`#/".iter().position(|known| *known == letter)?;
            (b"\x07\x08\x1b\x0c\n\r\t\x0b\\'\"`#/"[index].into(), &text[1..])
        }
    };
    Some((char::from_u32(code)?, rest))
}

/// Converts a value without quotes or structure. Returns `None` if its content was not printed.
pub(super) fn bare(text: &str) -> Option<Value> {
    Some(match text {
        "True" | "true" => true.into(),
        "False" | "false" => false.into(),
        "None" | "null" | "undefined" | "nil" | "<nil>" => Value::Null,
        // Different values would compare as equal.
        "[Object]" | "[Array]" | "{...}" | "[...]" | "(...)" | "..." => return None,
        // An address identifies neither equal values nor, once it is reused, different ones.
        _ if text.ends_with('>') && (text.contains(" at 0x") || text.contains(":0x0")) => {
            return None;
        }
        _ => number(text.strip_suffix('n').unwrap_or(text))
            .unwrap_or_else(|| text.split_whitespace().collect::<Vec<_>>().join(" ").into()),
    })
}

fn number(text: &str) -> Option<Value> {
    let number: serde_json::Number = text.parse().ok()?;
    // A float would round an integer of more than 64 bits.
    let is_rounded = number.is_f64() && !text.contains(['.', 'e', 'E']);
    Some(if is_rounded { text.into() } else { number.into() })
}
