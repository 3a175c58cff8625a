//! Who listened and who connected during a run.
//!
//! A connection is a miss only if nothing has listened at its address at any time, so a program that
//! waits for its server causes none.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::net::{IpAddr, SocketAddr};

use holdover_engine::world::{UnknownName, World};

use super::service::Service;
use super::variables::{self, Variable};

/// A program may scan addresses without end.
const PEERS_MAX: usize = 256;

/// Shown when a program uses a TCP socket.
#[derive(Clone, Copy)]
pub(crate) enum SocketUse {
    Listens(SocketAddr),
    Connects(SocketAddr),
}

/// Shown when a program has not become ready on this port in time.
pub(crate) struct UnreadyPort(pub(crate) u16);

/// Shown when a program starts.
#[derive(Clone, Default)]
pub(crate) struct Configuration {
    pub(crate) environment: BTreeMap<OsString, OsString>,
    pub(crate) has_forwards: bool,
    pub(crate) has_tls: bool,
    /// Whether a command decides its readiness.
    pub(crate) has_check: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Program,
    StandIn,
    /// Its ports are unknown.
    Other,
}

pub(super) struct Host {
    pub(super) name: String,
    pub(super) kind: Kind,
    address: IpAddr,
    /// Known before the server listens.
    preset_port: Option<u16>,
    pub(super) configuration: Configuration,
    pub(super) ports: BTreeSet<u16>,
    pub(super) loopback_ports: BTreeSet<u16>,
    pub(super) unready_port: Option<u16>,
    peers: BTreeSet<SocketAddr>,
}

pub(super) struct Network {
    pub(super) hosts: Vec<Host>,
    pub(super) unknown_names: Vec<UnknownName>,
}

#[derive(Clone, Copy)]
pub(super) enum Target<'a> {
    Localhost,
    Host(&'a Host),
    Unassigned(IpAddr),
}

pub(super) struct Miss<'a> {
    pub(super) from: &'a Host,
    pub(super) target: Target<'a>,
    pub(super) port: u16,
}

impl Host {
    pub(super) fn variables(&self) -> Vec<Variable<'_>> {
        variables::addresses(&self.configuration.environment)
    }

    fn accepts(&self, port: u16) -> bool {
        let port = if port == 443 && self.configuration.has_tls { 80 } else { port };
        self.kind == Kind::Other || self.ports.contains(&port)
    }

    /// Whether it listens on the port, or will once it has started.
    pub(super) fn offers(&self, port: u16) -> bool {
        self.preset_port == Some(port) || self.ports.contains(&port)
    }
}

impl<'a> Miss<'a> {
    /// The variables that have this address.
    pub(super) fn variables(&self) -> Vec<Variable<'a>> {
        let has_host = |host: &str| match self.target {
            Target::Localhost => matches!(host, "localhost" | "127.0.0.1" | "[::1]"),
            Target::Host(target) => host == target.name,
            Target::Unassigned(address) => host.parse() == Ok(address),
        };
        // Variables such as `ALLOWED_HOSTS` also say `localhost`.
        let needs_port = matches!(self.target, Target::Localhost);
        let mut all = self.from.variables();
        all.retain(|variable| {
            has_host(variable.host) && variable.port.map_or(!needs_port, |port| port == self.port)
        });
        all
    }
}

impl Network {
    pub(super) fn of(world: &World, stand_ins: &[(&str, Vec<u16>)]) -> Self {
        let programs = world.programs();
        let presets = BTreeMap::from_iter(world.presets());
        let hosts = world.hosts().into_iter().map(|facts| {
            let name = facts.name;
            let (kind, ports) = match stand_ins.iter().find(|(own, _)| *own == name) {
                Some((_, ports)) => (Kind::StandIn, ports.iter().copied().collect()),
                None if programs.contains(&name) => (Kind::Program, BTreeSet::new()),
                None => (Kind::Other, BTreeSet::new()),
            };
            Host {
                kind,
                address: world.lookup(&name),
                preset_port: presets
                    .get(&name)
                    .map(|preset| preset.port.unwrap_or(Service::of_preset(preset.kind).ports[0])),
                configuration: Configuration::default(),
                ports,
                loopback_ports: BTreeSet::new(),
                unready_port: None,
                peers: BTreeSet::new(),
                name,
            }
        });
        Self { hosts: hosts.collect(), unknown_names: Vec::new() }
    }

    pub(super) fn see(&mut self, name: &str, what: &dyn Any) {
        let mut own = self.hosts.iter_mut().filter(|host| host.name == name);
        if let Some(unknown) = what.downcast_ref::<UnknownName>() {
            self.unknown_names.push(unknown.clone());
        } else if let Some(configuration) = what.downcast_ref::<Configuration>()
            && let Some(host) = own.next()
        {
            host.configuration.clone_from(configuration);
        } else if let Some(UnreadyPort(port)) = what.downcast_ref::<UnreadyPort>()
            && let Some(host) = own.next()
        {
            host.unready_port = Some(*port);
        } else if let Some(used) = what.downcast_ref::<SocketUse>()
            && let Some(host) = own.next()
        {
            match *used {
                SocketUse::Listens(local) if local.ip().to_canonical().is_loopback() => {
                    host.loopback_ports.insert(local.port());
                }
                SocketUse::Listens(local) => _ = host.ports.insert(local.port()),
                SocketUse::Connects(peer) if host.peers.len() < PEERS_MAX => {
                    host.peers.insert(peer);
                }
                SocketUse::Connects(_) => {}
            }
        }
    }

    pub(super) fn host(&self, name: &str) -> Option<&Host> {
        self.hosts.iter().find(|host| host.name == name)
    }

    pub(super) fn misses(&self) -> impl Iterator<Item = Miss<'_>> {
        self.hosts
            .iter()
            .flat_map(move |from| from.peers.iter().filter_map(move |peer| self.miss(from, *peer)))
    }

    fn miss<'a>(&'a self, from: &'a Host, peer: SocketAddr) -> Option<Miss<'a>> {
        let port = peer.port();
        let address = peer.ip().to_canonical();
        let target = match address {
            _ if address.is_loopback() || address.is_unspecified() => Target::Localhost,
            // Cloud SDKs probe a link-local address, and expect no answer elsewhere.
            IpAddr::V4(address) if address.is_link_local() => return None,
            // Programs resolve names only to IPv4, and try that too for a forwarded port.
            IpAddr::V6(_) => return None,
            IpAddr::V4(_) => {
                let owner = self.hosts.iter().find(|host| host.address == address);
                owner.map_or(Target::Unassigned(address), Target::Host)
            }
        };
        let miss = Miss { from, target, port };
        let is_expected = match target {
            Target::Localhost => {
                // A check calls its own server, which may have failed for another reason.
                let may_be_check = from.configuration.has_check && miss.variables().is_empty();
                from.accepts(port) || from.loopback_ports.contains(&port) || may_be_check
            }
            Target::Host(host) => host.accepts(port),
            Target::Unassigned(_) => false,
        };
        (!is_expected).then_some(miss)
    }
}
