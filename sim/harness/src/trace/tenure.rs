//! The durations of leases and fences.

use holdover_events::event::Event as Known;
use holdover_events::lease::{Epoch, Holder};
use holdover_events::resource::ResourceId;
use serde::{Deserialize, Serialize};

use super::Place;

/// The period of a lease or a fence, derived from built-in events.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tenure {
    /// Whether this is a lease or a fence.
    pub kind: TenureKind,
    /// The resource.
    pub resource: String,
    /// The holder; `None` for a fence that admits no holder.
    pub holder: Option<String>,
    /// The epoch.
    pub epoch: u64,
    /// The start.
    pub begins: Place,
    /// The completion of the takeover.
    pub ready: Option<Place>,
    /// The end, if an event reported one.
    pub ends: Option<Place>,
    /// The reason why it ended.
    pub end: Option<String>,
}

/// The kind of a [`Tenure`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TenureKind {
    /// A lease granted by the authority.
    Lease,
    /// A fence at the destination, which admits only this holder.
    Fence,
}

impl Tenure {
    fn ends(&mut self, place: Place, end: &str) {
        if self.ends.is_none() {
            self.ends = Some(place);
            self.end = Some(end.to_owned());
        }
    }

    fn is_of(&self, holder: &Holder) -> bool {
        self.holder.as_deref() == Some(holder.worker.as_str()) && self.epoch == holder.epoch.0
    }
}

/// Derives leases and fences from ordered events.
pub(super) fn tenures<'a>(events: impl Iterator<Item = (Place, &'a Known)>) -> Vec<Tenure> {
    let mut tenures: Vec<Tenure> = Vec::new();
    for (place, event) in events {
        let Some(resource) = event.resource().map(ResourceId::as_str) else { continue };
        let of =
            |kind| move |tenure: &&mut Tenure| tenure.kind == kind && tenure.resource == resource;
        let begin = |kind, holder: Option<&Holder>, Epoch(epoch): Epoch| Tenure {
            kind,
            resource: resource.to_owned(),
            holder: holder.map(|holder| holder.worker.as_str().to_owned()),
            epoch,
            begins: place,
            ready: None,
            ends: None,
            end: None,
        };
        match event {
            Known::LeaseGranted { lease, .. } => {
                tenures.push(begin(TenureKind::Lease, Some(&lease.holder()), lease.epoch));
            }
            Known::LeaseEnded { holder, cause, .. } => {
                let leases = tenures.iter_mut().filter(of(TenureKind::Lease));
                leases
                    .filter(|lease| lease.is_of(holder))
                    .for_each(|lease| lease.ends(place, cause.as_str()));
            }
            Known::LeasesVoided { below, .. } => {
                let leases = tenures.iter_mut().filter(of(TenureKind::Lease));
                leases
                    .filter(|lease| lease.epoch < below.0)
                    .for_each(|lease| lease.ends(place, "void"));
            }
            Known::TakeoverComplete { holder, .. } => {
                let leases = tenures.iter_mut().filter(of(TenureKind::Lease));
                leases
                    .filter(|lease| lease.is_of(holder) && lease.ready.is_none())
                    .for_each(|lease| lease.ready = Some(place));
            }
            Known::FenceAdvanced { admits, epoch, .. } => {
                let fences = tenures.iter_mut().filter(of(TenureKind::Fence));
                fences.for_each(|fence| fence.ends(place, "advanced"));
                tenures.push(begin(TenureKind::Fence, admits.as_ref(), *epoch));
            }
            _ => {}
        }
    }
    tenures
}

#[cfg(test)]
mod tests {

    use holdover_events::event::Event;

    use super::*;
    use crate::trace::Trace;

    #[test]
    fn a_fence_lasts_until_it_advances() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.client("till", || async {
                let holder = Holder { worker: "anna".into(), epoch: Epoch(3) };
                let admits = Some(holder);
                holdover_engine::emit(Event::FenceAdvanced {
                    resource: "till".into(),
                    admits,
                    epoch: Epoch(3),
                });
            });
        });
        let plan = crate::search::quiet(().into());
        let tenure = &Trace::of(&shop.into(), &plan)?.tenures[0];
        assert_eq!((tenure.kind, tenure.holder.as_deref()), (TenureKind::Fence, Some("anna")));
        assert_eq!((tenure.epoch, tenure.ends), (3, None));
        Ok(())
    }
}
