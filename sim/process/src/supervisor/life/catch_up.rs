//! Brings a program to the end of the steps that were replayed without it.
//!
//! It starts from the latest checkpoint among them, or else from its boot image. Steps that a second run has to
//! catch up on will probably be needed again, so those that take long get a checkpoint. A checkpoint leaves no trace in
//! a run, and may therefore depend on real time.

use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use holdover_engine::world::guest::Kernel;

use super::Supervisor;
use crate::failure::Failure;
use crate::image::Obstacle;
use crate::lives::step::{Action, Step};
use crate::machine::journal::{Layer, Then};

/// A checkpoint must save this much work, and as much as the previous one cost to take.
const WORK_MIN: Duration = Duration::from_millis(50);

/// After this many refusals, a checkpoint must save twice as much.
const REFUSALS_PER_DOUBLING: u32 = 3;

/// Decides when the next checkpoint is due.
struct Pace {
    work: Duration,
    required: Duration,
    refusals: u32,
}

impl Supervisor {
    /// Returns `false` after a [lapse](Self::lapse).
    pub(super) fn catch_up(&mut self, kernel: &Kernel) -> bool {
        let life = self.life.as_mut().expect("only a life is replayed");
        let steps = life.steps.clone();
        // The guess behind that check depends on earlier turns, and no image has it.
        let uses_checkpoints = life.checked_signal.is_none()
            && !life.lives.with_host(&life.host, |replays| replays.has_faulty_checkpoints);
        life.skipped = 0;
        self.exit = None;
        self.wants_checkpoints = uses_checkpoints;
        let has_caught_up = self.resume_from_checkpoint(kernel, &steps).is_some_and(|done| {
            let mut pace = Pace { work: Duration::ZERO, required: WORK_MIN, refusals: 0 };
            steps[done..].iter().all(|step| self.repeat_with_checkpoint(kernel, step, &mut pace))
        });
        self.end_checkpoints();
        if !has_caught_up {
            self.lapse();
        }
        has_caught_up
    }

    /// Restores the latest checkpoint, if there is one. Returns the number of steps that it covers.
    fn resume_from_checkpoint(&mut self, kernel: &Kernel, steps: &[Arc<Step>]) -> Option<usize> {
        let Some(images) = self.images.clone().filter(|_| self.wants_checkpoints) else {
            return Some(0);
        };
        let tried = steps.iter().enumerate().filter(|(_, step)| step.checkpoint.was_tried());
        let latest = tried
            .rev()
            .find_map(|(index, step)| Some((index, images.get(&step.checkpoint.key())?)));
        let Some((index, image)) = latest else { return Some(0) };

        let life = self.life.as_mut()?;
        life.skipped = index + 1;
        life.lives.with_host(&life.host, |replays| replays.restored_checkpoints += 1);
        // The new process must not begin with a boot image too.
        self.images = None;
        let has_started = self.repeat(kernel, &steps[0]);
        self.images = Some(images);
        let last = &steps[index];
        if !has_started {
            return None;
        }
        if let Err(obstacle) =
            self.restore_checkpoint(last.checkpoint.key(), image, last.input.clocks)
        {
            self.note_obstacle(obstacle);
            return None;
        }
        let ledger = steps[..=index].iter().rev().find_map(|step| step.ledger.as_deref());
        self.machine.disk.ledger = ledger.cloned().unwrap_or_default();
        Some(index + 1)
    }

    fn repeat_with_checkpoint(&mut self, kernel: &Kernel, step: &Step, pace: &mut Pace) -> bool {
        if step.input.action == Action::Start && self.main != 0 {
            // An image holds what has changed since the first start.
            self.end_checkpoints();
        }
        let began = Instant::now();
        let was_starting = self.startup.is_some();
        if !self.repeat(kernel, step) {
            return false;
        }
        if !was_starting {
            pace.work += began.elapsed();
        }
        let is_in_demand = step.checkpoint.note_passage();
        if is_in_demand && pace.work >= pace.required && self.may_take_checkpoint() {
            let began = Instant::now();
            step.checkpoint.note_attempt();
            if let Err(obstacle) = self.take_checkpoint(step.checkpoint.key()) {
                self.note_obstacle(obstacle);
                pace.refusals += 1;
                if pace.refusals.is_multiple_of(REFUSALS_PER_DOUBLING) {
                    pace.required = 2 * pace.work;
                }
            } else {
                let required = WORK_MIN.max(began.elapsed());
                *pace = Pace { work: Duration::ZERO, required, refusals: 0 };
            }
        }
        true
    }

    /// Takes a step that the engine has seen. Returns whether the program has done the same again.
    fn repeat(&mut self, kernel: &Kernel, step: &Step) -> bool {
        Layer::Life.catch_up(step.journal.clone(), step.input.condition, Then::End);
        let result = self.perform(kernel, &step.input);
        let is_same = Layer::Life.stop().is_some()
            && result == Ok(step.output.wake_at_ns)
            && self.machine.output.lines == step.output.lines
            && self.exit.map(ExitStatus::into_raw) == step.output.exit
            && self.machine.failure.is_none();
        self.machine.output.lines.clear();
        self.machine.opened_ports.clear();
        let checked_signal = self.life.as_ref().and_then(|life| life.checked_signal);
        if let Some(signal) = checked_signal.filter(|_| step.input.action != Action::Start) {
            self.lacks_handler(signal);
        }
        is_same
    }

    fn note_obstacle(&self, obstacle: Obstacle) {
        if let Some(life) = &self.life {
            life.lives.with_host(&life.host, |replays| replays.obstacle = Some(obstacle.0));
        }
    }

    /// Gives up on a program that has differed from its recording. The world has seen steps that the program would not
    /// take, so the run is void, and its owner repeats it without lazy hosts.
    pub(super) fn lapse(&mut self) {
        let mut life = self.life.take().expect("only a life lapses");
        life.ticket.has_lapsed.store(true, Ordering::Relaxed);
        life.lives.with_host(&life.host, |replays| {
            if life.skipped > 0 {
                replays.has_faulty_checkpoints = true;
            } else {
                replays.is_unrepeatable = true;
            }
        });
        if life.skipped == 0 {
            life.lives.forget(&life.boot);
        }
        life.steps.clear();
        life.skipped = 0;
        self.machine.failure =
            Some(Failure::unsupported("something that differs between equal runs"));
    }
}
