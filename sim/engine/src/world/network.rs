//! The network between hosts: when a packet arrives, and which packets are held or lost.
//!
//! The hosts' sockets expect each connection to stay in order, and never retransmit. A lost TCP
//! segment is therefore modelled by its effect, a delay. A partition holds segments until it ends,
//! but drops datagrams.
//!
//! When a fault ends, the packets that it delayed continue at the link's current speed. Otherwise a
//! link that was slow for two seconds could deliver stale responses for minutes, and a client that
//! retries would never catch up.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use rand_chacha::ChaCha8Rng;

use super::link::{DatagramFate, Link, LinkProfile};
use super::order::{Order, Sent, Strategy};
use super::proxy::Proxies;
use super::subnet::{PRIVATE, PUBLIC, Subnet};
use crate::kernel::packet::{Packet, Payload};
use crate::kernel::socket::tls::TlsTerminator;
use crate::random::{Seed, between};

/// The hosts with packets that have yet to be collected from their sockets.
#[derive(Default)]
pub(super) struct Egress {
    /// The hosts whose sockets may have packets to send, oldest first.
    pub(super) unsent: VecDeque<usize>,
    /// The hosts that were frozen in the middle of a poll, until its packets are collected.
    pub(super) cut_off: Vec<usize>,
    /// Reused by every flush.
    pub(super) buffer: Vec<Packet>,
}

/// All links, and the network's state for the connections over them.
pub(super) struct Network {
    seed: Seed,
    profile: LinkProfile,
    order: Box<dyn Strategy>,
    /// By sender, then receiver. Most pairs of hosts never communicate, so a link is created by its
    /// first packet or fault.
    links: Vec<BTreeMap<usize, Box<Link>>>,
    /// The armed `LoseRequest` and `LoseResponse` faults.
    pub(super) losses: Vec<Loss>,
    /// The armed `Late` faults: sender, receiver and delay.
    pub(super) late: Vec<(usize, usize, u64)>,
    /// The time until which a late segment blocks its connection, by source and target.
    held_up: BTreeMap<(SocketAddr, SocketAddr), u64>,
    pub(super) aliases: BTreeMap<String, Alias>,
    /// The hosts whose addresses are in [`PUBLIC`].
    pub(super) public_hosts: BTreeSet<usize>,
    /// Each host with a name that it has looked up in vain, in order.
    pub(super) unknown_names: Vec<(usize, String)>,
    /// The number of names that each host has asked a name server for.
    pub(super) lookup_counts: BTreeMap<usize, u64>,
    /// The hosts that accept TLS.
    pub(super) terminators: BTreeMap<usize, Arc<dyn TlsTerminator>>,
    /// Whether a client has sent data to such a host, as opposed to only shaking hands.
    pub(super) tls_use: BTreeMap<(usize, usize), bool>,
    pub(super) proxies: Proxies,
}

/// The hosts that share a name.
pub(super) struct Alias {
    pub(super) hosts: Vec<usize>,
    pub(super) random: ChaCha8Rng,
}

impl Alias {
    /// The hosts, starting at a random one. A strict rotation could stay in step with a client
    /// that makes several lookups per request.
    pub(super) fn rotated(&mut self) -> impl Iterator<Item = usize> {
        let count = self.hosts.len();
        let first = between(&mut self.random, 1, count as u64);
        self.hosts.iter().copied().cycle().skip(usize::try_from(first).unwrap_or(0)).take(count)
    }
}

/// The latency of a packet that stays on its machine.
pub const LOOPBACK_NS: u64 = 20_000;

/// The time until a missing host is reported unreachable. Linux sends three ARP requests, one per
/// second.
pub(super) const NO_ROUTE_NS: u64 = 3_000_000_000;

/// The time until `connect` times out. Linux retransmits the SYN six times.
pub(super) const NO_ANSWER_NS: u64 = 131_000_000_000;

/// A split segment is cut after its first byte, before its last, and at this many random offsets.
const RANDOM_SPLITS: usize = 5;

/// A request or response that will be dropped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Loss {
    pub(super) client: usize,
    pub(super) server: usize,
    pub(super) half: Half,
}

/// One half of an exchange.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Half {
    Request,
    Response,
}

/// The outcome of transmitting a packet.
pub(super) enum Fate {
    Arrives {
        at_ns: u64,
        /// The arrival time of a duplicate.
        again_at_ns: Option<u64>,
    },
    /// A partition blocks it. The caller passes it to [`Link::stop`].
    Stopped,
    Lost,
}

impl Network {
    pub(super) fn new(seed: Seed, profile: LinkProfile, order: Order) -> Self {
        Self {
            seed,
            profile,
            order: order.strategy(seed),
            links: Vec::new(),
            losses: Vec::new(),
            late: Vec::new(),
            held_up: BTreeMap::new(),
            aliases: BTreeMap::new(),
            public_hosts: BTreeSet::new(),
            unknown_names: Vec::new(),
            lookup_counts: BTreeMap::new(),
            terminators: BTreeMap::new(),
            tls_use: BTreeMap::new(),
            proxies: Proxies::default(),
        }
    }

    /// Returns the addresses of the new host.
    pub(super) fn add_host(&mut self) -> Vec<IpAddr> {
        self.links.push(BTreeMap::new());
        let host = self.links.len() - 1;
        self.subnet_of(host).addresses(host)
    }

    fn subnet_of(&self, host: usize) -> Subnet {
        if self.public_hosts.contains(&host) { PUBLIC } else { PRIVATE }
    }

    /// The hosts that receive a packet: at most one, or all for a broadcast or multicast.
    pub(super) fn targets(&self, from: usize, packet: &Packet) -> std::ops::Range<usize> {
        let ip = packet.target.ip();
        if ip.is_loopback() {
            return from..from + 1;
        }
        if ip.is_multicast() || ip == IpAddr::from(Ipv4Addr::BROADCAST) {
            return 0..self.links.len();
        }
        let host = [PRIVATE, PUBLIC].into_iter().find_map(|subnet| {
            let host = subnet.host_at(ip)?;
            (host < self.links.len() && self.subnet_of(host) == subnet).then_some(host)
        });
        host.map_or(0..0, |host| host..host + 1)
    }

    pub(super) fn link(&mut self, from: usize, to: usize) -> &mut Link {
        self.links[from].entry(to).or_default()
    }

    pub(super) fn is_cut(&self, from: usize, to: usize) -> bool {
        from != to && self.links[from].get(&to).is_some_and(|link| link.cuts > 0)
    }

    /// Drops the matching data that `from` would retransmit after a partition. A hold keeps its
    /// packets, because they have already left their sender.
    pub(super) fn drop_retransmissions(&mut self, from: usize, matches: impl Fn(&Packet) -> bool) {
        for link in self.links[from].values_mut().filter(|link| link.holds == 0) {
            link.held.retain(|packet| !(packet.is_stream_data() && matches(packet)));
        }
    }

    /// Splits a data segment that was just transmitted, and returns each piece with its arrival.
    pub(super) fn split(
        &mut self,
        (from, to): (usize, usize),
        mut packet: Packet,
        at_ns: u64,
        extra_ns: u64,
    ) -> Vec<(u64, Packet)> {
        let link = &mut **self.links[from].entry(to).or_default();
        // Counted from the undelayed arrival, so that delays do not add up over a long transfer.
        let last_ns = link.in_order_ns(0).saturating_add(extra_ns);
        let length = packet.data().len() as u64;
        if length < 2 || last_ns <= at_ns {
            return vec![(at_ns, packet)];
        }
        link.delays_until(last_ns);
        self.held_up.insert((packet.source, packet.target), last_ns);
        let random = link
            .splits
            .get_or_insert_with(|| Box::new(self.seed.stream(&format!("splits {from} -> {to}"))));
        let mut offsets = BTreeSet::from([1, length - 1]);
        offsets.extend((0..RANDOM_SPLITS).map(|_| between(random, 1, length - 1)));
        let gap_ns = (last_ns - at_ns) / offsets.len() as u64;
        let (mut pieces, mut start) = (Vec::new(), 0);
        for (index, end) in (0..).zip(offsets) {
            let piece = packet
                .split_to(usize::try_from(end - start).expect("the piece is within the segment"));
            pieces.extend(piece.map(|piece| (at_ns + index * gap_ns, piece)));
            start = end;
        }
        pieces.push((last_ns, packet));
        pieces
    }

    /// Decides the fate of a packet that enters its link.
    pub(super) fn transmit(
        &mut self,
        now_ns: u64,
        (from, to): (usize, usize),
        packet: &Packet,
    ) -> Fate {
        if from == to {
            return Fate::Arrives { at_ns: now_ns + LOOPBACK_NS, again_at_ns: None };
        }
        let Self { seed, profile, order, links, late, held_up, .. } = self;
        let link = &mut **links[from].entry(to).or_default();
        let can_be_lost = packet.can_be_lost();
        link.packet_count += 1;
        link.datagram_count += u64::from(can_be_lost);
        if link.cuts > 0 {
            return Fate::Stopped;
        }
        let fate = if can_be_lost && link.datagrams.is_active() {
            link.datagrams.draw(*profile, || seed.stream(&format!("datagrams {from} -> {to}")))
        } else {
            DatagramFate::default()
        };
        if fate.is_lost {
            return Fate::Lost;
        }
        let sent = Sent { at_ns: now_ns, from, to };
        let latency_ns = order.latency_ns(sent, link, *profile);
        let depart_ns = link.depart_ns(now_ns, packet.size_bytes());
        let again_at_ns = fate.copy_ns.map(|copy_ns| link.arrive_ns(depart_ns, copy_ns));
        let reorder_ns = take_late(late, (from, to), packet).or(fate.reorder_ns);
        let mut is_delayed = link.is_slow() || reorder_ns.is_some();
        let at_ns = match reorder_ns {
            Some(extra_ns) if can_be_lost => {
                link.arrive_ns(depart_ns, latency_ns.saturating_add(extra_ns))
            }
            None if can_be_lost => link.arrive_in_order_ns(depart_ns, latency_ns),
            extra_ns => {
                let in_order_ns = link.arrive_in_order_ns(depart_ns, latency_ns);
                let connection = (packet.source, packet.target);
                let at_ns = hold_up(held_up, connection, in_order_ns, extra_ns);
                is_delayed |= at_ns > in_order_ns;
                at_ns
            }
        };
        if is_delayed {
            link.delays_until(at_ns.max(again_at_ns.unwrap_or(0)));
        }
        Fate::Arrives { at_ns, again_at_ns }
    }

    /// The new arrival time of a delayed packet on a link that has become faster: no later than if
    /// it were sent now. Call it for each in-flight packet of the link, in order.
    pub(super) fn rescheduled_ns(
        &mut self,
        now_ns: u64,
        (from, to): (usize, usize),
        packet: &Packet,
        late_ns: u64,
    ) -> u64 {
        let Self { profile, links, held_up, .. } = self;
        let link = &mut **links[from].entry(to).or_default();
        let depart_ns = link.depart_ns(now_ns, packet.size_bytes());
        let latency_ns = profile.latency_us_max.saturating_mul(1_000);
        let soon_ns = link.arrive_ns(depart_ns, latency_ns).min(late_ns);
        let in_order_ns = link.in_order_from(soon_ns);
        let connection = (packet.source, packet.target);
        let at_ns = if packet.can_be_lost() {
            in_order_ns
        } else {
            hold_up(held_up, connection, in_order_ns, None)
        };
        if link.is_slow() || at_ns > in_order_ns {
            link.delays_until(at_ns);
        }
        at_ns
    }

    /// Unblocks all connections behind late segments. Returns the sender and receiver of every
    /// link.
    pub(super) fn forget_late(&mut self) -> Vec<(usize, usize)> {
        self.held_up.clear();
        let links = self.links.iter().enumerate();
        links.flat_map(|(from, links)| links.keys().map(move |to| (from, *to))).collect()
    }

    /// Takes the held packets of a link, in order, unless it is still cut.
    pub(super) fn release(&mut self, from: usize, to: usize) -> VecDeque<Packet> {
        let link = self.link(from, to);
        if link.cuts == 0 { std::mem::take(&mut link.held) } else { VecDeque::new() }
    }

    /// The packets that partitions hold, each with its sender.
    pub(super) fn held(&self) -> impl Iterator<Item = (usize, &Packet)> {
        let links = self.links.iter().enumerate();
        let links = links.flat_map(|(from, links)| links.values().map(move |link| (from, link)));
        links.flat_map(|(from, link)| link.held.iter().map(move |packet| (from, packet)))
    }

    /// Consumes the armed loss that matches this packet, and returns whether there was one.
    pub(super) fn take_loss(&mut self, (from, to): (usize, usize), packet: &Packet) -> bool {
        if self.losses.is_empty() || !packet.has_data() {
            return false;
        }
        let Payload::Segment(segment) = &packet.payload else { return false };
        let met = if segment.is_from_opener {
            Loss { client: from, server: to, half: Half::Request }
        } else {
            Loss { client: to, server: from, half: Half::Response }
        };
        let index = self.losses.iter().position(|loss| *loss == met);
        index.map(|index| self.losses.remove(index)).is_some()
    }
}

/// Consumes the armed `Late` fault that matches this packet, and returns its delay.
fn take_late(
    late: &mut Vec<(usize, usize, u64)>,
    (from, to): (usize, usize),
    packet: &Packet,
) -> Option<u64> {
    if late.is_empty() || !packet.has_data() {
        return None;
    }
    let index = late.iter().position(|late| (late.0, late.1) == (from, to))?;
    Some(late.remove(index).2)
}

/// Postpones a segment's arrival if it is late itself or follows a late one.
fn hold_up(
    held_up: &mut BTreeMap<(SocketAddr, SocketAddr), u64>,
    connection: (SocketAddr, SocketAddr),
    at_ns: u64,
    extra_ns: Option<u64>,
) -> u64 {
    if let Some(extra_ns) = extra_ns {
        let until_ns = held_up.entry(connection).or_default();
        *until_ns = (*until_ns).max(at_ns.saturating_add(extra_ns));
    }
    match held_up.get(&connection) {
        Some(until_ns) if *until_ns > at_ns => *until_ns,
        Some(_) => {
            held_up.remove(&connection);
            at_ns
        }
        None => at_ns,
    }
}
