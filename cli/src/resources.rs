//! The flags of `sweep` and `accept` that change how fast runs are made, but not their results.

use holdover::sweep::Sweep;
use holdover_harness::system::Boots;

use crate::jobs::Jobs;

#[derive(clap::Args)]
pub(crate) struct Resources {
    #[command(flatten)]
    pub(crate) jobs: Jobs,
    /// Boot every program instead of restoring it from a boot image. No plan or digest changes.
    #[arg(long)]
    no_boot_images: bool,
}

impl Resources {
    pub(crate) fn boots(&self) -> Boots {
        Boots::new(!self.no_boot_images)
    }

    pub(crate) fn with_cache(&self, sweep: Sweep) -> Sweep {
        if self.no_boot_images { sweep.without_boot_images() } else { sweep }.cached()
    }
}
