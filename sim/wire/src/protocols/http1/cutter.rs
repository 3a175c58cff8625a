//! A response that ends early.

use super::framer::Framer;
use super::reader::Piece;
use crate::body::{Body, Cut, Ending};

const LAST_CHUNK: &[u8] = b"0\r\n\r\n";

/// The state of a response after some of its bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Progress {
    /// More of it will pass.
    Passing,
    /// It has been cut, and the client's connection must close.
    Cut,
    /// It was too short to be cut.
    Complete,
}

/// Rewrites one response.
#[derive(Default)]
pub struct Cutter {
    last_event: Option<u16>,
    /// Present from the final head on.
    cut: Option<Cut>,
    /// Chunks are framed anew, because an event may end inside one.
    is_chunked: bool,
}

impl Cutter {
    /// A stream ends cleanly after `last_event`. Any other body is left incomplete.
    pub fn new(last_event: Option<u16>) -> Self {
        Self { last_event, ..Self::default() }
    }

    /// Consumes the server's `bytes` up to the cut or the response's end, and appends the client's to `out`.
    pub fn pass(&mut self, framer: &mut Framer, bytes: &mut &[u8], out: &mut Vec<u8>) -> Progress {
        while !bytes.is_empty() {
            let start = *bytes;
            let piece = framer.read_response(bytes);
            let is_final_head = piece.is_final_head();
            if self.cut.is_none() {
                out.extend(&start[..start.len() - bytes.len()]);
            }
            match piece {
                Piece::Head(head) if is_final_head => {
                    self.is_chunked = head.is_chunked() && !framer.responses.has_finished();
                    let body = Body::new(|name| head.header(name), self.is_chunked);
                    self.cut = Some(Cut::new(body, self.last_event));
                }
                Piece::Body(content) if self.is_cut_in(content, out) => return Progress::Cut,
                Piece::NotHttp => return Progress::Complete,
                Piece::Head(_) | Piece::Body(_) | Piece::Other => {}
            }
            if self.cut.is_some() && framer.responses.has_finished() {
                self.end_cleanly(out);
                return Progress::Complete;
            }
        }
        Progress::Passing
    }

    fn is_cut_in(&mut self, content: &[u8], out: &mut Vec<u8>) -> bool {
        let Some((passed, ending)) = self.cut.as_mut().map(|cut| cut.pass(content)) else {
            return false;
        };
        if self.is_chunked && !passed.is_empty() {
            out.extend([format!("{:x}\r\n", passed.len()).as_bytes(), passed, b"\r\n"].concat());
        } else {
            out.extend(passed);
        }
        if ending == Some(Ending::Clean) {
            self.end_cleanly(out);
        }
        ending.is_some()
    }

    fn end_cleanly(&self, out: &mut Vec<u8>) {
        if self.is_chunked {
            out.extend(LAST_CHUNK);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EVENTS: &str = "Content-Type: text/event-stream";

    fn cut(headers: &str, body: &str, last_event: Option<u16>, size: usize) -> (String, Progress) {
        let head = format!("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n{headers}\r\n\r\n");
        let (mut framer, mut cutter) = (Framer::default(), Cutter::new(last_event));
        let (response, mut out) = (format!("{head}{body}"), Vec::new());
        let pieces = response.as_bytes().chunks(size);
        let end = pieces
            .map(|mut piece| cutter.pass(&mut framer, &mut piece, &mut out))
            .find(|progress| *progress != Progress::Passing);
        (String::from_utf8(out).unwrap().strip_prefix(&head).unwrap().into(), end.unwrap())
    }

    #[test]
    fn a_stream_ends_between_events_however_it_is_split() {
        for (headers, kept) in [
            (EVENTS, ": ping\n\nid: 1\ndata: a\n\ndata: b\r\n\r\n"),
            ("Content-Type: application/x-ndjson", "{}\n\n{}\n"),
        ] {
            for size in 1..150 {
                let body = format!("{kept}more\n\n");
                assert_eq!(cut(headers, &body, Some(2), size), (kept.into(), Progress::Cut));
            }
        }
    }

    #[test]
    fn only_a_stream_without_a_length_ends_with_valid_framing() {
        let chunked = &format!("{EVENTS}\r\nTransfer-Encoding: chunked");
        let whole = "8\r\na\n\nbcd\n\n\r\n0\r\n\r\n";
        for (last_event, expected, end) in [
            (Some(0), "0\r\n\r\n", Progress::Cut),
            (Some(1), "3\r\na\n\n\r\n0\r\n\r\n", Progress::Cut),
            (Some(3), whole, Progress::Complete),
            (None, "4\r\na\n\nb\r\n", Progress::Cut),
        ] {
            assert_eq!(cut(chunked, whole, last_event, 999), (expected.into(), end));
        }
        assert_eq!(cut("Transfer-Encoding: chunked", whole, Some(1), 999).0, "4\r\na\n\nb\r\n");
        assert_eq!(cut("Content-Length: 4", "abcd", None, 999), ("ab".into(), Progress::Cut));
        assert_eq!(cut("Content-Length: 0", "", None, 999).1, Progress::Complete);
    }
}
