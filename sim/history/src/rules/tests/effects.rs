//! Repeated effects, wrong values, and the doubts about them.

use holdover_standin::Route;

use crate::History;
use crate::rules::{Breach, Doubt, Violation, data, once, repeated_by_request, undeclared_repeats};
use crate::testing::Link::{LosesRequest, LosesResponse, Works};
use crate::testing::{Script, baseline, history};

type Found = Vec<(Breach, Option<Doubt>)>;

fn judge(routes: &[Route], usual: impl Fn(&mut Script), run: impl FnOnce(&mut Script)) -> Found {
    let baseline = baseline(routes, usual);
    let run = history(routes, run);
    let mut all = once::violations(&run, &baseline);
    if all.is_empty() {
        all.extend(repeated_by_request(&run, &baseline, |_| Vec::<Box<History>>::new()));
    }
    all.extend(undeclared_repeats(&run, &baseline));
    all.extend(data::differences(&run, &[&baseline.runs[0]], &baseline, &|_| false).violations);
    let mut found: Found = all.into_iter().map(|one| (one.breach, one.doubt)).collect();
    found.dedup();
    found
}

/// A script that sends these requests. One that ends in `?` loses its response.
fn sends<'a>(requests: &'a [&str]) -> impl Fn(&mut Script) + 'a {
    move |script| {
        for request in requests {
            let link = if request.ends_with('?') { LosesResponse } else { Works };
            script.call("job", request.trim_end_matches('?'), link);
        }
    }
}

fn route(request: &str) -> Route {
    Route::new(request).unwrap()
}

const TWICE: Breach = Breach::Repeated { count: 2, usual: 1 };

#[test]
fn a_reworded_retry_is_a_second_effect() {
    let usual = [r#"POST /credits {"order":"A7","reason":"arrived broken"}"#];
    let reworded = [
        r#"POST /credits {"order":"A7","reason":"arrived broken"}?"#,
        r#"POST /credits {"order":"A7","reason":"item was dented"}"#,
    ];
    assert_eq!(judge(&[], sends(&usual), sends(&reworded)), [(TWICE, None)]);
    let after_a_lost_request = |script: &mut Script| {
        script.call("job", usual[0], LosesRequest);
        script.call("job", reworded[1], Works);
    };
    assert_eq!(judge(&[], sends(&usual), after_a_lost_request), []);
}

#[test]
fn a_fallback_after_an_unknown_outcome_is_a_second_effect() {
    for (request, doubt) in [
        (r#"POST /charges {"order":7,"amount":500,"way":"WAY"}"#, None),
        (r#"POST /orders/7/parcels {"to":"ann","way":"WAY"}"#, None),
        (r#"POST /charges {"order":7,"amount":500,"WAY":true}"#, None),
        (r#"POST /tickets {"order":7,"topic":"WAY"}"#, Some(Doubt::OtherEffect)),
        (r#"POST /mails {"order":7,"to":"ann","template":"WAY"}"#, Some(Doubt::OtherEffect)),
    ] {
        let [attempt, fallback] = ["main", "spare"].map(|way| request.replace("WAY", way));
        let after = |link| {
            judge(&[], sends(&[&attempt]), |script| {
                script.call("job", &attempt, link);
                script.call("job", &fallback, Works);
            })
        };
        assert_eq!(after(LosesResponse), [(TWICE, doubt)], "{request}");
        assert_eq!(after(Works), [(TWICE, Some(Doubt::OtherEffect))], "{request}");
        assert_eq!(after(LosesRequest), [], "{request}");
    }
}

#[test]
fn the_next_usual_effect_is_no_fallback() {
    let [ann, bob] = ["ann", "bob"]
        .map(|to| format!(r#"POST /credits {{"to":"{to}","amount":5,"unit":"eur"}}"#));
    let run = [&format!("{ann}?"), &bob, r#"POST /credits {"to":"ann","amount":1,"unit":"star"}"#];
    let breach = Breach::Repeated { count: 3, usual: 2 };
    assert_eq!(judge(&[], sends(&[&ann, &bob]), sends(&run)), [(breach, Some(Doubt::OtherEffect))]);
}

#[test]
fn an_apology_on_the_same_route_is_a_doubt_until_the_route_is_declared() {
    let receipt = r#"POST /mails {"to":"ann","text":"Your receipt"}"#;
    let run = [r#"POST /mails {"to":"ann","text":"Sorry for the delay"}"#, receipt];
    assert_eq!(judge(&[], sends(&[receipt]), sends(&run)), [(TWICE, Some(Doubt::OtherEffect))]);
    let declared = [route("POST /mails").effect(true)];
    assert_eq!(judge(&declared, sends(&[receipt]), sends(&run)), [(TWICE, None)]);
}

#[test]
fn an_item_may_move_to_another_batch_but_not_be_in_two() {
    let usual = [r#"POST /mails {"to":["ann","bob"]}"#, r#"POST /mails {"to":["cy"]}"#];
    let merged = r#"POST /mails {"to":["ann","bob","cy"]}"#;
    assert_eq!(judge(&[], sends(&usual), sends(&[merged])), []);
    let split = [r#"POST /mails {"to":["ann"]}"#, r#"POST /mails {"to":["bob"]}"#, usual[1]];
    assert_eq!(judge(&[], sends(&usual), sends(&split)), []);
    let found = judge(&[], sends(&usual), sends(&[r#"POST /mails {"to":["ann","bob"]}?"#, merged]));
    assert_eq!(found, [(Breach::RepeatedItem { list: "to".into() }, None)]);
}

#[test]
fn a_repeat_that_only_a_guess_excuses_is_a_doubt() {
    for (request, doubt, settled) in [
        (
            r#"POST /v1/messages {"model":"Corolla","to":"ann"}"#,
            Doubt::NoEffect,
            route("POST /v1/messages").effect(false),
        ),
        (
            r#"PUT /2.0/Payments {"Payments":[{"Amount":5}]}"#,
            Doubt::Update,
            route("PUT /2.0/Payments").repeatable(),
        ),
        (
            "POST /orders/7/approve {}",
            Doubt::Update,
            route("POST /orders/{id}/approve").repeatable(),
        ),
    ] {
        let found = |routes: &[Route]| judge(routes, sends(&[request]), sends(&[request, request]));
        assert_eq!(found(&[]), [(TWICE, Some(doubt))], "{request}");
        assert_eq!(found(&[settled.clone().effect(true)]), [(TWICE, None)], "{request}");
        assert_eq!(found(&[settled]), [], "{request}");
    }
}

#[test]
fn what_a_method_or_a_protocol_promises_raises_no_doubt() {
    for request in [
        r#"PUT /rules/staging {"to":"blue"}"#,
        r#"PUT /issues/7/labels ["bug"]"#,
        r#"POST /v1/messages {"model":"small","messages":[]}"#,
        r#"POST /graphql {"query":"query { viewer { id } }"}"#,
        r#"POST /oauth/token {"grant_type":"client_credentials"}"#,
    ] {
        assert_eq!(judge(&[], sends(&[request]), sends(&[request, request])), [], "{request}");
    }
}

#[test]
fn a_second_field_of_a_mutation_is_an_effect_too() {
    let both = r#"POST /graphql {"query":"mutation { closeIssue(id: 7) { id } addComment(on: 7) { id } }"}"#;
    assert_eq!(judge(&[], sends(&[both]), sends(&[both, both])), [(TWICE, None)]);
}

#[test]
fn a_reversal_that_every_run_makes_may_be_an_ordinary_step() {
    let pay = |verb: &'static str, times: usize| {
        move |script: &mut Script| {
            for _ in 0..times {
                let id = script.call("job", r#"POST /payouts {"order":"A7"}"#, Works).unwrap();
                script.call("job", &verb.replace("ID", &id.to_string()), Works);
            }
        }
    };
    let release = "POST /payouts/ID/release {}";
    assert_eq!(judge(&[], pay(release, 1), pay(release, 2)), [(TWICE, Some(Doubt::Reversal))]);
    let declared = [route("POST /payouts/{id}/release").effect(true)];
    assert_eq!(judge(&declared, pay(release, 1), pay(release, 2)), [(TWICE, None)]);
    assert_eq!(judge(&[], pay("DELETE /payouts/ID", 1), pay("DELETE /payouts/ID", 2)), []);
}

#[test]
fn a_compensation_passes() {
    let charge = r#"POST /charges {"order":7}"#;
    let run = |script: &mut Script| {
        let id = script.call("job", charge, LosesResponse).unwrap();
        script.call("job", charge, Works);
        script.call("job", &format!(r#"POST /refunds {{"charge":"{id}"}}"#), Works);
    };
    assert_eq!(judge(&[], sends(&[charge]), run), []);
}

#[test]
fn an_effect_that_only_faults_cause_must_not_name_the_same_order() {
    let charge = r#"POST /charges {"order":7,"amount":500}"#;
    let then = |link, second: &'static str| {
        move |script: &mut Script| {
            script.call("job", charge, link);
            script.call_to(["job", "backup"], second, Works);
        }
    };
    let second = Breach::SecondEffect { field: "order".into() };
    assert_eq!(
        judge(&[], sends(&[charge]), then(LosesResponse, charge)),
        [(second, Some(Doubt::Notice))]
    );
    assert_eq!(judge(&[], sends(&[charge]), then(LosesRequest, charge)), []);
    assert_eq!(
        judge(&[], sends(&[charge]), then(LosesResponse, r#"POST /errors {"amount":500}"#)),
        []
    );
}

fn value(field: &str, usual: &str, is_interleaved: bool) -> Breach {
    Breach::Value { field: field.into(), usual: format!("{field}={usual}"), is_interleaved }
}

#[test]
fn the_value_of_another_object_excuses_no_doubled_change() {
    let usual = [r#"PUT /accounts/7 {"cents":100}"#, r#"PUT /accounts/8 {"cents":250}"#];
    let doubled = [usual[0], r#"PUT /accounts/7 {"cents":250}"#, usual[1]];
    assert_eq!(judge(&[], sends(&usual), sends(&doubled)), [(value("cents", "100", false), None)]);
    let swapped = [r#"PUT /accounts/7 {"cents":250}"#, r#"PUT /accounts/8 {"cents":100}"#];
    assert_eq!(judge(&[], sends(&usual), sends(&swapped)), []);
}

#[test]
fn a_replacement_must_keep_the_other_fields() {
    let usual = [
        r#"PUT /accounts/7 {"cents":0,"plan":"pro"}"#,
        r#"PUT /accounts/7 {"cents":100,"plan":"pro"}"#,
    ];
    let wiped = [usual[0], r#"PUT /accounts/7 {"cents":100}"#];
    assert_eq!(judge(&[], sends(&usual), sends(&wiped)), [(value("plan", "pro", false), None)]);
    assert_eq!(judge(&[], sends(&usual), sends(&[usual[0], usual[1], usual[1]])), []);
}

#[test]
fn a_doubled_change_leaves_a_value_of_no_reference() {
    let usual = ["GET /accounts/7", r#"PUT /accounts/7 {"cents":100}"#];
    let doubled = [
        usual[0],
        r#"PUT /accounts/7 {"cents":100}?"#,
        usual[0],
        r#"PUT /accounts/7 {"cents":200}"#,
    ];
    assert_eq!(judge(&[], sends(&usual), sends(&doubled)), [(value("cents", "100", false), None)]);
    assert_eq!(judge(&[], sends(&usual), sends(&[usual[0], usual[1], usual[1]])), []);
}

#[test]
fn a_lost_update_is_told_from_a_retry() {
    let read = "GET /accounts/7";
    let [first, second] = [r#"PUT /accounts/7 {"cents":100}"#, r#"PUT /accounts/7 {"cents":200}"#];
    let usual = [read, first, read, second];
    assert_eq!(
        judge(&[], sends(&usual), sends(&[read, read, first, first])),
        [(value("cents", "200", true), None)]
    );
    assert_eq!(judge(&[], sends(&usual), sends(&[read, &format!("{first}?"), first])), []);
}

#[test]
fn an_epoch_is_a_doubt_and_a_failed_state_is_none() {
    let usual = [r#"PUT /rules/a {"to":"blue","epoch":1,"state":"live"}"#];
    let later = [usual[0], r#"PUT /rules/a {"to":"blue","epoch":2,"state":"live"}"#];
    assert_eq!(
        judge(&[], sends(&usual), sends(&later)),
        [(value("epoch", "1", false), Some(Doubt::Bookkeeping))]
    );
    assert_eq!(judge(&[route("PUT /rules/a").repeatable()], sends(&usual), sends(&later)), []);
    let repeatable = [route("PUT /rules/a").repeatable()];
    let references = baseline(&repeatable, sends(&usual));
    let run = history(&repeatable, sends(&later));
    let exact = data::differences(&run, &[&references.runs[0]], &references, &|_| true);
    assert!(matches!(exact.violations[..], [Violation { doubt: None, .. }]));
    let failed = [r#"PUT /rules/a {"to":"blue","epoch":1,"state":"failed"}"#];
    assert_eq!(judge(&[], sends(&usual), sends(&failed)), []);
}

#[test]
fn a_copy_of_a_webhook_or_of_a_keyed_request_is_the_same_request() {
    let is_second = |rest: &str| {
        let mut run = history(&[], |script| script.request("POST /hooks", Works, |_| "ok"));
        run.operations[0].sent = vec![format!("POST /hooks HTTP/1.1\r\n{rest}").into()];
        run.operations[0].delivery.packet = None;
        data::has_second_request(&run)
    };
    assert!(!is_second("Stripe-Signature: t=1\r\n\r\n"));
    assert!(!is_second("Idempotency-Key: a\r\n\r\n"));
    assert!(is_second("Content-Length: 11\r\n\r\nidempotency"));
}

#[test]
fn the_order_of_a_list_does_not_matter() {
    let tags = |list: &str| format!(r#"PATCH /pages/7 {{"tags":{list}}}"#);
    let [usual, swapped] = [r#"["a","b"]"#, r#"["b","a"]"#].map(tags);
    assert_eq!(judge(&[], sends(&[&usual]), sends(&[&swapped])), []);
    let doubled = tags(r#"["a","b","b"]"#);
    assert_eq!(judge(&[], sends(&[&usual]), sends(&[&usual, &doubled])).len(), 1);
}
