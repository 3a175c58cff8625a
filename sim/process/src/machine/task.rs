//! A host's threads and processes, and what each thread waits for.

use std::collections::BTreeMap;
use std::os::fd::{AsRawFd as _, FromRawFd as _, OwnedFd};

use nix::errno::Errno;
use nix::poll::PollFlags;
use nix::unistd::Pid;

use super::clock::Deadline;
use crate::container::Credentials;
use crate::quirks::speed_check::SpeedCheck;
use crate::tracee::{Status, Tracee};
use crate::unwind::Unwinder;

/// Numbers threads in the order of their creation. A process has the serial of its first thread.
/// Real ids differ between runs, so they never decide an order.
pub(crate) type Serial = u64;

#[derive(Default)]
pub(crate) struct Tasks {
    /// All threads except the one whose turn it is.
    pub(crate) threads: BTreeMap<Serial, Box<Thread>>,
    pub(crate) processes: BTreeMap<Serial, Process>,
    /// The thread that must have the next turn.
    pub(crate) next: Option<Serial>,
    /// A signal was sent, so threads may be dying.
    pub(crate) may_have_deaths: bool,
    pub(crate) serials: Serial,
    /// The id that the program sees for the newest thread, even if it has ended.
    pub(crate) last_visible_id: i32,
    pub(crate) unwinder: Unwinder,
}

pub(crate) struct Process {
    pub(crate) id: Pid,
    pub(crate) visible_id: i32,
    handle: OwnedFd,
    /// Stopped by job control, until `SIGCONT`.
    pub(crate) is_stopped: bool,
    /// The signal that has stopped it, until its parent has been told.
    pub(crate) unreported_stop: Option<i32>,
    /// It is a visit's command, or descends from that.
    pub(crate) is_command: bool,
    /// It is known to have the filter of `syscall::import`. Adding that twice has no effect.
    pub(crate) traps_opens: bool,
    /// Its ids in an image, once they differ from those with which the host starts.
    pub(crate) credentials: Option<Credentials>,
}

pub(crate) struct Thread {
    pub(crate) tracee: Tracee,
    pub(crate) serial: Serial,
    pub(crate) process: Serial,
    pub(crate) visible_id: i32,
    pub(crate) state: State,
    pub(crate) wait: Wait,
    /// Spares most calls a look at `/proc`.
    pub(crate) may_have_signal: bool,
    /// The futex to wake when the thread exits.
    pub(crate) clear_on_exit: u64,
    /// Extra simulated time that the current call takes.
    pub(crate) latency_ns: u64,
    pub(crate) poll_counters: PollCounters,
    pub(crate) speed_check: SpeedCheck,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum State {
    Runnable,
    /// At a system call, whose handler runs again when the thread is woken.
    Parked,
    /// Continues at this monotonic time, whatever else happens.
    Delayed {
        until_ns: u64,
    },
    /// In `vfork`, until this child executes a program or exits.
    Lending(Serial),
}

/// The state of a system call that has not returned yet.
#[expect(clippy::struct_excessive_bools, reason = "they are independent")]
pub(crate) struct Wait<D = OwnedFd> {
    pub(crate) is_woken: bool,
    pub(crate) deadline: Option<Deadline>,
    pub(crate) descriptors: Vec<(D, PollFlags)>,
    pub(crate) futex: Futex,
    /// Retry whenever another thread has run, because the awaited change cannot be polled.
    pub(crate) retries: bool,
    /// Retry whenever the host runs, because the awaited change happens in the world.
    pub(crate) watches_world: bool,
    /// The call is an `open` that has blocked on a FIFO.
    pub(crate) opens_fifo: bool,
    /// The bytes transferred so far, or the steps taken.
    pub(crate) progress: usize,
}

impl Default for Wait {
    fn default() -> Self {
        Self {
            is_woken: false,
            deadline: None,
            descriptors: Vec::new(),
            futex: Futex::None,
            retries: false,
            watches_world: false,
            opens_fifo: false,
            progress: 0,
        }
    }
}

impl<D> Wait<D> {
    /// A copy for the process with the serial `owner`, and with other descriptors.
    pub(crate) fn convert<T>(
        &self,
        owner: Serial,
        convert: impl Fn(&D) -> Option<T>,
    ) -> Option<Wait<T>> {
        let Self { is_woken, deadline, retries, watches_world, opens_fifo, progress, .. } = *self;
        let descriptors =
            self.descriptors.iter().map(|(one, events)| Some((convert(one)?, *events)));
        let mut futex = self.futex.clone();
        match &mut futex {
            Futex::Waiting { key: FutexKey::Private { process, .. }, .. } => *process = owner,
            Futex::Waiting { key: FutexKey::Shared { .. }, .. } | Futex::None | Futex::Woken => {}
        }
        let descriptors = descriptors.collect::<Option<_>>()?;
        Some(Wait {
            is_woken,
            deadline,
            descriptors,
            futex,
            retries,
            watches_world,
            opens_fifo,
            progress,
        })
    }
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Futex {
    None,
    Waiting { key: FutexKey, bits: u32, since_ns: u64 },
    Woken,
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum FutexKey {
    Private { process: Serial, address: u64 },
    Shared { object: (String, u64), offset: u64 },
}

/// Signs that a thread is polling, counted since it last did something useful.
#[derive(Clone, Copy, Default)]
pub(crate) struct PollCounters {
    pub(crate) fruitless_calls: u64,
    pub(crate) local_calls: u64,
    pub(crate) listings: u64,
    /// Only those that stopped the thread.
    pub(crate) clock_readings: u64,
    pub(crate) timestamps: u64,
    /// A hash of the thread's state at the latest of those.
    pub(crate) timestamp_state: u64,
    /// How often it has been set aside since its last wait.
    pub(crate) spins: usize,
    /// For how long it has been set aside since its last call.
    pub(crate) aside_ns: u64,
}

impl Process {
    /// Copies one of the process's descriptors.
    pub(crate) fn borrow(&self, descriptor: u64) -> nix::Result<OwnedFd> {
        // SAFETY: the call takes no pointer and returns a new descriptor.
        unsafe {
            let copy =
                libc::syscall(libc::SYS_pidfd_getfd, self.handle.as_raw_fd(), descriptor as i32, 0);
            Ok(OwnedFd::from_raw_fd(Errno::result(copy)? as i32))
        }
    }
}

impl Tasks {
    /// Adds a thread to `process`, or as a new process.
    pub(crate) fn add(
        &mut self,
        tracee: Tracee,
        process: Option<Serial>,
        clear_on_exit: u64,
    ) -> nix::Result<Serial> {
        self.serials += 1;
        let (serial, id) = (self.serials, tracee.id);
        let visible_id = Status::of(id).visible_id();
        self.last_visible_id = visible_id;
        if process.is_none() {
            // SAFETY: the call takes no pointer and returns a new descriptor.
            let handle = unsafe {
                OwnedFd::from_raw_fd(Errno::result(libc::syscall(
                    libc::SYS_pidfd_open,
                    id.as_raw(),
                    0,
                ))? as i32)
            };
            self.processes.insert(
                serial,
                Process {
                    id,
                    visible_id,
                    handle,
                    is_stopped: false,
                    unreported_stop: None,
                    is_command: false,
                    traps_opens: false,
                    credentials: None,
                },
            );
        }
        let thread = Thread {
            tracee,
            serial,
            process: process.unwrap_or(serial),
            visible_id,
            state: State::Runnable,
            wait: Wait::default(),
            may_have_signal: process.is_some(),
            clear_on_exit,
            latency_ns: 0,
            poll_counters: PollCounters::default(),
            speed_check: SpeedCheck::default(),
        };
        self.threads.insert(serial, Box::new(thread));
        Ok(serial)
    }

    /// Makes the chosen threads check for pending signals.
    pub(crate) fn alert(&mut self, is_chosen: impl Fn(&Thread) -> bool) {
        for thread in self.threads.values_mut().filter(|thread| is_chosen(thread)) {
            thread.may_have_signal = true;
            thread.wait.is_woken = true;
        }
    }

    /// Records that a signal was sent to `process`.
    pub(crate) fn alert_process(&mut self, process: Serial) {
        self.alert(|thread| thread.process == process);
        // Linux prefers the first thread, and Python relies on that. Here the first to run gets the signal.
        self.next = Some(process);
        self.may_have_deaths = true;
    }

    pub(crate) fn signal(&mut self, process: Serial, signal: i32) {
        if let Some(target) = self.processes.get(&process) {
            // SAFETY: takes no pointer. The id is that of a tracee that has not been reaped.
            unsafe { libc::kill(target.id.as_raw(), signal) };
            self.alert_process(process);
        }
    }

    pub(crate) fn is_command(&self, process: Serial) -> bool {
        self.processes.get(&process).is_some_and(|process| process.is_command)
    }

    /// Makes the threads of a visit's command check for pending signals.
    pub(crate) fn alert_command(&mut self) {
        let processes = std::mem::take(&mut self.processes);
        self.alert(|thread| processes[&thread.process].is_command);
        self.processes = processes;
    }

    /// Stops a process for job control. Only within a visit's command does its parent learn of that,
    /// because saved plans depend on the silence.
    pub(crate) fn stop(&mut self, serial: Serial, signal: i32) {
        let Some(process) = self.processes.get_mut(&serial) else { return };
        if !process.is_command {
            process.is_stopped = true;
            return;
        }
        let status = Status::of(process.id);
        // As on Linux, Ctrl-Z does not stop a job that no shell could continue.
        if process.is_stopped || signal != libc::SIGSTOP && status.is_in_first_group() {
            return;
        }
        (process.is_stopped, process.unreported_stop) = (true, Some(signal));
        if let Some((parent, _)) = self.processes.iter().find(|(_, one)| one.id == status.parent())
        {
            self.signal(*parent, libc::SIGCHLD);
        }
    }

    /// Ends a [`stop`](Self::stop).
    pub(crate) fn resume(&mut self, serial: Serial) {
        if let Some(process) = self.processes.get_mut(&serial) {
            (process.is_stopped, process.unreported_stop) = (false, None);
        }
    }

    /// The waits on a futex, oldest first.
    pub(crate) fn futex_waiters(
        &mut self,
        futex: &FutexKey,
        mask: u32,
    ) -> impl Iterator<Item = &mut Wait> {
        let waiters = self.threads.values_mut().filter_map(|thread| match &thread.wait.futex {
            Futex::Waiting { key, bits, since_ns } if key == futex && bits & mask != 0 => {
                Some((*since_ns, &mut thread.wait))
            }
            _ => None,
        });
        let mut waiters: Vec<_> = waiters.collect();
        waiters.sort_by_key(|(since_ns, _)| *since_ns);
        waiters.into_iter().map(|(_, wait)| wait)
    }

    pub(crate) fn wake_futex(&mut self, futex: &FutexKey, mask: u32, limit: usize) -> u64 {
        let mut woken = 0;
        for wait in self.futex_waiters(futex, mask).take(limit) {
            (wait.futex, wait.is_woken) = (Futex::Woken, true);
            woken += 1;
        }
        woken
    }

    /// Lets the parent of a `vfork` child continue.
    pub(crate) fn release_lender(&mut self, child: Serial) {
        for thread in
            self.threads.values_mut().filter(|thread| thread.state == State::Lending(child))
        {
            thread.state = State::Runnable;
        }
    }
}
