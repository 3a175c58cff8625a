//! The result for each rule: holds, broken or not checked.

use std::fmt;

use holdover_model::check::is_claimed;
use holdover_model::event::EventKind;
use holdover_model::event::line::Field;
use holdover_model::invariant::InvariantId;

use crate::findings::Findings;
use crate::needs;

/// The result for one rule.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RuleResult {
    /// The rule.
    pub invariant: InvariantId,
    /// The number of certain violations.
    pub violations: u64,
    /// Whether the logs could have shown at least some violations of the rule.
    pub could_fail: bool,
    /// The reasons why a violation could have gone unnoticed.
    pub gaps: Vec<Gap>,
}

/// The status of a rule.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum RuleStatus {
    /// The rule saw all the evidence it needs and found no violation.
    Holds,
    /// The logs prove a violation.
    Broken,
    /// The logs prove no violation, but cannot rule one out.
    NotChecked,
}

/// A reason why a rule was not checked in full.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Gap {
    /// Events of this kind are missing.
    Event(EventKind),
    /// Events of this kind lack this field.
    Field(EventKind, Field),
    /// This many findings are undetermined.
    Undetermined(u64),
    /// The design does not claim the rule.
    NotClaimed,
    /// The logs may end while operations are still in progress.
    NotAtRest,
    /// Part of the input was not read.
    UnreadInput,
    /// The logs have more operations than the audit remembers at once.
    Window,
    /// Lines came so far out of order that their neighbours were no longer stored.
    Unsorted,
    /// Events of this kind name only resources without effects, as when the two spell them differently.
    OtherResources(EventKind),
}

/// The number of finished operations that later lines are compared with. Four times as many do
/// not fit in a CPU cache, which makes every line a third slower.
pub(crate) const OPERATION_WINDOW: usize = 100_000;

impl Gap {
    /// The event, field or option that would close the gap, if there is one.
    #[doc(hidden)]
    pub fn need(&self) -> Option<String> {
        match self {
            Self::Event(event) => Some(event.to_string()),
            Self::Field(event, field) => Some(format!("{event}.{}", field.as_str())),
            Self::NotAtRest => Some("--at-rest".into()),
            Self::Undetermined(_)
            | Self::NotClaimed
            | Self::UnreadInput
            | Self::Window
            | Self::Unsorted
            | Self::OtherResources(_) => None,
        }
    }
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Event(_) | Self::Field(..) | Self::NotAtRest => {
                write!(f, "needs {}", self.need().unwrap_or_default())
            }
            Self::Undetermined(count) => write!(f, "{count} undetermined"),
            Self::NotClaimed => f.write_str("the design does not claim it"),
            Self::UnreadInput => f.write_str("some input was not read"),
            Self::Unsorted => f.write_str("the lines are too far out of order; sort them"),
            Self::OtherResources(kind) => {
                write!(f, "no resource has both {kind} and effect-committed")
            }
            Self::Window => {
                write!(f, "operations more than {OPERATION_WINDOW} apart were not compared")
            }
        }
    }
}

impl RuleResult {
    /// Returns the rule's status.
    pub fn status(&self) -> RuleStatus {
        match (self.violations, self.gaps.is_empty()) {
            (0, true) => RuleStatus::Holds,
            (0, false) => RuleStatus::NotChecked,
            _ => RuleStatus::Broken,
        }
    }

    /// Records that part of the input was not read, so that the rule no longer holds.
    ///
    /// Call this for problems that only the [`Source`](crate::Source) knows of.
    pub fn mark_unread_input(&mut self) {
        if self.gaps.is_empty() {
            self.gaps.push(Gap::UnreadInput);
        }
    }

    pub(crate) fn new(invariant: InvariantId, findings: &Findings, limit: Option<Gap>) -> Self {
        let Findings { claims, report, inventory, .. } = findings;
        let violations = report.broken.get(&invariant).copied().unwrap_or(0);
        let mut result = Self { invariant, violations, could_fail: false, gaps: Vec::new() };
        if !is_claimed(invariant, claims.guarantee) {
            return Self { gaps: vec![Gap::NotClaimed], ..result };
        }
        if invariant == InvariantId::EveryOperationSettles && !claims.is_at_rest {
            return Self { gaps: vec![Gap::NotAtRest], ..result };
        }
        let triggers = needs::to_fail(invariant);
        let is_triggered = triggers.iter().any(|need| inventory.has(*need));
        // Adding a field to an event that is already logged is the smallest change.
        let nearest = triggers.iter().copied().find(|(kind, _)| inventory.has((*kind, None)));
        let trigger = (!is_triggered).then(|| nearest.unwrap_or((triggers[0].0, None)));
        let events =
            needs::to_hold(invariant, claims.guarantee).into_iter().map(|kind| (kind, None));
        let events: Vec<_> = events.filter(|need| !inventory.has(*need)).collect();
        result.could_fail = is_triggered && (events.is_empty() || needs::can_fail_alone(invariant));
        result.gaps.extend(report.undetermined.get(&invariant).copied().map(Gap::Undetermined));
        let unjudged = report
            .unjudged
            .iter()
            .filter(|unjudged| is_triggered && unjudged.invariant == invariant);
        for (kind, field) in
            trigger.into_iter().chain(events).chain(unjudged.map(|one| (one.event, one.field)))
        {
            let gap = field.map_or(Gap::Event(kind), |field| Gap::Field(kind, field));
            if !result.gaps.contains(&gap) {
                result.gaps.push(gap);
            }
        }
        result.gaps.extend(limit.filter(|_| is_triggered));
        if report.counts.refused > 0 {
            result.mark_unread_input();
        }
        result
    }
}
