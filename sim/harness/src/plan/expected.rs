//! The table `expected` of a saved plan.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Class, format_2};
use crate::fault::FaultKind;
use crate::rule::Explanation;

/// The result that a plan produced when it was saved.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expected {
    /// The name of the broken rule, another finding such as `panic`, or `none`.
    pub finding: String,
    /// The kinds of fault in the plan.
    #[serde(default)]
    pub fault_kinds: BTreeSet<FaultKind>,
    /// The roles that the faults affect.
    #[serde(default)]
    pub roles: BTreeSet<String>,
    /// The host that reported the violation, as it does a failed assertion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reported_by: Option<String>,
    /// The description of the finding.
    #[serde(deserialize_with = "format_2::explanation::deserialize")]
    pub explanation: Explanation,
    /// The numbers of the faults whose triggers did not occur, counted from 1.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub not_injected: BTreeSet<usize>,
    /// The version of holdover that ran the plan.
    pub version: String,
    /// A checksum of the plan, to detect damage. Remove it to replay an edited plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan_sha256: Option<String>,
    /// The run's digest. It is the last key, so a truncated file is always detected.
    pub digest: String,
}

impl Expected {
    /// Returns the class of the saved result.
    pub fn class(&self) -> Class {
        Class {
            finding: self.finding.clone(),
            faults: self.fault_kinds.clone(),
            roles: self.roles.clone(),
        }
    }
}
