//! Rows that are doubled, left behind or at odds with an effect.

use std::sync::Arc;

use crate::rules::Doubt;
use crate::rules::rows::{self, Bounds, RowBreach};
use crate::testing::Link::{self, LosesRequest, LosesResponse, Works};
use crate::testing::{Script, history, run};
use crate::{Baseline, History};

/// One request, whose handler sends these statements. `charge` is a call to the stand-in.
fn handles<'a>(link: Link, steps: &'a [&str]) -> impl Fn(&mut Script) + 'a {
    move |script| {
        script.request("POST /orders mug", link, |script| {
            for step in steps {
                match *step {
                    "charge" => drop(script.call("web", r#"POST /charges {"item":"mug"}"#, Works)),
                    statement => script.sql("web", statement, 1),
                }
            }
            ""
        });
    }
}

/// The kind of each violation. That of a doubt ends with `?`.
fn judge_with(
    own: &History,
    usual: [History; 2],
    least: Option<&History>,
    has_copy: bool,
) -> Vec<String> {
    let baseline = Baseline::learn(usual.map(Arc::new).into());
    let bounds = Bounds { most: &baseline.runs[0], least, has_copy };
    let all = baseline.layout.fixed_tables().cloned().collect();
    let violations = rows::judge(own, bounds, &baseline, &all).unwrap().violations;
    let names = violations.iter().map(|violation| {
        let name = match violation.breach {
            RowBreach::Repeated => "repeated",
            RowBreach::Reordered => "reordered",
            RowBreach::Stale => "stale",
            RowBreach::Revoked => "revoked",
            RowBreach::Interleaved => "interleaved",
            RowBreach::LostUpdate => "lost update",
            RowBreach::Unexplained => "unexplained",
            RowBreach::Unfinished(_) => "unfinished",
            RowBreach::Unrecorded(_) => "unrecorded",
            RowBreach::Unfounded(_) => "unfounded",
            RowBreach::LostCommit => "lost commit",
            RowBreach::HalfMade => "half made",
            RowBreach::GivenUp => "given up",
            RowBreach::Uncompensated(_) => "uncompensated",
        };
        name.to_owned() + violation.doubt.map_or("", |_: Doubt| "?")
    });
    names.collect()
}

/// Each side is its final tables and its handler's steps.
type Side<'a> = (&'a [&'a str], &'a [&'a str]);

fn acknowledged((tables, steps): Side<'_>) -> History {
    run(tables, handles(Works, steps))
}

fn judge(usual: Side<'_>, own: Side<'_>) -> Vec<String> {
    judge_with(&acknowledged(own), [usual; 2].map(acknowledged), None, false)
}

/// The client of `own` has seen its request fail. `without` are the tables if it is absent.
fn judge_failed(usual: Side<'_>, without: &[&str], (tables, steps): Side<'_>) -> Vec<String> {
    let least = run(without, handles(LosesRequest, &[]));
    judge_with(
        &run(tables, handles(LosesResponse, steps)),
        [usual; 2].map(acknowledged),
        Some(&least),
        false,
    )
}

const NOTHING: [&str; 0] = [];
const INSERT: &str = "INSERT orders | mug";
const GRANT: &str = "UPDATE users SET credits stock runs until title | 100";
const PAY: &str = "UPDATE orders SET state | paid";

#[test]
fn a_second_copy_of_a_row_is_a_repetition_whatever_its_id() {
    let usual: Side<'_> = (&["orders: id item, 1 mug"], &[INSERT]);
    assert_eq!(judge(usual, (&["orders: id item, 1 mug, 2 mug"], &[INSERT, INSERT])), ["repeated"]);
    assert_eq!(judge(usual, (&["orders: id item, 2 mug"], &[INSERT])), NOTHING);
}

#[test]
fn a_gap_in_ids_changes_neither_a_link_nor_a_text() {
    let steps = &[INSERT, "INSERT notes | order"];
    let usual = ["orders: id item, 1 mug", "notes: order_id text, 1 order-1"];
    let own = ["orders: id item, 2 mug", "notes: order_id text, 2 order-2"];
    assert_eq!(judge((&usual, steps), (&own, steps)), NOTHING);
}

#[test]
fn a_gap_in_a_sequence_moves_each_later_number() {
    let add = "INSERT orders nextval | cart";
    let usual: Side<'_> = (&["orders: cart number, a SO-1001, b SO-1002"], &[add, add]);
    let own = |table| judge(usual, (&[table], &[add, add, add]));
    assert_eq!(own("orders: cart number, a SO-1002, b SO-1003"), NOTHING);
    assert_ne!(own("orders: cart number, a SO-1001, b SO-1007"), NOTHING);
}

#[test]
fn a_doubled_amount_fails_and_a_count_of_attempts_is_a_doubt() {
    let twice = |usual, own| judge((&[usual], &[GRANT]), (&[own], &[GRANT, GRANT]));
    assert_eq!(twice("users: id credits, 1 100", "users: id credits, 1 200"), ["repeated"]);
    assert_eq!(twice("users: id stock, 1 9", "users: id stock, 1 8"), ["repeated"]);
    assert_eq!(twice("users: id credits, 1 110", "users: id credits, 1 120"), ["repeated"]);
    assert_eq!(
        twice("users: id credits, 1 499997500", "users: id credits, 1 499995000"),
        ["repeated"]
    );
    assert_eq!(
        twice("users: id until, 1 2027-01-01", "users: id until, 1 2028-01-01"),
        ["repeated"]
    );
    assert_eq!(twice("users: id until, 1 2027-01-01", "users: id until, 1 2027-01-02"), NOTHING);
    assert_eq!(twice("users: id title, 1 NULL", "users: id title, 1 blue"), ["repeated?"]);
    assert_eq!(twice("users: id other, 1 100", "users: id other, 1 200"), ["unexplained?"]);
    assert_eq!(twice("users: id runs, 1 1", "users: id runs, 1 2"), ["repeated"]);
    let beside_title = ["users: id title runs, 1 blue 1", "users: id title runs, 1 blue 2"];
    assert_eq!(twice(beside_title[0], beside_title[1]), ["repeated?"]);
    assert_eq!(twice("users: id credits, 1 100", "users: id credits, 1 100"), NOTHING);
}

#[test]
fn the_only_number_of_a_handler_may_count_attempts_if_servers_pass_it_on() {
    for (request, response, next, own, expected) in [
        ("PUT /fence epoch=4", "", "PUT /rule value=20&epoch=4", 5, "repeated?"),
        ("POST /tokens", "token=4", "PUT /rule value=20&token=4", 5, "repeated?"),
        ("POST /tokens", "token=4", "PUT /rule value=20&token=4", 8, "repeated"),
        ("POST /reserve mugs=4", "", "POST /ship mugs=4", 5, "repeated"),
        ("POST /seats by=web-4", "", "POST /tickets by=web-4", 5, "repeated"),
        ("POST /seats", "", "POST /tickets seats=4", 5, "repeated"),
        ("PUT /event seats=4", "", "POST /tickets row=4", 5, "repeated"),
        ("POST /seats id=4", "seats=4", "POST /tickets id=4", 5, "repeated"),
        ("PUT /event seats=4", "", "GET /prices seats=4", 5, "repeated"),
    ] {
        let side = |number: u32, attempts: usize| {
            run(&[&format!("counters: id number, 1 {number}")], |script| {
                script.request("POST /orders mugs=4", Works, |script| {
                    for _ in 0..attempts {
                        script.request_between(["web", "store"], request, |script| {
                            script.sql("store", "UPDATE counters SET number | next", 1);
                            response
                        });
                    }
                    script.request_between(["web", "store"], next, |_| "");
                    ""
                });
            })
        };
        let verdict = judge_with(&side(own, 2), [side(4, 1), side(4, 1)], None, false);
        assert_eq!(verdict, [expected], "{request}, then {next}");
    }
}

#[test]
fn a_token_may_grow_with_each_request_for_one_but_not_with_heartbeats() {
    let side = |epoch: u32, requests: usize, heartbeats: usize, fences: usize| {
        run(&[&format!("fences: id epoch, 1 {epoch}")], |script| {
            script.request("POST /orders mug", Works, |script| {
                for _ in 0..requests {
                    script.request_between(["web", "locks"], "POST /leases", |_| "epoch=4");
                }
                for _ in 0..heartbeats {
                    script.request_between(["web", "locks"], "POST /alive", |_| "");
                }
                for _ in 0..fences {
                    script.request_between(["web", "store"], "PUT /fence epoch=4", |script| {
                        script.sql("store", "UPDATE fences SET epoch | next", 1);
                        ""
                    });
                }
                script.request_between(["web", "store"], "PUT /rule value=20&epoch=4", |_| "");
                ""
            });
        })
    };
    // Workers compete for a lease, so the number of their requests varies without faults.
    let verdict = |own| judge_with(&own, [side(4, 1, 1, 1), side(4, 2, 2, 1)], None, false);
    assert_eq!(verdict(side(11, 8, 1, 2)), ["repeated?"]);
    assert_eq!(verdict(side(11, 2, 8, 2)), ["repeated"]);
}

#[test]
fn a_late_job_that_writes_newer_values_has_finished() {
    let [blue, gray] =
        ["UPDATE pages SET title fence | blue", "UPDATE pages SET title fence | gray"];
    let usual: Side<'_> = (&["pages: id title fence, 1 gray 2"], &[blue, gray]);
    assert_eq!(judge(usual, (&["pages: id title fence, 1 gray 3"], &[gray, gray])), ["repeated?"]);
    assert_eq!(judge(usual, (&["pages: id title fence, 1 blue 2"], &[blue, blue])), ["unfinished"]);
}

#[test]
fn a_write_to_a_partition_is_one_to_its_table() {
    let write = "UPDATE users_1 SET credits | 100";
    let insert = "INSERT users | ann";
    let own: Side<'_> = (&["users: id credits, 1 200"], &[insert, write, write]);
    assert_eq!(judge((&["users: id credits, 1 100"], &[insert, write]), own), ["repeated"]);
}

#[test]
fn a_table_that_servers_write_without_a_request_is_not_compared() {
    let register = "INSERT workers | web";
    let side = |starts: usize, steps: &[&str], tables: &[&str]| {
        run(tables, |script| {
            (0..starts).for_each(|_| script.sql("web", register, 1));
            handles(Works, steps)(script);
        })
    };
    let usual = |steps, tables| [(); 2].map(|()| side(1, steps, tables));
    let restarted = side(2, &[], &["workers: name, web, web"]);
    assert_eq!(judge_with(&restarted, usual(&[], &["workers: name, web"]), None, false), NOTHING);
    let requested = [register];
    let doubled = side(1, &[register, register], &["workers: name, web, web, web"]);
    assert_eq!(
        judge_with(&doubled, usual(&requested, &["workers: name, web, web"]), None, false),
        ["repeated"]
    );
}

#[test]
fn a_second_line_in_a_log_is_a_doubt_only_beside_other_work() {
    let twice = |steps: &[&str]| {
        let own: Side<'_> = (&["audit_log: what, login, login"], &steps.repeat(2));
        judge((&["audit_log: what, login"], steps), own)
    };
    let write = "INSERT audit_log | login";
    assert_eq!(twice(&["UPDATE users SET seen | 1", write]), ["repeated?"]);
    assert_eq!(twice(&[write]), ["repeated"]);
}

#[test]
fn a_second_row_is_a_doubt_from_a_trigger_and_a_failure_from_the_statement_itself() {
    let twice = |write: &str| {
        let job = "jobs: id state, 1 done";
        let submit = "INSERT jobs | mug";
        let own: Side<'_> = (&[job, "charges: item, mug, mug"], &[submit, write, write]);
        judge((&[job, "charges: item, mug"], &[submit, write]), own)
    };
    assert_eq!(twice("UPDATE jobs SET state | done"), ["repeated?"]);
    assert_eq!(twice("UPDATE jobs SET state INSERT INTO charges | done"), ["repeated"]);
}

#[test]
fn values_that_vary_without_faults_are_not_compared() {
    let side = |text| acknowledged((&[text], &[INSERT]));
    let usual = || ["orders: item code, mug ash", "orders: item code, mug elm"].map(side);
    assert_eq!(judge_with(&side("orders: item code, mug oak"), usual(), None, false), NOTHING);
    assert_eq!(
        judge_with(&side("orders: item code, mug NULL"), usual(), None, false),
        ["unexplained?"]
    );
}

#[test]
fn another_value_from_the_same_writes_fails_only_if_a_request_had_a_copy() {
    let side = |text| acknowledged((&[text], &[GRANT, GRANT]));
    let judge = |has_copy| {
        judge_with(
            &side("users: id credits, 1 100"),
            ["users: id credits, 1 200"; 2].map(side),
            None,
            has_copy,
        )
    };
    assert_eq!(judge(true), ["interleaved"]);
    assert_eq!(judge(false), ["unexplained?"]);
}

#[test]
fn an_acknowledged_request_owes_its_writes_unless_its_row_waits_for_a_person() {
    let usual: Side<'_> = (&["orders: id state, 1 paid"], &[INSERT, PAY]);
    assert_eq!(judge(usual, (&["orders: id state, 1 open"], &[INSERT])), ["unfinished"]);
    assert_eq!(judge(usual, (&["orders: id state, 1 review"], &[INSERT])), NOTHING);
}

#[test]
fn a_failed_request_may_be_half_done_but_not_doubled() {
    let usual: Side<'_> = (&["orders: id state, 1 paid"], &[INSERT, PAY]);
    let without = ["orders: id state"];
    assert_eq!(judge_failed(usual, &without, (&["orders: id state, 1 open"], &[INSERT])), NOTHING);
    let doubled: Side<'_> = (&["orders: id state, 1 paid, 2 paid"], &[INSERT, PAY, INSERT, PAY]);
    assert_eq!(judge_failed(usual, &without, doubled), ["repeated"]);
    let grant = |own, steps| {
        judge_failed(
            (&["users: id credits, 1 100"], &[GRANT]),
            &["users: id credits, 1 0"],
            (&[own], steps),
        )
    };
    assert_eq!(grant("users: id credits, 1 200", &[GRANT, GRANT]), ["repeated"]);
    assert_eq!(grant("users: id credits, 1 0", &[]), NOTHING);
}

#[test]
fn an_effect_needs_its_row_even_if_the_client_saw_a_failure() {
    let usual: Side<'_> = (&["orders: id item, 1 mug"], &["charge", INSERT]);
    let empty = ["orders: id item"];
    assert_eq!(judge_failed(usual, &empty, (&empty, &["charge"])), ["unrecorded"]);
    assert_eq!(judge_failed(usual, &empty, (usual.0, &[INSERT])), ["unfounded"]);
    assert_eq!(judge_failed(usual, &empty, (&empty, &[])), NOTHING);
    assert_eq!(judge_failed(usual, &empty, usual), NOTHING);
}

#[test]
fn a_row_may_lag_behind_its_effect_but_not_contradict_it() {
    let usual: Side<'_> = (&["orders: id state, 1 paid"], &["charge", PAY]);
    let open = ["orders: id state, 1 open"];
    assert_eq!(judge_failed(usual, &open, (&open, &["charge"])), ["unrecorded?"]);
    let failed: Side<'_> =
        (&["orders: id state, 1 failed"], &["charge", "UPDATE orders SET state | failed"]);
    assert_eq!(judge_failed(usual, &open, failed), ["unrecorded"]);
    let review: Side<'_> = (&["orders: id state, 1 review"], &["charge", "UPDATE orders | review"]);
    assert_eq!(judge(usual, review), NOTHING);
}

#[test]
fn a_row_of_the_wrong_parent_differs() {
    let steps = &[INSERT, "INSERT notes | late"];
    let orders = "orders: id item, 1 mug, 2 cup";
    let usual = [orders, "notes: order_id text, 1 late"];
    let renumbered = ["orders: id item, 2 mug, 1 cup", "notes: order_id text, 2 late"];
    assert_eq!(judge((&usual, steps), (&renumbered, steps)), NOTHING);
    let wrong = [orders, "notes: order_id text, 2 late"];
    assert_eq!(judge((&usual, steps), (&wrong, steps)), ["unexplained?"]);
}

#[test]
fn only_a_removal_after_the_last_work_is_a_teardown() {
    let ends_early = |statements: &[&str]| {
        let run = history(&[], |script| {
            for statement in statements {
                script.sql("user", statement, 1);
            }
        });
        crate::rows::teardown_ns(&run).is_some()
    };
    assert!(ends_early(&[INSERT, "drop database test_shop"]));
    assert!(ends_early(&[INSERT, "TRUNCATE orders", "DROP TABLE orders"]));
    assert!(!ends_early(&["DROP DATABASE test_shop", INSERT, "TRUNCATE orders", INSERT]));
}

#[test]
fn a_row_that_has_only_ids_is_doubled_if_those_repeat() {
    let orders = "orders: id, 1, 2, 3";
    let twice = |own| {
        let add = "INSERT charges | 1";
        judge((&[orders, "charges: order_id, 1, 2"], &[add]), (&[orders, own], &[add, add]))
    };
    assert_eq!(twice("charges: order_id, 1, 1, 2"), ["repeated"]);
    assert_eq!(twice("charges: order_id, 1, 2, 3"), ["repeated?"]);
}

#[test]
fn a_skipped_state_is_a_doubt_if_the_last_one_is_reached() {
    let [wait, finish] =
        ["UPDATE tasks SET state awaits | waiting", "UPDATE tasks SET state | done"];
    let usual: Side<'_> = (&["tasks: id state awaits, 1 done child"], &[wait, finish]);
    assert_eq!(
        judge(usual, (&["tasks: id state awaits, 1 done NULL"], &[finish])),
        ["unfinished?"]
    );
    assert_eq!(
        judge(usual, (&["tasks: id state awaits, 1 waiting child"], &[wait])),
        ["unfinished"]
    );
}

/// Fault-free runs end with two values of `until`, and a run that repeats its write with a third.
fn twice_beside(usual: [&str; 2], own: &str) -> Vec<String> {
    let side = |value, steps| acknowledged((&[&format!("users: id until, 1 {value}")], steps));
    judge_with(&side(own, &[GRANT, GRANT]), usual.map(|value| side(value, &[GRANT])), None, false)
}

#[test]
fn a_time_that_varies_may_move_only_as_far_as_faults_explain() {
    for [first, second, delayed, doubled] in [
        [
            "2027-01-01T00:00:01",
            "2027-01-01T00:01:02",
            "2027-01-02T03:00:00",
            "2027-02-01T00:00:01",
        ],
        ["1798761601", "1798761662", "1798858800", "1801440001"],
        ["1798761601000", "1798761662000", "1798858800000", "1801440001000"],
    ] {
        assert_eq!(twice_beside([first, second], delayed), NOTHING);
        assert_eq!(twice_beside([first, second], doubled), ["repeated"]);
    }
    assert_eq!(twice_beside(["1985-03-09", "1999-12-01"], "1971-06-30"), NOTHING);
}

/// A request for 500 credits, whose handler sends these statements.
fn grant(table: &str, statements: &[&str]) -> History {
    run(&[table], |script| {
        script.request("POST /grants/5 500", Works, |script| {
            for statement in statements {
                script.sql("web", statement, 1);
            }
            ""
        });
    })
}

#[test]
fn a_random_leaf_hides_neither_another_leaf_nor_another_column() {
    let row = |code: &str, sum: u32, credits: u32| {
        format!(
            r#"users: id credits title, 1 {credits} {{"last":{{"code":"{code}"}},"sum":{sum}}}"#
        )
    };
    let judge = |sum, credits| {
        let own = grant(&row("oak", sum, credits), &[GRANT, GRANT, "UPDATE users SET title | oak"]);
        judge_with(
            &own,
            ["ash", "elm"].map(|code| grant(&row(code, 500, 70), &[GRANT])),
            None,
            false,
        )
    };
    assert_eq!(judge(500, 70), NOTHING);
    assert_eq!(judge(530, 70), ["repeated?"]);
    assert_eq!(judge(1000, 70), ["repeated"]);
    assert_eq!(judge(530, 140), ["repeated"]);
}

#[test]
fn a_leaf_that_moves_between_rows_does_not_exclude_its_table() {
    let rows = |[first, second]: [u8; 2], credits: u32| {
        format!(
            r#"users: credits title, {credits} {{"a":{first},"b":{first}}}, 0 {{"a":{second},"b":0}}"#
        )
    };
    let usual = [[1, 2], [2, 1]].map(|shards| grant(&rows(shards, 500), &[GRANT]));
    assert_eq!(
        judge_with(&grant(&rows([1, 2], 1000), &[GRANT, GRANT]), usual, None, false),
        ["repeated"]
    );
}

#[test]
fn the_columns_and_leaves_that_vary_are_named() {
    let side = |code: &str| {
        let table = format!(
            r#"users: id name code data, 1 ann {code} {{"code":"{code}","keys":{{"{code}":1}},"sum":1}}"#
        );
        Arc::new(acknowledged((&[&table], &[GRANT])))
    };
    let baseline = Baseline::learn(vec![side("ash"), side("elm")]);
    let (table, _) = rows::tables(&baseline).next().unwrap();
    assert_eq!(
        Vec::from_iter(rows::left_out(table, &baseline)),
        ["code", "data.code", "data.keys"]
    );
}

#[test]
fn a_recorded_error_excuses_no_doubled_amount() {
    let side =
        |row: &str, steps: &[&str]| grant(&format!("users: id credits error, 1 {row}"), steps);
    let judge = |row| {
        let own = side(row, &[GRANT, "UPDATE users SET error | unavailable", GRANT]);
        judge_with(&own, [(); 2].map(|()| side("600 NULL", &[GRANT])), None, false)
    };
    assert_eq!(judge("1100 unavailable"), ["repeated"]);
    assert_eq!(judge("605 unavailable"), ["repeated?"]);
    assert_eq!(judge("600 unavailable"), ["unexplained?"]);
}

#[test]
fn an_effect_may_be_recorded_by_another_actor() {
    let settle = |words: &str| format!("UPDATE orders SET state actor | {words}");
    let is_unrecorded = |words: &str| {
        let usual: Side<'_> =
            (&["orders: id state actor, 1 paid checkout"], &["charge", &settle("paid checkout")]);
        let own: Side<'_> =
            (&[&format!("orders: id state actor, 1 {words}")], &["charge", &settle(words)]);
        judge_failed(usual, &["orders: id state actor"], own) == ["unrecorded"]
    };
    assert!(!is_unrecorded("paid reconciler"));
    assert!(is_unrecorded("expired reconciler") && is_unrecorded("failed checkout"));
}

fn save(script: &mut Script, tags: &str) -> &'static str {
    script.sql("web", &format!("UPDATE posts SET tags | {tags}"), 1);
    ""
}

#[test]
fn overlapping_edits_may_change_places_but_not_erase_each_other() {
    let usual = |()| {
        run(&["posts: id tags, 1 rust+linux"], |script| {
            script.request("POST /tags rust", Works, |script| save(script, "rust"));
            script.request("POST /tags linux", Works, |script| save(script, "rust+linux"));
        })
    };
    let ends_with = |tags: &str| {
        let own = run(&[&format!("posts: id tags, 1 {tags}")], |script| {
            script.request("POST /tags rust", Works, |script| {
                script.request("POST /tags linux", Works, |script| save(script, "linux"));
                save(script, tags)
            });
        });
        judge_with(&own, [(); 2].map(usual), None, false)
    };
    assert_eq!(ends_with("linux+rust"), ["unexplained?"]);
    assert_eq!(ends_with("rust"), ["lost update"]);
}

#[test]
fn an_effect_that_was_taken_back_needs_no_record_although_it_would_have_replaced_another() {
    // The second request replaces the first one's upload. `deleted` is the index of the one that is then collected.
    let uploads = |table: &str, link: Link, deleted: Option<usize>| {
        run(&[table], |script| {
            let mut files = Vec::new();
            for (name, link) in [("mug", Works), ("cup", link)] {
                script.request(&format!("POST /pictures {name}"), link, |script| {
                    files.extend(script.call(
                        "web",
                        &format!(r#"POST /files {{"name":"{name}"}}"#),
                        Works,
                    ));
                    if link == Works {
                        script.sql("web", &format!("UPDATE users SET picture | {name}"), 1);
                    }
                    ""
                });
            }
            if let Some(index) = deleted {
                script.call("collector", &format!("DELETE /files/{}", files[index]), Works);
            }
        })
    };
    let old = "users: id picture, 1 mug";
    let usual = [(); 2].map(|()| uploads("users: id picture, 1 cup", Works, Some(0)));
    let least = uploads(old, LosesRequest, None);
    assert_eq!(
        judge_with(&uploads(old, LosesResponse, Some(1)), usual, Some(&least), false),
        NOTHING
    );
}

#[test]
fn a_request_that_removes_tags_may_follow_one_that_it_overlaps() {
    let usual = |()| {
        run(&["posts: id tags, 1 plain+rust"], |script| {
            script.request("POST /tags draft", Works, |script| save(script, "draft"));
            script.request("POST /reset", Works, |script| save(script, "plain"));
            script.request("POST /tags rust", Works, |script| save(script, "plain+rust"));
        })
    };
    let own = run(&["posts: id tags, 1 plain"], |script| {
        script.request("POST /tags draft", Works, |script| save(script, "draft"));
        script.request("POST /reset", Works, |script| {
            script.request("POST /tags rust", Works, |script| save(script, "draft+rust"));
            save(script, "plain")
        });
    });
    assert_eq!(judge_with(&own, [(); 2].map(usual), None, false), ["unexplained?"]);
}

#[test]
fn the_tags_that_a_request_keeps_show_whether_it_replaces_the_list() {
    // The first request writes `first`, and the second adds `rust` to that or to `before`.
    let overlap = |route: &str, before: &str, first: &str| {
        let request = format!("POST /{route} python");
        let usual = |()| {
            run(&[&format!("posts: id tags, 1 cooking, 2 {first}+rust")], |script| {
                script.request("POST /tags cooking", Works, |script| save(script, "cooking"));
                script.request(&request, Works, |script| save(script, first));
                script.request("POST /tags rust", Works, |script| {
                    save(script, &format!("{first}+rust"))
                });
            })
        };
        let own = run(&[&format!("posts: id tags, 1 cooking, 2 {first}")], |script| {
            script.request("POST /tags cooking", Works, |script| save(script, "cooking"));
            script.request(&request, Works, |script| {
                script.request("POST /tags rust", Works, |script| {
                    save(script, &format!("{before}+rust"))
                });
                save(script, first)
            });
        });
        judge_with(&own, [(); 2].map(usual), None, false)
    };
    for route in ["tags", "edit"] {
        assert_eq!(overlap(route, "draft", "draft+python"), ["lost update"]);
        assert_eq!(overlap(route, "draft", "python"), ["unexplained?"]);
    }
    assert_eq!(overlap("tags", "", "python"), ["lost update"]);
    assert_eq!(overlap("edit", "", "python"), ["unexplained?"]);
}
