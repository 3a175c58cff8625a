//! Follows a tree of processes from its start, for as long as an image of it may be taken.

use std::collections::BTreeMap;
use std::sync::Arc;

use holdover_engine::world::guest::Kernel;

use super::{Descent, Stage, Supervisor};
use crate::image::{Ancestry, Exec, Lineage, add_filter};
use crate::machine::disk::lookups::Lookups;
use crate::machine::disk::stamp::Inode;
use crate::machine::startup_log::StartupLog;
use crate::machine::task::{Serial, Thread};
use crate::syscall::startup::allows_checkpoint;
use crate::syscall::{Call, lookups};

/// The flags of a `clone` that shares nothing with its parent, at least after `execve`.
const FORKS: [i32; 2] = [libc::SIGCHLD, libc::SIGCHLD | libc::CLONE_VFORK | libc::CLONE_VM];
const ID_FLAGS: i32 =
    libc::CLONE_CHILD_CLEARTID | libc::CLONE_CHILD_SETTID | libc::CLONE_PARENT_SETTID;

impl Supervisor {
    /// Begins to follow `root`, which has not run yet.
    pub(super) fn begin_descent(
        &mut self,
        root: Serial,
        streams: [Inode; 3],
        lookups: Option<Lookups>,
    ) {
        let machine = &self.machine;
        let lineage = Lineage { started_ns: machine.clock.now_ns(), ..Lineage::default() };
        let processes = BTreeMap::from([(root, lineage)]);
        self.descent = Some(Descent {
            root,
            ancestry: Ancestry { processes, streams, last_stand_in: machine.stand_ins.last_id() },
            attempt: None,
            usage: self.usage(),
            was_pristine: machine.disk.is_pristine(),
            latest_image: None,
        });
        self.machine.startup_log = Some(StartupLog::new(&self.machine.disk, lookups));
    }

    pub(in crate::supervisor) fn end_descent(&mut self) {
        self.descent = None;
        self.machine.startup_log = None;
    }

    /// Records what a call is about to use. Returns whether the thread has stopped only for that.
    pub(in crate::supervisor) fn note_call(
        &mut self,
        kernel: &Kernel,
        thread: &mut Thread,
    ) -> bool {
        if let Some(descent) = &mut self.descent {
            if thread.tracee.number() == libc::SYS_execve {
                descent.attempt = Exec::read(&thread.tracee);
            }
            let is_root = thread.process == descent.root;
            let stage = self.startup.as_ref().map(|startup| startup.stage);
            let mut call = Call::new(&mut self.machine, thread, kernel);
            lookups::note(&mut call, matches!(stage, Some(Stage::Connection { .. })));
            if stage.is_none() && !allows_checkpoint(&call, is_root) {
                self.end_descent();
            }
        }
        self.traps_lookups && lookups::is_extra_stop(&thread.tracee)
    }

    /// Records that a thread has executed a program, which has not run yet.
    pub(in crate::supervisor) fn note_exec(&mut self, thread: &mut Thread) {
        let Some(descent) = &mut self.descent else { return };
        let Some(lineage) = descent.ancestry.processes.get_mut(&thread.process) else { return };
        let is_first =
            std::mem::replace(&mut lineage.exec, descent.attempt.take().map(Arc::new)).is_none();
        lookups::note_loader(&mut self.machine, &thread.tracee);
        if is_first
            && let Some(log) = self.machine.startup_log.as_mut().filter(|log| log.lookups.is_some())
        {
            self.traps_lookups = true;
            if add_filter(thread, &lookups::FILTER).is_err() {
                log.obstacle = Some("the files that it reads cannot be traced");
            }
        }
    }

    /// Records the newest thread, if it is the first of a process.
    pub(in crate::supervisor) fn note_child(&mut self, parent: &Thread) {
        let (tasks, started_ns) = (&self.machine.tasks, self.machine.clock.now_ns());
        let (child, has_filter) = (tasks.serials, tasks.processes[&parent.process].traps_opens);
        let is_fork = parent.tracee.number() != libc::SYS_clone
            || FORKS.contains(&(parent.tracee.arguments()[0] as i32 & !ID_FLAGS));
        if is_fork
            && let Some(Descent { ancestry, .. }) = &mut self.descent
            && let Some(original) = ancestry.processes.get(&parent.process)
        {
            let inherits_import_filter = has_filter || original.inherits_import_filter;
            let (parent, exec) = (Some(parent.serial), original.exec.clone());
            ancestry
                .processes
                .insert(child, Lineage { parent, exec, inherits_import_filter, started_ns });
        }
    }
}
