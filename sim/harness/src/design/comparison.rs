//! Compares a written design with the observed one.

use holdover_model::design::Design;
use holdover_model::design::authority::EpochIssue;
use holdover_model::design::change::SettingValue;
use holdover_model::design::fence::Advance;
use holdover_model::design::identity::{AllocatedBy, Carried, Claimed};
use holdover_model::design::recovery::{OnTimeout, Resend};
use holdover_model::design::request::Key;
use holdover_model::design::setting::SettingId;

use super::ObservedDesign;
use super::reading::alternatives;
use crate::checklist::behaviour::Behaviour;
use crate::count::counted;
use crate::rule::AS_DESIGNED;

/// What the experiments say about a design's value for one setting or claim.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Agreement {
    /// They rule out every other value of the setting, or the code has kept the claim.
    Confirmed,
    /// They rule this value out.
    Differs {
        /// The values that remain.
        observed: Vec<SettingValue>,
        /// What a run has shown.
        evidence: String,
    },
    /// They cannot tell it from these values or, if there are none, say nothing about it.
    NotCompared(Vec<SettingValue>),
    /// The design does not make this claim, so any code satisfies it.
    Unclaimed,
}

/// Whether another setting of the design could cause the behaviour that is otherwise a sign of this one.
pub(super) fn is_masked(setting: SettingId, design: &Design) -> bool {
    let Design { authority, fence, identity, recovery, .. } = design;
    let has_client_key = design.request.key != Key::None;
    match setting.to_string().as_str() {
        "authority.durability" | "handover.counter" => authority.epoch == EpochIssue::None,
        "fence.advance" => !fence.asked().is_kept(),
        "identity.allocated-by" => has_client_key,
        "identity.claim" => {
            identity.claimed == Claimed::AfterEffect
                || identity.allocated_by != AllocatedBy::Ledger && !has_client_key
        }
        "identity.on-mismatch" => identity.binds.names().all(|field| field != "payload-hash"),
        "recovery.on-timeout" => recovery.resend == Resend::SecondPath,
        "recovery.reconcile-by" => recovery.on_timeout != OnTimeout::Reconcile,
        "destination.dedupe" => identity.carried == Carried::DroppedAtProxy,
        _ => false,
    }
}

impl ObservedDesign {
    /// Compares one setting or claim.
    pub fn agreement(&self, design: &Design, setting: SettingId) -> Agreement {
        if setting.is_claim() {
            return self.claim_agreement(design, setting);
        }
        let reading = match self.reading(setting) {
            Some(reading) if !is_masked(setting, design) => reading,
            _ => return Agreement::NotCompared(Vec::new()),
        };
        let written = design.value(setting);
        let others: Vec<_> = reading.values().filter(|value| *value != written).collect();
        if others.len() > reading.others.len() {
            Agreement::Differs { observed: others, evidence: reading.evidence.into() }
        } else if others.is_empty() {
            Agreement::Confirmed
        } else if others.len() + 1 == setting.setting().values.len() {
            Agreement::NotCompared(Vec::new())
        } else {
            Agreement::NotCompared(others)
        }
    }

    /// A sentence for each value that the experiments rule out.
    pub fn differences(&self, design: &Design) -> Vec<String> {
        let difference = |setting| {
            let Agreement::Differs { observed, evidence } = self.agreement(design, setting) else {
                return None;
            };
            Some(format!(
                "{setting}: the design has {}, but the code has {}. {evidence}",
                design.value(setting),
                alternatives(observed)
            ))
        };
        SettingId::all().filter_map(difference).collect()
    }

    /// The notes that name the confirmed settings, those that were not compared, and the experiments that showed nothing.
    pub fn coverage(&self, design: &Design) -> Vec<String> {
        let mut confirmed = Vec::new();
        let mut narrowed = Vec::new();
        let mut unknown = Vec::new();
        for setting in SettingId::all() {
            match self.agreement(design, setting) {
                Agreement::Confirmed => confirmed.push(setting.to_string()),
                Agreement::NotCompared(others) if others.is_empty() => {
                    unknown.push(setting.to_string());
                }
                Agreement::NotCompared(others) => {
                    narrowed.push(format!("{setting} (may be {})", alternatives(others)));
                }
                Agreement::Differs { .. } | Agreement::Unclaimed => {}
            }
        }
        let mut notes = Vec::new();
        for (result, names) in [
            ("confirmed", confirmed),
            ("not compared in full", narrowed),
            ("not compared", unknown),
        ] {
            if !names.is_empty() {
                notes.push(format!(
                    "{AS_DESIGNED}, {} {result}: {}",
                    counted(names.len(), "setting"),
                    names.join(", ")
                ));
            }
        }
        notes.extend(
            self.gaps
                .iter()
                .map(|gap| format!("{AS_DESIGNED}, an experiment showed nothing: {gap}")),
        );
        notes
    }

    /// Whether the experiments could have refuted the safeguard on which the design rests: its fence, or else the
    /// handling of a retry.
    pub(crate) fn has_tested(&self, design: &Design) -> bool {
        let witnesses: &[_] = if !design.fence.asked().is_kept() {
            &[
                Behaviour::BlindRetry,
                Behaviour::RetryAfterLookup,
                Behaviour::LookupById,
                Behaviour::LookupByState,
            ]
        } else if design.fence.advance == Advance::OnFirstWrite {
            &[Behaviour::LateWriteRejected]
        } else {
            &[Behaviour::EarlyWriteRejected]
        };
        witnesses.iter().any(|witness| self.shows(*witness))
    }
}
