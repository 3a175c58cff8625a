//! Words the edits that serve an address. It names variables, but never quotes their values.

use std::collections::BTreeSet;

use holdover_engine::evidence::Secrets;
use holdover_engine::interface::Interface;
use holdover_engine::world::UnknownName;

use super::network::{Host, Kind, Miss, Network, Target};
use super::readiness::only_on_localhost;
use super::service::Service;
use super::variables::Variable;

const PARAGRAPHS_MAX: usize = 8;

/// Unknown names arrive masked.
pub(super) fn of(network: &Network, secrets: &Secrets) -> String {
    let mut names = BTreeSet::new();
    let distinct =
        network.unknown_names.iter().filter(|unknown| names.insert(unknown.name.clone()));
    let mut paragraphs: Vec<_> = distinct.map(|unknown| for_name(network, unknown)).collect();
    // Replicas share a paragraph, as do the two addresses of `localhost`.
    let mut groups: Vec<(String, BTreeSet<&str>)> = Vec::new();
    for miss in network.misses() {
        let text = for_miss(network, &miss);
        let address = match miss.target {
            Target::Localhost => format!("localhost:{}", miss.port),
            Target::Unassigned(address) => format!("{address}:{}", miss.port),
            Target::Host(host) => format!("{}:{}", host.name, miss.port),
        };
        let text = format!("{}, {text}", secrets.mask(&address));
        let host = miss.from.name.as_str();
        match groups.iter_mut().find(|(known, _)| *known == text) {
            Some((_, hosts)) => _ = hosts.insert(host),
            None => groups.push((text, BTreeSet::from([host]))),
        }
    }
    for (text, hosts) in groups {
        paragraphs.push(format!("\n{} connected to {text}", Vec::from_iter(hosts).join(", ")));
    }
    paragraphs.truncate(PARAGRAPHS_MAX);
    paragraphs.concat()
}

fn for_name(network: &Network, unknown: &UnknownName) -> String {
    let UnknownName { host, name } = unknown;
    let mut variables = network.host(host).map_or_default(Host::variables);
    variables.retain(|variable| variable.host == name.as_str());
    let port = variables.iter().find_map(|variable| variable.port);
    let service = match port {
        Some(_) => variables.iter().find_map(|variable| variable.service),
        None => Service::called(name),
    };
    // An outside API shares its port with unrelated servers.
    let telling_port = if unknown.is_outside() { None } else { port };
    let setting = setting(&variables);
    let remedy = if let Some(server) = declared(network, host, service, telling_port) {
        let ending = match service.zip(port) {
            // An alias would lead to a closed port.
            Some((service, port)) if !server.offers(port) => format!(":{}", service.ports[0]),
            _ => format!(", or add \"{name}\" to the `aliases` of {}", server.name),
        };
        format!("If it means {0}, point {setting} at {0}{ending}.", server.name)
    } else if let Some(service) = service {
        let server = free_name(network, &unknown.stand_in_name());
        let ending = if port.is_some_and(|port| !service.ports.contains(&port)) {
            format!("\nThen point {setting} at {server}:{}.", service.ports[0])
        } else if server == *name {
            String::new()
        } else {
            format!("\n    aliases = [\"{name}\"]")
        };
        table(&server, service) + &ending
    } else {
        let mut text = UnknownName::advice(std::slice::from_ref(unknown), Interface::SystemFile);
        // That advice ends with the table of a stand-in.
        if unknown.is_outside() {
            text.extend(variables.iter().find_map(|variable| port_line(variable.port?)));
        }
        return text;
    };
    format!("\n{host} looked up {name}, but no host has that name. {remedy}")
}

fn for_miss(network: &Network, miss: &Miss<'_>) -> String {
    match miss.target {
        Target::Localhost => {
            format!("where nothing listens. {}", redirection(network, miss))
        }
        Target::Unassigned(_) => {
            format!("but no host has that address. {}", redirection(network, miss))
        }
        Target::Host(host) => format!("but {}", closed_port(host, miss)),
    }
}

/// Leads a program from an address without a host to a declared or a new server.
fn redirection(network: &Network, miss: &Miss<'_>) -> String {
    let port = miss.port;
    let variables = miss.variables();
    let service =
        variables.iter().find_map(|variable| variable.service).or_else(|| Service::on_port(port));
    let (server, has_port, context) = if let Some(host) =
        declared(network, &miss.from.name, service, Some(port))
    {
        (host.name.clone(), host.offers(port), format!("If it means {}, point", host.name))
    } else if let Some(service) = service {
        let server = free_name(network, service.name);
        let context = table(&server, service) + "\nThen point";
        (server, service.ports.contains(&port), context)
    } else {
        let server = free_name(network, &format!("port{port}-api"));
        let further_port = port_line(port).unwrap_or_default();
        let context = format!(
            "Add a host with that server's `command` or, if it is an outside HTTP API, this table:\n    \
                 [hosts.{server}]\n    service = \"http\"{further_port}\nThen point"
        );
        (server, true, context)
    };
    let server_port = match service {
        Some(service) if !has_port => service.ports[0],
        _ => port,
    };
    let alternative = if !has_port || !matches!(miss.target, Target::Localhost) {
        ".".to_owned()
    } else if miss.from.configuration.has_forwards {
        format!(", or add `{port} = \"{server}\"` to the caller's `forward`.")
    } else {
        format!(", or add this line to the caller's table:\n    forward.{port} = \"{server}\"")
    };
    format!("{context} {} at {server}:{server_port}{alternative}", setting(&variables))
}

fn closed_port(host: &Host, miss: &Miss<'_>) -> String {
    let name = &host.name;
    let port = miss.port;
    if host.loopback_ports.contains(&port) {
        return only_on_localhost(host);
    }
    if host.ports.is_empty() {
        return format!(
            "{name} had not opened any port. If it was still starting, name it in the caller's `after`, \
             and check its `ready`."
        );
    }
    let remedy = match (host.kind, Service::on_port(port)) {
        (Kind::StandIn, Some(service)) => {
            format!("Set this in its table:\n    service = \"{}\"", service.name)
        }
        (Kind::StandIn, None) => format!("Set this in its table:\n    port = {port}"),
        _ if port == 443 && host.ports.contains(&80) => {
            "Set this in its table:\n    tls = true".to_owned()
        }
        _ => format!("Correct the port that goes with {}.", setting(&miss.variables())),
    };
    let ports: Vec<_> = host.ports.iter().map(u16::to_string).collect();
    format!("{name} listens on {}. {remedy}", ports.join(", "))
}

/// Another host with that port, or with the service's own. Every HTTP stand-in has port 80, so that shows nothing.
fn declared<'a>(
    network: &'a Network,
    caller: &str,
    service: Option<&Service>,
    port: Option<u16>,
) -> Option<&'a Host> {
    port.into_iter().chain(service.map(|service| service.ports[0])).find_map(|port| {
        network.hosts.iter().find(|host| {
            let is_distinctive = host.kind == Kind::Program || !matches!(port, 80 | 443);
            host.name != caller && host.offers(port) && is_distinctive
        })
    })
}

fn table(server: &str, service: &Service) -> String {
    format!(
        "For a server at {}, add this table, and name it in the caller's `after`:\n    \
         [hosts.{server}]\n    service = \"{}\"",
        service.url(server),
        service.name
    )
}

/// The line that makes an HTTP stand-in listen on a port, if it needs one.
fn port_line(port: u16) -> Option<String> {
    (!matches!(port, 80 | 443)).then(|| format!("\n    port = {port}"))
}

fn free_name(network: &Network, wanted: &str) -> String {
    let mut name = wanted.to_owned();
    while network.host(&name).is_some() {
        name += "-server";
    }
    name
}

fn setting(variables: &[Variable<'_>]) -> String {
    let names: Vec<_> = variables.iter().map(|variable| variable.name).collect();
    if names.is_empty() { "the caller's setting".into() } else { names.join(" and ") }
}
