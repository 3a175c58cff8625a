//! Names and addresses.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};
use std::time::Duration;

use smallvec::smallvec;

use crate::time::sleep;
use crate::world::{context, request};

/// A socket address, or a host name with a port.
pub trait ToSocketAddrs: sealed::Addresses {}

/// Resolves a host name.
///
/// # Errors
///
/// Fails if the address is malformed, the host is unknown or DNS is unavailable.
pub async fn lookup_host(host: impl ToSocketAddrs) -> io::Result<impl Iterator<Item = SocketAddr>> {
    let mut delay = Duration::ZERO;
    let found = host.addresses(&mut delay);
    if !delay.is_zero() {
        sleep(delay).await;
    }
    found.map(Found::into_iter)
}

/// Calls `call` on each address until one succeeds. Otherwise returns the last error.
pub(super) async fn try_each<R>(
    to: impl ToSocketAddrs,
    mut call: impl AsyncFnMut(SocketAddr) -> io::Result<R>,
) -> io::Result<R> {
    let mut last = None;
    for address in lookup_host(to).await? {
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
    use std::time::Duration;

    use smallvec::SmallVec;

    /// There is rarely more than one address.
    pub(super) type Found = SmallVec<[SocketAddr; 1]>;

    /// Sealed, so that its methods can change.
    pub trait Addresses {
        /// Sets `delay` if the caller must wait for the result.
        fn addresses(&self, delay: &mut Duration) -> io::Result<Found>;
    }
}
use sealed::{Addresses, Found};

fn resolve(name: &str, port: u16, delay: &mut Duration) -> io::Result<Found> {
    request::refuse_if_isolated("`holdover::net`", "`tokio::net`");
    let unknown = || io::Error::new(ErrorKind::NotFound, format!("unknown host `{name}`"));
    let resolution =
        context::with_current(|core, host| core.resolve(host, name)).ok_or_else(unknown)?;
    *delay = resolution.delay;
    let addresses = resolution.addresses.ok_or_else(|| {
        io::Error::other(format!("temporary failure in name resolution of `{name}`"))
    })?;
    // One address per host, or a client would try each unreachable host twice.
    let addresses = addresses.into_iter().filter(IpAddr::is_ipv4);
    let found: Found = addresses.map(|ip| SocketAddr::new(ip, port)).collect();
    if found.is_empty() { Err(unknown()) } else { Ok(found) }
}

impl Addresses for str {
    fn addresses(&self, delay: &mut Duration) -> io::Result<Found> {
        if let Ok(address) = self.parse() {
            return Ok(smallvec![address]);
        }
        let parts = self.rsplit_once(':').and_then(|(name, port)| Some((name, port.parse().ok()?)));
        let (name, port) = parts.ok_or_else(|| {
            let message = format!("invalid socket address `{self}`: expected HOST:PORT");
            io::Error::new(ErrorKind::InvalidInput, message)
        })?;
        // This also accepts an IPv6 address without brackets, whose last group is then the port.
        (name, port).addresses(delay)
    }
}

impl Addresses for (&str, u16) {
    fn addresses(&self, delay: &mut Duration) -> io::Result<Found> {
        match self.0.parse::<IpAddr>() {
            Ok(address) => Ok(smallvec![SocketAddr::new(address, self.1)]),
            Err(_) => resolve(self.0, self.1, delay),
        }
    }
}

impl Addresses for (String, u16) {
    fn addresses(&self, delay: &mut Duration) -> io::Result<Found> {
        (self.0.as_str(), self.1).addresses(delay)
    }
}

impl Addresses for String {
    fn addresses(&self, delay: &mut Duration) -> io::Result<Found> {
        self.as_str().addresses(delay)
    }
}

impl Addresses for &[SocketAddr] {
    fn addresses(&self, _: &mut Duration) -> io::Result<Found> {
        Ok(Found::from_slice(self))
    }
}

impl<T: Addresses + ?Sized> Addresses for &T {
    fn addresses(&self, delay: &mut Duration) -> io::Result<Found> {
        (**self).addresses(delay)
    }
}

impl<T: Addresses + ?Sized> ToSocketAddrs for T {}

/// Implements the trait for types that need no lookup.
macro_rules! addresses {
    ($($kind:ty),+) => {$(
        impl Addresses for $kind {
            fn addresses(&self, _: &mut Duration) -> io::Result<Found> {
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
