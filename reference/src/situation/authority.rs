//! Authority restarts.

use std::collections::BTreeSet;

use holdover_model::event::{Event, EventKind};
use holdover_model::resource::ResourceId;

use super::tenure::Tenures;
use holdover_engine::fault::{DiskFault, Fault};
use holdover_engine::world::{Sight, SightKind};
use holdover_harness::situation::{Detector, Situation};

pub(super) fn situations() -> [Situation; 2] {
    let granted = SightKind::Event(EventKind::LeaseGranted);
    [
        Situation::new(
            "authority-restarted",
            "The authority crashes and restarts while a lease is held.",
            Restarted::default,
        )
        .from("release checklist, `restart-the-ownership-service`")
        .watching(&[&Tenures::KINDS[..], &[granted, SightKind::Down, SightKind::Up]].concat()),
        Situation::new(
            "authority-restored-and-epoch-issued",
            "The authority is restored from a backup that predates an epoch, then issues another \
             epoch for that resource.",
            Restored::default,
        )
        .from("restoring a snapshot rolls a counter back, so its epochs are issued again")
        .watching(&[granted, SightKind::Struck]),
    ]
}

#[derive(Default)]
struct Restarted {
    /// The host that grants leases, once known.
    authority: Option<String>,
    tenures: Tenures,
    /// Whether the authority went down while a lease was held.
    is_down: bool,
}

impl Detector for Restarted {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match *sight {
            Sight::Event(record) => {
                if matches!(record.event.known(), Some(Event::LeaseGranted { .. })) {
                    self.authority = Some(record.host.to_string());
                }
                if let Some(event) = record.event.known() {
                    self.tenures.sees(event);
                }
            }
            Sight::Down { host, .. } if self.authority.as_deref() == Some(host) => {
                self.is_down = self.tenures.is_any_current();
            }
            Sight::Up { host, .. } if self.authority.as_deref() == Some(host) => {
                return self.is_down;
            }
            _ => {}
        }
        false
    }
}

#[derive(Default)]
struct Restored {
    /// The host, time and resource of every grant.
    grants: Vec<(String, u64, ResourceId)>,
    /// Resources with a grant that a restored backup lacks.
    forgotten: BTreeSet<ResourceId>,
}

impl Detector for Restored {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match *sight {
            Sight::Event(record) => {
                let Some(Event::LeaseGranted { lease, .. }) = record.event.known() else {
                    return false;
                };
                let grant = (record.host.to_string(), record.at_ns, lease.resource.clone());
                self.grants.push(grant);
                self.forgotten.contains(&lease.resource)
            }
            Sight::Struck {
                at_ns,
                fault: Fault::Disk(DiskFault::Restore { host, age_us, .. }),
            } => {
                let taken_by_ns = at_ns.saturating_sub(age_us.saturating_mul(1_000));
                let lost = self.grants.iter().filter(|(authority, granted_ns, _)| {
                    authority == host && *granted_ns > taken_by_ns
                });
                self.forgotten.extend(lost.map(|(.., resource)| resource.clone()));
                false
            }
            _ => false,
        }
    }
}
