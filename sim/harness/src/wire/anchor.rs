//! Translation between packet numbers and [sites](Site).
//!
//! A trigger cannot wait for later packets, so a packet's site depends only on the bytes so far.
//! Saving and replaying use the same tracker, and therefore agree.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;

use super::decoder::Decoder;
use super::{Label, PacketId, Request, Site};
use crate::evidence::Secrets;
use crate::fault::{PlannedFault, Trigger};
use crate::world::{SentPacket, UnknownHost, World};

/// Decoding gives up on a request, or on a stream without a known protocol, of this size.
const REQUEST_BYTES_MAX: usize = 1 << 20;

/// Finds the site of each packet as it is sent.
#[derive(Default)]
struct Tracker(BTreeMap<(SocketAddr, SocketAddr, u32), Connection>);

#[derive(Default)]
struct Connection {
    decoder: Decoder,
    /// The client's stream, from the start of its latest decoded request on.
    stream: Vec<u8>,
    has_request: bool,
    /// The request that the server responds to.
    current: Option<Arc<Request>>,
    has_responded: bool,
}

impl Tracker {
    fn site(&mut self, packet: &SentPacket) -> Option<Site> {
        let connection = self.0.entry(packet.connection?).or_default();
        let is_continuation = if packet.is_from_client {
            connection.receive(&packet.data)
        } else {
            std::mem::replace(&mut connection.has_responded, true)
        };
        let (request, is_response) = (connection.current.clone()?, !packet.is_from_client);
        Some(Site::new(&packet.from, &packet.to, &Label { request, is_response, is_continuation }))
    }
}

impl Connection {
    /// Decodes a packet of the client. Returns whether it only continues an earlier request.
    fn receive(&mut self, data: &[u8]) -> bool {
        (self.current, self.has_responded) = (None, false);
        let known_bytes = self.stream.len();
        if known_bytes > REQUEST_BYTES_MAX {
            return false;
        }
        self.stream.extend(data);
        let mut requests = self.decoder.decode(&Bytes::copy_from_slice(&self.stream));
        let Some((latest, _)) = requests.last().cloned() else { return false };
        self.stream.drain(..latest.start);
        let had_request = std::mem::replace(&mut self.has_request, true);
        let is_continuation = had_request && requests.len() == 1;
        if had_request && !is_continuation {
            requests.remove(0);
        }
        if latest.end > known_bytes {
            let parts = requests.into_iter().map(|(_, request)| request).collect();
            self.current = Request::pipeline(parts).map(Arc::new);
        }
        is_continuation
    }
}

/// Schedules a fault, whose trigger may be a site.
pub(crate) fn schedule(world: &mut World, planned: &PlannedFault) -> Result<usize, UnknownHost> {
    let Some((site, nth)) = Site::of(&planned.trigger) else { return world.plan(planned.clone()) };
    let trigger = Trigger::BeforePacket { from: site.from.clone(), to: site.to.clone(), nth };
    let mut tracker = Tracker::default();
    world.plan_with_filter(PlannedFault { trigger, fault: planned.fault.clone() }, move |packet| {
        tracker.site(packet).is_some_and(|sent| site.includes(&sent))
    })
}

/// The sites of a run's packets.
#[derive(Default)]
pub(crate) struct Anchors(BTreeMap<PacketId, Site>);

impl Anchors {
    /// A site is left out if its label contains a secret, because plans are committed.
    pub(super) fn of(packets: &[SentPacket], secrets: &Secrets) -> Self {
        let mut tracker = Tracker::default();
        let site = |(nth, packet): (u64, &SentPacket)| {
            let site =
                tracker.site(packet).filter(|site| !may_show_secret(&site.request, secrets))?;
            Some(((packet.from.clone(), packet.to.clone(), nth), site))
        };
        Self(super::numbered(packets).filter_map(site).collect())
    }

    /// Replaces the number of a decoded packet by its site. Other triggers stay as they are.
    pub(crate) fn anchor(&self, trigger: &Trigger) -> Trigger {
        self.site_trigger(trigger).unwrap_or_else(|| trigger.clone())
    }

    /// The site of the packet that a trigger names by number.
    pub(crate) fn site(&self, trigger: &Trigger) -> Option<&Site> {
        let Trigger::BeforePacket { from, to, nth } = trigger else { return None };
        self.0.get(&(from.as_str().into(), to.as_str().into(), *nth))
    }

    /// The number and site of each decoded packet, in order on each link.
    pub(super) fn packets(&self) -> impl Iterator<Item = (u64, &Site)> {
        self.0.iter().map(|((.., number), site)| (*number, site))
    }

    /// The number of the packet that is the `nth` occurrence of a site.
    pub(super) fn packet_number(&self, site: &Site, nth: u64) -> Option<u64> {
        let occurrences = self.0.iter().filter(|(_, sent)| site.includes(sent));
        (1..)
            .zip(occurrences)
            .find(|(count, _)| *count == nth)
            .map(|(_, ((.., number), _))| *number)
    }

    fn site_trigger(&self, trigger: &Trigger) -> Option<Trigger> {
        let (exact, Trigger::BeforePacket { nth, .. }) = (self.site(trigger)?, trigger) else {
            return None;
        };
        // A label alone survives an edit of its statement, so the shape is added only if needed.
        let general = Site { shape: None, ..exact.clone() };
        let is_ambiguous = self.0.values().any(|sent| general.includes(sent) && sent != exact);
        let site = if is_ambiguous { exact.clone() } else { general };
        let so_far =
            self.0.iter().filter(|((.., number), sent)| number <= nth && site.includes(sent));
        let occurrence = so_far.count() as u64;
        // An unusual host name or label may not survive the round trip.
        let anchored = site.trigger(occurrence);
        (Site::of(&anchored) == Some((site, occurrence))).then_some(anchored)
    }
}

/// A label that was shortened may end in the start of a secret.
fn may_show_secret(label: &str, secrets: &Secrets) -> bool {
    !secrets.is_empty() && (label.ends_with("...") || secrets.mask(label) != label)
}
