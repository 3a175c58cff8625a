//! Host names: their validation, the expansion of replicas and the start order.

use std::collections::{BTreeMap, BTreeSet};

use holdover_harness::run::is_inspector;

use super::error::Invalid;
use super::schema::{Host, SystemFile};
use crate::near;

/// Each host is a set of real processes, in every parallel run.
pub(super) const HOSTS_MAX: usize = 64;

/// Leaves room for a replica's number in a DNS label.
pub(super) const NAME_BYTES_MAX: usize = 60;

/// Every name that a file may refer to.
#[derive(Default)]
pub(super) struct HostNames {
    /// The hosts that each name stands for.
    hosts: BTreeMap<String, Vec<String>>,
    /// The clients with `prepare`, each with its `after`.
    preparing: BTreeMap<String, Vec<String>>,
    /// They are ready from the start.
    stand_ins: BTreeSet<String>,
}

impl SystemFile {
    pub(super) fn has_agents(&self) -> bool {
        self.clients.values().any(|client| client.mcp.is_some())
    }

    /// Returns the section, name and table of each host and client.
    pub(super) fn host_tables(&self) -> impl Iterator<Item = (&'static str, &str, &Host)> {
        let sections = [("hosts", &self.hosts), ("clients", &self.clients)].into_iter();
        sections.flat_map(|(section, hosts)| {
            hosts.iter().map(move |(name, host)| (section, name.as_str(), host))
        })
    }
}

impl HostNames {
    pub(super) fn of(file: &SystemFile) -> Result<Self, Invalid> {
        let mut names = Self::default();
        for (section, name, host) in file.host_tables() {
            names.add(name, host.replicas).map_err(|error| error.within(section))?;
            names.stand_ins.extend(host.is_stand_in().then(|| name.to_owned()));
        }
        names.check_start_order(file)?;
        names.check_aliases(file)?;
        let preparing = file.clients.iter().filter(|(_, client)| client.prepare);
        names.preparing =
            preparing.map(|(name, client)| (name.clone(), client.after.to_vec())).collect();
        Ok(names)
    }

    fn add(&mut self, name: &str, replicas: Option<usize>) -> Result<(), Invalid> {
        let is_label = name.starts_with(|first: char| first.is_ascii_lowercase())
            && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_'))
            && name.len() <= NAME_BYTES_MAX;
        if !is_label {
            return Err(Invalid::at(
                name,
                format!(
                    "a host name starts with a letter and has up to {NAME_BYTES_MAX} lower-case letters, digits, `-` and `_`"
                ),
            ));
        }
        let count = self.hosts.iter().filter(|(name, hosts)| hosts[0] == **name).count();
        if !(1..=HOSTS_MAX - count).contains(&replicas.unwrap_or(1)) {
            let message =
                format!("expected at least 1 replica, and at most {HOSTS_MAX} hosts in all");
            return Err(Invalid::at("replicas", message).within(name));
        }
        let copies: Vec<_> =
            (1..=replicas.unwrap_or(0)).map(|number| format!("{name}-{number}")).collect();
        let all = if copies.is_empty() { vec![name.to_owned()] } else { copies.clone() };
        let copies = copies.into_iter().map(|copy| (copy.clone(), vec![copy]));
        for (key, hosts) in copies.chain([(name.to_owned(), all)]) {
            if key == "localhost" || is_inspector(&key) {
                return Err(Invalid::at(name, format!("the host name `{key}` is reserved")));
            }
            if self.hosts.insert(key.clone(), hosts).is_some() {
                return Err(Invalid::at(name, format!("two hosts are named `{key}`")));
            }
        }
        Ok(())
    }

    /// Returns the hosts of a declared name.
    pub(super) fn replicas(&self, name: &str) -> &[String] {
        &self.hosts[name]
    }

    /// Returns the hosts that the names under `key` stand for.
    pub(super) fn expand(&self, key: &str, names: &[String]) -> Result<Vec<&str>, Invalid> {
        let mut hosts = Vec::new();
        for name in names {
            if self.preparing.contains_key(name) {
                return Err(Invalid::at(
                    key,
                    format!("`{name}` has `prepare`, so it is not part of any run"),
                ));
            }
            let Some(found) = self.hosts.get(name) else {
                let known: Vec<_> = self.hosts.keys().map(String::as_str).collect();
                let (near, known) = (near::word(name, known.iter().copied()), known.join(", "));
                return Err(Invalid::at(
                    key,
                    format!("unknown host `{name}`{near}; expected one of {known}"),
                ));
            };
            hosts.extend(found.iter().map(String::as_str));
        }
        Ok(hosts)
    }

    /// Expands `after`. A client with `prepare` has already run, so it stands for what it waited for.
    pub(super) fn awaited(&self, after: &[String]) -> Result<Vec<&str>, Invalid> {
        let (mut names, mut next, mut hosts) = (after.to_vec(), 0, Vec::new());
        while let Some(name) = names.get(next) {
            next += 1;
            if let Some(earlier) = self.preparing.get(name) {
                let new: Vec<_> =
                    earlier.iter().filter(|name| !names.contains(name)).cloned().collect();
                names.extend(new);
            } else if !self.stand_ins.contains(name) {
                hosts.extend(self.expand("after", std::slice::from_ref(name))?);
            }
        }
        Ok(hosts)
    }

    fn check_aliases(&self, file: &SystemFile) -> Result<(), Invalid> {
        let mut taken = BTreeSet::new();
        for (section, name, host) in file.host_tables() {
            for alias in host.aliases.iter() {
                let problem = if !is_domain(alias) {
                    "is not a DNS name in lower case, such as `api.example.com`"
                } else if alias == "localhost" || is_inspector(alias) {
                    "is reserved"
                } else if self.hosts.contains_key(alias) || !taken.insert(alias) {
                    "is already the name of a host"
                } else {
                    continue;
                };
                let message = format!("`aliases`: `{}` {problem}", alias.escape_debug());
                return Err(Invalid::at("aliases", message).within(name).within(section));
            }
        }
        Ok(())
    }

    fn check_start_order(&self, file: &SystemFile) -> Result<(), Invalid> {
        let mut waiting = Vec::new();
        for (section, name, host) in file.host_tables() {
            let after = self
                .expand("after", &host.after)
                .map_err(|error| error.within(name).within(section))?;
            waiting.push((section, name, after));
        }
        let mut started = BTreeSet::new();
        while let Some(next) =
            waiting.iter().position(|(.., after)| after.iter().all(|host| started.contains(host)))
        {
            started.extend(self.replicas(waiting.remove(next).1).iter().map(String::as_str));
        }
        waiting.first().map_or(Ok(()), |(section, name, _)| {
            let message = format!("`{name}` can never start, because `after` leads into a cycle");
            Err(Invalid::at("after", message).within(name).within(section))
        })
    }
}

/// Resolvers would take a name that ends with a number for an address.
pub(super) fn is_domain(name: &str) -> bool {
    let is_label = |label: &str| {
        (1..64).contains(&label.len())
            && label.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_'))
    };
    let last = name.rsplit('.').next().unwrap_or_default();
    name.len() <= 253 && name.split('.').all(is_label) && last.parse::<u64>().is_err()
}
