//! Finds the tables that servers write for themselves, such as a registry of workers.
//!
//! One fault-free run starts its clients late. What servers write before then belongs to no request. A table that
//! gets only such statements is not the workload's, and a restart rightly changes it.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::table::{TableId, id_of};
use super::write::RowWrite;
use crate::cause::Rhythm;
use crate::history::History;
use crate::operation::HostKind;

pub(crate) fn tables(runs: &[Arc<History>]) -> BTreeSet<TableId> {
    let start_ns = |run: &History| {
        let first = run.operations.iter().find(|call| call.host.kind == HostKind::Client);
        first.map_or(0, |call| call.at_ns)
    };
    let read = runs.iter().filter(|run| run.tables.is_some());
    let Some(run) = read.max_by_key(|run| start_ns(run)) else { return BTreeSet::new() };
    let start_ns = start_ns(run);
    // Servers may also find their work in the prepared data.
    let has_own_work =
        run.requests.is_empty() || run.writes.iter().any(|write| write.at_ns < start_ns);
    if has_own_work {
        return BTreeSet::new();
    }
    let steps = run.steps();
    let first_claim_ns = |host: &str| {
        let claim =
            steps.iter().find(|step| step.rhythm == Rhythm::Claim && *step.host.name == *host);
        claim.map_or(u64::MAX, |claim| claim.at_ns)
    };
    let early = run.row_writes.iter().take_while(|write| write.at_ns < start_ns);
    let early: BTreeSet<_> = early
        .filter(|write| write.at_ns < first_claim_ns(&write.writer.name))
        .map(statement)
        .collect();
    let is_requested = |write: &RowWrite| {
        run.requests.iter().map(|request| &run.operations[request.call]).any(|request| {
            request.peer_name() == Some(&write.writer.name)
                && (request.at_ns..=request.end_ns()).contains(&write.at_ns)
        })
    };
    let tables = run.tables.iter().flatten().filter(|table| {
        let writes = run.row_writes.iter().filter(|write| write.goes_to(&table.role, &table.path));
        let mut writes = writes.filter(|write| write.writer.kind == HostKind::Server).peekable();
        writes.peek().is_some()
            && writes.all(|write| early.contains(&statement(write)) && !is_requested(write))
    });
    tables.map(id_of).collect()
}

fn statement(write: &RowWrite) -> [&str; 3] {
    [&write.writer.role, &write.label, &write.shape]
}
