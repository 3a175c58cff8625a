//! Finds the equal effects of one request, and those whose number varies among fault-free runs.

use std::collections::BTreeSet;
use std::sync::Arc;

use holdover_standin::{Basis, words};

use crate::history::History;
use crate::operation::HostKind;
use crate::outside::{OutsideWrite, effects};
use crate::text::group;

/// The lasting effects of servers, grouped by all but their times.
fn equal_effects(run: &History) -> Vec<Vec<&OutsideWrite>> {
    let lasting = effects(&run.writes)
        .filter(|effect| !effect.is_cancelled && effect.sending.kind == Some(HostKind::Server));
    group(lasting, |effect| &effect.timeless).into_values().collect()
}

/// The groups of equal effects that are more than the requests which could have asked for them.
pub(crate) fn of_one_request(run: &History) -> Vec<Vec<&OutsideWrite>> {
    let all = equal_effects(run);
    let mut groups: Vec<_> = all.iter().filter(|copies| copies.len() > 1).cloned().collect();
    if groups.is_empty() {
        return groups;
    }
    let sent = run.sent_words();
    // Only values tell requests apart, because the two routes may share a word.
    let asked_words = |effect: &OutsideWrite| -> Vec<String> {
        let values = effect.fields().iter().flat_map(|(_, value)| words::tokens(value));
        values.filter(|word| sent.contains(*word)).map(String::from).collect()
    };
    let kinds = group(&all, |copies| (&copies[0].outline, asked_words(copies[0])));
    groups.retain(|copies| {
        let asked = asked_words(copies[0]);
        // Each other effect that the same requests could have asked for accounts for one of them.
        let sibling_count = kinds[&(&copies[0].outline, asked.clone())].len() - 1;
        let requests = run.requests.iter().chain(&run.reads);
        let carriers =
            requests.filter(|request| asked.iter().all(|word| request.tokens.contains(word)));
        let sites = group(carriers, |request| run.operations[request.call].site);
        // The values may come from several requests, of which any could then be the cause.
        let all_sites = group(&run.requests, |request| run.operations[request.call].site);
        let causes = if sites.is_empty() { all_sites } else { sites };
        let is_write = |requests: &&Vec<&crate::request::ClientRequest>| {
            run.operations[requests[0].call].writes || causes.len() == 1
        };
        causes
            .values()
            .filter(is_write)
            .all(|requests| requests.len() < copies.len() + sibling_count)
    });
    groups
}

/// The outlines of the effects that fault-free runs sometimes make once for a request, and sometimes more often.
pub(crate) fn outlines(runs: &[Arc<History>]) -> BTreeSet<String> {
    let duplicated = runs
        .iter()
        .flat_map(|run| of_one_request(run).into_iter().filter(|copies| !may_be_poll(copies, run)));
    let mut outlines: BTreeSet<_> = duplicated.map(|copies| copies[0].outline.clone()).collect();
    outlines.retain(|outline| {
        let sizes = runs.iter().map(|run| {
            let mut groups = equal_effects(run);
            groups.retain(|copies| copies[0].outline == *outline);
            let is_settled = groups.iter().all(|copies| is_burst(copies, run));
            is_settled.then(|| groups.iter().map(Vec::len).collect::<Vec<_>>())
        });
        let Some(mut sizes) = sizes.collect::<Option<Vec<_>>>() else { return false };
        // A run without the effect does not show how many copies it has.
        sizes.retain(|own| !own.is_empty());
        let total = |sizes: &Vec<usize>| sizes.iter().sum::<usize>();
        sizes.iter().all(|own| own.len() == sizes[0].len())
            && sizes.iter().any(|own| total(own) != total(&sizes[0]))
            && sizes.iter().flatten().any(|size| *size == 1)
    });
    outlines
}

/// Whether the handler of one request has sent each copy after the response to the one before. Unless the user has declared
/// the route, it may only ask for some progress.
fn may_be_poll(copies: &[&OutsideWrite], run: &History) -> bool {
    let [first, last] = [copies[0], copies[copies.len() - 1]];
    let is_in_sequence = copies.windows(2).all(|pair| {
        pair[1].sending.client == first.sending.client
            && pair[0].sending.was_accepted_before(&pair[1].sending)
    });
    let requests = run.requests.iter().chain(&run.reads).map(|own| &run.operations[own.call]);
    let mut open =
        requests.filter(|request| request.at_ns < first.at_ns && last.at_ns < request.end_ns());
    is_in_sequence
        && first.write.basis != Basis::Declared
        && open.any(|request| request.peer_name() == Some(&first.sending.client))
}

/// Whether equal effects follow a request, and have paused for longer than they took.
fn is_burst(copies: &[&OutsideWrite], run: &History) -> bool {
    let first_ns = copies[0].at_ns;
    let last_ns = copies[copies.len() - 1].at_ns;
    let mut requests = run.requests.iter().map(|request| run.operations[request.call].at_ns);
    requests.any(|at_ns| at_ns < first_ns)
        && run.end_ns.saturating_sub(last_ns) > last_ns - first_ns
}

/// A run's writes with only the first of each equal effect that has one of these outlines.
pub(crate) fn without_copies(run: &History, outlines: &BTreeSet<String>) -> Vec<OutsideWrite> {
    let mut seen = BTreeSet::new();
    let writes = run.writes.iter().filter(|write| {
        !write.counts() || !outlines.contains(&write.outline) || seen.insert(&write.timeless)
    });
    writes.cloned().collect()
}
