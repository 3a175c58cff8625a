//! Upgrades and rollbacks of the hosts that have a next version.

use std::collections::{BTreeMap, BTreeSet};

use super::census::{Moment, TimedMoment};
use super::ways::Ways;
use crate::fault::catalogue::GRACE_US;
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::plan::{Plan, role_of};
use crate::random::{Seed, between, choose};

/// Fires before any host has started.
const AT_START: Trigger = Trigger::After { at_us: None };

fn upgrade(host: &str) -> Fault {
    Fault::Upgrade {
        host: host.into(),
        grace_us: GRACE_US,
        restart_after_us: Ways::default().boot_us,
    }
}

fn rollback(host: &str) -> Fault {
    Fault::Rollback {
        host: host.into(),
        grace_us: GRACE_US,
        restart_after_us: Ways::default().boot_us,
    }
}

/// For each host of a moment, the change to the version that it does not have in `plan`.
pub(super) fn at(moment: &Moment, upgradable: &BTreeSet<String>, plan: &Plan) -> Vec<Fault> {
    let hosts = moment.hosts().into_iter().filter(|host| upgradable.contains(*host));
    let is_upgraded = |host| plan.faults.iter().any(|planned| planned.fault == upgrade(host));
    hosts.map(|host| if is_upgraded(host) { rollback(host) } else { upgrade(host) }).collect()
}

/// The stages of a rollout to start in: only the first or last replica of one role is upgraded, or
/// every host is. Either replica may be the one that gets the work.
pub(super) fn stages(upgradable: &BTreeSet<String>) -> BTreeSet<Vec<PlannedFault>> {
    let mut roles = BTreeMap::<_, Vec<_>>::new();
    for host in upgradable {
        roles
            .entry(role_of(host))
            .or_default()
            .push(PlannedFault { trigger: AT_START, fault: upgrade(host) });
    }
    let ends = roles.values().flat_map(|replicas| [replicas.first(), replicas.last()]).flatten();
    let all: Vec<_> = roles.values().flatten().cloned().collect();
    ends.map(|one| vec![one.clone()]).chain([all]).filter(|stage| !stage.is_empty()).collect()
}

/// Upgrades each host in half of the seeds, and rolls half of those back.
pub(super) fn random(
    seed: Seed,
    upgradable: &BTreeSet<String>,
    moments: &[TimedMoment],
) -> Vec<PlannedFault> {
    let mut faults = Vec::new();
    for host in upgradable {
        let mut random = seed.stream(&format!("upgrade {host}"));
        let triggers: Vec<_> =
            [AT_START].into_iter().chain(moments.iter().map(|moment| moment.trigger())).collect();
        let indices: Vec<_> = (0..triggers.len()).collect();
        let first =
            if between(&mut random, 0, 1) == 0 { 0 } else { *choose(&mut random, &indices) };
        let second = *choose(&mut random, &indices[first..]);
        let steps = [(first, upgrade(host)), (second, rollback(host))].into_iter();
        let steps = steps.take(*choose(&mut random, &[0, 0, 1, 2]));
        faults.extend(
            steps.map(|(index, fault)| PlannedFault { trigger: triggers[index].clone(), fault }),
        );
    }
    faults
}
