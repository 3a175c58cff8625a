//! turmoil's `Builder` and `Sim`.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::error::Error;
use std::future::Future;
use std::ops::RangeInclusive;
use std::rc::Rc;
use std::time::Duration;

use holdover::random::Seed;
use holdover::world::{self, Capacity, LinkProfile, RunEnd, World, WorldConfig};

use crate::{fs, Result};

/// The IP version that a test may bind. holdover's hosts have addresses of both versions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum IpVersion {
    /// `192.168.0.0/16`.
    V4,
    /// `fd00::/112`.
    V6,
}

/// Added to the time limit, because TCP retries for minutes where turmoil refuses immediately.
const RETRY_MARGIN: Duration = Duration::from_secs(180);

/// The simulation settings that sockets and files read from a thread-local.
#[derive(Clone, Copy)]
pub(crate) struct Facts {
    pub(crate) version: IpVersion,
    /// The maximum network latency.
    pub(crate) latency: Duration,
    pub(crate) disk_latency: Duration,
    /// Whether buffered reads skip the disk latency.
    pub(crate) is_cached: bool,
    /// Whether every write is immediately durable.
    pub(crate) syncs_itself: bool,
}

thread_local! {
    static CURRENT: Cell<Option<Facts>> = const { Cell::new(None) };
}

pub(crate) fn current() -> Facts {
    CURRENT.get().expect("called in a simulation")
}

/// Sets the calling thread's simulation settings.
pub(crate) fn know(facts: Facts) {
    CURRENT.set(Some(facts));
}

/// Configures a simulation.
pub struct Builder {
    config: WorldConfig,
    disk: fs::Config,
    seed: Seed,
    version: IpVersion,
    lasts: Duration,
    tick: Duration,
}

impl Default for Builder {
    fn default() -> Self {
        Self::new()
    }
}

impl Builder {
    /// Creates a builder with turmoil's defaults.
    pub fn new() -> Self {
        let link = LinkProfile { latency_us_min: 0, latency_us_max: 100_000 };
        let capacity = Capacity { datagrams: 64, ..Capacity::default() };
        Self {
            config: WorldConfig { link, capacity, ..WorldConfig::default() },
            disk: fs::Config::default(),
            seed: Seed(0),
            version: IpVersion::V4,
            lasts: Duration::from_secs(10),
            tick: Duration::from_millis(1),
        }
    }

    /// Sets the time limit for all clients to finish.
    pub fn simulation_duration(&mut self, lasts: Duration) -> &mut Self {
        self.lasts = lasts;
        self
    }

    /// Sets the length of a step and the timer resolution.
    pub fn tick_duration(&mut self, tick: Duration) -> &mut Self {
        self.tick = tick;
        self
    }

    /// Sets the minimum latency.
    pub fn min_message_latency(&mut self, latency: Duration) -> &mut Self {
        let link = &mut self.config.link;
        link.latency_us_min = in_us(latency);
        link.latency_us_max = link.latency_us_max.max(link.latency_us_min);
        self
    }

    /// Sets the maximum latency.
    pub fn max_message_latency(&mut self, latency: Duration) -> &mut Self {
        self.config.link.latency_us_max = in_us(latency);
        self
    }

    /// Accepts only a link failure rate of zero, which is all that the tests use.
    pub fn fail_rate(&mut self, rate: f64) -> &mut Self {
        assert!(rate <= 0.0, "links break by faults");
        self
    }

    /// Sets the IP version.
    pub fn ip_version(&mut self, version: IpVersion) -> &mut Self {
        self.version = version;
        self
    }

    /// Limits a connection's unread data. holdover counts bytes, whereas turmoil counts writes.
    pub fn tcp_capacity(&mut self, capacity: usize) -> &mut Self {
        self.config.capacity.stream_bytes = capacity;
        self
    }

    /// Limits a socket's unread datagrams.
    pub fn udp_capacity(&mut self, capacity: usize) -> &mut Self {
        self.config.capacity.datagrams = capacity;
        self
    }

    /// Ignored: holdover's ephemeral port range is fixed.
    pub fn ephemeral_ports(&mut self, _ports: RangeInclusive<u16>) -> &mut Self {
        self
    }

    /// Returns the disk settings.
    pub fn fs(&mut self) -> &mut fs::Config {
        &mut self.disk
    }

    /// Sets the seed.
    pub fn rng_seed(&mut self, seed: u64) -> &mut Self {
        self.seed = Seed(seed);
        self
    }

    /// Builds a simulation without hosts.
    pub fn build<'a>(&self) -> Sim<'a> {
        know(Facts {
            version: self.version,
            latency: Duration::from_micros(self.config.link.latency_us_max),
            disk_latency: self.disk.latency.0,
            is_cached: self.disk.cache.is_some_and(|cache| !cache.forgets),
            syncs_itself: self.disk.syncs_itself,
        });
        let config = WorldConfig {
            timer_resolution_us: in_us(self.tick),
            block_bytes: self.disk.direct_bytes.unwrap_or(self.config.block_bytes),
            ..self.config.clone()
        };
        Sim {
            world: World::new(self.seed, config),
            seed: self.seed,
            disk: self.disk.clone(),
            lasts: self.lasts + RETRY_MARGIN,
            tick: self.tick,
            error: Rc::default(),
            boots: BTreeMap::new(),
        }
    }
}

fn in_us(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).expect("the duration fits in a u64")
}

/// A simulation.
pub struct Sim<'a> {
    world: World,
    seed: Seed,
    disk: fs::Config,
    lasts: Duration,
    tick: Duration,
    /// The first error that a host or client returned.
    error: Rc<RefCell<Option<Box<dyn Error>>>>,
    /// Prepares each host's next boot. The closures borrow from the test, so `World` cannot own
    /// them.
    boots: BTreeMap<String, Box<dyn Fn() + 'a>>,
}

impl<'a> Sim<'a> {
    /// Adds a host.
    pub fn host<F: Future<Output = Result> + 'static>(
        &mut self,
        name: impl AsRef<str>,
        boot: impl Fn() -> F + 'a,
    ) {
        let name = name.as_ref();
        let next = Rc::new(Cell::new(Some(boot())));
        let (error, runs) = (Rc::clone(&self.error), Rc::clone(&next));
        self.world.host(name, move || {
            let (work, error) = (runs.take(), Rc::clone(&error));
            async move {
                let work = work.expect("`bounce` prepares the next boot");
                if let Err(found) = work.await {
                    let explanation = found.to_string();
                    error.borrow_mut().get_or_insert(found);
                    world::broken("host-succeeds", explanation);
                }
            }
        });
        self.boots.insert(name.to_owned(), Box::new(move || next.set(Some(boot()))));
        self.furnish(name);
    }

    /// Adds a client. A run ends when all clients have finished.
    pub fn client(&mut self, name: impl AsRef<str>, work: impl Future<Output = Result> + 'static) {
        let error = Rc::clone(&self.error);
        let work = Cell::new(Some(work));
        self.world.client(name.as_ref(), move || {
            let work = work.take().expect("a client never restarts");
            let error = Rc::clone(&error);
            async move {
                work.await.map_err(|found| {
                    let explanation = found.to_string();
                    error.borrow_mut().get_or_insert(found);
                    explanation
                })
            }
        });
        self.furnish(name.as_ref());
    }

    /// Injects the configured disk faults into a new host.
    fn furnish(&mut self, name: &str) {
        for fault in self.disk.faults(name, self.seed.0) {
            self.world.by_hand().strike(fault);
        }
    }

    /// Runs until all clients have ended.
    pub fn run(&mut self) -> Result {
        let end = self.world.run_until_clients_end(self.lasts);
        self.outcome(end)?;
        let busy = self.world.busy_clients();
        if busy.is_empty() {
            Ok(())
        } else {
            Err(format!("{} did not end in {:?}", busy.join(", "), self.lasts).into())
        }
    }

    /// Runs for one tick and returns whether all clients have finished.
    pub fn step(&mut self) -> Result<bool> {
        let end = self.world.run_for(self.tick);
        self.outcome(end)?;
        Ok(self.world.busy_clients().is_empty())
    }

    fn outcome(&mut self, end: RunEnd) -> Result {
        match end {
            RunEnd::Stopped | RunEnd::Deadline | RunEnd::Idle => Ok(()),
            RunEnd::Panicked { message, .. } => panic!("{message}"),
            end => Err(self.error.take().unwrap_or_else(|| format!("{end:?}").into())),
        }
    }

    /// See [`holdover::world::ByHand::crash`].
    pub fn crash(&mut self, host: &str) {
        self.world.by_hand().strike(self.disk.crash(host));
    }

    /// See [`holdover::world::ByHand::bounce`].
    pub fn bounce(&mut self, host: &str) {
        self.boots[host]();
        self.world.by_hand().bounce(host);
    }
}
