//! The system under test: hosts, workload and claims.

use std::time::Duration;

use example_lease_holder::http::ask;
use example_lease_holder::{Change, Form, gateway, leases, worker};
use holdover::emit;
use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::prelude::*;
use holdover::proptest::collection::vec;
use holdover::row::{Row, handover};
use holdover::system::Safeguard;
use holdover::time::sleep;
use holdover_model::design::guarantee::{FencedFrom, Guarantee};
use holdover_model::event::{Event, Outcome};
use holdover_model::identity::OperationId;
use holdover_model::receipt::Receipt;

/// One version of the system, and the callers that request changes.
pub(crate) struct Routing(pub(crate) Form);

pub(crate) const WORKERS: [&str; 2] = ["worker-A", "worker-B"];

/// Few rules, so that workers contend for them.
const RULES: [&str; 2] = ["checkout", "search"];

/// Disables polling for tokio's timers, because all timers come from `holdover::time`.
const ITS_TIMERS: HostOptions = HostOptions { plain_timers: false };

/// The checklist rows that apply to this system's claims. The others cover approvals,
/// caller-supplied ids, lease revocation and dishonest workers.
const CLAIMED: [&str; 9] = [
    "pause-before-the-mutation",
    "expire-and-grant",
    "resume-before-the-first-write",
    "write-then-retry-the-old-worker",
    "restart-the-ownership-service",
    "lose-the-write-response",
    "the-current-holder-writes",
    "takeover-before-the-first-write",
    "the-successor-then-the-old-worker",
];

impl System for Routing {
    /// The rules that each caller changes, in order.
    type Work = Vec<Vec<usize>>;

    fn name(&self) -> String {
        "routing".into()
    }

    fn work(&self) -> impl Strategy<Value = Self::Work> {
        vec(vec(0..RULES.len(), 1..3), 1..4)
    }

    fn build(&self, world: &mut World, work: &Self::Work) {
        let form = self.0;
        world.host_with("leases", ITS_TIMERS, move || leases::run(form));
        world.host_with("gateway", ITS_TIMERS, gateway::run);
        for name in WORKERS {
            world.host_with(name, ITS_TIMERS, move || worker::run(name, form));
        }
        for (caller, rules) in work.iter().enumerate() {
            let (caller, rules) = (format!("caller-{}", caller + 1), rules.clone());
            world.client_with(&caller.clone(), ITS_TIMERS, move || {
                call(caller.clone(), rules.clone())
            });
        }
    }

    /// The fixed version, so that a report can say whether it prevents the failure.
    fn safeguards(&self) -> Vec<Safeguard> {
        match self.0 {
            Form::AsksFirst => {
                vec![Safeguard::new("a fence at the gateway", Routing(Form::Fenced))]
            }
            Form::Fenced => Vec::new(),
        }
    }

    fn rules(&self, _: &Self::Work) -> Rules {
        let claims = Guarantee {
            fenced_from: FencedFrom::Ready,
            expiry: false,
            revocation: false,
            ..Guarantee::default()
        };
        Rules::none().with(Invariants::claiming(claims))
    }

    fn environment(&self) -> Environment {
        Environment::default().one_may_be_gone(WORKERS)
    }

    fn acceptance(&self) -> Vec<Row> {
        let at = |host: &str, fault| PlannedFault {
            trigger: Trigger::Point { host: host.into(), name: "before-apply".into(), nth: 1 },
            fault,
        };
        let pause = |host: &str, for_us| at(host, Fault::Freeze { host: host.into(), for_us });
        let both =
            |first_us, second_us| vec![pause("worker-A", first_us), pause("worker-B", second_us)];
        let silence = Fault::LoseResponse { from: "worker-A".into(), to: "gateway".into() };
        let crash = Fault::Crash { host: "leases".into(), restart_after_us: 50_000 };
        let runs = |row: &Row| match row.name.as_str() {
            "resume-before-the-first-write" | "takeover-before-the-first-write" => {
                both(1_400_000, 900_000)
            }
            "restart-the-ownership-service" => {
                let later = Trigger::At { at_us: 500_000 };
                vec![
                    pause("worker-A", 1_600_000),
                    PlannedFault { trigger: later, fault: crash.clone() },
                ]
            }
            "lose-the-write-response" => vec![at("worker-A", silence.clone())],
            "the-current-holder-writes" => Vec::new(),
            _ => vec![pause("worker-A", 1_600_000)],
        };
        let claimed = handover().into_iter().filter(|row| CLAIMED.contains(&row.name.as_str()));
        claimed
            .map(|row| {
                let faults = runs(&row);
                row.happens_in(&vec![vec![0]], faults)
            })
            .collect()
    }
}

/// Requests changes sequentially, waiting for each to complete.
async fn call(caller: String, rules: Vec<usize>) {
    for (number, rule) in rules.into_iter().enumerate() {
        let change = Change {
            reason: format!("{caller}-{number}"),
            rule: RULES[rule % RULES.len()].into(),
            route: format!("pool-{number}"),
        };
        let (intent_hash, resource) = (change.hash(), change.resource());
        emit(Event::IntentRequested { intent_hash, resource });
        while !is_made(&change).await {
            sleep(Duration::from_millis(100)).await;
        }
        emit(Event::IntentAnswered { intent_hash, outcome: Outcome::Committed });
    }
}

async fn is_made(change: &Change) -> bool {
    let Ok(id) = ask::<OperationId>("leases", "/want", change).await else { return false };
    matches!(ask::<Option<Receipt>>("leases", "/receipt", &id).await, Ok(Some(_)))
}
