//! The settings that all guests of a world share.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::source::locator::Locator;
use crate::random::Seed;

#[derive(Default)]
pub(in crate::world) struct Settings {
    pub(in crate::world) boot_seed: Option<Seed>,
    /// The seeds that replace it for the random values of single hosts.
    pub(super) own_boot_seeds: BTreeMap<usize, Seed>,
    /// The end of the latest skip.
    pub(in crate::world) skipped_to_ns: Option<u64>,
    /// Set if the starts of programs are aligned.
    pub(in crate::world) start_delay_max: Option<Duration>,
    pub(super) cache: Option<Arc<dyn Any + Send + Sync>>,
    /// Set if the source lines of faults are recorded.
    pub(super) locator: Option<Box<Locator>>,
}
