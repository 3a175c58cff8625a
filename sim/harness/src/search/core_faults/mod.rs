//! Core faults: the few single faults that any production request meets, at every site of a system
//! with programs or decoded traffic.
//!
//! The list is finite, so a verdict can say how much of it was tried. Rainmaker fails each HTTP call in
//! a few fixed ways too (Chen et al., NSDI 2023).
//!
//! Sites come from several fault-free runs with different seeds and latencies, called scenarios. A cell
//! repeats one of them exactly until its fault, so the fault is certain to be injected.

pub(super) mod catalogue;
mod choice;
mod depth;
mod equivalence;
mod forgotten_keys;
mod handler;
pub(super) mod listing;
mod outcome;
pub(super) mod pauses;
mod providers;
mod quick;
mod races;
pub(super) mod rehearsal;
mod relation;
pub(super) mod scenarios;
mod session_locks;
pub(super) mod site;
mod takeovers;
mod timing;
mod unfinished;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::census::Census;
use super::{hold, slow_jobs};
use crate::fault::PlannedFault;
use crate::plan::{DAY_US, Plan};
use crate::system::webhooks::WebhookSources;
use crate::system::{AnySystem, Depth, Environment};
use crate::wire::{Names, is_named, site_role};
use catalogue::{Catalogue, Cell, CoreFault, Place};
use choice::{Choice, Options};
use listing::ListedSite;
use rehearsal::Rehearser;
use site::{Occurrence, SiteKey};

/// After the effects, the matrix runs this many core faults before each of its other cells.
pub(super) const PER_OTHER_CELL: u64 = 4;

/// If a host has a next version, this many of those cells take turns with the first core faults.
const ROLLOUT_CELLS: u64 = 12;

/// After this many core faults, one in [`UNTRIED_ONE_IN`] is the best of a kind that has had no run yet.
const RANKED_CELLS: usize = 15;
const UNTRIED_ONE_IN: usize = 3;

/// The size of a system's list of core faults.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct CoreSize {
    pub(crate) sites: u64,
    pub(crate) total: u64,
    /// Further faults, which are not run because they repeat one of the total.
    #[serde(default)]
    pub(crate) equivalent: u64,
    /// The length of a sweep that tries them all.
    pub(crate) runs: u64,
}

/// The core faults of a system, most promising first.
#[derive(Default)]
pub(super) struct CoreFaults {
    /// The plans that run first: fault-free ones that failed, and those that the system suspects.
    pub(super) first: Vec<Plan>,
    scenarios: Vec<Plan>,
    /// Each core fault, in every scenario that suits it.
    cells: Vec<Vec<Choice>>,
    /// The most occurrences of each site in one scenario, idle ones apart.
    pub(super) sites: BTreeMap<SiteKey, usize>,
    /// The sites at which the fault model allows a core fault, by depth and then in the order of a run.
    pub(super) listed: Arc<[ListedSite]>,
    /// Each role, with the faults of its effects' first plans that the user has excluded.
    pub(super) excluded: BTreeSet<(String, String)>,
    /// The number of core faults that precede every other cell of the matrix.
    pub(super) uninterrupted: u64,
    /// The number of first core faults that are each followed by another cell.
    pub(super) alternating: u64,
    /// The system's destinations that accept no write in any scenario.
    pub(super) unwritten_destinations: Vec<String>,
    /// The faults that repeat a listed one in every scenario.
    pub(super) equivalent: BTreeSet<(SiteKey, CoreFault)>,
}

/// The least depth of each site, with the scenario and scene in which it first has that depth.
type Places = BTreeMap<SiteKey, (Depth, usize, usize)>;

/// A core fault's site, and its cell in each scenario.
type Choices = (SiteKey, Vec<Choice>);

impl CoreFaults {
    pub(super) fn new(
        system: &AnySystem,
        catalogue: &Catalogue,
        scenarios: &[(Plan, &Census)],
        rehearser: &Rehearser,
    ) -> Self {
        let destinations = system.destinations();
        let mut core = Self { unwritten_destinations: destinations.clone(), ..Self::default() };
        let mut options = Options::default();
        let mut listed_races = Vec::new();
        let mut staged_steps = BTreeSet::new();
        // The place of each test by its cost. Other scenarios all have the same one.
        let mut tests = BTreeMap::new();
        let mut places = Places::new();
        let clients: Vec<_> = scenarios.iter().flat_map(|(_, one)| one.clients.clone()).collect();
        let environment = Environment::default().sparing(&clients);
        let unlimited = Catalogue { environment, ..catalogue.clone() };
        let webhook_sources = WebhookSources::of(system);
        for (plan, census) in scenarios {
            if !census.has_passed {
                core.first.push(plan.clone());
                continue;
            }
            let mut counts = BTreeMap::new();
            let mut all: Vec<_> = site::occurrences(census).collect();
            site::find_webhooks(&mut all, &webhook_sources);
            depth::destinations::find(&mut all, &destinations);
            for write in all.iter().filter(|one| one.is_to_destination) {
                core.unwritten_destinations.retain(|name| !is_named(timing::link(write).1, name));
            }
            site::find_cancellable(&mut all, &system.stand_ins());
            depth::assign(
                &mut all,
                census,
                &system.databases(&plan.work),
                system.has_accepted_tests(),
                &|| system.rules(&plan.work).unwrap_or_default(),
            );
            let mut rules = system.rules(&plan.work).unwrap_or_default();
            let compares_results = !rules.result_commands().is_empty();
            let mut timed = timing::cells(&all, census, &catalogue.environment, compares_results);
            let scenario = core.scenarios.len();
            let test = *tests.entry(system.test_name(&plan.work)).or_insert_with(|| {
                let environment = &catalogue.environment;
                timed.extend(races::cells(&all, system, plan, environment, &mut listed_races));
                timed.extend(takeovers::cells(&all, system, plan, environment, &mut staged_steps));
                (census.steps, scenario)
            });
            options.begin_scenario(scenario, test);
            if let Some(from_us) = census.fast_forwards_us.last() {
                let mut heartbeats = slow_jobs::routine_writes(census);
                heartbeats.retain(|key| core.sites.contains_key(key));
                options.limit_to_slow_job(*from_us, heartbeats);
            }
            timed.extend(providers::cells(&all, &system.stand_ins(), &catalogue.environment));
            timed.extend(unfinished::cells(&all, catalogue));
            timed.extend(session_locks::cells(&all, catalogue));
            timed.extend(forgotten_keys::cells(&all, &system.stand_ins(), catalogue));
            timed.extend(rehearser.cells(plan, &all, catalogue));
            for (key, cell) in timed {
                options.add_at_site(&key, &all, cell);
            }
            for other in site::others(&all) {
                for cell in catalogue.cells_of_other(other) {
                    options.add(other.1, cell);
                }
            }
            all.retain(|occurrence| options.takes(occurrence));
            let distinct = site::distinct(all.into_iter().inspect(|occurrence| {
                *counts.entry(occurrence.key.clone()).or_insert(0) +=
                    usize::from(!occurrence.is_idle());
            }));
            for (key, count) in counts {
                let most = core.sites.entry(key).or_default();
                *most = count.max(*most);
            }
            let landmarks = site::landmarks(&distinct);
            for occurrence in &distinct {
                let seen = (occurrence.relation.depth, core.scenarios.len(), occurrence.site.scene);
                let nearest = places.entry(occurrence.key.clone()).or_insert(seen);
                *nearest = seen.min(*nearest);
                let is_landmark = landmarks.contains(&occurrence.site.scene);
                let place = Place { is_landmark, is_covered: is_covered(occurrence, &distinct) };
                let mut cells = catalogue.cells(occurrence, place);
                let equivalent = equivalence::remove(&mut cells, occurrence);
                core.equivalent.extend(equivalent.map(|kind| (occurrence.key.clone(), kind)));
                core.note_excluded(occurrence, unlimited.cells(occurrence, place), catalogue);
                for cell in cells {
                    options.add(occurrence, cell);
                }
            }
            core.scenarios.push(plan.clone());
        }
        core.equivalent.retain(|(key, kind)| !options.has(key, *kind));
        let mut cells = options.into_best();
        order(&mut cells, &places);
        core.listed = list(&cells, &places, &catalogue.targets.hosts);
        core.cells = cells.into_iter().map(|(_, options)| options).collect();
        // A user who has declared a next version wants its rollout tested, which other cells do.
        if scenarios.iter().all(|(_, census)| census.upgradable.is_empty()) {
            core.uninterrupted = core.count_at_effects();
        } else {
            core.alternating = ROLLOUT_CELLS;
        }
        core
    }

    /// `cells` are those of an occurrence under the default fault model.
    fn note_excluded(&mut self, occurrence: &Occurrence<'_>, cells: Vec<Cell>, model: &Catalogue) {
        // A destination that never crashes is the usual assumption, and hides no bug of its callers.
        let leading = cells.into_iter().filter(|cell| cell.leads && !occurrence.site.is_event());
        for planned in leading.flat_map(|cell| cell.faults) {
            let name = planned.fault.name().to_string();
            if model.environment.fit(planned).is_none() {
                self.excluded.insert((occurrence.key.role.clone(), name));
            }
        }
    }

    /// The number of core faults at the effects.
    pub(super) fn count_at_effects(&self) -> u64 {
        self.cells.partition_point(|options| options[0].cell.depth == Depth::Effects) as u64
    }

    /// The number of core faults up to the last of the effects' first plans.
    pub(super) fn count_with_leading(&self) -> u64 {
        self.cells
            .iter()
            .rposition(|options| options[0].cell.leads)
            .map_or(0, |last| last as u64 + 1)
    }

    /// The number of core faults.
    pub(super) fn len(&self) -> u64 {
        self.cells.len() as u64
    }

    /// The number of matrix cells that include this many core faults.
    pub(super) fn matrix_cells(&self, count: u64) -> u64 {
        let earlier = count.saturating_sub(1);
        let others = earlier.min(self.alternating)
            + earlier.saturating_sub(self.uninterrupted + self.alternating) / PER_OTHER_CELL;
        self.first.len() as u64 + count + others
    }

    /// The plan of a core fault. Sweeps with different first seeds choose different scenarios.
    pub(super) fn plan(&self, index: u64, first_seed: u64) -> Plan {
        let place = |number: u64| usize::try_from(number).expect("an index fits in usize");
        let options = &self.cells[place(index)];
        let Choice { scenario, cell, .. } =
            &options[place(index.wrapping_add(first_seed) % options.len() as u64)];
        with_faults(&self.scenarios[*scenario], &cell.faults, cell.at_us)
    }

    /// The number of faults in each plan.
    pub(super) fn fault_counts(&self) -> impl Iterator<Item = usize> {
        let cells = self.cells.iter().map(|options| options[0].cell.faults.len());
        self.first.iter().map(|plan| plan.faults.len()).chain(cells)
    }

    /// Whether `plan` is a fault-free run that has already passed.
    pub(super) fn has_scenario(&self, plan: &Plan) -> bool {
        self.scenarios.contains(plan)
    }

    /// The single faults of the cells for the scenario `plan`.
    pub(super) fn faults_in(&self, plan: &Plan) -> BTreeSet<&PlannedFault> {
        let options = self.cells.iter().flatten();
        let cells = options.filter(|choice| self.scenarios[choice.scenario] == *plan);
        cells
            .filter_map(|Choice { cell, .. }| {
                cell.faults.first().filter(|_| cell.faults.len() == 1)
            })
            .collect()
    }
}

/// Sorts the cells by depth. Within one, their kinds take turns.
fn order(cells: &mut [Choices], places: &Places) {
    for (key, options) in &mut *cells {
        options[0].cell.depth = place_of(key, &options[0].cell, places).0;
    }
    let group = |cell: &Cell| (cell.depth, cell.only_fails_client);
    cells.sort_by_key(|(_, options)| {
        let cell = &options[0].cell;
        // Of two equal sites, the later one is closer to the result of the work.
        (cell.rank, !cell.leads, Reverse(cell.at_us))
    });
    for place in quick::choose(cells) {
        cells[place].1[0].is_quick = true;
    }
    let mut turns = BTreeMap::new();
    for (_, options) in &mut *cells {
        let cell = &mut options[0].cell;
        let turn = turns.entry((group(cell), cell.kind.heading())).or_insert(0);
        cell.rank = 2 * cell.rank + *turn;
        *turn += 1;
    }
    cells.sort_by_key(|(_, options)| {
        let cell = &options[0].cell;
        // A short pause has a low rank only where the run has shown the window of a race.
        (group(cell), cell.rank, !cell.leads && cell.kind != CoreFault::ShortPause, cell.kind)
    });
    cells.sort_by_key(|(_, options)| !options[0].is_quick);
    let count = cells
        .partition_point(|(_, options)| options[0].is_quick && !options[0].cell.only_fails_client);
    promote_untried(&mut cells[..count], |(_, options)| options[0].cell.kind.heading());
    // A stale write is what holdover exists for, and the final state of other runs often hides it.
    let opens = |cell: &Cell| cell.leads && cell.kind.is_staged_takeover();
    cells[..count].sort_by_key(|(_, options)| !opens(&options[0].cell));
}

/// A takeover is at the effects, wherever the other faults of its site are.
fn place_of(key: &SiteKey, cell: &Cell, places: &Places) -> (Depth, usize, usize) {
    let (depth, scenario, scene) = places[key];
    (if cell.kind.is_staged_takeover() { Depth::Effects } else { depth }, scenario, scene)
}

/// Bounds the wait of each kind, because ranks are guesses, and a bug often needs one kind at any of several sites.
/// With K kinds, each has had a run after `RANKED_CELLS + UNTRIED_ONE_IN * K`. No cell comes over half again as late.
fn promote_untried<T, Kind: PartialEq>(ranked: &mut [T], kind_of: impl Fn(&T) -> Kind) {
    for place in (RANKED_CELLS..ranked.len()).step_by(UNTRIED_ONE_IN) {
        let (earlier, rest) = ranked.split_at_mut(place);
        let is_untried = |cell: &T| earlier.iter().all(|tried| kind_of(tried) != kind_of(cell));
        let Some(index) = rest.iter().position(is_untried) else { return };
        rest[..=index].rotate_right(1);
    }
}

fn list(cells: &[Choices], places: &Places, hosts: &[String]) -> Arc<[ListedSite]> {
    let names = Names::of(places.keys().filter_map(SiteKey::request).map(|request| &**request));
    let mut sites = BTreeMap::new();
    for (index, (key, options)) in (0..).zip(cells) {
        let is_involved =
            |host: &&String| key.peer.iter().chain([&key.role]).any(|role| role == site_role(host));
        let place = place_of(key, &options[0].cell, places);
        let site = sites.entry(place).or_insert_with(|| ListedSite {
            depth: place.0,
            role: key.role.clone(),
            peer: key.peer.clone(),
            hosts: hosts.iter().filter(is_involved).cloned().collect(),
            label: key.label(&names),
            general_label: key.general_label(&names),
            faults: Vec::new(),
            quick_count: 0,
        });
        site.faults.push((index, options[0].cell.kind.heading().into()));
        site.quick_count += usize::from(options[0].is_quick);
    }
    sites.into_values().collect()
}

/// Adds faults that are injected at `at_us`. The plan heals late enough not to cut them short.
pub(crate) fn with_faults(plan: &Plan, faults: &[PlannedFault], at_us: u64) -> Plan {
    /// The time for which a fault without a duration stays armed.
    const MARGIN_US: u64 = 1_000_000;
    let held_us = faults.iter().filter_map(|one| hold::held_us(&one.fault)).max();
    let held_us =
        held_us.max(faults.iter().filter_map(|one| one.fault.as_proxy()?.kind.held_us()).max());
    let outages_us = faults.iter().filter_map(|one| Some(one.fault.as_outage()?.for_us));
    let held_us = held_us.max(outages_us.max());
    let ends_us = (at_us + held_us.unwrap_or(0) + MARGIN_US).next_multiple_of(MARGIN_US);
    let mut plan = Plan { heal_at_us: plan.heal_at_us.max(ends_us.min(DAY_US)), ..plan.clone() };
    plan.faults.extend_from_slice(faults);
    plan
}

/// Whether the next step of an event's host is a request among `distinct`, in the same instant.
fn is_covered(event: &Occurrence<'_>, distinct: &[Occurrence<'_>]) -> bool {
    let (census, site) = (event.census, &event.site);
    let later = census.moments.iter().enumerate().skip(site.scene + 1);
    let mut at_once = later.take_while(|(_, next)| census.time_us(next) == Some(site.at_us));
    at_once.find(|(_, next)| next.host() == site.moment.host()).is_some_and(|(next, _)| {
        distinct.iter().any(|other| other.site.scene == next && other.site.is_request)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_gets_an_early_run_and_no_cell_waits_much_longer() {
        // The ranks put twenty rare kinds after a hundred cells of two common ones.
        let kind_of = |cell: &usize| if *cell < 100 { cell % 2 } else { *cell };
        let mut cells: Vec<_> = (0..120).collect();
        promote_untried(&mut cells, kind_of);
        assert!(cells[..RANKED_CELLS].iter().copied().eq(0..RANKED_CELLS));
        for (place, cell) in cells.iter().enumerate() {
            let latest =
                if *cell < 100 { cell + cell / 2 } else { RANKED_CELLS + UNTRIED_ONE_IN * 20 };
            assert!(place <= latest, "{cell} is at {place}");
        }
    }
}
