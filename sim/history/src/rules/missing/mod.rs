//! The one judge of what a run lacks, be it an effect, a row, a key, a file or a part of an answer.
//!
//! A [`Notice`] covers only the missing part of its own work. For example, order 701 says `failed`, and the labels of
//! 701 and 702 are both missing. The first is covered, and the second is not.
//!
//! The model of work says whose an item is in the reference. Unless that covers it, an experiment decides:
//! a reference without the failed requests lacks exactly what depends on them.
//!
//! Comparisons mask ids, so they cannot say which of two like items is missing. Such items form a *class*, and the
//! failed works cover as many as they own there. An amount that several works share must be the experiment's.

pub(crate) mod calls;
mod item;
mod notice;

use std::cell::{OnceCell, RefCell};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

pub(crate) use self::item::Item;
use self::item::{Form, Lack, Place, lacks};
pub use self::notice::Notice;
use crate::baseline::Baseline;
use crate::history::History;
use crate::text::{Words, common, group, has_digit};
use crate::work::{ID_CHARS_MIN, Origin, Owner, Relation, WorkId, marks};

/// Each may cost two runs, so notices that allow more leave a question.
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
    /// What a reference without their requests lacks.
    dependents: OnceCell<Option<Vec<Lack>>>,
    covers: RefCell<BTreeMap<Item, Cover>>,
}

impl Reading {
    fn of(ended: BTreeSet<WorkId>) -> Self {
        Self { ended, dependents: OnceCell::new(), covers: RefCell::default() }
    }
}

/// The reference's items in one place, by their classes.
struct Classes {
    /// The words that tell items apart in any run.
    telling: Words,
    members: BTreeMap<Words, Vec<Item>>,
}

pub(crate) struct Judge<'a> {
    run: &'a History,
    reference: &'a History,
    baseline: &'a Baseline,
    notices: &'a [Notice],
    experiment: Experiment<'a>,
    lacks: Vec<Lack>,
    classes: RefCell<BTreeMap<Place, Rc<Classes>>>,
    /// The works of the notices whose owners are known.
    certain: Reading,
    /// Those and the possible works of the other notices. `None` if there are no others.
    possible: Option<Vec<Reading>>,
}

impl<'a> Judge<'a> {
    pub(crate) fn new(
        [run, reference]: [&'a History; 2],
        baseline: &'a Baseline,
        notices: &'a [Notice],
        experiment: Experiment<'a>,
    ) -> Self {
        let owner = |notice: &Notice| notice.owner_in(reference, baseline);
        let (known, mut others): (Vec<_>, Vec<_>) =
            notices.iter().partition(|notice| owner(notice).known().is_some());
        let mut ended: BTreeSet<_> =
            known.iter().flat_map(|notice| owner(notice).candidates()).collect();
        // A request has failed as a whole only if a state of its own says so.
        let batches: Vec<_> =
            ended.iter().filter_map(|work| reference.works().all[*work].parent).collect();
        ended.retain(|work| {
            let is_own_state = |notice: &&Notice| {
                notice.replaces.is_some() && owner(notice).candidates().contains(work)
            };
            !batches.contains(work) || known.iter().any(is_own_state)
        });
        // One failure may leave a state, a line in a log and an alert.
        others.retain(|notice| {
            let count = notices.iter().filter(|other| other.place() == notice.place()).count();
            let is_new_state =
                notice.replaces.is_some() && known.iter().all(|other| other.replaces.is_none());
            count > ended.len() || is_new_state
        });
        let mut judge = Self {
            run,
            reference,
            baseline,
            notices,
            experiment,
            lacks: if notices.is_empty() { Vec::new() } else { lacks(run, reference, baseline) },
            classes: RefCell::default(),
            certain: Reading::of(ended),
            possible: None,
        };
        if !others.is_empty() {
            judge.possible = Some(judge.readings(&others));
        }
        judge
    }

    /// The ways to assign works to the notices whose owners are not known.
    fn readings(&self, notices: &[&Notice]) -> Vec<Reading> {
        let works = self.reference.works();
        let count =
            group(notices, |notice| notice.place()).values().map(Vec::len).max().unwrap_or(0);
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
            for lack in &self.lacks {
                add(lack.item.owner(self.reference, self.baseline));
            }
        }
        let candidates = Vec::from_iter(&candidates - &self.certain.ended);
        let selections = selections(&candidates, count.min(candidates.len()));
        let mut readings: Vec<_> =
            selections.iter().map(|some| Reading::of(some | &self.certain.ended)).collect();
        if are_added {
            let open_count = |reading: &Reading| {
                self.lacks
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
        if !readings.is_empty() && readings.iter().all(is_covered) {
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

    /// Hands the covers that the ended works have in the class of `model` to the items that the run lacks there.
    fn judge_class(&self, reading: &Reading, model: &Item) {
        let classes = self.classes(&model.place);
        let class = &model.words() & &classes.telling;
        let is_member = |lack: &&Lack| {
            lack.item.place == model.place && &lack.item.words() & &classes.telling == class
        };
        let unlisted = Lack { item: model.clone(), form: Form::OtherValue };
        let mut lacking: Vec<_> = self.lacks.iter().filter(is_member).collect();
        if lacking.iter().all(|lack| lack.item != *model) {
            lacking.push(&unlisted);
        }
        let is_replaced = |lack: &Lack| {
            self.notices.iter().any(|notice| notice.replaces.as_ref() == Some(&lack.item))
        };
        lacking.sort_by_cached_key(|lack| (!is_replaced(lack), self.relation(&lack.item, reading)));
        let members = classes.members.get(&class).into_iter().flatten();
        let relations: Vec<_> = members.map(|item| self.relation(item, reading)).collect();
        let count_up_to =
            |limit: Relation| relations.iter().filter(|relation| **relation <= limit).count();
        let replaced = self.notices.iter().filter_map(|notice| notice.replaces.as_ref());
        let replaced_count =
            replaced.filter(|item| lacking.iter().any(|lack| lack.item == **item)).count();
        let mut own_count = count_up_to(Relation::Same).max(replaced_count);
        let mut possible_count = count_up_to(Relation::Uncertain);
        let has_amount = lacking.iter().any(|lack| matches!(lack.form, Form::OtherAmount(_)));
        let dependents =
            if lacking.len() > own_count || has_amount { self.dependents(reading) } else { None };
        let dependents: Option<Vec<_>> =
            dependents.map(|all| all.iter().filter(is_member).collect());
        let are_absent = lacking.iter().all(|lack| lack.form == Form::Nothing);
        if let Some(count) = dependents.as_ref().map(Vec::len) {
            // A failure may also change a value that its request leaves alone, such as a count of errors.
            possible_count = if are_absent { possible_count.min(count) } else { possible_count };
            if are_absent && self.is_of_other_origin(model, reading, Ordering::Greater) {
                // It needs the failed request, but perhaps only the part of that which has succeeded.
                possible_count = count;
            } else if !self.has_failed_job(reading) {
                own_count = own_count.max(count);
            }
        } else if !are_absent && self.is_of_other_origin(model, reading, Ordering::Less) {
            // The request that has made a row, such as a sign-up, is only a guess for its later updates.
            possible_count = lacking.len();
        }
        for (place, lack) in lacking.into_iter().enumerate() {
            let mut cover = match place {
                _ if place < own_count => Cover::Own,
                _ if place < possible_count => Cover::Doubtful,
                _ => Cover::None,
            };
            if let Form::OtherAmount(growths) = &lack.form {
                let is_right = dependents
                    .as_ref()
                    .and_then(|all| is_explained(growths, all, self.has_failed_job(reading)));
                cover = match (is_right, self.lacks_write_of_another(&lack.item, reading)) {
                    (Some(true), _) => Cover::Own,
                    (_, Some(true)) if dependents.is_some() || cover != Cover::Doubtful => {
                        Cover::None
                    }
                    (Some(false), _) => Cover::Doubtful,
                    // The number may follow from the failure, as that of the next invoice does.
                    (None, Some(_)) => cover.min(Cover::Doubtful),
                    (None, None) => cover,
                };
            }
            reading.covers.borrow_mut().insert(lack.item.clone(), cover);
        }
    }

    /// Whether only one of a request's jobs has given up. The experiment leaves out all of them.
    fn has_failed_job(&self, reading: &Reading) -> bool {
        reading.ended.iter().any(|work| self.reference.works().all[*work].parent.is_some())
    }

    /// Whether an item's known owners are requests of another origin than the ended works, and in this order to them.
    fn is_of_other_origin(&self, item: &Item, reading: &Reading, order: Ordering) -> bool {
        let all = &self.reference.works().all;
        let is_other = |own: &WorkId| {
            matches!(all[*own].origin, Origin::Request(_))
                && reading
                    .ended
                    .iter()
                    .all(|work| own.cmp(work) == order && all[*own].origin != all[*work].origin)
        };
        item.owner(self.reference, self.baseline)
            .known()
            .is_some_and(|works| works.iter().all(is_other))
    }

    /// A word tells items apart if the clients of both runs have sent it, or if it is no number and never varies.
    fn classes(&self, place: &Place) -> Rc<Classes> {
        let Self { run, reference, baseline, .. } = *self;
        let mut all = self.classes.borrow_mut();
        let classes = all.entry(place.clone()).or_insert_with(|| {
            let words = |run: &History| {
                Item::all(place, run, baseline).iter().flat_map(Item::words).collect()
            };
            let mut telling = common(baseline.runs.iter().map(|run| words(run)));
            telling.retain(|word| {
                !has_digit(word) && !run.replicas.iter().any(|name| name.starts_with(word))
            });
            telling.extend(&run.sent_words() & &reference.sent_words());
            telling.extend(marks::among(&words(reference)));
            telling.retain(|word| word.len() >= ID_CHARS_MIN);
            let members =
                group(Item::all(place, reference, baseline), |item| &item.words() & &telling);
            Rc::new(Classes { telling, members })
        });
        Rc::clone(classes)
    }

    /// An item belongs to each work that has written it.
    fn relation(&self, item: &Item, reading: &Reading) -> Relation {
        let works = self.reference.works();
        let writers = item.writers(self.reference);
        let mut owners: Vec<_> = writers.iter().map(|act| works.owners[*act].clone()).collect();
        // A request has added the rows of all its jobs.
        let of_job = |owner: &Owner| {
            owner.known().into_iter().flatten().any(|work| works.all[*work].parent.is_some())
        };
        if owners.iter().any(of_job) {
            owners.retain(of_job);
        }
        if owners.iter().all(|owner| owner.known().is_none()) {
            owners = vec![item.named_owner(self.reference, self.baseline)];
        }
        let relations = owners.iter().map(|owner| works.relation(owner, &reading.ended));
        let mut replaced = self.notices.iter().filter_map(|notice| notice.replaces.as_ref());
        match relations.min().unwrap_or(Relation::Uncertain) {
            Relation::Uncertain if replaced.any(|state| state.shares_record(item)) => {
                Relation::Same
            }
            relation => relation,
        }
    }

    /// Whether works that have not given up have made a write to an item less often than in the reference. `None` if
    /// its writes are not seen.
    fn lacks_write_of_another(&self, item: &Item, reading: &Reading) -> Option<bool> {
        let Self { run, reference, .. } = *self;
        let writers = item.writers(reference);
        let works = reference.works();
        let is_owed =
            |act: &usize| works.relation(&works.owners[*act], &reading.ended) == Relation::Apart;
        let is_short = |act: usize| {
            let owed = reference.writes_like(reference, act).filter(is_owed);
            run.writes_like(reference, act).count() < owed.count()
        };
        let sites =
            group(writers.iter().copied().filter(is_owed), |act| reference.acts()[*act].site);
        (!writers.is_empty()).then(|| sites.values().any(|acts| is_short(acts[0])))
    }

    fn dependents<'b>(&self, reading: &'b Reading) -> Option<&'b [Lack]> {
        let dependents = reading.dependents.get_or_init(|| {
            let all = &self.reference.works().all;
            let requests =
                reading.ended.iter().map(|work| &all[all[*work].parent.unwrap_or(*work)].calls);
            if requests.clone().any(Vec::is_empty) {
                return None;
            }
            let calls: Vec<_> = requests.flatten().copied().collect();
            Some(lacks(&*(self.experiment)(&calls)?, self.reference, self.baseline))
        });
        dependents.as_deref()
    }
}

/// Whether some amounts have the `growths` that they have without the failed requests, or less if only a part of those
/// has failed. `None` if the experiment has changed none of them.
fn is_explained(
    growths: &BTreeMap<String, f64>,
    dependents: &[&Lack],
    has_part_failed: bool,
) -> Option<bool> {
    /// The difference of two decimal amounts is not exact in binary.
    const TOLERANCE: f64 = 1e-9;
    let least_share = if has_part_failed { 0.0 } else { 1.0 - TOLERANCE };
    let results = dependents.iter().filter_map(|dependent| {
        let Form::OtherAmount(usual) = &dependent.form else { return None };
        let shares = growths.iter().filter_map(|(name, growth)| Some(growth / usual.get(name)?));
        shares.map(|share| (least_share..=1.0 + TOLERANCE).contains(&share)).min()
    });
    results.max()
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
