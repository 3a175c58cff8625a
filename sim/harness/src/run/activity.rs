//! The evidence that runs produced, apart from their events. It shows whether a pass means anything.

use std::collections::{BTreeMap, BTreeSet};

use holdover_history::check::{NotJudged, Remark};
use holdover_history::outcome::Outcome;
use serde::{Deserialize, Serialize};

use super::diagnosis::Diagnosis;
use super::failure_site::FailureSite;
use super::impact::Impact;
use super::reach::Reach;
use crate::check::wording::Doubted;
use crate::random::Seed;
use crate::rule::subscription::as_pairs;
use crate::rule::witness::Witnesses;
use crate::rule::{Closest, Rules, Subscription};
use crate::stand_in::facts::Facts;
use crate::world::World;

/// The activity of the system's hosts in one or more runs.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub(crate) struct Activity {
    /// Whether a host sent a packet or evaluated an assertion, or a Rust host wrote a file.
    pub(crate) has_acted: bool,
    /// Whether each program printed a line.
    pub(crate) has_printed: BTreeMap<String, bool>,
    /// The names and values that each rule selects.
    pub(crate) terms: BTreeMap<String, BTreeMap<String, Closest>>,
    #[serde(default, skip_serializing_if = "Witnesses::is_empty")]
    pub(crate) witnesses: Witnesses,
    /// How far the passing runs looked ahead.
    #[serde(default, skip_serializing_if = "Reach::is_empty")]
    pub(crate) reach: Reach,
    /// The boot seeds of the runs from random seeds, and the number of those runs that had one.
    #[serde(default)]
    boot_seeds: BTreeSet<Seed>,
    #[serde(default)]
    runs_with_boot_seed: u64,
    /// The numbers of core faults that were injected, and of runs that were follow-ups.
    #[serde(default)]
    pub(crate) core_faults: u64,
    #[serde(default)]
    pub(crate) follow_ups: u64,
    /// The number of those core faults that shared their run. Only the shards of one release have any.
    #[serde(default)]
    pub(crate) packed_faults: u64,
    /// Whether the run of each of those core faults failed, by its index.
    #[serde(default)]
    pub(crate) core_results: BTreeMap<u64, bool>,
    /// The number of runs in which a client that may fail did so, or hung.
    #[serde(default)]
    pub(crate) tolerated_runs: u64,
    /// The number of runs that a client's failure ended before the rules could decide.
    #[serde(default)]
    pub(crate) aborted_runs: u64,
    /// The number of runs with each known failure, by its index.
    #[serde(default)]
    pub(crate) known_runs: BTreeMap<usize, u64>,
    /// The sites at which each has occurred.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) known_sites: BTreeMap<usize, BTreeSet<FailureSite>>,
    /// The site of a single run's failure.
    #[serde(skip)]
    pub(crate) failure_site: Option<FailureSite>,
    /// The sites of a sweep's failures, by the index of the run.
    #[serde(default, rename = "offenders")]
    pub(crate) failure_sites: BTreeMap<u64, FailureSite>,
    /// The indices of the failing runs that were not repeated, because the sweep was interrupted.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) unconfirmed_runs: BTreeSet<u64>,
    /// The impact of a single run's failure, if an automatic rule has found it.
    #[serde(skip)]
    pub(crate) impact: Option<Impact>,
    /// The impacts of a sweep's failures, by the index of the run.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) impacts: BTreeMap<u64, Impact>,
    /// Whether no client's result can fail a run with a fault.
    #[serde(default)]
    pub(crate) relies_on_rules: bool,
    #[serde(default)]
    pub(crate) has_assertion: bool,
    #[serde(default, skip_serializing_if = "Facts::is_empty")]
    pub(crate) stand_ins: Facts,
    /// For each rule that compares with references, the number of runs with faults that it could judge.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) judged_runs: BTreeMap<String, u64>,
    /// For each rule of the system's own, the number of passing races and takeovers that it could not judge.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) skipped_runs: BTreeMap<String, u64>,
    /// The number of runs with each [missing receipt](Subscription::MissingReceipt).
    #[serde(default, with = "as_pairs", skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) unknown_runs: BTreeMap<Subscription, u64>,
    /// The rules by which a single run with faults could not be judged, or only in part.
    #[serde(skip)]
    pub(crate) unjudged_rules: BTreeMap<String, NotJudged>,
    /// The reason why the race or the takeover of a single run has not taken place.
    #[serde(skip)]
    pub(crate) unstaged: Option<NotJudged>,
    /// What the checks of a single run have noted.
    #[serde(skip)]
    pub(crate) remarks: Vec<Remark>,
    /// Those of a single run without a failure.
    #[serde(skip)]
    pub(crate) outcomes: Vec<Outcome>,
    #[serde(skip)]
    pub(crate) doubts: Vec<Doubted>,
    /// The steps of a single run's failure.
    #[serde(skip)]
    pub(crate) diagnosis: Option<Box<Diagnosis>>,
}

impl Activity {
    /// Call this before the rules' own hosts start, so that those do not count.
    pub(super) fn of(world: &World, rules: &Rules) -> Self {
        // Programs write caches and logs even when they are idle.
        let writes_files = || {
            let programs = world.programs();
            world.hosts().iter().any(|host| host.keeps_files && !programs.contains(&host.name))
        };
        let mut activity = Self {
            has_acted: world.packets() > 0 || world.has_assertion() || writes_files(),
            has_printed: printing_hosts(world),
            tolerated_runs: world.has_failed_client().into(),
            has_assertion: world.has_assertion(),
            ..Self::default()
        };
        for term in rules.terms(&world.records()) {
            let (rule, term, closest) = term.into_masked(&world.secrets());
            activity.add_term(rule, term, closest);
        }
        activity
    }

    /// The reason why a single run says nothing at all about a rule, if so.
    pub(crate) fn ignorance_of(&self, rule: &str) -> Option<NotJudged> {
        let has_witness = self.witnesses.has_claim(rule) && self.witnesses.gap(rule).is_none();
        if self.judged_runs.get(rule) == Some(&1) || has_witness {
            return self.unstaged;
        }
        self.unstaged.or(self.unjudged_rules.get(rule).copied())
    }

    /// Names the sites of a single run's failures as the listing of the system's sites does.
    pub(crate) fn name_sites_as_in(&mut self, labels: &[&str]) {
        self.failure_site.iter_mut().for_each(|site| site.name_as_in(labels));
        for sites in self.known_sites.values_mut() {
            let renamed = std::mem::take(sites).into_iter().map(|mut site| {
                site.name_as_in(labels);
                site
            });
            sites.extend(renamed);
        }
    }

    /// Notes that a run from a random seed had this boot seed.
    pub(crate) fn add_boot_seed(&mut self, seed: Seed) {
        self.boot_seeds.insert(seed);
        self.runs_with_boot_seed += 1;
    }

    /// The number of runs from random seeds that shared the boot seed of an earlier one.
    pub(crate) fn repeated_boots(&self) -> u64 {
        self.runs_with_boot_seed.saturating_sub(self.boot_seeds.len() as u64)
    }

    pub(crate) fn add(&mut self, other: Self) {
        self.reach.add(other.reach);
        self.witnesses.add(other.witnesses);
        self.stand_ins.extend(other.stand_ins);
        self.boot_seeds.extend(other.boot_seeds);
        self.runs_with_boot_seed += other.runs_with_boot_seed;
        self.core_faults += other.core_faults;
        self.packed_faults += other.packed_faults;
        self.follow_ups += other.follow_ups;
        self.core_results.extend(other.core_results);
        self.failure_sites.extend(other.failure_sites);
        self.impacts.extend(other.impacts);
        self.unconfirmed_runs.extend(other.unconfirmed_runs);
        for (index, runs) in other.known_runs {
            *self.known_runs.entry(index).or_default() += runs;
        }
        for (index, sites) in other.known_sites {
            self.known_sites.entry(index).or_default().extend(sites);
        }
        for (rule, runs) in other.judged_runs {
            *self.judged_runs.entry(rule).or_default() += runs;
        }
        for (rule, runs) in other.skipped_runs {
            *self.skipped_runs.entry(rule).or_default() += runs;
        }
        for (entry, runs) in other.unknown_runs {
            *self.unknown_runs.entry(entry).or_default() += runs;
        }
        self.tolerated_runs += other.tolerated_runs;
        self.aborted_runs += other.aborted_runs;
        self.relies_on_rules |= other.relies_on_rules;
        self.has_assertion |= other.has_assertion;
        self.has_acted |= other.has_acted;
        for (host, has_printed) in other.has_printed {
            *self.has_printed.entry(host).or_default() |= has_printed;
        }
        for (rule, terms) in other.terms {
            for (term, closest) in terms {
                self.add_term(rule.clone(), term, closest);
            }
        }
    }

    fn add_term(&mut self, rule: String, term: String, closest: Closest) {
        let known = self.terms.entry(rule).or_default().entry(term).or_insert(Closest::Nothing);
        if closest < *known {
            *known = closest;
        }
    }
}

/// Whether each program printed a line. A client flushes its buffers when it exits, so a silent one is
/// left out unless it may have logged to a file.
fn printing_hosts(world: &World) -> BTreeMap<String, bool> {
    let hides_nothing = |name: &str| {
        world.hosts().iter().any(|host| host.name == name && host.is_client && !host.keeps_files)
    };
    let hosts = world.printing_hosts().into_iter();
    hosts.filter(|(name, has_printed)| *has_printed || !hides_nothing(name)).collect()
}
