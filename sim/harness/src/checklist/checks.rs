//! What the automatic rules have made of a checklist's run. They judge it as they do in a sweep.

use holdover_history::check::{DefaultRule, NotJudged, Remark};
use holdover_history::outcome::Difference;
use holdover_history::rules::Doubt;

use crate::check::wording::Doubted;
use crate::run::Activity;
use crate::stand_in::facts::{Fact, Facts};

pub(super) struct Checks {
    pub(super) remarks: Vec<Remark>,
    facts: Facts,
    doubts: Vec<Doubted>,
    /// Whether the run has faults, and its stored data was compared with that of a reference.
    is_compared: bool,
    /// Whether it has a staged takeover that was judged.
    has_judged_takeover: bool,
}

impl Checks {
    pub(super) fn of(activity: &Activity) -> Self {
        // A row asks about ownership and ids, which a failure on record does not affect.
        let is_open = |one: &Doubted| !matches!(one.doubt, Doubt::Recorded | Doubt::OtherResponse);
        Self {
            remarks: activity.remarks.clone(),
            facts: activity.stand_ins.clone(),
            doubts: activity.doubts.iter().filter(|one| is_open(one)).cloned().collect(),
            is_compared: activity.judged_runs.get(DefaultRule::SameData.name()) == Some(&1),
            has_judged_takeover: activity.judged_runs.get(DefaultRule::NoStaleEffect.name())
                == Some(&1),
        }
    }

    /// Whether the rules have read the stored data, and have no doubt about it.
    pub(super) fn vouch_for_data(&self) -> bool {
        let has_late_write =
            self.remarks.iter().any(|remark| matches!(remark, Remark::LateWrite { .. }));
        !has_late_write
            && self.doubt().is_none()
            && (self.has_judged_takeover || self.data_gap().is_none())
    }

    pub(super) fn unjudged_takeover(&self) -> Option<NotJudged> {
        self.remarks.iter().find_map(|remark| match remark {
            Remark::UnjudgedTakeover { reason, .. } => Some(*reason),
            _ => None,
        })
    }

    /// The request with which a replaced worker has changed the data of a role, without harm to the result.
    pub(super) fn late_write(&self, role: &str) -> Option<&str> {
        self.remarks.iter().find_map(|remark| match remark {
            Remark::LateWrite { server, request } if **server == *role => Some(&**request),
            _ => None,
        })
    }

    /// A sentence about a difference without direct evidence.
    pub(super) fn doubt(&self) -> Option<String> {
        let Doubted { rule, outcome, .. } = self.doubts.first()?;
        let Difference { host, data, .. } = outcome.differences.first()?;
        Some(format!(
            "The run may break {rule} in `{data}` on {host}. A sweep shows that as an outcome to review."
        ))
    }

    /// Why a run that has passed may still have other data than a fault-free one, if it may.
    pub(super) fn data_gap(&self) -> Option<String> {
        if !self.is_compared {
            return Some(
                "The stored data could not be compared with that of a fault-free run.".into(),
            );
        }
        let omission = self.facts.iter().find_map(|(host, subject, fact)| match fact {
            Fact::UnreadStore | Fact::UnreadRows { .. } | Fact::UnreadRecords { .. } | Fact::UnreadAfterFaults { .. } | Fact::UnjudgedState { .. } => Some(format!("The data of {host} could not be compared.")),
            Fact::VaryingTable | Fact::VaryingRows => Some(format!(
                "Even fault-free runs end with different rows in `{subject}` on {host}, as when ids collide. Ignore that table if it has no results."
            )),
            Fact::LargeTable | Fact::ForbiddenTable => Some(format!(
                "The table `{subject}` on {host} could not be compared. Ignore it if it has no results."
            )),
            _ => None,
        });
        self.doubt().or(omission)
    }
}
