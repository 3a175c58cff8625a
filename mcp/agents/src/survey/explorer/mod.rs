//! The client that makes a [`Survey`]. It tries each tool between two reads of the state.

mod calls;
mod observation;
mod outside;
mod persistence;
mod readers;
mod usage;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use holdover::fault::{Fault, PlannedFault, Trigger};

use super::findings::Survey;
use super::guess::{Guesser, Offer};
use super::traffic::Traffic;
use crate::agent::Agent;
use crate::answers::OwnAnswer;
use crate::call::Call;
use crate::discovery::{Install, Listing, Solo};
use crate::link::Exchange;
use crate::options::Settings;
use crate::placeholder::CallId;
use crate::schema::Schema;
use crate::tool::{Role, Tool};

const RUN_TIME_MAX: Duration = Duration::from_secs(7200);

/// The failpoint at which the servers restart.
const RESTART: &str = "restart";

/// Surveys the tools. Each of `samples` lists generated calls to one tool, the simplest first.
/// The outer error is a failure of the run, and the inner one a mistake in the options.
pub(crate) fn explore(
    options: &Arc<Settings>,
    listing: &Listing,
    samples: BTreeMap<String, Vec<Call>>,
    selected: Vec<Call>,
    install: Install,
) -> Result<Result<Survey, String>, String> {
    let (shared, listing, servers) =
        (Arc::clone(options), listing.clone(), options.servers.clone());
    let compile = |tool: &Tool| Some((tool.name().to_owned(), Schema::new(tool.schema()).ok()?));
    let schemas: BTreeMap<_, _> = listing.tools.iter().filter_map(compile).collect();
    let traffic = Traffic::default();
    let watcher = traffic.clone();
    let client = move || {
        let explorer = Explorer {
            agent: listing.agent(&shared, 0),
            options: Arc::clone(&shared),
            listing: listing.clone(),
            schemas: schemas.clone(),
            samples: samples.clone(),
            survey: Survey { directory: shared.survey.directory.clone(), ..Survey::default() },
            answers: OwnAnswer::new([].iter(), BTreeSet::new(), shared.exempt_fields.clone(), None),
            readers: Vec::new(),
            unstable: BTreeSet::new(),
            confirmations: BTreeMap::new(),
            failures: BTreeMap::new(),
            offers: Vec::new(),
            unused: Vec::new(),
            existing: Vec::new(),
            calls: 0,
            traffic: traffic.clone(),
        };
        explorer.run(selected.clone())
    };
    let mut run = Solo::new(options, install);
    run.within = RUN_TIME_MAX;
    run.has_late_fault = options.survey.checks_state && !options.survey.starts_per_connection;
    run.prepare = Box::new(|world| {
        watcher.attach(world);
        for host in servers {
            let trigger =
                Trigger::Point { host: Listing::CLIENT.into(), name: RESTART.into(), nth: 1 };
            let fault = Fault::Terminate { host, grace_us: 2_000_000, restart_after_us: 1_000 };
            world.plan(PlannedFault { trigger, fault }).expect("the hosts exist");
        }
    });
    run.run(client)
}

struct Explorer {
    agent: Agent,
    options: Arc<Settings>,
    listing: Listing,
    /// The compiled schema of each tool.
    schemas: BTreeMap<String, Schema>,
    samples: BTreeMap<String, Vec<Call>>,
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
    /// The sources of links whose records are as they were created.
    unused: Vec<Exchange>,
    /// The ids of records that exist before any call.
    existing: Vec<Offer>,
    calls: usize,
    traffic: Traffic,
}

impl Explorer {
    async fn run(mut self, mut selected: Vec<Call>) -> Result<Survey, String> {
        self.find_readers().await;
        for call in self.options.survey.script.setup.clone() {
            self.perform(&call)
                .await
                .map_err(|why| format!("the setup call {call} fails: {why}"))?;
            self.survey.setup.push(call);
        }
        self.read_initial_state().await;
        let is_generated =
            self.options.survey.script.calls.is_empty() && self.options.calls.is_none();
        if is_generated {
            // A tool without arguments is more likely to read than one with them.
            selected.sort_by_key(|call| (self.role(&call.tool), call.arguments.0.is_empty()));
        }
        // A tool may need the record of one that comes after it.
        for round in 0..2 {
            let known = self.survey.usages.len();
            for call in &selected {
                self.options.survey.ensure_current()?;
                let is_untried = |(role, _): &(Role, String)| is_generated && *role < Role::Deleter;
                if round == 0 || self.survey.refusals.get(&call.tool).is_some_and(is_untried) {
                    self.try_tool(call, is_generated).await;
                    if !self.survey.changes_state(&call.tool) && !self.survey.only_reads(&call.tool)
                    {
                        self.repair_connection().await;
                    }
                }
            }
            if self.survey.usages.len() == known {
                break;
            }
        }
        self.keep_useful_reads();
        self.find_outside_writes().await;
        self.test_persistence().await;
        self.keep_useful_reads();
        (self.survey.exemptions, self.survey.has_echo) = self.answers.into_calibration();
        self.survey.unknown_names = std::mem::take(&mut self.traffic.log().unknown_names);
        Ok(self.survey)
    }

    fn role(&self, tool: &str) -> Role {
        self.listing.tool(tool).map_or(Role::Unknown, Tool::role)
    }

    fn guesser<'a>(&'a self, tool: &'a Tool, simplest: &'a Call) -> Guesser<'a> {
        let fixed = self.options.arguments_of(tool.name(), tool.schema());
        let schema = self.schemas.get(tool.name());
        Guesser { tool, schema, simplest, fixed, directory: self.survey.directory.as_deref() }
    }

    /// Reconnects if a call that has worked before no longer does. Subscriptions may use up a pool.
    async fn repair_connection(&mut self) {
        let Some(usage) = self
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
