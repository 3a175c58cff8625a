//! Random workload generation.

use holdover_engine::random::{Seed, between, choose};
use holdover_model::design::Design;
use holdover_model::design::identity::Retention;
use rand_chacha::ChaCha8Rng;
use rand_core::Rng as _;

use super::{Change, Effect, Intervention, Misuse, PlannedIntervention, PlannedTask, Timing, Work};
use crate::hosts::AGENTS;

/// Parameters of workload generation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Profile {
    /// Selects the naive baseline: uniform start times and durations, no deliberate races and no
    /// misuse.
    pub is_uniform: bool,
    /// The minimum number of tasks. A routing rule, a billing limit and a webhook change are always
    /// included.
    pub tasks_min: u64,
    /// The maximum number of tasks.
    pub tasks_max: u64,
    /// The window in which tasks start.
    pub begin_within_us: u64,
    /// One seed in this many includes a [`Misuse`].
    pub misuse_one_in: u64,
    /// One seed in this many includes an [`Intervention`], or the same change to two resources.
    pub intervention_one_in: u64,
    /// One seed in this many starts all tasks at once.
    pub barrier_one_in: u64,
    /// Timeouts and intervals.
    pub timing: Timing,
    /// The upper bound for sampling [`Timing::effect_us`]. Longer mutations make a takeover during
    /// a mutation more likely.
    ///
    /// Applies only to designs that push the fence or consult the authority. In other designs, two
    /// workers can both believe they hold the lease, and would keep aborting each other's slow
    /// mutations by reconciling them.
    pub effect_us_max: u64,
}

impl Default for Profile {
    fn default() -> Self {
        Self {
            is_uniform: false,
            tasks_min: 6,
            tasks_max: 8,
            begin_within_us: 600_000,
            misuse_one_in: 4,
            intervention_one_in: 16,
            barrier_one_in: 16,
            timing: Timing::default(),
            effect_us_max: 32_000,
        }
    }
}

impl Profile {
    /// The naive baseline, for comparison.
    pub fn uniform() -> Self {
        let begin_within_us = holdover_harness::search::Profile::default().heal_at_us();
        Self { is_uniform: true, begin_within_us, ..Self::default() }
    }

    /// Generates the workload of a seed.
    pub(crate) fn draw(&self, seed: Seed, design: &Design) -> Work {
        let draw = |label| Draw { rng: seed.stream(label), profile: self };
        let mut tasks = draw("plan").tasks();
        draw("misuse").misuse(&mut tasks);
        let interventions = draw("interventions").intervene(design, &mut tasks);
        let timing = draw("timing").timing(design);
        Work { timing, design: design.clone(), tasks, interventions }
    }
}

struct Draw<'a> {
    rng: ChaCha8Rng,
    profile: &'a Profile,
}

impl Draw<'_> {
    fn between(&mut self, min: u64, max: u64) -> u64 {
        between(&mut self.rng, min, max)
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        *choose(&mut self.rng, items)
    }

    fn is_uniform(&self) -> bool {
        self.profile.is_uniform
    }

    fn is_heads(&mut self) -> bool {
        self.between(0, 1) == 1
    }

    /// Log-uniform: every doubling is equally likely.
    fn between_log(&mut self, min: u64, max: u64) -> u64 {
        if self.is_uniform() {
            return self.between(min, max);
        }
        let doublings = (max / min.max(1)).max(1).ilog2();
        let low = min << self.between(0, u64::from(doublings));
        self.between(low, (low * 2).min(max).max(low))
    }

    fn timing(&mut self, design: &Design) -> Timing {
        let Profile { mut timing, effect_us_max, .. } = *self.profile;
        let allows_slow_writes =
            design.fence.asked().is_pushed() || design.fence.asked().is_consulted();
        if allows_slow_writes && !self.is_uniform() {
            let longest_us = effect_us_max.max(timing.effect_us);
            timing.effect_us = self.between_log(timing.effect_us, longest_us);
        }
        if design.identity.retention != Retention::LongerThanRetries && self.is_heads() {
            let (min, max) = SHORT_RETENTION_US;
            timing.retention_us = self.between_log(min, max);
        }
        timing
    }

    fn tasks(&mut self) -> Vec<PlannedTask> {
        let Profile { tasks_min, tasks_max, begin_within_us, .. } = *self.profile;
        let task = |agent: &str, begin_at_us, effect| PlannedTask {
            agent: agent.into(),
            begin_at_us,
            effect,
            misuse: None,
        };
        // Skip the values that the network takes from this stream, so that seeds keep their workloads.
        for _ in 0..if self.is_uniform() { 2 } else { 3 } {
            self.rng.next_u64();
        }
        // The billing and webhook tasks start in the same millisecond.
        let together = self.between(0, begin_within_us);
        let mut tasks = vec![
            task(AGENTS[0], together, Effect::BillingLimit),
            task(AGENTS[1], together, Effect::WebhookDestination),
            task(AGENTS[0], self.between(0, begin_within_us), Effect::RoutingRule),
        ];
        if self.is_uniform() {
            tasks.clear();
        }
        for _ in tasks.len() as u64..self.between(tasks_min.max(3), tasks_max.max(3)) {
            let (agent, begin_at_us) = (self.pick(&AGENTS), self.between(0, begin_within_us));
            tasks.push(task(agent, begin_at_us, self.pick(Effect::ALL)));
        }
        tasks
    }
}

/// The range of retention periods for designs that forget too early. Some retries in a run come later.
const SHORT_RETENTION_US: (u64, u64) = (50_000, 1_600_000);

/// The range of the number of concurrent claims.
const CLAIMS_AT_ONCE: (u64, u64) = (4, 16);

/// The range of delays before an approval is reused.
const REPLAYED_AFTER_US: (u64, u64) = (100_000, 800_000);

impl Draw<'_> {
    /// Adds a client mistake to some workloads.
    fn misuse(&mut self, tasks: &mut [PlannedTask]) {
        let Profile { misuse_one_in, barrier_one_in, .. } = *self.profile;
        if self.is_uniform() {
            return;
        }
        if self.between(1, barrier_one_in.max(1)) == 1 {
            let together = tasks[0].begin_at_us;
            for task in tasks.iter_mut() {
                task.begin_at_us = together;
            }
        }
        if self.between(1, misuse_one_in.max(1)) > 1 {
            return;
        }
        let last = tasks.len() - 1;
        // The billing and webhook tasks must keep their start times.
        let number = 2 + usize::try_from(self.between(0, last as u64 - 2)).unwrap_or_default();
        let misuse = match self.between(0, 2) {
            0 => {
                let (min, max) = CLAIMS_AT_ONCE;
                let times = u32::try_from(self.between(min, max)).unwrap_or(u32::MAX);
                Misuse::ClaimedAtOnce { times }
            }
            1 => Misuse::IdReused { changed: self.pick(Change::ALL) },
            _ => {
                let of_task = usize::from(self.is_heads());
                let (min, max) = REPLAYED_AFTER_US;
                tasks[number].begin_at_us = tasks[of_task].begin_at_us + self.between(min, max);
                Misuse::ApprovalReplayed { of_task }
            }
        };
        tasks[number].misuse = Some(misuse);
    }

    /// Adds operator actions to some workloads.
    fn intervene(
        &mut self,
        design: &Design,
        tasks: &mut [PlannedTask],
    ) -> Vec<PlannedIntervention> {
        let Profile { intervention_one_in, begin_within_us, .. } = *self.profile;
        if self.between(1, intervention_one_in.max(1)) > 1 {
            return Vec::new();
        }
        let effect = self.pick(Effect::ALL);
        let interventions = match self.between(0, 3) {
            0 if design.guarantee.revocation => vec![Intervention::Revoke(effect)],
            // Only a second recreation can repeat a version of an earlier incarnation.
            1 => vec![Intervention::Recreate(effect); 2],
            2 => vec![Intervention::Misconfigure],
            _ => {
                let (first, second) = (tasks[0].effect, &mut tasks[1]);
                if first != second.effect && second.misuse.is_none() {
                    second.misuse = Some(Misuse::SameChange { of_task: 0 });
                }
                vec![]
            }
        };
        let planned = |intervention| PlannedIntervention {
            at_us: self.between(0, begin_within_us),
            intervention,
        };
        interventions.into_iter().map(planned).collect()
    }
}

#[cfg(test)]
mod tests {
    use holdover_engine::fault::{DiskFault, Fault};

    use super::*;
    use crate::work::Plan;

    fn all(design: &str, seeds: u64) -> impl Iterator<Item = Plan> + use<> {
        let sweep = crate::sweep(Design::named(design).unwrap());
        (0..seeds).map(move |seed| sweep.plan(Seed(seed)).of().unwrap())
    }

    fn plans() -> impl Iterator<Item = Plan> {
        all("push-before-ready", 2_000)
    }

    #[test]
    fn one_seed_in_eight_is_a_control() {
        let controls = plans().filter(|plan| plan.faults.is_empty()).count();
        assert!((200..300).contains(&controls), "{controls} of 2000");
    }

    #[test]
    fn one_plan_in_nine_loses_a_worker_permanently() {
        let mut lost = std::collections::BTreeMap::<_, u32>::new();
        for plan in plans() {
            plan.work.validate().unwrap();
            let faults = plan.faults.iter().map(|planned| planned.fault.kind());
            for kind in faults.filter(|kind| kind.is_for_good()) {
                *lost.entry(kind).or_default() += 1;
            }
        }
        assert_eq!(lost.len(), 4, "{lost:?}");
        assert!((180..270).contains(&lost.values().sum::<u32>()), "{lost:?}");
    }

    #[test]
    fn a_few_plans_have_an_intervention_or_a_repeated_change() {
        let mut done = std::collections::BTreeSet::new();
        let mut disturbed = 0;
        for plan in plans() {
            let alike = |task: &PlannedTask| matches!(task.misuse, Some(Misuse::SameChange { .. }));
            disturbed +=
                u32::from(!plan.work.interventions.is_empty() || plan.work.tasks.iter().any(alike));
            done.extend(plan.work.interventions.into_iter().map(|planned| planned.intervention));
        }
        assert!((90..160).contains(&disturbed), "{disturbed} of 2000");
        assert!(done.contains(&Intervention::Misconfigure));
        for effect in Effect::ALL {
            assert!(done.contains(&Intervention::Recreate(*effect)), "{effect:?}");
            assert!(done.contains(&Intervention::Revoke(*effect)), "{effect:?}");
        }
    }

    #[test]
    fn retention_is_short_only_if_the_design_limits_it() {
        let shortest = |design: &str| {
            all(design, 100).map(|plan| plan.work.timing.retention_us).min().unwrap()
        };
        assert!(shortest("pruned-key") < 100_000);
        assert_eq!(shortest("push-before-ready"), Timing::default().retention_us);
    }

    #[test]
    fn only_an_authority_with_a_store_of_its_own_is_restored() {
        let restored = |design: &str| {
            all(design, 500)
                .flat_map(|plan| plan.faults)
                .filter_map(|planned| match planned.fault {
                    Fault::Disk(DiskFault::Restore { host, .. }) => Some(host),
                    _ => None,
                })
                .collect::<std::collections::BTreeSet<_>>()
        };
        assert_eq!(Vec::from_iter(restored("push-before-ready")), ["authority"]);
        assert!(restored("co-located-gate").is_empty());
    }

    #[test]
    fn one_seed_in_four_has_a_misuse() {
        let misuses: Vec<_> =
            plans().flat_map(|plan| plan.work.tasks).filter_map(|task| task.misuse).collect();
        assert!((400..600).contains(&misuses.len()), "{} of 2000", misuses.len());
        for change in Change::ALL {
            assert!(misuses.contains(&Misuse::IdReused { changed: *change }), "{change}");
        }
        for of_task in 0..2 {
            assert!(misuses.contains(&Misuse::ApprovalReplayed { of_task }), "{of_task}");
        }
        let at_once = |misuse: &&Misuse| matches!(misuse, Misuse::ClaimedAtOnce { .. });
        assert!(misuses.iter().filter(at_once).count() > 100);
    }

    #[test]
    fn an_approval_is_replayed_after_its_own_task() {
        for plan in plans() {
            for task in &plan.work.tasks {
                if let Some(Misuse::ApprovalReplayed { of_task }) = task.misuse {
                    assert!(plan.work.tasks[of_task].begin_at_us < task.begin_at_us);
                }
            }
        }
    }

    #[test]
    fn mutations_are_slow_only_if_stale_holders_are_notified() {
        let longest =
            |design: &str| all(design, 200).map(|plan| plan.work.timing.effect_us).max().unwrap();
        assert!(longest("push-before-ready") > 16_000);
        assert!(longest("chubby-live-check") > 16_000);
        assert_eq!(longest("highest-seen"), Timing::default().effect_us);
    }

    #[test]
    fn billing_and_webhook_tasks_start_together() {
        for plan in plans() {
            let begin = |effect| plan.work.tasks.iter().find(|task| task.effect == effect).unwrap();
            let (billing, webhook) =
                (begin(Effect::BillingLimit), begin(Effect::WebhookDestination));
            assert_eq!(billing.begin_at_us, webhook.begin_at_us);
            assert_ne!(billing.agent, webhook.agent);
        }
    }

    #[test]
    fn every_workload_stays_within_its_profile() {
        let profile = Profile::default();
        for plan in plans() {
            assert!(
                (profile.tasks_min..=profile.tasks_max).contains(&(plan.work.tasks.len() as u64))
            );
            plan.work.validate().unwrap();
        }
    }
}
