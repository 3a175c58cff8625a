//! The harm and the cause of a failure, by which a report orders and groups it.

use holdover_history::check::{Anomaly, Evidence, Harm, Stopped};
use holdover_history::rules::Breach;
use holdover_history::rules::rows::RowBreach;
use holdover_history::rules::stoppage::Remedy;
use holdover_history::{Operation, OutsideWrite};
use serde::{Deserialize, Serialize};

use crate::check::wording::Contenders;

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Impact {
    pub(crate) harm: Harm,
    pub(crate) cause: Option<Cause>,
}

/// The flaw that a failure's remedy addresses. Each string identifies a request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Cause {
    /// The two are not isolated from each other.
    Race([String; 2]),
    /// Its handler is not all or nothing.
    HalfDone(String),
    /// Its handler does not recognise a second delivery.
    Redelivery(String),
    /// This effect may land without its sender knowing.
    UnknownOutcome(String),
    /// A job that is claimed in this way is never taken again.
    LostClaim(String),
    /// Nothing repeats this step.
    LostStep(String),
}

impl Impact {
    pub(super) fn of(
        anomaly: &Anomaly,
        redelivery: Option<&Operation>,
        contenders: Option<&Contenders>,
    ) -> Self {
        Self { harm: Harm::of(anomaly), cause: Cause::of(anomaly, redelivery, contenders) }
    }
}

impl Cause {
    fn of(
        anomaly: &Anomaly,
        redelivery: Option<&Operation>,
        contenders: Option<&Contenders>,
    ) -> Option<Self> {
        if let Some(contenders) = contenders {
            let mut labels = contenders.labels.clone();
            labels.sort();
            return Some(Self::Race(labels));
        }
        if let Some(request) = redelivery {
            return Some(Self::Redelivery(identity(request)));
        }
        if let Some(effect) = unconfirmed_effect(&anomaly.evidence) {
            return Some(Self::UnknownOutcome(format!(
                "{} {}",
                effect.host, effect.write.operation
            )));
        }
        if let Some(retried) = &anomaly.retry {
            return Some(Self::HalfDone(retried.request.clone()));
        }
        match &anomaly.evidence {
            Evidence::Missing { stopped, .. } | Evidence::Rows { stopped: Some(stopped), .. } => {
                Some(Self::of_stop(stopped))
            }
            _ => None,
        }
    }

    fn of_stop(Stopped { stop, reference, .. }: &Stopped) -> Self {
        let step = identity(&reference.operations[stop.site]);
        match (stop.remedy, stop.request) {
            (Remedy::ExpiringClaim | Remedy::LateAcknowledgement, _) => Self::LostClaim(step),
            (Remedy::OneTransaction | Remedy::Outbox, Some(request)) => {
                Self::HalfDone(reference.operations[request].label().into())
            }
            _ => Self::LostStep(step),
        }
    }
}

fn unconfirmed_effect(evidence: &Evidence) -> Option<&OutsideWrite> {
    match evidence {
        Evidence::Writes { breach: Breach::Repeated { .. }, pair } => Some(&pair[1]),
        Evidence::Rows { violation, .. } => match &violation.breach {
            RowBreach::Unrecorded(effect) => Some(effect),
            _ => None,
        },
        _ => None,
    }
}

/// The same for all replicas, and in every run.
fn identity(call: &Operation) -> String {
    let peer = call.peer.as_ref().map_or("", |peer| &peer.role);
    format!("{} {peer} {}", call.host.role, call.label())
}
