//! Parameters for generating the faults and the network of a plan.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::fault::catalogue::LASTS_US;

/// The method of generating random plans.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Style {
    /// Each plan omits half of the fault kinds, triggers faults on the system's activity, and
    /// varies the latency [order](crate::world::Order).
    Swarm,
    /// A naive baseline: fault kinds, times and durations are sampled uniformly.
    Uniform,
}

/// Parameters for generating random plans.
///
/// ```
/// use holdover::random::Seed;
/// use holdover::search::Profile;
///
/// # let shop = holdover::system("shop", |world| {
/// #     world.host("till", || async {});
/// #     world.client("buyer", || async {});
/// # });
/// // One fault in each plan, and no more.
/// let one = Profile { faults_max: 1, control_one_in: u64::MAX, ..Profile::default() };
/// let sweep = shop.sweep().profile(one);
/// assert!((0..20).all(|seed| sweep.plan(Seed(seed)).faults.len() == 1));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// The generation method.
    pub style: Style,
    /// The fewest faults in a plan that has any.
    pub faults_min: u64,
    /// The most faults in a plan.
    pub faults_max: u64,
    /// One in this many seeds has no faults.
    pub control_one_in: u64,
    /// One in this many seeds with faults has a permanent failure, if the fault model allows it.
    pub loss_one_in: u64,
    /// The latest start of a timed fault.
    pub fault_within_us: u64,
    /// The shortest time that a fault lasts.
    pub fault_us_min: u64,
    /// The longest time that a fault lasts.
    pub fault_us_max: u64,
    /// The smallest latency of any link.
    pub latency_us_min: u64,
    /// The largest latency of any link.
    pub latency_us_max: u64,
}

impl Default for Profile {
    fn default() -> Self {
        Self {
            style: Style::Swarm,
            faults_min: 1,
            faults_max: 6,
            control_one_in: 8,
            loss_one_in: 8,
            fault_within_us: 1_200_000,
            fault_us_min: LASTS_US.min,
            fault_us_max: LASTS_US.max,
            latency_us_min: 200,
            latency_us_max: 12_000,
        }
    }
}

impl Profile {
    /// The time at which all faults heal.
    pub fn heal_at_us(&self) -> u64 {
        self.fault_within_us + self.fault_us_max
    }

    /// The [`Style::Uniform`] baseline.
    pub fn uniform() -> Self {
        Self { style: Style::Uniform, ..Self::default() }
    }
}

impl fmt::Display for Profile {
    /// Lists every parameter as `name=value`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let serde_json::Value::Object(knobs) =
            serde_json::to_value(self).map_err(|_| fmt::Error)?
        else {
            return Err(fmt::Error);
        };
        let knobs: Vec<_> = knobs.iter().map(|(name, value)| format!("{name}={value}")).collect();
        f.write_str(&knobs.join(" "))
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::fault::Trigger;
    use crate::random::Seed;

    #[test]
    fn the_baseline_uses_only_timed_faults() {
        let shop = crate::system("shop", |world| {
            world.host("till", || async {});
            world.client("buyer", || async {});
        });
        let sweep = shop.sweep().profile(Profile::uniform());
        let faults = (0..20).flat_map(|seed| sweep.plan(Seed(seed)).faults);
        assert!(faults.map(|fault| fault.trigger).all(|when| matches!(when, Trigger::At { .. })));
    }
}
