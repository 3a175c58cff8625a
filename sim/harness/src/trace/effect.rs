//! The ways in which a fault affects a host.

use serde::{Deserialize, Serialize};

use crate::fault::{DiskFault, Fault, GoneFault};

/// The effect of a fault on a host.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Effect {
    /// The process is paused.
    Frozen,
    /// One task, thread or process is paused.
    Stalled,
    /// The process is starved of CPU time.
    Throttled,
    /// The host has crashed, or its process has ended.
    Down,
    /// The host is partitioned from some or all others, in one or both directions.
    CutOff,
    /// The clock is skewed.
    ClockOff,
    /// The disk is failing, full or slow.
    DiskFailing,
    /// Packets are delayed, lost, duplicated or reordered.
    BadLink,
    /// One message or connection is affected, or a signal is sent.
    Message,
}

impl Effect {
    pub(super) fn of(fault: &Fault) -> Self {
        match fault {
            Fault::Freeze { .. }
            | Fault::Suspend { .. }
            | Fault::Gone(GoneFault::Freeze { .. }) => Self::Frozen,
            Fault::Stall { .. }
            | Fault::FreezeOne { .. }
            | Fault::Gone(GoneFault::Stall { .. }) => Self::Stalled,
            Fault::Throttle { .. } => Self::Throttled,
            Fault::Proxy(_) if fault.as_outage().is_some() => Self::BadLink,
            Fault::Crash { .. }
            | Fault::CrashLoop { .. }
            | Fault::Kill { .. }
            | Fault::Terminate { .. }
            | Fault::Upgrade { .. }
            | Fault::Rollback { .. }
            | Fault::Gone(GoneFault::Crash { .. })
            | Fault::Disk(
                DiskFault::Tear { .. } | DiskFault::PowerLoss { .. } | DiskFault::Restore { .. },
            ) => Self::Down,
            Fault::Partition { .. }
            | Fault::PartitionOneWay { .. }
            | Fault::PartitionGroups { .. }
            | Fault::Gone(GoneFault::CutOff { .. }) => Self::CutOff,
            Fault::ClockStep { .. } | Fault::ClockDrift { .. } => Self::ClockOff,
            Fault::Disk(
                DiskFault::Fail { .. }
                | DiskFault::Slow { .. }
                | DiskFault::Fill { .. }
                | DiskFault::FailSync { .. }
                | DiskFault::FailMetadata { .. }
                | DiskFault::Latency { .. },
            ) => Self::DiskFailing,
            Fault::Delay { .. }
            | Fault::SlowLink { .. }
            | Fault::ShortReads { .. }
            | Fault::ShortWrites { .. }
            | Fault::DnsFailure { .. }
            | Fault::DnsDelay { .. }
            | Fault::LoseDatagrams { .. }
            | Fault::DuplicateDatagrams { .. }
            | Fault::ReorderDatagrams { .. } => Self::BadLink,
            Fault::LoseRequest { .. }
            | Fault::LoseResponse { .. }
            | Fault::Late { .. }
            | Fault::Reset { .. }
            | Fault::LoseMessage { .. }
            | Fault::Proxy(_)
            | Fault::Redeliver { .. } => Self::Message,
        }
    }
}
