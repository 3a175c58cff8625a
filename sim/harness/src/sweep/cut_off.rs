//! The checks that may pass in vain, because the hosts ran only in processes of their own.
//!
//! For example, a host counts its charges in a `static`, and a client asserts that there is at most one. An isolated host
//! changes its own copy, so the client reads zero. No run shows whether a test reads a static, but its executable shows
//! whether it has any.

use serde::{Deserialize, Serialize};

use crate::rule::Rules;
use crate::system::AnySystem;

pub(super) const REASON: &str = "the hosts had to run in processes of their own, where the test cannot see their statics. \
    If it reads none of those, add `.isolated()` to the system. Otherwise emit their values as events";

/// What a test could read of hosts that holdover has isolated unasked in every run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct CutOff {
    /// The rules with closures of the test. They may also read the statics of a library.
    rules: Vec<String>,
    /// The project's own mutable statics, which a plain `assert!` may read. `None` if they are not known.
    statics: Option<Vec<String>>,
}

impl CutOff {
    pub(super) fn of(system: &AnySystem, rules: &Rules) -> Option<Self> {
        system
            .is_only_isolated_unasked()
            .then(|| Self { rules: rules.with_test_code(), statics: AnySystem::project_statics() })
    }

    pub(super) fn has_rule(&self, rule: &str) -> bool {
        self.rules.iter().any(|own| own == rule)
    }

    /// The reason why the sweep is undecided, if its test may have read a `static` of the hosts.
    pub(super) fn reason(&self, has_assertion: bool) -> Option<String> {
        let check = match (self.rules.first(), self.statics.as_deref()) {
            (Some(rule), _) => format!("the rule {rule}"),
            _ if has_assertion => "an `ensure!`".into(),
            (None, Some([])) => return None,
            (None, Some([first, ..])) => format!("any assertion on a static such as `{first}`"),
            (None, None) => "any assertion on a static".into(),
        };
        Some(format!("{check} was not checked, because {REASON}"))
    }
}
