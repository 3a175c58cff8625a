//! The other runnable threads of this process, any of which may have been preempted while it held a lock.

use std::fs;
use std::path::{Path, PathBuf};

use holdover_engine::world::machine;

/// The CPU time after which a thread is assumed to have left its critical section. A tick is 10 ms.
const PROGRESS_TICKS: u64 = 2;

/// Threads that were runnable at one moment, each with its CPU time then.
pub(crate) struct RunnableThreads(Vec<(PathBuf, u64)>);

impl RunnableThreads {
    pub(crate) fn now() -> Self {
        machine::natively(|| {
            // SAFETY: the call takes no arguments.
            let own = unsafe { libc::gettid() }.to_string();
            let threads = fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
            let others = threads.filter(|thread| thread.file_name() != *own);
            let files = others.map(|thread| thread.path().join("stat"));
            Self(files.filter_map(|file| cpu_ticks(&file).map(|ticks| (file, ticks))).collect())
        })
    }

    /// Whether each has since blocked or run for a while. Unlike a timeout, this does not depend on the machine's load.
    pub(crate) fn have_progressed(&mut self) -> bool {
        machine::natively(|| {
            self.0.retain(|(file, then)| {
                cpu_ticks(file).is_some_and(|now| now < then + PROGRESS_TICKS)
            });
        });
        self.0.is_empty()
    }
}

/// The CPU time of a runnable thread, from the fields that `proc_pid_stat(5)` numbers 3, 14 and 15.
fn cpu_ticks(file: &Path) -> Option<u64> {
    let text = fs::read_to_string(file).ok()?;
    let mut fields = text.rsplit_once(") ")?.1.split(' ');
    fields.next().filter(|state| matches!(*state, "R" | "D"))?;
    fields.skip(10).take(2).map(|ticks| ticks.parse::<u64>().ok()).sum()
}
