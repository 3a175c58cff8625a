//! Keeps a run from being compared with references that were read from other servers.
//!
//! After a failover, the former primary lacks the later writes, although no work is lost. A server cannot say whether
//! it has been replaced, so a primary counts only while a replica follows it, as one does without faults.

use super::{Reading, Source};
use crate::stand_in::facts::{Fact, Facts, ServerState};

impl Reading {
    pub(super) fn note_server(&mut self, source: Source, state: ServerState) {
        self.facts.insert((source.host, String::new(), Fact::Server(state)));
    }

    /// Discards the tables unless each server is in the state that it has among the `usual` facts of a fault-free run.
    /// Returns the facts that say why there are no tables, if faults are the cause.
    pub(crate) fn require_usual_servers(&mut self, usual: &Facts) -> Facts {
        let mut facts = Facts::new();
        for (host, _, fact) in self.facts.symmetric_difference(usual) {
            let reason = match fact {
                Fact::UnreadRows { reason } if self.tables.is_none() => reason.clone(),
                Fact::Server(ServerState::RefusesLogin { reason }) => reason.clone(),
                Fact::Server(ServerState::Primary | ServerState::Replica) => {
                    "its replication had changed, as after a failover".into()
                }
                _ => continue,
            };
            facts.insert((host.clone(), String::new(), Fact::UnreadAfterFaults { reason }));
        }
        if !facts.is_empty() {
            self.tables = None;
        }
        facts
    }
}

#[cfg(test)]
mod tests {
    use holdover_history::rows::Tables;

    use super::*;

    #[test]
    fn rows_count_only_while_the_replica_follows_its_primary() {
        let usual = Facts::from([("db".into(), String::new(), Fact::Server(ServerState::Primary))]);
        for (facts, is_compared) in [(usual.clone(), true), (Facts::new(), false)] {
            let mut reading = Reading { tables: Some(Tables::default()), facts };
            assert_eq!(reading.require_usual_servers(&usual).is_empty(), is_compared);
            assert_eq!(reading.tables.is_some(), is_compared);
        }
    }
}
