//! The sandboxes and boot images that the runs of one sweep share.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;

use holdover_engine::world::World;
use holdover_engine::world::guest::Kernel;

use crate::fingerprint::Hash;
use crate::image::store::{ImageStore, Starts};
use crate::sandbox::Sandbox;
use crate::sources::Sources;
use crate::supervisor::{Images, Supervisor};
use crate::tracer::Tracer;

/// The most idle tracers. Only hosts that differ from run to run can reach this.
const IDLE_PER_CORE_MAX: usize = 32;

/// The state of a tracer's thread.
#[derive(Default)]
pub(crate) struct Station {
    /// Exists while the host has power.
    pub(crate) supervisor: Option<Supervisor>,
    pub(crate) spare: Option<Sandbox>,
}

/// Each tracer with the identity of its last boot, oldest first.
type IdleTracers = VecDeque<(Hash, Tracer<Station>)>;

/// Sandboxes and boot images for reuse. Clones share them, and the last one frees them.
///
/// Images keep the files that a program read at its start, so a cache must not outlive a sweep.
#[doc(hidden)]
#[derive(Clone)]
pub struct BootCache {
    images: Images,
    idle: Arc<Mutex<IdleTracers>>,
    idle_max: usize,
    uses_images: bool,
    pub(crate) sources: Sources,
}

impl Default for BootCache {
    fn default() -> Self {
        Self::new(None)
    }
}

impl BootCache {
    /// Creates a cache that keeps at most this many bytes of images, instead of the default.
    pub fn with_limit(image_bytes_max: u64) -> Self {
        Self::new(Some(image_bytes_max))
    }

    fn new(image_bytes_max: Option<u64>) -> Self {
        Self {
            images: Arc::new(ImageStore::new(image_bytes_max)),
            idle: Arc::default(),
            idle_max: IDLE_PER_CORE_MAX * thread::available_parallelism().map_or(1, usize::from),
            uses_images: true,
            sources: Sources::default(),
        }
    }

    /// Lets the programs of `world` reuse sandboxes, and boot images if `uses_images` is set.
    pub fn attach(&self, world: &mut World, uses_images: bool) {
        world.set_guest_cache(Arc::new(Self { uses_images, ..self.clone() }));
    }

    /// Counts the starts in worlds that used images, by host name.
    pub fn starts(&self) -> Vec<Starts> {
        self.images.starts()
    }

    /// The memory that the images take at present.
    pub fn image_bytes(&self) -> u64 {
        self.images.size_bytes()
    }

    pub(crate) fn of(kernel: &Kernel) -> Option<Self> {
        kernel.guest_cache()?.downcast_ref().cloned()
    }

    pub(crate) fn images(&self) -> Option<Images> {
        self.uses_images.then(|| Arc::clone(&self.images))
    }

    fn idle(&self) -> MutexGuard<'_, IdleTracers> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn take_tracer(&self, identity: &Hash) -> Option<Tracer<Station>> {
        let mut idle = self.idle();
        let index = idle.iter().rposition(|(own, _)| own == identity)?;
        idle.remove(index).map(|(_, tracer)| tracer)
    }

    pub(crate) fn keep_tracer(&self, identity: Hash, tracer: Tracer<Station>) {
        let mut idle = self.idle();
        idle.push_back((identity, tracer));
        let surplus = (idle.len() > self.idle_max).then(|| idle.pop_front());
        // Ending a sandbox takes milliseconds.
        drop(idle);
        drop(surplus);
    }
}
