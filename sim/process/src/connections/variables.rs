//! The addresses in a program's environment.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};

use super::service::Service;

/// A variable whose value, if it is an address at all, has these parts.
pub(super) struct Variable<'a> {
    pub(super) name: &'a str,
    pub(super) host: &'a str,
    pub(super) port: Option<u16>,
    pub(super) service: Option<&'static Service>,
}

/// Reads URLs, `HOST:PORT`, and a host in `X_HOST` or the like with its port in `X_PORT`.
pub(super) fn addresses(environment: &BTreeMap<OsString, OsString>) -> Vec<Variable<'_>> {
    let port_beside = |prefix: &str| -> Option<u16> {
        environment.get(OsStr::new(&format!("{prefix}PORT")))?.to_str()?.parse().ok()
    };
    let variables = environment.iter().filter_map(|(name, value)| {
        let name = name.to_str()?;
        let value = value.to_str()?;
        let (scheme, rest) = value.split_once("://").unwrap_or(("", value));
        let mut address = rest.split(['/', '?']).next()?;
        if !scheme.is_empty() {
            address = address.rsplit('@').next()?;
        }
        let service = Service::called(scheme);
        let (host, port) = match (address.rsplit_once(':'), scheme) {
            (Some((host, port)), _) => (host, port.parse().ok()),
            // A user or a database may have the name of its host.
            (None, "") => (address, port_beside(host_prefix(name)?)),
            (None, "http") => (address, Some(80)),
            (None, "https") => (address, Some(443)),
            (None, _) => (address, service.map(|service| service.ports[0])),
        };
        let mut service = service.or_else(|| Service::on_port(port?));
        if scheme.is_empty() {
            service = service.or_else(|| Service::called(host));
        }
        Some(Variable { name, host, port, service })
    });
    variables.collect()
}

/// The `MAIL_` of `MAIL_HOSTNAME` or `MAIL_SERVER`, if the variable is named like a host.
fn host_prefix(name: &str) -> Option<&str> {
    if let Some((prefix, _)) = name.rsplit_once("HOST") {
        return Some(prefix);
    }
    ["SERVER", "ADDRESS", "ADDR"].into_iter().find_map(|word| name.strip_suffix(word))
}
