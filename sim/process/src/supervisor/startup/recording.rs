//! Records a start-up turn by turn, and takes its images.

use std::sync::Arc;

use holdover_engine::world::guest::Clocks;

use super::boot_image::{BootImage, Slot, Turn};
use super::{Beginning, Mode, StageEnd, Supervisor};
use crate::fingerprint::Hash;
use crate::image::{Obstacle, Subject, refuse};
use crate::machine::disk::Ledger;
use crate::machine::disk::lookups::Lookups;
use crate::machine::journal::{Condition, Journal, Layer};
use crate::machine::task::Serial;

/// A recording is given up once its journals take this much.
const JOURNAL_BYTES_MAX: u64 = 64 << 20;

pub(super) struct Recording {
    root: Serial,
    /// The places of the images that are still wanted.
    last: Option<Slot>,
    interim: Option<Slot>,
    /// The interim image, which is stored only if it turns out to be needed.
    fallback: Option<(Slot, Result<BootImage, Obstacle>)>,
    turns: Vec<Turn>,
    journal_bytes: u64,
    /// The clocks of the current turn.
    clocks: Option<Clocks>,
    ledger: Ledger,
    was_pristine: bool,
}

impl Recording {
    pub(super) fn new(
        supervisor: &Supervisor,
        root: Serial,
        [last, interim]: [Option<Slot>; 2],
    ) -> Self {
        let machine = &supervisor.machine;
        Self {
            root,
            last,
            interim,
            fallback: None,
            turns: Vec::new(),
            journal_bytes: 0,
            clocks: None,
            ledger: machine.disk.ledger.clone(),
            was_pristine: machine.disk.is_pristine(),
        }
    }

    /// Returns `false` if a fault or a packet has caused the turn. Other runs would not repeat that.
    pub(super) fn begin_turn(&mut self, clocks: Clocks) -> bool {
        let offset_ns = |clocks: Clocks| clocks.wall_ns.wrapping_sub(clocks.monotonic_ns);
        let is_expected = self.turns.last().is_none_or(|last| {
            // The host's own sockets can wake it at once.
            (last.wake_at_ns == Some(clocks.monotonic_ns) || last.clocks == clocks)
                && offset_ns(last.clocks) == offset_ns(clocks)
                && last.journal.condition == Condition::Running
        });
        if self.journal_bytes > JOURNAL_BYTES_MAX {
            self.finish(refuse("it writes large files or makes too many calls"));
            return false;
        }
        if is_expected {
            self.clocks = Some(clocks);
            Layer::Startup.record(Journal::default());
        }
        is_expected
    }

    /// Returns the image with its key, unless it was refused.
    fn finish(&mut self, image: Result<BootImage, Obstacle>) -> Option<(Hash, Arc<BootImage>)> {
        // On a changed disk, the final image may depend on a file that the interim one does not.
        let needs_fallback = image.is_err() || !self.was_pristine;
        if let Some((slot, fallback)) = self.fallback.take().filter(|_| needs_fallback) {
            slot.store(fallback);
        }
        let slot = self.last.take().or(self.interim.take())?;
        Some((slot.key, slot.store(image)?))
    }
}

impl Supervisor {
    pub(super) fn recording(&mut self) -> Option<&mut Recording> {
        match &mut self.startup.as_mut()?.mode {
            Mode::Recording(recording) => Some(recording),
            Mode::Unrecorded | Mode::Replaying(_) => None,
        }
    }

    /// Takes the recording out of the start-up, which continues without it.
    fn take_recording(&mut self) -> Option<Box<Recording>> {
        self.recording()?;
        match std::mem::replace(&mut self.startup.as_mut()?.mode, Mode::Unrecorded) {
            Mode::Recording(recording) => Some(recording),
            Mode::Unrecorded | Mode::Replaying(_) => None,
        }
    }

    fn continue_recording(&mut self, recording: Box<Recording>) {
        if let Some(startup) = &mut self.startup {
            startup.mode = Mode::Recording(recording);
        }
    }

    fn current_turn(&self, recording: &Recording, wake_at_ns: Option<u64>) -> Turn {
        let machine = &self.machine;
        let has_files = machine.startup_log.as_ref().is_some_and(|log| !log.touched.is_empty());
        Turn {
            clocks: recording.clocks.expect("a turn has begun"),
            journal: Layer::Startup.stop().unwrap_or_default(),
            lines: machine.output.lines.clone(),
            wake_at_ns,
            task_counts: self.startup_task_counts(),
            ledger: has_files.then(|| machine.disk.ledger.since(&recording.ledger)),
        }
    }

    pub(super) fn record_turn(&mut self, wake_at_ns: Option<u64>) {
        if let Some(mut recording) = self.take_recording() {
            let turn = self.current_turn(&recording, wake_at_ns);
            recording.journal_bytes += turn.journal.size_bytes();
            recording.turns.push(turn);
            self.continue_recording(recording);
        }
        Layer::Startup.stop();
    }

    pub(super) fn take_image(
        &mut self,
        subject: Result<Subject, Obstacle>,
        stage_end: StageEnd,
        rest: Beginning,
    ) {
        let Some(mut recording) = self.take_recording() else { return };
        let turn = self.current_turn(&recording, None);
        let calls = turn.journal.clone();
        if calls.condition == Condition::Running {
            let image = subject
                .and_then(|subject| self.complete(&subject, &recording, turn, (stage_end, rest)));
            if stage_end == StageEnd::Interim && recording.last.is_some() {
                recording.fallback = recording.interim.take().map(|slot| (slot, image));
                Layer::Startup.record(calls);
                return self.continue_recording(recording);
            }
            if let Some((key, image)) = recording.finish(image)
                && stage_end == StageEnd::Final
                && self.outlives_startup(recording.root)
            {
                return self.continue_descent(key, image);
            }
        }
        self.end_descent();
    }

    fn complete(
        &mut self,
        subject: &Subject,
        recording: &Recording,
        turn: Turn,
        (stage_end, rest): (StageEnd, Beginning),
    ) -> Result<BootImage, Obstacle> {
        let turns: Vec<_> = recording.turns.iter().cloned().chain([turn]).collect();
        let lookups = self.machine.startup_log.as_ref().and_then(|log| log.lookups.clone());
        if recording.root != self.main && lookups.iter().any(Lookups::has_channel) {
            return refuse("it uses a Unix socket or a FIFO");
        }
        let bytes_max = self.images.as_ref().map_or(0, |images| images.bytes_max());
        let snapshot = self.capture(subject, bytes_max)?;
        let rest = rest.map(|thread| thread - recording.root);
        let image = BootImage { lookups, ..BootImage::new(turns, snapshot, stage_end, rest) };
        if image.size_bytes() > bytes_max {
            return refuse(format!(
                "its {} MiB exceed the limit for images",
                image.size_bytes() >> 20
            ));
        }
        Ok(image)
    }
}
