//! A line of source code, and its relation to a fault.

use std::fmt;

use crate::fault::ExecutionUnit;

/// The id, unit and ordinal of a [`FreezeOne`](crate::fault::Fault::FreezeOne).
#[doc(hidden)]
pub type FrozenPart = (u64, ExecutionUnit, Option<u32>);

/// The innermost line of the user's own code on a thread's stack.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct SourceLine {
    /// The path, relative to the program's working directory if it lies inside it. Without debug
    /// information, the name of the executable or library.
    pub file: String,
    /// The line number, if it is known.
    pub line: Option<u32>,
    /// The name of the function.
    pub function: String,
    /// The trimmed text of the line, if the file is readable.
    pub text: Option<String>,
    /// The line of the user's code that has called this function, without its text. A project's requests often
    /// share one wrapper, which says little by itself.
    pub caller: Option<Box<Self>>,
}

impl SourceLine {
    /// Creates a location without its text.
    pub fn new(file: String, line: Option<u32>, function: String) -> Self {
        Self { file, line, function, text: None, caller: None }
    }
}

impl fmt::Display for SourceLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { file, line, function, .. } = self;
        match line {
            Some(line) => write!(f, "{file}:{line} in {function}"),
            None => write!(f, "{function} in {file}"),
        }
    }
}

/// The line at which a program stood when a fault was injected.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FaultLocation {
    /// The index in [`World::faults_fired`](crate::world::World::faults_fired).
    pub fired_index: usize,
    /// The program's host.
    pub host: String,
    /// The line.
    pub line: SourceLine,
}
