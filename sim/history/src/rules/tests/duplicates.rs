//! Duplicates that fault-free runs have too.

use std::sync::Arc;

use crate::rules::{duplicates, once};
use crate::testing::Link::Works;
use crate::testing::history;
use crate::{Baseline, History};

/// Some equal requests, and then an equal message from each sender, `gap_s` apart. The run lasts another minute.
fn reminders(request_count: usize, senders: &[&str], gap_s: u64) -> Arc<History> {
    Arc::new(history(&[], |script| {
        for _ in 0..request_count {
            script.request("POST /reminders ann", Works, |_| "");
        }
        for sender in senders {
            script.wait(gap_s);
            script.call(sender, r#"POST /messages {"to":"ann"}"#, Works);
        }
        script.wait(60);
    }))
}

/// Whether each violation is a doubt.
fn judge<const N: usize>(run: &History, usual: [&Arc<History>; N]) -> Vec<bool> {
    let baseline = Baseline::learn(usual.map(Arc::clone).into());
    duplicates::violations(run, &baseline).iter().map(|one| one.doubt.is_some()).collect()
}

#[test]
fn a_duplicate_in_some_fault_free_runs_fails_and_leaves_the_rule_on() {
    let single = reminders(1, &["left"], 0);
    let double = reminders(1, &["left", "right"], 0);
    assert_eq!(judge(&double, [&single, &double]), [false]);
    assert_eq!(judge(&single, [&single, &double]), [false; 0]);
    assert!(once::applies(&single, &Baseline::learn(vec![Arc::clone(&single), double])));
}

#[test]
fn two_hosts_that_always_make_an_effect_raise_a_doubt() {
    let both = reminders(1, &["left", "right"], 0);
    assert_eq!(judge(&both, [&both; 2]), [true]);
    let one_host = reminders(1, &["left", "left"], 0);
    assert_eq!(judge(&one_host, [&one_host; 2]), [false; 0]);
}

#[test]
fn equal_requests_and_periodic_writes_are_no_duplicates() {
    let single = reminders(1, &["left"], 0);
    let two_requests = reminders(2, &["left", "right"], 0);
    assert_eq!(judge(&two_requests, [&single, &two_requests]), [false; 0]);
    assert_eq!(judge(&two_requests, [&two_requests; 2]), [false; 0]);
    let periodic = reminders(1, &["left", "left"], 61);
    assert_eq!(judge(&periodic, [&single, &periodic]), [false; 0]);
}

#[test]
fn a_request_accounts_for_only_one_effect_with_a_servers_id() {
    let shipments = |parcels: &[u32]| {
        Arc::new(history(&[], |script| {
            for item in ["mug", "pen"] {
                script.request(&format!("POST /orders {item}"), Works, |_| "");
            }
            for parcel in parcels {
                script.call("left", &format!(r#"POST /shipments {{"parcel":{parcel}}}"#), Works);
            }
            script.wait(60);
        }))
    };
    let [single, double] = [&[530, 548][..], &[530, 530, 548]].map(shipments);
    assert_eq!(judge(&double, [&single, &double]), [false]);
}

#[test]
fn a_handler_may_poll_by_post() {
    let [single, double] = [1, 2].map(|count| {
        Arc::new(history(&[], |script| {
            script.request("POST /exports ann", Works, |script| {
                for _ in 0..count {
                    script.call("web", r#"POST /progress {"of":"ann"}"#, Works);
                }
                ""
            });
            script.wait(60);
        }))
    });
    assert_eq!(judge(&double, [&single, &double]), [false; 0]);
}

#[test]
fn a_reference_that_misses_a_scheduled_job_does_not_turn_the_rule_off() {
    let senders = ["left", "right", "left"];
    let [missed, single, double, triple] =
        [0, 1, 2, 3].map(|count| reminders(1, &senders[..count], 0));
    assert_eq!(judge(&double, [&double, &missed, &double]), [true]);
    assert_eq!(judge(&double, [&missed, &single, &double]), [false]);
    assert_eq!(judge(&single, [&single, &missed, &single]), [false; 0]);
    // Only the longest run has the replicas' first heartbeats.
    assert_eq!(judge(&double, [&missed, &missed, &double]), [false; 0]);
    let baseline = Baseline::learn([&double, &missed, &double].map(Arc::clone).into());
    assert!(once::applies(&double, &baseline));
    assert!(once::violations(&double, &baseline).is_empty());
    assert!(!once::violations(&triple, &baseline).is_empty());
}
