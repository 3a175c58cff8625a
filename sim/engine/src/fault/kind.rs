//! Fault kinds and their names.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{DiskFault, Fault, GoneFault};

macro_rules! kinds {
    (
        $($kind:ident = $name:literal),* $(,)?;
        disk: $($disk:ident = $disk_name:literal),* $(,)?;
        gone: $($gone:ident, $gone_kind:ident = $gone_name:literal),* $(,)?
    ) => {
        /// A kind of fault, without its target and parameters.
        #[derive(
            Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize,
        )]
        #[allow(missing_docs, reason = "each is described at the fault and in the catalogue")]
        pub enum FaultKind {
            $(#[serde(rename = $name)] $kind,)*
            $(#[serde(rename = $disk_name)] $disk,)*
            $(#[serde(rename = $gone_name)] $gone_kind),*
        }

        impl FaultKind {
            /// Every kind.
            pub const ALL: &'static [Self] =
                &[$(Self::$kind,)* $(Self::$disk,)* $(Self::$gone_kind),*];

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
                    $(Self::$gone_kind => $gone_name),*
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
    Stall, GoneStall = "gone.stall",
}

impl fmt::Display for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
