//! Translation between packet numbers and [sites](Site).
//!
//! A trigger cannot wait for later packets, so a packet's site depends only on the bytes so far.
//! Saving and replaying find it in the same way, and therefore agree.

use std::collections::BTreeMap;
use std::sync::Arc;

use holdover_wire::{Connection, FrameKind, Paired, Request, Side};

use super::call::ConnectionId;
use super::site::{SentSite, Site};
use super::{Label, PacketId, masked, sender};
use crate::evidence::Secrets;
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::world::{SentPacket, UnknownHost, World};

/// The number of a multiplexed connection's latest messages whose further packets have a site.
const MESSAGES_MAX: usize = 1 << 10;

/// Finds the site of each packet as it is sent.
struct LiveSites {
    connections: BTreeMap<ConnectionId, LiveLabels>,
    secrets: Secrets,
}

#[derive(Default)]
struct LiveLabels {
    connection: Connection,
    /// The recent requests and pushes, by their numbers.
    messages: BTreeMap<usize, Message>,
    /// The last message in the client's latest packet.
    latest: Option<usize>,
    /// The markers of the secrets in that message's first packet.
    markers: Arc<[String]>,
}

struct Message {
    request: Request,
    /// The label of the server's next packet for it.
    next_from_server: Option<Label>,
}

impl LiveSites {
    fn new(secrets: Secrets) -> Self {
        Self { connections: BTreeMap::new(), secrets }
    }

    fn site(&mut self, packet: &SentPacket) -> Option<SentSite> {
        let labels = self.connections.entry(packet.connection?).or_default();
        let label = labels.label(sender(packet), &packet.data, &self.secrets)?;
        if packet.is_from_client && !label.is_continuation {
            labels.markers =
                self.secrets.markers_in(&packet.data).into_iter().map(String::from).collect();
        }
        let (from, to) = (Arc::clone(&packet.from), Arc::clone(&packet.to));
        Some(SentSite { from, to, label, markers: Arc::clone(&labels.markers) })
    }
}

impl LiveLabels {
    fn label(&mut self, from: Side, data: &[u8], secrets: &Secrets) -> Option<Label> {
        let (mut numbers, continued) = self.read(from, data);
        let continued = || continued.or_else(|| self.connection.unfinished(from)?.message);
        let is_multiplexed = self.connection.protocol()?.is_multiplexed;
        let (is_continuation, is_request) = (numbers.is_empty(), from == Side::Client);
        if is_continuation && !is_request {
            // Released plans name a server's packet after the latest request, even if it answers an earlier one.
            let number = if is_multiplexed { continued() } else { self.latest }?;
            let next = self.messages.get_mut(&number)?.next_from_server.as_mut()?;
            let is_continuation = std::mem::replace(&mut next.is_continuation, true);
            return Some(Label { is_continuation, ..next.clone() });
        }
        if is_continuation {
            numbers.extend(continued());
        }
        if is_request {
            self.latest = numbers.last().copied();
        }
        let messages = numbers.iter().filter_map(|number| self.messages.get(number));
        let parts = messages.map(|message| masked(message.request.clone(), secrets));
        let request = Arc::new(Request::pipeline(parts.collect())?);
        let label = Label { request, is_response: false, is_continuation };
        for number in &numbers {
            self.messages.get_mut(number)?.next_from_server = Some(Label {
                is_response: is_request,
                is_continuation: !is_request,
                ..label.clone()
            });
        }
        while self.messages.len() > if is_multiplexed { MESSAGES_MAX } else { 1 } {
            self.messages.pop_first();
        }
        Some(label)
    }

    /// Returns the messages that a packet starts, and the first other one that it concerns.
    fn read(&mut self, from: Side, data: &[u8]) -> (Vec<usize>, Option<usize>) {
        let (mut started, mut continued) = (Vec::new(), None);
        for Paired { from: side, message, frame } in self.connection.feed(from, data) {
            let Some(number) = message.filter(|_| side == from) else { continue };
            match frame.kind {
                FrameKind::Request { request, .. } | FrameKind::Push(request) => {
                    self.messages.insert(number, Message { request, next_from_server: None });
                    started.push(number);
                    continue;
                }
                FrameKind::Relabel(request) => {
                    self.messages.entry(number).and_modify(|message| message.request = request);
                }
                _ => {}
            }
            continued = continued.or(message);
        }
        (started, continued)
    }
}

/// Schedules a fault, whose trigger may be a site.
pub(crate) fn schedule(world: &mut World, planned: &PlannedFault) -> Result<usize, UnknownHost> {
    let Some((site, nth)) = Site::of(&planned.trigger) else { return world.plan(planned.clone()) };
    let trigger = Trigger::BeforePacket { from: site.from.clone(), to: site.to.clone(), nth };
    let mut sites = LiveSites::new(world.secrets());
    world.plan_with_filter(PlannedFault { trigger, fault: planned.fault.clone() }, move |packet| {
        sites.site(packet).is_some_and(|sent| site.includes(&sent))
    })
}

/// The packets that a trigger counts.
#[derive(Clone)]
pub(crate) enum Counted {
    /// The first of each request that writes.
    Writes,
    /// Those of one site.
    Site(Site),
    /// Every packet, as in a protocol that is not decoded.
    All,
}

/// Schedules a fault at the `nth` counted packet, among those that one host sends to another from a time on.
pub(crate) fn schedule_among(
    world: &mut World,
    fault: Fault,
    [from, to]: [String; 2],
    counted: Counted,
    (from_ns, nth): (u64, u64),
) -> Result<usize, UnknownHost> {
    let trigger = Trigger::BeforePacket { from, to, nth };
    let mut sites = LiveSites::new(world.secrets());
    world.plan_with_filter(PlannedFault { trigger, fault }, move |packet| {
        let sent = sites.site(packet);
        packet.at_ns >= from_ns
            && match &counted {
                Counted::Writes => sent.is_some_and(|SentSite { label, .. }| {
                    label.request.writes && !label.is_response && !label.is_continuation
                }),
                Counted::Site(site) => sent.is_some_and(|sent| site.includes(&sent)),
                Counted::All => true,
            }
    })
}

/// The sites of a run's packets.
#[derive(Default)]
pub(crate) struct Anchors(BTreeMap<PacketId, SentSite>);

impl Anchors {
    pub(super) fn of(packets: &[SentPacket], secrets: &Secrets) -> Self {
        let mut sites = LiveSites::new(secrets.clone());
        let site = |(nth, packet): (u64, &SentPacket)| {
            Some(((packet.from.clone(), packet.to.clone(), nth), sites.site(packet)?))
        };
        Self(super::numbered(packets).filter_map(site).collect())
    }

    /// Replaces the number of a decoded packet by its site. Other triggers stay as they are.
    pub(crate) fn anchor(&self, trigger: &Trigger) -> Trigger {
        self.site_trigger(trigger).unwrap_or_else(|| trigger.clone())
    }

    /// The site of the packet that a trigger names by number.
    pub(crate) fn site(&self, trigger: &Trigger) -> Option<&SentSite> {
        let Trigger::BeforePacket { from, to, nth } = trigger else { return None };
        self.0.get(&(from.as_str().into(), to.as_str().into(), *nth))
    }

    /// The number and site of each decoded packet, in order on each link.
    pub(super) fn packets(&self) -> impl Iterator<Item = (u64, &SentSite)> {
        self.0.iter().map(|((.., number), site)| (*number, site))
    }

    /// The number of the packet that is the `nth` occurrence of a site.
    pub(crate) fn packet_number(&self, site: &Site, nth: u64) -> Option<u64> {
        let occurrences = self.0.iter().filter(|(_, sent)| site.includes(sent));
        (1..)
            .zip(occurrences)
            .find(|(count, _)| *count == nth)
            .map(|(_, ((.., number), _))| *number)
    }

    fn site_trigger(&self, trigger: &Trigger) -> Option<Trigger> {
        let (own, Trigger::BeforePacket { nth, .. }) = (self.site(trigger)?, trigger) else {
            return None;
        };
        let exact = Site::new(&own.from, &own.to, &own.label);
        // A label alone survives an edit of its statement, so the shape is added only if needed.
        let general = Site { shape: None, ..exact.clone() };
        let is_ambiguous =
            self.0.values().any(|sent| general.includes(sent) && !exact.includes(sent));
        let site = if is_ambiguous { exact } else { general };
        let so_far =
            self.0.iter().filter(|((.., number), sent)| number <= nth && site.includes(sent));
        Some(site.trigger(so_far.count() as u64))
    }
}
