//! The sharing of programs' start-ups between runs: boot seeds, and the cache of sandboxes and images.
//!
//! An image is used only if a start-up would repeat exactly, so the cache never changes a run. A boot
//! seed does: it makes start-ups repeat between runs with different seeds.

use std::any::Any;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crate::plan::StartUps;
use crate::random::{Seed, between};
use crate::world::World;
#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
pub(crate) use holdover_process::BootCache;
#[cfg(not(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
)))]
pub(crate) use unsupported::BootCache;

/// The number of consecutive seeds that share a boot seed. Each block boots every program again.
const BLOCK_SEEDS: u64 = 256;

/// One random seed in this many has no boot seed, so that its programs start at any time, with random
/// values of their own.
const UNSHARED_ONE_IN: u64 = 16;

/// The boot seed of the block that contains `seed`. Matrix cells are in the first block.
pub(crate) fn block_of(seed: Seed) -> Seed {
    Seed(seed.0 / BLOCK_SEEDS)
}

/// The boot seed of a random seed, if it shares one.
pub(crate) fn of_random_seed(seed: Seed) -> Option<Seed> {
    let is_shared =
        seed == Seed(0) || between(&mut seed.stream("boot seed"), 1, UNSHARED_ONE_IN) > 1;
    is_shared.then(|| block_of(seed))
}

/// Shared start-ups in which the clients draw from a seed of their own.
pub(crate) fn with_own_clients(boot_seed: Seed, client_seed: Seed) -> StartUps {
    // TOML has no larger integers.
    StartUps::Shared { boot_seed, client_seed: Some(Seed(client_seed.0 & (u64::MAX >> 1))) }
}

/// The sandboxes and boot images of one sweep. Clones share them.
#[doc(hidden)]
#[derive(Clone)]
pub struct Boots {
    pub(super) cache: BootCache,
    pub(super) uses_images: bool,
    /// Whether no other run has this one's boot seed, so that its images would only displace useful ones.
    pub(super) is_unshared: bool,
    /// Whether runs repeat their seeds, so that images pay off without a boot seed.
    pub(super) repeats_seeds: bool,
    /// The failures that have recurred without this cache. Their type belongs to a higher layer.
    pub(super) confirmations: Arc<OnceLock<Box<dyn Any + Send + Sync>>>,
}

impl Boots {
    /// Creates an empty cache.
    pub fn new(uses_images: bool) -> Self {
        Self {
            cache: BootCache::default(),
            uses_images,
            is_unshared: false,
            repeats_seeds: false,
            confirmations: Arc::default(),
        }
    }

    /// Makes the programs of a world outside the sweep start as they do in its first run.
    pub fn start_as_first_run(boots: Option<&Self>, world: &mut World) {
        world.set_boot_seed(block_of(Seed(0)));
        world.align_starts(Duration::MAX);
        if let Some(boots) = boots {
            boots.attach(world, true);
        }
    }

    /// An image of a start-up that no other run shares would only displace a useful one.
    pub(super) fn attach(&self, world: &mut World, is_shared: bool) {
        self.cache.attach(world, self.makes_images() && (is_shared || self.repeats_seeds));
    }

    fn makes_images(&self) -> bool {
        self.uses_images && !self.is_unshared
    }

    pub(super) fn has_restored(&self) -> bool {
        self.cache.starts().iter().any(|starts| starts.restored > 0)
    }

    /// Lines for each host, with the number of its starts that were restored.
    pub(super) fn describe(&self) -> Vec<String> {
        let lines = self.cache.starts().into_iter().map(|starts| {
            let (host, restored) = (starts.host, starts.restored);
            let all = restored + starts.booted;
            let obstacle = starts.obstacle.map(|why| format!("; not imaged because {why}"));
            let obstacle = obstacle.unwrap_or_default();
            format!("boot images: {host}: {restored} of {all} starts restored{obstacle}")
        });
        let image_mib = self.cache.image_bytes() >> 20;
        let memory = (image_mib > 0).then(|| format!("images take {image_mib} MiB"));
        lines.chain(memory).map(|line| holdover_events::text::one_line(&line)).collect()
    }
}

/// Other platforms run no programs.
#[cfg(not(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
)))]
#[allow(clippy::unused_self, reason = "it mirrors `holdover_process::BootCache`")]
mod unsupported {
    #[derive(Clone, Default)]
    pub(crate) struct BootCache(());

    #[allow(dead_code, reason = "it is never constructed")]
    pub(super) struct Starts {
        pub(super) host: String,
        pub(super) restored: u64,
        pub(super) booted: u64,
        pub(super) obstacle: Option<String>,
    }

    impl BootCache {
        pub(super) fn attach(&self, _: &mut super::World, _: bool) {}

        pub(super) fn starts(&self) -> Vec<Starts> {
            Vec::new()
        }

        pub(super) fn image_bytes(&self) -> u64 {
            0
        }
    }
}
