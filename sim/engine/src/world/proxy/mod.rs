//! The proxies and NATs between hosts, which exist only on links with a planned [proxy fault](ProxyFaultKind).
//!
//! They see each segment as it leaves its host. Their own segments travel like any others, so they
//! are subject to latency and partitions. Like the kernel, this is plain data.

mod copies;
mod drain;
mod flow;
mod holds;
mod nat;
mod outages;
mod relay;
mod shared_relay;

use std::collections::{BTreeMap, BTreeSet};

use holdover_wire::{InterceptorDetector, RequestFault, Side};

use self::copies::Copies;
pub(super) use self::copies::{Original, RETRY_PORTS};
pub(super) use self::drain::DRAIN_NS;
pub(super) use self::flow::Flow;
use self::holds::Holds;
pub(super) use self::holds::{HANDLING_NS, Release};
use self::nat::{Nat, Verdict};
use self::outages::Outages;
use self::relay::Relay;
pub(super) use self::relay::{Output, RECONNECT_NS};
use self::shared_relay::SharedRelay;
use crate::fault::ProxyFaultKind;
use crate::kernel::packet::{Packet, Signal};

/// The proxy's own connections use the ports from here up to the hosts' ephemeral ones.
const FIRST_PORT: u16 = 32_768;
const PORTS: usize = 16_384;

#[derive(Default)]
pub(super) struct Proxies {
    /// The clients and servers whose connections pass through a relay.
    links: BTreeSet<(usize, usize)>,
    /// The faults that wait for a request from one host to another.
    pub(super) armed: Vec<((usize, usize), ProxyFaultKind)>,
    /// Those that were planned for the client's next segment in particular.
    pub(super) aimed: Vec<((usize, usize), ProxyFaultKind)>,
    /// By the client's connection.
    relays: BTreeMap<Flow, Relay>,
    /// These replace the relay of a connection whose protocol turns out to have an interceptor.
    shared_relays: BTreeMap<Flow, SharedRelay>,
    detectors: BTreeMap<Flow, InterceptorDetector>,
    /// The client's connection for each one that a relay has opened.
    opened: BTreeMap<Flow, Flow>,
    nat: Nat,
    pub(super) outages: Outages,
    pub(super) copies: Copies,
    pub(super) holds: Holds,
    /// The last time at which a fault took a request or reset a connection.
    pub(super) acted_ns: u64,
}

/// The fate of a keepalive probe.
pub(super) enum Probe {
    /// It reaches the other end as this packet.
    Forwarded(Packet),
    Answered,
    Reset,
}

impl Proxies {
    /// Follows the messages of a link, so that a later fault finds the start of a request.
    pub(super) fn watch(&mut self, link: (usize, usize)) {
        self.links.insert(link);
    }

    /// Forgets an established connection between a client and a server.
    pub(super) fn forget(&mut self, flow: Flow, hosts: (usize, usize)) {
        self.nat.forget(self.client_flow(flow), hosts);
    }

    /// A segment of each end of each forgotten connection, with the host of that end.
    pub(super) fn forgotten_ends(&self) -> impl Iterator<Item = (usize, Packet)> {
        self.nat.ends()
    }

    pub(super) fn has_forgotten(&self, flow: Flow) -> bool {
        self.nat.contains(self.client_flow(flow))
    }

    /// Whether a relay, and not the peer, has the other end of a host's connection.
    pub(super) fn ends(&self, flow: Flow, is_client: bool) -> bool {
        self.is_side_connection(flow)
            || self.holds.contains(flow)
            || self.relays.get(&self.client_flow(flow)).is_some_and(|relay| {
                relay.terminates(flow, is_client) || relay.upstream() != self.client_flow(flow)
            })
    }

    fn is_side_connection(&self, flow: Flow) -> bool {
        self.copies.owns(flow)
            || self.opened.get(&flow).is_some_and(|client| self.shared_relays.contains_key(client))
    }

    fn client_flow(&self, flow: Flow) -> Flow {
        self.opened.get(&flow).copied().unwrap_or(flow)
    }

    /// Returns the packets that replace one from `from` to `to`, or `None` if it travels as it is.
    pub(super) fn intercept(
        &mut self,
        now_ns: u64,
        (from, to): (usize, usize),
        packet: &Packet,
    ) -> Option<Output> {
        if self.links.is_empty() && self.armed.is_empty() && self.nat.is_empty() {
            return None;
        }
        let (flow, segment) = Flow::of(packet)?;
        let client_flow = self.client_flow(flow);
        let hosts = if segment.is_from_opener { (from, to) } else { (to, from) };
        let is_forget = |kind| kind == ProxyFaultKind::ForgetConnection;
        if packet.has_data()
            && self.take_armed(now_ns, (from, to), is_forget).is_some()
            && !self.nat.contains(client_flow)
        {
            self.nat.forget_after(client_flow, hosts, segment);
        }
        let mut out = Output::default();
        match self.nat.judge(now_ns, client_flow, segment) {
            Verdict::Pass if self.links.contains(&hosts) => {}
            Verdict::Pass => return None,
            Verdict::Drop => return Some(out),
            Verdict::Reset => {
                self.acted_ns = now_ns;
                out.packets.extend(packet.refusal(Signal::Reset));
                return Some(out);
            }
        }
        if let Some(packets) = self.pass_shared_relay(now_ns, hosts, packet) {
            return Some(Output { packets, ..Output::default() });
        }
        let mut relay = self.relays.remove(&client_flow).unwrap_or_else(|| Relay::new(flow));
        if segment.is_from_opener {
            if self.awaits_request() && relay.can_take(packet.data()) {
                let is_retry = |kind| kind == ProxyFaultKind::RetryRequest;
                if let Some(fault) = self.take_request_fault(now_ns, hosts) {
                    relay.take(fault, &mut out);
                } else if self.take_armed(now_ns, hosts, is_retry).is_some() {
                    relay.keep_for_retry();
                }
            }
            relay.receive_from_client(segment.signal.clone(), &mut out);
        } else {
            let spare = self.spare(flow);
            relay.receive_from_server(flow, segment.signal.clone(), spare, &mut out);
            if relay.upstream() == spare {
                self.opened.insert(spare, client_flow);
            }
        }
        self.relays.insert(client_flow, relay);
        Some(out)
    }

    /// `None` if the packet's connection has no such relay.
    fn pass_shared_relay(
        &mut self,
        now_ns: u64,
        hosts: (usize, usize),
        packet: &Packet,
    ) -> Option<Vec<Packet>> {
        let (flow, segment) = Flow::of(packet)?;
        let client_flow = self.client_flow(flow);
        let from = if segment.is_from_opener { Side::Client } else { Side::Server };
        let mut relay = self.shared_relays.remove(&client_flow).or_else(|| {
            let interceptor =
                self.detectors.entry(client_flow).or_default().detect(from, packet.data())?;
            self.relays.remove(&client_flow);
            Some(SharedRelay::new(client_flow, interceptor))
        })?;
        if segment.is_from_opener && self.awaits_request() {
            relay.offer(packet.data(), || self.take_request_fault(now_ns, hosts));
        }
        let armed = self.armed.iter().filter(|(link, _)| *link == hosts);
        let armed: Vec<_> = armed.filter_map(|(_, kind)| kind.request_fault()).collect();
        let is_request = segment.is_from_opener && packet.has_data();
        let targeted = self.aimed.extract_if(.., |(link, _)| is_request && *link == hosts);
        relay.arm(
            &armed,
            &targeted.filter_map(|(_, kind)| kind.request_fault()).collect::<Vec<_>>(),
        );
        let packets = relay.receive(now_ns, (flow, from), &segment.signal, || {
            let spare = self.spare(client_flow);
            self.opened.insert(spare, client_flow);
            spare
        });
        for fault in relay.taken.drain(..) {
            self.take_armed(now_ns, hosts, |kind| kind.request_fault() == Some(fault));
        }
        self.shared_relays.insert(client_flow, relay);
        Some(packets)
    }

    fn awaits_request(&self) -> bool {
        !(self.armed.is_empty() && self.outages.is_empty())
    }

    /// Returns the link of an outage, and the packets for the client whose attempts still wait.
    pub(super) fn end_outage(&mut self, id: u64) -> Option<((usize, usize), Vec<Packet>)> {
        let ((link, flows), mut out) = (self.outages.end(id)?, Output::default());
        for flow in flows.into_iter().filter(|flow| !self.nat.contains(*flow)) {
            if let Some(relay) = self.relays.get_mut(&flow) {
                relay.release(&mut out);
            }
            out.packets.extend(self.shared_relays.get_mut(&flow).and_then(SharedRelay::release));
        }
        Some((link, out.packets))
    }

    fn take_request_fault(&mut self, now_ns: u64, link: (usize, usize)) -> Option<RequestFault> {
        if let Some(fault) = self.outages.take(link) {
            return Some(fault);
        }
        self.take_armed(now_ns, link, |kind| kind.is_http() && kind.request_fault().is_some())?
            .request_fault()
    }

    pub(super) fn take_armed(
        &mut self,
        now_ns: u64,
        link: (usize, usize),
        is_wanted: impl Fn(ProxyFaultKind) -> bool,
    ) -> Option<ProxyFaultKind> {
        let index = self.armed.iter().position(|armed| armed.0 == link && is_wanted(armed.1))?;
        self.acted_ns = now_ns;
        Some(self.armed.remove(index).1)
    }

    /// An unused connection between the same hosts. Kernels count their serial numbers upwards.
    fn spare(&self, mut flow: Flow) -> Flow {
        let count = self.opened.len();
        flow.client.set_port(FIRST_PORT + u16::try_from(count % PORTS).unwrap_or(0));
        flow.serial = u32::MAX - u32::try_from(count).unwrap_or(0);
        flow
    }

    pub(super) fn probe(&mut self, now_ns: u64, probe: &Packet) -> Probe {
        let Some((flow, segment)) = Flow::of(probe) else { return Probe::Answered };
        let client_flow = self.client_flow(flow);
        if self.nat.contains(client_flow) {
            self.acted_ns = now_ns;
            return Probe::Reset;
        }
        let signal = segment.signal.clone();
        match self.relays.get(&client_flow) {
            _ if self.holds.contains(flow) => Probe::Answered,
            None if self.is_side_connection(flow) => Probe::Answered,
            None => Probe::Forwarded(probe.clone()),
            Some(relay) if relay.terminates(flow, segment.is_from_opener) => Probe::Answered,
            Some(relay) if segment.is_from_opener => {
                Probe::Forwarded(relay.upstream().to_server(signal))
            }
            Some(_) => Probe::Forwarded(client_flow.to_client(signal)),
        }
    }
}
