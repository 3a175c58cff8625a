//! Moves of a saved plan's faults to other occurrences, replicas and sites.

use std::collections::BTreeSet;

use super::{Nearby, interleave};
use crate::fault::{PlannedFault, Trigger};
use crate::plan::edit::{freeze_at_once, rename_hosts};
use crate::plan::{Plan, role_of};
use crate::search::census::{Census, Moment};
use crate::search::sites;
use crate::wire::{Anchors, Labels, Site};
use crate::world::HostFacts;

/// The shifts that are tried on all packet numbers of a plan at once.
const PACKET_SHIFTS: [i64; 4] = [1, 2, -1, -2];

/// Moves one fault to up to `count` moments of the run without it. The nearest occurrences of its site
/// alternate with the moments that the fault matrix would try first, and with the nearest of any site.
pub(super) fn of_fault(
    plan: &Plan,
    index: usize,
    census: &Census,
    anchors: &Anchors,
    count: usize,
) -> Vec<Nearby> {
    let planned = &plan.faults[index];
    let site = Site::of(&planned.trigger);
    let saved = Saved { planned, site: site.as_ref(), census, anchors };
    let targets: Vec<_> = census.moments.iter().filter(|one| saved.can_move_to(one)).collect();
    let position = saved.position(&targets).unwrap_or(0);
    let mut places: Vec<_> = (0..targets.len()).collect();
    places.sort_by_key(|place| place.abs_diff(position));
    let nearest: Vec<_> = places.into_iter().map(|place| targets[place]).collect();

    let at_site = nearest.iter().copied().filter(|moment| saved.is_at_site(moment)).collect();
    let mut promising = sites::of(census);
    promising.sort_by_key(|site| site.rank);
    let promising =
        promising.iter().map(|site| site.moment).filter(|one| saved.can_move_to(one)).collect();
    let mut seen = BTreeSet::new();
    let moments = interleave([at_site, promising, nearest]).into_iter();
    let moved = |moment| {
        let (mut plan, moved) = (plan.clone(), saved.moved_to(moment));
        let change = format!("the fault \"{}\"", Labels::default().describe(&moved));
        plan.faults[index] = moved;
        let displaced = (!saved.is_at_site(moment)).then_some(index);
        Nearby { displaced, ..Nearby::new(plan, change) }
    };
    moments.filter(|moment| seen.insert(*moment)).take(count).map(moved).collect()
}

/// Moves all faults together: to another replica, or by the same number of packets.
pub(super) fn of_all_faults(plan: &Plan, hosts: &[HostFacts]) -> Vec<Nearby> {
    let affected: BTreeSet<_> = plan.faults.iter().flat_map(|one| one.fault.hosts()).collect();
    let mut swaps = Vec::new();
    for host in affected {
        let replicas = hosts.iter().map(|replica| replica.name.as_str());
        for replica in replicas.filter(|one| *one != host && role_of(one) == role_of(host)) {
            let mut plan = plan.clone();
            plan.faults.iter_mut().for_each(|planned| swap_hosts(planned, host, replica));
            swaps.push(Nearby::new(plan, format!("{host} and {replica} exchanged")));
        }
    }
    let shifted = |shift| {
        let mut plan = plan.clone();
        for planned in &mut plan.faults {
            if let Trigger::BeforePacket { nth, .. } = &mut planned.trigger {
                *nth = nth.saturating_add_signed(shift).max(1);
            }
        }
        Nearby::new(plan, format!("packet numbers shifted by {shift}"))
    };
    let shifts = PACKET_SHIFTS.into_iter().filter(|_| plan.faults.len() > 1).map(shifted);
    interleave([swaps, shifts.collect()])
}

fn swap_hosts(planned: &mut PlannedFault, one: &str, other: &str) {
    rename_hosts(planned, &|host| {
        if host == one {
            other.clone_into(host);
        } else if host == other {
            one.clone_into(host);
        }
    });
}

/// A saved fault, and the run without it.
struct Saved<'a> {
    planned: &'a PlannedFault,
    site: Option<&'a (Site, u64)>,
    census: &'a Census,
    anchors: &'a Anchors,
}

impl Saved<'_> {
    /// Whether a moment is of the trigger's kind, on hosts of the same roles.
    fn can_move_to(&self, moment: &Moment) -> bool {
        let (saved, other) = (&self.planned.trigger.without_blocking(), moment.trigger());
        let is_alike = match (saved, &other) {
            (Trigger::After { at_us: None }, _) => return false,
            (Trigger::At { .. } | Trigger::After { .. }, _) => {
                return self.planned.fault.hosts().contains(&moment.host());
            }
            (Trigger::Event { kind, host: None, .. }, Trigger::Event { kind: other, .. }) => {
                return kind == other;
            }
            (Trigger::Event { .. }, Trigger::Event { .. })
            | (Trigger::BeforePacket { .. } | Trigger::Site { .. }, Trigger::BeforePacket { .. })
            | (Trigger::Point { .. }, Trigger::Point { .. }) => true,
            _ => false,
        };
        is_alike
            && trigger_hosts(saved)
                .iter()
                .map(|host| role_of(host))
                .eq(other.hosts().into_iter().map(role_of))
    }

    /// Whether a moment to which the fault can move is an occurrence of its site. A time or a packet
    /// number names no site, so any moment will do.
    fn is_at_site(&self, moment: &Moment) -> bool {
        match (self.site, &self.planned.trigger.without_blocking(), moment.trigger()) {
            (Some((site, _)), _, other) => {
                self.anchors.site(&other).is_some_and(|sent| site.has_label_of(sent))
            }
            (_, Trigger::Point { name, .. }, Trigger::Point { name: other, .. }) => *name == other,
            (_, Trigger::Event { kind, .. }, Trigger::Event { kind: other, .. }) => *kind == other,
            _ => true,
        }
    }

    /// The index of the moment at which the trigger fires, or else of the last one that counts for it.
    fn position(&self, moments: &[&Moment]) -> Option<usize> {
        let saved = &self.planned.trigger;
        let nth = match *saved {
            Trigger::At { at_us } | Trigger::After { at_us: Some(at_us) } => {
                let has_passed =
                    |moment: &&Moment| self.census.time_us(moment).is_some_and(|us| us <= at_us);
                return moments.iter().rposition(has_passed);
            }
            _ => usize::try_from(*saved.clone().nth_mut()?).ok()?,
        };
        let hosts = trigger_hosts(saved);
        let counts = |moment: &Moment| match self.site {
            Some((site, _)) => {
                self.anchors.site(&moment.trigger()).is_some_and(|sent| site.includes(sent))
            }
            None => {
                self.is_at_site(moment) && (hosts.is_empty() || moment.trigger().hosts() == hosts)
            }
        };
        let occurrences = (0..moments.len()).filter(|place| counts(moments[*place]));
        occurrences.take(nth).last().or_else(|| moments.iter().position(|one| self.is_at_site(one)))
    }

    /// The fault at another moment. It follows its trigger to another replica.
    fn moved_to(&self, moment: &Moment) -> PlannedFault {
        let (mut moved, trigger) = (self.planned.clone(), moment.trigger());
        for (place, host) in trigger.hosts().into_iter().enumerate() {
            if let Some(saved) = trigger_hosts(&moved.trigger).get(place) {
                swap_hosts(&mut moved, saved, host);
            }
        }
        moved.trigger = self.anchors.anchor(&trigger);
        freeze_at_once(&mut moved);
        moved
    }
}

fn trigger_hosts(trigger: &Trigger) -> Vec<String> {
    trigger.hosts().into_iter().map(str::to_owned).collect()
}
