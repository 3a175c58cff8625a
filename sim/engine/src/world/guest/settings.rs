//! The settings that all guests of a world share.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use super::source::locator::Locator;
use crate::random::Seed;

#[derive(Default)]
pub(in crate::world) struct Settings {
    pub(in crate::world) boot_seed: Option<Seed>,
    /// Set if the starts of programs are aligned.
    pub(in crate::world) start_delay_max: Option<Duration>,
    pub(super) cache: Option<Arc<dyn Any + Send + Sync>>,
    /// Set if the source lines of faults are recorded.
    pub(super) locator: Option<Box<Locator>>,
}
