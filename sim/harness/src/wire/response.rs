//! The class of a response: its status, error code or row count, without its values.

use bytes::Buf as _;
use serde_json::Value;

use super::decoder::Protocol;
use super::postgres;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum ResponseClass {
    Success,
    /// No row was affected or returned, or the reply is nil, zero or an empty list.
    Empty,
    /// An HTTP status other than 2xx, an SQLSTATE or a Redis error prefix.
    Error(String),
}

/// Classifies the bytes that a server sent after a request. For a pipeline, the last reply counts.
pub(super) fn classify(protocol: Protocol, bytes: &[u8]) -> ResponseClass {
    match protocol {
        Protocol::Http => http(bytes),
        Protocol::Resp => resp(bytes),
        Protocol::Postgres => postgres(bytes),
        Protocol::JsonRpc => json_rpc(bytes),
    }
}

fn http(bytes: &[u8]) -> ResponseClass {
    // The status is parsed before the missing room for headers becomes an error.
    let mut head = httparse::Response::new(&mut []);
    let _ = head.parse(bytes);
    match head.code {
        Some(status @ 300..) => ResponseClass::Error(status.to_string()),
        _ => ResponseClass::Success,
    }
}

fn resp(mut bytes: &[u8]) -> ResponseClass {
    const EMPTY: [&[u8]; 6] = [b"$-1\r", b"*-1\r", b"_\r", b"*0\r", b"%0\r", b":0\r"];
    while let Some(rest) = bytes.strip_prefix(b"+OK\r\n").or(bytes.strip_prefix(b"+QUEUED\r\n")) {
        bytes = rest;
    }
    if let Some(error) = bytes.strip_prefix(b"-") {
        let prefix = error.iter().take_while(|byte| byte.is_ascii_uppercase());
        ResponseClass::Error(prefix.copied().map(char::from).collect())
    } else if EMPTY.iter().any(|empty| bytes.starts_with(empty)) {
        ResponseClass::Empty
    } else {
        ResponseClass::Success
    }
}

fn postgres(mut bytes: &[u8]) -> ResponseClass {
    let mut has_rows = None;
    while let (Ok(tag), Some(body)) = (bytes.try_get_u8(), postgres::take_body(&mut bytes)) {
        let mut strings = body.split(|byte| *byte == 0).map(String::from_utf8_lossy);
        if tag == b'E' {
            let code = strings.find_map(|field| Some(field.strip_prefix('C')?.to_owned()));
            return ResponseClass::Error(code.unwrap_or_default());
        }
        if tag == b'C'
            && let Some((_, rows)) = strings.next().unwrap_or_default().rsplit_once(' ')
            && let Ok(rows) = rows.parse::<u64>()
        {
            has_rows = has_rows.max(Some(rows > 0));
        }
    }
    if has_rows == Some(false) { ResponseClass::Empty } else { ResponseClass::Success }
}

fn json_rpc(bytes: &[u8]) -> ResponseClass {
    let line = bytes.trim_ascii_end().rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
    let message: Value = serde_json::from_slice(line).unwrap_or_default();
    match message["error"]["code"].as_i64() {
        Some(code) => ResponseClass::Error(code.to_string()),
        None if message["result"]["isError"] == true => ResponseClass::Error("isError".into()),
        None => ResponseClass::Success,
    }
}
