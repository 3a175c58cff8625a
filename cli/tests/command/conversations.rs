//! The requests, responses and stuck hosts in the report of a failure, with real servers.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use holdover::process::{Postgres, Redis};
use tempfile::TempDir;

use super::tools::is_installed;
use super::{folder, holdover, text};

/// A system of Redis and more tables. `ROLE` stands for the start of a command of `lock.py`.
fn with_redis(settings: &str, tables: &str) -> TempDir {
    let tables = tables
        .replace("ROLE", "after = ['redis']\ncommand = ['/usr/bin/python3', '-S', 'lock.py',");
    let folder = folder();
    let system = format!("name = 'lock'\n{settings}\n[hosts.redis]\nservice = 'redis'\n{tables}");
    fs::write(folder.path().join("holdover.toml"), system).unwrap();
    fs::write(folder.path().join("lock.py"), include_str!("conversations/lock.py")).unwrap();
    folder
}

/// A failure's report, which has at most 60 lines.
struct Report {
    lines: usize,
    /// The report with single spaces, because lines wrap.
    words: String,
}

impl Report {
    #[track_caller]
    fn of(folder: &Path, faults: &[&str]) -> Self {
        let plan = format!("system = 'lock'\n[plan]\nfaults = {faults:?}\n");
        fs::write(folder.join("plan.toml"), plan).unwrap();
        let output = holdover(folder, &["replay", "plan.toml"]);
        let report = text(&output.stdout);
        assert_eq!(output.status.code(), Some(1), "{report}{}", text(&output.stderr));
        assert!(report.lines().count() <= 60, "{report}");
        Self {
            lines: report.lines().count(),
            words: report.split_whitespace().collect::<Vec<_>>().join(" "),
        }
    }

    #[track_caller]
    fn has_in_order(&self, parts: &[&str]) {
        let mut rest = &*self.words;
        for part in parts {
            rest =
                rest.split_once(part).unwrap_or_else(|| panic!("no {part:?} in {}", self.words)).1;
        }
    }

    #[track_caller]
    fn lacks(&self, parts: &[&str]) {
        for part in parts {
            assert!(!self.words.contains(part), "{part:?} in {}", self.words);
        }
    }
}

const WRITERS: &str = "[clients.a]\nROLE 'write', '0']\n[clients.b]\nROLE 'write', '1']\n\
    [[rules]]\nname = 'fenced'\nmonotonic = { event = 'wrote', field = 'token' }\n";

const PAUSE: &str = "freeze a for 20s before APPEND";

#[test]
fn a_stale_write_shows_the_read_the_rival_and_the_line_of_code() {
    require_python!();
    if !is_installed(Redis::new().locate()) {
        return;
    }
    let report = Report::of(with_redis("", WRITERS).path(), &[PAUSE]);
    report.has_in_order(&[
        "FAILED fenced: ",
        "1. a sent `INCR` (1) and `GET` (a value).",
        "2. a was frozen for 20 s, before `APPEND`; it was at lock.py:13 in call, `redis.flush()`,",
        "called from lock.py:30, from lock.py:51.",
        "b sent `SET` (OK), `INCR` (a number) and `APPEND` (a number).",
        "redis answered a's `APPEND` with a number (sent 20 s earlier).",
        "timeline",
        "-> redis: GET => a value",
        "FAULT freeze a for 20 s before `APPEND` (lock.py:13 in call)",
        "b -> redis: SET => nil (4 times in 3 s)",
        "-> redis: SET => OK",
        "wrote token=2",
        "a -> redis: APPEND => a number (sent 20 s earlier)",
        "wrote token=1",
    ]);
    report.lacks(&["owner.", "private.text", "Redis is starting", "Ready to accept"]);
}

#[test]
fn the_faults_nearest_the_evidence_come_first() {
    require_python!();
    if !is_installed(Redis::new().locate()) {
        return;
    }
    let mut faults: Vec<_> =
        (1..=8).map(|step| format!("freeze b for 1ms at {step}00ms")).collect();
    faults.push(PAUSE.into());
    let faults: Vec<_> = faults.iter().map(String::as_str).collect();
    Report::of(with_redis("", WRITERS).path(), &faults).has_in_order(&[
        "a was frozen for 20 s",
        "The other faults (6) are further from the evidence.",
        " s fault: freeze a for 20 s before `APPEND`",
        "at 800 ms: freeze b",
        "and 3 more faults, further from the evidence",
    ]);
}

const POLLER: &str = "[clients.poller]\nROLE 'wait']\n[clients.worker]\nROLE 'progress']\n";

const ANSWERED: &str = "[[rules]]\nname = 'answered'\neventually = { event = 'asked', then = 'answered', by = ['job'] }\n";

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn polls_are_folded_until_their_response_changes() {
    let [short, long] = ["20s", "300s"].map(|timeout| {
        let folder = with_redis(&format!("settle-timeout = '{timeout}'"), POLLER);
        let report = Report::of(folder.path(), &[]);
        holdover(folder.path(), &["replay", "plan.toml", "--html", "run.html"]);
        (report, fs::metadata(folder.path().join("run.html")).unwrap().len())
    });
    long.0.has_in_order(&[
        "stuck poller has sent `GET` (a value, changed) to redis 3",
        " times, every 1 s; it is at lock.py:37 in wait, `time.sleep(1)`.",
        "-> redis: GET => nil (10 times in 9 s)",
        "-> redis: GET => a value (10 times in 9 s)",
        "-> redis: GET => a value, changed (3",
        "verdict everything-settles",
    ]);
    long.0.lacks(&["queued", "running"]);
    assert!(long.0.lines <= short.0.lines + 1, "{}\n{}", short.0.words, long.0.words);
    assert!(long.1 < short.1 + 1_000, "{} and {} bytes", short.1, long.1);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_open_rule_is_the_finding_and_a_plan_with_the_old_one_still_reproduces() {
    let folder = with_redis("settle-timeout = '30s'", &[POLLER, ANSWERED].concat());
    Report::of(folder.path(), &[]).has_in_order(&[
        "FAILED answered: `asked` for job=report was never followed by `answered`; in addition, poller had \
         not finished 30 s after all faults healed",
        "verdict answered",
    ]);
    holdover(folder.path(), &["run", "--save", "saved.toml"]);
    let saved = fs::read_to_string(folder.path().join("saved.toml")).unwrap();
    let old = saved.replace("finding = \"answered\"", "finding = \"everything-settles\"");
    assert_ne!(old, saved);
    fs::create_dir(folder.path().join("seeds")).unwrap();
    fs::write(folder.path().join("seeds/old.toml"), old).unwrap();
    let output = holdover(folder.path(), &["replay", "--all", "--json"]);
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stdout));
    assert_eq!(super::json(&output)[0]["same_verdict"], true);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_open_rule_does_not_hide_a_failing_server() {
    let failing = "[hosts.mailer]\ncommand = ['/bin/sh', '-c', 'mkdir lock && exec sleep 1000']\n";
    let folder = with_redis("settle-timeout = '10s'", &[failing, POLLER, ANSWERED].concat());
    Report::of(folder.path(), &["kill mailer, restart after 1s at 1s"]).has_in_order(&[
        "FAILED answered",
        "; mailer is in a crash loop",
        "verdict answered",
    ]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_half_open_connection_has_its_cause() {
    let folder = with_redis("settle-timeout = '30s'", "[clients.worker]\nROLE 'pop']\n");
    Report::of(folder.path(), &["crash redis, restart after 1s at 5s"]).has_in_order(&[
        "stuck worker has waited ",
        " s for redis to answer `BLPOP`, on a half-open connection that redis no longer knows; it is at \
         lock.py:14 in call",
        "redis has restarted once.",
    ]);
    Report::of(folder.path(), &[]).lacks(&["half-open", "restarted"]);
}

/// A system in which one session keeps a row locked, and another one updates it.
fn with_lock(settings: &str) -> TempDir {
    let system = format!(
        r#"name = 'lock'
        settle-timeout = '30s'
        hosts.db = {{ service = 'postgres', init = 'schema.sql', settings = {{ {settings} }} }}
        [hosts.holder]
        after = ['db']
        command = ['sh', '-c', '(echo "BEGIN; UPDATE jobs SET a = 1;"; sleep 1d) | psql -h db -U postgres']
        [clients.waiter]
        after = ['db']
        command = ['sh', '-c', 'sleep 2; psql -h db -U postgres -c "UPDATE jobs SET b = 77"']
        "#
    );
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), system).unwrap();
    let schema = "CREATE TABLE jobs (a int, b int); INSERT INTO jobs VALUES (0, 0);";
    fs::write(folder.path().join("schema.sql"), schema).unwrap();
    folder
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_blocked_statement_names_the_holder_of_its_lock() {
    let report = Report::of(with_lock("").path(), &[]);
    report.has_in_order(&[
        " s for db to answer `UPDATE jobs SET b`, behind a lock of holder",
        "db holds a lock in jobs for holder, whose connection last sent `UPDATE jobs SET a` (UPDATE 1) ",
    ]);
    report.lacks(&["= 77", "checkpoint", "database system"]);
}

#[test]
fn open_transactions_stand_in_for_the_locks_of_a_server_that_cannot_be_asked() {
    require_python!();
    if !is_installed(Postgres::new().locate()) {
        return;
    }
    let full = "max_connections = '2', superuser_reserved_connections = '0', max_wal_senders = '0'";
    let report = Report::of(with_lock(full).path(), &[]);
    report.has_in_order(&[
        "db keeps a transaction open for holder, whose connection last sent `UPDATE jobs SET a`",
    ]);
    report.lacks(&["behind a lock"]);
}
