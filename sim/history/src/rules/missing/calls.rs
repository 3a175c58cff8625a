//! Brings the missing writes of [marked calls](crate::rules::marked) before the judge.
//!
//! Each call is a work, and each that may have stopped has a notice. One reference cannot tell data from nonces, so
//! the writes must have been reduced to their intents, which are then the judge's places.

use std::sync::Arc;

use super::{Cover, Item, Judge, Notice};
use crate::baseline::Baseline;
use crate::history::History;
use crate::outside::OutsideWrite;
use crate::rules::finishes;
use crate::work::{Owner, Works};

pub(crate) struct CallWork {
    pub(crate) mark: String,
    /// Its writes in the reference.
    pub(crate) writes: Vec<OutsideWrite>,
    pub(crate) has_stopped: bool,
}

/// The route and the cover of each write that has not `landed`. `without` returns the writes of a reference that lacks
/// the calls with some indices.
pub(crate) fn covers(
    landed: Vec<OutsideWrite>,
    calls: &[CallWork],
    without: impl Fn(&[usize]) -> Option<Vec<OutsideWrite>>,
) -> Vec<(String, Cover)> {
    let run = &history_of(landed);
    let reference = &reference_of(calls);
    let usual = calls.iter().flat_map(|call| call.writes.clone()).collect();
    let baseline = &Baseline::learn(vec![history_of(usual).into()]);
    let stopped = (0..calls.len()).filter(|call| calls[*call].has_stopped);
    let notices = stopped.map(|call| Notice {
        works: Arc::clone(reference.works()),
        owner: Owner::Known([call].into()),
        ..Notice::default()
    });
    let notices: Vec<_> = notices.collect();
    let experiment = |omitted: &[usize]| Some(history_of(without(omitted)?).into());
    let judge = Judge::new([run, reference], baseline, &notices, &experiment);
    let first = finishes::missing(run, reference, baseline);
    let missing = finishes::all_missing(run, reference, &first, baseline).into_iter();
    missing.map(|write| (write.route().into(), judge.cover(&Item::effect(write)))).collect()
}

fn history_of(writes: Vec<OutsideWrite>) -> History {
    History { writes, ..History::default() }
}

/// It has no operations, so its writes are its acts.
fn reference_of(calls: &[CallWork]) -> History {
    let mut reference = History::default();
    let mut owners = Vec::new();
    for (work, call) in calls.iter().enumerate() {
        for write in &call.writes {
            reference.writes.push(OutsideWrite { call: Some(owners.len()), ..write.clone() });
            owners.push(work);
        }
    }
    let marks = calls.iter().map(|call| call.mark.clone()).collect();
    reference.derived.works = Arc::new(Works::of_calls(marks, &owners)).into();
    reference
}
