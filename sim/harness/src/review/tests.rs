//! Answers and their files.

use std::fs;

use holdover_history::outcome::{Change, Client, Difference, Kind, Outcome, Times};

use super::{AnswerFile, Answers, Decision, OpenOutcome, PendingFile, Standing};

/// Each word is a table of `db` that is missing a row, or else a column that is higher. `!` marks a new collection, and
/// `+` several items.
fn outcome(client: Client, places: &str) -> Outcome {
    let differences = places.split(' ').map(|word| {
        let place = word.trim_end_matches(['!', '+']);
        let (data, field) = place.split_once('.').unwrap_or((place, ""));
        let change = match field {
            _ if word.ends_with('!') => Change::New,
            "" => Change::Missing,
            _ => Change::Higher,
        };
        Difference {
            kind: if data.starts_with("POST") { Kind::Effect } else { Kind::Table },
            host: "db".into(),
            data: data.into(),
            field: field.into(),
            change,
            value: None,
            usual: None,
            times: if word.ends_with('+') { Times::Several } else { Times::Once },
        }
    });
    Outcome { client, differences: differences.collect() }
}

fn succeeded(places: &str) -> Outcome {
    outcome(Client::SawSuccess, places)
}

fn accepting(all: &[&str]) -> Answers {
    let mut answers = Answers::default();
    for places in all {
        answers.decide(succeeded(places), Decision::Accept);
    }
    answers
}

#[test]
fn fewer_records_of_failure_explain_only_fewer_losses() {
    let answers = accepting(&["labels+ orders.failures+", "bike van jobs.failures+"]);
    for (places, is_accepted) in [
        ("labels orders.failures", true),
        ("labels orders.failures+", true),
        ("labels+ orders.failures", false),
        ("bike van jobs.failures", false),
    ] {
        assert_eq!(answers.open_part(&succeeded(places)).is_none(), is_accepted, "{places}");
    }
}

#[test]
fn an_answer_covers_whole_outcomes_and_their_unions() {
    let answers = accepting(&["parcels orders.failures", "mails orders.failures", "stock.count+"]);
    for (places, is_accepted) in [
        ("parcels orders.failures", true),
        ("parcels", false),
        ("parcels orders.failures users", false),
        ("parcels+ orders.failures", false),
        ("parcels mails orders.failures", true),
        ("parcels mails orders.failures+", false),
        ("parcels orders.failures stock.count", true),
    ] {
        assert_eq!(answers.open_part(&succeeded(places)).is_none(), is_accepted, "{places}");
    }
}

#[test]
fn what_may_follow_an_error_may_not_follow_a_success() {
    let failed = outcome(Client::FailedButDone, "parcels");
    let mut answers = Answers::default();
    answers.decide(failed.clone(), Decision::Accept);
    assert!(answers.open_part(&succeeded("parcels")).is_some());
    assert!(accepting(&["parcels"]).open_part(&failed).is_none());
}

#[test]
fn a_bug_stays_one_although_accepted_outcomes_add_up_to_it() {
    let mut answers = accepting(&["parcels", "mails", "users", "parcels mails orders.failures"]);
    let both = succeeded("parcels mails");
    answers.decide(both.clone(), Decision::Bug);
    assert_eq!(answers.standing(&both), Standing::Bug(both));
    assert!(answers.open_part(&succeeded("parcels mails users")).is_some());
    for places in ["mails", "parcels mails orders.failures"] {
        assert_eq!(answers.standing(&succeeded(places)), Standing::Accepted);
    }
}

#[test]
fn bookkeeping_covers_only_what_it_names() {
    for (entry, places, rest) in [
        ("db jobs.attempts", "jobs.attempts jobs.attempts_left jobs", "jobs.attempts_left jobs"),
        ("db jobs.meta", "jobs.meta.tries jobs.total", "jobs.total"),
        ("db jobs", "jobs.attempts jobs jobs_done", "jobs_done"),
        ("cache jobs", "jobs", "jobs"),
        ("db bull:*", "bull:mail.count bull:failed!", "bull:failed!"),
        ("db bull:failed", "bull:mail.count bull:failed!", "bull:mail.count"),
        ("db *", "jobs POST/charges", "POST/charges"),
    ] {
        let mut answers = Answers::default();
        answers.declare(entry.parse().unwrap());
        assert_eq!(answers.open_part(&succeeded(places)), Some(succeeded(rest)), "{entry}");
    }
}

#[test]
fn an_answer_that_no_outcome_needs_is_listed() {
    let mut answers = accepting(&["parcels", "mails"]);
    answers.decide(succeeded("users"), Decision::Bug);
    for entry in ["db jobs", "db sessions"] {
        answers.declare(entry.parse().unwrap());
    }
    assert_eq!(
        answers.unused([succeeded("parcels jobs")].iter()),
        ["the bookkeeping `db sessions`", "the outcome with db mails"]
    );
}

#[test]
fn the_file_is_sorted_and_keeps_the_reasons() {
    let folder = tempfile::tempdir().unwrap();
    let file = AnswerFile::of(folder.path(), "shop");
    file.update(|answers| answers.decide(succeeded("parcels"), Decision::Accept)).unwrap();
    let text = fs::read_to_string(file.path()).unwrap();
    let edited = text.replace("[[accepted]]\n", "[[accepted]]\nreason = \"Support resends it.\"\n");
    fs::write(file.path(), format!("\u{feff}{}", edited.replace('\n', "\r\n"))).unwrap();
    let answers = file.update(|answers| {
        answers.decide(succeeded("a\"b.total+"), Decision::Accept);
        answers.decide(succeeded("mails"), Decision::Bug);
        answers.declare("db jobs.attempts".parse().unwrap());
    });
    assert_eq!(file.load().unwrap(), answers.unwrap());
    let text = fs::read_to_string(file.path()).unwrap();
    assert_eq!(
        text.lines().filter(|line| !line.starts_with('#')).collect::<Vec<_>>().join("\n"),
        r#"outcomes-format = 1
bookkeeping = [
    "db jobs.attempts",
]

[[accepted]]
client = "saw-success"
differences = [
    { kind = "table", host = "db", data = 'a"b', field = "total", change = "higher", times = "several" },
]

[[accepted]]
reason = "Support resends it."
client = "saw-success"
differences = [
    { kind = "table", host = "db", data = "parcels", change = "missing" },
]

[[bug]]
client = "saw-success"
differences = [
    { kind = "table", host = "db", data = "mails", change = "missing" },
]"#
    );
}

#[test]
fn a_file_with_a_mistake_is_refused_and_left_alone() {
    let folder = tempfile::tempdir().unwrap();
    let file = AnswerFile::of(folder.path(), "shop");
    file.update(|_| ()).unwrap();
    for (text, problem) in [
        ("outcomes-format = 2", "it has format 2, and this version of holdover reads 1"),
        ("outcomes-format = 1\nbookkeeping = ['jobs']", "line 2: expected a host and its data"),
        ("outcomes-format = 1\n\n[[acepted]]", "line 3: unknown field `acepted`, expected one of"),
        ("outcomes-format = 1\n<<<<<<< HEAD", "line 2: "),
    ] {
        fs::write(file.path(), text).unwrap();
        let error = file.update(|_| ()).unwrap_err().to_string();
        assert!(error.contains(&format!("shop.toml: {problem}")), "{error}");
        assert_eq!(fs::read_to_string(file.path()).unwrap(), text);
    }
}

#[test]
fn tests_that_accept_at_the_same_time_lose_no_answer() {
    let folder = tempfile::tempdir().unwrap();
    let file = AnswerFile::of(folder.path(), "shop");
    std::thread::scope(|scope| {
        for index in 0..8 {
            let (file, outcome) = (&file, succeeded(&format!("table{index}")));
            scope.spawn(move || file.update(|answers| answers.accept_all(vec![outcome])).unwrap());
        }
    });
    assert_eq!(file.load().unwrap().decisions.len(), 8);
}

#[test]
fn open_outcomes_are_kept_for_each_test_with_the_likeliest_bug_first() {
    let folder = tempfile::tempdir().unwrap();
    let answers = AnswerFile::of(folder.path(), "shop");
    let mut open = ["users!", "mails", "POST/charges.amount"].map(succeeded).map(OpenOutcome::of);
    open.sort_by_key(OpenOutcome::rank);
    assert_eq!(
        open.each_ref().map(|one| &*one.differences.first().unwrap().data),
        ["POST/charges", "mails", "users"]
    );
    for test in ["a", "b"] {
        PendingFile::new(&answers, "shop", Some(test), open.to_vec()).save().unwrap();
    }
    PendingFile::new(&answers, "shop", Some("a"), Vec::new()).save().unwrap();
    let [only] = &PendingFile::all_in(folder.path()).unwrap()[..] else { panic!("one is left") };
    assert_eq!((&*only.system, &only.open[..]), ("shop", &open[..]));
}
