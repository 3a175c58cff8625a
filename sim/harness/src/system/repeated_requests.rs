//! The clients whose requests holdover sends again after recovery: their reads, and the writes that failed.

use std::collections::BTreeSet;

use holdover_history::state::read_back::Readers;
use serde_json::Value;

use super::any::AnySystem;
use super::environment::ClientChoices;
use super::roster::Roster;

pub(crate) struct RepeatedRequests {
    pub(crate) read_back: Readers,
    /// The clients whose failed writes are sent again.
    pub(crate) retried_clients: BTreeSet<String>,
}

impl AnySystem {
    /// Every client's requests are repeated by default if the system [is compared](Self::is_compared).
    pub(crate) fn repeated_requests(&self, roster: &Roster, work: &Value) -> RepeatedRequests {
        let ClientChoices { mut read_back, not_read_back, mut retried, not_retried } =
            self.environment().clients;
        if self.is_compared(roster, work) && !self.has_agents() {
            for client in &roster.clients {
                read_back.entry(client.clone()).or_default();
                retried.insert(client.clone());
            }
        }
        read_back.retain(|client, _| !not_read_back.contains(client));
        retried.retain(|client| !not_retried.contains(client));
        RepeatedRequests { read_back, retried_clients: retried }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stand_in::StandIn;
    use crate::system::{Environment, SystemBuilder, system};

    /// The clients that are read back, and those that try again.
    fn clients(system: SystemBuilder) -> (Vec<String>, Vec<String>) {
        let system = AnySystem::from(system);
        let work = system.simplest();
        let repeated = system.repeated_requests(&system.roster(&work), &work);
        (repeated.read_back.into_keys().collect(), repeated.retried_clients.into_iter().collect())
    }

    #[test]
    fn a_compared_system_repeats_requests_unless_a_client_is_exempt() {
        let shop = || {
            system("shop", |world| {
                world.host("web", || async {});
                world.client("ann", || async {});
                world.client("bob", || async {});
            })
        };
        let (ann, bob) = (|| "ann".to_owned(), || "bob".to_owned());
        assert_eq!(clients(shop()), (vec![], vec![]));
        let asked = Environment::default().with_read_back("ann");
        assert_eq!(clients(shop().environment(asked)), (vec![ann()], vec![]));

        let compared = || shop().stand_in(StandIn::new("api"));
        assert_eq!(clients(compared()), (vec![ann(), bob()], vec![ann(), bob()]));
        let exempt =
            Environment::default().without_read_back("ann").without_retries_of_failed_writes("bob");
        assert_eq!(clients(compared().environment(exempt)), (vec![bob()], vec![ann()]));
    }
}
