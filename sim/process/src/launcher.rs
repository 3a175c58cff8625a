//! Finds launchers: programs that only start the one that does a host's work.
//!
//! The executions of a host's first start form a tree. The real program is the deepest execution
//! whose subtree has all TCP activity and all output, except for what its ancestors printed before
//! it began. Its boot lasts until its first such activity. Costs are counted in intercepted system
//! calls, which do not depend on the machine's load.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use holdover_engine::world::Sight;
use nix::unistd::Pid;

use crate::tracee::{Memory, Status};

/// A launcher is a large part of a boot if it makes this many calls, and this share of all.
const LAUNCHER_CALLS_MIN: u64 = 300;
const LAUNCHER_PERCENT_MIN: u64 = 33;

/// A parent that outlives its child may merely have run a subprocess, unless it has such a name.
const RUNNERS: [&str; 12] = [
    "bundle", "cargo", "go", "hatch", "npm", "npx", "pdm", "pipenv", "pnpm", "poetry", "tsx", "uv",
];

/// Supervisors show calls only while this is not zero.
static WATCHES: AtomicUsize = AtomicUsize::new(0);

/// An intercepted call. It is shown to watchers while the thread is stopped at it.
pub(crate) struct SystemCall {
    pub(crate) process: Pid,
    pub(crate) memory: Memory,
    pub(crate) number: i64,
    pub(crate) first_argument: u64,
    /// The path and the further arguments of an `execve`, with secrets masked.
    pub(crate) command: Option<Vec<String>>,
    /// It listens or connects on the simulated network.
    pub(crate) opens_stream: bool,
}

pub(crate) fn is_watched() -> bool {
    WATCHES.load(Ordering::Relaxed) > 0
}

/// A launcher that makes a host's boots slow.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Launcher {
    pub host: String,
    /// The file that the host's command executes.
    pub path: String,
    /// Its share of the boot's system calls.
    pub percent: u64,
    /// The command of the real program, unless its executable was built during the run.
    pub command: Option<Vec<String>>,
}

/// Watches a world without faults. It has no effect on the run.
#[doc(hidden)]
pub struct LauncherWatch {
    hosts: BTreeMap<String, Tree>,
}

impl Default for LauncherWatch {
    fn default() -> Self {
        WATCHES.fetch_add(1, Ordering::Relaxed);
        Self { hosts: BTreeMap::new() }
    }
}

impl Drop for LauncherWatch {
    fn drop(&mut self) {
        WATCHES.fetch_sub(1, Ordering::Relaxed);
    }
}

impl LauncherWatch {
    /// Call this from `World::watch`.
    pub fn add(&mut self, sight: &Sight<'_>) {
        if let Sight::Shown { host, what, .. } = *sight
            && let Some(call) = what.downcast_ref()
        {
            self.hosts.entry(host.into()).or_default().add(call);
        }
    }

    /// The launchers that are worth removing, by host name.
    pub fn launchers(&self) -> Vec<Launcher> {
        self.hosts.iter().filter_map(|(host, tree)| tree.launcher(host)).collect()
    }
}

#[derive(Default)]
struct Tree {
    /// In the order of their starts, so a parent precedes its children.
    executions: Vec<Execution>,
    /// `None` for a process that does not descend from the first execution.
    processes: BTreeMap<Pid, Option<Process>>,
    /// The execution that made each call. An index into this list serves as a time.
    calls: Vec<u32>,
    /// The pipes that the first execution had as standard output and standard error.
    output: [Option<u64>; 2],
}

struct Process {
    /// `None` until the first process has executed the host's command.
    execution: Option<usize>,
    /// An `execve` whose result is not known yet: its command, and the incarnation before it.
    attempt: Option<(Vec<String>, Option<Vec<u8>>)>,
}

/// One successful `execve`, with the forks that have not executed another program.
struct Execution {
    parent: Option<usize>,
    process: Pid,
    command: Vec<String>,
    is_installed: bool,
    started_at: usize,
    first_stream_at: Option<usize>,
    first_output_at: Option<usize>,
    last_output_at: Option<usize>,
    has_exited: bool,
}

/// The random bytes of the auxiliary vector, which every successful `execve` replaces.
fn incarnation(call: &SystemCall) -> Option<Vec<u8>> {
    let vector = fs::read(format!("/proc/{}/auxv", call.process)).ok()?;
    let words: Vec<_> = vector.as_chunks().0.iter().copied().map(u64::from_ne_bytes).collect();
    let address = words.as_chunks::<2>().0.iter().find(|entry| entry[0] == libc::AT_RANDOM)?[1];
    call.memory.read_array(address, 16).ok()
}

/// False for a process that was restored from an image, whose boot cannot be seen.
fn has_executed_nothing(process: Pid) -> bool {
    fs::read_link(format!("/proc/{process}/exe")).ok() == fs::read_link("/proc/self/exe").ok()
}

fn inode(process: Pid, descriptor: u64) -> Option<u64> {
    fs::metadata(format!("/proc/{process}/fd/{descriptor}")).ok().map(|file| file.ino())
}

impl Tree {
    fn add(&mut self, call: &SystemCall) {
        let (id, now) = (call.process, self.calls.len());
        let process = match self.processes.remove(&id) {
            Some(known) => known,
            None if !self.processes.is_empty() => {
                let parent = self.processes.get(&Status::of(id).parent()).and_then(Option::as_ref);
                parent.map(|parent| Process { execution: parent.execution, attempt: None })
            }
            None if call.command.is_some() && has_executed_nothing(id) => {
                self.output = [1, 2].map(|descriptor| inode(id, descriptor));
                Some(Process { execution: None, attempt: None })
            }
            None => return,
        };
        let Some(process) = self.processes.entry(id).or_insert(process) else { return };
        if let Some((command, before)) = process.attempt.take()
            && incarnation(call) != before
        {
            self.executions.push(Execution::new(process.execution, id, command, now));
            process.execution = Some(self.executions.len() - 1);
        }
        process.attempt = call.command.clone().map(|command| (command, incarnation(call)));
        let Some(index) = process.execution else { return };
        self.calls.push(index as u32);
        let execution = &mut self.executions[index];
        match (call.number, call.first_argument) {
            _ if call.opens_stream => _ = execution.first_stream_at.get_or_insert(now),
            (libc::SYS_write | libc::SYS_writev, descriptor @ (1 | 2))
                if self.output.contains(&inode(id, descriptor)) =>
            {
                execution.first_output_at.get_or_insert(now);
                execution.last_output_at = Some(now);
            }
            (libc::SYS_exit_group, _) => execution.has_exited |= execution.process == id,
            _ => {}
        }
    }

    fn is_within(&self, execution: usize, ancestor: usize) -> bool {
        std::iter::successors(Some(execution), |index| self.executions[*index].parent)
            .any(|index| index == ancestor)
    }

    fn real_program(&self) -> Option<usize> {
        let all = || self.executions.iter().enumerate();
        let (latest, _) = all()
            .filter_map(|(index, one)| Some((index, one.first_stream_at.max(one.last_output_at)?)))
            .max_by_key(|(_, at)| *at)?;
        let mut candidates =
            std::iter::successors(Some(latest), |index| self.executions[*index].parent);
        candidates.find(|&candidate| {
            let started_at = self.executions[candidate].started_at;
            all().all(|(index, one)| {
                let is_banner = |at| at < started_at && self.is_within(candidate, index);
                one.first_stream_at.is_none() && one.last_output_at.is_none_or(is_banner)
                    || self.is_within(index, candidate)
            })
        })
    }

    fn launcher(&self, host: &str) -> Option<Launcher> {
        let index = self.real_program().filter(|index| *index > 0)?;
        let (first, real) = (&self.executions[0], &self.executions[index]);
        let stays = real.process != first.process;
        let name = Path::new(&first.command[0]).file_name()?;
        if stays && real.has_exited && !RUNNERS.iter().any(|runner| name == *runner) {
            return None;
        }
        let is_real: Vec<_> =
            (0..self.executions.len()).map(|other| self.is_within(other, index)).collect();
        let subtree = self.executions.iter().zip(&is_real).filter(|(_, is_real)| **is_real);
        let booted_at = subtree
            .flat_map(|(one, _)| [one.first_stream_at, one.first_output_at])
            .flatten()
            .min()?;
        let boot = &self.calls[..=booted_at];
        let real_calls =
            boot.iter().filter(|execution| is_real[**execution as usize]).count() as u64;
        let launcher_calls = boot.len() as u64 - real_calls;
        let percent = 100 * launcher_calls / boot.len() as u64;
        (launcher_calls >= LAUNCHER_CALLS_MIN && percent >= LAUNCHER_PERCENT_MIN).then(|| {
            Launcher {
                host: host.into(),
                path: first.command[0].clone(),
                percent,
                command: real.is_installed.then(|| real.command.clone()),
            }
        })
    }
}

impl Execution {
    fn new(parent: Option<usize>, process: Pid, command: Vec<String>, started_at: usize) -> Self {
        let directory = fs::read_link(format!("/proc/{process}/cwd")).unwrap_or_default();
        Self {
            parent,
            process,
            is_installed: directory.join(&command[0]).exists(),
            command,
            started_at,
            first_stream_at: None,
            first_output_at: None,
            last_output_at: None,
            has_exited: false,
        }
    }
}
