//! Takeovers on literal histories. The workers `a` and `b` poll the table `jobs`.

use std::sync::Arc;

use super::lease_request::{LeaseRequest, final_values};
use super::*;
use crate::changes::{Commit, CommitTime, Edit, Stream, Values};
use crate::check::NotJudged;
use crate::history::History;
use crate::operation::Operation;
use crate::rows::Tables;
use crate::snapshot::Collection;
use crate::state::{Content, Record, State};
use crate::testing::{Script, host, run, table};

const LIST: &str = r#"SELECT jobs . "id" AS "jobs_id", state AS jobs_state"#;
const CLAIM: &str = "UPDATE jobs SET state = ?, attempt = ?, worker = ? | state=20";
const FINISH: &str = "UPDATE jobs SET state = ?, result = ?";

fn claim(script: &mut Script, worker: &str, job: u8, attempt: u8) {
    script.sql(worker, CLAIM, 1);
    script.returns(&format!("id={job} attempt={attempt}"));
}

fn finish(script: &mut Script, worker: &str, job: u8, rows: usize) {
    script.wait(1);
    script.sql(worker, &format!("{FINISH} | state=50 id={job}"), rows);
}

fn idle(script: &mut Script, workers: &[&str]) {
    for _ in 0..6 {
        script.wait(5);
        for worker in workers {
            script.sql(worker, CLAIM, 0);
        }
    }
}

/// `a` does the first of `count` jobs, and `b` the others.
fn usual(count: u8, tables: &[&str]) -> History {
    run(tables, |script| {
        for job in 1..=count {
            let worker = if job == 1 { "a" } else { "b" };
            claim(script, worker, job, 1);
            finish(script, worker, job, 1);
        }
        idle(script, &["a", "b"]);
    })
}

fn successor(usual: &History, stalled: &History) -> Option<Succession> {
    let jobs = Jobs::of(usual);
    match jobs.successor(jobs.stalls()[0][0], stalled, &|_| false) {
        Rehearsed::Succession(succession) => Some(*succession),
        Rehearsed::Unclaimed | Rehearsed::Nothing => None,
    }
}

#[test]
fn a_job_has_its_claim_and_each_request_stalls_once() {
    let usual = usual(3, &[]);
    assert_eq!(Jobs::of(&usual).stalls(), [[Stall { claim: 0, step: 1 }]]);
}

#[test]
fn a_new_claim_ends_an_attempt_however_many_jobs_others_have_had_meanwhile() {
    let usual = usual(2, &[]);
    let stalled = run(&[], |script| {
        claim(script, "a", 1, 1);
        for job in 2..50 {
            claim(script, "b", job, 1);
            finish(script, "b", job, 1);
        }
        finish(script, "a", 1, 0);
        claim(script, "a", 50, 1);
        // It names no job.
        script.sql("a", FINISH, 1);
    });
    let jobs = Jobs::of(&usual);
    let claims = jobs.attempts_in(&stalled).claims;
    assert_eq!([claims[0].steps.len(), claims[49].steps.len()], [1, 1]);
}

#[test]
fn the_request_of_a_chore_is_a_step_if_only_other_threads_do_that_chore() {
    const STAMP: &str = "UPDATE jobs SET note = ?";
    for (keeper, step_count) in [("web", 1), ("b", 0)] {
        let usual = run(&[], |script| {
            claim(script, "a", 1, 1);
            finish(script, "a", 1, 1);
            for _ in 0..12 {
                script.wait(5);
                script.sql("a", CLAIM, 0);
                script.sql("b", CLAIM, 0);
                script.sql(keeper, STAMP, 1);
            }
        });
        let late = run(&[], |script| {
            claim(script, "a", 1, 1);
            script.wait(1);
            script.sql("a", STAMP, 1);
            idle(script, &["a"]);
            script.sql("a", STAMP, 1);
        });
        let claims = Jobs::of(&usual).attempts_in(&late).claims;
        assert_eq!(claims[0].steps.len(), step_count, "{keeper}");
    }
}

#[test]
fn a_job_may_do_the_chore_of_another_thread_with_its_usual_words() {
    let stamp = |script: &mut Script, note: &str| {
        script.sql("a", &format!("UPDATE jobs SET note = ? | note={note}"), 1);
    };
    let mut usual = run(&[], |script| {
        claim(script, "a", 1, 1);
        finish(script, "a", 1, 1);
        for _ in 0..12 {
            script.wait(5);
            script.sql("a", CLAIM, 0);
            stamp(script, "alive");
        }
    });
    for chore in usual.operations.iter_mut().skip(3).step_by(2) {
        chore.thread = Some(2);
    }
    for (note, step_count) in [("alive", 0), ("failed", 1)] {
        let late = run(&[], |script| {
            claim(script, "a", 1, 1);
            script.wait(1);
            stamp(script, note);
        });
        let claims = Jobs::of(&usual).attempts_in(&late).claims;
        assert_eq!(claims[0].steps.len(), step_count, "{note}");
    }
}

#[test]
fn only_an_attempt_at_the_same_job_is_a_successor() {
    let stalled = |jobs: &'static [(u8, u8)]| {
        run(&[], |script| {
            claim(script, "a", 1, 1);
            idle(script, &["b"]);
            for (job, attempt) in jobs {
                claim(script, "b", *job, *attempt);
                finish(script, "b", *job, 1);
            }
            idle(script, &["b"]);
        })
    };
    let usual = usual(2, &[]);
    assert!(successor(&usual, &stalled(&[(2, 1)])).is_none());
    // The numbers are those of the second job's first attempt, in another order.
    let found = successor(&usual, &stalled(&[(2, 1), (1, 2)])).unwrap();
    assert_eq!(found.second_claim.returned, ["id=1 attempt=2"]);
    assert_eq!(found.step.sent, [format!("{FINISH} | state=50 id=1")]);
    assert_eq!(found.hold_ns / 1_000_000_000, 8, "one poll, and the time to react");
}

/// Gives each call of `run` that has found a row the change of one of the `jobs`, in order.
fn log_changes(run: &mut History, jobs: &[u8]) {
    let writes = run.operations.iter().filter(|call| !call.is_idle);
    let commit = |(call, job): (&Operation, &u8)| {
        let row = |state: u64| {
            let cells = [("id", job.to_string()), ("state", state.to_string())];
            Some(cells.map(|(column, value)| (column.into(), Some(value))).into())
        };
        let (before, after) = (row(0), row(call.at_ns));
        let edit = Edit { table: "app.public.jobs".into(), key: Values::new(), before, after };
        Commit { time: CommitTime::Run { ns: call.at_ns + 1_000 }, edits: vec![edit] }
    };
    let commits = writes.zip(jobs).map(commit).collect();
    let mut stream =
        Stream { host: "db".into(), commits, read_ns: run.end_ns, ..Stream::default() };
    let tables = [table("jobs: id state")];
    stream.complete(&tables);
    run.set_tables(Tables::from_iter(tables).with_streams(vec![stream]));
}

#[test]
fn the_log_shows_the_job_of_an_attempt_whose_messages_do_not() {
    let work = |script: &mut Script, worker: &str| {
        script.sql(worker, CLAIM, 1);
        script.wait(1);
        script.sql(worker, FINISH, 1);
    };
    let mut usual = run(&[], |script| {
        work(script, "a");
        work(script, "b");
        idle(script, &["a", "b"]);
    });
    // Only the first job changes row 9, after its stall.
    log_changes(&mut usual, &[1, 9, 2, 2]);
    assert!(Jobs::of(&usual).needs_logs(Stall { claim: 0, step: 1 }));
    for (rows, is_successor) in [([1, 1, 9], true), ([1, 2, 9], false)] {
        let mut stalled = run(&[], |script| {
            script.sql("a", CLAIM, 1);
            idle(script, &["b"]);
            work(script, "b");
            idle(script, &["b"]);
        });
        log_changes(&mut stalled, &rows);
        assert_eq!(successor(&usual, &stalled).is_some(), is_successor, "{rows:?}");
    }
}

#[test]
fn an_attempt_that_puts_the_stalled_job_back_after_its_own_is_no_successor() {
    const RELEASE: &str = "UPDATE jobs SET worker = NULL";
    let mut usual = usual(2, &[]);
    log_changes(&mut usual, &[1, 1, 2, 2]);
    let mut stalled = run(&[], |script| {
        claim(script, "a", 1, 1);
        idle(script, &["b"]);
        claim(script, "b", 2, 1);
        finish(script, "b", 2, 1);
        for _ in 0..2 {
            script.sql("b", RELEASE, 1);
        }
        idle(script, &["b"]);
    });
    log_changes(&mut stalled, &[1, 2, 2, 1, 1]);
    assert!(successor(&usual, &stalled).is_none());
}

#[test]
fn the_log_shows_the_claim_of_a_worker_that_never_polls() {
    const LOCK: &str = "SELECT jobs | state=10";
    type Claiming = fn(&mut Script, &str, Option<u8>);
    let notified = |take: Claiming, rows: &[u8]| {
        let mut usual = run(&[], |script| {
            for (worker, job) in [("a", 1), ("b", 2)] {
                take(script, worker, Some(job));
                finish(script, worker, job, 1);
                take(script, worker, None);
            }
            script.wait(60);
        });
        usual
            .operations
            .iter_mut()
            .filter(|call| !call.writes)
            .for_each(|call| call.is_idle = true);
        log_changes(&mut usual, rows);
        Jobs::of(&usual).stalls().len()
    };
    let at_once: Claiming = |script, worker, job| match job {
        Some(job) => claim(script, worker, job, 1),
        None => script.sql(worker, CLAIM, 0),
    };
    let in_two_steps: Claiming = |script, worker, job| {
        script.sql(worker, LOCK, job.iter().count());
        if let Some(job) = job {
            script.returns(&format!("id={job}"));
            script.sql(worker, &format!("UPDATE jobs SET worker = ? | id={job}"), 1);
        }
    };
    let without_key: Claiming = |script, worker, job| script.sql(worker, CLAIM, job.iter().count());
    assert_eq!(
        [at_once, in_two_steps, without_key].map(|take| notified(take, &[1, 1, 2, 2])),
        [1, 1, 0]
    );
    // No row is changed again, so none was held.
    assert_eq!(notified(at_once, &[1, 3, 2, 4]), 0);
}

#[test]
fn a_row_that_two_jobs_of_one_worker_have_set_is_not_held() {
    let claim_count = |accounts: [u8; 2]| {
        let mut usual = run(&[], |script| {
            for account in accounts {
                script.sql("a", "SELECT jobs | state=10", 1);
                script.returns(&format!("id={account}"));
                script.sql("a", "UPDATE jobs SET cents = ? | id=1", 1);
            }
            script.sql("a", "SELECT jobs | state=10", 0);
        });
        for call in &mut usual.operations {
            call.is_idle = !call.writes;
        }
        log_changes(&mut usual, &[1, 1]);
        crate::work::logged_claims::of(&usual).len()
    };
    assert_eq!([[1, 2], [1, 1]].map(claim_count), [1, 0]);
}

/// A poll that lists jobs, each with the answer to the request for it. An empty answer refuses the job.
type Listing<'a> = &'a [(u8, &'a str)];

/// Asks for each job of a list, and finishes those that it gets, unless it stalls before that.
fn work_through(script: &mut Script, worker: &str, listing: Listing<'_>, stalls: bool) {
    let ids: Vec<_> = listing.iter().map(|(job, _)| format!("id={job}")).collect();
    script.sql(worker, LIST, listing.len());
    script.returns(&ids.join(" / "));
    for (job, answer) in listing {
        // The flag and the row of totals have the number of the first job.
        let request = format!("UPDATE jobs SET claimed = ? | claimed=1 id={job}");
        script.sql(worker, &request, usize::from(!answer.is_empty()));
        script.returns(answer);
        if answer.is_empty() {
            continue;
        }
        if stalls {
            return;
        }
        finish(script, worker, *job, 1);
        script.sql(worker, "UPDATE totals | id=1", 1);
    }
}

/// `a` stalls before it finishes a job of its list, and `b` makes the later polls. Returns the step at which `b` is held.
fn successor_in_list(own: Listing<'_>, later: &[Listing<'_>]) -> Option<String> {
    let idle = |script: &mut Script, workers: &[&str]| {
        for worker in workers.repeat(6) {
            script.wait(5);
            work_through(script, worker, &[], false);
        }
    };
    let usual = run(&[], |script| {
        work_through(script, "a", own, false);
        idle(script, &["a", "b"]);
    });
    let stalled = run(&[], |script| {
        work_through(script, "a", own, true);
        for listing in later {
            idle(script, &["b"]);
            work_through(script, "b", listing, false);
        }
    });
    let jobs = Jobs::of(&usual);
    let Rehearsed::Succession(found) = jobs.successor(jobs.stalls()[0][1], &stalled, &|_| false)
    else {
        return None;
    };
    Some(String::from_utf8_lossy(&found.step.sent[0]).into_owned())
}

#[test]
fn a_worker_that_gets_another_job_of_a_list_is_no_successor() {
    let own = &[(1, "attempt=0"), (2, "attempt=0")];
    assert_eq!(successor_in_list(own, &[&[(2, "attempt=0")]]), None);
    assert_eq!(successor_in_list(own, &[&[(1, ""), (2, "attempt=0")], &[(1, "")]]), None);
}

#[test]
fn the_successor_of_a_listed_job_is_held_at_that_job() {
    let step_of = |job: u8| Some(format!("{FINISH} | state=50 id={job}"));
    let own = &[(1, "attempt=0"), (2, "attempt=0")];
    assert_eq!(successor_in_list(own, &[&[(2, "attempt=0")], &[(1, "attempt=0")]]), step_of(1));
    assert_eq!(successor_in_list(own, &[&[(2, "attempt=0"), (1, "attempt=1")]]), step_of(1));
    // A replica has got the first job.
    let own = &[(1, ""), (2, "attempt=0"), (3, "attempt=0")];
    assert_eq!(
        successor_in_list(own, &[&[(2, ""), (3, "attempt=0")], &[(2, "attempt=1")]]),
        step_of(2)
    );
}

#[test]
fn a_status_with_the_number_of_a_listed_job_asks_for_none() {
    let usual = one_attempt(|script| {
        script.sql("a", LIST, 2);
        script.returns("id=1 / id=2");
        for (job, status) in [(1, 1), (1, 2), (2, 1)] {
            script.sql("a", &format!("UPDATE jobs SET status = ? | status={status} id={job}"), 1);
        }
    });
    let jobs = Jobs::of(&usual);
    assert_eq!([1, 2, 3].map(|step| jobs.usual.asks_for_next_job(step)), [false, false, true]);
}

/// A fault-free run in which `a` polls and works once.
fn one_attempt(work: impl Fn(&mut Script)) -> History {
    run(&[], |script| {
        work(script);
        for _ in 0..6 {
            script.wait(5);
            work_through(script, "a", &[], false);
        }
    })
}

fn requests_for_jobs(work: impl Fn(&mut Script)) -> Vec<usize> {
    let usual = one_attempt(work);
    let attempts = Jobs::of(&usual).usual;
    attempts.requests_for_jobs(&attempts.claims[0])
}

/// Lists these rows, and then makes one statement with each of these values.
fn list_and_write(script: &mut Script, rows: &str, statement: &str, values: &[&str]) {
    script.sql("a", LIST, 2);
    script.returns(rows);
    for values in values {
        script.sql("a", &format!("{statement} | {values}"), 1);
        script.returns("token=7");
    }
}

#[test]
fn a_request_names_its_job_under_any_name_and_beside_any_number() {
    let update = "UPDATE jobs SET state = ?";
    let claims = ["state=1 id=1", "state=1 id=2"];
    let shared = ["state=2 id=1", "state=3 id=1", "state=2 id=2", "state=3 id=2"];
    let swaps = ["state=2 id=3 was=1", "state=3 id=3 was=2", "state=2 id=1 was=1"];
    let swap = ["state=1 id=1 state_was=0", "state=2 id=1 state_was=1"];
    let leases = ["job_id=1 try=1 kind=a", "job_id=2 try=1 kind=b", "job_id=3 try=1 kind=b"];
    for (rows, statement, values, expected) in [
        ("jobs_id=1 / jobs_id=2", update, &claims[..], &[1, 2][..]),
        ("job=1 / job=2", update, &claims, &[1, 2]),
        ("jobs_id=1 / jobs_id=2", update, &["id=1 was=1", "id=2 was=1"], &[1, 2]),
        ("id=1 / id=2 / id=3", "INSERT leases", &leases, &[1, 2, 3]),
        ("id=1 try=1 / id=2 try=1 / id=3 try=1", "INSERT leases", &leases, &[1, 2, 3]),
        ("id=1 kind=a / id=2 kind=b / id=3 kind=b", "INSERT leases", &leases, &[1, 2, 3]),
        // The `1` is a part of an expression.
        ("id=1 / id=2", "UPDATE leases SET job = ?", &["job=1 1", "job=2 1"], &[1, 2]),
        ("id=1 / id=2 / id=3", update, &shared, &[1, 3]),
        ("job=1 / job=2 / job=3", update, &shared, &[1, 3]),
        ("id=3 / id=1 / id=2", update, &swaps, &[1, 3]),
        ("jobs_id=3 / jobs_id=1 / jobs_id=2", update, &swaps, &[1, 3]),
        ("jobs_id=1 jobs_state=0", update, &swap, &[1]),
        ("job=1 stage=0", update, &swap, &[1]),
    ] {
        let requests = requests_for_jobs(|script| list_and_write(script, rows, statement, values));
        assert_eq!(requests, expected, "{rows}: {values:?}");
    }
}

/// It sets a state and an owner, and serves to claim, renew and finish a job.
const SAVE: &str = "UPDATE jobs SET state = ? SET owner = ?";

/// `a` makes `own` with [`SAVE`] for the only job, but stalls before the last. `b` then makes `later`.
fn succession_of_saves(own: &[&str], later: &[&str]) -> Succession {
    let usual = one_attempt(|script| list_and_write(script, "id=1", SAVE, own));
    let stalled = run(&[], |script| {
        list_and_write(script, "id=1", SAVE, &own[..own.len() - 1]);
        for values in [&later[..1], later] {
            script.wait(15);
            script.sql("b", LIST, 1);
            script.returns("id=1");
            let is_granted = values.len() > 1;
            for values in values {
                script.sql("b", &format!("{SAVE} | {values}"), usize::from(is_granted));
                script.returns(if is_granted { "token=8" } else { "" });
            }
        }
    });
    let jobs = Jobs::of(&usual);
    match jobs.successor(jobs.stall_at(own.len()).unwrap(), &stalled, &|_| false) {
        Rehearsed::Succession(found) => *found,
        Rehearsed::Unclaimed | Rehearsed::Nothing => panic!("`b` has taken the job: {later:?}"),
    }
}

#[test]
fn a_successor_is_held_at_its_last_step_although_its_claim_has_the_same_statement() {
    let plain = ["state=busy id=1", "state=done id=1"];
    let renewed = ["state=busy id=1", "state=busy id=1", "state=done id=1"];
    // The second claim has the version of the first finish.
    let first = ["state=busy id=1 version=2", "state=done id=1 version=3"];
    let second = ["state=busy id=1 version=3", "state=done id=1 version=4"];
    // A result that was received is no value of the worker's own.
    let copied = ["state=busy id=1", "state=7 id=1"];
    for (own, later) in [
        (&plain[..], &plain[..]),
        (&renewed, &renewed),
        (&first, &second),
        (&copied, &["state=busy id=1", "state=8 id=1"]),
    ] {
        let found = succession_of_saves(own, later);
        assert_eq!(found.step.sent, [format!("{SAVE} | {}", later[later.len() - 1])]);
    }
}

#[test]
fn a_claim_of_a_job_without_other_steps_sends_what_both_claims_do() {
    let own = ["state=busy owner=token10000 id=1 version=5", "state=done id=1 version=6"];
    let later = ["state=busy owner=token20000 id=1 version=6", "state=done id=1 version=7"];
    let request = succession_of_saves(&own, &later).lease_request;
    let usual = one_attempt(|script| list_and_write(script, "id=1", SAVE, &own));
    let usual = Jobs::of(&usual).usual;
    for (values, expected) in [
        ("state=busy owner=token30000 id=1 version=8", true),
        ("state=busy owner=token30000 id=2 version=1", true),
        ("state=done id=1 version=6", false),
        // No fault-free run ends a job in these ways.
        ("state=failed owner=token10000 id=1 version=8", false),
        ("state=busy id=1 version=8", false),
    ] {
        let late = one_attempt(|script| list_and_write(script, "id=1", SAVE, &[values]));
        assert_eq!(request.is_made_by(&usual, &Jobs::of(&late).usual, 1), expected, "{values}");
    }
}

/// One attempt at a list of two jobs. A step is a statement, or the values of a [`SAVE`].
fn saves_among_steps(steps: &[&str]) -> History {
    one_attempt(|script| {
        list_and_write(script, "id=1 / id=2", SAVE, &[]);
        for step in steps {
            let statement =
                if step.contains('=') { format!("{SAVE} | {step}") } else { (*step).to_owned() };
            script.sql("a", &statement, 1);
            script.returns("token=7");
        }
    })
}

/// Whether `late[place]` is a claim. `usual` starts with the first claim, and `second` is the successor's.
fn is_claim(usual: &[&str], second: &str, late: &[&str], place: usize) -> bool {
    let histories = [usual, &[second], late].map(saves_among_steps);
    let [usual, second, late] = histories.each_ref().map(|history| Jobs::of(history).usual);
    let request = LeaseRequest::of(&usual, &usual.claims[0], 1, &second, 1);
    request.is_made_by(&usual, &late, 1 + place)
}

/// Whether the last [`SAVE`] of `late` is a claim.
fn ends_with_claim(usual: &[&str], second: &str, late: &[&str]) -> bool {
    is_claim(usual, second, late, late.iter().rposition(|step| step.contains('=')).unwrap())
}

const WORK: &str = "SELECT files";
const AUDIT: &str = "INSERT audit";

#[test]
fn a_claim_of_the_stalled_job_has_the_values_of_a_claim_and_starts_its_work() {
    let [claim, done] = ["state=busy was=new id=1", "state=done was=busy id=1"];
    // Only claims have an audit entry here, so it passes for the start of the work.
    let usual = [claim, AUDIT, WORK, done];
    for (late, expected) in [
        (&[claim, AUDIT, WORK][..], true),
        (&[claim], false),
        (&[done, AUDIT, WORK], false),
        (&["state=failed was=busy id=1", AUDIT], false),
        (&["state=retrying was=busy id=1", AUDIT, WORK], false),
        (&["state=new was=busy id=1", AUDIT], false),
    ] {
        assert_eq!(ends_with_claim(&usual, claim, late), expected, "{late:?}");
    }
    assert!(!ends_with_claim(&[claim, AUDIT, WORK, done, AUDIT], claim, &[claim, AUDIT]));
}

#[test]
fn a_job_that_is_put_back_with_the_values_of_its_claim_is_not_claimed() {
    let [claim, put_back] = ["state=busy state=new id=1", "state=new state=busy id=1"];
    let usual = [claim, AUDIT, WORK, "state=done state=busy id=1", AUDIT];
    for late in [&[put_back, AUDIT][..], &[put_back, AUDIT, claim, AUDIT, WORK]] {
        assert!(!is_claim(&usual, claim, late, 0), "{late:?}");
    }
}

#[test]
fn a_claim_assigns_what_one_of_the_two_claims_does() {
    let usual = ["state=busy owner=blue id=1", WORK, "state=done owner=blue id=1"];
    for (late, expected) in [
        ("state=busy owner=blue id=1", true),
        ("state=retrying owner=blue id=1", true),
        ("state=failed owner=blue id=1", false),
    ] {
        let second = "state=retrying owner=green id=1";
        assert_eq!(ends_with_claim(&usual, second, &[late, WORK]), expected, "{late}");
    }
}

#[test]
fn a_claim_of_the_next_job_needs_only_its_values_or_its_work() {
    let [claim, done] = ["state=busy was=new id=1", "state=done was=busy id=1"];
    for (late, expected) in [
        (&[claim, "state=busy was=new id=2"][..], true),
        (&[claim, "state=retrying was=failed id=2", WORK], true),
        (&[claim, "state=failed was=busy id=2"], false),
    ] {
        assert_eq!(ends_with_claim(&[claim, WORK, done], claim, late), expected, "{late:?}");
    }
}

#[test]
fn a_new_lease_may_have_another_duration_but_no_other_state() {
    for (claim, late, expected) in [
        ("id=1 ttl=30", &["id=1 ttl=60", WORK][..], true),
        ("id=1 ttl=30", &["id=1 ttl=30"], true),
        ("id=1 ttl=30", &["id=1 ttl=0"], false),
        ("state=busy id=1", &["state=failed id=1", WORK], false),
        ("state=5 id=1", &["state=9 id=1", WORK], false),
        ("action=take id=1", &["action=fail id=1", WORK], false),
    ] {
        let usual = [claim, WORK, "UPDATE results"];
        assert_eq!(ends_with_claim(&usual, claim, late), expected, "{late:?}");
    }
}

#[test]
fn a_job_is_known_by_the_name_that_is_looked_up_for_its_lock() {
    let usual = one_attempt(|script| {
        script.sql("a", LIST, 2);
        script.returns("id=1 / id=2");
        for (job, account) in [(1, "north"), (2, "south")] {
            script.sql("a", &format!("SELECT accounts | job={job}"), 1);
            script.returns(&format!("name={account}"));
            script.command_at("a", "SET lock", &format!("SET lock:{account} token90000 NX"), 1);
        }
    });
    let attempts = Jobs::of(&usual).usual;
    assert_eq!(attempts.requests_for_jobs(&attempts.claims[0]), [2, 4]);
    assert!(final_values(&attempts, &attempts.claims[0], 2).is_empty());
}

#[test]
fn the_request_of_a_lease_may_end_a_job_but_a_renewal_does_not() {
    for (values, expected) in [
        (&["state=busy id=1", "state=done id=1 token=7", "state=busy id=2"][..], &["done"][..]),
        (&["state=2 id=1", "state=3 id=1", "state=2 id=2"], &["3"]),
        (&["state=busy id=1", "state=busy id=2"], &[]),
        (&["id=1 until=1767225630", "id=1 until=1767225640 token=7"], &[]),
    ] {
        let usual = one_attempt(|script| {
            list_and_write(script, "id=1 / id=2 / id=3", "UPDATE jobs SET state = ?", values);
        });
        let jobs = Jobs::of(&usual);
        let found = final_values(&jobs.usual, &jobs.usual.claims[0], 1);
        let found: Vec<_> = found.iter().map(|value| &value.text).collect();
        assert_eq!(found, expected, "{values:?}");
    }
}

#[test]
fn the_statement_of_a_claim_may_also_finish_any_job_that_it_has_got() {
    let requests = requests_for_jobs(|script| {
        script.sql("a", LIST, 3);
        script.returns("id=1 / id=2 / id=3");
        for (job, state, rows) in
            [(1, "busy", 0), (2, "busy", 0), (2, "busy", 1), (2, "done", 1), (3, "busy", 1)]
        {
            script.sql("a", &format!("UPDATE jobs SET state = ? | state={state} id={job}"), rows);
        }
    });
    assert_eq!(requests, [1, 2, 3, 5]);
}

#[test]
fn the_numbers_of_a_script_name_no_job() {
    let requests = requests_for_jobs(|script| {
        script.sql("a", LIST, 2);
        script.returns("id=1 / id=2");
        for job in [1, 2] {
            script.command_at(
                "a",
                "EVAL lock",
                &format!("EVAL lock(KEYS[1],ARGV[2]) 1 lock:{job}"),
                1,
            );
        }
    });
    assert_eq!(requests, [1, 2]);
}

#[test]
fn a_lock_has_a_successor_even_if_it_guards_other_work() {
    let work = |script: &mut Script, worker: &str, task: &str, lock: &str| {
        script.command(worker, "LLEN tasks", 1);
        script.command_at(worker, "SET lock", &format!("SET {lock} token{task}0000 NX"), 1);
        script.command_at(worker, "LREM tasks", &format!("LREM tasks {task}"), 1);
    };
    let release = |script: &mut Script, worker: &str| script.command(worker, "DEL lock", 1);
    let idle = |script: &mut Script| {
        for _ in 0..6 {
            script.wait(5);
            script.command("b", "LLEN tasks", 0);
        }
    };
    let usual = run(&[], |script| {
        for (worker, task) in [("b", "7"), ("b", "8")] {
            work(script, worker, task, "lock");
            release(script, worker);
        }
        idle(script);
    });
    let jobs = Jobs::of(&usual);
    let stall = jobs.stall_at(3).unwrap();
    let has_successor = |is_refused: bool| {
        let stalled = run(&[], |script| {
            work(script, "b", "7", "lock");
            script.wait(1);
            if is_refused {
                script.command("a", "LLEN tasks", 1);
                script.command_at("a", "SET lock", "SET lock token90000 NX", 0);
            }
            script.wait(10);
            work(script, "a", "8", "lock");
            release(script, "a");
        });
        matches!(jobs.successor(stall, &stalled, &|_| false), Rehearsed::Succession(_))
    };
    assert!(has_successor(true));
    assert!(!has_successor(false), "nothing shows that the lock was held");
}

#[test]
fn a_successor_may_claim_with_a_request_that_only_recovers_jobs() {
    let answered = |script: &mut Script, worker: &str, command: &str, answer: &str| {
        script.command(worker, command, usize::from(!answer.is_empty()));
        script.returns(answer);
    };
    let idle = |script: &mut Script, workers: &[&str]| {
        for worker in workers.repeat(6) {
            script.wait(5);
            answered(script, worker, "XAUTOCLAIM scans", "0");
            answered(script, worker, "XREADGROUP scans", "");
        }
    };
    let usual = run(&[], |script| {
        answered(script, "a", "XREADGROUP scans", "4711 annual report");
        script.command("a", "HSET report", 1);
        idle(script, &["a", "b"]);
    });
    let claim_after = |recovered: &'static str| {
        let stalled = run(&[], |script| {
            answered(script, "a", "XREADGROUP scans", "4711 annual report");
            idle(script, &["b"]);
            answered(script, "b", "XAUTOCLAIM scans", recovered);
            script.command("b", "HSET report", 1);
        });
        successor(&usual, &stalled).map(|found| found.second_claim.returned)
    };
    assert_eq!(claim_after("0 4711 annual report").unwrap(), ["0 4711 annual report"]);
    assert_eq!(claim_after("1"), None, "a count brings no job");
}

#[test]
fn an_epoch_does_not_make_a_successor_look_like_the_next_job() {
    let work = |script: &mut Script, worker: &str, job: &str| {
        script.sql(worker, CLAIM, 1);
        script.returns(job);
        script.wait(1);
        script.sql(worker, FINISH, 1);
    };
    let usual = run(&[], |script| {
        work(script, "a", "page=home epoch=1");
        work(script, "b", "page=news epoch=2");
        idle(script, &["a", "b"]);
    });
    let has_successor = |job: &'static str| {
        let stalled = run(&[], |script| {
            script.sql("a", CLAIM, 1);
            idle(script, &["b"]);
            work(script, "b", job);
        });
        successor(&usual, &stalled).is_some()
    };
    assert!(has_successor("epoch=2 page=home"));
    assert!(!has_successor("epoch=1 page=news"));
}

/// The ends of the further runs. The old attempt has left what the run ends with.
struct Ends {
    own: Arc<History>,
    twin: Arc<History>,
    references: Vec<Arc<History>>,
    is_destination: bool,
}

impl Experiment for Ends {
    /// The last call of `a` makes the change.
    fn until(&self, end_ns: u64) -> Option<Arc<History>> {
        let last = self.own.operations.iter().rfind(|call| &*call.host.name == "a")?;
        Some(Arc::clone(if end_ns < last.at_ns { &self.twin } else { &self.own }))
    }

    fn twin(&self) -> Option<Arc<History>> {
        Some(Arc::clone(&self.twin))
    }

    fn rehearsal(&self) -> Arc<History> {
        Arc::clone(&self.twin)
    }

    fn in_turn(&self, _: Turn) -> Option<Arc<History>> {
        None
    }

    fn references(&self) -> Vec<Arc<History>> {
        self.references.clone()
    }

    fn is_destination(&self, host: &str) -> bool {
        self.is_destination && host == "db"
    }

    fn reads(&self, role: &str) -> bool {
        role == "db"
    }

    fn compares(&self, _: &Collection) -> bool {
        true
    }
}

/// `b` has finished the job with the tables `twin`. `a` then resumes, and leaves `own`. A `;` separates tables.
fn verdict(references: [&str; 2], twin: &str, own: &str, is_destination: bool) -> &'static str {
    let ending = |tables: &str, late_rows: Option<usize>| {
        Arc::new(run(&tables.split("; ").collect::<Vec<_>>(), |script| {
            claim(script, "a", 1, 1);
            idle(script, &["b"]);
            claim(script, "b", 1, 2);
            finish(script, "b", 1, 1);
            idle(script, &["b"]);
            if let Some(rows) = late_rows {
                finish(script, "a", 1, rows);
            }
        }))
    };
    let references =
        references.map(|tables| Arc::new(usual(1, &tables.split("; ").collect::<Vec<_>>())));
    let ends = Ends {
        own: ending(own, Some(usize::from(own != twin))),
        twin: ending(twin, None),
        references: references.into(),
        is_destination,
    };
    judged(&ends)
}

/// The worker resumes where the twin ends.
fn judged(ends: &Ends) -> &'static str {
    let references = &ends.references;
    let scenes = Scenes {
        before: Arc::clone(&ends.twin),
        after: Arc::clone(&ends.own),
        end: Arc::clone(&ends.own),
        resumed_ns: ends.twin.end_ns() + 1,
        released_ns: None,
        now_s: 1_767_225_600,
    };
    let succession = successor(&references[0], &ends.twin).unwrap();
    match judge(&Jobs::of(&references[0]), &succession, &scenes, ends) {
        Ok(Verdict::Unchanged) => "holds",
        Ok(Verdict::Harmless(..)) => "note",
        Ok(Verdict::Broken(effect)) if effect.is_doubtful => "doubt",
        Ok(Verdict::Broken(_)) => "failure",
        Err(reason) => {
            assert!(matches!(reason, NotJudged::SharedChange), "{reason:?}");
            "not judged"
        }
    }
}

#[test]
fn a_late_write_fails_only_if_it_changes_the_result() {
    // A column, its values in two references, and then its values without and with the late write.
    for (column, values, expected) in [
        ("result", ["passed", "passed", "passed", "passed"], "holds"),
        ("result", ["passed", "passed", "passed", "incomplete"], "failure"),
        ("state", ["done", "done", "done", "failed"], "failure"),
        ("state", ["50", "50", "50", "60"], "failure"),
        ("result", ["passed", "passed", "passed", "NULL"], "failure"),
        (
            "output",
            [r#"{"attempt":1}"#, r#"{"attempt":1}"#, r#"{"attempt":2}"#, r#"{"attempt":1}"#],
            "failure",
        ),
        ("total", ["75", "75", "75", "110"], "failure"),
        ("receipt", ["r81x", "r07k", "r55q", "NULL"], "failure"),
        ("receipt", ["r81x", "r07k", "r55q", "unpaid"], "failure"),
        ("receipt", ["r81x", "r07k", "r55q", "r63z"], "note"),
        ("attempt", ["1", "1", "2", "1"], "note"),
        // The end of a lease, which the finish resets.
        ("state", ["0", "0", "0", "1767225663"], "note"),
        ("finisher", ["a", "a", "b", "a"], "note"),
        ("ended", ["1767225601", "1767225601", "1767225632", "1767225663"], "note"),
        ("version", ["2", "2", "2", "3"], "doubt"),
        ("error", ["NULL", "NULL", "NULL", "slow"], "doubt"),
    ] {
        let [first, second, twin, own] =
            values.map(|value| format!("jobs: id {column}, 1 {value}"));
        assert_eq!(verdict([&first, &second], &twin, &own, false), expected, "{column} {values:?}");
    }
}

#[test]
fn a_number_in_the_keys_of_a_queue_is_no_certain_result() {
    for (key, expected) in [("rq:worker:main", "doubt"), ("stock:main", "failure")] {
        let with_count = |mut history: History, count: &str| {
            let content = Content::Hash(vec![["sold".into(), count.to_owned().into()]]);
            let record = Record::of_key(&"db".into(), key, &content);
            history.state = Some(State::new(vec![record], 1_767_225_600, &[]));
            Arc::new(history)
        };
        let mut own = taken_over("passed", |script| {
            finish(script, "a", 1, 0);
            script.command("a", &format!("HINCRBY {key} sold 1"), 1);
        });
        send_commands_to_db(&mut own);
        let (own, twin) = (with_count(own, "9"), with_count(taken_over("passed", |_| {}), "8"));
        let reference = || with_count(usual(1, &["jobs: id result, 1 passed"]), "8");
        let references = vec![reference(), reference()];
        assert_eq!(judged(&Ends { own, twin, references, is_destination: false }), expected);
    }
}

#[test]
fn a_status_is_told_from_a_count_although_the_references_have_other_keys() {
    // A column, and its two values in the references, without the late write and with it.
    for (column, rows, expected) in [
        ("state", [[50, 50], [50, 50], [60, 50]], "failure"),
        ("state", [[50, 50], [50, 10], [60, 10]], "failure"),
        ("state", [[50, 10], [50, 50], [60, 50]], "failure"),
        ("attempt", [[1, 2], [2, 2], [1, 2]], "note"),
        ("attempt", [[2, 2], [2, 1], [1, 1]], "note"),
    ] {
        let table = |key: u8, [first, second]: [u8; 2]| {
            format!("jobs: id {column}, {key} {first}, {} {second}", key + 1)
        };
        let [usual, twin, own] = [table(7, rows[0]), table(1, rows[1]), table(1, rows[2])];
        assert_eq!(verdict([&usual; 2], &twin, &own, false), expected, "{column} {rows:?}");
    }
}

#[test]
fn a_status_moves_on_although_no_step_of_its_job_names_the_column() {
    let usual = run(&["jobs: id state, 7 50"], |script| {
        claim(script, "a", 1, 1);
        script.wait(1);
        script.sql("a", "CALL finish | 1 50", 1);
        idle(script, &["a", "b"]);
    });
    let [twin, own] = [(50, false), (60, true)].map(|(state, resumes)| {
        run(&[&format!("jobs: id state, 1 {state}")], |script| {
            claim(script, "a", 1, 1);
            idle(script, &["b"]);
            claim(script, "b", 1, 2);
            script.sql("b", "CALL finish | 1 50", 1);
            idle(script, &["b"]);
            if resumes {
                script.sql("a", "CALL finish | 1 60", 1);
            }
        })
    });
    let usual = Arc::new(usual);
    let references = vec![usual; 2];
    let ends = Ends { own: own.into(), twin: twin.into(), references, is_destination: false };
    assert_eq!(judged(&ends), "failure");
}

#[test]
fn the_number_of_a_worker_is_no_status_although_the_finish_resets_it() {
    // The number that the successor's claim assigns. The first claim and the late write assign 101.
    for (second, expected) in [(102, "note"), (101, "failure")] {
        let take = |script: &mut Script, worker: &str, slot: u8, attempt: u8| {
            script.sql(worker, &format!("UPDATE jobs SET slot = ? | slot={slot}"), 1);
            script.returns(&format!("id=1 attempt={attempt}"));
        };
        let wait = |script: &mut Script| {
            for _ in 0..6 {
                script.wait(5);
                script.sql("b", &format!("UPDATE jobs SET slot = ? | slot={second}"), 0);
            }
        };
        let usual = run(&["jobs: id slot, 1 0"], |script| {
            take(script, "a", 101, 1);
            finish(script, "a", 1, 1);
            wait(script);
        });
        let [twin, own] = [(0, false), (101, true)].map(|(slot, resumes)| {
            run(&[&format!("jobs: id slot, 1 {slot}")], |script| {
                take(script, "a", 101, 1);
                wait(script);
                take(script, "b", second, 2);
                finish(script, "b", 1, 1);
                wait(script);
                if resumes {
                    finish(script, "a", 1, 1);
                }
            })
        });
        let usual = Arc::new(usual);
        let references = vec![usual; 2];
        let ends = Ends { own: own.into(), twin: twin.into(), references, is_destination: false };
        assert_eq!(judged(&ends), expected, "{second}");
    }
}

/// `b` takes over and finishes the job of `a`. The run goes on with `sequel`, and ends with this `result`.
fn taken_over(result: &str, sequel: impl Fn(&mut Script)) -> History {
    run(&[&format!("jobs: id result, 1 {result}")], |script| {
        claim(script, "a", 1, 1);
        idle(script, &["b"]);
        claim(script, "b", 1, 2);
        finish(script, "b", 1, 1);
        idle(script, &["b"]);
        sequel(script);
    })
}

/// `a` resumes with a `late` statement, and the housekeeping of some host sends a `rival` one. Between them, they change
/// the job's result.
fn verdict_beside_rival(late: &str, [sender, rival]: [&str; 2]) -> &'static str {
    let mut own = taken_over("lost", |script| {
        finish(script, "a", 1, 0);
        script.sql(sender, rival, 1);
        script.sql("a", late, 1);
    });
    let mut usual = run(&["jobs: id result, 1 passed"], |script| {
        claim(script, "a", 1, 1);
        finish(script, "a", 1, 1);
        for _ in 0..4 {
            idle(script, &["a", "b"]);
            script.sql(sender, &format!("{rival} "), 1);
        }
    });
    // The worker's two threads may send the same statement, with another shape.
    let place = own.operations.len() - 2;
    own.operations[place].thread = Some(2);
    for call in usual.operations.iter_mut().filter(|call| call.sent == [format!("{rival} ")]) {
        Arc::make_mut(call.request.as_mut().unwrap()).shape.push_str("chore");
        own.operations[place].request.clone_from(&call.request);
        call.thread = Some(2);
    }
    let usual = Arc::new(usual);
    judged(&Ends {
        own: own.into(),
        twin: taken_over("passed", |_| {}).into(),
        references: vec![usual; 2],
        is_destination: false,
    })
}

#[test]
fn without_a_log_a_late_write_counts_if_it_can_have_made_the_change() {
    const SETS_RESULT: &str = "UPDATE jobs SET result = ? | id=1";
    const SETS_OTHER: &str = "UPDATE jobs SET seen = ? | id=1";
    // The run in which the worker never resumes has the calls of other hosts too, but not those of its own threads.
    for (late, rival, expected) in [
        ("CALL finish", ["web", "CALL list"], "failure"),
        ("CALL finish", ["web", SETS_RESULT], "failure"),
        ("CALL finish", ["a", SETS_OTHER], "failure"),
        ("CALL finish", ["a", "CALL check_in"], "doubt"),
        (SETS_RESULT, ["a", SETS_RESULT], "doubt"),
        // It may have a trigger.
        (SETS_OTHER, ["web", SETS_RESULT], "failure"),
        ("INSERT endings | 1", ["web", "CALL list"], "failure"),
        ("INSERT endings | 1", ["web", SETS_OTHER], "failure"),
    ] {
        assert_eq!(verdict_beside_rival(late, rival), expected, "{late}; {rival:?}");
    }
}

#[test]
fn a_row_that_another_host_may_have_changed_during_the_read_does_not_fail_a_destination() {
    const LATE: &str = "UPDATE jobs SET result = ? | result=lost id=1";
    for late in ["INSERT jobs | id=2", LATE] {
        let mut own = taken_over("lost", |script| {
            finish(script, "a", 1, 0);
            script.sql("a", late, 1);
            script.wait(1);
            script.sql("web", LATE, 1);
        });
        own.read_ns = Some(own.end_ns);
        own.end_ns = own.operations.last().unwrap().at_ns - 1;
        let ends = Ends {
            own: own.into(),
            twin: taken_over("passed", |_| {}).into(),
            // Without rows in a reference, only the rule of destinations can object.
            references: vec![usual(1, &["jobs: id result"]).into()],
            is_destination: true,
        };
        assert_eq!(judged(&ends), "not judged", "{late}");
    }
}

/// A script sends its commands to `cache`, but these experiments read only `db`.
fn send_commands_to_db(run: &mut History) {
    for call in run.operations.iter_mut().filter(|call| call.peer_name() == Some("cache")) {
        call.peer = Some(host("db"));
    }
}

/// `a` resumes with a `late` command of Redis, and the key `lock` is then gone. `web` may send a `chore` during the read.
fn verdict_on_lost_key(late: &str, chore: Option<&str>, ttl_ms: Option<u64>) -> &'static str {
    let with_keys = |mut run: History, keys: &[&str]| {
        let record = |key: &&str| {
            let record = Record::of_key(&"db".into(), key, &Content::String("held".into()));
            ttl_ms.into_iter().fold(record, Record::expiring)
        };
        run.state = Some(State::new(keys.iter().map(record).collect(), 1_767_225_600, &[]));
        Arc::new(run)
    };
    let mut own = taken_over("passed", |script| {
        finish(script, "a", 1, 0);
        script.command("a", late, 1);
        script.wait(1);
        if let Some(chore) = chore {
            script.command("web", chore, 1);
        }
    });
    send_commands_to_db(&mut own);
    if chore.is_some() {
        own.read_ns = Some(own.end_ns);
        own.end_ns = own.operations.last().unwrap().at_ns - 1;
    }
    judged(&Ends {
        own: with_keys(own, &[]),
        twin: with_keys(taken_over("passed", |_| {}), &["lock"]),
        // Without keys in a reference, only the rule of destinations can object.
        references: vec![with_keys(usual(1, &["jobs: id result, 1 passed"]), &[])],
        is_destination: true,
    })
}

#[test]
fn a_lost_key_may_have_expired_only_if_its_time_was_up() {
    const HOUR_MS: u64 = 3_600_000;
    for (late, ttl_ms, expected) in [
        ("DEL draft", 1, "holds"),
        ("EVAL release 1 lock", 1, "not judged"),
        ("EVAL purge 1 index", 1, "not judged"),
        ("DEL lock", HOUR_MS, "failure"),
        ("PEXPIRE lock 1", HOUR_MS, "failure"),
        ("EVAL purge 1 index", HOUR_MS, "failure"),
    ] {
        assert_eq!(verdict_on_lost_key(late, None, Some(ttl_ms)), expected, "{late}");
    }
}

#[test]
fn a_late_command_is_blamed_for_a_key_that_no_other_call_can_have_changed() {
    for (late, chore, expected) in [
        ("EVAL release 1 lock", None, "failure"),
        ("EVAL release 1 lock", Some("DEL draft"), "failure"),
        ("EVAL release 1 lock", Some("DEL lock"), "not judged"),
        ("DEL lock", Some("EVAL renew 0"), "not judged"),
        ("DEL draft", Some("DEL lock"), "holds"),
    ] {
        assert_eq!(verdict_on_lost_key(late, chore, None), expected, "{late}; {chore:?}");
    }
}

#[test]
fn an_added_row_is_weighed_by_what_the_references_and_the_twin_add() {
    // A table, and its rows in a reference, without the late write and with it.
    for (table, rows, expected) in [
        ("charges", [", 1 paid", ", 1 paid", ", 1 paid, 2 paid"], "failure"),
        ("job_log", [", 1 paid", ", 1 paid", ", 1 paid, 2 paid"], "doubt"),
        ("refunds", ["", "", ", 1 sent"], "doubt"),
        ("tries", [", 1 began", ", 1 began, 2 began", ", 1 began, 2 began, 3 began"], "note"),
        ("charges", [", 1 paid", ", 1 paid", ""], "failure"),
        ("results", [", 1 passed", ", 1 passed", ", 2 incomplete"], "failure"),
        ("results", [", 1 passed", ", 1 passed", ", 2 passed"], "note"),
    ] {
        let [usual, twin, own] = rows.map(|rows| format!("jobs: id, 1; {table}: id state{rows}"));
        assert_eq!(verdict([&usual; 2], &twin, &own, false), expected, "{table} {rows:?}");
    }
}

#[test]
fn a_destination_admits_not_even_bookkeeping() {
    let [usual, twin] = ["jobs: id attempt, 1 1", "jobs: id attempt, 1 2"];
    assert_eq!(verdict([usual; 2], twin, usual, true), "failure");
    assert_eq!(verdict([usual; 2], twin, twin, true), "holds");
}

#[test]
fn a_refused_worker_may_add_a_record_of_that_but_not_its_result() {
    let ending = |rows: &str, attempts: &[(&str, &str)]| {
        Arc::new(run(&[&format!("entries: id state{rows}")], |script| {
            claim(script, "a", 1, 1);
            for (place, (worker, state)) in attempts.iter().enumerate() {
                if *worker == "b" {
                    idle(script, &["b"]);
                    claim(script, "b", 1, 2);
                }
                finish(script, worker, 1, usize::from(place == 0));
                script.sql(worker, &format!("INSERT entries | state={state}"), 1);
                idle(script, if attempts[0].0 == "a" { &["a", "b"] } else { &["b"] });
            }
        }))
    };
    for (state, expected) in [("rejected", "holds"), ("paid", "failure")] {
        let ends = Ends {
            own: ending(&format!(", 1 paid, 2 {state}"), &[("b", "paid"), ("a", state)]),
            twin: ending(", 1 paid", &[("b", "paid")]),
            // Without rows in a reference, only the rule of destinations can object.
            references: vec![ending("", &[("a", "paid")])],
            is_destination: true,
        };
        assert_eq!(judged(&ends), expected, "{state}");
    }
}

#[test]
fn a_worker_stalls_within_a_transaction_that_has_only_added_rows_elsewhere() {
    for (first, count) in [("INSERT entries", 2), ("INSERT jobs", 1), ("UPDATE totals", 1)] {
        let mut usual = run(&[], |script| {
            claim(script, "a", 1, 1);
            script.sql("a", first, 1);
            finish(script, "a", 1, 1);
            idle(script, &["a", "b"]);
        });
        // Its cells are decoded while each statement still has a connection of its own.
        usual.cells();
        usual.operations[1].delivery.is_uncommitted = true;
        usual.operations[2].delivery.connection = usual.operations[1].delivery.connection;
        assert_eq!(Jobs::of(&usual).stalls()[0].len(), count, "{first}");
    }
}

#[test]
fn the_only_write_for_a_listed_item_asks_for_no_lease() {
    for (steps, expected) in [
        (&["state=done id=1"][..], false),
        (&["state=done id=1", "state=done id=2"], false),
        (&["state=busy id=1", "INSERT entries", "state=busy id=2"], true),
        (&["state=busy id=1", "state=done id=1", "state=busy id=2"], true),
        (&["state=busy id=1", "state=7 id=1", "state=busy id=2"], true),
    ] {
        let usual = saves_among_steps(steps);
        let jobs = Jobs::of(&usual);
        assert_eq!(jobs.has_write_after_request(jobs.stalls()[0][0]), expected, "{steps:?}");
    }
}
