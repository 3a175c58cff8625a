//! The client's request through which each step of a fault-free run is reached.
//!
//! A handler's steps belong to its request. A job is assumed to belong to the clients' latest write, because a test
//! usually waits for one job before it causes the next.
//!
//! One route may have several paths through the code, as for a member and for a guest. Next to an effect, two requests
//! are therefore alike only if their work is: its requests, the names of their headers and the classes of their responses.

use std::collections::{BTreeMap, BTreeSet};

use holdover_history::HostKind;
use holdover_history::cause::{Rhythm, Step};
use holdover_wire::http1::Head;

use crate::search::core_faults::site::{Entry, Occurrence};
use crate::search::fingerprint::fingerprint;
use crate::system::Depth;

/// Sets [`Occurrence::entry`].
pub(super) fn assign(all: &mut [Occurrence<'_>], steps: &[Step<'_>]) {
    let causes = causes(all, steps);
    let mut works = BTreeMap::<_, BTreeSet<_>>::new();
    for (index, (step, cause)) in all.iter().zip(&causes).enumerate() {
        if step.relation.depth == Depth::Effects && *cause != Some(index) {
            let class = step.exchange.map(|exchange| &exchange.class);
            works.entry(*cause).or_default().insert(fingerprint(&(
                &step.key,
                class,
                header_names(step),
            )));
        }
    }
    for (index, cause) in causes.into_iter().enumerate() {
        let is_near_effect = all[index].relation.depth == Depth::Effects;
        let work = is_near_effect.then(|| fingerprint(&works.get(&cause)));
        all[index].entry = cause.map(|cause| Entry { request: all[cause].key.clone(), work });
    }
}

/// The index of each step's request. A step's parent precedes it.
fn causes(all: &[Occurrence<'_>], steps: &[Step<'_>]) -> Vec<Option<usize>> {
    let mut causes = Vec::new();
    let mut latest_write = None;
    for (index, (step, occurrence)) in steps.iter().zip(all).enumerate() {
        causes.push(if step.host.kind == HostKind::Client {
            if occurrence.writes() {
                latest_write = Some(index);
            }
            Some(index)
        } else if let Some(parent) = step.parent {
            causes[parent]
        } else if occurrence.relation.depth == Depth::All || step.rhythm == Rhythm::Periodic {
            None
        } else {
            latest_write
        });
    }
    causes
}

/// They show an idempotency key or a precondition.
fn header_names(step: &Occurrence<'_>) -> BTreeSet<String> {
    let exchange = step.exchange.filter(|exchange| exchange.is_http1);
    let head = exchange.and_then(|exchange| Head::of_request(&exchange.data.concat()));
    head.into_iter().flat_map(|head| head.headers).map(|(name, _)| name).collect()
}
