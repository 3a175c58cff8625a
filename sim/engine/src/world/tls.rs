//! Hosts whose clients may use TLS, and the findings about clients that cannot.

use std::sync::Arc;

use super::engine::Core;
use super::{RunEnd, World};
use crate::kernel::socket::tls::{TlsEnd, TlsOutcome, TlsServer, TlsServers, TlsTerminator};

/// The file in which a sandbox has the certificate authority.
pub const TLS_AUTHORITY_PATH: &str = "/etc/holdover-ca.pem";

const HANDSHAKE_RULE: &str = "tls-handshake";

impl World {
    /// Lets the clients of the host `name` use TLS. The host receives plaintext on the same port, or on
    /// port 80 for 443, so labels and request faults apply. Plaintext clients keep working.
    ///
    /// `terminator` is `holdover_tls::Tls`. Its certificate covers the host's name, aliases and
    /// addresses. Programs and isolated hosts that start after this call trust it. A client that
    /// rejects it breaks the rule `tls-handshake`.
    ///
    /// # Panics
    ///
    /// Panics if the host is unknown.
    pub fn tls(&mut self, name: &str, terminator: impl TlsTerminator + 'static) {
        let core = &mut *self.core.borrow_mut();
        let host = core.host_of(name);
        core.accept_tls(host, Arc::new(terminator));
    }

    /// A sentence about a client that has closed all its TLS connections to a host unused, before any
    /// fault. Node rejects a certificate in this way, but so does a check that only connects.
    #[doc(hidden)]
    pub fn tls_advice(&self) -> Option<String> {
        let core = self.core.borrow();
        let (&(client, server), _) = core.network.tls_use.iter().find(|(_, is_used)| !**is_used)?;
        Some(format!(
            "{} closed its TLS connection to {} without a request. If it rejected the certificate, {}.",
            core.hosts[client].name,
            core.hosts[server].name,
            core.trust_remedy(client)
        ))
    }
}

impl Core {
    pub(super) fn accept_tls(&mut self, host: usize, terminator: Arc<dyn TlsTerminator>) {
        self.network.terminators.insert(host, terminator);
        self.publish_tls_servers();
    }

    /// Updates all sockets after a change of the hosts or their names.
    pub(super) fn publish_tls_servers(&mut self) {
        if self.network.terminators.is_empty() {
            return;
        }
        let mut servers = TlsServers::new();
        for (&host, terminator) in &self.network.terminators {
            let aliases =
                self.network.aliases.iter().filter(|(_, alias)| alias.hosts.contains(&host));
            // A forwarded port has the names of localhost.
            let own = [&*self.hosts[host].name, "localhost", "127.0.0.1", "::1"];
            let addresses = self.hosts[host].sockets.addresses();
            let names = (own.into_iter().map(String::from))
                .chain(aliases.map(|(name, _)| name.clone()))
                .chain(addresses.iter().map(ToString::to_string));
            let server = TlsServer { host, names: names.collect(), terminator: terminator.clone() };
            servers.extend(addresses.iter().map(|address| (*address, server.clone())));
        }
        for host in &mut self.hosts {
            host.sockets.tls_servers.clone_from(&servers);
        }
    }

    #[cold]
    pub(super) fn collect_tls_outcomes(&mut self, client: usize) {
        for (server, outcome) in std::mem::take(&mut self.hosts[client].sockets.tls_outcomes) {
            let name = &self.hosts[server].name;
            let explanation = match outcome {
                TlsOutcome::Used => {
                    self.network.tls_use.insert((client, server), true);
                    continue;
                }
                TlsOutcome::Unused if self.history.fired.is_empty() => {
                    self.network.tls_use.entry((client, server)).or_insert(false);
                    continue;
                }
                TlsOutcome::Unused | TlsOutcome::Ended(TlsEnd::Closed) => continue,
                TlsOutcome::Ended(TlsEnd::Rejected(alert)) => format!(
                    "it rejected the simulated certificate of {name} ({alert}); {}",
                    self.trust_remedy(client)
                ),
                TlsOutcome::Ended(TlsEnd::Incompatible(reason)) => {
                    format!("its TLS settings do not match those of {name}: {reason}")
                }
            };
            // The finding needs no further advice.
            self.network.tls_use.insert((client, server), true);
            if !self.ending.is_accepted(HANDSHAKE_RULE) {
                let host = self.hosts[client].name.to_string();
                self.ending.fail(RunEnd::Broken { host, rule: HANDSHAKE_RULE.into(), explanation });
            }
        }
    }

    fn trust_remedy(&self, client: usize) -> String {
        if self.hosts[client].is_guest {
            format!(
                "give it {TLS_AUTHORITY_PATH} as its CA file, or make it use the system's roots \
                 instead of pinned or compiled-in ones"
            )
        } else {
            "add `holdover_tls::authority_pem()` to its roots".into()
        }
    }
}
