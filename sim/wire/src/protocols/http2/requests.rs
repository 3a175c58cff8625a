//! The requests of a client, without their responses.

use super::framing::{Kind, Malformed, Reader, first_stream};
use crate::http::RequestPart;
use crate::protocols::http1::Head;

/// The head and the body of each call of one connection, or `None` if it is no request.
///
/// Headers refer to earlier ones, so `calls` must have the bytes of all its requests, in order. Those of one call
/// may enclose frames of the next.
pub fn decode_requests(calls: &[&[u8]]) -> Vec<Option<(Head, Vec<u8>)>> {
    let mut reader = Reader::default();
    let decode = |call: &&[u8]| {
        let frames = first_stream(call);
        let mut bytes = &frames[..];
        let mut head = None;
        let mut body = Vec::new();
        while let Some(unit) = reader.read(&mut bytes).ok()? {
            match &unit.kind {
                Kind::Headers(fields) if head.is_none() => {
                    let headers = fields.texts().filter(|(name, _)| !name.starts_with(':'));
                    head = Some(Head {
                        method: fields.get(":method")?.into(),
                        target: fields.get(":path").unwrap_or_default().into(),
                        headers: headers.map(|(name, value)| (name.into(), value.into())).collect(),
                        ..Head::default()
                    });
                }
                Kind::Data(_) => body.extend_from_slice(unit.content()),
                _ => {}
            }
        }
        Some((head?, body))
    };
    calls.iter().map(decode).collect()
}

/// `None` once the bytes have turned out not to be HTTP/2.
pub(crate) struct Requests(Option<Reader>);

impl Default for Requests {
    fn default() -> Self {
        Self(Some(Reader::of_client()))
    }
}

impl Requests {
    pub(crate) fn read(&mut self, mut bytes: &[u8]) -> Vec<RequestPart> {
        let mut parts = Vec::new();
        while let Some(reader) = &mut self.0 {
            match reader.read(&mut bytes) {
                Ok(Some(unit)) => parts.extend(match &unit.kind {
                    Kind::Headers(fields) => fields.get(":method").map(|method| {
                        let target = fields.get(":path").unwrap_or_default();
                        RequestPart::head(unit.stream.into(), method, target, fields.texts())
                    }),
                    Kind::Data(_) => Some(RequestPart::body(unit.stream.into(), unit.content())),
                    _ => None,
                }),
                Ok(None) => break,
                Err(Malformed) => self.0 = None,
            }
        }
        parts
    }
}
