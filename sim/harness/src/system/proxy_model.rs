//! The part of a fault model that concerns [proxy faults](ProxyFault).
//!
//! The released assumptions list `FaultKind`s, which cannot name these faults.

use std::collections::BTreeSet;

use crate::fault::{OutageKind, ProxyFault, ProxyFaultKind};

/// The enabled and excluded proxy faults. Kinds are kept by name, so their status is ignored.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct ProxyModel {
    pub(super) enabled: BTreeSet<&'static str>,
    exclusions: Vec<Exclusion>,
    /// Hosts whose incoming connections stand for pipes.
    pub(super) stdio_servers: BTreeSet<String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Exclusion {
    /// `None` for every host.
    host: Option<String>,
    names: BTreeSet<&'static str>,
}

impl ProxyModel {
    pub(super) fn exclude(
        &mut self,
        host: Option<&str>,
        kinds: impl IntoIterator<Item = ProxyFaultKind>,
    ) {
        let names: BTreeSet<_> = kinds.into_iter().map(ProxyFaultKind::name).collect();
        if !names.is_empty() {
            self.exclusions.push(Exclusion { host: host.map(str::to_owned), names });
        }
    }

    /// Whether this kind is allowed on any host.
    pub(super) fn has(&self, kind: ProxyFaultKind) -> bool {
        let mut general = self.exclusions.iter().filter(|exclusion| exclusion.host.is_none());
        self.enabled.contains(kind.name()) && !general.any(|exclusion| exclusion.covers(kind))
    }

    /// Returns the assumption that a fault violates, other than not being enabled.
    pub(super) fn violated_by(
        &self,
        ProxyFault { from, to, kind, .. }: &ProxyFault,
    ) -> Option<String> {
        if self.stdio_servers.contains(to) {
            return Some(format!("{to} is reached over stdio, without a proxy"));
        }
        let applies = |exclusion: &&Exclusion| {
            exclusion.covers(*kind)
                && exclusion.host.as_ref().is_none_or(|host| host == from || host == to)
        };
        self.exclusions.iter().find(applies).map(Exclusion::describe)
    }

    pub(super) fn assumptions(&self) -> impl Iterator<Item = String> {
        self.exclusions.iter().map(Exclusion::describe)
    }
}

impl Exclusion {
    fn covers(&self, kind: ProxyFaultKind) -> bool {
        use ProxyFaultKind::{DuplicateRequest, HttpErrorAfter, HttpErrorBefore};
        let parts: &[_] = match kind {
            // A server that never receives a request twice does not receive it at once, or after a crash.
            ProxyFaultKind::ConcurrentRequest | ProxyFaultKind::RetryRequest => &[DuplicateRequest],
            ProxyFaultKind::Outage(outage) => match outage.kind {
                OutageKind::Errors | OutageKind::Timeouts | OutageKind::Silence => {
                    &[HttpErrorBefore(503)]
                }
                OutageKind::ErrorsAfter | OutageKind::TimeoutsAfter => {
                    &[HttpErrorAfter(502), HttpErrorBefore(503)]
                }
                _ => &[],
            },
            _ => &[],
        };
        parts.iter().chain([&kind]).any(|part| self.names.contains(part.name()))
    }

    fn describe(&self) -> String {
        let names = self.names.iter().copied().collect::<Vec<_>>().join(", ");
        match &self.host {
            Some(host) => format!("{host} is exempt from {names}"),
            None => format!("faults exclude {names}"),
        }
    }
}
