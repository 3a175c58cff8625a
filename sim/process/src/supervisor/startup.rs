//! A program's start-up: the time until it first uses the network or changes a file.
//!
//! A start-up depends only on the command, two random streams and the clocks. The first one with given
//! inputs is recorded turn by turn, and ends with a snapshot. A later one replays the turns to the world
//! and restores the snapshot. If a fault disturbs the replay, the real program catches up instead.

use std::sync::Arc;

use holdover_engine::world::guest::{Clocks, Kernel};
use rand_core::Rng as _;

use super::Supervisor;
use super::snapshot::{Snapshot, Usage};
use crate::fingerprint::{self, Hash};
use crate::image::store::{ImageStore, Lookup};
use crate::image::{Exec, Obstacle, Subject, refuse};
use crate::machine::StartupLog;
use crate::machine::clock::SECOND_NS;
use crate::machine::disk::numbering::InodePaths;
use crate::machine::journal::{self, Journal};
use crate::machine::task::{Serial, Thread};
use crate::syscall::{Call, continues_startup, probe_socket};

/// A program that needs no network for this long, in simulated time, is at work.
const STARTUP_NS_MAX: u64 = SECOND_NS;

pub(crate) type Images = Arc<ImageStore<BootImage>>;

pub(crate) struct BootImage {
    /// The last turn is cut short by the snapshot.
    turns: Vec<Turn>,
    snapshot: Snapshot,
}

/// The input and output of one call of [`Supervisor::run`].
struct Turn {
    clocks: Clocks,
    journal: Journal,
    lines: Vec<(usize, Vec<u8>)>,
    wake_at_ns: Option<u64>,
}

pub(super) struct Startup {
    /// Whether the world has a boot seed.
    is_seeded: bool,
    ends_by_ns: u64,
    mode: Mode,
}

enum Mode {
    Unrecorded,
    Recording(Slot, Box<Recording>),
    Replaying(Slot, Replay),
}

/// The place of an image in the store.
struct Slot {
    images: Images,
    host: Arc<str>,
    key: Hash,
}

struct Recording {
    turns: Vec<Turn>,
    /// The main process's latest attempt, and its latest success.
    execs: [Option<Exec>; 2],
    usage: Usage,
}

struct Replay {
    image: Arc<BootImage>,
    turns_done: usize,
    is_upgraded: bool,
}

/// The way in which a turn goes on after [`Supervisor::begin_turn`].
pub(super) enum Beginning {
    Live,
    /// The turn is over, with this time to continue.
    Replayed(Option<u64>),
    /// This thread is in the middle of its turn.
    Restored(Serial),
}

impl Supervisor {
    /// Begins the start-up of the main process, which has not run yet.
    pub(super) fn begin_startup(
        &mut self,
        kernel: &Kernel,
        is_seeded: bool,
        images: Option<Images>,
    ) {
        let mode =
            images.map_or(Mode::Unrecorded, |images| self.look_up(kernel, is_seeded, images));
        let ends_by_ns = self.machine.clock.now_ns() + STARTUP_NS_MAX;
        self.machine.allows_probe_socket = is_seeded;
        let matters = is_seeded || !matches!(mode, Mode::Unrecorded);
        self.startup = matters.then_some(Startup { is_seeded, ends_by_ns, mode });
    }

    fn look_up(&mut self, kernel: &Kernel, is_seeded: bool, images: Images) -> Mode {
        let (host, is_upgraded, usage) = (kernel.host_name(), kernel.is_upgraded(), self.usage());
        let machine = &mut self.machine;
        let obstacle = if !self.sets_process_ids {
            Some("this machine does not allow setting process ids (`kernel.ns_last_pid`)")
        } else if !machine.disk.is_pristine() {
            Some("it restarts after its host has changed files")
        } else {
            None
        };
        // Without a boot seed, a restart depends on everything that the earlier process did.
        if obstacle.is_some() || !is_seeded && self.main != 1 {
            images.count_boot(&host, obstacle.map(|reason| Obstacle(reason.into())));
            return Mode::Unrecorded;
        }
        let streams = [&machine.random, &self.schedule].map(|stream| stream.clone().next_u64());
        let inputs = (
            (is_seeded, is_upgraded, machine.limits),
            (&machine.procfs.boot_id, machine.interfaces.is_some()),
            (streams, self.turn_calls_mean, machine.tasks.last_visible_id),
            (kernel.clocks(), machine.clock.now_ns(), machine.disk.initial_tmp),
            kernel.start_unix_ns(),
        );
        let key = fingerprint::of_parts([&self.sandbox.identity, format!("{inputs:?}").as_bytes()]);
        let fits = |needed: Usage| {
            usage.calls + needed.calls < machine.limits.system_calls
                && usage.output_bytes + needed.output_bytes <= machine.limits.output_bytes
        };
        let (found, slot) = (images.find(&key), Slot { images, host, key });
        match found {
            Lookup::Found(image) if fits(image.snapshot.usage) => {
                return Mode::Replaying(slot, Replay { image, turns_done: 0, is_upgraded });
            }
            // Without a shared boot seed, most inputs never come again.
            Lookup::Missing { was_sought }
                if was_sought || is_seeded && !kernel.has_own_boot_seed() =>
            {
                let inodes = InodePaths::new(&machine.disk.stamps);
                machine.startup_log = Some(StartupLog { inodes, socket_pairs: Vec::new() });
                slot.images.count_boot(&slot.host, None);
                let (turns, execs) = (Vec::new(), [None, None]);
                let recording = Recording { turns, execs, usage };
                return Mode::Recording(slot, recording.into());
            }
            _ => slot.images.count_boot(&slot.host, None),
        }
        Mode::Unrecorded
    }

    fn mode(&mut self) -> Option<&mut Mode> {
        self.startup.as_mut().map(|startup| &mut startup.mode)
    }

    fn recording(&mut self) -> Option<&mut Recording> {
        match self.mode()? {
            Mode::Recording(_, recording) => Some(recording),
            _ => None,
        }
    }

    pub(super) fn is_replaying(&self) -> bool {
        matches!(self.startup, Some(Startup { mode: Mode::Replaying(..), .. }))
    }

    /// Stops recording or replaying, because something other than the clocks affects the start-up.
    pub(super) fn disturb_startup(&mut self, kernel: &Kernel) {
        self.machine.startup_log = None;
        let Some(mode) = self.mode() else { return };
        if let Mode::Replaying(slot, replay) = std::mem::replace(mode, Mode::Unrecorded) {
            slot.images.count_boot(&slot.host, None);
            for turn in &replay.image.turns[..replay.turns_done] {
                turn.journal.catch_up_during(|| _ = self.run_threads(kernel, turn.clocks, None));
                self.machine.output.lines.clear();
            }
        }
    }

    pub(super) fn begin_turn(&mut self, kernel: &Kernel) -> Beginning {
        let clocks = kernel.clocks();
        let is_disturbed = || journal::is_disturbed(kernel);
        match self.mode() {
            None | Some(Mode::Unrecorded) => {}
            Some(Mode::Recording(_, recording)) if !is_disturbed() && recording.expects(clocks) => {
                journal::record(Journal::default());
                let (journal, lines) = Default::default();
                recording.turns.push(Turn { clocks, journal, lines, wake_at_ns: None });
            }
            Some(Mode::Replaying(_, replay))
                if !is_disturbed() && replay.image.turns[replay.turns_done].clocks == clocks =>
            {
                let image = Arc::clone(&replay.image);
                let turn = &image.turns[replay.turns_done];
                if let Err(answers) = turn.journal.replay(kernel) {
                    self.disturb_startup(kernel);
                    journal::catch_up(answers);
                    return Beginning::Live;
                }
                if replay.turns_done + 1 == image.turns.len() {
                    return self.finish_replay(kernel, &image);
                }
                replay.turns_done += 1;
                self.machine.output.lines.clone_from(&turn.lines);
                return Beginning::Replayed(turn.wake_at_ns);
            }
            Some(_) => self.disturb_startup(kernel),
        }
        Beginning::Live
    }

    fn finish_replay(&mut self, kernel: &Kernel, image: &BootImage) -> Beginning {
        let visible_id = self.machine.tasks.last_visible_id;
        let result = self.restore(kernel, &image.snapshot);
        let Some(Mode::Replaying(slot, replay)) = self.mode() else {
            unreachable!("it is a replay")
        };
        match result {
            Ok(current) => {
                slot.images.count_restore(&slot.host);
                self.leave_startup(kernel);
                Beginning::Restored(current)
            }
            Err(obstacle) => {
                slot.images.refuse(slot.key, &slot.host, obstacle);
                let is_upgraded = replay.is_upgraded;
                let answers = image.turns[replay.turns_done].journal.answers();
                if let Err(errno) = self.replace_main(visible_id, is_upgraded) {
                    self.fail_to_trace(errno);
                }
                self.disturb_startup(kernel);
                journal::catch_up(answers);
                Beginning::Live
            }
        }
    }

    pub(super) fn end_turn(&mut self, wake_at_ns: Option<u64>) {
        let journal = journal::stop();
        if let Some(Startup { mode: Mode::Recording(_, recording), .. }) = &mut self.startup
            && let Some(turn) = recording.turns.last_mut()
        {
            turn.lines.clone_from(&self.machine.output.lines);
            (turn.journal, turn.wake_at_ns) = (journal, wake_at_ns);
        }
    }

    /// Tells watchers of the timeouts that a call has set.
    pub(super) fn report_timeouts(&mut self, kernel: &Kernel) {
        while let Some(timeout_ns) = self.machine.timeouts_ns.pop() {
            journal::consult(kernel, move |kernel| kernel.note_timeout(timeout_ns));
        }
    }

    /// Records that a thread has executed a program.
    pub(super) fn note_exec(&mut self, thread: &Thread) {
        let is_main = thread.process == self.main;
        if let Some(recording) = self.recording().filter(|_| is_main) {
            recording.execs[1] = recording.execs[0].take();
        }
    }

    /// Ends the start-up if the call at which the thread has stopped is not part of it.
    pub(super) fn examine_call(&mut self, kernel: &Kernel, thread: &mut Thread) {
        let Some(Startup { is_seeded, ends_by_ns, .. }) = self.startup else { return };
        if self.machine.probe_socket.is_some() {
            // The program may have closed it.
            self.machine.synchronize(kernel);
        }
        let (is_main, is_early) =
            (thread.process == self.main, self.machine.clock.now_ns() < ends_by_ns);
        if is_early
            && continues_startup(&Call::new(&mut self.machine, thread, kernel), is_main, is_seeded)
        {
            if is_main
                && thread.tracee.number() == libc::SYS_execve
                && let Some(recording) = self.recording()
            {
                recording.execs[0] = Exec::read(&thread.tracee);
            }
            return;
        }
        let recorded = match self.mode().map(|mode| std::mem::replace(mode, Mode::Unrecorded)) {
            Some(Mode::Recording(slot, recording)) => Some((slot, *recording)),
            _ => None,
        };
        if is_seeded || recorded.is_some() {
            let subject = self.prepare_subject(thread, is_seeded);
            if let Some((Slot { images, host, key }, recording)) = recorded {
                let image = subject.and_then(|subject| {
                    self.complete(subject, thread, recording, images.bytes_max())
                });
                match image {
                    Ok(image) => images.insert(key, image.snapshot.size_bytes(), image),
                    Err(obstacle) => images.refuse(key, &host, obstacle),
                }
            }
        }
        self.leave_startup(kernel);
    }

    /// With a boot seed, this is part of every start-up, so that a restored one is no different.
    fn prepare_subject(&self, thread: &mut Thread, is_seeded: bool) -> Result<Subject, Obstacle> {
        let processes = &self.machine.tasks.processes;
        let Some(process) = processes.get(&self.main).filter(|_| processes.len() == 1) else {
            return refuse("it has several processes, such as a launcher and its child");
        };
        let subject = Subject::new(process)?;
        if is_seeded {
            subject.renew_interests(&mut thread.tracee)?;
        } else {
            subject.check_interests()?;
        }
        Ok(subject)
    }

    fn complete(
        &mut self,
        subject: Subject,
        thread: &mut Thread,
        Recording { mut turns, execs: [_, exec], usage }: Recording,
        bytes_max: u64,
    ) -> Result<BootImage, Obstacle> {
        let Some((exec, log)) = exec.zip(self.machine.startup_log.take()) else {
            return refuse("it starts once for each connection");
        };
        if let Some(last) = turns.last_mut() {
            last.journal = journal::stop();
        }
        if turns.iter().any(|turn| turn.journal.has_gap || turn.journal.is_disturbed)
            || !self.machine.disk.is_pristine()
        {
            return refuse("it opens a file for writing");
        }
        Ok(BootImage {
            turns,
            snapshot: self.capture(subject, thread, (exec, log, usage), bytes_max)?,
        })
    }

    /// From here on, the run's own seed decides.
    pub(super) fn leave_startup(&mut self, kernel: &Kernel) {
        (self.machine.startup_log, self.machine.allows_probe_socket) = (None, false);
        if let Err(errno) = probe_socket::attach(&mut self.machine, kernel) {
            self.fail_to_trace(errno);
        }
        if self.startup.take().is_some_and(|startup| startup.is_seeded) {
            self.use_streams(kernel.random("machine"), kernel.random("schedule"));
        }
    }
}

impl Recording {
    /// Whether no fault has moved the clocks. Other runs would not repeat such a start-up.
    fn expects(&self, clocks: Clocks) -> bool {
        let offset_ns = |clocks: Clocks| clocks.wall_ns.wrapping_sub(clocks.monotonic_ns);
        self.turns.last().is_none_or(|last| {
            last.wake_at_ns == Some(clocks.monotonic_ns)
                && offset_ns(last.clocks) == offset_ns(clocks)
        })
    }
}
