//! Timetables, which stop the clients at one moment, and start recorded requests and held jobs in their place.

use crate::wire::Call;
use crate::world::RecordedRequest;

/// A client's request, for holdover to send.
pub(super) fn recorded(call: &Call) -> RecordedRequest {
    let (client, server, _) = call.connection;
    RecordedRequest {
        hosts: [call.client.to_string(), call.server.to_string()],
        addresses: [client, server],
        bytes: call.data.clone(),
        prefers_replica: false,
    }
}

/// The start of a request or a job.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Start {
    /// The request is sent at a time.
    Request(RecordedRequest, u64),
    /// Likewise, but not before the earlier one is answered.
    NextRequest(RecordedRequest, u64),
    /// A job's first statement is held from its usual time until its start.
    Job { from: String, to: String, usual_ns: u64, start_ns: u64 },
}

/// The end of a workload.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Timetable {
    /// The clients do nothing from this time on.
    pub(super) stop_ns: u64,
    /// In order.
    pub(super) starts: Vec<Start>,
    /// The time at which faults heal. Without one, that is the plan's time or the stop.
    pub(super) end_ns: Option<u64>,
}

impl Timetable {
    pub(super) fn ending_before(stop_ns: u64) -> Self {
        Self { stop_ns, starts: Vec::new(), end_ns: None }
    }
}
