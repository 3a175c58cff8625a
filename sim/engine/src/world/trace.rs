//! A recording of the digest's input, for finding where two runs diverge.

use std::fmt::{self, Write as _};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::evidence::{Evidence, Secrets};
use crate::fault::Fault;
use crate::kernel::packet::{Packet, Payload, Segment, Signal};

/// One event, fault or packet in a run's digest.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// let trace = |sound: &'static str| {
/// #   let mut world = World::new(Seed(1), WorldConfig::default());
///     world.record_trace();
///     world.host("bell", move || async move { emit(sound) });
///     let _ = world.run_for(Duration::from_secs(3));
///     world.trace()
/// };
/// let (one, other) = (trace("ding"), trace("dong"));
/// let differs = one.iter().zip(&other).find(|(one, other)| one != other);
/// assert_eq!(differs.unwrap().0.host.as_deref(), Some("bell"));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Moment {
    /// The simulated time since the start. For a packet, its arrival time.
    pub at: Duration,
    /// The acting host, or `None` for a planned fault.
    pub host: Option<Arc<str>>,
    /// The event, fault or packet.
    pub what: What,
}

/// The content of a [`Moment`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[doc(alias = "MomentKind")]
pub enum What {
    /// An emitted event.
    Event(Evidence),
    /// An injected fault.
    Fault(Fault),
    /// A sent packet.
    Packet {
        /// The receiver.
        to: Arc<str>,
        /// The packet's kind and position in its stream.
        head: String,
        /// The payload.
        payload: Bytes,
    },
}

impl Moment {
    /// Describes how two moments differ.
    pub fn difference(&self, other: &Self) -> String {
        let (one, another) = (self.to_string(), other.to_string());
        let mut text =
            if one == another { one } else { format!("{one}; in the other run: {another}") };
        if let (What::Packet { payload: a, .. }, What::Packet { payload: b, .. }) =
            (&self.what, &other.what)
            && a != b
        {
            let equal = a.iter().zip(b).take_while(|(a, b)| a == b).count();
            let excerpt = |payload: &Bytes| {
                // The excerpt may lack the name that identifies a credential.
                let mut payload = payload.clone();
                Secrets::default().mask_displayed_streams(std::iter::once(((), &mut payload)));
                let start = equal.saturating_sub(EXCERPT / 2);
                let end = payload.len().min(equal + EXCERPT / 2);
                payload[start..end].escape_ascii().to_string()
            };
            let (a, b) = (excerpt(a), excerpt(b));
            let _ = write!(
                text,
                "; the payload differs from byte {equal}: \"{a}\", in the other run \"{b}\""
            );
        }
        text
    }
}

/// The number of payload bytes shown around the first difference.
const EXCERPT: usize = 32;

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let host = self.host.as_deref().unwrap_or("the plan");
        write!(f, "{:.6} ms, {host}: ", self.at.as_secs_f64() * 1e3)?;
        match &self.what {
            What::Event(event) => write!(f, "event: {event}"),
            What::Fault(fault) => write!(f, "fault: {fault}"),
            What::Packet { to, head, payload } => {
                write!(f, "packet to {to}: {head}, {} bytes", payload.len())
            }
        }
    }
}

/// The compact form of a [`Moment`] that is stored during the run.
#[derive(Clone)]
pub(super) struct Traced {
    pub(super) at_ns: u64,
    pub(super) host: Option<usize>,
    pub(super) what: TracedContent,
}

#[derive(Clone)]
pub(super) enum TracedContent {
    Event(Evidence),
    Fault(Fault),
    Packet { to: usize, packet: Packet },
}

impl Traced {
    pub(super) fn moment(&self, name: impl Fn(usize) -> Arc<str>) -> Moment {
        let what = match &self.what {
            TracedContent::Event(event) => What::Event(event.clone()),
            TracedContent::Fault(fault) => What::Fault(fault.clone()),
            TracedContent::Packet { to, packet } => packet_of(name(*to), packet),
        };
        Moment { at: Duration::from_nanos(self.at_ns), host: self.host.map(name), what }
    }
}

fn packet_of(to: Arc<str>, packet: &Packet) -> What {
    let head = match &packet.payload {
        Payload::Datagram(_) => "UDP".into(),
        Payload::Unreachable => "ICMP port unreachable".into(),
        Payload::Segment(Segment { connection, signal, .. }) => {
            let signal: &dyn fmt::Display = match signal {
                Signal::Open => &"SYN",
                Signal::Accept => &"SYN ACK",
                Signal::Confirm => &"ACK",
                Signal::Data { is_last: false, .. } => &"data",
                Signal::Data { is_last: true, .. } => &"FIN",
                Signal::Read(bytes) => &format!("window {bytes} further"),
                Signal::Reset => &"RST",
                Signal::NoRoute => &"no route to host",
                Signal::NoAnswer => &"no answer",
            };
            format!("TCP {signal}, connection {connection}")
        }
    };
    What::Packet { to, head, payload: packet.data().clone() }
}
