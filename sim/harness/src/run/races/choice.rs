//! Chooses the races of a workload: one for each pair of sites and each window.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_history::race::{self, Contender, Disorder, Footprint, JobStart, Rivals, Window};
use holdover_history::rows::suggests_log;
use holdover_history::{HostKind, Operation};
use holdover_wire::Request;

use super::arrangement::Arrangement;
use super::rival::Rival;
use super::stage::{Scene, Stage};
use crate::fault::{PlannedFault, ProxyFault, Trigger};
use crate::plan::Plan;
use crate::policy::Policy;
use crate::run::references::References;
use crate::stand_in::DefaultRule;
use crate::system::AnySystem;

/// The most races from each [`Source`]. Each costs two or three runs.
const RACES_MAX: usize = 24;
const WINDOWS_MAX: usize = 3;

/// Further races between the same two calls are postponed. Code that every route shares, such as a rate limit, would
/// otherwise fill the start of a sweep.
const REPEATS_MAX: usize = 4;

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
    /// Whether the two contend only for what looks like a log, a session or a rate limit.
    pub(crate) is_on_bookkeeping: bool,
    key: RaceKey,
    source: Source,
}

impl Candidate {
    /// Whether a race of another workload already tests all that this one does.
    pub(crate) fn repeats(&self, other: &Self) -> bool {
        self.key == other.key && (other.shares_value || !self.shares_value)
    }
}

/// Only one of the races that have this in common is tried.
#[derive(PartialEq, Eq)]
struct RaceKey {
    /// Those of the held contender, its write and its rival.
    sites: [SiteName; 3],
    is_disorder: bool,
}

/// The evidence that two contenders conflict.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    /// Both write, and their statements name one table.
    Tables,
    /// They use one key, object or server, or one of them is a read.
    Accesses,
}

/// Selects data by the role of its store and the name of its table, which is empty if it has none.
type TableFilter<'a> = &'a dyn Fn(&str, &str) -> bool;

/// A contender with its run and its name as a rival.
struct Entrant<'a> {
    scene: &'a Scene,
    rival: Rival,
    footprint: Footprint<'a>,
}

type SiteName = (Arc<str>, Option<Arc<Request>>);

fn site_name(call: &Operation) -> SiteName {
    let server = call.peer.as_ref().filter(|_| call.host.kind == HostKind::Client);
    (Arc::clone(&server.unwrap_or(&call.host).role), call.request.clone())
}

impl<'a> Entrant<'a> {
    /// The first few contenders of each site.
    fn sample(
        scene: &'a Scene,
        kind: Rivals,
        request_count: usize,
        is_raced: TableFilter<'_>,
    ) -> Vec<Self> {
        let mut counts = BTreeMap::new();
        let contenders = kind.numbered(&scene.history, request_count).into_iter();
        // A read that hits its cache does not show what a miss does.
        let numbered = contenders.filter(|(_, contender)| {
            let call_count = if kind == Rivals::Reads { contender.calls.len() } else { 0 };
            let count = counts.entry((site_name(contender.start()), call_count)).or_insert(0);
            *count += 1;
            *count <= ALIKE_MAX
        });
        let entrant = |(number, contender)| Self {
            scene,
            rival: Rival { kind, number },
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
    let databases = system.stores(&plan.work);
    // A store without settings is judged through the application.
    let is_compared = |role: &str, table: &str| {
        let mut own = databases.iter().filter(|database| database.has_role(role)).peekable();
        own.peek().is_none()
            || own.any(|database| {
                database.has_rule(DefaultRule::SameData) && !database.ignores_table(table)
            })
    };
    let is_result = |role: &str, table: &str| is_compared(role, table) && !suggests_log(table);
    let mut chosen = Vec::new();
    add_races(&stage, Source::Tables, &is_result, &mut chosen);
    add_races(&stage, Source::Accesses, &is_result, &mut chosen);
    // A name is only a guess, so it postpones a race but never omits one.
    let result_count = chosen.len();
    if stage.whole.history.row_writes.iter().any(|write| suggests_log(&write.table)) {
        add_races(&stage, Source::Tables, &is_compared, &mut chosen);
        add_races(&stage, Source::Accesses, &is_compared, &mut chosen);
    }
    for candidate in &mut chosen[result_count..] {
        candidate.is_on_bookkeeping = true;
    }
    chosen
}

fn add_races(
    stage: &Stage<'_>,
    source: Source,
    is_raced: TableFilter<'_>,
    chosen: &mut Vec<Candidate>,
) {
    let whole = &stage.whole;
    let request_count = stage.requests.len();
    let job_kind = Rivals::Jobs(match source {
        Source::Tables => JobStart::Statement,
        Source::Accesses => JobStart::AnyCall,
    });
    let requests = Entrant::sample(whole, Rivals::Requests, request_count, is_raced);
    let jobs = Entrant::sample(whole, job_kind, request_count, is_raced);
    let mut reads = Vec::new();
    if source == Source::Accesses {
        reads = Entrant::sample(whole, Rivals::Reads, request_count, is_raced);
        reads.retain(|read| read.footprint.may_refill());
    }
    let cuts = cuts(stage, source, &requests, &jobs);
    let mut pairs = Vec::new();
    for read in &reads {
        let earlier_jobs = jobs.iter().filter(|job| job.start_ns() < read.start_ns());
        pairs.extend(requests.iter().chain(earlier_jobs).map(|writer| [writer, read]));
    }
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
        let mut jobs = Entrant::sample(scene, job_kind, request_count, is_raced);
        jobs.retain(|job| job.start_ns() >= request.start_ns());
        (*request, jobs)
    });
    let later_jobs: Vec<_> = later_jobs.collect();
    for (request, jobs) in &later_jobs {
        pairs.extend(jobs.iter().map(|job| [*request, job]));
    }
    add_best(&pairs, source, chosen);
}

/// The requests that change data which workers read, each with the run that lacks it.
fn cuts<'a, 'b>(
    stage: &Stage<'_>,
    source: Source,
    requests: &'b [Entrant<'a>],
    jobs: &[Entrant<'_>],
) -> Vec<(&'b Entrant<'a>, Scene)> {
    let polled = race::polled_names(&stage.whole.history);
    let has_worker = race::has_worker(&stage.whole.history);
    let is_update = |request: &Entrant<'_>| match source {
        Source::Tables => request.footprint.updates_any(&polled),
        Source::Accesses => {
            let earlier = requests.iter().filter(|other| other.rival.number < request.rival.number);
            has_worker
                && earlier
                    .chain(jobs)
                    .any(|other| request.footprint.revises_item_of(&other.footprint))
        }
    };
    let mut sites = BTreeSet::new();
    // Only an earlier request can have left a job to cancel.
    let updates = requests.iter().skip(usize::from(jobs.is_empty())).filter(|request| {
        is_update(request) && sites.insert(site_name(request.contender().start()))
    });
    let scenes = updates
        .take(CUTS_MAX)
        .map(|request| Some((request, stage.without(request.contender().first)?)));
    scenes.flatten().collect()
}

/// Of the pairs with the same sites, adds the one whose statements share the most values, and then the closest.
fn add_best(pairs: &[[&Entrant<'_>; 2]], source: Source, chosen: &mut Vec<Candidate>) {
    let mut all = Vec::new();
    for &[one, other] in pairs {
        for [held, rival] in [[one, other], [other, one]] {
            let windows = match source {
                Source::Tables => held.footprint.table_windows(&rival.footprint),
                Source::Accesses => held.footprint.access_windows(&rival.footprint),
            };
            let windows = windows.into_iter().take(WINDOWS_MAX);
            all.extend(windows.map(|window| (held, rival, window)));
        }
    }
    all.sort_by_key(|(held, rival, window)| {
        (
            window.is_unlikely,
            window.follows_own_change,
            Reverse(window.shared_count),
            held.start_ns().abs_diff(rival.start_ns()),
        )
    });
    let room = RACES_MAX - chosen.iter().filter(|other| other.source == source).count();
    let mut repeats = BTreeMap::new();
    let mut best = Vec::new();
    let mut postponed = Vec::new();
    for (held, rival, window) in &all {
        let write = &held.scene.history.operations[window.held];
        let sites = [held.contender().start(), write, rival.contender().start()].map(site_name);
        let is_disorder = Disorder::of(held.contender(), window.held, rival.contender()).is_some();
        let key = RaceKey { sites, is_disorder };
        let rival_site =
            window.rival_call.map(|call| site_name(&rival.scene.history.operations[call]));
        let count = repeats.entry((site_name(write), rival_site)).or_insert(0);
        let is_postponed =
            window.is_unlikely || source == Source::Accesses && *count >= REPEATS_MAX;
        let is_new = chosen.iter().chain(&best).chain(&postponed).all(|other| other.key != key);
        let list = if is_postponed { &mut postponed } else { &mut best };
        if is_new
            && list.len() < room
            && let Some(candidate) = candidate(held, rival, window, key, source)
        {
            *count += 1;
            list.push(Candidate { is_on_bookkeeping: is_postponed, ..candidate });
        }
    }
    chosen.extend(best.into_iter().chain(postponed).take(room));
}

fn candidate(
    held: &Entrant<'_>,
    rival: &Entrant<'_>,
    window: &Window,
    key: RaceKey,
    source: Source,
) -> Option<Candidate> {
    if !held.contender().can_hold(window.held) {
        return None;
    }
    Arrangement::of([held, rival].map(|one| (one.scene, one.contender())), window.held)?;
    let write = &held.scene.history.operations[window.held];
    let kind = rival.rival.fault()?;
    let fault = ProxyFault::new(&*write.host.name, write.peer_name()?, kind).into();
    // The packets of a run that lacks a request have other numbers.
    let packet = if held.scene.recipe.timetable.is_some() {
        let request = rival.contender();
        rival.scene.packet(window.rival_call.unwrap_or(request.first))?
    } else {
        held.scene.packet(window.write)?
    };
    Some(Candidate {
        fault: PlannedFault { trigger: held.scene.trigger(window.held)?, fault },
        packet,
        shares_value: window.shared_count > 0,
        is_on_bookkeeping: false,
        key,
        source,
    })
}
