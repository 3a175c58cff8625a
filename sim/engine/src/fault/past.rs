//! Faults as what has happened: for those who read a run as a story.

use super::{Cut, DiskFault, FOR_EVER_US, Fault, GoneFault, Microseconds as Us};

impl Fault {
    /// What has happened once it has struck, as a clause in the past.
    ///
    /// ```
    /// use holdover::fault::Fault;
    ///
    /// let fault = Fault::LoseResponse { from: "anna".into(), to: "office".into() };
    /// assert_eq!(fault.past(), "the answer of office to anna was lost, and their connection broke");
    /// ```
    pub fn past(&self) -> String {
        match self {
            Self::Freeze { host, for_us } => format!("{host} stood still for {}", Us(*for_us)),
            Self::Crash { host, restart_after_us: FOR_EVER_US } => format!("{host} crashed"),
            Self::Crash { host, restart_after_us } => {
                format!("{host} crashed and was back after {}", Us(*restart_after_us))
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
                format!("the network fell apart for {}: {}", Us(*for_us), groups.join(" | "))
            }
            Self::PartitionOneWay { from, to, for_us, cut } => match cut {
                Cut::Ahead | Cut::Whole => format!("{to} did not hear {from} for {}", Us(*for_us)),
                Cut::Held => format!("{to} heard {from} only {} later", Us(*for_us)),
            },
            Self::LoseRequest { from, to } => {
                format!("the request of {from} to {to} was lost, and their connection broke")
            }
            Self::LoseResponse { from, to } => {
                format!("the answer of {to} to {from} was lost, and their connection broke")
            }
            Self::Delay { from, to, extra_us, for_us } => {
                format!("{to} heard {from} {} later, for {}", Us(*extra_us), Us(*for_us))
            }
            Self::Late { from, to, extra_us } => {
                format!("what {from} sent to {to} was under way for {} more", Us(*extra_us))
            }
            Self::Reset { a, b } => format!("the connections between {a} and {b} broke"),
            Self::SlowLink { from, to, bytes_per_s, for_us } => {
                format!("{from} got {bytes_per_s} bytes/s to {to}, for {}", Us(*for_us))
            }
            Self::LoseDatagrams { from, to, percent: 100, for_us } => {
                format!("{to} got no datagram of {from} for {}", Us(*for_us))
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
                format!("the next {times} of {kind} from {from} to {to} were lost")
            }
            Self::Redeliver { from, to, kind, after_us } => {
                format!("{to} got the next {kind} of {from} once more, {} later", Us(*after_us))
            }
            Self::Stall { host, point, for_us } => {
                format!("a task of {host} was stuck at {point} for {}", Us(*for_us))
            }
            Self::CrashLoop { host, times, .. } => format!("{host} crashed {times} times in a row"),
            Self::Throttle { host, by_us, for_us } => {
                let (by, within) = (Us(*by_us), Us(*for_us));
                format!("{host} had to wait up to {by} for the processor each time, for {within}")
            }
            Self::ClockStep { host, by_us } => {
                let way = if *by_us < 0 { "back" } else { "forward" };
                format!("the wall clock of {host} was set {way} by {}", Us(by_us.unsigned_abs()))
            }
            Self::ClockDrift { host, ppm, for_us } => {
                let pace = if *ppm < 0 { "slow" } else { "fast" };
                format!("the clocks of {host} were {pace} by {ppm:+} ppm for {}", Us(*for_us))
            }
            Self::Disk(fault) => of_a_disk(fault),
            Self::Gone(fault) => of_the_gone(fault),
        }
    }
}

fn of_a_disk(fault: &DiskFault) -> String {
    match fault {
        DiskFault::Tear { host, .. } => format!("{host} crashed in the middle of a write"),
        DiskFault::Fail { host, for_us } => {
            format!("the disk of {host} failed for {}", Us(*for_us))
        }
        DiskFault::Slow { host, by_us, for_us } => {
            format!("the disk of {host} took {} more each time, for {}", Us(*by_us), Us(*for_us))
        }
        DiskFault::Fill { host, for_us, .. } => {
            format!("the disk of {host} was full for {}", Us(*for_us))
        }
        DiskFault::Restore { host, age_us, .. } => {
            format!("{host} was restored from a backup that was {} old", Us(*age_us))
        }
    }
}

fn of_the_gone(fault: &GoneFault) -> String {
    match fault {
        GoneFault::Crash { host } => format!("{host} crashed for good"),
        GoneFault::Freeze { host } => format!("{host} stood still for good"),
        GoneFault::CutOff { host } => format!("{host} was cut off from everybody for good"),
        GoneFault::Stall { host, point } => {
            format!("a task of {host} was stuck at {point} for good")
        }
    }
}

fn all(hosts: &[String]) -> String {
    hosts.join(", ")
}
