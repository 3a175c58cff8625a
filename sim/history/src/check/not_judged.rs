//! Why a rule has no verdict.

/// The reason why a run says nothing about a rule.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum NotJudged {
    NoReference,
    UnreadRows,
    UnreadState,
    /// The run has left out every answer, key and file that shows its work.
    OmittedState,
    /// The damage of a known failure would show again.
    KnownFailure,
    /// No decoded request is behind a missing write.
    UnknownSender,
    /// A limit of the simulation has ended the run before its work had had its time.
    OutOfTime,
    /// Several requests are uncertain, and no reference has the outcome of each.
    SeveralOutcomes,
    /// A request that holdover has sent got no response, or its credentials had expired.
    Unanswered,
    /// A race or a takeover has ended a client, and the rule expects the whole workload.
    CutWorkload,
    /// The rule also breaks without faults, if as much time is skipped.
    SkippedTime,
    /// The fault of a takeover is at no step of a job.
    NoJobStep,
    /// Its plan has another fault too, which cannot be staged with it.
    OtherFault,
    /// The system has no store, stand-in or destination, or a rule of its own judges its late writes.
    NoComparedData,
    /// The fault model allows no fault that would stall the worker.
    ExcludedStall,
    /// A server has served no other host while it waited for the stalled request.
    BlockedServer,
    /// The run has failed while the worker was stalled.
    FailedStall,
    /// Another worker has done the job at once, so the stalled one had no claim.
    Unclaimed,
    /// No other attempt has claimed the job in this many seconds.
    NoSuccessor(u64),
    /// Nothing of the old attempt has reached its peer after the worker resumed.
    NoLateCall,
    /// A server whose data is not read has accepted a late write.
    UnseenWrite,
    /// The files of the workers have changed after the worker resumed.
    LocalWrite,
    /// A late write and another request may each have made a change at a destination.
    SharedChange,
    /// The rest are about races.
    NoFaultFreeRun,
    NoContender,
    NoRival,
    NotConcurrent,
    FailedOrder,
    BrokenOrder,
    JobTaken,
}
