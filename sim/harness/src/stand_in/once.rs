//! The rule `effect-once`.
//!
//! Effects are counted in three ways, because each misses something:
//!
//! * Equal requests. One order may be charged twice while a failed client never places the other.
//! * Intents. A retry may have another nonce, and only the count tells it from another order.
//! * Outlines. A retry may differ in a number that is constant without faults, such as an attempt's.

use super::facts::Fact;
use super::log::{Entry, Log, group};
use super::reference::{Class, Reference, lasting};
use super::rules::Violation;
use super::wording::Wording;

/// Whether the rule could have failed.
pub(crate) fn applies(log: &Log, reference: &Reference) -> bool {
    log.effects().any(|entry| !reference.is_erratic(entry))
}

/// The operations whose duplicates may go unnoticed, each after its host.
pub(crate) fn gaps(reference: &Reference) -> impl Iterator<Item = (&str, &str, Fact)> {
    reference.runs.iter().flat_map(|run| run.effects()).filter_map(|entry| {
        let (outline, intent) =
            (reference.outlines[&entry.outline], reference.intents[&reference.intent(entry)]);
        let fact = if outline.is_erratic() {
            Fact::Uncounted
        } else if !outline.is_stable && !intent.is_stable {
            Fact::CountVaries
        } else if intent.equal > 1 && intent.lasting > 1 {
            Fact::RepeatsWithoutFaults
        } else {
            return None;
        };
        Some((&*entry.host, &*entry.write.operation, fact))
    })
}

/// `is_whole` says that every client has submitted all of its work.
pub(crate) fn violations(
    log: &Log,
    reference: &Reference,
    is_whole: bool,
    wording: &Wording<'_>,
) -> Vec<Violation> {
    let effects = || log.effects().filter(|entry| !reference.is_erratic(entry));
    let exceeded = |class: Option<&Class>, entries: &[&Entry]| {
        let class = class.filter(|class| class.is_stable && entries.len() > class.count)?;
        // A client that has failed may not have cleaned up.
        (lasting(entries) > if is_whole { class.lasting } else { class.count })
            .then_some(class.count)
    };
    let equal = group(effects(), |entry| &entry.timeless).into_values().filter_map(|entries| {
        // A refund that has nothing left to take back repeats one that had.
        let has_reversed = entries.iter().any(|entry| entry.write.reverses && entry.is_cancelled);
        let count = lasting(&entries) + usize::from(has_reversed);
        let usual = (count > 1).then(|| usual_copies(entries[0], reference))??;
        (count > usual).then_some((entries, usual))
    });
    let intents = group(effects(), |entry| reference.intent(entry)).into_iter();
    let intents = intents.filter_map(|(intent, entries)| {
        exceeded(reference.intents.get(&intent), &entries).map(|usual| (entries, usual))
    });
    let outlines =
        group(effects(), |entry| &entry.outline).into_iter().filter_map(|(outline, entries)| {
            let usual = exceeded(reference.outlines.get(outline), &entries)?;
            // A random word has a digit only in some runs, which moves it between two outlines.
            let operation = entries[0].operation();
            let total = log.effects().filter(|entry| entry.operation() == operation).count();
            (total > reference.operations.get(operation)?.count).then_some((entries, usual))
        });
    let all = equal.chain(intents).chain(outlines);
    all.map(|(entries, usual)| wording.repeated(likeliest_pair(&entries), entries.len(), usual))
        .collect()
}

/// The number of equal requests that is normal, or `None` if they can be equal by chance.
fn usual_copies(entry: &Entry, reference: &Reference) -> Option<usize> {
    let has_id = reference.has_generated_id(entry);
    let intent = reference.intents.get(&reference.intent(entry)).filter(|class| class.is_stable);
    match (intent, reference.outlines.get(&entry.outline)) {
        (Some(intent), _) => has_id.then_some(intent.equal),
        (None, Some(outline)) => Some(outline.equal),
        (None, None) if has_id => Some(0),
        // Only faults cause it. Two equal purchases may both fail, and get equal apologies.
        (None, None) => {
            let stable = reference.intents.values().filter(|class| class.is_stable);
            Some(stable.map(|class| class.count).filter(|count| *count > 1).max().unwrap_or(0))
        }
    }
}

/// The two effects that most probably have one cause: similar ones, of which the first was not confirmed.
fn likeliest_pair<'a>(entries: &[&'a Entry]) -> [&'a Entry; 2] {
    let pairs =
        (1..entries.len()).flat_map(|at| entries[..at].iter().map(move |one| [*one, entries[at]]));
    let likeliest = pairs.min_by_key(|[first, second]| {
        let differences = first.row.iter().zip(&second.row).filter(|(one, other)| one != other);
        (differences.count(), first.sending.was_accepted_before(&second.sending))
    });
    likeliest.expect("a repetition has two effects")
}
