//! HTTP/1 messages, as far as read-back takes them apart and puts them together.

use bytes::Bytes;
use holdover_wire::http1::{self, Head, Method, Piece, Reader};

use crate::state::compression::{self, Undecoded};
use crate::state::leaves::{self, Leaf};
use crate::state::page;
use crate::state::record::Omission;

/// The headers that would yield a compressed or empty answer, and those of the framing.
const DROPPED_HEADERS: [&str; 8] = [
    "accept-encoding",
    "connection",
    "content-length",
    "expect",
    "if-modified-since",
    "if-none-match",
    "keep-alive",
    "transfer-encoding",
];

/// A request or a final response.
#[derive(Clone, Default, Debug)]
pub struct Message {
    pub head: Head,
    pub body: Vec<u8>,
}

/// Collects one message from a stream.
#[derive(Default)]
pub struct Collector {
    reader: Reader,
    /// `None` until the head is complete.
    pub message: Option<Message>,
}

impl Collector {
    /// Adds a part of a response, and returns whether that has ended.
    pub fn add_response(&mut self, bytes: &[u8]) -> bool {
        self.add(bytes, http1::Message::ResponseTo(Method::Other))
    }

    fn add(&mut self, mut bytes: &[u8], kind: http1::Message) -> bool {
        while !bytes.is_empty() {
            match (self.reader.read(&mut bytes, kind), &mut self.message) {
                (Piece::Head(head), _) if !head.is_interim() => {
                    self.message = Some(Message { head, body: Vec::new() });
                }
                (Piece::Body(part), Some(message)) => message.body.extend_from_slice(part),
                _ => {}
            }
            if self.reader.is_opaque() || self.message.is_some() && self.reader.has_finished() {
                return true;
            }
        }
        false
    }

    /// The response at the end of its stream. `None` if it was cut short.
    pub fn at_close(self) -> Option<Message> {
        let is_framed = |head: &Head| {
            head.header("content-length").or(head.header("transfer-encoding")).is_some()
        };
        self.message.filter(|message| !is_framed(&message.head))
    }
}

impl Message {
    /// `None` unless the bytes start with the head of a request.
    pub fn of_request(bytes: &[u8]) -> Option<Self> {
        let mut collector = Collector::default();
        collector.add(bytes, http1::Message::Request);
        collector.message
    }

    /// Its body is [decoded](Self::decode) if that is possible.
    pub fn of_response(packets: &[Bytes]) -> Option<Self> {
        let mut collector = Collector::default();
        collector.add_response(&packets.concat());
        let mut response = collector.message?;
        let _ = response.decode();
        Some(response)
    }

    /// The bytes of a compressed response, as if it had been sent without compression. `None` for any other.
    pub fn uncompressed(packets: &[Bytes]) -> Option<Bytes> {
        if !packets.first()?.starts_with(b"HTTP/1.") {
            return None;
        }
        let mut collector = Collector::default();
        collector.add_response(&packets.concat());
        let mut response = collector.message.filter(Self::is_compressed)?;
        response.decode().ok()?;
        let line = format!("HTTP/1.1 {} -", response.head.status);
        Some(response.encode_after(line).into())
    }

    /// Undoes the compression of its body.
    ///
    /// # Errors
    ///
    /// The message stays as it is if its coding is unknown, or its body is damaged or too large.
    pub fn decode(&mut self) -> Result<(), Omission> {
        if !self.is_compressed() {
            return Ok(());
        }
        let codings: Vec<_> =
            self.headers("content-encoding").flat_map(|line| line.split(',')).collect();
        let mut body = self.body.clone();
        for coding in codings.into_iter().rev() {
            body = match compression::decode(coding, &body) {
                Ok(plain) => plain,
                Err(Undecoded::TooLarge) => return Err(Omission::TooLarge),
                // Some servers name their character set here, and clients ignore that.
                Err(Undecoded::Invalid) if leaves::as_text(&body).is_some() => body,
                Err(Undecoded::Invalid) => return Err(Omission::Undecoded),
            };
        }
        self.body = body;
        self.head.headers.retain(|(name, _)| name != "content-encoding");
        Ok(())
    }

    fn is_compressed(&self) -> bool {
        !self.body.is_empty() && self.head.header("content-encoding").is_some()
    }

    /// Whether its body may have values that cannot be read.
    pub(super) fn is_opaque(&self) -> bool {
        self.is_compressed() || !self.is_html() && leaves::as_text(&self.body).is_none()
    }

    /// This request, for a connection of its own.
    pub fn encode(&self) -> Vec<u8> {
        self.encode_after(format!("{} {} HTTP/1.1", self.head.method, self.head.target))
    }

    fn encode_after(&self, first_line: String) -> Vec<u8> {
        let mut lines = vec![first_line];
        for (name, value) in &self.head.headers {
            if !DROPPED_HEADERS.contains(&name.as_str()) {
                lines.push(format!("{}: {value}", capitalized(name)));
            }
        }
        if !self.body.is_empty() {
            lines.push(format!("Content-Length: {}", self.body.len()));
        }
        lines.push("Connection: close\r\n\r\n".into());
        [lines.join("\r\n").as_bytes(), &self.body].concat()
    }

    pub(super) fn has_type(&self, part: &str) -> bool {
        self.head.header("content-type").is_some_and(|kind| kind.to_lowercase().contains(part))
    }

    /// Whether its body is a page. Some frameworks give any text that type.
    pub fn is_html(&self) -> bool {
        self.has_type("html") && self.body.trim_ascii_start().starts_with(b"<")
    }

    pub(super) fn headers<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let named = self.head.headers.iter().filter(move |(other, _)| other == name);
        named.map(|(_, value)| value.as_str())
    }

    /// The names and values of the cookies that a request has, or that a response sets. One that has expired is empty.
    pub(super) fn cookies(&self) -> impl Iterator<Item = (&str, &str)> {
        let carried = self.headers("cookie").flat_map(|line| line.split(';'));
        let set = self.headers("set-cookie").filter_map(|line| {
            let mut parts = line.split(';').filter_map(|part| part.trim().split_once('='));
            let (name, value) = parts.next()?;
            let has_expired = parts.any(|(key, time)| match &*key.to_ascii_lowercase() {
                "max-age" => time.parse::<i64>().is_ok_and(|age_s| age_s <= 0),
                "expires" => time.contains("1970"),
                _ => false,
            });
            Some((name, if has_expired { "" } else { value }))
        });
        carried.filter_map(|cookie| cookie.trim().split_once('=')).chain(set)
    }

    /// Gives this request the cookies that a response sets.
    pub fn adopt_cookies(&mut self, response: &Self) {
        let is_replaced = |name: &str| response.cookies().any(|(other, _)| other == name);
        let kept = self.cookies().filter(|(name, _)| !is_replaced(name));
        let set = response.cookies().filter(|(_, value)| !is_cleared(value));
        let mut cookies: Vec<_> =
            kept.chain(set).map(|(name, value)| format!("{name}={value}")).collect();
        cookies.sort();
        self.head.headers.retain(|(name, _)| name != "cookie");
        if !cookies.is_empty() {
            self.head.headers.push(("cookie".into(), cookies.join("; ")));
        }
    }

    /// All the values in which a later request may have its origin.
    pub(super) fn values(&self) -> Vec<Leaf> {
        let mut values = if self.is_html() || self.has_type("xml") {
            page::offered_values(&self.body)
        } else {
            leaves::of_document(&self.body)
        };
        values.push(Leaf::new("location", &*self.head.target));
        values.extend(self.cookies().map(|(name, value)| Leaf::new(name, value)));
        for (name, value) in &self.head.headers {
            if !matches!(&**name, "cookie" | "set-cookie" | "date" | "host" | "content-length") {
                values.push(Leaf::new(name, value));
            }
        }
        values
    }
}

/// Whether a cookie with this value is being removed.
pub(super) fn is_cleared(value: &str) -> bool {
    matches!(value, "" | "\"\"" | "deleted")
}

/// A small server may know a header only in its usual spelling.
fn capitalized(name: &str) -> String {
    let mut parts: Vec<_> = name.split('-').map(String::from).collect();
    for initial in parts.iter_mut().filter_map(|part| part.get_mut(..1)) {
        initial.make_ascii_uppercase();
    }
    parts.join("-")
}
