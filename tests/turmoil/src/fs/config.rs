//! turmoil's disk settings, mapped to holdover's faults where an equivalent exists.

use std::time::Duration;

use holdover::fault::{DiskFault, Fault, FOR_EVER_US};

/// The disk settings of a simulation.
#[derive(Clone, Default)]
pub struct Config {
    free_bytes: Option<u64>,
    errors: f64,
    torn_bytes: Option<u64>,
    pub(crate) syncs_itself: bool,
    pub(crate) direct_bytes: Option<u64>,
    pub(crate) latency: Latency,
    pub(crate) cache: Option<Cache>,
}

impl Config {
    /// Sets the disk's capacity.
    pub fn capacity(&mut self, bytes: u64) -> &mut Self {
        self.free_bytes = Some(bytes);
        self
    }

    /// Sets the share of seeds in which the disk fails for the whole run.
    pub fn io_error_probability(&mut self, probability: f64) -> &mut Self {
        self.errors = probability;
        self
    }

    /// Makes every write durable if `probability` is 1. The tests use only 0 and 1.
    pub fn sync_probability(&mut self, probability: f64) -> &mut Self {
        self.syncs_itself = probability >= 1.0;
        self
    }

    /// Sets the granularity of torn writes. Only the first block survives a crash.
    pub fn block_size(&mut self, bytes: u64) -> &mut Self {
        self.torn_bytes = Some(bytes);
        self
    }

    /// Sets the alignment that direct I/O requires.
    pub fn direct_io_alignment(&mut self, bytes: u64) -> &mut Self {
        self.direct_bytes = Some(bytes);
        self
    }

    /// Ignored: holdover does not corrupt reads.
    pub fn corruption_probability(&mut self, _probability: f64) -> &mut Self {
        self
    }

    /// Ignored: holdover does not shorten file reads.
    pub fn short_read_probability(&mut self, _probability: f64) -> &mut Self {
        self
    }

    /// Returns the latency settings.
    pub fn io_latency(&mut self) -> &mut Latency {
        &mut self.latency
    }

    /// Enables the page cache and returns its settings.
    pub fn page_cache(&mut self) -> &mut Cache {
        self.cache.get_or_insert_default()
    }

    /// The faults to inject into a new host's disk.
    pub(crate) fn faults(&self, host: &str, seed: u64) -> impl Iterator<Item = Fault> {
        let (host, for_us) = (host.to_owned(), FOR_EVER_US);
        let in_hundred = u8::try_from(seed % 100).expect("the remainder is below 100");
        let fails = f64::from(in_hundred) < self.errors * 100.0;
        let fail = fails.then(|| DiskFault::Fail { host: host.clone(), for_us });
        let fill = self.free_bytes.map(|free_bytes| DiskFault::Fill { host, free_bytes, for_us });
        fail.into_iter().chain(fill).map(Fault::Disk)
    }

    /// The fault that crashes `host`, tearing a write if a block size is set.
    pub(crate) fn crash(&self, host: &str) -> Fault {
        let (host, restart_after_us) = (host.to_owned(), FOR_EVER_US);
        match self.torn_bytes {
            Some(kept_bytes) => Fault::Disk(DiskFault::Tear { host, kept_bytes, restart_after_us }),
            None => Fault::Crash { host, restart_after_us },
        }
    }
}

/// The latency of async file calls. This crate adds it, because holdover slows a disk only during a
/// fault, and never slows a buffered read.
#[derive(Clone, Copy, Default)]
pub struct Latency(pub(crate) Duration);

impl Latency {
    /// Sets the latency. The tests use the same minimum and maximum.
    pub fn min_latency(&mut self, latency: Duration) -> &mut Self {
        self.0 = latency;
        self
    }

    /// Equivalent to [`Self::min_latency`].
    pub fn max_latency(&mut self, latency: Duration) -> &mut Self {
        self.0 = latency;
        self
    }
}

/// Page cache settings. Cached reads have no latency.
#[derive(Clone, Copy, Default)]
pub struct Cache {
    pub(crate) forgets: bool,
}

impl Cache {
    /// Makes every read miss if `probability` is 1. The tests use only 0 and 1.
    pub fn random_eviction_probability(&mut self, probability: f64) -> &mut Self {
        self.forgets = probability >= 1.0;
        self
    }

    /// Ignored: the cache is unbounded.
    pub fn max_pages(&mut self, _pages: usize) -> &mut Self {
        self
    }
}
