//! Format detection, and the state that formats keep between lines.

use std::sync::Arc;

use crate::document::{Document, Framed};
use crate::envelope::{Decoded, Unwrapper};
use crate::fragments::{Fragment, Fragments};
use crate::literal::{self, Ready};
use crate::mapping::Mapping;
use crate::problem::{LINE_BYTES_MAX, Problem};
use crate::resemblance::resembles_receipt;
use crate::table::Table;
use crate::text::starts_like_json;

/// Decodes one stream of log lines into records. It does no I/O and reads no clock.
#[derive(Debug, Default)]
pub struct Decoder {
    mapping: Arc<Mapping>,
    lines: u64,
    state: State,
}

#[derive(Debug, Default)]
struct State {
    document: Option<Document>,
    /// Whether a list of documents was opened and not yet closed.
    is_in_list: bool,
    fragments: Fragments,
    table: Option<Box<Table>>,
    /// `None` unless the decoder reads the maps of programming languages.
    literals: Option<literal::Lines>,
}

/// Only this many lines at the start of a stream may be the header of an unknown table.
const TITLE_LINES_MAX: u64 = 8;

impl Decoder {
    /// Creates a decoder for one file or output stream.
    pub fn new(mapping: impl Into<Arc<Mapping>>) -> Self {
        Self { mapping: mapping.into(), ..Self::default() }
    }

    /// Also reads events that a program printed as maps of its language, such as Python's
    /// `{'event': 'charged'}`, and reports those that are malformed.
    #[must_use]
    pub fn with_literals(mut self) -> Self {
        self.state.literals = Some(literal::Lines::default());
        self
    }

    /// Decodes the next line, and calls `emit` for each result that the line completes.
    pub fn push_line(&mut self, line: &[u8], mut emit: impl FnMut(Decoded<'_>)) {
        self.lines += 1;
        let (mapping, reads_literals) = (&*self.mapping, self.state.literals.is_some());
        self.state.bytes(
            line,
            &mut Unwrapper { mapping, emit: &mut emit, line: self.lines, reads_literals },
        );
    }

    /// Ends the stream, and reports any record that is still incomplete.
    pub fn finish(&mut self, mut emit: impl FnMut(Decoded<'_>)) {
        let mut literals = self.state.literals.take();
        let (mapping, reads_literals) = (&*self.mapping, literals.is_some());
        let out = &mut Unwrapper { mapping, emit: &mut emit, line: self.lines, reads_literals };
        if let Some(literals) = &mut literals {
            literals.finish(mapping, &mut |number, ready| self.state.ready(number, &ready, out));
        }
        let State { document, is_in_list, mut fragments, table, .. } =
            std::mem::replace(&mut self.state, State { literals, ..State::default() });
        let document = document.map(|document| document.first_line);
        let row = table.and_then(|table| table.open_row).map(|(line, _)| line);
        if let Some(line) = document.or(row).or(is_in_list.then_some(self.lines)) {
            out.line = line;
            out.report(Problem::Cut);
        }
        for (line, text) in fragments.drain() {
            out.line = line;
            single_line(&text, out);
        }
    }

    /// Counts a line that the caller handled itself.
    #[doc(hidden)]
    #[inline]
    pub fn skip_line(&mut self) {
        self.lines += 1;
    }

    /// Returns whether a line in holdover's own format means the same without this decoder.
    #[doc(hidden)]
    #[inline]
    pub fn can_skip(&self) -> bool {
        self.state.document.is_none()
            && self.state.table.is_none()
            && !self.state.is_in_list
            && self.state.literals.is_none()
            && self.mapping.is_empty()
    }
}

impl State {
    fn bytes(&mut self, line: &[u8], out: &mut Unwrapper<'_>) {
        if line.len() > LINE_BYTES_MAX {
            return out.report(Problem::TooLong(line.len() as u64));
        }
        let zeros = line.iter().take_while(|byte| **byte == 0).count();
        if zeros > 0 {
            out.report(Problem::Zeros(zeros));
        }
        match std::str::from_utf8(&line[zeros..]) {
            Ok(text) => self.text(text, out),
            Err(error) => {
                // Replacement characters could make two names equal, so no event is taken.
                let mut is_receipt = false;
                let reads_literals = out.reads_literals;
                let emit = &mut |decoded: Decoded<'_>| {
                    let is_event = matches!(decoded, Decoded::Record(one) if one.event().is_some());
                    is_receipt |= decoded.is_receipt() || reads_literals && is_event;
                };
                let probe = &mut Unwrapper { emit, ..*out };
                self.text(&String::from_utf8_lossy(&line[zeros..]), probe);
                if is_receipt || self.document.is_some() {
                    out.report(Problem::NoText(error.valid_up_to() + 1));
                } else {
                    (out.emit)(Decoded::Unstructured);
                }
            }
        }
    }

    fn text(&mut self, text: &str, out: &mut Unwrapper<'_>) {
        let number = out.line;
        // Concatenated files have byte order marks in the middle.
        let text = text.trim_start_matches('\u{feff}').trim_end_matches(['\n', '\r']);
        for line in text.split('\r') {
            out.line = number;
            // The decoder frames the rest of a JSON document itself.
            let is_framed = self.document.is_some();
            if let Some(mut literals) = self.literals.take_if(|_| !is_framed) {
                let mapping = out.mapping;
                literals.push(number, line, mapping, &mut |number, ready| {
                    self.ready(number, &ready, out);
                });
                self.literals = Some(literals);
            } else {
                self.line(line, out);
            }
        }
    }

    fn ready(&mut self, number: u64, ready: &Ready<'_>, out: &mut Unwrapper<'_>) {
        out.line = number;
        match ready {
            Ready::Line(line) => self.line(line, out),
            Ready::Unreadable => out.report(literal::unreadable()),
        }
    }

    fn line(&mut self, line: &str, out: &mut Unwrapper<'_>) {
        if let Some(table) = self.table.as_mut().filter(|table| table.open_row.is_some()) {
            return row(table, line, out);
        }
        let line =
            if self.document.is_some() || self.is_in_list { self.frame(line, out) } else { line };
        let trimmed = line.trim_ascii();
        if trimmed.is_empty() {
            return;
        }
        if trimmed.starts_with(['{', '[']) {
            match serde_json::from_str(trimmed) {
                Ok(node) => match self.fragments.docker(&node) {
                    Some(fragment) => self.fragment(&fragment, out),
                    None => out.value(&node, ""),
                },
                Err(error) if error.is_eof() => {
                    let items = trimmed.strip_prefix('[');
                    self.is_in_list = items.is_some();
                    let rest = self.frame(items.unwrap_or(trimmed), out);
                    single_line(rest, out);
                }
                Err(_) => single_line(trimmed, out),
            }
        } else if let Some(fragment) = self.fragments.cri(line) {
            self.fragment(&fragment, out);
        } else {
            self.row_or_text(line, out);
        }
    }

    fn row_or_text(&mut self, line: &str, out: &mut Unwrapper<'_>) {
        let accepts_unknown = self.table.is_none()
            && out.line <= TITLE_LINES_MAX
            && !resembles_receipt(line, out.mapping);
        if let Some(table) = Table::from_header(line, out.mapping, accepts_unknown) {
            self.table = Some(Box::new(table));
            return;
        }
        match self.table.as_mut().filter(|table| table.has_row(line)) {
            Some(table) => row(table, line, out),
            None => out.text_line(line),
        }
    }

    /// Feeds a line to the documents that it continues or starts, and returns the text after them.
    fn frame<'a>(&mut self, mut line: &'a str, out: &mut Unwrapper<'_>) -> &'a str {
        let number = out.line;
        loop {
            out.line = number;
            if self.document.is_none() {
                line = line.trim_start_matches([' ', '\t', ',']);
                if !line.starts_with('{') {
                    self.is_in_list &= line.is_empty();
                    return line.trim_start_matches([']', '}', ',']);
                }
            }
            let mut document =
                self.document.take().unwrap_or_else(|| Document::starting_at(number));
            out.line = document.first_line;
            match document.push(line) {
                _ if document.text.len() > LINE_BYTES_MAX => {
                    out.report(Problem::TooLong(document.text.len() as u64));
                }
                Framed::Incomplete => self.document = Some(document),
                Framed::ListHeader => self.is_in_list = true,
                Framed::Interrupted => {
                    malformed_document(&document.text, out);
                    out.line = number;
                    return line;
                }
                Framed::Complete(rest) => {
                    match serde_json::from_str(&document.text) {
                        Ok(node) => out.value(&node, &document.text),
                        Err(_) => malformed_document(&document.text, out),
                    }
                    line = rest;
                    continue;
                }
            }
            return "";
        }
    }

    fn fragment(&mut self, fragment: &Fragment<'_>, out: &mut Unwrapper<'_>) {
        let Some((line, text)) = self.fragments.push(out.line, fragment, LINE_BYTES_MAX) else {
            return;
        };
        out.line = line;
        if text.len() > LINE_BYTES_MAX {
            out.report(Problem::TooLong(text.len() as u64));
        } else {
            single_line(&text, out);
        }
    }
}

fn row(table: &mut Table, line: &str, out: &mut Unwrapper<'_>) {
    match table.push(out.line, line) {
        Ok(Some(first_line)) => out.line = first_line,
        Ok(None) => return,
        Err(problem) => return out.report(problem),
    }
    let row = match table.row() {
        Ok(row) => row,
        Err(problem) => return out.report(problem),
    };
    // A row that does not fit the header must not hide a receipt.
    let mut is_accounted_for = false;
    let (mapping, number, reads_literals) = (out.mapping, out.line, out.reads_literals);
    let emit = &mut |decoded: Decoded<'_>| {
        is_accounted_for |= decoded.is_receipt();
        (out.emit)(decoded);
    };
    Unwrapper { mapping, emit, line: number, reads_literals }.value(&row, "");
    if !is_accounted_for && resembles_receipt(line, out.mapping) {
        out.text_line(line);
    }
}

/// Decodes a line that no other line continues.
fn single_line(line: &str, out: &mut Unwrapper<'_>) {
    let line = line.trim_ascii();
    match serde_json::from_str::<serde::de::IgnoredAny>(line) {
        _ if line.is_empty() => {}
        // The lost part of a truncated object may have made it a receipt.
        Err(error) if error.is_eof() && starts_like_json(line) => out.report(Problem::json(&error)),
        _ => out.text_line(line),
    }
}

/// Reports a document that is not JSON after all, and recovers the whole lines within it.
fn malformed_document(text: &str, out: &mut Unwrapper<'_>) {
    let Some((first, rest)) = text.split_once('\n') else { return single_line(text, out) };
    match serde_json::from_str::<serde::de::IgnoredAny>(text.trim_end()) {
        Err(error) if error.is_eof() && starts_like_json(text) => out.report(Problem::json(&error)),
        _ if resembles_receipt(text, out.mapping) => out.report(Problem::Text),
        _ => out.text_line(first),
    }
    for (line, number) in
        rest.lines().zip(out.line + 1..).filter(|(line, _)| starts_like_json(line))
    {
        out.line = number;
        out.text_line(line);
    }
}
