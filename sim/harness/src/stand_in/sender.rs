//! Finds the call behind a request that a stand-in has reported.

use holdover_standin::Write;

use crate::wire::Call;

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
