//! The client that makes a [`Survey`]. It tries each tool between two reads of the state.

mod batches;
mod calls;
mod contention;
mod observation;
mod outside;
mod persistence;
mod readers;
mod usage;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use holdover::time::sleep;

use super::findings::Survey;
use super::guess::{Guesser, Offer};
use super::traffic::{Operation, Traffic};
use crate::agent::Agent;
use crate::answers::OwnAnswer;
use crate::call::Call;
use crate::discovery::Listing;
use crate::link::Exchange;
use crate::options::Settings;
use crate::placeholder::CallId;
use crate::schema::Schema;
use crate::tool::{Role, Tool};
pub(crate) use batches::explore;

/// The failpoint at which the servers restart.
const RESTART: &str = "restart";

/// What is known about the tools before the survey.
struct Catalogue {
    /// The compiled schema of each tool.
    schemas: BTreeMap<String, Schema>,
    /// Generated calls to each tool, the simplest first.
    samples: BTreeMap<String, Vec<Call>>,
    /// Whether the tools are tried in batches, and with fewer guesses.
    is_large: bool,
}

/// What one run of the survey passes on to the next.
#[derive(Clone, Default)]
struct Knowledge {
    survey: Survey,
    answers: OwnAnswer,
    /// The tools and resource templates that may show the state, each with its simplest call.
    readers: Vec<(Tool, Call)>,
    /// The readers whose results change without any write.
    unstable: BTreeSet<String>,
    /// How often each reader has repeated a changed result.
    confirmations: BTreeMap<String, usize>,
    /// How often each global read has failed although there was some state.
    failures: BTreeMap<String, usize>,
    offers: Vec<Offer>,
    /// The ids of records that exist before any call.
    existing: Vec<Offer>,
    /// The writes to stand-ins that have none of a call's strings.
    unmarked: BTreeSet<Operation>,
    /// The requests that a route has matched.
    routed: BTreeSet<Operation>,
    calls: usize,
    /// Whether the readers and the initial state are known.
    has_started: bool,
}

/// The work of one run.
#[derive(Clone)]
struct Task {
    /// A call to each tool to try.
    calls: Vec<Call>,
    /// Whether it ends the survey.
    is_last: bool,
}

struct Explorer {
    agent: Agent,
    options: Arc<Settings>,
    listing: Listing,
    catalogue: Arc<Catalogue>,
    known: Knowledge,
    /// The sources of links whose records are as they were created.
    unused: Vec<Exchange>,
    traffic: Traffic,
}

impl Explorer {
    async fn run(mut self, task: Task) -> Result<Knowledge, String> {
        self.start().await?;
        let first_usage = self.known.survey.usages.len();
        // A tool may need the record of one that comes after it.
        for round in 0..if task.is_last { 2 } else { 1 } {
            let known = self.known.survey.usages.len();
            for call in &task.calls {
                self.options.survey.ensure_current()?;
                if round == 0 || self.known.deserves_second_try(&self.options, &call.tool) {
                    self.try_tool(call, is_generated(&self.options)).await;
                    if !self.known.survey.changes_state(&call.tool)
                        && !self.known.survey.only_reads(&call.tool)
                    {
                        self.repair_connection().await;
                    }
                }
            }
            if self.known.survey.usages.len() == known {
                break;
            }
        }
        if self.known.survey.usages.len() > first_usage {
            self.find_outside_writes(first_usage).await;
        }
        if task.is_last {
            self.keep_useful_reads();
            self.test_persistence().await;
            self.keep_useful_reads();
            self.find_inner_contenders().await;
        }
        let names = std::mem::take(&mut self.traffic.log().unknown_names);
        self.known.survey.unknown_names.extend(names);
        Ok(self.known)
    }

    async fn start(&mut self) -> Result<(), String> {
        if !self.known.has_started {
            self.find_readers().await;
        }
        self.known.survey.setup.clear();
        for call in self.options.survey.script.setup.clone() {
            self.perform(&call)
                .await
                .map_err(|why| format!("the setup call {call} fails: {why}"))?;
            self.known.survey.setup.push(call);
        }
        if !self.known.has_started {
            self.read_initial_state().await;
        }
        self.known.has_started = true;
        Ok(())
    }

    /// Waits without a call, and notes whether the servers act meanwhile.
    async fn watch_for(&mut self, time: Duration) {
        let activity = |explorer: &Self| {
            let log = explorer.traffic.log();
            let syncs = explorer.options.servers.iter().filter_map(|host| log.syncs.get(host));
            log.inner_packets + syncs.sum::<u64>()
        };
        let before = activity(self);
        sleep(time).await;
        let has_acted = activity(self) > before;
        self.known.survey.has_jobs |= has_acted;
    }

    fn role(&self, tool: &str) -> Role {
        self.listing.tool(tool).map_or(Role::Unknown, Tool::role)
    }

    fn guesser<'a>(&'a self, tool: &'a Tool, simplest: &'a Call) -> Guesser<'a> {
        let fixed = self.options.arguments_of(tool.name(), tool.schema());
        let schema = self.catalogue.schemas.get(tool.name());
        Guesser { tool, schema, simplest, fixed, directory: self.known.survey.directory.as_deref() }
    }

    /// Reconnects if a call that has worked before no longer does. Subscriptions may use up a pool.
    async fn repair_connection(&mut self) {
        let Some(usage) = self
            .known
            .survey
            .usages
            .first()
            .filter(|usage| usage.call.clone().filled(CallId::FIRST) != usage.call)
        else {
            return;
        };
        if self.perform_with_sources(&usage.call.clone()).await.is_err() {
            self.agent.disconnect().await;
        }
    }
}

impl Knowledge {
    fn deserves_second_try(&self, options: &Settings, tool: &str) -> bool {
        let may_need_record = |(role, _): &(Role, String)| *role < Role::Deleter;
        is_generated(options) && self.survey.refusals.get(tool).is_some_and(may_need_record)
    }
}

fn is_generated(options: &Settings) -> bool {
    options.survey.script.calls.is_empty() && options.calls.is_none()
}
