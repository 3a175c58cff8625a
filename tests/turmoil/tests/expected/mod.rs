//! The turmoil tests that are expected to fail. A listed test that passes is an error.

/// Each entry has a test name, with the case title if there is one, and a reason.
pub(crate) const FAILING: &[(&str, &str)] = &[
    ("net::tcp::accept_front_of_line_dropped", "Linux completes a connection before `accept`"),
    ("net::tcp::loopback_delivery", "turmoil delays loopback traffic by one step"),
    ("net::tcp::socket_capacity", "turmoil panics on a full queue, where Linux blocks"),
    ("net::udp::loopback_localhost_public_v4", UNCONNECTED),
    ("net::udp::loopback_localhost_public_v6", UNCONNECTED),
    ("net::udp::socket_to_nonexistent_node", UNCONNECTED),
    ("fs::basic::as_raw_fd_isolated_per_host", "holdover's hosts never share a descriptor number"),
    ("fs::cache::lru_eviction", "holdover's page cache has no size limit"),
    ("fs::direct_io::misaligned_buffer_pointer_fails", "buffer addresses differ between runs"),
    ("fs::durability::corruption_100_percent", CORRUPTION),
    ("fs::durability::corruption_probability_statistical: 50 percent corruption", CORRUPTION),
    ("fs::durability::corruption_probability_statistical: always corruption", CORRUPTION),
    ("fs::durability::short_read_100_percent", SHORT_READ),
    ("fs::durability::short_read_also_fires_for_direct_io", SHORT_READ),
    ("fs::durability::short_read_probability_statistical: 50 percent short reads", SHORT_READ),
    ("fs::durability::short_read_probability_statistical: always short reads", SHORT_READ),
];

const UNCONNECTED: &str = "Linux reports an unreachable peer only to connected sockets";
const CORRUPTION: &str = "holdover does not corrupt reads";
const SHORT_READ: &str = "Linux shortens a read only at the end of the file";
