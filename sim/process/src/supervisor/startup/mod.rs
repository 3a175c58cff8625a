//! The extent of a program's start-up, during which a boot seed decides its random values.
//!
//! Everything in this file happens with and without boot images, so saved plans depend on it. An image can be taken
//! at the end of a *stage*.

mod boot_image;
mod choice;
mod connection;
mod recording;
mod replay;
mod snapshot;

use holdover_engine::world::guest::Kernel;

use super::Supervisor;
use crate::image::{Obstacle, Subject, refuse};
use crate::machine::clock::SECOND_NS;
use crate::machine::journal;
use crate::machine::task::{Serial, State, Thread};
use crate::syscall::startup::{continues_long_startup, continues_startup, uses_streams};
use crate::syscall::{Call, probe_socket};
pub(crate) use boot_image::Images;
use recording::Recording;
use replay::Replay;

/// A program that needs no network for this long, in simulated time, is at work.
const STARTUP_NS_MAX: u64 = SECOND_NS;

/// A server that has a port is still starting during a shorter pause. gunicorn makes one after each fork.
const PAUSE_NS_MAX: u64 = SECOND_NS / 10;

pub(super) struct Startup {
    stage: Stage,
    /// The first process. All later ones belong to the start-up too.
    root: Serial,
    ends_by_ns: u64,
    /// The ports that it has opened. A readiness check would cut it short, so the host learns of them later.
    ports: Vec<u16>,
    mode: Mode,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// There is no boot seed, so the start-up matters only for its image.
    Unseeded,
    /// It ends before the program has a socket or changes a file.
    Short,
    /// The part of a long start-up that a short one has too.
    Early,
    /// The rest, until the program talks to another host.
    Late,
    /// The short start-up of a stdio server, for which this thread waits.
    Connection { relay: Serial },
}

enum Mode {
    Unrecorded,
    Recording(Box<Recording>),
    Replaying(Replay),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StageEnd {
    /// The end of the early stage. Its image serves if the final one is refused or outdated.
    Interim,
    Final,
}

/// The way in which a turn goes on after [`Supervisor::begin_turn`] or the end of a stage.
#[derive(Clone, Copy)]
pub(super) enum Beginning {
    Live,
    /// With the time to continue.
    Over(Option<u64>),
    /// This thread is stopped before a call.
    InTurnOf(Serial),
}

impl Beginning {
    fn map(self, renumber: impl FnOnce(Serial) -> Serial) -> Self {
        if let Self::InTurnOf(thread) = self { Self::InTurnOf(renumber(thread)) } else { self }
    }
}

impl Supervisor {
    /// Begins the start-up of a process that has not run yet.
    pub(super) fn begin_startup(
        &mut self,
        kernel: &Kernel,
        stage: Stage,
        root: Serial,
        may_use_images: bool,
    ) {
        let machine = &mut self.machine;
        machine.allows_probe_socket = stage != Stage::Unseeded;
        machine.lists_by_boot_seed = stage == Stage::Early && machine.disk.is_pristine();
        if matches!(stage, Stage::Early | Stage::Connection { .. }) {
            machine.disk.stamps.begin_epoch(machine.clock.now_ns(), machine.clock.wall_ns());
        }
        let ends_by_ns = machine.clock.now_ns() + STARTUP_NS_MAX;
        let mode =
            if may_use_images { self.choose_mode(kernel, stage, root) } else { Mode::Unrecorded };
        let matters = stage != Stage::Unseeded || !matches!(mode, Mode::Unrecorded);
        self.startup =
            matters.then_some(Startup { stage, root, ends_by_ns, ports: Vec::new(), mode });
    }

    /// The end of a stage before the call at which the thread has stopped, if there is one.
    pub(super) fn examine_call(
        &mut self,
        kernel: &Kernel,
        thread: &mut Thread,
    ) -> Option<StageEnd> {
        let Startup { stage, root, ends_by_ns, .. } = *self.startup.as_ref()?;
        // A listing never ends a start-up, even an overdue one.
        if thread.tracee.number() == libc::SYS_getdents64 {
            return None;
        }
        if self.machine.probe_socket.is_some() {
            // The program may have closed it.
            self.machine.synchronize(kernel);
        }
        if self.machine.clock.now_ns() >= ends_by_ns {
            return Some(StageEnd::Final);
        }
        let is_root = thread.process == root;
        let call = Call::new(&mut self.machine, thread, kernel);
        let is_short = || continues_startup(&call, is_root, stage != Stage::Unseeded);
        match stage {
            Stage::Unseeded | Stage::Short | Stage::Early if is_short() => None,
            Stage::Connection { relay } if is_short() && !uses_streams(&call, relay) => None,
            Stage::Early | Stage::Late if continues_long_startup(&call, is_root) => {
                (stage == Stage::Early).then_some(StageEnd::Interim)
            }
            _ => Some(StageEnd::Final),
        }
    }

    /// Ends a turn that the program has really run. A long start-up also ends if it only waits for clients.
    pub(super) fn end_turn(&mut self, kernel: &Kernel, wake_at_ns: Option<u64>) {
        if let Some(Startup { stage: Stage::Early | Stage::Late, ends_by_ns, ports, .. }) =
            &mut self.startup
        {
            let machine = &mut self.machine;
            ports.append(&mut machine.opened_ports);
            let (tasks, now_ns) = (&machine.tasks, machine.clock.now_ns());
            let is_polling =
                tasks.threads.values().any(|one| matches!(one.state, State::Delayed { .. }));
            let until_ns = if ports.is_empty() || is_polling {
                *ends_by_ns
            } else if tasks.processes.len() > 1 {
                (now_ns + PAUSE_NS_MAX).min(*ends_by_ns)
            } else {
                now_ns
            };
            if self.exit.is_some() || machine.failure.is_some() {
                machine.opened_ports.append(ports);
            } else if wake_at_ns.is_none_or(|wake_ns| wake_ns > now_ns && wake_ns >= until_ns) {
                self.end_stage(kernel, StageEnd::Final, Beginning::Over(wake_at_ns));
            }
        }
        self.record_turn(wake_at_ns);
    }

    /// All threads must be in the host's table. `rest` says how the turn goes on.
    pub(super) fn end_stage(&mut self, kernel: &Kernel, stage_end: StageEnd, rest: Beginning) {
        let Some(Startup { stage, root, .. }) = self.startup else { return };
        let current = if let Beginning::InTurnOf(thread) = rest { Some(thread) } else { None };
        if stage != Stage::Unseeded || self.recording().is_some() {
            let subject = self.prepare_subject(stage, root, current);
            self.take_image(subject, stage_end, rest);
        }
        self.continue_after(kernel, stage_end);
    }

    /// With a boot seed, this is part of every start-up, so that a restored one is no different.
    fn prepare_subject(
        &mut self,
        stage: Stage,
        root: Serial,
        current: Option<Serial>,
    ) -> Result<Subject, Obstacle> {
        let tasks = &mut self.machine.tasks;
        let subject = Subject::new(tasks, root)?;
        match stage {
            Stage::Unseeded => subject.check_interests()?,
            Stage::Short if tasks.processes.len() > 1 && subject.has_interests()? => {
                return refuse(
                    "it has several processes and uses epoll, which needs long start-ups",
                );
            }
            _ => subject.renew_interests(tasks, current)?,
        }
        Ok(subject)
    }

    /// After the last stage, the run's own seed decides.
    pub(super) fn continue_after(&mut self, kernel: &Kernel, stage_end: StageEnd) {
        self.machine.allows_probe_socket = false;
        if let Err(errno) = probe_socket::attach(&mut self.machine, kernel) {
            self.fail_to_trace(errno);
        }
        if let Some(mut ended) = self.startup.take_if(|_| stage_end == StageEnd::Final) {
            (self.machine.startup_log, self.machine.lists_by_boot_seed) = (None, false);
            self.machine.opened_ports.append(&mut ended.ports);
            if matches!(ended.stage, Stage::Short | Stage::Early | Stage::Late) {
                self.use_streams(kernel.random("machine"), kernel.random("schedule"));
            }
        } else if let Some(startup) = &mut self.startup {
            startup.stage = Stage::Late;
        }
    }

    /// Tells watchers of the timeouts that a call has set.
    pub(super) fn report_timeouts(&mut self, kernel: &Kernel) {
        while let Some(timeout_ns) = self.machine.timeouts_ns.pop() {
            journal::consult(kernel, move |kernel| kernel.note_timeout(timeout_ns));
        }
    }
}
