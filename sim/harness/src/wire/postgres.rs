//! The PostgreSQL protocol: client messages, labelled by statement, and the server's results.
//!
//! The crates that parse these messages are server frameworks. A label needs only a message's tag,
//! length and first two strings.

use std::collections::BTreeMap;

use bytes::{Buf as _, Bytes};

use super::request::{Decoded, Request};
use super::response::{Reply, ResponseClass, list};
use super::sql;

const MAJOR_VERSION: u16 = 3;

/// Takes the place of the major version in a request for TLS, GSS encryption or cancellation.
const NEGOTIATION: u16 = 1234;

/// The state that earlier messages of a connection have set up.
#[derive(Default)]
pub(super) struct Session {
    has_started: bool,
    prepared: BTreeMap<Vec<u8>, Request>,
}

/// Decodes a stream from the start of any request on.
pub(super) fn decode(stream: &Bytes, session: &mut Session) -> Decoded {
    let (mut rest, mut requests) = (&**stream, Decoded::new());
    let offset = |rest: &[u8]| stream.len() - rest.len();
    // Startup messages have no tag, and the first byte of their length is zero.
    while !session.has_started || rest.first() == Some(&0) {
        let start = offset(rest);
        let version = take_body(&mut rest).and_then(|mut body| body.try_get_u16().ok());
        if !matches!(version, Some(MAJOR_VERSION | NEGOTIATION)) {
            return requests;
        }
        requests.push((start..offset(rest), Request::new("connect", true)));
        session.has_started = version == Some(MAJOR_VERSION);
    }
    let prepared = &mut session.prepared;
    loop {
        let start = offset(rest);
        let (Ok(tag), Some(body)) = (rest.try_get_u8(), take_body(&mut rest)) else {
            return requests;
        };
        let mut strings = body.split(|byte| *byte == 0);
        let [first, second] = std::array::from_fn(|_| strings.next().unwrap_or_default());
        let request = match tag {
            b'Q' => Some(sql::request(first)),
            b'P' => {
                let statement = sql::request(second);
                let request = Request::new(format!("PREPARE {}", statement.text), true);
                prepared.insert(first.to_vec(), statement);
                Some(request)
            }
            b'B' => Some(
                prepared.get(second).cloned().unwrap_or_else(|| Request::new("EXECUTE", false)),
            ),
            b'C' => Some(Request::new("DEALLOCATE", true)),
            b'p' => Some(Request::new("authenticate", true)),
            b'X' => Some(Request::new("disconnect", true)),
            // Describe, Execute, Sync and copy data belong to the preceding statement.
            _ => None,
        };
        if let Some(request) = request {
            requests.push((start..offset(rest), request));
        } else if let Some((bytes, _)) = requests.last_mut() {
            bytes.end = offset(rest);
        }
    }
}

/// Removes a message body that follows its length. The length includes itself.
fn take_body<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(rest.try_get_u32().ok()?).ok()?;
    rest.split_off(..length.checked_sub(size_of::<u32>())?)
}

/// The tagged messages at the start of a stream.
fn messages(mut rest: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    std::iter::from_fn(move || Some((rest.try_get_u8().ok()?, take_body(&mut rest)?)))
}

/// Whether a client's message starts a session, as opposed to negotiating its encryption.
pub(super) fn is_startup(message: &[u8]) -> bool {
    matches!(message, [0, _, _, _, major @ ..] if major.starts_with(&MAJOR_VERSION.to_be_bytes()))
}

/// The number of `ReadyForQuery` messages that answer these messages of a client.
pub(super) fn reply_count(request: &[u8]) -> usize {
    if request.first() == Some(&0) {
        return usize::from(is_startup(request));
    }
    messages(request).filter(|(tag, _)| b"QSF".contains(tag)).count()
}

/// Splits a server's stream into replies, each of which ends with `ReadyForQuery` or a fatal error.
pub(super) fn replies(stream: &[u8]) -> Vec<Reply> {
    // A single `N` refuses encryption. As the tag of a notice, it is followed by a length.
    let refusals = stream.windows(2).take_while(|pair| pair[0] == b'N' && pair[1] != 0).count();
    let (mut replies, mut start, mut end) = (Vec::new(), refusals, refusals);
    let (mut results, mut content) = (Vec::new(), Vec::new());
    for (tag, body) in messages(&stream[refusals..]) {
        end += 1 + size_of::<u32>() + body.len();
        let fields = || body.split(|byte| *byte == 0).map(String::from_utf8_lossy);
        match tag {
            b'C' => results.extend(result(&fields().next().unwrap_or_default())),
            b'D' => content.extend(body),
            b'E' => {
                let code = fields().find_map(|field| Some(field.strip_prefix('C')?.to_owned()));
                let code = code.unwrap_or_default();
                results.push((format!("error {code}"), ResponseClass::Error(code)));
            }
            _ => {}
        }
        if tag == b'Z' || (tag == b'E' && fields().any(|field| field == "VFATAL")) {
            let results = std::mem::take(&mut results).into_iter();
            let parts: Vec<_> =
                results.map(|(kind, class)| Reply::new(start..end, kind, class, &[])).collect();
            let kind = list(&parts.iter().map(|part| &*part.kind).collect::<Vec<_>>());
            replies.push(Reply::new(start..end, kind, Reply::class_of(&parts), &content));
            content.clear();
            start = end;
        }
    }
    replies
}

/// Describes the tag of a completed command, unless the tag only repeats the command.
fn result(tag: &str) -> Option<(String, ResponseClass)> {
    if tag == "ROLLBACK" {
        // It is also the answer to the `COMMIT` of a failed transaction.
        return Some((tag.into(), ResponseClass::Success));
    }
    let (verb, rows) = tag.rsplit_once(' ')?;
    let rows: u64 = rows.parse().ok()?;
    let kind = match (verb, rows) {
        ("SELECT", 1) => "1 row".into(),
        ("SELECT", _) => format!("{rows} rows"),
        _ => tag.into(),
    };
    Some((kind, if rows == 0 { ResponseClass::Empty } else { ResponseClass::Success }))
}

/// Encodes a simple query.
pub(crate) fn query(text: &str) -> Vec<u8> {
    let length = u32::try_from(size_of::<u32>() + text.len() + 1).expect("a query is short");
    [b"Q", &length.to_be_bytes()[..], text.as_bytes(), b"\0"].concat()
}

/// Whether a server is ready for a query after these messages. `Some(false)` if it has failed or asks for a
/// password, and `None` if it has more to send.
pub(crate) fn is_ready(response: &[u8]) -> Option<bool> {
    messages(response).find_map(|message| match message {
        (b'Z', _) => Some(true),
        (b'R', [0, 0, 0, 0]) => None,
        (b'E' | b'R', _) => Some(false),
        _ => None,
    })
}

/// The rows of a result in text format. A null is an empty string.
pub(crate) fn rows(response: &[u8]) -> Vec<Vec<String>> {
    let row = |mut body: &[u8]| {
        let columns = body.try_get_u16().unwrap_or(0);
        let mut value = || {
            let length = usize::try_from(body.try_get_i32().ok()?).unwrap_or(0);
            Some(String::from_utf8_lossy(body.split_off(..length)?).into_owned())
        };
        (0..columns).map_while(|_| value()).collect()
    };
    messages(response).filter(|(tag, _)| *tag == b'D').map(|(_, body)| row(body)).collect()
}
