//! Judges like items together.
//!
//! Comparisons mask ids, so they cannot say which of two like items is missing. Such items form a *class*, and the
//! failed works cover as many as they own there. An amount that several works share must be the experiment's.
//! Without an experiment, it must be off by just the amounts of the failed works.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::rc::Rc;

use super::item::{Form, Item, Lack, Place};
use super::{Cover, Judge, Reading};
use crate::history::History;
use crate::rules::numbers::{Numbers, are_equal};
use crate::text::{Words, common, group, has_digit};
use crate::work::{ID_CHARS_MIN, Origin, Owner, Relation, WorkId, marks};

/// The sums of amounts multiply with each write, so a total that needs more leaves a doubt.
const SUMS_MAX: usize = 4_096;

/// The reference's items in one place, by their classes.
pub(super) struct Classes {
    /// The words that tell items apart in any run.
    telling: Words,
    members: BTreeMap<Words, Vec<Item>>,
}

/// How many of the items that a run lacks in one class are covered.
struct Quota {
    own_count: usize,
    /// Those and the doubtful ones.
    possible_count: usize,
}

impl Quota {
    /// The cover of an item, if this many have a better claim.
    fn cover(&self, place: usize) -> Cover {
        if place < self.own_count {
            Cover::Own
        } else if place < self.possible_count {
            Cover::Doubtful
        } else {
            Cover::None
        }
    }
}

impl Judge<'_> {
    /// Hands the covers that the ended works have in the class of `model` to the items that the run lacks there.
    pub(super) fn judge_class(&self, reading: &Reading, model: &Item) {
        let classes = self.classes(&model.place);
        let class = &model.words() & &classes.telling;
        let is_member = |lack: &&Lack| {
            lack.item.place == model.place && &lack.item.words() & &classes.telling == class
        };
        let unlisted = Lack { item: model.clone(), form: Form::OtherValue };
        let mut lacking: Vec<_> = self.lacks().iter().filter(is_member).collect();
        if lacking.iter().all(|lack| lack.item != *model) {
            lacking.push(&unlisted);
        }
        let is_replaced = |lack: &Lack| {
            self.notices.iter().any(|notice| notice.replaces.as_ref() == Some(&lack.item))
        };
        lacking.sort_by_cached_key(|lack| (!is_replaced(lack), self.relation(&lack.item, reading)));
        let members = classes.members.get(&class).map_or(&[][..], Vec::as_slice);
        let mut quota = self.quota_of_owners(members, &lacking, reading);
        let has_amount = lacking.iter().any(|lack| matches!(lack.form, Form::OtherAmount(_)));
        let needs_experiment = lacking.len() > quota.own_count || has_amount;
        let dependents = if needs_experiment { self.dependents(reading) } else { None };
        let dependents: Option<Vec<_>> =
            dependents.map(|all| all.iter().filter(is_member).collect());
        self.correct(&mut quota, model, &lacking, dependents.as_ref().map(Vec::len), reading);
        for (place, lack) in lacking.into_iter().enumerate() {
            let cover =
                self.cover_of_amount(lack, quota.cover(place), dependents.as_deref(), reading);
            reading.covers.borrow_mut().insert(lack.item.clone(), cover);
        }
    }

    /// What the model of work says about the `members` of a class.
    fn quota_of_owners(&self, members: &[Item], lacking: &[&Lack], reading: &Reading) -> Quota {
        let relations: Vec<_> = members.iter().map(|item| self.relation(item, reading)).collect();
        let count_up_to =
            |limit: Relation| relations.iter().filter(|relation| **relation <= limit).count();
        let replaced = self.notices.iter().filter_map(|notice| notice.replaces.as_ref());
        let replaced_count =
            replaced.filter(|item| lacking.iter().any(|lack| lack.item == **item)).count();
        Quota {
            own_count: count_up_to(Relation::Same).max(replaced_count),
            possible_count: count_up_to(Relation::Uncertain),
        }
    }

    /// Corrects a quota by the number of items that the experiment lacks in the class, if one was made.
    fn correct(
        &self,
        quota: &mut Quota,
        model: &Item,
        lacking: &[&Lack],
        dependent_count: Option<usize>,
        reading: &Reading,
    ) {
        let are_absent = lacking.iter().all(|lack| lack.form == Form::Nothing);
        let Some(count) = dependent_count else {
            // The request that has made a row, such as a sign-up, is only a guess for its later updates.
            if !are_absent && self.is_of_other_origin(model, reading, Ordering::Less) {
                quota.possible_count = lacking.len();
            }
            return;
        };
        // A failure may also change a value that its request leaves alone, such as a count of errors.
        if are_absent {
            quota.possible_count = quota.possible_count.min(count);
        }
        if are_absent && self.is_of_other_origin(model, reading, Ordering::Greater) {
            // It needs the failed request, but perhaps only the part of that which has succeeded.
            quota.possible_count = count;
        } else if !self.has_failed_job(reading) {
            quota.own_count = quota.own_count.max(count);
        }
    }

    /// The cover of an item that differs only in amounts. Any other keeps the `cover` of its place.
    fn cover_of_amount(
        &self,
        lack: &Lack,
        cover: Cover,
        dependents: Option<&[&Lack]>,
        reading: &Reading,
    ) -> Cover {
        let Form::OtherAmount(growths) = &lack.form else { return cover };
        let is_right = match dependents {
            Some(all) => is_explained(growths, all, self.has_failed_job(reading)),
            None => self.has_wrong_total(&lack.item, growths, reading).then_some(false),
        };
        match (is_right, self.lacks_write_of_another(&lack.item, reading)) {
            (Some(true), _) => Cover::Own,
            (_, Some(true)) if dependents.is_some() || cover != Cover::Doubtful => Cover::None,
            (Some(false), _) => Cover::Doubtful,
            // The number may follow from the failure, as that of the next invoice does.
            (None, Some(_)) => cover.min(Cover::Doubtful),
            (None, None) => cover,
        }
    }

    /// Whether other work also writes one of an item's numbers, and no amounts of the ended works add up to its growth.
    fn has_wrong_total(
        &self,
        item: &Item,
        growths: &BTreeMap<String, f64>,
        reading: &Reading,
    ) -> bool {
        // The number may itself be the state of failure.
        if self.notices.iter().any(|notice| notice.replaces.as_ref() == Some(item)) {
            return false;
        }
        let works = self.reference.works();
        growths.iter().any(|(name, growth)| {
            let writers = match item.place {
                Place::Table(_) => item.setters(name, self.reference),
                Place::Route(_) | Place::Field(..) => item.writers(self.reference),
            };
            let (others, ended): (Vec<_>, Vec<_>) = writers.into_iter().partition(|act| {
                works.relation(&works.owners[*act], &reading.ended) == Relation::Apart
            });
            !others.is_empty()
                && !sums(&ended, self.reference).iter().any(|sum| are_equal(*sum, growth.abs()))
        })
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
        let mut all = self.shared.classes.borrow_mut();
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
}

/// The amounts by which some of these writes may move a number. Each counts one, or has an amount of its own or of its request.
fn sums(acts: &[usize], reference: &History) -> Vec<f64> {
    let works = reference.works();
    let mut sums = vec![0.0];
    for act in acts {
        let is_source = |call: usize| {
            let mut owners = works.owners[*act].known().into_iter().flatten();
            owners.any(|work| {
                works.all[works.all[*work].parent.unwrap_or(*work)].calls.contains(&call)
            })
        };
        let requests = reference.requests.iter().filter(|request| is_source(request.call));
        let tokens = requests.flat_map(|request| &request.tokens);
        let mut amounts = Numbers::of(*act, reference).unwrap_or_default().operands;
        amounts.extend(tokens.filter_map(|word| word.parse::<f64>().ok()).chain([0.0, 1.0]));
        sums = sums
            .iter()
            .flat_map(|sum| amounts.iter().map(move |amount| sum + amount.abs()))
            .collect();
        sums.sort_by(f64::total_cmp);
        sums.dedup();
        sums.truncate(SUMS_MAX);
    }
    sums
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
