//! Events that programs print as maps of their own language.

use holdover_audit::decode::{Decoded, Decoder, Mapping};
use serde_json::{Value, json};

/// Returns each event's fields, or the string `unread`.
fn decode_with(mut decoder: Decoder, text: &[u8]) -> Vec<Value> {
    let mut results = Vec::new();
    let mut add = |decoded: Decoded<'_>| match decoded {
        Decoded::Record(record) if record.event().is_some() => {
            results.push(record.to_json().into());
        }
        Decoded::Unread(..) => results.push("unread".into()),
        _ => {}
    };
    text.split(|byte| *byte == b'\n').for_each(|line| decoder.push_line(line, &mut add));
    decoder.finish(add);
    results
}

fn decode(text: impl AsRef<[u8]>) -> Vec<Value> {
    decode_with(Decoder::default().with_literals(), text.as_ref())
}

const EVENTS: &[&str] = &[
    "{'event': 'charged', 'order': 7}",
    "{'order': 7, 'event': \"charged\"}\r",
    "INFO:root:{'event': 'charged', 'order': 7}",
    "2026-01-01 10:00:00,123 - shop (pid 7) - INFO - it's {'event': 'charged', 'order': 7} now",
    "\x1b[32mINFO\x1b[0m {b'event': b'charged', b'order': 7}",
    "[{'event': 'charged', 'order': 7}]",
    "{(1, 2): 3, <Key.A: 1>: 4, 'event': 'charged', 'order': 7, ...}",
    "{'a': [1,\n       2],\n 'event': 'char'\n          'ged',\n 'order': 7}",
    "OrderedDict({'event': 'charged', 'order': 7})",
    "Charged(event='charged', order=7)",
    r#"{"level": "INFO", "message": "{'event': 'charged', 'order': 7}"}"#,
    r#"level=info msg="{'event': 'charged', 'order': 7}""#,
    "INFO {\n  \"event\": \"charged\",\n  \"order\": 7\n}",
    "{\n  \"event\": \"charged\",\n  \"order\": 7\n}",
    "{ event: 'charged', order: 7 }",
    "{event:'charged',order:7}",
    "paid {\n  event: 'charged',\n  at: 2026-01-01T00:00:00.000Z,\n  order: 7n\n}",
    "[\n  { event: 'charged', order: 7 }\n]",
    "{\n  event: 'charged',\n  err: Error: it's late, again\n      at f (/a.js:1:2) {\n    code: 'E'\n  },\n  order: 7\n}",
    "Map(2) { 'event' => 'charged', 'order' => 7 }",
    r"I, [2026-01-01T00:00:00 #7]  INFO -- : {:event=>:charged, :by=>#<A @b=1, @c=2>, :order=>7}",
    r#"{"event" => "charged", "order" => 7}"#,
    r#"{event: "charged", order: 7}"#,
    "2026/01/01 00:00:00 map[at:2026-01-01 00:00:00 +0000 UTC event:charged note:a, b, c order:7]",
    "&{note:a, event:charged order:7}",
    "{Note: event:charged order:7}",
    "{event=charged, order=7}",
    r#"Charged { event: "charged", order: Some(7) }"#,
];

#[test]
fn each_syntax_is_read() {
    for text in EVENTS {
        let events = decode(format!("Hello, dear, world\n{text}\n{text}"));
        let fields: Vec<_> = events.iter().map(|one| (&one["event"], &one["order"])).collect();
        assert_eq!(fields, [(&json!("charged"), &json!(7)); 2], "{text}: {events:?}");
    }
}

#[test]
fn values_are_converted() {
    for (value, expected) in [
        ("(True, False, None, -1.5, 1e+20)", json!([true, false, null, -1.5, 1e20])),
        (r#"['it\'s "a"', "b's}", '\x00\u00e9\\\n']"#, json!(["it's \"a\"", "b's}", "\0é\\\n"])),
        ("{'a': {1, 2}, 3: (4,), 'b': {}}", json!({ "a": [1, 2], "3": [4], "b": {} })),
        ("[UUID('1-2'), Decimal('1.50'), b'a', np.int64(3)]", json!(["1-2", "1.50", "a", 3])),
        ("datetime.date(2026, 1, 2)", json!("datetime.date(2026, 1, 2)")),
        ("[<Status.PAID: 1>, <Kind.A: 'a>'>]", json!([1, "a>"])),
        ("340282366920938463463374607431768211455", json!(u128::MAX.to_string())),
        ("Order(id=7, tags=frozenset({'a'}))", json!({ "id": 7, "tags": ["a"] })),
        ("{ a: <Order object at 0x7f01>, b: [Object], c: nan }", json!({ "c": "nan" })),
        ("map[a:map[b:<nil>] c:[1 2]]", json!({ "a": { "b": null }, "c": "[1 2]" })),
    ] {
        let events = decode(format!("{{'event': 'a', 'value': {value}, 'last': 1}}"));
        assert_eq!(events, [json!({ "event": "a", "value": expected, "last": 1 })], "{value}");
    }
}

#[test]
fn a_malformed_event_is_reported_and_hides_no_other() {
    for text in [
        &b"{'event': 'charged', 'order': 7"[..],
        b"{'event': 'charged', 'note': 'cut",
        b"{'event': 'charged' 'order': 7}",
        b"{'order': 7 'event': 'charged'}",
        b"{'event': 'charged', 'note': '\xff'}",
        b"{\n  event: 'charged',",
        b"INFO {\"event\": \"charged\", \"cents\": NaN}",
        b"{\n  \"event\": \"charged\",\n  \"cents\": NaN\n}",
        b"{\"message\": \"{'event': 'charged', 'ord\"}",
        b"OrderedDict([('event', 'charged'), ('order', 7)])",
        b"Array\n(\n    [event] => charged\n)",
        b"map[event:charged note:bad order:5 order:7]",
    ] {
        let events = decode([text, b"\n{'event': 'next'}"].concat());
        assert_eq!(
            events,
            [json!("unread"), json!({ "event": "next" })],
            "{}",
            text.escape_ascii()
        );
    }
}

#[test]
fn other_output_is_not_an_event() {
    for text in [
        "Received event: charged (event: 'charged')",
        "[INFO] [event: charged] Worker[event loop] started {",
        "{'order': 7, 'events': 3, 'note': \"{'event\"",
        "events {\n  worker_connections 1024;\n}",
        "GET /hooks/{event} map[order:7] {event: ",
        "{\n  code: 'EPIPE',\n  _events: [Object: null prototype] { close: [Function] }\n}",
        "  File \"a.py\", line 3, in f\n    line = {'event': 'charged',\n            'order': 7}\nKeyError: 7",
        "a.py:3: DeprecationWarning: old\n  print({'event': 'charged', 'order': 7})",
        "/app/a.js:3\nconst line = { event: 'charged', order: id };\n      ^",
        "Error: closed\n    at f (/app/a.js:3:1) {\n  event: 'close'\n}",
        r#"{"exception": "  File \"a.py\", line 3\n    line = {'event': 'charged'}"}"#,
        r#"{"message": "request", "payload": "{'event': 'charged', 'ord"}"#,
    ] {
        let events = decode(format!("{text}\nINFO     {{'event': 'next'}}"));
        assert_eq!(events.iter().map(|one| &one["event"]).collect::<Vec<_>>(), ["next"], "{text}");
    }
}

#[test]
fn logfmt_in_brackets_keeps_its_pairs() {
    for text in ["job{event=charged}: order=7", "Job(id=1, event=charged, a=1) order=7"] {
        assert_eq!(decode(text), decode_with(Decoder::default(), text.as_bytes()));
        assert_eq!(decode(text)[0]["order"], "7");
    }
}

#[test]
fn a_mapped_event_key_applies() {
    let mut mapping = Mapping::default();
    mapping.insert("event", "action").unwrap();
    let events = decode_with(Decoder::new(mapping).with_literals(), b"{'action': 'charged'}");
    assert_eq!(events[0]["event"], "charged");
}

#[test]
fn a_cut_or_deeply_nested_event_does_not_panic() {
    for text in EVENTS {
        for (index, _) in text.char_indices() {
            let (head, tail) = text.split_at(index);
            for damaged in [head.into(), tail.into(), format!("{head}é{tail}")] {
                assert!(decode(&damaged).len() <= 2, "{damaged}");
            }
        }
    }
    let nested = format!("{{'event': 'a', 'b': {}{}}}", "[".repeat(5_000), "]".repeat(5_000));
    assert_eq!(decode(nested)[0]["event"], "a");
}
