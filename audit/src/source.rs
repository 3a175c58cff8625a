//! The input of an audit.

use std::fmt;

use holdover_model::event::line::Fields;

/// The events of one log, in the order in which they were written.
pub trait Source {
    /// Returns the next event. The source skips other lines, and reports any that it cannot read.
    /// This may be called again after [`Next::End`].
    fn next(&mut self) -> Next<'_>;
}

/// The result of [`Source::next`].
#[derive(Debug)]
pub enum Next<'a> {
    /// An event, with its line number counted from 1.
    Line(u64, Fields<'a>),
    /// Nothing for now, but more may come.
    Later,
    /// The end of the log.
    End,
}

impl<S: Source + ?Sized> Source for Box<S> {
    fn next(&mut self) -> Next<'_> {
        (**self).next()
    }
}

/// The location of a line.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Place {
    /// The index of the source, counted from 0.
    pub source: usize,
    /// The line number, counted from 1.
    pub line: u64,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {} of file {}", self.line, self.source + 1)
    }
}
