//! The windows and culprits of two requests. Each is written as its route, and then its calls after semicolons.

use super::{Contender, Culprit, Footprint, Rivals, reads, requests};
use crate::History;
use crate::testing::Link::Works;
use crate::testing::history;

/// A call starts with its peer. One that ends with `?` finds nothing.
fn run(texts: &[&str]) -> History {
    history(&[], |script| {
        for text in texts {
            let mut parts = text.split("; ");
            script.request(parts.next().unwrap(), Works, |script| {
                for part in parts {
                    let results = usize::from(!part.ends_with('?'));
                    match part.trim_end_matches('?').split_once(' ').unwrap() {
                        ("db", statement) => script.sql("web", statement, results),
                        ("cache", command) => script.command("web", command, results),
                        (peer, request) => {
                            script.call_to(["web", peer], request, Works);
                        }
                    }
                }
                ""
            });
        }
    })
}

fn pair(run: &History) -> [Contender<'_>; 2] {
    let mut all = requests(run).into_iter().chain(reads(run));
    std::array::from_fn(|_| all.next().unwrap())
}

/// The calls of the first request that are held for the second. An unlikely one ends with `?`.
fn held_calls(texts: &[&str]) -> String {
    let run = run(texts);
    let [held, rival] = pair(&run).map(|contender| Footprint::of(contender, &|_, _| true));
    let labels = held.access_windows(&rival).into_iter().map(|window| {
        assert!(held.contender.can_hold(window.held));
        [run.operations[window.held].label(), if window.is_unlikely { "?" } else { "" }].concat()
    });
    labels.collect::<Vec<_>>().join(", ")
}

/// The statements of a handler that are held for another request to it.
fn held_statements(calls: &str) -> String {
    let text = format!("POST /a; {calls}");
    let run = run(&[&text, &text]);
    let [held, rival] = pair(&run).map(|contender| Footprint::of(contender, &|_, _| true));
    let windows = held.table_windows(&rival).into_iter();
    windows.map(|window| run.operations[window.held].label()).collect::<Vec<_>>().join(", ")
}

#[test]
fn a_read_after_the_handlers_own_write_opens_a_window_if_a_write_follows() {
    let recomputes = "db INSERT transfers; db SELECT transfers; db UPDATE accounts";
    assert_eq!(held_statements(recomputes), "UPDATE accounts");
    assert_eq!(held_statements("db INSERT transfers; db UPDATE accounts; db SELECT transfers"), "");
    assert_eq!(
        held_statements(&format!("{recomputes}; db SELECT limits; db UPDATE limits")),
        "UPDATE limits, UPDATE accounts"
    );
}

#[test]
fn a_key_is_raced_only_after_a_read_and_against_its_own_writers() {
    let rewrite = "POST /a; cache GET n:1; cache HSET n:1 f 2?";
    assert_eq!(held_calls(&[rewrite, "POST /b; cache DEL m n:1"]), "HSET n:1");
    assert_eq!(held_calls(&[rewrite, "POST /b; cache INCR n:2"]), "");
    assert_eq!(held_calls(&["POST /a; cache INCR n:1; cache SET m 1", rewrite]), "");
    assert_eq!(held_calls(&["POST /a; cache EVAL x 1 n:1; cache EVAL y 1 n:1", rewrite]), "");
}

#[test]
fn a_rival_that_has_only_checked_may_write_at_another_time() {
    let redeem = "POST /a; cache GET used?; api POST /gifts {}; cache SET used 1";
    assert_eq!(held_calls(&[redeem, "POST /b; cache GET used"]), "SET used, POST /gifts");
    assert_eq!(held_calls(&[redeem, "POST /b; cache GET used; db INSERT notes"]), "");
}

#[test]
fn a_stand_ins_read_is_held_and_another_servers_write() {
    let outside = "POST /a; api GET /carts/1; api PUT /carts/1 {}";
    assert_eq!(held_calls(&[outside, "POST /b; api POST /carts/1/items {}"]), "GET /carts/");
    assert_eq!(held_calls(&[outside, "POST /b; api PUT /carts/12 {}"]), "");
    for read in ["GET", "POST"] {
        let inside = format!("POST /a; kv {read} /range; kv POST /put {{}}");
        assert_eq!(held_calls(&[&inside, "POST /b; kv POST /put {}"]), "POST /put");
    }
}

#[test]
fn a_read_is_a_rival_only_if_it_keeps_a_copy() {
    let writer = "POST /a; cache DEL page; db UPDATE pages";
    let fill = "GET /b; cache GET page?; db SELECT pages; cache SET page 1";
    assert_eq!(held_calls(&[writer, fill]), "UPDATE pages");
    assert_eq!(held_calls(&[writer, &fill.replace('?', "")]), "UPDATE pages?");
    assert_eq!(held_calls(&[writer, &fill.replace("pages", "users")]), "");
    let plain = "GET /b; db SELECT pages";
    assert_eq!(held_calls(&[writer, plain, plain]), "");
    assert_eq!(held_calls(&[writer, plain, "GET /b"]), "UPDATE pages");
}

#[test]
fn the_culprit_is_the_handler_without_the_lock() {
    let is_rival = |texts: [&str; 2]| {
        let run = run(&texts);
        let [held, rival] = pair(&run);
        matches!(Culprit::of(&held, *held.calls.last().unwrap(), &rival), Culprit::Rival { .. })
    };
    for [locked, plain] in [
        [
            "POST /a; db SELECT users FOR UPDATE; db UPDATE users",
            "POST /b; db SELECT users; db UPDATE users",
        ],
        [
            "POST /a; cache SET lock 1 NX; cache GET n; cache SET n 1",
            "POST /b; cache GET n; cache SET n 2",
        ],
    ] {
        let pairs = [[locked, plain], [plain, locked], [plain, plain], [locked, locked]];
        assert_eq!(pairs.map(is_rival), [true, false, false, false], "{locked}");
    }
}

#[test]
fn reads_take_no_number_from_requests_or_jobs() {
    let run = run(&["GET /a", "POST /a", "GET /a", "PUT /a"]);
    let numbers = |kind: Rivals| -> Vec<_> {
        kind.numbered(&run, 2).into_iter().map(|(number, _)| number).collect()
    };
    assert_eq!([Rivals::Requests, Rivals::Reads].map(numbers), [[1, 2], [1, 2]]);
}
