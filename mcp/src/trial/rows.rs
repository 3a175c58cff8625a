//! Acceptance rows that apply to any MCP server with side effects.

use std::collections::BTreeMap;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::row::{Judge, Row, Verdict};
use holdover::system::Environment;
use holdover::world::Sight;
use holdover_mcp_agents::{Attempt, Call, DONE_ONCE, OWN_ANSWER};

/// An event that affects a call in flight.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Disturbance {
    /// The agent times out.
    Timeout,
    /// The server pauses.
    Pause,
    /// The server crashes.
    Crash,
    /// Another agent calls the same server.
    ConcurrentCall,
}

/// Passes a row once the first disturbed call has completed.
struct CompletionJudge {
    disturbance: Disturbance,
    /// The server of each call in flight.
    in_flight: BTreeMap<String, String>,
    /// The first disturbed call.
    disturbed: Option<String>,
    verdict: Verdict,
}

impl CompletionJudge {
    /// Returns the call that this observation disturbs, if any.
    fn disturbed_call(&self, sight: &Sight<'_>) -> Option<String> {
        let at = |server: &str| {
            self.in_flight.iter().find(|(_, to)| *to == server).map(|(call, _)| call.clone())
        };
        match (self.disturbance, sight) {
            (Disturbance::Pause, Sight::Frozen { host, .. })
            | (Disturbance::Crash, Sight::Down { host, .. }) => at(host),
            (Disturbance::Timeout, Sight::Event(record)) => match record.event.get()? {
                Attempt::Unanswered { call } => Some(call.clone()),
                _ => None,
            },
            (Disturbance::ConcurrentCall, Sight::Event(record)) => match record.event.get()? {
                Attempt::Sent { to, .. } => at(to),
                _ => None,
            },
            _ => None,
        }
    }
}

impl Judge for CompletionJudge {
    fn sees(&mut self, sight: &Sight<'_>) {
        if self.disturbed.is_none() {
            self.disturbed = self.disturbed_call(sight);
            if self.disturbed.is_some() {
                self.verdict = Verdict::Open;
            }
        }
        let Sight::Event(record) = sight else { return };
        match record.event.get() {
            Some(Attempt::Sent { call, to, .. }) => {
                self.in_flight.insert(call.clone(), to.clone());
            }
            Some(Attempt::Done { call, .. }) => {
                self.in_flight.remove(call);
                if self.disturbed.as_ref() == Some(call) {
                    self.verdict = Verdict::Right;
                }
            }
            Some(Attempt::Refused { call, .. } | Attempt::Unanswered { call }) => {
                self.in_flight.remove(call);
            }
            None => {}
        }
    }

    fn verdict(&self) -> Verdict {
        self.verdict.clone()
    }
}

/// The setup of the rows' planned runs.
pub(super) struct RowSetup<'a> {
    /// The instances of the server.
    pub(super) servers: &'a [String],
    pub(super) dependencies: &'a [String],
    /// A pause longer than the agents' timeout.
    pub(super) pause_us: u64,
    /// The call that every agent makes.
    pub(super) call: Call,
    /// Whether `done-once` is checked.
    pub(super) lists_effects: bool,
    /// The fault-model assumptions.
    pub(super) environment: &'a Environment,
}

pub(super) fn rows(setup: &RowSetup<'_>) -> Vec<Row> {
    let RowSetup { servers, dependencies, pause_us, call, lists_effects, environment } = setup;
    let evidence = if *lists_effects {
        "The call completes exactly once"
    } else {
        "The call completes; its effects are not checked"
    };
    let server = &servers[0];
    let one = vec![vec![call.clone()]];
    // Enough agents that the first and last share a server.
    let several = vec![vec![call.clone()]; servers.len() + 1];
    let freeze = Fault::Freeze { host: server.clone(), for_us: *pause_us };
    let crash = Fault::Crash { host: server.clone(), restart_after_us: 500_000 };
    let sent = Trigger::Event { kind: "sent".into(), nth: 1, host: None };
    let mut triggers = vec![sent];
    // A server that contacts a dependency is in the middle of the call.
    for to in *dependencies {
        let before_packet =
            |nth| Trigger::BeforePacket { from: server.clone(), to: to.clone(), nth };
        triggers.extend([before_packet(1), before_packet(2)]);
    }
    let row = |name, step, disturbance, workload: &Vec<Vec<Call>>, fault: Option<&Fault>| {
        let make_judge = move || -> Box<dyn Judge> {
            let (in_flight, disturbed, verdict) = (BTreeMap::new(), None, Verdict::NotExercised);
            Box::new(CompletionJudge { disturbance, in_flight, disturbed, verdict })
        };
        let row = Row::judged(name, step, evidence, make_judge);
        let row = row.unless_broken([OWN_ANSWER, DONE_ONCE]);
        let Some(fault) = fault else { return row.happens_in(workload, Vec::new()) };
        triggers.iter().fold(row, |row, trigger| {
            let planned = PlannedFault { trigger: trigger.clone(), fault: fault.clone() };
            let is_admitted = environment.admits(std::slice::from_ref(&planned)).is_ok();
            if is_admitted { row.happens_in(workload, vec![planned]) } else { row }
        })
    };
    vec![
        row("no-answer", "An agent's call times out", Disturbance::Timeout, &one, Some(&freeze)),
        row(
            "pause-in-a-call",
            "A server pauses during a call",
            Disturbance::Pause,
            &one,
            Some(&freeze),
        ),
        row(
            "crash-in-a-call",
            "A server crashes during a call",
            Disturbance::Crash,
            &one,
            Some(&crash),
        ),
        row(
            "two-calls-at-once",
            "Two agents call the same server",
            Disturbance::ConcurrentCall,
            &several,
            None,
        ),
    ]
}
