//! The results of the rules that compare two writes.

use holdover_standin::{Basis, Role};
use serde::{Deserialize, Serialize};

use crate::outside::OutsideWrite;

/// Two writes that must not both have occurred.
#[derive(Debug)]
pub struct Violation<'a> {
    /// What is wrong.
    pub breach: Breach,
    /// In the order of their arrival. The second one is the site of the failure.
    pub pair: [&'a OutsideWrite; 2],
    /// `None` if it is direct evidence.
    pub doubt: Option<Doubt>,
}

/// The ways in which two writes can be wrong.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Breach {
    /// An effect has landed more often than without faults.
    Repeated {
        /// The number in this run.
        count: usize,
        /// The most without faults.
        usual: usize,
    },
    /// One request has this many equal effects, as it has in some runs without faults.
    Duplicated { count: usize },
    /// Two batches have the same item.
    RepeatedItem {
        /// The name of the list.
        list: String,
    },
    /// An effect that only faults cause has the same value as another one.
    SecondEffect {
        /// The parameter of the second write that has it.
        field: String,
    },
    /// One idempotency key has two intents.
    SharedKey,
    /// The second write is the older one.
    Stale {
        /// `None` if it concerns the object's existence.
        field: Option<String>,
    },
    /// The second write has left a value with which no reference ends.
    Value {
        /// The parameter that has it.
        field: String,
        /// That parameter at the end of a reference, as `name=value`.
        usual: String,
        /// Whether its sender had not read the first write, as it does without faults.
        is_interleaved: bool,
    },
}

/// The reason why a difference is no direct evidence, and needs review instead.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Doubt {
    /// The route looks like an update.
    Update,
    /// The route looks as if it had no effect.
    NoEffect,
    /// The route looks as if it took another effect back.
    Reversal,
    /// The extra request may be another effect on the same route, such as an apology.
    OtherEffect,
    /// The effect may only report the failure of the other.
    Notice,
    /// The value may be a version or the number of an attempt.
    Bookkeeping,
    /// Data differs, and no write shows that this is wrong.
    Rows,
    /// The run has recorded a failure, or a failed attempt has left something. Waiting would not change that.
    Recorded,
    /// Work is missing, and something may have taken its place, cancelled it or postponed it.
    Missing,
    /// Work is missing, and its request has succeeded with an unusual response.
    OtherResponse,
    /// The row that should record an effect may be about something else, or may be mended later.
    Unrecorded,
    /// That row may wait for the retry of a request that its client saw fail.
    Lagging,
    /// What a race has changed may be bookkeeping, or the work of a third party.
    Race,
    /// The effect may be harmless without the rest of its work.
    Uncompensated,
    /// Each of several hosts may be meant to make the effect.
    EachHost,
    /// Like [`Race`](Self::Race), for a response or a write to a stand-in, which `ignore` cannot name.
    RaceResult,
    /// Another MCP call may have changed the number of writes, in a way that no reference shows.
    OtherCall,
    /// An order of the MCP calls that could not be tried may explain the state.
    UntriedOrder,
    /// A write that names no call may have taken the place of the missing one.
    Substitute,
    /// What a replaced worker has changed may be bookkeeping.
    LateWrite,
    /// Two requests with one id may be one intent, or their receiver may keep them apart.
    SharedId,
    /// The request with the new id may be no second attempt, or may have had no further effect.
    NewId,
    /// The number in which the response to a retry differs may name no second effect.
    NewResult,
    /// The changed field may be no part of the intent, or the response may be a refusal.
    ChangedPayload,
    /// The sender of a refused retry may not need the first attempt's result.
    RefusedRetry,
    /// The write that each start of its host makes may be a notice, and no work.
    StartUp,
    /// The conflict that a retry still gets after all the skipped time may report a final failure.
    LastingRefusal,
}

impl<'a> Violation<'a> {
    pub(super) fn certain(breach: Breach, pair: [&'a OutsideWrite; 2]) -> Self {
        Self { breach, pair, doubt: None }
    }

    /// A violation that is certain only if the user has declared the second write's route an effect.
    pub(super) fn doubtful(breach: Breach, pair: [&'a OutsideWrite; 2], doubt: Doubt) -> Self {
        Self { breach, pair, doubt: (!is_declared_effect(pair[1])).then_some(doubt) }
    }
}

pub(crate) fn is_declared_effect(write: &OutsideWrite) -> bool {
    write.write.basis == Basis::Declared && write.write.role == Role::Effect
}
