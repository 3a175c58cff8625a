//! Fences, versions and unique fields.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};

use crate::{Api, Definition, Fence, Idempotency, Now, Request, Route, Version};

struct Client {
    api: Api,
    seconds: u64,
}

impl Client {
    fn new(routes: impl IntoIterator<Item = Route>) -> Self {
        let definition = Definition {
            routes: routes.into_iter().collect(),
            idempotency: Some(Idempotency::field("key")),
            ..Definition::default()
        };
        Self { api: Api::new("api", Arc::new(definition)), seconds: 0 }
    }

    fn send(&mut self, line: &str, body: &Value) -> (u16, Value) {
        let (method, target) = line.split_once(' ').unwrap();
        let request = Request {
            method: method.into(),
            target: target.into(),
            headers: vec![("X-Epoch".into(), body["header"].to_string())],
            body: body.to_string().into(),
        };
        self.seconds += 1;
        let now = Now { since_start: Duration::from_secs(self.seconds), unix_s: 0 };
        let response = self.api.handle(&request, ([10, 0, 0, 1], 1).into(), now).unwrap().response;
        (response.status, serde_json::from_slice(&response.body).unwrap())
    }

    fn status(&mut self, line: &str, body: &Value) -> u16 {
        self.send(line, body).0
    }

    fn get(&mut self, path: &str) -> Value {
        self.send(&format!("GET {path}"), &json!({})).1
    }
}

fn route(request: &str) -> Route {
    Route::new(request).unwrap()
}

#[test]
fn routes_share_the_fence_of_a_resource() {
    let fenced = |request| route(request).fence(Fence::new("epoch").by("${path.rule}")).unwrap();
    let mut client = Client::new([fenced("PUT /rules/{rule}"), fenced("PUT /fences/{rule}")]);
    assert_eq!(client.status("PUT /rules/a", &json!({ "epoch": 1, "to": "blue" })), 200);
    assert_eq!(client.status("PUT /fences/a", &json!({ "epoch": 3 })), 200);
    assert_eq!(client.status("PUT /rules/a", &json!({ "epoch": 2, "to": "red" })), 409);
    assert_eq!(client.status("PUT /rules/a", &json!({ "to": "red" })), 409);
    assert_eq!(client.get("/rules/a")["to"], "blue");
    assert_eq!(client.status("PUT /rules/b", &json!({ "epoch": 1 })), 200);
    assert_eq!(client.status("PUT /rules/a", &json!({ "epoch": "3" })), 200);
}

#[test]
fn a_successor_may_reuse_a_key_and_then_fences_its_predecessor() {
    let mut client = Client::new([route("POST /jobs").fence(Fence::new("epoch")).unwrap()]);
    let attempt = |epoch| json!({ "epoch": epoch, "key": "k" });
    let first = client.send("POST /jobs", &attempt(1));
    assert_eq!(client.send("POST /jobs", &attempt(2)), first);
    assert_eq!(client.status("POST /jobs", &attempt(1)), 409);
}

#[test]
fn an_epoch_may_be_in_a_header() {
    let mut client = Client::new([route("PUT /rules/a").fence(Fence::new("X-Epoch")).unwrap()]);
    assert_eq!(client.status("PUT /rules/a", &json!({ "header": 2 })), 200);
    assert_eq!(client.status("PUT /rules/a", &json!({ "header": 1 })), 409);
}

#[test]
fn a_write_must_have_the_next_version() {
    let mut client = Client::new([route("PUT /pages/{id}").version(Version::next("v")).unwrap()]);
    for (version, status) in [(2, 409), (1, 200), (1, 409), (3, 409), (2, 200)] {
        assert_eq!(client.status("PUT /pages/a", &json!({ "v": version })), status, "{version}");
    }
}

#[test]
fn the_stand_in_increments_a_current_version() {
    let update = route("PATCH /pages/{id}").version(Version::current("meta.rev")).unwrap();
    let mut client = Client::new([update]);
    let page = client.send("POST /pages", &json!({ "text": "new" })).1;
    let path = format!("/pages/{}", page["id"].as_str().unwrap());
    let edit = |text| json!({ "text": text, "meta": page["meta"] });
    assert_eq!(client.send(&format!("PATCH {path}"), &edit("draft")).1["meta"]["rev"], 2);
    assert_eq!(client.status(&format!("PATCH {path}"), &edit("late")), 409);
    assert_eq!(client.get(&path)["text"], "draft");
}

#[test]
fn unique_values_are_taken_until_their_object_is_deleted() {
    let unique = |request| route(request).unique(["owner", "name"]).unwrap();
    let mut client = Client::new([unique("POST /repos"), unique("PATCH /repos/{id}")]);
    let site = json!({ "owner": "ann", "name": "site" });
    let path = |(_, repo): (u16, Value)| format!("/repos/{}", repo["id"].as_str().unwrap());
    let first = path(client.send("POST /repos", &site));
    assert_eq!(client.status("POST /repos", &site), 409);
    assert_eq!(client.status(&format!("PATCH {first}"), &site), 200);
    let second = path(client.send("POST /repos", &json!({ "owner": "ben", "name": "site" })));
    assert_eq!(client.status(&format!("PATCH {second}"), &json!({ "owner": "ann" })), 409);
    assert_eq!(client.status(&format!("DELETE {first}"), &json!({})), 200);
    assert_eq!(client.status("POST /repos", &site), 201);
}

#[test]
fn a_malformed_precondition_is_an_error() {
    assert!(route("GET /rules").fence(Fence::new("epoch")).is_err());
    assert!(route("PUT /rules").fence(Fence::new("${body.epoch}")).is_err());
    assert!(route("PUT /rules").fence(Fence::new("epoch").by("${path.rule}")).is_err());
    assert!(route("PUT /rules").fence(Fence::new("epoch").by("${id}")).is_err());
    assert!(route("PUT /rules").version(Version::next("")).is_err());
    assert!(route("PUT /rules").unique([""; 0]).is_err());
}

#[test]
fn a_write_that_does_not_name_its_resource_is_refused() {
    let route = Route::new("PUT /r/{rule}").unwrap().fence(Fence::new("epoch").by("${body.name}"));
    let mut client = Client::new([route.unwrap()]);
    assert_eq!(client.send("PUT /r/a", &json!({ "epoch": 5, "name": "a" })).0 / 100, 2);
    let (status, body) = client.send("PUT /r/b", &json!({ "epoch": 6 }));
    assert!(status == 409 && body.to_string().contains("${body.name}"), "{body}");
}
