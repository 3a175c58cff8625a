//! Answers, keys and files beside those of their references.

use std::sync::Arc;

use super::{Literal, verdict};
use crate::check::{Driver, Reference, Remark, Setup, Stage};
use crate::state::{Content, FilePath, Omission, Record, Source, State, coverage};
use crate::testing::{Link, Script, history};
use crate::{Baseline, Bound, History};

const DEPOSIT: &str = r#"POST /deposits {"account":"ann","item":"mug","cents":30}"#;

/// A name and its content, with `=` between them. The name is a read's, a path or a key, which is left out if it ends in `!`.
pub(super) fn record(text: &str) -> Record {
    let (name, content) = text.split_once('=').unwrap();
    let role = &"web".into();
    if name.starts_with("GET") && name.ends_with('!') {
        return Record::new(Source::Read, role, name.trim_end_matches('!'))
            .omitted(Omission::Unanswered);
    }
    if name.starts_with("GET") {
        let leaves = Record::of_file(role, FilePath::new("/a", ""), content.as_bytes()).leaves;
        let mut record = Record::new(Source::Read, role, name);
        record.leaves = leaves;
        return record;
    }
    if name.starts_with('/') {
        return Record::of_file(role, FilePath::new(name, ""), content.as_bytes());
    }
    let key = Record::of_key(
        &"db".into(),
        name.trim_end_matches('!'),
        &Content::String(content.to_owned().into()),
    );
    if name.ends_with('!') { key.omitted(Omission::Expires) } else { key }
}

/// `records` have `;` between them.
pub(super) fn ending(records: &str, write: impl FnOnce(&mut Script)) -> Arc<History> {
    let mut run = history(&[], write);
    let records = records.split_terminator(';').map(record).collect();
    run.state = Some(State::new(records, 1_767_225_600, &["worker-1".into(), "worker-2".into()]));
    run.into()
}

/// A deposit whose job makes its write this often.
fn deposit(records: &str, writes: usize) -> Arc<History> {
    ending(records, |script| {
        script.request(DEPOSIT, Link::Works, |_| "pending");
        for _ in 0..writes {
            script.redis("worker", "HINCRBY account | 30", 1);
        }
    })
}

fn judged(run: &Literal) -> String {
    verdict(&mut Driver::new(Setup { has_state: true, ..Setup::default() }), Stage::State, run)
}

fn assert_verdicts(cases: &[(&str, &str, usize, &str)]) {
    for (usual, own, writes, expected) in cases {
        let run = Literal::new(&deposit(usual, 1), &[&deposit(own, *writes)]);
        assert_eq!(judged(&run), *expected, "{own} beside {usual}");
    }
}

#[test]
fn a_read_fails_if_it_shows_work_twice_or_not_at_all() {
    let list = r#"GET /a=[{"id":1,"item":"mug"}]"#;
    assert_verdicts(&[
        (r#"GET /a={"cents":130}"#, r#"GET /a={"cents":160}"#, 2, "fails: same-data"),
        (r#"GET /a={"cents":130}"#, r#"GET /a={"cents":130}"#, 2, ""),
        (r#"GET /a={"cents":130}"#, r#"GET /a={"cents":100}"#, 0, "fails: work-finishes"),
        (list, r#"GET /a=[{"id":1,"item":"mug"},{"id":2,"item":"mug"}]"#, 2, "fails: same-data"),
        (list, "GET /a=[]", 0, "fails: work-finishes"),
        (r#"GET /a={"end":"2026-02-01"}"#, r#"GET /a={"end":"2026-03-01"}"#, 2, "fails: same-data"),
    ]);
}

#[test]
fn only_bookkeeping_may_differ() {
    assert_verdicts(&[
        (r#"GET /a={"id":1,"url":"/a/1"}"#, r#"GET /a={"id":2,"url":"/a/2"}"#, 1, ""),
        (r#"GET /a={"id":1,"seats":1}"#, r#"GET /a={"id":2,"seats":2}"#, 2, "fails: same-data"),
        (r#"GET /a=["worker-1",1767225600]"#, r#"GET /a=[1767225900,"worker-2"]"#, 2, ""),
        (r#"GET /a={"attempts":1}"#, r#"GET /a={"attempts":2}"#, 2, "asks: same-data"),
        ("a=1;cache:ann!=30;bull:q:id=1", "a=1;cache:ann!=0;bull:q:id=2", 2, ""),
        ("account:ann=30", "account:ann=60", 2, "fails: same-data"),
        ("item:1=30;item:2!=0", "item:1=60;item:2!=0", 2, "fails: same-data"),
        (r#"GET /a={"item_id":30}"#, r#"GET /a={"item_id":42}"#, 0, "fails: work-finishes"),
        (
            r#"GET /a={"cents":30}"#,
            r#"GET /a={"errors":[{"message":"Log in"}]}"#,
            1,
            "asks: same-data",
        ),
        ("rounds=1", "rounds=2", 2, "asks: same-data"),
    ]);
}

#[test]
fn missing_work_fails_unless_the_run_has_recorded_something_in_its_place() {
    let usual = r#"GET /a={"state":"done","cents":30}"#;
    assert_verdicts(&[
        (usual, r#"GET /a={"state":"pending","cents":0}"#, 0, "fails: work-finishes"),
        (usual, r#"GET /a={"state":"failed","cents":0}"#, 0, "recorded"),
        (usual, r#"GET /a={"state":"retrying","cents":0}"#, 0, "asks: work-finishes"),
        ("GET /a=70", "GET /a=40;last!=error", 2, "fails: same-data"),
        ("item:1=done;item:2=done", "item:1=failed;item:2=pending", 0, "recorded"),
    ]);
}

#[test]
fn a_file_must_exist_and_be_whole() {
    let usual = "/data/a.csv=x,1\ny,2\n;/data/a.log=up";
    assert_verdicts(&[
        (usual, "/data/a.csv=x,1\ny", 1, "fails: same-data"),
        (usual, "/data/a.log=up", 1, "fails: work-finishes"),
        (usual, "/data/a.csv=x,1\ny,2\n;/data/a.log=down;/data/a.tmp=x", 1, ""),
    ]);
}

#[test]
fn a_cache_may_be_stale_until_the_deadline() {
    let [fresh, stale] = ["GET /a=130", "GET /a=100"].map(|read| deposit(read, 1));
    assert_eq!(judged(&Literal::new(&fresh, &[&stale, &stale, &fresh])), "");
    assert_eq!(judged(&Literal::new(&fresh, &[&stale])), "fails: same-data");
    let is_long = |reference: Reference<'_>| matches!(reference, Reference::Prolonged);
    assert_eq!(judged(&Literal::new(&fresh, &[&stale]).with_reference(is_long, Some(&stale))), "");
}

#[test]
fn a_job_that_a_stopped_test_has_left_may_time_out() {
    let [running, queued, lost] =
        ["GET /a=130", "GET /a=100", "GET /a=70"].map(|read| deposit(read, 1));
    let is_aged = |reference: Reference<'_>| matches!(reference, Reference::Aged { .. });
    for (run, expected) in [(&queued, ""), (&lost, "fails: same-data")] {
        assert_eq!(
            judged(&Literal::new(&running, &[run]).with_reference(is_aged, Some(&queued))),
            expected
        );
    }
}

#[test]
fn a_value_that_varies_hides_no_other() {
    let read = |code: &str, cents: u32| {
        deposit(&format!(r#"GET /a={{"code":"{code}","cents":{cents}}}"#), 1)
    };
    for (cents, expected) in [(30, ""), (60, "fails: same-data")] {
        let mut run = Literal::new(&read("ab", 30), &[&read("ef", cents)]);
        run.baseline = Baseline::learn(vec![read("ab", 30), read("cd", 30)]).into();
        assert_eq!(judged(&run), expected);
    }
}

#[test]
fn a_failed_request_may_stay_half_done_but_not_count_twice() {
    let is_least = |reference: Reference<'_>| {
        matches!(reference, Reference::SameRequests { bound: Bound::Least, .. })
    };
    let least = ending(r#"GET /a={"ann":"100 left","bob":100}"#, |_| {});
    let usual = deposit(r#"GET /a={"ann":"70 left","bob":130}"#, 1);
    for (ann, expected) in [(100, ""), (70, ""), (40, "fails: same-data")] {
        let own = ending(&format!(r#"GET /a={{"ann":"{ann} left","bob":100}}"#), |script| {
            script.request(DEPOSIT, Link::LosesResponse, |_| "pending");
            script.redis("worker", "HINCRBY account | 30", 1);
        });
        assert_eq!(
            judged(&Literal::new(&usual, &[&own]).with_reference(is_least, Some(&least))),
            expected
        );
    }
}

#[test]
fn a_health_check_earns_no_pass() {
    for (read, count) in [(r#"GET /health={"ok":true}"#, 0), (r#"GET /total={"sum":7}"#, 1)] {
        let run = deposit(read, 1);
        let mut driver = Driver::new(Setup { has_state: true, ..Setup::default() });
        verdict(&mut driver, Stage::State, &Literal::new(&run, &[&run]));
        assert_eq!(driver.checked_rules().count(), count, "{read}");
    }
}

#[test]
fn a_job_is_stuck_only_in_a_list_through_which_references_pass() {
    let ending_in = |list: Option<&str>| {
        let mut run = history(&[], |script| {
            script.request(DEPOSIT, Link::Works, |_| "pending");
            script.command("worker", "LMOVE jobs working", 1);
            if list.is_none() {
                script.command("worker", "LREM working", 1);
            }
        });
        let job = Content::Members(vec!["mug".into()]);
        let keys = list.iter().map(|name| Record::of_key(&"db".into(), name, &job));
        run.state = Some(State::new(keys.chain([record("a=1")]).collect(), 0, &[]));
        Arc::new(run)
    };
    for (list, expected) in [("working", "fails: work-finishes"), ("parked", "asks: same-data")] {
        assert_eq!(judged(&Literal::new(&ending_in(None), &[&ending_in(Some(list))])), expected);
    }
}

/// The references end as `template` with each of the `ids` but the last, which is the run's. They have 30 for `N`.
fn with_ids(template: &str, ids: [&str; 4], cents: &str) -> Literal {
    let run = |id: &str, cents: &str| deposit(&template.replace('N', cents).replace("ID", id), 1);
    let usual: Vec<_> = ids[..3].iter().map(|id| run(id, "30")).collect();
    let literal = Literal::new(&usual[0], &[&run(ids[3], cents)]);
    Literal { baseline: Baseline::learn(usual).into(), ..literal }
}

#[test]
fn the_form_of_an_id_changes_no_verdict() {
    for ids in [
        ["5f0c2a9e", "77e1d0b2", "9a9a41d7", "0b3c8aa0"],
        ["5f0c2a9e", "77e1d0b2", "9a9a41d7", "fadebcaa"],
        ["x7-Kq2a", "abQzTeu", "Zz_pq-r", "_k3Lmo-"],
        ["qwerty", "asdfgh", "zxcvbn", "poiuyt"],
    ] {
        for template in [
            "order:ID=N;order:latest=mug",
            "user:7:order_ID_total=N;user:7:order_ID_items=mug",
            "/data/order_ID.csv=mug,N",
            "/data/orders.csv=ID,mug,N000000",
            r#"GET /a={"orders":{"ID":{"cents":N}}}"#,
            r#"GET /a={"ID":N}"#,
            r#"GET /a={"<script>":{"orders":{"ID":{"cents":N}}}}"#,
        ] {
            for (cents, expected) in [("30", ""), ("60", "fails: same-data")] {
                assert_eq!(judged(&with_ids(template, ids, cents)), expected, "{template} {ids:?}");
            }
        }
    }
}

#[test]
fn only_compared_work_earns_a_pass() {
    let encoded = format!("account:7={}", "ID".repeat(40));
    for (template, omissions, rule_count) in [
        ("account:7=\0N", &[None][..], 1),
        ("account:7=\0N ID", &[Some(Omission::Opaque)], 0),
        ("/data/deposits=\0N ID", &[Some(Omission::Opaque)], 0),
        (&encoded, &[Some(Omission::Varies)], 0),
        ("cart:7=gASVGwAAAAAAAAB9lCiMA3F0eZRLAYwCYXSUR0HaVW5AID==", &[Some(Omission::Varies)], 0),
        ("cart:7=eyJxdHkiOiAxLCAiaXRlbSI6ICJtdWcifQ.Zk3_x-QwID", &[Some(Omission::Varies)], 0),
        (r#"GET /deposits={"<script>":{"limit":20}}"#, &[None], 0),
        (r#"GET /deposits={"<script>":{"paid":N}}"#, &[None], 1),
        (r#"GET /deposits={"<title>":"Shop"}"#, &[None], 0),
        (r#"GET /deposits={"<p>":"Paid N"}"#, &[None], 1),
    ] {
        let run = with_ids(template, ["a1", "b2", "c3", "d4"], "30");
        let mut driver = Driver::new(Setup { has_state: true, ..Setup::default() });
        assert_eq!(verdict(&mut driver, Stage::State, &run), "");
        assert_eq!(driver.checked_rules().count(), rule_count, "{template}");
        let named = coverage(&run.baseline).into_iter().map(|entry| entry.omission);
        assert_eq!(named.collect::<Vec<_>>(), omissions, "{template}");
    }
}

#[test]
fn a_run_or_a_reference_that_was_not_read_is_reported() {
    assert_verdicts(&[("GET /a=30", "GET /a!=", 1, "unjudged: same-data")]);
    let [read, unread] = ["GET /a=30", "GET /a!="].map(|records| deposit(records, 1));
    let is_matched = |reference: Reference<'_>| matches!(reference, Reference::SameRequests { .. });
    let run = Literal::new(&read, &[&read]).with_reference(is_matched, Some(&unread));
    assert_eq!(judged(&run), "unjudged: same-data");
    let run = Literal::new(&history(&[], |_| {}).into(), &[&deposit("GET /a=30", 1)]);
    let mut driver = Driver::new(Setup { has_state: true, ..Setup::default() });
    verdict(&mut driver, Stage::State, &run);
    assert_eq!(driver.remarks().collect::<Vec<_>>(), [&Remark::NoUsualState]);
}

#[test]
fn a_log_may_be_empty_without_faults() {
    assert_verdicts(&[("a=1;/data/errors=", "a=1;/data/errors=ERROR timed out", 1, "")]);
}

#[test]
fn a_log_hides_no_empty_file_beside_it() {
    let usual = "/data/1.txt=mug,30;/data/2.txt=INFO up";
    assert_verdicts(&[(usual, "/data/1.txt=;/data/2.txt=INFO up", 1, "fails: same-data")]);
}

#[test]
fn a_token_may_have_any_punctuation_but_must_exist() {
    let token = |end: &str| {
        format!("eyJxdHkiOiAxLCAiaXRlbSI6ICJtdWcifQeyJxdHkiOiAxLCAiaXRlbSI6ICJtdWcifQ{end}")
    };
    for (own, expected) in [(token("/d+e"), ""), ("null".into(), "fails: same-data")] {
        let ids = [&*token("a"), &token("b"), &token("c"), &own];
        assert_eq!(judged(&with_ids(r#"GET /a={"cents":N,"ticket":"ID"}"#, ids, "30")), expected);
    }
}

#[test]
fn a_clients_own_retry_of_the_same_request_may_leave_no_second_copy() {
    let keyed = r#"POST /orders {"item":"mug","idempotency_key":"k"}"#;
    for (request, record, is_served, expected) in [
        (keyed, "order:ID=mug", true, "fails: same-data"),
        (keyed, "order:7=mug", true, ""),
        (keyed, "order:ID=mug", false, "asks: same-data"),
        (keyed, "audit:ID=mug", true, "asks: same-data"),
        (keyed, "access:ID=/orders", true, "asks: same-data"),
        (keyed, "/data/ID.csv=mug", true, "asks: same-data"),
        (keyed, "/data/ID.csv=mug", false, "recorded"),
        ("PUT /orders/7 mug", "order:ID=mug", true, "fails: same-data"),
        ("PUT /orders/7 mug", "order:7=mug", true, ""),
        ("PUT /orders/7 mug", "/data/ID.csv=mug", true, "asks: same-data"),
        (DEPOSIT, "order:ID=mug", true, "recorded"),
    ] {
        let attempts = |records: &str, links: &[Link]| {
            ending(records, |script| {
                for link in links {
                    script.request(request, *link, |script| {
                        script.redis("web", "SET order | mug", 1);
                        ""
                    });
                }
            })
        };
        let mut records = ["5f0c2a9e", "77e1d0b2"].map(|id| record.replace("ID", id)).to_vec();
        records.dedup();
        let mut own = attempts(&records.join(";"), &[Link::LosesResponse, Link::Works]);
        if !is_served {
            Arc::get_mut(&mut own).unwrap().operations[0].delivery.served = None;
        }
        let run = Literal::new(&attempts(&records[0], &[Link::Works]), &[&own]);
        assert_eq!(judged(&run), expected, "{record} {is_served}");
    }
}
