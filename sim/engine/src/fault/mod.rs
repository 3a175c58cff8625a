//! Faults and their triggers.
//!
//! A [`Fault`] describes a failure and a [`Trigger`] says when to inject it. Both are plain
//! serializable data, so plans can be generated, shrunk, saved and replayed.
//!
//! ```
//! use holdover::fault::{Fault, PlannedFault, Trigger};
//! # use std::time::Duration;
//! # use holdover::{net::UdpSocket, random::Seed, time::timeout, world::{RunEnd, World}};
//! # #[derive(Debug, serde::Serialize)] struct Ordered;
//! # let mut world = World::new(Seed(1), Default::default());
//! # world.host("shop", || async {
//! #     let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
//! #     while let Ok((_, customer)) = socket.recv_from(&mut [0; 8]).await {
//! #         socket.send_to(b"sold", customer).await.unwrap();
//! #     }
//! # });
//! # world.client("anna", || async {
//! #     let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
//! #     loop {
//! #         holdover::emit(Ordered);
//! #         socket.send_to(b"order", "shop:80").await.unwrap();
//! #         let mut answer = [0; 8];
//! #         let answered = timeout(Duration::from_secs(1), socket.recv_from(&mut answer)).await;
//! #         if answered.is_ok() { break }
//! #     }
//! # });
//!
//! // The shop crashes just before its first response to Anna.
//! let trigger = Trigger::BeforePacket { from: "shop".into(), to: "anna".into(), nth: 1 };
//! let fault = Fault::Crash { host: "shop".into(), restart_after_us: 500_000 };
//! world.plan(PlannedFault { trigger, fault })?;
//! # assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
//! assert_eq!(world.records().len(), 2); // So she has to order twice.
//! # Ok::<(), holdover::world::UnknownHost>(())
//! ```

pub mod catalogue;
mod clock_range;
mod cut;
mod describe;
mod disk;
mod gone;
mod kind;
mod past;
mod proxy;
mod proxy_table;
#[doc(hidden)]
pub mod simpler;
mod trigger;
mod unit;
#[doc(hidden)]
pub mod words;

use serde::{Deserialize, Serialize};

pub(crate) use clock_range::clock_range;
pub use cut::Cut;
pub use describe::{FOR_EVER_US, Microseconds};
pub use disk::DiskFault;
pub use gone::GoneFault;
pub use holdover_events::clock_range::ClockRange;
#[doc(hidden)]
pub use holdover_wire::RACE_HOLD_US;
#[doc(hidden)]
pub use holdover_wire::{Outage, OutageKind};
pub use kind::FaultKind;
pub use proxy::{ProxyFault, ProxyFaultKind, Successor};
pub use trigger::Trigger;
pub use unit::ExecutionUnit;

/// A failure to inject. Hosts are identified by name; times are in simulated microseconds.
///
/// Releases add variants, so end a `match` on a fault or its kind with a wildcard arm.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Fault {
    /// Freezes the process, as `SIGSTOP` does, and resumes it later.
    ///
    /// No code runs and no written data is sent meanwhile. The kernel still acknowledges segments
    /// and completes handshakes. Overdue timers fire when the process resumes.
    Freeze {
        /// The host.
        host: String,
        /// The duration.
        for_us: u64,
    },
    /// Cuts the machine's power and reboots it later.
    ///
    /// Peers see silence, not a reset, until it is back. Memory and unsynced writes are lost.
    /// Packets already sent are still delivered.
    Crash {
        /// The host.
        host: String,
        /// The downtime.
        restart_after_us: u64,
    },
    /// Blocks traffic between two groups of hosts in both directions.
    ///
    /// TCP segments arrive after the partition ends, as if retransmitted. Datagrams are dropped.
    Partition {
        /// One side.
        a: Vec<String>,
        /// The other side.
        b: Vec<String>,
        /// The duration.
        for_us: u64,
    },
    /// Blocks traffic from one host to another. The reverse direction is unaffected.
    PartitionOneWay {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The duration.
        for_us: u64,
        /// The treatment of blocked and in-flight packets.
        #[serde(default, skip_serializing_if = "Cut::is_ahead")]
        cut: Cut,
    },
    /// Drops the next data a client sends and resets the connection at both ends. The server never
    /// sees the request, and the client cannot tell.
    LoseRequest {
        /// The client, which opened the connection.
        from: String,
        /// The server.
        to: String,
    },
    /// Drops the next data a server sends and resets the connection at both ends. The server has
    /// processed the request, and the client cannot tell.
    LoseResponse {
        /// The client, which opened the connection.
        from: String,
        /// The server, whose response is lost.
        to: String,
    },
    /// Adds latency to all traffic from one host to another.
    Delay {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The extra delay.
        extra_us: u64,
        /// The duration.
        for_us: u64,
    },

    // Processes.
    /// Blocks the next task that reaches a failpoint. Other tasks keep running, so heartbeats hide
    /// the stuck worker.
    Stall {
        /// The host.
        host: String,
        /// The failpoint's name.
        point: String,
        /// The duration, counted from when the task reaches the failpoint.
        for_us: u64,
    },
    /// Crashes the machine several times in a row. See [`Crash`](Self::Crash).
    CrashLoop {
        /// The host.
        host: String,
        /// The number of crashes.
        times: u32,
        /// The downtime after each crash.
        down_us: u64,
        /// The uptime between crashes.
        up_us: u64,
    },

    // Clocks.
    /// Steps the wall clock forward or back. Timers are unaffected, and healing does not undo the
    /// step.
    ClockStep {
        /// The host.
        host: String,
        /// The offset; negative values set the clock back.
        by_us: i64,
    },
    /// Makes the monotonic clock and the wall clock run fast or slow. The accumulated offset
    /// remains afterwards.
    ClockDrift {
        /// The host.
        host: String,
        /// The drift in parts per million; negative is slow. Clocks never run below a tenth of the
        /// true rate.
        ppm: i32,
        /// The duration in true time.
        for_us: u64,
    },

    // The network.
    /// Blocks traffic between hosts in different groups. Hosts in no group stay connected to all.
    /// See [`Partition`](Self::Partition).
    PartitionGroups {
        /// The groups.
        groups: Vec<Vec<String>>,
        /// The duration.
        for_us: u64,
    },
    /// Delays the next data packet. Later data on the same connection waits behind it; other
    /// traffic overtakes it.
    Late {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The extra delay.
        extra_us: u64,
    },
    /// Resets all established connections between two hosts, at both ends.
    Reset {
        /// One end.
        a: String,
        /// The other end.
        b: String,
    },
    /// Limits the bandwidth from one host to another. If limits overlap, the lowest applies.
    SlowLink {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The bandwidth, including headers.
        bytes_per_s: u64,
        /// The duration.
        for_us: u64,
    },
    /// Drops some datagrams from one host to another.
    LoseDatagrams {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The percentage of datagrams affected.
        percent: u64,
        /// The duration.
        for_us: u64,
    },
    /// Delivers some datagrams from one host to another twice.
    DuplicateDatagrams {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The percentage of datagrams affected.
        percent: u64,
        /// The duration.
        for_us: u64,
    },
    /// Delays some datagrams from one host to another, so that others overtake them.
    ReorderDatagrams {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The percentage of datagrams affected.
        percent: u64,
        /// The maximum extra delay.
        extra_us: u64,
        /// The duration.
        for_us: u64,
    },

    // Messages that the code under test declares. See `crate::message`.
    /// Silently drops the next [messages](crate::message) of one kind. The connection stays open.
    LoseMessage {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The message kind.
        kind: String,
        /// The number of messages to drop.
        times: u32,
    },
    /// Delivers the next [message](crate::message) of one kind twice.
    Redeliver {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The message kind.
        kind: String,
        /// The delay before the second delivery.
        after_us: u64,
    },
    /// A fault of a proxy, a database or the timing of requests.
    Proxy(ProxyFault),
    /// A disk fault.
    Disk(DiskFault),
    /// A permanent failure.
    Gone(GoneFault),

    /// Starves the process of CPU, like a container over its quota. Whenever it becomes runnable it
    /// waits, then handles everything pending. The kernel keeps running.
    Throttle {
        /// The host.
        host: String,
        /// The maximum length of each wait.
        by_us: u64,
        /// The duration. A reboot does not end the fault.
        for_us: u64,
    },
    /// Kills the process, as `SIGKILL` does, and restarts it later. The machine stays up.
    ///
    /// Unsynced writes survive in the page cache. Peers see end of file or a reset at once, and new
    /// connections are refused. Has no effect if no process is running.
    Kill {
        /// The host.
        host: String,
        /// The downtime.
        restart_after_us: u64,
    },
    /// Sends `SIGTERM`, [kills](Self::Kill) the process if it outlives the grace period, and
    /// restarts it later.
    ///
    /// A process without a [handler](crate::world::sigterm) dies at once. Healing does not shorten
    /// the grace period.
    Terminate {
        /// The host.
        host: String,
        /// The time from `SIGTERM` to `SIGKILL`.
        grace_us: u64,
        /// The downtime, counted from the end of the process.
        restart_after_us: u64,
    },
    /// Suspends the machine. Peers see silence. The monotonic clock and its timers stop, while the
    /// wall clock and `CLOCK_BOOTTIME` keep running.
    Suspend {
        /// The host.
        host: String,
        /// The duration.
        for_us: u64,
    },
    /// Freezes one thread or one process of a host. The others keep running.
    FreezeOne {
        /// The host.
        host: String,
        /// Whether to freeze a thread or a process.
        unit: ExecutionUnit,
        /// Its position among the host's live threads or processes in creation order, from 1.
        ///
        /// `None` selects the one that ran last. At [`Trigger::BeforePacket`] that is the sender,
        /// and its packet is held with it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        nth: Option<u32>,
        /// The duration.
        for_us: u64,
    },
    /// Delivers each TCP segment in pieces, so that a read returns part of a write.
    ShortReads {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The time over which the pieces of a segment are spread.
        extra_us: u64,
        /// The duration.
        for_us: u64,
    },
    /// Makes each non-blocking TCP write accept only half of its bytes.
    ShortWrites {
        /// The host.
        host: String,
        /// The duration.
        for_us: u64,
    },
    /// Fails the host's lookups of other hosts with `EAI_AGAIN`.
    DnsFailure {
        /// The host.
        host: String,
        /// The duration.
        for_us: u64,
    },
    /// Delays the host's lookups of other hosts.
    DnsDelay {
        /// The host.
        host: String,
        /// The extra time of each lookup.
        extra_us: u64,
        /// The duration.
        for_us: u64,
    },
    /// [Terminates](Self::Terminate) a program and restarts it on its next version, with the same
    /// disk. Healing does not undo this. A host without a next version only restarts.
    Upgrade {
        /// The host.
        host: String,
        /// The time from `SIGTERM` to `SIGKILL`.
        grace_us: u64,
        /// The downtime, counted from the end of the process.
        restart_after_us: u64,
    },
    /// Like [`Upgrade`](Self::Upgrade), but returns to the first version.
    Rollback {
        /// The host.
        host: String,
        /// The time from `SIGTERM` to `SIGKILL`.
        grace_us: u64,
        /// The downtime, counted from the end of the process.
        restart_after_us: u64,
    },
}

/// A fault and the trigger that injects it, once.
///
/// ```
/// use holdover::fault::{Fault, PlannedFault};
///
/// // The syntax of saved plans.
/// let planned: PlannedFault = toml::from_str(r#"
///     trigger.before-packet = { from = "shop", to = "anna", nth = 1 }
///     fault.lose-response = { from = "anna", to = "shop" }
/// "#)?;
/// assert_eq!(planned.trigger.to_string(), "before data packet 1 shop -> anna");
/// assert_eq!(planned.fault.to_string(), "lose a response shop -> anna");
/// # Ok::<(), toml::de::Error>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct PlannedFault {
    /// The moment of the injection.
    pub trigger: Trigger,
    /// The fault to inject.
    pub fault: Fault,
}

/// Lists the host names of a fault, by shared or by mutable reference.
macro_rules! named_hosts {
    ($fault:expr, $iter:ident, $convert:path, $host:ident) => {
        match $fault {
            Fault::Freeze { host, .. }
            | Fault::Crash { host, .. }
            | Fault::Stall { host, .. }
            | Fault::CrashLoop { host, .. }
            | Fault::ClockStep { host, .. }
            | Fault::ClockDrift { host, .. }
            | Fault::Kill { host, .. }
            | Fault::Terminate { host, .. }
            | Fault::Upgrade { host, .. }
            | Fault::Rollback { host, .. }
            | Fault::Suspend { host, .. }
            | Fault::FreezeOne { host, .. }
            | Fault::ShortWrites { host, .. }
            | Fault::DnsFailure { host, .. }
            | Fault::DnsDelay { host, .. }
            | Fault::Throttle { host, .. } => vec![host],
            Fault::Partition { a, b, .. } => a.$iter().chain(b).map($convert).collect(),
            Fault::PartitionGroups { groups, .. } => {
                groups.$iter().flatten().map($convert).collect()
            }
            Fault::Reset { a, b } => vec![a, b],
            Fault::PartitionOneWay { from, to, .. }
            | Fault::LoseRequest { from, to }
            | Fault::LoseResponse { from, to }
            | Fault::Delay { from, to, .. }
            | Fault::Late { from, to, .. }
            | Fault::SlowLink { from, to, .. }
            | Fault::ShortReads { from, to, .. }
            | Fault::LoseDatagrams { from, to, .. }
            | Fault::DuplicateDatagrams { from, to, .. }
            | Fault::ReorderDatagrams { from, to, .. }
            | Fault::LoseMessage { from, to, .. }
            | Fault::Proxy(ProxyFault { from, to, .. })
            | Fault::Redeliver { from, to, .. } => vec![from, to],
            Fault::Disk(fault) => vec![fault.$host()],
            Fault::Gone(fault) => vec![fault.$host()],
        }
    };
}

impl Fault {
    /// Every host that this fault names.
    pub fn hosts(&self) -> Vec<&str> {
        named_hosts!(self, iter, String::as_str, host)
    }

    /// Returns the host that this fault removes permanently, if any.
    pub fn takes_away(&self) -> Option<&str> {
        match self {
            Self::Gone(fault) => Some(fault.host()),
            _ => None,
        }
    }

    /// Whether the fault blocks traffic between two hosts in either direction.
    #[doc(hidden)]
    pub fn parts(&self, one: &str, other: &str) -> bool {
        let pair = [one, other];
        let is_pair = |a: &str, b: &str| a != b && pair.contains(&a) && pair.contains(&b);
        let across = |a: &[String], b: &[String]| a.iter().any(|a| b.iter().any(|b| is_pair(a, b)));
        match self {
            Self::Partition { a, b, .. } => across(a, b),
            Self::PartitionOneWay { from, to, .. } => is_pair(from, to),
            Self::PartitionGroups { groups, .. } => groups
                .iter()
                .enumerate()
                .any(|(index, group)| groups[index + 1..].iter().any(|later| across(group, later))),
            Self::Gone(GoneFault::CutOff { host }) => pair.contains(&host.as_str()),
            _ => false,
        }
    }

    /// Mutable references to every host name in the fault.
    #[doc(hidden)]
    pub fn hosts_mut(&mut self) -> Vec<&mut String> {
        named_hosts!(self, iter_mut, std::convert::identity, host_mut)
    }
}
