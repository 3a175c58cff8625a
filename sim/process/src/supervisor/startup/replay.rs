//! Replays the turns of a recorded start-up to the world, and then restores its snapshot.
//!
//! If a fault or a packet disturbs the replay, the real program catches up instead.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use holdover_engine::world::guest::Kernel;

use super::boot_image::{BootImage, Slot, Turn};
use super::{Beginning, Mode, Stage, Startup, Supervisor};
use crate::image::Obstacle;
use crate::machine::disk::Ledger;
use crate::machine::journal;

#[derive(Clone)]
pub(super) struct Replay {
    slot: Slot,
    image: Arc<BootImage>,
    turns_done: usize,
}

impl Replay {
    pub(super) fn new(slot: Slot, image: Arc<BootImage>) -> Self {
        Self { slot, image, turns_done: 0 }
    }
}

impl Supervisor {
    pub(in crate::supervisor) fn is_replaying(&self) -> bool {
        matches!(self.startup, Some(Startup { mode: Mode::Replaying(_), .. }))
    }

    fn last_replayed_turn(&self) -> Option<&Turn> {
        let Mode::Replaying(replay) = &self.startup.as_ref()?.mode else { return None };
        replay.image.turns[..replay.turns_done].last()
    }

    /// The numbers of processes and threads, also of a program whose start-up is being replayed.
    pub(crate) fn task_counts(&self) -> (usize, usize) {
        let tasks = &self.machine.tasks;
        let real = (tasks.processes.len(), tasks.threads.len());
        self.last_replayed_turn().map_or(real, |turn| turn.task_counts)
    }

    /// The ledger at a power loss, with the files that a replay has put on the simulated disk.
    pub(crate) fn take_ledger(&mut self) -> Ledger {
        let mut ledger = std::mem::take(&mut self.machine.disk.ledger);
        ledger.add(self.last_replayed_turn().and_then(|turn| turn.ledger.as_ref()));
        ledger
    }

    /// Stops recording or replaying, because something other than the clocks affects the start-up.
    pub(in crate::supervisor) fn disturb_startup(&mut self, kernel: &Kernel) {
        self.machine.startup_log = None;
        let Some(Startup { mode, .. }) = &mut self.startup else { return };
        if let Mode::Replaying(Replay { slot, image, turns_done }) =
            std::mem::replace(mode, Mode::Unrecorded)
        {
            slot.images.count_boot(&slot.host, None);
            for turn in &image.turns[..turns_done] {
                turn.journal.catch_up_during(|| _ = self.run_threads(kernel, turn.clocks, None));
                self.machine.output.lines.clear();
            }
        }
    }

    pub(in crate::supervisor) fn begin_turn(&mut self, kernel: &Kernel) -> Beginning {
        let Some(Startup { mode, .. }) = &mut self.startup else { return Beginning::Live };
        let (clocks, is_disturbed) = (kernel.clocks(), journal::is_disturbed(kernel));
        let goes_on = match mode {
            Mode::Unrecorded => true,
            Mode::Recording(recording) => !is_disturbed && recording.begin_turn(clocks),
            Mode::Replaying(replay)
                if !is_disturbed && replay.image.turns[replay.turns_done].clocks == clocks =>
            {
                let replay = replay.clone();
                return self.replay_turn(kernel, &replay);
            }
            Mode::Replaying(_) => false,
        };
        if !goes_on {
            self.disturb_startup(kernel);
        }
        Beginning::Live
    }

    fn replay_turn(
        &mut self,
        kernel: &Kernel,
        Replay { slot, image, turns_done }: &Replay,
    ) -> Beginning {
        let turn = &image.turns[*turns_done];
        let answers = if let Err(answers) = turn.journal.replay(kernel) {
            if !journal::is_disturbed(kernel) {
                slot.count_miss(
                    image,
                    Obstacle("its sockets or files differ between starts".into()),
                );
            }
            answers
        } else if turns_done + 1 < image.turns.len() {
            if let Some(Startup { mode: Mode::Replaying(replay), .. }) = &mut self.startup {
                replay.turns_done += 1;
            }
            self.machine.output.lines.clone_from(&turn.lines);
            return Beginning::Over(turn.wake_at_ns);
        } else if let Some(rest) = self.finish_replay(kernel, slot, image, turn) {
            return rest;
        } else {
            turn.journal.answers()
        };
        self.disturb_startup(kernel);
        journal::catch_up(answers);
        Beginning::Live
    }

    /// If the restore fails, a new root replaces the damaged processes.
    fn finish_replay(
        &mut self,
        kernel: &Kernel,
        slot: &Slot,
        image: &BootImage,
        last: &Turn,
    ) -> Option<Beginning> {
        let Startup { root, stage, .. } = *self.startup.as_ref()?;
        let visible_id = self.machine.tasks.last_visible_id;
        if let Err(obstacle) = self.restore(root, &image.snapshot, last.clocks) {
            slot.store(Err(obstacle));
            self.kill_from(root);
            let replaced = match stage {
                Stage::Connection { relay } => self.fork_server(relay, Some(visible_id)),
                _ => self.spawn_main_as(visible_id, self.is_upgraded).map(|()| self.main),
            };
            match replaced {
                Ok(root) => self.startup.as_mut()?.root = root,
                Err(errno) => self.fail_to_trace(errno),
            }
            return None;
        }
        slot.images.count_restore(&slot.host);
        image.was_restored.store(true, Relaxed);
        self.machine.disk.ledger.add(last.ledger.as_ref());
        self.startup.as_mut()?.mode = Mode::Unrecorded;
        self.continue_after(kernel, image.stage_end);
        Some(image.rest.map(|thread| root + thread))
    }
}
