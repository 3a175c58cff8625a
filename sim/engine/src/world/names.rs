//! The names of hosts, for code that does not ask its operating system for them: a file that it can read, and a name
//! server that answers it.
//!
//! No fault strikes the name server: whoever wants to know what happens without one crashes a host that is one.

use std::fmt::Write as _;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::engine::Core;
use crate::kernel::packet::{Packet, Payload};

/// Where the name server is.
const SERVER: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(192, 168, 255, 255)), 53);

/// How long it takes for an answer.
const ANSWERS_AFTER_NS: u64 = 500_000;

/// A name has no answer because nobody has it (RFC 1035, 4.1.1).
const NO_SUCH_NAME: u16 = 3;

impl Core {
    /// Puts onto each disk what resolvers read.
    pub(super) fn publish_names(&mut self) {
        let mut hosts = "127.0.0.1 localhost\n::1 localhost\n".to_owned();
        for host in &self.hosts {
            if let Some(address) = host.sockets.addresses().first() {
                let _ = writeln!(hosts, "{address} {}", host.name);
            }
        }
        let server = format!("nameserver {}\n", SERVER.ip());
        for host in &mut self.hosts {
            host.disk.deliver("/etc/hosts", hosts.clone().into_bytes());
            host.disk.deliver("/etc/resolv.conf", server.clone().into_bytes());
        }
    }

    /// Has the name server answer a packet that is for it. Says whether it was.
    pub(super) fn is_for_name_server(&mut self, from: usize, packet: &Packet) -> bool {
        if packet.target != SERVER {
            return false;
        }
        let Payload::Datagram(question) = &packet.payload else { return false };
        if let Some(answer) = answer(question, |name| self.lookup(name).to_vec()) {
            let payload = Payload::Datagram(answer.into());
            let answer = Packet { source: SERVER, target: packet.source, payload };
            self.arrives(self.now_ns.saturating_add(ANSWERS_AFTER_NS), (from, from), answer);
        }
        true
    }
}

/// The answer to a question in the format of RFC 1035, section 4; `None` for what is none.
fn answer(question: &[u8], lookup: impl Fn(&str) -> Vec<IpAddr>) -> Option<Vec<u8>> {
    const HEADER: usize = 12;
    const A: u16 = 1;
    const AAAA: u16 = 28;
    let (head, mut rest) = question.split_at_checked(HEADER)?;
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
    let asked = question.get(HEADER..question.len() - rest.len() + 4)?;
    let addresses = lookup(&labels.join("."));
    let is_known = !addresses.is_empty();
    let addresses = addresses.into_iter().filter_map(|address| match (kind, address) {
        (A, IpAddr::V4(v4)) => Some(v4.octets().to_vec()),
        (AAAA, IpAddr::V6(v6)) => Some(v6.octets().to_vec()),
        _ => None,
    });
    let addresses: Vec<_> = addresses.collect();

    let mut answer = head[..2].to_vec();
    // It is an answer, to who wanted it looked up, by who does that.
    let flags = 0x8180 | if is_known { 0 } else { NO_SUCH_NAME };
    for number in [flags, 1, u16::try_from(addresses.len()).ok()?, 0, 0] {
        answer.extend(number.to_be_bytes());
    }
    answer.extend(asked);
    for address in addresses {
        // The name that was asked for, this kind of answer, on the Internet, not to be kept.
        for number in [0xc00c, kind, 1, 0, 0, u16::try_from(address.len()).ok()?] {
            answer.extend(number.to_be_bytes());
        }
        answer.extend(address);
    }
    Some(answer)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    /// As `dig` sends it.
    fn question(name: &str, kind: u8) -> Bytes {
        let mut question = vec![7, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
        for label in name.split('.') {
            question.push(label.len().try_into().unwrap());
            question.extend(label.as_bytes());
        }
        question.extend([0, 0, kind, 0, 1]);
        question.into()
    }

    #[test]
    fn a_name_has_its_addresses_and_nobody_has_another() {
        let lookup = |name: &str| match name {
            "shop.example" => vec!["10.0.0.1".parse().unwrap(), "fd00::1".parse().unwrap()],
            _ => Vec::new(),
        };
        let asked = question("shop.example", 1);
        let known = answer(&asked, lookup).unwrap();
        let mut expected = vec![7, 7, 0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0];
        expected.extend(&asked[12..]);
        expected.extend([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 10, 0, 0, 1]);
        assert_eq!(known, expected);
        let v6 = answer(&question("shop.example", 28), lookup).unwrap();
        assert_eq!(v6[v6.len() - 16..], [0xfd, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);
        let nobody = answer(&question("shop", 1), lookup).unwrap();
        assert_eq!((nobody[3] & 0xf, nobody[7]), (3, 0));
    }

    #[test]
    fn what_is_no_question_has_no_answer() {
        let whole = question("shop", 1);
        for length in 0..whole.len() {
            assert_eq!(answer(&whole.slice(..length), |_| Vec::new()), None, "{length} bytes");
        }
    }
}
