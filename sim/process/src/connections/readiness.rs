//! Words the edit for a host that listens, but not where its readiness is checked.

use holdover_engine::interface::Interface;

use super::network::Host;

/// A paragraph after a line break.
pub(super) fn advice(host: &Host, interface: Interface) -> Option<String> {
    let awaited = host.unready_port?;
    if host.ports.contains(&awaited) {
        return None;
    }
    if host.loopback_ports.contains(&awaited) {
        return Some(format!("\n{}", only_on_localhost(host)));
    }
    let (ports, binding) = if host.ports.is_empty() {
        (&host.loopback_ports, only_on_localhost(host) + " ")
    } else {
        (&host.ports, String::new())
    };
    let port = ports.first()?;
    let edit = match interface {
        Interface::SystemFile => format!(
            "use it in the callers' addresses and `forward`, and change this in its table:\n    \
             ready.port = {port}"
        ),
        Interface::Rust => {
            "use it in the callers' addresses, and in `ready_on_port` or `ready_on_http`.".into()
        }
    };
    let all: Vec<_> = ports.iter().map(u16::to_string).collect();
    Some(format!(
        "\n{} listens on {}, not on {awaited}. {binding}If {port} is the right port, {edit}",
        host.name,
        all.join(", ")
    ))
}

pub(super) fn only_on_localhost(host: &Host) -> String {
    format!("{} listens only on its own localhost. Make it listen on 0.0.0.0.", host.name)
}
