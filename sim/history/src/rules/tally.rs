//! Counts the writes to some data per work, in a run and in its reference.
//!
//! For example, the job of order 1 fails before its `INCRBY`, and that of order 2 makes its own twice. Both runs have two
//! such commands, but the run lacks one of order 1, and has a further one of order 2.
//!
//! A write whose owner is not known stands for any of its kind, so such counts can still cancel.

use std::collections::BTreeMap;
use std::sync::Arc;

use holdover_wire::Change;

use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::SiteName;
use crate::rows::{RowWrite, TableDifference, kinds};
use crate::text::group;
use crate::work::{Owner, Relation};

/// What two writes must share to stand for each other.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Statement(kinds::Kind),
    /// A write to a SQLite file shows only the columns that have changed, so just its role and its label count.
    Change(Arc<str>, String),
    Call(SiteName),
}

impl Kind {
    fn of(act: usize, history: &History, baseline: &Baseline) -> Self {
        match history.acts()[act].row_write.map(|write| &history.row_writes[write]) {
            Some(write) if write.call.is_some() => {
                Self::Statement(baseline.write_kinds.kind(write))
            }
            Some(write) => Self::Change(Arc::clone(&write.writer.role), write.label.clone()),
            None => Self::Call(history.operations[act].site_name()),
        }
    }
}

/// An act of the run, and the act of the reference that it makes or repeats.
#[derive(Clone, Copy)]
pub(crate) struct Pair {
    pub(crate) own: usize,
    pub(crate) usual: usize,
}

/// The writes to some data.
#[derive(Clone, Default)]
pub(crate) struct Tally {
    /// Those that both have.
    pub(crate) made: Vec<Pair>,
    /// The acts of the reference that their work makes less often in the run.
    pub(crate) lacking: Vec<usize>,
    /// Those that their work makes more often.
    pub(crate) further: Vec<Pair>,
    /// The acts of the run that their work never makes in the reference, such as a refund.
    pub(crate) novel: Vec<usize>,
    /// Whether a doubtful owner has decided which writes are `made`.
    pub(crate) is_guessed: bool,
}

impl Tally {
    /// `acts` are the writes of the run and those of the reference, each in order.
    pub(crate) fn of(
        [run, reference]: [&History; 2],
        [own_acts, usual_acts]: [Vec<usize>; 2],
        baseline: &Baseline,
    ) -> Self {
        let works = reference.works();
        let relation =
            |owner: &Owner, usual: usize| match owner.known().zip(works.owners[usual].known()) {
                _ if works.all.len() <= 1 => Relation::Same,
                Some((own, usual)) if works.overlap(own, usual) => Relation::Same,
                Some(_) => Relation::Apart,
                None => Relation::Uncertain,
            };
        let mut counterparts = BTreeMap::new();
        let mut owner_of = |act: usize| {
            let owner = &run.works().owners[act];
            let counterpart = counterparts.entry(owner.known());
            counterpart.or_insert_with(|| works.counterpart(owner, run.works())).clone()
        };
        let mut usual_kinds = group(usual_acts, |act| Kind::of(*act, reference, baseline));
        let mut tally = Self::default();
        for (kind, acts) in group(own_acts, |act| Kind::of(*act, run, baseline)) {
            let models = usual_kinds.remove(&kind).unwrap_or_default();
            let mut unmade = models.clone();
            let mut left: Vec<_> = acts.into_iter().map(|act| (act, owner_of(act))).collect();
            for wanted in [Relation::Same, Relation::Uncertain] {
                left.retain(|(own, owner)| {
                    let place = unmade.iter().position(|usual| relation(owner, *usual) == wanted);
                    let Some(place) = place else { return true };
                    tally.made.push(Pair { own: *own, usual: unmade.remove(place) });
                    tally.is_guessed |= wanted == Relation::Uncertain;
                    false
                });
            }
            for (own, owner) in left {
                let nearest = models.iter().rev().map(|usual| (relation(&owner, *usual), *usual));
                match nearest.min_by_key(|(relation, _)| *relation) {
                    Some((Relation::Apart, _)) | None => tally.novel.push(own),
                    Some((_, usual)) => tally.further.push(Pair { own, usual }),
                }
            }
            tally.lacking.extend(unmade);
        }
        tally.lacking.extend(usual_kinds.into_values().flatten());
        tally
    }

    /// The writes that add rows to a table.
    pub(crate) fn of_insertions(
        table: &TableDifference,
        sides: [&History; 2],
        baseline: &Baseline,
    ) -> Self {
        let is_insertion = |write: &RowWrite| {
            write.access.change == Change::Add && write.goes_to(&table.role, &table.path)
        };
        Self::of_row_writes(sides, baseline, is_insertion)
    }

    /// Some of the writes to tables.
    pub(crate) fn of_row_writes(
        sides: [&History; 2],
        baseline: &Baseline,
        is_wanted: impl Fn(&RowWrite) -> bool,
    ) -> Self {
        let acts = sides.map(|history| {
            let has_write = |act: &usize| history.writes_of_act(*act).iter().any(&is_wanted);
            (0..history.acts().len()).filter(has_write).collect()
        });
        Self::of(sides, acts, baseline)
    }

    /// Whether both runs show the request behind each write that is `made`. Otherwise an offset may go unseen.
    pub(crate) fn knows_requests(&self, [run, reference]: [&History; 2]) -> bool {
        self.made.iter().all(|pair| {
            run.works().knows_request(pair.own) && reference.works().knows_request(pair.usual)
        })
    }

    /// Whether a work lacks a write at a site at which another has a further one, so that their counts cancel.
    pub(crate) fn has_offset(&self, reference: &History) -> bool {
        let site = |act: usize| reference.acts()[act].site;
        self.further
            .iter()
            .any(|pair| self.lacking.iter().any(|act| site(*act) == site(pair.usual)))
    }
}
