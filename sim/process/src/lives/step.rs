//! One input to a host, with everything that the world could observe of its reaction.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use holdover_engine::world::guest::Clocks;
use serde::{Deserialize, Serialize};

use crate::fingerprint::Hash;
use crate::machine::disk::Ledger;
use crate::machine::journal::{Condition, Journal};

pub(crate) type Steps = Arc<[Arc<Step>]>;

#[derive(Serialize, Deserialize)]
pub(crate) struct Step {
    pub(crate) input: Input,
    pub(crate) journal: Journal,
    pub(crate) output: Output,
    /// The ledger afterwards, if the step has changed it.
    pub(crate) ledger: Option<Box<Ledger>>,
    /// The real time that it took, or zero during a start-up, which has an image of its own.
    pub(crate) cost: Duration,
    #[serde(skip)]
    pub(crate) checkpoint: CheckpointSlot,
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct Input {
    pub(crate) action: Action,
    pub(crate) clocks: Clocks,
    pub(crate) condition: Condition,
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) enum Action {
    /// Ends all processes, and starts the main one.
    Start,
    /// Sends the main process this signal, if there is one, and runs until all threads wait.
    Turn { signal: Option<i32> },
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Output {
    pub(crate) wake_at_ns: Option<u64>,
    pub(crate) lines: Vec<(usize, Vec<u8>)>,
    pub(crate) opened_ports: Vec<u16>,
    /// The wait status of the main process.
    pub(crate) exit: Option<i32>,
    /// The numbers of processes and threads.
    pub(crate) task_counts: (usize, usize),
    /// `None` if the run did not ask.
    pub(crate) stops_at_once: Option<bool>,
    pub(crate) has_used_assertion_stream: Option<bool>,
    pub(crate) is_starting: bool,
}

/// The place of the host's image after a step.
pub(crate) struct CheckpointSlot {
    id: u64,
    was_tried: AtomicBool,
    was_passed: AtomicBool,
}

impl Default for CheckpointSlot {
    fn default() -> Self {
        static IDS: AtomicU64 = AtomicU64::new(0);
        let id = IDS.fetch_add(1, Ordering::Relaxed);
        Self { id, was_tried: AtomicBool::new(false), was_passed: AtomicBool::new(false) }
    }
}

impl CheckpointSlot {
    /// Its key in the store of images, which no hash equals.
    pub(crate) fn key(&self) -> Hash {
        let mut key = Hash::default();
        key[..size_of::<u64>()].copy_from_slice(&self.id.to_le_bytes());
        key
    }

    pub(crate) fn was_tried(&self) -> bool {
        self.was_tried.load(Ordering::Relaxed)
    }

    /// Notes that a program has taken the step to catch up. Returns whether one has done so before.
    pub(crate) fn note_passage(&self) -> bool {
        self.was_passed.swap(true, Ordering::Relaxed)
    }

    pub(crate) fn note_attempt(&self) {
        self.was_tried.store(true, Ordering::Relaxed);
    }
}

impl Step {
    pub(crate) fn size_bytes(&self) -> u64 {
        let line_bytes: usize = self.output.lines.iter().map(|(_, line)| line.len()).sum();
        let ledger_bytes = self.ledger.as_ref().map_or(0, |ledger| ledger.size_bytes());
        self.journal.size_bytes() + ledger_bytes + (size_of::<Self>() + line_bytes) as u64
    }

    /// Whether a program is in the same state after both, if it was before.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        std::ptr::eq(self, other) || self.input == other.input && self.journal == other.journal
    }
}
