//! A system's boot seeds, and the settings of its sweep.

use std::sync::Arc;
use std::time::Duration;

use super::AnySystem;
use crate::interface::Setting;
use crate::plan::{Plan, StartUps};
use crate::random::Seed;
use crate::system::Scope;
use crate::system::boots::{self, Boots};
use crate::system::horizon::{Horizon, LookAhead};
use crate::world::World;

/// The settings of a sweep that its runs and its search need.
#[derive(Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the settings are independent")]
pub(crate) struct RunSettings {
    pub(in crate::system) boots: Option<Boots>,
    pub(in crate::system) allows_images: bool,
    pub(in crate::system) preparation_jobs: usize,
    /// Whether runs end without their final checks, because the caller needs no verdict.
    pub(in crate::system) skips_verdict: bool,
    /// Whether runs omit the checks that always need a reference. Only that of ids could fail a fault-free run.
    pub(in crate::system) skips_comparisons: bool,
    /// Whether a changed payload under a used id gets only a note, although the system names a destination.
    pub(in crate::system) allows_changed_payloads: bool,
    pub(in crate::system) omits_conformance: bool,
    pub(in crate::system) skips_probes: bool,
    pub(in crate::system) records_calls: bool,
    pub(in crate::system) first_plans: Arc<[Plan]>,
    /// A rule whose failures are reported after all others.
    pub(in crate::system) last_rule: Option<&'static str>,
    pub(in crate::system) horizon: Horizon,
    pub(crate) scope: Scope,
    pub(crate) is_strict: bool,
}

impl Default for RunSettings {
    fn default() -> Self {
        Self {
            boots: None,
            allows_images: true,
            preparation_jobs: 1,
            skips_verdict: false,
            skips_comparisons: false,
            allows_changed_payloads: false,
            omits_conformance: false,
            skips_probes: false,
            records_calls: false,
            first_plans: Arc::default(),
            last_rule: None,
            horizon: Horizon::default(),
            scope: Scope::default(),
            is_strict: false,
        }
    }
}

impl AnySystem {
    /// See [`System::shared_boots`](crate::system::System::shared_boots).
    #[must_use]
    pub fn shared_boots(mut self) -> Self {
        self.shares_boots = true;
        self
    }

    /// Makes every sweep of this system boot its programs instead of restoring them from images. No
    /// plan or digest changes.
    #[must_use]
    pub fn without_boot_images(mut self) -> Self {
        self.settings.allows_images = false;
        if let Some(boots) = &mut self.settings.boots {
            boots.uses_images = false;
        }
        self
    }

    /// Uses one cache from a sweep's preparation to its report, and prepares it in `jobs` threads.
    #[doc(hidden)]
    #[must_use]
    pub fn for_sweep(mut self, boots: Boots, jobs: usize) -> Self {
        self.settings.allows_images = boots.uses_images;
        (self.settings.boots, self.settings.preparation_jobs) = (Some(boots), jobs);
        self
    }

    /// Makes a sweep of programs start with these plans, which are likely to fail.
    #[doc(hidden)]
    #[must_use]
    pub fn with_first_plans(mut self, plans: Vec<Plan>) -> Self {
        self.settings.first_plans = plans.into();
        self
    }

    /// Reports the failures of a rule after all others, because the system's authors may be unable to fix them.
    #[doc(hidden)]
    #[must_use]
    pub fn reporting_last(mut self, rule: &'static str) -> Self {
        self.settings.last_rule = Some(rule);
        self
    }

    pub(crate) fn is_reported_last(&self, rule: &str) -> bool {
        self.settings.last_rule == Some(rule)
    }

    /// Skips the probes for leases, in a system in which no host can take over from another.
    #[doc(hidden)]
    #[must_use]
    pub fn without_probes(mut self) -> Self {
        self.settings.skips_probes = true;
        self
    }

    /// The plans of [`with_first_plans`](Self::with_first_plans) that the fault model allows.
    pub(crate) fn first_plans(&self) -> impl Iterator<Item = &Plan> {
        self.settings.first_plans.iter().filter(|plan| self.admits(plan).is_ok())
    }

    pub(crate) fn skips_probes(&self) -> bool {
        self.settings.skips_probes
    }

    /// This system with a cache of boots: its own, or else a new one that lives as long as the result.
    #[doc(hidden)]
    #[must_use]
    pub fn cached(&self) -> Self {
        let mut system = self.clone();
        system.settings.boots.get_or_insert_with(|| Boots::new(self.settings.allows_images));
        system
    }

    /// Like [`cached`](Self::cached), for runs that share their seed.
    pub(crate) fn cached_for_one_seed(&self) -> Self {
        let mut system = self.cached();
        system.settings.boots.iter_mut().for_each(|boots| boots.repeats_seeds = true);
        system
    }

    /// This system without a cache, as a replay runs it.
    pub(crate) fn uncached(&self) -> Self {
        let mut system = self.clone();
        system.settings.boots = None;
        system
    }

    /// This system for a run whose boot seed no other has.
    pub(crate) fn with_unshared_boots(&self) -> Self {
        let mut system = self.clone();
        if let Some(boots) = &mut system.settings.boots {
            boots.is_unshared = true;
        }
        system
    }

    /// This system for runs that keep their traffic, even if no store or stand-in calls for that.
    pub(crate) fn recording_calls(&self) -> Self {
        let mut system = self.clone();
        system.settings.records_calls = true;
        system
    }

    pub(crate) fn records_calls(&self) -> bool {
        self.settings.records_calls
    }

    /// This system for runs whose verdict is ignored. With a boot seed, they skip the final checks.
    pub(crate) fn without_verdict(&self) -> Self {
        let mut system = self.clone();
        system.settings.skips_verdict = true;
        system
    }

    /// This system for fault-free runs that need a verdict, but no account of what their rules could compare.
    pub(crate) fn without_comparisons(&self) -> Self {
        let mut system = self.clone();
        system.settings.skips_comparisons = true;
        system
    }

    /// This system for the runs of a checklist, in which a changed payload is the matter of one row and not of all.
    pub(crate) fn allowing_changed_payloads(&self) -> Self {
        let mut system = self.clone();
        system.settings.allows_changed_payloads = true;
        system
    }

    /// Whether its servers must refuse a used id with another payload.
    pub(crate) fn refuses_changed_payloads(&self) -> bool {
        !self.settings.allows_changed_payloads && !self.destinations().is_empty()
    }

    pub(crate) fn skips_comparisons(&self) -> bool {
        self.settings.skips_comparisons
    }

    pub(crate) fn skips_verdict(&self) -> bool {
        self.settings.skips_verdict
    }

    /// This system with runs that look ahead only as far as the caller needs.
    pub(crate) fn looking_ahead(&self, look_ahead: LookAhead) -> Self {
        let mut system = self.clone();
        system.settings.horizon.look_ahead = look_ahead;
        system
    }

    pub(crate) fn horizon(&self) -> &Horizon {
        &self.settings.horizon
    }

    pub(crate) fn preparation_jobs(&self) -> usize {
        self.settings.preparation_jobs
    }

    /// Whether any run so far has used an image.
    pub(crate) fn has_restored(&self) -> bool {
        self.settings.boots.as_ref().is_some_and(Boots::has_restored)
    }

    /// The record of the failures that have recurred without the cache, if the system has a cache.
    pub(crate) fn confirmations<T: Default + Send + Sync + 'static>(&self) -> Option<&T> {
        self.settings
            .boots
            .as_ref()?
            .confirmations
            .get_or_init(|| Box::<T>::default())
            .downcast_ref()
    }

    /// A line for each host, on its use of boot images.
    #[doc(hidden)]
    pub fn describe_boots(&self) -> Vec<String> {
        self.settings.boots.iter().flat_map(Boots::describe).collect()
    }

    /// The way to turn boot images off, in the user's interface.
    pub(crate) fn boot_images_switch(&self) -> &'static str {
        self.interface().name_of(Setting::NoBootImages)
    }

    /// The seed from which the plan's programs start up, if it is not the plan's own.
    pub(crate) fn boot_seed(&self, plan: &Plan) -> Option<Seed> {
        if self.interface().is_file() {
            plan.start_ups.boot_seed()
        } else {
            self.shares_boots.then(|| boots::of_random_seed(plan.seed)).flatten()
        }
    }

    /// Sets the start-ups of a system file's plan. A run without a boot seed is never cut short.
    pub(crate) fn set_start_ups(&self, plan: &mut Plan, start_ups: StartUps) {
        if self.interface().is_file() {
            plan.start_ups = start_ups;
        }
        if start_ups == StartUps::Unshared {
            plan.quiet_us = None;
        }
    }

    /// Sets the [quiet time](Plan::quiet_us) of a system file's plan.
    pub(crate) fn set_quiet_us(&self, plan: &mut Plan, quiet_us: Option<u64>) {
        if self.interface().is_file() {
            plan.quiet_us = quiet_us;
        }
    }

    /// Lets the programs of a plan's world use the cache.
    pub(crate) fn attach_cache(&self, world: &mut World, plan: &Plan) {
        if let Some(boots) = &self.settings.boots {
            boots.attach(world, self.boot_seed(plan).is_some() || plan.seed == Seed(0));
        }
    }

    /// Applies a plan's boot seed to its world.
    pub(crate) fn prepare_boots(&self, world: &mut World, plan: &Plan, settles_within: Duration) {
        /// The delay of a start stays below this share of the settle timeout and of the longest fault.
        const SHARE: u32 = 30;
        if let Some(seed) = self.boot_seed(plan) {
            let longest = self.environment().longest_us().map(Duration::from_micros);
            world.set_boot_seed(seed);
            if let StartUps::Shared { client_seed: Some(own), .. } = plan.start_ups {
                for client in world.busy_clients() {
                    world.set_boot_seed_of(&client, own);
                }
            }
            world.align_starts(settles_within.min(longest.unwrap_or(Duration::MAX)) / SHARE);
        }
    }
}
