//! The same request counts once, for each sender of its repetition and in each kind of state.

use std::sync::Arc;

use super::records::ending;
use super::{Literal, verdict, with_row};
use crate::check::{DefaultRule, Driver, Reference, Setup, Stage};
use crate::rules::copies::second_requests;
use crate::testing::Link::{self, LosesRequest, LosesResponse, Works};
use crate::testing::{Script, history};
use crate::{Bound, History};

const PUT: &str = r#"PUT /grants/ann {"cents":30}"#;
const DELETE: &str = r#"DELETE /holds/ann {"cents":30}"#;
const KEYED: &str = r#"POST /grants/ann {"cents":30,"idempotency_key":"first"}"#;
const KEYLESS: &str = r#"POST /grants/ann {"cents":30}"#;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Sender {
    Client,
    Proxy,
    Holdover,
}

/// The place in which a handler adds 30.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Place {
    Effect,
    Row,
    /// A key, a file or a read, with `N` for the sum.
    Record(&'static str),
}

const STORES: [Place; 4] = [
    Place::Row,
    Place::Record("account:ann=N"),
    Place::Record(r#"/data/ann.json={"cents":N}"#),
    Place::Record(r#"GET /a={"cents":N}"#),
];

/// A request and any repetition of it, of which the first `count` to arrive do the work.
fn attempts(
    request: &str,
    place: Place,
    link: Link,
    sender: Option<Sender>,
    count: usize,
) -> Arc<History> {
    let mut remaining = count;
    let mut handle = |script: &mut Script| {
        if remaining > 0 {
            remaining -= 1;
            match place {
                Place::Effect => _ = script.call("web", r#"POST /charges {"cents":30}"#, Works),
                Place::Row => script.sql("web", "UPDATE users SET cents | 30", 1),
                Place::Record(_) => script.redis("web", "INCRBY account | 30", 1),
            }
        }
        "200"
    };
    let write = |script: &mut Script| {
        script.request(request, link, &mut handle);
        match sender {
            Some(Sender::Client) => script.request(request, Works, handle),
            Some(Sender::Proxy) => script.copy(request, handle),
            Some(Sender::Holdover) => script.retry(request, handle),
            None => {}
        }
    };
    let sum = (100 + 30 * count).to_string();
    match place {
        Place::Effect => with_row("cents", "100", write),
        Place::Row => with_row("cents", &sum, write),
        Place::Record(record) => ending(&record.replace('N', &sum), write),
    }
}

/// The verdict on a server that does the work `count` times for two attempts, also without faults.
fn judged(request: &str, place: Place, sender: Sender, count: usize) -> String {
    let history = |link, sender, count| attempts(request, place, link, sender, count);
    let link = if sender == Sender::Proxy { Works } else { LosesResponse };
    let own = history(link, Some(sender), count);
    let stage = match (place, sender) {
        (Place::Record(_), _) => Stage::State,
        (_, Sender::Holdover) => Stage::Retry,
        (Place::Row, _) => Stage::Work,
        (Place::Effect, _) => Stage::Effects,
    };
    let mut run = Literal::new(&history(Works, None, 1), &[&own]);
    if stage == Stage::Retry {
        run.histories.insert(0, history(link, None, 1));
    }
    let least = history(LosesRequest, None, 0);
    let late = history(LosesRequest, Some(sender), 1);
    let twice = history(Works, Some(sender), count);
    run.other = Some(Box::new(move |reference| {
        let chosen = match reference {
            Reference::SameRequests { bound: Bound::Least, .. } => &least,
            Reference::Retried { plain, .. } if Arc::ptr_eq(plain, &least) => &late,
            Reference::Retried { .. } | Reference::WithCopy { .. } => &twice,
            _ => return None,
        };
        Some(Some(Arc::clone(chosen)))
    }));
    let setup = Setup {
        stand_in_rules: DefaultRule::ALL.into(),
        has_stores: true,
        has_retries: true,
        has_state: true,
        ..Setup::default()
    };
    verdict(&mut Driver::new(setup), stage, &run)
}

#[test]
fn a_put_a_delete_and_a_keyed_request_count_once() {
    for place in STORES.into_iter().chain([Place::Effect]) {
        let failure =
            if place == Place::Effect { "fails: effect-once" } else { "fails: same-data" };
        for sender in [Sender::Client, Sender::Proxy, Sender::Holdover] {
            for request in [KEYED, PUT, DELETE] {
                let verdicts = [1, 2].map(|count| judged(request, place, sender, count));
                assert_eq!(verdicts, ["", failure], "{request} by {sender:?} in {place:?}");
            }
        }
    }
}

#[test]
fn the_copy_of_a_post_without_a_key_may_be_stored_twice() {
    for place in STORES {
        for sender in [Sender::Proxy, Sender::Holdover] {
            assert_eq!(judged(KEYLESS, place, sender, 2), "", "{sender:?} in {place:?}");
        }
    }
}

#[test]
fn after_another_write_only_a_key_makes_it_the_same_request() {
    let is_second = |request: &str, between: &str, link: Link| {
        let run = history(&[], |script| {
            script.request("POST /users ann", Works, |_| "");
            script.request(request, Works, |_| "");
            script.request(between, link, |_| "");
            script.copy(request, |_| "200");
            script.request("POST /users bob", Works, |_| "");
        });
        !second_requests(&run).is_empty()
    };
    assert!(is_second(PUT, "POST /checkout", Works));
    assert!(!is_second(PUT, "POST /checkout", LosesRequest));
    assert!(!is_second(PUT, "GET /grants", Works));
    assert!(!is_second(KEYED, "POST /checkout", Works));
    assert!(is_second("PUT /order [1,2]", "PUT /order [2,1]", Works));
}

/// When a repetition of the `PUT` arrives.
#[derive(Clone, Copy, PartialEq)]
enum Repeated {
    Never,
    AtOnce,
    AfterOtherWrite,
}

/// The verdict on a `PUT` that is repeated after a `POST`. Each changes a number as its function says.
fn judged_after_write(
    place: Place,
    sender: Sender,
    put: fn(u32) -> u32,
    post: fn(u32) -> u32,
) -> String {
    let history = |link, repeated| {
        let write = |script: &mut Script, verb: &str| match place {
            Place::Record(_) => script.redis("web", &format!("{verb} account | 30"), 1),
            _ => script.sql("web", &format!("UPDATE users SET cents WHERE {verb} | 30"), 1),
        };
        let mut sum = if link == LosesRequest { 100 } else { put(100) };
        sum = match repeated {
            Repeated::Never => post(sum),
            Repeated::AtOnce => post(put(sum)),
            Repeated::AfterOtherWrite => put(post(sum)),
        };
        let steps = |script: &mut Script| {
            let handle = |script: &mut Script| {
                write(script, "GRANT");
                "200"
            };
            script.request(PUT, link, handle);
            if repeated == Repeated::AtOnce {
                script.copy(PUT, handle);
            }
            script.request("POST /checkout", Works, |script| {
                write(script, "SPEND");
                ""
            });
            match (repeated, sender) {
                (Repeated::AfterOtherWrite, Sender::Proxy) => script.copy(PUT, handle),
                (Repeated::AfterOtherWrite, _) => script.retry(PUT, handle),
                _ => {}
            }
        };
        match place {
            Place::Record(record) => ending(&record.replace('N', &sum.to_string()), steps),
            _ => with_row("cents", &sum.to_string(), steps),
        }
    };
    let link = if sender == Sender::Proxy { Works } else { LosesResponse };
    let mut run = Literal::new(
        &history(Works, Repeated::Never),
        &[&history(link, Repeated::AfterOtherWrite)],
    );
    let stage = match (place, sender) {
        (Place::Record(_), _) => Stage::State,
        (_, Sender::Holdover) => Stage::Retry,
        _ => Stage::Work,
    };
    if stage == Stage::Retry {
        run.histories.insert(0, history(link, Repeated::Never));
    }
    let least = history(LosesRequest, Repeated::Never);
    let late = history(LosesRequest, Repeated::AfterOtherWrite);
    let twice = history(Works, Repeated::AfterOtherWrite);
    let adjacent = history(Works, Repeated::AtOnce);
    run.other = Some(Box::new(move |reference| {
        let chosen = match reference {
            Reference::SameRequests { bound: Bound::Least, .. } => &least,
            Reference::Retried { plain, .. } if Arc::ptr_eq(plain, &least) => &late,
            Reference::Retried { .. } => &twice,
            Reference::WithCopy { .. } => &adjacent,
            _ => return None,
        };
        Some(Some(Arc::clone(chosen)))
    }));
    let setup = Setup { has_stores: true, has_retries: true, has_state: true, ..Setup::default() };
    verdict(&mut Driver::new(setup), stage, &run)
}

#[test]
fn a_put_counts_once_if_the_write_between_its_attempts_makes_no_difference() {
    for place in STORES {
        for sender in [Sender::Proxy, Sender::Holdover] {
            let verdict = judged_after_write(place, sender, |sum| sum + 30, |sum| sum + 7);
            assert_eq!(verdict, "fails: same-data", "{sender:?} in {place:?}");
            let verdict = judged_after_write(place, sender, |sum| sum.max(130), |sum| sum + 7);
            assert_eq!(verdict, "", "{sender:?} in {place:?}");
        }
    }
}

#[test]
fn a_put_may_restore_what_a_write_between_its_attempts_has_removed() {
    for place in STORES {
        assert_eq!(judged_after_write(place, Sender::Holdover, |_| 130, |_| 20), "", "{place:?}");
    }
}
