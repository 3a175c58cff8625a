//! The knobs from which the faults and the network of a plan are drawn.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::fault::catalogue::LASTS_US;

/// What plans are like.
///
/// ```
/// use holdover::search::{Profile, Style};
///
/// let plain = Profile { style: Style::Uniform, ..Profile::default() };
/// assert_eq!(plain, Profile::uniform());
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Style {
    /// Half of the kinds of faults are absent from each plan; faults wait for what the system does;
    /// latencies are drawn in different [orders](crate::world::Order).
    Swarm,
    /// What one would write first, to compare with: any kind of fault in any plan, at any time of the
    /// run, every duration as likely as any other.
    Uniform,
}

/// The knobs from which plans are drawn.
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
    /// What plans are like.
    pub style: Style,
    /// The fewest faults in a plan that has any.
    pub faults_min: u64,
    /// The most faults in a plan.
    pub faults_max: u64,
    /// One seed in so many has no faults.
    pub control_one_in: u64,
    /// In one seed in so many that have faults somebody never comes back, if that may happen.
    pub loss_one_in: u64,
    /// Within which time timed faults strike.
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
    /// From when on nothing goes wrong any more.
    ///
    /// ```
    /// use holdover::search::Profile;
    ///
    /// let short = Profile { fault_within_us: 1_000, fault_us_max: 500, ..Profile::default() };
    /// assert_eq!(short.heal_at_us(), 1_500);
    /// ```
    pub fn heal_at_us(&self) -> u64 {
        self.fault_within_us + self.fault_us_max
    }

    /// The baseline to compare with.
    ///
    /// ```
    /// use holdover::fault::Trigger;
    /// use holdover::random::Seed;
    /// use holdover::search::Profile;
    ///
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.host("till", || async {});
    /// #     world.client("buyer", || async {});
    /// # });
    /// let sweep = shop.sweep().profile(Profile::uniform());
    /// let faults = (0..20).flat_map(|seed| sweep.plan(Seed(seed)).faults);
    /// assert!(faults.map(|fault| fault.trigger).all(|when| matches!(when, Trigger::At { .. })));
    /// ```
    pub fn uniform() -> Self {
        Self { style: Style::Uniform, ..Self::default() }
    }
}

impl fmt::Display for Profile {
    /// Every knob, as `name=value`.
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
