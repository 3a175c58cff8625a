//! Simpler forms of faults, for the shrinker.
//!
//! A simpler form has a subset of the effects. A crash is simpler than a crash loop, a freeze than a
//! crash, a one-way partition than a full one, and a temporary fault than a permanent one. To its
//! peers, a permanently isolated host looks like a crashed one.

use super::catalogue::LASTS_US;
use super::{Cut, DiskFault, Fault, FaultKind, GoneFault};

/// The kinds into which a fault of this kind can be simplified in one step.
pub fn kinds(kind: FaultKind) -> &'static [FaultKind] {
    use FaultKind::{
        Crash, CrashLoop, Delay, DuplicateDatagrams, Fail, FailSync, Fill, Freeze, FreezeOne,
        GoneCrash, GoneCutOff, GoneFreeze, GoneStall, Kill, Late, Latency, LoseDatagrams,
        Partition, PartitionGroups, PartitionOneWay, PowerLoss, ReorderDatagrams, Restore,
        Rollback, Slow, SlowLink, Stall, Suspend, Tear, Terminate, Throttle, Upgrade,
    };
    match kind {
        Crash | Kill | Suspend | FreezeOne | Slow | Latency | Stall | Throttle | GoneFreeze => {
            &[Freeze]
        }
        Terminate => &[Kill],
        Upgrade | Rollback => &[Terminate],
        CrashLoop | Tear | PowerLoss | Restore | Fail | GoneCrash => &[Crash],
        GoneCutOff => &[GoneCrash],
        GoneStall => &[Stall],
        Fill | FailSync => &[Fail],
        PartitionGroups => &[Partition],
        Partition => &[PartitionOneWay],
        Delay | SlowLink => &[Late],
        DuplicateDatagrams | ReorderDatagrams => &[LoseDatagrams],
        _ => &[],
    }
}

/// Whether one kind is another or can be simplified into it.
pub fn leads_to(from: FaultKind, to: FaultKind) -> bool {
    from == to || kinds(from).iter().any(|simpler| leads_to(*simpler, to))
}

/// The number of steps from a kind to its simplest form.
pub fn complexity(kind: FaultKind) -> u64 {
    kinds(kind).iter().map(|simpler| 1 + complexity(*simpler)).max().unwrap_or(0)
}

/// The simpler forms of a fault, the simplest first.
pub fn forms(fault: &Fault) -> Vec<Fault> {
    let mut forms = one_step(fault);
    for form in one_step(fault) {
        forms.extend(self::forms(&form));
    }
    forms.sort_by_key(|form| complexity(form.kind()));
    forms
}

/// The forms into which a fault can be simplified in one step.
pub fn one_step(fault: &Fault) -> Vec<Fault> {
    let crash =
        |host: &String, restart_after_us| Fault::Crash { host: host.clone(), restart_after_us };
    let freeze = |host: &String, for_us| Fault::Freeze { host: host.clone(), for_us };
    match fault {
        Fault::Crash { host, restart_after_us: for_us }
        | Fault::Kill { host, restart_after_us: for_us }
        | Fault::Suspend { host, for_us }
        | Fault::FreezeOne { host, for_us, .. }
        | Fault::Stall { host, for_us, .. } => vec![freeze(host, *for_us)],
        Fault::Upgrade { host, grace_us, restart_after_us }
        | Fault::Rollback { host, grace_us, restart_after_us } => {
            let (grace_us, restart_after_us) = (*grace_us, *restart_after_us);
            vec![Fault::Terminate { host: host.clone(), grace_us, restart_after_us }]
        }
        Fault::Terminate { host, restart_after_us, .. } => {
            vec![Fault::Kill { host: host.clone(), restart_after_us: *restart_after_us }]
        }
        Fault::Throttle { host, by_us, for_us } => {
            vec![freeze(host, *by_us), freeze(host, *for_us)]
        }
        Fault::CrashLoop { host, down_us, .. } => vec![crash(host, *down_us)],
        Fault::PartitionGroups { groups, for_us } => pairs_of(groups)
            .map(|(a, b)| Fault::Partition { a: a.clone(), b: b.clone(), for_us: *for_us })
            .collect(),
        Fault::Partition { a, b, for_us } => {
            let one_way = |from: &String, to: &String| Fault::PartitionOneWay {
                from: from.clone(),
                to: to.clone(),
                for_us: *for_us,
                cut: Cut::Ahead,
            };
            let pairs = a.iter().flat_map(|a| b.iter().map(move |b| (a, b)));
            pairs.flat_map(|(a, b)| [one_way(a, b), one_way(b, a)]).collect()
        }
        Fault::Delay { from, to, extra_us, .. } => {
            vec![Fault::Late { from: from.clone(), to: to.clone(), extra_us: *extra_us }]
        }
        Fault::SlowLink { from, to, for_us, .. } => {
            vec![Fault::Late { from: from.clone(), to: to.clone(), extra_us: *for_us }]
        }
        Fault::DuplicateDatagrams { from, to, percent, for_us }
        | Fault::ReorderDatagrams { from, to, percent, for_us, .. } => vec![Fault::LoseDatagrams {
            from: from.clone(),
            to: to.clone(),
            percent: *percent,
            for_us: *for_us,
        }],
        Fault::Disk(fault) => match fault {
            DiskFault::Tear { host, restart_after_us, .. }
            | DiskFault::PowerLoss { host, restart_after_us, .. }
            | DiskFault::Restore { host, restart_after_us, .. } => {
                vec![crash(host, *restart_after_us)]
            }
            DiskFault::Fail { host, for_us } => vec![crash(host, *for_us)],
            DiskFault::Slow { host, by_us, for_us }
            | DiskFault::Latency { host, by_us, for_us } => {
                vec![freeze(host, *by_us), freeze(host, *for_us)]
            }
            DiskFault::FailMetadata { .. } => vec![],
            DiskFault::Fill { host, for_us, .. } | DiskFault::FailSync { host, for_us } => {
                vec![Fault::Disk(DiskFault::Fail { host: host.clone(), for_us: *for_us })]
            }
        },
        Fault::Gone(fault) => {
            let (host, for_us) = (fault.host().to_owned(), LASTS_US.max);
            vec![match fault {
                GoneFault::Crash { .. } => crash(&host, for_us),
                GoneFault::Freeze { .. } => freeze(&host, for_us),
                GoneFault::CutOff { .. } => Fault::Gone(GoneFault::Crash { host }),
                GoneFault::Stall { point, .. } => {
                    Fault::Stall { host, point: point.clone(), for_us }
                }
            }]
        }
        Fault::Freeze { .. }
        | Fault::PartitionOneWay { .. }
        | Fault::LoseRequest { .. }
        | Fault::LoseResponse { .. }
        | Fault::ClockStep { .. }
        | Fault::ClockDrift { .. }
        | Fault::Late { .. }
        | Fault::Reset { .. }
        | Fault::ShortReads { .. }
        | Fault::ShortWrites { .. }
        | Fault::DnsFailure { .. }
        | Fault::DnsDelay { .. }
        | Fault::LoseDatagrams { .. }
        | Fault::LoseMessage { .. }
        | Fault::Proxy(_)
        | Fault::Redeliver { .. } => vec![],
    }
}

/// The variants of a partition that involve fewer hosts.
pub fn with_fewer_hosts(fault: &Fault) -> Vec<Fault> {
    match fault {
        Fault::Partition { a, b, .. } if a.len() + b.len() <= 2 => vec![],
        Fault::Partition { a, b, for_us } => {
            let partition = |a, b| Fault::Partition { a, b, for_us: *for_us };
            let pairs = a.iter().flat_map(|a| b.iter().map(move |b| (a, b)));
            let pairs = pairs.map(|(a, b)| partition(vec![a.clone()], vec![b.clone()]));
            let fewer_on_one_side = without_one(a).map(|a| partition(a, b.clone()));
            let fewer_on_the_other = without_one(b).map(|b| partition(a.clone(), b));
            pairs.chain(fewer_on_one_side).chain(fewer_on_the_other).collect()
        }
        Fault::PartitionGroups { groups, for_us } => (0..groups.len())
            .flat_map(|group| (0..groups[group].len()).map(move |host| (group, host)))
            .map(|(group, host)| {
                let mut groups = groups.clone();
                groups[group].remove(host);
                Fault::PartitionGroups { groups, for_us: *for_us }
            })
            .collect(),
        _ => vec![],
    }
}

/// The list without each of its items in turn, if it has several.
fn without_one(items: &[String]) -> impl Iterator<Item = Vec<String>> {
    (0..items.len()).filter(|_| items.len() > 1).map(|index| {
        let mut fewer = items.to_vec();
        fewer.remove(index);
        fewer
    })
}

fn pairs_of<T>(items: &[T]) -> impl Iterator<Item = (&T, &T)> {
    items
        .iter()
        .enumerate()
        .flat_map(|(index, one)| items[index + 1..].iter().map(move |other| (one, other)))
}
