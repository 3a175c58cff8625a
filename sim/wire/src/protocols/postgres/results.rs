//! The server's messages, as responses to the client's `Query`, `Execute` and `Sync`.
//!
//! A pipeline or a cursor receives results long before the next `ReadyForQuery`.

use std::collections::VecDeque;
use std::ops::Range;

use sha2::{Digest as _, Sha256};

use crate::codec::{Frame, FrameKind, PENDING_MAX};
use crate::response::{Response, ResponseClass};

/// The most results of one query that are kept, apart from its last.
const RESULTS_MAX: usize = 64;

/// The end of a response.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Awaited {
    /// `ReadyForQuery`.
    Ready,
    /// The end of an `Execute`.
    Rows,
    /// The same, for a portal other than the latest statement's, whose result it must not become.
    EarlierCursor,
}

#[derive(Default)]
pub(super) struct Results {
    awaited: VecDeque<Awaited>,
    /// The offset at which the current response starts.
    start: usize,
    parts: Vec<Response>,
    rows: Sha256,
    row_count: u64,
    /// Whether the current `Execute` is a `COPY FROM STDIN`, during which the server ignores `Sync`.
    is_copying: bool,
}

impl Results {
    /// Returns `None` if too many responses are due.
    pub(super) fn expect(&mut self, awaited: Awaited) -> Option<()> {
        (self.awaited.len() < 2 * PENDING_MAX).then(|| self.awaited.push_back(awaited))
    }

    pub(super) fn is_idle(&self) -> bool {
        self.awaited.is_empty()
    }

    /// The frame of a message that is not a part of a response.
    pub(super) fn aside(&mut self, bytes: Range<usize>) -> Frame {
        self.start = bytes.end;
        Frame { stream: 0, bytes, kind: FrameKind::More }
    }

    pub(super) fn read(&mut self, tag: u8, body: &[u8], bytes: Range<usize>, out: &mut Vec<Frame>) {
        let fields = || body.split(|byte| *byte == 0).map(String::from_utf8_lossy);
        let is_executing = self.awaited.front().is_some_and(|next| *next != Awaited::Ready);
        let is_shown = self.awaited.front() != Some(&Awaited::EarlierCursor);
        self.parts.truncate(RESULTS_MAX + usize::from(!b"CsE".contains(&tag)));
        match tag {
            b'C' if is_shown => self.parts.extend(result(&fields().next().unwrap_or_default())),
            b's' if is_shown => self.parts.extend(result(&format!("SELECT {}", self.row_count))),
            b'D' => {
                self.rows.update(body);
                self.row_count += 1;
            }
            b'E' => {
                let code = fields().find_map(|field| Some(field.strip_prefix('C')?.to_owned()));
                let code = code.unwrap_or_default();
                self.parts.push(Response::new(
                    format!("error {code}"),
                    ResponseClass::Error(code),
                    &[],
                ));
            }
            b'G' => self.is_copying = is_executing && self.awaited.get(1) == Some(&Awaited::Ready),
            _ => {}
        }
        if self.awaited.is_empty() {
            out.push(self.aside(bytes));
        } else if tag == b'Z' || (tag == b'E' && fields().any(|field| field == "VFATAL")) {
            // After an error, the server skips each `Execute` before the next `Sync`.
            while self.awaited.front().is_some_and(|next| *next != Awaited::Ready) {
                if self.parts.is_empty() {
                    self.parts.push(Response::new("skipped", ResponseClass::Empty, &[]));
                }
                out.push(self.respond(&bytes));
            }
            out.push(self.respond(&bytes));
        } else if is_executing && b"CsIE".contains(&tag) {
            out.push(self.respond(&bytes));
            if std::mem::take(&mut self.is_copying) {
                out.push(self.respond(&bytes));
            }
        }
    }

    /// Ends the current response with the message at `last`.
    fn respond(&mut self, last: &Range<usize>) -> Frame {
        self.awaited.pop_front();
        self.row_count = 0;
        let content = self.rows.finalize_reset().into();
        let response = Response { content, ..Response::pipeline(&std::mem::take(&mut self.parts)) };
        let start = std::mem::replace(&mut self.start, last.end).min(last.start);
        Frame { stream: 0, bytes: start..last.end, kind: FrameKind::Response(response) }
    }
}

/// Describes the tag of a completed command, unless the tag only repeats the command.
fn result(tag: &str) -> Option<Response> {
    if tag == "ROLLBACK" {
        // It is also the answer to the `COMMIT` of a failed transaction.
        return Some(Response::new(tag, ResponseClass::Success, &[]));
    }
    let (verb, rows) = tag.rsplit_once(' ')?;
    let rows: u64 = rows.parse().ok()?;
    let kind = match (verb, rows) {
        ("SELECT", 1) => "1 row".into(),
        ("SELECT", _) => format!("{rows} rows"),
        _ => tag.into(),
    };
    let class = if rows == 0 { ResponseClass::Empty } else { ResponseClass::Success };
    Some(Response { row_count: rows, ..Response::new(kind, class, &[]) })
}
