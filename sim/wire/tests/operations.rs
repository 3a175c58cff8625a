//! Which requests are one site, and what reports call them.

use std::collections::BTreeSet;

use holdover_wire::{Names, Request, Segment, Side, Transcript, Vocabulary};

/// The operation of each request that a client sends on one connection.
fn operations(requests: impl IntoIterator<Item = String>) -> Vec<Request> {
    let segment =
        |(at_ns, text): (u64, String)| Segment { from: Side::Client, at_ns, data: text.into() };
    let mut transcript = Transcript::of((0..).zip(requests).map(segment).collect());
    let vocabulary = Vocabulary::learn(transcript.requests());
    transcript.relabel(|request| vocabulary.operation(request));
    transcript.turns.iter().map(|turn| turn.request.as_deref().unwrap().clone()).collect()
}

/// The name of each distinct site.
fn sites(requests: impl IntoIterator<Item = String>) -> Vec<String> {
    let distinct = BTreeSet::from_iter(operations(requests));
    let names = Names::of(&distinct);
    distinct.iter().map(|request| names.get(request).into()).collect()
}

fn http(start: &str, headers: &str, body: &str) -> String {
    format!("{start} HTTP/1.1\r\n{headers}Content-Length: {}\r\n\r\n{body}", body.len())
}

fn post(body: &str) -> String {
    http("POST /rpc", "", body)
}

/// Forty different words.
fn words() -> impl Iterator<Item = String> {
    ('k'..='r').flat_map(|first| ('k'..='o').map(move |second| format!("w{first}{second}")))
}

#[test]
fn a_label_names_the_operation_and_keeps_its_released_form() {
    let form = "Content-Type: application/x-www-form-urlencoded\r\n";
    for (request, label, released) in [
        (
            http("POST /", "X-Amz-Target: DynamoDB_20120810.PutItem\r\n", "{}"),
            "POST / PutItem",
            "POST /",
        ),
        (http("POST /", "SOAPAction: \"http://a.example/Pay\"\r\n", ""), "POST / Pay", "POST /"),
        (http("POST /", form, "Action=SendMessage&Body=secret"), "POST / SendMessage", "POST /"),
        (http("GET /w?id=1&action=edit", "", ""), "GET /w edit", "GET /w"),
        (http("POST /orders/17:cancel", "", ""), "POST /orders/{id}:cancel", "POST /orders/{id}"),
        (
            http("PUT /articles/_doc/2", "", ""),
            "PUT /articles/_doc/{id}",
            "PUT /articles/{id}/{id}",
        ),
        (http("POST /api/chat.update", "", ""), "POST /api/chat.update", "POST /api/{id}"),
        (http("GET /q?query=%7B+cart+%7D", "", ""), "GET /q cart", "GET /q"),
        (
            http("POST /q", "Content-Type: application/graphql\r\n", "{cart}"),
            "POST /q cart",
            "POST /q",
        ),
        (http("POST /pay", &"a: b\r\n".repeat(1_000), ""), "POST /pay", "POST /pay"),
    ] {
        let found = &operations([request])[0];
        assert_eq!((&*found.text, &*found.released().text), (label, released));
    }
}

#[test]
fn a_name_shows_the_action_that_its_label_hides() {
    for (start, label) in [
        ("POST /api/auth/create-admin", "POST /api/auth/{id}"),
        ("POST /api/auth/sign-in/email", "POST /api/auth/{id}/email"),
        ("PUT /users/password_reset/", "PUT /users/{id}/"),
        ("POST /resend-verification-email", "POST /{id}"),
    ] {
        assert_eq!(sites([http(start, "", "")]), [start]);
        assert_eq!(operations([http(start, "", "")])[0].text, label);
    }
    let starts =
        ["POST /auth/log-in?code=1", "POST /auth/log-in?name=1", "POST /auth/log-out?name=1"];
    assert_eq!(
        sites(starts.map(|start| http(start, "", ""))),
        ["POST /auth/log-in with code", "POST /auth/log-in with name", "POST /auth/log-out"]
    );
}

#[test]
fn a_name_shows_no_value() {
    for (route, value) in [
        ("auth", "ann-smith"),
        ("auth", "abc-defg-hij"),
        ("auth", "reset-kQzXwPbn"),
        ("auth", "reset-4f9a"),
        ("auth", "reset-ann@b.example"),
        ("auth", "send-correct-horse-battery-staple"),
        ("tokens", "send-horse"),
        ("reset-password", "send-horse"),
    ] {
        let request = http(&format!("POST /{route}/{value}"), "", "");
        assert_eq!(sites([request]), [format!("POST /{route}/{{id}}")], "{value}");
    }
    let each = |form: &str| sites(words().map(|word| http(&form.replace('*', &word), "", "")));
    assert_eq!(each("GET /posts/create-*"), ["GET /posts/{id}"]);
    assert_eq!(each("POST /auth/verify-email/7*"), ["POST /auth/verify-email/{id}"]);
}

#[test]
fn only_a_graphql_mutation_writes() {
    for (body, label, writes) in [
        (r#"{"query": "query Cart($id: ID = \"){\") { cart }"}"#, " Cart", false),
        (r#"{"query": "mutation { a1: refund(to: \"\"\"a\"b\"\"\") { ok } }"}"#, " refund", true),
        (r#"{"query": "fragment F on T { a } # }\n mutation Pay { ...F }"}"#, " Pay", true),
        (r#"{"query": "query A { a } mutation B { b }", "operationName": "B"}"#, " B", true),
        (r#"[{"query": "{ a }"}, {"query": "mutation { b }"}]"#, " a, b", true),
        (r#"{"operationName": "Persisted"}"#, " Persisted", true),
        (r#"{"query": "DELETE FROM jobs"}"#, "", true),
        (r#"{"query": "{\"a\": 1}"}"#, "", true),
    ] {
        let found = &operations([post(body)])[0];
        assert_eq!((&found.text, found.writes), (&format!("POST /rpc{label}"), writes));
    }
    let pay = |to| post(&format!(r#"{{"query": "mutation {{ pay(to: \"{to}\") }}"}}"#));
    assert_eq!(sites(words().map(pay)), ["POST /rpc pay"]);
}

#[test]
fn keys_differ_by_their_names_with_any_separator() {
    let ids = ["42", "7", "abcdefab-12cd-4bcd-abcd-abcdefabcdef"];
    for form in
        ["NAME:ID", "NAME_ID", "NAME-ID", "NAME.ID", "NAME/ID", "ID|NAME", ":1:NAME_ID", "{ID}NAME"]
    {
        let set = |name| {
            ids.map(|id| format!("SET {} 1\r\n", form.replace("ID", id).replace("NAME", name)))
        };
        assert_eq!(sites(["lock", "stock", "feed"].into_iter().flat_map(set)).len(), 3, "{form}");
    }
    let keys = ["lock_1", "stock2", "stock3"].map(|key| format!("GET {key}\r\n"));
    assert_eq!(sites(keys), ["GET lock_*", "GET stock*"]);
}

#[test]
fn many_members_of_a_collection_are_one_site() {
    let each = |form: &str| sites(words().map(|word| http(&form.replace('*', &word), "", "")));
    assert_eq!(each("PUT /users/ann-*"), ["PUT /users/{id}"]);
    assert_eq!(each("POST /users/*/posts/*/like"), ["POST /users/{id}/posts/{id}/like"]);
    for actions in
        ["POST /orders/*", "PUT /api/*", "PUT /orders/7/*", "PUT /orders/7:*", "PUT /payments/*/7"]
    {
        assert_eq!(each(actions).len(), 40, "{actions}");
    }
    let each = |form: &str| sites(words().map(|word| form.replace('*', &word))).len();
    assert_eq!(["GET user:*\r\n", "GET lock_*\r\n", "GET app:*:7\r\n"].map(each), [1, 1, 40]);
}

#[test]
fn requests_of_different_shapes_are_different_sites() {
    let bodies = [r#"{"pay": 1}"#, r#"{"pay": 2}"#, r#"{"refund": 1}"#];
    assert_eq!(sites(bodies.map(post)), ["POST /rpc with pay", "POST /rpc with refund"]);
    let bodies =
        [r#"{"op": "pay", "to": "ann"}"#, r#"{"op": "pay", "to": "bob"}"#, r#"{"op": "undo"}"#];
    assert_eq!(sites(bodies.map(post)), ["POST /rpc op=pay", "POST /rpc op=undo"]);
    assert_eq!(sites(words().map(|word| post(&format!(r#"{{"{word}": 1}}"#)))), ["POST /rpc"]);
}

#[test]
fn a_field_with_few_words_selects_an_operation() {
    let request = |(index, to)| {
        let verb = if index == 20 { "charge" } else { "look" };
        post(&format!(r#"{{"do": "{verb}", "to": "{to}"}}"#))
    };
    let found = sites(words().enumerate().map(request));
    assert!(found.len() == 2 && !found.concat().contains("charge"), "{found:?}");
}

#[test]
fn a_pools_ping_is_no_part_of_the_statement_before_it() {
    const READY: &[u8] = b"Z\0\0\0\x05I";
    const SYNC: &[u8] = b"S\0\0\0\x04";
    let packets: [(Side, &[u8]); 7] = [
        (Side::Client, b"\0\0\0\x10\0\x03\0\0user\0a\0\0"),
        (Side::Server, b"R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I"),
        (Side::Client, b"Q\0\0\0\x12DELETE FROM a\0"),
        (Side::Server, b"C\0\0\0\x0dDELETE 1\0Z\0\0\0\x05I"),
        (Side::Client, SYNC),
        (Side::Server, READY),
        (Side::Client, SYNC),
    ];
    let segment = |(at_ns, (from, data)): (u64, (Side, &[u8]))| Segment {
        from,
        at_ns,
        data: data.to_vec().into(),
    };
    let transcript = Transcript::of((0..).zip(packets).map(segment).collect());
    let answer = transcript.answer(&transcript.turns[1]).unwrap();
    assert_eq!((&*answer.response.kind, answer.at_ns, answer.end_ns), ("DELETE 1", 3, 3));
    assert_eq!(answer.segments, 3..=5);
}
