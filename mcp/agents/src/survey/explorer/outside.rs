//! Finds the writes that each tool sends to stand-ins, and the requests that are no tool's effect.

use std::collections::BTreeSet;

use holdover::stand_in::Role as RequestRole;
use holdover::time::sleep;
use holdover_history::OutsideWrite;
use holdover_history::rules::marked::Mark;

use super::Explorer;
use crate::call::Call;
use crate::link::Exchange;
use crate::placeholder::CallId;
use crate::snapshot::{SETTLE, Snapshot};
use crate::survey::findings::{Repeat, Usage};
use crate::survey::traffic::Operation;
use crate::tool::{Role, Tool};
use crate::words;

/// These make a tool look like a reader, but not in `log_time`, `check_in` or `return_order`.
const AMBIGUOUS_VERBS: &str = "log check return status";

fn operations(writes: &[OutsideWrite]) -> BTreeSet<Operation> {
    writes.iter().map(Operation::of).collect()
}

impl Explorer {
    /// Reads the state. A discovered reader that asks a stand-in is dropped, because it would only show guesses.
    pub(super) async fn read(&mut self, read: &Call) -> Snapshot {
        let start = self.traffic.log().requests.len();
        let snapshot = Snapshot::read(&mut self.agent, read).await;
        let has_asked = (self.traffic.log().requests[start..].iter())
            .any(|(_, request)| matches!(request.role, RequestRole::Read | RequestRole::Exempt));
        if has_asked && self.readers.iter().any(|(tool, _)| tool.name() == read.tool) {
            self.unstable.insert(read.tool.clone());
        }
        snapshot
    }

    /// Whether a stand-in has stored one of the call's unique strings.
    pub(super) fn has_written_outside(&self, id: CallId) -> bool {
        self.traffic.log().writes.iter().any(|one| CallId::all_of(one).contains(&id))
    }

    /// Notes a tool's last request from `start` on, if its response was a guess.
    pub(super) fn note_guess(&mut self, tool: &str, start: usize) {
        if let Some((operation, answered)) = self.traffic.log().requests[start..].last()
            && let Some(body) = &answered.guess
        {
            let response = format!("{} {body}", answered.status);
            self.survey.guesses.insert(tool.into(), (operation.clone(), response));
        }
    }

    pub(super) async fn find_outside_writes(&mut self) {
        if self.traffic.log().writes.is_empty() {
            return;
        }
        // Telemetry, and searches that the stand-in does not recognise.
        let mut incidental = BTreeSet::new();
        for (index, usage) in self.survey.usages.clone().into_iter().enumerate() {
            let Some((writes, repeat)) = self.outside_writes_of(&usage.call).await else {
                continue;
            };
            if self.is_certain_reader(&usage) {
                incidental.extend(writes);
            } else {
                let usage = &mut self.survey.usages[index];
                (usage.outside_writes, usage.repeated_writes) = (writes, repeat);
            }
        }
        for outside in &self.traffic.log().writes {
            let operation = &Operation::of(outside);
            let write = &outside.write;
            // A session or a report that the server sends at its start, or on a timer.
            let is_of_tool = |usage: &Usage| usage.outside_writes.contains(operation);
            if CallId::all_of(outside).is_empty() && !self.survey.usages.iter().any(is_of_tool) {
                incidental.insert(operation.clone());
            }
            let has_data = write.parameters.values().any(|value| CallId::is_any_in(value));
            if has_data && write.updated_object().is_some() {
                self.survey.updates.insert(operation.clone());
            }
            self.survey.has_keys |= write.key.is_some();
        }
        // The user's routes decide for themselves.
        for (operation, _) in
            self.traffic.log().requests.iter().filter(|(_, one)| one.route.is_some())
        {
            incidental.remove(operation);
        }
        for usage in &mut self.survey.usages {
            usage.outside_writes = &usage.outside_writes - &incidental;
            if !usage.repeated_writes.is_disjoint(&usage.outside_writes) {
                usage.repeat = Repeat::Adds;
            }
        }
        self.survey.incidental = incidental;
    }

    fn is_certain_reader(&self, usage: &Usage) -> bool {
        let tool = &usage.call.tool;
        let is_ambiguous =
            words::of_name(tool).iter().any(|word| words::is_among(word, AMBIGUOUS_VERBS));
        usage.role == Role::Reader
            && (!is_ambiguous
                || self.listing.tool(tool).and_then(Tool::read_only_hint) == Some(true))
    }

    /// The writes that two calls both make, and the effects of repeating the second.
    async fn outside_writes_of(
        &mut self,
        planned: &Call,
    ) -> Option<(BTreeSet<Operation>, BTreeSet<Operation>)> {
        let first = self.prepare_alone(planned).await?;
        let first = self.send_and_settle(first).await;
        if first.is_empty() {
            return None;
        }
        let exchange = self.prepare_alone(planned).await?;
        let second = self.send_and_settle(exchange.clone()).await;
        let mut repeated = self.send_and_settle(exchange).await;
        repeated.retain(|one| one.write.is_effect());
        Some((&operations(&first) & &operations(&second), operations(&repeated)))
    }

    /// Creates the records that a call needs, and waits until the writes for those have ended.
    async fn prepare_alone(&mut self, planned: &Call) -> Option<Exchange> {
        self.perform_sources(planned).await.ok()?;
        if self.role(&planned.tool) != Role::Reader {
            self.unused.clear();
        }
        sleep(SETTLE).await;
        self.prepare(planned).ok()
    }

    async fn send_and_settle(&mut self, exchange: Exchange) -> Vec<OutsideWrite> {
        let traffic = self.traffic.clone();
        let call = async {
            // A refused call may have written too.
            let _ = self.send(exchange).await;
            sleep(SETTLE).await;
        };
        traffic.writes_during(call).await.1
    }
}
