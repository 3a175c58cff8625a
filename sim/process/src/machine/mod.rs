//! The state of a running host that system call handlers and the scheduler share.

pub(crate) mod clock;
mod clock_page;
pub(crate) mod disk;
pub(crate) mod engine;
pub(crate) mod epoll_event;
pub(crate) mod journal;
pub(crate) mod output;
pub(crate) mod procfs;
mod source;
pub(crate) mod stand_in;
pub(crate) mod startup_log;
pub(crate) mod task;
pub(crate) mod timer;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};

use holdover_engine::world::guest::Kernel;
use rand_chacha::ChaCha8Rng;

use crate::container::{Container, Owner};
use crate::failure::Failure;
use crate::program::Limits;
use crate::sandbox::{Owners, Reads};

pub(crate) struct Machine {
    pub(crate) tasks: task::Tasks,
    pub(crate) clock: clock::Clock,
    pub(crate) timers: timer::Timers,
    pub(crate) stand_ins: stand_in::StandIns,
    pub(crate) disk: disk::Disk,
    pub(crate) output: output::Output,
    pub(crate) procfs: procfs::Procfs,
    pub(crate) random: ChaCha8Rng,
    /// The values of `rdrand`. Saved plans depend on `random` not advancing for them.
    pub(crate) processor_random: ChaCha8Rng,
    pub(crate) owners: Owners,
    /// Exists if the host runs an image.
    pub(crate) container: Option<Container>,
    /// The directories whose listings omit the machine's files.
    pub(crate) unlisted: Vec<&'static Path>,
    /// The real files and directories that are mounted, each with its target.
    pub(crate) mounts: Vec<(PathBuf, PathBuf)>,
    pub(crate) address: IpAddr,
    /// The host that stands in for each port of `localhost`.
    pub(crate) forwards: BTreeMap<u16, String>,
    /// A real socket in the sandbox, once the program has asked about network interfaces.
    pub(crate) interfaces: Option<OwnedFd>,
    /// Ports that the program has opened since the host last looked.
    pub(crate) opened_ports: Vec<u16>,
    /// The timeouts that the current call has set.
    pub(crate) timeouts_ns: Vec<u64>,
    /// Exists while a start-up is recorded for an image.
    pub(crate) startup_log: Option<startup_log::StartupLog>,
    /// Whether the program is starting up under a boot seed.
    pub(crate) allows_probe_socket: bool,
    /// Whether all changes to directories are those of a long start-up that is still going on.
    pub(crate) lists_by_boot_seed: bool,
    pub(crate) probe_socket: Option<ProbeSocket>,
    /// Whether only the processes of a visit's command may run.
    pub(crate) is_paused: bool,
    /// Exists while the program prepares data.
    pub(crate) reads: Option<Reads>,
    pub(crate) limits: Limits,
    pub(crate) failure: Option<Failure>,
}

/// An open socket that the simulated kernel does not know yet.
#[derive(Clone, Copy)]
pub(crate) struct ProbeSocket {
    pub(crate) number: u64,
    pub(crate) stand_in: u64,
    pub(crate) is_bound: bool,
}

impl Machine {
    /// The simulated owner of a path without links, if it has one.
    pub(crate) fn owner(&self, path: &Path) -> Option<Owner> {
        self.container.as_ref()?.owner(&self.disk.ledger.owners, path)
    }

    /// Applies closed descriptors to the simulation, and simulated readiness to the program.
    pub(crate) fn synchronize(&mut self, kernel: &Kernel) {
        for stand_in in self.stand_ins.collect_closed(kernel) {
            self.timers.0.remove(&timer::TimerId::Descriptor { stand_in });
            self.probe_socket.take_if(|socket| socket.stand_in == stand_in);
        }
        journal::consult(kernel, Kernel::flush);
        self.stand_ins.refresh(kernel);
    }
}
