//! The claims of a design: those that an observed one makes, and those that the experiments refute.

use holdover_events::design::guarantee::{FencedFrom, Guarantee};
use holdover_events::invariant::InvariantId;
use holdover_model::design::Design;
use holdover_model::design::change::SettingValue;
use holdover_model::design::setting::SettingId;

use super::{Agreement, ObservedDesign};
use crate::checklist::behaviour::Behaviour;

impl ObservedDesign {
    /// What a sweep of the system demands, so that the model check asks the same question. Beyond that, it is only what
    /// the system was seen to attempt.
    pub(super) fn guarantee(&self) -> Guarantee {
        if let Some(stated) = self.stated_guarantee {
            return stated;
        }
        let demands_fence = self.names_destination
            || self.broken_rules.contains(InvariantId::NoStaleEffect.as_str());
        let has_fence = !self.shows(Behaviour::LateWriteAccepted)
            && (self.shows(Behaviour::LateWriteRejected)
                || self.shows(Behaviour::EarlyWriteRejected)
                    && !self.shows(Behaviour::EarlyWriteAccepted));
        let fenced_from =
            if demands_fence || has_fence && !self.shows(Behaviour::EarlyWriteAccepted) {
                FencedFrom::Ready
            } else if has_fence {
                FencedFrom::FirstWrite
            } else {
                FencedFrom::Never
            };
        let shows_any = |behaviours: &[Behaviour]| behaviours.iter().any(|it| self.shows(*it));
        let guesses_outcomes = shows_any(&[Behaviour::NoRetry, Behaviour::LookupByState])
            || shows_any(&[Behaviour::BlindRetry, Behaviour::RetryAfterLookup])
                && !shows_any(&[Behaviour::RejectionEndsAttempt, Behaviour::RejectionHarms]);
        Guarantee {
            fenced_from,
            expiry: false,
            revocation: false,
            rejects_invented_epochs: false,
            definite_outcomes: !guesses_outcomes,
            ..Guarantee::default()
        }
    }

    /// Code may keep more than its design claims. A design that expects to break its claims promises nothing.
    pub(super) fn claim_agreement(&self, design: &Design, claim: SettingId) -> Agreement {
        use Behaviour::{
            EarlyWriteAccepted, EarlyWriteRejected, KeptId, LateWriteAccepted, LateWriteRejected,
            NewId, Succession,
        };
        use SettingValue::{Truth, Word};

        let never = (LateWriteAccepted, Word("never"));
        let first_write = (
            EarlyWriteAccepted,
            Word(if self.shows(LateWriteRejected) { "first-write" } else { "never" }),
        );
        let (refutations, witnesses) = match (claim.setting().name, design.value(claim)) {
            ("automatic-takeover", Truth(false)) => (vec![(Succession, Truth(true))], vec![]),
            ("automatic-takeover", _) => (vec![], vec![Succession]),
            (_, Truth(false) | Word("never")) => return Agreement::Unclaimed,
            _ if !design.expect.is_empty() => return Agreement::NotCompared(Vec::new()),
            (_, Word("grant")) => (vec![never, first_write], vec![]),
            (_, Word("ready")) => (vec![never, first_write], vec![EarlyWriteRejected]),
            (_, Word("first-write")) => (vec![never], vec![LateWriteRejected, EarlyWriteRejected]),
            ("stable-identity", _) if !self.shows(Behaviour::SharedId) => {
                (vec![(NewId, Truth(false))], vec![KeptId])
            }
            _ => (vec![], vec![]),
        };
        for (behaviour, value) in refutations {
            if let Some(evidence) = self.behaviours.get(&behaviour) {
                return Agreement::Differs { observed: vec![value], evidence: evidence.clone() };
            }
        }
        if witnesses.into_iter().any(|witness| self.shows(witness)) {
            Agreement::Confirmed
        } else {
            Agreement::NotCompared(Vec::new())
        }
    }
}
