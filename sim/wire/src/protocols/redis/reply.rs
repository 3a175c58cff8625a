//! Redis replies, described without their values.

use resp_rs::resp3::Frame;

use crate::response::{ResponseClass, list};

pub(super) fn describe(frame: &Frame) -> (String, ResponseClass) {
    let success = |kind: &str| (kind.to_owned(), ResponseClass::Success);
    let empty = |kind: &str| (kind.to_owned(), ResponseClass::Empty);
    let items = frame.as_array().or(frame.as_set());
    let count = items.map(<[_]>::len).or(frame.as_map().map(<[_]>::len));
    match (frame, count) {
        (Frame::Error(text) | Frame::BlobError(text), _) => {
            let prefix = text.iter().take_while(|byte| byte.is_ascii_uppercase());
            let prefix: String = prefix.copied().map(char::from).collect();
            (format!("error {prefix}").trim_end().into(), ResponseClass::Error(prefix))
        }
        _ if frame.is_null() => empty("nil"),
        (Frame::Integer(0), _) => empty("0"),
        // Scripts return small negative numbers as error codes.
        (Frame::Integer(number @ -99..=1), _) => success(&number.to_string()),
        (Frame::Integer(_) | Frame::Double(_), _) => success("a number"),
        (Frame::SimpleString(_), _) => match frame.as_str() {
            Some(status @ ("OK" | "QUEUED" | "PONG")) => success(status),
            _ => success("a status"),
        },
        (_, Some(0)) => empty("an empty list"),
        (_, Some(count)) => {
            let is_flat = |item: &&Frame| item.as_array().is_none();
            let kinds = items.unwrap_or_default().iter().take_while(is_flat);
            let kinds: Vec<_> = kinds.map(|item| describe(item).0).collect();
            if kinds.len() == count && kinds.iter().any(|kind| kind != "a value") {
                success(&format!(
                    "[{}]",
                    list(&kinds.iter().map(String::as_str).collect::<Vec<_>>())
                ))
            } else {
                success(&format!("{count} item{}", if count == 1 { "" } else { "s" }))
            }
        }
        _ => success("a value"),
    }
}
