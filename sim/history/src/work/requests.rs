//! The works that the clients' requests start, and the acts that handle a request.

use std::collections::BTreeSet;

use super::handlers::Act;
use super::model::{Origin, Work, WorkId};
use super::{ids, marks};
use crate::history::History;
use crate::request::ClientRequest;
use crate::text::{Words, has_digit, request_line, text_of};

/// For each act, the requests that it may have handled.
///
/// A job may run while its host handles a request. It shows by its site or its thread, which also act between requests.
pub(super) fn handlers(history: &History) -> Vec<&[usize]> {
    let acts = history.acts();
    let start_ns = history.start_ns();
    let between = || acts.iter().filter(|act| act.handlers.is_empty() && act.at_ns >= start_ns);
    let sites: BTreeSet<_> = between().map(|act| act.site).collect();
    let threads: BTreeSet<_> = between().map(|act| (&*act.host.name, act.thread)).collect();
    let responders: BTreeSet<_> = history
        .operations
        .iter()
        .filter_map(|call| Some((call.peer_name()?, call.responder)))
        .collect();
    let is_background = |act: &Act| {
        let thread = (&*act.host.name, act.thread);
        let never_responds = act.thread.is_some() && !responders.contains(&thread);
        if never_responds {
            sites.contains(&act.site) || threads.contains(&thread)
        } else {
            sites.contains(&act.site) && threads.contains(&thread)
        }
    };
    acts.iter().map(|act| if is_background(act) { &[][..] } else { &act.handlers }).collect()
}

/// One for each write of a client, and for each read that is among the `active` calls.
pub(super) fn works(history: &History, active: &BTreeSet<usize>) -> Vec<Work> {
    let reads = history.reads.iter().filter(|read| active.contains(&read.call));
    let mut requests: Vec<_> = history.requests.iter().chain(reads).collect();
    requests.sort_by_key(|request| request.call);
    let mut all = Vec::<Work>::new();
    // The latest call of each work.
    let mut latest = Vec::<&ClientRequest>::new();
    for request in requests {
        let call = &history.operations[request.call];
        let given = ids::of(&text_of(&call.sent));
        let returned = &ids::of(&text_of(&call.returned)) - &given;
        let marks = marks::among(&given);
        let origin = Origin::Request(call.site_name());
        let is_earlier_attempt = |other: &&ClientRequest| {
            let has_failed = !history.outcomes[other.call].is_confirmed;
            // An agent's retry has another request id.
            let earlier = &history.operations[other.call];
            let has_same_marks = !marks.is_empty()
                && earlier.site == call.site
                && marks::of(&text_of(&earlier.sent)) == marks;
            (other.repeats(request) || has_same_marks)
                && (request.is_copy || other.is_copy || has_failed)
        };
        let earlier = latest.iter().rposition(is_earlier_attempt);
        if let Some(index) = earlier.or_else(|| open_enqueue(history, &all, request.call)) {
            latest[index] = request;
            let work = &mut all[index];
            work.origin = origin;
            work.calls.push(request.call);
            work.given.extend(given);
            work.returned.extend(returned);
            continue;
        }
        let path = ids::of(request_line(&call.sent).map_or("", |(_, path)| path));
        latest.push(request);
        all.push(Work {
            prerequisites: prerequisites(&all, &origin, &path, &given),
            origin,
            start_ns: call.at_ns,
            calls: vec![request.call],
            parent: None,
            given,
            returned,
        });
    }
    all
}

/// A client that writes to a store may need several commands for one job. The next job begins when a site recurs.
fn open_enqueue(history: &History, all: &[Work], call: usize) -> Option<WorkId> {
    let own = &history.operations[call];
    let mut earlier = all.last()?.calls.iter().map(|call| &history.operations[*call]);
    let is_open = own.delivery.store.is_some()
        && earlier.all(|other| {
            other.delivery.store.is_some()
                && other.host.name == own.host.name
                && other.site != own.site
        });
    is_open.then(|| all.len() - 1)
}

/// The earlier works of another kind whose object a request names: in its `path`, or by an id that they have returned.
fn prerequisites(
    earlier: &[Work],
    origin: &Origin,
    path: &Words,
    given: &Words,
) -> BTreeSet<WorkId> {
    let is_named = |work: &Work| {
        let mut shared = work.given.intersection(path).chain(work.returned.intersection(given));
        work.origin != *origin && shared.any(|id| has_digit(id))
    };
    (0..earlier.len()).filter(|work| is_named(&earlier[*work])).collect()
}
