//! The system under test: PostgreSQL, the auditor, and a process for each worker.

use std::collections::BTreeSet;

use example_postgres_takeover::change::Change;
use example_postgres_takeover::worker::{Version, Writing};
use holdover::database::Database;
use holdover::events::design::guarantee::Guarantee;
use holdover::events::event::Event;
use holdover::prelude::*;
use holdover::process::Postgres;
use holdover::row::Row;

use crate::auditor::{self, ClaimReceived};
use crate::checklist;
use crate::workload::{self, Job, WORKERS};

pub(crate) struct Billing(pub(crate) Version);

impl System for Billing {
    type Work = Vec<Job>;

    fn name(&self) -> String {
        "billing".into()
    }

    fn work(&self) -> impl Strategy<Value = Self::Work> {
        workload::jobs()
    }

    fn build(&self, world: &mut World, jobs: &Self::Work) {
        let (version, changes) = (self.0, distinct_changes(jobs));
        world.event::<Writing>();
        world.event::<ClaimReceived>();
        world.program("db", Postgres::new().init_file("receipts.sql").init_file("schema.sql"));
        world.host("auditor", move || {
            let intents: Vec<_> = changes.iter().map(|change| change.intent()).collect();
            async move {
                for intent in intents {
                    emit(Event::IntentRequested {
                        intent_hash: intent.hash(),
                        resource: intent.record().target.resource_id(),
                    });
                }
                auditor::run().await;
            }
        });
        world.start_after("auditor", "db");
        for (name, &job) in WORKERS.into_iter().zip(jobs) {
            world.host(name, move || job.run(name, version));
            world.start_after(name, "db");
        }
    }

    fn rules(&self, jobs: &Self::Work) -> Rules {
        // A lease ends only by its expiry.
        Invariants::claiming(Guarantee { revocation: false, ..Guarantee::default() })
            .with_requests(distinct_changes(jobs).len())
            .into()
    }

    /// The receipts judge this system, and its rivals may commit in either order.
    fn databases(&self, _: &Self::Work) -> Vec<Database> {
        vec![Database::postgres("db").ignore("*")]
    }

    /// The auditor is part of the test. All faults apply to the database and the workers.
    fn environment(&self) -> Environment {
        Environment::default().never("auditor", FaultKind::ALL.iter().copied())
    }

    fn acceptance(&self) -> Vec<Row> {
        checklist::rows()
    }
}

fn distinct_changes(jobs: &[Job]) -> BTreeSet<Change> {
    jobs.iter().map(|job| job.change).collect()
}
