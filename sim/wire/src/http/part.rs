//! The parts of an HTTP request that tell it from other requests.

use crate::codec::StreamId;
use crate::id_name;

/// Headers with these words in their names may identify an operation. Others hold dates and counters.
const IDENTIFYING: [&str; 3] = ["key", "token", "-id"];

/// The head of a request, or a piece of its body.
pub struct RequestPart {
    pub(crate) stream: StreamId,
    /// The method and path, in a head.
    pub(crate) route: Option<String>,
    pub(crate) values: Vec<u8>,
}

impl RequestPart {
    pub(crate) fn head<'a>(
        stream: StreamId,
        method: &str,
        target: &str,
        headers: impl Iterator<Item = (&'a str, &'a str)>,
    ) -> Self {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let keys = headers.filter(|(name, _)| {
            id_name::is_key(name) || IDENTIFYING.iter().any(|word| name.contains(word))
        });
        let lines = keys.flat_map(|(name, value)| [name, ":", value, "\n"]);
        let values: String = lines.chain([query, "\n"]).collect();
        Self { stream, route: Some(format!("{method} {path}")), values: values.into() }
    }

    pub(crate) fn body(stream: StreamId, bytes: &[u8]) -> Self {
        Self { stream, route: None, values: bytes.into() }
    }
}
