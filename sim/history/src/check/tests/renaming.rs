//! No name turns a failure into a pass. Each bug is judged under random names for its tables, columns and routes.

use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};

use super::retry::{Application, driver};
use super::{Literal, verdict};
use crate::History;
use crate::check::Stage;
use crate::testing::Link::Works;
use crate::testing::run;

const SEEDS: u64 = 60;

/// Ordinary names, and those that the rules have ever guessed a meaning from.
const TABLES: &str = "orders users yoga_sessions credit_log audit job_attempts locks leases tokens cache test_runs \
    bill_version journal wp_postmeta webhook_events deliveries hook_task failed_jobs";
const COLUMNS: &str = "credits seats attempts retry_count version epoch fence token generation last_event user_id \
    parent paid error failed_at state";
const ROUTES: &str = "orders pay hooks/billing webhook sessions logs search health cancel reset";

/// A bug, in which `$T` and `$U` are tables, `$C` and `$D` columns, and `$R` a route.
struct Bug {
    name: &'static str,
    /// The tables and the handler's steps without faults, and with them.
    sides: [(&'static [&'static str], &'static [&'static str]); 2],
    /// Whether its table holds all of the request's work or an amount, so that no name may even raise a doubt.
    is_certain: bool,
}

const ADD: &str = "UPDATE $T SET $C | 100";
const INSERT: &str = "INSERT $T | mug";
const MARK: &str = "UPDATE $U SET $D | done";

const BUGS: [Bug; 8] = [
    Bug {
        name: "a doubled amount",
        sides: [(&["$T: id $C, 1 100"], &[ADD]), (&["$T: id $C, 1 200"], &[ADD, ADD])],
        is_certain: true,
    },
    Bug {
        name: "one more seat",
        sides: [(&["$T: id $C, 1 4"], &[ADD]), (&["$T: id $C, 1 5"], &[ADD, ADD])],
        is_certain: true,
    },
    Bug {
        name: "a doubled row",
        sides: [
            (&["$T: id $C, 1 mug"], &[INSERT]),
            (&["$T: id $C, 1 mug, 2 mug"], &[INSERT, INSERT]),
        ],
        is_certain: true,
    },
    Bug {
        name: "a doubled amount beside other work",
        sides: [
            (&["$T: id $C, 1 500", "$U: id $D, 1 done"], &[MARK, INSERT]),
            (&["$T: id $C, 1 500, 2 500", "$U: id $D, 1 done"], &[MARK, INSERT, MARK, INSERT]),
        ],
        is_certain: true,
    },
    Bug {
        name: "a doubled row beside other work",
        sides: [
            (&["$T: id $C, 1 mug", "$U: id $D, 1 done"], &[MARK, INSERT]),
            (&["$T: id $C, 1 mug, 2 mug", "$U: id $D, 1 done"], &[MARK, INSERT, MARK, INSERT]),
        ],
        is_certain: false,
    },
    Bug {
        name: "a lost row",
        sides: [
            (&["$T: id $C, 1 mug", "$U: id $D, 1 done"], &[MARK, INSERT]),
            (&["$T: id $C", "$U: id $D, 1 done"], &[MARK]),
        ],
        is_certain: false,
    },
    Bug {
        name: "an unrecorded charge",
        sides: [(&["$T: id $C, 1 mug"], &["charge", INSERT]), (&["$T: id $C"], &["charge"])],
        is_certain: false,
    },
    Bug {
        name: "a state that is never left",
        sides: [(&["$U: id $D, 1 done"], &[MARK]), (&["$U: id $D, 1 open"], &[])],
        is_certain: true,
    },
];

struct Names([(&'static str, &'static str); 5]);

impl Names {
    const PLAIN: Self = Self([
        ("$T", "credits"),
        ("$U", "orders"),
        ("$C", "value"),
        ("$D", "stage"),
        ("$R", "buy"),
    ]);

    fn draw(seed: u64) -> Self {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let mut two_of = |list: &'static str| {
            let mut names: Vec<_> = list.split_whitespace().collect();
            [(); 2].map(|()| names.remove(random.next_u32() as usize % names.len()))
        };
        let [table, other_table] = two_of(TABLES);
        let [column, other_column] = two_of(COLUMNS);
        let [route, _] = two_of(ROUTES);
        Self([
            ("$T", table),
            ("$U", other_table),
            ("$C", column),
            ("$D", other_column),
            ("$R", route),
        ])
    }

    fn apply(&self, texts: &[&str]) -> Vec<String> {
        let renamed = |text: &&str| {
            self.0.iter().fold((*text).to_owned(), |text, (old, new)| text.replace(old, new))
        };
        texts.iter().map(renamed).collect()
    }

    /// Such a column may have the id of something outside the database, so any difference in it is a doubt.
    fn suggests_id(&self) -> bool {
        matches!(self.0[2].1, "user_id" | "parent")
    }
}

fn borrowed(texts: &[String]) -> Vec<&str> {
    texts.iter().map(String::as_str).collect()
}

fn history((tables, steps): (&[&str], &[&str]), names: &Names) -> Arc<History> {
    Arc::new(run(&borrowed(&names.apply(tables)), |script| {
        script.request(&names.apply(&["POST /$R mug"])[0], Works, |script| {
            for step in names.apply(steps) {
                if step == "charge" {
                    script.call("web", r#"POST /charges {"item":"mug"}"#, Works);
                } else {
                    script.sql("web", &step, 1);
                }
            }
            ""
        });
    }))
}

fn judge(bug: &Bug, names: &Names) -> String {
    let [usual, own] = bug.sides.map(|side| history(side, names));
    verdict(&mut driver(), Stage::Work, &Literal::new(&usual, &[&own]))
}

#[test]
fn no_name_lets_a_bug_in_the_rows_pass() {
    for bug in &BUGS {
        assert!(judge(bug, &Names::PLAIN).starts_with("fails"), "{}", bug.name);
        for seed in 0..SEEDS {
            let names = Names::draw(seed);
            let verdict = judge(bug, &names);
            let may_ask = !bug.is_certain || names.suggests_id();
            assert!(
                verdict.starts_with("fails") || may_ask && verdict.contains("asks"),
                "{} with {:?}: {verdict:?}",
                bug.name,
                names.0
            );
        }
    }
}

#[test]
fn no_name_lets_a_half_made_request_pass() {
    for seed in 0..SEEDS {
        let names = Names::draw(seed);
        let tables = [[1000, 1000], [700, 1300], [400, 1600], [700, 1000], [400, 1300]]
            .map(|[ann, bob]| names.apply(&[&format!("$T: name $C, ann {ann}, bob {bob}")]));
        let [without, once, twice, debited, lost] =
            tables.each_ref().map(|tables| borrowed(tables));
        let steps =
            names.apply(&["UPDATE $T SET $C | minus", "UPDATE $T SET $C WHERE payee | plus"]);
        let steps = borrowed(&steps);
        let bank = Application {
            request: &names.apply(&["POST /$R ann"])[0],
            tables: [&without, &once, &twice],
            steps: &steps,
            duplicate: (&steps, "200"),
        };
        let run = bank.run((&steps[..1], &debited), (&steps, &lost), "200");
        let verdict = verdict(&mut driver(), Stage::Retry, &run);
        let expected = if names.suggests_id() { "asks: same-data" } else { "fails: same-data" };
        assert_eq!(verdict, expected, "{:?}", names.0);
    }
}
