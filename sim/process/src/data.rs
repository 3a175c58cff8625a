//! The sources of initial data, which depends on the time at which the run starts.

use std::fmt::Debug;
use std::panic::RefUnwindSafe;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use crate::container::OwnerTable;
use crate::fingerprint::Hash;
use crate::inputs::Inputs;

pub(crate) trait DataSource: Debug + Send + Sync + RefUnwindSafe {
    /// Returns the directory for runs that start at this time, and its identity.
    fn prepare(&self, start_unix_ns: u64) -> Result<(PathBuf, Hash), String>;
}

/// The data in a service preset's volume.
#[derive(Clone, Debug)]
pub(crate) struct Data {
    /// The index among the program's volumes.
    pub(crate) volume: usize,
    pub(crate) source: Arc<dyn DataSource>,
}

/// Fills the volumes of several hosts together.
pub(crate) trait VolumeSource: Debug + Send + Sync + RefUnwindSafe {
    fn prepare(&self, host: &str, start_unix_ns: u64) -> Result<PreparedVolumes, String>;
}

pub(crate) struct PreparedVolumes {
    /// As in a program.
    pub(crate) volumes: Vec<(Option<PathBuf>, PathBuf)>,
    pub(crate) owners: OwnerTable,
    pub(crate) contents: Hash,
    pub(crate) inputs: Inputs,
}

/// Follows the first boot of an image, which happens outside any run. Secrets are not masked yet.
#[doc(hidden)]
pub trait FirstBootObserver: Debug + Send + Sync + RefUnwindSafe {
    /// Returns the receiver of the host's output, which is dropped when the boot ends.
    fn begin(&self, host: &str) -> OutputReceiver;

    /// Called for each run that has to repeat the boot.
    fn discard(&self, host: &str, reason: &str);
}

/// Takes the simulated time and the text of a line.
#[doc(hidden)]
pub type OutputReceiver = Box<dyn Fn(Duration, &str)>;
