//! The owners of effects that name no work.

use super::Owner;
use crate::History;
use crate::testing::Link::{LosesResponse, Works};
use crate::testing::{Script, run};

const CLAIM: &str = "UPDATE jobs SET state WHERE queued |";

/// Two equal requests add the jobs 1 and 2. The worker does `work`, and then polls in vain.
fn two_jobs(work: impl Fn(&mut Script)) -> History {
    run(&["jobs: id state"], |script| {
        for id in ["id=1", "id=2"] {
            script.request("POST /jobs", Works, |script| {
                script.sql("web", "INSERT jobs | queued", 1);
                script.returns(id);
                ""
            });
        }
        work(script);
        for _ in 0..6 {
            script.wait(30);
            script.sql("worker", CLAIM, 0);
        }
    })
}

fn claim(script: &mut Script, id: &str) {
    script.sql("worker", CLAIM, 1);
    script.returns(id);
}

fn mail(script: &mut Script) {
    script.call("worker", "POST /mails {}", Works);
}

fn owners(run: &History) -> Vec<Owner> {
    run.writes.iter().map(|write| run.works().owners[write.call.unwrap()].clone()).collect()
}

fn known(work: usize) -> Owner {
    Owner::Known([work].into())
}

#[test]
fn an_effect_belongs_to_the_request_whose_row_was_claimed() {
    let run = two_jobs(|script| {
        for id in ["id=2", "id=1"] {
            claim(script, id);
            mail(script);
        }
    });
    assert_eq!(owners(&run), [known(1), known(0)]);
}

#[test]
fn only_threads_tell_interleaved_jobs_apart() {
    let interleaved = || {
        two_jobs(|script| {
            claim(script, "id=1");
            claim(script, "id=2");
            mail(script);
            mail(script);
            script.sql("worker", "DELETE jobs | id=1", 1);
            script.sql("worker", "DELETE jobs | id=2", 1);
        })
    };
    assert_eq!(owners(&interleaved()), vec![Owner::Guessed([0, 1].into()); 2]);
    let mut run = interleaved();
    for (call, thread) in run.operations.iter_mut().zip([1, 2].into_iter().cycle()) {
        call.thread = Some(thread);
    }
    assert_eq!(owners(&run), [known(0), known(1)]);
}

#[test]
fn a_claim_ends_with_its_process() {
    let run = two_jobs(|script| {
        claim(script, "id=1");
        script.kill("worker");
        mail(script);
    });
    assert_eq!(owners(&run)[0].known(), None);
}

#[test]
fn the_attempts_at_a_request_are_one_work() {
    let run = run(&[], |script| {
        for link in [LosesResponse, Works, Works] {
            script.request("POST /orders mug", link, |script| {
                script.call("web", "POST /mails {}", Works);
                ""
            });
        }
    });
    assert_eq!(owners(&run), [0, 0, 1].map(known));
}
