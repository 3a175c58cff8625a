//! Assembly of maps that span lines, and the exclusion of source code that a stack trace quotes.

use super::search::{Rewritten, rewrite};
use crate::mapping::Mapping;

/// Each line of a map is parsed with all earlier ones, so their number is limited.
const HELD_LINES_MAX: usize = 2_000;

/// The state of one stream.
#[derive(Debug, Default)]
pub(crate) struct Lines {
    held: Option<Held>,
    source: Source,
}

/// The lines of a map that has not ended yet.
#[derive(Debug)]
struct Held {
    first_line: u64,
    lines: usize,
    text: String,
}

/// The lines that quote source code after a stack trace's location.
#[derive(Clone, Copy, Debug, Default)]
enum Source {
    #[default]
    None,
    /// Python indents them.
    Indented,
    /// Node prints one.
    NextLine,
}

/// Input for the decoder.
pub(crate) enum Ready<'a> {
    Line(&'a str),
    Unreadable,
}

/// Receives input with its line number.
type Sink<'a> = &'a mut dyn FnMut(u64, Ready<'_>);

impl Lines {
    pub(crate) fn push(&mut self, number: u64, line: &str, mapping: &Mapping, sink: Sink<'_>) {
        let plain;
        let line = if line.contains('\x1b') {
            plain = anstream::adapter::strip_str(line).to_string();
            &plain
        } else {
            line
        };
        if let Some(held) = &mut self.held
            && line.starts_with([' ', '\t', '}', ']', ')'])
            && held.lines < HELD_LINES_MAX
        {
            held.text.extend(["\n", line]);
            held.lines += 1;
            let may_end = held.lines == 2 || line.contains(['}', ']', ')']);
            if may_end && !matches!(rewrite(&held.text, mapping), Rewritten::Incomplete { .. }) {
                self.finish(mapping, sink);
            }
            return;
        }
        self.finish(mapping, sink);
        if self.is_source(line) {
            return sink(number, Ready::Line(line));
        }
        match rewrite(line, mapping) {
            // Printers break a line only at these characters. Any other line was cut short.
            Rewritten::Incomplete { .. }
                if line.trim_end().ends_with([',', '{', '[', '(', '\'', '"']) =>
            {
                self.held = Some(Held { first_line: number, lines: 1, text: line.into() });
            }
            rewritten => deliver(number, line, rewritten, sink),
        }
    }

    /// Ends the map that is being held, if any.
    pub(crate) fn finish(&mut self, mapping: &Mapping, sink: Sink<'_>) {
        if let Some(Held { first_line, text, .. }) = self.held.take() {
            deliver(first_line, &text, rewrite(&text, mapping), sink);
        }
    }

    /// Returns whether a line is quoted source code, and notes whether it announces some.
    pub(crate) fn is_source(&mut self, line: &str) -> bool {
        let is_source = match self.source {
            Source::None => false,
            Source::Indented => line.starts_with("  "),
            Source::NextLine => true,
        };
        let is_script = line.rsplit_once(':').is_some_and(|(file, number)| {
            let endings = [".js", ".cjs", ".mjs", ".ts", "[eval]"];
            number.parse::<u32>().is_ok()
                && (file.starts_with(['/', '[']) || file.starts_with("file://"))
                && !file.contains(' ')
                && endings.iter().any(|ending| file.ends_with(ending))
        });
        self.source = match self.source {
            _ if line.trim_start_matches([' ', '|']).starts_with("File \"") => Source::Indented,
            Source::Indented if is_source => Source::Indented,
            _ if is_script => Source::NextLine,
            _ => Source::None,
        };
        is_source
    }
}

fn deliver(first_line: u64, text: &str, rewritten: Rewritten, sink: Sink<'_>) {
    let mut lines = |text: &str| {
        (first_line..)
            .zip(text.split('\n'))
            .for_each(|(number, line)| sink(number, Ready::Line(line)));
    };
    match rewritten {
        Rewritten::Changed(text) => lines(&text),
        Rewritten::Unchanged | Rewritten::Incomplete { is_event: false } => lines(text),
        // The decoder assembles JSON that spans lines, however it is indented.
        Rewritten::Incomplete { .. }
            if serde_json::from_str::<serde::de::IgnoredAny>(text)
                .is_err_and(|error| error.is_eof()) =>
        {
            lines(text);
        }
        Rewritten::Incomplete { .. } | Rewritten::Unreadable => sink(first_line, Ready::Unreadable),
    }
}
