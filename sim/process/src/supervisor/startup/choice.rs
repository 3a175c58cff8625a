//! Finds the image that can replace a start-up.

use std::sync::Arc;

use holdover_engine::world::guest::Kernel;
use nix::fcntl::{FcntlArg, fcntl};
use nix::sys::stat::fstat;
use rand_core::Rng as _;

use super::boot_image::{Images, Slot};
use super::recording::Recording;
use super::replay::Replay;
use super::{Mode, Stage, Supervisor};
use crate::fingerprint::{self, Hash};
use crate::image::store::Lookup;
use crate::image::{Obstacle, refuse};
use crate::machine::disk::lookups::Lookups;
use crate::machine::disk::stamp::Inode;
use crate::machine::startup_log::StartupLog;
use crate::machine::task::Serial;

impl Supervisor {
    /// Decides whether to replay a start-up, to record it, or neither.
    pub(super) fn choose_mode(&mut self, kernel: &Kernel, stage: Stage, root: Serial) -> Mode {
        let Some(images) = self.images.clone() else { return Mode::Unrecorded };
        let mode = self.look_up(kernel, stage, root, &images);
        if !matches!(mode, Ok(Mode::Replaying(_))) {
            images.count_boot(&kernel.host_name(), mode.as_ref().err().cloned());
        }
        mode.unwrap_or(Mode::Unrecorded)
    }

    fn look_up(
        &mut self,
        kernel: &Kernel,
        stage: Stage,
        root: Serial,
        images: &Images,
    ) -> Result<Mode, Obstacle> {
        let disk = &self.machine.disk;
        let has_history = !disk.is_pristine() || matches!(stage, Stage::Connection { .. });
        if !self.sets_process_ids {
            return refuse(
                "this machine does not allow setting process ids (`kernel.ns_last_pid`)",
            );
        } else if has_history && matches!(stage, Stage::Unseeded | Stage::Short) {
            return refuse("it restarts after its host has changed files");
        } else if stage == Stage::Early && (disk.has_mapped_files() || disk.is_half_full()) {
            return refuse(
                "it restarts after its host has mapped files or filled half of its disk",
            );
        } else if stage == Stage::Unseeded && root != 1 {
            // Such a restart depends on everything that the earlier process did.
            return Ok(Mode::Unrecorded);
        }
        let (inputs, streams) = self.inputs(kernel, stage, root)?;
        let slot = |name: &[u8]| Slot {
            images: Arc::clone(images),
            host: kernel.host_name(),
            key: fingerprint::of_parts([&inputs, name]),
        };
        let mut slots = [Some(slot(b"final")), (stage == Stage::Early).then(|| slot(b"interim"))];
        // Otherwise most inputs never come again.
        let is_shared = stage != Stage::Unseeded && !kernel.has_own_boot_seed() && !has_history;
        let mut result = Ok(Mode::Unrecorded);
        for index in 0..slots.len() {
            let Some(slot) = slots[index].clone() else { break };
            match images.find(&slot.key) {
                Lookup::Found(image) if self.has_room_for(&image.snapshot) => {
                    let Some(path) = image.lookups.as_ref().and_then(|all| all.find_change(disk))
                    else {
                        return Ok(Mode::Replaying(Replay::new(slot, image)));
                    };
                    let obstacle = Obstacle(format!("it uses `{}`, which changes", path.display()));
                    slot.count_miss(&image, obstacle.clone());
                    result = Err(obstacle);
                }
                Lookup::Missing { was_sought } if was_sought || is_shared || index > 0 => {
                    let lookups = has_history.then(|| Lookups::new(self.machine.clock.wall_ns()));
                    self.machine.startup_log = Some(StartupLog::new(disk, lookups));
                    return Ok(Mode::Recording(Recording::new(self, root, slots, streams).into()));
                }
                Lookup::Found(_) | Lookup::Missing { .. } => break,
                Lookup::Refused => {}
            }
            slots[index] = None;
        }
        result
    }

    /// A hash of all that a start-up depends on, apart from files and the engine's answers. Also
    /// returns its standard streams.
    fn inputs(
        &self,
        kernel: &Kernel,
        stage: Stage,
        root: Serial,
    ) -> nix::Result<(Hash, [Inode; 3])> {
        let (machine, disk) = (&self.machine, &self.machine.disk);
        let (mut numbers, mut parent) = ([0, 1, 2], 1);
        if let Stage::Connection { relay } = stage {
            numbers[..2].copy_from_slice(&machine.tasks.threads[&relay].tracee.arguments()[..2]);
            parent = machine.tasks.processes[&self.main].visible_id;
        }
        let (mut streams, mut flags) = ([(0, 0); 3], Vec::new());
        for (stream, number) in streams.iter_mut().zip(numbers) {
            let file = machine.tasks.processes[&root].borrow(number)?;
            *stream = fstat(&file).map(|real| (real.st_dev, real.st_ino))?;
            flags.push(fcntl(&file, FcntlArg::F_GETFL)?);
        }
        let random = [&machine.random, &self.schedule].map(|stream| stream.clone().next_u64());
        let inputs = (
            (std::mem::discriminant(&stage), self.is_upgraded, machine.limits),
            (&machine.procfs.boot_id, machine.interfaces.is_some(), kernel.boot_seed()),
            (random, self.turn_calls_mean, machine.tasks.last_visible_id, parent),
            (kernel.clocks(), machine.clock.now_ns(), kernel.start_unix_ns()),
            (disk.is_pristine().then_some(disk.initial_tmp), disk.is_changed, &disk.ledger.owners),
            (disk.stamps.summary(&streams), flags),
        );
        let description = format!("{inputs:?}");
        Ok((fingerprint::of_parts([&self.sandbox.identity, description.as_bytes()]), streams))
    }
}
