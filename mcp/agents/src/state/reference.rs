//! Reference runs, which make a sequence of calls without faults and then read the state.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use holdover::fault::{ClockRange, Fault, PlannedFault, Trigger};
use holdover::random::Seed;
use holdover::time::sleep;
use holdover_engine::world::{Pulse, World};
use holdover_harness::system::Memo;

use crate::agent::Agent;
use crate::call::Call;
use crate::discovery::{Install, Listing, REFERENCES_MAX, Solo};
use crate::link::{Exchange, Exchanges};
use crate::options::Settings;
use crate::placeholder::CallId;
use crate::snapshot::Snapshot;

/// The number of different runs of one sequence. They show which values vary without faults.
pub(super) const SAMPLES: usize = 3;

/// Each later sample sets the clocks further by this much, so that every part of a timestamp varies.
const CLOCK_STEP_US: i64 = 90_061_300_000;

/// The last sample waits for longer than most faults last, so that expiring state varies too.
const SLOW_PAUSE: Duration = Duration::from_secs(7);
const SLOW_SETTLE: Duration = Duration::from_secs(130);

/// A planned call or read, with the calls that its links refer to.
#[derive(Clone, Debug)]
pub(super) struct Step {
    pub(super) id: CallId,
    pub(super) call: Call,
    pub(super) sources: Vec<CallId>,
}

pub(crate) struct References {
    options: Arc<Settings>,
    listing: Listing,
    install: Install,
    /// Tools without a visible effect that may configure the connection.
    session_tools: Arc<BTreeSet<String>>,
    /// The time between the last call and the reads.
    job_time: Duration,
    samples: Memo<Option<Arc<[Snapshot]>>>,
}

impl References {
    pub(crate) fn new(
        options: Arc<Settings>,
        listing: Listing,
        install: Install,
        session_tools: BTreeSet<String>,
        job_time: Duration,
    ) -> Self {
        let session_tools = Arc::new(session_tools);
        Self {
            options,
            listing,
            install,
            session_tools,
            job_time,
            samples: Memo::with_limit(REFERENCES_MAX),
        }
    }

    /// The results of `reads` after `steps`, unless the run fails. The caller's `pulse` follows the run.
    pub(super) fn sample(
        &self,
        steps: &[Step],
        reads: &[Step],
        index: usize,
        pulse: &Arc<Pulse>,
    ) -> Option<Arc<[Snapshot]>> {
        let key = format!("{index} {steps:?} {reads:?}");
        let (options, listing) = (Arc::clone(&self.options), self.listing.clone());
        let script = Arc::new(Script {
            steps: steps.into(),
            reads: reads.into(),
            job_time: self.job_time,
            is_slow: index == SAMPLES - 1,
            session_tools: Arc::clone(&self.session_tools),
        });
        let client = move || Arc::clone(&script).run(listing.agent(&options, 0));
        let mut run = Solo::new(&self.options, Arc::clone(&self.install));
        let seed = Seed(index as u64);
        run.seed = seed;
        run.prepare = Box::new(move |world| vary(world, seed));
        run.run_as_reference(&self.samples, key, pulse, client)
    }
}

/// The clocks of the sample with this index, given its number of steps.
pub(super) fn clocks(index: usize, steps: usize) -> ClockRange {
    let [index, steps] = [index, steps].map(|count| u32::try_from(count).expect("there are few"));
    ClockRange::shifted(CLOCK_STEP_US * i64::from(index), SLOW_PAUSE * steps + SLOW_SETTLE)
}

fn vary(world: &mut World, seed: Seed) {
    if seed == Seed(0) {
        return;
    }
    // Programs seed their generators while they start.
    world.set_boot_seed(seed);
    for host in world.hosts().into_iter().filter(|host| !host.is_client) {
        let fault =
            Fault::ClockStep { host: host.name, by_us: CLOCK_STEP_US * seed.0.cast_signed() };
        let planned = PlannedFault { trigger: Trigger::After { at_us: None }, fault };
        world.plan(planned).expect("the host exists");
    }
}

struct Script {
    steps: Vec<Step>,
    reads: Vec<Step>,
    job_time: Duration,
    is_slow: bool,
    session_tools: Arc<BTreeSet<String>>,
}

impl Script {
    /// Uses one connection, because each further one may start a process.
    async fn run(self: Arc<Self>, mut agent: Agent) -> Result<Arc<[Snapshot]>, String> {
        let mut earlier = Exchanges::default();
        for Step { id, call, sources } in &self.steps {
            let call = agent.prepare(*id, call.clone());
            let Some(call) = earlier.resolve_from(sources, &call, agent.schema_of(&call.tool))
            else {
                continue;
            };
            let response = agent.call_once(&call).await;
            if self.is_slow {
                // A retry would lose a setting of the connection, such as the current project.
                if self.session_tools.contains(&call.tool) {
                    agent.disconnect().await;
                }
                sleep(SLOW_PAUSE).await;
            }
            if let Ok(response) = response {
                earlier.0.push(Exchange { id: *id, call, content: response.content() });
            }
        }
        sleep(if self.is_slow { SLOW_SETTLE } else { self.job_time }).await;
        let mut snapshots = Vec::new();
        for Step { call, sources, .. } in &self.reads {
            snapshots.push(
                match earlier.resolve_from(sources, call, agent.schema_of(&call.tool)) {
                    Some(read) => Snapshot::read(&mut agent, &read).await,
                    None => Snapshot::failed("the record was not created"),
                },
            );
        }
        Ok(snapshots.into())
    }
}
