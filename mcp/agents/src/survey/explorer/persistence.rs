//! Tests whether the state outlives a connection and a restart of the server.

use std::collections::BTreeSet;

use holdover::point::point;
use holdover::time::sleep;

use super::{Explorer, RESTART};
use crate::call::Call;
use crate::placeholder::CallId;
use crate::snapshot::{SETTLE, Snapshot};
use crate::tool::Role;
use crate::words;

impl Explorer {
    /// Finds the readers whose state belongs to a connection, or to one life of the server.
    pub(super) async fn test_persistence(&mut self) {
        let mut usages = self.known.survey.usages.clone();
        usages.retain(|usage| !usage.shown_by.is_empty());
        usages.sort_by_key(|usage| usage.role != Role::Deleter);
        let mut exchanges = Vec::new();
        for usage in usages {
            exchanges.extend(self.perform_with_sources(&usage.call).await.unwrap_or_default());
        }
        if exchanges.is_empty() || !self.options.survey.checks_state {
            return;
        }
        sleep(SETTLE).await;
        let mut expected = Vec::new();
        for (_, read) in self.known_reads(&exchanges) {
            expected.push((Snapshot::read(&mut self.agent, &read).await, read));
        }
        self.agent.disconnect().await;
        self.agent = self.listing.agent(&self.options, self.options.servers.len() - 1);
        sleep(SETTLE).await;
        self.known.survey.per_connection = self.readers_without(&expected).await;
        if !self.options.survey.starts_per_connection {
            self.agent.disconnect().await;
            point(RESTART).await;
            sleep(SETTLE).await;
            self.known.survey.lost_on_restart = self.readers_without(&expected).await;
        }
    }

    /// The readers that no longer return the expected results.
    async fn readers_without(&mut self, expected: &[(Snapshot, Call)]) -> BTreeSet<String> {
        let mut readers = BTreeSet::new();
        for (before, read) in expected {
            let after = Snapshot::read(&mut self.agent, read).await;
            let [old, new] = [before, &after].map(|one| CallId::mentioned_in(&one.text));
            if old != new || old.is_empty() && !words::are_permuted(&before.text, &after.text) {
                readers.insert(read.tool.clone());
            }
        }
        readers
    }
}
