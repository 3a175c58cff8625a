//! The choices of a model, through its dialects.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};

use super::{Model, ModelReply, arguments};
use crate::{Answer, Api, Definition, List, NoticeKind, Now, Omission, Request, Role, Route};

const CHAT: &str = "/openai/deployments/small/chat/completions";

struct Provider(Model, Api);

impl Provider {
    fn new(replies: Vec<ModelReply>, routes: Vec<Route>) -> Self {
        let definition = Arc::new(Definition { routes, ..Definition::default() });
        Self(Model::new(Arc::clone(&definition), replies, 1), Api::new("model", definition))
    }

    fn send(&mut self, path: &str, body: &Value) -> Answer {
        let request = Request {
            method: "POST".into(),
            target: path.into(),
            headers: vec![("Content-Type".into(), "application/json".into())],
            body: body.to_string().into(),
        };
        let now = Now { since_start: Duration::ZERO, unix_s: 0 };
        self.0.handle(&mut self.1, &request, ([10, 0, 0, 1], 1).into(), now).ok().unwrap()
    }

    fn ask(&mut self, path: &str, body: &Value) -> Value {
        serde_json::from_slice(&self.send(path, body).response.body).unwrap()
    }

    /// The tools of each response of a chat, and then its answer.
    fn chat(&mut self, mut body: Value) -> Vec<String> {
        let mut steps = Vec::new();
        while steps.len() < 10 {
            let message = self.ask(CHAT, &body)["choices"][0]["message"].take();
            let Some(calls) = message["tool_calls"].as_array() else {
                steps.push(message["content"].as_str().unwrap().into());
                break;
            };
            let names = calls.iter().map(|call| call["function"]["name"].as_str().unwrap());
            steps.push(names.collect());
            let messages = body["messages"].as_array_mut().unwrap();
            messages.push(message.clone());
            messages
                .extend(calls.iter().map(|it| json!({ "role": "tool", "tool_call_id": it["id"] })));
        }
        steps
    }
}

fn request(text: &str, tools: &str) -> Value {
    let tools = tools.chars().map(|name| json!({ "function": { "name": name.to_string() } }));
    json!({ "messages": [{ "role": "user", "content": text }], "tools": tools.collect::<Value>() })
}

#[test]
fn each_tool_is_called_once_before_the_answer() {
    let mut provider = Provider::new(Vec::new(), Vec::new());
    let steps = provider.chat(request("Hi", "abcde"));
    assert_eq!(steps[..3], ["ab", "cd", "e"]);
    assert!(steps[3].starts_with("Answer "));
    let mut serial = request("Hi", "abcd");
    serial["parallel_tool_calls"] = false.into();
    assert_eq!(provider.chat(serial.clone())[..4], ["a", "b", "c", "d"]);
    serial["tool_choice"] = "none".into();
    assert_eq!(provider.chat(serial.clone()).len(), 1);
    serial["tool_choice"] = json!({ "type": "function", "function": { "name": "c" } });
    assert_eq!(provider.chat(serial)[0], "c");
}

#[test]
fn replies_follow_the_request_and_cannot_loop() {
    let call = |reply: ModelReply, tool| reply.call(tool, json!({})).unwrap();
    let replies = vec![
        call(ModelReply::new().user("Refund"), "a"),
        call(ModelReply::new().after("a"), "b"),
        call(ModelReply::new().after("b"), "a"),
        ModelReply::new().after("b").say("Done."),
    ];
    let mut provider = Provider::new(replies, Vec::new());
    assert_eq!(provider.chat(request("a refund, please", "")), ["a", "b", "Done."]);
    assert_eq!(provider.chat(request("Hi", "ab")).len(), 1);
}

#[test]
fn an_answer_reports_the_error_of_a_tool() {
    let mut provider = Provider::new(vec![ModelReply::new().after("a").say("Done.")], Vec::new());
    for (result, expected) in [("ok", "Done."), ("Error: 503", "a tool has failed")] {
        let messages = json!([
            { "role": "assistant", "tool_calls": [{ "id": "1", "function": { "name": "a" } }] },
            { "role": "tool", "tool_call_id": "1", "content": result },
        ]);
        let response = provider.ask(CHAT, &json!({ "messages": messages }));
        assert!(response["choices"][0]["message"]["content"].as_str().unwrap().contains(expected));
    }
}

#[test]
fn a_response_continues_its_previous_one() {
    let mut provider = Provider::new(Vec::new(), Vec::new());
    let tools = json!([{ "type": "function", "name": "a" }, { "type": "function", "name": "b" }]);
    let mut body = json!({ "input": "Hi", "tools": tools });
    for expected in [json!("a"), json!("b"), Value::Null] {
        let response = provider.ask("/v1/responses", &body);
        let item = &response["output"][0];
        assert_eq!(item["name"], expected);
        body["previous_response_id"] = response["id"].clone();
        body["input"] = json!([{ "type": "function_call_output", "call_id": item["call_id"] }]);
    }
}

#[test]
fn only_ids_and_free_text_differ_in_a_retry() {
    let properties = json!({
        "order_id": { "type": "integer" }, "message_id": { "type": "string" }, "to": { "type": "string" },
        "reason": { "enum": ["fraud", "damage"] }, "note": { "type": "string", "maxLength": 20 },
    });
    let mut body = request("Refund order #7 for damage, and tell ann@example.org.", "");
    body["tools"] = json!([{ "name": "refund", "input_schema": { "properties": properties } }]);
    let mut provider = Provider::new(Vec::new(), Vec::new());
    let [mut first, mut second] =
        [(); 2].map(|()| provider.ask("/v1/messages", &body)["content"][0].take());
    assert_ne!(first["id"], second["id"]);
    assert_ne!(first["input"]["note"].take(), second["input"]["note"].take());
    assert_eq!(first["input"], second["input"]);
    let expected = json!({
        "order_id": 7, "message_id": "example", "to": "ann@example.org", "reason": "damage", "note": null,
    });
    assert_eq!(first["input"], expected);
}

#[test]
fn a_recursive_or_malformed_schema_has_an_end() {
    let children = json!({ "type": "array", "items": { "$ref": "#" } });
    let tree = json!({ "properties": { "children": children }, "required": ["children"] });
    assert!(arguments::of(&tree, "", "w")["children"][0]["children"].is_array());
    let endless = json!({ "properties": { "a": { "$ref": "#" } }, "required": ["a", "a"] });
    for schema in [endless, json!({ "$ref": "#" }), json!({ "enum": [] })] {
        assert_eq!(arguments::of(&schema, "", "w"), Value::Null);
    }
    assert_eq!(arguments::of(&json!({ "minLength": 9, "maxLength": 2 }), "", "w"), "examplexx");
}

#[test]
fn no_request_of_an_agent_is_an_effect_or_a_guess() {
    let mut provider = Provider::new(Vec::new(), Vec::new());
    let paths =
        "chat/completions responses messages messages/count_tokens embeddings traces/ingest";
    for path in paths.split(' ') {
        let Answer { answered, write, .. } =
            provider.send(&format!("/v1/{path}"), &request("", ""));
        assert_eq!((answered.role, answered.status), (Role::Exempt, 200), "{path}");
        assert!(write.is_none() && answered.unwatched.is_none() && answered.guess.is_none());
    }
    assert!(provider.send("/v1/batches", &json!({})).write.is_some());
}

#[test]
fn a_route_takes_precedence() {
    let own = Route::new("POST /v1/responses").unwrap().response(json!({ "own": 1 })).unwrap();
    let counted = Route::new("POST /v1/messages").unwrap().effect(true);
    let mut provider = Provider::new(Vec::new(), vec![own, counted]);
    assert_eq!(provider.ask("/v1/responses", &json!({})), json!({ "own": 1 }));
    assert!(provider.send("/v1/messages", &request("", "")).write.is_some());
}

#[test]
fn each_tool_of_the_application_is_called_once_or_named() {
    let mut model = Provider::new(Vec::new(), Vec::new());
    let space = |name| json!({ "type": "namespace", "name": name, "tools": [{ "type": "function", "name": "undo" }] });
    let tools = json!([space("a"), space("b"), { "type": "custom", "name": "sql" }, { "type": "shell" }, { "type": "web_search" }]);
    let mut input = vec![json!({ "role": "user", "content": "Go" })];
    for (kind, namespace) in [
        ("function_call", Some("a")),
        ("function_call", Some("b")),
        ("custom_tool_call", None),
        ("message", None),
    ] {
        let item = model.ask("/v1/responses", &json!({ "input": input, "tools": tools }))["output"]
            [0]
        .take();
        assert_eq!((item["type"].as_str(), item["namespace"].as_str()), (Some(kind), namespace));
        let result =
            json!({ "type": format!("{kind}_output"), "call_id": item["call_id"], "output": "ok" });
        input.extend([item, result]);
        assert_eq!(
            model.1.take_notices(),
            [
                NoticeKind::BlindSpot(Omission::Tool).about("shell"),
                NoticeKind::HostedTool.about("web_search")
            ]
        );
    }
    let memory =
        json!({ "messages": [], "tools": [{ "type": "memory_20250818", "name": "memory" }] });
    assert_eq!(model.ask("/v1/messages", &memory)["content"][0]["input"]["command"], "create");
}

#[test]
fn only_a_reply_that_applies_is_seen() {
    let replies = ["x", "a"].map(|tool| ModelReply::new().call(tool, json!({})).unwrap());
    let mut model = Provider::new(replies.into(), Vec::new());
    model.chat(request("Go", "a"));
    let notices = model.1.take_notices();
    for (list, name, is_seen) in [
        (List::Replies, "1", false),
        (List::Replies, "2", true),
        (List::ReplyTools, "x", false),
        (List::ReplyTools, "a", true),
    ] {
        assert!(notices.contains(&NoticeKind::Listed(list).about(name)));
        assert_eq!(notices.contains(&NoticeKind::Seen(list).about(name)), is_seen);
    }
}

#[test]
fn responses_have_what_the_sdks_check() {
    let mut model = Provider::new(Vec::new(), Vec::new());
    assert_eq!(
        model.ask(CHAT, &request("Go", ""))["usage"]["prompt_tokens_details"]["cached_tokens"],
        0
    );
    assert_eq!(
        model.ask("/v1/moderations", &json!({ "input": "a" }))["results"][0]["categories"]["self-harm/intent"],
        false
    );
    let schema = json!({ "properties": { "n": { "type": "integer", "description": "Seats\n\n{exclusiveMinimum: 5, maximum: 9}" } } });
    let body = json!({ "messages": [], "output_config": { "format": { "schema": schema } } });
    assert_eq!(model.ask("/v1/messages", &body)["content"][0]["text"], r#"{"n":6}"#);
}
