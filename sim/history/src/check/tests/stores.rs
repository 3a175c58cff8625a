//! Two seeded properties of a shop whose worker stores a label for each order, or adds to a total:
//!
//! * An unrelated job with a declared state never turns a failure into a pass.
//! * A bug has the same verdict in each kind of store.

use std::sync::Arc;

use fastrand::Rng;

use super::records::record;
use super::{Literal, final_verdict};
use crate::History;
use crate::check::Reference;
use crate::state::State;
use crate::testing::Link::Works;
use crate::testing::{Script, run};

const SEEDS: u64 = 40;

/// The name of the shared total. A key or a file without any word of a client would only raise doubts.
const TOTAL: &str = "cents";

#[derive(Clone, Copy, PartialEq, Debug)]
enum Store {
    Rows,
    Keys,
    Files,
    Reads,
    StandIn,
}

const DATA_STORES: [Store; 4] = [Store::Rows, Store::Keys, Store::Files, Store::Reads];

/// What a job writes.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Form {
    Label,
    /// It raises a number within its order's own text.
    Text,
    /// It adds to a number that all orders share.
    Total,
}

const FORMS: [Form; 3] = [Form::Label, Form::Text, Form::Total];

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
    form: Form,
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
            form: Form::Label,
            is_prompt: rng.bool(),
        }
    }

    fn job(&self, script: &mut Script, id: &str, fate: Fate) {
        script.wait(1);
        for _ in 0..label_count(fate) {
            match self.labels {
                Store::Rows if self.form != Form::Label => {
                    let key = if self.form == Form::Total { TOTAL } else { id };
                    script.sql("worker", &format!("UPDATE labels SET cents | 30 ref={key}"), 1);
                }
                Store::Keys if self.form == Form::Total => {
                    script.command("worker", &format!("INCRBY label:{TOTAL} 30"), 1);
                }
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
        let mut add =
            |store, id: &str, table: usize, noun: &str, value: Option<&str>| match (store, value) {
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
                (Store::Reads, Some(value)) => {
                    records.push(record(&format!(r#"GET /{noun}s/{id}={{"{noun}":"{value}"}}"#)));
                }
            };
        for (id, fate) in jobs() {
            add(self.states, id, 0, "order", Some(state(fate)));
            let count = label_count(fate);
            let mut label = |value: Option<&str>| add(self.labels, id, 1, "label", value);
            match self.form {
                Form::Label if self.labels == Store::Rows => {
                    (0..count).for_each(|_| label(Some("30")));
                }
                Form::Label => label([None, Some("30"), Some("60")][count]),
                Form::Text => label(Some(&format!("cents:{}", 30 * count))),
                Form::Total => {}
            }
        }
        if self.form == Form::Total {
            let cents: usize = jobs().map(|(_, fate)| 30 * label_count(fate)).sum();
            add(self.labels, TOTAL, 1, "label", Some(&cents.to_string()));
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
        for leaf in records.iter_mut().flat_map(|record| &mut record.leaves) {
            leaf.is_declared = leaf.value == "declined";
        }
        run.state = Some(State::new(records, 1_767_225_600, &[]));
        run.into()
    }

    /// The verdict if the orders at these places have these fates. Empty for a pass.
    fn verdict(&self, changes: &[(usize, Fate)]) -> String {
        let mut fates = vec![Fate::Done; self.ids.len()];
        let usual = self.history(&fates);
        for (place, fate) in changes {
            fates[*place] = *fate;
        }
        let mut run = Literal::new(&usual, &[&self.history(&fates)]);
        // Only a reference without the failed request shows its share of a total or a text.
        if self.form != Form::Label
            && let Some(place) = fates.iter().position(|fate| matches!(fate, Fate::Ends(..)))
        {
            let mut others = self.clone();
            others.ids.remove(place);
            let without = others.history(&vec![Fate::Done; others.ids.len()]);
            let is_experiment = |reference: Reference<'_>| {
                matches!(reference, Reference::Until { .. } | Reference::Retried { .. })
            };
            run = run.with_reference(is_experiment, Some(&without));
        }
        final_verdict(&run)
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
        let form = if labels == Store::StandIn { Form::Label } else { FORMS[rng.usize(..3)] };
        let shop = Shop { labels, form, ..Shop::draw(rng) };
        let mut places: Vec<_> = (0..shop.ids.len()).collect();
        rng.shuffle(&mut places);
        let bugs = [Fate::Lost, Fate::Stuck, Fate::Doubled];
        let bug = (places[0], bugs[rng.usize(..if labels == Store::StandIn { 2 } else { 3 })]);
        // A total that keeps the failed amount looks like one that has another twice.
        let may_keep_label = labels != Store::StandIn && form != Form::Total;
        let failed = (places[1], Fate::Ends("declined", may_keep_label && rng.bool()));
        let case = format!("seed {seed}: {bug:?} beside {failed:?} in {shop:?}");
        // A total, a text or an answer that lacks the failed share is a difference of its own.
        let is_whole = form == Form::Label && labels != Store::Reads
            || failed.1 == Fate::Ends("declined", true);
        assert_eq!(shop.verdict(&[failed]), if is_whole { "" } else { "review" }, "{case}");
        let alone = shop.verdict(&[bug]);
        assert!(alone.starts_with("fails"), "{case}");
        assert_ne!(shop.verdict(&[bug, failed]), "", "{case}");
    }
}

#[test]
fn a_bug_has_the_same_verdict_in_each_kind_of_store() {
    for (seed, form) in (0..SEEDS / 4).zip(FORMS.into_iter().cycle()) {
        let rng = &mut Rng::with_seed(seed);
        let shop = Shop { form, is_prompt: seed % 2 == 0, ..Shop::draw(rng) };
        let place = rng.usize(..shop.ids.len());
        let failed = ((place + 1) % shop.ids.len(), Fate::Ends("failed", false));
        let cases: [(&[_], _); 6] = [
            (&[(place, Fate::Lost)], "fails: work-finishes"),
            (&[(place, Fate::Stuck)], "fails: work-finishes"),
            (&[(place, Fate::Doubled)], "fails: same-data"),
            (&[(place, Fate::Ends("retrying", false))], "review"),
            (&[failed], "review"),
            (&[(place, Fate::Stuck), failed], "review"),
        ];
        for (changes, expected) in cases {
            for store in DATA_STORES {
                let shop = Shop { states: store, labels: store, ..shop.clone() };
                assert_eq!(shop.verdict(changes), expected, "seed {seed}: {changes:?} in {shop:?}");
            }
        }
    }
}
