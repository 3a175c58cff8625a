//! The writes that successful calls have not made.
//!
//! A write is lost if it neither belongs to a call that has stopped nor depends on one, no other write
//! has taken its place, and no other order of the calls explains it. The writes of jobs are left to `work-finishes`.
//!
//! For example, `c1` fails, and `c2` succeeds without its mail. A reference without `c1` has that mail, so it is lost.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use super::{Call, Comparison, Experiments, Mark, intent};
use crate::outside::OutsideWrite;
use crate::rules::Doubt;
use crate::text::group;

/// A write of the reference that a successful call has not made.
pub struct Loss<'a> {
    /// The index of the call.
    pub call: usize,
    /// The write.
    pub write: &'a OutsideWrite,
    /// `None` if it is certain.
    pub doubt: Option<Doubt>,
}

/// The intents of one call in the reference.
struct CallWork {
    intents: Vec<String>,
    has_stopped: bool,
}

impl<'a, M: Mark> Comparison<'a, M> {
    /// The writes that successful calls have not made. Deferred calls are left out.
    pub fn losses(&self, experiments: &dyn Experiments<M>) -> Vec<Loss<'a>> {
        if let Some(loss) = self.traceless_call() {
            return vec![loss];
        }
        let mut losses = self.losses_in_order(experiments);
        if losses.is_empty() {
            return losses;
        }
        let (orders, are_all) = experiments.orders();
        let mut others = orders.iter().filter_map(|order| self.course(order, experiments));
        if others.any(|calls| {
            Comparison::new(self.history, &calls).losses_in_order(experiments).is_empty()
        }) {
            return Vec::new();
        }
        // A reference has one session and no overlap, so it cannot show all that several clients rightly cause.
        if !are_all || self.calls.iter().any(|call| call.client != self.calls[0].client) {
            for loss in &mut losses {
                loss.doubt.get_or_insert(Doubt::OtherCall);
            }
        }
        losses
    }

    /// Whether the job of a successful call may not have made all of its writes.
    pub fn has_open_job(&self) -> bool {
        let own = group(self.landed(), |write| intent::<M>(write));
        let owed = self.calls.iter().filter(|call| call.is_deferred && call.has_succeeded);
        let usual = group(owed.flat_map(Call::expected), |write| intent::<M>(write));
        usual.iter().any(|(intent, writes)| own.get(intent).map_or(0, Vec::len) < writes.len())
    }

    fn landed(&self) -> impl Iterator<Item = &'a OutsideWrite> {
        self.history.writes.iter().filter(|write| write.write.has_landed())
    }

    /// The usual writes of the calls that had to make them before their response, each after its call.
    fn owed(&self) -> impl Iterator<Item = (usize, &'a OutsideWrite)> {
        let calls = self.calls.iter().enumerate();
        let successful = calls.filter(|(_, call)| call.has_succeeded && !call.is_deferred);
        successful.flat_map(|(index, call)| call.expected().map(move |write| (index, write)))
    }

    /// No other call explains why the data of a successful one has arrived nowhere.
    fn traceless_call(&self) -> Option<Loss<'a>> {
        let traces: BTreeSet<_> = self.landed().flat_map(M::all_of).collect();
        let (call, write) = self.owed().find(|(call, write)| {
            let mark = &self.calls[*call].mark;
            !traces.contains(mark) && M::all_of(write).contains(mark)
        })?;
        Some(Loss { call, write, doubt: None })
    }

    fn losses_in_order(&self, experiments: &dyn Experiments<M>) -> Vec<Loss<'a>> {
        let mut unusual: Vec<_> =
            self.landed().filter(|write| self.causes(write).next().is_none()).collect();
        let mut losses = Vec::new();
        for (missing, mut doubt) in self.lost_intents(experiments) {
            let alike: Vec<_> =
                self.owed().filter(|(_, write)| intent::<M>(write) == missing).collect();
            let Some(&(call, write)) = alike.first() else { continue };
            if unusual.iter().any(|batch| absorbs::<M>(batch, write)) {
                continue;
            }
            let mut marks = M::all_of(write);
            marks.extend(alike.iter().flat_map(|(call, _)| &self.calls[*call].arguments));
            let is_unmarked = |other: &&OutsideWrite| M::all_of(other).is_empty();
            let is_own = |other: &&OutsideWrite| {
                !M::all_of(other).is_disjoint(&marks)
                    || is_unmarked(other) && other.route() == write.route()
            };
            // A rewording, a fallback or the record of a failure replaces one write of its own call.
            if let Some(place) = unusual.iter().position(is_own) {
                unusual.remove(place);
                continue;
            }
            if let Some(place) = unusual.iter().position(is_unmarked) {
                unusual.remove(place);
                doubt = Some(Doubt::Substitute);
            }
            losses.push(Loss { call, write, doubt });
        }
        losses
    }

    /// The intent of each missing write that no stopped call accounts for, with its doubt.
    ///
    /// A call may depend on any state that an earlier one has left. A reference without the stopped calls shows whether it does.
    fn lost_intents(&self, experiments: &dyn Experiments<M>) -> Vec<(String, Option<Doubt>)> {
        let has_open_job = self.has_open_job();
        let works = self.calls.iter().map(|call| CallWork {
            intents: call.expected().map(intent::<M>).collect(),
            has_stopped: !call.has_succeeded || call.is_deferred && has_open_job,
        });
        let works: Vec<_> = works.collect();
        let first_stopped = works.iter().position(|work| work.has_stopped);
        let without_stopped = LazyCell::new(|| {
            // A call that the reference refuses may succeed without the others.
            let calls = self.calls.iter().zip(&works);
            let kept = calls.filter(|(call, work)| !work.has_stopped || !call.usually_succeeds);
            let order: Vec<_> = kept.map(|(call, _)| call.mark).collect();
            let calls = self.course(&order, experiments)?;
            Some(calls.iter().flat_map(Call::expected).map(intent::<M>).collect::<Vec<_>>())
        });
        let mut unmade: Vec<_> = works.iter().map(|work| work.intents.clone()).collect();
        let mut made = Vec::new();
        for write in self.landed() {
            // A call makes no write before it begins, so a stopped call's write cannot stand for a later one that is lost.
            let own = intent::<M>(write);
            let maker = (0..works.len()).find_map(|call| {
                let can_make =
                    !works[call].has_stopped && self.calls[call].started_ns <= write.at_ns;
                Some((call, unmade[call].iter().position(|usual| can_make && *usual == own)?))
            });
            if let Some((call, place)) = maker {
                made.push(unmade[call].remove(place));
            }
        }
        let mut lost = Vec::new();
        for (call, intents) in
            unmade.into_iter().enumerate().filter(|(call, _)| !works[*call].has_stopped)
        {
            for missing in intents {
                let count = |all: &[String]| all.iter().filter(|other| **other == missing).count();
                match first_stopped.map(|first| (first, without_stopped.as_deref())) {
                    Some((_, Some(without))) if count(without) <= count(&made) => continue,
                    Some((first, None)) if first < call => {
                        lost.push((missing.clone(), Some(Doubt::OtherCall)));
                    }
                    _ => lost.push((missing.clone(), None)),
                }
                made.push(missing);
            }
        }
        lost
    }
}

/// Whether a batch has the data of a write.
fn absorbs<M: Mark>(batch: &OutsideWrite, write: &OutsideWrite) -> bool {
    let marks = M::all_of(write);
    batch.route() == write.route() && !marks.is_empty() && marks.is_subset(&M::all_of(batch))
}
