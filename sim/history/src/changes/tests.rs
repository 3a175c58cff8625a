//! Literal histories with streams.

use super::*;
use crate::History;
use crate::rows::Tables;
use crate::testing::{Script, history, table};

/// `table: before > after`, where each version is `-` or cells such as `id=1 state=new`.
fn edit(text: &str) -> Edit {
    let (name, versions) = text.split_once(": ").unwrap();
    let (before, after) = versions.split_once(" > ").unwrap();
    let [before, after] = [before, after].map(|row| {
        let cells = row.split(' ').filter_map(|cell| cell.split_once('='));
        let values = cells.map(|(column, value)| (column.into(), Some(value.into())));
        (row != "-").then(|| values.collect())
    });
    Edit { table: format!("app.public.{name}").into(), key: Values::new(), before, after }
}

/// Each commit has the index of the call during which it happens. `adjust` changes the calls first.
fn streamed(
    write: impl FnOnce(&mut Script),
    adjust: impl FnOnce(&mut History, &mut Stream),
    commits: &[(usize, &[&str])],
) -> History {
    let mut run = history(&[], |script| {
        write(script);
        script.wait(5);
    });
    let mut stream = Stream {
        host: "db".into(),
        read_ns: run.end_ns,
        lag_ns: 1_000_000_000,
        ..Stream::default()
    };
    for (call, edits) in commits {
        let time = CommitTime::Unix { us: run.operations[*call].at_ns.cast_signed() / 1_000 + 500 };
        stream.commits.push(Commit { time, edits: edits.iter().map(|text| edit(text)).collect() });
    }
    adjust(&mut run, &mut stream);
    let tables = ["jobs: id state", "limits: id cents", "audit: id note"].map(table);
    stream.complete(&tables);
    run.set_tables(Tables::from_iter(tables).with_streams(vec![stream]));
    run
}

fn delay(commit: &mut Commit, by_us: i64) {
    let CommitTime::Unix { us } = &mut commit.time else { panic!("a time by the server's clock") };
    *us += by_us;
}

fn in_one_transaction(run: &mut History, _: &mut Stream) {
    let last = run.operations.len() - 1;
    for (index, call) in run.operations.iter_mut().enumerate() {
        (call.delivery.connection, call.delivery.is_uncommitted) = (0, index < last);
        // Literal cells need a connection for each call.
        call.delivery.decode_cells = None;
    }
}

fn writes(run: &History) -> Vec<(usize, &str)> {
    run.row_writes.iter().map(|write| (write.call.unwrap(), &*write.table)).collect()
}

#[test]
fn a_statement_writes_what_its_server_says() {
    let run = streamed(
        |script| {
            script.sql("web", "UPDATE jobs", 0);
            script.sql("web", "CALL claim", 1);
            script.sql("web", "CALL claim", 1);
            script.sql("web", "UPDATE limits", 1);
        },
        |_, _| (),
        &[
            (0, &["limits: id=1 cents=5 > id=1 cents=9"]),
            (1, &["audit: - > id=1", "jobs: id=7 state=new > id=7 state=taken"]),
        ],
    );
    assert_eq!(writes(&run), [(0, "limits"), (1, "audit"), (1, "jobs")]);
    assert!(run.row_writes[0].assigns("cents") && !run.row_writes[2].may_assign("id"));
    assert_eq!(run.writes_of_act(1).len(), 2);
    let idle: Vec<_> = run.operations.iter().map(|call| call.is_idle).collect();
    assert_eq!(idle, [false, false, true, false]);
    assert!(run.logs_every_row_of(0));
}

#[test]
fn each_edit_of_a_transaction_goes_to_its_statement() {
    let run = streamed(
        |script| {
            // Like a commit, the last statement writes nothing itself.
            for statement in ["INSERT jobs", "CALL raise", "INSERT jobs", "SELECT jobs"] {
                script.sql("web", statement, 1);
            }
        },
        in_one_transaction,
        &[(
            3,
            &[
                "jobs: - > id=1",
                "limits: id=1 cents=5 > id=1 cents=9",
                "jobs: - > id=2",
                "audit: - > id=1",
            ],
        )],
    );
    assert_eq!(writes(&run), [(0, "jobs"), (1, "limits"), (2, "jobs"), (2, "audit")]);
}

#[test]
fn a_commit_goes_to_the_call_that_is_answered_first() {
    // The first call waits for a lock of the second.
    let waits = |run: &mut History, stream: &mut Stream| {
        run.operations[0].answered_ns = run.operations[1].answered_ns.map(|at_ns| at_ns + 9_000);
        delay(&mut stream.commits[1], 100);
    };
    let run = streamed(
        |script| ["ann", "bob"].into_iter().for_each(|host| script.sql(host, "UPDATE jobs", 1)),
        waits,
        &[(1, &["jobs: id=7 > id=7 state=first"]), (1, &["jobs: id=7 > id=7 state=second"])],
    );
    assert!(run.changes.iter().map(|change| change.call()).eq([Some(1), Some(0)]));
    assert_eq!(run.changes[1].before.as_ref().unwrap()["state"], ["first"]);
}

#[test]
fn a_commit_is_found_although_the_clock_was_set_and_no_answer_came() {
    let run = streamed(
        |script| script.sql("web", "INSERT jobs", 1),
        |run, stream| {
            run.clocks.step("db", 0, 60_000_000);
            delay(&mut stream.commits[0], 60_000_000);
            run.operations[0].answered_ns = None;
            run.outcomes[0].is_applied = false;
            run.row_writes.clear();
        },
        &[(0, &["jobs: - > id=1"])],
    );
    assert_eq!(writes(&run), [(0, "jobs")]);
    assert!(run.outcomes[0].is_applied && run.changes[0].at_ns < 2_000_000);
}

#[test]
fn a_statement_stands_if_the_stream_may_lack_its_change() {
    let adjustments: [fn(&mut History, &mut Stream); 4] = [
        |_, stream| stream.omits_equal_values = true,
        |_, stream| stream.omitted_tables.push("app.public.jobs".into()),
        |_, stream| stream.read_ns = 0,
        |_, stream| {
            stream.commits.push(Commit {
                time: CommitTime::Unix { us: 1_000_000 },
                edits: vec![edit("audit: - > id=1")],
            });
        },
    ];
    let update = |script: &mut Script| script.sql("web", "UPDATE jobs", 1);
    for adjust in adjustments {
        assert_eq!(writes(&streamed(update, adjust, &[])), [(0, "jobs")]);
    }
    assert_eq!(writes(&streamed(update, |_, _| (), &[])), []);
}

#[test]
fn an_equal_value_is_a_write_but_no_change() {
    let update = |script: &mut Script| script.sql("web", "UPDATE jobs", 1);
    let run = streamed(update, |_, _| (), &[(0, &["jobs: id=7 state=done > id=7 state=done"])]);
    assert_eq!((writes(&run), run.changes.len()), (vec![(0, "jobs")], 0));
}
