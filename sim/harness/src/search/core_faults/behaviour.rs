//! What the servers do in a run, without values and times: their requests, the classes of the responses, their events
//! and their exits.
//!
//! A longer run has more polls and housekeeping. So a step is counted only if it serves a request or leads to an
//! effect, and does not recur after the workload. A read is not counted, because a test that waits reads more often.

use std::collections::BTreeMap;

use super::site::{Occurrence, SiteKey};
use crate::search::census::Census;
use crate::search::sites::TRAILING_US;
use crate::system::Depth;
use crate::wire::ResponseClass;

/// A step is periodic if it occurs this often after the workload.
const PERIODIC_COUNT_MIN: usize = 3;

pub(super) struct Behaviour {
    steps: BTreeMap<(SiteKey, Option<ResponseClass>), Tally>,
    exits: u64,
    /// The number of the clients' writes.
    requests: usize,
}

#[derive(Default)]
struct Tally {
    /// The occurrences that change something, and those among them that follow the workload.
    changes: usize,
    late_changes: usize,
    /// Whether it serves a request or leads to an effect. Only a fault-free run shows that.
    has_purpose: bool,
}

impl Behaviour {
    pub(super) fn of(all: &[Occurrence<'_>], census: &Census) -> Self {
        let mut steps = BTreeMap::<_, Tally>::new();
        let mut requests = 0;
        for step in all.iter().filter(|step| step.is_work() || step.site.is_event()) {
            let is_of_client = census.clients.contains(step.site.moment.host());
            let class = step.exchange.and_then(|exchange| exchange.class.clone());
            let changes = step.site.is_event() || step.writes() && !step.is_idle();
            requests += usize::from(is_of_client && step.writes());
            // A client may give up, and a poll may be waiting when the run ends.
            if class.is_none() && (is_of_client || step.site.at_us > census.busy_until_us) {
                continue;
            }
            let tally = steps.entry((step.key.clone(), class)).or_default();
            tally.has_purpose |= step.is_in_handler || step.relation.depth == Depth::Effects;
            if changes && !is_of_client {
                tally.changes += 1;
                tally.late_changes +=
                    usize::from(step.site.at_us > census.busy_until_us + TRAILING_US);
            }
        }
        Self { steps, exits: census.exits, requests }
    }

    /// Whether a server has done anything new, or has made a change more or less often than in the `usual` run.
    /// Changes may be missing only if a client has sent fewer requests, and `may_give_up`.
    pub(super) fn differs_from(&self, usual: &Self, may_give_up: bool) -> bool {
        let is_cut_short = may_give_up && self.requests < usual.requests;
        let has_other_count = |(step, usual): (_, &Tally)| {
            let changes = self.steps.get(step).map_or(0, |own: &Tally| own.changes);
            usual.has_purpose
                && usual.late_changes < PERIODIC_COUNT_MIN
                && (changes > usual.changes || changes < usual.changes && !is_cut_short)
        };
        self.exits > usual.exits
            || self.requests > usual.requests
            || self.steps.keys().any(|step| !usual.steps.contains_key(step))
            || usual.steps.iter().any(has_other_count)
    }
}
