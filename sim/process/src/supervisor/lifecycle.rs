//! The start and end of threads, processes and programs.

use std::process::ExitStatus;

use holdover_engine::world::guest::Kernel;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use rand_core::Rng as _;

use super::startup::{Stage, StageEnd};
use super::{Images, Supervisor};
use crate::arch::calls::CLONE_CHILD_ID;
use crate::machine::stand_in::StandIns;
use crate::machine::task::{FutexKey, Serial, State, Thread};
use crate::machine::timer::Timers;
use crate::machine::{Machine, clock};
use crate::rdrand;
use crate::sandbox::Sandbox;
use crate::syscall::interface;
use crate::tracee::{self, Stop, uninterrupted};

impl Supervisor {
    /// Starts the main process, after a boot or after [`stop`](Self::stop).
    pub(crate) fn start(&mut self, kernel: &Kernel, images: Option<Images>) -> nix::Result<()> {
        if self.is_replaying() {
            // The next process continues the random streams and the counters of this one.
            self.disturb_startup(kernel);
            self.kill_all();
        }
        (self.machine.stand_ins, self.machine.timers) = (StandIns::new()?, Timers::default());
        (self.startup, self.machine.startup_log, self.machine.probe_socket) = (None, None, None);
        self.machine.clock.follow(kernel.clocks());
        self.machine.opened_ports.clear();
        self.server_ids.clear();
        self.images = images.filter(|_| !self.is_closure);
        (self.is_upgraded, self.traps_lookups) = (kernel.is_upgraded(), false);
        let streams = kernel.boot_random("machine").zip(kernel.boot_random("schedule"));
        let is_seeded = streams.is_some();
        if let Some((random, schedule)) = streams {
            self.use_streams(random, schedule);
            self.machine.clock.busy_ns = 0;
            if self.machine.disk.is_pristine() {
                self.machine.disk.stamps.forget();
                self.write_back_ns = 0;
            }
        }
        if is_seeded || self.main == 0 {
            let ids = kernel.boot_random("process ids");
            let draw = ids.unwrap_or_else(|| kernel.random("process ids")).next_u64();
            self.spawn_main_as(1001 + (draw % 8000) as i32, kernel.is_upgraded())?;
        } else {
            self.spawn_main(kernel.is_upgraded())?;
        }
        let is_long = kernel.boot_seed().is_some() && !self.is_closure;
        let stage = if !is_seeded {
            Stage::Unseeded
        } else if is_long && !self.serves_stdio {
            self.write_back_ns = 0;
            Stage::Early
        } else {
            Stage::Short
        };
        // The relay of a stdio server is a copy of this process, and has no image.
        self.begin_startup(kernel, stage, self.main, !(is_long && self.serves_stdio));
        Ok(())
    }

    fn spawn_main(&mut self, is_upgraded: bool) -> nix::Result<()> {
        let tracee = self.sandbox.start(is_upgraded)?;
        if self.is_closure {
            rdrand::patch_process(&self.machine.disk.view, &tracee)?;
        }
        self.main = self.machine.tasks.add(tracee, None, 0)?;
        (self.last, self.exit) = ((self.main, self.main), None);
        self.record_start(self.main);
        Ok(())
    }

    /// Does nothing for a thread that is not the first of its process.
    pub(super) fn record_start(&mut self, serial: Serial) {
        let Machine { tasks, procfs, clock, .. } = &mut self.machine;
        if let Some(process) = tasks.processes.get(&serial) {
            procfs.record_start(process.visible_id, clock);
        }
    }

    /// Starts the main process with an id, and with standard streams like those of a new sandbox.
    pub(super) fn spawn_main_as(&mut self, visible_id: i32, is_upgraded: bool) -> nix::Result<()> {
        self.sandbox.set_last_process_id(visible_id - 1)?;
        self.spawn_main(is_upgraded)?;
        let process = &self.machine.tasks.processes[&self.main];
        self.sets_process_ids = process.visible_id == visible_id;
        for stream in 0..3 {
            fcntl(process.borrow(stream)?, FcntlArg::F_SETFL(OFlag::empty()))?;
        }
        Ok(())
    }

    /// Starts the readiness check beside the program. An image cannot hold it, so the start-up ends.
    pub(crate) fn start_probe(&mut self, kernel: &Kernel) -> nix::Result<()> {
        self.disturb_startup(kernel);
        self.continue_after(kernel, StageEnd::Final);
        let probe = self.machine.tasks.add(self.sandbox.start_probe()?, None, 0)?;
        (self.probe, self.probe_exit) = (Some(probe), None);
        Ok(())
    }

    pub(crate) fn kill_probe(&mut self) {
        if let Some(probe) = self.probe.take() {
            self.machine.tasks.signal(probe, libc::SIGKILL);
            self.reap();
        }
    }

    /// Ends all processes, as a service manager does when the main process is gone.
    pub(crate) fn stop(&mut self) {
        // The next start lets the program catch up with a replay, if there is one.
        if !self.is_replaying() {
            self.kill_all();
        }
    }

    /// Powers the host off. Returns its sandbox if that is as good as a new one.
    pub(crate) fn retire(mut self) -> Option<Sandbox> {
        if !self.sets_process_ids || self.is_running {
            return None;
        }
        self.kill_all();
        let Machine { tasks, disk, interfaces, .. } = &self.machine;
        let is_reusable = tasks.threads.is_empty()
            && disk.is_pristine()
            && interfaces.as_ref().is_none_or(|socket| interface::reset(socket).is_ok());
        is_reusable.then_some(self.sandbox)
    }

    /// Ends a process and all later ones.
    pub(super) fn kill_from(&mut self, first: Serial) {
        let doomed = self.machine.tasks.processes.range(first..).map(|(serial, _)| *serial);
        for process in doomed.collect::<Vec<_>>() {
            self.machine.tasks.signal(process, libc::SIGKILL);
        }
        self.reap();
    }

    fn kill_all(&mut self) {
        self.kill_from(0);
        self.machine.output.finish();
        self.machine.output.lines.clear();
    }

    pub(super) fn adopt_child(&mut self, parent: &mut Thread, is_vfork: bool) -> nix::Result<()> {
        let arguments = parent.tracee.arguments();
        let (flags, child_id_address) = (arguments[0], arguments[CLONE_CHILD_ID]);
        let has = |flag: i32| parent.tracee.number() == libc::SYS_clone && flags as i32 & flag != 0;
        let process = has(libc::CLONE_THREAD).then_some(parent.process);
        let clear_on_exit = if has(libc::CLONE_CHILD_CLEARTID) { child_id_address } else { 0 };
        let child = self.machine.tasks.add(parent.tracee.take_child()?, process, clear_on_exit)?;
        let tasks = &mut self.machine.tasks;
        let is_command = tasks.is_command(parent.process);
        let credentials = tasks.processes[&parent.process].credentials.clone();
        if let Some(process) = tasks.processes.get_mut(&child) {
            (process.is_command, process.credentials) = (is_command, credentials);
        }
        self.record_start(child);
        self.note_child(parent);
        if is_vfork {
            parent.state = State::Lending(child);
        }
        self.machine.clock.spend(clock::STEP_NS);
        Ok(())
    }

    /// Takes over the clock of a new program, and its random bytes from the kernel and the processor.
    pub(super) fn prepare_program(&mut self, thread: &mut Thread) -> nix::Result<()> {
        let machine = &mut self.machine;
        machine.tasks.threads.retain(|_, other| other.process != thread.process);
        machine.tasks.release_lender(thread.process);
        machine.timers.forget(thread.process, true);
        let process = machine.tasks.processes.get_mut(&thread.process);
        if let Some(credentials) = process.and_then(|process| process.credentials.as_mut()) {
            credentials.execute();
        }
        (thread.serial, thread.visible_id) =
            (thread.process, machine.tasks.processes[&thread.process].visible_id);
        thread.tracee.advance_to_boundary()?;
        thread.tracee.enter_program()?;
        for (_, entry) in thread.tracee.auxiliary_vector()? {
            match entry {
                [libc::AT_RANDOM, bytes] => {
                    let random = [machine.random.next_u64(), machine.random.next_u64()];
                    thread.tracee.memory().write(bytes, random)?;
                }
                [libc::AT_SYSINFO_EHDR, vdso] => {
                    clock::install_in_program(&mut thread.tracee, vdso)?;
                }
                _ => {}
            }
        }
        rdrand::patch_process(&machine.disk.view, &thread.tracee)?;
        thread.tracee.finish(Ok(0))
    }

    /// Returns a thread to the table after its turn, and accounts for the deaths during it.
    pub(super) fn check_in(&mut self, mut thread: Box<Thread>, may_be_dying: bool) {
        let tasks = &mut self.machine.tasks;
        tasks.may_have_deaths |= may_be_dying || thread.tracee.exit.is_some();
        for (id, stop) in thread.tracee.side_effects.drain(..) {
            if let Stop::Exited(status) = stop
                && let Some(other) = tasks.threads.values_mut().find(|other| other.tracee.id == id)
            {
                (other.tracee.exit, tasks.may_have_deaths) = (Some(status), true);
            }
        }
        tasks.threads.insert(thread.serial, thread);
        self.reap();
    }

    /// Waits for every dying thread. Death takes real time, so nothing else may run meanwhile.
    pub(super) fn reap(&mut self) {
        // After a failure a thread may still be running, which looks the same as dying.
        while self.machine.failure.is_none()
            && std::mem::take(&mut self.machine.tasks.may_have_deaths)
        {
            // A process's first thread can only be reaped last.
            let threads = self.machine.tasks.threads.values().rev();
            let dying =
                threads.filter(|thread| thread.tracee.exit.is_some() || thread.tracee.is_dying());
            for serial in dying.map(|thread| thread.serial).collect::<Vec<_>>() {
                self.bury(serial);
            }
        }
    }

    fn bury(&mut self, serial: Serial) {
        let tasks = &mut self.machine.tasks;
        let Some(thread) = tasks.threads.remove(&serial) else { return };
        let status = thread.tracee.exit.unwrap_or_else(|| {
            match uninterrupted(|| tracee::wait(Some(thread.tracee.id))) {
                Ok((_, Stop::Exited(status))) => status,
                _ => ExitStatus::default(),
            }
        });
        // Its death may have sent `SIGKILL` to its children.
        tasks.may_have_deaths = true;
        tasks.wake_futex(
            &FutexKey::Private { process: thread.process, address: thread.clear_on_exit },
            u32::MAX,
            1,
        );
        if tasks.processes.remove(&serial).is_some() {
            tasks.release_lender(serial);
            tasks.alert(|_| true);
            self.machine.timers.forget(serial, false);
            if serial == self.main {
                self.exit = Some(status);
                self.machine.output.finish();
            } else if Some(serial) == self.probe {
                self.probe_exit = Some(status);
            }
        }
    }
}
