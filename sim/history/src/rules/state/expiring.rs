//! The one failure in a key that expires: an amount that was added twice.
//!
//! For example, a client reports 40 units, and the log shows that `usage:ann` has gone from 0 to 40 and then to 80. Any other
//! difference is an [outcome](crate::outcome), because a cache or a rate limit may have it.

use crate::changes::{KeyChanges, Version};
use crate::history::History;
use crate::rules::rows::amounts::{are_equal, is_off_by, sent};
use crate::state::{self, CollectionId, Difference, FieldDifference, State};

/// The history of a key with more changes is not read.
const CHANGES_MAX: usize = 200;

pub(super) fn doubled_amounts(states: [&State; 2], run: &History) -> Vec<Difference> {
    let mut all = state::expiring_numbers(states);
    for Difference { id, fields, .. } in &mut all {
        fields.retain(|field| is_added_twice(id, field, run));
    }
    all
}

fn is_added_twice(id: &CollectionId, field: &FieldDifference, run: &History) -> bool {
    let Some(&[pair @ [own, usual]]) = field.numbers().as_deref() else { return false };
    if !is_off_by(pair, 1, |amount| sent(run).contains(&amount.to_string())) {
        return false;
    }
    let number = |version: &Option<Version>| -> f64 {
        let values = version.iter().filter_map(|version| version.get(&field.path)).flatten();
        values.filter_map(|value| value.parse::<f64>().ok()).sum()
    };
    let logs = KeyChanges::of(run, |server| server.role == id.role);
    let changes =
        logs.iter().filter_map(|log| log.of_key(id.variant, &field.own[0].record, CHANGES_MAX));
    let steps = changes.flatten().map(|change| number(&change.after) - number(&change.before));
    steps.filter(|step| are_equal(*step, own - usual)).count() > 1
}
