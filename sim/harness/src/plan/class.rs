//! Classification of failures.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::fault::{FaultKind, FaultName, simpler};
use crate::plan::Plan;
use crate::wire::role_of;

/// The finding that is saved for a passing run.
pub const NOTHING: &str = "none";

/// An entry of [`Class::roles`]. [`FaultKind`] cannot gain a variant, so plans store proxy faults there.
#[derive(PartialEq)]
enum Entry<'a> {
    Role(&'a str),
    ProxyFault(&'a str),
}

impl<'a> Entry<'a> {
    const PROXY: &'static str = "proxy: ";

    fn decode(stored: &'a str) -> Self {
        stored.strip_prefix(Self::PROXY).map_or(Self::Role(stored), Self::ProxyFault)
    }

    fn encode(self) -> String {
        match self {
            Self::Role(role) => role.into(),
            Self::ProxyFault(name) => [Self::PROXY, name].concat(),
        }
    }
}

/// A kind of failure: the finding, the kinds of fault and the affected roles.
///
/// Most faults of a generated plan are irrelevant to its failure. The class of a
/// [shrunk](crate::shrink) plan shows which ones the failure needs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Class {
    /// The name of the broken rule, or another finding such as `panic`.
    pub finding: String,
    /// The kinds of fault in the plan, apart from proxy faults. See [`fault_names`](Self::fault_names).
    pub faults: BTreeSet<FaultKind>,
    /// The roles that the faults affect, and an entry such as `proxy: http-error-after` for each
    /// kind of proxy fault.
    pub roles: BTreeSet<String>,
}

impl Class {
    /// Classifies a run of `plan` that produced `finding`.
    pub fn new<W>(finding: &str, plan: &Plan<W>) -> Self {
        let hosts = plan.faults.iter().flat_map(|planned| planned.fault.hosts());
        let names = || plan.faults.iter().map(|planned| FaultName::of(&planned.fault));
        let proxies =
            names().filter(|name| name.kind().is_none()).map(|name| Entry::ProxyFault(name.name()));
        Self {
            finding: finding.into(),
            faults: names().filter_map(FaultName::kind).collect(),
            roles: hosts.map(role_of).map(Entry::Role).chain(proxies).map(Entry::encode).collect(),
        }
    }

    /// Returns the names of the kinds of fault, proxy faults included.
    pub fn fault_names(&self) -> Vec<&'static str> {
        let is_present = |name: &FaultName| match name.kind() {
            Some(kind) => self.faults.contains(&kind),
            None => self.entries().any(|entry| entry == Entry::ProxyFault(name.name())),
        };
        FaultName::all().filter(is_present).map(FaultName::name).collect()
    }

    /// Returns the roles of the affected hosts.
    pub fn host_roles(&self) -> impl Iterator<Item = &str> {
        self.entries().filter_map(|entry| match entry {
            Entry::Role(role) => Some(role),
            Entry::ProxyFault(_) => None,
        })
    }

    fn entries(&self) -> impl Iterator<Item = Entry<'_>> {
        self.roles.iter().map(|stored| Entry::decode(stored))
    }

    /// The words that follow the finding, such as `by freeze on worker`.
    pub(crate) fn cause(&self) -> String {
        let faults = self.fault_names();
        if faults.is_empty() {
            return "without any fault".into();
        }
        let roles: Vec<_> = self.host_roles().collect();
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
        let has_survived = self.finding == NOTHING && !self.fault_names().is_empty();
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
