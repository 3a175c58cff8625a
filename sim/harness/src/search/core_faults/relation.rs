//! The relation of a step to the effects of its run.

use crate::search::census::TimedMoment;
use crate::system::Depth;

/// The purpose of a step in the job of an effect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Part {
    /// The request that has the effect.
    Effect,
    /// The next write, which records the effect.
    Record,
    /// The write that removes the job from its queue.
    Acknowledgement,
    /// The write that hands the job to a queue.
    Enqueue,
    /// The event that a rule watches.
    Event,
    /// A claim, a check or any other step.
    Other,
}

/// A write before an effect, which the caller may not wait for.
#[derive(Clone, Debug)]
pub(super) struct EarlyWrite {
    /// A moment by which the effect has landed.
    pub(super) landed: TimedMoment,
    /// Whether the caller was seen to continue without the response.
    pub(super) is_unawaited: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Relation {
    pub(super) depth: Depth,
    /// The number of services and queues between the step's job and the effect.
    pub(super) hops: usize,
    pub(super) part: Part,
    /// The number of steps from the middle of its job.
    pub(super) distance: usize,
    /// Whether the effect would break a rule if it landed after the later ones.
    pub(super) is_superseded: bool,
}

impl Relation {
    /// The relation of a step that belongs to no effect's job.
    pub(super) fn at(depth: Depth) -> Self {
        Self { depth, hops: 0, part: Part::Other, distance: 0, is_superseded: false }
    }

    /// Lower values are closer to an effect.
    pub(super) fn remoteness(&self) -> (Depth, usize, Part, bool) {
        (self.depth, self.hops, self.part, !self.is_superseded)
    }
}
