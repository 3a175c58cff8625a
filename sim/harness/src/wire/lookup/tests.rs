//! The round trip from the words of listings and reports back to their packets.

use super::*;
use crate::fault::{PlannedFault, words};
use crate::wire::tests::{STARTUP, message, ready};
use crate::wire::{When, WrittenFault};

/// A request with its connection, client and server, and its response.
type Conversation = Vec<(u32, &'static str, &'static str, Vec<u8>, Vec<u8>)>;

fn conversation() -> Conversation {
    let mut all = Conversation::new();
    for (connection, worker) in [(0, "worker-1"), (1, "worker-2")] {
        all.push((connection, worker, "db", STARTUP.into(), ready(b'R', "\0\0\0\0")));
        for writes in [
            &["UPDATE users SET credits = 1"][..],
            &["UPDATE users SET name = 'a'"],
            &["INSERT INTO jobs VALUES (1)", "DELETE FROM carts", "UPDATE stock SET n = 1"],
            &["SELECT * FROM \"odd  (name)\""],
        ] {
            for statement in ["BEGIN"].iter().chain(writes).chain(&["COMMIT"]) {
                let status = if *statement == "COMMIT" { "I" } else { "T" };
                let response = [message(b'C', "UPDATE 1\0"), message(b'Z', status)].concat();
                all.push((
                    connection,
                    worker,
                    "db",
                    message(b'Q', &format!("{statement}\0")),
                    response,
                ));
            }
        }
    }
    let call = r#"{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"pay"}}"#;
    let requests = [
        ("POST /rpc", r#"{"op":"email"}"#),
        ("POST /rpc", r#"{"op":"payout","amount":5}"#),
        ("POST /orders", ""),
        ("POST /orders", r#"{"item":1}"#),
        ("POST /orders", r#"{"item":1,"coupon":2,"gift":3}"#),
        ("PUT /v2/orders/17/items", ""),
        ("POST /jobs:cancel(now)", ""),
        ("POST /graphql", r#"{"query":"mutation { refundOrder(id: 1) { id } }"}"#),
        ("POST /mcp", call),
        ("POST /api/auth/create-admin", ""),
        ("POST /api/auth/reset-password", ""),
        ("POST /api/auth/change-email", r#"{"email":1}"#),
    ];
    for (connection, (start, body)) in (2..).zip(requests) {
        let request = format!(
            "{start} HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        all.push((connection, "web", "api", request.into(), b"HTTP/1.1 204 OK\r\n\r\n".into()));
    }
    for command in ["GET lock:7\r\n", "GET page:7\r\n", "MULTI\r\nDEL job:7\r\nEXEC\r\n"] {
        let response = b"+OK\r\n".repeat(command.lines().count());
        all.push((20, "web", "cache", command.into(), response));
    }
    all.extend((0..20).map(|_| (21, "web", "legacy", vec![0xfe, 0xfd, 1], vec![0xfe])));
    all
}

fn capture() -> Capture {
    let all = conversation();
    Capture::of_parts(all.iter().flat_map(|(connection, client, server, request, response)| {
        [
            (*connection, *client, *server, true, &request[..]),
            (*connection, *server, *client, false, &response[..]),
        ]
    }))
}

/// The fault in these words, and the sender, recipient and number of the packet at which it is injected.
#[track_caller]
fn resolve(known: &KnownSites, text: &str) -> (Fault, (String, String, u64)) {
    let WrittenFault { fault, when } = WrittenFault::parse(text).expect(text);
    let trigger = match when {
        When::Trigger(trigger) => trigger,
        When::Site(site) => match known
            .exact_packet(&site)
            .ok_or(())
            .or_else(|()| known.find(&site, &fault).map(|found| found.0))
        {
            Ok(trigger) => trigger,
            Err(Miss::Unknown(problem) | Miss::Ambiguous(problem)) => panic!("{text}: {problem}"),
        },
    };
    let packet = match (Site::of(&trigger), trigger) {
        (Some((site, nth)), _) => {
            let number = known.anchors.packet_number(&site, nth).expect(text);
            (site.from, site.to, number)
        }
        (None, Trigger::BeforePacket { from, to, nth }) => (from, to, nth),
        (None, other) => panic!("{text}: {other}"),
    };
    (fault, packet)
}

#[test]
fn every_listed_label_finds_a_request_that_has_it() {
    let capture = capture();
    let known = KnownSites::of(&capture);
    let labels = capture.labels_for(&[]);
    let label_of = |from: &str, to: &str, nth| {
        let exchange = labels.exchange(from, to, nth).unwrap();
        match labels.get(from, to, nth) {
            Some(label) if label.request.is_setup => listed::SETUP.into(),
            Some(label) => listed::request(&label.request, &exchange.commits, &labels.names),
            None => listed::undecoded(exchange.position),
        }
    };
    let mut seen = BTreeSet::new();
    for (from, to, nth) in labels.exchanges.keys() {
        let label = label_of(from, to, *nth);
        if !seen.insert((label.clone(), from)) {
            continue;
        }
        let place = format!("{label} ({} -> {to})", site_role(from));
        let (_, before) = resolve(&known, &format!("kill {from} before {place}"));
        let (sender, recipient, first) = &before;
        assert_eq!((&**sender, &**recipient), (&**from, &**to), "{place}");
        // Alone, `COMMIT` has always meant any commit.
        let found = label_of(from, to, *first);
        assert!(
            found == label || label == "COMMIT" && found.starts_with("COMMIT of"),
            "{place}: {found}"
        );
        let response = labels.exchange(from, to, *first).unwrap().response_nths[0];
        let (_, after) = resolve(&known, &format!("kill {from} after {place}"));
        assert_eq!(after, (to.to_string(), from.to_string(), response), "{place}");
        assert_eq!(resolve(&known, &format!("kill {from} at `{label}`")).1, before);
    }
    for part in [
        "COMMIT of UPDATE users",
        " and 2 more",
        "op=email",
        " with ",
        "set-up",
        "request 17",
        "pay",
    ] {
        assert!(seen.iter().any(|(label, _)| label.contains(part)), "no {part} in {seen:?}");
    }
}

#[test]
fn an_action_is_found_by_its_name_and_by_its_released_words_and_trigger() {
    let known = KnownSites::of(&capture());
    let packet =
        |name: &str| resolve(&known, &format!("kill web before POST /api/auth/{name}")).1.2;
    let first = packet("create-admin");
    for (name, offset) in [
        ("{id} #fc23da", 0),
        ("reset-password", 1),
        ("{id} #ac5fdf", 1),
        ("change-email", 2),
        ("change-email with email", 2),
        ("{id} with email", 2),
    ] {
        assert_eq!(packet(name), first + offset, "{name}");
    }
    for (shape, nth) in [(Some("ac5fdf"), 1), (None, 2)] {
        let site = Site::of_request("web", "api", "POST /api/auth/{id}", shape);
        assert_eq!(known.anchors.packet_number(&site, nth), Some(first + 1), "{shape:?}");
    }
}

#[test]
fn every_fault_line_finds_its_packet() {
    let capture = capture();
    let known = KnownSites::of(&capture);
    let packets = capture.packets();
    let mut faults = words::fault_samples();
    // That sample has a single group, and so is no valid fault.
    faults.retain(|fault| !matches!(fault, Fault::PartitionGroups { .. }));
    assert!(packets.len() > faults.len());
    let mut labels = capture.labels_for(&[]);
    for ((nth, packet), fault) in numbered(&packets).zip(faults.into_iter().cycle()) {
        let packet = (packet.from.to_string(), packet.to.to_string(), nth);
        let by_number = Trigger::BeforePacket { from: packet.0.clone(), to: packet.1.clone(), nth };
        let planned = PlannedFault { trigger: known.anchors.anchor(&by_number), fault };
        labels.anchored.insert(planned.trigger.clone(), nth);
        // A report knows the run's packets, and the heading of a run or of a plan does not.
        for labels in [&labels, &Labels::default()] {
            let line = format!("# fault: {}", labels.describe(&planned));
            let (parsed, found) = resolve(&known, &line);
            assert_eq!(
                (parsed.to_string(), &found),
                (planned.fault.to_string(), &packet),
                "{line}"
            );
        }
    }
}

#[test]
fn words_that_fit_several_commits_list_the_choices() {
    let known = KnownSites::of(&capture());
    let problem = |text: &str| {
        let Ok(WrittenFault { fault, when: When::Site(site) }) = WrittenFault::parse(text) else {
            panic!("{text}")
        };
        match known.find(&site, &fault) {
            Ok((trigger, _)) => panic!("{text}: {trigger}"),
            Err(Miss::Unknown(problem) | Miss::Ambiguous(problem)) => problem,
        }
    };
    assert!(
        problem("kill worker-1 after COMMIT of UPDATE users")
            .contains("is ambiguous; write `COMMIT of")
    );
    assert!(problem("kill web at undecoded request 2 (occurrence 2)").contains("expected 1 to 1"));
    assert!(problem("kill web at COMMIT of UPDATE orders").contains("unknown site"));
}
