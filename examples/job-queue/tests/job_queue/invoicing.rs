//! The system under test: hosts, workload and rules.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use example_job_queue::protocol::{ask, ask_until_answered};
use example_job_queue::queue::{self, Answer, Event, Job, Receipt, Request};
use example_job_queue::{Form, worker};
use holdover::prelude::*;
use holdover::proptest::collection::vec;
use serde::{Deserialize, Serialize};

use crate::provider::{self, Mailed};

/// A queue, its workers, a mail provider, and a shop that submits invoices.
pub(crate) struct Invoicing {
    pub(crate) form: Form,
}

/// The workload of one run.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Work {
    form: Form,
    workers: usize,
    /// The page count of each invoice.
    pages: Vec<u32>,
}

const WORKERS: [&str; 3] = ["worker-1", "worker-2", "worker-3"];

/// Disables polling for tokio's timers. All timers come from `holdover::time`, so idle time is
/// free.
const TIMERS: HostOptions = HostOptions { plain_timers: false };

impl System for Invoicing {
    type Work = Work;

    fn name(&self) -> String {
        "job-queue".into()
    }

    fn work(&self) -> impl Strategy<Value = Work> {
        (Just(self.form), 2..=WORKERS.len(), vec(5..=20_u32, 3..=8))
            .prop_map(|(form, workers, pages)| Work { form, workers, pages })
    }

    /// One worker may fail permanently, so even a shrunk workload needs two.
    fn admit(&self, work: &Work) -> Result<(), String> {
        let is_possible = (2..=WORKERS.len()).contains(&work.workers);
        holds(is_possible, || format!("there cannot be {} workers", work.workers))
    }

    /// Shrinking must not change the version under test.
    fn fixed(&self) -> &[&str] {
        &["form"]
    }

    /// Lets a plan that broke one version be replayed against the others.
    fn renew(&self, work: &mut Work) {
        work.form = self.form;
    }

    fn build(&self, world: &mut World, work: &Work) {
        add_services(world, work.form);
        for name in &WORKERS[..work.workers] {
            add_worker(world, work.form, name);
        }
        add_shop(world, &work.pages);
    }

    fn rules(&self, work: &Work) -> Rules {
        let invoices = work.pages.len();
        mailed_once()
            .at_end(move |mailed| {
                let came = mailed.len();
                holds(came == invoices, || format!("{came} of {invoices} came"))
            })
            .afterwards(|_| async {
                match ask("queue:80", &Request::CountOpen).await {
                    Ok(Answer::Open(0)) => Ok(()),
                    other => Err(format!("the queue should be empty, but answers {other:?}")),
                }
            })
            .into()
    }

    fn situations(&self) -> Vec<Situation> {
        vec![
            Situation::when("second-worker", "A job is given to a second worker.", |event| {
                matches!(event, Event::Taken { receipt: Receipt { attempt: 2.., .. }, .. })
            }),
            Situation::when(
                "late-completion",
                "A worker completes a job that another worker has since claimed, and is refused.",
                |event| matches!(event, Event::RefusedLate(_)),
            ),
        ]
    }

    fn environment(&self) -> Environment {
        Environment::default().never_crashes("provider").one_may_be_gone(WORKERS)
    }

    fn settles_within(&self) -> Duration {
        Duration::from_secs(600)
    }
}

/// Adds the queue and the mail provider.
pub(crate) fn add_services(world: &mut World, form: Form) {
    world.host_with("provider", TIMERS, || provider::run(25));
    world.host_with("queue", TIMERS, move || async move {
        queue::run(form, 80, Path::new("/"), "provider:25").await.expect("the port is free");
    });
}

/// Adds a worker.
pub(crate) fn add_worker(world: &mut World, form: Form, name: &'static str) {
    world.host_with(name, TIMERS, move || worker::run(form, name, "queue:80"));
}

/// Adds a shop that submits invoices with these page counts and waits until they are mailed.
pub(crate) fn add_shop(world: &mut World, pages: &[u32]) {
    let pages = pages.to_vec();
    world.client_with("shop", TIMERS, move || shop(pages.clone()));
}

async fn shop(pages: Vec<u32>) {
    for (invoice, pages) in (1..).zip(pages) {
        let job = Request::Enqueue(Job { invoice, pages });
        let _: Answer = ask_until_answered("queue:80", &job).await;
    }
    while !matches!(ask("queue:80", &Request::CountOpen).await, Ok(Answer::Open(0))) {
        holdover::time::sleep(Duration::from_secs(5)).await;
    }
}

/// The main rule. Its state is the set of mailed invoices.
pub(crate) fn mailed_once() -> Rule<BTreeSet<u64>> {
    Rule::new("mailed-once", "Every invoice is mailed once.", BTreeSet::new()).on(
        |mailed, Mailed { invoice }| {
            holds(mailed.insert(*invoice), || format!("invoice {invoice} was mailed again"))
        },
    )
}
