//! The serialized form of a design.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::design::changeable::{self, Costs, is_default};
use crate::design::extension::Extension;
use crate::design::setting::SettingSet;
use crate::design::{
    Design, approval, authority, destination, fence, guarantee, handover, identity, lease,
    recovery, request, workload,
};
use crate::invariant::InvariantId;

/// A design with one field per section. Extension sections are omitted while they have their
/// defaults, which preserves the checksums of saved plans.
#[derive(Default, Serialize, Deserialize)]
#[serde(rename = "Design", expecting = "a design", deny_unknown_fields, default)]
struct Stored {
    name: String,
    summary: String,
    source: String,
    expect: Vec<InvariantId>,
    #[serde(deserialize_with = "changeable::fixed", skip_serializing_if = "is_default")]
    fixed: SettingSet,
    guarantee: guarantee::Guarantee,
    authority: authority::AuthoritySettings,
    lease: lease::LeaseSettings,
    fence: fence::FenceSettings,
    identity: identity::IdentitySettings,
    recovery: recovery::RecoverySettings,
    destination: destination::DestinationSettings,
    approval: approval::ApprovalSettings,
    #[serde(skip_serializing_if = "is_default")]
    request: request::RequestSettings,
    #[serde(skip_serializing_if = "is_default")]
    handover: handover::HandoverSettings,
    #[serde(skip_serializing_if = "is_default")]
    workload: workload::WorkloadSettings,
    #[serde(skip_serializing_if = "is_default")]
    cost: Costs,
}

/// Converts in both directions, given the fields that the two types share.
macro_rules! convert {
    ($($field:ident)+) => {
        impl Serialize for Design {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                let Self { $($field,)+ mut cost } = self.clone();
                let Extension { request, handover, workload } = std::mem::take(&mut cost.extension);
                Stored { $($field,)+ request, handover, workload, cost }.serialize(serializer)
            }
        }

        impl<'de> Deserialize<'de> for Design {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let Stored { $($field,)+ request, handover, workload, mut cost } =
                    Stored::deserialize(deserializer)?;
                cost.extension = Extension { request, handover, workload };
                Ok(Self { $($field,)+ cost })
            }
        }
    };
}

convert! {
    name summary source expect fixed
    guarantee authority lease fence identity recovery destination approval
}
