//! Random designs as `proptest` strategies.
//!
//! A random design is the safe default with one to four settings or claims changed, and shrinks
//! towards fewer changes. These cover combinations that the named designs do not.
//!
//! ```
//! use holdover_reference::zoo;
//! use holdover_model::design::Design;
//! use proptest::prelude::*;
//!
//! proptest! {
//!     #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]
//!
//!     fn designs_round_trip(design in zoo::any_design()) {
//!         prop_assert_eq!(Design::from_toml("random", &design.to_toml()).unwrap(), design);
//!     }
//! }
//! designs_round_trip();
//! ```

use std::ops::RangeInclusive;

use holdover_model::design::Design;
use holdover_model::design::binds::Binds;
use holdover_model::design::change::{Change, SettingValue};
use holdover_model::design::setting::SettingId;
use proptest::collection::vec;
use proptest::prelude::{Strategy, any};
use proptest::sample::{Index, select, subsequence};
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

/// The number of changes in a random design.
const CHANGES: RangeInclusive<usize> = 1..=4;

/// Generates designs that differ from the safe default in a few settings or claims.
pub fn any_design() -> impl Strategy<Value = Design> {
    // No value of a setting is simpler than another, so shrinking only removes changes.
    vec(any_change().no_shrink(), CHANGES).prop_map(|changes| {
        let design = Design { name: "random".into(), ..Design::default() };
        design.with_all(changes)
    })
}

/// Generates a change of one setting or claim to a non-default value.
fn any_change() -> impl Strategy<Value = Change> {
    let settings: Vec<_> = SettingId::all().collect();
    let some_fields = subsequence(Binds::FIELDS.to_vec(), 1..Binds::FIELDS.len());
    (select(settings), any::<Index>(), some_fields).prop_map(|(setting, index, fields)| {
        let safe = Design::default();
        let to = match safe.value(setting) {
            SettingValue::Fields(_) => {
                SettingValue::Fields(Binds::only(fields).expect("the names come from `FIELDS`"))
            }
            SettingValue::Word(_) | SettingValue::Truth(_) => {
                index.get(&safe.alternatives(setting)).to
            }
        };
        Change { setting, to }
    })
}

/// Returns the shrinkable random design for `number`, which is the same on every machine.
pub fn random_design(number: u64) -> impl ValueTree<Value = Design> {
    let mut seed = [0; 32];
    seed[..8].copy_from_slice(&number.to_le_bytes());
    let random = TestRng::from_seed(RngAlgorithm::ChaCha, &seed);
    let mut runner = TestRunner::new_with_rng(Config::default(), random);
    any_design().new_tree(&mut runner).expect("every draw is a design")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn changes(design: &Design) -> Vec<Change> {
        Design::default().differences(design)
    }

    #[test]
    fn every_alternative_is_generated() {
        let drawn: BTreeSet<_> =
            (0..4_000).flat_map(|number| changes(&random_design(number).current())).collect();
        let is_list = |change: &&Change| matches!(change.to, SettingValue::Fields(_));
        let all = SettingId::all().flat_map(|setting| Design::default().alternatives(setting));
        for change in all.filter(|change| !is_list(&change)) {
            assert!(drawn.contains(&change), "{change} is never drawn");
        }
        assert!(drawn.iter().filter(is_list).count() > 50, "any list of fields may be bound");
    }

    #[test]
    fn a_design_shrinks_to_the_changes_that_matter() {
        let setting = SettingId::named("fence.check").unwrap();
        let is_changed =
            |design: &Design| design.value(setting) != Design::default().value(setting);
        let trees = (0..1_000).map(random_design);
        let mut shrunk = 0;
        for mut tree in trees.filter(|tree| is_changed(&tree.current())) {
            while tree.simplify() {
                if !is_changed(&tree.current()) && !tree.complicate() {
                    break;
                }
            }
            let left = changes(&tree.current());
            assert!(left.len() == 1 && left[0].setting == setting, "{left:?}");
            shrunk += 1;
        }
        assert!(shrunk > 20, "only {shrunk} designs have it changed");
    }
}
