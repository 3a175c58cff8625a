//! Counts the attempts that a run has made beyond those of its reference. Each may have raised a version or an epoch by one.

use std::collections::BTreeMap;

use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::{HostKind, SiteName};

/// The number of a run's writes that have found something to do, for each site of a server.
fn counts(history: &History) -> BTreeMap<SiteName, usize> {
    let mut counts = BTreeMap::new();
    for call in &history.operations {
        if call.host.kind == HostKind::Server && call.is_write() && !call.is_idle {
            *counts.entry(call.site_name()).or_default() += 1;
        }
    }
    counts
}

fn surplus(run: &History, reference: &History) -> impl Iterator<Item = (SiteName, usize)> {
    let usual = counts(reference);
    counts(run).into_iter().map(move |(site, count)| {
        let surplus = count.saturating_sub(usual.get(&site).copied().unwrap_or(0));
        (site, surplus)
    })
}

/// The most further writes at one site.
pub(super) fn at_any_site(run: &History, reference: &History) -> usize {
    surplus(run, reference).map(|(_, count)| count).max().unwrap_or(0)
}

/// The most further writes at one site whose number does not grow with time, as that of a heartbeat does.
pub(super) fn at_steady_site(run: &History, reference: &History, baseline: &Baseline) -> usize {
    let usual: Vec<_> = baseline.runs.iter().map(|run| counts(run)).collect();
    let is_steady = |site: &SiteName| usual.iter().all(|run| run.get(site) == usual[0].get(site));
    let steady = surplus(run, reference).filter(|(site, _)| is_steady(site));
    steady.map(|(_, count)| count).max().unwrap_or(0)
}
