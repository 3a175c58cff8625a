//! The sandboxes and boot images that the runs of one sweep share.

use std::sync::Arc;

use holdover_engine::world::World;

/// Sandboxes and boot images for reuse. Clones share them, and the last one frees them.
///
/// Images keep the files that a program read at its start, so a cache must not outlive a sweep.
#[doc(hidden)]
#[derive(Clone, Default)]
pub struct BootCache(Arc<()>);

/// The starts of one host.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Starts {
    pub host: String,
    /// The starts that were restored from an image.
    pub restored: u64,
    /// The starts that ran the program's start-up.
    pub booted: u64,
    /// The most recent reason why a start-up could not be imaged.
    pub obstacle: Option<String>,
}

impl BootCache {
    /// Lets the programs of `world` reuse sandboxes, and boot images if `uses_images` is set.
    pub fn attach(&self, world: &mut World, uses_images: bool) {
        world.set_guest_cache(Arc::new((self.0.clone(), uses_images)));
    }

    /// Counts the starts in worlds that used images, by host name.
    pub fn starts(&self) -> Vec<Starts> {
        Vec::new()
    }
}
