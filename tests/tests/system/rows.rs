//! Custom acceptance rows.

use holdover::accept::{Acceptance, Status};
use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::report::accept::{Saved, markdown, terminal};
use holdover::row::Row;
use holdover::situation;
use holdover::situation::Situation;
use holdover::sweep::Sweep;
use holdover::system::System;
use holdover::world::{Sight, World};
use holdover::{emit, ensure};
use proptest::prelude::*;
use serde::Serialize;

#[derive(Debug, Serialize)]
struct Refused;

/// A gate that refuses a visitor with three knocks, and wrongly opens for five.
struct Gate;

impl System for Gate {
    type Work = u32;

    fn name(&self) -> String {
        "gate".into()
    }

    fn work(&self) -> impl Strategy<Value = u32> {
        1..3_u32
    }

    fn build(&self, world: &mut World, knocks: &u32) {
        let knocks = *knocks;
        world.client("visitor", move || async move {
            holdover::point("before-knocking").await;
            if knocks == 3 {
                emit(Refused);
            }
            ensure!("closed", knocks != 5, "it was opened at the fifth knock");
        });
    }

    fn acceptance(&self) -> Vec<Row> {
        let knocks = || {
            situation!(
                "knocks",
                "The visitor knocks.",
                Sight::Point { name: "before-knocking", .. }
            )
        };
        let refused = || {
            Situation::new(
                "refused",
                "The visitor is refused.",
                || |sight: &Sight<'_>| matches!(sight, Sight::Event(record) if record.event.get::<Refused>().is_some()),
            )
        };
        let freezes =
            || situation!("froze", "The visitor freezes.", Sight::Frozen { host: "visitor", .. });
        let row = |name, happens| Row::new(name, "Knock", "It is refused", happens, refused());
        let freeze = PlannedFault {
            trigger: Trigger::Point {
                host: "visitor".into(),
                name: "before-knocking".into(),
                nth: 1,
            },
            fault: Fault::Freeze { host: "visitor".into(), for_us: 1_000 },
        };
        vec![
            row("three-knocks", knocks()).happens_in(&3_u32, vec![]),
            row("three-knocks-after-a-pause", freezes()).happens_in(&3_u32, vec![freeze]),
            row("five-knocks", knocks()).unless_broken(["closed"]).happens_in(&5_u32, vec![]),
            row(
                "never",
                situation!(
                    "never",
                    "An unknown host goes down.",
                    Sight::Down { host: "Godot", .. }
                ),
            ),
        ]
    }
}

#[test]
fn a_row_passes_fails_or_is_not_exercised() {
    let table = Acceptance::new(Sweep::new(Gate)).seeds(0).run().unwrap();
    let status = |name| table.row(name).unwrap().status;
    assert_eq!(status("three-knocks"), Status::Pass);
    assert_eq!(status("three-knocks-after-a-pause"), Status::Pass);
    assert_eq!(status("five-knocks"), Status::Fail);
    assert_eq!(status("never"), Status::NotExercised);
    assert!(!table.is_accepted());
    let text = terminal(&table, &Saved::new());
    assert!(text.contains("NOT ACCEPTED gate"), "{text}");
    let packet = markdown(&table, &Saved::new());
    assert!(packet.contains("# Acceptance of `gate`: not accepted"), "{packet}");
    assert!(packet.contains("| Knock | It is refused | **pass** |"), "{packet}");
}
