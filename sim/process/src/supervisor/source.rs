//! Finds the user's source line on the stack of each thread.

use holdover_engine::world::guest::SourceLine;

use super::Supervisor;
use crate::machine::task::{Serial, Thread};
use crate::program::Program;
use crate::unwind::{Scope, Stacks};

impl Supervisor {
    pub(crate) fn source_lines(&mut self, _program: &Program) -> Vec<SourceLine> {
        let (stacks, mut lines) = (self.stacks(|_| true), Vec::new());
        let view = &self.machine.disk.view;
        for stacks in &stacks {
            lines.extend(stacks.thread_lines(view).into_iter().flatten());
            lines.extend(stacks.task_lines(view));
        }
        if lines.is_empty() {
            lines.extend(stacks.iter().flat_map(|stacks| stacks.library_lines(view)).flatten());
        }
        lines.into_iter().fold(Vec::new(), |mut distinct, line| {
            if !distinct.contains(&line) {
                distinct.push(line);
            }
            distinct
        })
    }

    /// The stacks of the chosen threads by process, starting with the thread that ran last.
    fn stacks(&mut self, is_chosen: impl Fn(&Thread) -> bool) -> Vec<Stacks> {
        // While a start-up is replayed from an image, the process has not executed the program.
        if self.is_replaying() {
            return Vec::new();
        }
        let threads = self.machine.tasks.threads.values().filter(|thread| is_chosen(thread));
        let mut order: Vec<_> = threads.map(|thread| (thread.serial, thread.process)).collect();
        order.sort_by_key(|(thread, process)| {
            (*process != self.last.1, *process, *thread != self.last.0)
        });
        let processes = order.chunk_by(|one, other| one.1 == other.1).filter_map(|threads| {
            let threads: Vec<Serial> = threads.iter().map(|(thread, _)| *thread).collect();
            self.machine.stacks(&threads, Scope::ThreadsAndTasks)
        });
        processes.collect()
    }
}
