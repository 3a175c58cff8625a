//! The requests that [count once](crate::rules::copies), and that a fault has made a server receive twice.
//!
//! An attempt that was cut off may leave a draft. One that the server has answered has finished its work, even if its
//! response was lost, so a second copy of that work is no draft.

use holdover_wire::ResponseClass;

use crate::history::History;
use crate::request::ClientRequest;
use crate::rules::copies::is_same_request;
use crate::text::{Words, body_of, words_of};

/// One request with several attempts.
pub(super) struct Repetition {
    /// Whether the server has answered two attempts with a success.
    pub(super) is_served_twice: bool,
    /// The words of its body. Those of its path would also fit a record of each access.
    pub(super) words: Words,
}

/// One for each attempt that has failed or is a copy, regardless of which host sent the other.
pub(super) fn all(run: &History) -> Vec<Repetition> {
    let call = |request: &ClientRequest| &run.operations[request.call];
    let arrived =
        || run.requests.iter().filter(|request| call(request).delivery.arrived_ns.is_some());
    let mut all = Vec::new();
    for request in arrived() {
        let is_usual = !request.is_copy && run.outcomes[request.call].is_confirmed;
        if is_usual {
            continue;
        }
        let is_attempt = |other: &&ClientRequest| {
            other.repeats(request) && is_same_request(run, call(request), call(other))
        };
        let attempts: Vec<_> = arrived().filter(is_attempt).collect();
        let is_served = |attempt: &ClientRequest| {
            let served = &call(attempt).delivery.served;
            matches!(served, Some(ResponseClass::Success | ResponseClass::Empty))
        };
        let served_count = attempts.iter().filter(|attempt| is_served(attempt)).count();
        if attempts.len() > 1 && served_count > 0 {
            all.push(Repetition {
                is_served_twice: is_served(request) && served_count > 1,
                words: words_of(&[body_of(&call(request).sent).into()]),
            });
        }
    }
    all
}
