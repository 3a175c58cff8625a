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
    /// The index of each core fault in the order of the search, with its kind in words.
    pub(crate) faults: Vec<(u64, String)>,
}

impl ListedSite {
    /// Its roles, such as `worker -> db`.
    pub(crate) fn link(&self) -> String {
        let role = &self.role;
        self.peer.as_ref().map_or_else(|| role.clone(), |peer| format!("{role} -> {peer}"))
    }

    pub(crate) fn is_in(&self, scope: &Scope) -> bool {
        let has_text = |focus: &String| {
            let (focus, link) = (focus.to_lowercase(), self.link());
            let mut texts = self.hosts.iter().chain([&self.label, &link]);
            texts.any(|text| text.to_lowercase().contains(&focus))
        };
        scope.depth.is_none_or(|depth| self.depth <= depth)
            && scope.focus.as_ref().is_none_or(has_text)
    }
}

/// The indices of the core faults in a scope, in the order of the search.
pub(crate) fn faults_in(sites: &[ListedSite], scope: &Scope) -> Vec<u64> {
    let selected = sites.iter().filter(|site| site.is_in(scope));
    let mut indices: Vec<_> = selected.flat_map(|site| &site.faults).map(|one| one.0).collect();
    indices.sort_unstable();
    indices
}
