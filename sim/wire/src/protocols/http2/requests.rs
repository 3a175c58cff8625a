//! The requests of a client, without their responses.

use super::framing::{Kind, Malformed, Reader};
use crate::http::RequestPart;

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
