//! What can go wrong and when, as data: the vocabulary of plans.
//!
//! A fault says what happens, a [`Trigger`] says when. Both are plain serde data without any
//! behaviour, so a plan can be generated, shrunk, saved and replayed; the world gives them
//! their meaning.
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
//! // The shop crashes just before it answers Anna for the first time.
//! let trigger = Trigger::BeforePacket { from: "shop".into(), to: "anna".into(), nth: 1 };
//! let fault = Fault::Crash { host: "shop".into(), restart_after_us: 500_000 };
//! world.plan(PlannedFault { trigger, fault })?;
//! # assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
//! assert_eq!(world.records().len(), 2); // So she has to order twice.
//! # Ok::<(), holdover::world::UnknownHost>(())
//! ```

pub mod catalogue;
mod cut;
mod describe;
mod disk;
mod gone;
mod kind;
mod past;
#[doc(hidden)]
pub mod simpler;
mod trigger;

use serde::{Deserialize, Serialize};

pub use cut::Cut;
pub use describe::{FOR_EVER_US, Microseconds};
pub use disk::DiskFault;
pub use gone::GoneFault;
pub use kind::FaultKind;
pub use trigger::Trigger;

/// One thing that goes wrong. Hosts are named; times are in simulated microseconds.
///
/// ```
/// use holdover::fault::{Fault, PlannedFault, Trigger};
/// use holdover::time::{sleep, unix_now};
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
///
/// world.client("anna", || async {
///     let ordered = unix_now();
///     sleep(Duration::from_secs(2)).await;
///     assert!(unix_now() < ordered, "the clock was set back meanwhile");
/// });
/// let fault = Fault::ClockStep { host: "anna".into(), by_us: -60_000_000 };
/// world.plan(PlannedFault { trigger: Trigger::At { at_us: 1_000_000 }, fault })?;
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
/// # Ok::<(), holdover::world::UnknownHost>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Fault {
    /// The process is stopped as by SIGSTOP and later continued.
    ///
    /// While stopped no code of it runs and nothing that it writes leaves. Its kernel lives
    /// on: it acknowledges segments and completes handshakes. On thaw all overdue timers
    /// fire at once.
    Freeze {
        /// Who stops.
        host: String,
        /// For how long.
        for_us: u64,
    },
    /// The machine loses power and later boots again.
    ///
    /// Its peers see silence, not a reset, until it is up again and answers. Memory and
    /// unsynced writes are gone; what it had sent before is still on its way.
    Crash {
        /// Who crashes.
        host: String,
        /// How long it is down.
        restart_after_us: u64,
    },
    /// Nothing passes between two groups of hosts, in either direction.
    ///
    /// A TCP segment that would cross is held until the end, as if its retransmissions were
    /// lost until then; a datagram that would cross is lost.
    Partition {
        /// One side.
        a: Vec<String>,
        /// The other side.
        b: Vec<String>,
        /// For how long.
        for_us: u64,
    },
    /// Nothing passes from one host to another; the other direction is not affected.
    PartitionOneWay {
        /// Who is not heard.
        from: String,
        /// Who does not hear.
        to: String,
        /// For how long.
        for_us: u64,
        /// What becomes of packets meanwhile.
        #[serde(default, skip_serializing_if = "Cut::is_ahead")]
        cut: Cut,
    },
    /// The next data that a client sends on a connection that it opened vanishes, and both
    /// ends find the connection reset: the server never saw the request, the client does not
    /// know.
    LoseRequest {
        /// The client: who opened the connection.
        from: String,
        /// The server.
        to: String,
    },
    /// The next data that a server sends back vanishes, and both ends find the connection
    /// reset: the server did the work, the client does not know.
    LoseResponse {
        /// The client: who opened the connection.
        from: String,
        /// The server, whose answer is lost.
        to: String,
    },
    /// Everything from one host to another takes longer.
    Delay {
        /// Who sends.
        from: String,
        /// Who receives later.
        to: String,
        /// How much later.
        extra_us: u64,
        /// For how long.
        for_us: u64,
    },

    // Processes.
    /// The next task of a host that reaches a named point stops there for a time, while all
    /// other tasks of the process live on: a heartbeat that goes on masks a stuck worker.
    Stall {
        /// On which host.
        host: String,
        /// At which point.
        point: String,
        /// For how long, from when the task gets there.
        for_us: u64,
    },
    /// The machine crashes several times in a row, as one does that cannot bear what it
    /// finds when it boots. See `crash`.
    CrashLoop {
        /// Who crashes.
        host: String,
        /// How often.
        times: u32,
        /// How long it is down each time.
        down_us: u64,
        /// How long it is up in between.
        up_us: u64,
    },

    // Clocks.
    /// The wall clock of a host is set forward or back. Its timers do not notice.
    ///
    /// It stays so: nothing sets a clock right again, not even healing.
    ClockStep {
        /// Whose.
        host: String,
        /// By how much; negative sets it back.
        by_us: i64,
    },
    /// The clocks of a host run fast or slow for a time, the monotonic one and the wall clock
    /// alike. What they have gained or lost by the end, they keep.
    ClockDrift {
        /// Whose.
        host: String,
        /// By how many millionths they are fast; negative if they are slow. They never stop:
        /// the slowest is a tenth of the true rate.
        ppm: i32,
        /// For how long, in true time.
        for_us: u64,
    },

    // The network.
    /// The network falls into several parts: nothing passes between hosts of different
    /// groups. Hosts in no group are heard by all. See `partition`.
    PartitionGroups {
        /// The parts.
        groups: Vec<Vec<String>>,
        /// For how long.
        for_us: u64,
    },
    /// The next packet with data from one host to another arrives much later. What follows
    /// on the same connection waits for it; all else overtakes it.
    Late {
        /// Who sends.
        from: String,
        /// Who receives late.
        to: String,
        /// How much later.
        extra_us: u64,
    },
    /// All established connections between two hosts are reset: both ends find them broken.
    Reset {
        /// One end.
        a: String,
        /// The other end.
        b: String,
    },
    /// Packets from one host to another pass one after the other, each in the time that its
    /// size takes. Where several are on, the slowest counts.
    SlowLink {
        /// Who sends.
        from: String,
        /// Who receives slowly.
        to: String,
        /// How much passes in a second, headers included.
        bytes_per_s: u64,
        /// For how long.
        for_us: u64,
    },
    /// Some datagrams from one host to another vanish.
    LoseDatagrams {
        /// Who sends.
        from: String,
        /// Who does not receive them.
        to: String,
        /// How many in a hundred.
        percent: u64,
        /// For how long.
        for_us: u64,
    },
    /// Some datagrams from one host to another arrive twice.
    DuplicateDatagrams {
        /// Who sends.
        from: String,
        /// Who receives them twice.
        to: String,
        /// How many in a hundred.
        percent: u64,
        /// For how long.
        for_us: u64,
    },
    /// Some datagrams from one host to another take longer, and are overtaken by others.
    ReorderDatagrams {
        /// Who sends.
        from: String,
        /// Who receives them out of order.
        to: String,
        /// How many in a hundred.
        percent: u64,
        /// How much longer they take, at most.
        extra_us: u64,
        /// For how long.
        for_us: u64,
    },

    // Messages, where the code under test says what they are. See `crate::message`.
    /// The next messages of a kind from one host to another vanish, and neither end is told:
    /// the connection lives on.
    LoseMessage {
        /// Who sends.
        from: String,
        /// Who does not receive it.
        to: String,
        /// Which kind of message.
        kind: String,
        /// How many of them.
        times: u32,
    },
    /// The next message of a kind from one host to another is delivered, and some time later
    /// delivered again.
    Redeliver {
        /// Who sends.
        from: String,
        /// Who receives it twice.
        to: String,
        /// Which kind of message.
        kind: String,
        /// How much later it comes again.
        after_us: u64,
    },
    /// Something is wrong with a disk.
    Disk(DiskFault),
    /// Somebody never comes back.
    Gone(GoneFault),

    // The hash of a saved plan counts the variants, so new ones stand last.
    /// A process does not get the processor when it wants it, as in a container that has used up
    /// its quota: whenever it has something to do it waits for its turn, and then does all that has
    /// come up meanwhile. Its kernel lives.
    Throttle {
        /// Whose process.
        host: String,
        /// For how long it waits each time, at most.
        by_us: u64,
        /// For how long that goes on, also if it boots anew.
        for_us: u64,
    },
}

/// A fault and the moment at which it strikes, once.
///
/// ```
/// use holdover::fault::{Fault, PlannedFault};
///
/// // As it stands in a saved plan.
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
    /// When.
    pub trigger: Trigger,
    /// What.
    pub fault: Fault,
}

impl Fault {
    /// Every host that this fault names.
    ///
    /// ```
    /// use holdover::fault::Fault;
    ///
    /// let fault = Fault::Reset { a: "anna".into(), b: "shop".into() };
    /// assert_eq!(fault.hosts(), ["anna", "shop"]);
    /// ```
    pub fn hosts(&self) -> Vec<&str> {
        match self {
            Self::Freeze { host, .. }
            | Self::Crash { host, .. }
            | Self::Stall { host, .. }
            | Self::CrashLoop { host, .. }
            | Self::ClockStep { host, .. }
            | Self::ClockDrift { host, .. }
            | Self::Throttle { host, .. } => vec![host],
            Self::Partition { a, b, .. } => a.iter().chain(b).map(String::as_str).collect(),
            Self::PartitionGroups { groups, .. } => {
                groups.iter().flatten().map(String::as_str).collect()
            }
            Self::Reset { a, b } => vec![a, b],
            Self::PartitionOneWay { from, to, .. }
            | Self::LoseRequest { from, to }
            | Self::LoseResponse { from, to }
            | Self::Delay { from, to, .. }
            | Self::Late { from, to, .. }
            | Self::SlowLink { from, to, .. }
            | Self::LoseDatagrams { from, to, .. }
            | Self::DuplicateDatagrams { from, to, .. }
            | Self::ReorderDatagrams { from, to, .. }
            | Self::LoseMessage { from, to, .. }
            | Self::Redeliver { from, to, .. } => vec![from, to],
            Self::Disk(fault) => vec![fault.host()],
            Self::Gone(fault) => vec![fault.host()],
        }
    }

    /// Who never comes back because of it.
    ///
    /// ```
    /// use holdover::fault::{Fault, GoneFault};
    ///
    /// let for_good = Fault::Gone(GoneFault::Crash { host: "shop".into() });
    /// assert_eq!(for_good.takes_away(), Some("shop"));
    /// let for_a_second = Fault::Crash { host: "shop".into(), restart_after_us: 1_000_000 };
    /// assert_eq!(for_a_second.takes_away(), None);
    /// ```
    pub fn takes_away(&self) -> Option<&str> {
        match self {
            Self::Gone(fault) => Some(fault.host()),
            _ => None,
        }
    }

    /// Whether it keeps one of two hosts from hearing the other.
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
                .any(|(place, group)| groups[place + 1..].iter().any(|later| across(group, later))),
            Self::Gone(GoneFault::CutOff { host }) => pair.contains(&host.as_str()),
            _ => false,
        }
    }

    /// Every host that this fault names, to be changed.
    #[doc(hidden)]
    pub fn hosts_mut(&mut self) -> Vec<&mut String> {
        match self {
            Self::Freeze { host, .. }
            | Self::Crash { host, .. }
            | Self::Stall { host, .. }
            | Self::CrashLoop { host, .. }
            | Self::ClockStep { host, .. }
            | Self::ClockDrift { host, .. }
            | Self::Throttle { host, .. } => vec![host],
            Self::Partition { a, b, .. } => a.iter_mut().chain(b).collect(),
            Self::PartitionGroups { groups, .. } => groups.iter_mut().flatten().collect(),
            Self::Reset { a, b } => vec![a, b],
            Self::PartitionOneWay { from, to, .. }
            | Self::LoseRequest { from, to }
            | Self::LoseResponse { from, to }
            | Self::Delay { from, to, .. }
            | Self::Late { from, to, .. }
            | Self::SlowLink { from, to, .. }
            | Self::LoseDatagrams { from, to, .. }
            | Self::DuplicateDatagrams { from, to, .. }
            | Self::ReorderDatagrams { from, to, .. }
            | Self::LoseMessage { from, to, .. }
            | Self::Redeliver { from, to, .. } => vec![from, to],
            Self::Disk(fault) => vec![fault.host_mut()],
            Self::Gone(fault) => vec![fault.host_mut()],
        }
    }
}
