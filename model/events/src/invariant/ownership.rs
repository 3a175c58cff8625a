//! Lease invariants: no-stale-effect, no-forged-epoch, epoch-monotonic and single-holder.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::design::guarantee::{FencedFrom, Guarantee};
use crate::event::{Event, LeaseEnd};
use crate::identity::WorkerId;
use crate::invariant::violation::Violations;
use crate::invariant::{InvariantId, Subject};
use crate::lease::{Epoch, Lease};
use crate::receipt::Receipt;
use crate::resource::ResourceId;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
struct Seen {
    /// The worker to which each epoch was issued.
    issued: BTreeMap<Epoch, WorkerId>,
    /// The lowest epoch that may still have an effect, by the design's claim.
    fenced_below: Epoch,
    /// Whether a write raised the fence, rather than a lease event.
    #[serde(default)]
    is_fenced_by_write: bool,
    /// The epochs of ended leases that the design claims to fence.
    over: BTreeSet<Epoch>,
    /// The latest lease that no event has ended. It may have expired.
    unended: Option<Lease>,
    /// The worker that held the resource before it last changed hands.
    #[serde(default)]
    predecessor: Option<WorkerId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(super) struct Ownership {
    guarantee: Guarantee,
    resources: BTreeMap<ResourceId, Seen>,
}

impl Seen {
    /// Forgets fenced epochs, whose effects are stale in any case. The last issued epoch stays,
    /// because the next must exceed it.
    fn forget_below_fence(&mut self) {
        let last = self.issued.last_key_value().map(|(epoch, _)| *epoch);
        self.issued.retain(|epoch, _| *epoch >= self.fenced_below || Some(*epoch) == last);
        self.over.retain(|epoch| *epoch >= self.fenced_below);
    }
}

impl Ownership {
    pub(super) fn new(guarantee: Guarantee) -> Self {
        Self { guarantee, resources: BTreeMap::new() }
    }

    fn seen(&mut self, resource: &ResourceId) -> &mut Seen {
        self.resources.entry(resource.clone()).or_default()
    }

    fn fence(&mut self, resource: &ResourceId, epoch: Epoch, point: FencedFrom) {
        let (claim, is_write) = (self.guarantee.fenced_from, point == FencedFrom::FirstWrite);
        // A successor that writes was granted its lease and is ready, even if no event says so.
        if claim == point || is_write && claim != FencedFrom::Never {
            let seen = self.seen(resource);
            if epoch > seen.fenced_below {
                (seen.fenced_below, seen.is_fenced_by_write) = (epoch, is_write);
            }
            seen.forget_below_fence();
        }
    }

    pub(super) fn observe(&mut self, event: &Event, found: &mut Violations) {
        match event {
            Event::LeaseGranted { lease, granted_at } => {
                let seen = self.seen(&lease.resource);
                if let Some((last, _)) = seen.issued.last_key_value()
                    && lease.epoch <= *last
                {
                    let explanation = format!(
                        "{} was granted {} for {}, but {last} had already been issued",
                        lease.worker, lease.epoch, lease.resource
                    );
                    found.add(InvariantId::EpochMonotonic, about(&lease.resource), explanation);
                }
                let overlapping =
                    seen.unended.as_ref().filter(|earlier| earlier.expires_at > *granted_at);
                if let Some(earlier) = overlapping {
                    let explanation = format!(
                        "{} was granted {} before the lease of {} had ended",
                        lease.worker,
                        lease.resource,
                        earlier.holder()
                    );
                    found.add(InvariantId::SingleHolder, about(&lease.resource), explanation);
                }
                if let Some((_, last)) = seen.issued.last_key_value()
                    && *last != lease.worker
                {
                    seen.predecessor = Some(last.clone());
                }
                seen.unended = Some(lease.clone());
                seen.issued.insert(lease.epoch, lease.worker.clone());
                self.fence(&lease.resource, lease.epoch, FencedFrom::Grant);
            }
            Event::TakeoverComplete { resource, holder } => {
                self.fence(resource, holder.epoch, FencedFrom::Ready);
            }
            Event::LeaseRenewed { lease } => {
                let seen = self.seen(&lease.resource);
                if seen.unended.as_ref().is_some_and(|held| held.epoch == lease.epoch) {
                    seen.unended = Some(lease.clone());
                }
            }
            Event::LeasesVoided { resource, below } => {
                let seen = self.seen(resource);
                if seen.unended.as_ref().is_some_and(|held| held.epoch < *below) {
                    seen.unended = None;
                }
            }
            Event::LeaseEnded { resource, holder, cause, asked_for, lapsed_at } => {
                let term_ends_at = self.seen(resource).unended.as_ref().map(|held| held.expires_at);
                let ends = match cause {
                    // Without `lapsed_at`, the next grant's time shows whether the lease had
                    // expired.
                    LeaseEnd::Expired => *lapsed_at >= term_ends_at && lapsed_at.is_some(),
                    // A release ends only the lease that it names.
                    LeaseEnd::Released => asked_for.as_ref() == Some(holder),
                    LeaseEnd::Revoked | LeaseEnd::TakenOver => true,
                };
                let seen = self.seen(resource);
                if ends && seen.unended.as_ref().is_some_and(|held| held.epoch == holder.epoch) {
                    seen.unended = None;
                }
                let is_claimed = match cause {
                    LeaseEnd::Expired => self.guarantee.expiry,
                    LeaseEnd::Revoked | LeaseEnd::Released => self.guarantee.revocation,
                    // The guarantee's `fenced-from` decides when a takeover fences.
                    LeaseEnd::TakenOver => false,
                };
                if is_claimed {
                    let seen = self.seen(resource);
                    seen.over.insert(holder.epoch);
                    seen.forget_below_fence();
                }
            }
            Event::EffectCommitted { receipt, .. } => self.effect(receipt, found),
            _ => {}
        }
    }

    fn effect(&mut self, receipt: &Receipt, found: &mut Violations) {
        let Receipt { resource, holder, operation_id, .. } = receipt;
        let Guarantee { fenced_from: claim, rejects_invented_epochs, .. } = self.guarantee;
        let seen = self.seen(resource);
        let subject = || Subject {
            resource: Some(resource.clone()),
            operations: vec![operation_id.clone()],
            intents: vec![receipt.intent_hash],
        };
        if holder.epoch < seen.fenced_below {
            let point = match claim {
                FencedFrom::Grant if !seen.is_fenced_by_write => "was granted the lease",
                FencedFrom::Ready if !seen.is_fenced_by_write => "was ready",
                _ => "had written",
            };
            let explanation = format!(
                "{operation_id} changed {resource} under {holder}, after the holder of {} {point}",
                seen.fenced_below
            );
            return found.add(InvariantId::NoStaleEffect, subject(), explanation);
        }
        if seen.issued.get(&holder.epoch) != Some(&holder.worker) {
            if rejects_invented_epochs {
                let explanation = format!(
                    "{operation_id} changed {resource} under {holder}, which the authority never issued to that worker"
                );
                found.add(InvariantId::NoForgedEpoch, subject(), explanation);
            }
            // A replaced worker is stale even if it presents its successor's token.
            if holder.epoch == seen.fenced_below
                && seen.predecessor.as_ref() == Some(&holder.worker)
                && let Some(successor) = seen.issued.get(&holder.epoch)
            {
                let explanation = format!(
                    "{operation_id} changed {resource} under {holder}, the epoch of its successor {successor}"
                );
                return found.add(InvariantId::NoStaleEffect, subject(), explanation);
            }
            if !rejects_invented_epochs && !seen.issued.is_empty() {
                // The design tolerates an invented epoch, so it fences no real one. A system that
                // emits no grants is checked by its writes alone.
                return;
            }
        }
        if seen.over.contains(&holder.epoch) {
            let explanation =
                format!("{operation_id} changed {resource} under {holder}, whose lease was over");
            found.add(InvariantId::NoStaleEffect, subject(), explanation);
        }
        self.fence(resource, holder.epoch, FencedFrom::FirstWrite);
    }
}

fn about(resource: &ResourceId) -> Subject {
    Subject { resource: Some(resource.clone()), ..Subject::default() }
}
