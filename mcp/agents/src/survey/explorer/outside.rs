//! Finds the writes that each tool sends to stand-ins, and the requests that are no tool's effect.

use std::collections::BTreeSet;
use std::time::Duration;

use holdover::time::sleep;
use holdover_engine::world::{nanoseconds, since_start};
use holdover_harness::stand_in::Role as RequestRole;
use holdover_history::OutsideWrite;
use holdover_history::rules::marked::Mark;

use super::{Explorer, Knowledge};
use crate::call::Call;
use crate::link::Exchange;
use crate::placeholder::CallId;
use crate::snapshot::{SETTLE, Snapshot};
use crate::survey::findings::{Repeat, Survey, Usage};
use crate::survey::learning::is_instructive;
use crate::survey::traffic::{JOB_TIME_MAX, Operation};
use crate::tool::{Role, Tool};
use crate::words;

/// These make a tool look like a reader, but not in `log_time`, `check_in` or `return_order`.
const AMBIGUOUS_VERBS: &str = "log check return status";

fn operations<'a>(writes: impl IntoIterator<Item = &'a OutsideWrite>) -> BTreeSet<Operation> {
    writes.into_iter().map(Operation::of).collect()
}

impl Explorer {
    /// Reads the state. A discovered reader that asks a stand-in is dropped, because it would only show guesses.
    pub(super) async fn read(&mut self, read: &Call) -> Snapshot {
        let start = self.traffic.log().requests.len();
        let snapshot = Snapshot::read(&mut self.agent, read).await;
        let has_asked = (self.traffic.log().requests[start..].iter())
            .any(|(_, request)| matches!(request.role, RequestRole::Read | RequestRole::Exempt));
        if has_asked && self.known.readers.iter().any(|(tool, _)| tool.name() == read.tool) {
            self.known.unstable.insert(read.tool.clone());
        }
        snapshot
    }

    /// Whether a stand-in has stored one of the call's unique strings.
    pub(super) fn has_written_outside(&self, id: CallId) -> bool {
        self.traffic.log().writes.iter().any(|one| CallId::all_of(one).contains(&id))
    }

    /// Notes a tool's last request from `start` on, if its response was a guess.
    pub(super) fn note_guess(&mut self, call: &Call, start: usize, error: Option<&str>) {
        if let Some((operation, answered)) = self.traffic.log().requests[start..].last()
            && let Some(body) = &answered.guess
        {
            let response = format!("{} {body}", answered.status);
            self.known.survey.guesses.insert(call.tool.clone(), (operation.clone(), response));
            if error.is_some_and(|error| is_instructive(answered, error)) {
                self.known
                    .survey
                    .instructive_calls
                    .entry(call.tool.clone())
                    .or_insert_with(|| call.clone());
            }
        }
    }

    /// Finds the writes of the usages from this index on.
    pub(super) async fn find_outside_writes(&mut self, first_usage: usize) {
        self.watch_for(JOB_TIME_MAX / 2).await;
        let idle_from = self.traffic.log().writes.len();
        self.watch_for(JOB_TIME_MAX / 2).await;
        let is_periodic = |write: &&OutsideWrite| CallId::all_of(write).is_empty();
        let periodic =
            operations(self.traffic.log().writes[idle_from..].iter().filter(is_periodic));
        self.known.survey.incidental.extend(periodic);
        let has_writes = !self.traffic.log().writes.is_empty();
        for index in first_usage..self.known.survey.usages.len() {
            let usage = self.known.survey.usages[index].clone();
            self.known.survey.usages[index].key_argument =
                self.key_argument(&usage.call, &usage.call, &[]);
            if has_writes {
                self.find_writes_of(index, &usage).await;
            }
        }
        let log = self.traffic.log();
        for outside in &log.writes {
            let operation = Operation::of(outside);
            let write = &outside.write;
            if CallId::all_of(outside).is_empty() {
                self.known.unmarked.insert(operation.clone());
            }
            let has_data = write.parameters.values().any(|value| CallId::is_any_in(value));
            if has_data && write.updated_object().is_some() {
                self.known.survey.updates.insert(operation.clone());
            }
            if write.key.is_some() {
                self.known.survey.keyed.insert(operation);
            }
        }
        let routed = log.requests.iter().filter(|(_, answered)| answered.route.is_some());
        self.known.routed.extend(routed.map(|(operation, _)| operation.clone()));
    }

    fn is_certain_reader(&self, usage: &Usage) -> bool {
        let tool = &usage.call.tool;
        let is_ambiguous =
            words::of_name(tool).iter().any(|word| words::is_among(word, AMBIGUOUS_VERBS));
        usage.role == Role::Reader
            && (!is_ambiguous
                || self.listing.tool(tool).and_then(Tool::read_only_hint) == Some(true))
    }

    /// Finds the writes that two calls both make, and the effects of repeating the second.
    async fn find_writes_of(&mut self, index: usize, usage: &Usage) -> Option<()> {
        let is_reader = self.is_certain_reader(usage);
        let may_queue = self.known.survey.has_jobs && !is_reader;
        let exchange = self.prepare_alone(&usage.call).await?;
        let pause = if may_queue { JOB_TIME_MAX } else { SETTLE };
        let (answered_ns, first) = self.send_and_settle(exchange, pause, 0).await;
        let usual = operations(&first);
        if usual.is_empty() {
            return None;
        }
        let mut late = first.iter().filter(|write| write.at_ns > answered_ns).collect::<Vec<_>>();
        late.retain(|write| !self.known.survey.incidental.contains(&Operation::of(write)));
        if may_queue && let Some(last) = late.last() {
            let delay = Duration::from_nanos(last.at_ns - answered_ns);
            self.known.survey.job_delay = self.known.survey.job_delay.max(delay);
        }
        let count = if may_queue && !late.is_empty() { usual.len() } else { 0 };
        let pause = self.known.survey.job_time();
        let exchange = self.prepare_alone(&usage.call).await?;
        let (_, second) = self.send_and_settle(exchange.clone(), pause, count).await;
        let (_, repeated) = self.send_and_settle(exchange.clone(), pause, 0).await;
        let writes = &usual & &operations(&second);
        if is_reader {
            // Telemetry, and searches that the stand-in does not recognise.
            self.known.survey.incidental.extend(writes);
            return None;
        }
        let key_argument = self.key_argument(&usage.call, &exchange.call, &second);
        let usage = &mut self.known.survey.usages[index];
        usage.key_argument = key_argument;
        usage.is_deferred =
            may_queue && late.iter().any(|one| writes.contains(&Operation::of(one)));
        usage.outside_writes = writes;
        usage.repeated_writes = operations(repeated.iter().filter(|one| one.write.is_effect()));
        self.find_outside_contender(index, &exchange.call, &second).await;
        Some(())
    }

    /// Creates the records that a call needs, and waits until the writes for those have ended.
    async fn prepare_alone(&mut self, planned: &Call) -> Option<Exchange> {
        self.perform_sources(planned).await.ok()?;
        if self.role(&planned.tool) != Role::Reader {
            self.unused.clear();
        }
        sleep(self.known.survey.job_time()).await;
        self.prepare(planned).ok()
    }

    /// Returns the time of the response, and the writes of a call that is expected to make `count`.
    async fn send_and_settle(
        &mut self,
        exchange: Exchange,
        pause: Duration,
        count: usize,
    ) -> (u64, Vec<OutsideWrite>) {
        let traffic = self.traffic.clone();
        let total = traffic.log().writes.len() + count;
        let call = async {
            // A refused call may have written too.
            let _ = self.send(exchange).await;
            let answered_ns = nanoseconds(since_start().unwrap_or_default());
            self.traffic.await_writes(pause, total).await;
            answered_ns
        };
        traffic.writes_during(call).await
    }
}

impl Knowledge {
    /// Takes the requests that are no tool's effect out of the usages.
    pub(super) fn drop_incidental_writes(&mut self) {
        let Survey { usages, incidental, .. } = &mut self.survey;
        // A session or a report that the server sends at its start, or on a timer.
        let is_of_no_tool = |operation: &&Operation| {
            usages.iter().all(|one| !one.outside_writes.contains(operation))
        };
        incidental.extend(self.unmarked.iter().filter(is_of_no_tool).cloned());
        // The user's routes decide for themselves.
        *incidental = &*incidental - &self.routed;
        for usage in usages {
            usage.outside_writes = &usage.outside_writes - incidental;
            if !usage.repeated_writes.is_disjoint(&usage.outside_writes) {
                usage.repeat = Repeat::Adds;
            }
        }
    }
}
