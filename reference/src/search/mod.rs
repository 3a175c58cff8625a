//! The search guide: fault targets at the protocol's critical steps.

mod faults;
mod matrix;
mod scenario;

use holdover_harness::search::{Guide, Matrix, Messages, Targets};
use holdover_harness::system::{Environment, System as _};
use holdover_model::event::EventKind;

use crate::Reference;
use crate::stack::{AGENTS, SERVICES, WORKERS, hosts};

/// Hosts with durable state.
const DURABLE: [&str; 5] = ["authority", "ledger", "destination", "agent-1", "agent-2"];

/// Connections, as client and server.
const CONNECTIONS: [(&str, &str); 10] = [
    ("agent-1", "worker-A"),
    ("agent-2", "worker-B"),
    ("worker-A", "destination"),
    ("worker-B", "destination"),
    ("worker-A", "ledger"),
    ("worker-B", "ledger"),
    ("worker-A", "authority"),
    ("worker-B", "authority"),
    ("authority", "destination"),
    ("supervisor", "authority"),
];

/// The protocol's critical failpoints, with their hosts.
const POINTS: [(&str, &str); 24] = [
    ("destination", "before-effect"),
    ("worker-A", "before-apply"),
    ("worker-B", "before-apply"),
    ("worker-A", "before-dispatch"),
    ("worker-B", "before-dispatch"),
    ("worker-A", "before-settle"),
    ("worker-B", "before-settle"),
    ("worker-A", "before-reconcile"),
    ("worker-B", "before-claim"),
    ("destination", "before-applied"),
    ("destination", "before-admitted"),
    ("destination", "before-reconciled"),
    ("authority", "before-admit"),
    ("authority", "before-ready"),
    ("ledger", "before-entry"),
    ("ledger", "before-may-dispatch"),
    ("supervisor", "before-take-over"),
    ("authority", "before-sync"),
    ("ledger", "before-sync"),
    ("destination", "before-sync"),
    ("authority", "after-sync"),
    ("destination", "after-sync"),
    ("authority", "before-late-records"),
    ("destination", "before-late-records"),
];

/// Events that can trigger a fault.
const EVENTS: [EventKind; 8] = [
    EventKind::LeaseGranted,
    EventKind::TakeoverComplete,
    EventKind::LeaseEnded,
    EventKind::OperationClaimed,
    EventKind::Dispatched,
    EventKind::EffectCommitted,
    EventKind::OutcomeUnknown,
    EventKind::Reconciled,
];

/// The requests and responses to drop or duplicate, for each client and server.
const MESSAGES_BETWEEN: [(&str, &str, &[&str], &[&str]); 10] = [
    ("agent-1", "worker-A", &["perform"], &["answered"]),
    ("agent-2", "worker-B", &["perform"], &["answered"]),
    ("worker-A", "destination", &["apply", "reconcile", "read"], &["applied", "reconciled"]),
    ("worker-B", "destination", &["apply", "reconcile", "read"], &["applied", "rejected"]),
    ("worker-A", "ledger", &["claim", "dispatch", "settle"], &["entry", "may-dispatch"]),
    ("worker-B", "ledger", &["claim", "dispatch", "settle"], &["entry", "may-dispatch"]),
    ("worker-A", "authority", &["acquire", "renew", "release"], &["ready", "denied"]),
    ("worker-B", "authority", &["acquire", "renew", "release"], &["ready", "denied"]),
    ("authority", "destination", &["admit"], &["admitted"]),
    ("supervisor", "authority", &["inspect", "take-over"], &["holding"]),
];

/// Aims the search at the protocol's critical steps.
pub(crate) struct ProtocolGuide {
    system: Reference,
}

impl ProtocolGuide {
    pub(crate) fn new(system: &Reference) -> Self {
        Self { system: system.clone() }
    }
}

impl Guide for ProtocolGuide {
    fn targets(&self) -> Targets {
        let pair = |(one, other): (&str, &str)| (one.to_owned(), other.to_owned());
        let all = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        let messages = |(from, to, there, back): (&str, &str, &[&str], &[&str])| Messages {
            from: from.into(),
            to: to.into(),
            there: all(there),
            back: all(back),
        };
        let between = self.system.carrier.as_ref().map_or(Vec::new(), |carrier| carrier.hosts());
        let others = [all(&SERVICES), all(&AGENTS), between.clone()].concat();
        Targets {
            hosts: hosts().map(str::to_owned).chain(between).collect(),
            sometimes: Vec::new(),
            replaceable: all(&WORKERS),
            others,
            conversations: CONNECTIONS.map(pair).into(),
            datagrams: WORKERS.map(|worker| pair(("supervisor", worker))).into(),
            points: POINTS.map(pair).into(),
            events: EVENTS.map(Into::into).into(),
            messages: MESSAGES_BETWEEN.map(messages).into(),
            disks: all(&DURABLE),
            sync_point: Some("before-sync".into()),
        }
    }

    fn environment(&self) -> Environment {
        self.system.environment()
    }

    fn matrix(&self) -> Matrix {
        matrix::matrix(&self.system.design)
    }
}
