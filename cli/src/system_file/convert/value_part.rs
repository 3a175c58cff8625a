//! The parts of a value to which a system file can refer.

use super::super::schema::ValuePart;
use super::words;

/// Returns a part as it is written. The text may have placeholders, which a parser of URLs would refuse.
pub(super) fn of(text: &str, part: &ValuePart) -> Option<String> {
    let url =
        text.split_once("://").and_then(|(_, rest)| rest.split('#').next()).unwrap_or_default();
    let (address, query) = url.split_once('?').unwrap_or((url, ""));
    let (authority, path) = address.split_once('/').unwrap_or((address, ""));
    let found = match part {
        ValuePart::Word(index) => return words::split(text)?.0.into_iter().nth(*index),
        _ if url.is_empty() => return None,
        ValuePart::User => authority.rsplit_once('@')?.0.split(':').next()?,
        ValuePart::Path => path,
        ValuePart::Query(name) => {
            query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))?
        }
    };
    Some(found.into())
}

/// The end of its variable's name.
pub(super) fn suffix(part: &ValuePart) -> String {
    match part {
        ValuePart::User => "USER".into(),
        ValuePart::Path => "PATH".into(),
        ValuePart::Query(name) => name.to_ascii_uppercase(),
        ValuePart::Word(index) => index.to_string(),
    }
}
