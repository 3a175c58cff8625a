//! The survey of a system's independent tests: one fault-free run of each.
//!
//! The *main* test takes the place of the simplest workload, and so gets the probes and the further scenarios. It is
//! the one that shows most of the system, unless a test breaks a rule or ends a server without faults. The sweep then reports that.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;

use super::census::{self, Census, Moment};
use super::quiet_run::QuietRun;
use crate::plan::PlanError;
use crate::run::{EVERYTHING_SETTLES, Finding};
use crate::system::AnySystem;
use crate::world::World;

/// Follows a survey.
#[doc(hidden)]
pub struct Audience<'a> {
    /// Receives the number of finished tests, and that of all.
    pub progress: &'a dyn Fn(usize, usize),
    /// Observes the world of each test of a system file.
    pub watch: Arc<dyn Fn(&mut World) + Send + Sync>,
}

impl Audience<'_> {
    pub(super) fn none() -> Self {
        Self { progress: &|_, _| (), watch: Arc::new(|_| ()) }
    }
}

/// What the survey has found.
pub(super) struct Suite {
    /// The accepted tests apart from the main one, cheapest first.
    pub(super) others: Vec<QuietRun>,
    /// The names of the tests that fail alone.
    pub(super) failing: Vec<String>,
    /// The names of those that reach no server.
    pub(super) local: Vec<String>,
}

impl Suite {
    /// Runs the tests, if the system has any, and limits its workloads to those that are accepted.
    pub(super) fn survey(
        system: &AnySystem,
        hang_after: Duration,
        Audience { progress, watch }: &Audience<'_>,
    ) -> Result<Option<Self>, PlanError> {
        let tests = system.tests();
        if tests.is_empty() {
            return Ok(None);
        }
        let surveyed = system.without_comparisons();
        let run = |work: &Value| {
            let watch = Arc::clone(watch);
            if system.interface().is_file() {
                QuietRun::with_jobs(&surveyed, work.clone(), hang_after, move |world| watch(world))
            } else {
                QuietRun::of(&surveyed, work.clone(), hang_after)
            }
        };
        let mut accepted = Vec::new();
        let mut failing = Vec::new();
        let mut local = Vec::new();
        for batch in tests.chunks(system.preparation_jobs()) {
            progress(accepted.len() + failing.len() + local.len(), tests.len());
            for test in census::in_parallel(batch, run) {
                let test = test?;
                match &test.run.finding {
                    None if reaches_server(&test.census) => accepted.push(test),
                    None => local.push(test),
                    Some(finding) if is_of_test(finding, &test.census) => failing.push(test),
                    Some(_) => return Ok(Some(Self::of_failure(system, &test))),
                }
            }
        }
        // A one-off job exits in every run.
        let usual_exits = accepted.iter().map(|test| test.census.exits).max().unwrap_or(0);
        if let Some(test) = failing.iter().find(|test| test.census.exits > usual_exits) {
            return Ok(Some(Self::of_failure(system, test)));
        }
        accepted.sort_by_key(|test| test.census.steps);
        let main =
            (0..accepted.len()).min_by_key(|index| Reverse(richness(&accepted[*index].census)));
        // Without a usable test, the sweep says what is wrong with the first.
        let main = match main {
            Some(index) => accepted.remove(index).plan.work,
            None => failing.first().map_or(&tests[0], |test| &test.plan.work).clone(),
        };
        let others = accepted.iter().map(|test| test.plan.work.clone());
        system.accept_tests([main].into_iter().chain(others).collect());

        let names = |tests: Vec<QuietRun>| {
            tests.iter().filter_map(|test| system.test_name(&test.plan.work)).collect()
        };
        Ok(Some(Self { others: accepted, failing: names(failing), local: names(local) }))
    }

    fn of_failure(system: &AnySystem, test: &QuietRun) -> Self {
        system.accept_tests(vec![test.plan.work.clone()]);
        Self { others: Vec::new(), failing: Vec::new(), local: Vec::new() }
    }
}

/// Whether a client has failed or not finished, as a test does that needs another one's data.
fn is_of_test(finding: &Finding, census: &Census) -> bool {
    finding.aborts_run()
        || finding.class() == EVERYTHING_SETTLES
        || matches!(finding, Finding::Panic { host, .. } if census.clients.contains(host))
}

fn reaches_server(census: &Census) -> bool {
    let is_contact = |moment: &Moment| {
        let hosts = moment.hosts();
        hosts.len() > 1 && hosts.iter().any(|host| census.clients.contains(*host))
    };
    census.moments.iter().any(is_contact)
}

/// The kinds of event, which include the writes to stand-ins, then the distinct writes, and then all distinct steps.
fn richness(census: &Census) -> [usize; 3] {
    let count = |is_counted: &dyn Fn(&Moment) -> bool| {
        let moments = census.moments.iter().filter(|moment| is_counted(moment));
        moments.map(|moment| census.likeness(moment)).collect::<BTreeSet<_>>().len()
    };
    [
        count(&|moment| matches!(moment, Moment::Event { .. })),
        count(&|moment| census.label(moment).is_some_and(|label| label.request.writes)),
        count(&|_| true),
    ]
}
