//! What a report is written on: how wide it is, and whether it shows colours.
//!
//! ```
//! use holdover::report::Page;
//!
//! let narrow = Page { columns: 24, ..Page::default() };
//! assert_eq!(narrow.paragraph("  ", "Whoever is late is late."), "  Whoever is late is\n  late.\n");
//! ```

use std::fmt::Display;

use anstyle::{AnsiColor, Style};
use textwrap::{Options, WordSplitter, WrapAlgorithm};

/// Where text is read: on a terminal, in a log, in a file.
///
/// ```
/// use holdover::report::Page;
///
/// let log = Page::default();
/// assert_eq!((log.columns, log.has_colours), (100, false));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Page {
    /// How many columns a line may have.
    pub columns: usize,
    /// Whether text may be coloured.
    pub has_colours: bool,
}

impl Default for Page {
    fn default() -> Self {
        Self { columns: 100, has_colours: false }
    }
}

/// What colours are for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Ink {
    /// What was found.
    Finding,
    /// What goes wrong from outside.
    Fault,
    /// What a finding rests on.
    Ground,
    /// What guides the eye, and is not read.
    Frame,
}

impl Page {
    /// A text in lines that fit, each of which begins with `indent`.
    ///
    /// ```
    /// use holdover::report::Page;
    ///
    /// let told = Page::default().paragraph("> ", "It is closed.");
    /// assert_eq!(told, "> It is closed.\n");
    /// ```
    pub fn paragraph(&self, indent: &str, text: &str) -> String {
        self.hanging(indent, indent, text)
    }

    /// Lines that are there already, those that are too long in several. What goes on stands a little to
    /// the right of where its line begins.
    ///
    /// ```
    /// use holdover::report::Page;
    ///
    /// let narrow = Page { columns: 20, ..Page::default() };
    /// assert_eq!(narrow.lines("plan\n  the shop is closed today"), "plan\n  the shop is closed\n      today\n");
    /// ```
    pub fn lines(&self, text: &str) -> String {
        let fitted = text.lines().map(|line| {
            let told = line.trim_start();
            let indent = &line[..line.len() - told.len()];
            self.hanging(indent, &format!("{indent}    "), told)
        });
        fitted.collect()
    }

    fn hanging(&self, first: &str, indent: &str, text: &str) -> String {
        let options = Options::new(self.columns.max(20))
            .initial_indent(first)
            .subsequent_indent(indent)
            .word_splitter(WordSplitter::NoHyphenation)
            .wrap_algorithm(WrapAlgorithm::FirstFit);
        textwrap::fill(text, options) + "\n"
    }

    /// A text in the colour that it has by its meaning.
    pub(super) fn ink(&self, ink: Ink, text: impl Display) -> String {
        if !self.has_colours {
            return text.to_string();
        }
        let style = match ink {
            Ink::Finding => AnsiColor::Red.on_default().bold(),
            Ink::Fault => AnsiColor::Yellow.on_default(),
            Ink::Ground => Style::new().bold(),
            Ink::Frame => Style::new().dimmed(),
        };
        format!("{style}{text}{style:#}")
    }
}
