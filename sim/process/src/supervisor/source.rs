//! Finds the user's source line on the stack of each thread.

use holdover_engine::fault::ExecutionUnit;
use holdover_engine::world::guest::{FrozenPart, SourceLine};

use super::Supervisor;
use crate::machine::task::{Serial, Thread};
use crate::unwind::{Scope, Stacks};

impl Supervisor {
    pub(crate) fn source_lines(&mut self) -> Vec<SourceLine> {
        let (stacks, mut lines) = (self.stacks(|_| true), Vec::new());
        let view = &self.machine.disk.view;
        for stacks in &stacks {
            lines.extend(stacks.thread_lines(view).into_iter().flatten());
            lines.extend(stacks.task_lines(view));
        }
        if lines.is_empty() {
            lines.extend(stacks.iter().flat_map(|stacks| stacks.library_lines(view)).flatten());
        }
        lines.into_iter().fold(Vec::new(), |mut distinct, mut line| {
            line.caller = None;
            if !distinct.contains(&line) {
                distinct.push(line);
            }
            distinct
        })
    }

    pub(crate) fn stopped_line(&mut self, part: Option<FrozenPart>) -> Option<SourceLine> {
        let is_one_thread = matches!(part, Some((_, ExecutionUnit::Thread, _)));
        let target = match part {
            Some(part) => Some(self.freeze_target(part)?),
            None => None,
        };
        let stacks = self.stacks(|thread| {
            let own = if is_one_thread { thread.serial } else { thread.process };
            target.is_none_or(|target| target == own)
        });
        let view = &self.machine.disk.view;
        for stacks in &stacks {
            let in_thread = stacks.thread_lines(view).into_iter().flatten().next();
            // Another thread may run the tasks.
            let mut in_tasks = if is_one_thread { Vec::new() } else { stacks.task_lines(view) };
            if in_thread.is_some() || !in_tasks.is_empty() {
                // None of several suspended tasks is more stopped than the others.
                return in_thread.or_else(|| in_tasks.pop().filter(|_| in_tasks.is_empty()));
            }
        }
        let mut in_libraries =
            stacks.iter().flat_map(|stacks| stacks.library_lines(view)).flatten();
        // The threads that were not read may have code of the user.
        in_libraries.next().filter(|_| !is_one_thread)
    }

    /// The thread or process that a partial freeze affects, or will affect at the next turn.
    fn freeze_target(&self, (id, unit, nth): FrozenPart) -> Option<Serial> {
        if let Some((_, target)) = self.frozen.get(&id) {
            return *target;
        }
        let tasks = &self.machine.tasks;
        match (unit, nth.map(|nth| nth.wrapping_sub(1) as usize)) {
            (ExecutionUnit::Thread, None) => Some(self.last.0),
            (ExecutionUnit::Thread, Some(index)) => tasks.threads.keys().nth(index).copied(),
            (_, None) => Some(self.last.1),
            (_, Some(index)) => tasks.processes.keys().nth(index).copied(),
        }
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
