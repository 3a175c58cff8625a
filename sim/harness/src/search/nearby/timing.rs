//! Other durations and seeds for a saved plan.

use super::{Nearby, interleave};
use crate::fault::Microseconds;
use crate::plan::DAY_US;
use crate::plan::edit::change_durations;
use crate::random::{Seed, between};
use crate::search::hold;
use crate::system::Environment;

/// The percentage of the saved durations and the seed's offset, for the first timings.
const FIRST: [(u64, u64); 6] = [(100, 0), (150, 0), (100, 1), (400, 0), (80, 0), (125, 2)];

/// The range of percentages for the remaining timings.
const PERCENT_MIN: u64 = 50;
const PERCENT_MAX: u64 = 200;

#[derive(Clone, Copy)]
pub(super) enum Timing {
    /// Scales every duration, and uses another seed unless the offset is zero.
    Scaled { percent: u64, seed_offset: u64 },
    /// Sets the duration of a plan's only fault.
    Released { for_us: u64 },
}

/// At least `count` timings, starting with the saved one.
pub(super) fn ranked(releases_us: &[u64], count: usize) -> Vec<Timing> {
    let random = (FIRST.len() as u64..).take(count).map(|offset| {
        (between(&mut Seed(offset).stream("nearby"), PERCENT_MIN, PERCENT_MAX), offset)
    });
    let scaled = |(percent, seed_offset)| Timing::Scaled { percent, seed_offset };
    let mut scaled: Vec<_> = FIRST.into_iter().chain(random).map(scaled).collect();
    let released = releases_us.iter().map(|for_us| Timing::Released { for_us: *for_us }).collect();
    let later = interleave([scaled.split_off(1), released]);
    scaled.extend(later);
    scaled
}

impl Timing {
    /// Outlasts a timeout that was doubled or tripled.
    pub(super) const LONGEST: Self = Self::Scaled { percent: 400, seed_offset: 0 };

    /// Returns `None` if the timing does not apply, or the fault model excludes the result.
    pub(super) fn apply(self, moved: &Nearby, environment: &Environment) -> Option<Nearby> {
        let Nearby { mut plan, mut changes, displaced, .. } = moved.clone();
        let heal_at_us = plan.heal_at_us;
        match self {
            Self::Scaled { percent, seed_offset } => {
                let scale = |us: u64| (us.saturating_mul(percent) / 100).max(us.min(1));
                if percent != 100 && !plan.faults.is_empty() {
                    for planned in &mut plan.faults {
                        change_durations(&mut planned.fault, &|_, us| scale(us));
                    }
                    plan.heal_at_us = scale(heal_at_us).max(heal_at_us);
                    changes.push(format!("fault durations at {percent}%"));
                }
                if seed_offset > 0 {
                    plan.seed = Seed(plan.seed.0.wrapping_add(seed_offset));
                    // With a constant latency, all seeds would order the packets alike.
                    plan.link.latency_us_min /= 2;
                    changes.push(format!("seed {}", plan.seed));
                }
            }
            Self::Released { for_us } => {
                let saved_us = hold::duration_us(&plan)?;
                plan = hold::released_after(&plan, for_us)?;
                plan.heal_at_us += for_us.saturating_sub(saved_us);
                changes.push(format!("a duration of {}", Microseconds(for_us)));
            }
        }
        let is_longer = plan.heal_at_us > heal_at_us;
        plan.heal_at_us = plan.heal_at_us.min(DAY_US);
        // A saved fault stays as it is, although a sweep might no longer generate it.
        let fit = |(new, saved)| if new == saved { Some(new) } else { environment.fit(new) };
        let faults = plan.faults.into_iter().zip(moved.plan.faults.iter().cloned());
        plan.faults = faults.map(fit).collect::<Option<_>>()?;
        Some(Nearby { plan, changes, displaced, is_longer })
    }
}
