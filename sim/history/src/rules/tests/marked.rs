//! Workloads whose calls have marks. Here the mark of call 1 is `c1`.

use std::collections::BTreeSet;

use holdover_standin::{Fate, words};

use crate::History;
use crate::rules::marked::{Call, Comparison, Experiments, Mark, shared_keys};
use crate::rules::{Breach, Doubt};
use crate::testing::Link::{LosesResponse, Works};
use crate::testing::history;

impl Mark for usize {
    fn all_in(text: &str) -> BTreeSet<Self> {
        words::tokens(text).filter_map(|word| word.strip_prefix('c')?.parse().ok()).collect()
    }
}

/// `{id}` stands for the id that the previous request was issued. A request that ends in `?` loses its response.
fn sent(requests: &[&str]) -> History {
    history(&[], |script| {
        let mut issued = 0;
        for request in requests {
            let request = request.replace("{id}", &issued.to_string());
            let link = if request.ends_with('?') { LosesResponse } else { Works };
            issued = script.call("adapter", request.trim_end_matches('?'), link).unwrap_or(0);
        }
    })
}

/// Successful calls of one client, each with its requests in the reference.
fn calls(usual: &[&[&str]]) -> Vec<Call<usize>> {
    let mut writes = sent(&usual.concat()).writes.into_iter();
    let all = (1..).zip(usual).map(|(mark, requests)| Call {
        mark,
        client: 1,
        arguments: [mark].into(),
        values: BTreeSet::new(),
        is_deferred: false,
        predecessors: (1..mark).collect(),
        started_ns: 0,
        attempts: 1,
        has_succeeded: true,
        usually_succeeds: true,
        usual_writes: writes.by_ref().take(requests.len()).collect(),
    });
    all.collect()
}

/// Like [`calls`], but the first one has failed in the run.
fn with_failure(usual: &[&[&str]]) -> Vec<Call<usize>> {
    let mut calls = calls(usual);
    calls[0].has_succeeded = false;
    calls
}

/// Like [`calls`], with their marks.
fn course(usual: &[(usize, &[&str])]) -> Vec<Call<usize>> {
    let (marks, requests): (Vec<_>, Vec<_>) = usual.iter().copied().unzip();
    let all = calls(&requests).into_iter().zip(marks);
    all.map(|(call, mark)| Call { mark, arguments: [mark].into(), ..call }).collect()
}

/// All references that can be made. The first has every call.
struct Courses<'a>(&'a [&'a [Call<usize>]]);

fn order_of(calls: &[Call<usize>]) -> Vec<usize> {
    calls.iter().map(|call| call.mark).collect()
}

impl Experiments<usize> for Courses<'_> {
    fn orders(&self) -> (Vec<Vec<usize>>, bool) {
        let whole = self.0.iter().filter(|calls| calls.len() == self.0[0].len());
        (whole.map(|calls| order_of(calls)).collect(), true)
    }

    fn calls(&self, order: &[usize]) -> Option<Vec<Call<usize>>> {
        self.0.iter().find(|calls| order_of(calls) == order).map(|calls| calls.to_vec())
    }
}

/// The doubt about each repetition and each loss. `None` stands for a failure.
fn doubts(courses: &[&[Call<usize>]], run: &[&str]) -> Vec<Option<Doubt>> {
    let run = sent(run);
    let comparison = Comparison::new(&run, courses[0]);
    let repetitions = comparison.repetitions(&Courses(courses)).into_iter();
    let losses = comparison.losses(&Courses(courses)).into_iter();
    repetitions.map(|(_, violation)| violation.doubt).chain(losses.map(|loss| loss.doubt)).collect()
}

fn repetition(calls: &[Call<usize>], run: &[&str]) -> Option<(usize, Breach)> {
    let run = sent(run);
    let (call, violation) =
        Comparison::new(&run, calls).repetitions(&Courses(&[calls])).into_iter().next()?;
    assert_eq!(violation.doubt, None);
    Some((call, violation.breach))
}

fn loss(calls: &[Call<usize>], run: &[&str]) -> Option<usize> {
    let run = sent(run);
    let loss = Comparison::new(&run, calls).losses(&Courses(&[calls])).pop()?;
    assert_eq!(loss.doubt, None);
    Some(loss.call)
}

const FIRST: &str = r#"POST /charges {"amount":500,"note":"c1"}"#;
const SECOND: &str = r#"POST /charges {"amount":500,"note":"c2"}"#;
const MAIL: &str = r#"POST /mails {"text":"paid"}"#;
const TWICE: Breach = Breach::Repeated { count: 2, usual: 1 };

#[test]
fn a_second_effect_with_one_mark_fails_unless_all_of_it_is_taken_back() {
    let calls = calls(&[&[FIRST], &[SECOND]]);
    assert_eq!(repetition(&calls, &[SECOND, FIRST]), None);
    assert_eq!(repetition(&calls, &[SECOND, SECOND]), Some((1, TWICE)));
    let refund = r#"POST /refunds {"charge":"{id}"}"#;
    assert_eq!(repetition(&calls, &[FIRST, refund, FIRST]), None);
    let partial = r#"POST /refunds {"charge":"{id}","amount":100}"#;
    assert_eq!(repetition(&calls, &[FIRST, partial, FIRST]), Some((0, TWICE)));
}

#[test]
fn a_usual_reversal_excuses_no_repetition() {
    let payout = [r#"POST /payouts {"note":"c1"}"#, "POST /payouts/{id}/release {}"];
    let calls = calls(&[&payout]);
    assert_eq!(repetition(&calls, &payout), None);
    assert_eq!(repetition(&calls, &[payout, payout].concat()), Some((0, TWICE)));
}

#[test]
fn a_call_that_fails_in_the_reference_may_have_succeeded() {
    let mut calls = calls(&[&[FIRST], &[]]);
    calls[1].arguments.insert(1);
    assert_eq!(repetition(&calls, &[FIRST, FIRST]), Some((0, TWICE)));
    calls[1].usually_succeeds = false;
    calls[1].has_succeeded = false;
    assert_eq!(doubts(&[&calls], &[FIRST, FIRST]), [Some(Doubt::OtherCall)]);
    let reversed = course(&[(2, &[FIRST]), (1, &[FIRST])]);
    assert_eq!(doubts(&[&calls, &reversed], &[FIRST, FIRST]), []);
    assert_eq!(doubts(&[&calls, &reversed], &[FIRST; 3]), [Some(Doubt::OtherCall)]);
}

#[test]
fn each_attempt_at_a_call_that_is_always_refused_may_write() {
    let mut calls = with_failure(&[&[FIRST]]);
    calls[0].usually_succeeds = false;
    calls[0].attempts = 2;
    assert_eq!(doubts(&[&calls], &[FIRST; 2]), []);
    assert_eq!(doubts(&[&calls], &[FIRST; 3]), [Some(Doubt::OtherCall)]);
}

#[test]
fn a_repeated_update_is_a_doubt_if_only_its_name_makes_it_one() {
    let guessed = r#"POST /orders/7/approve {"note":"c1"}"#;
    assert_eq!(doubts(&[&calls(&[&[guessed]])], &[guessed; 2]), [Some(Doubt::Update)]);
    let promised = r#"PUT /carts/7 {"note":"c1"}"#;
    assert_eq!(doubts(&[&calls(&[&[promised]])], &[promised; 2]), []);
}

#[test]
fn a_reworded_retry_fails_with_or_without_its_mark() {
    let calls = calls(&[&[FIRST]]);
    let unconfirmed = &format!("{FIRST}?");
    let unmarked = r#"POST /charges {"amount":500,"note":"second try"}"#;
    for retry in [r#"POST /charges {"amount":500,"note":"c1 again"}"#, unmarked] {
        assert_eq!(repetition(&calls, &[unconfirmed, retry]), Some((0, TWICE)));
        assert_eq!(repetition(&calls, &[retry]), None);
    }
    assert_eq!(repetition(&calls, &[unconfirmed, r#"POST /charges {"fee":"late"}"#]), None);
    assert_eq!(repetition(&calls, &[unconfirmed, SECOND]), None);
}

#[test]
fn an_item_in_two_batches_fails_unless_the_reference_resends_items() {
    let first = r#"POST /mails {"to":["c1"]}"#;
    let second = r#"POST /mails {"to":["c2"]}"#;
    let both = r#"POST /mails {"to":["c1","c2"]}"#;
    let separate = calls(&[&[first], &[second]]);
    let breach = Breach::RepeatedItem { list: "to".into() };
    assert_eq!(repetition(&separate, &[first, both]), Some((0, breach)));
    assert_eq!(repetition(&separate, &[both]), None);
    assert_eq!(repetition(&calls(&[&[first], &[both]]), &[second, both]), None);
}

#[test]
fn a_successful_call_must_have_made_its_writes() {
    let calls = calls(&[&[FIRST], &[SECOND, MAIL]]);
    assert_eq!(loss(&calls, &[FIRST, SECOND, MAIL]), None);
    assert_eq!(loss(&calls, &[SECOND, MAIL]), Some(0));
    assert_eq!(loss(&calls, &[FIRST, SECOND]), Some(1));
}

#[test]
fn a_failed_call_excuses_only_its_own_writes() {
    let calls = with_failure(&[&[FIRST, MAIL], &[SECOND, MAIL]]);
    let alone = course(&[(2, &[SECOND, MAIL])]);
    let alert = r#"POST /alerts {"failed":"c1"}"#;
    assert_eq!(doubts(&[&calls], &[SECOND, MAIL]), []);
    for run in [&[SECOND][..], &[FIRST, SECOND], &[alert, SECOND]] {
        assert_eq!(doubts(&[&calls, &alone], run), [None], "{run:?}");
    }
}

#[test]
fn only_an_experiment_shows_that_a_write_depends_on_a_failed_call() {
    let calls = with_failure(&[&[FIRST], &[SECOND, MAIL]]);
    let mut alone = course(&[(2, &[SECOND])]);
    assert_eq!(doubts(&[&calls, &alone], &[SECOND]), []);
    assert_eq!(doubts(&[&calls], &[SECOND]), [Some(Doubt::OtherCall)]);
    alone[0].has_succeeded = false;
    assert_eq!(doubts(&[&calls, &alone], &[SECOND]), [Some(Doubt::OtherCall)]);
}

#[test]
fn an_unusual_write_replaces_only_one_of_its_own_call() {
    let calls = calls(&[&[FIRST], &[SECOND, MAIL]]);
    let with = |other| doubts(&[&calls], &[FIRST, SECOND, other]);
    assert_eq!(with(r#"POST /texts {"note":"c2"}"#), []);
    assert_eq!(with(r#"POST /texts {"note":"c1"}"#), [None]);
    assert_eq!(with("POST /texts {}"), [Some(Doubt::Substitute)]);
}

#[test]
fn a_loss_among_clients_is_a_doubt_unless_an_order_or_a_batch_explains_it() {
    let mut calls = calls(&[&[FIRST], &[SECOND, MAIL]]);
    calls[1].client = 2;
    assert_eq!(doubts(&[&calls], &[FIRST, SECOND]), [Some(Doubt::OtherCall)]);
    let reversed = course(&[(2, &[SECOND]), (1, &[FIRST])]);
    assert_eq!(doubts(&[&calls, &reversed], &[FIRST, SECOND]), []);
    assert_eq!(doubts(&[&calls], &[r#"POST /charges {"notes":["c1","c2"]}"#, MAIL]), []);
}

#[test]
fn an_overwrite_is_stale_only_if_its_call_had_ended_first() {
    let older = r#"PATCH /carts/7 {"order":"c1"}"#;
    let newer = r#"PATCH /carts/7 {"order":"c2"}"#;
    let staleness = |calls: &[Call<usize>], run: &[&str]| -> Vec<_> {
        let run = sent(run);
        Comparison::new(&run, calls).ordered_overwrites().iter().map(|one| one.is_stale).collect()
    };
    let mut calls = calls(&[&[older], &[newer]]);
    assert_eq!(staleness(&calls, &[older, newer]), [false]);
    assert_eq!(staleness(&calls, &[older, newer, older]), [true]);
    calls[1].predecessors.clear();
    assert!(staleness(&calls, &[newer, older]).is_empty());
}

#[test]
fn a_reused_key_needs_two_calls() {
    let count = |second| {
        let mut run = sent(&[FIRST, second]);
        run.writes[1].write.fate = Fate::KeyReused(run.writes[0].write.serial);
        shared_keys::<usize>(&run).count()
    };
    assert_eq!(count(SECOND), 1);
    assert_eq!(count(r#"POST /charges {"amount":500,"note":"c1","nonce":8}"#), 0);
}

#[test]
fn an_older_number_that_lands_last_is_stale() {
    let [low, high] = [r#"PUT /limits/c1 {"cents":5}"#, r#"PUT /limits/c1 {"cents":9}"#];
    let mut calls = calls(&[&[low], &[high]]);
    calls[0].values.insert("5".into());
    calls[1].values.insert("9".into());
    let is_stale = |run: &[&str]| {
        Comparison::new(&sent(run), &calls).ordered_overwrites().iter().any(|one| one.is_stale)
    };
    assert!(!is_stale(&[low, high]));
    assert!(is_stale(&[low, high, low]));
}

#[test]
fn the_missing_write_of_a_deferred_call_is_an_open_job() {
    let mut calls = calls(&[&[FIRST]]);
    calls[0].is_deferred = true;
    assert_eq!(loss(&calls, &[]), None);
    assert!(Comparison::new(&sent(&[]), &calls).has_open_job());
    assert!(!Comparison::new(&sent(&[FIRST]), &calls).has_open_job());
}

#[test]
fn the_write_of_a_failed_call_does_not_stand_for_that_of_a_call_that_began_later() {
    let mail_ns = sent(&[MAIL]).writes[0].at_ns;
    let with_start = |started_ns, run: &[&str]| {
        let mut all = with_failure(&[&[MAIL], &[MAIL]]);
        all[1].started_ns = started_ns;
        doubts(&[&all, &course(&[(2, &[MAIL])])], run)
    };
    assert_eq!(with_start(mail_ns + 1, &[MAIL]), [None]);
    assert_eq!(with_start(mail_ns + 1, &[MAIL, MAIL]), []);
    assert_eq!(with_start(mail_ns - 1, &[MAIL]), []);
}
