//! Examples and seeded properties of the comparison.

use std::time::Duration;

use fastrand::Rng;
use jiff::Timestamp;

use super::value::{Kind, time_length};
use super::{ClockRange, Reference, Sample};

const RUNS: u64 = 6;

/// The clocks of a run that lasts an hour.
fn hour() -> ClockRange {
    ClockRange::shifted(0, Duration::from_secs(3_600))
}

fn sample(output: &str) -> Sample<'_> {
    (output, hour())
}

fn uuid(random: &mut Rng) -> String {
    let hex = format!("{:016x}{:016x}", random.u64(..), random.u64(..));
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
}

/// Replaces each `$uuid`, `$time`, `$unix` and `$token` with a new value.
fn fill(template: &str, seed: u64) -> String {
    let random = &mut Rng::with_seed(seed);
    let mut pieces = template.split('$');
    let mut text = pieces.next().unwrap().to_owned();
    for piece in pieces {
        let (name, rest) =
            piece.split_at(piece.find(|c: char| !c.is_alphabetic()).unwrap_or(piece.len()));
        let second = random.u64(0..=59);
        let value = match name {
            "uuid" => uuid(random),
            "time" => {
                format!("2026-01-01 00:{:02}:{second:02}.{}+00", seed % 60, random.u32(..) >> 12)
            }
            "unix" => (1_767_225_600 + seed * 60 + second).to_string(),
            _ => (0..21)
                .map(|_| char::from(*random.choice(b"abcdefXYZ0123456789-_").unwrap()))
                .collect(),
        };
        text.extend([&value, rest]);
    }
    text
}

/// Learns from the templates, which the runs take in turn.
fn learn(templates: &[&str]) -> Reference {
    let outputs: Vec<_> =
        (0..RUNS).zip(templates.iter().cycle()).map(|(seed, one)| fill(one, seed)).collect();
    let outputs: Vec<_> = outputs.iter().map(|output| sample(output)).collect();
    Reference::learn(&outputs, &[], &["worker-1".into(), "worker-2".into()]).unwrap()
}

#[track_caller]
fn check(templates: &[&str], same: &[&str], different: &[&str]) {
    let reference = learn(templates);
    assert!(reference.has_stable_value());
    for output in templates.iter().chain(same) {
        assert_eq!(reference.compare(&fill(output, 40), hour()), Ok(()), "{output}");
    }
    for output in different {
        assert!(
            reference.compare(&fill(output, 40), hour()).is_err(),
            "{output} passes {reference:#?}"
        );
    }
}

#[test]
fn times_are_single_values() {
    for time in [
        "2026-01-01",
        "2026-01-01T00:00:03.5Z",
        "2026-01-01 00:00:03.5+01:00",
        "2026-01-01 00:00:03 +0000 UTC",
        "Thu Jan  1 00:00:03 2026",
        "Thu, 01 Jan 2026 00:00:03 GMT",
        "0:00:03.000120",
    ] {
        assert_eq!(Kind::of(time), Kind::Time, "{time}");
        assert_eq!(time_length(&format!("{time} 17 paid")), Some(time.len()), "{time}");
    }
    for other in ["May", "May 5", "2026", "1-2-3", "é:00", ""] {
        assert_eq!(time_length(other), None, "{other}");
    }
}

#[test]
fn a_value_is_masked_only_in_the_rows_where_it_varies() {
    check(&["balance 100\ncreated $unix"], &[], &["balance 200\ncreated $unix"]);
    check(&["100\n$unix\n$uuid"], &[], &["200\n$unix\n$uuid"]);
    check(&["a|$time\nb|2020-01-01"], &[], &["a|$time\nb|2020-01-02"]);
}

#[test]
fn only_the_varying_part_of_a_value_is_masked() {
    check(&["order-7-$uuid"], &[], &["order-8-$uuid"]);
    check(&["$uuid/7"], &[], &["$uuid/8"]);
    check(&[r#"["paid 5 at $time"]"#], &[], &[r#"["paid 6 at $time"]"#]);
    check(&[r#"{"key": "ch_$token"}"#], &[], &[r#"{"key": "re_$token"}"#]);
}

#[test]
fn a_masked_value_keeps_its_kind() {
    let row = |id: &str, at: &str| format!(r#"{{"order": 7, "charge": {id}, "at": {at}}}"#);
    let (id, at) = (r#""$uuid""#, r#""$time""#);
    check(&[&row(id, at)], &[], &[&row("null", at), &row(id, "null"), &row(r#""error""#, at)]);
    check(&["7 won", "7 lost"], &[], &["7 failed"]);
}

#[test]
fn a_race_decides_which_row_wins_but_not_how_many() {
    check(&["a won\nb lost", "a lost\nb won"], &[], &["a won\nb won"]);
    check(&["('a', 'b')", "('b', 'a')"], &[], &["('a', 'a')"]);
}

#[test]
fn order_is_ignored_only_where_it_varies() {
    let difference = learn(&["a\nb"]).compare("b\na", hour()).unwrap_err().text;
    assert!(difference.contains("only in the order"), "{difference}");
    check(
        &[
            r#"{"done": ["a", "b", "c"], "log": [1, 2]}"#,
            r#"{"done": ["b", "a", "c"], "log": [1, 2]}"#,
        ],
        &[r#"{"log": [1, 2], "done": ["c", "b", "a"]}"#],
        &[r#"{"done": ["a", "b", "c"], "log": [2, 1]}"#],
    );
    check(
        &["done:\na\nb\nfailed:\nc", "done:\nb\na\nfailed:\nc"],
        &[],
        &["done:\na\nc\nfailed:\nb"],
    );
}

#[test]
fn a_nested_record_stays_with_its_parent() {
    let orders = |one: u8, other: u8| {
        let order = |name, cents| {
            format!(r#""$uuid": {{"name": "{name}", "charges": [{{"cents": {cents}}}]}}"#)
        };
        format!("{{{}, {}}}", order("a", one), order("b", other))
    };
    check(&[&orders(5, 9)], &[], &[&orders(9, 5)]);
}

#[test]
fn serial_ids_may_skip() {
    check(
        &["id=1 a\nid=2 b"],
        &["id=2 a\nid=5 b", "id=3 a\nid=2 b"],
        &["id=1 a\nid=1 b", "id=0 a\nid=1 b"],
    );
    check(&[" id | job\n----+----\n  1 | a"], &[" id | job\n-----+----\n 33 | a"], &[]);
    check(&["id,cents\n1,90\n2,110"], &["id,cents\n1,90\n3,110"], &["id,cents\n2,90\n1,110"]);
}

#[test]
fn other_consecutive_numbers_may_not_skip() {
    check(&["1|failed\n2|paid"], &[], &["1|failed\n3|paid"]);
    check(&[r#"{"id": 1, "charges": 1}"#], &[], &[r#"{"id": 1, "charges": 2}"#]);
}

#[test]
fn any_replica_may_be_named() {
    check(&["a by worker-1"], &["a by worker-2"], &["a by worker-12", "a by cron"]);
    assert_eq!(learn(&["a by worker-1"]).ignored(), ["which replica is named"]);
}

#[test]
fn a_shifted_clock_explains_only_times() {
    let back = ClockRange::shifted(-60_000_000, Duration::ZERO);
    let learn =
        |shifted| Reference::learn(&[sample("2026-01-01 5"); 3], &[(shifted, back)], &[]).unwrap();
    assert_eq!(learn("2025-12-31 5").compare("2025-12-31 5", back), Ok(()));
    assert!(learn("2025-12-31 0").compare("2026-01-01 0", back).is_err());
}

const DAY_S: i64 = 86_400;

/// A year after the default start time.
const EXPIRY_S: i64 = 1_798_761_600;

fn clocks(step_s: i64, duration_s: i64) -> ClockRange {
    ClockRange::shifted(step_s * 1_000_000, Duration::from_secs(duration_s.cast_unsigned()))
}

/// Learns from runs like those of a calibration. `print` takes the reading of the clock.
fn learn_times(mut print: impl FnMut(i64) -> String) -> Reference {
    let runs = [(0, 1), (0, 1), (0, 1), (0, 2), (0, 62), (0, 4), (4_033, 1), (-67, 1), (93_722, 1)]
        .map(|(step_s, at_s)| (print(step_s + at_s), clocks(step_s, at_s + 60)));
    let runs: Vec<_> = runs.iter().map(|(output, clocks)| (&**output, *clocks)).collect();
    Reference::learn(&runs[..6], &runs[6..], &[]).unwrap()
}

fn expiry(notation: &str, after_s: i64) -> String {
    format!("ann | {}", Timestamp::from_second(EXPIRY_S + after_s).unwrap().strftime(notation))
}

#[test]
fn a_time_may_differ_only_as_far_as_the_clocks_of_its_run() {
    for notation in [
        "%FT%T.123Z",
        "%F %T.5+01",
        "%F %T +0000 UTC",
        "%F %I:%M:%S %p",
        "%Y/%m/%d %H:%M",
        "%a, %d %b %Y %T GMT",
        "%a %b %e %T %Y",
        "%a %b %e %T UTC %Y",
        "%a %b %d %Y %T",
        "%s",
        "%s.25",
        "%s123",
        "%s123456789",
    ] {
        let reference = learn_times(|at_s| expiry(notation, at_s));
        let allows = |at_s, clocks| reference.compare(&expiry(notation, at_s), clocks).is_ok();
        for (at_s, run) in
            [(900, clocks(0, 900)), (-900, clocks(-900, 5)), (DAY_S, clocks(0, DAY_S))]
        {
            assert!(allows(at_s, run), "{notation} at {at_s}");
            assert!(!allows(at_s, clocks(0, 30)), "{notation} at {at_s}");
            assert!(!allows(365 * DAY_S, run), "{notation}");
        }
    }
}

#[test]
fn a_rounded_time_moves_only_if_a_clock_can_reach_the_next_unit() {
    for (notation, unit_s) in [("%F", DAY_S), ("%s", DAY_S), ("%F %R", 900), ("%F", 7 * DAY_S)] {
        for start_s in [0, unit_s / 2, unit_s - 600] {
            let print = |at_s: i64| expiry(notation, (start_s + at_s).div_euclid(unit_s) * unit_s);
            let reference = learn_times(print);
            for at_s in (-60..DAY_S).step_by(1_801) {
                let run = clocks(at_s.min(0), at_s.max(0));
                assert_eq!(reference.compare(&print(at_s), run), Ok(()), "{notation} {start_s}");
                assert!(reference.compare(&print(at_s + 3 * unit_s), run).is_err());
            }
        }
    }
    let at_noon = learn_times(|at_s| expiry("%F", DAY_S / 2 + at_s));
    let difference = at_noon.compare("ann | 2027-01-02", hour()).unwrap_err().text;
    assert!(difference.contains("a time is 2027-01-02 instead of 2027-01-01"), "{difference}");
}

#[test]
fn rows_without_a_key_have_bounds_of_their_own() {
    let print =
        |at_s, days| [0, days].map(|days: i64| expiry("%s", at_s + days * DAY_S)).join("\n");
    let reference = learn_times(|at_s| print(at_s, 30));
    assert_eq!(reference.compare(&print(600, 30), hour()), Ok(()));
    assert!(reference.compare(&print(600, 60), hour()).is_err());
}

#[test]
fn jitter_and_numeric_ids_are_not_wrong_times() {
    for seed in 0..100 {
        let random = &mut Rng::with_seed(seed);
        let mut print = |at_s: i64| {
            let jittered = expiry("%FT%TZ", at_s + random.u64(0..=7_200).cast_signed());
            let snowflake = ((400_000_000 + at_s) * 1_000) << 22;
            format!("{jittered} | {} | {snowflake}", random.u64(1 << 30..=1 << 33))
        };
        let reference = learn_times(&mut print);
        for at_s in [0, 30, 3_000, DAY_S] {
            assert_eq!(reference.compare(&print(at_s), clocks(0, at_s)), Ok(()), "seed {seed}");
        }
    }
}

#[test]
fn an_output_without_a_stable_value_is_recognised() {
    for empty in ["", "\n\n", "[]", "{}"] {
        assert!(learn(&[empty]).is_empty(), "{empty}");
        assert!(learn(&[empty]).compare("a", hour()).is_err());
    }
    for varying in ["$uuid $time", r#"[{"id": 1, "at": $unix}, {"id": 2, "at": $unix}]"#] {
        assert!(!learn(&[varying]).has_stable_value(), "{varying}");
    }
    assert!(Reference::learn(&["a", "a\na"].map(sample), &[], &[]).unwrap_err().contains("+ a"));
}

#[test]
fn a_difference_is_a_short_diff_of_masked_rows() {
    let reference = learn(&["a $uuid\nb $uuid"]);
    assert_eq!(reference.ignored(), ["the values in <> in `a <uuid>`"]);
    let difference =
        reference.compare(&fill("a $uuid\nb $uuid\nb $uuid", 9), hour()).unwrap_err().text;
    assert!(difference.ends_with("this run):\n    b <uuid>\n  + b <uuid>"), "{difference}");
    let flood = format!("{}\n", "é".repeat(1_000)).repeat(200);
    assert!(reference.compare(&flood, hour()).unwrap_err().text.chars().count() < 7_000);
}

/// Prints rows of an order, an amount, an id and a time in one of several notations.
fn print(rows: &[(u64, u64)], notation: u64) -> String {
    let rows = rows.iter().map(|(order, cents)| match notation {
        0 | 1 => format!(r#"{{"id": "$uuid", "order": {order}, "cents": {cents}, "at": "$time"}}"#),
        2 => format!(" $uuid | order {order} | {cents} | $time"),
        3 => format!("('$uuid', 'order-{order}', {cents}, $unix)"),
        4 => format!("at=$unix key=$uuid/{order} cents={cents}"),
        _ => format!(r#""$uuid": [[{order}, {cents}, "$token"]]"#),
    });
    let rows: Vec<_> = rows.collect();
    match notation {
        0 => format!("[{}]", rows.join(",\n")),
        5 => format!("{{{}}}", rows.join(", ")),
        _ => rows.join("\n"),
    }
}

#[test]
fn generated_values_never_hide_a_duplicated_missing_or_changed_row() {
    for seed in 0..300 {
        let random = &mut Rng::with_seed(seed);
        let notation = seed % 6;
        let count = if notation == 5 { random.u64(5..=8) } else { random.u64(1..=8) };
        let rows: Vec<_> = (0..count).map(|order| (order, random.u64(1..=3) * 100)).collect();
        let output = |rows: &[(u64, u64)], run: u64| {
            let mut rows = rows.to_vec();
            // Half of the systems have a race that reverses their rows.
            if seed % 12 < 6 && run % 2 == 1 {
                rows.reverse();
            }
            fill(&print(&rows, notation), seed * 100 + run)
        };
        let outputs: Vec<_> = (0..RUNS).map(|run| output(&rows, run)).collect();
        let outputs: Vec<_> = outputs.iter().map(|output| sample(output)).collect();
        let reference = Reference::learn(&outputs, &[], &[]).unwrap();
        assert!(reference.has_stable_value(), "seed {seed}");
        for run in RUNS..RUNS + 4 {
            assert_eq!(reference.compare(&output(&rows, run), hour()), Ok(()), "seed {seed}");
            let index = usize::try_from(random.u64(..count)).unwrap();
            let mut wrong = [rows.clone(), rows.clone(), rows.clone(), rows.clone()];
            wrong[0].push(rows[index]);
            wrong[1].remove(index);
            wrong[2][index].1 += 100;
            wrong[3][index].0 += 1;
            for rows in wrong {
                assert!(
                    reference.compare(&output(&rows, run), hour()).is_err(),
                    "seed {seed}: {rows:?}"
                );
            }
        }
    }
}

#[test]
fn any_text_equals_the_outputs_that_it_was_learned_from() {
    let tokens = [
        "a",
        "é",
        "1",
        "2",
        "id",
        "=",
        ":",
        " ",
        "|",
        "\t",
        "-",
        "\"",
        "[",
        "]",
        "{",
        "}",
        ",",
        "\n",
        "Jan",
        "00:00",
        "2026-01-01",
        "null",
        "worker-1",
        "18446744073709551615",
        "\0",
    ];
    for seed in 0..3_000 {
        let random = &mut Rng::with_seed(seed);
        let base: Vec<_> =
            (0..random.u64(1..=14)).map(|_| *random.choice(&tokens).unwrap()).collect();
        let mut vary = || {
            let pick = |token| {
                if random.u64(0..=9) == 0 { *random.choice(&tokens).unwrap() } else { token }
            };
            base.iter().copied().map(pick).collect::<String>()
        };
        let [one, two, three, other] = [vary(), vary(), vary(), vary()];
        if let Ok(reference) =
            Reference::learn(&[&*one, &two, &three].map(sample), &[], &["worker-1".into()])
        {
            for output in [&one, &two, &three] {
                assert_eq!(reference.compare(output, hour()), Ok(()), "seed {seed}");
            }
            assert!(
                reference.compare(&format!("{other}\nextra (row)"), hour()).is_err(),
                "seed {seed}"
            );
        }
    }
}

#[test]
fn a_failed_request_may_be_half_done_but_no_other_row_may_change() {
    let learn = |output| Reference::learn(&[(output, hour()); 3], &[], &[]).unwrap();
    let with = learn("ann paid\nbob paid\n");
    let without = learn("ann paid\n");
    let passes = |output| with.compare_between(&without, output, hour()).is_ok();
    assert!(passes("ann paid\n") && passes("ann paid\nbob pending\n"));
    assert!(!passes("ann pending\nbob paid\n") && !passes("ann paid\nbob paid\nbob paid\n"));
}
