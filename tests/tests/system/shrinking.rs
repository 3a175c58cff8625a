//! Any workload shrinks through its serialized form, without knowledge of its meaning.

use holdover::ensure;
use holdover::shrink::Effort;
use holdover::sweep::Sweep;
use holdover::system::System;
use holdover::world::World;
use proptest::prelude::*;
use proptest::{collection, option};
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Kind {
    Letter,
    Parcel,
    Pallet,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct Item {
    kind: Kind,
    grams: u32,
    label: String,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct Shipment {
    items: Vec<Item>,
    insured_cents: Option<u64>,
    note: String,
    is_urgent: bool,
}

/// A scale that fails for parcels and pallets of 1,700 grams or more.
struct Scale;

impl System for Scale {
    type Work = Shipment;

    fn name(&self) -> String {
        "scale".into()
    }

    fn work(&self) -> impl Strategy<Value = Shipment> {
        let kind = prop_oneof![Just(Kind::Letter), Just(Kind::Parcel), Just(Kind::Pallet)];
        let item = (kind, 1..50_000_u32, "[a-z]{3,9}").prop_map(|(kind, grams, label)| Item {
            kind,
            grams,
            label,
        });
        let items = collection::vec(item, 1..9);
        (items, option::of(any::<u64>()), ".{0,30}", any::<bool>()).prop_map(
            |(items, insured_cents, note, is_urgent)| Shipment {
                items,
                insured_cents,
                note,
                is_urgent,
            },
        )
    }

    fn build(&self, world: &mut World, work: &Shipment) {
        let work = work.clone();
        world.client("client", move || {
            let is_heavy = |item: &&Item| item.kind != Kind::Letter && item.grams >= 1_700;
            let heavy = work.items.iter().find(is_heavy).cloned();
            async move { ensure!("light", heavy.is_none(), "{heavy:?}") }
        });
    }

    fn admit(&self, work: &Shipment) -> Result<(), String> {
        if work.items.is_empty() { Err("there is nothing to ship".into()) } else { Ok(()) }
    }
}

#[test]
fn lists_options_numbers_strings_and_variants_shrink() {
    let sweep = Sweep::new(Scale).seeds(0..40);
    let outcome = sweep.run();
    assert!(outcome.failures.len() > 20, "{} failures", outcome.failures.len());
    for failure in outcome.failures.iter().take(6) {
        let (plan, finding) = (&failure.plan, &failure.finding);
        let small = sweep.shrink(plan, finding, Effort::runs(2_000), &mut |_| ()).unwrap();
        assert_eq!(small.plan.faults, []);
        let item = Item { kind: Kind::Parcel, grams: 1_700, label: String::new() };
        let expected = Shipment {
            items: vec![item],
            insured_cents: None,
            note: String::new(),
            is_urgent: false,
        };
        assert_eq!(small.plan.of::<Shipment>().unwrap().work, expected);
    }
}
