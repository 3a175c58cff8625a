//! A test's requests for two messages.

use serde_json::{Value, json};

use super::super::Mail;
use super::{Inbox, answer};
use crate::message::{Request, Response};

const FIRST: &str = "From: App <app@a.example>\r\nTo: ann@b.example\r\nSubject: =?utf-8?q?C=C3=B6nfirm_it?=\r\n\
    Content-Type: multipart/alternative; boundary=b\r\n\r\n--b\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n\
    hi\r\n?a=3D1\r\n--b\r\nContent-Type: text/html\r\n\r\n<b>hi</b>\r\n--b--\r\n";

fn inbox(second: &str) -> Inbox {
    let mut inbox = Inbox::default();
    for (id, data, to) in [("A", FIRST, "ann@b.example"), ("B", second, "bob@b.example")] {
        let recipients = vec![to.into(), "copy@b.example".into()];
        inbox.add(
            id.into(),
            Mail { sender: "bounce@a.example".into(), recipients, data: data.into() },
            0,
        );
    }
    inbox
}

fn send(inbox: &mut Inbox, method: &str, target: &str, body: &str) -> Response {
    answer(
        inbox,
        &Request {
            method: method.into(),
            target: target.into(),
            body: body.into(),
            ..Request::default()
        },
    )
}

#[test]
fn each_catcher_has_its_own_order_and_fields() {
    let mut inbox = inbox("Subject: Two\r\n\r\nplain\r\n");
    for (target, pointer, expected) in [
        ("/api/v1/messages", "/messages/0/Subject", json!("Two")),
        (
            "/api/v1/messages?start=1&limit=1",
            "/messages/0/Bcc",
            json!([{ "Name": "", "Address": "copy@b.example" }]),
        ),
        ("/api/v1/search?query=to:ANN+hi", "/messages/0/Subject", json!("Cönfirm it")),
        ("/api/v1/search?query=-subject:%22firm+it%22", "/messages_count", json!(1)),
        ("/api/v1/message/latest", "/HTML", json!("")),
        ("/api/v1/search?query=is:unread", "/messages/0/ID", json!("A")),
        ("/api/v1/message/A", "/Text", json!("hi\r\n?a=1")),
        ("/api/v2/messages", "/items/0/Content/Body", json!("plain")),
        ("/api/v2/search?kind=to&query=ann@", "/items/0/MIME/Parts/0/Body", json!("hi\r\n?a=3D1")),
        ("/api/v1/messages/A", "/Content/Headers/To", json!(["ann@b.example"])),
        ("/email", "/0/text", json!("hi\n?a=1")),
        ("/email?envelope.to.address=bob@b.example", "/0/subject", json!("Two")),
        ("/email/A", "/from", json!([{ "name": "App", "address": "app@a.example" }])),
    ] {
        let body: Value =
            serde_json::from_slice(&send(&mut inbox, "GET", target, "").body).unwrap();
        assert_eq!(body.pointer(pointer), Some(&expected), "{target}: {body}");
    }
    assert_eq!(send(&mut inbox, "GET", "/view/A.html", "").body, b"<b>hi</b>");
    assert_eq!(send(&mut inbox, "GET", "/email/C", "").status, 404);
    assert_eq!(send(&mut inbox, "GET", "/api/v1/search?query=tag:a", "").status, 400);
}

#[test]
fn a_test_deletes_some_messages_or_all() {
    for (target, body, left) in [
        ("/api/v1/messages", "", ""),
        ("/api/v1/messages", r#"{"IDs": ["A"]}"#, "B"),
        ("/api/v1/search?query=to:ann", "", "B"),
        ("/api/v1/messages/B", "", "A"),
        ("/email/all", "", ""),
    ] {
        let mut inbox = inbox("");
        assert_eq!(send(&mut inbox, "DELETE", target, body).status, 200);
        assert_eq!(inbox.letters.iter().map(|letter| &*letter.id).collect::<String>(), left);
    }
}

#[test]
fn a_message_that_is_cut_anywhere_is_still_listed() {
    for length in 0..FIRST.len() {
        for target in ["/api/v1/messages", "/api/v1/message/B", "/api/v2/messages", "/email"] {
            assert_eq!(send(&mut inbox(&FIRST[..length]), "GET", target, "").status, 200);
        }
    }
}
