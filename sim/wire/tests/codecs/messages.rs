//! Builds the messages that are too large or too rare to record.

pub(crate) const HTTP2_PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
pub(crate) const AMQP_PREFACE: &[u8] = b"AMQP\0\0\x09\x01";

pub(crate) fn length(bytes: &[u8]) -> u32 {
    bytes.len().try_into().unwrap()
}

pub(crate) fn http2(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    [&length(payload).to_be_bytes()[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

pub(crate) fn amqp(kind: u8, channel: u8, payload: &[u8]) -> Vec<u8> {
    [&[kind, 0, channel][..], &length(payload).to_be_bytes(), payload, b"\xce"].concat()
}

/// The method and header that publish a message to the queue `jobs`.
pub(crate) fn amqp_publish(channel: u8, body_bytes: u64) -> Vec<u8> {
    let header = [&b"\0\x3c\0\0"[..], &body_bytes.to_be_bytes(), b"\0\0"].concat();
    [amqp(1, channel, b"\0\x3c\0\x28\0\0\0\x04jobs\0"), amqp(2, channel, &header)].concat()
}

pub(crate) fn mysql(sequence: u8, payload: &[u8]) -> Vec<u8> {
    [&length(payload).to_le_bytes()[..3], &[sequence], payload].concat()
}

/// A greeting, a login with `CLIENT_DEPRECATE_EOF`, and its acceptance.
pub(crate) fn mysql_handshake() -> [Vec<u8>; 3] {
    [
        mysql(0, &[&b"\x0a9\0"[..], &[0xff; 20]].concat()),
        mysql(1, b"\0\x02\0\x01"),
        mysql(2, &[0; 7]),
    ]
}

/// An `OP_MSG` that has `id` and also answers it.
pub(crate) fn mongodb(id: u32, elements: &[u8]) -> Vec<u8> {
    let header = [length(elements) + 26, id, id, 2013, 0].map(u32::to_le_bytes).concat();
    [&*header, &[0], &(length(elements) + 5).to_le_bytes(), elements, &[0]].concat()
}

pub(crate) fn bson_text(name: &str, text: &[u8]) -> Vec<u8> {
    [b"\x02", name.as_bytes(), b"\0", &(length(text) + 1).to_le_bytes(), text, b"\0"].concat()
}
