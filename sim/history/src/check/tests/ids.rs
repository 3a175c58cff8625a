//! The ids that a system's own servers receive.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;

use super::{Literal, verdict};
use crate::History;
use crate::check::{Driver, Ids, Reference, Remark, Setup, Stage};
use crate::state::read_back::Message;
use crate::testing::Link::{self, LosesResponse, Works};
use crate::testing::{Script, history};

const SHARED: &str = "fails: one-intent-per-key";
const REPEATED: &str = "fails: effect-once";

fn driver(has_destination: bool) -> Driver {
    Driver::new(Setup { ids: Some(Ids { has_destination }), ..Setup::default() })
}

/// The verdict, or `holds: RULES` with the rules that have a witness.
fn judge_with(mut driver: Driver, run: &Literal) -> String {
    let result = verdict(&mut driver, Stage::Ids, run);
    if !result.is_empty() {
        return result;
    }
    let rules = driver.checked_rules().map(|rule| format!(" {}", rule.name()));
    let remarks = driver.remarks().map(|remark| match remark {
        Remark::RefusedChange => "",
        Remark::AcceptedChange { .. } => " (note)",
        Remark::UnjudgedChange { .. } => " (unjudged)",
        other => panic!("unexpected {other:?}"),
    });
    format!("holds:{}{}", rules.collect::<String>(), remarks.collect::<String>())
}

fn judge(usual: &Arc<History>, run: &Arc<History>) -> String {
    judge_with(driver(false), &Literal::new(usual, &[run]))
}

fn judge_without_faults(run: &Arc<History>) -> String {
    let mut literal = Literal::new(run, &[run]);
    literal.status.has_faults = false;
    judge_with(driver(false), &literal)
}

const HOLDS: &str = "holds: one-intent-per-key";
const BOTH_HOLD: &str = "holds: effect-once one-intent-per-key";

/// A server that keeps the result of each id, as `{"entry": 1}`.
#[derive(Default)]
struct Ledger {
    entries: BTreeMap<String, usize>,
    /// The field of its ids, if they are in no header.
    field: Option<&'static str>,
    is_in_memory: bool,
}

impl Ledger {
    /// `fields` are those of a JSON object.
    fn post(&mut self, script: &mut Script, from: &str, id: &str, fields: &str, link: Link) {
        let (text, header) = match self.field {
            Some(field) => {
                (format!(r#"POST /entries {{"{field}":"{id}",{fields}}}"#), String::new())
            }
            None => (format!("POST /entries {{{fields}}}"), format!("Idempotency-Key: {id}")),
        };
        script.request_with([from, "ledger"], [&text, &header], link, |script| {
            let next = self.entries.len() + 1;
            let entry = *self.entries.entry(id.into()).or_insert(next);
            if !self.is_in_memory {
                script.sql("ledger", &format!("INSERT entries | id={id}"), (entry == next).into());
            }
            format!(r#"200 {{"entry":{entry}}}"#)
        });
    }
}

/// Each request of `user` is `PATH BODY`, and makes `web` post an id with some fields.
fn shop(mut ledger: Ledger, requests: &[[&str; 3]]) -> Arc<History> {
    Arc::new(history(&[], |script| {
        for [request, id, fields] in requests {
            script.request(&format!("POST {request}"), Works, |script| {
                ledger.post(script, "web", id, fields, Works);
                ""
            });
        }
    }))
}

fn two_orders(ledger: Ledger, [first, second]: [&str; 2]) -> Arc<History> {
    shop(
        ledger,
        &[["/orders mug", first, r#""item":"mug""#], ["/orders cup", second, r#""item":"cup""#]],
    )
}

#[test]
fn two_requests_must_not_share_an_id_even_without_faults() {
    for (field, is_in_memory) in
        [(None, false), (None, true), (Some("idempotencyKey"), true), (Some("op_id"), false)]
    {
        let run = |ids| two_orders(Ledger { field, is_in_memory, ..Ledger::default() }, ids);
        assert_eq!(judge_without_faults(&run(["op-1", "op-1"])), SHARED, "{field:?}");
        assert_eq!(judge_without_faults(&run(["op-1", "op-2"])), HOLDS, "{field:?}");
    }
}

#[test]
fn an_id_with_any_name_counts_if_fault_free_runs_keep_it_unique() {
    let run = |ids| two_orders(Ledger { field: Some("slip_ref"), ..Ledger::default() }, ids);
    let shared = run(["n-1", "n-1"]);
    assert_eq!(judge(&run(["n-1", "n-2"]), &shared), SHARED);
    // It may name a user, whose later requests change nothing.
    assert_eq!(judge(&shared, &shared), "holds:");
}

#[test]
fn two_requests_may_ask_for_one_operation() {
    let twice = |requests: [&str; 2], ids: [&str; 2]| {
        shop(
            Ledger::default(),
            &[[requests[0], ids[0], r#""cents":500"#], [requests[1], ids[1], r#""cents":500"#]],
        )
    };
    assert_eq!(judge_without_faults(&twice(["/orders/701/pay"; 2], ["order-701"; 2])), "holds:");
    let hashed = twice(["/orders mug"; 2], ["9f2c"; 2]);
    assert_eq!(judge_without_faults(&hashed), "asks: one-intent-per-key");
    assert_eq!(
        judge(
            &twice(["/orders mug"; 2], ["op-1", "op-2"]),
            &twice(["/orders mug"; 2], ["op-1"; 2])
        ),
        SHARED
    );
    let mut exact = Literal::new(&hashed, &[&hashed]);
    exact.is_exact = true;
    assert_eq!(judge_with(driver(false), &exact), SHARED);
}

#[test]
fn a_server_may_keep_the_ids_of_each_path_apart() {
    let run = |is_scoped: bool| {
        Arc::new(history(&[], |script| {
            for (entry, user) in [(1, "ann"), (2, "bob")] {
                script.request(&format!("POST /orders {user}"), Works, |script| {
                    let text = format!(r#"POST /accounts/70{entry}/debits {{"user":"{user}"}}"#);
                    script.request_with(
                        ["web", "ledger"],
                        [&text, "Idempotency-Key: 1"],
                        Works,
                        |script| {
                            let is_new = is_scoped || entry == 1;
                            script.sql("ledger", "INSERT debits | 1", is_new.into());
                            format!(r#"200 {{"entry":{}}}"#, if is_new { entry } else { 1 })
                        },
                    );
                    ""
                });
            }
        }))
    };
    assert_eq!(judge_without_faults(&run(true)), "holds:");
    assert_eq!(judge_without_faults(&run(false)), SHARED);
}

/// Two requests add the jobs 701 and 702. Each attempt is a worker, its job, its id and the fate of its request.
fn queue(mut ledger: Ledger, attempts: &[(&str, u32, &str, Link)]) -> Arc<History> {
    const CLAIM: &str = "UPDATE jobs SET state WHERE queued |";
    Arc::new(history(&[], |script| {
        for job in [701, 702] {
            script.request(&format!("POST /jobs {job}"), Works, |script| {
                script.sql("web", &format!("INSERT jobs | id={job}"), 1);
                ""
            });
        }
        let mut counts = BTreeMap::<_, u32>::new();
        for (worker, job, id, link) in attempts {
            let count = counts.entry(job).or_default();
            *count += 1;
            script.sql(worker, CLAIM, 1);
            script.returns(&format!("id={job}"));
            ledger.post(script, worker, id, &format!(r#""job":{job},"attempt":{count}"#), *link);
        }
        for _ in 0..6 {
            script.wait(30);
            script.sql("worker", CLAIM, 0);
        }
    }))
}

const FIRST: (&str, u32, &str, Link) = ("worker", 701, "op-a", Works);
const SECOND: (&str, u32, &str, Link) = ("worker", 702, "op-b", Works);

#[test]
fn a_second_attempt_keeps_its_id() {
    for (field, is_in_memory) in [(None, false), (None, true), (Some("operation_id"), false)] {
        let run =
            |attempts: &[_]| queue(Ledger { field, is_in_memory, ..Ledger::default() }, attempts);
        let usual = run(&[FIRST, SECOND]);
        for link in [Works, LosesResponse] {
            let takeover =
                |id| run(&[("worker", 701, "op-a", link), ("worker", 701, id, Works), SECOND]);
            assert_eq!(judge(&usual, &takeover("op-a")), BOTH_HOLD, "{field:?}");
            assert_eq!(judge(&usual, &takeover("op-c")), REPEATED, "{field:?}");
        }
        assert_eq!(
            judge(&usual, &run(&[FIRST, ("worker", 702, "op-a", Works)])),
            SHARED,
            "{field:?}"
        );
    }
}

#[test]
fn a_new_id_is_harmless_if_the_receiver_knows_the_intent_by_other_means() {
    let usual = queue(Ledger::default(), &[FIRST, SECOND]);
    let entries = [("op-c".to_owned(), 1)].into();
    let ledger = Ledger { entries, ..Ledger::default() };
    // The first request adds entry 2, and the retry finds entry 1 without a write.
    let mut run =
        Arc::into_inner(queue(ledger, &[FIRST, ("worker", 701, "op-c", Works), SECOND])).unwrap();
    let responses = run.operations.iter_mut().filter(|call| call.peer_name() == Some("ledger"));
    responses
        .take(2)
        .for_each(|call| call.returned = vec!["HTTP/1.1 200 -\r\n\r\n{\"entry\":1}".into()]);
    assert_eq!(judge(&usual, &run.into()), HOLDS);
}

#[test]
fn a_new_result_for_the_same_id_is_a_doubt() {
    let run = |entries: [u32; 2]| {
        Arc::new(history(&[], |script| {
            script.request("POST /orders mug", Works, |script| {
                for (entry, link) in entries.into_iter().zip([LosesResponse, Works]) {
                    let request = ["POST /entries {}", "Idempotency-Key: op-1"];
                    script.request_with(["web", "ledger"], request, link, |_| {
                        format!(r#"200 {{"entry":{entry}}}"#)
                    });
                }
                ""
            });
        }))
    };
    let usual = run([1, 1]);
    assert_eq!(judge(&usual, &usual), "holds: effect-once");
    assert_eq!(judge(&usual, &run([1, 2])), "asks: effect-once");
}

#[test]
fn a_work_may_have_as_many_ids_as_without_faults() {
    let order = |steps: &[(&str, &str)]| {
        let mut ledger = Ledger::default();
        Arc::new(history(&[], |script| {
            script.request("POST /orders mug", Works, |script| {
                for (id, fields) in steps {
                    if fields.is_empty() {
                        script.request_between(
                            ["web", "ledger"],
                            &format!("POST /void/{id}"),
                            |_| "",
                        );
                    } else {
                        ledger.post(script, "web", id, fields, Works);
                    }
                }
                ""
            });
        }))
    };
    let debit = r#""kind":"debit""#;
    let usual = order(&[("op-a", debit), ("op-b", debit)]);
    let with = |further: &[_]| order(&[&[("op-a", debit), ("op-b", debit)], further].concat());
    assert_eq!(judge(&usual, &usual), HOLDS);
    assert_eq!(
        judge(&usual, &with(&[("op-c", r#""kind":"credit""#), ("op-d", r#""kind":"credit""#)])),
        BOTH_HOLD
    );
    assert_eq!(judge(&usual, &with(&[("op-c", debit)])), REPEATED);
    assert_eq!(judge(&usual, &with(&[("op-a", ""), ("op-c", debit)])), "asks: effect-once");
}

#[test]
fn an_attempt_without_a_known_owner_is_a_doubt_if_an_intent_lacks_its_id() {
    let run = |ids: &[&str]| {
        let mut ledger = Ledger::default();
        Arc::new(history(&[], |script| {
            for id in ids {
                ledger.post(script, "cron", id, r#""fee":5"#, Works);
            }
        }))
    };
    let usual = run(&["op-a", "op-b"]);
    assert_eq!(judge(&usual, &run(&["op-a", "op-a", "op-b"])), BOTH_HOLD);
    assert_eq!(judge(&usual, &run(&["op-a", "op-a"])), "asks: one-intent-per-key");
}

/// A server of orders, which refuses a used key if one of the `compared` fields has changed.
#[derive(Clone, Default)]
struct Api {
    compared: &'static [&'static str],
    /// Whether it refuses all but the workload's values, whatever their key.
    is_picky: bool,
    orders: BTreeMap<String, Value>,
}

impl Api {
    fn post(&mut self, script: &mut Script, key: &str, body: &str) {
        let request = [&*format!("POST /orders {body}"), &format!("Idempotency-Key: {key}")];
        script.request_with(["user", "web"], request, Works, |_| {
            let order: Value = serde_json::from_str(body).unwrap();
            if self.is_picky && body != MUG {
                return "400 {}".into();
            }
            let first = self.orders.entry(key.into()).or_insert_with(|| order.clone());
            if self.compared.iter().any(|field| first[field] != order[field]) {
                return "422 {}".into();
            }
            format!(r#"200 {{"item":{},"count":{}}}"#, first["item"], first["count"])
        });
    }

    /// The workload sends `bodies` with one key, and holdover then sends its `probes`.
    fn history(mut self, bodies: &[&str], probes: &[Message]) -> Arc<History> {
        Arc::new(history(&[], |script| {
            for body in bodies {
                self.post(script, "k1", body);
            }
            for Message { head, body } in probes {
                self.post(
                    script,
                    head.header("idempotency-key").unwrap(),
                    str::from_utf8(body).unwrap(),
                );
                script.mark_as_retry();
            }
        }))
    }

    fn judge(self, bodies: &'static [&'static str], has_destination: bool) -> String {
        judge_with(
            driver(has_destination),
            &with_probes(move |probes| self.clone().history(bodies, probes)),
        )
    }
}

/// A run without faults. `make` returns its history, at whose end holdover sends some requests.
fn with_probes(make: impl Fn(&[Message]) -> Arc<History> + 'static) -> Literal {
    let run = make(&[]);
    let mut literal = Literal::new(&run, &[&run]);
    literal.status.has_faults = false;
    literal.other = Some(Box::new(move |reference| {
        let Reference::Varied { requests, .. } = reference else { return None };
        let probes = requests.iter().map(|(_, bytes)| Message::of_request(bytes).unwrap());
        Some(Some(make(&probes.collect::<Vec<_>>())))
    }));
    literal
}

const MUG: &str = r#"{"item":"mug","count":1,"remark":"gift"}"#;
const CUP: &str = r#"{"item":"cup","count":1,"remark":"gift"}"#;

fn comparing(compared: &'static [&'static str]) -> Api {
    Api { compared, ..Api::default() }
}

#[test]
fn a_changed_payload_must_be_refused_in_a_system_with_a_destination() {
    // The workload changes it, or else holdover.
    for bodies in [&[MUG, CUP][..], &[MUG]] {
        assert_eq!(comparing(&[]).judge(bodies, true), SHARED);
        assert_eq!(comparing(&[]).judge(bodies, false), "holds: (note)");
        let strict = comparing(&["item", "count", "remark"]);
        assert_eq!(strict.clone().judge(bodies, true), "holds: one-intent-per-key");
        assert_eq!(strict.judge(bodies, false), "holds:");
    }
}

#[test]
fn holdover_changes_each_field_by_itself() {
    assert_eq!(comparing(&["item", "remark"]).judge(&[MUG], true), SHARED);
    assert_eq!(comparing(&["item", "count"]).judge(&[MUG], true), "asks: one-intent-per-key");
}

#[test]
fn holdover_also_changes_the_payload_of_an_id_that_a_server_stores() {
    let run = |is_key: bool, probes: &[Message]| {
        let mut ids = Vec::new();
        let mut post = |script: &mut Script, body: &str| {
            script.request_with(
                ["user", "web"],
                [&format!("POST /orders {body}"), ""],
                Works,
                |script| {
                    let id = serde_json::from_str::<Value>(body).unwrap()["request_id"].to_string();
                    let is_new = !is_key || !ids.contains(&id);
                    script.sql("web", &format!("INSERT orders | {id}"), is_new.into());
                    ids.push(id);
                    "200 {}".into()
                },
            );
        };
        Arc::new(history(&[], |script| {
            post(script, r#"{"request_id":"first","item":"mug"}"#);
            for probe in probes {
                post(script, str::from_utf8(&probe.body).unwrap());
                script.mark_as_retry();
            }
        }))
    };
    // Otherwise it only traces the request.
    for (is_key, expected) in [(true, SHARED), (false, "holds:")] {
        let literal = with_probes(move |probes| run(is_key, probes));
        assert_eq!(judge_with(driver(true), &literal), expected);
    }
}

#[test]
fn the_refusal_of_an_invalid_value_is_no_witness() {
    assert_eq!(Api { is_picky: true, ..Api::default() }.judge(&[MUG], true), "holds: (unjudged)");
}

#[test]
fn a_gateway_may_pass_on_a_key_that_its_client_has_used_twice() {
    let run = Arc::new(history(&[], |script| {
        for (body, response) in [(MUG, "200 {}"), (CUP, "422 {}")] {
            let request = [&*format!("POST /orders {body}"), "Idempotency-Key: k1"];
            script.request_with(["user", "gateway"], request, Works, |script| {
                script.request_with(["gateway", "web"], request, Works, |_| response.into());
                response.into()
            });
        }
    }));
    assert_eq!(judge(&run, &run), "holds:");
}

/// Two orders whose requests to the ledger share a connection, and have these bytes. The first has the id `op-1`.
fn in_other_protocol(second_id: &str, sent: [Vec<u8>; 2]) -> Arc<History> {
    let mut run = Arc::into_inner(two_orders(Ledger::default(), ["op-1", second_id])).unwrap();
    let calls = run.operations.iter_mut().filter(|call| call.peer_name() == Some("ledger"));
    for (call, bytes) in calls.zip(sent) {
        call.sent = vec![bytes.into()];
        call.returned.clear();
        call.delivery.connection = usize::MAX;
    }
    run.into()
}

#[test]
fn a_key_may_be_a_compressed_header_of_http2() {
    let frame = |kind: u8, flags: u8, stream: u8, payload: &[u8]| {
        [&[0, 0, payload.len().try_into().unwrap(), kind, flags, 0, 0, 0, stream], payload].concat()
    };
    let request = |stream, key: &[u8], body: &[u8]| {
        // `POST /`, in the indices of HPACK.
        [frame(1, 4, stream, &[b"\x83\x84", key].concat()), frame(0, 1, stream, body)].concat()
    };
    let run = |second_id, second_key| {
        in_other_protocol(
            second_id,
            [
                request(1, b"\x40\x0fidempotency-key\x04op-1", b"mug"),
                request(3, second_key, b"cup"),
            ],
        )
    };
    // These refer to the whole first header, and to its name.
    assert_eq!(judge_without_faults(&run("op-1", b"\xbe")), SHARED);
    assert_eq!(judge_without_faults(&run("op-2", b"\x7e\x04op-2")), HOLDS);
}

#[test]
fn a_key_may_be_in_the_json_of_any_message() {
    let message = |id, item| {
        format!("\x03\0\x01{{\"dedup_id\":\"{id}\",\"item\":\"{item}\"}}\x7f").into_bytes()
    };
    let run = |id| in_other_protocol(id, [message("op-1", "mug"), message(id, "cup")]);
    assert_eq!(judge_without_faults(&run("op-1")), SHARED);
    assert_eq!(judge_without_faults(&run("op-2")), HOLDS);
}

#[test]
fn a_retry_with_a_new_object_id_must_still_get_the_first_result() {
    let holds = ["3f2b8c1e-7a4d-4e9b-b1c6-52d0e8a9f473", "c81d4e2e-bcf2-41e6-869b-7df92533d2db"];
    let first = format!(r#"200 {{"hold":"{}"}}"#, holds[0]);
    let run = |responses: &[(&str, Link)]| {
        Arc::new(history(&[], |script| {
            script.request("POST /debits mug", Works, |script| {
                for (hold, (response, link)) in holds.iter().zip(responses) {
                    let text = format!(r#"POST /holds {{"hold":"{hold}","item":"mug"}}"#);
                    let request = [&*text, "Idempotency-Key: debit-1"];
                    script.request_with(["web", "ledger"], request, *link, |_| {
                        (*response).to_owned()
                    });
                }
                ""
            });
        }))
    };
    for (second, expected) in [
        ("422 {}", "asks: one-intent-per-key"),
        (r#"200 {"error":"mismatch"}"#, "asks: one-intent-per-key"),
        (&first, "holds: effect-once"),
    ] {
        let retried = run(&[(&first, LosesResponse), (second, Works)]);
        assert_eq!(judge(&run(&[(&first, Works)]), &retried), expected, "{second}");
    }
}
