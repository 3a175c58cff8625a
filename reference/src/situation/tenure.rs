//! Lease holders and in-flight writes, tracked for several detectors.

use std::collections::BTreeMap;

use holdover_model::event::{Event, EventKind};
use holdover_model::lease::{Epoch, Holder};
use holdover_model::resource::ResourceId;
use holdover_model::role::{Actor, Message};

use holdover_engine::world::SightKind;

/// The last holder to become ready, for each resource.
#[derive(Default)]
pub(super) struct Tenures(BTreeMap<ResourceId, Tenure>);

pub(super) struct Tenure {
    pub(super) holder: Holder,
    /// Whether the lease is still valid.
    pub(super) is_current: bool,
    /// Whether the holder has committed a write.
    pub(super) has_written: bool,
}

impl Tenures {
    pub(super) const KINDS: [SightKind; 4] = [
        SightKind::Event(EventKind::TakeoverComplete),
        SightKind::Event(EventKind::LeaseEnded),
        SightKind::Event(EventKind::LeasesVoided),
        SightKind::Event(EventKind::EffectCommitted),
    ];

    pub(super) fn of(&self, resource: &ResourceId) -> Option<&Tenure> {
        self.0.get(resource)
    }

    pub(super) fn is_any_current(&self) -> bool {
        self.0.values().any(|tenure| tenure.is_current)
    }

    pub(super) fn has_lease(&self, worker: &str) -> bool {
        let mut tenures = self.0.values();
        tenures.any(|tenure| tenure.is_current && tenure.holder.worker.as_str() == worker)
    }

    fn end(&mut self, resource: &ResourceId, is_affected: impl Fn(Epoch) -> bool) {
        if let Some(tenure) = self.0.get_mut(resource)
            && is_affected(tenure.holder.epoch)
        {
            tenure.is_current = false;
        }
    }

    pub(super) fn sees(&mut self, event: &Event) {
        match event {
            Event::TakeoverComplete { resource, holder } => {
                let tenure =
                    Tenure { holder: holder.clone(), is_current: true, has_written: false };
                self.0.insert(resource.clone(), tenure);
            }
            Event::LeaseEnded { resource, holder, .. } => {
                self.end(resource, |epoch| epoch == holder.epoch);
            }
            Event::LeasesVoided { resource, below } => {
                self.end(resource, |epoch| epoch < *below);
            }
            Event::EffectCommitted { receipt, .. } => {
                if let Some(tenure) = self.0.get_mut(&receipt.resource)
                    && tenure.holder == receipt.holder
                {
                    tenure.has_written = true;
                }
            }
            _ => {}
        }
    }
}

/// The events that decide a write.
pub(super) const DECISIONS: [SightKind; 3] = [
    SightKind::Event(EventKind::EffectCommitted),
    SightKind::Event(EventKind::EffectRejected),
    SightKind::Event(EventKind::EffectReplayed),
];

/// The sender and the message, if `shown` is an arrival.
pub(super) fn arrived(shown: &dyn std::any::Any) -> Option<(&Actor, &Message)> {
    shown.downcast_ref::<(Actor, Message)>().map(|(from, message)| (from, message))
}
