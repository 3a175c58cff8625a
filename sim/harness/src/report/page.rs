//! Line wrapping and colours for text reports.

use std::fmt::Display;

use anstyle::{AnsiColor, Style};
use holdover_events::text::printable;
use textwrap::{Options, WordSplitter, WrapAlgorithm};

/// The width and colour support of a terminal, log or file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Page {
    /// The maximum line width.
    pub columns: usize,
    /// Whether to emit ANSI colours.
    pub has_colours: bool,
}

impl Default for Page {
    fn default() -> Self {
        Self { columns: 100, has_colours: false }
    }
}

/// The meaning of a colour.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Ink {
    /// The finding.
    Finding,
    /// An injected fault.
    Fault,
    /// An event that is evidence for the finding.
    Evidence,
    /// Timestamps and legends.
    Frame,
}

impl Page {
    /// Wraps `text` and starts each line with `indent`. Control characters are escaped.
    pub fn paragraph(&self, indent: &str, text: &str) -> String {
        self.hanging(indent, indent, text)
    }

    /// Wraps each line of `text`, indenting its continuation lines. Control characters are escaped.
    pub fn lines(&self, text: &str) -> String {
        let fitted = text.lines().map(|line| {
            let content = line.trim_start();
            let indent = &line[..line.len() - content.len()];
            self.hanging(indent, &format!("{indent}    "), content)
        });
        fitted.collect()
    }

    /// Like [`lines`](Self::lines), for the item of a list. Its further lines are aligned after the `marker`.
    pub(super) fn item(&self, marker: &str, text: &str) -> String {
        let indent = " ".repeat(marker.len());
        let markers = std::iter::once(marker).chain(std::iter::repeat(&*indent));
        markers
            .zip(text.split('\n'))
            .map(|(marker, line)| self.hanging(marker, &indent, line))
            .collect()
    }

    fn hanging(&self, first: &str, indent: &str, text: &str) -> String {
        let options = Options::new(self.columns.max(20))
            .initial_indent(first)
            .subsequent_indent(indent)
            .word_splitter(WordSplitter::NoHyphenation)
            .wrap_algorithm(WrapAlgorithm::FirstFit);
        // Escaping changes widths, and wrapping can move a `::` to the start of a line.
        printable(&textwrap::fill(&printable(text), options)) + "\n"
    }

    /// Colours `text` if colours are enabled.
    pub(super) fn ink(&self, ink: Ink, text: impl Display) -> String {
        if !self.has_colours {
            return text.to_string();
        }
        let style = match ink {
            Ink::Finding => AnsiColor::Red.on_default().bold(),
            Ink::Fault => AnsiColor::Yellow.on_default(),
            Ink::Evidence => Style::new().bold(),
            Ink::Frame => Style::new().dimmed(),
        };
        format!("{style}{text}{style:#}")
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn continuation_lines_are_indented() {
        let narrow = Page { columns: 20, ..Page::default() };
        assert_eq!(
            narrow.lines("plan\n  the shop is closed today"),
            "plan\n  the shop is closed\n      today\n"
        );
    }
}
