//! Fault descriptions for timelines and reports.

use std::fmt;

use Microseconds as Us;

use super::{Cut, Fault};

/// Displays microseconds in a readable unit, such as `2 s` or `1.500 ms`.
#[derive(Clone, Copy, Debug)]
pub struct Microseconds(pub u64);

/// The duration of a fault that lasts until it is ended manually or the world heals.
pub const FOR_EVER_US: u64 = i64::MAX as u64; // The largest integer in TOML.

impl fmt::Display for Microseconds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            FOR_EVER_US => f.write_str("ever"),
            us if us > 0 && us.is_multiple_of(1_000_000) => write!(f, "{} s", us / 1_000_000),
            us if us.is_multiple_of(1_000) => write!(f, "{} ms", us / 1_000),
            us if us > 1_000 => write!(f, "{}.{:03} ms", us / 1_000, us % 1_000),
            us => write!(f, "{us} us"),
        }
    }
}

impl fmt::Display for Fault {
    #[expect(clippy::too_many_lines, reason = "one arm per fault")]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Proxy(fault) => fault.fmt(f),
            Self::Freeze { host, for_us } => {
                write!(f, "freeze {host} for {}", Us(*for_us))
            }
            Self::Crash { host, restart_after_us: FOR_EVER_US } => write!(f, "crash {host}"),
            Self::Crash { host, restart_after_us } => {
                write!(f, "crash {host}, restart after {}", Us(*restart_after_us))
            }
            Self::Partition { a, b, for_us } => {
                write!(f, "partition {} | {} for {}", a.join(", "), b.join(", "), Us(*for_us))
            }
            Self::PartitionOneWay { from, to, for_us, cut } => {
                let how = match cut {
                    Cut::Ahead => "partition",
                    Cut::Whole => "cut",
                    Cut::Held => "hold",
                };
                write!(f, "{how} {from} -> {to} for {}", Us(*for_us))
            }
            Self::LoseRequest { from, to } => write!(f, "lose a request {from} -> {to}"),
            Self::LoseResponse { from, to } => write!(f, "lose a response {to} -> {from}"),
            Self::Delay { from, to, extra_us, for_us } => {
                write!(f, "delay {from} -> {to} by {} for {}", Us(*extra_us), Us(*for_us))
            }

            Self::Disk(fault) => fault.fmt(f),
            Self::Gone(fault) => fault.fmt(f),

            Self::Stall { host, point, for_us } => {
                write!(f, "stall the next task of {host} at point {point} for {}", Us(*for_us))
            }
            Self::CrashLoop { host, times, down_us, up_us } => write!(
                f,
                "crash {host} {times} times, each time down for {} and up for {}",
                Us(*down_us),
                Us(*up_us)
            ),

            Self::Kill { host, restart_after_us: FOR_EVER_US } => write!(f, "kill {host}"),
            Self::Kill { host, restart_after_us } => {
                write!(f, "kill {host}, restart after {}", Us(*restart_after_us))
            }
            Self::Terminate { host, grace_us, restart_after_us }
            | Self::Upgrade { host, grace_us, restart_after_us }
            | Self::Rollback { host, grace_us, restart_after_us } => {
                let verb =
                    if let Self::Rollback { .. } = self { "roll back" } else { self.kind().name() };
                write!(f, "{verb} {host}")?;
                if *grace_us != FOR_EVER_US {
                    write!(f, " with a grace period of {}", Us(*grace_us))?;
                }
                if *restart_after_us != FOR_EVER_US {
                    write!(f, ", restart after {}", Us(*restart_after_us))?;
                }
                Ok(())
            }
            Self::Suspend { host, for_us } => write!(f, "suspend {host} for {}", Us(*for_us)),
            Self::FreezeOne { host, unit, nth, for_us } => {
                write!(f, "freeze {} of {host} for {}", unit.phrase(*nth), Us(*for_us))
            }
            Self::Throttle { host, by_us, for_us } => {
                write!(f, "throttle {host} by up to {} each time for {}", Us(*by_us), Us(*for_us))
            }

            Self::ClockStep { host, by_us } => {
                write!(f, "set the wall clock of {host} by {by_us:+} us")
            }
            Self::ClockDrift { host, ppm, for_us } => {
                write!(f, "let the clocks of {host} drift by {ppm:+} ppm for {}", Us(*for_us))
            }

            Self::PartitionGroups { groups, for_us } => {
                let groups: Vec<_> = groups.iter().map(|group| group.join(", ")).collect();
                write!(f, "partition {} for {}", groups.join(" | "), Us(*for_us))
            }
            Self::Late { from, to, extra_us } => {
                write!(f, "delay the next data {from} -> {to} by {}", Us(*extra_us))
            }
            Self::Reset { a, b } => write!(f, "reset the connections {a} <-> {b}"),
            Self::SlowLink { from, to, bytes_per_s, for_us } => {
                write!(f, "slow {from} -> {to} down to {bytes_per_s} bytes/s for {}", Us(*for_us))
            }
            Self::LoseDatagrams { from, to, percent, for_us } => {
                write!(f, "lose {percent} % of the datagrams {from} -> {to} for {}", Us(*for_us))
            }
            Self::DuplicateDatagrams { from, to, percent, for_us } => {
                write!(
                    f,
                    "duplicate {percent} % of the datagrams {from} -> {to} for {}",
                    Us(*for_us)
                )
            }
            Self::ReorderDatagrams { from, to, percent, extra_us, for_us } => write!(
                f,
                "delay {percent} % of the datagrams {from} -> {to} by up to {} \
                 for {}",
                Us(*extra_us),
                Us(*for_us)
            ),
            Self::ShortReads { from, to, extra_us, for_us } => write!(
                f,
                "split each segment {from} -> {to} over {} for {}",
                Us(*extra_us),
                Us(*for_us)
            ),
            Self::ShortWrites { host, for_us } => {
                write!(f, "shorten the socket writes of {host} for {}", Us(*for_us))
            }
            Self::DnsFailure { host, for_us } => {
                write!(f, "fail the DNS lookups of {host} for {}", Us(*for_us))
            }
            Self::DnsDelay { host, extra_us, for_us } => write!(
                f,
                "delay the DNS lookups of {host} by {} for {}",
                Us(*extra_us),
                Us(*for_us)
            ),

            Self::LoseMessage { from, to, kind, times } => {
                write!(f, "lose the next {times} of {kind} {from} -> {to}")
            }
            Self::Redeliver { from, to, kind, after_us } => {
                write!(f, "deliver the next {kind} {from} -> {to} again after {}", Us(*after_us))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_use_a_readable_unit() {
        let shown = [7, 1_500, 20_000, 2_000_000, FOR_EVER_US].map(|us| Us(us).to_string());
        assert_eq!(shown, ["7 us", "1.500 ms", "20 ms", "2 s", "ever"]);
    }

    #[test]
    fn a_lost_response_is_described_from_server_to_client() {
        let fault = Fault::LoseResponse { from: "client".into(), to: "server".into() };
        assert_eq!(fault.to_string(), "lose a response server -> client");
        assert!(fault.past().starts_with("the response from server to client was lost"));
    }

    #[test]
    fn a_termination_names_no_signal_because_hosts_choose_their_own() {
        let fault = Fault::Terminate { host: "db".into(), grace_us: 1, restart_after_us: 1 };
        assert_eq!(fault.past(), "db was sent its stop signal");
    }
}
