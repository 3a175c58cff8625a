//! What a stand-in learns from its world, rather than from its requests.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use holdover_standin::Write;
use memchr::memmem;

use crate::fault::ProxyFaultKind;
use crate::wire::ConnectionId;
use crate::world::{ArrivedPacket, Sight, SightKind, Watches, World};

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
    /// The connections on which a client has stopped waiting.
    abandoned: BTreeSet<ConnectionId>,
}

impl Surroundings {
    /// Watches for the stand-in with this name, and if it `has_buyer`, for the URLs of its payment pages.
    pub(super) fn watch(world: &mut World, name: &str, has_buyer: bool) -> Rc<RefCell<Self>> {
        let surroundings = Rc::<RefCell<Self>>::default();
        let own = Rc::clone(&surroundings);
        let host = name.to_owned();
        world.watch_only(Watches::of(&[SightKind::Struck, SightKind::OwnEvent]), move |sight| {
            match *sight {
                Sight::Struck { fault, .. } => {
                    let saved = fault.as_proxy().filter(|fault| {
                        fault.kind == ProxyFaultKind::SavedError && fault.to == host
                    });
                    own.borrow_mut().failing_callers.extend(saved.map(|fault| fault.from));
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
            world.tap_arrivals(move |arrival| {
                own.borrow_mut().add_arrival(arrival, &host, &clients);
            });
        }
        surroundings
    }

    fn add_arrival(
        &mut self,
        ArrivedPacket { packet, end }: &ArrivedPacket,
        host: &str,
        clients: &[String],
    ) {
        let is_client = |name: &str| clients.iter().any(|client| client == name);
        let Some(connection) = packet.connection else { return };
        if *packet.from == *host && !packet.is_from_client {
            self.latest_session = sessions(&packet.data).next().or(self.latest_session.take());
        }
        if is_client(&packet.from) && end.is_some() {
            self.abandoned.insert(connection);
        } else if is_client(&packet.to) && !self.abandoned.contains(&connection) {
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
