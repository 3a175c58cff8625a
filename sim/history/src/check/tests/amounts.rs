//! The amounts that one job loses or doubles beside another job's failure.

use std::sync::Arc;

use super::records::record;
use super::{Literal, verdict};
use crate::History;
use crate::check::{Driver, Reference, Setup, Stage};
use crate::state::State;
use crate::testing::Link::Works;
use crate::testing::{Script, run};

const CLAIM: &str = "UPDATE jobs SET state WHERE queued |";

/// Queues one job for each request, and lets a worker do the `work` of each.
fn queue(script: &mut Script, requests: &[String], work: impl Fn(&mut Script, usize)) {
    for (job, request) in requests.iter().enumerate() {
        let mut parts = request.split("; ");
        script.request(parts.next().unwrap(), Works, |script| {
            parts.for_each(|statement| script.sql("web", statement, 1));
            script.sql("web", &format!("INSERT jobs | id={}", job + 1), 1);
            ""
        });
    }
    for job in 0..requests.len() {
        script.sql("worker", CLAIM, 1);
        script.returns(&format!("id={}", job + 1));
        work(script, job);
        script.sql("worker", &format!("DELETE jobs | id={}", job + 1), 1);
    }
    for _ in 0..6 {
        script.wait(30);
        script.sql("worker", CLAIM, 0);
    }
}

/// The first failure or doubt. `without` is the reference that lacks the failed request, if there is one.
fn judge(usual: &Arc<History>, own: &Arc<History>, without: Option<&Arc<History>>) -> String {
    let is_experiment = |reference: Reference<'_>| matches!(reference, Reference::Until { .. });
    let run = Literal::new(usual, &[own]).with_reference(is_experiment, without);
    let mut driver = Driver::new(Setup { has_stores: true, has_state: true, ..Setup::default() });
    let mut result = verdict(&mut driver, Stage::Work, &run);
    if !result.starts_with("fails") {
        result = verdict(&mut driver, Stage::State, &run);
    }
    result.split(", ").find(|part| !part.starts_with("notes")).unwrap_or_default().into()
}

/// A tip's job adds to a prepared account this often, and a check's job then sets the account's state.
fn checked_account(tip_count: usize, state: Option<&str>) -> Arc<History> {
    let requests = [r#"POST /tips {"cents":30}"#, "POST /checks"].map(String::from);
    let account =
        format!("accounts: id state cents, 7 {} {}", state.unwrap_or("new"), 30 * tip_count);
    let history = run(&["jobs: id state", &account], |script| {
        queue(script, &requests[..=usize::from(state.is_some())], |script, job| {
            if job == 1 {
                let state = state.unwrap();
                return script.sql(
                    "worker",
                    &format!("UPDATE accounts SET state | {state} id=7"),
                    1,
                );
            }
            for _ in 0..tip_count {
                script.sql("worker", "UPDATE accounts SET cents | 30 id=7", 1);
            }
        });
    });
    history.into()
}

#[test]
fn a_failed_row_excuses_no_column_that_another_request_sets() {
    let usual = checked_account(1, Some("valid"));
    let without = checked_account(1, None);
    let with = |count| judge(&usual, &checked_account(count, Some("failed")), Some(&without));
    assert_eq!([1, 0, 2].map(with), ["", "fails: work-finishes", "fails: same-data"]);
}

/// An order's job ends in this state, and a later tip's job adds to the order's row this often.
fn tipped_order(state: &str, tip_count: usize) -> Arc<History> {
    let requests = ["POST /orders; INSERT orders | id=7", r#"POST /tips {"cents":30}"#];
    let order = format!("orders: id state tip, 7 {state} {}", 30 * tip_count);
    let history = run(&["jobs: id state", &order], |script| {
        queue(script, &requests.map(String::from), |script, job| {
            if job == 0 {
                return script.sql("worker", &format!("UPDATE orders SET state | {state} id=7"), 1);
            }
            for _ in 0..tip_count {
                script.sql("worker", "UPDATE orders SET tip | 30 id=7", 1);
            }
        });
    });
    history.into()
}

#[test]
fn a_lost_amount_in_the_row_that_the_failed_request_has_added_is_a_doubt() {
    let with = |count| judge(&tipped_order("paid", 1), &tipped_order("failed", count), None);
    assert_eq!([1, 0, 2].map(with), ["", "asks: work-finishes", "fails: same-data"]);
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Store {
    Row,
    Key,
}

/// An order: its account, its amount, the number of times that its job adds that, and its final state.
type Order = (&'static str, usize, usize, &'static str);

/// Each order's job adds its amount to an account that starts with 100. If it `recomputes`, it sets the sum of all orders.
fn accounts(store: Store, orders: &[Order], recomputes: bool) -> Arc<History> {
    let sum = |name: &str| {
        let own = orders.iter().filter(|order| order.0 == name);
        let cents = own.map(|(_, cents, count, _)| cents * if recomputes { 1 } else { *count });
        100 + cents.sum::<usize>()
    };
    let mut tables =
        ["jobs: id state", "orders: id state", "accounts: name cents"].map(String::from);
    let mut requests = Vec::new();
    for (id, (name, cents, _, state)) in (1..).zip(orders) {
        requests.push(format!("POST /orders {name} {cents}; INSERT orders | id={id}"));
        tables[1].extend([format!(", {id} {state}")]);
    }
    let mut records = Vec::new();
    for name in ["anna", "boris"] {
        match store {
            Store::Row => tables[2].extend([format!(", {name} {}", sum(name))]),
            Store::Key => records.push(record(&format!("account:{name}={}", sum(name)))),
        }
    }
    let mut history = run(&tables.each_ref().map(String::as_str), |script| {
        queue(script, &requests, |script, job| {
            let (name, cents, count, state) = orders[job];
            let sum = sum(name);
            for _ in 0..count {
                let update = |value| format!("UPDATE accounts SET cents | {value} name={name}");
                match (store, recomputes) {
                    (Store::Row, false) => script.sql("worker", &update(cents.to_string()), 1),
                    (Store::Row, true) => script.sql("worker", &update(format!("cents={sum}")), 1),
                    (Store::Key, false) => {
                        script.command_at(
                            "worker",
                            "INCRBY account",
                            &format!("INCRBY account:{name} {cents}"),
                            1,
                        );
                    }
                    (Store::Key, true) => {
                        script.command_at(
                            "worker",
                            "SET account",
                            &format!("SET account:{name} {sum}"),
                            1,
                        );
                    }
                }
            }
            script.sql("worker", &format!("UPDATE orders SET state | {state} id={}", job + 1), 1);
        });
    });
    history.state = Some(State { has_redis: true, ..State::new(records, 1_767_225_600, &[]) });
    history.into()
}

/// The verdicts if the first order's job writes once or twice, and the second order fails without its write.
fn beside_failure(
    store: Store,
    second: (&'static str, usize),
    recomputes: bool,
    has_experiment: bool,
) -> [String; 2] {
    let side = |orders: &[Order]| accounts(store, orders, recomputes);
    let first = |count| ("anna", 30, count, "paid");
    let usual = side(&[first(1), (second.0, second.1, 1, "paid")]);
    let without = has_experiment.then(|| side(&[first(1)]));
    [1, 2].map(|count| {
        judge(&usual, &side(&[first(count), (second.0, second.1, 0, "failed")]), without.as_ref())
    })
}

#[test]
fn a_doubled_amount_fails_although_failed_work_lacks_the_same_write() {
    for store in [Store::Row, Store::Key] {
        for (second, has_experiment) in [
            (("boris", 30), false),
            (("boris", 30), true),
            (("anna", 30), true),
            (("anna", 50), true),
        ] {
            let verdicts = beside_failure(store, second, false, has_experiment);
            assert_eq!(verdicts, ["", "fails: same-data"], "{second:?} in {store:?}");
        }
    }
}

#[test]
fn without_an_experiment_a_repeated_write_to_a_shared_total_is_a_doubt() {
    for store in [Store::Row, Store::Key] {
        for cents in [30, 50] {
            let verdicts = beside_failure(store, ("anna", cents), false, false);
            assert_eq!(verdicts, ["", "asks: same-data"], "{cents} in {store:?}");
        }
    }
}

#[test]
fn a_total_that_is_set_twice_is_not_doubled() {
    for store in [Store::Row, Store::Key] {
        assert_eq!(beside_failure(store, ("anna", 30), true, true), ["", ""], "{store:?}");
    }
}

/// Each order's job makes its statements and then sets its state. `table` is what they leave.
fn orders_with(table: &str, jobs: &[(&[&str], &str)], has_claims: bool) -> Arc<History> {
    let mut orders = "orders: id state".to_owned();
    let mut requests = Vec::new();
    for ((id, name), (_, state)) in (1..).zip(["anna", "boris"]).zip(jobs) {
        requests.push(format!("POST /orders {name} 30; INSERT orders | id={id}"));
        orders.extend([format!(", {id} {state}")]);
    }
    let work = |script: &mut Script, job: usize| {
        let (statements, state) = jobs[job];
        for statement in statements {
            script.sql("worker", statement, 1);
        }
        script.sql("worker", &format!("UPDATE orders SET state | {state} id={}", job + 1), 1);
    };
    let history = run(&["jobs: id state", &orders, table], |script| {
        if has_claims {
            return queue(script, &requests, work);
        }
        for request in &requests {
            let (request, statement) = request.split_once("; ").unwrap();
            script.request(request, Works, |script| {
                script.sql("web", statement, 1);
                ""
            });
        }
        for job in 0..jobs.len() {
            work(script, job);
        }
    });
    history.into()
}

/// The two orders' jobs each add to the document in their own row this often. The second order may be absent.
fn documents(counts: [usize; 2], second_state: Option<&str>) -> Arc<History> {
    let [first, second] = counts.map(|count| format!(r#"{{"credits":{}}}"#, 100 + 30 * count));
    let table = format!("users: id name data, 7 anna {first}, 8 boris {second}");
    let first = vec!["UPDATE users SET data | 30 id=7"; counts[0]];
    let second = vec!["UPDATE users SET data | 30 id=8"; counts[1]];
    let mut jobs = vec![(&first[..], "paid")];
    jobs.extend(second_state.map(|state| (&second[..], state)));
    orders_with(&table, &jobs, true)
}

#[test]
fn a_failure_hides_no_document_that_another_request_has_changed_twice() {
    let usual = documents([1, 1], Some("paid"));
    let without = documents([1, 0], None);
    let verdicts = [
        ([2, 1], "paid", None),
        ([2, 1], "failed", Some(&without)),
        ([2, 1], "failed", None),
        ([2, 0], "failed", Some(&without)),
    ]
    .map(|(counts, state, without)| judge(&usual, &documents(counts, Some(state)), without));
    assert_eq!(
        verdicts,
        ["fails: same-data", "fails: same-data", "asks: same-data", "fails: same-data"]
    );
    for counts in [[1, 0], [1, 1], [1, 2]] {
        for without in [None, Some(&without)] {
            assert_eq!(judge(&usual, &documents(counts, Some("failed")), without), "");
        }
    }
}

#[test]
fn a_text_that_is_computed_twice_may_follow_from_another_failure() {
    let side = |text: &str, count: usize, second_state: Option<&str>| {
        let updates = vec!["UPDATE reports SET text | id=7"; count];
        let mut jobs = vec![(&updates[..], "paid")];
        jobs.extend(second_state.map(|state| (&[][..], state)));
        orders_with(&format!("reports: id text, 7 {text}"), &jobs, true)
    };
    let usual = side("sum:60", 1, Some("paid"));
    let without = side("sum:30", 1, None);
    assert_eq!(judge(&usual, &side("sum:30", 2, Some("failed")), Some(&without)), "");
}

#[test]
fn a_failure_excuses_only_its_own_further_rows() {
    let [first, second] = ["INSERT parcels | id=1 20", "INSERT parcels | id=2 40"];
    let further = "INSERT parcels | id=3 70";
    let table = "parcels: id kilos, 1 20, 2 40";
    let usual = orders_with(table, &[(&[first], "paid"), (&[second], "paid")], true);
    let with = |jobs: &[(&[&str], &str)]| {
        judge(&usual, &orders_with(&format!("{table}, 3 70"), jobs, true), None)
    };
    assert_eq!(with(&[(&[first], "paid"), (&[second, further], "failed")]), "");
    assert_eq!(with(&[(&[first, further], "paid"), (&[second], "failed")]), "asks: same-data");
}

#[test]
fn an_exact_offset_is_a_doubt_if_no_claim_shows_whose_the_writes_are() {
    let side = |jobs: &[(&[&str], &str)]| {
        let count: usize = jobs.iter().map(|(statements, _)| statements.len()).sum();
        orders_with(&format!("totals: name cents, all {}", 100 + 30 * count), jobs, false)
    };
    let add = "UPDATE totals SET cents | 30 name=all";
    let usual = side(&[(&[add], "paid"), (&[add], "paid")]);
    let without = side(&[(&[add], "paid")]);
    let with = |count| {
        judge(&usual, &side(&[(&vec![add; count], "paid"), (&[], "failed")]), Some(&without))
    };
    assert_eq!([1, 2].map(with), ["", "asks: same-data"]);
}

#[test]
fn an_exact_offset_is_a_doubt_if_the_writes_are_not_seen() {
    for name in ["/data/pot.json", "GET /pot", "pot"] {
        let side = |cents: usize, states: &[&str]| {
            let jobs: Vec<_> = states.iter().map(|state| (&[][..], *state)).collect();
            let mut history = Arc::into_inner(orders_with("notes: id", &jobs, false)).unwrap();
            let total = record(&format!(r#"{name}={{"cents":{cents}}}"#));
            history.state = Some(State::new(vec![total], 1_767_225_600, &[]));
            Arc::new(history)
        };
        let usual = side(160, &["paid", "paid"]);
        let without = side(130, &["paid"]);
        let with = |cents| judge(&usual, &side(cents, &["paid", "failed"]), Some(&without));
        assert_eq!([130, 160].map(with), ["", "asks: same-data"], "{name}");
    }
}

#[test]
fn without_an_experiment_a_shared_total_may_lack_only_the_failed_amount() {
    let add = "UPDATE totals SET cents | 30 name=all";
    let side = |cents: usize, second: (&[&str], &str)| {
        orders_with(&format!("totals: name cents, all {cents}"), &[(&[add], "paid"), second], true)
    };
    let usual = side(160, (&[add], "paid"));
    let with = |cents| judge(&usual, &side(cents, (&[], "failed")), None);
    assert_eq!([130, 100, 7].map(with), ["", "asks: work-finishes", "asks: work-finishes"]);
}

#[test]
fn a_failed_row_hides_no_text_that_another_request_has_changed_twice() {
    let side = |count: usize, state: &str| {
        let table = format!("users: id name state tags, 7 anna {state} {}", "vip;".repeat(count));
        let tags = vec!["UPDATE users SET tags | id=7"; count];
        let check = format!("UPDATE users SET state | {state} id=7");
        orders_with(&table, &[(&tags, "paid"), (&[&check], state)], true)
    };
    let with = |count| judge(&side(1, "paid"), &side(count, "failed"), None);
    assert_eq!([1, 2].map(with), ["", "asks: same-data"]);
}

#[test]
fn a_missing_serial_id_hides_no_digits_in_the_text_of_another_request() {
    let side = |count: usize, second: (&[&str], &str)| {
        let added = ", 8 boris none".repeat(second.0.len());
        let table = format!("users: id name data, 7 anna credits:{}{added}", 100 + 30 * count);
        let updates = vec!["UPDATE users SET data | 30 id=7"; count];
        orders_with(&table, &[(&updates, "paid"), second], true)
    };
    let usual = side(1, (&["INSERT users | id=8"], "paid"));
    let with = |count| judge(&usual, &side(count, (&[], "failed")), None);
    assert_eq!([1, 2, 0].map(with), ["", "asks: same-data", "asks: work-finishes"]);
}
