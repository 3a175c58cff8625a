//! Relates the services: their host names, aliases, start order and shared data.

use std::collections::{BTreeMap, BTreeSet};

use holdover_harness::run::is_inspector;

use super::super::names::{NAME_BYTES_MAX, is_domain};
use super::keys::Omission;
use super::service::{Condition, Role, Runner, Service};

/// A service's place in the system.
#[derive(Default)]
pub(super) struct Place {
    pub(super) host: String,
    /// Another service waits for this one to finish.
    pub(super) is_client: bool,
    pub(super) aliases: Vec<String>,
    pub(super) after: BTreeSet<String>,
    /// The host behind each port of `localhost`.
    pub(super) forwards: BTreeMap<u16, String>,
}

/// The names of all hosts, replicas and aliases.
#[derive(Default)]
pub(super) struct Names(BTreeSet<String>);

impl Names {
    fn is_free(&self, name: &str) -> bool {
        name != "localhost" && !is_inspector(name) && !self.0.contains(name)
    }

    /// Reserves a valid host name that resembles `wanted`.
    pub(super) fn reserve(&mut self, wanted: &str, replicas: usize) -> String {
        let is_foreign = |letter: char| !letter.is_ascii_alphanumeric() && letter != '_';
        let stem = wanted.to_ascii_lowercase().replace(is_foreign, "-");
        let (mut name, mut number) = (stem.clone(), 0);
        loop {
            name.truncate(NAME_BYTES_MAX);
            let copies =
                (1..=replicas).filter(|_| replicas > 1).map(|copy| format!("{name}-{copy}"));
            let all: Vec<_> = copies.chain([name.clone()]).collect();
            if name.starts_with(char::is_alphabetic) && all.iter().all(|one| self.is_free(one)) {
                self.0.extend(all);
                return name;
            }
            number += 1;
            name = format!("host{number}-{stem}");
        }
    }
}

/// Returns the place of each service. `inactive` has the services that Compose would not start.
pub(super) fn arrange(
    services: &mut [Service],
    inactive: &BTreeSet<String>,
    names: &mut Names,
) -> Result<Vec<Place>, String> {
    let place = |service: &Service| Place {
        host: names.reserve(&service.name, service.replicas),
        is_client: service.role() == Some(Role::Migration),
        ..Place::default()
    };
    let mut places: Vec<_> = services.iter().map(place).collect();
    for index in 0..services.len() {
        if let Runner::Checkout(local) = &services[index].runner {
            let forwards = local.forwards.iter().filter_map(|(port, name)| {
                let other = services.iter().position(|other| other.name == *name)?;
                Some((*port, places[other].host.clone()))
            });
            places[index].forwards = forwards.collect();
        }
        for dependency in std::mem::take(&mut services[index].dependencies) {
            let (name, key) = (&dependency.service, format!("depends_on.{}", dependency.service));
            let Some(other) = services.iter().position(|other| other.name == *name) else {
                if dependency.is_required && !inactive.contains(name) {
                    return Err(format!(
                        "services.{}.{key}: there is no such service in the selected profiles",
                        services[index].name
                    ));
                }
                services[index].omit(&key, "that service does not start");
                continue;
            };
            let host = places[other].host.clone();
            let is_new = places[index].after.insert(host);
            if is_new
                && dependency.condition == Condition::Started
                && services[other].health_check.is_some()
            {
                services[index]
                    .omit(&key, "`after` waits until that host is ready, not only started");
            }
            places[other].is_client |=
                dependency.condition == Condition::Completed && services[other].preset().is_none();
            services[other].aliases.extend(dependency.alias.map(|alias| ("links", alias)));
        }
    }
    check_order(services, &places)?;
    for (service, place) in services.iter_mut().zip(&mut places) {
        add_aliases(service, place, names);
        if place.is_client {
            restrict_client(service);
        }
    }
    list_shared_data(services);
    Ok(places)
}

fn check_order(services: &[Service], places: &[Place]) -> Result<(), String> {
    let (mut started, mut waiting) =
        (BTreeSet::new(), services.iter().zip(places).collect::<Vec<_>>());
    while let Some(next) = waiting.iter().position(|(_, place)| place.after.is_subset(&started)) {
        started.insert(waiting.remove(next).1.host.clone());
    }
    waiting.first().map_or(Ok(()), |(service, _)| {
        Err(format!("services.{}.depends_on: it leads into a cycle", service.name))
    })
}

fn add_aliases(service: &mut Service, place: &mut Place, names: &mut Names) {
    let own = [("name", service.name.clone())];
    for (key, alias) in own.into_iter().chain(std::mem::take(&mut service.aliases)) {
        let alias = alias.to_ascii_lowercase();
        if alias == place.host || place.aliases.contains(&alias) {
            continue;
        }
        if !is_domain(&alias) {
            service.omit(key, &format!("`{alias}` is not a DNS name"));
        } else if names.is_free(&alias) {
            names.0.insert(alias.clone());
            place.aliases.push(alias);
        } else {
            service.omit(key, &format!("`{alias}` is reserved, or the name of another host"));
        }
    }
}

fn restrict_client(service: &mut Service) {
    let removed = [
        ("healthcheck", service.health_check.take().is_some()),
        ("stop_signal", service.stop_signal.take().is_some()),
        ("stop_grace_period", service.stop_grace.take().is_some()),
        ("restart", service.restart == "always"),
    ];
    for (key, _) in removed.into_iter().filter(|(_, was_set)| *was_set) {
        service.omit(key, "it does not apply to a client, which runs to completion");
    }
    service.port = None;
    if service.restart == "always" {
        service.restart = "on-failure";
    }
}

fn list_shared_data(services: &mut [Service]) {
    let mut users = BTreeMap::<_, usize>::new();
    for service in &*services {
        for source in service.mounts.iter().filter_map(|mount| mount.shared.clone()) {
            *users.entry(source).or_default() += service.replicas;
        }
    }
    for service in services {
        let shared = service
            .mounts
            .iter()
            .filter(|mount| mount.shared.as_ref().is_some_and(|source| users[source] > 1));
        let reason = "hosts cannot share files, so each has its own copy";
        let omissions: Vec<Omission> = shared.map(|mount| mount.omission(reason.into())).collect();
        service.omissions.extend(omissions);
    }
}
