//! Both checklists accept the relay, and fail the rows that each bug concerns, with and without receipts.

mod system;

use holdover::accept::{Checklist, Review, Status};
use holdover::report::accept::Saved;
use holdover::report::checklist::terminal;
use relay::{Bug, Config};
use system::relay;

/// `expected` has a letter for each row: `p` passes, `F` fails, `-` is not exercised, and `?` is any result.
#[track_caller]
fn assert_rows(checklist: Checklist, config: Config, expected: &str) -> Review {
    let review = checklist.of(relay(config)).run().unwrap();
    let letters =
        review.table.rows.iter().zip(expected.chars()).map(|(row, letter)| match row.status {
            _ if letter == '?' => letter,
            Status::Pass => 'p',
            Status::Fail => 'F',
            Status::NotExercised => '-',
        });
    let report = terminal(&review, &Saved::new());
    assert_eq!(letters.collect::<String>(), expected, "{report}");
    assert_eq!(review.is_accepted(), config.bug == Bug::None, "{report}");
    review
}

fn without_receipts(bug: Bug) -> Config {
    Config { bug, receipts: false, ..Config::default() }
}

fn assert_takeovers(config: Config) {
    let rows = |bug, expected| assert_rows(Checklist::Takeover, Config { bug, ..config }, expected);
    let restart = rows(Bug::None, "pppppp").observations.remove(4).summary;
    assert!(restart.contains("authority had restarted"), "{restart}");
    rows(Bug::AdapterCheck, "pFFFFp");
    rows(Bug::HighestSeen, "pFFppp");
    rows(Bug::MemoryEpoch, "ppppFp");
    // With receipts, a successor's new id breaks a rule, which ends its run.
    rows(Bug::NewIdOnRetry, if config.receipts { "p????F" } else { "pppppF" });
}

#[test]
#[should_panic(expected = "3. fail: Resume A before B's first write")]
fn a_stale_write_is_judged_although_its_sender_has_timed_out() {
    Checklist::Takeover.of(relay(without_receipts(Bug::HighestSeen))).assert_accepted();
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn takeover_results_do_not_depend_on_the_timeout() {
    for write_timeout_s in [1, 2, 600] {
        assert_takeovers(Config { write_timeout_s, ..without_receipts(Bug::None) });
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn receipts_give_the_same_takeover_results() {
    assert_takeovers(Config { receipts: true, ..Config::default() });
}

#[test]
fn timestamp_ids_collide_at_the_barrier() {
    assert_rows(
        Checklist::Identity,
        Config { stagger_ms: 1, ..without_receipts(Bug::TimestampIds) },
        "Fppp",
    );
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn identity_results_do_not_depend_on_the_stagger() {
    for receipts in [false, true] {
        let config = Config { receipts, ..Config::default() };
        for stagger_ms in [0, 1, 9_000] {
            let config = Config { stagger_ms, ..config };
            assert_rows(Checklist::Identity, config, "pppp");
            assert_rows(Checklist::Identity, Config { bug: Bug::TimestampIds, ..config }, "F???");
        }
    }
    assert_rows(Checklist::Identity, without_receipts(Bug::NewIdOnRetry), "pppF");
}
