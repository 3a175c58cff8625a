//! The places at which the body of an HTTP response can end early.
//!
//! A server that dies leaves its framing incomplete, so the client can tell. Only a stream of events can end
//! early with valid framing: its handler may return, or a proxy may take a close for its end.

/// The content types in which each line is an event.
const LINE_TYPES: [&str; 4] = ["ndjson", "jsonl", "json-seq", "stream+json"];

/// What a response has shown of its body.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(crate) struct Extent {
    /// Whether it has content, and a length or framing that would reveal a cut.
    pub(crate) is_framed: bool,
    pub(crate) events: u16,
}

/// Follows a body.
#[derive(Default)]
pub(crate) struct Body {
    /// The number of line endings that end an event, if it is a stream.
    separator_lines: Option<u8>,
    has_framing: bool,
    pub(crate) extent: Extent,
    /// The line endings since the last text.
    endings: u8,
    /// Whether the current event has more than comments, which only keep a stream alive.
    has_content: bool,
}

impl Body {
    /// `header` looks up a header of the response.
    pub(crate) fn new<'a>(header: impl Fn(&str) -> Option<&'a str>, is_chunked: bool) -> Self {
        let content_type = header("content-type").unwrap_or_default().to_ascii_lowercase();
        let has_length = header("content-length").is_some();
        let is_compressed = header("content-encoding").is_some_and(|coding| coding != "identity");
        let separator_lines = if has_length || is_compressed {
            None
        } else if content_type.starts_with("text/event-stream") {
            Some(2)
        } else {
            LINE_TYPES.iter().any(|name| content_type.contains(name)).then_some(1)
        };
        Self {
            separator_lines,
            has_framing: has_length || is_chunked,
            endings: 1,
            ..Self::default()
        }
    }

    /// Reads content, but not past the end of event number `last`. Returns the length that it has read.
    pub(crate) fn read(&mut self, content: &[u8], last: u16) -> usize {
        self.extent.is_framed |= self.has_framing && !content.is_empty();
        let Some(separator_lines) = self.separator_lines else { return content.len() };
        for (offset, byte) in content.iter().enumerate() {
            match byte {
                _ if self.extent.events == last => return offset,
                b'\r' => {}
                b'\n' => self.endings = self.endings.saturating_add(1),
                _ => self.has_content |= std::mem::take(&mut self.endings) > 0 && *byte != b':',
            }
            if self.endings == separator_lines && std::mem::take(&mut self.has_content) {
                self.extent.events += 1;
            }
        }
        content.len()
    }
}

/// The way in which a body ends early.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ending {
    /// As if it were complete.
    Clean,
    Abrupt,
}

/// A body that is to end early.
pub(crate) struct Cut {
    body: Body,
    last_event: Option<u16>,
}

impl Cut {
    /// Without `last_event`, or if the body is not a stream, it ends in the middle of its first piece.
    pub(crate) fn new(body: Body, last_event: Option<u16>) -> Self {
        Self { last_event: body.separator_lines.and(last_event), body }
    }

    /// Returns the part of the next content that passes, and the ending that follows it, if any.
    pub(crate) fn pass<'a>(&mut self, content: &'a [u8]) -> (&'a [u8], Option<Ending>) {
        let Some(last) = self.last_event else {
            return (&content[..content.len() / 2], content.first().map(|_| Ending::Abrupt));
        };
        let length = self.body.read(content, last);
        (&content[..length], (self.body.extent.events == last).then_some(Ending::Clean))
    }
}
