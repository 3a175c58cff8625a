//! The part of a fault model that concerns [proxy faults](ProxyFault).

use std::collections::BTreeSet;

use holdover_standin::WebhookStyle;

use crate::fault::{OutageKind, ProxyFault, ProxyFaultKind};

/// The listed and excluded proxy faults. Kinds are kept by name, so their status is ignored.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct ProxyModel {
    /// Those that remain if the faults are limited to a list.
    pub(super) listed: BTreeSet<&'static str>,
    exclusions: Vec<Exclusion>,
    /// Hosts whose incoming connections stand for pipes.
    pub(super) stdio_servers: BTreeSet<String>,
    /// The stand-ins that send each webhook once.
    single_senders: BTreeSet<String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Exclusion {
    /// `None` for every host.
    host: Option<String>,
    names: BTreeSet<&'static str>,
    /// Whether the host's own requests are not covered.
    is_inbound: bool,
}

impl ProxyModel {
    pub(super) fn exclude(
        &mut self,
        host: Option<&str>,
        kinds: impl IntoIterator<Item = ProxyFaultKind>,
    ) {
        let names: BTreeSet<_> = kinds.into_iter().map(ProxyFaultKind::name).collect();
        if !names.is_empty() {
            self.exclusions.push(Exclusion {
                host: host.map(str::to_owned),
                names,
                is_inbound: false,
            });
        }
    }

    /// No request reaches a stand-in twice, and its webhooks have only the faults that their provider mends.
    pub(super) fn spare_stand_in(&mut self, host: &str, webhooks: Option<WebhookStyle>) {
        let names = [ProxyFaultKind::DuplicateRequest.name()].into();
        self.exclusions.push(Exclusion {
            host: Some(host.into()),
            names,
            is_inbound: webhooks.is_some(),
        });
        if webhooks.is_some_and(|style| !style.repeats()) {
            self.single_senders.insert(host.into());
        }
    }

    /// The assumption that no request of this host is lost or repeated, if there is one.
    pub(super) fn single_delivery(&self, host: &str) -> Option<String> {
        self.single_senders.contains(host).then(|| format!("{host} delivers each webhook once"))
    }

    /// Whether this kind is allowed on any host.
    pub(super) fn has(&self, kind: ProxyFaultKind) -> bool {
        let mut general = self.exclusions.iter().filter(|exclusion| exclusion.host.is_none());
        !general.any(|exclusion| exclusion.covers(kind))
    }

    /// Returns the assumption that a fault violates.
    pub(super) fn violated_by(
        &self,
        ProxyFault { from, to, kind, .. }: &ProxyFault,
    ) -> Option<String> {
        if self.stdio_servers.contains(to) {
            return Some(format!("{to} is reached over stdio, without a proxy"));
        }
        if let Some(assumption) = self.single_delivery(from) {
            return Some(assumption);
        }
        let applies = |exclusion: &&Exclusion| {
            exclusion.covers(*kind)
                && exclusion
                    .host
                    .as_ref()
                    .is_none_or(|host| host == from && !exclusion.is_inbound || host == to)
        };
        self.exclusions.iter().find(applies).map(Exclusion::describe)
    }

    pub(super) fn assumptions(&self) -> impl Iterator<Item = String> {
        let single = self.single_senders.iter().filter_map(|host| self.single_delivery(host));
        self.exclusions.iter().map(Exclusion::describe).chain(single)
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
            Some(host) if self.is_inbound => format!("requests to {host} are exempt from {names}"),
            Some(host) => format!("{host} is exempt from {names}"),
            None => format!("faults exclude {names}"),
        }
    }
}
