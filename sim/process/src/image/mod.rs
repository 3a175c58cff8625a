//! Images of a stopped process tree, which can be restored in any sandbox of the same host.
//!
//! An image is plain data. To restore it, a new process executes the same program and is then made
//! to replace its own memory, descriptors and threads, and to fork its children. It shares nothing
//! with an earlier run. The tree consists of a *root* and all later processes, and serials in an image
//! count from the root.

mod attributes;
mod batch;
mod descriptors;
mod exec;
mod files;
mod memory;
mod obstacle;
mod pages;
pub(crate) mod store;
mod table;
mod thread;

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;
use std::sync::Arc;

use nix::unistd::getpgid;

use crate::machine::Machine;
use crate::machine::disk::numbering::Translation;
use crate::machine::disk::stamp::Inode;
use crate::machine::stand_in::saved::{Rebuilt, SavedStandIns};
use crate::machine::startup_log::StartupLog;
use crate::machine::task::{Serial, State, Tasks, Thread};
use crate::sandbox::Sandbox;
use crate::syscall::import;
use crate::tracee::{Status, Tracee};
use attributes::Attributes;
use batch::Batch;
use descriptors::{DescriptorsImage, Origins};
pub(crate) use exec::Exec;
use files::FilesImage;
use memory::MemoryImage;
pub(crate) use obstacle::{Obstacle, refuse};
use table::Table;
use thread::{Position, ThreadImage};
pub(crate) use thread::{add_filter, fork_sibling};

const THREAD_FLAGS: i32 = libc::CLONE_VM
    | libc::CLONE_FS
    | libc::CLONE_FILES
    | libc::CLONE_SIGHAND
    | libc::CLONE_THREAD
    | libc::CLONE_SYSVSEM;

pub(crate) struct TreeImage {
    processes: BTreeMap<Serial, ProcessImage>,
    /// Each with its process.
    threads: BTreeMap<Serial, (Serial, ThreadImage)>,
    descriptors: DescriptorsImage,
    pub(crate) files: FilesImage,
    pub(crate) stand_ins: SavedStandIns,
}

struct ProcessImage {
    /// The thread that has forked it.
    parent: Option<Serial>,
    /// `None` if it runs its parent's program.
    exec: Option<Arc<Exec>>,
    attributes: Attributes,
    memory: MemoryImage,
    has_import_filter: bool,
}

/// The history of a process, which cannot be read from it.
#[derive(Default)]
pub(crate) struct Lineage {
    /// The thread that has forked it, unless it is the root.
    pub(crate) parent: Option<Serial>,
    pub(crate) exec: Option<Arc<Exec>>,
    pub(crate) inherits_import_filter: bool,
    pub(crate) started_ns: u64,
}

/// The history of a tree.
pub(crate) struct Ancestry {
    pub(crate) processes: BTreeMap<Serial, Lineage>,
    /// The root's standard streams at its start.
    pub(crate) streams: [Inode; 3],
    /// The id of the last stand-in before the root's start.
    pub(crate) last_stand_in: u64,
}

/// A tree whose threads are all stopped and in the host's table.
pub(crate) struct Subject {
    root: Serial,
    table: Table,
}

fn thread_of(tasks: &mut Tasks, serial: Serial) -> &mut Thread {
    tasks.threads.get_mut(&serial).expect("a process's first thread ends last")
}

impl Subject {
    pub(crate) fn new(tasks: &Tasks, root: Serial) -> Result<Self, Obstacle> {
        if tasks.threads.range(root..).any(|(_, one)| matches!(one.state, State::Lending(_))) {
            return refuse("it is in the middle of `vfork`");
        }
        let processes = tasks.processes.range(root..).map(|(serial, one)| (serial - root, one));
        Ok(Self { root, table: Table::of(processes)? })
    }

    /// The lowest number under which a process has `file`.
    pub(crate) fn number_of(&self, process: Serial, file: &OwnedFd) -> Option<u64> {
        self.table.number_of(process - self.root, file)
    }

    pub(crate) fn has_interests(&self) -> Result<bool, Obstacle> {
        Ok(!self.table.interests()?.is_empty())
    }

    /// Puts the epoll instances into the state that a restore gives them. An edge-triggered
    /// interest may then report an event again. `current` makes the calls of its own process.
    pub(crate) fn renew_interests(
        &self,
        tasks: &mut Tasks,
        current: Option<Serial>,
    ) -> Result<(), Obstacle> {
        let mut batches = self.table.control_interests(libc::EPOLL_CTL_DEL)?;
        batches.extend(self.table.control_interests(libc::EPOLL_CTL_ADD)?);
        for (process, batch) in batches {
            let process = self.root + process;
            let caller = current.filter(|one| tasks.threads[one].process == process);
            let caller = thread_of(tasks, caller.unwrap_or(process));
            Position::interject(caller, |tracee, _| batch.run(tracee))?;
        }
        Ok(())
    }

    /// Checks that epoll instances that were neither renewed nor awaited can be restored exactly.
    pub(crate) fn check_interests(&self) -> Result<(), Obstacle> {
        self.table.check_event_order()
    }

    /// Takes an image, and leaves the processes as they were.
    pub(crate) fn capture(
        &self,
        machine: &mut Machine,
        ancestry: &Ancestry,
        bytes_max: u64,
    ) -> Result<TreeImage, Obstacle> {
        let (Machine { tasks, disk, stand_ins, startup_log, .. }, root) = (machine, self.root);
        let log = startup_log.as_ref().expect("the start-up is recorded");
        let Some(stand_ins) = stand_ins.save(ancestry.last_stand_in) else {
            return refuse("a client has connected to it");
        };
        let mut files = FilesImage::capture(disk, log)?;
        let ids =
            tasks.processes.range(root..).map(|(serial, one)| (one.id.as_raw(), serial - root));
        let origins = Origins {
            log,
            streams: ancestry.streams,
            stand_ins: stand_ins.inodes().collect(),
            processes: ids.collect(),
        };
        let descriptors = DescriptorsImage::capture(&self.table, &origins, &mut files)?;
        let (processes, threads) = Default::default();
        let mut image = TreeImage { processes, threads, descriptors, files, stand_ins };
        if tasks.threads.range(root..).any(|(_, one)| Status::of(one.tracee.id).pending() != 0) {
            return refuse("it has a pending signal");
        }
        for (serial, thread) in tasks.threads.range_mut(root..) {
            image
                .threads
                .insert(serial - root, (thread.process - root, ThreadImage::capture(thread)?));
        }
        for serial in origins.processes.into_values() {
            let bytes_left = bytes_max.saturating_sub(image.size_bytes());
            let process = self.capture_process(
                tasks,
                root + serial,
                (ancestry, log),
                &mut image.files,
                bytes_left,
            )?;
            image.processes.insert(serial, process);
        }
        Ok(image)
    }

    fn capture_process(
        &self,
        tasks: &mut Tasks,
        serial: Serial,
        (ancestry, log): (&Ancestry, &StartupLog),
        files: &mut FilesImage,
        bytes_max: u64,
    ) -> Result<ProcessImage, Obstacle> {
        let Some(lineage @ Lineage { exec: Some(exec), .. }) = ancestry.processes.get(&serial)
        else {
            return refuse("it has a process that no ordinary `fork` and `execve` have made");
        };
        let attributes =
            Position::interject(thread_of(tasks, serial), |tracee, _| Attributes::capture(tracee))?;
        let process = &tasks.processes[&serial];
        let parent = match lineage.parent.map(|parent| tasks.threads.get(&parent)) {
            Some(None) => return refuse("a process has outlived its parent"),
            None if getpgid(Some(process.id))? != process.id => {
                return refuse("it has joined another process group");
            }
            parent => parent.flatten(),
        };
        let original = parent.filter(|parent| {
            let theirs = ancestry.processes.get(&parent.process).and_then(|one| one.exec.as_ref());
            theirs.is_some_and(|theirs| Arc::ptr_eq(theirs, exec))
        });
        let (tracee, original) = (&tasks.threads[&serial].tracee, original.map(|one| &one.tracee));
        Ok(ProcessImage {
            parent: lineage.parent.map(|parent| parent - self.root),
            exec: original.is_none().then(|| Arc::clone(exec)),
            attributes,
            memory: MemoryImage::capture(tracee, original, (files, &log.mapped), bytes_max)?,
            has_import_filter: lineage.inherits_import_filter || process.traps_opens,
        })
    }
}

impl TreeImage {
    pub(crate) fn size_bytes(&self) -> u64 {
        let memory: u64 = self.processes.values().map(|process| process.memory.size_bytes()).sum();
        memory + self.files.size_bytes()
    }

    /// Turns `root`, which has not run yet, into the imaged tree. Its files must be staged. After
    /// an error, all its processes are in `tasks` but unusable.
    pub(crate) fn restore(
        &self,
        sandbox: &mut Sandbox,
        tasks: &mut Tasks,
        root: Serial,
        inodes: &mut Translation,
    ) -> Result<Rebuilt, Obstacle> {
        fn tracee(tasks: &mut Tasks, serial: Serial) -> &mut Tracee {
            &mut thread_of(tasks, serial).tracee
        }
        for (serial, (owner, thread)) in &self.threads {
            let process = self.processes.get(serial);
            if let Some(parent) = process.map_or(Some(*owner), |process| process.parent) {
                if thread.visible_id != tasks.last_visible_id + 1 {
                    sandbox.set_last_process_id(thread.visible_id - 1)?;
                }
                let flags = if process.is_some() { libc::SIGCHLD } else { THREAD_FLAGS };
                let (child, visible_id) = Batch::spawn(tracee(tasks, root + parent), flags)?;
                tasks.serials = root + serial - 1;
                tasks.add(child, process.is_none().then_some(root + owner), 0)?;
                if visible_id != thread.visible_id {
                    return refuse("its thread ids cannot be restored");
                }
            }
            if let Some(process) = process {
                process.load(tracee(tasks, root + serial), self.descriptors.open.get(serial))?;
            }
        }
        let pairs = self.descriptors.fill(|serial| &tasks.processes[&(root + serial)], inodes)?;
        let stand_ins = self.stand_ins.rebuild(pairs)?;
        for (serial, batch) in &self.descriptors.place {
            batch.run(tracee(tasks, root + serial))?;
        }
        for (serial, process) in &self.processes {
            let first = tracee(tasks, root + serial);
            if process.has_import_filter {
                let filter = import::filter().expect("the filter is constant and valid");
                Batch::adding_filter(&filter).run(first)?;
            }
            process.attributes.restore_limits(first.id)?;
        }
        for (serial, (_, thread)) in &self.threads {
            thread.restore(tracee(tasks, root + serial))?;
        }
        Ok(stand_ins)
    }
}

impl ProcessImage {
    /// Gives a new process the state that its children inherit.
    fn load(&self, tracee: &mut Tracee, open: Option<&Batch>) -> Result<(), Obstacle> {
        self.exec.as_ref().map(|exec| exec.repeat(tracee)).transpose()?;
        tracee.swap_signal_mask(u64::MAX);
        open.map(|open| open.run(tracee)).transpose()?;
        self.attributes.restore(tracee)?;
        self.memory.restore(tracee)
    }
}
