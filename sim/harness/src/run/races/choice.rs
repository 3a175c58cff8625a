//! Chooses the races of a workload: one for each pair of sites and each window.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_history::race::{self, Contender, Disorder, Footprint, Window};
use holdover_history::rows::suggests_log;
use holdover_history::{HostKind, Operation};
use holdover_wire::Request;

use super::arrangement::Arrangement;
use super::stage::{Scene, Stage};
use crate::fault::{PlannedFault, ProxyFault, ProxyFaultKind, Trigger};
use crate::plan::Plan;
use crate::policy::Policy;
use crate::run::references::References;
use crate::stand_in::DefaultRule;
use crate::system::AnySystem;

/// Each race costs two or three runs.
const RACES_MAX: usize = 24;
const WINDOWS_MAX: usize = 3;

/// The contenders of one site that are paired with others.
const ALIKE_MAX: usize = 6;

/// The requests that are left out in turn, to find the later jobs with which they may race. Each costs a run.
const CUTS_MAX: usize = 2;

/// A race that a plan can name.
pub(crate) struct Candidate {
    pub(crate) fault: PlannedFault,
    /// The packet of the whole fault-free run under whose site it is listed.
    pub(crate) packet: Trigger,
    /// Whether the statements of the two have a value in common, such as the key of a row.
    pub(crate) shares_value: bool,
    /// Whether the two contend only for a table that is named like a log or a store of sessions.
    pub(crate) is_on_bookkeeping: bool,
    key: RaceKey,
}

/// Only one of the races that have this in common is tried.
#[derive(PartialEq, Eq)]
struct RaceKey {
    /// Those of the held contender, its write and its rival.
    sites: [SiteName; 3],
    is_disorder: bool,
}

/// Selects tables by the role of their store and their name.
type TableFilter<'a> = &'a dyn Fn(&str, &str) -> bool;

/// A contender with its run and its number as a rival.
struct Entrant<'a> {
    scene: &'a Scene,
    number: usize,
    footprint: Footprint<'a>,
}

type SiteName = (Arc<str>, Option<Arc<Request>>);

fn site_name(call: &Operation) -> SiteName {
    let server = call.peer.as_ref().filter(|_| call.host.kind == HostKind::Client);
    (Arc::clone(&server.unwrap_or(&call.host).role), call.request.clone())
}

impl<'a> Entrant<'a> {
    /// The first few contenders of each site. Their numbers follow `skipped_count` others.
    fn sample(
        scene: &'a Scene,
        contenders: Vec<Contender<'a>>,
        skipped_count: usize,
        is_raced: TableFilter<'_>,
    ) -> Vec<Self> {
        let mut counts = BTreeMap::new();
        let numbered = (skipped_count + 1..).zip(contenders).filter(|(_, contender)| {
            let count = counts.entry(site_name(contender.start())).or_insert(0);
            *count += 1;
            *count <= ALIKE_MAX
        });
        let entrant = |(number, contender)| Self {
            scene,
            number,
            footprint: Footprint::of(contender, is_raced),
        };
        numbered.map(entrant).collect()
    }

    fn contender(&self) -> &Contender<'a> {
        &self.footprint.contender
    }

    fn start_ns(&self) -> u64 {
        self.contender().start().at_ns
    }
}

/// The races of a fault-free plan, most promising first.
pub(crate) fn candidates(system: &AnySystem, plan: &Plan, policy: Policy) -> Vec<Candidate> {
    let references = References::new(system, plan, policy, Arc::default());
    let Some(stage) = Stage::of(&references) else { return Vec::new() };
    let databases = system.databases(&plan.work);
    let is_compared = |role: &str, table: &str| {
        databases.iter().any(|database| {
            database.has_role(role)
                && database.has_rule(DefaultRule::SameData)
                && !database.ignores_table(table)
        })
    };
    let is_result = |role: &str, table: &str| is_compared(role, table) && !suggests_log(table);
    let mut chosen = Vec::new();
    add_races(&stage, &is_result, &mut chosen);
    // A name is only a guess, so it postpones a race but never omits one.
    let result_count = chosen.len();
    if stage.whole.history.row_writes.iter().any(|write| suggests_log(&write.table)) {
        add_races(&stage, &is_compared, &mut chosen);
    }
    for candidate in &mut chosen[result_count..] {
        candidate.is_on_bookkeeping = true;
    }
    chosen
}

fn add_races(stage: &Stage<'_>, is_raced: TableFilter<'_>, chosen: &mut Vec<Candidate>) {
    let whole = &stage.whole;
    let request_count = stage.requests.len();
    let requests = Entrant::sample(whole, race::requests(&whole.history), 0, is_raced);
    let jobs = Entrant::sample(whole, race::jobs(&whole.history), request_count, is_raced);
    let cuts = cuts(stage, &requests, !jobs.is_empty());
    let mut pairs = Vec::new();
    for (index, one) in requests.iter().enumerate() {
        pairs.extend(requests[..index].iter().map(|other| [other, one]));
        let earlier = jobs.iter().filter(|job| job.start_ns() < one.start_ns());
        pairs.extend(earlier.map(|job| [job, one]));
    }
    for (index, job) in jobs.iter().enumerate() {
        let host = |one: &Entrant<'_>| Arc::clone(&one.contender().start().host.name);
        let others = jobs[..index].iter().filter(|other| host(other) != host(job));
        pairs.extend(others.map(|other| [other, job]));
    }
    let later_jobs = cuts.iter().map(|(request, scene)| {
        let mut jobs = Entrant::sample(scene, race::jobs(&scene.history), request_count, is_raced);
        jobs.retain(|job| job.start_ns() >= request.start_ns());
        (*request, jobs)
    });
    let later_jobs: Vec<_> = later_jobs.collect();
    for (request, jobs) in &later_jobs {
        pairs.extend(jobs.iter().map(|job| [*request, job]));
    }
    add_best(&pairs, chosen);
}

/// The requests that change a table which workers read, each with the run that lacks it.
fn cuts<'a, 'b>(
    stage: &Stage<'_>,
    requests: &'b [Entrant<'a>],
    has_jobs: bool,
) -> Vec<(&'b Entrant<'a>, Scene)> {
    let polled = race::polled_names(&stage.whole.history);
    let mut sites = BTreeSet::new();
    // Only an earlier request can have left a job to cancel.
    let updates = requests.iter().skip(usize::from(!has_jobs)).filter(|request| {
        request.footprint.updates_any(&polled)
            && sites.insert(site_name(request.contender().start()))
    });
    let scenes = updates
        .take(CUTS_MAX)
        .map(|request| Some((request, stage.without(request.contender().first)?)));
    scenes.flatten().collect()
}

/// Of the pairs with the same sites, adds the one whose statements share the most values, and then the closest.
fn add_best(pairs: &[[&Entrant<'_>; 2]], chosen: &mut Vec<Candidate>) {
    let mut all = Vec::new();
    for &[one, other] in pairs {
        for [held, rival] in [[one, other], [other, one]] {
            let windows = held.footprint.windows(&rival.footprint).into_iter().take(WINDOWS_MAX);
            all.extend(windows.map(|window| (held, rival, window)));
        }
    }
    all.sort_by_key(|(held, rival, window)| {
        (Reverse(window.shared_count), held.start_ns().abs_diff(rival.start_ns()))
    });
    for (held, rival, window) in &all {
        let write = &held.scene.history.operations[window.held];
        let sites = [held.contender().start(), write, rival.contender().start()].map(site_name);
        let is_disorder = Disorder::of(held.contender(), window.held, rival.contender()).is_some();
        let key = RaceKey { sites, is_disorder };
        if chosen.len() < RACES_MAX
            && chosen.iter().all(|other| other.key != key)
            && let Some(candidate) = candidate(held, rival, window, key)
        {
            chosen.push(candidate);
        }
    }
}

fn candidate(
    held: &Entrant<'_>,
    rival: &Entrant<'_>,
    window: &Window,
    key: RaceKey,
) -> Option<Candidate> {
    Arrangement::of([held, rival].map(|one| (one.scene, one.contender())), window.held)?;
    let write = &held.scene.history.operations[window.held];
    let kind = ProxyFaultKind::Race(rival.number.try_into().ok()?);
    let fault = ProxyFault::new(&*write.host.name, write.peer_name()?, kind).into();
    // The packets of a run that lacks a request have other numbers.
    let packet = if held.scene.recipe.timetable.is_some() {
        let request = rival.contender();
        rival.scene.packet(window.rival_call.unwrap_or(request.first))?
    } else {
        held.scene.packet(window.held)?
    };
    Some(Candidate {
        fault: PlannedFault { trigger: held.scene.trigger(window.held)?, fault },
        packet,
        shares_value: window.shared_count > 0,
        is_on_bookkeeping: false,
        key,
    })
}
