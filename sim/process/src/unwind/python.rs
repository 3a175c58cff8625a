//! The stacks of `CPython`, read with py-spy.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use nix::unistd::Pid;
use py_spy::config::LockingStrategy;
use py_spy::python_process_info::PythonProcessInfo;
use py_spy::{Config, PythonSpy};

use super::coroutine;
use super::files::{self, Packages};
use super::frame::{Frame, Origin, Stack};
use super::process::Process;

/// Attaching takes long, and fails every time for a version that py-spy does not know.
const FAILURES_MAX: u32 = 3;

#[derive(Default)]
pub(super) struct Python {
    /// The arguments are part of the key, because `execve` keeps the id.
    interpreters: BTreeMap<(Pid, Vec<String>), Interpreter>,
    packages: Packages,
}

#[derive(Default)]
struct Interpreter {
    spy: Option<PythonSpy>,
    /// The failed attempts in a row.
    failures: u32,
}

pub(super) fn is_python(process: &Process<'_>) -> bool {
    process.name().starts_with("python") || process.has_library("libpython")
}

impl Python {
    /// The stack of each thread, by its `pthread_t`.
    pub(super) fn threads(&mut self, process: &Process<'_>) -> Option<BTreeMap<u64, Stack>> {
        let key = (process.id, process.arguments.clone());
        let interpreter = self.interpreters.entry(key).or_default();
        if interpreter.failures == FAILURES_MAX {
            return None;
        }
        interpreter.failures += 1;
        let mut spy = interpreter.spy.take().or_else(|| attach(process.id))?;
        let traces = spy.get_stack_traces().ok()?;
        *interpreter = Interpreter { spy: Some(spy), failures: 0 };
        let stacks = traces.into_iter().map(|trace| {
            let frames = trace.frames.into_iter().map(|it| (it.filename, it.line, it.name));
            (trace.thread_id, self.stack(process, frames))
        });
        Some(stacks.collect())
    }

    /// The stacks of the suspended coroutines, after [`threads`](Self::threads).
    pub(super) fn tasks(&mut self, process: &Process<'_>) -> Option<Vec<Stack>> {
        let spy = self.interpreters.get(&(process.id, process.arguments.clone()))?.spy.as_ref()?;
        let class = *PythonProcessInfo::new(&spy.process).ok()?.get_symbol("PyCoro_Type")?;
        let chains = coroutine::chains(process, (spy.version.major, spy.version.minor), class)?;
        Some(chains.into_iter().map(|chain| self.stack(process, chain.into_iter())).collect())
    }

    fn stack(
        &mut self,
        process: &Process<'_>,
        frames: impl Iterator<Item = (String, i32, String)>,
    ) -> Stack {
        let frames = frames.map(|(file, line, function)| {
            let path = if file.starts_with('<') {
                PathBuf::from(file)
            } else {
                process.directory.join(file).components().collect()
            };
            let line = u32::try_from(line).ok().filter(|line| *line > 0);
            let mut frame = Frame { origin: Origin::Runtime, path, line, function, built_s: None };
            frame.origin = self.origin(process, &frame);
            frame
        });
        Stack(frames.collect())
    }

    fn origin(&mut self, process: &Process<'_>, frame: &Frame) -> Origin {
        let path = &frame.path;
        let has = |name: &str| path.iter().any(|part| part == name);
        if path.is_relative() {
            let is_command = path.as_os_str() == "<string>" && runs_command(process);
            if is_command { Origin::User } else { Origin::Runtime }
        } else if has("site-packages") || has("dist-packages") {
            Origin::Library
        } else if is_in_standard_library(path) {
            let function = frame.function.rsplit('.').next().unwrap_or_default();
            let runs_loop = path.ends_with("asyncio/runners.py") && function == "run"
                || path.ends_with("asyncio/base_events.py") && function == "run_forever";
            if runs_loop { Origin::EventLoop } else { Origin::Runtime }
        } else if is_entry_point(process, frame) {
            Origin::Runtime
        } else if self.packages.contain(process.view, path) {
            Origin::Library
        } else {
            Origin::User
        }
    }
}

fn attach(process: Pid) -> Option<PythonSpy> {
    let config = Config {
        // The threads are stopped already, and can have only one tracer.
        blocking: LockingStrategy::NonBlocking,
        collect_thread_names: false,
        full_filenames: true,
        ..Config::default()
    };
    PythonSpy::new(process.as_raw(), &config).ok()
}

/// Whether the user has passed the program with `-c`. Otherwise `<string>` is generated code.
fn runs_command(process: &Process<'_>) -> bool {
    let mut rest =
        process.arguments.iter().skip(1).skip_while(|it| it.starts_with('-') && *it != "-c");
    rest.next().is_some_and(|option| option == "-c")
        && rest.next().is_some_and(|command| !command.contains("from multiprocessing."))
}

fn is_in_standard_library(path: &Path) -> bool {
    let parts: Vec<_> = path.components().map(Component::as_os_str).collect();
    parts.windows(2).any(|pair| {
        let version = pair[1].to_str().and_then(|name| name.strip_prefix("python"));
        (pair[0] == "lib" || pair[0] == "lib64")
            && version.is_some_and(|version| version.starts_with(['2', '3']))
    })
}

/// Whether a frame is in a script that an installer has generated, such as `bin/gunicorn`.
fn is_entry_point(process: &Process<'_>, Frame { path, line, function, .. }: &Frame) -> bool {
    function == "<module>"
        && path.extension().is_none()
        && path.parent().is_some_and(|parent| parent.ends_with("bin"))
        && line
            .and_then(|line| files::line_text(process.view, path, line))
            .is_some_and(|text| text.starts_with("sys.exit("))
}
