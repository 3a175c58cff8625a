//! The error for a fault that names an unknown host.

/// A plan names a host that is not there.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
/// # let mut world = World::new(Seed(1), WorldConfig::default());
/// # world.host("bell", bell);
/// # use holdover::fault::{Fault, PlannedFault, Trigger};
/// let error = world.plan(PlannedFault {
///     trigger: Trigger::At { at_us: 1_500_000 },
///     fault: Fault::Freeze { host: "bel".into(), for_us: 2_000_000 },
/// });
/// let error = error.unwrap_err().to_string();
/// assert_eq!(error, "no host is called `bel`; there are: bell");
/// ```
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("no host is called `{name}`; there are: {known}")]
pub struct UnknownHost {
    pub(super) name: String,
    pub(super) known: String,
}
