//! Images of a program at work: the checkpoints of lazy hosts.
//!
//! Such an image holds all that has changed since the host's first start, as a boot image does, and shares the
//! unchanged pages of the image before it. Unlike the end of a start-up, it is no part of a run. So it is taken only
//! when the host is idle, and the kernel's state can be read without changing it.

use std::sync::Arc;

use holdover_engine::world::guest::Clocks;

use super::boot_image::BootImage;
use super::{Beginning, StageEnd, Supervisor};
use crate::fingerprint::Hash;
use crate::image::{Obstacle, Subject, refuse};
use crate::machine::task::Serial;

/// The first process of a host.
const FIRST: Serial = 1;

impl Supervisor {
    /// Whether the tree of `root` is to be followed beyond its start-up.
    pub(super) fn outlives_startup(&self, root: Serial) -> bool {
        self.wants_checkpoints && root == FIRST && root == self.main
    }

    /// Lets later images build on this one.
    pub(super) fn continue_descent(&mut self, key: Hash, image: Arc<BootImage>) {
        if let Some((descent, log)) = self.descent.as_mut().zip(self.machine.startup_log.as_mut()) {
            descent.latest_image = Some((key, image));
            log.is_at_work = true;
        }
    }

    pub(super) fn has_lasting_descent(&self) -> bool {
        self.descent.as_ref().is_some_and(|descent| descent.latest_image.is_some())
    }

    pub(in crate::supervisor) fn end_checkpoints(&mut self) {
        self.wants_checkpoints = false;
        if self.has_lasting_descent() {
            self.end_descent();
        }
    }

    pub(in crate::supervisor) fn may_take_checkpoint(&self) -> bool {
        self.is_idle && self.exit.is_none() && self.has_lasting_descent()
    }

    pub(in crate::supervisor) fn take_checkpoint(&mut self, key: Hash) -> Result<(), Obstacle> {
        let images = self.images.clone().expect("the program has had an image");
        let latest = self.descent.as_ref().and_then(|descent| descent.latest_image.as_ref());
        let (base_key, base) = latest.cloned().expect("a checkpoint may be taken");
        let subject = Subject::new(&self.machine.tasks, FIRST)?;
        subject.check_idle(&self.machine.tasks)?;
        let snapshot = self.capture(&subject, images.bytes_max())?;
        let image = BootImage::new(Vec::new(), snapshot, StageEnd::Final, Beginning::Over(None));
        let Some(image) = images.insert_after((base_key, &base), key, image.size_bytes(), image)
        else {
            self.end_descent();
            return refuse("the limit for images leaves no room");
        };
        self.continue_descent(key, image);
        Ok(())
    }

    /// Replaces the first process, which has not run yet. After an error, the host is unusable.
    pub(in crate::supervisor) fn restore_checkpoint(
        &mut self,
        key: Hash,
        image: Arc<BootImage>,
        clocks: Clocks,
    ) -> Result<(), Obstacle> {
        self.begin_descent(FIRST, self.streams(FIRST)?, None);
        self.restore(FIRST, &image.snapshot, clocks)?;
        self.startup = None;
        self.machine.allows_probe_socket = false;
        self.machine.lists_by_boot_seed = false;
        self.continue_descent(key, image);
        Ok(())
    }
}
