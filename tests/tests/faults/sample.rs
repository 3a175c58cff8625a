//! A sample fault of each kind.

use holdover::fault::{Cut, DiskFault, ExecutionUnit, Fault, FaultKind, GoneFault, ProxyFault};

/// A fault of this kind on the host `from`, or on its traffic to `to`. It assumes the failpoint `before-work` and
/// messages of the kind `job`.
pub(crate) fn sample(kind: FaultKind, from: &str, to: &str, for_us: u64) -> Fault {
    let (host, from, to) = (from.to_owned(), from.to_owned(), to.to_owned());
    match kind {
        FaultKind::Freeze => Fault::Freeze { host, for_us },
        FaultKind::Stall => Fault::Stall { host, point: "before-work".into(), for_us },
        FaultKind::Crash => Fault::Crash { host, restart_after_us: for_us },
        FaultKind::CrashLoop => {
            Fault::CrashLoop { host, times: 2, down_us: for_us / 3, up_us: for_us / 3 }
        }
        FaultKind::Throttle => Fault::Throttle { host, by_us: for_us / 5, for_us },
        FaultKind::Kill => Fault::Kill { host, restart_after_us: for_us },
        FaultKind::Terminate => {
            Fault::Terminate { host, grace_us: for_us / 2, restart_after_us: for_us / 2 }
        }
        FaultKind::Upgrade => {
            Fault::Upgrade { host, grace_us: for_us / 2, restart_after_us: for_us / 2 }
        }
        FaultKind::Rollback => {
            Fault::Rollback { host, grace_us: for_us / 2, restart_after_us: for_us / 2 }
        }
        FaultKind::Suspend => Fault::Suspend { host, for_us },
        FaultKind::FreezeOne => {
            Fault::FreezeOne { host, unit: ExecutionUnit::Thread, nth: None, for_us }
        }
        FaultKind::ClockStep => {
            Fault::ClockStep { host, by_us: i64::try_from(for_us).expect("small") }
        }
        FaultKind::ClockDrift => Fault::ClockDrift { host, ppm: -200_000, for_us },
        FaultKind::Partition => Fault::Partition { a: vec![from], b: vec![to], for_us },
        FaultKind::PartitionOneWay => Fault::PartitionOneWay { from, to, for_us, cut: Cut::Ahead },
        FaultKind::PartitionGroups => {
            Fault::PartitionGroups { groups: vec![vec![from], vec![to], vec![]], for_us }
        }
        FaultKind::Delay => Fault::Delay { from, to, extra_us: for_us / 5, for_us },
        FaultKind::Late => Fault::Late { from, to, extra_us: for_us },
        FaultKind::SlowLink => Fault::SlowLink { from, to, bytes_per_s: 1_000, for_us },
        FaultKind::Reset => Fault::Reset { a: from, b: to },
        FaultKind::LoseRequest => Fault::LoseRequest { from, to },
        FaultKind::LoseResponse => Fault::LoseResponse { from, to },
        FaultKind::LoseDatagrams => Fault::LoseDatagrams { from, to, percent: 50, for_us },
        FaultKind::DuplicateDatagrams => {
            Fault::DuplicateDatagrams { from, to, percent: 50, for_us }
        }
        FaultKind::ReorderDatagrams => {
            Fault::ReorderDatagrams { from, to, percent: 50, extra_us: for_us / 5, for_us }
        }
        FaultKind::ShortReads => Fault::ShortReads { from, to, extra_us: 2_000, for_us },
        FaultKind::ShortWrites => Fault::ShortWrites { host, for_us },
        FaultKind::DnsFailure => Fault::DnsFailure { host, for_us },
        FaultKind::DnsDelay => Fault::DnsDelay { host, extra_us: for_us / 5, for_us },
        FaultKind::LoseMessage => Fault::LoseMessage { from, to, kind: "job".into(), times: 1 },
        FaultKind::Redeliver => Fault::Redeliver { from, to, kind: "job".into(), after_us: for_us },
        FaultKind::Tear => {
            Fault::Disk(DiskFault::Tear { host, kept_bytes: 1, restart_after_us: for_us })
        }
        FaultKind::Fail => Fault::Disk(DiskFault::Fail { host, for_us }),
        FaultKind::Slow => Fault::Disk(DiskFault::Slow { host, by_us: for_us / 5, for_us }),
        FaultKind::Fill => Fault::Disk(DiskFault::Fill { host, free_bytes: 0, for_us }),
        FaultKind::Restore => {
            Fault::Disk(DiskFault::Restore { host, age_us: 0, restart_after_us: for_us })
        }
        FaultKind::PowerLoss => {
            Fault::Disk(DiskFault::PowerLoss { host, survivors: 2, restart_after_us: for_us })
        }
        FaultKind::FailSync => Fault::Disk(DiskFault::FailSync { host, for_us }),
        FaultKind::FailMetadata => {
            Fault::Disk(DiskFault::FailMetadata { host, no_space: false, for_us })
        }
        FaultKind::Latency => Fault::Disk(DiskFault::Latency { host, by_us: for_us / 5, for_us }),
        FaultKind::GoneCrash => Fault::Gone(GoneFault::Crash { host }),
        FaultKind::GoneFreeze => Fault::Gone(GoneFault::Freeze { host }),
        FaultKind::GoneCutOff => Fault::Gone(GoneFault::CutOff { host }),
        FaultKind::GoneStall => Fault::Gone(GoneFault::Stall { host, point: "before-work".into() }),
        _ => ProxyFault::new(from, to, kind.as_proxy().unwrap()).into(),
    }
}

/// The kinds that need no particular protocol.
pub(crate) fn general_kinds() -> impl Iterator<Item = &'static FaultKind> {
    FaultKind::ALL.iter().filter(|kind| kind.as_proxy().is_none())
}
