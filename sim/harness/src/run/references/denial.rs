//! Chooses the faults that keep some of the clients' requests from the servers.
//!
//! A test that loses a request skips the rest of its case, which renumbers the later occurrences of a site. So
//! only two kinds of request can be denied at once: the first unwanted one, and those of a site from which
//! nothing further is wanted. The others wait for the next round.

use std::collections::BTreeMap;

use holdover_history::{History, HostKind};

use crate::fault::{Fault, PlannedFault, Trigger};
use crate::wire::{Anchors, Site};

/// A client library may repeat a request this often by itself.
const RETRIES: u64 = 5;

/// The faults for one round. Each request, in order, has its trigger and whether it is unwanted.
pub(in crate::run) fn faults(requests: &[(&Trigger, bool)]) -> Vec<PlannedFault> {
    let mut sites = BTreeMap::<Site, Vec<(u64, bool)>>::new();
    for (trigger, is_unwanted) in requests {
        if let Some((site, nth)) = Site::of(trigger) {
            sites.entry(site).or_default().push((nth, *is_unwanted));
        }
    }
    let first = requests.iter().find(|(_, is_unwanted)| *is_unwanted);
    let mut triggers = Vec::from_iter(first.map(|(trigger, _)| (*trigger).clone()));
    for (site, occurrences) in sites {
        let unwanted: Vec<_> =
            occurrences.iter().skip_while(|(_, is_unwanted)| !is_unwanted).collect();
        if let [(from, _), ..] = unwanted[..]
            && unwanted.iter().all(|(_, is_unwanted)| *is_unwanted)
        {
            let (to, _) = unwanted[unwanted.len() - 1];
            triggers.extend((*from..=to + RETRIES).map(|nth| site.trigger(nth)));
        }
    }
    triggers.sort();
    triggers.dedup();
    triggers.into_iter().filter_map(lose_request).collect()
}

/// The trigger at each call of a client, by the index of its operation.
pub(in crate::run) fn request_triggers(
    history: &History,
    anchors: &Anchors,
) -> BTreeMap<usize, Trigger> {
    let requests = history
        .operations
        .iter()
        .enumerate()
        .filter(|(_, call)| call.host.kind == HostKind::Client);
    let triggers = requests.filter_map(|(index, call)| {
        let trigger = Trigger::BeforePacket {
            from: call.host.name.to_string(),
            to: call.peer_name()?.into(),
            nth: call.delivery.packet?,
        };
        Some((index, anchors.anchor(&trigger)))
    });
    triggers.collect()
}

fn lose_request(trigger: Trigger) -> Option<PlannedFault> {
    let fault = match (&trigger, Site::of(&trigger)) {
        (_, Some((Site { from, to, .. }, _))) => Fault::LoseRequest { from, to },
        (Trigger::BeforePacket { from, to, .. }, None) => {
            Fault::LoseRequest { from: from.clone(), to: to.clone() }
        }
        _ => return None,
    };
    Some(PlannedFault { trigger, fault })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The denied occurrences. A request is a label, which ends in `!` if it is unwanted.
    fn denied(requests: &[&str]) -> Vec<(String, u64)> {
        let mut counts = BTreeMap::new();
        let triggers = requests.iter().map(|request| {
            let label = request.trim_end_matches('!');
            let nth = counts.entry(label).and_modify(|nth| *nth += 1).or_insert(1);
            (Site::of_request("tests", "web", label, None).trigger(*nth), request.ends_with('!'))
        });
        let triggers: Vec<_> = triggers.collect();
        let requests: Vec<_> =
            triggers.iter().map(|(trigger, is_unwanted)| (trigger, *is_unwanted)).collect();
        let sites = faults(&requests).into_iter().filter_map(|planned| Site::of(&planned.trigger));
        sites.map(|(site, nth)| (site.request, nth)).collect()
    }

    #[test]
    fn the_rest_of_a_site_is_denied_with_its_retries() {
        let expected: Vec<_> = (2..=3 + RETRIES).map(|nth| ("order".to_owned(), nth)).collect();
        assert_eq!(denied(&["order", "order!", "order!"]), expected);
    }

    #[test]
    fn only_the_first_request_before_a_wanted_one_is_denied() {
        assert_eq!(denied(&["order!", "hook!", "order", "hook"]), [("order".to_owned(), 1)]);
    }
}
