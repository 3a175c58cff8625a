//! Receipt files stay complete and ordered across restarts and rotation, and report disk errors.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::mpsc;
use std::thread;

use holdover_receipts::file::ReceiptFile;
use holdover_receipts::receipt;
use serde_json::Value;
use tracing_subscriber::layer::SubscriberExt as _;

/// Logs an `OutcomeUnknown` receipt for each operation.
fn log(receipts: &ReceiptFile, operations: impl IntoIterator<Item = u64>) {
    let subscriber = tracing_subscriber::registry().with(receipts.layer());
    tracing::subscriber::with_default(subscriber, || {
        for operation_id in operations {
            receipt!(OutcomeUnknown { operation_id });
        }
    });
}

fn lines(path: &Path) -> Vec<Value> {
    let text = fs::read_to_string(path).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap_or_default()).collect()
}

fn numbers(path: &Path) -> Vec<Option<u64>> {
    lines(path).iter().map(|line| line["number"].as_u64()).collect()
}

#[test]
fn only_receipts_are_written_with_all_their_fields() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("receipts.jsonl");
    let receipts = ReceiptFile::of("a\"1").open(&path).unwrap();
    let subscriber = tracing_subscriber::registry().with(receipts.layer());
    tracing::subscriber::with_default(subscriber, || {
        tracing::info!(operation_id = "op-7", "outcome-unknown");
        let (from, operation_id) = ("dispatched", String::from("ö\n7"));
        let line = line!() + 1;
        receipt!(StatusChanged { operation_id, from, to: "unknown" });
        receipt!(Reconciled { operation_id: 7, committed: true, attempt_id: 3 });
        receipts.sync().unwrap();
        let lines = lines(&path);
        assert_eq!(lines.len(), 2);
        assert_eq!(lines[0]["source"], format!("receipt/tests/main.rs:{line}"));
    });
    let mut second = lines(&path).remove(1);
    let second = second.as_object_mut().unwrap();
    assert!(
        second.remove("at_ns").unwrap().as_u64().is_some() && second.remove("source").is_some()
    );
    let expected = serde_json::json!({
        "holdover": 1, "number": 2, "host": "a\"1", "event": "reconciled", "operation_id": "7", "committed": true,
        "attempt_id": 3,
    });
    assert_eq!(Value::from(second.clone()), expected);
    assert_eq!(lines(&path)[0]["operation_id"], "ö\n7");
}

#[test]
fn numbering_continues_after_a_restart_and_a_torn_line() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("receipts.jsonl");
    let mut expected = Vec::new();
    // The last line is intact, or cut in its fields, in its number, or after its first byte.
    for (kept, is_cut) in [(usize::MAX, false), (40, true), (24, true), (1, true)] {
        log(&ReceiptFile::of("a").open(&path).unwrap(), [1, 2]);
        let next = expected.len() as u64 + 1;
        expected.extend([Some(next), Some(next + 1)]);
        assert_eq!(numbers(&path), expected);
        if is_cut {
            let text = fs::read_to_string(&path).unwrap();
            let last = text.trim_end().rfind('\n').unwrap() + 1;
            fs::write(&path, &text[..last + kept]).unwrap();
            *expected.last_mut().unwrap() = None;
        }
    }
}

#[test]
fn rotation_loses_no_receipt() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("receipts.jsonl");
    let open =
        || ReceiptFile::of("a").rotated_at_bytes(20_000).queue_bytes_max(1).open(&path).unwrap();
    let (first, second) = (open(), 500);
    thread::scope(|scope| {
        for thread in 0..4 {
            let first = &first;
            scope.spawn(move || log(first, (0..second).map(|place| thread * second + place)));
        }
    });
    drop(first);
    // Numbering continues even if only rotated files remain.
    if path.exists() {
        let _ = fs::rename(&path, directory.path().join("receipts.00000000000000002000.jsonl"));
    }
    log(&open(), [2_000]);

    let mut files: Vec<_> =
        fs::read_dir(directory.path()).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    assert!(files.len() > 10, "{files:?}");
    let lines: Vec<_> = files.iter().flat_map(|file| lines(file)).collect();
    let numbers = lines.iter().map(|line| line["number"].as_u64().unwrap());
    assert!(numbers.eq(1..=2_001));
    let mut last = [None; 5];
    for line in lines {
        let operation: u64 = line["operation_id"].as_str().unwrap().parse().unwrap();
        let last = &mut last[usize::try_from(operation / second).unwrap()];
        assert!(last.replace(operation) < Some(operation), "a thread's lines are in its order");
    }
    assert_eq!(last, [499, 999, 1_499, 1_999, 2_000].map(Some));
}

#[test]
fn a_locked_or_foreign_file_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("receipts.jsonl");
    let _first = ReceiptFile::of("a").open(&path).unwrap();
    let error = ReceiptFile::of("b").open(&path).err().unwrap();
    assert!(error.to_string().ends_with("another process writes to it: use one file per process"));

    let path = directory.path().join("notes.txt");
    fs::write(&path, "buy bread\n").unwrap();
    let error = ReceiptFile::of("a").open(&path).err().unwrap();
    assert_eq!(error.kind(), ErrorKind::InvalidData);
    assert_eq!(fs::read_to_string(&path).unwrap(), "buy bread\n");
}

#[cfg(target_os = "linux")]
#[test]
fn a_full_disk_is_reported_once_and_fails_every_later_sync() {
    let (sender, failures) = mpsc::channel();
    let on_failure = move |error: &std::io::Error| _ = sender.send(error.to_string());
    let receipts = ReceiptFile::of("a").on_error(on_failure).open("/dev/full").unwrap();
    receipts.sync().unwrap();
    log(&receipts, [1]);
    assert_eq!(receipts.sync().unwrap_err().kind(), ErrorKind::StorageFull);
    assert!(failures.recv().unwrap().starts_with("/dev/full: "));
    assert_eq!(receipts.sync().unwrap_err().kind(), ErrorKind::StorageFull);
    assert!(failures.try_recv().is_err());
}
