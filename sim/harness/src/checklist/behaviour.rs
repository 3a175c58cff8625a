//! What an experiment can show of a system's design. A is a worker that is held at its write, and B its successor.

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Behaviour {
    /// B takes over without an operator.
    Succession,
    HigherEpoch,
    /// B has A's epoch, so that no fence could tell them apart.
    SameEpoch,
    EpochSurvivesRestart,
    EpochReissuedAfterRestart,
    /// A's write arrives after B has the job, and before B's write.
    EarlyWriteRejected,
    EarlyWriteAccepted,
    /// It arrives after B's write.
    LateWriteRejected,
    LateWriteAccepted,
    /// The destination has rejected the early write because it was told of B.
    FenceAnnounced,
    /// The same, because it writes to the store that grants the leases.
    FenceInLeaseStore,
    /// The same, because it has asked the authority in a step of its own.
    FenceConsulted,
    /// After its rejection, A gets the write through without a new claim.
    TokenReadBack,
    /// After its rejection, A changes nothing else.
    RejectionEndsAttempt,
    /// After its rejection, A spoils the job's record.
    RejectionHarms,
    /// After a lost response, a worker asks the destination about the operation's id.
    LookupById,
    /// It asks something else, and does not retry.
    LookupByState,
    /// It asks something, and retries although the write has taken effect.
    RetryAfterLookup,
    BlindRetry,
    NoRetry,
    /// A further attempt has the id of the first.
    KeptId,
    NewId,
    /// Two different requests get one id.
    SharedId,
    /// The destination answers a repeated write from its stored result.
    Deduplicated,
    /// A repeated write without a new id takes effect again.
    RepeatedEffect,
    /// Two concurrent copies of a keyed request become one operation.
    CopiesConverge,
    CopiesDiverge,
    /// A used id arrives with another payload.
    ChangeRefused,
    ChangeAccepted,
    /// The job of a crashed worker is never finished.
    Abandonment,
    /// A write names the version that it replaces.
    ConditionalWrite,
    UnconditionalWrite,
}
