//! A host at the end of its start-up: the process, and the supervisor's knowledge of it.

use holdover_engine::world::guest::Kernel;
use nix::sys::stat::fstat;
use rand_chacha::ChaCha8Rng;

use super::Supervisor;
use crate::image::{Exec, Obstacle, ProcessImage, Subject, refuse};
use crate::machine::disk::numbering::Numbering;
use crate::machine::disk::stamp::Inode;
use crate::machine::output::Unfinished;
use crate::machine::speed_check::SpeedCheck;
use crate::machine::task::{PollCounters, Serial, State, Thread, Wait};
use crate::machine::{ProbeSocket, StartupLog};
use crate::syscall::{Call, import, probe_socket};
use crate::tracee::Tracee;

/// Serials are relative to the main process, and counters to the start.
pub(super) struct Snapshot {
    process: ProcessImage,
    threads: Vec<ThreadState>,
    /// The thread that is stopped before the call that ends the start-up.
    current: Serial,
    next: Option<Serial>,
    last_serial: Serial,
    last_visible_id: i32,
    now_ns: u64,
    busy_ns: u64,
    write_back_ns: u64,
    random: ChaCha8Rng,
    processor_random: ChaCha8Rng,
    schedule: ChaCha8Rng,
    pub(super) usage: Usage,
    unfinished_lines: Unfinished,
    inodes: Numbering,
    descriptors: Vec<(u64, Inode)>,
    /// With the flags of its descriptor.
    probe_socket: Option<(ProbeSocket, i32)>,
    traps_opens: bool,
}

/// The amounts that count towards limits.
#[derive(Clone, Copy)]
pub(super) struct Usage {
    pub(super) calls: u64,
    pub(super) output_bytes: u64,
}

struct ThreadState {
    serial: Serial,
    state: State,
    /// With the numbers of the descriptors.
    wait: Wait<u64>,
    may_have_signal: bool,
    clear_on_exit: u64,
    latency_ns: u64,
    poll_counters: PollCounters,
    speed_check: SpeedCheck,
}

impl Snapshot {
    pub(super) fn size_bytes(&self) -> u64 {
        self.process.size_bytes()
    }

    /// Restores the parts of the process that system call handlers have created.
    fn restore_extras(&self, call: &mut Call<'_>) -> nix::Result<()> {
        if let Some((socket, flags)) = self.probe_socket {
            probe_socket::restore(call, socket, flags)?;
        }
        if self.traps_opens {
            import::restore(call)?;
        }
        Ok(())
    }
}

impl Supervisor {
    pub(super) fn usage(&self) -> Usage {
        Usage { calls: self.calls, output_bytes: self.machine.output.total_bytes }
    }

    pub(super) fn capture(
        &mut self,
        mut subject: Subject,
        current: &mut Thread,
        (exec, log, at_start): (Exec, StartupLog, Usage),
        bytes_max: u64,
    ) -> Result<Snapshot, Obstacle> {
        let (main, machine) = (self.main, &mut self.machine);
        if machine.tasks.processes[&main].is_stopped || !machine.output.lines.is_empty() {
            return refuse("it is stopped");
        }
        // Any other copy of the socket remains in the table, and is refused there.
        let probe_socket = match machine.probe_socket.map(|one| (one, subject.omit(one.number))) {
            Some((_, None)) => return refuse("it has moved a socket to another descriptor"),
            Some((socket, Some(flags))) => Some((socket, flags)),
            None => None,
        };
        let mut threads = Vec::new();
        for thread in machine.tasks.threads.values().map(AsRef::as_ref).chain([&*current]) {
            let Some(wait) = thread.wait.convert(0, |file| subject.number_of(file)) else {
                return refuse("a thread waits for a descriptor that was closed");
            };
            let Thread { may_have_signal, clear_on_exit, latency_ns, poll_counters, .. } = *thread;
            let state = if thread.serial == current.serial { State::Parked } else { thread.state };
            let serial = thread.serial - main;
            threads.push(ThreadState {
                serial,
                state,
                wait,
                may_have_signal,
                clear_on_exit,
                latency_ns,
                poll_counters,
                speed_check: thread.speed_check,
            });
        }
        threads.sort_by_key(|thread| thread.serial);
        let descriptors = subject.descriptors();
        Ok(Snapshot {
            process: subject.capture(machine, current, exec, &log.socket_pairs, bytes_max)?,
            threads,
            current: current.serial - main,
            next: machine.tasks.next.and_then(|next| next.checked_sub(main)),
            last_serial: machine.tasks.serials - main,
            last_visible_id: machine.tasks.last_visible_id,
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
            probe_socket,
            traps_opens: machine.tasks.processes[&main].traps_opens,
            inodes: Numbering::new(log.inodes, &machine.disk.stamps),
            descriptors: descriptors
                .map(|(number, real)| (number, (real.st_dev, real.st_ino)))
                .collect(),
        })
    }

    /// Replaces the main process, which has not run yet. Returns the thread that continues.
    ///
    /// After an error the process must be killed, but the rest of the supervisor is unchanged.
    pub(super) fn restore(
        &mut self,
        kernel: &Kernel,
        snapshot: &Snapshot,
    ) -> Result<Serial, Obstacle> {
        let (main, tasks) = (self.main, &mut self.machine.tasks);
        let mut others = Vec::<Tracee>::new();
        let first = tasks.threads.get_mut(&main).expect("the main process has started");
        let result = snapshot.process.restore(&mut self.sandbox, &mut first.tracee, &mut others);
        for (tracee, saved) in others.into_iter().zip(&snapshot.threads[1..]) {
            tasks.serials = main + saved.serial - 1;
            tasks.add(tracee, Some(main), 0)?;
        }
        result?;
        self.sandbox.set_last_process_id(snapshot.last_visible_id)?;

        let process = &tasks.processes[&main];
        let mut descriptors = Vec::new();
        for (number, old) in &snapshot.descriptors {
            let new = fstat(process.borrow(*number)?)?;
            descriptors.push((*old, (new.st_dev, new.st_ino)));
        }
        for (thread, saved) in tasks.threads.values_mut().zip(&snapshot.threads) {
            let Some(wait) = saved.wait.convert(main, |number| process.borrow(*number).ok()) else {
                return refuse("a descriptor is missing");
            };
            (thread.state, thread.wait, thread.poll_counters) =
                (saved.state, wait, saved.poll_counters);
            (thread.may_have_signal, thread.clear_on_exit, thread.latency_ns) =
                (saved.may_have_signal, saved.clear_on_exit, saved.latency_ns);
            thread.speed_check = saved.speed_check;
        }
        tasks.next = snapshot.next.map(|next| main + next);
        (tasks.serials, tasks.last_visible_id) =
            (main + snapshot.last_serial, snapshot.last_visible_id);

        let (machine, current) = (&mut self.machine, main + snapshot.current);
        let mut thread = machine.tasks.threads.remove(&current).expect("it was just restored");
        let result = snapshot.restore_extras(&mut Call::new(machine, &mut thread, kernel));
        machine.tasks.threads.insert(current, thread);
        result?;
        snapshot.inodes.apply(&machine.disk.view, &descriptors, &mut machine.disk.stamps);
        machine.clock.resume_at(snapshot.now_ns, snapshot.busy_ns);
        machine.random = snapshot.random.clone();
        machine.processor_random = snapshot.processor_random.clone();
        machine.output.unfinished.clone_from(&snapshot.unfinished_lines);
        machine.output.total_bytes += snapshot.usage.output_bytes;
        (self.schedule, self.write_back_ns) = (snapshot.schedule.clone(), snapshot.write_back_ns);
        self.calls += snapshot.usage.calls;
        // A replay has no active freeze, so a real turn would have forgotten those of earlier processes.
        self.frozen.clear();
        Ok(current)
    }
}
