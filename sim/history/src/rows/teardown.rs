//! Finds the moment at which a test runner starts to remove its data.

use holdover_wire::Change;

use crate::history::History;
use crate::operation::{HostKind, Operation};

/// The time of the first statement with which a client removes tables, after the clients' last other write.
pub fn teardown_ns(run: &History) -> Option<u64> {
    let own = run.requests.iter().filter(|request| !run.retries.contains(&request.call));
    let calls = own.map(|request| &run.operations[request.call]);
    let last_work_ns = calls.filter(|call| !is_removal(call)).map(|call| call.at_ns).max()?;
    let removal = run.operations.iter().find(|call| call.at_ns > last_work_ns && is_removal(call));
    removal.map(|call| call.at_ns)
}

fn is_removal(call: &Operation) -> bool {
    call.host.kind == HostKind::Client && call.change() == Change::Clear
}
