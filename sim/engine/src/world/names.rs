//! Name resolution: aliases, lookups, and the files and name server that custom resolvers use.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use super::engine::Core;
use super::host::Host;
use super::network::Alias;
use super::unknown_name::UnknownName;
use super::{World, nanoseconds};
use crate::fault::Fault;
use crate::kernel::packet::{Packet, Payload};

/// The address of the name server.
pub const SERVER: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(192, 168, 255, 255)), 53);

/// Its address in a Docker network, which the configurations of proxies often name.
const DOCKER_SERVER: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(127, 0, 0, 11)), 53);

/// The latency of the name server.
const SERVER_LATENCY_NS: u64 = 500_000;

/// The duration of a failed lookup. Without it, a client that retries at once would never yield.
const FAILURE_DELAY: Duration = Duration::from_millis(10);

/// Response codes (RFC 1035, 4.1.1).
const SERVER_FAILURE: u16 = 2;
const NO_SUCH_NAME: u16 = 3;

/// A program may generate names without end.
const UNKNOWN_NAMES_MAX: usize = 64;

/// The result of a name lookup.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Resolution {
    /// The time that the caller must wait for the result.
    pub delay: Duration,
    /// The IPv4 and IPv6 address of each host with the name. Empty if the name does not exist, and
    /// `None` for a temporary failure.
    pub addresses: Option<Vec<IpAddr>>,
}

impl World {
    /// Makes `name` resolve to all of `hosts`, such as the replicas of a service.
    ///
    /// Each lookup starts at a seeded position in the list, as with round-robin DNS, and includes
    /// hosts that are down. Calling this again with the same name replaces the hosts.
    ///
    /// # Panics
    ///
    /// Panics if a host is unknown, or if `name` is the name of a host.
    #[track_caller]
    pub fn alias(&mut self, name: &str, hosts: impl IntoIterator<Item = impl AsRef<str>>) {
        let core = &mut *self.core.borrow_mut();
        assert!(core.lookup(name).is_empty(), "alias `{name}` is already the name of a host");
        let mut targets = Vec::new();
        for host in hosts {
            match core.find_host(host.as_ref()) {
                Ok(host) => targets.push(host),
                Err(unknown) => panic!("alias `{name}`: {unknown}"),
            }
        }
        let random = core.seed.stream(&format!("alias {name}"));
        core.network.aliases.insert(name.to_owned(), Alias { hosts: targets, random });
        core.publish_tls_servers();
    }

    /// Whether a host has looked up a name that does not exist.
    #[doc(hidden)]
    pub fn has_missed_name(&self) -> bool {
        !self.core.borrow().network.unknown_names.is_empty()
    }

    /// The names of servers that hosts have looked up in vain, in order.
    #[doc(hidden)]
    pub fn unknown_names(&self) -> Vec<UnknownName> {
        let core = self.core.borrow();
        let all = core.network.unknown_names.iter();
        all.filter_map(|(host, name)| core.unknown_name(*host, name)).collect()
    }
}

impl Core {
    /// Looks up a name for code on `host`, without waiting.
    pub(crate) fn resolve(&mut self, host: usize, name: &str) -> Resolution {
        let own = &*self.hosts[host].name;
        // The two local names come from `/etc/hosts`.
        let applies = |host: &str| host == own && name != own && name != "localhost";
        *self.network.lookup_counts.entry(host).or_default() += u64::from(applies(own));
        let (mut delay, mut fails) = (Duration::ZERO, false);
        for active in &self.faults.active {
            match &active.fault {
                Fault::DnsFailure { host, .. } if applies(host) => fails = true,
                Fault::DnsDelay { host, extra_us, .. } if applies(host) => {
                    delay = delay.saturating_add(Duration::from_micros(*extra_us));
                }
                _ => {}
            }
        }
        if fails {
            return Resolution { delay: delay.saturating_add(FAILURE_DELAY), addresses: None };
        }
        let addresses = self.addresses_of(name);
        if addresses.is_empty() {
            self.note_unknown_name(host, name);
        }
        Resolution { delay, addresses: Some(addresses) }
    }

    fn note_unknown_name(&mut self, host: usize, name: &str) {
        let (all, entry) = (&mut self.network.unknown_names, (host, name.to_owned()));
        if all.len() < UNKNOWN_NAMES_MAX && !all.contains(&entry) {
            all.push(entry);
            if let Some(unknown) = self.unknown_name(host, name) {
                self.show(host, &unknown);
            }
        }
    }

    /// Returns `None` for a reverse lookup, a service record or a malformed name, which no host can answer.
    fn unknown_name(&self, host: usize, name: &str) -> Option<UnknownName> {
        let is_server = name.starts_with(|first: char| first.is_ascii_alphanumeric())
            && name.chars().all(|part| part.is_ascii_alphanumeric() || "-_.".contains(part))
            && name.rsplit('.').next() != Some("arpa");
        is_server.then(|| UnknownName {
            host: self.hosts[host].name.to_string(),
            name: self.settings.secrets.mask(name).into_owned(),
        })
    }

    /// The addresses of a host or an alias.
    pub(super) fn addresses_of(&mut self, name: &str) -> Vec<IpAddr> {
        let Some(alias) = self.network.aliases.get_mut(name) else {
            return self.lookup(name).to_vec();
        };
        alias.rotated().flat_map(|host| self.hosts[host].sockets.addresses()).copied().collect()
    }

    /// Writes `/etc/hosts` and `/etc/resolv.conf` to the disk of each in-process host.
    pub(super) fn publish_names(&mut self) {
        const LOCALHOST: &str = "127.0.0.1 localhost\n::1 localhost\n";
        let line = |host: &Host| format!("{} {}\n", host.sockets.addresses()[0], host.name);
        let all = self.hosts.iter().map(line).collect::<Vec<_>>().concat();
        let server = format!("nameserver {}\n", SERVER.ip());
        for host in self.hosts.iter_mut().filter(|host| !host.is_guest) {
            // A resolver that finds a name in the file would bypass the fault.
            let has_dns_fault = self.plans.planned.iter().any(|planned| {
                matches!(&planned.fault, Fault::DnsFailure { host: name, .. } | Fault::DnsDelay { host: name, .. }
                    if **name == *host.name)
            });
            let listed = if has_dns_fault { &line(host) } else { &all };
            host.disk.add_to_image("/etc/hosts", [LOCALHOST, listed].concat().into_bytes());
            host.disk.add_to_image("/etc/resolv.conf", server.clone().into_bytes());
        }
    }

    /// Responds to a packet if it is a query for the name server, and returns whether it was.
    pub(super) fn serve_dns_query(&mut self, from: usize, packet: &Packet) -> bool {
        let is_for_docker = packet.target == DOCKER_SERVER && self.hosts[from].is_guest;
        if packet.target != SERVER && !is_for_docker {
            return false;
        }
        let Payload::Datagram(query) = &packet.payload else { return false };
        let mut at_ns = self.now_ns.saturating_add(SERVER_LATENCY_NS);
        let lookup = |name: &str| {
            let Resolution { delay, addresses } = self.resolve(from, name);
            at_ns = at_ns.saturating_add(nanoseconds(delay));
            // As in a default container network. glibc would prefer IPv6, on which few servers
            // listen.
            let is_offered = |address: &IpAddr| address.is_ipv4() || !self.hosts[from].is_guest;
            addresses.map(|all| all.into_iter().filter(is_offered).collect())
        };
        if let Some(response) = response(query, lookup) {
            let payload = Payload::Datagram(response.into());
            let response = Packet { source: packet.target, target: packet.source, payload };
            self.schedule_arrival(at_ns, (from, from), response);
        }
        true
    }
}

/// Builds the response to a DNS query (RFC 1035, section 4). Returns `None` if the query is
/// malformed.
fn response(query: &[u8], lookup: impl FnOnce(&str) -> Option<Vec<IpAddr>>) -> Option<Vec<u8>> {
    const HEADER: usize = 12;
    const A: u16 = 1;
    const AAAA: u16 = 28;
    let (head, mut rest) = query.split_at_checked(HEADER)?;
    let mut labels = Vec::new();
    loop {
        let (length, after) = rest.split_first()?;
        if *length == 0 {
            rest = after;
            break;
        }
        let (label, after) = after.split_at_checked(usize::from(*length))?;
        labels.push(std::str::from_utf8(label).ok()?);
        rest = after;
    }
    let kind = u16::from_be_bytes(*rest.first_chunk()?);
    let question = query.get(HEADER..query.len() - rest.len() + 4)?;
    let addresses = lookup(&labels.join("."));
    let code = match addresses.as_deref() {
        None => SERVER_FAILURE,
        Some([]) => NO_SUCH_NAME,
        Some(_) => 0,
    };
    let addresses = addresses.into_iter().flatten().filter_map(|address| match (kind, address) {
        (A, IpAddr::V4(v4)) => Some(v4.octets().to_vec()),
        (AAAA, IpAddr::V6(v6)) => Some(v6.octets().to_vec()),
        _ => None,
    });
    let addresses: Vec<_> = addresses.collect();

    let mut response = head[..2].to_vec();
    // The flags QR, RD and RA.
    let flags = 0x8180 | code;
    for number in [flags, 1, u16::try_from(addresses.len()).ok()?, 0, 0] {
        response.extend(number.to_be_bytes());
    }
    response.extend(question);
    for address in addresses {
        // A pointer to the queried name, the type, class IN, a TTL of 0, and the data length.
        for number in [0xc00c, kind, 1, 0, 0, u16::try_from(address.len()).ok()?] {
            response.extend(number.to_be_bytes());
        }
        response.extend(address);
    }
    Some(response)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    /// Builds a query as `dig` does.
    fn query(name: &str, kind: u8) -> Bytes {
        let mut query = vec![7, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
        for label in name.split('.') {
            query.push(label.len().try_into().unwrap());
            query.extend(label.as_bytes());
        }
        query.extend([0, 0, kind, 0, 1]);
        query.into()
    }

    #[test]
    fn responses_carry_addresses_or_an_error_code() {
        let lookup = |name: &str| match name {
            "shop.example" => Some(vec!["10.0.0.1".parse().unwrap(), "fd00::1".parse().unwrap()]),
            _ => Some(Vec::new()),
        };
        let question = query("shop.example", 1);
        let known = response(&question, lookup).unwrap();
        let mut expected = vec![7, 7, 0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0];
        expected.extend(&question[12..]);
        expected.extend([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 10, 0, 0, 1]);
        assert_eq!(known, expected);
        let v6 = response(&query("shop.example", 28), lookup).unwrap();
        assert_eq!(v6[v6.len() - 16..], [0xfd, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);
        let unknown = response(&query("shop", 1), lookup).unwrap();
        assert_eq!((unknown[3] & 0xf, unknown[7]), (3, 0));
        let failed = response(&question, |_| None).unwrap();
        assert_eq!((failed[3] & 0xf, failed[7]), (2, 0));
    }

    #[test]
    fn a_truncated_query_gets_no_response() {
        let whole = query("shop", 1);
        for length in 0..whole.len() {
            assert_eq!(response(&whole.slice(..length), |_| None), None, "{length} bytes");
        }
    }
}
