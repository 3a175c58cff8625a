//! Reference runs that show which writes each of a sequence of calls sends to stand-ins.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use holdover::time::sleep;
use holdover::world::Pulse;
use serde_json::Value;

use super::reference::{CACHED_MAX, RUN_TIME_MAX, Step};
use crate::agent::Agent;
use crate::discovery::{Install, Listing, Solo};
use crate::link::{Exchange, Exchanges};
use crate::options::Settings;
use crate::response::describes_failure;
use crate::snapshot::SETTLE;
use crate::survey::traffic::{OutsideWrite, Traffic};

/// One call without faults.
pub(super) struct Outcome {
    /// The response, if the call succeeded.
    pub(super) content: Option<Value>,
    pub(super) writes: Vec<OutsideWrite>,
}

type Outcomes = Arc<[Outcome]>;

pub(crate) struct OutsideReferences {
    options: Arc<Settings>,
    pub(super) listing: Listing,
    install: Install,
    runs: Mutex<BTreeMap<String, Option<Outcomes>>>,
}

impl OutsideReferences {
    pub(crate) fn new(options: Arc<Settings>, listing: Listing, install: Install) -> Self {
        Self { options, listing, install, runs: Mutex::default() }
    }

    /// The outcome of each step, unless the run fails. The caller's `pulse` follows the run.
    pub(super) fn outcomes(&self, steps: Vec<Step>, pulse: &Arc<Pulse>) -> Option<Outcomes> {
        let key = format!("{steps:?}");
        let cache = || self.runs.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = cache().get(&key) {
            return known.clone();
        }
        let (options, listing, traffic) =
            (Arc::clone(&self.options), self.listing.clone(), Traffic::default());
        let (follower, watcher) = (Arc::clone(pulse), traffic.clone());
        let mut run = Solo::new(&self.options, Arc::clone(&self.install));
        run.within = RUN_TIME_MAX;
        run.prepare = Box::new(move |world| {
            follower.follow(Some(world.pulse()));
            watcher.attach(world);
        });
        let client = move || call_each(listing.agent(&options, 0), steps.clone(), traffic.clone());
        let outcomes = run.run(client).flatten().ok();
        pulse.follow(None);
        let mut cache = cache();
        if cache.len() < CACHED_MAX {
            cache.insert(key, outcomes.clone());
        }
        outcomes
    }
}

async fn call_each(
    mut agent: Agent,
    steps: Vec<Step>,
    traffic: Traffic,
) -> Result<Outcomes, String> {
    let (mut earlier, mut outcomes) = (Exchanges::default(), Vec::new());
    for Step { id, call, sources } in steps {
        let perform = async {
            let call = agent.prepare(id, call);
            let call = earlier.resolve_from(&sources, &call, agent.schema_of(&call.tool))?;
            let response = agent.call_once(&call).await;
            sleep(SETTLE).await;
            let content =
                Some(response.ok()?.content()).filter(|content| !describes_failure(content))?;
            earlier.0.push(Exchange { id, call, content: content.clone() });
            Some(content)
        };
        let (content, writes) = traffic.writes_during(perform).await;
        outcomes.push(Outcome { content, writes });
    }
    Ok(outcomes.into())
}
