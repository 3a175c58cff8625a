//! What the witnesses of the built-in invariants mean for a verdict.

use holdover_events::invariant::InvariantId;

use super::results::Results;
use crate::rule::witness::{Gap, Witnesses};

impl Results {
    fn witnesses(&self) -> Option<&Witnesses> {
        Some(&self.counts.observations.activity()?.witnesses)
    }

    pub(super) fn reads_receipts(&self, rule: &str) -> bool {
        self.witnesses().is_some_and(|witnesses| witnesses.has_claim(rule))
    }

    /// Whether the user has declared this rule over receipts, and it has its witness.
    pub(super) fn is_witnessed_invariant(&self, rule: &str) -> bool {
        self.definition.rules.iter().any(|(name, _)| name == rule)
            && self.witnesses().is_some_and(|all| all.has_claim(rule) && all.gap(rule).is_none())
    }

    /// The reason why a rule over receipts has no witness, if so.
    pub(crate) fn witness_gap(&self, rule: &str) -> Option<Gap<'_>> {
        let witnesses = self.witnesses()?;
        // A staged takeover is a witness too, unless the user has claimed more than it shows.
        let is_staged = witnesses.presumes_fence(rule) && self.judged_runs(rule).unwrap_or(0) > 0;
        witnesses.gap(rule).filter(|gap| gap.is_defect() || !is_staged)
    }

    /// The rules that a defect of their receipts keeps from failing.
    pub(crate) fn blind_rules(&self) -> Vec<&str> {
        let blind = self.witnesses().into_iter().flat_map(Witnesses::blind_rules);
        let mut rules: Vec<_> = blind.map(|(rule, _)| rule).collect();
        // The verdict explains the first.
        rules.sort_by_key(|rule| *rule != InvariantId::NoStaleEffect.as_str());
        rules
    }

    /// The reason why a system with effects or takeovers was not checked for stale writes, unless it claims no fence.
    pub(crate) fn unchecked_fence(&self) -> Option<String> {
        let rule = InvariantId::NoStaleEffect.as_str();
        if self.judged_runs(rule) == Some(0) && self.decides_coverage() {
            return Some("workers were replaced, but none of those takeovers was judged".into());
        }
        let gap = self.witness_gap(rule)?;
        if gap == Gap::Unclaimed
            || !self.witnesses()?.has_effects_or_takeovers()
            || !self.decides_coverage()
        {
            return None;
        }
        Some(gap.reason(self.definition.interface))
    }

    /// The rules whose lack of a witness withholds `HOLDS`: the fence, and those that the user has selected.
    pub(crate) fn awaited_witnesses(&self) -> Vec<&str> {
        let mut rules =
            Vec::from_iter(self.unchecked_fence().map(|_| InvariantId::NoStaleEffect.as_str()));
        for group in &self.definition.required_rules {
            if let [rule] = &group[..]
                && self.witness_gap(rule).is_some()
                && !rules.contains(&rule.as_str())
            {
                rules.push(rule);
            }
        }
        rules
    }

    /// Describes the near misses, apart from that of the rule that the verdict explains.
    pub(super) fn near_miss_warnings(&self, rule_in_verdict: Option<&str>) -> Vec<String> {
        let explained = rule_in_verdict.and_then(|rule| self.witness_gap(rule));
        let all = self.witnesses().into_iter().flat_map(Witnesses::near_misses);
        all.filter(|one| explained != Some(Gap::NearMiss(one))).map(ToString::to_string).collect()
    }
}
