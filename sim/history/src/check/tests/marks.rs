//! The jobs of MCP calls, whose only ids are their marks, and the doubts of an inspection.

use std::sync::Arc;

use holdover_standin::Route;

use super::{Literal, final_verdict, verdict};
use crate::History;
use crate::check::{Driver, Setup, Stage};
use crate::testing::Link::{self, LosesRequest, LosesResponse, Works};
use crate::testing::{Script, history};

fn enqueue(script: &mut Script, call: usize, request_id: usize, link: Link) {
    let request = format!(r#"POST /mcp {{"id":{request_id},"to":"agent-1-{call}"}}"#);
    script.request(&request, link, |script| {
        script.redis("web", &format!("RPUSH jobs | agent-1-{call}"), 1);
        ""
    });
}

/// Each job has the fate of its mail, if it sends one. It records a failure that it sees.
fn jobs(mails: [Option<Link>; 2]) -> Arc<History> {
    Arc::new(history(&[], |script| {
        for call in [1, 2] {
            enqueue(script, call, call, Works);
        }
        for (call, link) in (1..).zip(mails) {
            script.redis("worker", "LPOP jobs", 1);
            script.returns(&format!("agent-1-{call}"));
            let Some(link) = link else { continue };
            script.call("worker", &format!(r#"POST /mails {{"to":"agent-1-{call}"}}"#), link);
            if link != Works {
                script.redis("worker", &format!("SADD dead | agent-1-{call}"), 1);
            }
        }
    }))
}

#[test]
fn a_missing_write_fails_only_if_no_job_has_recorded_a_failure() {
    let usual = jobs([Some(Works); 2]);
    let verdicts =
        [[Some(LosesRequest), Some(Works)], [Some(LosesResponse), None], [Some(Works), None]]
            .map(|mails| final_verdict(&Literal::new(&usual, &[&jobs(mails)])));
    assert_eq!(verdicts, ["review", "review", "fails: work-finishes"]);
}

#[test]
fn a_retry_with_another_request_id_is_the_same_work() {
    let work_count = |second_call| {
        let run = history(&[], |script| {
            enqueue(script, 1, 7, LosesResponse);
            enqueue(script, second_call, 8, Works);
        });
        run.works().all.len()
    };
    assert_eq!([1, 2].map(work_count), [1, 2]);
}

#[test]
fn an_inspection_asks_after_a_fault_until_the_user_has_answered() {
    let declared = [Route::new("POST /mails").unwrap().effect(true)];
    for (routes, known, has_faults, expected) in [
        (&[][..], None, true, "asks: done-once"),
        (&[], Some("done-once"), true, ""),
        (&declared, None, true, "fails: done-once"),
        (&declared, None, false, ""),
    ] {
        let own = Arc::new(history(routes, |script| {
            script.call("web", "POST /mails {}", Works);
        }));
        let mut run = Literal::new(&own, &[&own]);
        run.outputs = vec![Ok("done-once?")];
        run.known.extend(known);
        run.status.has_faults = has_faults;
        let mut driver = Driver::new(Setup { has_inspections: true, ..Setup::default() });
        assert_eq!(verdict(&mut driver, Stage::Inspection, &run), expected);
        assert!(run.waits.take().is_empty());
    }
}
