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
fn a_number_that_a_claim_doubles_is_a_back_off_only_if_its_delay_grows_with_it() {
    for (request, second_claim, expected) in [
        ("POST /signups ann", (60, 30), "asks: same-data"),
        ("POST /signups ann", (90, 52), "asks: same-data"),
        ("POST /signups ann", (60, 15), "fails: same-data"),
        ("POST /signups ann", (60, 120), "fails: same-data"),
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
fn a_release_that_also_clears_an_older_value_must_not_be_lost() {
    for value in ["visa", "$12.50", "1", "2026-02-01T00:00:00Z"] {
        for due in ["1767225650", "2026-01-01T00:00:50Z"] {
            let rows =
                [&format!("NULL NULL {value}"), &format!("ann {due} {value}"), "NULL NULL NULL"];
            assert_eq!(judged(&seat(&rows), &seat(&rows[..2])), "fails: work-finishes", "{rows:?}");
        }
    }
    let rows = ["1250 NULL 0", "1250 1767225650 0", "0 NULL 0"];
    assert_eq!(judged(&seat(&rows), &seat(&rows[..2])), "fails: work-finishes");
}

#[test]
fn a_release_of_a_lease_must_not_lose_a_value_that_was_written_with_another_deadline() {
    let verdict = |card: &str| {
        let order = |rows: &[String]| {
            let versions: Vec<_> = rows
                .iter()
                .map(|row| format!("orders: id card quote holder due, 1 {row}"))
                .collect();
            with_versions(&versions, |script| {
                script.request("POST /orders ann", Works, |_| "");
                script.wait(90);
            })
        };
        let rows = [
            format!("{card} 1767229200 NULL NULL"),
            format!("{card} 1767229200 ann 1767225650"),
            "NULL 1767229200 NULL NULL".to_owned(),
        ];
        judged(&order(&rows), &order(&rows[..2]))
    };
    assert_eq!(verdict("visa"), "fails: work-finishes");
    assert_eq!(verdict("NULL"), "asks: work-finishes");
}

#[test]
fn a_value_that_is_cleared_only_once_its_time_has_come_is_no_lease() {
    // It is set at 20 s, and cleared at 30 s.
    for (due, expected) in [
        ("1767225625", "fails: work-finishes"),
        ("1767225630", "fails: work-finishes"),
        ("2026-01-01T00:00:25Z", "fails: work-finishes"),
        ("1767225631", "asks: work-finishes"),
        ("2026-01-01T00:00:31Z", "asks: work-finishes"),
    ] {
        for kept in [due, "NULL"] {
            let rows = ["NULL NULL 0", &format!("NULL {due} 1"), &format!("NULL {kept} 0")];
            assert_eq!(judged(&seat(&rows), &seat(&rows[..2])), expected, "{rows:?}");
        }
    }
}

#[test]
fn a_deadline_lies_ahead_by_the_clock_of_its_writer() {
    // The claim is at 20 s.
    for (host, step_s, held, expected) in [
        ("web", 5, "ann 1767225625 0", "fails: work-finishes"),
        ("web", 5, "ann 1767225655 0", "asks: work-finishes"),
        ("web", -15, "ann 1767225619 1767225605", "asks: work-finishes"),
        ("other", -15, "ann 1767225619 0", "fails: work-finishes"),
    ] {
        let usual = seat(&["NULL NULL 0", "ann 1767225650 0", "NULL NULL 0"]);
        let mut own = seat(&["NULL NULL 0", held]);
        Arc::get_mut(&mut own).unwrap().clocks.step(host, 0, step_s * 1_000_000);
        assert_eq!(judged(&usual, &own), expected, "{host} {step_s} {held}");
    }
}

#[test]
fn a_renewed_lease_keeps_its_holder() {
    let rows = ["NULL NULL 0", "ann 1767225650 0", "ann 1767225660 0", "NULL NULL 0"];
    assert_eq!(judged(&seat(&rows), &seat(&rows[..3])), "asks: work-finishes");
}

#[test]
fn a_lease_may_have_a_deadline_that_the_server_computes() {
    // Seat 2 is claimed and released first. The release of seat 1 is lost, and its `note` is older than its claim.
    let verdict = |note: &str| {
        let history = |table: &str, releases: usize| {
            let mut history = run(&[&format!("seats: id holder due note, {table}")], |script| {
                script.request("POST /seats ann", Works, |script| {
                    for (id, holder) in [(2, "bob"), (1, "ann")] {
                        script.sql(
                            "web",
                            &format!("UPDATE seats SET holder, due | id={id} {holder}"),
                            1,
                        );
                        if id == 2 || releases == 2 {
                            script.sql(
                                "web",
                                &format!("UPDATE seats SET holder, due, note | id={id}"),
                                1,
                            );
                        }
                    }
                    ""
                });
                script.wait(90);
            });
            history.start_unix_ns = 1_767_225_600_000_000_000;
            Arc::new(history)
        };
        let held = format!("1 ann 2026-01-01T00:00:30Z {note}, 2 NULL NULL NULL");
        judged(&history("1 NULL NULL NULL, 2 NULL NULL NULL", 2), &history(&held, 1))
    };
    assert_eq!(verdict("NULL"), "asks: work-finishes");
    assert_eq!(verdict("visa"), "fails: work-finishes");
}

#[test]
fn a_deadline_in_a_statement_is_judged_by_each_clock_that_may_have_given_it() {
    let verdict = |claim: &str, due: &str, (host, step_s): (&str, i64)| {
        let history = |row: &str, is_released: bool| {
            let mut history = run(&[&format!("seats: id due, 1 {row}")], |script| {
                script.request("POST /seats ann", Works, |script| {
                    script.sql("web", &format!("UPDATE seats SET due | id=1 {claim}"), 1);
                    if is_released {
                        script.sql("web", "UPDATE seats SET due, note | id=1", 1);
                    }
                    ""
                });
                script.wait(90);
            });
            history.start_unix_ns = 1_767_225_600_000_000_000;
            history
        };
        let mut own = history(due, false);
        own.clocks.step(host, 0, step_s * 1_000_000);
        judged(&history("NULL", true).into(), &own.into())
    };
    let asks = "asks: work-finishes";
    // The server prints the time in another form than the writer has sent.
    let sent = "due=2026-01-01T00:00:30+00:00";
    assert_eq!(verdict(sent, "2026-01-01T00:00:30Z", ("db", 120)), asks);
    assert_eq!(verdict(sent, "2026-01-01T00:00:30Z", ("web", 30)), "fails: work-finishes");
    // It is computed, or sent in binary.
    for host in ["web", "db"] {
        assert_eq!(verdict("", "2026-01-01T00:00:30Z", (host, 30)), asks, "{host}");
        assert_eq!(verdict("", "2025-12-31T23:58:30Z", (host, -120)), asks, "{host}");
    }
}

#[test]
fn a_row_without_a_deadline_or_with_more_than_a_lease_fails() {
    for (free, held) in [
        ("ann 0 0", "ann 900 0"),
        ("ann 0 0", "ann 1800000000 0"),
        ("ann 0 0", "ann -900000000 0"),
        // The time of its first write.
        ("NULL NULL 0", "ann 1767225620 0"),
        ("sold NULL 0", "held 1767225650 0"),
        ("ann NULL 0", "ann 1767225650 5"),
        ("ann NULL NULL", "ann 1767225650 5"),
        // 1 GiB, which is a Unix time in 2004.
        ("NULL NULL 0", "ann 1767225650 1073741824"),
        ("ann 1767225600 0", "ann 1767225650 0"),
        ("NULL 2026-01-01T00:00:50Z 0", "ann 2026-01-01T00:00:50Z 0"),
    ] {
        let expected = ["fails: same-data", "fails: work-finishes"];
        assert_eq!(left_held(free, held), expected, "{free}, {held}");
    }
}

#[test]
fn an_id_that_starts_again_after_a_restart_is_no_lost_work() {
    let cleared = &[", ann 1", "", ", ann 1"][..];
    for (column, body, rows, expected) in [
        ("request_id", "ann", cleared, "asks: same-data"),
        ("request_id", "ann", &[", ann 1"], "fails: work-finishes"),
        ("request_id", "ann 2", cleared, "fails: work-finishes"),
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
