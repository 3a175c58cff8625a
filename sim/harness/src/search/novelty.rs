//! Coverage feedback: abstract system states, paired with the last fault.
//!
//! Line coverage is the same in most runs, and full states differ in all of them. The abstract
//! state has the stages of operations, the last rejection, and saturating counts of unknown
//! outcomes, leases, pending acquisitions and custom events. The last fault distinguishes, for
//! example, an unknown outcome after a crash from one after a lost response. Mallory also uses
//! state feedback for distributed systems (Meng et al., CCS 2023).
//!
//! Programs emit few events, so their requests, response classes and log messages count too.

use std::collections::{BTreeMap, BTreeSet};

use holdover_events::event::{Event, EventKind};
use holdover_events::identity::OperationId;
use serde::{Deserialize, Serialize};

use super::census::Census;
use super::fingerprint::fingerprint;
use crate::evidence::{EventName, Evidence};
use crate::fault::FaultKind;
use crate::world::{FiredFault, Record};

/// An abstract state and the kind of the last fault before it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Feature {
    last_fault: Option<FaultKind>,
    state: Seen,
}

/// An observation of the system.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
enum Seen {
    /// A state derived from built-in events.
    State(State),
    /// A custom event and its count, capped at [`MANY`].
    Own(EventName, usize),
    /// The fingerprint of a program's request with the class of its response, or of a log message.
    Traffic(u64),
}

/// The abstract state. Counts are capped at [`MANY`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
struct State {
    claimed: bool,
    dispatched: bool,
    unknown: u8,
    leases: u8,
    acquisitions: u8,
    rejected: Option<EventKind>,
}

const MANY: usize = 2;

/// The distinct features that a run reached.
pub fn features(records: &[Record], faults_fired: &[FiredFault]) -> Vec<Feature> {
    let mut features = Vec::new();
    let mut following = Following::default();
    let mut faults = faults_fired.iter().peekable();
    let mut last_fault = None;
    let mut own_events = BTreeMap::new();
    for record in records {
        while let Some(fired) = faults.next_if(|fired| fired.at_ns <= record.at_ns) {
            last_fault = Some(fired.fault.kind());
        }
        let state = match &record.event {
            Evidence::Known(event) => {
                following.follow(event);
                Seen::State(following.state())
            }
            own @ Evidence::Own(_) => {
                let times = own_events.entry(own.kind()).or_insert(0);
                *times += 1;
                Seen::Own(own.kind(), MANY.min(*times))
            }
        };
        features.push(Feature { last_fault, state });
    }
    features.sort_unstable();
    features.dedup();
    features
}

/// The requests, response classes and log messages of a run with programs.
pub(super) fn of_traffic(census: &Census) -> Vec<Feature> {
    let exchanges = census
        .moments
        .iter()
        .filter_map(|moment| Some((census.likeness(moment), &census.exchange(moment)?.class)));
    let exchanges: BTreeSet<_> = exchanges.collect();
    let messages = census.log_messages.iter().map(fingerprint);
    let all = exchanges.iter().map(fingerprint).chain(messages);
    all.map(|seen| Feature { last_fault: None, state: Seen::Traffic(seen) }).collect()
}

/// Tracks the abstract state through a run's events.
#[derive(Default)]
struct Following {
    stages: BTreeMap<OperationId, Stage>,
    leases: usize,
    acquisitions: usize,
    rejected: Option<EventKind>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Claimed,
    Dispatched,
    Unknown,
    Over,
}

impl Following {
    fn follow(&mut self, event: &Event) {
        let (operation_id, stage) = match event {
            Event::OperationClaimed { operation_id, .. } => (operation_id, Stage::Claimed),
            Event::Dispatched { envelope, .. } => (&envelope.operation_id, Stage::Dispatched),
            Event::OutcomeUnknown { operation_id, .. } => (operation_id, Stage::Unknown),
            Event::OperationCompleted { operation_id, .. } => (operation_id, Stage::Over),
            Event::LeaseGranted { .. } => {
                self.leases += 1;
                self.acquisitions += 1;
                return;
            }
            Event::LeaseEnded { .. } => {
                self.leases = self.leases.saturating_sub(1);
                return;
            }
            Event::LeasesVoided { .. } => {
                self.leases = 0;
                return;
            }
            Event::TakeoverComplete { .. } => {
                self.acquisitions = self.acquisitions.saturating_sub(1);
                return;
            }
            Event::EffectRejected { .. }
            | Event::EffectReplayed { .. }
            | Event::IdentityCollision { .. } => {
                self.rejected = Some(event.kind());
                return;
            }
            _ => return,
        };
        self.stages.insert(operation_id.clone(), stage);
    }

    fn state(&self) -> State {
        let few = |count: usize| u8::try_from(count.min(MANY)).expect("MANY fits in u8");
        let in_stage = |stage| self.stages.values().filter(|of_one| **of_one == stage).count();
        State {
            claimed: in_stage(Stage::Claimed) > 0,
            dispatched: in_stage(Stage::Dispatched) > 0,
            unknown: few(in_stage(Stage::Unknown)),
            leases: few(self.leases),
            acquisitions: few(self.acquisitions),
            rejected: self.rejected,
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::run::run;
    use crate::search::quiet;

    #[test]
    fn a_second_event_is_new_but_a_ninth_is_not() -> Result<(), crate::plan::PlanError> {
        #[derive(Debug, serde::Serialize)]
        struct Sold;
        let reached = |sales: usize| {
            let shop = crate::system("shop", move |world| {
                world.client("buyer", move || async move {
                    (0..sales).for_each(|_| holdover_engine::emit(Sold));
                });
            });
            run(&shop.into(), &quiet(().into()))
                .map(|run| features(&run.records, &run.faults_fired))
        };
        assert_ne!(reached(1)?, reached(2)?, "a second sale is new");
        assert_eq!(reached(2)?, reached(9)?, "large counts are equivalent");
        Ok(())
    }
}
