//! Where a link is cut, and what becomes of the packets on it.

use serde::{Deserialize, Serialize};

/// What becomes of packets where a [one-way partition](super::Fault::PartitionOneWay) is on.
///
/// ```
/// use holdover::fault::{Cut, Fault};
///
/// // As it stands in a plan that was written by hand.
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
    /// What is sent meanwhile does not pass: a TCP segment arrives after the end, a datagram is lost.
    /// What is on its way arrives.
    #[default]
    Ahead,
    /// The same happens to what is on its way.
    Whole,
    /// The link keeps everything, datagrams and what is on its way, too, and goes on with it at the end.
    Held,
}

impl Cut {
    /// What plans do not have to say.
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks so")]
    pub(super) fn is_ahead(&self) -> bool {
        *self == Self::Ahead
    }
}
