//! Reads the stacks of a host's threads.

use holdover_engine::world::guest::{Kernel, SourceLine};

use super::Machine;
use super::task::{Serial, Thread};
use crate::unwind::{Scope, Stacks, preload, watches_reads};

impl Machine {
    /// The stacks of the chosen threads, which belong to one process.
    pub(crate) fn stacks(&mut self, threads: &[Serial], scope: Scope) -> Option<Stacks> {
        let id = self.tasks.processes.get(&self.tasks.threads.get(threads.first()?)?.process)?.id;
        let threads = threads.iter().map(|serial| Some(&self.tasks.threads.get(serial)?.tracee));
        let threads: Vec<_> = threads.collect::<Option<_>>().filter(|_| !self.watches_reads())?;
        self.tasks.unwinder.read(&self.disk.view, id, &threads, scope)
    }

    /// The line for which the thread whose turn it is writes to the socket with this stand-in.
    pub(crate) fn writing_line(
        &mut self,
        kernel: &Kernel,
        thread: &Thread,
        stand_in: u64,
    ) -> Option<SourceLine> {
        let id = self.tasks.processes.get(&thread.process)?.id;
        if !preload::has_script(id) {
            return self.calling_line(thread);
        }
        if !kernel.is_instrumented() {
            kernel.ask_for_instrumentation();
        }
        self.tasks.unwinder.announcements.line(&self.disk.view, id, stand_in)
    }

    /// The line from which the thread whose turn it is makes its system call.
    fn calling_line(&mut self, thread: &Thread) -> Option<SourceLine> {
        let id = self.tasks.processes.get(&thread.process).filter(|_| !self.watches_reads())?.id;
        let (view, unwinder) = (&self.disk.view, &mut self.tasks.unwinder);
        let stacks = unwinder.read(view, id, &[&thread.tracee], Scope::Threads)?;
        stacks.thread_lines(view).pop()?.or_else(|| {
            stacks.library_lines(view).pop()??;
            // A library's line counts only if the other threads have none of the user's either.
            let others = self.tasks.threads.values().filter(|it| it.process == thread.process);
            let all: Vec<_> = others.map(|other| &other.tracee).chain([&thread.tracee]).collect();
            unwinder.read(view, id, &all, Scope::Threads)?.library_lines(view).pop()?
        })
    }

    fn watches_reads(&self) -> bool {
        self.tasks.processes.values().any(|process| watches_reads(process.id))
    }
}
