//! The settings that all guests of a world share.

use std::any::Any;
use std::sync::Arc;

use crate::random::Seed;

#[derive(Default)]
pub(in crate::world) struct Settings {
    pub(in crate::world) boot_seed: Option<Seed>,
    pub(super) cache: Option<Arc<dyn Any + Send + Sync>>,
}
