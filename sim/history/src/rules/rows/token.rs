//! Recognises a number that servers pass on with their further writes, as they do a fencing token.
//!
//! The handler of `PUT /fence {"epoch": 2}` changes only one number, so that looks like its result. But if a server
//! then sends `PUT /rule {"value": 20, "epoch": 2}`, the handler is a step of that work, and each attempt at the work
//! may raise the number. The same holds for a handler that returns the next number. Only HTTP/1 bodies are read.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::history::History;
use crate::operation::{HostKind, Operation};
use crate::rows::RowWrite;
use crate::text::{Words, body_of};
use crate::work::Attempt;

/// If `number` is a token in the table of the reference's `write`, how many more times the run has asked for one. Each
/// request may use one up, even if that never reaches the table.
pub(super) fn further_requests(
    number: &str,
    write: &RowWrite,
    run: &History,
    reference: &History,
) -> Option<usize> {
    let names = passed_names(number, write, reference)?;
    // Servers also pass on the quantity that a client has ordered.
    let mut of_clients =
        reference.operations.iter().filter(|call| call.host.kind == HostKind::Client);
    if of_clients.any(|call| !names.is_disjoint(&names_of(number, &call.sent))) {
        return None;
    }
    let issuers: BTreeSet<_> = server_writes(reference)
        .filter(|call| names.is_subset(&names_of(number, &call.returned)))
        .map(Operation::site_name)
        .collect();
    let count =
        |history| server_writes(history).filter(|call| issuers.contains(&call.site_name())).count();
    Some(count(run).saturating_sub(count(reference)))
}

fn server_writes(history: &History) -> impl Iterator<Item = &Operation> {
    history.operations.iter().filter(|call| call.host.kind == HostKind::Server && call.is_write())
}

/// The names under which a server exchanges `number` with a handler that writes the table, if a later write of another
/// kind has them too.
fn passed_names(number: &str, write: &RowWrite, reference: &History) -> Option<Words> {
    let writes = reference.row_writes.iter().filter(|other| other.shares_table(write));
    let requests = writes.filter_map(|write| Attempt::of(reference, write).request);
    requests.filter(|request| request.host.kind == HostKind::Server).find_map(|request| {
        // A small number occurs in many messages by chance, so it must also keep its names.
        let names = &names_of(number, &request.sent) | &names_of(number, &request.returned);
        let has_number = |call: &Operation| {
            request.answered_ns.is_some_and(|answered_ns| call.at_ns >= answered_ns)
                && call.site_name() != request.site_name()
                && names.is_subset(&names_of(number, &call.sent))
        };
        (!names.is_empty() && server_writes(reference).any(has_number)).then_some(names)
    })
}

/// The word before each occurrence of a number in the body of a message. The end of `worker-2` is no number.
pub(super) fn names_of(number: &str, message: &[Bytes]) -> Words {
    let body = body_of(message);
    let body = String::from_utf8_lossy(&body);
    let is_separator = |letter: char| !letter.is_alphanumeric() && !"-_./".contains(letter);
    let words = body.split(is_separator).filter(|word| !word.is_empty());
    let pairs = words.clone().zip(words.skip(1));
    pairs.filter(|(_, value)| *value == number).map(|(name, _)| name.into()).collect()
}
