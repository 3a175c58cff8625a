//! Enough of a client for a report to ask a server about its locks.

use bytes::Buf as _;

/// Removes a message body that follows its length. The length includes itself.
fn take_body<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(rest.try_get_u32().ok()?).ok()?;
    rest.split_off(..length.checked_sub(size_of::<u32>())?)
}

/// The tagged messages at the start of a stream.
pub(super) fn messages(mut rest: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    std::iter::from_fn(move || Some((rest.try_get_u8().ok()?, take_body(&mut rest)?)))
}

pub(super) fn message(tag: u8, body: &[u8]) -> Vec<u8> {
    let length =
        u32::try_from(size_of::<u32>() + body.len()).expect("a message has a 32-bit length");
    [&[tag], &length.to_be_bytes()[..], body].concat()
}

/// Encodes a simple query.
pub fn query(text: &str) -> Vec<u8> {
    message(b'Q', &[text.as_bytes(), b"\0"].concat())
}

/// Whether a server is ready for a query after these messages. `Some(false)` if it has failed or asks for a
/// password, and `None` if it has more to send.
pub fn is_ready(response: &[u8]) -> Option<bool> {
    messages(response).find_map(|message| match message {
        (b'Z', _) => Some(true),
        (b'R', [0, 0, 0, 0]) => None,
        (b'E' | b'R', _) => Some(false),
        _ => None,
    })
}

/// The rows of a result in text format. A null is an empty string.
pub fn rows(response: &[u8]) -> Vec<Vec<String>> {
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
