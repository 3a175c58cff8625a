//! The runs of a survey. A server with many tools gets several, so that none exceeds its limits.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use holdover::fault::{Fault, PlannedFault, Trigger};

use super::{Catalogue, Explorer, Knowledge, RESTART, Task, is_generated};
use crate::answers::OwnAnswer;
use crate::call::Call;
use crate::discovery::{Install, Listing, Solo};
use crate::options::Settings;
use crate::schema::Schema;
use crate::survey::findings::Survey;
use crate::survey::traffic::Traffic;
use crate::tool::{Role, Tool};

const RUN_TIME_MAX: Duration = Duration::from_secs(7200);

/// The most tools that are surveyed in a single run.
const SINGLE_RUN_TOOLS_MAX: usize = 40;

const BATCH_TOOLS: usize = 16;

/// The outer error is a failure of a run, and the inner one a mistake in the options.
type Explored<T> = Result<Result<T, String>, String>;

struct Batches<'a> {
    options: &'a Arc<Settings>,
    listing: &'a Listing,
    install: &'a Install,
    catalogue: Arc<Catalogue>,
}

/// Surveys the tools. Each of `samples` lists generated calls to one tool, the simplest first.
pub(crate) fn explore(
    options: &Arc<Settings>,
    listing: &Listing,
    samples: BTreeMap<String, Vec<Call>>,
    mut selected: Vec<Call>,
    install: &Install,
) -> Explored<Survey> {
    if is_generated(options) {
        // A tool without arguments is more likely to read than one with them.
        selected.sort_by_cached_key(|call| (role(listing, call), call.arguments.0.is_empty()));
    }
    let compile = |tool: &Tool| Some((tool.name().to_owned(), Schema::new(tool.schema()).ok()?));
    let schemas = listing.tools.iter().filter_map(compile).collect();
    let is_large = selected.len() > SINGLE_RUN_TOOLS_MAX;
    let catalogue = Arc::new(Catalogue { schemas, samples, is_large });
    let batches = Batches { options, listing, install, catalogue };
    let mut known = Knowledge {
        survey: Survey { directory: options.survey.directory.clone(), ..Survey::default() },
        answers: OwnAnswer::new([].iter(), BTreeSet::new(), options.exempt_fields.clone(), None),
        ..Knowledge::default()
    };
    if is_large && let Err(mistake) = batches.try_all(&mut known, &std::mem::take(&mut selected)) {
        return Ok(Err(mistake));
    }
    let result = batches.run(&known, Task { calls: selected, is_last: true })?;
    Ok(result.map(Knowledge::into_survey))
}

fn role(listing: &Listing, call: &Call) -> Role {
    listing.tool(&call.tool).map_or(Role::Unknown, Tool::role)
}

impl Batches<'_> {
    fn try_all(&self, known: &mut Knowledge, calls: &[Call]) -> Result<(), String> {
        for (index, batch) in calls.chunks(BATCH_TOOLS).enumerate() {
            if let Some(progress) = &self.options.survey.progress {
                progress(index * BATCH_TOOLS, calls.len());
            }
            self.try_batch(known, batch)?;
        }
        // A tool that has reached its API does not lack a record.
        let mut refused = calls.to_vec();
        refused.retain(|call| {
            known.deserves_second_try(self.options, &call.tool)
                && !known.survey.guesses.contains_key(&call.tool)
        });
        refused.chunks(BATCH_TOOLS).try_for_each(|batch| self.try_batch(known, batch))
    }

    /// Halves a batch whose run fails, until the tool that causes it is alone.
    fn try_batch(&self, known: &mut Knowledge, calls: &[Call]) -> Result<(), String> {
        match (self.run(known, Task { calls: calls.into(), is_last: false }), calls) {
            (Ok(result), _) => *known = result?,
            (Err(failure), [only]) => {
                known
                    .survey
                    .refusals
                    .insert(only.tool.clone(), (role(self.listing, only), failure));
            }
            (Err(_), _) => {
                for half in calls.chunks(calls.len().div_ceil(2)) {
                    self.try_batch(known, half)?;
                }
            }
        }
        Ok(())
    }

    fn run(&self, known: &Knowledge, task: Task) -> Explored<Knowledge> {
        let traffic = Traffic::default();
        let watcher = traffic.clone();
        let servers = self.options.servers.clone();
        let survey = &self.options.survey;
        let mut run = Solo::new(self.options, Arc::clone(self.install));
        run.within = RUN_TIME_MAX;
        run.has_late_fault = survey.checks_state && !survey.starts_per_connection;
        run.prepare = Box::new(|world| {
            watcher.attach(world);
            for host in servers {
                let trigger =
                    Trigger::Point { host: Listing::CLIENT.into(), name: RESTART.into(), nth: 1 };
                let fault = Fault::Terminate { host, grace_us: 2_000_000, restart_after_us: 1_000 };
                world.plan(PlannedFault { trigger, fault }).expect("the hosts exist");
            }
        });
        let options = Arc::clone(self.options);
        let listing = self.listing.clone();
        let catalogue = Arc::clone(&self.catalogue);
        let known = Arc::new(known.clone());
        run.run(move || {
            let explorer = Explorer {
                agent: listing.agent(&options, 0),
                options: Arc::clone(&options),
                listing: listing.clone(),
                catalogue: Arc::clone(&catalogue),
                known: Knowledge::clone(&known),
                unused: Vec::new(),
                traffic: traffic.clone(),
            };
            explorer.run(task.clone())
        })
    }
}

impl Knowledge {
    fn into_survey(mut self) -> Survey {
        self.drop_incidental_writes();
        (self.survey.exemptions, self.survey.has_echo) = self.answers.into_calibration();
        self.survey
    }
}
