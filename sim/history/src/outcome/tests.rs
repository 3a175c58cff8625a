//! Outcomes of literal histories.

use std::sync::Arc;

use fastrand::Rng;

use super::{Comparer, Difference, Found};
use crate::baseline::Baseline;
use crate::history::History;
use crate::state::{Content, Record, State};
use crate::testing::{Link, run};

fn tables(text: &str) -> History {
    run(&text.split("; ").collect::<Vec<_>>(), |_| {})
}

fn baseline(runs: [History; 2]) -> Baseline {
    Baseline::learn(runs.map(Arc::new).into())
}

fn compare(own: &History, baseline: &Baseline) -> Found {
    Comparer::new(baseline, &|_, _| true).compare(own, &baseline.runs[0])
}

fn words(differences: impl IntoIterator<Item = Difference>) -> String {
    let lines = differences.into_iter().map(|one| {
        let values = [&one.value, &one.usual].into_iter().flatten().map(|word| format!(" {word}"));
        format!("{} {:?} {:?}{}", one.place(), one.change, one.times, values.collect::<String>())
    });
    lines.collect::<Vec<_>>().join("; ").replace(" Once", "")
}

/// The differences of `own` from the first of two fault-free runs.
fn outcome(own: &str, usual: [&str; 2]) -> String {
    words(compare(&tables(own), &baseline(usual.map(tables))).differences())
}

#[test]
fn each_difference_of_a_table_is_one_line_without_ids() {
    const USUAL: &str = "orders: id state total note, 1 shipped 30 NULL, 2 shipped 45 gift";
    for (rows, expected) in [
        ("1 shipped 30 NULL, 2 shipped 45 gift", ""),
        ("4 shipped 45 gift, 7 shipped 30 NULL", ""),
        ("1 cancelled 30 NULL, 2 shipped 45 gift", "orders.state Replaced cancelled shipped"),
        ("1 held 30 NULL, 2 held 45 gift", "orders.state Replaced Several held shipped"),
        ("1 shipped 60 NULL, 2 shipped 45 NULL", "orders.note Unset; orders.total Higher"),
        ("1 shipped 0 late, 2 shipped 45 gift", "orders.note Set late; orders.total Lower"),
        ("2 shipped 45 gift", "orders Missing"),
        ("1 shipped 30 NULL, 2 shipped 45 gift, 3 shipped 30 NULL", "orders Duplicate"),
        ("1 shipped 30 NULL, 2 shipped 45 gift, 3 shipped 5 NULL", "orders Extra"),
        ("1 shipped 30 NULL, 2 shipped 45 gift, 3 failed 30 NULL", "orders.state Extra failed"),
    ] {
        assert_eq!(outcome(&format!("orders: id state total note, {rows}"), [USUAL; 2]), expected);
    }
    assert_eq!(outcome("dead: id job, 1 mail", ["dead: id job"; 2]), "dead New");
}

#[test]
fn only_what_fault_free_runs_show_to_vary_is_left_out() {
    let usual = ["mails: id code state, 1 a-17 sent", "mails: id code state, 1 a-52 sent"];
    assert_eq!(outcome("mails: id code state, 1 a-9 sent", usual), "");
    assert_eq!(outcome("mails: id code state, 1 NULL sent", usual), "mails.code Unset");
    assert_eq!(outcome("mails: id code state, 1 none sent", usual), "mails.code Replaced none");

    // The clients race for the seats.
    let usual = ["seats: user seat, ann 1, bob 2", "seats: user seat, ann 2, bob 1"];
    assert_eq!(outcome("seats: user seat, ann 2, bob 1", usual), "");
    assert_eq!(outcome("seats: user seat, ann 2", usual), "seats Missing");

    let usual = ["beats: id state, 1 alive", "beats: id state, 1 alive, 2 alive"];
    assert_eq!(outcome("beats: id state, 1 alive, 2 alive, 3 alive", usual), "");
    assert_eq!(outcome("beats: id state, 1 alive, 2 lost", usual), "beats.state Extra lost");
}

#[test]
fn a_code_that_every_reference_has_is_compared_although_it_looks_generated() {
    let parcels = |depot: &str| format!("parcels: id depot, 1 {depot}");
    let [paris, lyon, berlin] = ["FR75PAR0412", "FR69LYS0007", "DE01BER0001"].map(parcels);
    assert!(outcome(&berlin, [&paris, &paris]).starts_with("parcels.depot Replaced"));
    assert_eq!(outcome(&paris, [&paris, &paris]), "");
    assert_eq!(outcome(&berlin, [&paris, &lyon]), "");
}

#[test]
fn the_rows_of_a_timer_hide_no_other_row_of_their_table() {
    let with = |rows: &str| format!("events: kind count{rows}");
    let short = with(", billed 0");
    let often = [with(", billed 0, beat 1"), with(", billed 0, beat 1, beat 2")];
    let rarely = baseline([tables(&short), tables(&short)]);
    let comparer = Comparer::new(&rarely, &|_, _| true);
    let drift = comparer.compare(&tables(&often[0]), &rarely.runs[0]);
    for (rows, expected) in [
        (", billed 0, beat 1, beat 2, beat 3", ""),
        (", beat 1, beat 2, beat 3", "events Missing"),
        (", billed 0, billed 0, beat 1", "events Duplicate"),
    ] {
        assert_eq!(outcome(&with(rows), [&often[0], &often[1]]), expected);
        let found =
            comparer.compare_beside(&tables(&with(rows)), &rarely.runs[0], &drift, &|_| None);
        assert_eq!(words(found.differences()), expected);
    }
}

#[test]
fn a_gap_among_the_ids_excuses_only_ids() {
    let with = |id: u8, stock: u8, count: &str| {
        let mut history = tables(&format!("orders: id, 1, {id}; stock: count, {stock}"));
        let last = format!(r#"{{"id": {id}, "link": "/orders/{id}"}}"#);
        history.state = with_keys(vec![key("last", &last), key("count", count)]).state;
        history
    };
    let usual = baseline([(); 2].map(|()| with(2, 2, "2")));
    for (stock, count, expected) in
        [(2, "2", ""), (3, "2", "stock.count Higher"), (2, "3", "count.value Higher")]
    {
        assert_eq!(words(compare(&with(3, stock, count), &usual).differences()), expected);
    }
}

#[test]
fn a_time_differs_only_if_faults_cannot_explain_it_in_any_store() {
    let as_row = |time: &str| tables(&format!("plan: value, {time}"));
    let as_key = |time: &str| with_keys(vec![key("plan", time)]);
    let in_text = |time: &str| as_key(&format!("Your trial ends on {time}."));
    for with in [&as_row as &dyn Fn(&str) -> History, &as_key, &in_text] {
        let usual = baseline(["2026-01-31T00:00:01", "2026-01-31T00:02:10"].map(with));
        let outcome = |time| words(compare(&with(time), &usual).differences());
        assert_eq!(outcome("2026-02-01T09:00:00"), "");
        assert_eq!(outcome("2026-03-02T00:00:01"), "plan.value Replaced");
    }
}

#[test]
fn the_dates_of_other_rows_hide_no_wrong_one() {
    let with = |last: u8, delay: u8| {
        let days = (1..=last).map(|day| format!(", {day} ann 2026-01-{:02}", day + delay));
        format!("nights: id guest day{}", days.collect::<String>())
    };
    let usual = with(20, 0);
    assert_eq!(outcome(&with(20, 1), [&usual; 2]), "");
    assert_eq!(outcome(&(with(19, 0) + ", 20 ann 2026-01-08"), [&usual; 2]), "nights.day Replaced");
    assert_eq!(outcome(&(with(20, 0) + ", 21 ann 2026-01-08"), [&usual; 2]), "nights Duplicate");
}

#[test]
fn a_name_or_a_gap_alone_hides_no_value() {
    let with = |order: u8, documents: [&str; 2]| {
        let mut history = tables(&format!("orders: id, {order}"));
        history.state = with_keys(vec![key("a:1", documents[0]), key("a:2", documents[1])]).state;
        history
    };
    let [ann, bob] = [r#"{"user_id": "ann", "cents": 5}"#, r#"{"user_id": "bob", "cents": 0}"#];
    let swapped = [&*ann.replace("ann", "bob"), &*bob.replace("bob", "ann")];
    let [first, second] = [r#"{"last_seq": 1}"#, r#"{"last_seq": 2}"#];
    for (order, own, usual, is_equal) in [
        (1, swapped, [ann, bob], false),
        (1, [second, "0"], [first, "0"], false),
        (2, [second, "INV-2"], [first, "INV-1"], true),
        (2, [r#"{"count": 2}"#, "0"], [r#"{"count": 1}"#, "0"], false),
        (2, ["Order 2", "/orders/2"], ["Order 1", "/orders/1"], true),
        (2, ["2 seats", "0"], ["1 seats", "0"], false),
        (2, ["Orders: 2", "0"], ["Orders: 1", "0"], false),
        (2, [r#"{"order_id": 2}"#, "0"], [r#"{"order_id": 1}"#, "0"], true),
        (1, [r#"{"owner_id": 2}"#, "0"], [r#"{"owner_id": 1}"#, "0"], false),
        (1, [r#"{"id": 2}"#, r#"{"user_id": 2}"#], [r#"{"id": 1}"#, r#"{"user_id": 1}"#], true),
        (1, ["2026-01-01,ann,10", "0"], ["2026-01-01,ann,5", "0"], false),
    ] {
        let usual = baseline([with(1, usual), with(1, usual)]);
        assert_eq!(compare(&with(order, own), &usual).is_empty(), is_equal, "{own:?}");
    }
}

#[test]
fn after_a_gap_only_a_number_with_a_label_is_taken_for_an_id() {
    let with = |id: u8, text: &str| format!("orders: id, {id}; notes: text, {text}");
    for (own, usual, expected) in [
        ("INV-1002", "INV-1001", ""),
        ("order:2", "order:1", ""),
        ("paid#2", "paid#1", ""),
        ("refunded:1000", "refunded:500", "notes.text Replaced"),
        ("seats:2", "seats:1", "notes.text Replaced"),
        ("[Shop]pay:3000", "[Shop]pay:3500", "notes.text Replaced"),
        ("order:2400", "order:1200", "notes.text Replaced"),
        ("order:2:2400", "order:1:1200", "notes.text Replaced"),
        (r#"{"order":2}"#, r#"{"order":1}"#, ""),
        (r#"{"seats":2}"#, r#"{"seats":1}"#, "notes.text.seats Higher"),
    ] {
        assert_eq!(outcome(&with(2, own), [&with(1, usual); 2]), expected, "{own}");
    }
}

#[test]
fn a_gap_in_one_table_moves_no_id_of_another() {
    let with = |order: u8, name: &str, document: &str| {
        let mut history = tables(&format!("shop_orders: id, {order}; users: id, 1, 2"));
        history.state = with_keys(vec![key(name, document)]).state;
        history
    };
    for (document, is_equal) in [
        (r#"{"order_id": N}"#, true),
        (r#"{"items": [{"id": N}]}"#, true),
        (r#"{"owner_id": N}"#, true),
        ("/orders/N", true),
        (r#"{"user_id": N}"#, false),
        (r#"{"user": {"id": N}}"#, false),
        ("/users/N", false),
    ] {
        let usual = baseline([(); 2].map(|()| with(1, "last", &document.replace('N', "1"))));
        let own = with(2, "last", &document.replace('N', "2"));
        assert_eq!(compare(&own, &usual).is_empty(), is_equal, "{document}");
    }
}

#[test]
fn the_name_of_a_key_shows_a_gap_only_if_it_has_moved_up_and_no_table_denies_that() {
    let with = |noun: &str, id: u8| {
        let mut history = tables("users: id, 3, 5, 7");
        let document = format!(r#"{{"{noun}_id": {id}}}"#);
        let records = vec![key(&format!("{noun}:{id}"), "1"), key("last", &document)];
        history.state = with_keys(records).state;
        history
    };
    for (noun, id, is_equal) in [("cart", 7, true), ("cart", 3, false), ("user", 7, false)] {
        let usual = baseline([with(noun, 5), with(noun, 5)]);
        assert_eq!(compare(&with(noun, id), &usual).is_empty(), is_equal, "{noun} {id}");
    }
}

#[test]
fn prepared_rows_and_keys_that_clients_name_keep_their_values() {
    let as_rows = |[first, second]: [u8; 2], write: &str| {
        let rows = format!("balances: id value, 1 {first}, 2 {second}");
        run(&[&rows], |script| script.sql("web", write, 1))
    };
    let as_keys = |[first, second]: [u8; 2], request: &str| {
        let mut history = run(&[], |script| script.request(request, Link::Works, |_| ""));
        let records = [("v9:balances:1", first), ("v9:balances:2", second)];
        let records = records.map(|(name, value)| key(name, &value.to_string()));
        history.state = with_keys(records.into()).state;
        history
    };
    let in_rows = &as_rows as &dyn Fn([u8; 2], &str) -> History;
    for (with, cause, is_pinned) in [
        (in_rows, "UPDATE balances SET value", true),
        (in_rows, "INSERT balances", false),
        (&as_keys, r#"POST /transfers {"from":1,"to":2}"#, true),
        (&as_keys, "POST /accounts {}", false),
    ] {
        let own = with([10, 0], cause);
        let usual = baseline([with([0, 10], cause), with([0, 10], cause)]);
        let differences = compare(&own, &usual).differences();
        assert_eq!(differences.len(), if is_pinned { 2 } else { 0 }, "{cause}");
        let racing = baseline([with([0, 10], cause), with([10, 0], cause)]);
        assert!(compare(&own, &racing).is_empty(), "{cause}");
    }
}

#[test]
fn a_value_under_another_key_differs_unless_a_gap_explains_that() {
    let with = |name: &str| {
        let request = r#"POST /moves {"from":12,"to":31,"row":40}"#;
        let mut history = run(&[], |script| script.request(request, Link::Works, |_| ""));
        history.state = with_keys(vec![key(name, "ann")]).state;
        history
    };
    let usual = baseline([with("seat:31"), with("seat:31")]);
    for (name, is_equal) in [("seat:12", false), ("seat:40", false), ("seat:32", true)] {
        assert_eq!(compare(&with(name), &usual).is_empty(), is_equal, "{name}");
    }
}

#[test]
fn a_gap_among_keys_may_have_a_number_that_another_request_has() {
    let with = |id: u8| {
        let mut history = run(&[], |script| {
            script.request(r#"POST /orders {"mugs":1}"#, Link::Works, |script| {
                script.command("web", &format!("SET order:{id} paid"), 1);
                ""
            });
            script.request(r#"POST /wishes {"mugs":2}"#, Link::Works, |_| "");
        });
        history.state = with_keys(vec![key(&format!("order:{id}"), "paid")]).state;
        history
    };
    assert!(compare(&with(2), &baseline([with(1), with(1)])).is_empty());
}

#[test]
fn a_stand_in_may_be_told_an_id_that_a_counter_has_moved() {
    let with = |id: u8, subject: &str| {
        let mail = format!(r#"POST /messages {{"subject":"{subject}"}}"#);
        let mut history = run(&[], |script| {
            script.call("web", &mail, Link::Works);
        });
        history.state = with_keys(vec![key(&format!("order:{id}"), "paid")]).state;
        history
    };
    let usual = baseline([(); 2].map(|()| with(1, "Order 1 has 1 mug")));
    assert!(compare(&with(2, "Order 2 has 1 mug"), &usual).is_empty());
    assert!(!compare(&with(2, "Order 2 has 2 mug"), &usual).is_empty());
}

#[test]
fn a_stand_in_may_get_another_id_only_after_a_gap() {
    let with = |order: u8, field: &str, number: u8| {
        run(&[&format!("orders: id, {order}")], |script| {
            script.call("web", &format!(r#"POST /tickets {{"{field}":{number}}}"#), Link::Works);
        })
    };
    for (order, field, is_equal) in [
        (2, "order", true),
        (2, "order_id", true),
        (2, "order_number", true),
        (2, "seat_number", false),
        (2, "quantity", false),
        (1, "customer_id", false),
    ] {
        let usual = baseline([(); 2].map(|()| with(1, field, 1)));
        assert_eq!(compare(&with(order, field, 2), &usual).is_empty(), is_equal, "{field}");
    }
}

#[test]
fn numbers_tell_the_steady_rows_apart_too() {
    let usual = ["events: kind, 1, 2", "events: kind, 1, 2, 2"];
    assert_eq!(outcome("events: kind, 1, 2, 2, 2", usual), "");
    assert_eq!(outcome("events: kind, 2, 2", usual), "events Missing");
}

#[test]
fn a_row_that_refers_to_another_parent_differs() {
    let with = |orders: &str, items: &str| {
        format!("orders: id user, {orders}; items: order_id name, {items}")
    };
    let usual = with("1 ann, 2 bob", "1 mug, 2 hat");
    assert_eq!(outcome(&with("4 bob, 7 ann", "7 mug, 4 hat"), [&usual; 2]), "");
    assert_eq!(
        outcome(&with("1 ann, 2 bob", "1 mug, 1 hat"), [&usual; 2]),
        "items.order_id Replaced"
    );
}

#[test]
fn racing_clients_may_swap_their_values_but_not_share_one_in_any_store() {
    let as_rows = |[ann, bob]: [u8; 2]| tables(&format!("seat: user number, ann {ann}, bob {bob}"));
    let as_keys = |numbers: [u8; 2]| {
        let records = [("seat:1", "ann"), ("seat:2", "bob")].into_iter().zip(numbers);
        let records = records.map(|((name, user), number)| {
            key(name, &format!(r#"{{"user": "{user}", "number": {number}}}"#))
        });
        with_keys(records.collect())
    };
    for with in [&as_rows as &dyn Fn([u8; 2]) -> History, &as_keys] {
        let usual = baseline([[1, 2], [2, 1]].map(with));
        assert!(compare(&with([2, 1]), &usual).is_empty());
        assert!(words(compare(&with([1, 1]), &usual).differences()).ends_with("number Lower"));
    }
}

#[test]
fn a_document_differs_in_its_leaves_or_else_in_their_order() {
    let with = |document: &str| {
        let mut history = tables("jobs: id log, 1 NULL");
        let mut table = history.tables.as_ref().unwrap()[0].clone();
        table.rows[0][1] = Some(document.into());
        history.set_tables([table].into_iter().collect());
        history
    };
    let usual = baseline([(); 2].map(|()| with(r#"{"state": "done", "steps": ["a", "b"]}"#)));
    for (document, expected) in [
        (r#"{"state": "held", "steps": ["a", "b"]}"#, "jobs.log.state Replaced held done"),
        (r#"{"state": "done", "steps": ["b", "a"]}"#, "jobs.log Replaced"),
    ] {
        assert_eq!(words(compare(&with(document), &usual).differences()), expected);
    }
}

#[test]
fn a_declared_state_covers_its_row_and_missing_work_but_nothing_else() {
    let usual = "orders: id state tries, 1 paid 1; parcels: id, 1; stock: count, 9";
    for (own, expected) in [
        ("orders: id state tries, 1 declined 3; parcels: id; stock: count, 9", ""),
        ("orders: id state tries, 1 declined 3; parcels: id; stock: count, 8", "stock.count Lower"),
        (
            "orders: id state tries, 1 failed 1; parcels: id; stock: count, 9",
            "orders.state Replaced failed paid; parcels Missing",
        ),
    ] {
        assert_eq!(outcome(own, [usual; 2]), expected);
    }
}

#[test]
fn a_declared_state_covers_nothing_that_its_work_has_destroyed_or_doubled() {
    let side = |tables: &str, writes: &[&str]| {
        run(&tables.split("; ").collect::<Vec<_>>(), |script| {
            script.request("POST /orders 1", Link::Works, |script| {
                for write in writes {
                    script.sql("web", write, 1);
                }
                ""
            });
        })
    };
    let with = |order: &str, stock: &str| {
        format!("orders: id state street fee, 1 {order}; stock: item count{stock}")
    };
    let shipping = [
        "UPDATE orders SET fee | 495 id=1",
        "UPDATE stock SET count | 8 item=mug",
        "UPDATE orders SET state | paid id=1",
    ];
    let usual = baseline([(); 2].map(|()| side(&with("paid elm 495", ", mug 8"), &shipping)));
    for (order, stock, write, expected) in [
        ("declined elm 0", ", mug 8", "UPDATE orders SET state | declined id=1", ""),
        (
            "declined NULL 0",
            ", mug 8",
            "UPDATE orders SET street | NULL id=1",
            "orders.street Unset",
        ),
        ("declined elm 990", ", mug 8", "UPDATE orders SET fee | 495 id=1", "orders.fee Higher"),
        ("declined elm 0", "", "DELETE stock | item=mug", "stock Missing"),
    ] {
        let own = side(&with(order, stock), &[write]);
        let without = Arc::new(side("orders: id state street fee; stock: item count, mug 9", &[]));
        let comparer = Comparer::new(&usual, &|_, _| true);
        let found = comparer.compare_beside(&own, &usual.runs[0], &Found::default(), &|_| {
            Some(Arc::clone(&without))
        });
        assert_eq!(words(found.differences()), expected);
    }
}

#[test]
fn a_declared_state_that_the_reference_has_too_covers_nothing() {
    let usual = "orders: id state told, 1 declined yes; mails: id, 1";
    assert_eq!(
        outcome("orders: id state told, 1 declined no; mails: id", [usual; 2]),
        "mails Missing; orders.told Replaced no yes"
    );
}

#[test]
fn a_value_beside_the_name_of_a_credential_is_not_kept() {
    let usual = "settings: name value, smtp_password letmein";
    assert_eq!(
        outcome("settings: name value, smtp_password opensesame", [usual; 2]),
        "settings.value Replaced"
    );
}

#[test]
fn effects_are_compared_like_rows() {
    const CHARGE: &str = r#"POST /charges {"amount":5}"#;
    let with = |calls: &'static [&str]| {
        run(&[], |script| {
            for call in calls {
                script.call("web", call, Link::Works);
            }
        })
    };
    let usual = baseline([with(&[CHARGE]), with(&[CHARGE])]);
    for (calls, expected) in [
        (&[CHARGE][..], ""),
        (&[], "POST /charges Missing"),
        (&[CHARGE, CHARGE], "POST /charges Duplicate"),
        (&[r#"POST /charges {"amount":7}"#], "POST /charges.amount Higher"),
        (&[CHARGE, r#"POST /apologies {"to":"ann"}"#], "POST /apologies New"),
    ] {
        assert_eq!(words(compare(&with(calls), &usual).differences()), expected);
    }
}

fn with_keys(records: Vec<Record>) -> History {
    let mut history = run(&[], |_| {});
    history.state = Some(State::new(records, 1_767_225_600, &[]));
    history
}

fn key(name: &str, value: &str) -> Record {
    Record::of_key(&"db".into(), name, &Content::String(value.to_owned().into()))
}

#[test]
fn a_key_that_expires_counts_if_it_outlasts_the_run() {
    for (ttl_ms, expected) in [(60_000, ""), (86_400_000, "usage:*.value Higher")] {
        let with = |count| with_keys(vec![key("usage:7", count).expiring(ttl_ms)]);
        let usual = baseline([with("1"), with("1")]);
        let found = compare(&with("2"), &usual);
        assert_eq!(words(found.differences()), expected);
        let mut expired = with_keys(Vec::new());
        expired.end_ns += ttl_ms * 1_000_000;
        assert_eq!(words(found.after(Some(&compare(&expired, &usual)), |_| false)), expected);
    }
}

#[test]
fn a_key_that_has_lost_or_gained_its_expiry_is_one_difference() {
    let lasting = || with_keys(vec![key("ban:7", "spam")]);
    let expiring = || with_keys(vec![key("ban:7", "spam").expiring(86_400_000)]);
    let lost = compare(&lasting(), &baseline([expiring(), expiring()]));
    assert_eq!(words(lost.differences()), "ban:*.expiry Unset");
    let gained = compare(&expiring(), &baseline([lasting(), lasting()]));
    assert_eq!(words(gained.differences()), "ban:*.expiry Set");
}

#[test]
fn a_key_that_has_not_yet_expired_is_compared_after_a_late_write() {
    let with = |state| with_keys(vec![key("order:7", state).expiring(30 * 86_400_000)]);
    let usual = baseline([with("paid"), with("paid")]);
    let mut late = with("cancelled");
    late.end_ns += 3_600_000_000_000;
    let found = compare(&with("paid"), &usual).after(Some(&compare(&late, &usual)), |_| true);
    assert_eq!(words(found), "order:*.value Replaced cancelled paid");
}

#[test]
fn a_queue_shows_only_the_keys_that_no_fault_free_run_has() {
    let with = |keys: &[(&str, &str)]| {
        with_keys(keys.iter().map(|(name, value)| key(name, value)).collect())
    };
    let usual = baseline([(); 2].map(|()| with(&[("rq:job:1", "1")])));
    let own = with(&[("rq:job:1", "2"), ("rq:failed:default", "1")]);
    assert_eq!(words(compare(&own, &usual).differences()), "rq:failed:default New");
}

#[test]
fn the_look_ahead_decides_about_the_collections_that_differed_before_it() {
    let state = |order: &str, mails: &str, sessions: &str| {
        tables(&format!("orders: state, {order}; mails: kind, {mails}; sessions: user{sessions}"))
    };
    let usual = baseline([(); 2].map(|()| state("paid", "receipt", ", ann")));
    let early = compare(&state("pending", "receipt, receipt", ", ann"), &usual);
    for (order, mails, expected) in [
        ("paid", "receipt", ""),
        ("void", "receipt", "orders.state Replaced void paid"),
        ("paid", "receipt, digest", ""),
        ("paid", "receipt, receipt, receipt", "mails Duplicate Growing"),
    ] {
        // A nightly job has removed the session.
        let late = compare(&state(order, mails, ""), &usual);
        assert_eq!(words(early.after(Some(&late), |_| false)), expected);
    }
}

#[test]
fn many_rows_that_differ_are_paired_by_their_keys() {
    let with = |total: u8| {
        let rows = (0..3_000).map(|id| format!(", {id} item-{id} {total}"));
        tables(&format!("items: id name total{}", rows.collect::<String>()))
    };
    let found = compare(&with(2), &baseline([with(1), with(1)]));
    assert_eq!(words(found.differences()), "items.total Higher Several");
}

/// Each is a word that some guess could take for bookkeeping, for a failure or for a log.
const NAMES: [&str; 10] = [
    "attempts", "version", "audit", "log", "sessions", "error", "failed", "lock", "cache", "total",
];

#[test]
fn no_name_of_a_table_column_or_value_hides_a_difference_in_any_store() {
    for seed in 0..200 {
        let mut random = Rng::with_seed(seed);
        let [collection, field, usual, own] = [(); 4].map(|()| random.choice(NAMES).unwrap());
        let [usual, own] = if random.bool() || usual == own { ["1", "2"] } else { [usual, own] };
        let as_row = |value: &str| tables(&format!("{collection}: id {field}, 1 {value}"));
        let as_key = |value: &str| {
            let content = Content::Hash(vec![[field.into(), value.to_owned().into()]]);
            with_keys(vec![Record::of_key(&"db".into(), collection, &content)])
        };
        let [of_row, of_key] = [&as_row as &dyn Fn(&str) -> History, &as_key].map(|with| {
            words(compare(&with(own), &baseline([with(usual), with(usual)])).differences())
        });
        assert!(of_row.starts_with(&format!("{collection}.{field} ")), "{seed}: {of_row}");
        assert_eq!(of_row, of_key, "{seed}");
    }
}

#[test]
fn a_row_with_a_declared_state_is_compared_again_after_the_look_ahead() {
    let refunds = |state: &str| tables(&format!("refunds: id state, 1 {state}"));
    let usual = baseline([refunds("completed"), refunds("completed")]);
    let early = compare(&refunds("review"), &usual);
    assert!(early.is_empty() && !early.is_final());
    let after = |state| words(early.after(Some(&compare(&refunds(state), &usual)), |_| false));
    assert_eq!(["review", "completed"].map(after), ["", ""]);
    assert_eq!(after("void"), "refunds.state Replaced void completed");
}
