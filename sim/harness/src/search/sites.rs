//! The order in which the matrix tries the moments of a run. Lower ranks come first.

use std::collections::{BTreeMap, BTreeSet};

use super::census::{Census, Likeness, Moment, TimedMoment};

/// The penalty for each earlier similar moment.
const REPEAT: usize = 3;

/// The most similar moments included.
const REPEATS_MAX: usize = 12;

/// The penalty for a program's startup and connection setup, and for polling after the workload.
pub(super) const OUTSIDE_WORKLOAD: usize = 12;

/// The penalty for a client's requests if there are also workers.
const CLIENT: usize = 3;

/// The penalty for a program's syncs. Most are a database's, whose recovery is well tested.
const SYNC: usize = 4;

/// A request within this many steps of an event on its host probably causes or records that event.
const NEAR_STEPS: usize = 2;

/// Acknowledgements follow the workload's last event within this time.
pub(super) const TRAILING_US: u64 = 1_500_000;

/// A moment at which to inject faults.
pub(super) struct RankedMoment<'a> {
    /// The index of the moment in its run.
    pub(super) scene: usize,
    pub(super) moment: &'a Moment,
    pub(super) at_us: u64,
    pub(super) is_request: bool,
    /// Whether this is a server's sync before its response to a client.
    pub(super) is_commit: bool,
    /// The rank of its first fault.
    pub(super) rank: usize,
    repeats: usize,
}

impl RankedMoment<'_> {
    pub(super) fn timed(&self) -> TimedMoment {
        TimedMoment { moment: self.moment.clone(), at_us: self.at_us }
    }

    /// The rank if no similar moment had come earlier.
    pub(super) fn rank_as_first(&self) -> usize {
        if self.is_commit { self.rank } else { self.rank.saturating_sub(REPEAT * self.repeats) }
    }

    /// Whether the host acts on its own account, rather than responding or syncing.
    pub(super) fn is_step(&self) -> bool {
        self.is_request || matches!(self.moment, Moment::Event { .. } | Moment::Point { .. })
    }

    pub(super) fn is_event(&self) -> bool {
        matches!(self.moment, Moment::Event { .. })
    }
}

/// The sites of a run in the order of their moments, without the later of many similar ones.
pub(super) fn of(census: &Census) -> Vec<RankedMoment<'_>> {
    let mut sites =
        if census.policy().centres_on_core_faults { all(census) } else { by_repeats(census) };
    sites.retain(|site| site.repeats < REPEATS_MAX);
    sites
}

/// Every occurrence of every site, ranked by its place in the work.
pub(super) fn all(census: &Census) -> Vec<RankedMoment<'_>> {
    let mut sites = by_repeats(census);
    sites.retain(|site| census.label(site.moment).is_none_or(|label| !label.is_continuation));
    rank_by_context(&mut sites, census);
    sites
}

/// Every moment, ranked by the number of similar ones before it.
fn by_repeats(census: &Census) -> Vec<RankedMoment<'_>> {
    let mut counts = BTreeMap::new();
    let mut sites = Vec::new();
    for (scene, (moment, at_us)) in census.timeline().enumerate() {
        let count = counts.entry(census.likeness(moment)).or_insert(0);
        let is_traffic = matches!(moment, Moment::Message { .. } | Moment::Packet { .. });
        let rank = REPEAT * *count + if is_traffic { 0 } else { 2 };
        let is_request = census.is_request(scene);
        sites.push(RankedMoment {
            scene,
            moment,
            at_us,
            is_request,
            is_commit: false,
            rank,
            repeats: *count,
        });
        *count += 1;
    }
    sites
}

/// Real programs send hundreds of requests, mostly setup and polls, and a sweep has few runs.
fn rank_by_context<'a>(sites: &mut [RankedMoment<'a>], census: &'a Census) {
    let contexts = contexts(sites, census);
    let is_client = |site: &RankedMoment<'_>| census.clients.contains(site.moment.host());
    let has_workers = sites.iter().any(|site| site.is_request && !is_client(site));
    let first_event =
        sites.iter().find(|site| site.is_event() && !is_client(site)).map(|site| site.scene);
    let mut seen = BTreeSet::new();
    let mut requests = BTreeMap::new();
    for site in &mut *sites {
        let mut hosts = site.moment.hosts();
        hosts.sort_unstable();
        let label = census.label(site.moment);
        let exchange = (hosts, label.map(|label| &label.request));
        if let Some(context) = contexts.get(&site.scene) {
            let distance = match first_event {
                _ if context.is_near_event => 0,
                Some(first) if site.scene < first => 2,
                _ => 1,
            };
            // The poll that returns a job differs from the others only in what follows it.
            if seen.insert(context) && site.repeats > 0 {
                site.repeats = usize::from(!context.is_near_event);
            }
            site.rank = distance + REPEAT * site.repeats;
            if has_workers && is_client(site) {
                site.rank += CLIENT;
            }
            if site.is_request {
                requests.insert(exchange, (site.rank, site.repeats));
            }
        } else if let Moment::Sync { .. } = site.moment {
            site.rank += SYNC;
        } else if let Some((rank, repeats)) = requests.remove(&exchange) {
            (site.rank, site.repeats) = (rank + 1, repeats);
        }
        if label.is_some_and(|label| label.request.is_setup)
            || census.is_booting(site.moment)
            || (first_event.is_some() && site.at_us > census.busy_until_us + TRAILING_US)
        {
            site.rank += OUTSIDE_WORKLOAD;
        }
    }
    if !has_workers {
        promote_commits(sites, census);
    }
}

/// With an embedded database, only syncs separate a request's transactions. They are ranked
/// backwards from the response, because the first ones create the schema.
fn promote_commits(sites: &mut [RankedMoment<'_>], census: &Census) {
    let mut later_syncs = BTreeMap::new();
    for site in sites.iter_mut().rev().filter(|site| !census.is_booting(site.moment)) {
        match site.moment {
            Moment::Packet { from, .. } if !site.is_request => {
                later_syncs.insert(from, 0);
            }
            Moment::Sync { host, .. } => {
                if let Some(count) = later_syncs.get_mut(host) {
                    (site.is_commit, site.repeats) = (true, site.repeats.min(*count));
                    *count += 1;
                    site.rank = site.rank.min(*count);
                }
            }
            _ => {}
        }
    }
}

/// A step with its predecessor and successor on the same host.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Context<'a> {
    steps: Vec<Likeness<'a>>,
    is_near_event: bool,
}

/// The context of each step, by scene.
fn contexts<'a>(sites: &[RankedMoment<'a>], census: &'a Census) -> BTreeMap<usize, Context<'a>> {
    let mut by_host = BTreeMap::<_, Vec<_>>::new();
    for site in sites.iter().filter(|site| site.is_step()) {
        by_host.entry(site.moment.host()).or_default().push(site);
    }
    let mut contexts = BTreeMap::new();
    for steps in by_host.values() {
        for (index, site) in steps.iter().enumerate() {
            let within = |reach| {
                steps[index.saturating_sub(reach)..steps.len().min(index + reach + 1)].iter()
            };
            let context = Context {
                steps: within(1).map(|step| census.likeness(step.moment)).collect(),
                is_near_event: within(NEAR_STEPS).any(|step| step.is_event()),
            };
            contexts.insert(site.scene, context);
        }
    }
    contexts
}
