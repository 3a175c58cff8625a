//! The writes that successful calls have not made.
//!
//! A write is lost if [the judge](crate::rules::missing) does not assign it to a call that has stopped, no other write
//! has taken its place, and no other order of the calls explains it. The writes of jobs are left to `work-finishes`.
//!
//! For example, `c1` fails, and `c2` succeeds without its mail. A reference without `c1` has that mail, so it is lost.

use std::collections::BTreeSet;

use holdover_standin::{Role, Write};

use super::{Call, Comparison, Experiments, Mark, intent};
use crate::outside::OutsideWrite;
use crate::rules::Doubt;
use crate::rules::missing::Cover;
use crate::rules::missing::calls::{self, CallWork};
use crate::text::group;

/// A write of the reference that a successful call has not made.
pub struct Loss<'a> {
    /// The index of the call.
    pub call: usize,
    /// The write.
    pub write: &'a OutsideWrite,
    /// The guess that would excuse it.
    pub doubt: Option<Doubt>,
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
        for (missing, cover) in self.covers(experiments) {
            let mut doubt = match cover {
                Cover::Own => continue,
                Cover::Doubtful => Some(Doubt::OtherCall),
                Cover::None => None,
            };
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

    /// The intent and the cover of each missing write.
    fn covers(&self, experiments: &dyn Experiments<M>) -> Vec<(String, Cover)> {
        let has_open_job = self.has_open_job();
        let works = self.calls.iter().map(|call| CallWork {
            mark: call.mark.to_string(),
            writes: call.expected().map(reduced::<M>).collect(),
            has_stopped: !call.has_succeeded || call.is_deferred && has_open_job,
        });
        let without = |stopped: &[usize]| {
            // A call that the reference refuses may succeed without the others.
            let calls = self.calls.iter().enumerate();
            let kept = calls.filter(|(at, call)| !stopped.contains(at) || !call.usually_succeeds);
            let order: Vec<_> = kept.map(|(_, call)| call.mark).collect();
            let calls = self.course(&order, experiments)?;
            Some(calls.iter().flat_map(Call::expected).map(reduced::<M>).collect())
        };
        let mut works: Vec<_> = works.collect();
        let mut landed: Vec<_> = self.landed().map(reduced::<M>).collect();
        self.remove_writes_of_stopped_calls(&mut landed, &mut works);
        calls::covers(landed, &works, without)
    }

    /// Removes each write that no other call can have made from the run and from a stopped call, so that it cannot stand
    /// for an equal one that is lost. A call makes no write before it begins.
    fn remove_writes_of_stopped_calls(
        &self,
        landed: &mut Vec<OutsideWrite>,
        works: &mut [CallWork],
    ) {
        let owners = self.calls.iter().zip(&*works).filter(|(_, work)| !work.has_stopped);
        let owed = owners.flat_map(|(call, work)| {
            work.writes.iter().map(|write| (write.route().to_owned(), call.started_ns))
        });
        let mut owed: Vec<_> = owed.collect();
        landed.retain(|write| {
            let is_owed = |(route, started_ns): &(String, u64)| {
                route == write.route() && *started_ns <= write.at_ns
            };
            if let Some(place) = owed.iter().position(is_owed) {
                owed.remove(place);
                return true;
            }
            let mut stopped = works.iter_mut().filter(|work| work.has_stopped);
            let removed = stopped.find_map(|work| {
                let place = work.writes.iter().position(|usual| usual.route() == write.route())?;
                Some(work.writes.remove(place))
            });
            removed.is_none()
        });
    }
}

/// Whether a batch has the data of a write.
fn absorbs<M: Mark>(batch: &OutsideWrite, write: &OutsideWrite) -> bool {
    let marks = M::all_of(write);
    batch.route() == write.route() && !marks.is_empty() && marks.is_subset(&M::all_of(batch))
}

/// An effect without data, whose route is the intent of a write.
fn reduced<M: Mark>(original: &OutsideWrite) -> OutsideWrite {
    let write =
        Write { role: Role::Effect, parameters: [].into(), object: None, ..original.write.clone() };
    let row = vec![(intent::<M>(original), String::new())];
    OutsideWrite { write, row, call: None, ..original.clone() }
}
