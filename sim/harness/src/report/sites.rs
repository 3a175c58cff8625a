//! The sites of a system before a sweep: their depths, core faults and estimated cost.

use std::fmt::Write as _;
use std::time::Duration;

use holdover_events::text::one_line;
use serde_json::json;

use super::core_faults::time_of;
use crate::count::counted;
use crate::search::{ListedSite, Survey};
use crate::sweep::Sweep;
use crate::system::{Depth, Scope};

/// The sites of a scope, with only its faults.
fn sites_in(sweep: &Sweep, scope: &Scope) -> Vec<ListedSite> {
    let all = sweep.guide.survey().map_or_default(Survey::sites);
    let chosen =
        |site: &ListedSite| ListedSite { faults: site.faults_in(scope).into(), ..site.clone() };
    all.iter().map(chosen).filter(|site| !site.faults.is_empty()).collect()
}

/// The chosen sites of each depth that has any.
fn by_depth(sweep: &Sweep) -> Vec<(Depth, Vec<ListedSite>)> {
    let scope = &sweep.system.settings.scope;
    let sites = sites_in(sweep, scope);
    let depth = |site: &ListedSite| if scope.is_quick() { Depth::Quick } else { site.depth };
    let groups = sites.chunk_by(|one, next| one.depth == next.depth);
    groups.map(|sites| (depth(&sites[0]), sites.to_vec())).collect()
}

fn fault_count(sites: &[ListedSite]) -> u64 {
    sites.iter().map(|site| site.faults.len() as u64).sum()
}

/// The real time that one run adds to the sweep.
fn run_time(sweep: &Sweep) -> Duration {
    let jobs = u32::try_from(sweep.jobs.clamp(1, holdover_events::parallel::cores())).unwrap_or(1);
    sweep.guide.survey().map_or(Duration::ZERO, |survey| survey.run_time / jobs)
}

fn heading(sweep: &Sweep, depth: Depth, sites: &[ListedSite]) -> String {
    let count = fault_count(sites);
    let (faults, sites) = (counted(count, "core fault"), counted(sites.len(), "site"));
    format!("depth {depth}: {faults} at {sites}, about {}", time_of(count, run_time(sweep)))
}

/// A line for each depth, with the time that it adds to a sweep.
pub fn estimates(sweep: &Sweep) -> Vec<String> {
    by_depth(sweep).iter().map(|(depth, sites)| heading(sweep, *depth, sites)).collect()
}

/// The output of `holdover sites`.
pub fn text(sweep: &Sweep) -> String {
    let (groups, mut text) = (by_depth(sweep), String::new());
    let link = |site: &ListedSite| one_line(&site.link());
    let links = groups.iter().flat_map(|(_, sites)| sites).map(link);
    let width = links.map(|link| link.chars().count()).fold("hosts".len(), usize::max);
    for (depth, sites) in &groups {
        let _ = writeln!(text, "{}", heading(sweep, *depth, sites));
        let _ = writeln!(text, "  faults    time  {:width$}  site", "hosts");
        for site in sites {
            let (count, label) = (site.faults.len() as u64, one_line(&site.label));
            let time = time_of(count, run_time(sweep));
            let _ = writeln!(text, "  {count:6}  {time:>6}  {:width$}  {label}", link(site));
        }
        text.push('\n');
    }
    if groups.is_empty() {
        return "No site has a core fault that the fault model allows.".into();
    }
    let jobs = counted(sweep.jobs, "job");
    let scope = Scope { depth: Some(Depth::Quick), ..sweep.system.settings.scope.clone() };
    let quick = sites_in(sweep, &scope);
    if scope != sweep.system.settings.scope && !quick.is_empty() {
        let _ = writeln!(
            text,
            "The likeliest of these are in {}.",
            heading(sweep, Depth::Quick, &quick)
        );
    }
    format!("{text}Times are estimated from a fault-free run, for {jobs} and without follow-ups.")
}

/// The output of `holdover sites --json`.
pub fn json(sweep: &Sweep) -> String {
    let sites = by_depth(sweep).into_iter().flat_map(|(_, sites)| sites).map(|site| {
        let count = u32::try_from(site.faults.len()).unwrap_or(u32::MAX);
        json!({
            "depth": site.depth,
            "host": site.role,
            "peer": site.peer,
            "label": site.label,
            "core_faults": count,
            "quick_faults": site.quick_count,
            "estimated_seconds": run_time(sweep).saturating_mul(count).as_secs_f64(),
        })
    });
    format!("{:#}", json!({ "system": sweep.system.name(), "sites": sites.collect::<Vec<_>>() }))
}
