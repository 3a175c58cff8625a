//! The rule `effect-once`, for repetitions with the same parameters.
//!
//! Effects are counted in four ways, because each misses something:
//!
//! * Equal requests. One order may be charged twice while a failed client never places the other.
//! * Intents. A retry may have another nonce, and only the count tells it from another order.
//! * Outlines. A retry may differ in a number that is constant without faults, such as an attempt's.
//! * Items. The items of an unconfirmed batch may be sent again with the next one.
//!
//! `variants` has the repetitions whose parameters differ in other ways.

use std::collections::BTreeMap;

use super::violation::{Breach, Doubt, Violation};
use crate::baseline::{Baseline, Class, Classes};
use crate::comparison::mask_times;
use crate::history::History;
use crate::outside::{OutsideWrite, effects, lasting, list_item};
use crate::text::group;

/// The reasons why an operation's duplicates may go unnoticed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Gap {
    /// Fault-free runs send varying numbers of equal requests.
    Uncounted,
    /// Fault-free runs send varying numbers of distinct requests.
    CountVaries,
    /// Fault-free runs repeat it too.
    RepeatsWithoutFaults,
}

/// Whether the rule could have failed.
pub fn applies(history: &History, baseline: &Baseline) -> bool {
    effects(&history.writes).any(|effect| {
        !baseline.effects.is_erratic(effect) && (effect.is_paid || !effect.write.invites_payment)
    })
}

/// Whether an operation or an object occurs twice. Otherwise there is nothing to compare.
pub(crate) fn has_repetition(history: &History) -> bool {
    let routes = group(&history.writes, |write| write.route());
    let objects =
        group(history.writes.iter().filter_map(|one| one.write.object.as_ref()), |path| *path);
    routes.values().any(|alike| alike.len() > 1) || objects.values().any(|alike| alike.len() > 1)
}

/// The fault-free effects whose duplicates may go unnoticed.
pub fn gaps(baseline: &Baseline) -> impl Iterator<Item = (&OutsideWrite, Gap)> {
    let usual = &baseline.effects;
    baseline.runs.iter().flat_map(|run| effects(&run.writes)).filter_map(|effect| {
        let outline = usual.outlines[&effect.outline];
        let intent = usual.intents.get(&usual.intent(effect))?;
        let gap = if outline.is_erratic() {
            Gap::Uncounted
        } else if intent.equal > 1 && intent.lasting > 1 {
            Gap::RepeatsWithoutFaults
        } else if !outline.is_stable && !intent.is_stable {
            Gap::CountVaries
        } else {
            return None;
        };
        Some((effect, gap))
    })
}

/// The effects and the items of batches that have landed more often than without faults.
pub fn violations<'a>(history: &'a History, baseline: &Baseline) -> Vec<Violation<'a>> {
    let mut found = repetitions(&history.writes, &baseline.effects, !history.has_failed_client);
    found.extend(repeated_items(history, baseline));
    if !history.has_failed_client {
        found.extend(further_payments(history, &baseline.effects));
    }
    found
}

/// The usual pages for a payment, of which more were paid than usual. The application may have failed to close one,
/// but the simulated buyer also pays a page that a person would leave.
fn further_payments<'a>(history: &'a History, usual: &Classes) -> Vec<Violation<'a>> {
    let pages = effects(&history.writes).filter(|effect| effect.write.invites_payment);
    let intents = group(pages, |page| usual.intent(page)).into_iter();
    let violations = intents.filter_map(|(intent, mut pages)| {
        let class = usual.intents.get(&intent)?;
        if !class.is_stable || pages.len() > class.count {
            return None;
        }
        pages.retain(|page| !page.is_cancelled);
        let breach = Breach::Repeated { count: pages.len(), usual: class.lasting };
        (pages.len() > class.lasting.max(1))
            .then(|| Violation::doubtful(breach, likeliest_pair(&pages), Doubt::OtherEffect))
    });
    violations.collect()
}

/// `is_whole` says that every client has submitted all of its work.
pub(super) fn repetitions<'a>(
    writes: &'a [OutsideWrite],
    usual: &Classes,
    is_whole: bool,
) -> Vec<Violation<'a>> {
    let counted = || effects(writes).filter(|effect| !usual.is_erratic(effect));
    let equal = group(counted(), |effect| &effect.timeless).into_values().filter_map(|alike| {
        // A refund that has nothing left to take back repeats one that had.
        let has_reversed = alike.iter().any(|effect| effect.write.reverses && effect.is_cancelled);
        let count = lasting(&alike) + usize::from(has_reversed);
        let copies = (count > 1).then(|| usual_copies(alike[0], usual))??;
        (count > copies).then_some((alike, copies))
    });
    let intents = group(counted(), |effect| usual.intent(effect)).into_iter();
    let intents = intents.filter_map(|(intent, alike)| {
        exceeded(usual.intents.get(&intent), &alike, is_whole).map(|count| (alike, count))
    });
    let outlines = group(counted(), |effect| &effect.outline).into_iter();
    let outlines = outlines.filter_map(|(outline, alike)| {
        let count = exceeded(usual.outlines.get(outline), &alike, is_whole)?;
        // A random word has a digit only in some runs, which moves it between two outlines.
        let route = alike[0].route();
        let total = effects(writes).filter(|effect| effect.route() == route).count();
        (total > usual.routes.get(route)?.count).then_some((alike, count))
    });
    // Timing may divide the same items among more batches.
    let counts = intents.chain(outlines).filter(|(alike, _)| {
        let route = alike[0].route();
        alike[0].lists().is_empty()
            || usual.routes.get(route).is_none_or(|class| item_total(writes, route) > class.items)
    });
    let all = equal.chain(counts).map(|(alike, usual)| {
        Violation::certain(Breach::Repeated { count: alike.len(), usual }, likeliest_pair(&alike))
    });
    all.collect()
}

/// The number of items in the effects on a route.
pub(super) fn item_total(writes: &[OutsideWrite], route: &str) -> usize {
    effects(writes).filter(|effect| effect.route() == route).map(OutsideWrite::item_count).sum()
}

/// The usual number of some effects, if there are more. Unless the run `is_whole`, those that fault-free runs take
/// back may last, because a client that has failed may not have cleaned up.
pub(super) fn exceeded(
    class: Option<&Class>,
    alike: &[&OutsideWrite],
    is_whole: bool,
) -> Option<usize> {
    let class = class.filter(|class| class.is_stable && alike.len() > class.count)?;
    (lasting(alike) > if is_whole { class.lasting } else { class.count }).then_some(class.count)
}

/// The number of equal requests that is normal, or `None` if they can be equal by chance.
fn usual_copies(effect: &OutsideWrite, usual: &Classes) -> Option<usize> {
    let has_id = usual.has_generated_id(effect);
    let intent = usual.intents.get(&usual.intent(effect)).filter(|class| class.is_stable);
    match (intent, usual.outlines.get(&effect.outline)) {
        (Some(intent), _) => has_id.then_some(intent.equal),
        (None, Some(outline)) => Some(outline.equal),
        (None, None) if has_id => Some(0),
        // Only faults cause it. Two equal purchases may both fail, and get equal apologies.
        (None, None) => {
            let stable = usual.intents.values().filter(|class| class.is_stable);
            Some(stable.map(|class| class.count).filter(|count| *count > 1).max().unwrap_or(0))
        }
    }
}

/// The two effects that most probably have one cause: similar ones, of which the first was not confirmed.
pub(super) fn likeliest_pair<'a>(alike: &[&'a OutsideWrite]) -> [&'a OutsideWrite; 2] {
    let pairs =
        (1..alike.len()).flat_map(|at| alike[..at].iter().map(move |first| [*first, alike[at]]));
    let likeliest = pairs.min_by_key(|[first, second]| {
        let differences = first.row.iter().zip(&second.row).filter(|(one, other)| one != other);
        (differences.count(), first.sending.was_accepted_before(&second.sending))
    });
    likeliest.expect("a repetition has two effects")
}

/// An item of a list, with everything in its request that is not in a list.
type Item<'a> = (&'a str, String);

/// The lasting effects that have each item.
fn batches(history: &History) -> BTreeMap<Item<'_>, Vec<&OutsideWrite>> {
    let mut batches = BTreeMap::<_, Vec<&OutsideWrite>>::new();
    for effect in effects(&history.writes).filter(|effect| !effect.is_cancelled) {
        // A batch's own id or size changes with its items.
        let fields = effect
            .fields()
            .iter()
            .filter(|(name, value)| list_item(name).is_none() && !value.contains(char::is_numeric));
        let envelope: String = fields.flat_map(|(name, value)| [name, "\0", value, "\0"]).collect();
        let envelope = mask_times(&format!("{:?}\0{envelope}", effect.row[0]), effect.write.unix_s);
        for (list, items) in effect.lists() {
            for item in items {
                let holders = batches.entry((list, format!("{envelope}{item}"))).or_default();
                if holders.last().is_none_or(|last| !std::ptr::eq(*last, effect)) {
                    holders.push(effect);
                }
            }
        }
    }
    batches
}

/// An item counts only if fault-free runs send one like it, so that a list of options is no batch.
pub(super) fn repeated_items<'a>(history: &'a History, baseline: &Baseline) -> Vec<Violation<'a>> {
    let mut repeated = batches(history);
    repeated.retain(|_, holders| {
        holders.iter().any(|batch| batch.lists() != holders[0].lists())
            && !baseline.effects.is_erratic(holders[0])
    });
    if repeated.is_empty() {
        return Vec::new();
    }
    let mut usual = BTreeMap::new();
    for ((list, item), holders) in baseline.runs.iter().flat_map(|run| batches(run)) {
        let most = usual.entry((list, baseline.effects.constant_part(&item))).or_insert(0);
        *most = holders.len().max(*most);
    }
    let violations = repeated.into_iter().filter_map(|((list, item), holders)| {
        let most = *usual.get(&(list, baseline.effects.constant_part(&item)))?;
        let breach = Breach::RepeatedItem { list: list.into() };
        // An item that every request has, such as a tag, says nothing about the others.
        let route_count = baseline.effects.routes.get(holders[0].route())?.count;
        (holders.len() > most && (most == 1 || most < route_count))
            .then(|| Violation::certain(breach, likeliest_pair(&holders)))
    });
    violations.collect()
}
