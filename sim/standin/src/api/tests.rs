//! The stand-in's responses, and its reading of requests.

use std::io::Write as _;

use super::*;

pub(super) struct Client {
    pub(super) api: Api,
    now: Duration,
}

impl Client {
    pub(super) fn new(definition: Definition) -> Self {
        Self { api: Api::new("api", definition.into()), now: Duration::ZERO }
    }

    fn with_keys(keys: Idempotency) -> Self {
        Self::new(Definition { idempotency: Some(keys), ..Definition::default() })
    }

    /// `head` has the request line and the headers, separated by `|`. A second passes afterwards.
    fn try_send(&mut self, head: &str, body: &[u8]) -> Result<Answer, Response> {
        let mut lines = head.split('|').chain(["Content-Type: application/x-www-form-urlencoded"]);
        let (method, target) = lines.next().unwrap().split_once(' ').unwrap();
        let headers = lines.filter_map(|line| line.split_once(": "));
        let headers = headers.map(|(name, value)| (name.into(), value.into())).collect();
        let request =
            Request { method: method.into(), target: target.into(), headers, body: body.into() };
        let now = Now { since_start: self.now, unix_s: 1_767_225_600 };
        self.now += Duration::from_secs(1);
        self.api.handle(&request, ([10, 0, 0, 1], 4_000).into(), now)
    }

    pub(super) fn send(&mut self, head: &str, body: &str) -> Answer {
        self.try_send(head, body.as_bytes()).unwrap()
    }

    pub(super) fn json(&mut self, head: &str, body: &str) -> Value {
        serde_json::from_slice(&self.send(head, body).response.body).unwrap()
    }

    fn status(&mut self, head: &str, body: &str) -> u16 {
        self.send(head, body).response.status
    }
}

#[test]
fn objects_are_created_listed_changed_and_deleted() {
    let mut client = Client::new(Definition::default());
    assert_eq!(client.json("GET /v1/charges", "")["data"], json!([]));
    let first = client.json("POST /v1/charges", "amount=5&metadata[order]=7&tags[]=a+b&tags[]=%26");
    let expected = json!({ "id": first["id"], "amount": 5, "metadata": { "order": "7" }, "tags": ["a b", "&"] });
    assert_eq!(first, expected);
    let second = client.json("POST /v1/charges", r#"{"amount": 6}"#);
    assert_eq!(client.json("GET /v1/charges/?limit=9", "")["data"], json!([first, second]));
    assert_eq!(client.json("GET /v1/charges?amount=6", "")["data"], json!([second]));
    assert_eq!(
        client.json("GET /v1/charges/search?query=metadata['order']:'7'", "")["data"],
        json!([first])
    );
    let path = format!("/v1/charges/{}", words::text(&first["id"]));
    client.send(&format!("PATCH {path}"), r#"{"metadata": {"paid": true}}"#);
    assert!(!client.send(&format!("POST {path}"), "amount=8").write.unwrap().is_effect());
    let read = client.json(&format!("GET {path}"), "");
    assert_eq!(
        (&read["amount"], &read["metadata"]),
        (&json!(8), &json!({ "order": "7", "paid": true }))
    );
    client.send(&format!("PUT {path}"), "{}");
    assert_eq!(client.json(&format!("GET {path}"), ""), json!({ "id": first["id"] }));
    let statuses = ["DELETE", "DELETE", "GET", "PATCH"]
        .map(|it| client.status(&format!("{it} {path}?key=a"), ""));
    assert_eq!(statuses, [200, 404, 404, 404]);
    assert_eq!(client.json("GET /v1/charges", "")["data"], json!([second]));
}

#[test]
fn a_key_replays_conflicts_rejects_and_expires() {
    let mut client = Client::with_keys(Idempotency::header("Key").keep(Duration::from_secs(60)));
    let (head, body) = ("POST /charges|key: a", r#"{"x": 1, "y": 2}"#);
    let first = client.json(head, body);
    client.now = Duration::from_millis(1);
    assert_eq!(client.status(head, body), 409);
    assert_eq!(client.json("POST /charges|Key: \"a\"", r#"{"y":2,"x":1}"#), first);
    assert_eq!([r#"{"x": 3}"#, "x=3"].map(|other| client.status(head, other)), [422, 400]);
    assert_eq!(client.send("PUT /limit|Key: a", body).write.unwrap().fate, Fate::KeyReused(1));
    assert_eq!(client.json("GET /charges|Key: a", "")["data"], json!([first]));
    assert_ne!(client.json("POST /charges|Key: a|Stripe-Account: b", body), first);
    client.now = Duration::from_secs(60);
    assert!(client.send(head, body).write.unwrap().is_effect());
}

#[test]
fn a_key_in_a_field_is_not_a_parameter() {
    let mut client = Client::with_keys(Idempotency::field("request.token"));
    let writes = ["a", "a", "b"]
        .map(|key| client.send("POST /jobs", &format!("x=1&request[token]={key}")).write.unwrap());
    assert_eq!(
        writes.each_ref().map(|write| write.fate),
        [Fate::Landed, Fate::Replayed, Fate::Landed]
    );
    assert_eq!(writes[0].parameters, writes[2].parameters);
}

#[test]
fn a_condition_fences_a_write_and_leaves_its_key_unused() {
    let mut client = Client::with_keys(Idempotency::header("Key"));
    for (head, status) in [
        ("GET /rules/a", 404),
        ("PUT /rules/a|If-None-Match: *", 200),
        ("PUT /rules/a|If-None-Match: *", 412),
        ("GET /rules/a|If-None-Match: \"1\"", 304),
        ("PUT /rules/a|If-Match: \"1\"", 200),
        ("PUT /rules/a|If-Match: \"1\"|Key: k", 412),
        ("PUT /rules/a|If-Match: \"2\"|Key: k", 200),
        ("PUT /rules/a|If-Match: \"2\"|Key: k", 200),
        ("DELETE /rules/a", 200),
        ("PUT /rules/a|If-Match: *", 412),
        ("PUT /rules/a", 200),
        ("PUT /rules/a|If-Match: \"1\"", 412),
    ] {
        assert_eq!(client.status(head, "{}"), status, "{head}");
    }
}

#[test]
fn conventions_decide_what_is_an_effect() {
    let effects = [
        ("POST /v3/mail/send", ""),
        ("POST /services/T01/B02/x9Yz", "text=a"),
        ("POST /api/chat.postMessage", ""),
        ("GET /bot1:a/sendMessage?text=a", ""),
        ("POST /folder/7/list", ""),
        ("POST /list_items", ""),
        ("POST /stock/bulk/receive", ""),
        ("POST /stock/bulk/count", ""),
        ("POST /parcels/batch/scan", ""),
        ("POST /api/receivePayment", ""),
        ("POST /", "Action=ScanTicket"),
        ("POST /contacts/batch/create", r#"{"inputs": [{}]}"#),
        ("POST /transfers/batch/create", r#"{"inputs": [{"from": 1, "to": 2}]}"#),
        ("POST /v1/associations", r#"{"name": "Chess"}"#),
        ("POST /v1/tokens", ""),
        ("POST /v1/messages", r#"{"to": "ann"}"#),
        ("POST /lessons/7/completions", ""),
        ("POST /saved_searches", r#"{"query": "mugs"}"#),
        ("POST /payments/7/capture", "amount=5"),
        ("POST /db/query", r#"{"sql": "INSERT INTO a VALUES (1)"}"#),
        (
            "POST /graphql",
            r##"{"query": "# a\nfragment F on A { b } mutation M($a: I = {b: 1}) { listCreate { id } }"}"##,
        ),
        ("POST /graphql", r#"[{"query": "{ a }"}, {"query": "mutation { pay }"}]"#),
        ("POST /|X-Amz-Target: Events.PutEvents", "{}"),
        ("POST /|X-Amz-Target: Db.UpdateItem", r#"{"UpdateExpression": "ADD n :one"}"#),
        ("PATCH /blocks/7/children", r#"{"children": []}"#),
        ("PATCH /stock/7", r#"{"count": {"increment": 1}}"#),
    ];
    let updates = [
        ("PUT /rules/a", ""),
        ("POST /contacts/batch/update", r#"{"inputs": [{"id": 7}]}"#),
        ("POST /associations/a/b/batch/create", r#"{"inputs": [{"from": 1, "to": 2}]}"#),
        ("POST /issues/7/assignees", ""),
        ("POST /api/reactions.add", ""),
        ("PATCH /issues/7", ""),
        ("POST /v1/customers/cus_7", "name=a"),
        ("POST /v1/payment_intents/pi_7/cancel", ""),
        ("POST /api/chat.update", ""),
        ("POST /graphql", r#"{"query": "mutation { issueUpdate { id } }"}"#),
        ("POST /", "Action=DeleteMessage"),
    ];
    let exempt = [
        ("POST /oauth2/v2/auth", "grant_type=client_credentials"),
        ("POST /app/installations/7/access_tokens", ""),
        ("POST /v1/search", ""),
        ("POST /contacts/batch/read", ""),
        ("POST /index/_search", ""),
        ("POST /v1/databases/7/query", ""),
        ("POST /api/conversations.history", ""),
        ("POST /graphql", r#"{"query": "query mutation { a }"}"#),
        ("POST /v1/chat/completions", r#"{"messages": []}"#),
        ("POST /v1/messages", r#"{"model": "a"}"#),
        ("POST /v1beta/models/a-2:generateContent", "{}"),
        ("POST /|X-Amz-Target: Db.BatchGetItem", "{}"),
        ("POST /|X-Amz-Target: Db.Scan", "{}"),
        ("POST /", "Action=ReceiveMessage"),
        ("POST /", "Action=AssumeRole"),
        ("POST /rpc", r#"{"jsonrpc": "2.0", "method": "getBalance"}"#),
    ];
    let reads = [("GET /send_jobs", ""), ("GET /orders/7/cancel", ""), ("GET /post", "")];
    for (role, requests) in [
        (Role::Effect, &effects[..]),
        (Role::Update, &updates),
        (Role::Exempt, &exempt),
        (Role::Read, &reads),
    ] {
        for (head, body) in requests {
            let answered = Client::new(Definition::default()).send(head, body).answered;
            assert_eq!(answered.role, role, "{head} {body}");
            // The advice to write this route must work.
            let routes = vec![Route::new(&answered.operation).unwrap().effect(true)];
            let mut client = Client::new(Definition { routes, ..Definition::default() });
            assert!(client.send(head, body).write.unwrap().is_effect(), "{head}");
        }
    }
}

#[test]
fn encodings_do_not_change_the_parameters() {
    let gzip = |bytes: &[u8]| {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    };
    let mut client = Client::new(Definition::default());
    for (header, body) in [
        ("Content-Encoding: gzip", &gzip(b"a=1")[..]),
        ("Content-Encoding: aws-chunked", b"3;signature=x\r\na=1\r\n0\r\n"),
        (
            "Content-Type: multipart/form-data; boundary=x",
            b"--x\r\nA: b; name=\"a\"\r\n\r\n1\r\n--x--",
        ),
    ] {
        let answer = client.try_send(&format!("POST /mail|{header}"), body).unwrap();
        assert_eq!(answer.write.unwrap().request(), "POST /mail a=1");
    }
    let bomb = gzip(&vec![0; 1 << 16]).repeat(257);
    for (body, status) in [(&bomb[..], 413), (b"plain", 400)] {
        assert_eq!(
            client.try_send("POST /a|Content-Encoding: gzip", body).err().unwrap().status,
            status
        );
    }
}

#[test]
fn odd_requests_get_a_response() {
    let mut client = Client::new(Definition::default());
    let (deep, alternating) = ("[".repeat(9_999) + "=1", "a=1&a[b]=2&".repeat(9_999));
    for method in ["GET", "POST", "PUT", "PATCH", "DELETE", "BREW"] {
        for target in ["/", "*", "/%ff/é:cancel", "/cancel", "/a.update?0=1&=&id[]", "http://a/b"]
        {
            for body in ["", "[]", "7", "{", r#"{"id": {}, "query": "{"}"#, &deep] {
                assert!(client.status(&format!("{method} {target}"), body) < 500);
            }
        }
    }
    assert_eq!(client.status("POST /a", &alternating), 200);
}

#[test]
fn credentials_are_not_shown() {
    let answer =
        Client::new(Definition::default()).send("POST /users?api_key=hunter2", "password=hunter2");
    let login =
        Client::new(Definition::default()).send("POST /users", r#"{"pin": 4711, "pwd": "4711"}"#);
    assert!(!format!("{:?} {:?}", login.write, login.answered).contains("4711"));
    let shown = format!("{:?} {} {:?}", answer.write, json!(answer.write), answer.answered);
    assert!(shown.contains("password") && !shown.contains("hunter2"), "{shown}");
}

#[test]
fn routes_shape_responses_and_keep_the_store() -> Result<(), crate::DefinitionError> {
    let charge =
        json!({ "id": "ch_${id}", "amount": "${body.amount}", "note": "$${a} ${path.shop}" });
    let routes = vec![
        Route::new("POST /{shop}/charges")?.response(charge)?.event("charged"),
        Route::new("GET /{shop}/charges")?.response("${items}".into())?,
        Route::new("GET /rules/*")?.response(json!({ "target": "old", "id": "${id}" }))?,
        Route::new("POST /declined")?.status(402)?.header("X-Echo", "${body.a}")?,
        Route::new("POST /chat")?
            .stream(Some("delta"), json!({ "a": 1 }))?
            .stream(None, "b\nc".into())?,
    ];
    let mut client = Client::new(Definition { routes, ..Definition::default() });
    let (_, event) = client.send("POST /mugs/charges", "amount=5").event.unwrap();
    let charge = json!({ "id": event["id"], "amount": 5, "note": "${a} mugs" });
    assert_eq!((&event["shop"], &event["amount"]), (&json!("mugs"), &json!(5)));
    assert_eq!(
        client.json(&format!("GET /mugs/charges/{}", words::text(&event["id"])), ""),
        charge
    );
    assert_eq!(client.json("GET /mugs/charges", ""), json!([charge]));
    assert_eq!(client.json("GET /rules/a", "")["target"], "old");
    client.send("PATCH /rules/a|If-Match: \"0\"", "target=new");
    assert_eq!(client.json("GET /rules/a", ""), json!({ "target": "new", "id": "a" }));
    let declined = client.send("POST /declined", "a=b%0d%0ac");
    assert!(declined.response.headers.contains(&("X-Echo".into(), "b  c".into())));
    assert!(declined.response.status == 402 && !declined.write.unwrap().has_landed());
    let events = client.send("POST /chat", "").response.events;
    assert_eq!(events, ["event: delta\ndata: {\"a\":1}\n\n", "data: b\ndata: c\n\n"]);
    Ok(())
}

#[test]
fn each_completion_has_a_new_id_and_stored_objects_keep_theirs()
-> Result<(), crate::DefinitionError> {
    let routes = vec![
        Route::new("POST /v1/messages")?
            .response(json!({ "id": "call_${id}", "n": "${number}" }))?,
    ];
    let mut client = Client::new(Definition { routes, ..Definition::default() });
    let prompt = r#"{"model": "m", "messages": [{"role": "user", "content": "refund"}]}"#;
    let [first, second] = [(); 2].map(|()| client.json("POST /v1/messages", prompt));
    assert_ne!(first["id"], second["id"]);
    assert_eq!(second["id"], format!("call_{}", second["n"]));
    let charge = client.json("POST /v1/charges", "amount=5");
    assert_eq!(charge, Client::new(Definition::default()).json("POST /v1/charges", "amount=5"));
    assert_ne!(words::text(&charge["id"]), words::text(&first["n"]));
    Ok(())
}

fn description(schema: &Value) -> Value {
    let response = |schema| json!({ "content": { "application/json": { "schema": schema } } });
    let page =
        json!({ "properties": { "next": {}, "rows": { "type": "array", "items": schema } } });
    json!({
        "openapi": "3.0.0",
        "servers": [{ "url": "https://api.example.com/v2" }],
        "paths": { "/teams/{team}/issues": {
            "post": { "responses": { "202": response(schema) } },
            "get": { "responses": { "200": response(&page) } },
        } },
        "loop": { "$ref": "#/loop" },
        "base": { "properties": { "id": { "type": "integer" }, "error": {} } },
        "issue": { "required": ["parent", "twin"], "properties": {
            "title": {}, "a_state": { "enum": ["failed", "done"] },
            "parent": { "$ref": "#/issue" }, "twin": { "$ref": "#/issue" },
        } },
    })
}

#[test]
fn a_description_supplies_shapes_and_the_store_supplies_values() {
    let schema = json!({ "allOf": [{ "$ref": "#/base" }, { "$ref": "#/issue" }] });
    let description = OpenApi::new(description(&schema)).unwrap();
    assert_eq!(description.hosts(), ["api.example.com"]);
    let mut client =
        Client::new(Definition { description: Some(description), ..Definition::default() });
    assert_eq!(client.json("GET /v2/teams/a/issues", "")["rows"], json!([]));
    let issue = client.json("POST /v2/teams/a/issues", r#"{"title": "Leak"}"#);
    assert!(issue["id"].is_u64() && issue.get("error").is_none());
    assert_eq!((&issue["title"], &issue["a_state"]), (&json!("Leak"), &json!("done")));
    assert_eq!(client.json("GET /v2/teams/a/issues", ""), json!({ "next": null, "rows": [issue] }));
    let Answered { operation, status, .. } = client.send("POST /v2/teams/b/issues", "").answered;
    assert_eq!((&*operation, status), ("POST /v2/teams/{team}/issues", 202));
}

#[test]
fn a_wrong_description_names_its_place() {
    for (reference, problem) in [
        ("#/gone", "leads nowhere"),
        ("other.yaml#/a", "never fetched"),
        ("#/loop", "other references"),
    ] {
        let error = OpenApi::new(description(&json!({ "$ref": reference }))).unwrap_err().0;
        assert!(
            error.starts_with("`paths./teams/{team}/issues.") && error.contains(problem),
            "{error}"
        );
    }
    let deep = (0..OpenApi::DEPTH_MAX).fold(json!({}), |inner, _| json!({ "items": inner }));
    assert!(OpenApi::new(description(&deep)).unwrap_err().0.contains("levels"));
}

#[test]
fn each_account_has_keys_of_its_own() {
    let mut client = Client::with_keys(Idempotency::header("Idempotency-Key"));
    let mut fate = |header: &str, amount: u32| {
        let head = format!("POST /v1/charges|Idempotency-Key: order-7|{header}");
        client.send(&head, &format!("amount={amount}")).write.unwrap().fate
    };
    assert_eq!(fate("Authorization: Bearer ann", 5), Fate::Landed);
    assert_eq!(fate("Authorization: Bearer bob", 9), Fate::Landed);
    assert_eq!(fate("Authorization: Bearer ann", 9), Fate::KeyReused(1));
    // A retry with a new key of the same account.
    assert_eq!(fate("Authorization: Bearer rotated", 5), Fate::Replayed);
    assert_eq!(fate("Stripe-Context: cy", 5), Fate::Landed);
    // A token that expires names no account.
    assert_eq!(fate("Authorization: Bearer eyJa", 1), Fate::Landed);
    assert!(matches!(fate("Authorization: Bearer eyJb", 2), Fate::KeyReused(_)));
}

#[test]
fn a_new_item_is_an_effect_and_the_items_of_a_collection_are_no_object() {
    let mut client = Client::new(Definition::default());
    let mut write = |head: &str, body: &str| {
        client.send(&format!("{head}|Content-Type: application/json"), body).write.unwrap()
    };
    let item = ["POST /|X-Amz-Target: DynamoDB_20120810.PutItem", r#"{"Item":{"id":{"S":"a"}}}"#];
    assert!(write(item[0], item[1]).issued.is_some());
    assert!(write(item[0], item[1]).issued.is_none());
    let contacts = write("PUT /v3/contacts", r#"{"contacts":[{"email":"ann"}]}"#);
    assert_eq!((contacts.object, contacts.basis), (None, Basis::Guessed));
    let members = write("PUT /lists/7/members", r#"{"members":[{"email":"ann"}]}"#);
    assert_eq!((members.object.is_some(), members.basis), (true, Basis::Promised));
}
