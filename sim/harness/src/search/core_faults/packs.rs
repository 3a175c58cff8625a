//! Packs: freezes or delays of one kind, at different sites of one role, that share a run.
//!
//! Most pauses change nothing. If the servers [behave](super::behaviour) in a pack's run as they do without faults,
//! each pause that has met its occurrence counts as tried. The others are packed again. After any difference, every
//! pause gets a run of its own.
//!
//! This assumes that one pause does not hide the effect of another. That is least true where another host may act
//! meanwhile, so a pause stays alone in the window of a conflict, under a lease, and among an effect's first plans.

use std::collections::{BTreeMap, BTreeSet};

use super::behaviour::Behaviour;
use super::catalogue::{Catalogue, Cell, CoreFault};
use super::site::{self, Occurrence, SiteKey};
use crate::fault::{PlannedFault, Trigger};
use crate::run::Run;
use crate::search::census::{Census, Moment};
use crate::search::hold;
use crate::wire::{Anchors, Site};

/// A larger pack saves little more, and is likelier to be split.
const PAUSES_MAX: usize = 8;

/// A pause may end between two polls, which postpones the next pause further.
const POLL_MARGIN_US: u64 = 10_000_000;

/// A core fault that may share a run.
pub(super) struct Pause {
    /// Its trigger is a site, because an earlier pause changes the numbers of packets.
    pub(super) fault: PlannedFault,
    kind: CoreFault,
    target: Target,
    at_us: u64,
    for_us: u64,
    /// The longest timeout of a client, if one waits for this step.
    timeout_us: Option<u64>,
}

impl Pause {
    /// Whether the client would give up even if this were the only pause.
    fn outlasts_client(&self) -> bool {
        self.timeout_us.is_some_and(|timeout_us| self.for_us > timeout_us)
    }

    /// Whether a pack of this length leaves the client as much time as the pause alone does.
    fn fits(&self, pack_us: u64) -> bool {
        self.outlasts_client() || self.timeout_us.is_none_or(|timeout_us| pack_us < timeout_us)
    }
}

/// An occurrence in any run of a workload.
#[derive(Clone, PartialEq, Eq)]
struct Target {
    key: SiteKey,
    /// The earlier occurrences of the site that did some work.
    earlier: usize,
    is_idle: bool,
}

fn targets<'a>(all: &[Occurrence<'a>]) -> BTreeMap<&'a Moment, Target> {
    let mut counts = BTreeMap::new();
    let mut targets = BTreeMap::new();
    for occurrence in all {
        let count = counts.entry(&occurrence.key).or_insert(0);
        let is_idle = occurrence.is_idle();
        targets.insert(
            occurrence.site.moment,
            Target { key: occurrence.key.clone(), earlier: *count, is_idle },
        );
        *count += usize::from(!is_idle);
    }
    targets
}

/// Finds the pauses among the cells of one scenario.
pub(super) struct Packer<'a> {
    catalogue: &'a Catalogue,
    anchors: Anchors,
    client_timeout_us: Option<u64>,
    targets: BTreeMap<&'a Moment, Target>,
    /// The sites that have a race.
    raced: BTreeSet<&'a SiteKey>,
}

impl<'a> Packer<'a> {
    pub(super) fn new(
        all: &[Occurrence<'a>],
        census: &Census,
        catalogue: &'a Catalogue,
        raced: BTreeSet<&'a SiteKey>,
    ) -> Self {
        // The runs of Rust hosts are too cheap to be worth a guess.
        let anchors =
            if census.policy().saves_runs { census.anchors() } else { Anchors::default() };
        let requests = all.iter().filter(|step| {
            step.site.is_request && census.clients.contains(step.site.moment.host())
        });
        let client_timeout_us =
            requests.filter_map(|request| census.wait_after_us(&request.site.timed())).max();
        Self { catalogue, anchors, client_timeout_us, targets: targets(all), raced }
    }

    /// `None` if the cell needs a run of its own.
    pub(super) fn pause(&self, occurrence: &Occurrence<'_>, cell: &Cell) -> Option<Pause> {
        let [PlannedFault { trigger, fault }] = &cell.faults[..] else { return None };
        let for_us = hold::held_us(fault)?;
        if cell.leads
            || cell.kind == CoreFault::Isolate
            || *trigger != occurrence.site.moment.trigger()
            || self.may_hold_lease(occurrence)
            || self.is_in_window(occurrence, cell.kind)
        {
            return None;
        }
        let trigger = self.anchors.anchor(trigger);
        Site::of(&trigger)?;
        Some(Pause {
            fault: PlannedFault { trigger, fault: fault.clone() },
            kind: cell.kind,
            target: self.targets[occurrence.site.moment].clone(),
            at_us: cell.at_us,
            for_us,
            timeout_us: if occurrence.is_in_handler { self.client_timeout_us } else { None },
        })
    }

    fn may_hold_lease(&self, occurrence: &Occurrence<'_>) -> bool {
        let may_be_replaced =
            self.catalogue.has_measured_lease || self.catalogue.has_rival(occurrence);
        occurrence.holds_session_lock || may_be_replaced && !occurrence.is_in_handler
    }

    /// Whether a rival may change what the request depends on, or see what it has not committed yet.
    fn is_in_window(&self, occurrence: &Occurrence<'_>, kind: CoreFault) -> bool {
        let Some(exchange) = occurrence.exchange else { return false };
        let is_for_race = matches!(
            kind,
            CoreFault::ShortPause | CoreFault::ShortDelay | CoreFault::DelayWithinTimeout
        );
        self.raced.contains(&occurrence.key)
            || !exchange.commits.is_empty() && occurrence.follows_other_store
            || is_for_race && occurrence.writes() && exchange.follows_read
    }
}

/// The most time that a pack may pause for. A client that must succeed, like a configured longest fault, allows only as
/// much as one fault takes.
pub(super) fn duration_us_max(census: &Census, catalogue: &Catalogue) -> u64 {
    if census.clients.is_subset(&census.fallible) && catalogue.environment.longest_us().is_none() {
        u64::MAX
    } else {
        catalogue.pauses.long_us
    }
}

/// Groups the indices of core faults, each with its scenario if it is a pause. A pack has the place of its first member.
pub(super) fn groups<'a>(
    faults: impl Iterator<Item = (u64, Option<(usize, &'a Pause)>)>,
    duration_us_max: u64,
) -> Vec<Vec<u64>> {
    let mut groups = Vec::<Vec<u64>>::new();
    // The place and duration of each pack that has room.
    let mut open = BTreeMap::<_, (usize, u64)>::new();
    for (index, pause) in faults {
        if let Some((scenario, pause)) = pause {
            let key = (scenario, &pause.target.key.role, pause.kind);
            if let Some((place, duration_us)) = open.get_mut(&key)
                && groups[*place].len() < PAUSES_MAX
                && *duration_us + pause.for_us <= duration_us_max
                && pause.fits(*duration_us + pause.for_us)
            {
                groups[*place].push(index);
                *duration_us += pause.for_us;
                continue;
            }
            open.insert(key, (groups.len(), pause.for_us));
        }
        groups.push(vec![index]);
    }
    groups
}

/// The latest time at which the longest pause of a pack may begin.
pub(super) fn last_start_us(pauses: &[&Pause]) -> u64 {
    let durations_us = || pauses.iter().map(|pause| pause.for_us);
    let others_us = durations_us().sum::<u64>() - durations_us().max().unwrap_or(0);
    pauses.iter().map(|pause| pause.at_us).max().unwrap_or(0) + others_us + POLL_MARGIN_US
}

/// The places in a pack of the pauses that its run has tried.
pub(super) fn tried(
    pauses: &[&Pause],
    usual: &Behaviour,
    run: &Run,
    census: &Census,
) -> Vec<usize> {
    let all: Vec<_> = site::occurrences(census).collect();
    let may_give_up = pauses.iter().all(|pause| pause.outlasts_client());
    if run.finding.is_some() || Behaviour::of(&all, census).differs_from(usual, may_give_up) {
        return Vec::new();
    }
    let anchors = census.anchors();
    let targets = targets(&all);
    let target = |trigger: &Trigger| {
        let (site, occurrence) = Site::of(trigger)?;
        let nth = anchors.packet_number(&site, occurrence)?;
        targets
            .get(&Moment::Packet { from: site.from, to: site.to, is_datagram: false, nth })
            .cloned()
    };
    let is_tried = |place: &usize| {
        let pause = pauses[*place];
        run.faults_fired.iter().any(|fired| fired.plan_index == Some(*place))
            && target(&pause.fault.trigger).as_ref() == Some(&pause.target)
    };
    (0..pauses.len()).filter(is_tried).collect()
}

/// The groups that try the rest of a pack. Each is smaller than the pack, so splitting ends.
pub(in crate::search) fn split(pack: &[u64], tried: &[u64]) -> Vec<Vec<u64>> {
    let rest = pack.iter().copied().filter(|index| !tried.contains(index));
    match tried.len() {
        0 => rest.map(|index| vec![index]).collect(),
        count if count == pack.len() => Vec::new(),
        _ => vec![rest.collect()],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rest_of_a_quiet_pack_stays_together_and_any_other_is_taken_apart() {
        assert_eq!(split(&[4, 7, 9], &[7]), [[4, 9]]);
        assert_eq!(split(&[4, 7, 9], &[]), [[4], [7], [9]]);
        assert!(split(&[4, 7], &[4, 7]).is_empty());
    }
}
