//! Finds the servers and workers that the workload of fault-free runs never used.
//!
//! A program is used if it gets a request, emits an event once it is ready, or shows work in its own
//! requests. For example, a worker whose every `SELECT` returns no row is unused. In doubt, as with a
//! protocol that is not decoded, it counts as used. One replica's work counts for all.

use std::collections::{BTreeMap, BTreeSet};

use super::census::{Census, Moment};
use crate::run::is_inspector;
use crate::wire::{ResponseClass, site_role};

/// A packet that follows its sender's last one this late is a message to a subscriber, not more of a response.
const PUSH_GAP_US: u64 = 10_000;

/// A note for each role that none of the runs used.
pub(crate) fn notes(runs: &[&Census]) -> Vec<String> {
    let used: BTreeSet<_> = runs.iter().copied().flat_map(used_hosts).map(site_role).collect();
    let mut unused = BTreeMap::<_, BTreeSet<_>>::new();
    for host in runs.iter().flat_map(|census| census.programs.difference(&census.clients)) {
        if !is_inspector(host) && !used.contains(site_role(host)) {
            unused.entry(site_role(host)).or_default().insert(host.as_str());
        }
    }
    let note = |hosts: BTreeSet<&str>| {
        format!(
            "the workload never used {}, which got no request and found no work. Check the addresses \
             and queues in the programs' settings, or extend the workload",
            Vec::from_iter(hosts).join(", ")
        )
    };
    unused.into_values().map(note).collect()
}

fn used_hosts(census: &Census) -> BTreeSet<&str> {
    let queues = empty_queues(census);
    let mut used = BTreeSet::new();
    let mut has_begun = false;
    // The time of a server's last packet to each caller, until the next request.
    let mut answered_us = BTreeMap::new();
    for (index, moment) in census.moments.iter().enumerate() {
        has_begun |= census.clients.contains(moment.host());
        if matches!(moment, Moment::Event { .. }) && !census.is_booting(moment) {
            used.insert(moment.host());
        }
        let Moment::Packet { from, to, is_datagram, .. } = moment else { continue };
        let (link, shows_work) = if *is_datagram || census.is_request(index) {
            let link = (from.as_str(), to.as_str());
            used.insert(to.as_str());
            answered_us.remove(&link);
            (link, *is_datagram || is_work(census, moment, has_begun))
        } else {
            let link = (to.as_str(), from.as_str());
            let at_us = census.time_us(moment).unwrap_or_default();
            let earlier_us = answered_us.insert(link, at_us);
            (link, earlier_us.is_some_and(|earlier_us| at_us >= earlier_us + PUSH_GAP_US))
        };
        if shows_work && !queues.contains(&link) {
            used.insert(link.0);
        }
    }
    used
}

fn is_work(census: &Census, moment: &Moment, has_workload_begun: bool) -> bool {
    if census.exchange(moment).is_none() || census.is_idle(moment) {
        return false;
    }
    census.label(moment).is_none_or(|label| {
        let request = &label.request;
        let is_only_boundary = request.boundary.is_some() && request.target.is_empty();
        !request.is_setup && !is_only_boundary && (has_workload_begun || request.writes)
    })
}

/// Each worker with a server at which it only waited in vain, as with `BRPOP`. Their other traffic is heartbeats.
fn empty_queues(census: &Census) -> BTreeSet<(&str, &str)> {
    let mut has_delivered = BTreeMap::new();
    for moment in &census.moments {
        if let Moment::Packet { from, to, .. } = moment
            && let Some(exchange) = census.exchange(moment)
            && census.label(moment).is_some_and(|label| label.request.blocks)
        {
            *has_delivered.entry((from.as_str(), to.as_str())).or_insert(false) |=
                exchange.class == Some(ResponseClass::Success);
        }
    }
    has_delivered.retain(|_, has_job| !*has_job);
    has_delivered.into_keys().collect()
}
