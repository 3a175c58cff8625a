//! Reading logs in each common format, and compressed, rotated, followed or damaged logs.

use std::fs::{self, File, OpenOptions};
use std::io::Write;
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::write::GzEncoder;
use holdover_audit::read::{Log, Logs, OpenError, Problem};
use holdover_audit::{Next, Source};
use holdover_model::event::Event;
use holdover_model::event::line::Field;

/// A log line for a takeover, identified by its epoch.
fn line(epoch: u64) -> String {
    format!(r#"{{"event":"takeover-complete","resource":"routes","worker":"B","epoch":{epoch}}}"#)
        + "\n"
}

fn gzip(text: &str) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(text.as_bytes()).unwrap();
    encoder.finish().unwrap()
}

/// Reads the epochs of all takeovers or, if `is_followed`, of those written so far.
fn epochs(log: &mut Log, is_followed: bool) -> Vec<u64> {
    let mut epochs = Vec::new();
    loop {
        let fields = match log.next() {
            Next::Line(_, fields) => fields,
            Next::Later if !is_followed => continue,
            Next::Later | Next::End => return epochs,
        };
        match fields.read().expect("the event is valid").event {
            Event::TakeoverComplete { holder, .. } => epochs.push(holder.epoch.0),
            event => panic!("another event: {event}"),
        }
    }
}

fn open(directory: &Path) -> Logs {
    Logs::open(&[directory.to_owned()], false).unwrap()
}

/// A file's epochs, its problems by line, and its number of unrelated records.
type Read = (Vec<u64>, Vec<(Option<u64>, Problem)>, u64);

fn read(text: &[u8]) -> Read {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("log"), text).unwrap();
    let Logs { mut logs, notes, .. } = open(directory.path());
    let epochs = epochs(&mut logs[0], false);
    let troubles = notes.troubles(0).into_iter().map(|trouble| (trouble.at.line, trouble.problem));
    (epochs, troubles.collect(), notes.progress().others)
}

#[test]
fn an_event_is_read_in_every_log_format() {
    let attributes = r#"[{"key":"resource","value":{"stringValue":"routes"}},
        {"key":"worker","value":{"stringValue":"B"}},{"key":"epoch","value":{"intValue":"7"}}]"#;
    let record = format!(
        r#"{{"timeUnixNano":"1790000000000000000","body":{{"stringValue":"takeover-complete"}},"attributes":{attributes}}}"#
    );
    let resource = r#"{"attributes":[{"key":"host.name","value":{"stringValue":"node"}},
        {"key":"service.instance.id","value":{"stringValue":"b-1"}}]}"#;
    for text in [
        // holdover's own format.
        r#"{"holdover":1,"host":"b-1","at_ns":1790000000000000000,"event":"takeover-complete","resource":"routes","worker":"B","epoch":7}"#,
        // `tracing_subscriber::fmt().json()`, nested and flattened.
        r#"{"timestamp":"2026-09-21T14:13:20.000000Z","level":"INFO","fields":{"message":"takeover-complete","host":"b-1","resource":"routes","worker":"B","epoch":7},"target":"holdover","span":{"name":"x"}}"#,
        r#"{"timestamp":"2026-09-21T16:13:20+02:00","level":"INFO","message":"takeover-complete","host":"b-1","resource":"routes","worker":"B","epoch":"7","target":"holdover"}"#,
        // Loggers of other languages.
        r#"{"time":"2026-09-21T14:13:20Z","level":"INFO","msg":"takeover-complete","hostname":"b-1","resource":"routes","worker":"B","epoch":7}"#,
        // OpenTelemetry: one record, and a batch. Key order is irrelevant.
        &format!(r#"{{"resource":{resource},{}"#, &record[1..]),
        &format!(
            r#"{{"resourceLogs":[{{"scopeLogs":[{{"scope":{{"name":"x"}},"logRecords":[{record}]}}],"resource":{resource}}}]}}"#
        ),
    ] {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("log"), text.replace('\n', "")).unwrap();
        let Logs { mut logs, notes, .. } = open(directory.path());
        let Next::Line(1, fields) = logs[0].next() else {
            panic!("{text}: {:?}", notes.troubles(0))
        };
        assert_eq!(
            fields.get(Field::Host).map(ToString::to_string).as_deref(),
            Some("b-1"),
            "{text}"
        );
        let at = fields.get(Field::AtNs).and_then(|at| at.to_string().parse().ok());
        assert_eq!(at, Some(1_790_000_000_000_000_000_u64), "{text}");
        let read = fields.read().unwrap();
        assert_eq!(
            read.event.to_string(),
            "takeover complete: B at epoch 7 is ready for routes",
            "{text}"
        );
        assert!(matches!(logs[0].next(), Next::End));
    }
}

#[test]
fn one_line_can_have_many_events() {
    let record = |name: &str, epoch| {
        format!(
            r#"{{"eventName":"{name}","body":{{"stringValue":"for people"}},"attributes":{{"resource":"r","worker":"B","epoch":{epoch}}}}}"#
        )
    };
    let [one, other, two] = [("takeover-complete", 1), ("started", 0), ("takeover-complete", 2)]
        .map(|(name, epoch)| record(name, epoch));
    let text =
        format!(r#"{{"resourceLogs":[{{"scopeLogs":[{{"logRecords":[{one},{other},{two}]}}]}}]}}"#);
    assert_eq!(read(text.as_bytes()), (vec![1, 2], vec![], 1));
}

#[test]
fn damaged_lines_are_reported_and_the_rest_are_read() {
    let (one, two) = (line(1), line(2));
    let with = |middle: &[u8]| [one.as_bytes(), middle, two.as_bytes()].concat();
    let no_json = |what: &str| Problem::NoJson(what.into());
    for (text, epochs, troubles, others) in [
        (with(b""), vec![1, 2], vec![], 0),
        (with(b"\n \r\n"), vec![1, 2], vec![], 0),
        (
            with(b"12:00 INFO holdover.internal\nnull\n{\"level\":30,\"msg\":\"hi\"}\n"),
            vec![1, 2],
            vec![],
            3,
        ),
        (
            with(b"INFO holdover: takeover-complete at epoch 3\n"),
            vec![1, 2],
            vec![(2, Problem::Text)],
            0,
        ),
        (
            with(b"{\"event\":\"takeo\n"),
            vec![1, 2],
            vec![(2, no_json("EOF while parsing a string at column 15"))],
            0,
        ),
        (
            with(b"{\"holdover\":1,\"event\":\"takeo\n"),
            vec![1, 2],
            vec![(2, no_json("EOF while parsing a string at column 28"))],
            0,
        ),
        (with(b"{} {}\n"), vec![1, 2], vec![], 1),
        (
            with(b"{\"worker\":\"\xff\",\"holdover\":1}\n"),
            vec![1, 2],
            vec![(2, Problem::NoText(12))],
            0,
        ),
        (with(b"caf\xe9\n"), vec![1, 2], vec![], 1),
        (with(b"\0\0\0"), vec![1, 2], vec![(2, Problem::Zeros(3))], 0),
        (with(&[b"[".repeat(200), b"\n".to_vec()].concat()), vec![1, 2], vec![], 1),
        (with(&b"\"".repeat(17 << 20)), vec![1], vec![(2, Problem::TooLong((17 << 20) + 72))], 0),
        (two.as_bytes()[..30].to_vec(), vec![], vec![(1, Problem::Cut)], 0),
        (one.trim_end().into(), vec![1], vec![], 0),
        (b"\xff\xfe{".to_vec(), vec![], vec![(0, Problem::Unreadable("invalid UTF-16".into()))], 0),
    ] {
        let shown = String::from_utf8_lossy(&text[..text.len().min(200)]).into_owned();
        let troubles: Vec<_> = troubles
            .into_iter()
            .map(|(line, problem)| (Some(line).filter(|line| *line > 0), problem))
            .collect();
        assert_eq!(read(&text), (epochs, troubles, others), "{shown}");
    }
}

#[test]
fn unrelated_records_cause_no_errors() {
    for text in [
        r#"{"resource":["a",{"b":1}],"fields":[1,null],"attributes":"x","host":{"name":"n"}}"#,
        r#"{"resourceLogs":7}"#,
        r#"{"key":{"key":[]},"value":-1.5e300,"event":{"kind":"event"},"message":["effect"]}"#,
        r#"{"attributes":[{"key":1,"value":{"kvlistValue":{"values":[]}}},{"value":{}},[]]}"#,
        r#"[{"event":"started"}]"#,
        r#"{"level":"info","msg":"Reconciled","controller":"pods"}"#,
        "7",
    ] {
        assert_eq!(read(text.as_bytes()), (vec![], vec![], 1), "{text}");
    }
}

#[test]
fn a_misspelt_event_is_not_treated_as_unrelated() {
    for name in ["takover-complete", "Takeover_Completed"] {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("log"), line(1).replace("takeover-complete", name))
            .unwrap();
        let mut logs = open(directory.path()).logs;
        let Next::Line(1, fields) = logs[0].next() else { panic!("{name} is passed over") };
        assert!(fields.read().unwrap_err().to_string().contains(name));
    }
}

#[test]
fn compressed_and_rotated_files_form_one_ordered_log() {
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &[u8]| fs::write(directory.path().join(name), text).unwrap();
    write("a.jsonl.3.gz", &[gzip(&line(1)), gzip(&line(2))].concat());
    write("a.jsonl.2", &zstd::encode_all(line(3).as_bytes(), 0).unwrap());
    write("a.jsonl.1", line(4).as_bytes());
    write("a.jsonl", line(5).as_bytes());
    // Rotation has compressed this file but not yet deleted the original.
    write("a.jsonl.1.gz", &gzip(&line(4)));
    let Logs { mut logs, notes, copies, .. } = open(directory.path());
    assert_eq!((logs.len(), copies.len()), (1, 1));
    assert_eq!(epochs(&mut logs[0], false), [1, 2, 3, 4, 5]);
    let at = notes.file_line(holdover_audit::Place { source: 0, line: 3 }).to_string();
    assert!(at.ends_with("a.jsonl.2:1"), "{at}");
}

#[test]
fn a_truncated_archive_is_read_up_to_the_cut() {
    let text: String = (0..9_000).map(line).collect();
    for packed in [gzip(&text), zstd::encode_all(text.as_bytes(), 0).unwrap()] {
        let (epochs, troubles, _) = read(&packed[..packed.len() / 2]);
        assert!((1..9_000).contains(&epochs.len()), "{}", epochs.len());
        let [(Some(last), Problem::Unreadable(_))] = &troubles[..] else { panic!("{troubles:?}") };
        assert_eq!(*last, epochs.len() as u64);
    }
}

#[test]
fn the_error_names_every_missing_file() {
    let missing = ["monday.jsonl", "tuesday.jsonl"].map(PathBuf::from);
    let Err(error) = Logs::open(&missing, false) else { panic!("there are none") };
    for file in missing {
        assert!(error.to_string().contains(&*file.to_string_lossy()), "{error}");
    }
    assert!(matches!(
        Logs::open(&[tempfile::tempdir().unwrap().path().into()], false),
        Err(OpenError::Nothing)
    ));
}

#[test]
fn following_survives_growth_rotation_and_truncation() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("log.jsonl");
    let old = |number: u32| directory.path().join(format!("log.jsonl.{number}"));
    let write = |file: &mut File, text: &str| file.write_all(text.as_bytes()).unwrap();
    let create = || OpenOptions::new().create(true).append(true).open(&path).unwrap();
    let mut file = create();
    write(&mut file, &line(1));
    let Logs { mut logs, notes, .. } = Logs::open(std::slice::from_ref(&path), true).unwrap();
    let log = &mut logs[0];
    assert_eq!(epochs(log, true), [1]);
    let (begin, end) = (&line(2)[..20], &line(2)[20..]);
    write(&mut file, begin);
    assert!(epochs(log, true).is_empty());
    write(&mut file, end);
    assert_eq!(epochs(log, true), [2]);

    // The file rotates twice between reads. Late writes to the old file come first.
    fs::rename(&path, old(1)).unwrap();
    assert!(epochs(log, true).is_empty());
    write(&mut file, &line(3));
    write(&mut create(), &line(4));
    fs::rename(old(1), old(2)).unwrap();
    fs::rename(&path, old(1)).unwrap();
    let mut file = create();
    write(&mut file, &line(5));
    assert_eq!(epochs(log, true), [3, 4, 5]);
    assert_eq!(notes.trouble_count(), 0, "{:?}", notes.troubles(0));

    file.set_len(0).unwrap();
    assert!(epochs(log, true).is_empty());
    write(&mut file, &line(6));
    assert_eq!(epochs(log, true), [6]);
    assert_eq!(notes.troubles(0)[0].problem, Problem::Emptied);
}
