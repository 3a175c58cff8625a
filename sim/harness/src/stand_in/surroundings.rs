//! What a stand-in learns from its world, rather than from its requests.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use memchr::memmem;

use crate::fault::ProxyFaultKind;
use crate::world::{Sight, SightKind, Watches, World};

/// The start of the id of a Checkout Session, which its URL contains.
const SESSION_PREFIX: &str = "cs_";

#[derive(Default)]
pub(super) struct Surroundings {
    /// The hosts whose next write gets an error that is saved.
    pub(super) failing_callers: Vec<String>,
    /// The sessions whose id has been sent to a person.
    known_sessions: BTreeSet<String>,
    /// Whether a person has received a response that cannot be searched.
    has_opaque_response: bool,
}

impl Surroundings {
    /// Watches for the stand-in with this name. What is sent to the `audience` reaches a person.
    pub(super) fn watch(
        world: &mut World,
        name: &str,
        audience: BTreeSet<String>,
    ) -> Rc<RefCell<Self>> {
        let surroundings = Rc::<RefCell<Self>>::default();
        let own = Rc::clone(&surroundings);
        let name = name.to_owned();
        let kinds: &[_] = if audience.is_empty() {
            &[SightKind::Struck]
        } else {
            &[SightKind::Struck, SightKind::Leaves]
        };
        world.watch_only(Watches::of(kinds), move |sight| match *sight {
            Sight::Struck { fault, .. } => {
                let saved = fault
                    .as_proxy()
                    .filter(|fault| fault.kind == ProxyFaultKind::SavedError && fault.to == name);
                own.borrow_mut().failing_callers.extend(saved.map(|fault| fault.from));
            }
            Sight::Leaves { to, data, .. } if audience.contains(to) => own.borrow_mut().read(data),
            _ => {}
        });
        surroundings
    }

    fn read(&mut self, data: &[u8]) {
        let is_compressed = [b"ontent-Encoding: ", b"ontent-encoding: "]
            .iter()
            .any(|header| memmem::find(data, *header).is_some());
        self.has_opaque_response |= is_compressed;
        for start in memmem::find_iter(data, SESSION_PREFIX) {
            let id = data[start..]
                .iter()
                .take_while(|byte| byte.is_ascii_alphanumeric() || **byte == b'_');
            self.known_sessions.insert(id.map(|byte| char::from(*byte)).collect());
        }
    }

    /// Whether a buyer could have opened the page of a session.
    pub(super) fn has_reached_buyer(&self, session: &str) -> bool {
        self.has_opaque_response || self.known_sessions.contains(session)
    }
}
