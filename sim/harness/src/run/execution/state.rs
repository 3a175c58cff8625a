//! Reads the [state](holdover_history::state) of a run: sends the reads of its tests again, and takes its keys and files.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;

use holdover_history::state::read_back::{Exchange, Message, Model, probe};
use holdover_history::state::{Source, State};
use holdover_history::{History, HostKind};

use super::Execution;
use crate::check::store::Records;
use crate::database::Database;
use crate::run::history::{is_own_call, replicas};
use crate::run::reference_plan::ReferencePlan;
use crate::stand_in::facts::{Fact, Facts};
use crate::system::references::Observation;
use crate::wire::{Call, http1};
use crate::world::nanoseconds;

/// A state, with what a summary says about its reading.
pub(in crate::run) struct StateReading {
    pub(in crate::run) state: State,
    facts: Facts,
    /// The entries of the settings that name some record.
    used_entries: BTreeSet<String>,
}

impl Execution<'_> {
    /// See [`holdover_history::check::Run::may_have_state`].
    pub(in crate::run) fn may_have_state(&self, history: impl FnOnce() -> Arc<History>) -> bool {
        let settings = &self.settings;
        let has_sent = |history: Arc<History>| {
            history.operations.iter().any(|call| {
                call.request.is_some()
                    && call.delivery.store.is_none()
                    && settings.read_back.contains_key(&*call.host.name)
                    && call.peer.as_ref().is_some_and(|peer| peer.kind == HostKind::Server)
            })
        };
        settings.has_state()
            && !self.was_quiet()
            // A server that has fetched something may have lost its only file.
            && (!settings.stand_ins.is_empty()
                || settings.read_back.values().any(|further| !further.is_empty())
                || Records::may_exist(&self.world, &settings.record_stores)
                || has_sent(history()))
    }

    /// The HTTP/1 requests in `history` of the clients that are read back.
    fn exchanges(&self, history: &History) -> Vec<Exchange> {
        let is_wanted = |call: &Call| {
            call.protocol == Some(&http1::PROTOCOL)
                && self.settings.read_back.contains_key(&*call.client)
        };
        let calls = self.triage.calls();
        let own = calls.iter().filter(|call| is_own_call(call)).zip(&history.operations);
        let exchanges = own.enumerate().filter_map(|(index, (call, operation))| {
            let server = operation.peer.as_ref().filter(|peer| peer.kind == HostKind::Server)?;
            let is_copy = call.packets.is_none() && !call.is_retry();
            let has_original =
                || calls.iter().any(|other| other.packets.is_some() && other.data == call.data);
            if !is_wanted(call) || is_copy && has_original() {
                return None;
            }
            let received =
                call.received.as_ref().and_then(|response| Message::of_response(&response.data));
            Some(Exchange {
                call: index,
                client: Arc::clone(&call.client),
                role: Arc::clone(&server.role),
                address: format!("{}:{}", server.name, call.connection.1.port()),
                label: Arc::clone(&call.request),
                request: Message::of_request(&call.data)?,
                response: call
                    .response
                    .as_ref()
                    .and_then(|response| Message::of_response(&response.data)),
                is_settled: received
                    .is_some_and(|response| !matches!(response.head.status, 408 | 429 | 500..)),
                is_retry: call.is_retry(),
            })
        });
        exchanges.collect()
    }

    /// The reads of the workload, from its first reference.
    pub(in crate::run) fn read_model(&self) -> Arc<Model> {
        let references = self.references();
        Arc::clone(&references.observe(&references.timed(0)).read_model)
    }

    /// `history` is the run up to now. `None` if the run halts.
    pub(in crate::run) fn read_state(
        &mut self,
        history: &History,
        model: &Model,
    ) -> Option<StateReading> {
        let settings = Rc::clone(&self.settings);
        let reads = model.reads(&self.exchanges(history));
        // The system's own rules expect only the workload.
        let rules = self.runner.rules.take();
        let (records, end) = Records::of_servers(
            &mut self.world,
            &settings.record_stores,
            reads,
            self.state_readings > 0,
        );
        self.state_readings += 1;
        self.runner.rules.replace(rules);
        self.advance(|_| end).ok()?;
        let mut records = records?;
        self.has_read_back |= records.all.iter().any(|record| !record.origins.is_empty());
        let to_stores = history.operations.iter().filter(|call| call.delivery.store.is_some());
        let store_roles = to_stores.filter_map(|call| Some(&*call.peer.as_ref()?.role)).collect();
        records.add_files(
            &self.world,
            &settings.record_stores,
            &store_roles,
            &settings.record_logs,
        );
        records.add_key_logs(&self.world, &settings.record_logs);
        let mut used_entries = BTreeSet::new();
        for store in self.system.stores(&self.plan.work) {
            used_entries.extend(store.select_records(&mut records.all));
        }
        let now_s = self.world.clock_range().earliest_s;
        let mut state = State::new(records.all, now_s, &replicas(&self.world.hosts()));
        state.has_redis = settings.record_stores.iter().any(Database::is_server);
        state.redis_replicas = records.replicas;
        self.latest_key_logs.clone_from(&records.key_logs);
        state.key_logs = records.key_logs;
        state.file_logs = records.file_logs;
        let mut facts = Facts::new();
        for (role, reason) in records.unlogged {
            let fact = Fact::UnreadChanges { reason: reason.into() };
            facts.insert((role.to_string(), String::new(), fact));
        }
        for (source, role, reason) in records.unread {
            facts.insert((role.to_string(), String::new(), Fact::UnreadRecords { source, reason }));
            state.unread.insert((source, role));
        }
        for store in
            settings.record_stores.iter().filter(|store| store.is_server() && store.is_read())
        {
            let is_read = !state
                .unread
                .iter()
                .any(|(source, role)| *source == Source::Key && store.has_role(role));
            for entry in store.entries().filter(|entry| is_read && !used_entries.contains(*entry)) {
                facts.insert((store.host.clone(), entry.clone(), Fact::UnknownKey));
            }
        }
        Some(StateReading { state, facts, used_entries })
    }

    /// [Probes](probe) the reads of this run's own model.
    fn writing_reads(&mut self, history: &History, model: &Model) -> BTreeSet<usize> {
        let mut writes = history.operations.iter().filter(|call| call.writes);
        if history.row_writes.is_empty() && !writes.any(|call| call.host.kind == HostKind::Server) {
            return BTreeSet::new();
        }
        let rules = self.runner.rules.take();
        let variants = probe::writing_reads(&model.repeated_reads(), &mut |reads, wait| {
            let start_ns = nanoseconds(self.world.now());
            self.advance(|world| Records::of_servers(world, &[], reads.into(), false).1).ok()?;
            self.advance(|world| world.wait_for(wait)).ok()?;
            Some((start_ns, self.history()))
        });
        self.runner.rules.replace(rules);
        variants
    }

    /// Adds the state to the history of a reference. The workload's first reference supplies its own reads.
    pub(in crate::run) fn collect_state(
        &mut self,
        recipe: &ReferencePlan,
        observation: &mut Observation,
    ) {
        let Some(history) = observation.history.as_mut().and_then(Arc::get_mut) else { return };
        if !self.settings.has_state() {
            return;
        }
        let is_model = recipe.plan == self.references().timed(0).plan
            && recipe.denials.is_empty()
            && recipe.timetable.as_ref().is_none_or(|timetable| timetable.starts.is_empty());
        let model = if is_model {
            let mut model = Model::new(history, self.exchanges(history), &self.settings.read_back);
            model.omit_writing_reads(&recipe.writing_reads);
            Arc::new(model)
        } else {
            self.read_model()
        };
        let Some(StateReading { mut state, facts, used_entries }) =
            self.read_state(history, &model)
        else {
            return;
        };
        if is_model && recipe.retries.is_empty() && !model.is_empty() {
            state.repeated = self.read_state(history, &model).map(|again| again.state.into());
        }
        if is_model && recipe.writing_reads.is_empty() {
            observation.writing_reads = self.writing_reads(history, &model);
        }
        history.state = Some(state);
        observation.read_model = model;
        observation.store_facts.extend(facts);
        observation.store_facts.retain(|(_, entry, fact)| {
            *fact != Fact::UnknownColumn || !used_entries.contains(entry)
        });
    }
}
