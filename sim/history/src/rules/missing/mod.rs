//! The one judge of what a run lacks, be it an effect, a row, a key, a file or a part of an answer.
//!
//! A [`Notice`] covers only the missing part of its own work. For example, order 701 says `failed`, and the labels of
//! 701 and 702 are both missing. The first is covered, and the second is not.
//!
//! The model of work says whose an item is in the reference. Unless that covers it, an experiment decides:
//! a reference without the failed requests lacks exactly what depends on them.
//!
//! Like items are judged together, as a [class]. A row that the run has too is also judged by its [columns].

pub(crate) mod calls;
mod class;
mod columns;
mod item;
mod notice;

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use self::class::Classes;
pub(crate) use self::item::Item;
use self::item::{Lack, Place, lacks};
pub use self::notice::Notice;
use crate::baseline::Baseline;
use crate::history::History;
use crate::text::group;
use crate::work::{Owner, Relation, WorkId};

/// Each may cost two runs, so notices that allow more leave a doubt.
const READINGS_MAX: usize = 6;

/// Whether the notices excuse an item. The mildest comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Cover {
    Own,
    /// It may belong to work that has given up.
    Doubtful,
    None,
}

/// Repeats a reference without the clients' calls with these indices, if that is possible.
pub type Experiment<'a> = &'a dyn Fn(&[usize]) -> Option<Arc<History>>;

/// One answer to the question of which works of the reference have given up.
struct Reading {
    ended: BTreeSet<WorkId>,
    /// A reference without their requests, and what that lacks.
    experiment: OnceCell<Option<Arc<History>>>,
    dependents: OnceCell<Option<Vec<Lack>>>,
    covers: RefCell<BTreeMap<Item, Cover>>,
}

impl Reading {
    fn of(ended: BTreeSet<WorkId>) -> Self {
        Self {
            ended,
            experiment: OnceCell::new(),
            dependents: OnceCell::new(),
            covers: RefCell::default(),
        }
    }
}

/// What does not depend on the notices.
#[derive(Default)]
struct Shared {
    lacks: OnceCell<Vec<Lack>>,
    classes: RefCell<BTreeMap<Place, Rc<Classes>>>,
}

pub(crate) struct Judge<'a> {
    run: &'a History,
    reference: &'a History,
    baseline: &'a Baseline,
    notices: Vec<Notice>,
    experiment: Experiment<'a>,
    shared: Rc<Shared>,
    /// The works of the notices whose owners are known.
    certain: Reading,
    /// Those and the possible works of the other notices. `None` if there are no others.
    possible: Option<Vec<Reading>>,
    /// Whether those have a work for which only a guessed notice speaks.
    needs_guess: bool,
}

impl<'a> Judge<'a> {
    pub(crate) fn new(
        [run, reference]: [&'a History; 2],
        baseline: &'a Baseline,
        notices: &[Notice],
        experiment: Experiment<'a>,
    ) -> Self {
        let without_notices = Self {
            run,
            reference,
            baseline,
            notices: Vec::new(),
            experiment,
            shared: Rc::default(),
            certain: Reading::of(BTreeSet::new()),
            possible: None,
            needs_guess: false,
        };
        without_notices.with_further(notices)
    }

    /// The judge of the same runs that also has these notices.
    pub(crate) fn with_further(&self, further: &[Notice]) -> Self {
        let notices = [&self.notices, further].concat();
        let (ended, others) = ended_works(&notices, self.reference, self.baseline);
        let founded: Vec<_> = others.iter().copied().filter(|notice| !notice.is_guess).collect();
        let mut judge = Self {
            notices: notices.clone(),
            shared: Rc::clone(&self.shared),
            certain: Reading::of(ended),
            possible: None,
            needs_guess: work_count(&founded) < work_count(&others),
            ..*self
        };
        if !others.is_empty() {
            judge.possible = Some(judge.readings(&others));
        }
        judge
    }

    /// The run and its reference.
    pub(crate) fn sides(&self) -> [&'a History; 2] {
        [self.run, self.reference]
    }

    pub(crate) fn has_notices(&self) -> bool {
        !self.notices.is_empty()
    }

    /// The only reading that the notices allow, or else the part on which all agree.
    fn reading(&self) -> &Reading {
        match self.possible.as_deref() {
            Some([only]) => only,
            _ => &self.certain,
        }
    }

    /// Whether an act of the reference belongs to work that has given up. One that only depends on that is apart.
    pub(crate) fn relation_to_ended(&self, act: usize) -> Relation {
        let works = self.reference.works();
        let owner = works.owners[act].known();
        let is_in = |reading: &Reading| owner.is_none_or(|own| works.overlap(own, &reading.ended));
        let may_be_in = |readings: &Vec<Reading>| readings.is_empty() || readings.iter().any(is_in);
        if !self.has_notices() {
            Relation::Apart
        } else if works.all.len() <= 1 || owner.is_some() && is_in(self.reading()) {
            Relation::Same
        } else if owner.is_none() || self.possible.as_ref().is_some_and(may_be_in) {
            Relation::Uncertain
        } else {
            Relation::Apart
        }
    }

    /// The reference that lacks exactly the work that has given up, if there is one. It may cost two runs.
    pub(crate) fn without_ended(&self) -> Option<&History> {
        let reading = self.reading();
        if self.has_failed_job(reading) { None } else { self.experiment(reading) }
    }

    /// The ways to assign works to the notices whose owners are not known.
    fn readings(&self, notices: &[&Notice]) -> Vec<Reading> {
        let works = self.reference.works();
        let count = work_count(notices);
        // A dead letter or an alert is about work that lacks something. A state may be all that its work lacks.
        let are_added = notices.iter().all(|notice| notice.replaces.is_none());
        let mut candidates = BTreeSet::new();
        let mut add = |owner: Owner| match owner {
            Owner::Known(own) | Owner::Guessed(own) => candidates.extend(own),
            Owner::Unknown => candidates.extend(0..works.all.len()),
        };
        for notice in notices {
            match works.counterpart(&notice.owner, &notice.works) {
                Owner::Unknown if are_added => {}
                owner => add(owner),
            }
        }
        if are_added {
            for lack in self.lacks() {
                add(lack.item.owner(self.reference, self.baseline));
            }
        }
        let candidates = Vec::from_iter(&candidates - &self.certain.ended);
        let selections = selections(&candidates, count.min(candidates.len()));
        let mut readings: Vec<_> =
            selections.iter().map(|some| Reading::of(some | &self.certain.ended)).collect();
        if are_added {
            let open_count = |reading: &Reading| {
                self.lacks()
                    .iter()
                    .filter(|lack| self.cover_in(reading, &lack.item) != Cover::Own)
                    .count()
            };
            readings.truncate(READINGS_MAX);
            let whole = readings.iter().position(|reading| open_count(reading) == 0);
            let best = whole
                .or_else(|| (0..readings.len()).min_by_key(|place| open_count(&readings[*place])));
            return Vec::from_iter(best.map(|place| readings.swap_remove(place)));
        }
        if readings.len() > READINGS_MAX { Vec::new() } else { readings }
    }

    /// Judges an item of the reference that the run lacks.
    pub(crate) fn cover(&self, item: &Item) -> Cover {
        if self.notices.is_empty() {
            return Cover::None;
        }
        let cover = self.cover_in(&self.certain, item);
        let Some(readings) = self.possible.as_ref().filter(|_| cover != Cover::Own) else {
            return cover;
        };
        let is_covered = |reading: &Reading| self.cover_in(reading, item) == Cover::Own;
        if !self.needs_guess && !readings.is_empty() && readings.iter().all(is_covered) {
            Cover::Own
        } else {
            Cover::Doubtful
        }
    }

    /// Judges an item that only the run has, and that shows unfinished work, such as a job in its queue.
    pub(crate) fn cover_rest(&self, item: &Item) -> Cover {
        let works = self.run.works();
        let owner = item.owner(self.run, self.baseline);
        let relations = self.notices.iter().map(|notice| {
            works.relation_between(&owner, &works.counterpart(&notice.owner, &notice.works))
        });
        relations.min().map_or(Cover::None, cover_of)
    }

    fn cover_in(&self, reading: &Reading, item: &Item) -> Cover {
        if !reading.covers.borrow().contains_key(item) {
            self.judge_class(reading, item);
        }
        reading.covers.borrow()[item]
    }

    /// Whether only one of a request's jobs has given up. The experiment leaves out all of them.
    fn has_failed_job(&self, reading: &Reading) -> bool {
        reading.ended.iter().any(|work| self.reference.works().all[*work].parent.is_some())
    }

    /// The reference without the requests of the ended works.
    fn experiment<'b>(&self, reading: &'b Reading) -> Option<&'b History> {
        let made = reading.experiment.get_or_init(|| {
            let all = &self.reference.works().all;
            let requests =
                reading.ended.iter().map(|work| &all[all[*work].parent.unwrap_or(*work)].calls);
            if reading.ended.is_empty() || requests.clone().any(Vec::is_empty) {
                return None;
            }
            (self.experiment)(&requests.flatten().copied().collect::<Vec<_>>())
        });
        made.as_deref()
    }

    fn dependents<'b>(&self, reading: &'b Reading) -> Option<&'b [Lack]> {
        let dependents = reading
            .dependents
            .get_or_init(|| Some(lacks(self.experiment(reading)?, self.reference, self.baseline)));
        dependents.as_deref()
    }

    fn lacks(&self) -> &[Lack] {
        self.shared.lacks.get_or_init(|| lacks(self.run, self.reference, self.baseline))
    }
}

/// Keeps the items that are covered least, and returns their cover.
pub(crate) fn keep_worst<T>(items: &mut Vec<T>, cover: impl Fn(&T) -> Cover) -> Cover {
    let covers: Vec<_> = items.iter().map(cover).collect();
    let worst = covers.iter().copied().max().unwrap_or(Cover::Own);
    let mut covers = covers.into_iter();
    items.retain(|_| covers.next() == Some(worst));
    worst
}

/// The works that the notices with known owners have ended, and the notices that need a guess.
fn ended_works<'a>(
    notices: &'a [Notice],
    reference: &History,
    baseline: &Baseline,
) -> (BTreeSet<WorkId>, Vec<&'a Notice>) {
    let mut known = Vec::new();
    let mut others = Vec::new();
    for notice in notices {
        match notice.owner_in(reference, baseline) {
            Owner::Known(works) => known.push((notice, works)),
            Owner::Guessed(_) | Owner::Unknown => others.push(notice),
        }
    }
    let mut ended: BTreeSet<_> = known.iter().flat_map(|(_, works)| works).copied().collect();
    // A request has failed as a whole only if a state of its own says so.
    let batches: Vec<_> =
        ended.iter().filter_map(|work| reference.works().all[*work].parent).collect();
    let states: Vec<_> = known.iter().filter(|(notice, _)| notice.replaces.is_some()).collect();
    ended.retain(|work| {
        !batches.contains(work) || states.iter().any(|(_, works)| works.contains(work))
    });
    // One failure may leave a state, a line in a log and an alert.
    others.retain(|notice| {
        let count = notices.iter().filter(|other| other.place() == notice.place()).count();
        count > ended.len() || notice.replaces.is_some() && states.is_empty()
    });
    (ended, others)
}

/// The least number of works that some notices are about.
fn work_count(notices: &[&Notice]) -> usize {
    group(notices, |notice| notice.place()).values().map(Vec::len).max().unwrap_or(0)
}

fn cover_of(relation: Relation) -> Cover {
    match relation {
        Relation::Same => Cover::Own,
        Relation::Uncertain => Cover::Doubtful,
        Relation::Apart => Cover::None,
    }
}

/// The ways to choose `count` of the works, or just over [`READINGS_MAX`] of those.
fn selections(works: &[WorkId], count: usize) -> Vec<BTreeSet<WorkId>> {
    if count == 0 {
        return vec![BTreeSet::new()];
    }
    let all = (0..=works.len() - count).flat_map(|place| {
        let rests = selections(&works[place + 1..], count - 1).into_iter();
        rests.map(move |rest| &rest | &[works[place]].into())
    });
    all.take(READINGS_MAX + 1).collect()
}
