//! Hosts whose code runs outside this process. `holdover-process` implements them.
//!
//! A guest has the same contract as any host: run until idle, then name the next deadline.

mod kernel;
mod preset;
mod settings;
mod source;
mod visit;

use std::any::Any;
use std::rc::Rc;
use std::sync::Arc;

use super::host::Workload;
pub use super::names::SERVER as NAME_SERVER;
pub use super::network::LOOPBACK_NS;
pub use super::readiness::Ready;
pub use super::tls::TLS_AUTHORITY_PATH;
use super::{HostOptions, TlsTerminator, World};
use crate::evidence::Secrets;
use crate::random::Seed;
pub use kernel::{Clocks, Kernel};
#[doc(hidden)]
pub use preset::{Preset, PresetKind};
pub(super) use settings::Settings;
pub use source::{FaultLocation, FrozenPart, SourceLine};
pub use visit::Visitable;
pub(super) use visit::state::Visit;
pub use visit::state::{At, Need, Stance};

/// The processes of one host.
pub trait Guest {
    /// The hosts that must be ready before the first start.
    fn dependencies(&self) -> Vec<String>;

    /// Starts the main process.
    fn start(&mut self, kernel: &Kernel);

    /// Runs until idle at the current instant.
    fn run(&mut self, kernel: &Kernel);

    /// Ends all processes, if there are any.
    fn stop(&mut self, loses_power: bool);

    /// The names and hashes of the files that identify the program.
    fn fingerprints(&self) -> Vec<(String, [u8; 32])> {
        Vec::new()
    }

    /// Adds the credentials in its variables and arguments.
    fn add_credentials(&self, _secrets: &mut Secrets) {}

    /// The last output lines, as a suffix for a finding.
    fn last_output(&self) -> String;

    /// The user's source lines at which the threads stand, the most recently active one first. Reading
    /// them is slow, and does not change the run.
    fn source_lines(&mut self) -> Vec<SourceLine> {
        Vec::new()
    }

    /// The line at which a fault has stopped the guest, or only the given part of it.
    fn stopped_line(&mut self, _part: Option<FrozenPart>) -> Option<SourceLine> {
        None
    }

    /// Receives the host's name when the host is added, before the start time.
    fn set_name(&mut self, _name: &str) {}

    /// Receives the world's start time when the host is added.
    fn set_start_time(&mut self, _unix_ns: u64) {}

    /// The terminator, if the host's clients may use [TLS](World::tls).
    fn tls(&self) -> Option<Arc<dyn TlsTerminator>> {
        None
    }

    /// Its database server, if it runs a preset.
    #[doc(hidden)]
    fn preset(&self) -> Option<Preset> {
        None
    }

    /// Whether it has printed a line. `None` if it is not expected to print events.
    fn has_printed(&self) -> Option<bool> {
        None
    }

    /// Whether it executes a program, rather than a copy of this process. Programs are slow to start.
    fn is_program(&self) -> bool {
        true
    }

    /// Whether it has ended the run with a failure of its own, and cannot continue.
    fn has_failed(&self) -> bool {
        false
    }

    /// The guest, if it can run a command beside its program.
    fn visitable(&mut self) -> Option<&mut dyn Visitable> {
        None
    }
}

/// A command that can be a host. `Marker` lets another crate implement this for types of `std`.
#[diagnostic::on_unimplemented(
    message = "expected a `holdover::process::Program`, a `std::process::Command` or an array of `&str`",
    note = "programs run only on x86-64 or aarch64 Linux"
)]
pub trait IntoGuest<Marker> {
    /// Creates the host, without starting it.
    fn into_guest(self) -> Box<dyn Guest>;
}

/// Shown to watchers when a program starts that has a next version.
#[derive(Debug)]
#[doc(hidden)]
pub struct Upgradable;

/// The replication slot in which the PostgreSQL preset keeps the changes of a run.
#[doc(hidden)]
pub const CHANGE_SLOT: &str = "holdover";

/// Shown to watchers after each turn of a program that has more than one thread.
#[derive(Debug)]
#[doc(hidden)]
pub enum SeveralTasks {
    Threads,
    Processes,
}

/// Shown to watchers when a thread of a program takes its turn. The number identifies it on its host.
#[derive(Debug)]
#[doc(hidden)]
pub struct ThreadTurn(pub u64);

/// Shown to watchers after each turn of a program in a run without faults: whether its stop signal would
/// now end it without running any of its code.
#[derive(Debug)]
#[doc(hidden)]
pub struct StopsAtOnce(pub bool);

/// Shown to watchers when a program sends data on a connection to this port of its own host.
#[derive(Debug)]
#[doc(hidden)]
pub struct LocalRequest(pub u16);

/// Shown to watchers when a program uses a feature whose failures the simulation lacks.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[doc(hidden)]
pub struct Unmodelled {
    pub feature: &'static str,
    /// A clause that says what is not tested.
    pub consequence: &'static str,
}

/// Shown to watchers for each line that a program prints.
#[derive(Debug)]
#[non_exhaustive]
pub struct OutputLine {
    /// The line for display: without its line break, colour codes and credentials.
    pub text: String,
    /// Whether it went to standard error.
    pub is_error: bool,
    /// The line as it was printed, for rules to compare. It is never shown.
    #[doc(hidden)]
    pub exact: String,
}

impl OutputLine {
    /// Creates a line, whose `text` may then be masked.
    pub fn new(text: String, is_error: bool) -> Self {
        Self { exact: text.clone(), text, is_error }
    }
}

impl World {
    /// Adds a host that runs an unmodified Linux program, with its threads and children.
    ///
    /// `command` is a `holdover::process::Program`, a [`Command`](std::process::Command) or an array
    /// such as `["python3", "worker.py"]`. When the program exits, its remaining processes are killed
    /// and the [restart policy](Self::restart_policy) applies.
    ///
    /// # Panics
    ///
    /// Panics if the name is taken.
    pub fn program<Marker>(&mut self, name: &str, command: impl IntoGuest<Marker>) {
        self.host_with(name, HostOptions { plain_timers: false }, std::future::pending);
        self.set_guest(self.machines.len() - 1, command.into_guest());
    }

    /// Adds a [program](Self::program) as a [client](Self::client). It must exit with status 0.
    ///
    /// # Panics
    ///
    /// Panics if the name is taken.
    pub fn program_client<Marker>(&mut self, name: &str, command: impl IntoGuest<Marker>) {
        self.program(name, command);
        self.core.borrow_mut().hosts[self.machines.len() - 1].client = Some(Workload::Busy);
    }

    /// Makes programs start up under `seed` instead of the world's seed, so that worlds with
    /// different seeds can share boot images.
    #[doc(hidden)]
    pub fn set_boot_seed(&mut self, seed: Seed) {
        self.core.borrow_mut().guest_settings.boot_seed = Some(seed);
    }

    /// Makes one program draw the random values of its start-ups from `seed` instead of the boot seed.
    #[doc(hidden)]
    pub fn set_boot_seed_of(&mut self, name: &str, seed: Seed) {
        let host = self.core.borrow().host_of(name);
        self.core.borrow_mut().guest_settings.own_boot_seeds.insert(host, seed);
    }

    /// Gives guests a value that outlives the world. It must not change the run.
    #[doc(hidden)]
    pub fn set_guest_cache(&mut self, cache: Arc<dyn Any + Send + Sync>) {
        self.core.borrow_mut().guest_settings.cache = Some(cache);
    }

    /// The names and hashes of the files that identify a program. Empty for other hosts.
    #[doc(hidden)]
    pub fn fingerprints(&self, name: &str) -> Vec<(String, [u8; 32])> {
        let guest = &self.machines[self.core.borrow().host_of(name)].guest;
        guest.as_ref().map_or_default(|guest| guest.fingerprints())
    }

    /// A program's last output lines, as a suffix for a finding. Empty for other hosts.
    #[doc(hidden)]
    pub fn last_output(&self, name: &str) -> String {
        let guest = &self.machines[self.core.borrow().host_of(name)].guest;
        guest.as_ref().map_or_default(|guest| guest.last_output())
    }

    /// The reason that a built-in client gives for not having finished.
    #[doc(hidden)]
    pub fn status(&self, name: &str) -> Option<String> {
        let core = self.core.borrow();
        core.hosts[core.host_of(name)].lifecycle.status.clone()
    }

    /// The programs that may print events, and whether each has printed a line.
    #[doc(hidden)]
    pub fn printing_hosts(&self) -> Vec<(String, bool)> {
        let core = self.core.borrow();
        let hosts = self.machines.iter().zip(&core.hosts);
        hosts
            .filter_map(|(machine, host)| {
                let has_printed = machine.guest.as_ref()?.has_printed()?;
                Some((host.name.to_string(), has_printed))
            })
            .collect()
    }

    /// The hosts that run outside this process.
    #[doc(hidden)]
    pub fn guests(&self) -> Vec<String> {
        self.guests_where(|_| true)
    }

    /// The hosts that run a [program](Guest::is_program).
    #[doc(hidden)]
    pub fn programs(&self) -> Vec<String> {
        self.guests_where(|guest| guest.is_program())
    }

    /// Declares that a host runs only holdover's own code, such as an MCP agent.
    #[doc(hidden)]
    pub fn mark_built_in(&mut self, name: &str) {
        let core = &mut *self.core.borrow_mut();
        let host = core.host_of(name);
        core.hosts[host].lifecycle.is_built_in = true;
    }

    /// Whether any of the user's code runs inside this process.
    #[doc(hidden)]
    pub fn has_in_process_hosts(&self) -> bool {
        !self.in_process_hosts().is_empty()
    }

    pub(super) fn in_process_hosts(&self) -> Vec<String> {
        let hosts = &self.core.borrow().hosts;
        let own = hosts.iter().filter(|host| !host.is_guest && !host.lifecycle.is_built_in);
        own.map(|host| host.name.to_string()).collect()
    }

    fn guests_where(&self, is_wanted: fn(&dyn Guest) -> bool) -> Vec<String> {
        let core = self.core.borrow();
        let hosts = self.machines.iter().zip(&core.hosts);
        let wanted = hosts.filter(|(machine, _)| machine.guest.as_deref().is_some_and(is_wanted));
        wanted.map(|(_, host)| host.name.to_string()).collect()
    }

    /// Runs `guest` in place of the host's closure.
    pub(super) fn set_guest(&mut self, host: usize, mut guest: Box<dyn Guest>) {
        let start_unix_ns = self.core.borrow().settings.start_unix_ns;
        guest.set_name(&self.core.borrow().hosts[host].name);
        guest.set_start_time(start_unix_ns);
        guest.add_credentials(&mut self.core.borrow_mut().settings.secrets);
        if let Some(terminator) = guest.tls() {
            self.core.borrow_mut().accept_tls(host, terminator);
        }
        let state = &mut self.core.borrow_mut().hosts[host];
        (state.is_guest, state.plain_timers) = (true, false);
        state.lifecycle.is_program = guest.is_program();
        state.lifecycle.awaits.extend(guest.dependencies());
        // MariaDB syncs a new binary log, or the files of a new database, but not their directory.
        if guest.preset().is_some_and(|preset| preset.kind == PresetKind::MySql) {
            state.disk.require_filesystem(crate::kernel::file::Filesystem::Ext4);
        }
        self.machines[host].guest = Some(guest);
    }

    pub(super) fn run_guest(&mut self, host: usize) {
        let Some(guest) = &mut self.machines[host].guest else { return };
        let kernel = Kernel { core: Rc::clone(&self.core), host, pulse: Arc::clone(&self.pulse) };
        let starts = {
            let core = &mut *self.core.borrow_mut();
            core.scheduler.enter(host);
            core.hosts[host].poll_counts.add(core.now_ns, 1);
            let starts =
                !std::mem::replace(&mut core.hosts[host].lifecycle.has_guest_process, true);
            if starts {
                core.hosts[host].record_boot(core.now_ns);
                core.handle_sigterm(host);
            }
            starts
        };
        if starts {
            kernel.call(super::syscall::file::defer_delays);
            guest.start(&kernel);
        }
        guest.run(&kernel);
        let mut core = self.core.borrow_mut();
        core.scheduler.leave(true);
        core.note_sockets(host);
    }

    pub(super) fn stop_guest(&mut self, host: usize) {
        if let Some(guest) = &mut self.machines[host].guest {
            let lifecycle = &mut self.core.borrow_mut().hosts[host].lifecycle;
            lifecycle.has_guest_process = false;
            guest.stop(lifecycle.has_rebooted);
        }
    }
}
