//! Whether runs have given the built-in invariants anything to compare.
//!
//! A rule is checked if each of its [needs](Need) is met in some run, and no receipt that it reads is a
//! [near miss](NearMiss). The witnesses of runs add up in any order, so a merge of shards agrees with a whole sweep.

mod gap;
mod near_miss;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use holdover_events::design::guarantee::Guarantee;
use holdover_events::event::{Event, EventKind};
use holdover_events::invariant::{InvariantId, Link, Need};
use serde::{Deserialize, Serialize};

use crate::evidence::Secrets;
use crate::world::{ReceiptSites, Record};
pub(crate) use gap::Gap;
pub(crate) use near_miss::NearMiss;
use near_miss::{Mismatch, Receipts};

const EFFECTS: Need = Need::Receipt(EventKind::EffectCommitted);
const TAKEOVERS: Need = Need::Receipt(EventKind::TakeoverComplete);

/// What one rule needs from the receipts of a sweep.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Claim {
    /// The kinds of receipt that can decide the rule. It is empty if the guarantee leaves the rule out.
    kinds: BTreeSet<EventKind>,
    needs: BTreeSet<Need>,
    /// The need without which a system that has effects fails its sweep.
    fence: Option<Need>,
}

impl Claim {
    /// The claim of an invariant under a guarantee that the user has stated.
    pub fn of(invariant: InvariantId, guarantee: Guarantee) -> Self {
        if !invariant.is_claimed_by(guarantee) {
            return Self::default();
        }
        let needs = BTreeSet::from_iter(invariant.needs(guarantee));
        let mut kinds: BTreeSet<_> = needs.iter().map(|need| need.kind()).collect();
        kinds.extend(invariant.speaks_of());
        if needs.iter().any(|need| matches!(need, Need::BesideEffect(..))) {
            kinds.insert(EventKind::EffectCommitted);
        }
        let mut fence = None;
        if invariant == InvariantId::NoStaleEffect {
            fence = guarantee.fencing_event().map(|kind| Need::BesideEffect(kind, Link::Resource));
        }
        Self { kinds, needs, fence }
    }

    /// For a guarantee that is only a default. The system may then have no leases at all.
    #[must_use]
    pub fn unstated(self) -> Self {
        Self { fence: None, ..self }
    }

    /// For a system that logs every step. A lease without a logged end has then not ended, and hides nothing.
    pub(super) fn with_complete_receipts(mut self) -> Self {
        self.needs.retain(|need| !matches!(need, Need::Expiry | Need::Revocation));
        self
    }

    /// For a rule that reads every receipt, and includes these claims. Only their fence is indispensable.
    #[cfg(feature = "model")]
    pub(super) fn including(mut claims: impl Iterator<Item = Self>) -> Self {
        let fence = claims.find_map(|claim| claim.fence);
        Self { kinds: EventKind::ALL.iter().copied().collect(), needs: BTreeSet::new(), fence }
    }

    fn add(&mut self, other: Self) {
        self.kinds.extend(other.kinds);
        self.needs.extend(other.needs);
        self.fence = self.fence.max(other.fence);
    }
}

/// The claims of one or more runs, and what their receipts have shown.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub(crate) struct Witnesses {
    claims: BTreeMap<Cow<'static, str>, Claim>,
    met: BTreeSet<Need>,
    /// At most one example for each need.
    mismatches: Vec<Mismatch>,
    near_misses: BTreeSet<NearMiss>,
    /// The sites that have only repeated proper receipts in some run, as a log line for people may. In another run, a
    /// crash can come between the two lines.
    repetitions: BTreeSet<NearMiss>,
    /// At most one example for each kind of receipt, because the names may differ in every run.
    misspellings: Vec<NearMiss>,
    has_similar_resources: bool,
}

impl Witnesses {
    /// The witnesses of one run, for the claims of the named rules.
    pub(crate) fn of(
        claims: Vec<(&'static str, Claim)>,
        records: &[Record],
        sites: &ReceiptSites,
        secrets: &Secrets,
    ) -> Self {
        let events: Vec<&Event> = records.iter().filter_map(|one| one.event.known()).collect();
        let receipts = Receipts { events: &events, sites, secrets };
        let mut witnesses = Self::default();
        let mut needs = BTreeSet::from([EFFECTS, TAKEOVERS]);
        for (rule, claim) in claims {
            needs.extend(claim.needs.iter().chain(&claim.fence));
            witnesses.add_claim(rule.into(), claim);
        }
        for need in needs {
            if need.is_met_by(&events) {
                witnesses.met.insert(need);
            } else if let Need::BesideEffect(kind, link) = need {
                witnesses.mismatches.extend(receipts.mismatch(kind, link));
            }
        }
        witnesses.find_near_misses(&receipts);
        witnesses
    }

    fn find_near_misses(&mut self, receipts: &Receipts<'_>) {
        for stray in &receipts.sites.strays {
            if stray.event.as_ref().is_some_and(|event| receipts.has_equivalent(event)) {
                self.repetitions.insert(NearMiss::of_stray(stray));
            } else {
                self.near_misses.insert(NearMiss::of_stray(stray));
            }
        }
        self.repetitions.retain(|site| !self.near_misses.contains(site));
        for link in [Link::Resource, Link::Operation, Link::Worker] {
            self.near_misses.extend(receipts.quoted(link));
        }
        for kind in [EventKind::LeaseGranted, EventKind::LeaseEnded, EventKind::TakeoverComplete] {
            self.misspellings.extend(receipts.misspelt(kind));
        }
        self.has_similar_resources = receipts.has_similar_resources();
    }

    fn add_claim(&mut self, rule: Cow<'static, str>, claim: Claim) {
        match self.claims.get_mut(&rule) {
            Some(known) if *known == claim => {}
            Some(known) => known.add(claim),
            None => _ = self.claims.insert(rule, claim),
        }
    }

    pub(crate) fn add(&mut self, other: Self) {
        for (rule, claim) in other.claims {
            self.add_claim(rule, claim);
        }
        self.met.extend(other.met);
        self.mismatches.extend(other.mismatches);
        self.mismatches.sort();
        self.mismatches.dedup_by_key(|mismatch| mismatch.need());
        self.near_misses.extend(other.near_misses);
        self.repetitions.extend(other.repetitions);
        self.misspellings.extend(other.misspellings);
        self.misspellings.sort();
        self.misspellings.dedup_by_key(|misspelling| misspelling.kind);
        self.has_similar_resources |= other.has_similar_resources;
    }

    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn has_effects_or_takeovers(&self) -> bool {
        self.met.contains(&EFFECTS) || self.met.contains(&TAKEOVERS)
    }

    /// Whether a rule needs a logged takeover only because the [default guarantee](Claim::unstated) has a fence.
    pub(crate) fn presumes_fence(&self, rule: &str) -> bool {
        self.claims.get(rule).is_some_and(|claim| {
            claim.fence.is_none()
                && claim.needs.iter().any(|need| matches!(need, Need::Takeover(_)))
        })
    }

    pub(crate) fn near_misses(&self) -> impl Iterator<Item = &NearMiss> {
        let misspellings = if self.has_similar_resources { &[][..] } else { &self.misspellings };
        self.near_misses.difference(&self.repetitions).chain(misspellings)
    }

    pub(crate) fn has_claim(&self, rule: &str) -> bool {
        self.claims.contains_key(rule)
    }

    /// The reason why a rule has no witness, if so.
    pub(crate) fn gap(&self, rule: &str) -> Option<Gap<'_>> {
        let claim = self.claims.get(rule)?;
        if claim.kinds.is_empty() {
            return Some(Gap::Unclaimed);
        }
        if let Some(near_miss) = self.near_misses().find(|one| claim.kinds.contains(&one.kind)) {
            return Some(Gap::NearMiss(near_miss));
        }
        let mismatch = |need| self.mismatches.iter().find(|one| one.need() == need);
        if let Some(need) = claim.fence
            && self.met.contains(&EFFECTS)
            && !self.met.contains(&need)
        {
            return Some(Gap::NoFence(need, mismatch(need)));
        }
        let need = *claim.needs.difference(&self.met).next()?;
        Some(Gap::Unmet(need, mismatch(need)))
    }

    /// The rules whose receipts are defective, so that further runs would not check them either.
    pub(crate) fn blind_rules(&self) -> impl Iterator<Item = (&str, Gap<'_>)> {
        let gaps = self.claims.keys().filter_map(|rule| Some((&**rule, self.gap(rule)?)));
        gaps.filter(|(_, gap)| gap.is_defect())
    }
}
