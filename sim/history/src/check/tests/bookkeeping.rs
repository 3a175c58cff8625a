//! Back-offs and generated ids in the rows of a file, beside the amounts and the lost work that resemble them.

use std::sync::Arc;

use super::{Literal, verdict};
use crate::check::{Driver, Setup, Stage};
use crate::rows::changes;
use crate::testing::Link::Works;
use crate::testing::{Script, run};
use crate::{History, Host, HostKind};

/// A history in which `web` stores a version of a table every ten seconds, from the tenth on.
fn with_versions(versions: &[String], write: impl FnOnce(&mut Script)) -> Arc<History> {
    let writer = Host { name: "web".into(), role: "web".into(), kind: HostKind::Server };
    let mut history = run(&[versions.last().unwrap()], write);
    history.start_unix_ns = 1_767_225_600_000_000_000;
    let mut before = Vec::new();
    for (step, version) in (1..).zip(versions) {
        let after = vec![crate::testing::table(version)];
        history.row_writes.extend(changes(&writer, None, &before, &after, step * 10_000_000_000));
        before = after;
    }
    history.into()
}

fn judged(usual: &Arc<History>, own: &Arc<History>) -> String {
    let mut driver = Driver::new(Setup { has_stores: true, ..Setup::default() });
    verdict(&mut driver, Stage::Work, &Literal::new(usual, &[own]))
}

/// A job whose claims each set a number, and a time that is some seconds ahead. The last attempt sends a mail.
fn job(request: &str, claims: &[(u64, u64)]) -> Arc<History> {
    let mut versions = vec!["mails: id state number due, 1 queued 15 0".to_owned()];
    let mut now_s = 10;
    for (number, delay_s) in claims {
        now_s += 10;
        let due_s = 1_767_225_600 + now_s + delay_s;
        versions.push(format!("mails: id state number due, 1 queued {number} {due_s}"));
    }
    versions.push(versions[claims.len()].replace("queued", "sent"));
    with_versions(&versions, |script| {
        script.request(request, Works, |_| "");
        script.wait(now_s);
        script.call("web", r#"POST /mails {"to":"ann"}"#, Works);
        script.wait(60);
    })
}

#[test]
fn a_number_that_a_claim_raises_fails_only_if_it_is_off_by_a_clients_amount() {
    for (request, second_claim, expected) in [
        ("POST /signups ann", (60, 30), "asks: same-data"),
        ("POST /signups ann", (90, 52), "asks: same-data"),
        ("POST /credits ann 30", (60, 30), "fails: same-data"),
    ] {
        let own = job(request, &[(30, 15), second_claim]);
        assert_eq!(
            judged(&job(request, &[(30, 15)]), &own),
            expected,
            "{request} {second_claim:?}"
        );
    }
}

/// A history in which a row has these values in turn.
fn seat(rows: &[&str]) -> Arc<History> {
    let versions: Vec<_> =
        rows.iter().map(|row| format!("seats: id holder due cents, 1 {row}")).collect();
    with_versions(&versions, |script| {
        script.wait(15);
        script.request("POST /seats ann", Works, |_| "");
        script.wait(90);
    })
}

/// The verdicts on a row that ends `held`, where the reference sets and frees it. In the first run, it is set again after
/// 40 s. In the second, it is never freed.
fn left_held(free: &str, held: &str) -> [String; 2] {
    let usual = seat(&[free, held, free]);
    [&[free, held, free, held][..], &[free, held]].map(|rows| judged(&usual, &seat(rows)))
}

#[test]
fn a_lease_that_is_left_to_expire_raises_a_doubt() {
    for (free, held) in [
        ("ann 0 0", "ann 1767225650 0"),
        ("ann 0.0 0", "ann 1767225650000 0"),
        ("ann -1 0", "ann 1767225650.5 0"),
        ("0 0 0", "7 1767225650 0"),
        ("NULL NULL 0", "ann 1767225650 0"),
        ("NULL NULL 0", "ann 2026-01-01T00:00:50Z 0"),
        ("NULL 1767225600 0", "ann 1767225650 0"),
        ("NULL NULL 0", "ann 1767225650 1"),
        ("NULL NULL f", "ann 1767225650 t"),
        // The time of the claim.
        ("NULL NULL NULL", "ann 1767225650 1767225620"),
        ("NULL NULL NULL", "ann 2026-01-01T00:00:50Z 2026-01-01T00:00:20Z"),
        // The worker reads the time once for several claims.
        ("NULL NULL NULL", "ann 1767225650 1767225615"),
        ("NULL NULL NULL", "ann 2026-01-01T00:00:50Z 2026-01-01T00:00:15Z"),
    ] {
        let expected = ["asks: same-data", "asks: work-finishes"];
        assert_eq!(left_held(free, held), expected, "{free}, {held}");
    }
}

#[test]
fn a_renewed_lease_keeps_its_holder() {
    let rows = ["NULL NULL 0", "ann 1767225650 0", "ann 1767225660 0", "NULL NULL 0"];
    assert_eq!(judged(&seat(&rows), &seat(&rows[..3])), "asks: work-finishes");
}

#[test]
fn a_row_fails_if_it_lacks_a_value_of_the_reference() {
    for (free, held) in [("sold NULL 0", "held 1767225650 0"), ("ann NULL 9", "ann NULL 7")] {
        let expected = ["fails: same-data", "fails: work-finishes"];
        assert_eq!(left_held(free, held), expected, "{free}, {held}");
    }
}

#[test]
fn the_log_tells_a_doubled_amount_of_failed_work_from_one_that_was_taken_back() {
    let order = |rows: &[&str]| {
        let versions: Vec<_> =
            rows.iter().map(|row| format!("orders: id state cents, 1 {row}")).collect();
        with_versions(&versions, |script| {
            script.request("POST /orders 30", Works, |_| "");
            script.wait(90);
        })
    };
    let usual = order(&["open 100", "open 130", "paid 130"]);
    for (rows, is_failure) in [
        (&["open 100", "open 130", "open 160", "failed 160"][..], true),
        (&["open 100", "open 130", "open 160", "open 190", "failed 190"], true),
        (&["open 100", "open 130", "open 100", "failed 100"], false),
        (&["open 100", "open 130", "open 100", "open 130", "failed 130"], false),
    ] {
        assert_eq!(judged(&usual, &order(rows)) == "fails: same-data", is_failure, "{rows:?}");
    }
}

#[test]
fn an_id_that_starts_again_after_a_restart_is_no_lost_work() {
    let cleared = &[", ann 1", "", ", ann 1"][..];
    for (column, body, rows, expected) in [
        ("request_id", "ann", cleared, "asks: work-finishes"),
        ("seats", "ann", cleared, "fails: work-finishes"),
    ] {
        let refreshes = |rows: &[&str], restarts: bool| {
            let versions: Vec<_> =
                rows.iter().map(|row| format!("status: name {column}{row}")).collect();
            with_versions(&versions, |script| {
                script.request(&format!("POST /refresh {body}"), Works, |_| "");
                script.wait(15);
                if restarts {
                    script.kill("web");
                }
                script.wait(60);
            })
        };
        let usual = refreshes(&[", ann 1", ", ann 2"], false);
        assert_eq!(judged(&usual, &refreshes(rows, true)), expected, "{column} {body} {rows:?}");
    }
}

#[test]
fn an_update_that_also_raises_a_fence_is_no_lost_work() {
    let pages = |rows: &[&str]| {
        let versions: Vec<_> =
            rows.iter().map(|row| format!("pages: id job fence, 1 {row}")).collect();
        with_versions(&versions, |script| {
            script.request("POST /pages ann", Works, |_| "");
            script.wait(60);
        })
    };
    let usual = pages(&["1 1", "2 1"]);
    assert_eq!(judged(&usual, &pages(&["1 1", "2 2"])), "asks: same-data");
    assert_eq!(judged(&usual, &pages(&["1 1", "1 2"])), "fails: work-finishes");
}
