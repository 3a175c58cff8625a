//! Faults of the proxies, load balancers and NATs between a client and its server.

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

use holdover_wire::{Outage, OutageKind, RACE_HOLD_US, RequestFault, StoreError};
use serde::{Deserialize, Serialize};

use super::{DiskFault, FOR_EVER_US, Fault, Microseconds};

const ERROR_STATUSES: RangeInclusive<u16> = 400..=599;

/// The minutes of a quiet period and the seconds of a lag. A plan lasts at most a day.
const LENGTHS: RangeInclusive<u16> = 1..=1_380;

/// The time that a race adds to each write to a file. A commit makes several.
const RACE_WRITE_US: u64 = 100_000;

/// A failure of the infrastructure between two hosts. It applies to the client's next request.
///
/// Convert it [into](From) a [`Fault`] to plan it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub struct ProxyFault {
    /// The client, which opened the connection.
    pub from: String,
    /// The server.
    pub to: String,
    /// The failure.
    pub kind: ProxyFaultKind,
}

/// The ways in which a proxy fails.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum ProxyFaultKind {
    /// The server never sees the HTTP request. The client receives this status, with `Retry-After`.
    HttpErrorBefore(u16),
    /// The server processes the HTTP request. The client receives this status instead of the response.
    HttpErrorAfter(u16),
    /// The server receives the HTTP request twice. The client receives only the second response.
    DuplicateRequest,
    /// The request is delivered, and its connection is then dropped without notice to either end.
    ///
    /// With a trigger other than a packet of the client to the server, every established
    /// connection between the two hosts is dropped at once.
    ForgetConnection,
    /// PostgreSQL or MySQL aborts a transaction that waits for a lock, as the victim of a deadlock.
    SqlDeadlock,
    /// PostgreSQL or MariaDB aborts a transaction whose isolation level allows a serialization failure.
    SqlSerializationFailure,
    /// PostgreSQL or MySQL answers with its shutdown error, rolls back and closes the connection.
    SqlShutdown,
    /// Redis answers one command or pipeline with `LOADING`.
    RedisLoading,
    /// Redis answers every further write of one connection with `READONLY`. New connections work.
    RedisReadOnly,
    /// The server or another replica receives a copy of an HTTP/1 request while it is being handled.
    ConcurrentRequest,
    /// The client does nothing for a number of minutes, while the servers keep running.
    QuietPeriod(u16),
    /// A replica receives nothing from its primary for a number of seconds.
    ReplicaLag(u16),
    /// The request fails, and so do its retries.
    Outage(Outage),
    /// The HTTP response stops in the middle of its body, and its connection or stream ends.
    CutResponse,
    /// A stream of events ends cleanly after this many. Any other HTTP response is cut.
    EndStream(u16),
    /// MySQL refuses a statement that waits for a lock. Its transaction stays open.
    SqlLockTimeout,
    /// If the server's connection ends before it responds, the HTTP/1 request is delivered again once the
    /// server accepts connections. The client receives the second response.
    RetryRequest,
    /// A write is held back while the rival with this number runs. The rivals are the clients' HTTP/1 requests that
    /// write, in order and from 1, and then the jobs that send statements.
    ///
    /// If `from` is a client, the writes of `to` to its own files are slow instead. The rival is brought forward only
    /// in a system whose state is compared, and if the plan has no other fault.
    Race(u16),
    /// A [race](Self::Race) whose rival is the clients' `GET` request with this number, from 1.
    RaceWithRead(u16),
    /// A [race](Self::Race) whose rival is the job with this number, from 1, whichever store it uses.
    RaceWithJob(u16),
    /// A stand-in carries out the next write, but answers with a 500 of its own. It saves that under the request's
    /// idempotency key, so a retry gets it too.
    SavedError,
    /// A proxy keeps the request for a number of microseconds. It then delivers it, and lets the server handle it even
    /// if the client has given up. Unlike the other kinds, this one is allowed by default.
    HoldRequest(u64),
    /// A worker stalls before this request of its job, until another has claimed the same job. It then resumes, and must
    /// change nothing. This one is allowed by default too.
    ///
    /// The takeover is staged only in a system whose state is compared, and if the plan has no other fault.
    Takeover(Successor),
}

/// How far the successor has got when a [replaced worker](ProxyFaultKind::Takeover) resumes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Successor {
    /// It holds its claim, and has not yet written its result.
    Working,
    /// It has finished the job.
    Finished,
}

impl Successor {
    /// Both moments, in order.
    pub const ALL: [Self; 2] = [Self::Working, Self::Finished];

    fn progress(self) -> &'static str {
        match self {
            Self::Working => "claimed",
            Self::Finished => "finished",
        }
    }
}

/// A [`ProxyFaultKind`] in which the faults of one request are one variant, because their table describes them.
#[derive(Clone, Copy)]
enum Mechanism {
    Request(RequestFault),
    ForgetConnection,
    ConcurrentRequest,
    RetryRequest,
    /// The word for the rival, and its number.
    Race(&'static str, u16),
    SavedError,
    HoldRequest(u64),
    Takeover(Successor),
    QuietPeriod(u16),
    ReplicaLag(u16),
}

impl ProxyFaultKind {
    /// Every kind, with a typical status or length.
    pub const ALL: &'static [Self] = &[
        Self::HttpErrorBefore(503),
        Self::HttpErrorAfter(502),
        Self::DuplicateRequest,
        Self::ForgetConnection,
        Self::SqlDeadlock,
        Self::SqlSerializationFailure,
        Self::SqlShutdown,
        Self::RedisLoading,
        Self::RedisReadOnly,
        Self::ConcurrentRequest,
        Self::QuietPeriod(65),
        Self::ReplicaLag(5),
        Self::Outage(Outage::typical(OutageKind::Errors)),
        Self::Outage(Outage::typical(OutageKind::ErrorsAfter)),
        Self::CutResponse,
        Self::EndStream(1),
        Self::SqlLockTimeout,
        Self::RetryRequest,
        Self::Race(1),
        Self::SavedError,
        Self::HoldRequest(45_000_000),
        Self::Takeover(Successor::Working),
    ];

    /// Its entry in the table of request faults. `None` if no relay rewrites a request for it.
    #[doc(hidden)]
    pub fn request_fault(self) -> Option<RequestFault> {
        if let Mechanism::Request(fault) = self.mechanism() { Some(fault) } else { None }
    }

    fn mechanism(self) -> Mechanism {
        match self {
            Self::HttpErrorBefore(status) => Mechanism::Request(RequestFault::Reject(status)),
            Self::HttpErrorAfter(status) => Mechanism::Request(RequestFault::Replace(status)),
            Self::DuplicateRequest => Mechanism::Request(RequestFault::Duplicate),
            Self::Outage(outage) => Mechanism::Request(RequestFault::Outage(outage)),
            Self::CutResponse => Mechanism::Request(RequestFault::Cut),
            Self::EndStream(events) => Mechanism::Request(RequestFault::EndStream(events)),
            Self::SqlDeadlock => Mechanism::Request(RequestFault::Refuse(StoreError::Deadlock)),
            Self::SqlSerializationFailure => {
                Mechanism::Request(RequestFault::Refuse(StoreError::SerializationFailure))
            }
            Self::SqlShutdown => Mechanism::Request(RequestFault::Refuse(StoreError::Shutdown)),
            Self::SqlLockTimeout => {
                Mechanism::Request(RequestFault::Refuse(StoreError::LockTimeout))
            }
            Self::RedisLoading => Mechanism::Request(RequestFault::Refuse(StoreError::Loading)),
            Self::RedisReadOnly => Mechanism::Request(RequestFault::Refuse(StoreError::ReadOnly)),
            Self::ForgetConnection => Mechanism::ForgetConnection,
            Self::ConcurrentRequest => Mechanism::ConcurrentRequest,
            Self::RetryRequest => Mechanism::RetryRequest,
            Self::Race(number) => Mechanism::Race("rival", number),
            Self::RaceWithRead(number) => Mechanism::Race("read", number),
            Self::RaceWithJob(number) => Mechanism::Race("job", number),
            Self::SavedError => Mechanism::SavedError,
            Self::HoldRequest(for_us) => Mechanism::HoldRequest(for_us),
            Self::Takeover(successor) => Mechanism::Takeover(successor),
            Self::QuietPeriod(minutes) => Mechanism::QuietPeriod(minutes),
            Self::ReplicaLag(seconds) => Mechanism::ReplicaLag(seconds),
        }
    }

    /// The inverse of [`request_fault`](Self::request_fault).
    #[doc(hidden)]
    pub fn of_request(fault: RequestFault) -> Self {
        match fault {
            RequestFault::Reject(status) => Self::HttpErrorBefore(status),
            RequestFault::Replace(status) => Self::HttpErrorAfter(status),
            RequestFault::Duplicate => Self::DuplicateRequest,
            RequestFault::Outage(outage) => Self::Outage(outage),
            RequestFault::Cut => Self::CutResponse,
            RequestFault::EndStream(events) => Self::EndStream(events),
            RequestFault::Refuse(StoreError::Deadlock) => Self::SqlDeadlock,
            RequestFault::Refuse(StoreError::SerializationFailure) => Self::SqlSerializationFailure,
            RequestFault::Refuse(StoreError::Shutdown) => Self::SqlShutdown,
            RequestFault::Refuse(StoreError::LockTimeout) => Self::SqlLockTimeout,
            RequestFault::Refuse(StoreError::Loading) => Self::RedisLoading,
            RequestFault::Refuse(StoreError::ReadOnly) => Self::RedisReadOnly,
        }
    }

    /// Whether it applies only to HTTP requests.
    pub fn is_http(self) -> bool {
        if let Self::Outage(outage) = self {
            return outage.kind != OutageKind::Refusals;
        }
        matches!(self, Self::ConcurrentRequest | Self::RetryRequest)
            || self.request_fault().is_some_and(|fault| fault.store_error().is_none())
    }

    /// The name in system files and reports, such as `http-error-after`.
    pub fn name(self) -> &'static str {
        self.kind().name()
    }

    /// The length of a fault that lasts or of a shortened stream, in its own unit.
    #[doc(hidden)]
    pub fn length_mut(&mut self) -> Option<&mut u16> {
        match self {
            Self::EndStream(length) | Self::QuietPeriod(length) | Self::ReplicaLag(length) => {
                Some(length)
            }
            _ => None,
        }
    }

    /// The time for which it holds up a host or a link.
    #[doc(hidden)]
    pub fn held_us(self) -> Option<u64> {
        match self {
            Self::QuietPeriod(minutes) => Some(u64::from(minutes) * 60_000_000),
            Self::ReplicaLag(seconds) => Some(u64::from(seconds) * 1_000_000),
            _ => None,
        }
    }

    /// Fails if its status, length, rival or number of attempts is out of range.
    #[doc(hidden)]
    pub fn check(self) -> Result<(), String> {
        let (what, number, range) = match self {
            Self::HttpErrorBefore(status) | Self::HttpErrorAfter(status) => {
                ("status", status, ERROR_STATUSES)
            }
            Self::Outage(outage) => ("number of attempts", outage.attempts, 1..=u16::MAX),
            Self::Race(rival) | Self::RaceWithRead(rival) | Self::RaceWithJob(rival) => {
                ("rival", rival, 1..=u16::MAX)
            }
            Self::QuietPeriod(length) | Self::ReplicaLag(length) => ("length", length, LENGTHS),
            _ => return Ok(()),
        };
        if range.contains(&number) {
            return Ok(());
        }
        let (name, min, max) = (self.name(), range.start(), range.end());
        Err(format!("invalid {what} {number} in `{name}`; expected {min} to {max}"))
    }

    /// The race with a rival's number as plans before format 3 have it. They count the reads from 10,001, and the jobs
    /// with any store from 20,001.
    #[doc(hidden)]
    pub fn race_in_format_2(rival: u16) -> Self {
        match rival {
            ..=10_000 => Self::Race(rival),
            10_001..=20_000 => Self::RaceWithRead(rival - 10_000),
            _ => Self::RaceWithJob(rival - 20_000),
        }
    }
}

impl ProxyFault {
    /// The value of `Retry-After` in the response of [`ProxyFaultKind::HttpErrorBefore`].
    pub const RETRY_AFTER: Duration = holdover_wire::RETRY_AFTER;

    /// Creates a fault for the next request of the client `from` to the server `to`.
    pub fn new(from: impl Into<String>, to: impl Into<String>, kind: ProxyFaultKind) -> Self {
        Self { from: from.into(), to: to.into(), kind }
    }

    /// The general fault through which a fault that lasts takes effect.
    pub(crate) fn hold(&self) -> Option<Fault> {
        let (for_us, Self { from, to, kind }) = (self.kind.held_us()?, self.clone());
        Some(match kind {
            ProxyFaultKind::QuietPeriod(_) => Fault::Freeze { host: from, for_us },
            _ => Fault::Delay { from: to, to: from, extra_us: for_us, for_us },
        })
    }

    /// The general fault with which a race holds back a write of `from`, or else the writes of its server. A write
    /// to a stand-in lands, so that its webhook can be the rival, and its response is held.
    pub(crate) fn held_write(&self, is_from_client: bool, is_to_stand_in: bool) -> Fault {
        let Self { from, to, .. } = self.clone();
        if is_from_client {
            Fault::Disk(DiskFault::Latency { host: to, by_us: RACE_WRITE_US, for_us: RACE_HOLD_US })
        } else if is_to_stand_in {
            Fault::Late { from: to, to: from, extra_us: RACE_HOLD_US }
        } else {
            Fault::Late { from, to, extra_us: RACE_HOLD_US }
        }
    }

    /// See [`Fault::past`].
    pub(super) fn past(&self) -> String {
        let Self { from, to, kind } = self;
        match kind.mechanism() {
            Mechanism::Request(fault) => fault.past(from, to),
            Mechanism::ConcurrentRequest => {
                format!("the request from {from} to {to} was sent twice at once")
            }
            Mechanism::RetryRequest => {
                format!("a proxy kept the request from {from} to {to} for a second delivery")
            }
            Mechanism::Race(..) => {
                format!("other work raced the request from {from} to {to}")
            }
            Mechanism::SavedError => {
                format!(
                    "{to} processed the request from {from}, but responded with HTTP 500 and saved that under its key"
                )
            }
            Mechanism::HoldRequest(FOR_EVER_US) => {
                format!("a proxy held the request from {from} to {to} until everything healed")
            }
            Mechanism::HoldRequest(for_us) => {
                format!("a proxy held the request from {from} to {to} for {}", Microseconds(for_us))
            }
            Mechanism::Takeover(successor) => {
                let progress = successor.progress();
                format!(
                    "{from} stalled at its request to {to} until its successor had {progress} the job"
                )
            }
            Mechanism::QuietPeriod(minutes) => {
                format!("{from} fell quiet for {minutes} min")
            }
            Mechanism::ReplicaLag(seconds) => {
                format!("{from} lagged behind {to} for {seconds} s")
            }
            Mechanism::ForgetConnection => {
                format!("the connection from {from} to {to} was dropped without notice")
            }
        }
    }
}

impl fmt::Display for ProxyFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, kind } = self;
        match kind.mechanism() {
            Mechanism::Request(fault @ RequestFault::Outage(outage)) => {
                write!(f, "{} for {}", fault.imperative(from, to), Microseconds(outage.for_us))
            }
            Mechanism::Request(fault) => f.write_str(&fault.imperative(from, to)),
            Mechanism::ConcurrentRequest => {
                write!(f, "send a request {from} -> {to} twice at once")
            }
            Mechanism::RetryRequest => {
                write!(f, "retry an unanswered request {from} -> {to}")
            }
            Mechanism::Race(rival, number) => {
                write!(f, "race {from} -> {to} with {rival} {number}")
            }
            Mechanism::SavedError => {
                write!(f, "save an error for a request {from} -> {to}")
            }
            Mechanism::HoldRequest(for_us) => {
                write!(f, "hold a request {from} -> {to} for {}", Microseconds(for_us))
            }
            Mechanism::Takeover(successor) => {
                write!(
                    f,
                    "stall {from} -> {to} until a successor has {} the job",
                    successor.progress()
                )
            }
            Mechanism::QuietPeriod(minutes) => {
                write!(f, "keep {from} -> {to} quiet for {minutes} minutes")
            }
            Mechanism::ReplicaLag(seconds) => {
                write!(f, "let {from} lag behind {to} for {seconds} seconds")
            }
            Mechanism::ForgetConnection => write!(f, "forget a connection {from} -> {to}"),
        }
    }
}

impl From<ProxyFault> for Fault {
    fn from(fault: ProxyFault) -> Self {
        Self::Proxy(fault)
    }
}

impl Fault {
    /// Returns the proxy fault, if this is one.
    pub fn as_proxy(&self) -> Option<&ProxyFault> {
        if let Self::Proxy(fault) = self { Some(fault) } else { None }
    }

    /// Returns the outage, if this is one.
    #[doc(hidden)]
    pub fn as_outage(&self) -> Option<Outage> {
        if let ProxyFaultKind::Outage(outage) = self.as_proxy()?.kind { Some(outage) } else { None }
    }

    /// Returns the duration of the [hold of a request](ProxyFaultKind::HoldRequest), if this is one.
    #[doc(hidden)]
    pub fn request_hold_us(&self) -> Option<u64> {
        if let ProxyFaultKind::HoldRequest(us) = self.as_proxy()?.kind { Some(us) } else { None }
    }

    /// The name of its [kind](Self::kind) in system files and reports.
    pub fn name(&self) -> &'static str {
        self.kind().name()
    }
}
