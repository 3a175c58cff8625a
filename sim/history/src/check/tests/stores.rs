//! Two seeded properties of a shop whose worker stores a label for each order:
//!
//! * An unrelated failed job never turns a failure into a pass.
//! * A bug has the same verdict in each kind of store.

use std::sync::Arc;

use fastrand::Rng;

use super::records::record;
use super::{Literal, verdict};
use crate::History;
use crate::check::{DefaultRule, Driver, Setup, Stage};
use crate::state::State;
use crate::testing::Link::Works;
use crate::testing::{Script, run};

const SEEDS: u64 = 40;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Store {
    Rows,
    Keys,
    Files,
    Reads,
    StandIn,
}

const DATA_STORES: [Store; 4] = [Store::Rows, Store::Keys, Store::Files, Store::Reads];

#[derive(Clone, Copy, PartialEq, Debug)]
enum Fate {
    Done,
    /// The order says `done`, and has no label.
    Lost,
    /// The order stays `open`.
    Stuck,
    /// The label has twice its amount.
    Doubled,
    /// The order ends in this state, with or without its label.
    Ends(&'static str, bool),
}

#[derive(Clone, Debug)]
struct Shop {
    ids: Vec<String>,
    /// Where the orders have their states, and where the labels are.
    states: Store,
    labels: Store,
    /// Whether each job runs before the next request.
    is_prompt: bool,
}

impl Shop {
    fn draw(rng: &mut Rng) -> Self {
        let form = rng.usize(..3);
        let id = |name: &str| match form {
            0 => rng.u32(10_000..99_999).to_string(),
            1 => format!("ord-{}", rng.u32(10_000..99_999)),
            _ => name.into(),
        };
        let mut ids = ["anna", "boris", "carla", "dmitri"].map(id).to_vec();
        ids.truncate(rng.usize(2..=4));
        Self {
            ids,
            states: DATA_STORES[rng.usize(..4)],
            labels: Store::Rows,
            is_prompt: rng.bool(),
        }
    }

    fn job(&self, script: &mut Script, id: &str, fate: Fate) {
        script.wait(1);
        for _ in 0..label_count(fate) {
            match self.labels {
                Store::Rows => {
                    script.sql("worker", &format!("INSERT labels | ref={id} cents=30"), 1);
                }
                Store::Keys => script.command("worker", &format!("INCRBY label:{id} 30"), 1),
                Store::StandIn => {
                    _ = script.call("worker", &format!(r#"POST /labels {{"ref":"{id}"}}"#), Works);
                }
                Store::Files | Store::Reads => script.request_between(
                    ["worker", "web"],
                    &format!("POST /labels {id} 30"),
                    |_| "",
                ),
            }
        }
        let state = state(fate);
        match self.states {
            _ if fate == Fate::Stuck => {}
            Store::Rows => {
                script.sql("worker", &format!("UPDATE orders SET state | {state} ref={id}"), 1);
            }
            Store::Keys => script.command("worker", &format!("SET order:{id} {state}"), 1),
            _ => script.request_between(
                ["worker", "web"],
                &format!("POST /states {id} {state}"),
                |_| "",
            ),
        }
    }

    fn history(&self, fates: &[Fate]) -> Arc<History> {
        let jobs = || self.ids.iter().zip(fates.iter().copied());
        let mut tables = ["orders: ref state".to_owned(), "labels: ref cents".to_owned()];
        let mut records = vec![record("shop=1")];
        for (id, fate) in jobs() {
            let mut add =
                |store, table: usize, noun: &str, value: Option<&str>| match (store, value) {
                    (Store::Reads, None) => {
                        records.push(record(&format!("GET /{noun}s/{id}={{}}")));
                    }
                    (Store::StandIn, _) | (_, None) => {}
                    (Store::Rows, Some(value)) => tables[table].extend([", ", id, " ", value]),
                    (Store::Keys, Some(value)) => {
                        records.push(record(&format!("{noun}:{id}={value}")));
                    }
                    (Store::Files, Some(value)) => {
                        records.push(record(&format!("/data/{noun}-{id}.txt={value}")));
                    }
                    (Store::Reads, Some(value)) => records
                        .push(record(&format!(r#"GET /{noun}s/{id}={{"{noun}":"{value}"}}"#))),
                };
            add(self.states, 0, "order", Some(state(fate)));
            if self.labels == Store::Rows {
                (0..label_count(fate)).for_each(|_| add(Store::Rows, 1, "label", Some("30")));
            } else {
                add(self.labels, 1, "label", [None, Some("30"), Some("60")][label_count(fate)]);
            }
        }
        let mut run = run(&[&tables[0], &tables[1]], |script| {
            for (id, fate) in jobs() {
                script.request(
                    &format!(r#"POST /orders {{"ref":"{id}","cents":30}}"#),
                    Works,
                    |script| {
                        if self.states == Store::Rows {
                            script.sql("web", &format!("INSERT orders | ref={id} open"), 1);
                        }
                        "open"
                    },
                );
                if self.is_prompt {
                    self.job(script, id, fate);
                }
            }
            if !self.is_prompt {
                jobs().for_each(|(id, fate)| self.job(script, id, fate));
            }
        });
        run.state = Some(State::new(records, 1_767_225_600, &[]));
        run.into()
    }

    /// The first failure or question if the orders at these places have these fates. Empty for a pass.
    fn verdict(&self, changes: &[(usize, Fate)]) -> String {
        let mut fates = vec![Fate::Done; self.ids.len()];
        let usual = self.history(&fates);
        for (place, fate) in changes {
            fates[*place] = *fate;
        }
        let run = Literal::new(&usual, &[&self.history(&fates)]);
        let stand_in_rules = DefaultRule::ALL.into();
        let mut driver = Driver::new(Setup {
            stand_in_rules,
            has_stores: true,
            has_state: true,
            ..Setup::default()
        });
        let mut result = verdict(&mut driver, Stage::Work, &run);
        if !result.starts_with("fails") {
            result = verdict(&mut driver, Stage::State, &run);
        }
        result.split(", ").find(|part| !part.starts_with("notes")).unwrap_or_default().into()
    }
}

fn label_count(fate: Fate) -> usize {
    match fate {
        Fate::Lost | Fate::Stuck | Fate::Ends(_, false) => 0,
        Fate::Done | Fate::Ends(_, true) => 1,
        Fate::Doubled => 2,
    }
}

fn state(fate: Fate) -> &'static str {
    match fate {
        Fate::Done | Fate::Lost | Fate::Doubled => "done",
        Fate::Stuck => "open",
        Fate::Ends(state, _) => state,
    }
}

#[test]
fn an_unrelated_failed_job_never_turns_a_failure_into_a_pass() {
    for seed in 0..4 * SEEDS {
        let rng = &mut Rng::with_seed(seed);
        let labels = DATA_STORES.get(rng.usize(..5)).copied().unwrap_or(Store::StandIn);
        let shop = Shop { labels, ..Shop::draw(rng) };
        let mut places: Vec<_> = (0..shop.ids.len()).collect();
        rng.shuffle(&mut places);
        let bugs = [Fate::Lost, Fate::Stuck, Fate::Doubled];
        let bug = (places[0], bugs[rng.usize(..if labels == Store::StandIn { 2 } else { 3 })]);
        let failed = (
            places[1],
            Fate::Ends(["failed", "dead"][rng.usize(..2)], labels != Store::StandIn && rng.bool()),
        );
        let case = format!("seed {seed}: {bug:?} beside {failed:?} in {shop:?}");
        assert_eq!(shop.verdict(&[failed]), "", "{case}");
        assert!(shop.verdict(&[bug]).starts_with("fails"), "{case}");
        assert_ne!(shop.verdict(&[bug, failed]), "", "{case}");
    }
}

#[test]
fn a_bug_has_the_same_verdict_in_each_kind_of_store() {
    for seed in 0..SEEDS / 4 {
        let rng = &mut Rng::with_seed(seed);
        let shop = Shop::draw(rng);
        let place = rng.usize(..shop.ids.len());
        let failed = ((place + 1) % shop.ids.len(), Fate::Ends("failed", false));
        for (changes, expected) in [
            (&[(place, Fate::Lost)][..], "fails: work-finishes"),
            (&[(place, Fate::Stuck)], "fails: work-finishes"),
            (&[(place, Fate::Doubled)], "fails: same-data"),
            (&[(place, Fate::Ends("retrying", false))], "asks: work-finishes"),
            (&[failed], ""),
            (&[(place, Fate::Lost), failed], "fails: work-finishes"),
            (&[(place, Fate::Stuck), failed], "fails: work-finishes"),
        ] {
            for store in DATA_STORES {
                let shop = Shop { states: store, labels: store, ..shop.clone() };
                assert_eq!(shop.verdict(changes), expected, "seed {seed}: {changes:?} in {shop:?}");
            }
        }
    }
}
