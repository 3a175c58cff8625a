//! The rules for a workload whose calls have *marks*: strings that are unique to a call, and the same in every run.
//!
//! Other workloads need several fault-free runs to tell a request's data from its times and nonces. Here the marks
//! are the data, so a write's *intent* is its route and its marks. One reference is enough, which makes the same
//! calls one after another.
//!
//! For example, the call `c1` sends `POST /charges order=c1` once in the reference. A run that has this route and
//! this mark twice has repeated it, whatever the other parameters say.

mod loss;

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;

pub use self::loss::Loss;
use super::once::{exceeded, repeated_items};
use super::variants::is_retry;
use super::violation::{Breach, Doubt, Violation};
use super::{keys, stale};
use crate::baseline::{Baseline, count};
use crate::history::{History, Observed};
use crate::outside::{OutsideWrite, effects, lasting, list_item};
use crate::text::group;

/// The identity of a call.
pub trait Mark: Copy + Ord + Display {
    /// The calls whose unique strings occur in a text.
    fn all_in(text: &str) -> BTreeSet<Self>;

    /// Those that occur anywhere in a write.
    fn all_of(write: &OutsideWrite) -> BTreeSet<Self> {
        write
            .row
            .iter()
            .flat_map(|(name, value)| [name, value])
            .flat_map(|text| Self::all_in(text))
            .collect()
    }
}

/// A call of a run, and its outcome in the reference.
#[derive(Clone)]
pub struct Call<M> {
    /// Its identity.
    pub mark: M,
    /// The client that has made it.
    pub client: usize,
    /// The marks in its arguments, which may include those of earlier calls.
    pub arguments: BTreeSet<M>,
    /// The values of its arguments, as text.
    pub values: BTreeSet<String>,
    /// Whether a job makes its writes, so that they may follow a success.
    pub is_deferred: bool,
    /// The calls that had ended before it began.
    pub predecessors: BTreeSet<M>,
    /// The time of its first attempt in the run.
    pub started_ns: u64,
    /// The number of times that its client has sent it.
    pub attempts: usize,
    /// Whether its client was told that it had succeeded.
    pub has_succeeded: bool,
    /// Whether it succeeds in the reference.
    pub usually_succeeds: bool,
    /// Its writes in the reference.
    pub usual_writes: Vec<OutsideWrite>,
}

impl<M> Call<M> {
    /// Its writes that land in the reference.
    pub fn expected(&self) -> impl Iterator<Item = &OutsideWrite> {
        self.usual_writes.iter().filter(|write| write.write.has_landed())
    }
}

/// Further references for the calls of a run. Each may cost a run, so they only test a suspicion.
pub trait Experiments<M> {
    /// Some orders in which the calls may have taken effect, and whether those are all.
    fn orders(&self) -> (Vec<Vec<M>>, bool);

    /// These calls, with their outcomes in a reference that makes no others. `None` if it fails.
    fn calls(&self, order: &[M]) -> Option<Vec<Call<M>>>;
}

/// The last update of a field, and an earlier one that another call has made. Each has the index of its call.
pub struct Overwrite<'a> {
    /// The earlier update.
    pub replaced: (usize, &'a OutsideWrite),
    /// The last one.
    pub last: (usize, &'a OutsideWrite),
    /// Whether the call of the last one had ended before the other began.
    pub is_stale: bool,
}

/// The reused keys. A retry that differs only in a timestamp has the same intent, so the marks must differ.
pub fn shared_keys<M: Mark>(history: &History) -> impl Iterator<Item = [&OutsideWrite; 2]> {
    keys::reuses(history).filter(|[first, second]| M::all_of(first) != M::all_of(second))
}

/// A run and its reference. Calls are identified by their indices.
pub struct Comparison<'a, M> {
    history: &'a History,
    calls: &'a [Call<M>],
    reference: Arc<History>,
    /// The intents of each call in the reference.
    intents: Vec<BTreeSet<String>>,
}

impl<'a, M: Mark> Comparison<'a, M> {
    /// `calls` are in the order of the reference.
    pub fn new(history: &'a History, calls: &'a [Call<M>]) -> Self {
        // The reference has no operations, and pairs its compensations anew.
        let alone = |write: &OutsideWrite| OutsideWrite {
            call: None,
            is_cancelled: false,
            ..write.clone()
        };
        let writes = calls.iter().flat_map(Call::expected).map(alone).collect();
        let reference = Arc::new(History::new(Observed { writes, ..Observed::default() }));
        let intents = calls.iter().map(|call| call.usual_writes.iter().map(intent::<M>).collect());
        Self { history, calls, reference, intents: intents.collect() }
    }

    /// The calls in another reference, unless one of the successful ones has another result there.
    fn course(&self, order: &[M], experiments: &dyn Experiments<M>) -> Option<Vec<Call<M>>> {
        let calls = experiments.calls(order)?;
        let is_contradicted = |other: &Call<M>| {
            !other.has_succeeded
                && self.calls.iter().any(|call| call.mark == other.mark && call.has_succeeded)
        };
        (!calls.iter().any(is_contradicted)).then_some(calls)
    }

    /// The effects and the items of batches that have landed more often than in the reference, each after its call.
    pub fn repetitions(&self, experiments: &dyn Experiments<M>) -> Vec<(usize, Violation<'a>)> {
        let mut all = self.repetitions_in_order();
        all.retain(|(_, violation)| {
            violation.doubt != Some(Doubt::OtherCall)
                || !self.is_usual_in_other_course(violation.pair[0], experiments)
        });
        all
    }

    fn repetitions_in_order(&self) -> Vec<(usize, Violation<'a>)> {
        let mut all = self.repeated_intents(&self.history.writes, &self.reference.writes);
        all.extend(self.reworded_retries());
        all.extend(self.repeated_items());
        for (call, violation) in
            self.repeated_intents(&self.history.guessed, &self.reference.guessed)
        {
            all.push((call, Violation { doubt: Some(Doubt::Update), ..violation }));
        }
        all
    }

    /// Whether an effect lands as often in another order, or without the calls that have failed only in the run.
    fn is_usual_in_other_course(
        &self,
        effect: &OutsideWrite,
        experiments: &dyn Experiments<M>,
    ) -> bool {
        let kept = self.calls.iter().filter(|call| call.has_succeeded || !call.usually_succeeds);
        let mut orders = vec![kept.map(|call| call.mark).collect()];
        orders.extend(experiments.orders().0);
        orders.iter().filter_map(|order| self.course(order, experiments)).any(|calls| {
            let other = Comparison::new(self.history, &calls);
            let mut repeated = other.repetitions_in_order().into_iter();
            other.causes(effect).next().is_some()
                && repeated.all(|(_, violation)| violation.pair[0].route() != effect.route())
        })
    }

    fn repeated_intents(
        &self,
        own: &'a [OutsideWrite],
        usual: &[OutsideWrite],
    ) -> Vec<(usize, Violation<'a>)> {
        let classes = count(&[usual], intent::<M>);
        let mut landed = group(effects(own), |effect| intent::<M>(effect));
        let repeated = effects(usual).filter_map(|effect| {
            let intent = intent::<M>(effect);
            let alike = &landed.remove(&intent)?;
            let class = classes.get(&intent)?;
            // A reversal that the reference makes too may be an ordinary step, as the release of a payout is.
            let usual = if effect.write.reverses && alike.len() > class.count {
                class.count
            } else {
                exceeded(Some(class), alike, true)?
            };
            let doubt = self.doubt(&[effect]);
            if doubt.is_some() && alike.len() <= usual + self.count_of_refused_retries(&intent) {
                return None;
            }
            let breach = Breach::Repeated { count: alike.len(), usual };
            let violation = Violation { breach, pair: [alike[0], alike[alike.len() - 1]], doubt };
            Some((self.most_retried_cause(effect)?, violation))
        });
        repeated.collect()
    }

    /// The writes with an intent in the retries of calls that fail without faults too. The reference does not retry.
    fn count_of_refused_retries(&self, wanted: &str) -> usize {
        let refused = self.calls.iter().filter(|call| !call.usually_succeeds);
        let counts = refused.map(|call| {
            let writes = call.expected().filter(|write| intent::<M>(write) == wanted);
            writes.count() * call.attempts.saturating_sub(1)
        });
        counts.sum()
    }

    /// A retry whose rewording has lost a mark has another intent, but is one too many on its route.
    fn reworded_retries(&self) -> Vec<(usize, Violation<'a>)> {
        let usual_routes = group(effects(&self.reference.writes), |effect| effect.route());
        let routes = group(effects(&self.history.writes), |effect| effect.route());
        let retries = routes.into_iter().filter_map(|(route, mut alike)| {
            let usual = usual_routes.get(route)?.len();
            if lasting(&alike) <= usual {
                return None;
            }
            let doubt = self.doubt(&alike);
            alike.retain(|effect| !effect.is_cancelled);
            let [first, second] = alike.iter().enumerate().find_map(|(place, &second)| {
                let mut pairs = alike[..place].iter().map(|&first| [first, second]);
                pairs.rfind(|pair| self.is_rewording(*pair))
            })?;
            let breach = Breach::Repeated { count: alike.len(), usual };
            Some((
                self.most_retried_cause(first)?,
                Violation { breach, pair: [first, second], doubt },
            ))
        });
        retries.collect()
    }

    fn is_rewording(&self, [first, second]: [&OutsideWrite; 2]) -> bool {
        self.causes(first).next().is_some()
            && self.causes(second).next().is_none()
            && M::all_of(second).is_subset(&M::all_of(first))
            && is_retry(self.history, [first, second])
    }

    fn repeated_items(&self) -> Vec<(usize, Violation<'a>)> {
        let baseline = Baseline::learn(vec![Arc::clone(&self.reference)]);
        let items =
            repeated_items(self.history, &baseline).into_iter().filter_map(|mut violation| {
                let [first, second] = violation.pair;
                if self.resends_items(first) {
                    return None;
                }
                violation.doubt = self.doubt(&violation.pair);
                let shared = &listed_marks::<M>(first) & &listed_marks(second);
                Some((self.calls.iter().position(|call| shared.contains(&call.mark))?, violation))
            });
        items.collect()
    }

    /// Whether the reference lists a call twice on this route. The counts then depend on the order of the calls.
    fn resends_items(&self, batch: &OutsideWrite) -> bool {
        let batches =
            effects(&self.reference.writes).filter(|usual| usual.route() == batch.route());
        let mut seen = BTreeSet::new();
        !batches.flat_map(listed_marks::<M>).all(|mark| seen.insert(mark))
    }

    /// The overwrites in which one call had ended before the other began. Calls that overlap may land in either
    /// order.
    pub fn ordered_overwrites(&self) -> Vec<Overwrite<'a>> {
        let all = stale::literal_overwrites(self.history).into_iter();
        let ordered = all.filter_map(|(field, [replaced, last])| {
            let pair = [replaced, last];
            let [replaced_index, last_index] = self
                .setters_by_mark(&field, pair)
                .or_else(|| self.setters_by_value(&field, pair))?;
            let replaced_call = &self.calls[replaced_index];
            let last_call = &self.calls[last_index];
            let is_stale = replaced_call.predecessors.contains(&last_call.mark);
            let has_order = is_stale || last_call.predecessors.contains(&replaced_call.mark);
            has_order.then_some(Overwrite {
                replaced: (replaced_index, replaced),
                last: (last_index, last),
                is_stale,
            })
        });
        ordered.collect()
    }

    /// The calls of two updates, if the second has replaced a string of the first's call. Only a call's own
    /// arguments are known to be its data, rather than a time or a nonce.
    fn setters_by_mark(
        &self,
        field: &str,
        [replaced, last]: [&OutsideWrite; 2],
    ) -> Option<[usize; 2]> {
        let causes = [self.only_cause(replaced)?, self.only_cause(last)?];
        let has_mark = |write: &OutsideWrite| {
            Some(
                M::all_in(write.write.parameters.get(field)?).contains(&self.calls[causes[0]].mark),
            )
        };
        (has_mark(replaced)? && !has_mark(last)?).then_some(causes)
    }

    /// Likewise for a number or a choice, which only one call has as an argument and writes to this field.
    fn setters_by_value(&self, field: &str, pair: [&OutsideWrite; 2]) -> Option<[usize; 2]> {
        let setter = |write: &OutsideWrite| {
            let preconditions = &write.write.preconditions;
            if preconditions.epoch.iter().chain(&preconditions.version).any(|one| one.name == field)
            {
                return None;
            }
            let value = write.write.parameters.get(field)?;
            let is_alike = |usual: &OutsideWrite| {
                usual.row[0] == write.row[0] && usual.write.parameters.get(field) == Some(value)
            };
            let mut setters = self.causes(write).filter(|index| {
                let call = &self.calls[*index];
                call.values.contains(value) && call.expected().any(is_alike)
            });
            let first = setters.next()?;
            setters.next().is_none().then_some(first)
        };
        Some([setter(pair[0])?, setter(pair[1])?])
    }

    /// A call that fails in the reference may have succeeded in the run, and caused one of these effects.
    fn doubt(&self, effects: &[&OutsideWrite]) -> Option<Doubt> {
        let may_cause = |call: &Call<M>| {
            effects.iter().any(|effect| M::all_of(effect).is_subset(&call.arguments))
        };
        self.calls
            .iter()
            .any(|call| !call.usually_succeeds && may_cause(call))
            .then_some(Doubt::OtherCall)
    }

    /// The calls that have this write's intent in the reference.
    fn causes(&self, write: &OutsideWrite) -> impl Iterator<Item = usize> {
        let intent = intent::<M>(write);
        (0..self.calls.len()).filter(move |index| self.intents[*index].contains(&intent))
    }

    fn only_cause(&self, write: &OutsideWrite) -> Option<usize> {
        let causes: Vec<_> = self.causes(write).collect();
        (causes.len() == 1).then(|| causes[0])
    }

    fn most_retried_cause(&self, write: &OutsideWrite) -> Option<usize> {
        self.causes(write).max_by_key(|index| self.calls[*index].attempts)
    }
}

fn intent<M: Mark>(write: &OutsideWrite) -> String {
    let marks: Vec<_> = M::all_of(write).iter().map(M::to_string).collect();
    format!("{}\0{}", write.route(), marks.join("\0"))
}

/// The marks in the items of a write's lists.
fn listed_marks<M: Mark>(write: &OutsideWrite) -> BTreeSet<M> {
    let items = write.fields().iter().filter(|(name, _)| list_item(name).is_some());
    items.flat_map(|(_, value)| M::all_in(value)).collect()
}
