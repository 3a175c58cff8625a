//! Binding sockets, allocating ports and selecting source addresses.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use libc::{
    EADDRINUSE, EADDRNOTAVAIL, EAFNOSUPPORT, EBADF, EINVAL, SO_REUSEADDR, SO_REUSEPORT, SOL_SOCKET,
};

use super::{Ends, Family, Kind, Socket, SocketId, Sockets, State, canonical, error};

impl Sockets {
    /// `bind`. Port 0 selects a free port.
    pub(crate) fn bind(&mut self, id: SocketId, address: SocketAddr) -> io::Result<()> {
        let socket = self.get(id)?;
        if socket.local.is_some() {
            return Err(error(EINVAL));
        }
        let address = socket.admit(address)?;
        let ip = address.ip();
        let is_group = ip.is_multicast() && matches!(socket.state, State::Datagrams(_));
        if !(ip.is_unspecified() || is_group || self.is_own(ip)) {
            return Err(error(EADDRNOTAVAIL));
        }
        let kind = self.get(id)?.kind();
        let port = match address.port() {
            0 => self.free_port(kind).ok_or_else(|| error(EADDRINUSE))?,
            port => port,
        };
        let local = SocketAddr::new(ip, port);
        self.check_unclaimed(id, local)?;
        self.get(id)?.bound_as = Some(local);
        self.take_port(id, local)
    }

    /// Binds an unbound socket. A bound one may have shared its port, which a listener must not.
    pub(super) fn bind_for_listening(&mut self, id: SocketId) -> io::Result<()> {
        let socket = self.get(id)?;
        let any = SocketAddr::new(socket.family.wildcard(), 0);
        match socket.local {
            Some(local) => self.check_unclaimed(id, local),
            None => self.bind(id, any),
        }
    }

    /// Gives up the port and the source address that `connect` has selected.
    pub(super) fn restore_binding(&mut self, id: SocketId) {
        let Some(bound_as) = self.all.get(id).map(|socket| socket.bound_as) else { return };
        if bound_as.is_none() {
            self.release_port(id);
        }
        if let Some(socket) = self.all.get_mut(id) {
            socket.local = bound_as;
        }
    }

    /// Fails if another socket keeps this one from an address.
    fn check_unclaimed(&self, id: SocketId, local: SocketAddr) -> io::Result<()> {
        let socket = self.all.get(id).ok_or_else(|| error(EBADF))?;
        let mut others =
            self.holders(socket.kind(), local.port()).filter(|(other, _)| *other != id);
        if others.any(|(_, other)| other.excludes(socket, local.ip())) {
            return Err(error(EADDRINUSE));
        }
        Ok(())
    }

    /// The sockets that are bound to a port, and the connections that were accepted on it.
    fn holders(&self, kind: Kind, port: u16) -> impl Iterator<Item = (SocketId, &Socket)> {
        let lowest = Ipv4Addr::UNSPECIFIED.into();
        let first = Ends { own_port: port, peer_port: 0, own: lowest, peer: lowest };
        let connections = self
            .connections
            .range(first..)
            .take_while(move |(ends, _)| kind == Kind::Stream && ends.own_port == port)
            .filter_map(|(_, id)| Some((*id, self.all.get(*id)?)))
            .filter(|(_, Socket { state, .. })| {
matches!(state, State::Stream(stream) if stream.holds_address())
});
        self.bound_at(kind, port).chain(connections)
    }

    /// The sockets that are bound to a port, oldest first.
    fn bound_at(&self, kind: Kind, port: u16) -> impl Iterator<Item = (SocketId, &Socket)> + Clone {
        let bound = self.bound.get(&(kind, port)).into_iter().flatten();
        bound.filter_map(|id| Some((*id, self.all.get(*id)?)))
    }

    /// `connect` to `AF_UNSPEC`: a datagram socket forgets its peer and its source address.
    pub(crate) fn disconnect(&mut self, id: SocketId) -> io::Result<()> {
        let socket = self.get(id)?;
        if socket.kind() != Kind::Datagram {
            return Err(error(EAFNOSUPPORT));
        }
        if socket.family == Family::Unix {
            return self.disconnect_local(id);
        }
        if let (Some(_), Some(local)) = (socket.peer.take(), &mut socket.local) {
            local
                .set_ip(socket.bound_as.map_or(socket.family.wildcard(), |bound_as| bound_as.ip()));
        }
        Ok(())
    }

    /// Whether an address belongs to this machine.
    pub(crate) fn is_own(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || self.addresses.contains(&ip)
    }

    fn take_port(&mut self, id: SocketId, local: SocketAddr) -> io::Result<()> {
        let socket = self.get(id)?;
        socket.local = Some(local);
        let kind = socket.kind();
        self.bound.entry((kind, local.port())).or_default().push(id);
        Ok(())
    }

    pub(super) fn release_port(&mut self, id: SocketId) {
        let Some(socket) = self.all.get(id) else { return };
        let Some(key) = socket.local.map(|local| (socket.kind(), local.port())) else { return };
        if let Some(bound) = self.bound.get_mut(&key) {
            bound.retain(|other| *other != id);
            if bound.is_empty() {
                self.bound.remove(&key);
            }
        }
    }

    /// The next unused ephemeral port.
    fn free_port(&mut self, kind: Kind) -> Option<u16> {
        for _ in Self::FIRST_EPHEMERAL..=u16::MAX {
            let port = self.next_port;
            self.next_port = port.checked_add(1).unwrap_or(Self::FIRST_EPHEMERAL);
            if self.holders(kind, port).next().is_none() {
                return Some(port);
            }
        }
        None
    }

    /// Binds a socket if necessary, and returns its source address for `target`.
    pub(super) fn bind_towards(
        &mut self,
        id: SocketId,
        target: SocketAddr,
    ) -> io::Result<SocketAddr> {
        let local = self.get(id)?.local;
        let local = if let Some(local) = local {
            local
        } else {
            let kind = self.get(id)?.kind();
            let port = self.free_port(kind).ok_or_else(|| error(EADDRNOTAVAIL))?;
            let local = SocketAddr::new(self.get(id)?.family.wildcard(), port);
            self.take_port(id, local)?;
            local
        };
        if !local.ip().is_unspecified() {
            return Ok(local);
        }
        let source = self.source_for(target.ip()).ok_or_else(|| error(EADDRNOTAVAIL))?;
        Ok(SocketAddr::new(source, local.port()))
    }

    /// The local address from which `target` is reached.
    fn source_for(&self, target: IpAddr) -> Option<IpAddr> {
        if self.is_own(target) {
            return Some(target);
        }
        self.addresses.iter().copied().find(|own| own.is_ipv4() == target.is_ipv4())
    }

    /// The sockets that receive packets for `target`: exact matches first, then wildcards.
    pub(super) fn bound_to(
        &self,
        kind: Kind,
        target: SocketAddr,
    ) -> impl Iterator<Item = (SocketId, &Socket)> {
        let bound = self.bound_at(kind, target.port());
        let is_at = move |socket: &Socket, names: bool| {
            socket.local.is_some_and(|local| {
                local.ip().is_unspecified() != names && socket.receives_at(local.ip(), target.ip())
            })
        };
        bound
            .clone()
            .filter(move |(_, socket)| is_at(socket, true))
            .chain(bound.filter(move |(_, socket)| is_at(socket, false)))
    }
}

impl Socket {
    pub(super) fn kind(&self) -> Kind {
        match &self.state {
            State::Local(local) => local.kind,
            State::Datagrams(_) => Kind::Datagram,
            State::Unconnected | State::Listener(_) | State::Stream(_) => Kind::Stream,
        }
    }

    /// Whether this socket keeps `socket` from its port at the address `ip`.
    fn excludes(&self, socket: &Self, ip: IpAddr) -> bool {
        let Some(theirs) = self.local.map(|local| local.ip()) else { return false };
        // The addresses at which the two could overlap.
        let contested: &[IpAddr] = match (theirs.is_unspecified(), ip.is_unspecified()) {
            (true, true) => &[Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()],
            (true, false) => &[ip],
            (false, _) => &[theirs],
        };
        let meet = |at: &IpAddr| self.receives_at(theirs, *at) && socket.receives_at(ip, *at);
        let both =
            |option| [self, socket].iter().all(|socket| socket.options.is_on(SOL_SOCKET, option));
        let share =
            both(SO_REUSEPORT) || both(SO_REUSEADDR) && !matches!(self.state, State::Listener(_));
        contested.iter().any(meet) && !share
    }

    /// Whether the socket supports the family of `ip`.
    fn supports_family(&self, ip: IpAddr) -> bool {
        match self.family {
            Family::Unix => false,
            Family::V4 => ip.is_ipv4(),
            Family::V6 => ip.is_ipv6() || !self.options.is_v6_only(),
        }
    }

    /// Whether the socket receives packets for `ip` when it is bound to `bound`.
    fn receives_at(&self, bound: IpAddr, ip: IpAddr) -> bool {
        if bound.is_unspecified() { self.supports_family(ip) } else { bound == ip }
    }

    /// Checks an address's family, and returns its canonical form.
    pub(super) fn admit(&self, address: SocketAddr) -> io::Result<SocketAddr> {
        let is_of_family = address.is_ipv4() == (self.family != Family::V6);
        let address = canonical(address);
        if !is_of_family || !self.supports_family(address.ip()) {
            return Err(error(EAFNOSUPPORT));
        }
        Ok(address)
    }

    /// Like [`admit`](Self::admit), for a peer's address. An IPv6 datagram socket also accepts
    /// plain IPv4 addresses.
    pub(super) fn admit_target(&self, target: SocketAddr) -> io::Result<SocketAddr> {
        let accepts_plain_ipv4 = target.is_ipv4()
            && self.family == Family::V6
            && matches!(self.state, State::Datagrams(_))
            && !self.options.is_v6_only();
        if accepts_plain_ipv4 { Ok(target) } else { self.admit(target) }
    }
}

impl Family {
    /// The wildcard address.
    pub(super) fn wildcard(self) -> IpAddr {
        match self {
            Self::V4 | Self::Unix => Ipv4Addr::UNSPECIFIED.into(),
            Self::V6 => Ipv6Addr::UNSPECIFIED.into(),
        }
    }
}
