//! A start-up at the end of a stage: the processes, and the supervisor's knowledge of them.

use holdover_engine::world::guest::Clocks;
use rand_chacha::ChaCha8Rng;

use super::Supervisor;
use crate::container::Credentials;
use crate::image::{Ancestry, Obstacle, Subject, TreeImage, refuse};
use crate::machine::disk::numbering::Numbering;
use crate::machine::engine::errno;
use crate::machine::output::Unfinished;
use crate::machine::task::{Futex, FutexKey, PollCounters, Process, Serial, State, Thread, Wait};
use crate::machine::{Machine, ProbeSocket};
use crate::quirks::speed_check::SpeedCheck;
use crate::tracee::mappings;

/// Serials count from the root, and counters from the start.
pub(super) struct Snapshot {
    tree: TreeImage,
    processes: Vec<ProcessState>,
    threads: Vec<ThreadState>,
    next: Option<Serial>,
    last: (Serial, Serial),
    last_serial: Serial,
    last_visible_id: i32,
    now_ns: u64,
    busy_ns: u64,
    write_back_ns: u64,
    random: ChaCha8Rng,
    processor_random: ChaCha8Rng,
    schedule: ChaCha8Rng,
    usage: Usage,
    unfinished_lines: Unfinished,
    ports: Vec<u16>,
    inodes: Numbering,
    is_disk_changed: bool,
    probe_socket: Option<ProbeSocket>,
}

/// The amounts that count towards limits.
#[derive(Clone, Copy)]
pub(super) struct Usage {
    calls: u64,
    output_bytes: u64,
}

struct ProcessState {
    traps_opens: bool,
    credentials: Option<Credentials>,
    started_ns: u64,
}

struct ThreadState {
    state: State,
    /// With the numbers of the descriptors.
    wait: Wait<u64>,
    /// The start of a mapping of the shared memory in which the thread waits for a futex.
    futex_mapping: Option<u64>,
    may_have_signal: bool,
    clear_on_exit: u64,
    latency_ns: u64,
    poll_counters: PollCounters,
    speed_check: SpeedCheck,
}

impl Snapshot {
    pub(super) fn size_bytes(&self) -> u64 {
        self.tree.size_bytes() + self.usage.output_bytes
    }
}

impl ThreadState {
    fn capture(thread: &Thread, subject: &Subject) -> Result<Self, Obstacle> {
        let Some(wait) = thread.wait.convert(0, |file| subject.number_of(thread.process, file))
        else {
            return refuse("a thread waits for a descriptor that was closed");
        };
        let mut futex_mapping = None;
        if let Futex::Waiting { key: FutexKey::Shared { object, .. }, .. } = &wait.futex {
            let mapping = mappings(thread.tracee.id).into_iter().find(|one| one.object == *object);
            futex_mapping = mapping.map(|mapping| mapping.addresses.start);
        }
        let Thread {
            state,
            may_have_signal,
            clear_on_exit,
            latency_ns,
            poll_counters,
            speed_check,
            ..
        } = *thread;
        Ok(Self {
            state,
            wait,
            futex_mapping,
            may_have_signal,
            clear_on_exit,
            latency_ns,
            poll_counters,
            speed_check,
        })
    }

    fn restore(&self, thread: &mut Thread, process: &Process) -> Option<()> {
        thread.wait = self.wait.convert(thread.process, |number| process.borrow(*number).ok())?;
        if let Futex::Waiting { key: FutexKey::Shared { object, .. }, .. } = &mut thread.wait.futex
        {
            let mut all = mappings(process.id).into_iter();
            *object = all.find(|one| Some(one.addresses.start) == self.futex_mapping)?.object;
        }
        (thread.state, thread.poll_counters, thread.speed_check) =
            (self.state, self.poll_counters, self.speed_check);
        (thread.may_have_signal, thread.clear_on_exit, thread.latency_ns) =
            (self.may_have_signal, self.clear_on_exit, self.latency_ns);
        Some(())
    }
}

impl Supervisor {
    pub(super) fn usage(&self) -> Usage {
        Usage { calls: self.calls, output_bytes: self.machine.output.total_bytes }
    }

    /// Whether the start-up would stay within the host's limits.
    pub(super) fn has_room_for(&self, snapshot: &Snapshot) -> bool {
        let Machine { limits, output, tasks, .. } = &self.machine;
        let others = tasks.threads.len() - 1;
        self.calls + snapshot.usage.calls < limits.system_calls
            && output.total_bytes + snapshot.usage.output_bytes <= limits.output_bytes
            && (others == 0 || others + (snapshot.last_serial as usize) < limits.threads)
    }

    pub(super) fn capture(
        &mut self,
        subject: &Subject,
        ancestry: &Ancestry,
        at_start: Usage,
        bytes_max: u64,
    ) -> Result<Snapshot, Obstacle> {
        let (startup, machine) =
            (self.startup.as_ref().expect("it is recorded"), &mut self.machine);
        let root = startup.root;
        let is_stopped = machine.tasks.processes.range(root..).any(|(_, one)| one.is_stopped);
        if is_stopped || !machine.output.lines.is_empty() || machine.tasks.may_have_deaths {
            return refuse("it has just received a signal");
        }
        let tree = subject.capture(machine, ancestry, bytes_max)?;
        let Machine { tasks, disk, startup_log, .. } = &*machine;
        let threads =
            tasks.threads.range(root..).map(|(_, one)| ThreadState::capture(one, subject));
        let processes = tasks.processes.range(root..).map(|(serial, process)| ProcessState {
            traps_opens: process.traps_opens,
            credentials: process.credentials.clone(),
            started_ns: ancestry.processes[serial].started_ns,
        });
        let log = startup_log.as_ref().expect("it is recorded");
        Ok(Snapshot {
            tree,
            processes: processes.collect(),
            threads: threads.collect::<Result<_, _>>()?,
            next: tasks.next.and_then(|next| next.checked_sub(root)),
            last: (self.last.0 - root, self.last.1 - root),
            last_serial: tasks.serials - root,
            last_visible_id: tasks.last_visible_id,
            now_ns: machine.clock.now_ns(),
            busy_ns: machine.clock.busy_ns,
            write_back_ns: self.write_back_ns,
            random: machine.random.clone(),
            processor_random: machine.processor_random.clone(),
            schedule: self.schedule.clone(),
            usage: Usage {
                calls: self.calls - at_start.calls,
                output_bytes: machine.output.total_bytes - at_start.output_bytes,
            },
            unfinished_lines: machine.output.unfinished.clone(),
            ports: [&startup.ports[..], &machine.opened_ports].concat(),
            inodes: Numbering::new(&log.inodes, &disk.view, &disk.stamps),
            is_disk_changed: disk.is_changed,
            probe_socket: machine.probe_socket.map(|socket| ProbeSocket {
                stand_in: socket.stand_in - ancestry.last_stand_in,
                ..socket
            }),
        })
    }

    /// Replaces `root`, which has not run yet.
    ///
    /// After an error its tree must be killed, but the rest of the supervisor is unchanged.
    pub(super) fn restore(
        &mut self,
        root: Serial,
        snapshot: &Snapshot,
        clocks: Clocks,
    ) -> Result<(), Obstacle> {
        let (Machine { tasks, disk, stand_ins, probe_socket, .. }, tree) =
            (&mut self.machine, &snapshot.tree);
        let mut inodes = snapshot.inodes.translate_stable(&disk.view);
        let rebuilt = tree.files.stage(&disk.view, || {
            let rebuilt = tree.restore(&mut self.sandbox, tasks, root, &mut inodes)?;
            self.sandbox.set_last_process_id(snapshot.last_visible_id)?;
            for ((_, thread), saved) in tasks.threads.range_mut(root..).zip(&snapshot.threads) {
                let process = &tasks.processes[&thread.process];
                if saved.restore(thread, process).is_none() {
                    return refuse("a thread waits for something that no longer exists");
                }
            }
            Ok(rebuilt)
        })?;

        *probe_socket = snapshot.probe_socket.map(|socket| ProbeSocket {
            stand_in: stand_ins.last_id() + socket.stand_in,
            ..socket
        });
        let committed = tree.files.commit(&disk.view, &mut inodes).map_err(errno);
        snapshot.inodes.apply(&disk.view, inodes, &mut disk.stamps);
        disk.view.lookups.take();
        disk.is_changed = snapshot.is_disk_changed;
        // Only a lack of resources makes these steps fail, and they cannot be undone.
        if let Err(errno) = committed.and(stand_ins.restore(&tree.stand_ins, rebuilt)) {
            self.fail_to_trace(errno);
        }
        self.restore_knowledge(root, snapshot, clocks);
        Ok(())
    }

    fn restore_knowledge(&mut self, root: Serial, snapshot: &Snapshot, clocks: Clocks) {
        let machine = &mut self.machine;
        let Machine { tasks, clock, procfs, .. } = machine;
        clock.follow(clocks);
        for ((_, process), saved) in tasks.processes.range_mut(root..).zip(&snapshot.processes) {
            (process.traps_opens, process.credentials) =
                (saved.traps_opens, saved.credentials.clone());
            clock.resume_at(saved.started_ns, 0);
            procfs.record_start(process.visible_id, clock);
        }
        clock.resume_at(snapshot.now_ns, snapshot.busy_ns);
        tasks.next = snapshot.next.map(|next| root + next);
        (tasks.serials, tasks.last_visible_id) =
            (root + snapshot.last_serial, snapshot.last_visible_id);
        machine.random = snapshot.random.clone();
        machine.processor_random = snapshot.processor_random.clone();
        machine.output.unfinished.clone_from(&snapshot.unfinished_lines);
        machine.output.total_bytes += snapshot.usage.output_bytes;
        machine.opened_ports.clone_from(&snapshot.ports);
        (self.schedule, self.write_back_ns) = (snapshot.schedule.clone(), snapshot.write_back_ns);
        self.last = (root + snapshot.last.0, root + snapshot.last.1);
        self.calls += snapshot.usage.calls;
        // A replay has no active freeze, so a real turn would have forgotten those of earlier processes.
        self.frozen.clear();
    }
}
