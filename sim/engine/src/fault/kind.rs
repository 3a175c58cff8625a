//! Fault kinds and their names.

use std::fmt;

use holdover_wire::Harm;
use serde::{Deserialize, Serialize};

use super::{DiskFault, Fault, GoneFault, ProxyFaultKind};

macro_rules! kinds {
    (
        $($kind:ident = $name:literal),* $(,)?;
        disk: $($disk:ident = $disk_name:literal),* $(,)?;
        gone: $($gone:ident, $gone_kind:ident = $gone_name:literal),* $(,)?;
        proxy: $($proxy:ident = $proxy_name:literal for $pattern:pat $(if $guard:expr)?),* $(,)?
    ) => {
        /// A kind of fault, without its target and parameters.
        #[derive(
            Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize,
        )]
        #[allow(missing_docs, reason = "each is described at the fault and in the catalogue")]
        pub enum FaultKind {
            $(#[serde(rename = $name)] $kind,)*
            $(#[serde(rename = $disk_name)] $disk,)*
            $(#[serde(rename = $gone_name)] $gone_kind,)*
            $(#[serde(rename = $proxy_name)] $proxy),*
        }

        impl FaultKind {
            /// Every kind.
            pub const ALL: &'static [Self] =
                &[$(Self::$kind,)* $(Self::$disk,)* $(Self::$gone_kind,)* $(Self::$proxy),*];

            /// The kinds in which a machine loses power.
            pub const POWER_LOSSES: [Self; 6] = [
                Self::Crash,
                Self::CrashLoop,
                Self::Tear,
                Self::PowerLoss,
                Self::Restore,
                Self::GoneCrash,
            ];

            /// Returns the name used in plans, such as `lose-response` or `disk.tear`.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$kind => $name,)*
                    $(Self::$disk => $disk_name,)*
                    $(Self::$gone_kind => $gone_name,)*
                    $(Self::$proxy => $proxy_name),*
                }
            }

            /// Returns `true` for permanent failures, which healing does not end.
            pub fn is_for_good(self) -> bool {
                matches!(self, $(Self::$gone_kind)|*)
            }
        }

        impl Fault {
            /// Returns the fault's kind.
            pub fn kind(&self) -> FaultKind {
                match self {
                    $(Self::$kind { .. } => FaultKind::$kind,)*
                    Self::Disk(fault) => fault.kind(),
                    Self::Gone(fault) => fault.kind(),
                    Self::Proxy(fault) => fault.kind.kind(),
                }
            }
        }

        impl DiskFault {
            /// Returns the fault's kind.
            pub fn kind(&self) -> FaultKind {
                match self { $(Self::$disk { .. } => FaultKind::$disk),* }
            }
        }

        impl GoneFault {
            /// Returns the fault's kind.
            pub fn kind(&self) -> FaultKind {
                match self { $(Self::$gone { .. } => FaultKind::$gone_kind),* }
            }
        }

        impl ProxyFaultKind {
            /// Returns the kind without its status, length or rival.
            pub fn kind(self) -> FaultKind {
                use ProxyFaultKind::*;
                match self { $($pattern $(if $guard)? => FaultKind::$proxy),* }
            }
        }
    };
}

kinds! {
    Freeze = "freeze",
    Stall = "stall",
    Crash = "crash",
    CrashLoop = "crash-loop",
    Throttle = "throttle",
    Kill = "kill",
    Terminate = "terminate",
    FreezeOne = "freeze-one",
    Upgrade = "upgrade",
    Rollback = "rollback",

    ClockStep = "clock-step",
    ClockDrift = "clock-drift",
    Suspend = "suspend",

    Partition = "partition",
    PartitionOneWay = "partition-one-way",
    PartitionGroups = "partition-groups",
    Delay = "delay",
    Late = "late",
    SlowLink = "slow-link",
    Reset = "reset",
    LoseRequest = "lose-request",
    LoseResponse = "lose-response",
    LoseDatagrams = "lose-datagrams",
    DuplicateDatagrams = "duplicate-datagrams",
    ReorderDatagrams = "reorder-datagrams",
    ShortReads = "short-reads",
    ShortWrites = "short-writes",
    DnsFailure = "dns-failure",
    DnsDelay = "dns-delay",

    LoseMessage = "lose-message",
    Redeliver = "redeliver";

    disk:
    Tear = "disk.tear",
    Fail = "disk.fail",
    Slow = "disk.slow",
    Fill = "disk.fill",
    Restore = "disk.restore",
    PowerLoss = "disk.power-loss",
    FailSync = "disk.fail-sync",
    FailMetadata = "disk.fail-metadata",
    Latency = "disk.latency";

    gone:
    Crash, GoneCrash = "gone.crash",
    Freeze, GoneFreeze = "gone.freeze",
    CutOff, GoneCutOff = "gone.cut-off",
    Stall, GoneStall = "gone.stall";

    proxy:
    HttpErrorBefore = "http-error-before" for HttpErrorBefore(_),
    HttpErrorAfter = "http-error-after" for HttpErrorAfter(_),
    DuplicateRequest = "duplicate-request" for DuplicateRequest,
    ForgetConnection = "forget-connection" for ForgetConnection,
    SqlDeadlock = "sql-deadlock" for SqlDeadlock,
    SqlSerializationFailure = "sql-serialization-failure" for SqlSerializationFailure,
    SqlShutdown = "sql-shutdown" for SqlShutdown,
    RedisLoading = "redis-loading" for RedisLoading,
    RedisReadOnly = "redis-readonly" for RedisReadOnly,
    ConcurrentRequest = "concurrent-request" for ConcurrentRequest,
    QuietPeriod = "quiet-period" for QuietPeriod(_),
    ReplicaLag = "replica-lag" for ReplicaLag(_),
    Outage = "outage" for Outage(outage) if !outage.kind.delivers_first(),
    OutageAfter = "outage-after" for Outage(_),
    CutResponse = "cut-response" for CutResponse,
    EndStream = "end-stream" for EndStream(_),
    SqlLockTimeout = "sql-lock-timeout" for SqlLockTimeout,
    RetryRequest = "retry-request" for RetryRequest,
    Race = "race" for Race(_) | RaceWithRead(_) | RaceWithJob(_),
    SavedError = "saved-error" for SavedError,
    HoldRequest = "hold-request" for HoldRequest(_),
    Takeover = "takeover" for Takeover(_),
}

impl FaultKind {
    /// Returns a [proxy fault](super::ProxyFault) of this kind with a typical status or length, if this is such a kind.
    pub fn as_proxy(self) -> Option<ProxyFaultKind> {
        ProxyFaultKind::ALL.iter().copied().find(|typical| typical.kind() == self)
    }
}

impl ProxyFaultKind {
    /// The kinds of which this is a special case. A fault model that excludes one also excludes this.
    pub fn general_kinds(self) -> &'static [FaultKind] {
        match self {
            Self::Outage(outage) => {
                // A system that is never partitioned may assume that a few retries get through.
                let kinds =
                    &[FaultKind::LoseResponse, FaultKind::LoseRequest, FaultKind::Partition];
                if outage.kind.delivers_first() { kinds } else { &kinds[1..] }
            }
            Self::ForgetConnection => &[FaultKind::Reset, FaultKind::Partition],
            Self::ConcurrentRequest | Self::RetryRequest => &[FaultKind::Redeliver],
            Self::Race(_) | Self::RaceWithRead(_) | Self::RaceWithJob(_) | Self::HoldRequest(_) => {
                &[FaultKind::Late]
            }
            Self::SavedError => &[FaultKind::LoseResponse],
            Self::QuietPeriod(_) | Self::Takeover(_) => &[FaultKind::Freeze],
            Self::ReplicaLag(_) => &[FaultKind::Delay],
            _ => match self.request_fault().expect("the others rewrite a request").harm() {
                Harm::LostRequest => &[FaultKind::LoseRequest],
                Harm::LostResponse => &[FaultKind::LoseResponse],
                Harm::Redelivery => &[FaultKind::Redeliver],
            },
        }
    }
}

impl fmt::Display for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
