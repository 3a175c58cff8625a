//! What can be read from a run in progress: its history, its rows and the means to make its references.

use std::sync::Arc;
use std::time::Duration;

use holdover_history::History;
use holdover_history::rows::Tables;
use holdover_history::state::read_back::Message;

use super::Execution;
use crate::check::store::{Databases, Reading};
use crate::run::Finding;
use crate::run::history::{self, is_own_call};
use crate::run::reference_plan::ReferencePlan;
use crate::run::references::{References, denial::request_triggers};
use crate::stand_in::Write;
use crate::system::references::Observation;
use crate::world::{RunEnd, World};

impl<'a> Execution<'a> {
    pub(in crate::run) fn references(&self) -> References<'a> {
        let references = References::new(self.system, self.plan, self.policy, self.world.pulse());
        References { hosts: self.world.hosts(), skips: self.interludes.skips.clone(), ..references }
    }

    /// Whether a stand-in has received more than plain reads.
    pub(in crate::run) fn has_outside_write(&self) -> bool {
        self.sights.borrow().has_unwatched_request()
            || self.world.records().iter().any(|record| record.event.get::<Write>().is_some())
    }

    /// The run up to now.
    pub(in crate::run) fn history(&self) -> History {
        let mut history = history::of(
            &self.world,
            &self.triage.calls(),
            &self.sights.borrow(),
            &self.settings.stand_ins,
            &self.webhook_sources,
            self.settings.databases.iter().flat_map(Databases::file_writes).collect(),
            self.has_failed_client(),
        );
        for call in &mut history.operations {
            if let Some(plain) = Message::uncompressed(&call.returned) {
                call.returned = vec![plain];
            }
        }
        history
    }

    pub(in crate::run) fn history_with_latest_rows(&self) -> History {
        let mut history = self.history();
        if let Some(tables) = &self.latest_tables {
            history.set_tables(tables.clone());
        }
        history
    }

    /// It may wait for the system's next timer.
    pub(in crate::run) fn read_rows(&mut self) -> Result<Reading, Finding> {
        self.read_rows_after(|_| RunEnd::Idle)
    }

    pub(in crate::run) fn read_rows_promptly(&mut self) -> Result<Reading, Finding> {
        self.read_rows_after(|world| world.run_for(Duration::ZERO))
    }

    /// `start` advances the world once the reader's host exists.
    fn read_rows_after(
        &mut self,
        start: impl FnOnce(&mut World) -> RunEnd,
    ) -> Result<Reading, Finding> {
        let settings = std::rc::Rc::clone(&self.settings);
        let Some(databases) = &settings.databases else {
            // A race is judged only if no table is left unread.
            return Ok(Reading {
                tables: settings.has_state().then(Tables::default),
                ..Reading::default()
            });
        };
        let reader = databases.start_reading(&mut self.world);
        self.advance(start)?;
        self.advance(|world| reader.wait(world))?;
        let reading = databases.finish_reading(&reader, &self.world);
        self.latest_tables.clone_from(&reading.tables);
        Ok(reading)
    }

    /// Waits for the jobs of a reference, and takes its history.
    pub(in crate::run) fn collect(
        &mut self,
        recipe: &ReferencePlan,
        observation: &mut Observation,
    ) -> Result<(), Finding> {
        self.fast_forward()?;
        let result = recipe.skips.iter().try_for_each(|skip| self.skip(*skip)).and_then(|()| {
            let wait = recipe.wait.max(recipe.until.saturating_sub(self.world.now()));
            self.advance(|world| world.wait_for(wait))
        });
        observation.settled_at = self.settled_at;
        observation.secrets = self.world.secrets();
        observation.calls = self.triage.labelled_calls();
        observation.calls.retain(is_own_call);
        if self.world.has_failed_client() && recipe.denials.is_empty() && recipe.timetable.is_none()
        {
            let broken = crate::rule::Broken::new(crate::world::CLIENT_SUCCEEDS, "a client failed");
            return Err(Finding::Broken(broken));
        }
        // Hosts with plain timers can use up the step limit in a long wait.
        if matches!(result, Ok(()) | Err(Finding::OutOfSteps { .. })) {
            let mut history = self.history();
            if let Ok(reading) = self.read_rows() {
                if let Some(tables) = reading.tables {
                    history.set_tables(tables);
                }
                observation.store_facts = reading.facts;
            }
            observation.has_databases = self.settings.has_rows();
            observation.anchors = self.triage.anchors();
            observation.triggers = request_triggers(&history, &observation.anchors);
            observation.history = Some(Arc::new(history));
        }
        result
    }
}
