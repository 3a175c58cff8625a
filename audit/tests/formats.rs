//! Every supported format shows a stale write, and passes its correct twin.

use holdover_audit::decode::Mapping;
use serde_json::json;

use super::{audit, effect, verdict, verdict_with};

/// Fills a template with a write under `epoch`.
fn fill(template: &str, epoch: u64) -> String {
    let fields = r#""operation_id":"op-$N","resource":"r","worker":"w$N","epoch":$N"#
        .replace("$N", &epoch.to_string());
    let object = format!(r#"{{"event":"effect-committed",{fields}}}"#);
    let attributes = r#"{"key":"operation_id","value":{"stringValue":"op-$N"}},{"key":"resource","value":{"stringValue":"r"}},{"key":"worker","value":{"stringValue":"w$N"}},{"key":"epoch","value":{"doubleValue":$N.0}}"#;
    template
        .replace("$OBJECT", &object)
        .replace("$STRING", &json!(format!("{object}\n")).to_string())
        .replace("$BYTES", &json!(object.as_bytes()).to_string())
        .replace("$CELL", &format!("\"{}\"", object.replace('"', "\"\"")))
        .replace("$FIELDS", &fields)
        .replace("$ATTRIBUTES", attributes)
        .replace("$PAIRS", "operation_id=op-$N resource=\"r\" worker=w$N epoch=$N")
        .replace("$TIME", "2026-09-21T14:13:00.123456789Z")
        .replace("$N", &epoch.to_string())
}

#[track_caller]
fn assert_supported([head, row, separator, tail]: [&str; 4], mapping: &Mapping) {
    for (epochs, expected) in [([42, 41], "no-stale-effect"), ([41, 42], "clean")] {
        let log = [head, &epochs.map(|epoch| fill(row, epoch)).join(separator), tail].concat();
        assert_eq!(verdict_with(&log, mapping.clone()), expected, "{log}");
        assert_eq!(audit(&log, mapping.clone()).0.report.counts.lines, 2, "{log}");
    }
}

#[test]
fn line_formats() {
    for row in [
        "$OBJECT",
        "$STRING",
        r#"{"log":$STRING,"stream":"stdout","time":"$TIME"}"#,
        "$TIME stdout F $OBJECT",
        "$TIME stdout P {\"event\":\"effect-\n$TIME stderr F noise\n$TIME stdout F committed\",$FIELDS}",
        "[pod/store-7d9f/app] $TIME $OBJECT",
        "\u{1b}[36mstore-1  | \u{1b}[0m$OBJECT",
        r#"store-1 | {"log":$STRING}"#,
        "Sep 21 14:13:00 node store[71]: $OBJECT",
        "INFO:root:$OBJECT",
        r#"{"_HOSTNAME":"node","MESSAGE":$STRING}"#,
        r#"{"_HOSTNAME":"node","MESSAGE":$BYTES}"#,
        r#"{"MESSAGE":"EFFECT_COMMITTED","OPERATION_ID":"op-$N","RESOURCE":"r","WORKER":"w","EPOCH":"$N"}"#,
        r#"{"holdover":1,"event":"effectCommitted","operationId":"op-$N","resource":"r","worker":7,"epoch":$N.0}"#,
        r#"{"logStream":"s","logEvents":[{"timestamp":1790000000000,"message":$STRING}]}"#,
        r#"{"resource":{"type":"k8s_container","labels":{"pod_name":"p"}},"jsonPayload":$OBJECT}"#,
        r#"{"insertId":"a","textPayload":$STRING}"#,
        r#"{"logRecords":[{"body":{"stringValue":$STRING}}]}"#,
        r#"{"logRecords":[{"eventName":"effect-committed","body":{"kvlistValue":{"values":[$ATTRIBUTES]}}}]}"#,
        r#"{"body":{"kvlistValue":{"values":[{"key":"event","value":{"stringValue":"effect-committed"}},$ATTRIBUTES]}}}"#,
        r#"{"text":"INFO - effect-committed\n","record":{"extra":{$FIELDS},"message":"effect-committed"}}"#,
        r#"{"text":$STRING,"record":{"extra":{},"message":$STRING}}"#,
        r#"{"level":"info","message":"Effect committed","metadata":{$FIELDS}}"#,
        r#"{"level":"info","message":$OBJECT}"#,
        r#"{"_index":"logs","_source":$OBJECT}"#,
        "info: effect-committed {$FIELDS}",
        "level=info msg=\"effect committed\" $PAIRS",
        "level=info msg=$STRING",
        "$TIME  INFO holdover: effect-committed $PAIRS",
        "{\n  \"event\": \"effect-committed\",\n  $FIELDS\n}",
    ] {
        assert_supported(["", row, "\r\n", ""], &Mapping::default());
    }
}

#[test]
fn documents_and_tables() {
    for parts in [
        ["[", "$OBJECT", ",", "]"],
        ["[", "$OBJECT", ",\n ", "]"],
        ["", "$OBJECT", "", ""],
        ["[\n", "{\n\"jsonPayload\":\n$OBJECT\n}", ", ", "\n]\n"],
        [
            "{\n \"events\": [\n",
            "{\n\"message\": $STRING\n}",
            ",\n",
            "\n ],\n \"nextToken\": \"x\"\n}",
        ],
        ["{\n\"results\": [\n", r#"[{"field":"@message","value":$STRING}]"#, ",\n", "]}"],
        [
            "event,operation_id,resource,worker,epoch,note\n",
            "effect-committed,op-$N,r,w,$N,\"a,\nb\"",
            "\n",
            "",
        ],
        [
            "\u{feff}Receipts, May, all regions\n\nOperation ID;Resource;Worker;Epoch\n",
            "op-$N;r;w;$N.0",
            "\n;;;\n",
            "",
        ],
        ["operationId\tresource\tworker\tepoch\tcommitted_at\n", "op-$N\tr\tw\t$N\t\\N", "\n", ""],
        [
            " operation_id | resource | worker | epoch\n---+---\n",
            " op-$N | r | w | $N",
            "\n",
            "\n(2 rows)\n",
        ],
        ["timestamp,message\n", "1790000000000,$CELL", "\n", ""],
    ] {
        assert_supported(parts, &Mapping::default());
    }
}

#[test]
fn docker_fragments_and_utf16() {
    let stale = fill("$OBJECT\n", 41);
    let fragments = [&stale[..30], &stale[30..]]
        .map(|log| json!({ "log": log, "stream": "stdout" }).to_string());
    let log = effect(1, 42, "note=\u{1f980}") + &fragments.join("\n");
    assert_eq!(verdict(&log), "no-stale-effect");
    let utf16: Vec<_> =
        format!("\u{feff}{log}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(verdict(utf16), "no-stale-effect");
}

#[test]
fn a_finding_cites_the_line_on_which_each_object_starts() {
    let [first, second] =
        [42, 41].map(|epoch| fill("{\n\"event\":\"effect-committed\",\n$FIELDS}", epoch));
    let log = format!("{{\"page\":1,\n\"items\":[\n{first},\n{second}]}}");
    let report = audit(log, Mapping::default()).0.report;
    let lines: Vec<_> = report.findings[0].rests_on.iter().map(|one| one.place.line).collect();
    assert_eq!(lines, [3, 6]);
}

#[test]
fn a_query_result_is_read_oldest_first_but_a_clock_step_changes_nothing() {
    let log = |key: &str, epochs: [u64; 2]| {
        let entry = |second, epoch| {
            fill(&format!(r#"{{"{key}":"a","timestamp":{second},"jsonPayload":$OBJECT}}"#), epoch)
        };
        format!("[{},\n{}]", entry(9, epochs[0]), entry(8, epochs[1]))
    };
    assert_eq!(verdict(log("insertId", [41, 42])), "no-stale-effect");
    assert_eq!(verdict(log("insertId", [42, 41])), "clean");
    assert_eq!(verdict(log("level", [42, 41])), "no-stale-effect");
}

#[test]
fn an_unread_receipt_prevents_a_pass() {
    for line in [
        "{'event': 'effect-committed', 'operation_id': 'op-1', 'epoch': 41}",
        "{\n  event: 'effect-committed',\n  epoch: 41\n}",
        "<event>effect-committed</event><epoch>41</epoch>",
        "store,effect-committed,op-1,r,w,41",
        r#"store-1 | {"event":"effect-committed","operation_id":"#,
        r#"{"log":"{\"event\":\"effect-committed\",\"oper\n"}"#,
        r#"{"host":"store","#,
        "{$FIELDS}",
        "event=write_ok job=7 fencing_token=41",
        "operation_id;resource;worker;epoch\nop-9;r;w;1.000",
        r#"{"event":"write_ok",$FIELDS}"#,
        r#"{"event":"effect-committed","operation_id":"op-9","resource":"r","worker":"w","epoch":41.5}"#,
        r#"{"event":"effect-committed","operation_id":"op-9","resource":"r","worker":"w","epoch":1.8e18}"#,
        "operation_id,resource,worker,epoch,status\nop-9,r,w,41,ok",
    ] {
        assert_eq!(
            verdict(effect(1, 42, "") + &fill(line, 41) + "\n" + &effect(2, 42, "")),
            "unread",
            "{line}"
        );
    }
}

#[test]
fn unrelated_output_neither_spoils_nor_hides_a_verdict() {
    for line in [
        "Traceback (most recent call last):\n  File \"a.py\", line 3\n    log.info(\"effect-committed\", operation_id=op, epoch=epoch)\nKeyError: {'a': 1}",
        "[2026-01-01] INFO Booting worker, pid=7",
        "Hello, dear, world\nit said, \"so",
        "{\n  code: 'ECONNRESET'\n}",
        "[\n1, 2\n]",
        r#"{"loss": NaN, "epoch": 3}"#,
        r#"{"msg":"Lease renewed","resource":"vault"}"#,
        r#"{"msg":"starting the write",$FIELDS}"#,
        r#"{"msg":"starting the write","context":{$FIELDS}}"#,
    ] {
        for (epoch, expected) in [(41, "no-stale-effect"), (43, "clean")] {
            assert_eq!(
                verdict(effect(1, 42, "") + &fill(line, 40) + "\n" + &effect(2, epoch, "")),
                expected,
                "{line}"
            );
        }
    }
}

#[test]
fn a_mapping_renames_fields_paths_and_events() {
    let file = r#"
        ignore = "write_started"
        [fields]
        event = "what"
        operation_id = "order"
        epoch = ["lock.token", "fencing_token"]
        [events]
        effect-committed = "write_ok"
    "#;
    let mapping = Mapping::from_toml("map.toml", file).unwrap();
    let ignored = fill("{\"event\":\"write_started\",$FIELDS}\n", 50);
    for (head, row) in [
        (
            &*ignored,
            r#"a | {"what":"WriteOk","order":$N,"resource":"r","worker":"w","lock":{"token":$N},"epoch":1}"#,
        ),
        ("what,order,resource,worker,fencingToken\n", "write_ok,$N,r,w,$N"),
        ("", "$OBJECT"),
    ] {
        assert_supported([head, row, "\n", ""], &mapping);
    }
    let error = |text| Mapping::from_toml("map.toml", text).unwrap_err().to_string();
    assert!(error("[fields]\nepcoh = 'a'").ends_with("did you mean epoch?"));
    assert!(error("[fields]\ntoken = 'epoch'").ends_with("comes first: epoch=token"));
    assert!(error("\n[feilds]").starts_with("map.toml:2: unknown field"));
}

#[test]
fn the_suggested_mapping_reads_the_log() {
    for (head, row) in [
        (
            "",
            r#"{"type":"write_applied","job_id":$N,"target":"r","owner":"w","lock":{"fencing_token":$N}}"#,
        ),
        ("job_id,target,owner,generation\n", "j$N,r,w,$N"),
    ] {
        let survey = audit(head.to_owned() + &fill(row, 41), Mapping::default()).1.survey();
        let mut mapping = Mapping::default();
        for (key, value) in survey.suggestions() {
            mapping.insert(key, value).unwrap();
        }
        assert_supported([head, row, "\n", ""], &mapping);
    }
}
