//! Finds the incoming request whose second delivery has repeated some work.
//!
//! For example, a proxy repeats `POST /orders`, and each handler sends a mail. No key on the mail could prevent that,
//! because the two handlers have made two orders. Equal requests that were both acknowledged are taken for two intents.

use std::collections::BTreeSet;

use super::flow::Step;
use super::job::Job;
use crate::history::History;
use crate::operation::Operation;
use crate::outside::Sending;
use crate::text::words_of;
use crate::webhook::event::event_id;

/// The requests and queues that are followed back from a write.
const HOPS_MAX: usize = 4;

/// The second delivery of a request, if it and the first have each caused one of these operations.
pub(crate) fn redelivery_behind<'a>(run: &'a History, writes: &[usize]) -> Option<&'a Operation> {
    let steps = run.steps();
    let requests: BTreeSet<_> =
        writes.iter().flat_map(|write| requests_behind(&steps, *write)).collect();
    let second = requests.iter().find(|second| {
        requests.range(..**second).any(|first| is_redelivery(&steps[*first], &steps[**second]))
    })?;
    Some(&run.operations[*second])
}

fn requests_behind(steps: &[Step<'_>], mut index: usize) -> Vec<usize> {
    let mut requests = Vec::new();
    for _ in 0..HOPS_MAX {
        let parent = steps[index].parent;
        let Some(cause) = parent.or_else(|| Job::around(steps, index).enqueue(steps)) else {
            break;
        };
        requests.extend(parent);
        index = cause;
    }
    requests
}

fn is_redelivery(first: &Operation, second: &Operation) -> bool {
    if first.site_name() != second.site_name() {
        return false;
    }
    if let Some(id) = event_id(first) {
        return event_id(second) == Some(id);
    }
    let has_copy = first.delivery.packet.is_none() || second.delivery.packet.is_none();
    (has_copy || first.webhook.is_some() || !Sending::of(first).was_accepted())
        && words_of(&first.sent) == words_of(&second.sent)
}
