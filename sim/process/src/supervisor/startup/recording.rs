//! Records a start-up turn by turn, and takes its images.

use std::collections::BTreeMap;
use std::sync::Arc;

use holdover_engine::world::guest::{Clocks, Kernel};

use super::boot_image::{BootImage, Slot, Turn};
use super::snapshot::Usage;
use super::{Beginning, Mode, Stage, StageEnd, Startup, Supervisor};
use crate::image::{Ancestry, Exec, Lineage, Obstacle, Subject, add_filter, refuse};
use crate::machine::disk::Ledger;
use crate::machine::disk::lookups::Lookups;
use crate::machine::disk::stamp::Inode;
use crate::machine::journal::{self, Journal};
use crate::machine::task::{Serial, Thread};
use crate::syscall::{Call, lookups};

/// The flags of a `clone` that shares nothing with its parent, at least after `execve`.
const FORKS: [i32; 2] = [libc::SIGCHLD, libc::SIGCHLD | libc::CLONE_VFORK | libc::CLONE_VM];
const ID_FLAGS: i32 =
    libc::CLONE_CHILD_CLEARTID | libc::CLONE_CHILD_SETTID | libc::CLONE_PARENT_SETTID;

/// A recording is given up once its journals take this much.
const JOURNAL_BYTES_MAX: u64 = 64 << 20;

pub(super) struct Recording {
    root: Serial,
    /// The places of the images that are still wanted.
    last: Option<Slot>,
    interim: Option<Slot>,
    /// The interim image, which is stored only if it turns out to be needed.
    fallback: Option<(Slot, Result<BootImage, Obstacle>)>,
    turns: Vec<Turn>,
    journal_bytes: u64,
    /// The clocks of the current turn.
    clocks: Option<Clocks>,
    ancestry: Ancestry,
    /// The latest `execve`, which may have failed.
    attempt: Option<Exec>,
    usage: Usage,
    ledger: Ledger,
    was_pristine: bool,
}

impl Recording {
    pub(super) fn new(
        supervisor: &Supervisor,
        root: Serial,
        [last, interim]: [Option<Slot>; 2],
        streams: [Inode; 3],
    ) -> Self {
        let machine = &supervisor.machine;
        let lineage = Lineage { started_ns: machine.clock.now_ns(), ..Lineage::default() };
        let processes = BTreeMap::from([(root, lineage)]);
        Self {
            root,
            last,
            interim,
            fallback: None,
            turns: Vec::new(),
            journal_bytes: 0,
            clocks: None,
            ancestry: Ancestry { processes, streams, last_stand_in: machine.stand_ins.last_id() },
            attempt: None,
            usage: supervisor.usage(),
            ledger: machine.disk.ledger.clone(),
            was_pristine: machine.disk.is_pristine(),
        }
    }

    /// Returns `false` if a fault or a packet has caused the turn. Other runs would not repeat that.
    pub(super) fn begin_turn(&mut self, clocks: Clocks) -> bool {
        let offset_ns = |clocks: Clocks| clocks.wall_ns.wrapping_sub(clocks.monotonic_ns);
        let is_expected = self.turns.last().is_none_or(|last| {
            // The host's own sockets can wake it at once.
            (last.wake_at_ns == Some(clocks.monotonic_ns) || last.clocks == clocks)
                && offset_ns(last.clocks) == offset_ns(clocks)
                && !last.journal.is_disturbed
        });
        if self.journal_bytes > JOURNAL_BYTES_MAX {
            self.finish(refuse("it writes large files or makes too many calls"));
            return false;
        }
        if is_expected {
            self.clocks = Some(clocks);
            journal::record(Journal::default());
        }
        is_expected
    }

    fn finish(&mut self, image: Result<BootImage, Obstacle>) {
        // On a changed disk, the final image may depend on a file that the interim one does not.
        let needs_fallback = image.is_err() || !self.was_pristine;
        if let Some((slot, fallback)) = self.fallback.take().filter(|_| needs_fallback) {
            slot.store(fallback);
        }
        if let Some(slot) = self.last.take().or(self.interim.take()) {
            slot.store(image);
        }
    }
}

impl Supervisor {
    pub(super) fn recording(&mut self) -> Option<&mut Recording> {
        match &mut self.startup.as_mut()?.mode {
            Mode::Recording(recording) => Some(recording),
            Mode::Unrecorded | Mode::Replaying(_) => None,
        }
    }

    /// Takes the recording out of the start-up, which continues without it.
    fn take_recording(&mut self) -> Option<Box<Recording>> {
        self.recording()?;
        match std::mem::replace(&mut self.startup.as_mut()?.mode, Mode::Unrecorded) {
            Mode::Recording(recording) => Some(recording),
            Mode::Unrecorded | Mode::Replaying(_) => None,
        }
    }

    fn continue_recording(&mut self, recording: Box<Recording>) {
        if let Some(startup) = &mut self.startup {
            startup.mode = Mode::Recording(recording);
        }
    }

    fn current_turn(&self, recording: &Recording, wake_at_ns: Option<u64>) -> Turn {
        let machine = &self.machine;
        let has_files = machine.startup_log.as_ref().is_some_and(|log| !log.touched.is_empty());
        Turn {
            clocks: recording.clocks.expect("a turn has begun"),
            journal: journal::stop(),
            lines: machine.output.lines.clone(),
            wake_at_ns,
            task_counts: self.task_counts(),
            ledger: has_files.then(|| machine.disk.ledger.since(&recording.ledger)),
        }
    }

    pub(super) fn record_turn(&mut self, wake_at_ns: Option<u64>) {
        if let Some(mut recording) = self.take_recording() {
            let turn = self.current_turn(&recording, wake_at_ns);
            recording.journal_bytes += turn.journal.size_bytes;
            recording.turns.push(turn);
            self.continue_recording(recording);
        }
        journal::stop();
    }

    /// Records what a call is about to use. Returns whether the thread has stopped only for that.
    pub(in crate::supervisor) fn note_call(
        &mut self,
        kernel: &Kernel,
        thread: &mut Thread,
    ) -> bool {
        if let Some(Startup { mode: Mode::Recording(recording), stage, .. }) = &mut self.startup {
            if thread.tracee.number() == libc::SYS_execve {
                recording.attempt = Exec::read(&thread.tracee);
            }
            let has_neighbours = matches!(stage, Stage::Connection { .. });
            lookups::note(&mut Call::new(&mut self.machine, thread, kernel), has_neighbours);
        }
        self.traps_lookups && lookups::is_extra_stop(&thread.tracee)
    }

    /// Records that a thread has executed a program, which has not run yet.
    pub(in crate::supervisor) fn note_exec(&mut self, thread: &mut Thread) {
        let Some(recording) = self.recording() else { return };
        let Some(lineage) = recording.ancestry.processes.get_mut(&thread.process) else { return };
        let is_first =
            std::mem::replace(&mut lineage.exec, recording.attempt.take().map(Arc::new)).is_none();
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
            && let Some(Recording { ancestry, .. }) = self.recording()
            && let Some(original) = ancestry.processes.get(&parent.process)
        {
            let inherits_import_filter = has_filter || original.inherits_import_filter;
            let (parent, exec) = (Some(parent.serial), original.exec.clone());
            ancestry
                .processes
                .insert(child, Lineage { parent, exec, inherits_import_filter, started_ns });
        }
    }

    pub(super) fn take_image(
        &mut self,
        subject: Result<Subject, Obstacle>,
        stage_end: StageEnd,
        rest: Beginning,
    ) {
        let Some(mut recording) = self.take_recording() else { return };
        let turn = self.current_turn(&recording, None);
        let calls = turn.journal.clone();
        if !calls.is_disturbed {
            let image = subject
                .and_then(|subject| self.complete(&subject, &recording, turn, (stage_end, rest)));
            if stage_end == StageEnd::Interim && recording.last.is_some() {
                recording.fallback = recording.interim.take().map(|slot| (slot, image));
                journal::record(calls);
                return self.continue_recording(recording);
            }
            recording.finish(image);
        }
        self.machine.startup_log = None;
    }

    fn complete(
        &mut self,
        subject: &Subject,
        recording: &Recording,
        turn: Turn,
        (stage_end, rest): (StageEnd, Beginning),
    ) -> Result<BootImage, Obstacle> {
        let (disk, log) =
            (&self.machine.disk, self.machine.startup_log.as_ref().expect("it is recorded"));
        let turns: Vec<_> = recording.turns.iter().cloned().chain([turn]).collect();
        let lookups = log.lookups.clone();
        if let Some(obstacle) = log.obstacle {
            return refuse(obstacle);
        } else if recording.ancestry.processes[&recording.root].exec.is_none() {
            return refuse("it starts once for each connection");
        } else if turns.iter().any(|turn| turn.journal.has_gap) {
            return refuse("it syncs or maps a file");
        } else if recording.was_pristine && !disk.is_changed && !disk.is_pristine() {
            return refuse("it opens a file for writing");
        } else if recording.root != self.main && lookups.iter().any(Lookups::has_channel) {
            return refuse("it uses a Unix socket or a FIFO");
        }
        let bytes_max = self.images.as_ref().map_or(0, |images| images.bytes_max());
        let snapshot = self.capture(subject, &recording.ancestry, recording.usage, bytes_max)?;
        let (rest, (was_restored, misses)) =
            (rest.map(|thread| thread - recording.root), Default::default());
        let image = BootImage { turns, snapshot, stage_end, rest, lookups, was_restored, misses };
        if image.size_bytes() > bytes_max {
            return refuse(format!(
                "its {} MiB exceed the limit for images",
                image.size_bytes() >> 20
            ));
        }
        Ok(image)
    }
}
