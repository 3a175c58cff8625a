//! Client messages of the PostgreSQL protocol, labelled by statement.
//!
//! The crates that parse these messages are server frameworks. A label needs only a message's tag,
//! length and first two strings.

use std::collections::BTreeMap;

use bytes::{Buf as _, Bytes};

use super::request::{Decoded, Request};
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
pub(super) fn take_body<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(rest.try_get_u32().ok()?).ok()?;
    rest.split_off(..length.checked_sub(size_of::<u32>())?)
}
