//! Finds the call behind a request that a stand-in has reported.

use std::net::IpAddr;

use holdover_standin::Write;

use crate::wire::Call;
use crate::world::Record;

/// A stand-in's response to an HTTP request. Watchers receive it as `Sight::Shown`, before `Answered`.
pub(crate) struct Served {
    pub(crate) caller: IpAddr,
    /// The message of an error. It may quote the request.
    pub(crate) refusal: Option<String>,
}

/// The index of the call that a stand-in was handling. A proxy may have forwarded it from another port.
pub(crate) fn call_index(write: &Write, host: &str, at_ns: u64, calls: &[Call]) -> Option<usize> {
    let Write { peer, method, .. } = write;
    let arrived = calls.iter().enumerate().filter(|(_, call)| {
        *call.server == *host
            && call.connection.0.ip().to_canonical() == peer.ip()
            && call.arrived_ns.is_some_and(|arrived_ns| arrived_ns <= at_ns)
            && call.response.as_ref().is_none_or(|response| response.at_ns >= at_ns)
            && if write.is_mail() {
                call.request.writes
            } else {
                call.data.starts_with(method.as_bytes())
            }
    });
    let likeliest =
        arrived.max_by_key(|(_, call)| (call.connection.0.port() == peer.port(), call.arrived_ns));
    likeliest.map(|(index, _)| index)
}

/// The index of the call behind a stand-in's event.
pub(crate) fn call_of(record: &Record, calls: &[Call]) -> Option<usize> {
    call_index(record.event.get()?, &record.host, record.at_ns, calls)
}
