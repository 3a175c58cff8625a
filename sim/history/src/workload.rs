//! What the requests of a workload's clients, and their responses, are like without faults.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::history::History;
use crate::operation::{Operation, SiteName};
use crate::request::ClientRequest;
use crate::text::{
    Words, common, group, has_digit, is_name, location_words, response_status, words_of,
};

/// The requests and responses that a workload's fault-free runs have in common.
#[derive(Default)]
pub(crate) struct Workload {
    pub(crate) constants: Words,
    /// The sites of the reads that make a server write, as a link in an email may.
    active_reads: BTreeSet<SiteName>,
    /// The requests that are repeated a varying number of times, such as polls.
    pub(crate) polls: BTreeSet<Likeness>,
    responses: BTreeMap<SiteName, Responses>,
}

/// The names in the successful responses of one site.
struct Responses {
    /// Those that every response has.
    always: Words,
    /// Those that any has, if all runs agree on them.
    ever: Option<Words>,
}

/// How closely two requests must agree. Closer matches are made first.
#[derive(Clone, Copy)]
pub(crate) enum Closeness {
    Values,
    /// A retry may count its attempts, and a rollback leaves a gap in serial ids.
    Names,
    Site,
}

/// A request's client, site and words.
type Likeness = (Arc<str>, SiteName, Words);

impl Workload {
    pub(crate) fn learn(runs: &[Arc<History>]) -> Self {
        let constants = common(runs.iter().map(|run| run.sent_words()));
        let mut workload = Self { constants, active_reads: active_reads(runs), ..Self::default() };
        let mut counts = BTreeMap::<_, Vec<_>>::new();
        let mut responses = BTreeMap::<_, Vec<Vec<Words>>>::new();
        for run in runs {
            let likeness =
                |request: &&ClientRequest| workload.likeness(run, request, Closeness::Names);
            for (likeness, alike) in group(workload.requests(run), likeness) {
                counts.entry(likeness).or_default().push(alike.len());
            }
            let confirmed = workload
                .requests(run)
                .into_iter()
                .filter(|one| run.outcomes[one.call].is_confirmed);
            let calls = confirmed.map(|request| &run.operations[request.call]);
            for (site, calls) in group(calls, |call| call.site_name()) {
                responses
                    .entry(site)
                    .or_default()
                    .push(calls.into_iter().map(returned_names).collect());
            }
        }
        counts.retain(|_, counts| counts.iter().any(|count| *count != counts[0]));
        workload.polls = counts.into_keys().collect();
        for (site, per_run) in responses {
            let unions: Vec<Words> =
                per_run.iter().map(|run| run.iter().flatten().cloned().collect()).collect();
            let ever = unions.iter().all(|union| *union == unions[0]).then(|| unions[0].clone());
            let always = common(per_run.into_iter().flatten());
            workload.responses.insert(site, Responses { always, ever });
        }
        workload
    }

    /// The requests of a run that cause work, in order.
    pub(crate) fn requests<'a>(&self, run: &'a History) -> Vec<&'a ClientRequest> {
        let is_active = |read: &&ClientRequest| {
            self.active_reads.contains(&run.operations[read.call].site_name())
        };
        let mut requests: Vec<_> =
            run.requests.iter().chain(run.reads.iter().filter(is_active)).collect();
        requests.sort_by_key(|request| request.call);
        requests
    }

    pub(crate) fn likeness(
        &self,
        run: &History,
        request: &ClientRequest,
        closeness: Closeness,
    ) -> Likeness {
        let call = &run.operations[request.call];
        let is_compared = |word: &&String| match closeness {
            _ if call.request.is_none() => false,
            Closeness::Values => self.constants.contains(*word),
            Closeness::Names => self.constants.contains(*word) && !has_digit(word),
            Closeness::Site => false,
        };
        let words = request.tokens.iter().filter(is_compared).cloned().collect();
        (Arc::clone(&call.host.name), call.site_name(), words)
    }

    pub(crate) fn is_poll(&self, run: &History, request: &ClientRequest) -> bool {
        self.polls.contains(&self.likeness(run, request, Closeness::Names))
    }

    /// Whether a successful response says something else than those without faults, as `{"paid": false}` does.
    /// The response to a retry may differ, because it reports on the first attempt, and the status 202 promises
    /// that the work will be done.
    pub(crate) fn is_reworded(&self, run: &History, request: &ClientRequest, sent: &Words) -> bool {
        let call = &run.operations[request.call];
        let Some(usual) = self.responses.get(&call.site_name()) else { return false };
        let is_earlier_attempt = |other: &ClientRequest| {
            let other_call = &run.operations[other.call];
            let is_copy = other_call.delivery.packet.is_none();
            other.call != request.call
                && other_call.site == call.site
                && other.tokens == request.tokens
                && (is_copy || other.call < request.call && !run.outcomes[other.call].is_confirmed)
        };
        let names = returned_names(call);
        // Two requests that overlap may each miss the other's data, and see what that one usually sees.
        let rivals = run.requests.iter().filter(|other| {
            let other_call = &run.operations[other.call];
            other.call != request.call
                && other_call.at_ns < call.end_ns()
                && call.at_ns < other_call.end_ns()
                && !run.has_failed_call_during(call)
        });
        let is_sent_by_rival = |name: &String| {
            !request.tokens.contains(name)
                && rivals.clone().any(|rival| rival.tokens.contains(name))
        };
        let is_seen_by_rival = |name: &String| {
            let sites = rivals.clone().map(|rival| run.operations[rival.call].site_name());
            sites
                .filter_map(|site| self.responses.get(&site)?.ever.as_ref())
                .any(|ever| ever.contains(name))
        };
        let lacks_only_their_data = usual.always.difference(&names).all(is_sent_by_rival);
        let is_new = |ever: &Words| {
            names.difference(ever).any(|name| !sent.contains(name) && !is_seen_by_rival(name))
        };
        let status = response_status(&call.returned);
        // A form puts its error in the session, and may redirect to the usual page.
        let may_flash = matches!(status, Some(302 | 303)) && run.has_failed_call_during(call);
        status != Some(202)
            && (may_flash || !lacks_only_their_data || usual.ever.as_ref().is_some_and(is_new))
            && !self.requests(run).into_iter().any(is_earlier_attempt)
    }
}

/// The sites of the reads that make their server write: to a stand-in at least once, or each time to more than a cache.
fn active_reads(runs: &[Arc<History>]) -> BTreeSet<SiteName> {
    let mut active = BTreeSet::new();
    let mut always_writes = BTreeMap::new();
    for run in runs {
        for read in &run.reads {
            let call = &run.operations[read.call];
            let during = (read.call..run.operations.len())
                .take_while(|index| run.operations[*index].at_ns <= call.end_ns());
            let writes: Vec<_> = during
                .filter(|index| {
                    let other = &run.operations[*index];
                    Some(&*other.host.name) == call.peer_name()
                        && other.is_write()
                        && !other.is_idle
                        && !other.fills_cache()
                })
                .collect();
            *always_writes.entry(call.site_name()).or_insert(true) &= !writes.is_empty();
            if run
                .writes
                .iter()
                .any(|write| write.call.is_some_and(|index| writes.contains(&index)))
            {
                active.insert(call.site_name());
            }
        }
    }
    active.extend(always_writes.into_iter().filter(|(_, always)| *always).map(|(site, _)| site));
    active
}

/// Only HTTP has responses whose words are known to be the application's.
pub(crate) fn returned_names(call: &Operation) -> Words {
    if !call.returned.first().is_some_and(|data| data.starts_with(b"HTTP/1.")) {
        return Words::new();
    }
    let words = words_of(&call.returned).into_iter().chain(location_words(&call.returned));
    words.filter(|word| is_name(word) || word == "ok").collect()
}
