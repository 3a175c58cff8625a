//! Finds the user's source line on the stack of each thread.

use holdover_engine::world::guest::SourceLine;

use super::Supervisor;
use crate::program::Program;

impl Supervisor {
    pub(crate) fn source_lines(&mut self, _program: &Program) -> Vec<SourceLine> {
        Vec::new()
    }
}
