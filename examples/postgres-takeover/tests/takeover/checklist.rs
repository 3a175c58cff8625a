//! The built-in release checklist and race cases, with a planned run for each row.

use example_postgres_takeover::worker::Writing;
use holdover::events::event::line::{Field, Fields};
use holdover::evidence::Evidence;
use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::row::{Arrival, CHECKLIST, Judge, RACES, Row, Verdict, handover};
use holdover::world::{Record, Sight};

use crate::auditor::ClaimReceived;
use crate::workload::Job;

pub(crate) fn rows() -> Vec<Row> {
    let rows = handover().into_iter().filter(|row| [CHECKLIST, RACES].contains(&&*row.section));
    rows.map(|row| {
        let (jobs, faults) = planned_run(&row.name);
        let built_in = row.clone();
        Row::judged(&row.name, &row.step, &row.evidence, move || {
            let follows_workers = built_in.name == "pause-before-the-mutation";
            Box::new(Translated { judge: built_in.judge(), follows_workers })
        })
        .in_section(&row.section)
        .unless_broken(row.breaks)
        .happens_in(&jobs, faults)
    })
    .collect()
}

fn planned_run(row: &str) -> (Vec<Job>, Vec<PlannedFault>) {
    let at = |host: &str, point: &str, fault| PlannedFault {
        trigger: Trigger::Point { host: host.into(), name: point.into(), nth: 1 },
        fault,
    };
    let pause = |host: &str| {
        at(host, "before-apply", Fault::Freeze { host: host.into(), for_us: 1_600_000 })
    };
    let crash = |host: &str| Fault::Crash { host: host.into(), restart_after_us: 50_000 };
    let job = Job::new(0, 100, 0);
    let rivals = vec![job, Job::new(0, 200, 1)];
    match row {
        "resume-before-the-first-write" => (rivals, vec![pause("worker-A"), pause("worker-B")]),
        "restart-the-ownership-service" => {
            (rivals, vec![pause("worker-A"), at("worker-A", "before-apply", crash("db"))])
        }
        "lose-the-write-response" => {
            let lose = Fault::LoseResponse { from: "worker-A".into(), to: "db".into() };
            (vec![job], vec![at("worker-A", "before-apply", lose)])
        }
        "different-intents-concurrently" => {
            ((0..4).map(|account| Job::new(account, 100, 0)).collect(), vec![])
        }
        "identical-retries-concurrently" => (vec![job; 4], vec![]),
        "existing-id-with-a-changed-payload" => (vec![Job { reuses_id: true, ..job }], vec![]),
        "crash-between-prepared-and-dispatched" => {
            (vec![job], vec![at("worker-A", "before-dispatch", crash("worker-A"))])
        }
        _ => (rivals, vec![pause("worker-A")]),
    }
}

/// A built-in judge expects each role to emit its own events, but here the auditor emits them all.
struct Translated {
    judge: Box<dyn Judge>,
    /// Whether the row needs to know which write a worker is about to send.
    follows_workers: bool,
}

impl Judge for Translated {
    fn sees(&mut self, sight: &Sight<'_>) {
        self.judge.sees(sight);
        match *sight {
            // The judge treats the host that reports leases as the ownership service.
            Sight::Up { at_ns, host: "db" } => {
                self.judge.sees(&Sight::Up { at_ns, host: "auditor" });
            }
            Sight::Event(record) => {
                if let Some(claim) = record.event.get::<ClaimReceived>() {
                    let arrival = Arrival::Claim {
                        from: claim.worker.clone(),
                        intent: serde_json::from_str(&claim.intent).unwrap(),
                        proposal: claim.proposal.as_deref().map(Into::into),
                    };
                    self.judge.sees(&Sight::Shown {
                        at_ns: claim.at_ns,
                        host: "db",
                        what: &arrival,
                    });
                } else if let Some(Writing { envelope }) = record.event.get()
                    && self.follows_workers
                {
                    let mut fields: Fields<'_> = serde_json::from_str(envelope).unwrap();
                    fields.set(Field::Event, "dispatched");
                    let event = Evidence::new(fields.read().unwrap().event);
                    self.judge.sees(&Sight::Event(&Record { event, ..record.clone() }));
                }
            }
            _ => {}
        }
    }

    fn verdict(&self) -> Verdict {
        self.judge.verdict()
    }
}
