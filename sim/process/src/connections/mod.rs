//! The addresses that programs tried in vain, and the edits of a system file that would serve them.

mod advice;
mod network;
mod readiness;
mod service;
mod variables;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use holdover_engine::evidence::Secrets;
use holdover_engine::interface::Interface;
use holdover_engine::world::{Sight, SightKind, UnknownName, Watches, World};

use network::Network;
pub(crate) use network::{Configuration, SocketUse, UnreadyPort};

/// Records where the programs of a world listen and connect.
#[doc(hidden)]
pub struct ConnectionWatch {
    network: Arc<Mutex<Network>>,
    secrets: Secrets,
}

impl ConnectionWatch {
    /// Watches a world that has all its hosts. `stand_ins` has the name and the ports of each stand-in.
    pub fn attach(world: &mut World, stand_ins: &[(&str, Vec<u16>)]) -> Self {
        let network = Arc::new(Mutex::new(Network::of(world, stand_ins)));
        let shared = Arc::clone(&network);
        world.watch_only(Watches::of(&[SightKind::Shown]), move |sight| {
            if let Sight::Shown { host, what, .. } = *sight {
                lock(&shared).see(host, what);
            }
        });
        Self { network, secrets: world.secrets() }
    }

    /// Whether a program has tried a name or an address that nothing has served.
    pub(crate) fn has_misses(&self) -> bool {
        let network = lock(&self.network);
        !network.unknown_names.is_empty() || network.misses().next().is_some()
    }

    /// One paragraph for each of those, and for a host that is awaited on the wrong port. Each follows a line break.
    pub fn advice(&self, interface: Interface) -> String {
        let network = lock(&self.network);
        let unready = network.hosts.iter().find_map(|host| readiness::advice(host, interface));
        let addresses = match interface {
            Interface::SystemFile => advice::of(&network, &self.secrets),
            Interface::Rust => UnknownName::advice(&network.unknown_names, interface),
        };
        unready.unwrap_or_default() + &addresses
    }
}

fn lock(network: &Mutex<Network>) -> MutexGuard<'_, Network> {
    network.lock().unwrap_or_else(PoisonError::into_inner)
}
