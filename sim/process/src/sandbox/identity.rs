//! The files from which a program learns about its machine.

use std::fs;
use std::net::IpAddr;

use holdover_engine::world::guest::NAME_SERVER;

/// The user and group of every program. It is not root, which `PostgreSQL` would refuse.
pub(crate) const USER_ID: u32 = 1000;

/// The number of processors that a program sees.
pub(crate) const PROCESSORS: u32 = 2;

/// The memory that a program sees.
pub(crate) const MEMORY_BYTES: u64 = 8 << 30;

pub(crate) fn files(host: &str, address: IpAddr) -> Vec<(&'static str, String)> {
    let machine_id = match address {
        IpAddr::V4(v4) => v4.to_bits().into(),
        IpAddr::V6(v6) => v6.to_bits(),
    };
    let processors = format!("0-{}\n", PROCESSORS - 1);
    // Resolvers would search the domain of a dotted name. c-ares 1.18 cannot parse the line that stops them.
    let search = if host.contains('.') { "search .\n" } else { "" };
    vec![
        ("/etc/hostname", format!("{host}\n")),
        // Other hosts are left to the name server, so that DNS faults apply.
        ("/etc/hosts", format!("127.0.0.1 localhost\n::1 localhost\n{address} {host}\n")),
        ("/etc/resolv.conf", format!("nameserver {}\n{search}", NAME_SERVER.ip())),
        ("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n".into()),
        ("/etc/machine-id", format!("{machine_id:032x}\n")),
        ("/sys/devices/system/cpu/online", processors.clone()),
        ("/sys/devices/system/cpu/possible", processors.clone()),
        ("/sys/devices/system/cpu/present", processors),
    ]
}

/// The machine's users and groups, and the program's. An image has its own.
pub(crate) fn accounts(home: &str) -> [(&'static str, String); 2] {
    [
        ("/etc/passwd", format!("holdover:x:{USER_ID}:{USER_ID}::{home}:/bin/sh\n")),
        ("/etc/group", format!("holdover:x:{USER_ID}:\n")),
    ]
    .map(|(path, first)| (path, first + &fs::read_to_string(path).unwrap_or_default()))
}
