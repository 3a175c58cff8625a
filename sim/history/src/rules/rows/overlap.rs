//! Tells a lost update from another right order of two requests that overlap.
//!
//! One request writes the tag `python`, another adds `rust`, and the post ends with `python` alone. That is wrong if
//! the first request adds its tag too, but right if it replaces the list.

use super::values::differing_words;
use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::Operation;
use crate::rows::{RowDifference, TableDifference, kinds};
use crate::text::Words;
use crate::work::is_contended;

/// The pairs of clients' writes that were both open when the run wrote to a table. They may come in either order.
pub(super) fn requests<'a>(
    run: &'a History,
    table: &TableDifference,
) -> impl Iterator<Item = [&'a Operation; 2]> {
    kinds::writes_to(run, table).filter_map(|write| {
        let mut open = run.requests.iter().filter(|request| {
            let call = &run.operations[request.call];
            run.outcomes[request.call].is_confirmed
                && (call.at_ns..=call.end_ns()).contains(&write.at_ns)
        });
        let first = open.next()?;
        let second = open.find(|other| !other.repeats(first))?;
        Some([first, second].map(|request| &run.operations[request.call]))
    })
}

/// Whether overlapping requests have left a row without one's value, and with no other's in its place. Their
/// writes must differ from the reference's too, or else they have only changed places.
pub(super) fn has_lost_update(
    table: &TableDifference,
    [run, reference]: [&History; 2],
    baseline: &Baseline,
) -> bool {
    if requests(run, table).next().is_none() {
        return false;
    }
    let sent = run.sent_words();
    let kinds = &baseline.write_kinds;
    let [own_writes, usual_writes] = [run, reference].map(|history| kinds.tally(history));
    let lacking: Vec<_> = kinds::writes_to(reference, table)
        .filter(|write| {
            kinds.is_steady(write) && own_writes.count(write) < usual_writes.count(write)
        })
        .collect();
    let is_erased = |row: &RowDifference| {
        let [own, usual] = differing_words(row);
        let erased = &(&usual - &own) & &sent;
        let added = &own - &usual;
        added.is_disjoint(&sent)
            && lacking.iter().any(|write| !write.names.is_disjoint(&erased))
            && !(added.is_empty() && may_be_replaced(&own, &erased, table, [run, reference]))
    };
    table.rows.iter().any(is_erased)
        && kinds::writes_to(run, table).any(|write| is_contended(run, write))
}

/// Whether the request that has `erased` some words and `kept` the others may be meant to replace the whole value.
///
/// The erased write shows the earlier value. If it has a word which it lacks in the reference, the other request removes
/// that word there too. An empty value shows nothing, so then only requests to one route are assumed to do the same.
fn may_be_replaced(
    kept: &Words,
    erased: &Words,
    table: &TableDifference,
    [run, reference]: [&History; 2],
) -> bool {
    let [written, usually_written] = [run, reference].map(|history| -> Words {
        let writes =
            kinds::writes_to(history, table).filter(|write| !write.names.is_disjoint(erased));
        writes.flat_map(|write| write.names.iter().cloned()).collect()
    });
    let was_empty = !kept.is_empty() && kept.is_disjoint(&written);
    let has_one_route =
        || requests(run, table).any(|[first, second]| first.site_name() == second.site_name());
    !written.is_subset(&usually_written) || was_empty && !has_one_route()
}
