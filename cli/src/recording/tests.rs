//! Recordings as literal data.

use serde_json::{Value, json};

use super::{Script, convert_text, har, offers};

const TOKEN: &str = "q7Zt2Lw9Xk4Rb8Nc1Vm6Hs3D";

/// `line` is a method and a URL or path. Each body's type follows from its first character.
fn entry(line: &str, body: &str, response: &str) -> Value {
    let (method, target) = line.split_once(' ').unwrap();
    let url = if target.starts_with('/') {
        format!("http://localhost:8000{target}")
    } else {
        target.into()
    };
    let media_type = |text: &str| match text.chars().next() {
        Some('{' | '[') => "application/json",
        Some('<') => "text/html",
        Some('-') => "multipart/form-data",
        _ => "application/x-www-form-urlencoded",
    };
    json!({
        "request": { "method": method, "url": url, "postData": { "mimeType": media_type(body), "text": body } },
        "response": { "status": 200, "content": { "mimeType": media_type(response), "text": response } },
    })
}

fn with_header(mut entry: Value, side: &str, name: &str, value: &str) -> Value {
    entry[side]["headers"] = json!([{ "name": name, "value": value }]);
    entry
}

fn convert(creator: &str, entries: &[Value]) -> Result<Script, String> {
    convert_text(
        &json!({ "log": { "creator": { "name": creator }, "entries": entries } }).to_string(),
        None,
    )
}

/// Returns the session's function and the report.
#[track_caller]
fn assert_writes(creator: &str, entries: &[Value], parts: &[&str]) -> String {
    let script = convert(creator, entries).unwrap();
    let all = script.text.split("# The rest").next().unwrap().to_owned() + &script.report;
    for part in parts {
        assert!(all.contains(part), "no {part} in {all}");
    }
    all
}

#[test]
fn equal_numbers_are_told_apart_by_their_names() {
    let entries = [
        entry("POST /users", "{}", r#"{"id": 1}"#),
        entry("POST /orders", "{}", r#"{"count": 1, "data": {"id": 1, "version": 1}}"#),
        entry("PUT /orders/1", r#"{"quantity": 1, "userId": "1", "version": 1}"#, ""),
        entry("POST /items/9", "assignee_id=1", ""),
    ];
    let parts = [
        r#"order_id = reply.json("data", "id")"#,
        r#"f"/orders/{order_id}""#,
        r#"data={"quantity": 1, "userId": str(user_id), "version": version}"#,
        "Not traced: the path's value for `item`",
        "Guess: `assignee_id` is",
    ];
    assert_writes("", &entries, &parts);
}

#[test]
fn values_come_from_fields_links_scripts_and_headers() {
    let page = format!(
        "<input type=hidden name=_token value='a&amp;b12345'><a href='/lists/3/notes/4/edit'></a>\
         <a href='/lists/3/notes/5/edit'></a><script>nonce = \"{TOKEN}\"</script>"
    );
    let mut created = with_header(entry("POST /lists", "", ""), "response", "Location", "/lists/3");
    created["response"]["status"] = 303.into();
    let entries = [
        entry("GET /search", "", "<input type=hidden name=lists value=3>"),
        created,
        entry("GET /lists/3", "", &page),
        entry("POST /lists/3/notes/5", &format!("_token=a%26b12345&n={TOKEN}&t=a&t=b"), ""),
    ];
    let parts = [
        r#"list_id = reply.find("/lists/{number}", header="Location")"#,
        r#"browser.follow(f"/lists/{list_id}")"#,
        r#"note_id = reply.find("/lists/*/notes/{number}/", -1)"#,
        r#"n = reply.find('nonce = "{}')"#,
        r#"[("_token", token), ("n", n), ("t", "a"), ("t", "b")]"#,
    ];
    assert_writes("", &entries, &parts);
}

#[test]
fn no_credential_is_copied() {
    let entries = [
        entry(
            "POST /users",
            r#"{"confirm": "hidden", "password": "hidden", "card": {"number": "4242424242424242"}}"#,
            "",
        ),
        entry("GET /form", "", "<input type=password name=kennwort>"),
        entry("POST /form", "kennwort=hidden9", ""),
        entry("POST /login", r#"["hidden10"]"#, ""),
        entry(
            "POST /a",
            r#"{"name": "password", "value": "hidden11", "credentials": {"p": "hidden12"}}"#,
            "",
        ),
        entry(
            "POST /b;jsessionid=hidden13",
            r#"{"q": "a(password: 'hidden14')", "url": "/c#access_token=hidden15"}"#,
            "",
        ),
        entry(
            "POST /c",
            r#"{"a": "-----BEGIN PRIVATE KEY-----hidden16", "b": "use hidden7aB3dE5fG7hJ9kL1"}"#,
            "",
        ),
        entry("GET /d?session_id=hidden8aB3dE5fG7hJ9kL1", "", ""),
        entry("POST /graphql", r#"{"query": "mutation { login(password: \"hidden too\") }"}"#, ""),
        entry(
            "POST /hooks",
            "url=https://me:hiddenthree@a.example/x&json=%7B%22pin%22:%22hidden4%22%7D",
            "",
        ),
        with_header(
            entry(&format!("GET /share/{TOKEN}/9?api_key=hidden5"), "", ""),
            "request",
            "Authorization",
            "Basic hidden6",
        ),
        with_header(
            entry("POST /soap", "<password>hidden7</password>", ""),
            "request",
            "Cookie",
            "a=hidden8",
        ),
    ];
    let all = assert_writes(
        "",
        &entries,
        &["RECORDED_PASSWORD", "Not traced: the path's value for `share`"],
    );
    assert!(!all.contains("hidden") && !all.contains("4242") && !all.contains(TOKEN), "{all}");
}

#[test]
fn recorded_text_stays_text() {
    let body = json!({ "a\nexit()_id": 7, "b": "\"'\\\n\u{202e}", "c": TOKEN, "next": format!("/{{exit()}}/{TOKEN}") });
    let entries = [
        entry("GET /", "", &json!({ "import": TOKEN }).to_string()),
        entry("POST /", &body.to_string(), ""),
    ];
    let parts = [
        "# Not traced: `a?exit()_id`",
        r#""\"'\\\n\U0000202e""#,
        r#"f"/{{exit()}}/{value_import}""#,
    ];
    assert_writes("", &entries, &parts);
}

#[test]
fn only_chromes_sanitised_export_gets_a_guessed_login() {
    let entries = [
        entry("POST /login", "{}", &json!({ "token": TOKEN }).to_string()),
        entry("GET /me", "", "{}"),
    ];
    assert_writes(
        "WebInspector",
        &entries,
        &[r#"browser.authorization = f"Bearer {token}""#, "Guess: later"],
    );
    assert!(!assert_writes("Firefox", &entries, &[]).contains("Bearer"));
}

#[test]
fn assets_trackers_and_polls_are_left_out() {
    let tracker = entry("POST https://stats.example/e", "{}", "");
    let poll = |time: &str| {
        let mut entry = entry("GET /status", "", "{}");
        entry["startedDateTime"] = format!("2026-01-01T00:00:{time}+01:00").into();
        entry
    };
    let entries =
        [entry("GET /", "", "<p>"), entry("GET /a.css", "", ""), tracker, poll("01"), poll("08")];
    let parts = [
        "assets (1), repeated reads (1), writes to https://stats.example (1)",
        "time.sleep(7)",
        "has no write",
    ];
    assert_writes("", &entries, &parts);
}

#[test]
fn a_short_text_file_is_copied() {
    let body = "--b\r\nContent-Disposition: form-data; name=\"f\"; filename=\"a.csv\"\r\nContent-Type: text/csv\r\n\r\na,b\n\r\n--b--\r\n";
    assert_writes(
        "",
        &[entry("POST /", body, "")],
        &[r#"multipart={"f": Upload("a.csv", "text/csv", "a,b\n")}"#],
    );
}

#[test]
fn an_error_names_its_place() {
    for (entries, expected) in [
        (vec![], "no request"),
        (vec![entry("GET /", "", ""), json!(7)], "log.entries[1].request.url: expected"),
        (vec![entry("G\"T /", "", "")], "log.entries[0].request.method: expected"),
        (vec![entry("POST /", "", ""); 501], "the limit is 500"),
    ] {
        let error = convert("", &entries).err().unwrap();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_reference_is_traced_and_a_poll_waits_for_its_state() {
    let entries = [
        entry("POST /login", "user=admin&password=admin", ""),
        entry("POST /bills", r#"{"cents": 1200}"#, r#"{"reference": "ORD-48213", "cents": 1200}"#),
        entry("GET /bills/ORD-48213?_=1", "", r#"{"state": "new"}"#),
        entry("GET /bills/ORD-48213?_=2", "", r#"{"state": "paid"}"#),
        entry("POST /refunds", r#"{"cents": 1200}"#, ""),
    ];
    let parts = [
        r#"{"user": "admin", "password": password}"#,
        r#"browser.poll(f"/bills/{reference}", until=("state", "paid"))"#,
        r#""/refunds", data={"cents": 1200}"#,
    ];
    assert_writes("", &entries, &parts);
}

#[test]
fn half_a_character_is_no_damage() {
    let text = json!({ "log": { "entries": [entry("POST /", "a=HALF", "")] } }).to_string();
    assert!(convert_text(&text.replace("HALF", r"\ud83d\ude00\\ud83d\ud83d"), None).is_ok());
}

#[test]
fn no_name_of_a_credential_is_missed_in_any_syntax() {
    let texts = [
        "N=V",
        "N=\"V\"",
        "export N='V V'",
        "a = 1\nN = V",
        "a:\n  N: V V\nb: 1",
        "a: N: V",
        "f(N: \"a\\\"V\")",
        "{'N' => 'V'}",
        "<a><N>V</N></a>",
        "run --N V",
        r#"a {\"N\":\"V\"}"#,
        "curl -H 'Authorization: Bearer V'",
    ];
    let mut bodies = texts.map(|text| json!({ "text": text })).to_vec();
    bodies.extend([
        json!({ "N": "V" }),
        json!({ "pairs": [["N", "V"]] }),
        json!({ "query": "mutation($p: String) { a(N: $p) }", "variables": { "p": "V" } }),
        json!({ "code": "VXk29Qz7Lm3Pw8Rt5" }),
    ]);
    for name in
        ["password", "API_KEY", "passcode", "recovery_codes", "cc-number", "securityCode", "pw2"]
    {
        for body in &bodies {
            let body = body.to_string().replace('V', "hidden7").replace('N', name);
            let all = assert_writes("", &[entry("POST /a", &body, "")], &["RECORDED_"]);
            assert!(!all.contains("hidden7"), "{all}");
        }
    }
}

#[test]
fn prose_and_declarations_are_no_credentials() {
    let body = json!({
        "query": "mutation($password: String!) { a(\n password: $password, b: 1) { token } }",
        "plan": "Basic plan, for the bearer of this",
        "fields": ["password", "email"],
        "code": "SUMMER25",
    });
    assert!(convert("", &[entry("POST /a", &body.to_string(), "")]).unwrap().secrets.is_empty());
}

#[test]
fn the_kept_offers_do_not_grow_with_the_responses() {
    let list = json!(vec![json!({ "id": 7, "item": "mug" }); 20]).to_string();
    let text = json!({ "log": { "entries": vec![entry("GET /orders", "", &list); 20] } });
    let mut index = offers::Index::default();
    for (step, exchange) in har::parse(&text.to_string()).unwrap().exchanges.iter().enumerate() {
        index.add(step, exchange, &["7".into()].into());
    }
    let steps: Vec<_> = index.get("7").iter().map(|(step, _)| *step).collect();
    assert_eq!(steps, [0, 19, 19]);
    assert!(index.get("mug").is_empty());
}

#[test]
fn each_request_keeps_its_user_agent() {
    let from = |agent: &str| with_header(entry("POST /a", "", ""), "request", "user-agent", agent);
    let entries = [from("Chrome/130"), from("Chrome/130"), from("App/2"), entry("GET /", "", "")];
    let parts = [r#"USER_AGENT = "Chrome/130""#, r#"headers={"User-Agent": "App/2"}"#];
    assert_eq!(assert_writes("", &entries, &parts).matches("User-Agent").count(), 1);
}

#[test]
fn a_known_id_with_a_suffix_comes_from_no_mail() {
    let entries = [
        entry("POST /tickets", "", r#"<a href="/QRx7Kd">Your ticket</a>"#),
        with_header(entry("GET /QRx7Kd+", "", "<p>"), "request", "Accept", "text/html"),
    ];
    assert!(!assert_writes("", &entries, &[r#"f"/{id}+""#]).contains("mail"));
}

#[test]
fn a_token_that_contains_a_known_id_stays_secret() {
    for half in ["correcthorsebatterystaple", "4711", "xQzK"] {
        for token in [format!("{TOKEN}.{half}"), format!("{half}:{TOKEN}")] {
            for request in [
                entry(&format!("POST /share/{token}"), "", ""),
                entry(&format!("POST /share?link={token}"), "", ""),
                entry("POST /share", &json!({ "link": token }).to_string(), ""),
            ] {
                let order = entry("POST /orders", "{}", &json!({ "id": TOKEN }).to_string());
                let all = assert_writes("", &[order, request], &["secret("]);
                assert!(!all.contains(half), "{all}");
            }
        }
    }
}

#[test]
fn an_id_within_a_text_is_traced_or_listed() {
    for (id, text, expected) in [
        (TOKEN, r#"{ pay(id: "ID") }"#, r#"pay(id: \"{order_id}\")"#),
        ("T3JkZXI6MQ==", r#"{ pay(id: "ID") }"#, r#"pay(id: \"{order_id}\")"#),
        ("7", "{ pay(orderId: ID, cents: 7) }", "pay(orderId: {order_id}, cents: 7)"),
        (TOKEN, "ID,ID", r#"f"{order_id},{order_id}""#),
        (TOKEN, "eq.ID", r#"f"eq.{order_id}""#),
        (TOKEN, r#"{ pay(id: "cm4xk29qz") }"#, "Not traced: `query`"),
        (TOKEN, "{ pay(orderId: 8) }", "Not traced: `orderId`"),
    ] {
        let entries = [
            entry("POST /orders", "{}", &json!({ "id": id }).to_string()),
            entry("POST /a", &json!({ "query": text.replace("ID", id) }).to_string(), ""),
        ];
        assert_writes("", &entries, &[expected]);
    }
    let names = entry("POST /a", r#"{"query": "{ addressLine1 }", "sha256Hash": 1}"#, "");
    assert!(!assert_writes("", &[names], &[]).contains("Not traced"));
}

#[test]
fn an_encoded_id_is_encoded_again() {
    let entries = [
        entry("POST /orders", "{}", r#"{"id": "Xk29/Qz7Lm3"}"#),
        entry("POST /orders/Xk29%2FQz7Lm3/pay", r#"{"next": "/a?order=Xk29%2FQz7Lm3"}"#, ""),
    ];
    let parts = [r#""/orders/" + escape(order_id) + "/pay""#, r#""/a?order=" + escape(order_id)"#];
    assert_writes("", &entries, &parts);
}

#[test]
fn a_cookie_that_the_page_sets_is_traced_or_listed() {
    let login = entry("POST /login", "{}", &json!({ "token": TOKEN }).to_string());
    let cookies = format!("sid=hidden; jwt={TOKEN}; zone=hidden");
    let entries = [
        with_header(login, "response", "Set-Cookie", "sid=hidden; Path=/"),
        with_header(entry("POST /orders", "", ""), "request", "Cookie", &cookies),
    ];
    let parts = [r#"cookies={"jwt": token}"#, "Not traced: the cookie `zone`"];
    let all = assert_writes("", &entries, &parts);
    assert!(!all.contains("hidden") && !all.contains("`sid`") && !all.contains(TOKEN), "{all}");
}

#[test]
fn a_poll_accepts_the_recorded_statuses() {
    let read = |status: u16, body: &str| {
        let mut entry = entry("GET /a", "", body);
        entry["response"]["status"] = status.into();
        entry
    };
    let new = r#"{"state": "new"}"#;
    let done = r#"{"state": "done"}"#;
    let mut redirect = with_header(entry("POST /b", "", ""), "response", "Location", "/a");
    redirect["response"]["status"] = 303.into();
    for (entries, expected) in [
        (
            [read(404, ""), read(202, new), read(200, done)],
            r#"poll("/a", until=("state", "done"), pending=[202, 404])"#,
        ),
        ([read(202, new), read(202, done), read(200, "{}")], r#"poll("/a", pending=[202])"#),
        (
            [read(200, new), read(200, done), read(304, "")],
            r#"poll("/a", until=("state", "done"))"#,
        ),
        ([read(202, ""), read(503, ""), read(200, "")], r#"poll("/a", pending=[202])"#),
        ([read(500, ""), read(502, ""), read(200, "")], r#"get("/a")"#),
        ([read(202, ""), read(200, ""), read(500, "")], r#"get("/a", expect=500)"#),
        ([redirect, read(202, ""), read(200, "")], r#"follow("/a", pending=[202])"#),
    ] {
        assert_writes("", &entries, &[expected]);
    }
}
