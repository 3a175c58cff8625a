//! Brings the numbers of keys, files and answers before the [judge of doubled amounts](crate::rules::doubled).
//!
//! The commands that have changed a key are seen. For a file or an answer, any write that has its difference stands in.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use super::weight::{Scale, Weight};
use super::{StateBreach, StateViolation};
use crate::baseline::Baseline;
use crate::history::History;
use crate::rules::doubled::{Amount, Doubling, possible_offset, shared_amounts};
use crate::rules::missing::{Item, Judge};
use crate::rules::numbers::{Numbers, are_equal};
use crate::rules::tally::{Pair, Tally};
use crate::state::layout::Precision;
use crate::state::writes::at_steady_sites;
use crate::state::{CollectionId, Difference, FieldDifference, PRESENCE, SIZE, State, Value};
use crate::work::Relation;

pub(super) struct Amounts<'a> {
    scale: &'a Scale<'a>,
    judge: &'a Judge<'a>,
    writes: &'a SteadyWrites<'a>,
    /// How the run differs from the reference without the failed requests.
    against_experiment: OnceCell<Vec<Difference>>,
}

impl<'a> Amounts<'a> {
    pub(super) fn new(
        scale: &'a Scale<'a>,
        judge: &'a Judge<'a>,
        writes: &'a SteadyWrites<'a>,
    ) -> Self {
        Self { scale, judge, writes, against_experiment: OnceCell::new() }
    }

    /// The most certain of a collection's doubled numbers, as a violation of its own.
    pub(super) fn doubled(
        &self,
        Difference { id, fields, .. }: &Difference,
    ) -> Option<StateViolation> {
        let fields = fields.iter().filter(|field| field.path != PRESENCE);
        let all = fields.flat_map(|field| {
            let pairs = self.versions(id, field).into_iter();
            pairs.filter_map(|values| self.weigh(id, &field.path, values))
        });
        all.max_by_key(|violation| violation.weight)
    }

    /// The numbers that may end as in the reference only because a repeated write offsets one that failed work lacks.
    pub(super) fn offsets(&self) -> Vec<StateViolation> {
        let Scale { run, baseline, states: [own, usual], .. } = *self.scale;
        let mut all = Vec::new();
        if !self.writes.may_have_offset() {
            return all;
        }
        let calls = run.operations.iter().filter(|call| call.delivery.store.is_some());
        let stores: BTreeSet<_> =
            calls.filter_map(|call| Some(&call.peer.as_ref()?.role)).collect();
        // An answer from a store is judged there, where its writes are seen.
        let collections = own.collections.iter().filter(|(id, collection)| {
            !own.omits(id)
                && baseline.state.compares(id)
                && collection.origins.iter().all(|(role, _)| !stores.contains(role))
        });
        for (id, collection) in collections {
            for (path, values) in &collection.fields {
                if path == PRESENCE
                    || path == SIZE
                    || baseline.state.precision(id, path) != Some(&Precision::Values)
                {
                    continue;
                }
                for value in values.iter().filter(|value| value.number().is_some()) {
                    if let Some(other) = in_record(usual, id, path, value)
                        && other.text == value.text
                    {
                        all.extend(self.weigh(id, path, [value, other]));
                    }
                }
            }
        }
        all
    }

    /// Each number that only the run has, with that of its record in the reference. Generated names differ between
    /// runs, so such records are paired by the order of their numbers.
    fn versions<'b>(
        &'b self,
        id: &CollectionId,
        field: &'b FieldDifference,
    ) -> Vec<[&'b Value; 2]> {
        let [own, usual] = [&field.own, &field.usual].map(|values| {
            let mut numbers: Vec<_> =
                values.iter().filter_map(|value| Some((value.number()?, value))).collect();
            numbers.sort_by(|(number, _), (other, _)| number.total_cmp(other));
            numbers
        });
        let pairs = own.iter().enumerate().filter_map(|(place, (_, value))| {
            let by_order = || (own.len() == usual.len()).then(|| usual[place].1);
            Some([
                *value,
                in_record(self.scale.states[1], id, &field.path, value).or_else(by_order)?,
            ])
        });
        pairs.collect()
    }

    fn weigh(
        &self,
        id: &CollectionId,
        path: &str,
        values @ [own, usual]: [&Value; 2],
    ) -> Option<StateViolation> {
        let Scale { reference, baseline, sent, .. } = self.scale;
        let numbers = [own.number()?, usual.number()?];
        let items = values.map(|value| Item::value(id, path, value));
        let tally = self.tally_of_key(&items, path);
        let without = || {
            let state = baseline.state.view(self.judge.without_ended()?)?;
            in_record(&state, id, path, usual).cloned()
        };
        let doubling = if tally.is_none() && own.text == usual.text {
            let doubling = possible_offset(numbers[0], None, reference, || without()?.number())?;
            self.is_beyond_rows(id, path).then_some(doubling)
        } else {
            let tally = tally.unwrap_or_else(|| self.tally_of_step(&items[1], numbers));
            let amount = Amount { own: numbers[0], usual: numbers[1], tally, sent };
            let mut doubling = amount.doubling(self.judge, || without()?.number())?;
            // A report would call the write repeated, which a possible offset does not show.
            if amount.tally.further.is_empty() {
                doubling.write = None;
            }
            Some(doubling)
        };
        let Doubling { write, is_certain, is_against_experiment } = doubling?;
        let usual = if is_against_experiment { without()? } else { usual.clone() };
        let field = FieldDifference {
            path: path.into(),
            own: vec![own.clone()],
            usual: vec![usual],
            is_copy: false,
        };
        let names_credential = Difference::names_credential(self.scale.states, id);
        let difference =
            Difference { id: id.clone(), fields: vec![field], is_torn: false, names_credential };
        let weighed = self.scale.weigh(difference);
        Some(StateViolation {
            breach: StateBreach::Repeated,
            weight: if is_certain { weighed.weight } else { weighed.weight.min(Weight::Doubt) },
            write,
            is_against_experiment,
            ..weighed
        })
    }

    /// Whether the reference without the failed requests differs in a field, and no SQL row has that difference too.
    fn is_beyond_rows(&self, id: &CollectionId, path: &str) -> bool {
        let Some(without) = self.judge.without_ended() else { return false };
        let all = self
            .against_experiment
            .get_or_init(|| super::differences(self.scale.run, without, self.scale.baseline));
        let own = all.iter().filter(|difference| difference.id == *id);
        own.flat_map(|difference| &difference.fields).any(|field| field.path == path)
    }

    /// The commands that have changed a field of a key, apart from the fills of a cache. `None` if there are none.
    fn tally_of_key(&self, [own, usual]: &[Item; 2], path: &str) -> Option<Tally> {
        let sides @ [run, reference] = self.judge.sides();
        let mut acts = [(own, run), (usual, reference)].map(|(item, history)| {
            let mut writers = item.writers(history);
            writers.retain(|call| !history.operations[*call].fills_cache());
            writers
        });
        let field = path.rsplit('.').next().unwrap_or_default().as_bytes();
        let names_field = |side: usize, call: usize| {
            sides[side].operations[call].sent_lines().any(|line| line == field)
        };
        if acts[1].iter().any(|call| names_field(1, *call)) {
            for (side, calls) in acts.iter_mut().enumerate() {
                calls.retain(|call| names_field(side, *call));
            }
        }
        (!acts[1].is_empty()).then(|| Tally::of(sides, acts, self.scale.baseline))
    }

    /// The writes that have the difference between two numbers. Any further one counts if the number has exactly doubled.
    fn tally_of_step(&self, usual_item: &Item, [own, usual]: [f64; 2]) -> Tally {
        let [run, reference] = self.judge.sides();
        let has_step = |act: usize, history| {
            Numbers::of(act, history)
                .is_some_and(|numbers| numbers.has_operand((own - usual).abs()))
        };
        let mut tally = self.writes.tally().clone();
        if are_equal(own, 2.0 * usual) && !tally.further.iter().any(|pair| has_step(pair.own, run))
        {
            tally.further.truncate(1);
            return Tally { further: tally.further, ..Tally::default() };
        }
        tally.made.retain(|pair| has_step(pair.own, run));
        tally.further.retain(|pair| has_step(pair.own, run));
        tally.novel.retain(|act| has_step(*act, run));
        tally.lacking.retain(|act| has_step(*act, reference));
        // A record that names the work of a further write has nothing to do with the writes of others.
        let works = reference.works();
        let owner = usual_item.owner(reference, self.scale.baseline);
        let relation = |act: usize| works.relation_between(&works.owners[act], &owner);
        if tally.further.iter().any(|Pair { usual, .. }| relation(*usual) == Relation::Same) {
            tally.lacking.retain(|act| relation(*act) != Relation::Apart);
        }
        tally
    }
}

/// The writes whose number follows from the workload. They are counted once, on first use.
pub(super) struct SteadyWrites<'a> {
    run: &'a History,
    reference: &'a History,
    baseline: &'a Baseline,
    tally: OnceCell<Tally>,
}

impl<'a> SteadyWrites<'a> {
    pub(super) fn new(run: &'a History, reference: &'a History, baseline: &'a Baseline) -> Self {
        Self { run, reference, baseline, tally: OnceCell::new() }
    }

    /// Whether one work is seen to repeat a write that another lacks.
    pub(super) fn has_offset(&self) -> bool {
        self.tally().has_offset(self.reference)
    }

    /// Whether a repeated write could offset one that failed work lacks.
    pub(super) fn may_have_offset(&self) -> bool {
        !shared_amounts(self.reference).is_empty() || self.has_offset()
    }

    /// Whether only work that has given up lacks writes, and other work repeats one.
    pub(super) fn others_only_repeat(&self, judge: &Judge<'_>) -> bool {
        let Tally { lacking, further, .. } = self.tally();
        lacking.iter().all(|act| judge.relation_to_ended(*act) == Relation::Same)
            && further.iter().any(|pair| judge.relation_to_ended(pair.usual) == Relation::Apart)
    }

    fn tally(&self) -> &Tally {
        self.tally.get_or_init(|| {
            let sides = [self.run, self.reference];
            let acts = sides.map(|history| at_steady_sites(history, &self.baseline.steady_sites));
            Tally::of(sides, acts, self.baseline)
        })
    }
}

/// The only value of a field in the record of `value`.
fn in_record<'a>(
    state: &'a State,
    id: &CollectionId,
    path: &str,
    value: &Value,
) -> Option<&'a Value> {
    let mut values = state.values(id, path).iter().filter(|other| other.record == value.record);
    let first = values.next()?;
    (!path.contains("[]") && values.next().is_none()).then_some(first)
}
