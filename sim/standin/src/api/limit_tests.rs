//! Descriptions and routes whose expansion would have no bound.

use super::tests::Client;
use super::*;
use crate::schema::example::EXAMPLE_BYTES_MAX;

fn reference(name: &str) -> Value {
    json!({ "$ref": format!("#/schemas/{name}") })
}

/// A description whose only response has the schema `A`.
fn description(schemas: &Value) -> Value {
    let item = json!({ "post": { "responses": { "201": { "schema": reference("A") } } } });
    json!({ "swagger": "2.0", "paths": { "/things": item }, "schemas": schemas })
}

fn response(schemas: &Value) -> Value {
    let description = Some(OpenApi::new(description(schemas)).unwrap());
    Client::new(Definition { description, ..Definition::default() }).json("POST /things", "a=1")
}

fn fields(count: usize, schema: impl Fn(usize) -> Value) -> Value {
    (0..count).map(|index| (format!("p{index:05}"), schema(index))).collect()
}

#[test]
fn a_schema_that_expands_without_bound_gets_a_guessed_response() {
    let text = "x".repeat(1 << 20);
    for schemas in [
        json!({ "A": { "oneOf": vec![reference("A"); 20_000], "description": text } }),
        json!({ "A": { "allOf": vec![reference("A"); 20_000], "description": text } }),
    ] {
        assert_eq!(response(&schemas)["a"], 1);
    }
}

#[test]
fn an_example_ends_at_its_size_limit() {
    let text = "x".repeat(1 << 20);
    for large in [
        json!({ "example": text }),
        json!({ "enum": [text] }),
        json!({ "properties": { &text: { "type": "boolean" } } }),
    ] {
        let properties = fields(2_400, |_| reference("B"));
        let body = response(&json!({ "A": { "properties": properties }, "B": large }));
        assert!((text.len()..EXAMPLE_BYTES_MAX).contains(&body.to_string().len()));
    }
}

#[test]
fn only_so_many_different_patterns_are_matched() {
    let properties = fields(400, |index| json!({ "pattern": format!(r"{index}\d{{2}}") }));
    let body = response(&json!({ "A": { "properties": properties } }));
    assert_eq!([&body["p00007"], &body["p00399"]], ["700", "example"]);
    let body =
        response(&json!({ "A": { "properties": fields(400, |_| json!({ "pattern": "a" })) } }));
    assert_eq!(body["p00399"], "a");
}

#[test]
fn long_keys_are_not_copied_for_each_of_their_children() {
    let wide = json!({ "k".repeat(1 << 20): vec![json!([]); 20_000] });
    assert!(OpenApi::new(description(&json!({ "A": wide }))).is_ok());
    assert!(Route::new("GET /a").unwrap().response(wide).is_ok());
}

#[test]
fn a_description_beyond_a_limit_is_refused_with_that_limit() {
    let long = "/a".repeat(2_000);
    let item = json!({ "get": {}, "put": {}, "post": {}, "patch": {}, "delete": {} });
    let many: Value = (0..20_001).map(|index| (format!("/{index}"), reference("A"))).collect();
    for (key, value, limit) in [
        ("paths", many, "at most 100000 operations"),
        ("paths", json!({ &long: {} }), "a path has at most 2048 bytes"),
        ("paths", json!({ "/a": reference(&long) }), "a `$ref` has at most 2048 bytes"),
        ("servers", json!(vec![json!({}); 1_001]), "at most 1000 URLs"),
        ("basePath", json!(long), "at most 2048 bytes"),
    ] {
        let mut root = description(&json!({ "A": item }));
        root[key] = value;
        let error = OpenApi::new(root).unwrap_err().0;
        assert!(error.contains(limit), "{error}");
    }
}

#[test]
fn placeholders_that_expand_too_far_give_an_error_with_the_limit()
-> Result<(), crate::DefinitionError> {
    let routes = vec![
        Route::new("POST /echoes")?.response("${body}".repeat(100_000).into())?,
        Route::new("PATCH /things/{id}")?.response(json!({ "before": "${object}" }))?,
    ];
    let mut client = Client::new(Definition { routes, ..Definition::default() });
    let body = json!({ "text": "x".repeat(1 << 10) }).to_string();
    assert!(words::text(&client.json("POST /echoes", &body)["message"]).contains("at most 64 MiB"));
    // Each response nests the object one level deeper.
    let refused =
        (0..300).position(|_| client.send("PATCH /things/7", "a=1").response.status == 500);
    assert!(refused > Some(100), "{refused:?}");
    Ok(())
}
