//! The sites and core faults of a system as data, for reports and for the user's choice of sites.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::system::{Depth, Scope};

/// A site at which the fault model allows a core fault.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ListedSite {
    pub(crate) depth: Depth,
    /// The acting role, and the one that receives its request.
    pub(crate) role: String,
    pub(crate) peer: Option<String>,
    /// The hosts that have those roles.
    pub(crate) hosts: BTreeSet<String>,
    pub(crate) label: String,
    /// The label with `{id}` for its actions, if it has any. A focus may name either.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) general_label: Option<String>,
    /// The index of each core fault in the order of the search, with its kind in words.
    pub(crate) faults: Vec<(u64, String)>,
    /// The number of its first faults that a quick sweep tries.
    #[serde(default)]
    pub(crate) quick_count: usize,
}

impl ListedSite {
    /// Its roles, such as `worker -> db`.
    pub(crate) fn link(&self) -> String {
        let role = &self.role;
        self.peer.as_ref().map_or_else(|| role.clone(), |peer| format!("{role} -> {peer}"))
    }

    /// The faults that a sweep of this scope tries.
    pub(crate) fn faults_in(&self, scope: &Scope) -> &[(u64, String)] {
        let has_text = |focus: &String| {
            let (focus, link) = (focus.to_lowercase(), self.link());
            let mut texts =
                self.hosts.iter().chain([&self.label, &link]).chain(&self.general_label);
            texts.any(|text| text.to_lowercase().contains(&focus))
        };
        match scope.depth {
            _ if !scope.focus.as_ref().is_none_or(has_text) => &[],
            Some(Depth::Quick) => self.faults.get(..self.quick_count).unwrap_or(&self.faults),
            Some(depth) if depth < self.depth => &[],
            Some(_) | None => &self.faults,
        }
    }
}

/// The indices of the core faults in a scope, in the order of the search.
pub(crate) fn faults_in(sites: &[ListedSite], scope: &Scope) -> Vec<u64> {
    let selected = sites.iter().flat_map(|site| site.faults_in(scope));
    let mut indices: Vec<_> = selected.map(|(index, _)| *index).collect();
    indices.sort_unstable();
    indices
}
