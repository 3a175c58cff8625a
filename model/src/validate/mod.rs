//! Trace validation, which detects a design file that does not describe the running system.
//!
//! Invariants check that a run was correct. Validation checks that the design's roles could have
//! produced it. A log contains events but not the messages that caused them, so the validator
//! generates possible inputs for each event and feeds them to the role's state machine. Each
//! resource, operation and intent is tracked separately, because a step depends on nothing else.
//!
//! ```
//! use holdover_model::design::Design;
//! use holdover_model::event::Event;
//! use holdover_model::lease::{Epoch, Lease, Timestamp};
//! use holdover_model::validate::Validation;
//!
//! let granted = |epoch| Event::LeaseGranted {
//!     lease: Lease {
//!         resource: "routes".into(),
//!         worker: "A".into(),
//!         epoch: Epoch(epoch),
//!         expires_at: Timestamp::default(),
//!     },
//!     granted_at: Timestamp::default(),
//! };
//! let mut validation = Validation::of_log(&Design::default());
//! validation.takes("authority", &granted(7))?;
//! // A restored backup has forgotten that, and the next lease has the same epoch.
//! let wrong = validation.takes("authority", &granted(7)).unwrap_err();
//! assert!(wrong.fits.iter().any(|change| change.to_string() == "authority.restore = \"as-is\""));
//! # Ok::<(), Box<holdover_model::validate::WrongStep>>(())
//! ```

mod agents;
mod authority;
mod bounded;
mod destination;
mod exercised;
mod history;
mod job;
mod ledger;
mod memory;
mod normalize;
mod play;
mod repeats;
mod search;
mod speaker;
mod worker_outputs;
mod workers;
mod wrong;

use std::collections::BTreeSet;

use exercised::Exercised;
use memory::{Host, Memory};
use repeats::Repeats;
use search::{Model, Search, Unexplained};
pub use speaker::Role;
pub use wrong::WrongStep;

use crate::design::Design;
use crate::design::change::{Change, SettingValue};
use crate::event::{Event, EventKind};
use crate::identity::AttemptId;

/// An incremental validator of a log against a design.
#[derive(Clone, Debug)]
pub struct Validation {
    model: Model,
    memory: Memory,
    /// `None` for a complete run, which has each step once.
    repeats: Option<Repeats>,
    exercised: Option<Exercised>,
    unjudged: u64,
    missing: BTreeSet<EventKind>,
}

impl Validation {
    /// Creates a validator for a production log. The log can start at any point and omit hosts or
    /// events. Events must be ordered within each host, but not between hosts. The latest claim,
    /// final status or end of a lease may be repeated.
    pub fn of_log(design: &Design) -> Self {
        Self {
            model: Model::new(design),
            memory: Memory::new(false),
            repeats: Some(Repeats::new()),
            exercised: None,
            unjudged: 0,
            missing: BTreeSet::new(),
        }
    }

    /// Creates a validator for a complete, totally ordered run, as the simulator records it. This
    /// is stricter, because earlier events must account for every input.
    pub fn of_run(design: &Design) -> Self {
        Self { memory: Memory::new(true), repeats: None, ..Self::of_log(design) }
    }

    /// Also records which settings the log [exercises](Self::exercised). This is several times
    /// slower.
    #[must_use]
    pub fn noting_what_is_exercised(mut self) -> Self {
        self.exercised = Some(Exercised::new(&self.model.design));
        self
    }

    /// Validates the next event of `host`.
    ///
    /// # Errors
    ///
    /// Returns an error if no role of the design can emit the event at this point. The state of the
    /// event's subject is then reset, so that later events are validated independently.
    pub fn takes(&mut self, host: &str, event: &Event) -> Result<(), Box<WrongStep>> {
        let Err((by, unexplained)) = self.search(host, event) else { return Ok(()) };
        let fits = self.fits(by, event);
        let wrong = WrongStep::new(&self.model.design, host, event, *unexplained, fits);
        self.memory.reset(by, event);
        Err(Box::new(wrong))
    }

    /// Applies an event, or returns the diagnostics if it is invalid.
    fn search(&mut self, host: &str, event: &Event) -> Result<(), (Host, Box<Unexplained>)> {
        let host = self.memory.host(host);
        if self.repeats.as_mut().is_some_and(|repeats| repeats.note(event)) {
            return Ok(());
        }
        if lacks_attempt_id(event) {
            self.unjudged += 1;
            return Ok(());
        }
        let mut search = Search::new(&self.model, self.memory.history(), self.exercised.as_mut());
        let mut update = self.memory.explain(&mut search, host, event);
        let unexplained = std::mem::take(&mut search.unexplained);
        if update.is_none() && search.history.is_none() {
            search = Search::new(&self.model, None, None);
            search.allows_gap = true;
            update = self.memory.explain(&mut search, host, event);
        }
        let Some(update) = update else { return Err((host, Box::new(unexplained))) };
        self.missing.extend(search.missing);
        let pending = std::mem::take(&mut search.pending);
        self.memory.apply(host, event, update, pending);
        Ok(())
    }

    /// Consumes the next event of `host` and returns `true` if the design does not allow it.
    /// Cheaper than [`takes`](Self::takes), which also explains why.
    pub fn refuses(&mut self, host: &str, event: &Event) -> bool {
        self.search(host, event).is_err()
    }

    /// Returns the number of events skipped because they have no attempt number.
    pub fn unjudged(&self) -> u64 {
        self.unjudged
    }

    /// Returns the kinds of which a receipt must be missing, for the design to allow the log.
    pub fn missing(&self) -> impl Iterator<Item = EventKind> {
        self.missing.iter().copied()
    }

    /// Returns the roles that emitted no events. They are not validated, and their absence does not
    /// count against other roles.
    pub fn unheard(&self) -> Vec<Role> {
        Role::ALL.iter().copied().filter(|role| !self.memory.has_seen(*role)).collect()
    }

    /// Returns the changes under which the same inputs would have produced different events.
    pub fn exercised(&self) -> BTreeSet<Change> {
        self.exercised.as_ref().map_or_default(Exercised::changes)
    }

    /// The single changes that would allow an event, with at most one set of identity fields per
    /// setting.
    fn fits(&self, by: Host, event: &Event) -> Vec<Change> {
        let design = &self.model.design;
        let mut fits: Vec<Change> = Vec::new();
        for change in exercised::changes(design) {
            let is_listed = matches!(change.to, SettingValue::Fields(_))
                && fits.last().is_some_and(|last| last.setting == change.setting);
            let model = Model::new(&design.with(change));
            let mut search = Search::new(&model, self.memory.history(), None);
            if !is_listed && self.memory.explain(&mut search, by, event).is_some() {
                fits.push(change);
            }
        }
        fits
    }
}

/// Whether an event concerns an attempt but has no attempt number.
fn lacks_attempt_id(event: &Event) -> bool {
    let attempt_id = match event {
        Event::Dispatched { envelope, .. } | Event::EffectRejected { envelope, .. } => {
            envelope.attempt_id
        }
        Event::EffectCommitted { receipt, .. } => receipt.attempt_id,
        Event::EffectReplayed { attempt_id, .. }
        | Event::OutcomeUnknown { attempt_id, .. }
        | Event::Reconciled { attempt_id, .. } => *attempt_id,
        _ => return false,
    };
    attempt_id == AttemptId::default()
}
