//! Work that stops, silently or on record.

use crate::rules::finishes;
use crate::rules::stoppage::{self, Ending, Remedy};
use crate::testing::Link::{self, LosesRequest, Works};
use crate::testing::{Script, baseline, history};

const REPORT: &str = r#"POST /reports {"job":"job-71"}"#;
const CLAIM: &str = "UPDATE jobs SET state = running WHERE queued | job-71";

/// The remedy, and the labels of the last step that happened and of the first that did not.
type Stop = (Remedy, Option<String>, String);

fn judge(
    usual: impl Fn(&mut Script),
    run: impl FnOnce(&mut Script),
) -> Option<(Ending, Vec<Stop>)> {
    let baseline = baseline(&[], usual);
    let reference = &baseline.runs[0];
    let run = history(&[], run);
    let missing = finishes::missing(&run, reference, &baseline);
    let stoppage = stoppage::stoppage_of_effects(&run, reference, &missing, &baseline, &[]);
    let label = |index: usize| reference.operations[index].label().to_owned();
    let stops = stoppage
        .stops
        .iter()
        .map(|stop| (stop.remedy, stop.last_step.map(label), label(stop.missing_step)));
    (!missing.is_empty()).then(|| (stoppage.ending, stops.collect()))
}

#[expect(clippy::unnecessary_wraps, reason = "it is compared with the result of `judge`")]
fn silent(remedy: Remedy, last: Option<&str>, missing: &str) -> Option<(Ending, Vec<Stop>)> {
    Some((Ending::Silent, vec![(remedy, last.map(Into::into), missing.into())]))
}

fn is_recorded(result: Option<(Ending, Vec<Stop>)>) -> bool {
    result.is_some_and(|(ending, _)| matches!(ending, Ending::Recorded(_)))
}

/// A job is queued, the worker does `work`, and then it polls in vain.
fn queue(work: impl Fn(&mut Script)) -> impl Fn(&mut Script) {
    move |script| {
        script.request(r#"POST /jobs {"id":"job-71"}"#, Works, |script| {
            script.sql("web", "INSERT jobs | job-71", 1);
            ""
        });
        script.wait(1);
        work(script);
        for _ in 0..6 {
            script.wait(30);
            script.sql("worker", "UPDATE jobs SET state = running WHERE queued |", 0);
        }
    }
}

/// One attempt of the job, which ends in this state.
fn attempt(script: &mut Script, link: Link, state: &str) {
    script.sql("worker", CLAIM, 1);
    script.call("worker", REPORT, link);
    script.sql("worker", &format!("UPDATE jobs SET state | {state} job-71"), 1);
}

fn job(run: impl Fn(&mut Script)) -> Option<(Ending, Vec<Stop>)> {
    judge(queue(|script| attempt(script, Works, "done")), queue(run))
}

fn claim_and_die(script: &mut Script) {
    script.sql("worker", CLAIM, 1);
    script.kill("worker");
}

#[test]
fn a_job_that_stays_claimed_needs_a_claim_that_expires() {
    assert_eq!(
        job(claim_and_die),
        silent(Remedy::ExpiringClaim, Some("UPDATE jobs"), "POST /reports")
    );
    let reclaimed = job(|script| {
        claim_and_die(script);
        attempt(script, Works, "done");
    });
    assert_eq!(reclaimed, None);
}

#[test]
fn a_job_that_nobody_claims_is_reported_at_its_claim() {
    assert_eq!(job(|_| ()), silent(Remedy::ResumedPolling, Some("INSERT jobs"), "UPDATE jobs"));
}

#[test]
fn a_job_that_a_script_never_enqueued_needs_an_outbox() {
    let signalled = |is_enqueued: bool| {
        move |script: &mut Script| {
            script.redis("web", "HSET queue | version", 1);
            script.request(r#"POST /jobs {"id":"job-71"}"#, Works, |script| {
                script.sql("web", "UPDATE orders | job-71", 1);
                if is_enqueued {
                    script.redis_script("web", "EVALSHA add | job-71");
                } else {
                    script.kill("web");
                }
                ""
            });
            script.wait(1);
            if is_enqueued {
                script.redis("worker", "BZPOPMIN queue |", 1);
                script.call("worker", REPORT, Works);
            }
            for _ in 0..6 {
                script.wait(30);
                script.redis("worker", "BZPOPMIN queue |", 0);
            }
        }
    };
    assert_eq!(
        judge(signalled(true), signalled(false)),
        silent(Remedy::Outbox, Some("UPDATE orders"), "EVALSHA add")
    );
}

#[test]
fn a_failed_job_must_not_be_marked_as_done() {
    let done = job(|script| attempt(script, LosesRequest, "done"));
    assert_eq!(done, silent(Remedy::RaisedError, Some("UPDATE jobs"), "POST /reports"));
    assert!(is_recorded(job(|script| attempt(script, LosesRequest, "failed"))));
    assert!(is_recorded(job(|script| attempt(script, LosesRequest, "3"))));
}

#[test]
fn only_the_last_act_records_a_failure() {
    let after_a_retry = |last: fn(&mut Script)| {
        job(move |script| {
            attempt(script, LosesRequest, "queued");
            last(script);
        })
    };
    assert!(is_recorded(after_a_retry(|script| attempt(script, LosesRequest, "failed"))));
    assert!(!is_recorded(after_a_retry(|script| attempt(script, LosesRequest, "done"))));
    // A marker from the first attempt makes the second one skip the report.
    assert!(!is_recorded(after_a_retry(|script| script.sql("worker", CLAIM, 1))));
}

#[test]
fn a_reaper_records_a_failure_and_other_housekeeping_does_not() {
    let after_a_restart = |statement: &'static str, rows| {
        job(move |script| {
            claim_and_die(script);
            script.sql("worker", statement, rows);
        })
    };
    assert!(is_recorded(after_a_restart("UPDATE jobs SET state = failed WHERE running", 1)));
    assert!(!is_recorded(after_a_restart("UPDATE jobs SET state = failed WHERE running", 0)));
    assert!(!is_recorded(after_a_restart("DELETE workers WHERE stale", 1)));
}

#[test]
fn a_write_to_the_disk_after_an_error_may_be_a_record() {
    let result = job(|script| {
        attempt(script, LosesRequest, "done");
        script.sync("worker");
    });
    assert_eq!(result.unwrap().0, Ending::Unread("worker".into()));
}

fn pay(script: &mut Script, link: Link, handle: impl FnOnce(&mut Script)) {
    script.request("POST /pay", link, |script| {
        handle(script);
        ""
    });
}

#[test]
fn a_handler_returns_its_error_and_a_retry_needs_an_outbox() {
    let grant = |script: &mut Script, rows| script.sql("web", "UPDATE users", rows);
    let whole = |link| {
        move |script: &mut Script| {
            pay(script, Works, |script| {
                grant(script, 1);
                script.call("web", "POST /mails {}", link);
                script.call("web", "POST /texts {}", link);
            });
        }
    };
    // One cause is one failure.
    assert_eq!(
        judge(whole(Works), whole(LosesRequest)),
        silent(Remedy::ReturnError, Some("UPDATE users"), "POST /mails")
    );
    let skipped = judge(whole(Works), |script| {
        pay(script, Link::LosesResponse, |script| grant(script, 1));
        script.kill("web");
        pay(script, Works, |script| grant(script, 0));
    });
    assert_eq!(skipped, silent(Remedy::Outbox, Some("UPDATE users"), "POST /mails"));
}

fn sends<'a>(from: &'a str, requests: &'a [&str]) -> impl Fn(&mut Script) + 'a {
    move |script| requests.iter().for_each(|request| _ = script.call(from, request, Works))
}

#[test]
fn batches_digests_and_coalesced_updates_lose_nothing() {
    let is_missing =
        |usual: &[&str], run: &[&str]| judge(sends("job", usual), sends("job", run)).is_some();
    let batches = [r#"POST /mails {"to":["ann","bob"]}"#, r#"POST /mails {"to":["cy"]}"#];
    assert!(!is_missing(&batches, &[r#"POST /mails {"to":["ann","bob","cy"]}"#]));
    assert!(is_missing(&batches, &[r#"POST /mails {"to":["ann"]}"#, batches[1]]));
    let notes = [r#"POST /notes {"text":"ann joined"}"#, r#"POST /notes {"text":"bob joined"}"#];
    assert!(!is_missing(&notes, &[r#"POST /notes {"text":"ann and bob joined"}"#]));
    assert!(is_missing(&notes, &notes[..1]));
    let updates = [r#"PUT /rules/a {"to":"blue"}"#, r#"PUT /rules/a {"to":"green"}"#];
    assert!(!is_missing(&updates, &updates[1..]));
    assert!(is_missing(&updates, &[updates[0], updates[0]]));
}

#[test]
fn a_total_may_be_reported_in_fewer_parts() {
    let usual = [r#"POST /usage {"calls":10}"#, r#"POST /usage {"calls":23}"#];
    assert_eq!(judge(sends("job", &usual), sends("job", &[r#"POST /usage {"calls":33}"#])), None);
    assert!(judge(sends("job", &usual), sends("job", &usual[1..])).is_some());
}

#[test]
fn a_longer_list_hides_no_lost_item() {
    let usual = [r#"POST /mails {"to":["ann","bob"],"tags":["x","y","z"]}"#];
    let run = [r#"POST /mails {"to":["ann"],"tags":["x","y","z"]}"#];
    assert!(judge(sends("job", &usual), sends("job", &run)).is_some());
    assert_eq!(judge(sends("job", &usual), sends("job", &usual)), None);
}

#[test]
fn an_update_that_restores_a_value_is_owed() {
    let [on, off] = [r#"PATCH /lamps/a {"is":"on"}"#, r#"PATCH /lamps/a {"is":"off"}"#];
    let usual = [on, off, on];
    assert!(judge(sends("job", &usual), sends("job", &[on, off])).is_some());
    assert_eq!(judge(sends("job", &usual), sends("job", &[off, on])), None);
}

#[test]
fn a_handler_that_was_killed_has_no_error_to_return() {
    let usual = |script: &mut Script| {
        pay(script, Works, |script| {
            script.sql("web", "UPDATE users", 1);
            script.call("web", "POST /mails {}", Works);
        });
    };
    let delivered_again = judge(usual, |script| {
        pay(script, Works, |script| {
            script.sql("web", "UPDATE users", 1);
            script.kill("web");
            script.sql("web", "UPDATE users", 0);
        });
    });
    assert_eq!(delivered_again, silent(Remedy::Outbox, Some("UPDATE users"), "POST /mails"));
}

#[test]
fn a_client_owes_no_write_of_its_own() {
    assert_eq!(judge(sends("user", &[REPORT]), |_| ()), None);
    assert!(judge(sends("job", &[REPORT]), |_| ()).is_some());
}

#[test]
fn a_retry_may_return_the_recorded_failure() {
    let attempt = |script: &mut Script, link, state: &str| {
        script.sql("web", "SELECT orders", 1);
        script.call("web", "POST /charges {}", link);
        script.sql("web", &format!("UPDATE orders | {state}"), 1);
    };
    let retry_returns = |response| {
        judge(
            |script| pay(script, Works, |script| attempt(script, Works, "paid")),
            move |script| {
                pay(script, Link::LosesResponse, |script| attempt(script, LosesRequest, "failed"));
                script.request("POST /pay", Works, |script| {
                    script.sql("web", "SELECT orders", 1);
                    response
                });
            },
        )
    };
    assert!(is_recorded(retry_returns("failed")));
    assert!(!is_recorded(retry_returns("paid")));
}

#[test]
fn a_search_records_nothing() {
    let result = job(|script| {
        attempt(script, LosesRequest, "done");
        script.call("worker", "POST /reports/search {}", Works);
    });
    assert!(!is_recorded(result));
}

#[test]
fn a_requeue_records_nothing_if_the_job_is_delivered_again() {
    let poll = |script: &mut Script, job| {
        script.sql("worker", "EVAL jobs claim", 1);
        script.returns(job);
    };
    let worker = |work: &dyn Fn(&mut Script), script: &mut Script| {
        poll(script, "job-71 order-4711");
        work(script);
        for _ in 0..6 {
            script.wait(30);
            poll(script, "");
        }
    };
    let after_a_restart = |job| {
        let report = |script: &mut Script| _ = script.call("worker", REPORT, Works);
        let requeue = |script: &mut Script| {
            script.kill("worker");
            script.sql("worker", "EVAL jobs stalled", 1);
            poll(script, job);
        };
        judge(|script| worker(&report, script), |script| worker(&requeue, script))
    };
    assert!(!is_recorded(after_a_restart("job-71 order-4711")));
    assert!(is_recorded(after_a_restart("")));

    // Another job's attempt is not that of the redelivered one.
    let other_job = |script: &mut Script| {
        poll(script, "job-93 order-5822");
        script.call("worker", REPORT, Works);
    };
    let both = |script: &mut Script| {
        script.call("worker", REPORT, Works);
        other_job(script);
    };
    let requeue = |script: &mut Script| {
        script.kill("worker");
        script.sql("worker", "EVAL jobs stalled", 1);
        other_job(script);
        poll(script, "job-71 order-4711");
    };
    let result = judge(|script| worker(&both, script), |script| worker(&requeue, script));
    assert_eq!(result.unwrap().0, Ending::Silent);
}

/// Two jobs are queued in Redis. The worker does `work`, and then polls in vain.
fn two_jobs(work: impl Fn(&mut Script)) -> impl Fn(&mut Script) {
    move |script| {
        for job in ["ann", "bob"] {
            script.request(&format!("POST /jobs {job}"), Works, |script| {
                script.redis("web", &format!("LPUSH jobs | {job}"), 1);
                ""
            });
        }
        script.wait(1);
        work(script);
        for _ in 0..6 {
            script.wait(30);
            script.redis("worker", "RPOP jobs", 0);
        }
    }
}

fn pop(script: &mut Script, job: &'static str) {
    script.redis("worker", "RPOP jobs", 1);
    script.returns(job);
}

fn charge(script: &mut Script, job: &'static str) {
    pop(script, job);
    script.call("worker", &format!(r#"POST /charges {{"to":"{job}"}}"#), Works);
}

#[test]
fn in_a_shared_queue_only_a_write_about_the_lost_job_is_a_record() {
    let after_losing_ann = |then: fn(&mut Script)| {
        let usual =
            two_jobs(|script| ["ann", "bob"].into_iter().for_each(|job| charge(script, job)));
        judge(
            usual,
            two_jobs(move |script| {
                pop(script, "ann");
                script.kill("worker");
                then(script);
            }),
        )
    };
    let reconnects = after_losing_ann(|script| {
        script.redis("worker", "SREM jobs | binding", 1);
        charge(script, "bob");
    });
    assert_eq!(reconnects, silent(Remedy::LateAcknowledgement, Some("RPOP jobs"), "POST /charges"));
    assert!(!is_recorded(after_losing_ann(|script| {
        script.redis("worker", "RPUSH jobs | bob redelivered", 1);
        charge(script, "bob");
        script.redis("worker", "SET results | bob redelivered", 1);
    })));
    assert!(is_recorded(after_losing_ann(|script| {
        charge(script, "bob");
        script.redis("worker", "LPUSH dead | ann", 1);
    })));
}

#[test]
fn the_call_of_another_job_is_no_retry() {
    let parcels = |first_link| {
        move |script: &mut Script| {
            for (parcel, link) in [("mug", first_link), ("hat", Works)] {
                script.request(&format!("POST /parcels {parcel}"), Works, |script| {
                    script.call("web", &format!(r#"POST /labels {{"parcel":"{parcel}"}}"#), link);
                    script.sync("web");
                    ""
                });
            }
        }
    };
    let (ending, _) = judge(parcels(Works), parcels(LosesRequest)).unwrap();
    assert_eq!(ending, Ending::Unread("web".into()));
}
