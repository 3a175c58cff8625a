//! Conversations with the mail server.

use super::{Mail, SmtpSession, SmtpStep};

const ENVELOPE: &str = "MAIL FROM:<bounce-7@a.example>\r\nRCPT TO:<bob@b.example>\r\nDATA\r\n";

/// The code of each reply, and the accepted messages, if the bytes arrive in pieces of this size.
fn converse(text: &str, piece_bytes: usize) -> (String, Vec<Mail>) {
    let mut session = SmtpSession::new(true);
    let mut codes = Vec::new();
    let mut mails = Vec::new();
    for mut piece in text.as_bytes().chunks(piece_bytes) {
        while !piece.is_empty() {
            match session.read(&mut piece) {
                Some(SmtpStep::Reply(text) | SmtpStep::Close(text)) => {
                    codes.push(text[..3].to_owned());
                }
                Some(SmtpStep::Accept(mail)) => mails.push(mail),
                None => {}
            }
        }
    }
    (codes.join(" "), mails)
}

#[test]
fn any_login_is_accepted() {
    let text = "ehlo a\r\nSTARTTLS\r\nSTARTTLS\r\nAUTH LOGIN\r\nYQ==\r\nYg==\r\nAUTH PLAIN\r\n*\r\n\
                AUTH XOAUTH2 YQ==\r\nAUTH CRAM-MD5\r\nQUIT\r\n";
    for piece_bytes in [1, 999] {
        assert_eq!(converse(text, piece_bytes).0, "250 220 502 334 334 235 334 501 235 504 221");
    }
}

#[test]
fn attempts_at_one_message_have_equal_fields() {
    let message = |attempt: u8| {
        format!(
            "{ENVELOPE}From: Ann <ann@a.example>\r\nSubject: =?utf-8?q?Caf=C3=A9?=\r\nMessage-ID: <{attempt}@a>\r\n\
             Content-Type: multipart/mixed; boundary=b{attempt}\r\n\r\n--b{attempt}\r\n\r\nHi\r\n..\r\n--b{attempt}\r\n\
             Content-Disposition: attachment; filename=a.pdf\r\n\r\n{attempt}\r\n--b{attempt}--\r\n.\r\n"
        )
    };
    let (_, mails) = converse(&(message(1) + &message(2)), 7);
    assert_eq!(mails[0].fields(), mails[1].fields());
    let values: Vec<_> = mails[0].fields().into_values().collect();
    assert_eq!(values, ["a.pdf", "ann@a.example", "Café", "Hi\n.", "bob@b.example"]);
}

#[test]
fn a_message_without_headers_is_its_text() {
    for text in ["", "Hello there", "Your code: 7"] {
        let (_, mails) = converse(&format!("{ENVELOPE}{text}\r\n.\r\n"), 99);
        assert_eq!(mails[0].fields()["text"], text);
    }
}

#[test]
fn an_unfinished_large_or_misplaced_message_is_not_accepted() {
    let large = format!("{ENVELOPE}{}\r\n.\r\nNOOP\r\n", "x".repeat(26 << 20));
    for (text, expected) in [
        (&*format!("{ENVELOPE}Hi\r\n."), "250 250 354"),
        (&large, "250 250 354 552 250"),
        ("MAIL FROM:<a@a> SIZE=99999999\r\nRCPT TO:<b@b>\r\nDATA\r\nMAIL\r\n", "552 503 503 501"),
    ] {
        let (codes, mails) = converse(text, 1 << 16);
        assert_eq!((&*codes, mails.len()), (expected, 0));
    }
}
