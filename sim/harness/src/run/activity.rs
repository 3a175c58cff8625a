//! The evidence that runs produced, apart from their events. It shows whether a pass means anything.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::rule::{Closest, Rules};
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
            has_printed: world.printing_hosts().into_iter().collect(),
            terms: BTreeMap::new(),
        };
        for term in rules.terms(&world.records()) {
            let (rule, term, closest) = term.into_masked(&world.secrets());
            activity.add_term(rule, term, closest);
        }
        activity
    }

    pub(crate) fn add(&mut self, other: Self) {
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
