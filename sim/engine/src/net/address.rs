//! Names and addresses.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};

use smallvec::smallvec;

use crate::world::context;

/// A socket address, or a host name with a port.
pub trait ToSocketAddrs: sealed::Addresses {}

/// Resolves a host name.
///
/// # Errors
///
/// Fails if the address is malformed or the host is unknown.
pub async fn lookup_host(host: impl ToSocketAddrs) -> io::Result<impl Iterator<Item = SocketAddr>> {
    host.addresses().map(Found::into_iter)
}

/// Tries all addresses in turn, and gives the last error.
pub(super) async fn first<R>(
    to: impl ToSocketAddrs,
    mut call: impl AsyncFnMut(SocketAddr) -> io::Result<R>,
) -> io::Result<R> {
    let mut last = None;
    for address in to.addresses()? {
        match call(address).await {
            Ok(result) => return Ok(result),
            Err(error) => last = Some(error),
        }
    }
    let none = || io::Error::new(ErrorKind::InvalidInput, "there is no address to connect to");
    Err(last.unwrap_or_else(none))
}

mod sealed {
    use std::io;
    use std::net::SocketAddr;

    use smallvec::SmallVec;

    /// Hardly ever more than one.
    pub(super) type Found = SmallVec<[SocketAddr; 1]>;

    /// Sealed, so that its methods can change.
    pub trait Addresses {
        fn addresses(&self) -> io::Result<Found>;
    }
}
use sealed::{Addresses, Found};

fn resolve(name: &str, port: u16) -> io::Result<Found> {
    // One is enough: whoever is told of more tries them all, one after the other, at each fault.
    let address = context::with_current(|core, _| core.lookup(name).first().copied()).flatten();
    let address = address
        .ok_or_else(|| io::Error::new(ErrorKind::NotFound, format!("unknown host `{name}`")))?;
    Ok(smallvec![SocketAddr::new(address, port)])
}

impl Addresses for str {
    fn addresses(&self) -> io::Result<Found> {
        if let Ok(address) = self.parse() {
            return Ok(smallvec![address]);
        }
        let parts = self.rsplit_once(':').and_then(|(name, port)| Some((name, port.parse().ok()?)));
        let (name, port) = parts.ok_or_else(|| {
            let message = format!("invalid socket address `{self}`: expected HOST:PORT");
            io::Error::new(ErrorKind::InvalidInput, message)
        })?;
        // Also an address of IPv6 without brackets, whose last number is the port then.
        (name, port).addresses()
    }
}

impl Addresses for (&str, u16) {
    fn addresses(&self) -> io::Result<Found> {
        match self.0.parse::<IpAddr>() {
            Ok(address) => Ok(smallvec![SocketAddr::new(address, self.1)]),
            Err(_) => resolve(self.0, self.1),
        }
    }
}

impl Addresses for (String, u16) {
    fn addresses(&self) -> io::Result<Found> {
        (self.0.as_str(), self.1).addresses()
    }
}

impl Addresses for String {
    fn addresses(&self) -> io::Result<Found> {
        self.as_str().addresses()
    }
}

impl Addresses for &[SocketAddr] {
    fn addresses(&self) -> io::Result<Found> {
        Ok(Found::from_slice(self))
    }
}

impl<T: Addresses + ?Sized> Addresses for &T {
    fn addresses(&self) -> io::Result<Found> {
        (**self).addresses()
    }
}

impl<T: Addresses + ?Sized> ToSocketAddrs for T {}

/// Implements the trait for types that need no lookup.
macro_rules! addresses {
    ($($kind:ty),+) => {$(
        impl Addresses for $kind {
            fn addresses(&self) -> io::Result<Found> {
                Ok(smallvec![(*self).into()])
            }
        }
    )+};
}
addresses!(SocketAddr, SocketAddrV4, SocketAddrV6, (IpAddr, u16), (Ipv4Addr, u16), (Ipv6Addr, u16));

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::simulate;

    #[test]
    fn names_and_literal_addresses_resolve() {
        simulate(|| async {
            let address: SocketAddr = "192.168.0.1:80".parse().unwrap();
            assert!(lookup_host("host:80").await?.eq([address]));
            assert!(lookup_host(("host", 80)).await?.eq([address]));
            assert!(lookup_host("192.168.0.1:80").await?.eq([address]));
            assert!(lookup_host("unknown:80").await.is_err());
            Ok(())
        });
    }
}
