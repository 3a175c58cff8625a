//! Shrinking of a workload's strings: host names, enum variants and free text.

use std::cell::RefCell;
use std::collections::BTreeMap;

use serde_json::Value;

use crate::fault::PlannedFault;
use crate::plan::data::{Kind, places};
use crate::plan::edit::rename_hosts;
use crate::plan::{Plan, role_of};
use crate::system::AnySystem;

/// The known host names and enum variants.
pub(super) struct Words {
    system: AnySystem,
    fixed: Vec<String>,
    /// Groups of interchangeable hosts.
    roles: Vec<Vec<String>>,
    hosts: Vec<String>,
    /// The variants at each JSON pointer, ignoring list indices.
    variants: RefCell<BTreeMap<String, &'static [&'static str]>>,
}

impl Words {
    pub(super) fn new(system: &AnySystem, hosts: &[String]) -> Self {
        let mut roles: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for host in hosts {
            roles.entry(role_of(host)).or_default().push(host.clone());
        }
        Self {
            system: system.clone(),
            fixed: system.fixed(),
            roles: roles.into_values().filter(|hosts| hosts.len() > 1).collect(),
            hosts: hosts.to_vec(),
            variants: RefCell::default(),
        }
    }

    pub(super) fn roles(&self) -> &[Vec<String>] {
        &self.roles
    }

    /// Whether a host is the first of its role, or the only one.
    pub(super) fn is_first(&self, host: &str) -> bool {
        self.roles.iter().all(|hosts| !hosts[1..].iter().any(|other| other == host))
    }

    /// The first host of the same role, if this is another.
    pub(super) fn first_like(&self, host: &str) -> Option<&str> {
        let role = self.roles.iter().find(|hosts| hosts[1..].iter().any(|other| other == host))?;
        Some(&role[0])
    }

    /// Every host that is named in a plan.
    pub(super) fn named<'a>(&self, plan: &'a Plan) -> Vec<&'a str> {
        let of_fault =
            |planned: &'a PlannedFault| [planned.fault.hosts(), planned.trigger.hosts()].concat();
        let mut named: Vec<_> = plan.faults.iter().flat_map(of_fault).collect();
        for (place, kind) in places(&plan.work, &self.fixed) {
            if kind == Kind::Text
                && let Some(text) = plan.work.pointer(&place).and_then(Value::as_str)
                && self.hosts.iter().any(|host| host == text)
            {
                named.push(text);
            }
        }
        named
    }

    /// Renames the hosts in a plan.
    pub(super) fn rename(&self, plan: &mut Plan, rename: &dyn Fn(&str) -> Option<String>) {
        let change = |host: &mut String| {
            if let Some(other) = rename(host) {
                *host = other;
            }
        };
        for planned in &mut plan.faults {
            rename_hosts(planned, &change);
        }
        for (place, _) in places(&plan.work, &self.fixed) {
            if let Some(Value::String(text)) = plan.work.pointer_mut(&place)
                && self.hosts.contains(text)
            {
                change(text);
            }
        }
    }

    /// Simpler candidates for the string at a JSON pointer, simplest first.
    pub(super) fn simpler(&self, work: &Value, place: &str) -> Vec<String> {
        let Some(text) = work.pointer(place).and_then(Value::as_str) else { return Vec::new() };
        let variants = self.variants(work, place);
        if !variants.is_empty() {
            let earlier = variants.iter().take_while(|variant| **variant != text);
            return earlier.map(|variant| (*variant).to_owned()).collect();
        }
        if text.is_empty() || self.hosts.iter().any(|host| host == text) {
            return Vec::new();
        }
        let length = text.chars().count();
        let first = |count: usize| text.chars().take(count).collect::<String>();
        let mut shorter = vec![first(0), first(1), first(length / 2), first(length - 1)];
        shorter.dedup();
        shorter.retain(|shorter| shorter.len() < text.len());
        shorter
    }

    /// The distance of a workload's strings from their simplest values.
    pub(super) fn weight(&self, work: &Value, places: &[(String, Kind)]) -> usize {
        let of_one = |(place, _): &(String, Kind)| match work.pointer(place) {
            Some(Value::Bool(truth)) => usize::from(*truth),
            Some(Value::String(text)) => {
                let variants = self.variants(work, place);
                if variants.is_empty() {
                    if self.hosts.contains(text) { 0 } else { text.len() }
                } else {
                    variants.iter().position(|variant| variant == text).unwrap_or(0)
                }
            }
            _ => 0,
        };
        places.iter().map(of_one).sum()
    }

    fn variants(&self, work: &Value, place: &str) -> &'static [&'static str] {
        let is_number = |part: &str| part.parse::<usize>().is_ok();
        let parts = place.split('/').map(|part| if is_number(part) { "*" } else { part });
        let any = parts.collect::<Vec<_>>().join("/");
        let mut variants = self.variants.borrow_mut();
        variants.entry(any).or_insert_with(|| self.system.enum_variants(work, place))
    }
}
