//! The clients with `prepare`, which run once before all runs and in none of them.

use std::collections::BTreeSet;
use std::path::PathBuf;

use holdover::process::{Preparation, Program};
use holdover::stand_in::StandIn;

use super::error::Invalid;
use super::hosts::{Context, Group};
use super::names::HostNames;
use super::schema::{Host, SystemFile};

/// Removes those clients from `groups`, and gives their result to the hosts that they wait for.
pub(super) fn apply(
    file: &SystemFile,
    source: &str,
    &Context { names, directory, .. }: &Context<'_>,
    stand_ins: &[StandIn],
    groups: &mut Vec<Group>,
) -> Result<(), Invalid> {
    let mut members = BTreeSet::new();
    for (section, name, host) in file.host_tables().filter(|(.., host)| host.prepare) {
        let needed = needed_by(file, names, name, host)
            .map_err(|error| error.within(name).within(section))?;
        members.extend(needed);
    }
    let mut preparation = Preparation::new();
    for (_, name, host) in file.host_tables().filter(|(_, name, _)| members.contains(name)) {
        if let Some(stand_in) =
            stand_ins.iter().find(|one| one.name() == name).cloned().map(StandIn::without_webhooks)
        {
            let identity = stand_in_identity(
                source,
                name,
                host.openapi.as_ref().map(|path| directory.join(path)),
            );
            preparation = preparation.built_in_host(identity, move |world| stand_in.add_to(world));
        }
        let Some(group) = groups.iter().find(|group| group.name == name) else { continue };
        let earlier = host.after.iter().filter(|name| is_preparing(file, name));
        let program = earlier.map(String::as_str).fold(group.program.clone(), Program::after);
        let replicas = names.replicas(name);
        let add = if host.prepare { Preparation::client } else { Preparation::host };
        preparation = replicas.iter().fold(preparation, |all, one| add(all, one, program.clone()));
        let aliases = host.aliases.iter().map(String::as_str).chain(host.replicas.map(|_| name));
        preparation = aliases.fold(preparation, |all, alias| all.alias(alias, replicas));
    }
    groups.retain(|group| !is_preparing(file, &group.name));
    let clients: Vec<_> =
        file.clients.keys().filter(|name| is_preparing(file, name)).cloned().collect();
    for group in groups.iter_mut() {
        group.program = group.program.clone().after_preparing_clients(clients.clone());
    }
    for group in groups.iter_mut().filter(|group| members.contains(&*group.name)) {
        group.program = group.program.clone().prepared_by(preparation.clone());
    }
    Ok(())
}

/// A text that changes with a stand-in's table or description.
fn stand_in_identity(source: &str, name: &str, description: Option<PathBuf>) -> String {
    let tables = source.parse::<toml::Table>().unwrap_or_default();
    let modified = description.and_then(|path| path.metadata().ok()?.modified().ok());
    format!("{name} {:?} {modified:?}", tables.get("hosts").and_then(|hosts| hosts.get(name)))
}

fn is_preparing(file: &SystemFile, name: &str) -> bool {
    file.clients.get(name).is_some_and(|client| client.prepare)
}

/// The client's table and all that it waits for, directly or not.
fn needed_by<'a>(
    file: &'a SystemFile,
    names: &HostNames,
    name: &'a str,
    client: &'a Host,
) -> Result<BTreeSet<&'a str>, Invalid> {
    if file.hosts.contains_key(name) {
        return Err(Invalid::at("prepare", "`prepare` applies to clients, not to hosts"));
    }
    for (key, is_set) in
        [("replicas", client.replicas.is_some()), ("restart", client.restart.is_some())]
    {
        if is_set {
            return Err(Invalid::at(
                key,
                format!("a client with `prepare` runs once, so `{key}` does not apply"),
            ));
        }
    }
    let (mut needed, mut waiting, mut keeps_data) = (BTreeSet::from([name]), vec![client], false);
    while let Some(next) = waiting.pop() {
        for (section, name, host) in file.host_tables() {
            let is_awaited = |own: &String| own == name || names.replicas(name).contains(own);
            if !next.after.iter().any(is_awaited) || !needed.insert(name) {
                continue;
            }
            if section == "clients" && !host.prepare {
                let message =
                    format!("a client with `prepare` cannot wait for `{name}`, which has none");
                return Err(Invalid::at("after", message));
            }
            keeps_data |= section == "hosts"
                && !host.is_stand_in()
                && (host.service.is_some() || host.image.is_some() || !host.volumes.is_empty());
            waiting.push(host);
        }
    }
    if !keeps_data {
        let message = "`prepare` needs a host with `volumes` or a `service` in `after`, because only their data is kept";
        return Err(Invalid::at("prepare", message));
    }
    Ok(needed)
}
