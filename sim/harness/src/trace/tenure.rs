//! Who held which resource from when to when, and whom its destination admitted.

use holdover_events::event::Event as Known;
use holdover_events::lease::{Epoch, Holder};
use holdover_events::resource::ResourceId;
use serde::{Deserialize, Serialize};

use super::Place;

/// A lease, or the time for which a destination admitted somebody. Both are known from events of the
/// built-in vocabulary.
///
/// ```
/// # use holdover_events::event::Event;
/// # use holdover_events::lease::{Epoch, Holder};
/// # use holdover::trace::{TenureKind, Trace};
/// # let shop = holdover::system("shop", |world| world.client("till", || async {
/// let holder = Holder { worker: "anna".into(), epoch: Epoch(3) };
/// let admits = Some(holder);
/// holdover::emit(Event::FenceAdvanced { resource: "till".into(), admits, epoch: Epoch(3) });
/// # }));
/// # let plan = holdover::search::quiet(().into());
/// # let tenure = &Trace::of(&shop.into(), &plan)?.tenures[0];
/// assert_eq!((tenure.kind, tenure.holder.as_deref()), (TenureKind::Fence, Some("anna")));
/// assert_eq!((tenure.epoch, tenure.ends), (3, None));
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tenure {
    /// Which of the two.
    pub kind: TenureKind,
    /// What was held.
    pub resource: String,
    /// By whom; `None` if the destination admitted nobody.
    pub holder: Option<String>,
    /// Under which epoch.
    pub epoch: u64,
    /// From when on.
    pub begins: Place,
    /// From when on the holder knew of it: it was told that it is ready.
    pub ready: Option<Place>,
    /// Until when; `None` if it was never said to be over.
    pub ends: Option<Place>,
    /// How it ended, in a word or two.
    pub end: Option<String>,
}

/// Whose word it is.
///
/// ```
/// assert_eq!(serde_json::to_value(holdover::trace::TenureKind::Lease).unwrap(), "lease");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TenureKind {
    /// The authority's: it has given a lease.
    Lease,
    /// The destination's: it admits this holder, and no other.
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

/// Leases and fences, from the events in their order.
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
