//! Acceptance rows that apply to any MCP server with side effects.

use std::collections::BTreeMap;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::row::{Judge, Row, Verdict};
use holdover::system::Environment;
use holdover::world::Sight;
use holdover_mcp_agents::{Attempt, Call, DONE_ONCE, OWN_ANSWER};

/// A disturbance of a call in flight.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Moment {
    /// The agent times out.
    Silence,
    /// The server pauses.
    Pause,
    /// The server crashes.
    Crash,
    /// Another agent calls the same server.
    Another,
}

/// Waits for a moment, and then for the call to be done.
struct Watching {
    moment: Moment,
    /// The server of each call in flight.
    open: BTreeMap<String, String>,
    /// The call to which it has happened.
    met: Option<String>,
    verdict: Verdict,
}

impl Watching {
    /// The call to which the moment comes with this sight, if it does.
    fn meets(&self, sight: &Sight<'_>) -> Option<String> {
        let at = |server: &str| {
            self.open.iter().find(|(_, to)| *to == server).map(|(call, _)| call.clone())
        };
        match (self.moment, sight) {
            (Moment::Pause, Sight::Frozen { host, .. })
            | (Moment::Crash, Sight::Down { host, .. }) => at(host),
            (Moment::Silence, Sight::Event(record)) => match record.event.get()? {
                Attempt::Unanswered { call } => Some(call.clone()),
                _ => None,
            },
            (Moment::Another, Sight::Event(record)) => match record.event.get()? {
                Attempt::Sent { to, .. } => at(to),
                _ => None,
            },
            _ => None,
        }
    }
}

impl Judge for Watching {
    fn sees(&mut self, sight: &Sight<'_>) {
        if self.met.is_none() {
            self.met = self.meets(sight);
            if self.met.is_some() {
                self.verdict = Verdict::Open;
            }
        }
        let Sight::Event(record) = sight else { return };
        match record.event.get() {
            Some(Attempt::Sent { call, to, .. }) => {
                self.open.insert(call.clone(), to.clone());
            }
            Some(Attempt::Done { call, .. }) => {
                self.open.remove(call);
                if self.met.as_ref() == Some(call) {
                    self.verdict = Verdict::Right;
                }
            }
            Some(Attempt::Refused { call, .. } | Attempt::Unanswered { call }) => {
                self.open.remove(call);
            }
            None => {}
        }
    }

    fn verdict(&self) -> Verdict {
        self.verdict.clone()
    }
}

/// The setup of the rows' planned runs.
pub(super) struct Stage<'a> {
    /// The instances of the server.
    pub(super) servers: &'a [String],
    /// The server's dependencies.
    pub(super) others: &'a [String],
    /// A pause longer than the agents' timeout.
    pub(super) pause_us: u64,
    /// Some call.
    pub(super) call: Call,
    /// Whether `done-once` is checked.
    pub(super) lists_effects: bool,
    /// The fault-model assumptions.
    pub(super) environment: &'a Environment,
}

pub(super) fn rows(stage: &Stage<'_>) -> Vec<Row> {
    let Stage { servers, others, pause_us, call, lists_effects, environment } = stage;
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
    let mut moments = vec![sent];
    // A server that contacts a dependency is in the middle of the call.
    for to in *others {
        let asks = |nth| Trigger::BeforePacket { from: server.clone(), to: to.clone(), nth };
        moments.extend([asks(1), asks(2)]);
    }
    let row = |name, step, moment, work: &Vec<Vec<Call>>, fault: Option<&Fault>| {
        let watching = move || -> Box<dyn Judge> {
            let (open, met, verdict) = (BTreeMap::new(), None, Verdict::NotExercised);
            Box::new(Watching { moment, open, met, verdict })
        };
        let row = Row::judged(name, step, evidence, watching);
        let row = row.unless_broken([OWN_ANSWER, DONE_ONCE]);
        let Some(fault) = fault else { return row.happens_in(work, Vec::new()) };
        moments.iter().fold(row, |row, trigger| {
            let planned = PlannedFault { trigger: trigger.clone(), fault: fault.clone() };
            let is_admitted = environment.admits(std::slice::from_ref(&planned)).is_ok();
            if is_admitted { row.happens_in(work, vec![planned]) } else { row }
        })
    };
    vec![
        row("no-answer", "An agent's call times out", Moment::Silence, &one, Some(&freeze)),
        row("pause-in-a-call", "A server pauses during a call", Moment::Pause, &one, Some(&freeze)),
        row("crash-in-a-call", "A server crashes during a call", Moment::Crash, &one, Some(&crash)),
        row(
            "two-calls-at-once",
            "Two agents call the same server",
            Moment::Another,
            &several,
            None,
        ),
    ]
}
