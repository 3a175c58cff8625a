//! Which failures are the same failure.

use std::collections::BTreeSet;
use std::fmt;

use crate::fault::{FaultKind, simpler};
use crate::plan::{NOTHING, Plan};

/// The role that a host plays, by its name: those that differ in a number or a letter at the end play
/// the same.
///
/// ```
/// use holdover::plan::role_of;
///
/// assert_eq!([role_of("worker-A"), role_of("node12")], ["worker", "node"]);
/// assert_eq!(role_of("ledger"), "ledger");
/// ```
pub fn role_of(host: &str) -> &str {
    let role = host.trim_end_matches(|c: char| c.is_ascii_digit());
    let role = match role.rsplit_once('-') {
        Some((role, rest)) if rest.chars().count() <= 1 => role,
        _ => role,
    };
    if role.is_empty() { host } else { role }
}

/// What kind of failure it is: what was found, under which kinds of faults, on which roles.
///
/// Of a plan as it was generated that says little, for most of its faults have nothing to do with
/// what broke. Of a [shrunk](crate::shrink) plan it says what the failure needs.
///
/// ```
/// use holdover::plan::Class;
///
/// # use holdover::fault::{Fault, PlannedFault, Trigger};
/// # let crash_of = |host: &str| {
/// #     let fault = Fault::Crash { host: host.into(), restart_after_us: 5_000 };
/// #     let mut plan = holdover::search::quiet(().into());
/// #     plan.faults.push(PlannedFault { trigger: Trigger::At { at_us: 0 }, fault });
/// #     plan
/// # };
/// let class = Class::new("paid-once", &crash_of("till-1"));
/// assert_eq!(class.to_string(), "paid-once by crash on till");
/// assert_eq!(class, Class::new("paid-once", &crash_of("till-2")), "one till is like the other");
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Class {
    /// What was found: an invariant's name, or what else it was.
    pub finding: String,
    /// The kinds of faults in the plan.
    pub faults: BTreeSet<FaultKind>,
    /// The roles that the faults strike.
    pub roles: BTreeSet<String>,
}

impl Class {
    /// The class of what was found with a plan: an invariant's name, or what else it was.
    ///
    /// ```
    /// use holdover::plan::Class;
    ///
    /// // A plan in which nothing goes wrong.
    /// let plan = holdover::search::quiet(().into());
    /// assert_eq!(Class::new("paid-once", &plan).to_string(), "paid-once without any fault");
    /// ```
    pub fn new<W>(finding: &str, plan: &Plan<W>) -> Self {
        let hosts = plan.faults.iter().flat_map(|planned| planned.fault.hosts());
        Self {
            finding: finding.into(),
            faults: plan.faults.iter().map(|planned| planned.fault.kind()).collect(),
            roles: hosts.map(|host| role_of(host).to_owned()).collect(),
        }
    }

    /// The class of everything with the same finding.
    ///
    /// ```
    /// use holdover::plan::Class;
    ///
    /// # let plan = holdover::search::quiet(().into());
    /// let class = Class::of_finding("paid-once");
    /// assert_eq!(class, Class::new("paid-once", &plan), "as if nothing had gone wrong");
    /// ```
    pub fn of_finding(finding: &str) -> Self {
        Self { finding: finding.into(), faults: BTreeSet::new(), roles: BTreeSet::new() }
    }

    /// Whether a failure of another class may be the same with less around it: the same finding,
    /// no other role, and no kind of fault that is not one of these or a simpler form of one.
    ///
    /// ```
    /// use holdover::fault::FaultKind;
    /// use holdover::plan::Class;
    ///
    /// let found = Class {
    ///     faults: [FaultKind::CrashLoop, FaultKind::Late].into(),
    ///     roles: ["till".into(), "buyer".into()].into(),
    ///     ..Class::of_finding("paid-once")
    /// };
    /// let small = Class { faults: [FaultKind::Crash].into(), ..found.clone() };
    /// assert!(found.covers(&small), "a crash loop is more than a crash");
    /// assert!(!small.covers(&found));
    /// ```
    pub fn covers(&self, other: &Self) -> bool {
        let has = |kind: &FaultKind| self.faults.iter().any(|own| simpler::leads_to(*own, *kind));
        self.finding == other.finding
            && other.faults.iter().all(has)
            && other.roles.is_subset(&self.roles)
    }
}

impl fmt::Display for Class {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.faults.is_empty() {
            return write!(f, "{} without any fault", self.finding);
        }
        let faults: Vec<_> = self.faults.iter().map(|kind| kind.name()).collect();
        let roles: Vec<_> = self.roles.iter().map(String::as_str).collect();
        let found = match self.finding.as_str() {
            NOTHING => "nothing in spite of".to_owned(),
            finding => format!("{finding} by"),
        };
        write!(f, "{found} {} on {}", faults.join(", "), roles.join(", "))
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
    fn a_class_covers_what_needs_less_of_the_same() {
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
