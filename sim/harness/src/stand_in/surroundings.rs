//! What a stand-in learns from its world, rather than from its requests.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use holdover_standin::{Definition, Provider, Write};
use memchr::memmem;

use crate::fault::ProxyFaultKind;
use crate::wire::ConnectionId;
use crate::world::{SentPacket, Sight, SightKind, Watches, World};

/// The start of the id of a Checkout Session, which its URL contains.
const SESSION_PREFIX: &str = "cs_";

#[derive(Default)]
pub(super) struct Surroundings {
    /// The hosts whose next write gets an error that is saved.
    pub(super) failing_callers: Vec<String>,
    /// The sessions whose id has reached a person.
    known_sessions: BTreeSet<String>,
    /// The session in the stand-in's latest response.
    latest_session: Option<String>,
    /// The connections on which a client gets no whole response.
    abandoned: BTreeSet<ConnectionId>,
    /// The senders and recipients of the requests whose responses a fault is about to cut.
    cut_links: BTreeSet<(String, String)>,
}

impl Surroundings {
    /// Watches for the stand-in with this name, and if it has a buyer, for the URLs of its payment pages.
    pub(super) fn watch(
        world: &mut World,
        name: &str,
        definition: &Definition,
    ) -> Rc<RefCell<Self>> {
        let has_buyer = definition.provider == Provider::Stripe;
        let surroundings = Rc::<RefCell<Self>>::default();
        let own = Rc::clone(&surroundings);
        let host = name.to_owned();
        world.watch_only(Watches::of(&[SightKind::Struck, SightKind::OwnEvent]), move |sight| {
            match *sight {
                Sight::Struck { fault, .. } => {
                    let Some(fault) = fault.as_proxy() else { return };
                    if fault.kind == ProxyFaultKind::SavedError && fault.to == host {
                        own.borrow_mut().failing_callers.push(fault.from.clone());
                    } else if fault.kind == ProxyFaultKind::CutResponse {
                        own.borrow_mut().cut_links.insert((fault.from.clone(), fault.to.clone()));
                    }
                }
                // Another API may deliver the URL, as in a mail.
                Sight::Event(record) if has_buyer && *record.host != *host => {
                    let write = record.event.get::<Write>().filter(|write| write.has_landed());
                    let values = write.iter().flat_map(|write| write.parameters.values());
                    own.borrow_mut()
                        .known_sessions
                        .extend(values.flat_map(|value| sessions(value.as_bytes())));
                }
                _ => {}
            }
        });
        if has_buyer {
            let own = Rc::clone(&surroundings);
            let host = name.to_owned();
            let clients: Vec<_> =
                world.hosts().into_iter().filter(|one| one.is_client).map(|one| one.name).collect();
            world.tap_receptions(move |packet| {
                own.borrow_mut().add_reception(packet, &host, &clients);
            });
        }
        surroundings
    }

    fn add_reception(&mut self, packet: &SentPacket, host: &str, clients: &[String]) {
        if !self.cut_links.is_empty()
            && self.cut_links.remove(&(packet.from.to_string(), packet.to.to_string()))
        {
            self.abandoned.extend(packet.connection);
        }
        let is_for_client = clients.iter().any(|client| **client == *packet.to);
        let Some(connection) = packet.connection else { return };
        if *packet.from == *host && !packet.is_from_client {
            self.latest_session = sessions(&packet.data).next().or(self.latest_session.take());
        }
        if is_for_client && !self.abandoned.contains(&connection) {
            self.known_sessions.extend(sessions(&packet.data));
            let headers = [b"ontent-Encoding: ", b"ontent-encoding: "];
            // A compressed response cannot be searched.
            if headers.iter().any(|header| memmem::find(&packet.data, *header).is_some()) {
                self.known_sessions.extend(self.latest_session.take());
            }
        }
    }

    /// Whether a buyer could have opened the page of a session.
    pub(super) fn has_reached_buyer(&self, session: &str) -> bool {
        self.known_sessions.contains(session)
    }
}

fn sessions(data: &[u8]) -> impl Iterator<Item = String> {
    memmem::find_iter(data, SESSION_PREFIX).map(|start| {
        let id =
            data[start..].iter().take_while(|byte| byte.is_ascii_alphanumeric() || **byte == b'_');
        id.map(|byte| char::from(*byte)).collect()
    })
}
