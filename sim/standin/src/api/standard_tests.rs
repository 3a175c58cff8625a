//! The generic stand-in against what HTTP, S3 and `OpenAPI` specify.

use super::tests::Client;
use super::*;

const S3: &str = "Authorization: AWS4-HMAC-SHA256 Credential=a/20260101/eu-west-1/s3/aws4_request, Signature=1\
    |X-Amz-Content-SHA256: 1";

fn tag(response: &Response) -> Option<&str> {
    response.headers.iter().find(|(name, _)| name == "ETag").map(|(_, tag)| &**tag)
}

#[test]
fn conditions_follow_rfc_9110() {
    let mut client = Client::new(Definition::default());
    for (head, status) in [
        ("PUT /notes/1|If-Match: *", 412),
        ("PUT /notes/1", 200),
        ("PUT /notes/1|If-Match: W/\"1\"", 412),
        ("GET /notes/1|If-None-Match: W/\"1\"", 304),
        ("GET /notes/1|If-Match: \"1\"|If-None-Match: \"1\"", 304),
        ("GET /notes/1|If-Match: \"2\"|If-None-Match: \"1\"", 412),
    ] {
        let response = client.send(head, "").response;
        assert_eq!(response.status, status, "{head}");
        assert!(status != 304 || tag(&response) == Some("\"1\""));
    }
}

#[test]
fn s3_lists_keys_and_names_its_errors() {
    let mut client = Client::new(Definition::default());
    let mut send = |head: &str, body: &str| {
        let response = client.send(&format!("{head}|{S3}"), body).response;
        (
            response.status,
            String::from_utf8(response.body.clone()).unwrap(),
            tag(&response).map(String::from),
        )
    };
    let first = send("PUT /b/daily/a.json?x-id=PutObject", "one").2;
    assert_eq!(send("PUT /b/daily/a.json", "one").2, first);
    send("PUT /b/daily/a.json?tagging", "<Tagging/>");
    send("PUT /b/c", "two");
    assert_eq!(send("GET /b/daily/a.json", "").1, "one");
    assert!(send("PUT /b/c|If-None-Match: *", "x").1.contains("<Code>PreconditionFailed<"));
    assert!(send("GET /b/daily/totals", "").1.contains("<Code>NoSuchKey<"));
    assert_eq!(send("PUT /b/new|If-Match: \"0\"", "x").0, 404);
    assert_eq!(send("HEAD /b", "").0, 200);
    let listing = send("GET /b?list-type=2&prefix=daily/", "").1;
    assert!(
        listing.contains("<KeyCount>1<") && listing.contains("<Key>daily/a.json</Key><Size>3<")
    );
    let listing = send("GET /b?list-type=2&delimiter=/&max-keys=1&continuation-token=c", "").1;
    assert!(listing.contains("<CommonPrefixes><Prefix>daily/<") && !listing.contains("<Key>"));
    assert_eq!([(); 2].map(|()| send("DELETE /b/c", "").0), [204; 2]);
}

#[test]
fn a_description_gives_each_object_its_own_address_and_finds_each_path() {
    let example =
        |value| json!({ "responses": { "202": { "content": { "application/json": value } } } });
    let issue = json!({ "number": 12, "url": "http://api/a/v2/r/x/issues/12", "notes": "http://api/a/v2/r/x/issues/12/notes" });
    let mut file = example(
        json!({ "examples": { "a-directory": { "value": [] }, "b-file": { "value": { "size": 1 } } } }),
    );
    file["parameters"] = json!([{ "name": "path", "x-multi-segment": true }]);
    let description = OpenApi::new(json!({
        "openapi": "3.1.0",
        "servers": [{ "url": "http://api/{base}", "variables": { "base": { "default": "a/v2" } } }],
        "paths": {
            "/r/{repo}/issues": { "post": example(json!({ "example": issue })) },
            "/files/{path}": { "servers": [{ "url": "http://api/upload/v1/x" }], "get": file },
        },
    }));
    let mut client =
        Client::new(Definition { description: description.ok(), ..Definition::default() });
    let issue = client.json("POST /a/v2/r/mine/issues", "{}");
    let url = format!("http://api/a/v2/r/mine/issues/{}", issue["number"]);
    assert_eq!((&issue["url"], &issue["notes"]), (&json!(url), &json!(format!("{url}/notes"))));
    assert_eq!(client.json("GET /upload/v1/x/files/doc/a.md", ""), json!({ "size": 1 }));
}

#[test]
fn any_stand_in_saves_its_own_500() {
    let idempotency = Some(Idempotency::header("Key"));
    let mut client = Client::new(Definition { idempotency, ..Definition::default() });
    client.api.fail_next_write([10, 0, 0, 1].into());
    for fate in [Fate::Landed, Fate::Replayed] {
        let answer = client.send("POST /charges|Key: k", "amount=5");
        assert_eq!((answer.response.status, answer.write.unwrap().fate), (500, fate));
    }
    assert_eq!(client.json("GET /charges", "")["data"][0]["amount"], 5);
}
