//! Reference runs that show which writes each of a sequence of calls sends to stand-ins.

use std::sync::Arc;

use holdover_engine::world::Pulse;
use holdover_harness::system::Memo;
use holdover_history::OutsideWrite;
use serde_json::Value;

use super::reference::Step;
use crate::agent::Agent;
use crate::discovery::{Install, Listing, REFERENCES_MAX, Solo};
use crate::link::{Exchange, Exchanges};
use crate::options::Settings;
use crate::response::describes_failure;
use crate::survey::Survey;
use crate::survey::traffic::Traffic;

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
    survey: Arc<Survey>,
    runs: Memo<Option<Outcomes>>,
}

impl OutsideReferences {
    pub(crate) fn new(
        options: Arc<Settings>,
        listing: Listing,
        install: Install,
        survey: Arc<Survey>,
    ) -> Self {
        Self { options, listing, install, survey, runs: Memo::with_limit(REFERENCES_MAX) }
    }

    /// The outcome of each step, unless the run fails. The caller's `pulse` follows the run.
    pub(super) fn outcomes(&self, steps: Vec<Step>, pulse: &Arc<Pulse>) -> Option<Outcomes> {
        let key = format!("{steps:?}");
        let (options, listing, traffic) =
            (Arc::clone(&self.options), self.listing.clone(), Traffic::default());
        let mut run = Solo::new(&self.options, Arc::clone(&self.install));
        let watcher = traffic.clone();
        run.prepare = Box::new(move |world| watcher.attach(world));
        let survey = Arc::clone(&self.survey);
        let client = move || {
            call_each(
                listing.agent(&options, 0),
                steps.clone(),
                traffic.clone(),
                Arc::clone(&survey),
            )
        };
        run.run_as_reference(&self.runs, key, pulse, client)
    }
}

async fn call_each(
    mut agent: Agent,
    steps: Vec<Step>,
    traffic: Traffic,
    survey: Arc<Survey>,
) -> Result<Outcomes, String> {
    let (mut earlier, mut outcomes) = (Exchanges::default(), Vec::new());
    for Step { id, call, sources } in steps {
        let perform = async {
            let call = agent.prepare(id, call);
            let call = earlier.resolve_from(&sources, &call, agent.schema_of(&call.tool))?;
            let total = traffic.log().writes.len() + survey.deferred_writes(&call.tool);
            let response = agent.call_once(&call).await;
            traffic.await_writes(survey.job_time(), total).await;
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
