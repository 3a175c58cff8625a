//! Snapshots of random walks under each named design.
//!
//! Scripted tests cover few paths and exhaustive searches are slow, so a bug in a role could pass
//! the quick tests. The walks include crashes, losses and misuse, and any change in behaviour is
//! likely to alter the counts in `walks.txt`. The only correctness check is that safe designs
//! violate no invariant.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write as _};

use holdover_model::design::{Design, NAMED};
use holdover_model::event::Event;
use holdover_model::invariant::Subject;
use holdover_model::role::relevance::Relevance as _;
use holdover_model::role::{Actor, Delay, Signal};

use crate::role::cluster::{Cluster, rule, task, worker, worker_id};
use crate::snapshot::snapshot;

const WALKS: u64 = 27;
const STEPS: usize = 250;

/// A linear congruential generator, so that the walks depend on no library version.
struct Lcg(u64);

impl Lcg {
    fn below(&mut self, count: usize) -> usize {
        self.0 = self.0.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
        usize::try_from(self.0 >> 33).expect("31 bits fit in usize") % count
    }
}

fn walk(design: &Design, seed: u64) -> Cluster {
    let tasks = vec![task("one", "routing-rule"), task("two", "routing-rule")];
    let attempts_max = (seed % 2 == 1).then_some(2);
    let mut cluster = Cluster::with_attempt_limit(attempts_max, design.clone(), &["A", "B"], tasks)
        .tolerating_violations();
    let mut rng = Lcg(seed);
    cluster.begin(1);
    for step in 0..STEPS {
        if step == STEPS / 8 {
            cluster.begin(2);
        }
        let action = rng.below(64);
        match action {
            0 => inject_fault(&mut cluster, &mut rng, seed),
            1 => {
                let actors = cluster.actors();
                cluster.restart(&actors[rng.below(actors.len())]);
            }
            2 => cluster.expire_leases(),
            3..=5 => fire(&mut cluster, &mut rng),
            _ if cluster.in_flight.is_empty() => fire(&mut cluster, &mut rng),
            _ => {
                let index = rng.below(cluster.in_flight.len());
                let (from, to, message) = match action {
                    6 => cluster.in_flight[index].clone(),
                    _ => cluster.in_flight.remove(index).expect("the index is in range"),
                };
                if action != 7 {
                    cluster.deliver(from, &to, message);
                }
            }
        }
    }
    cluster
}

/// Fires a random timer.
fn fire(cluster: &mut Cluster, rng: &mut Lcg) {
    // Lease timers fire only when the clock advances.
    let due: Vec<_> = cluster.armed().filter(|(_, delay, _)| *delay != Delay::LeaseTerm).collect();
    if !due.is_empty() {
        let (actor, _, signal) = due[rng.below(due.len())].clone();
        cluster.signal(&actor, signal);
    }
}

/// Injects an external fault. Each walk uses one kind.
fn inject_fault(cluster: &mut Cluster, rng: &mut Lcg, seed: u64) {
    let letter = ["A", "B"][rng.below(2)];
    let step = ["one", "two"][rng.below(2)];
    let claimed = cluster.ledger().entries().next().map(|(id, _)| id.clone());
    let (actor, signal) = match seed % 9 {
        0 => (Actor::Supervisor, Signal::Suspect(worker_id(letter))),
        1 => (Actor::Authority, Signal::Revoke(rule())),
        2 => (Actor::Destination, Signal::Recreate(rule())),
        3 => (worker(letter), Signal::InventEpoch(rule())),
        4 => (worker(letter), Signal::ReuseId(step.into())),
        5 => (worker(letter), Signal::Hang(step.into())),
        6 => (Actor::Authority, Signal::Restored(1)),
        7 => (Actor::Destination, Signal::Misconfigure),
        _ => match claimed {
            Some(id) => (Actor::Ledger, Signal::Forget(id)),
            None => return,
        },
    };
    cluster.signal(&actor, signal);
}

/// The number of violations, and the sizes of their subjects.
#[derive(Default)]
struct ViolationCounts {
    times: usize,
    resources: usize,
    operations: usize,
    intents: usize,
}

impl ViolationCounts {
    fn add(&mut self, subject: &Subject) {
        self.times += 1;
        self.resources += usize::from(subject.resource.is_some());
        self.operations += subject.operations.len();
        self.intents += subject.intents.len();
    }
}

impl fmt::Display for ViolationCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { times, resources, operations, intents } = self;
        write!(
            f,
            "{times} times, resources {resources}, operations {operations}, intents {intents}"
        )
    }
}

/// Totals of the relevance queries that drivers and reductions use.
#[derive(Default)]
struct QueryCounts {
    out_of_date: usize,
    /// Tasks that have already started.
    begun: usize,
    closed: usize,
    open_attempts: usize,
    closed_attempts: usize,
    inside: usize,
    effects: usize,
    answered: usize,
    incarnations: u32,
    /// Leases that a worker would now ignore.
    outlived: usize,
}

impl QueryCounts {
    fn record(&mut self, cluster: &Cluster) {
        for (actor, _, signal) in cluster.armed() {
            if cluster.is_out_of_date(&actor, &signal) {
                self.out_of_date += 1;
                let mut after = cluster.clone();
                after.signal(&actor, signal.clone());
                assert_eq!(after.in_flight, cluster.in_flight, "{actor} sends on {signal:?}");
                assert_eq!(after.events.len(), cluster.events.len(), "{actor} emits on {signal:?}");
            }
        }
        let (ledger, destination) = (cluster.ledger(), cluster.destination());
        for key in cluster.events.iter().filter_map(Event::intent_hash).collect::<BTreeSet<_>>() {
            self.closed += usize::from(ledger.has_closed(key));
            let open = ledger.first_open_attempt(key, 2);
            self.open_attempts += open.map_or(0, |attempt| 1 + attempt.0 as usize);
            self.inside += usize::from(destination.has_inside(key));
            self.answered += cluster.agents().filter(|agent| agent.has_answer(key)).count();
        }
        for (id, entry) in ledger.entries() {
            self.effects += usize::from(destination.has_effect(id));
            self.closed_attempts += usize::from(destination.has_closed(id, entry.attempt_id));
        }
        self.begun +=
            cluster.agents().filter(|agent| agent.is_out_of_date(&Signal::Begin(0))).count();
        self.incarnations += cluster.authority().incarnation();
        for event in &cluster.events {
            if let Event::LeaseGranted { lease, .. } = event {
                self.outlived +=
                    cluster.workers().filter(|worker| worker.has_moved_beyond(lease)).count();
            }
        }
    }
}

impl fmt::Display for QueryCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "timers out of date {}, tasks begun {}, ", self.out_of_date, self.begun)?;
        write!(f, "intents closed {}, ", self.closed)?;
        write!(f, "open tries {}, closed tries {}, ", self.open_attempts, self.closed_attempts)?;
        write!(f, "inside {}, effects {}, ", self.inside, self.effects)?;
        write!(f, "answers {}, incarnations {}, ", self.answered, self.incarnations)?;
        write!(f, "leases outlived {}", self.outlived)
    }
}

/// The snapshot text for one design.
fn summary(name: &str) -> String {
    let design = Design::named(name).expect("the design is built in");
    let (mut events, mut broken) = (BTreeMap::new(), BTreeMap::<_, ViolationCounts>::new());
    let (mut armed, mut messages, mut held_back, mut records) = (0, 0, 0, 0);
    let mut open = ViolationCounts::default();
    let mut queries = QueryCounts::default();
    for seed in 0..WALKS {
        let cluster = walk(&design, seed);
        for event in &cluster.events {
            *events.entry(event.kind()).or_insert(0) += 1;
        }
        for violation in cluster.broken() {
            broken.entry(violation.invariant).or_default().add(&violation.subject);
        }
        if let Some(violation) = cluster.unsettled() {
            open.add(&violation.subject);
        }
        queries.record(&cluster);
        armed += cluster.armed().count();
        messages += cluster.in_flight.len();
        held_back += cluster.held_back;
        records += cluster.records;
    }
    let kinds: Vec<_> = broken.keys().collect();
    assert!(!design.expect.is_empty() || kinds.is_empty(), "{name} is safe and breaks {kinds:?}");
    let mut text = format!(
        "{name}\n  timers {armed}, messages {messages}, held back {held_back}, records {records}"
    );
    for (event, count) in events {
        write!(text, ", {event} {count}").expect("writing to a String cannot fail");
    }
    write!(text, "\n  {queries}").expect("writing to a String cannot fail");
    write!(text, "\n  has not settled: {open}").expect("writing to a String cannot fail");
    for (invariant, about) in broken {
        write!(text, "\n  breaks {invariant}: {about}").expect("writing to a String cannot fail");
    }
    text
}

#[test]
fn random_walks_match_the_snapshot() {
    let text: Vec<_> = NAMED.iter().map(|(name, _)| summary(name)).collect();
    snapshot("role/walks.txt", &(text.join("\n") + "\n"));
}
