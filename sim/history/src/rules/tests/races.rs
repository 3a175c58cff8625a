//! Two requests that have raced, against their serial orders. A is held, and B is its rival.

use std::sync::Arc;

use bytes::Bytes;
use holdover_standin::WebhookStyle::{self, GitHub, Stripe};

use crate::race::Disorder::{self, Early, Late};
use crate::rules::races::{RaceBreach, RaceJudge, RaceViolation};
use crate::testing::Link::Works;
use crate::testing::{Script, run};
use crate::{Baseline, History};

static A: Bytes = Bytes::from_static(b"POST /a HTTP/1.1\r\n\r\n");
static B: Bytes = Bytes::from_static(b"POST /b HTTP/1.1\r\n\r\n");

/// The way in which one run ends.
#[derive(Clone, Default)]
struct Ending {
    /// Separated by semicolons.
    tables: String,
    responses: [&'static str; 2],
    statements: &'static [&'static str],
    charge_count: usize,
    /// The body with which a shop at a stand-in ends.
    shop: Option<&'static str>,
    /// The write of a job that runs meanwhile.
    job: Option<&'static str>,
    styles: [Option<WebhookStyle>; 2],
}

fn ends(tables: &str) -> Ending {
    Ending { tables: tables.into(), responses: ["200"; 2], ..Ending::default() }
}

fn member(values: &str) -> Ending {
    ends(&format!("members: id name points, 7 {values}"))
}

fn order(state: &str) -> Ending {
    ends(&format!("orders: id state, 7 {state}"))
}

impl Ending {
    fn answers(&self, to_a: &'static str, to_b: &'static str) -> Self {
        Self { responses: [to_a, to_b], ..self.clone() }
    }

    fn after(&self, statements: &'static [&'static str]) -> Self {
        Self { statements, ..self.clone() }
    }

    fn charges(&self, charge_count: usize) -> Self {
        Self { charge_count, ..self.clone() }
    }

    fn beside_job(&self, write: &'static str) -> Self {
        Self { job: Some(write), ..self.clone() }
    }

    fn history(&self) -> Arc<History> {
        let tables: Vec<_> = self.tables.split("; ").collect();
        Arc::new(run(&tables, |script| {
            script.contender("POST /a", self.styles[0], self.responses[0]);
            script.contender("POST /b", self.styles[1], self.responses[1]);
            for statement in self.statements {
                script.sql("web", statement, 1);
            }
            for _ in 0..self.charge_count {
                script.call("web", r#"POST /charges {"item":"mug"}"#, Works);
            }
            if let Some(body) = self.shop {
                script.call("web", &format!("PUT /shops/7 {body}"), Works);
            }
            if let Some(write) = self.job {
                work(script, write);
            }
        }))
    }

    fn baseline(&self) -> Baseline {
        Baseline::learn(vec![self.history(), self.history()])
    }
}

fn work(script: &mut Script, write: &str) {
    script.sql("worker", "SELECT jobs", 1);
    script.sql("worker", write, 1);
    for _ in 0..3 {
        script.wait(10);
        script.sql("worker", "SELECT jobs", 0);
    }
}

fn judge_of(baseline: &Baseline) -> RaceJudge<'_> {
    RaceJudge::new(baseline, [Some(&A), Some(&B)], [0, 1_000_000_000])
}

/// That of a doubt ends with `?`.
fn name(violation: Option<RaceViolation>) -> String {
    let Some(violation) = violation else { return "holds".into() };
    let name = match violation.breach {
        RaceBreach::Rows => violation.table.unwrap().name,
        RaceBreach::Effects { count, .. } => format!("{count} effects"),
        RaceBreach::Response(index) => format!("response to {}", ["A", "B"][index]),
        RaceBreach::Object(object) => object.values[0].clone().unwrap_or("no field".into()),
        RaceBreach::BothAccepted => "both accepted".into(),
    };
    name + violation.doubt.map_or("", |_| "?")
}

/// `alone` has the run of only A, and then that of only B.
fn verdict_of(
    judge: &RaceJudge<'_>,
    own: &Ending,
    orders: [&Ending; 2],
    alone: &[Ending],
) -> String {
    let [a_first, b_first] = orders.map(Ending::history);
    let alone = |index: usize| alone.get(index).map(Ending::history);
    name(judge.violation(&own.history(), [&a_first, &b_first], &alone))
}

fn verdict_with(own: &Ending, orders: [&Ending; 2], alone: &[Ending]) -> String {
    verdict_of(&judge_of(&orders[0].baseline()), own, orders, alone)
}

fn verdict(own: &Ending, orders: [&Ending; 2]) -> String {
    verdict_with(own, orders, &[])
}

#[test]
fn rows_must_end_as_in_either_order() {
    let orders = [&member("Ann 100"), &member("Ann 200")];
    assert_eq!(verdict(&member("Ann 0"), orders), "members");
    assert_eq!(orders.map(|own| verdict(own, orders)), ["holds"; 2]);
}

#[test]
fn the_nearest_order_has_the_same_statuses_and_then_the_most_rows() {
    let nearest = |own: &Ending, orders: [&Ending; 2]| {
        let [a_first, b_first] = orders.map(Ending::history);
        let baseline = orders[0].baseline();
        judge_of(&baseline)
            .violation(&own.history(), [&a_first, &b_first], &|_| None)
            .unwrap()
            .order
    };
    let own = ends("seats: owner, ann, bob, cid");
    let [near, far] = ["seats: owner, ann, bob", "seats: owner, ann"].map(ends);
    assert_eq!(nearest(&own, [&near, &far]), 0);
    assert_eq!(nearest(&own, [&near.answers("200", "409"), &far]), 1);
}

#[test]
fn effects_must_land_as_often_as_in_sequence() {
    let paid = order("paid").charges(1);
    assert_eq!(verdict(&paid, [&paid; 2]), "holds");
    assert_eq!(verdict(&paid.charges(0), [&paid; 2]), "0 effects");
    assert_eq!(verdict(&paid.charges(2), [&paid; 2]), "2 effects");
    assert_eq!(verdict(&paid.charges(2).answers("500", "500"), [&paid; 2]), "2 effects");
}

#[test]
fn one_ticket_admits_one_request_but_two_may_remove_it() {
    let used = ends("tickets: id state, 7 used");
    let both_accepted = |success, refusal| {
        let orders = [&used.answers(success, refusal), &used.answers(refusal, success)];
        assert_eq!(verdict(orders[1], orders), "holds");
        verdict(&used.answers(success, success), orders)
    };
    assert_eq!(both_accepted("200", "409"), "both accepted");
    assert_eq!(both_accepted("200 valid: true", "200 valid: false"), "both accepted");
    assert_eq!(both_accepted("200", "404"), "holds");
    assert_eq!(both_accepted("201", "200"), "holds");
}

#[test]
fn two_edits_of_one_version_may_not_both_succeed() {
    let orders = [&member("Ann 0").answers("200", "412"), &member("Bob 0").answers("412", "200")];
    assert_eq!(verdict(&member("Ann 0"), orders), "response to B");
    assert_eq!(verdict(&member("Bob 0"), orders), "response to A");
    assert_eq!(verdict(orders[1], orders), "holds");
    // These words may be a refusal.
    assert_eq!(verdict(&member("Ann 0").answers("200", "200 stale"), orders), "response to B?");
}

#[test]
fn a_response_of_the_other_order_fails_only_if_its_own_would_deny_it() {
    let cancel = |success, too_late| {
        let shipped = order("shipped");
        let orders =
            [&order("cancelled").answers(success, "200"), &shipped.answers(too_late, "200")];
        verdict(&shipped.answers(success, "200"), orders)
    };
    assert_eq!(cancel("200 true", "200 false"), "response to A");
    assert_eq!(cancel("200 open", "200 shipped"), "response to A?");
    assert_eq!(cancel("201", "200"), "holds");
}

#[test]
fn a_refused_request_may_leave_rows_but_not_undo_its_rival() {
    let usual = member("Ann 100");
    let alone = [member("Ann 0"), member("Bob 100")];
    let refused =
        |rows, to_a, to_b| verdict_with(&member(rows).answers(to_a, to_b), [&usual; 2], &alone);
    for refusal in ["500", "200 error", ""] {
        assert_eq!(refused("Bob 100", refusal, "200"), "holds");
        assert_eq!(refused("Bob 100, 8 Ann 0", refusal, "200"), "holds");
        assert_eq!(refused("Bob 0", refusal, "200"), "members?");
    }
    assert_eq!(refused("Bob 0", "500", "500"), "holds");
    assert_eq!(refused("Bob 100", "200", "200"), "members");
}

#[test]
fn a_name_alone_makes_no_difference_a_doubt() {
    let differ = |own, usual| verdict(&ends(own), [&ends(usual); 2]);
    assert_eq!(differ("pages: id version, 7 2", "pages: id version, 7 3"), "pages");
    let logged =
        |likes, statements| ends(&format!("page_versions: id likes, 7 {likes}")).after(statements);
    let beside = |statements| verdict(&logged(2, statements), [&logged(3, statements); 2]);
    assert_eq!(beside(&["UPDATE page_versions SET likes"]), "page_versions");
    assert_eq!(
        beside(&["UPDATE pages SET text", "UPDATE page_versions SET likes"]),
        "page_versions?"
    );
}

#[test]
fn a_queue_may_count_its_claims_and_a_second_job_is_a_doubt() {
    let usual = ends("jobs: id task claims, 1 mail 1");
    let queue = usual.beside_job("UPDATE jobs SET claims");
    let reclaimed = ends("jobs: id task claims, 1 mail 2");
    let doubled = ends("jobs: id task claims, 1 mail 1, 2 mail 1");
    assert_eq!(verdict(&reclaimed, [&queue; 2]), "holds");
    assert_eq!(verdict(&reclaimed, [&usual; 2]), "jobs");
    assert_eq!(verdict(&doubled, [&queue; 2]), "jobs?");
    assert_eq!(verdict(&doubled, [&usual; 2]), "jobs");
}

#[test]
fn a_value_may_be_random_if_the_workload_leaves_its_column_empty() {
    let code = |value| ends(&format!("users: id code, 7 {value}"));
    let own = code("4711").after(&["UPDATE users SET code | 4711"]);
    let with_workload = |workload: Ending| {
        verdict_of(&judge_of(&workload.baseline()), &own, [&code("1234"); 2], &[])
    };
    assert_eq!(with_workload(code("NULL")), "users?");
    assert_eq!(with_workload(code("1234")), "users");
    assert_eq!(with_workload(code("NULL").after(&["UPDATE users SET code | 1234"])), "users");
}

#[test]
fn a_redirect_without_its_write_may_have_flashed_an_error() {
    let usual = member("Ann 100").answers("302", "302").after(&["UPDATE members"; 2]);
    let own = member("Ann 0").answers("302", "302");
    assert_eq!(
        verdict(&own.after(&["UPDATE members", "UPDATE sessions"]), [&usual; 2]),
        "members?"
    );
    assert_eq!(verdict(&own.after(&["UPDATE members"; 2]), [&usual; 2]), "members");
}

#[test]
fn a_third_job_on_the_same_table_makes_a_doubt() {
    let usual = member("Ann 100");
    let own = member("Ann 0").beside_job("UPDATE members");
    assert_eq!(verdict(&own, [&usual; 2]), "members?");
    assert_eq!(verdict(&own.beside_job("UPDATE reports"), [&usual; 2]), "members");
    let baseline = usual.baseline();
    let against_job = RaceJudge::new(&baseline, [Some(&A), None], [0, 1_000_000_000]);
    assert_eq!(verdict_of(&against_job, &own, [&usual; 2], &[]), "members");
}

#[test]
fn what_varies_with_the_time_of_an_order_is_not_compared() {
    let usual = member("Ann 100").charges(1);
    let baseline = usual.baseline();
    let mut judge = judge_of(&baseline);
    judge.narrow(&[usual.history(), member("Ann 101").charges(2).history()]);
    assert_eq!(verdict_of(&judge, &member("Ann 0").charges(3), [&usual; 2], &[]), "holds");
    assert_eq!(verdict_of(&judge, &member("Bob 0").charges(3), [&usual; 2], &[]), "members");
}

#[test]
fn one_order_suffices_only_if_nothing_differs() {
    let usual = ends("members: points, 100; sessions: seats, 75");
    let baseline = usual.baseline();
    let is_like = |own: &Ending| judge_of(&baseline).is_like(&own.history(), &usual.history());
    assert!(is_like(&usual));
    assert!(!is_like(&usual.answers("200", "409")));
    assert!(!is_like(&usual.charges(1)));
    assert!(!is_like(&ends("members: points, 0; sessions: seats, 75")));
    assert!(!is_like(&ends("members: points, 100; sessions: seats, 100")));
}

#[test]
fn a_complete_run_has_its_rows_and_each_response() {
    let usual = member("Ann 0").answers("200", "409");
    let baseline = usual.baseline();
    let judge = judge_of(&baseline);
    assert_eq!(judge.statuses(&usual.history()), [Some(200), Some(409)]);
    assert!(judge.is_complete(&usual.history()));
    assert!(!judge.is_complete(&usual.answers("200", "").history()));
    let mut unread = Arc::into_inner(usual.history()).unwrap();
    unread.tables = None;
    assert!(!judge.is_complete(&unread));
}

#[test]
fn a_lost_amount_fails_whatever_the_name_of_its_table() {
    for table in ["yoga_classes", "yoga_sessions"] {
        let class = |values| ends(&format!("{table}: id room seats, 1 {values}"));
        let usual = class("garden 75");
        let alone = [class("hall 75"), class("garden 100")];
        assert_eq!(verdict_with(&class("garden 100"), [&usual; 2], &alone), table);
        assert_eq!(verdict_with(&usual, [&usual; 2], &alone), "holds");
    }
}

#[test]
fn a_store_of_sessions_raises_at_most_a_doubt() {
    let session = |values| ends(&format!("sessions: id data busy_ms, 1 {values}"));
    let usual = session("cart+theme 8");
    let alone = [session("cart 4"), session("theme 4")];
    for own in ["cart 8", "cart+theme 908"] {
        assert_eq!(verdict_with(&session(own), [&usual; 2], &alone), "sessions?", "{own}");
    }
}

#[test]
fn a_session_may_have_another_order_than_the_results() {
    let winners = |seat, page| ends(&format!("seats: owner, {seat}; sessions: page, {page}"));
    let orders = [
        &winners("ann", "sorry").answers("200", "409"),
        &winners("bob", "ticket").answers("409", "200"),
    ];
    assert_eq!(verdict(&winners("ann", "ticket").answers("200", "409"), orders), "holds");
}

#[test]
fn further_rows_in_a_log_raise_a_doubt() {
    let log = |rows| ends(rows).after(&["UPDATE pages SET text", "INSERT audit_log"]);
    let usual = log("audit_log: action, edit");
    assert_eq!(verdict(&log("audit_log: action, edit, edit"), [&usual; 2]), "audit_log?");
}

#[test]
fn a_refusal_is_new_only_if_no_order_has_it() {
    let usual = member("Ann 0");
    let baseline = usual.baseline();
    let [a_first, b_first] =
        [usual.answers("200", "409"), usual.clone()].map(|order| order.history());
    let refused = |to_a, to_b| {
        judge_of(&baseline)
            .newly_refused(&usual.answers(to_a, to_b).history(), &[&a_first, &b_first])
    };
    assert_eq!(refused("200 saved: false", "409"), [0]);
    assert_eq!(refused("200 saved", "503"), [1]);
}

fn shop(body: &'static str) -> Ending {
    Ending { shop: Some(body), ..order("open") }
}

#[test]
fn an_object_at_a_stand_in_must_end_as_in_either_order() {
    let orders = [&shop(r#"{"points":30}"#), &shop(r#"{"points":40}"#)];
    let lost = shop(r#"{"points":10}"#);
    assert_eq!(orders.map(|own| verdict(own, orders)), ["holds"; 2]);
    assert_eq!(verdict(&lost, orders), "points=10");
    assert_eq!(verdict(&shop("{}"), orders), "no field");
    let refused = lost.answers("200", "409");
    assert_eq!(verdict_with(&refused, orders, &[lost]), "holds");
    assert_eq!(verdict_with(&refused, orders, &[shop(r#"{"points":20}"#)]), "points=10?");
    assert_eq!(verdict(&shop(r#"{"cart_id":3}"#), [&shop(r#"{"cart_id":2}"#); 2]), "cart_id=3?");
}

#[test]
fn a_field_that_varies_or_is_exempt_is_not_compared() {
    let [usual, later, own] = [r#"{"at":1}"#, r#"{"at":2}"#, r#"{"at":3}"#].map(shop);
    let baseline = usual.baseline();
    let mut narrowed = judge_of(&baseline);
    narrowed.narrow(&[usual.history(), later.history()]);
    let mut exempt = judge_of(&baseline);
    exempt.omit_objects(&own.history(), |_| false);
    let judges = [judge_of(&baseline), narrowed, exempt];
    let verdicts = judges.map(|judge| verdict_of(&judge, &own, [&usual; 2], &[]));
    assert_eq!(verdicts, ["at=3", "holds", "holds"]);
}

#[test]
fn a_late_webhook_may_not_leave_an_object_stale() {
    let usual = shop(r#"{"kyc":"verified","asked":"passport"}"#);
    let stale = shop(r#"{"kyc":"required","asked":"passport"}"#);
    assert_eq!(out_of_order(Late, WEBHOOKS, &stale, &usual), "kyc=required");
    assert_eq!(out_of_order(Late, [Some(Stripe), None], &stale, &usual), "kyc=required?");
    assert_eq!(out_of_order(Late, WEBHOOKS, &shop(r#"{"kyc":"verified"}"#), &usual), "holds");
}

const WEBHOOKS: [Option<WebhookStyle>; 2] = [Some(Stripe); 2];

/// Alone, A leaves its order `paid`.
fn out_of_order(
    disorder: Disorder,
    styles: [Option<WebhookStyle>; 2],
    own: &Ending,
    usual: &Ending,
) -> String {
    let baseline = usual.baseline();
    let own = Ending { styles, ..own.clone() }.history();
    let alone = || Some(order("paid").history());
    name(judge_of(&baseline).disorder_violation(disorder, [&own, &usual.history()], &alone))
}

#[test]
fn a_late_webhook_may_not_undo_a_later_request() {
    let usual = order("refunded");
    assert_eq!(out_of_order(Late, WEBHOOKS, &usual, &usual), "holds");
    assert_eq!(out_of_order(Late, WEBHOOKS, &order("void"), &usual), "orders");
    // A user's request may have another result before the event.
    let after_user = [Some(Stripe), None];
    assert_eq!(out_of_order(Late, after_user, &order("void"), &usual), "orders?");
    assert_eq!(out_of_order(Late, after_user, &order("paid"), &usual), "orders");
}

#[test]
fn only_a_late_webhook_may_be_skipped() {
    let usual = order("paid").charges(1);
    let without_row = ends("orders: id state").charges(1);
    assert_eq!(out_of_order(Late, WEBHOOKS, &without_row, &usual), "orders?");
    assert_eq!(out_of_order(Early, WEBHOOKS, &without_row, &usual), "orders");
    assert_eq!(out_of_order(Late, WEBHOOKS, &usual.charges(0), &usual), "holds");
    assert_eq!(out_of_order(Early, WEBHOOKS, &usual.charges(0), &usual), "0 effects");
    assert_eq!(out_of_order(Late, WEBHOOKS, &usual.charges(2), &usual), "2 effects");
}

#[test]
fn a_refused_webhook_is_owed_only_if_its_provider_retries() {
    let own = order("open").answers("200", "500");
    assert_eq!(out_of_order(Early, [None, Some(Stripe)], &own, &order("paid")), "orders");
    assert_eq!(out_of_order(Early, [None, Some(GitHub)], &own, &order("paid")), "holds");
}

#[test]
fn a_late_webhook_that_overwrites_a_session_raises_a_doubt() {
    let usual = ends("sessions: id state, 1 closed");
    let own = ends("sessions: id state, 1 open");
    assert_eq!(
        out_of_order(Late, WEBHOOKS, &own.after(&["UPDATE sessions SET state"]), &usual),
        "sessions?"
    );
    assert_eq!(
        out_of_order(Late, WEBHOOKS, &own.after(&["SELECT sessions", "INSERT sessions"]), &usual),
        "sessions?"
    );
}
