//! The core faults that a sweep has tried, by depth.

use serde::Serialize;

use super::results::Results;
use crate::search::faults_in;
use crate::system::{Depth, Scope};

/// The sites of one depth, and their core faults.
#[derive(Clone, Copy, Serialize)]
pub(crate) struct Coverage {
    pub(crate) sites: u64,
    pub(crate) total: u64,
    pub(crate) tried: u64,
}

impl Results {
    /// Whether the run of a core fault failed, or `None` if it was not tried.
    pub(crate) fn core_result(&self, index: u64) -> Option<bool> {
        self.counts.observations.activity()?.core_results.get(&index).copied()
    }

    /// The number of tried core faults that shared their run.
    pub(crate) fn packed(&self) -> u64 {
        self.counts.observations.activity().map_or(0, |activity| activity.packed_faults)
    }

    /// The coverage of each depth that has sites of its own. The shards of earlier releases have none.
    pub(crate) fn depths(&self) -> Vec<(Depth, Coverage)> {
        let sites = &self.definition.sites;
        let of_depth = |depth| {
            let own = sites.iter().filter(|site| site.depth == depth);
            (depth, self.coverage(own.map(|site| &site.faults[..])))
        };
        if sites.is_empty() {
            return Vec::new();
        }
        [Depth::Effects, Depth::Workload, Depth::All].map(of_depth).into()
    }

    /// The coverage of the quick faults, which also count among those of their sites' depth.
    pub(crate) fn quick_coverage(&self, focus: Option<String>) -> Coverage {
        let scope = Scope { depth: Some(Depth::Quick), focus };
        self.coverage(self.definition.sites.iter().map(|site| site.faults_in(&scope)))
    }

    fn coverage<'a>(&self, faults_by_site: impl Iterator<Item = &'a [(u64, String)]>) -> Coverage {
        let mut coverage = Coverage { sites: 0, total: 0, tried: 0 };
        for faults in faults_by_site.filter(|faults| !faults.is_empty()) {
            let results = faults.iter().filter_map(|(index, _)| self.core_result(*index));
            coverage.sites += 1;
            coverage.total += faults.len() as u64;
            coverage.tried += results.count() as u64;
        }
        coverage
    }

    /// The number of the system's core faults that were not tried.
    pub(crate) fn untried(&self) -> u64 {
        self.definition.core.map_or(0, |core| core.total.saturating_sub(self.tried().0))
    }

    /// The same for the sites that the user has chosen, which by default are all.
    pub(crate) fn untried_in_scope(&self) -> u64 {
        if !self.definition.scope.is_limited() {
            return self.untried();
        }
        let chosen = faults_in(&self.definition.sites, &self.definition.scope);
        chosen.into_iter().filter(|index| self.core_result(*index).is_none()).count() as u64
    }

    /// Whether the user has asked for a depth, and the sweep has not finished it.
    pub(crate) fn misses_depth(&self) -> bool {
        self.definition.scope.depth.is_some()
            && self.decides_coverage()
            && self.untried_in_scope() > 0
    }
}
