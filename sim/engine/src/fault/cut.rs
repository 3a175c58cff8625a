//! Variants of the one-way partition.

use serde::{Deserialize, Serialize};

/// The treatment of packets in a [one-way partition](super::Fault::PartitionOneWay).
///
/// ```
/// use holdover::fault::{Cut, Fault};
///
/// // The syntax of saved plans.
/// let fault: Fault = toml::from_str(r#"
///     partition-one-way = { from = "shop", to = "anna", for_us = 5_000, cut = "held" }
/// "#)?;
/// assert!(matches!(fault, Fault::PartitionOneWay { cut: Cut::Held, .. }));
/// assert_eq!(fault.to_string(), "hold shop -> anna for 5 ms");
/// # Ok::<(), toml::de::Error>(())
/// ```
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Cut {
    /// Blocks new packets: TCP segments arrive after the partition and datagrams are dropped.
    /// In-flight packets are delivered.
    #[default]
    Ahead,
    /// Like `Ahead`, but also blocks in-flight packets.
    Whole,
    /// Holds all packets, including datagrams and in-flight packets, and delivers them afterwards.
    Held,
}

impl Cut {
    /// Saved plans omit the default.
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
    pub(super) fn is_ahead(&self) -> bool {
        *self == Self::Ahead
    }
}
