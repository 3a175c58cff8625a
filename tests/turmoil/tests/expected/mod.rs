//! The turmoil tests that are expected to fail. A listed test that passes is an error.

/// Each entry has a test name, with the case title if there is one, and a reason.
pub(crate) const FAILING: &[(&str, &str)] = &[
    ("net::tcp::accept_front_of_line_dropped", "Linux connects before anybody accepts"),
    ("net::tcp::loopback_delivery", "there a machine hears itself only in the next step"),
    ("net::tcp::socket_capacity", "Linux lets wait who finds no room, and turmoil panics"),
    ("net::udp::loopback_localhost_public_v4", UNCONNECTED),
    ("net::udp::loopback_localhost_public_v6", UNCONNECTED),
    ("net::udp::socket_to_nonexistent_node", UNCONNECTED),
    ("fs::basic::as_raw_fd_isolated_per_host", "no two hosts have the same descriptors here"),
    ("fs::cache::lru_eviction", "disks have no cache here that could be full"),
    (
        "fs::direct_io::misaligned_buffer_pointer_fails",
        "where memory lies is another place in each run",
    ),
    ("fs::durability::corruption_100_percent", CORRUPTION),
    ("fs::durability::corruption_probability_statistical: 50 percent corruption", CORRUPTION),
    ("fs::durability::corruption_probability_statistical: always corruption", CORRUPTION),
    ("fs::durability::short_read_100_percent", SHORT_READ),
    ("fs::durability::short_read_also_fires_for_direct_io", SHORT_READ),
    ("fs::durability::short_read_probability_statistical: 50 percent short reads", SHORT_READ),
    ("fs::durability::short_read_probability_statistical: always short reads", SHORT_READ),
];

const UNCONNECTED: &str = "Linux tells only who is connected that nobody hears him";
const CORRUPTION: &str = "there is no such fault here yet: what was written is what is read";
const SHORT_READ: &str = "Linux reads from a file all that there is";
