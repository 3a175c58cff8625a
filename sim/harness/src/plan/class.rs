//! Classification of failures.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::fault::{FaultKind, simpler};
use crate::plan::Plan;
use crate::wire::role_of;

/// The finding that is saved for a passing run.
pub const NOTHING: &str = "none";

/// A kind of failure: the finding, the kinds of fault and the affected roles.
///
/// Most faults of a generated plan are irrelevant to its failure. The class of a
/// [shrunk](crate::shrink) plan shows which ones the failure needs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Class {
    /// The name of the broken rule, or another finding such as `panic`.
    pub finding: String,
    /// The kinds of fault in the plan.
    pub faults: BTreeSet<FaultKind>,
    /// The roles that the faults affect.
    pub roles: BTreeSet<String>,
}

impl Class {
    /// Classifies a run of `plan` that produced `finding`.
    pub fn new<W>(finding: &str, plan: &Plan<W>) -> Self {
        let hosts = plan.faults.iter().flat_map(|planned| planned.fault.hosts());
        Self {
            finding: finding.into(),
            faults: plan.faults.iter().map(|planned| planned.fault.kind()).collect(),
            roles: hosts.map(|host| role_of(host).into()).collect(),
        }
    }

    /// Returns the names of the kinds of fault.
    pub fn fault_names(&self) -> Vec<&'static str> {
        self.faults.iter().map(|kind| kind.name()).collect()
    }

    /// The words that follow the finding, such as `by freeze on worker`.
    pub(crate) fn cause(&self) -> String {
        let faults = self.fault_names();
        if faults.is_empty() {
            return "without any fault".into();
        }
        let roles: Vec<_> = self.roles.iter().map(String::as_str).collect();
        let link = if self.finding == NOTHING { "in spite of" } else { "by" };
        format!("{link} {} on {}", faults.join(", "), roles.join(", "))
    }

    /// Returns the class with this finding and no faults or roles.
    pub fn of_finding(finding: &str) -> Self {
        Self { finding: finding.into(), faults: BTreeSet::new(), roles: BTreeSet::new() }
    }

    /// Returns whether `other` could be a shrunk form of this failure: the same finding, no
    /// additional role, and only the same or simpler kinds of fault.
    pub fn covers(&self, other: &Self) -> bool {
        let has = |kind: &FaultKind| self.faults.iter().any(|own| simpler::leads_to(*own, *kind));
        self.finding == other.finding
            && other.faults.iter().all(has)
            && other.roles.is_subset(&self.roles)
    }
}

impl fmt::Display for Class {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let has_survived = self.finding == NOTHING && !self.faults.is_empty();
        write!(f, "{} {}", if has_survived { "nothing" } else { &self.finding }, self.cause())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn class(finding: &str, faults: &[FaultKind], roles: &[&str]) -> Class {
        Class {
            finding: finding.into(),
            faults: faults.iter().copied().collect(),
            roles: roles.iter().map(|role| (*role).to_owned()).collect(),
        }
    }

    #[test]
    fn proxy_faults_have_classes_of_their_own() {
        use crate::fault::{PlannedFault, ProxyFault, ProxyFaultKind, Trigger};

        let of = |kind| {
            let fault = ProxyFault::new("shop-1", "bank", kind).into();
            let faults = vec![PlannedFault { trigger: Trigger::At { at_us: 0 }, fault }];
            Class::new("paid-once", &Plan { faults, ..crate::search::quiet(().into()) })
        };
        let class = of(ProxyFaultKind::HttpErrorAfter(500));
        assert_eq!(class.to_string(), "paid-once by http-error-after on bank, shop");
        assert_eq!(class, of(ProxyFaultKind::HttpErrorAfter(504)));
        assert!(!class.covers(&of(ProxyFaultKind::DuplicateRequest)));
    }

    #[test]
    fn replicas_share_a_role() {
        assert_eq!(["worker-12", "worker2", "worker-A"].map(role_of), ["worker"; 3]);
        assert_eq!(["load-balancer", "42"].map(role_of), ["load-balancer", "42"]);
    }

    #[test]
    fn a_class_covers_its_simpler_subsets() {
        use FaultKind::{Crash, CrashLoop, Freeze, Late, Partition};
        let whole = class("panic", &[CrashLoop, Late], &["ledger", "worker"]);
        for less in [
            whole.clone(),
            class("panic", &[], &[]),
            class("panic", &[Late], &["worker"]),
            class("panic", &[Crash], &["worker"]),
            class("panic", &[Freeze], &["ledger"]),
        ] {
            assert!(whole.covers(&less), "{less}");
        }
        for other in [
            class("hang", &[Late], &["worker"]),
            class("panic", &[Partition], &["worker"]),
            class("panic", &[Late], &["agent"]),
        ] {
            assert!(!whole.covers(&other), "{other}");
        }
        assert!(!class("panic", &[Crash], &["worker"]).covers(&class("panic", &[CrashLoop], &[])));
    }
}
