//! Past-tense fault descriptions for failure explanations.

use super::disk::surviving;
use super::{Cut, DiskFault, FOR_EVER_US, Fault, GoneFault, Microseconds as Us};

impl Fault {
    /// Describes the fault as a past-tense clause, such as `shop was frozen for 2 s`.
    #[expect(clippy::too_many_lines, reason = "one arm per fault")]
    pub fn past(&self) -> String {
        match self {
            Self::Proxy(fault) => fault.past(),
            Self::Freeze { host, for_us } => format!("{host} was frozen for {}", Us(*for_us)),
            Self::Crash { host, restart_after_us: FOR_EVER_US } => format!("{host} crashed"),
            Self::Crash { host, restart_after_us } => {
                format!("{host} crashed and restarted after {}", Us(*restart_after_us))
            }
            Self::Partition { a, b, for_us } => {
                format!(
                    "{} and {} were cut off from each other for {}",
                    all(a),
                    all(b),
                    Us(*for_us)
                )
            }
            Self::PartitionGroups { groups, for_us } => {
                let groups: Vec<_> = groups.iter().map(|group| all(group)).collect();
                format!("the network was partitioned for {}: {}", Us(*for_us), groups.join(" | "))
            }
            Self::PartitionOneWay { from, to, for_us, cut } => match cut {
                Cut::Ahead | Cut::Whole => {
                    format!("traffic from {from} to {to} was blocked for {}", Us(*for_us))
                }
                Cut::Held => format!("traffic from {from} to {to} was held for {}", Us(*for_us)),
            },
            Self::LoseRequest { from, to } => {
                format!("the request from {from} to {to} was lost, and the connection was reset")
            }
            Self::LoseResponse { from, to } => {
                format!("the response from {to} to {from} was lost, and the connection was reset")
            }
            Self::Delay { from, to, extra_us, for_us } => {
                format!(
                    "traffic from {from} to {to} was delayed by {} for {}",
                    Us(*extra_us),
                    Us(*for_us)
                )
            }
            Self::Late { from, to, extra_us } => {
                format!("a packet from {from} to {to} was delayed by {}", Us(*extra_us))
            }
            Self::Reset { a, b } => format!("the connections between {a} and {b} were reset"),
            Self::SlowLink { from, to, bytes_per_s, for_us } => {
                format!(
                    "traffic from {from} to {to} was limited to {bytes_per_s} bytes/s for {}",
                    Us(*for_us)
                )
            }
            Self::LoseDatagrams { from, to, percent: 100, for_us } => {
                format!("all datagrams from {from} to {to} were lost for {}", Us(*for_us))
            }
            Self::LoseDatagrams { from, to, percent, for_us } => {
                format!("{to} missed {percent} % of {from}'s datagrams for {}", Us(*for_us))
            }
            Self::DuplicateDatagrams { from, to, percent, for_us } => {
                format!("{to} got {percent} % of {from}'s datagrams twice for {}", Us(*for_us))
            }
            Self::ReorderDatagrams { from, to, for_us, .. } => {
                format!("{to} got {from}'s datagrams out of order for {}", Us(*for_us))
            }
            Self::LoseMessage { from, to, kind, times: 1 } => {
                format!("the next {kind} from {from} to {to} was lost")
            }
            Self::LoseMessage { from, to, kind, times } => {
                format!("the next {times} {kind} messages from {from} to {to} were lost")
            }
            Self::Redeliver { from, to, kind, after_us } => {
                format!(
                    "the next {kind} from {from} to {to} was redelivered after {}",
                    Us(*after_us)
                )
            }
            Self::Stall { host, point, for_us } => {
                format!("a task of {host} was stuck at {point} for {}", Us(*for_us))
            }
            Self::CrashLoop { host, times, .. } => format!("{host} crashed {times} times in a row"),
            Self::Throttle { host, by_us, for_us } => {
                let (by, within) = (Us(*by_us), Us(*for_us));
                format!("{host} was throttled for {within}, with freezes of up to {by}")
            }
            Self::ClockStep { host, by_us } => {
                let way = if *by_us < 0 { "back" } else { "forward" };
                format!("the wall clock of {host} was set {way} by {}", Us(by_us.unsigned_abs()))
            }
            Self::ClockDrift { host, ppm, for_us } => {
                let pace = if *ppm < 0 { "slow" } else { "fast" };
                format!("the clocks of {host} were {pace} by {ppm:+} ppm for {}", Us(*for_us))
            }
            Self::Kill { host, restart_after_us: FOR_EVER_US } => format!("{host} was killed"),
            Self::Kill { host, restart_after_us } => {
                format!("{host} was killed and restarted after {}", Us(*restart_after_us))
            }
            Self::Terminate { host, .. } => format!("{host} was sent its stop signal"),
            Self::Upgrade { host, .. } => format!("{host} was upgraded"),
            Self::Rollback { host, .. } => format!("{host} was rolled back"),
            Self::Suspend { host, for_us } => format!(
                "{host} was suspended for {}, with its monotonic clock stopped",
                Us(*for_us)
            ),
            Self::FreezeOne { host, unit, nth, for_us } => {
                format!("{} of {host} was frozen for {}", unit.phrase(*nth), Us(*for_us))
            }
            Self::ShortReads { from, to, for_us, .. } => {
                format!("data from {from} reached {to} in pieces for {}", Us(*for_us))
            }
            Self::ShortWrites { host, for_us } => {
                format!("socket writes on {host} were short for {}", Us(*for_us))
            }
            Self::DnsFailure { host, for_us } => {
                format!("DNS lookups on {host} failed for {}", Us(*for_us))
            }
            Self::DnsDelay { host, extra_us, for_us } => {
                format!("DNS lookups on {host} took {} longer for {}", Us(*extra_us), Us(*for_us))
            }
            Self::Disk(fault) => disk_clause(fault),
            Self::Gone(fault) => permanent_clause(fault),
        }
    }
}

fn disk_clause(fault: &DiskFault) -> String {
    match fault {
        DiskFault::Tear { host, .. } => format!("{host} crashed in the middle of a write"),
        DiskFault::Fail { host, for_us } => {
            format!("the disk of {host} failed for {}", Us(*for_us))
        }
        DiskFault::Slow { host, by_us, for_us } | DiskFault::Latency { host, by_us, for_us } => {
            format!("each write and sync on {host} took {} longer for {}", Us(*by_us), Us(*for_us))
        }
        DiskFault::Fill { host, for_us, .. } => {
            format!("the disk of {host} was full for {}", Us(*for_us))
        }
        DiskFault::PowerLoss { host, survivors, .. } => {
            format!("{host} lost power and kept {}", surviving(*survivors))
        }
        DiskFault::FailSync { host, for_us } => {
            format!("syncs on {host} failed and dropped their data for {}", Us(*for_us))
        }
        DiskFault::FailMetadata { host, for_us, .. } => {
            format!("metadata operations on {host} failed for {}", Us(*for_us))
        }
        DiskFault::Restore { host, age_us, .. } => {
            format!("{host} was restored from a backup that was {} old", Us(*age_us))
        }
    }
}

fn permanent_clause(fault: &GoneFault) -> String {
    match fault {
        GoneFault::Crash { host } => format!("{host} crashed permanently"),
        GoneFault::Freeze { host } => format!("{host} was frozen permanently"),
        GoneFault::CutOff { host } => format!("{host} was isolated permanently"),
        GoneFault::Stall { host, point } => {
            format!("a task of {host} was stuck at {point} permanently")
        }
    }
}

fn all(hosts: &[String]) -> String {
    hosts.join(", ")
}
