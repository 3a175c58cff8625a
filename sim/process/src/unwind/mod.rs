//! Finds the user's source lines on the stacks of stopped threads.
//!
//! It only reads registers, memory and files, so a run does not notice it. [`preload`] is the exception.

mod authorship;
mod binary;
mod call_frames;
mod coroutine;
mod files;
mod frame;
mod native;
pub(crate) mod preload;
mod process;
mod python;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use holdover_engine::world::guest::SourceLine;
use nix::unistd::Pid;

use crate::arch::processor::thread_pointer;
use crate::sandbox::View;
use crate::tracee::Tracee;
use frame::{Frame, Origin, Stack};
use native::Native;
use process::Process;
pub(crate) use process::watches_reads;
use python::Python;

/// A `pthread_t` points to a structure that starts or ends at the thread pointer.
const PTHREAD_BYTES_MAX: u64 = 4096;

/// Keeps what it has learned about files and interpreters. It is empty until its first use.
#[derive(Default)]
pub(crate) struct Unwinder {
    python: Python,
    native: Native,
    pub(crate) announcements: preload::Announcements,
}

/// The stacks of some threads of one process.
pub(crate) struct Stacks {
    /// In the order in which they were requested.
    threads: Vec<Stack>,
    /// Suspended coroutines and goroutines.
    tasks: Vec<Stack>,
    directory: PathBuf,
}

/// The extent of [`Unwinder::read`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    Threads,
    ThreadsAndTasks,
}

impl Unwinder {
    /// Reads the stacks of threads that belong to the process `id`.
    pub(crate) fn read(
        &mut self,
        view: &View,
        id: Pid,
        threads: &[&Tracee],
        scope: Scope,
    ) -> Option<Stacks> {
        let process = Process::of(id, threads.first()?.memory(), view)?;
        // The libraries parse whatever the program has in its memory and files.
        catch_unwind(AssertUnwindSafe(|| self.unwind(process, threads, scope))).ok()?
    }

    fn unwind(
        &mut self,
        process: Process<'_>,
        threads: &[&Tracee],
        scope: Scope,
    ) -> Option<Stacks> {
        let has_tasks = scope == Scope::ThreadsAndTasks;
        let (threads, tasks): (Vec<_>, _) = if python::is_python(&process) {
            let mut stacks = self.python.threads(&process)?;
            let threads = threads.iter().map(|thread| {
                let pointer = thread_pointer(thread.id).ok()?;
                let (&id, _) = stacks
                    .range(pointer.saturating_sub(PTHREAD_BYTES_MAX)..=pointer)
                    .next_back()?;
                stacks.remove(&id)
            });
            let threads: Vec<_> = threads.map(Option::unwrap_or_default).collect();
            let has_loop = threads.iter().any(|it| it.innermost(Origin::EventLoop).is_some());
            (threads, (has_tasks && has_loop).then(|| self.python.tasks(&process)))
        } else if authorship::is_foreign(&process) {
            return None;
        } else {
            let registers = threads.iter().map(|thread| thread.current_registers().ok());
            let threads = registers.map(|it| Some(self.native.thread(&process, &it?)));
            let threads = threads.map(Option::unwrap_or_default).collect();
            (threads, has_tasks.then(|| self.native.goroutines(&process)))
        };
        let tasks = tasks.flatten().unwrap_or_default();
        Some(Stacks { threads, tasks, directory: process.directory })
    }
}

impl Stacks {
    /// The line of the user's code that each thread is executing.
    pub(crate) fn thread_lines(&self, view: &View) -> Vec<Option<SourceLine>> {
        let frames = self.threads.iter().map(Stack::user_frames);
        frames.map(|frames| line_with_callers(view, &self.directory, &frames)).collect()
    }

    /// The distinct lines of the user's code at which tasks are suspended. If there are none, the
    /// lines that have entered an event loop.
    pub(crate) fn task_lines(&self, view: &View) -> Vec<SourceLine> {
        let mut frames: Vec<_> =
            self.tasks.iter().filter_map(|stack| stack.innermost(Origin::User)).collect();
        if frames.is_empty() {
            let idle =
                self.threads.iter().filter(|it| it.innermost_in_task(Origin::User).is_none());
            frames.extend(idle.filter_map(|stack| stack.innermost(Origin::User)));
        }
        // Addresses and scheduling would otherwise decide the order.
        frames.sort_by_key(|frame| (&frame.path, frame.line, &frame.function));
        frames.dedup();
        frames.into_iter().map(|frame| self.line(view, frame)).collect()
    }

    /// The innermost line of a library in each thread. Empty if any stack has code of the user.
    pub(crate) fn library_lines(&self, view: &View) -> Vec<Option<SourceLine>> {
        if self.threads.iter().chain(&self.tasks).any(|it| it.innermost(Origin::User).is_some()) {
            return Vec::new();
        }
        let frames = self.threads.iter().map(|stack| stack.innermost(Origin::Library));
        frames.map(|frame| Some(self.line(view, frame?))).collect()
    }

    fn line(&self, view: &View, frame: &Frame) -> SourceLine {
        source_line(view, &self.directory, frame)
    }
}

/// Describes the first of some frames, each of which the next has called.
fn line_with_callers(view: &View, directory: &Path, frames: &[&Frame]) -> Option<SourceLine> {
    let (frame, callers) = frames.split_first()?;
    let mut line = source_line(view, directory, frame);
    if let Some(mut caller) = line_with_callers(view, directory, callers) {
        caller.text = None;
        line.caller = Some(Box::new(caller));
    }
    Some(line)
}

/// Describes a frame of a process with this working directory.
fn source_line(view: &View, directory: &Path, frame: &Frame) -> SourceLine {
    let Frame { path, line, function, built_s, .. } = frame;
    let inside = path.strip_prefix(directory).ok();
    let file = inside.filter(|_| directory != Path::new("/")).unwrap_or(path);
    let mut found = SourceLine::new(file.display().to_string(), *line, function.clone());
    let is_current = || built_s.is_none_or(|built_s| !files::is_newer(view, path, built_s));
    if let Some(line) = line.filter(|_| path.is_absolute() && is_current()) {
        found.text = files::line_text(view, path, line);
    }
    found
}
