//! The checker's actions and their descriptions in a timeline.

use crate::check::deployment::{ROLLS_BACK, UPGRADES};
use crate::check::space::Space;
use crate::lease::Epoch;
use crate::role::worker::Stage;
use crate::role::{Actor, Signal};

/// A transition of the search, in terms of interned ids.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Action {
    /// A message is delivered.
    Deliver(u32),
    /// A message is delivered, and a copy stays in flight.
    Duplicate(u32),
    /// A message is lost.
    Lose(u32),
    /// A signal reaches the role in a slot.
    Signal(u8, u32),
    /// The role in a slot crashes and restarts.
    Crash(u8),
    /// The role in a slot restarts with the other design of a rollout.
    Switch { slot: u8, to_new: bool },
    /// The clock advances by one lease term.
    Tick,
    /// The authority's records are backed up.
    BackUp,
    /// The authority restarts from the backup.
    Restore,
}

impl Action {
    /// The role that the action affects.
    pub(crate) fn actor(self, space: &Space) -> Option<&Actor> {
        let actors = space.system.actors();
        match self {
            Self::Deliver(letter) | Self::Duplicate(letter) | Self::Lose(letter) => {
                actors.get(crate::check::space::receiver(letter))
            }
            Self::Signal(slot, _) | Self::Crash(slot) | Self::Switch { slot, .. } => {
                actors.get(usize::from(slot))
            }
            Self::BackUp | Self::Restore => actors.iter().find(|actor| **actor == Actor::Authority),
            Self::Tick => None,
        }
    }

    /// Describes the action, to follow the name of its actor.
    pub(crate) fn describe(self, space: &Space) -> String {
        let letter = |number| {
            let letter = space.letter(number);
            let from = space.system.speaker(usize::from(letter.from), &letter.message);
            (letter.message.kind(), from.name().to_owned())
        };
        match self {
            Self::Deliver(number) => {
                let (kind, from) = letter(number);
                format!("receives {kind} from {from}")
            }
            Self::Duplicate(number) => {
                let (kind, from) = letter(number);
                format!("receives {kind} from {from}; a duplicate stays in flight")
            }
            Self::Lose(number) => {
                let (kind, from) = letter(number);
                format!("misses {kind} from {from}: the message is lost")
            }
            Self::Signal(_, number) => describe_signal(&space.signal(number)),
            Self::Crash(_) => "crashes and restarts".into(),
            Self::Switch { to_new, .. } => if to_new { UPGRADES } else { ROLLS_BACK }.into(),
            Self::Tick => "a lease term passes".into(),
            Self::BackUp => "is backed up".into(),
            Self::Restore => "is restored from its backup".into(),
        }
    }
}

fn describe_signal(signal: &Signal) -> String {
    let under = |Epoch(epoch): Epoch| format!("epoch {epoch}");
    match signal {
        Signal::LeaseDeadline(resource, epoch) => {
            format!("reaches the deadline of {} on {resource}", under(*epoch))
        }
        Signal::FenceResend(resource, epoch) => {
            format!("resends the fence for {} on {resource}", under(*epoch))
        }
        Signal::Revoke(resource) => format!("is told to revoke the lease on {resource}"),
        Signal::JobTimeout(_, Stage::InFlight(attempt)) => {
            format!("times out waiting for the response to {attempt}")
        }
        Signal::JobTimeout(_, stage) => format!("retries {}", describe_stage(*stage)),
        Signal::RenewalDue(resource, epoch) => {
            format!("is due to renew {} on {resource}", under(*epoch))
        }
        Signal::LeaseIdle(resource, epoch) => {
            format!("finds {} on {resource} unused", under(*epoch))
        }
        Signal::LeaseLapsed(resource, epoch) => {
            format!("sees {} on {resource} expire by its own clock", under(*epoch))
        }
        Signal::Restored(times) => format!("resumes after restore {times}"),
        Signal::InventEpoch(resource) => format!("forges a higher epoch on {resource}"),
        Signal::Effect(operation_id, attempt) => {
            format!("executes {operation_id} {attempt}")
        }
        Signal::Recreate(resource) => format!("has {resource} deleted and recreated"),
        Signal::Misconfigure => "has its fence misconfigured".into(),
        Signal::Forget(operation_id) => format!("forgets {operation_id}"),
        Signal::Insert(_, worker) => format!("inserts the claim of {worker}"),
        Signal::Suspect(worker) => format!("suspects {worker}"),
        Signal::Begin(_) => "begins".into(),
        Signal::TaskTimeout(_, 0) => "retries its read".into(),
        Signal::TaskTimeout(..) => "times out and retries with the next worker".into(),
        Signal::ReuseId(step) => {
            format!("reuses the id of {step} for a changed intent")
        }
        Signal::Hang(step) => format!("hangs permanently while working on {step}"),
        Signal::SetClock { forward: true } => "has its clock set forward by a lease term".into(),
        Signal::SetClock { forward: false } => "has its clock set back by a lease term".into(),
        Signal::Vanish => "fails permanently".into(),
    }
}

fn describe_stage(stage: Stage) -> String {
    match stage {
        Stage::Acquiring => "acquiring the lease".into(),
        Stage::Reading => "reading the resource".into(),
        Stage::LookingUp => "looking up the intent".into(),
        Stage::Claiming => "claiming the operation".into(),
        Stage::Marking(after) => format!("recording the attempt after {after}"),
        Stage::Confirming(_) => "checking its lease".into(),
        Stage::InFlight(attempt) | Stage::Reconciling(attempt) => {
            format!("reconciling {attempt}")
        }
        Stage::Closing(attempt) => format!("recording {attempt} as the last"),
        Stage::Settling(attempt, _) => format!("recording the outcome of {attempt}"),
        Stage::Stuck => "nothing: the job is stuck".into(),
    }
}
