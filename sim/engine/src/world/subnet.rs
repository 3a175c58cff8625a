//! The addresses of hosts.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The prefixes of an IPv4 and an IPv6 network, each with room for 65,534 hosts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Subnet {
    octets: [u8; 2],
    segments: [u16; 2],
}

pub(super) const PRIVATE: Subnet = Subnet { octets: [192, 168], segments: [0xfd00, 0] };

/// Guards against request forgery refuse the ranges for documentation too, so these are ordinary unicast prefixes.
pub(super) const PUBLIC: Subnet = Subnet { octets: [93, 184], segments: [0x2606, 0x2800] };

impl Subnet {
    pub(super) fn addresses(self, host: usize) -> Vec<IpAddr> {
        let number = u16::try_from(host + 1).expect("the world has too many hosts");
        let [high, low] = number.to_be_bytes();
        vec![
            Ipv4Addr::new(self.octets[0], self.octets[1], high, low).into(),
            Ipv6Addr::new(self.segments[0], self.segments[1], 0, 0, 0, 0, 0, number).into(),
        ]
    }

    /// The index of the host that would have this address. The host may not exist.
    pub(super) fn host_at(self, address: IpAddr) -> Option<usize> {
        let number = match address {
            IpAddr::V4(address) => match address.octets() {
                [prefix @ .., high, low] if prefix == self.octets => {
                    u16::from_be_bytes([high, low])
                }
                _ => return None,
            },
            IpAddr::V6(address) => match address.segments() {
                [prefix @ .., 0, 0, 0, 0, 0, number] if prefix == self.segments => number,
                _ => return None,
            },
        };
        usize::from(number).checked_sub(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_assigned_addresses_map_to_hosts() {
        for (own, other) in [(PRIVATE, PUBLIC), (PUBLIC, PRIVATE)] {
            for host in [0, 1, 254, 255, 256, 65_533] {
                for address in own.addresses(host) {
                    assert_eq!(own.host_at(address), Some(host), "{address}");
                    assert_eq!(other.host_at(address), None, "{address}");
                }
            }
        }
        for address in ["192.168.0.0", "192.169.0.1", "10.0.0.1", "fd00::", "fd00::1:1", "::1"] {
            assert_eq!(PRIVATE.host_at(address.parse().unwrap()), None, "{address}");
        }
    }
}
