//! Notes the [behaviours](Behaviour) that the runs of one write show. Unlike a row, these say how the system works, and
//! not whether that is right.

use std::collections::BTreeMap;

use holdover_events::event::Event;
use holdover_events::invariant::InvariantId;
use holdover_history::{HostKind, Kind, Operation};

use super::{Handover, Site};
use crate::checklist::attempt::{Attempt, Outcome, Purpose};
use crate::checklist::authority::Authority;
use crate::checklist::behaviour::Behaviour;
use crate::checklist::dispatch::mentions;
use crate::checklist::runs::Trial;
use crate::checklist::verdict::RowResult;
use crate::plan::role_of;
use crate::wire::Boundary;

impl Site<'_> {
    pub(super) fn note_condition(&self) {
        let (behaviour, version) = if self.write.is_conditional {
            (Behaviour::ConditionalWrite, "a version")
        } else {
            (Behaviour::UnconditionalWrite, "no version")
        };
        self.base.note(behaviour, &format!("`{}` names {version} to replace.", self.write.route));
    }

    /// `early` and `late` are the results of the third and fourth rows.
    pub(super) fn note_takeover(
        &self,
        long: &Trial,
        successor: &Attempt,
        handover: &Handover,
        early: &RowResult,
        late: &RowResult,
    ) {
        let write = self.write;
        let succession = format!("{} took over from {}.", successor.holder(), write.holder());
        long.note(Behaviour::Succession, &succession);
        if write.epoch.is_some() && successor.epoch > write.epoch {
            long.note(Behaviour::HigherEpoch, &succession);
        }
        if successor.has_intent_of(write) {
            self.note_id(long, successor);
        }
        if let Some((trial, held)) = self.stale_attempt(early) {
            if held.outcome == Outcome::Rejected {
                trial.note(Behaviour::EarlyWriteRejected, &early.masked_summary());
                self.note_fence(long, successor, handover);
                note_rejection(trial, held);
            } else if held.outcome == Outcome::Landed {
                trial.note(Behaviour::EarlyWriteAccepted, &early.masked_summary());
                if write.epoch.is_some() && successor.epoch == write.epoch {
                    long.note(Behaviour::SameEpoch, &succession);
                }
            }
        }
        if let Some((trial, held)) = self.stale_attempt(late) {
            let evidence = late.masked_summary();
            match held.outcome {
                // B's write has changed the version, so that needs no fence.
                Outcome::Rejected if write.is_conditional && write.epoch.is_none() => {}
                Outcome::Rejected => {
                    trial.note(Behaviour::LateWriteRejected, &evidence);
                    note_rejection(trial, held);
                }
                Outcome::Landed if !held.may_be_replay => {
                    trial.note(Behaviour::LateWriteAccepted, &evidence);
                }
                Outcome::Replayed => trial.note(Behaviour::Deduplicated, &evidence),
                Outcome::Landed | Outcome::Collided | Outcome::Refused => {}
            }
        }
    }

    fn stale_attempt<'t>(&self, row: &'t RowResult) -> Option<(&'t Trial, &'t Attempt)> {
        let trial = row.trial.as_deref()?;
        Some((trial, self.held(trial)?))
    }

    /// Notes how the destination has learned of B before B's write, if its traffic leaves only one way.
    fn note_fence(&self, long: &Trial, successor: &Attempt, handover: &Handover) {
        let destination = &*self.write.destination;
        let own = self.base.operation(self.write.call);
        let authority = Authority::find(self.base, self.write, long, successor);
        let handling = self.base.history.operations.iter().filter(|call| {
            *call.host.name == *destination
                && call.is_work
                && (own.at_ns..=self.write.at_ns).contains(&call.at_ns)
                && call.peer_name().is_some_and(|peer| authority.includes(peer))
        });
        let handling: Vec<_> = handling.collect();
        let sent_ns = long.operation(successor.call).at_ns;
        let is_mutation = |call: &Operation| {
            let mut attempts = long.attempts.iter();
            attempts.any(|attempt| {
                attempt.purpose != Purpose::Announcement
                    && long.operation(attempt.call).site == call.site
            })
        };
        let announcement = long.history.operations.iter().rfind(|call| {
            call.host.kind == HostKind::Server
                && call.is_write()
                && call.peer_name() == Some(destination)
                && (own.at_ns..sent_ns).contains(&call.at_ns)
                && !is_mutation(call)
        });
        if authority.includes(destination) {
            long.note(
                Behaviour::FenceInLeaseStore,
                &format!("{destination} also grants the leases."),
            );
        } else if let Some(call) = announcement {
            if handling.is_empty() || handover.advanced_ns.is_some_and(|at_ns| at_ns <= sent_ns) {
                let evidence = format!(
                    "{} sent `{}` before the successor's first write, and {destination} then rejected the old worker.",
                    call.host.name,
                    call.label()
                );
                long.note(Behaviour::FenceAnnounced, &evidence);
            }
        } else if let Some(first) = handling.first() {
            let is_one_step = first.delivery.store.is_some()
                && handling.iter().any(|call| call.is_write())
                && (first.is_write() || is_in_transaction(self.base, first));
            let (behaviour, step) = if is_one_step {
                (Behaviour::FenceInLeaseStore, "in the transaction of its write")
            } else {
                (Behaviour::FenceConsulted, "in a step of its own")
            };
            let evidence = format!(
                "Nothing told {destination} of the successor. It sent `{}` to {} {step}.",
                first.label(),
                first.peer_name().unwrap_or_default()
            );
            long.note(behaviour, &evidence);
        }
    }

    fn note_id(&self, trial: &Trial, retry: &Attempt) {
        let Some((first, second)) = self.write.id.as_ref().zip(retry.id.as_ref()) else { return };
        let route = &self.write.route;
        if first == second {
            trial.note(
                Behaviour::KeptId,
                &format!("A second attempt at `{route}` had the same id."),
            );
        } else if self.is_unique() {
            trial.note(Behaviour::NewId, &format!("A second attempt at `{route}` had a new id."));
        }
    }

    /// Whether no other write of the workload could pass for a retry of this one.
    fn is_unique(&self) -> bool {
        self.copies(self.base).count() == 1
    }

    /// `trial` has lost the response to the write at `lost_ns`.
    pub(super) fn note_recovery(&self, trial: &Trial, lost_ns: u64) {
        let Attempt { destination, route, id, .. } = self.write;
        note_dispatched_ids(trial);
        if !self.is_unique() {
            return;
        }
        let retry = self.copies(trial).find(|copy| trial.operation(copy.call).at_ns > lost_ns);
        let unknown_ns = lost_ns..retry.map_or(u64::MAX, |retry| trial.operation(retry.call).at_ns);
        let is_routine = |call: &Operation| {
            call.writes
                && self.base.history.operations.iter().any(|usual| usual.label() == call.label())
        };
        let mut lookups = trial.history.operations.iter().filter(|call| {
            call.kind == Kind::Call
                && call.is_work
                && call.host.kind == HostKind::Server
                && call.peer_name() == Some(destination)
                && unknown_ns.contains(&call.at_ns)
                && !is_routine(call)
        });
        let by_id = lookups.clone().find(|call| id.as_ref().is_some_and(|id| mentions(call, id)));
        let lookup = by_id.or_else(|| {
            // A monitor's read decides nothing.
            lookups.find(|call| {
                role_of(&call.host.name) == role_of(&self.write.sender)
                    || self.write.is_named_by(call)
            })
        });
        let (behaviour, reaction) = match (lookup.map(Operation::label), retry) {
            (None, Some(_)) => {
                (Behaviour::BlindRetry, "it was sent again without any lookup".into())
            }
            (Some(label), Some(_)) => {
                (Behaviour::RetryAfterLookup, format!("it was sent again after `{label}`"))
            }
            // The failure has ended the run, perhaps before a retry.
            _ if trial.run.finding.is_some() && by_id.is_none() => return,
            (Some(label), None) if by_id.is_some() => (
                Behaviour::LookupById,
                format!("`{label}` asked for its id, and no retry followed"),
            ),
            (Some(label), None) => {
                (Behaviour::LookupByState, format!("`{label}` followed, but no retry"))
            }
            (None, None) => (Behaviour::NoRetry, "neither a lookup nor a retry followed".into()),
        };
        trial.note(behaviour, &format!("After the response to `{route}` was lost, {reaction}."));
        if let Some(retry) = retry {
            self.note_id(trial, retry);
            if retry.outcome == Outcome::Replayed {
                let evidence =
                    format!("{destination} answered a second `{route}` from a stored result.");
                trial.note(Behaviour::Deduplicated, &evidence);
            }
        }
    }
}

/// Whether the last boundary on the connection of a call has begun a transaction.
fn is_in_transaction(trial: &Trial, call: &Operation) -> bool {
    let earlier = trial.history.operations.iter().filter(|other| {
        other.delivery.connection == call.delivery.connection && other.at_ns <= call.at_ns
    });
    let boundary = earlier.rev().find_map(|other| other.request.as_ref()?.boundary);
    boundary == Some(Boundary::Begin)
}

/// A rule over receipts ends the run at a dispatch under a new id, before the destination sees that.
fn note_dispatched_ids(trial: &Trial) {
    let mut ids = BTreeMap::new();
    for (_, event) in trial.receipts() {
        if let Event::Dispatched { envelope, .. } = event
            && *ids.entry(envelope.intent_hash).or_insert(&envelope.operation_id)
                != &envelope.operation_id
            && trial.run.finding.is_some()
        {
            trial.note(
                Behaviour::NewId,
                "After a lost response, its intent was dispatched with a new id.",
            );
        }
    }
}

/// Notes what A does after the destination has rejected it, if the rules can see that.
fn note_rejection(trial: &Trial, held: &Attempt) {
    let rejection = format!("After {} had rejected {}", held.destination, held.sender);
    if let Some(finding) = &trial.run.finding {
        let rule = finding.class();
        if [InvariantId::NoStaleEffect, InvariantId::UnknownStaysUnknown]
            .iter()
            .any(|harm| harm.as_str() == rule)
        {
            trial.note(Behaviour::RejectionHarms, &format!("{rejection}, the run broke {rule}."));
        }
    } else if trial.checks.vouch_for_data()
        || trial.receipts().any(|(_, event)| matches!(event, Event::StatusChanged { .. }))
    {
        trial.note(
            Behaviour::RejectionEndsAttempt,
            &format!("{rejection}, that worker did no harm to the job."),
        );
    }
}
