//! Holds: long faults that keep a host from acting, and the other hosts' reactions to them.
//!
//! A stale write often does harm only while the replacement is still working. That window is too
//! narrow to hit with random durations. Runs are deterministic, however, so one long hold reveals the
//! time of every reaction, and the same plan can then end the hold between any two of them.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use super::census::{Census, Moment};
use crate::fault::{Fault, PlannedFault, ProxyFaultKind};
use crate::plan::Plan;

/// Reactions at most this far apart form a burst.
const BURST_US: u64 = 50_000;

/// An event that exceeds its fault-free count by more than this is periodic, such as a heartbeat.
const EXTRA_EVENTS_MAX: usize = 2;

/// A request that is sent more often than this during a hold is a poll.
const REQUESTS_MAX: usize = 2;

/// The most releases derived from one hold.
const RELEASES_MAX: usize = 8;

/// The duration of a plan's faults, if they are one hold. A worker and its request may be held together.
pub(super) fn duration_us(plan: &Plan) -> Option<u64> {
    let (first, others) = plan.faults.split_first()?;
    if others.iter().all(|other| is_part_of(first, other)) { held_us(&first.fault) } else { None }
}

/// Whether a fault holds the request at which `first` has paused its sender.
pub(super) fn is_part_of(first: &PlannedFault, other: &PlannedFault) -> bool {
    other.trigger == first.trigger && other.fault.request_hold_us().is_some()
}

/// The duration of a fault, if it is a hold.
pub(super) fn held_us(fault: &Fault) -> Option<u64> {
    duration_field(&mut fault.clone()).copied().or_else(|| fault.request_hold_us())
}

/// A hold with another duration. `None` for any other fault.
pub(super) fn lasting(fault: &Fault, for_us: u64) -> Option<Fault> {
    if fault.request_hold_us().is_some() {
        let mut proxy = fault.as_proxy()?.clone();
        proxy.kind = ProxyFaultKind::HoldRequest(for_us);
        return Some(proxy.into());
    }
    let mut fault = fault.clone();
    *duration_field(&mut fault)? = for_us;
    Some(fault)
}

/// A copy of a plan whose first fault, a hold, has another duration.
pub(super) fn released_after(plan: &Plan, for_us: u64) -> Option<Plan> {
    let first = plan.faults.first()?;
    let mut released = plan.clone();
    for planned in &mut released.faults {
        if planned == first || is_part_of(first, planned) {
            planned.fault = lasting(&planned.fault, for_us)?;
        }
    }
    Some(released)
}

fn duration_field(fault: &mut Fault) -> Option<&mut u64> {
    match fault {
        Fault::Freeze { for_us, .. }
        | Fault::FreezeOne { for_us, .. }
        | Fault::Suspend { for_us, .. }
        | Fault::Partition { for_us, .. }
        | Fault::PartitionOneWay { for_us, .. }
        | Fault::Late { extra_us: for_us, .. } => Some(for_us),
        _ => None,
    }
}

struct Reaction {
    at_us: u64,
    is_event: bool,
    /// Whether the event has now occurred more often than in the fault-free run.
    is_extra: bool,
    /// Whether a poll has now found work more often than in that run.
    is_extra_claim: bool,
}

/// The events and requests during a hold, apart from periodic ones.
pub(super) struct Reactions {
    hold_us: Range<u64>,
    all: Vec<Reaction>,
}

impl Reactions {
    /// Returns `None` if no fault was injected. `baseline` is the fault-free run.
    pub(super) fn of(census: &Census, for_us: u64, baseline: &Census) -> Option<Self> {
        let start_us = census.first_fault_us?;
        let hold_us = start_us..start_us.saturating_add(for_us);
        let mut by_likeness = BTreeMap::<_, Vec<_>>::new();
        for (moment, at_us) in census.timeline() {
            let is_event = matches!(moment, Moment::Event { .. });
            let is_request = census
                .label(moment)
                .is_some_and(|label| !label.is_response && !label.request.is_setup);
            if (is_event || is_request) && at_us < hold_us.end {
                by_likeness
                    .entry((is_event, census.likeness(moment), census.is_idle(moment)))
                    .or_default()
                    .push(at_us);
            }
        }
        let mut usual_counts = BTreeMap::new();
        for moment in &baseline.moments {
            *usual_counts
                .entry((baseline.likeness(moment), baseline.is_idle(moment)))
                .or_insert(0) += 1;
        }
        let mut all = Vec::new();
        for ((is_event, likeness, is_idle), times_us) in by_likeness {
            let count = |is_idle| usual_counts.get(&(likeness, is_idle)).copied().unwrap_or(0);
            let usual = count(false);
            let is_claim = !is_idle && usual > 0 && count(true) > REQUESTS_MAX;
            let during = times_us.into_iter().enumerate().filter(|(_, at_us)| *at_us > start_us);
            let count_max =
                if is_event || is_claim { usual + EXTRA_EVENTS_MAX } else { REQUESTS_MAX };
            if during.clone().count() <= count_max {
                all.extend(during.map(|(earlier, at_us)| Reaction {
                    at_us,
                    is_event,
                    is_extra: is_event && earlier >= usual,
                    is_extra_claim: is_claim && earlier >= usual,
                }));
            }
        }
        all.sort_by_key(|reaction| reaction.at_us);
        Some(Self { hold_us, all })
    }

    /// Whether another host repeated work of the held one.
    pub(super) fn has_takeover(&self) -> bool {
        self.all.iter().any(|reaction| reaction.is_extra)
    }

    /// Whether a job was claimed once more, even by another thread of the held host.
    pub(super) fn has_second_claim(&self) -> bool {
        self.all.iter().any(|reaction| reaction.is_extra_claim)
    }

    /// The time that the system took to recover without the held host, if it visibly did.
    pub(super) fn recovery_us(&self, settled_at_us: u64, baseline: &Census) -> Option<u64> {
        let is_delayed = |at_us: u64| at_us > baseline.busy_until_us + BURST_US;
        let events =
            self.all.iter().filter(|one| one.is_extra || (one.is_event && is_delayed(one.at_us)));
        let settled =
            Some(settled_at_us).filter(|at_us| self.hold_us.contains(at_us) && is_delayed(*at_us));
        Some(events.map(|event| event.at_us).chain(settled).max()? - self.hold_us.start)
    }

    /// Copies of the plan whose first fault, the hold, ends between two reactions, the most promising first.
    pub(super) fn releases(&self, plan: &Plan) -> Vec<Plan> {
        let bursts: Vec<_> = self.all.chunk_by(|a, b| b.at_us - a.at_us <= BURST_US).collect();
        let elapsed = |at_us: u64| at_us - self.hold_us.start;
        let (mut ranked, mut previous_us) = (Vec::new(), 0);
        for (index, burst) in bursts.iter().enumerate() {
            let (first_us, last_us) =
                (elapsed(burst[0].at_us), elapsed(burst[burst.len() - 1].at_us));
            let next_us =
                elapsed(bursts.get(index + 1).map_or(self.hold_us.end, |next| next[0].at_us));
            let tier = if burst.iter().any(|reaction| reaction.is_event || reaction.is_extra_claim)
            {
                0
            } else {
                2
            };
            // A burst after a long silence follows a timeout.
            let silence = Reverse(first_us - previous_us);
            ranked.push((tier, silence, roundest(last_us + BURST_US / 2..next_us)));
            if silence.0 > 4 * BURST_US {
                // A replacement may start without an event, and be visible only when it finishes.
                ranked.push((
                    tier + 1,
                    silence,
                    roundest(first_us - 3 * BURST_US..first_us - BURST_US),
                ));
            }
            for pair in burst.windows(2).filter(|pair| pair[0].at_us < pair[1].at_us) {
                ranked.push((tier + 2, silence, elapsed(pair[0].at_us.midpoint(pair[1].at_us))));
            }
            previous_us = last_us;
        }
        ranked.sort_unstable();
        let release = |(_, _, for_us)| released_after(plan, for_us);
        ranked.into_iter().take(RELEASES_MAX).filter_map(release).collect()
    }
}

/// An early, round duration in the range.
fn roundest(range_us: Range<u64>) -> u64 {
    let rounded =
        [1_000_000, 100_000, 1_000].map(|unit_us| range_us.start.next_multiple_of(unit_us));
    let middle_us = range_us.start.midpoint(range_us.end);
    rounded.into_iter().find(|us| *us <= middle_us).unwrap_or(range_us.start)
}
