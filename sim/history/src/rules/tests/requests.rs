//! The requests that a reference must not receive.

use crate::testing::Link::{self, LosesRequest, LosesResponse, Works};
use crate::testing::{Script, baseline, history};
use crate::{Alignment, Bound};

const PAID: &str = r#"{"status":"paid"}"#;

fn order(script: &mut Script, number: u32, link: Link, response: &'static str) {
    script.request(&format!(r#"POST /orders {{"order":{number}}}"#), link, |_| response);
}

/// Which of three orders each reference is denied, if the run has one.
fn denied(run: impl FnOnce(&mut Script)) -> Option<[Vec<bool>; 2]> {
    let baseline =
        baseline(&[], |script| (1..=3).for_each(|number| order(script, number, Works, PAID)));
    let alignment = Alignment::of(&history(&[], run), &baseline.runs[0], &baseline);
    let denied = |bound| alignment.denials(bound).map(|(_, is_denied)| is_denied).collect();
    alignment.is_covered(Bound::Most).then(|| [Bound::Least, Bound::Most].map(denied))
}

#[test]
fn a_failed_request_is_in_one_reference_and_an_unsent_one_in_neither() {
    let found = denied(|script| {
        order(script, 1, Works, PAID);
        order(script, 2, LosesResponse, PAID);
    });
    assert_eq!(found, Some([vec![false, true, true], vec![false, false, true]]));
}

#[test]
fn requests_match_by_their_values() {
    let found = denied(|script| {
        order(script, 1, LosesRequest, PAID);
        order(script, 3, Works, PAID);
        order(script, 3, Works, PAID);
    });
    assert_eq!(found, Some([vec![true, true, false], vec![false, true, false]]));
}

#[test]
fn the_next_request_shows_which_test_has_sent_one_of_two_equal_requests() {
    const DRAFT: (&str, Link) = ("POST /drafts", Works);
    const LOST: (&str, Link) = ("POST /drafts", LosesRequest);
    const DISCARD: (&str, Link) = ("POST /actions discard", Works);
    const ISSUE: (&str, Link) = ("POST /actions issue", Works);
    let send = |steps: &'static [(&str, Link)]| {
        move |script: &mut Script| {
            for (request, link) in steps {
                script.request(request, *link, |_| PAID);
            }
        }
    };
    let baseline = baseline(&[], send(&[DRAFT, DISCARD, DRAFT, ISSUE]));
    let denied = |steps| -> Vec<_> {
        let alignment = Alignment::of(&history(&[], send(steps)), &baseline.runs[0], &baseline);
        alignment.denials(Bound::Least).map(|(_, is_denied)| is_denied).collect()
    };
    assert_eq!(denied(&[LOST, DRAFT, ISSUE]), [true, true, false, false]);
    assert_eq!(denied(&[LOST, DRAFT, DISCARD]), [false, false, true, true]);
    assert_eq!(denied(&[DRAFT, LOST]), [false, true, true, true]);
}

#[test]
fn another_response_is_an_acknowledgement_only_for_a_retry() {
    let run = |is_retry: bool| {
        denied(move |script| {
            if is_retry {
                order(script, 1, LosesResponse, PAID);
            }
            order(script, 1, Works, r#"{"status":"other"}"#);
            order(script, 2, Works, PAID);
            order(script, 3, Works, PAID);
        })
    };
    assert_eq!(run(true), Some([vec![false; 3], vec![false; 3]]));
    assert_eq!(run(false), Some([vec![true, false, false], vec![false; 3]]));
}

#[test]
fn a_response_that_lacks_only_the_data_of_an_overlapping_request_is_an_acknowledgement() {
    let edits = |overlaps: bool, response: &'static str| {
        move |script: &mut Script| {
            let second =
                |script: &mut Script| script.request("PATCH /address leeds", Works, |_| response);
            script.request("PATCH /profile chemist", Works, |script| {
                if overlaps {
                    second(script);
                }
                "chemist unset"
            });
            if !overlaps {
                second(script);
            }
        }
    };
    let baseline = baseline(&[], edits(false, "chemist leeds"));
    let uncertain_count = |overlaps, response| {
        let run = history(&[], edits(overlaps, response));
        Alignment::of(&run, &baseline.runs[0], &baseline).uncertain_count()
    };
    assert_eq!(uncertain_count(true, "unset leeds"), 0);
    assert_eq!(uncertain_count(true, "chemist unset"), 1);
    assert_eq!(uncertain_count(true, "busy leeds"), 1);
    assert_eq!(uncertain_count(false, "leeds"), 1);
}

#[test]
fn a_request_that_no_fault_free_run_makes_has_no_reference() {
    let found = denied(|script| {
        order(script, 1, Works, PAID);
        script.request("POST /orders/1/cancel", Works, |_| "");
    });
    assert_eq!(found, None);
}

#[test]
fn a_read_is_a_request_if_it_makes_the_server_write() {
    let baseline = baseline(&[], |script| {
        script.request("GET /status", Works, |_| "");
        script.request("GET /confirm", Works, |script| {
            script.call("web", "POST /mails {}", Works);
            ""
        });
    });
    let alignment = Alignment::of(&history(&[], |_| ()), &baseline.runs[0], &baseline);
    assert_eq!(alignment.denials(Bound::Most).collect::<Vec<_>>(), [(1, true)]);
}

#[test]
fn a_retry_after_a_reported_failure_is_an_acknowledgement() {
    let found = denied(|script| {
        order(script, 1, Works, r#"{"status":"busy"}"#);
        (1..=3).for_each(|number| order(script, number, Works, PAID));
    });
    assert_eq!(found, Some([vec![false; 3], vec![false; 3]]));
}

#[test]
fn a_run_without_a_client_write_that_a_server_reacts_to_has_no_reference() {
    let baseline = baseline(&[], |script| {
        script.call("user", "POST /tickets {}", Works);
        script.call("worker", "POST /replies {}", Works);
    });
    let is_covered = |link| {
        let run = history(&[], |script| _ = script.call("user", "POST /tickets {}", link));
        Alignment::of(&run, &baseline.runs[0], &baseline).is_covered(Bound::Most)
    };
    assert!(is_covered(Works) && !is_covered(LosesRequest));
}

#[test]
fn a_buyer_without_a_url_has_a_reference_only_if_the_request_failed() {
    let baseline = baseline(&[], |script| order(script, 1, Works, PAID));
    let is_covered = |link| {
        let mut run = history(&[], |script| order(script, 1, link, PAID));
        run.waiting_buyers.push("stripe".into());
        Alignment::of(&run, &baseline.runs[0], &baseline).is_covered(Bound::Most)
    };
    assert!(is_covered(LosesResponse) && !is_covered(Works));
}
