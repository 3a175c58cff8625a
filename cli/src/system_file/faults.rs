//! The `[faults]` table as a fault model.

use holdover::fault::FaultKind;
use holdover::system::Environment;
use holdover_engine::world;

use super::error::Invalid;
use super::fault_name::Kind;
use super::names::HostNames;
use super::schema::{Filesystem, SystemFile, Time};

fn kinds(names: &[Kind]) -> impl Iterator<Item = FaultKind> {
    names.iter().map(|name| name.0)
}

pub(super) fn environment(file: &SystemFile, names: &HostNames) -> Result<Environment, Invalid> {
    type Assume = fn(Environment, &str) -> Environment;
    let (faults, mut environment) = (&file.faults, Environment::default());
    match faults.only.as_deref() {
        Some([]) => return Err(Invalid::at("only", "`only` needs at least one kind of fault")),
        Some(only) => environment = environment.only(kinds(only)),
        None => {}
    }
    environment = environment.without(kinds(&faults.without));
    for server in file.clients.values().filter_map(|client| client.mcp.as_ref()?.stdio.clone()) {
        // The client's own table reports an unknown server.
        let hosts = names.expand("stdio", &[server]).unwrap_or_default();
        environment = hosts.into_iter().fold(environment, Environment::serves_stdio);
    }
    for (key, hosts, assume) in [
        ("never-crash", &faults.never_crash, Environment::never_crashes as Assume),
        ("never-lose-power", &faults.never_lose_power, Environment::never_loses_power),
        ("disk-never-fails", &faults.disk_never_fails, Environment::disk_never_fails),
        ("may-be-restored", &faults.may_be_restored, Environment::may_be_restored),
    ] {
        environment = names.expand(key, hosts)?.into_iter().fold(environment, assume);
    }
    for (name, excluded) in &faults.never {
        for host in
            names.expand(name, std::slice::from_ref(name)).map_err(|error| error.within("never"))?
        {
            environment = environment.never(host, kinds(excluded));
        }
    }
    for (name, host) in &file.hosts {
        let Some(Time(grace)) = host.stop_grace else { continue };
        let replicas = names.replicas(name).iter();
        environment = replicas.fold(environment, |all, replica| all.stop_grace(replica, grace));
    }
    for group in &faults.never_apart {
        let mut hosts = names.expand("never-apart", group)?;
        hosts.sort_unstable();
        hosts.dedup();
        while let Some(last) = hosts.pop() {
            environment = hosts.iter().fold(environment, |all, host| all.never_apart(host, last));
        }
    }
    if !faults.one_may_be_gone.is_empty() {
        environment =
            environment.one_may_be_gone(names.expand("one-may-be-gone", &faults.one_may_be_gone)?);
    }
    if let Some(ppm) = faults.clock_drift_ppm {
        environment = environment.clocks_drift_at_most(ppm);
    }
    if let Some(step) = faults.clock_step {
        environment = environment.clocks_are_set_by_at_most(world::nanoseconds(step.0) / 1_000);
    }
    if let Some(Time(longest)) = faults.longest {
        let range = Environment::LONGEST_FAULT_RANGE;
        if !range.contains(&longest) {
            let (min, max_hours) = (range.start(), range.end().as_secs() / 3_600);
            let message = format!("`longest` must be between {min:?} and {max_hours}h");
            return Err(Invalid::at("longest", message));
        }
        environment = environment.longest_fault(longest);
    }
    Ok(environment.filesystem(match faults.filesystem {
        Some(Filesystem::Ext4) => world::Filesystem::Ext4,
        Some(Filesystem::Posix) | None => world::Filesystem::Posix,
    }))
}
