//! A test's requests for two messages.

use serde_json::{Value, json};

use super::super::Mail;
use super::{Inbox, answer};
use crate::message::{Request, Response};

const FIRST: &str = "From: App <app@a.example>\r\nTo: ann@b.example\r\nSubject: =?utf-8?q?C=C3=B6nfirm_it?=\r\n\
    Content-Type: multipart/alternative; boundary=b\r\n\r\n--b\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n\
    hi\r\n?a=3D1\r\n--b\r\nContent-Type: text/html\r\n\r\n<b>hi</b>\r\n--b--\r\n";

const WITH_FILES: &str = "To: bob@b.example\r\nSubject: Two\r\nX-TAG: a\r\nx-tag: b\r\n\
    List-Unsubscribe: <mailto:leave@a.example>,\r\n <http://web/leave/7>\r\n\
    Content-Type: multipart/mixed; boundary=m\r\n\r\n--m\r\nContent-Type: multipart/related; boundary=r\r\n\r\n\
    --r\r\nContent-Type: text/html\r\n\r\n<p>Paid</p>\r\n\
    --r\r\nContent-Type: image/png\r\nContent-Disposition: inline; filename=logo.png\r\n\r\nPNG\r\n\
    --r\r\nContent-Type: image/gif\r\nContent-ID: <dot>\r\n\r\nGIF\r\n--r--\r\n\
    --m\r\nContent-Type: application/pdf\r\nContent-Disposition: attachment; filename=invoice.pdf\r\n\r\nPDF\r\n--m--\r\n";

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

#[track_caller]
fn get(inbox: &mut Inbox, target: &str, pointer: &str) -> Value {
    let body: Value = serde_json::from_slice(&send(inbox, "GET", target, "").body).unwrap();
    body.pointer(pointer).unwrap_or_else(|| panic!("{target} has no {pointer}: {body}")).clone()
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
        assert_eq!(get(&mut inbox, target, pointer), expected, "{target}");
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
        ("/api/email/all", "", ""),
        ("/api/email/A", "", "B"),
    ] {
        let mut inbox = inbox("");
        assert_eq!(send(&mut inbox, "DELETE", target, body).status, 200);
        assert_eq!(inbox.letters.iter().map(|letter| &*letter.id).collect::<String>(), left);
    }
}

#[test]
fn a_message_that_is_cut_anywhere_is_still_listed() {
    for data in [FIRST, WITH_FILES] {
        for length in 0..data.len() {
            let mut inbox = inbox(&data[..length]);
            for target in [
                "/api/v1/messages",
                "/api/v1/message/B",
                "/api/v2/messages",
                "/email",
                "/api/email/summary",
            ] {
                assert_eq!(send(&mut inbox, "GET", target, "").status, 200);
            }
        }
    }
}

#[test]
fn the_latest_message_is_the_newest_that_fits_the_query() {
    let mut inbox = inbox(WITH_FILES);
    for route in [
        "/api/v1/message/ID",
        "/api/v1/message/ID/raw",
        "/api/v1/message/ID/headers",
        "/view/ID.html",
        "/view/ID.txt",
    ] {
        let mut ask = |id: &str, query: &str| {
            send(&mut inbox, "GET", &format!("{}?query={query}", route.replace("ID", id)), "")
        };
        assert_eq!(ask("A", "to:nobody").status, 200, "{route}");
        assert_eq!(ask("latest", "to:ann"), ask("A", ""), "{route}");
        assert_eq!(ask("latest", ""), ask("B", ""), "{route}");
        assert_eq!(ask("latest", "to:nobody").status, 404, "{route}");
        assert_eq!(ask("latest", "tag:a").status, 400, "{route}");
    }
}

#[test]
fn mailpit_shows_attachments_inline_files_and_headers() {
    let mut inbox = inbox(WITH_FILES);
    for (route, pointer, expected) in [
        ("messages", "/messages/0/Attachments", json!(1)),
        ("message/B", "/Attachments/0/FileName", json!("invoice.pdf")),
        ("message/B", "/Inline/0/PartID", json!("1.2")),
        ("message/B", "/Inline/1/FileName", json!("dot")),
        ("message/B", "/ListUnsubscribe/Links/1", json!("http://web/leave/7")),
        ("message/B/headers", "/X-Tag", json!(["a", "b"])),
        ("search?query=invoice.pdf", "/messages_count", json!(1)),
        ("search?query=logo.png", "/messages_count", json!(0)),
        ("search?query=has:inline", "/messages_count", json!(1)),
        ("info", "/RuntimeStats/SMTPAccepted", json!(2)),
    ] {
        assert_eq!(get(&mut inbox, &format!("/api/v1/{route}"), pointer), expected, "{route}");
    }
    let invoice = send(&mut inbox, "GET", "/api/v1/message/B/part/2", "");
    assert_eq!(invoice, Response::new(200, "application/pdf", b"PDF".to_vec()));
}

#[test]
fn maildev_3_has_its_own_routes_options_and_fields() {
    let mut inbox = inbox(WITH_FILES);
    for (target, pointer, expected) in [
        ("/api/healthz", "", json!(true)),
        ("/api/email?sort=desc&limit=1", "/0/id", json!("B")),
        ("/api/email/A", "/attachments", json!([])),
        ("/api/email?read=false", "/0/attachments/2/filename", json!("invoice.pdf")),
        ("/email?read=false", "", json!([])),
        ("/api/email/summary?unread=true", "/total", json!(1)),
        ("/api/email/summary?search=ANN", "/items/0/preview", json!("hi ?a=1")),
    ] {
        assert_eq!(get(&mut inbox, target, pointer), expected, "{target}");
    }
    let name = get(&mut inbox, "/api/email/B", "/attachments/2/generatedFileName");
    let target = format!("/api/email/B/attachment/{}", name.as_str().unwrap());
    assert_eq!(send(&mut inbox, "GET", &target, "").body, b"PDF");
    let deletion = send(&mut inbox, "POST", "/api/email/delete", r#"{"ids": ["A", "A", "C"]}"#);
    assert_eq!(deletion.body, br#"{"deleted":["A"],"notFound":["C"]}"#);
    assert_eq!(send(&mut inbox, "POST", "/api/email/delete", "[]").status, 400);
}

#[test]
fn only_some_requests_mark_messages_as_read() {
    for (method, target, body, unread_count) in [
        ("GET", "/api/v1/message/A/raw", "", 2),
        ("GET", "/api/email/A/download", "", 2),
        ("GET", "/view/A.txt", "", 1),
        ("PUT", "/api/v1/messages", r#"{"read": true, "ids": ["A"]}"#, 1),
        ("PUT", "/api/v1/messages", r#"{"Read": true, "Search": "to:ann"}"#, 1),
        ("PUT", "/api/v1/messages", r#"{"Read": true}"#, 0),
        ("PATCH", "/api/email/read-all", "", 0),
    ] {
        let mut inbox = inbox(WITH_FILES);
        assert_eq!(send(&mut inbox, method, target, body).status, 200);
        assert_eq!(inbox.unread_count(), unread_count, "{target} {body}");
    }
}
