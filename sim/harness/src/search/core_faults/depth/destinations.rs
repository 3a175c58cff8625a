//! Recognises the writes that are a system's result, unlike those with which it coordinates its workers.
//!
//! This orders the search, and decides no verdict.

use holdover_wire::http1::Head;

use crate::search::core_faults::site::Occurrence;
use crate::wire::{ResponseClass, is_named};

/// Sets [`Occurrence::is_to_destination`], given the names of hosts or of their roles.
pub(in crate::search::core_faults) fn find(all: &mut [Occurrence<'_>], destinations: &[String]) {
    for write in all.iter_mut().filter(|one| is_accepted_write(one)) {
        let recipient = write.site.moment.hosts()[1];
        write.is_to_destination = destinations.iter().any(|name| is_named(recipient, name));
    }
}

fn is_accepted_write(occurrence: &Occurrence<'_>) -> bool {
    let Some(exchange) = occurrence.exchange else { return false };
    occurrence.writes()
        && !occurrence.is_push()
        && matches!(exchange.class, None | Some(ResponseClass::Success))
}

/// Whether a later request may replace the value that this one writes, so that their order matters.
///
/// A `PUT` or `PATCH` names its resource. At a destination, any other write is assumed to share one with the
/// later writes of its site.
pub(super) fn is_overwritten(all: &[Occurrence<'_>], index: usize) -> bool {
    let write = &all[index];
    let mut later = all[index + 1..]
        .iter()
        .filter(|one| one.key.is_same_request(&write.key) && is_accepted_write(one));
    match replaced_resource(write) {
        Some(resource) => later.any(|other| replaced_resource(other).as_ref() == Some(&resource)),
        None => write.is_to_destination && later.next().is_some(),
    }
}

fn replaced_resource(write: &Occurrence<'_>) -> Option<String> {
    let exchange = write.exchange.filter(|exchange| exchange.is_http1)?;
    let head = Head::of_request(exchange.data.first()?)?;
    matches!(&*head.method, "PUT" | "PATCH").then_some(head.target)
}
