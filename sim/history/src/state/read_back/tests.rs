//! The reads that runs get from a model.

use super::*;
use crate::state::compression::tests::gzip;
use crate::testing::history;

/// `text` is a request line, headers and a body, with `|` between them. So is `answer`, which may be empty.
fn exchange(text: &str, answer: &str) -> Exchange {
    let [line, header, body] = parts(text);
    let request =
        format!("{line} HTTP/1.1\r\n{header}Content-Length: {}\r\n\r\n{body}", body.len());
    let request = Message::of_request(request.as_bytes()).unwrap();
    let [status, header, body] = parts(answer);
    let response =
        Message::of_response(&[format!("HTTP/1.1 {status} -\r\n{header}\r\n{body}").into()]);
    Exchange {
        call: usize::MAX,
        client: "tests".into(),
        role: "web".into(),
        address: "web:80".into(),
        label: http1::request(&request.head, &request.body).into(),
        request,
        is_settled: response.is_some(),
        response,
        is_retry: false,
    }
}

fn parts(text: &str) -> [String; 3] {
    let mut parts = text.split('|');
    let [first, header, body] = std::array::from_fn(|_| parts.next().unwrap_or_default());
    [
        first.into(),
        if header.is_empty() { String::new() } else { format!("{header}\r\n") },
        body.into(),
    ]
}

fn reads(model: &[Exchange], own: &[Exchange]) -> Vec<Read> {
    Model::new(&History::default(), model.into(), &Readers::new()).reads(own)
}

fn lines(model: &[Exchange], own: &[Exchange]) -> Vec<String> {
    let line = |read: &Read| {
        let values = credentials(&read.request).into_iter().map(|(_, value)| value);
        [read.record.name.clone()].into_iter().chain(values).collect::<Vec<_>>().join(" ")
    };
    reads(model, own).iter().map(line).collect()
}

#[test]
fn a_read_that_was_never_sent_gets_the_id_and_the_token_of_its_run() {
    let model = [
        exchange("POST /login", r#"200||{"token": "aaaa1111"}"#),
        exchange("POST /orders|Authorization: Bearer aaaa1111", r#"201||{"id": "5f0c2a9e"}"#),
        exchange("GET /orders/5f0c2a9e|Authorization: Bearer aaaa1111", "200"),
    ];
    let order = "POST /orders|Authorization: Bearer bbbb2222";
    let mut own =
        vec![exchange("POST /login", r#"200||{"token": "bbbb2222"}"#), exchange(order, "")];
    assert_eq!(lines(&model, &own), [""; 0]);
    own.push(Exchange { is_retry: true, ..exchange(order, r#"201||{"id": "77e1d0b2"}"#) });
    assert_eq!(lines(&model, &own), ["GET /orders/77e1d0b2 Bearer bbbb2222"]);
}

#[test]
fn a_serial_id_is_replaced_only_for_its_own_route() {
    let user = exchange("POST /users", r#"201||{"id": 1}"#);
    let order = |id| exchange("POST /users/1/orders", &format!(r#"201||{{"id": {id}}}"#));
    let model = [user.clone(), order(1), exchange("GET /users/1/orders/1?page=1", "200")];
    assert_eq!(lines(&model, &[user, order(2)]), ["GET /users/1/orders/2?page=1"]);
}

#[test]
fn an_equal_request_of_the_next_test_is_no_retry() {
    let create = |id| exchange("POST /drafts", &format!(r#"201||{{"id": {id}}}"#));
    let on = |request: &str| exchange(request, "200");
    let model = [
        create(1),
        on("GET /drafts/1"),
        on("DELETE /drafts/1"),
        create(2),
        on("POST /drafts/2/issue"),
        on("GET /drafts/2"),
    ];
    let lost = exchange("POST /drafts", "");
    let next_test = [
        lost.clone(),
        create(2),
        on("POST /drafts/2/issue"),
        on("GET /drafts/2"),
        Exchange { is_retry: true, ..create(3) },
    ];
    assert_eq!(lines(&model, &next_test), ["GET /drafts/3", "GET /drafts/2"]);
    let only_retry = [lost.clone(), Exchange { is_retry: true, ..create(2) }];
    assert_eq!(lines(&model, &only_retry), ["GET /drafts/2", "GET /drafts/1"]);
    let twice = [create(1), Exchange { is_retry: true, ..create(2) }];
    assert_eq!(lines(&model, &twice), ["GET /drafts/1", "GET /drafts/2"]);
    let same_test = [lost, create(5), on("GET /drafts/5"), on("DELETE /drafts/5"), create(6)];
    assert_eq!(lines(&model, &same_test), ["GET /drafts/5", "GET /drafts/6"]);
}

#[test]
fn each_user_keeps_a_session_and_gets_its_latest_credentials() {
    let cookies = [
        exchange("GET /cart|Cookie: s=ann1", "200"),
        exchange("GET /cart|Cookie: s=bob1", "200"),
        exchange("POST /cart|Cookie: s=ann1", "200|Set-Cookie: s=ann2; Path=/"),
        exchange("GET /cart|Cookie: s=ann2", "200"),
    ];
    assert_eq!(lines(&cookies, &cookies), ["GET /cart s=ann2", "GET /cart s=bob1"]);
    let tokens = [
        exchange(
            "POST /login||ann",
            r#"200||{"access_token": "first1", "refresh_token": "again1"}"#,
        ),
        exchange("GET /me|Authorization: Bearer first1", "200"),
        exchange("POST /login||bob", r#"200||{"access_token": "other1"}"#),
        exchange(r#"POST /refresh||{"with": "again1"}"#, r#"200||{"access_token": "second"}"#),
    ];
    assert_eq!(lines(&tokens, &tokens), ["GET /me Bearer second"]);
}

#[test]
fn a_graphql_query_is_a_read_and_a_mutation_is_none() {
    let graphql = |query| {
        exchange(
            &format!(r#"POST /graphql|Content-Type: application/json|{{"query": "{query}"}}"#),
            "200",
        )
    };
    let all = ["mutation { pay }", "query { cart }", "query { cart }"].map(graphql);
    let bodies: Vec<_> = reads(&all, &all).into_iter().map(|read| read.request.body).collect();
    assert_eq!(bodies, [br#"{"query": "query { cart }"}"#]);
}

#[test]
fn the_limit_leaves_each_route_a_read() {
    let mut all: Vec<_> =
        (0..READS_MAX).map(|id| exchange(&format!("GET /a/{id}"), "200")).collect();
    all.push(exchange("GET /b", "200"));
    let mut reads = reads(&all, &all);
    reads.retain(|read| read.record.omission == Some(Omission::TooMany));
    assert_eq!(reads.iter().map(|read| &read.record.name).collect::<Vec<_>>(), ["GET /a/63"]);
}

#[test]
fn a_refusal_is_compared_only_if_the_test_got_it_too() {
    for (usual, expected) in [("200", Some(Omission::Unauthorized)), ("401", None)] {
        let all = [exchange("GET /me|Cookie: s=1", usual)];
        let refusal = exchange("GET /", "401").response.unwrap();
        assert_eq!(reads(&all, &all).remove(0).answered(&refusal).omission, expected);
    }
}

#[test]
fn an_id_is_replaced_whatever_surrounds_it() {
    let json = r#"201||{"id": "ID"}"#;
    let long = ["5f0c2a9e", "77e1d0b2"];
    for (answer, read, ids) in [
        (json, "GET /orders/ID.json", long),
        (json, "GET /orders/ID.json", ["1", "2"]),
        (json, "GET /orders/ID:total", ["qwerty", "asdfgh"]),
        (json, "GET /invoice-ID.pdf", long),
        (json, "GET /orders?where=%22ID%22", long),
        ("201|Location: /orders/ID.json", "GET /orders/ID", long),
        ("201|Content-Type: text/html|<p>Order ID.</p>", "GET /orders/ID", long),
    ] {
        let [usual, own] = ids.map(|id| exchange("POST /orders", &answer.replace("ID", id)));
        let model = [usual, exchange(&read.replace("ID", ids[0]), "200")];
        assert_eq!(lines(&model, &[own]), [read.replace("ID", ids[1])]);
    }
}

#[test]
fn an_id_in_a_compressed_response_is_learnt_or_its_read_is_named() {
    for (coding, expected) in
        [("gzip", Ok("GET /orders/77e1d0b2")), ("compress", Err(Omission::Undecoded))]
    {
        let [usual, own] = ["5f0c2a9e", "77e1d0b2"].map(|id| {
            let head = format!("HTTP/1.1 201 -\r\nContent-Encoding: {coding}\r\n\r\n");
            let response = Message::of_response(&[head.into(), gzip(id.as_bytes()).into()]);
            Exchange { response, ..exchange("POST /orders", "201") }
        });
        let model =
            [usual, exchange("GET /orders/5f0c2a9e", "200"), exchange("GET /v1/totals", "200")];
        let reads = reads(&model, &[own]);
        let results =
            reads.iter().map(|read| read.record.omission.map_or(Ok(&*read.record.name), Err));
        assert_eq!(results.collect::<Vec<_>>(), [expected, Ok("GET /v1/totals")]);
    }
}

#[test]
fn a_new_session_beside_a_cleared_cookie_is_tried_after_the_old_one() {
    for (set, expected) in [("s=2\r\nSet-Cookie: keep=", Some("s=2")), ("s=out; Max-Age=0", None)] {
        let all = [
            exchange("GET /me|Cookie: keep=1; s=1", "200"),
            exchange("POST /account|Cookie: keep=1; s=1", &format!("200|Set-Cookie: {set}")),
        ];
        assert_eq!(lines(&all, &all), ["GET /me keep=1; s=1"]);
        let renewed = reads(&all, &all)[0].renewed();
        assert_eq!(renewed.as_ref().and_then(|read| read.request.head.header("cookie")), expected);
    }
}

#[test]
fn a_probe_blames_no_read_for_a_heartbeat_or_the_fill_of_a_cache() {
    let all = ["GET /list", "GET /download", "GET /job"].map(|line| exchange(line, "200"));
    let found = probe::writing_reads(&reads(&all, &all), &mut |reads, _| {
        let run = history(&[], |script| {
            script.command("web", "INCR beats", 1);
            for read in reads {
                let commands = ["SET list 1 EX 100", "RPUSH downloads 1", "GET job"];
                script.command("web", commands[read.record.variant], 1);
            }
        });
        Some((0, run))
    });
    assert_eq!(found, [1].into());
}
