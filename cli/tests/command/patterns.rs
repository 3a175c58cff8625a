//! Events from patterns in ordinary log lines, and assertions in the same output.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use super::host_keys::{assert_has, project};
use super::is_refused;
use super::system_files::output;

const ONCE: &str = "rules = [{ name = 'once', unique = { event = 'charged', by = 'order' } }]";

fn pattern(name: &str, pattern: &str) -> String {
    format!("\n[[events]]\nname = '{name}'\npattern = '{pattern}'\n")
}

/// Runs a client that prints one text to standard output, and then one to standard error.
#[track_caller]
fn run(tables: &str, [first, second]: [&str; 2], code: i32) -> String {
    let system = format!("clients.app.command = ['sh', '-c', 'cat out; cat err >&2']\n{tables}");
    let (first, second) = (format!("{first}\n"), format!("{second}\n"));
    output(project(&system, &[("out", &first), ("err", &second)]).path(), "run", code)
}

#[test]
fn a_pattern_finds_a_duplicate_in_any_format() {
    for (expression, line) in [
        (r"Charged order (?<order>\d+)$", "INFO Charged order \x1b[1m#\x1b[0m\r"),
        (r#"^Charged "(?P<order>\S+)"$"#, r##"{"level":30,"msg":"Charged \"#\""}"##),
        (r"Charged (?<order>\S+)", r#"{"text":"Charged #\n","record":{"message":"Charged #"}}"#),
        ("^Card charged$", r#"level=info msg="Card charged" order=#"#),
        ("charged", "event=charged order=# state=charged"),
    ] {
        let tables = ONCE.to_owned() + &pattern("Charged", expression).repeat(2);
        let [one, other] = ["7", "8"].map(|order| line.replace('#', order));
        assert_has(&run(&tables, [&one, &one], 1), "`charged` for order=7 occurred");
        run(&tables, [&one, &other], 0);
    }
}

#[test]
fn numbers_keep_their_spelling_and_their_order() {
    let once = ONCE.to_owned() + &pattern("charged", r"order (?<order>[\d.]+)");
    run(&once, ["order 7\norder 1.1", "order 007\norder 1.10"], 0);
    assert_has(&run(&once, ["order 6order 7", "event=charged order=7"], 1), "order=7 occurred");
    let fenced = "rules = [{ name = 'fenced', monotonic = { event = 'wrote', field = 'n' } }]";
    let fenced = fenced.to_owned() + &pattern("wrote", r"token (?<n>\d+)");
    run(&fenced, ["token 9", "token 10"], 0);
    assert_has(&run(&fenced, ["token 10", "token 09"], 1), "after n=10");
}

#[test]
fn a_pattern_can_give_a_built_in_event() {
    let fields =
        r"(?<operation_id>\w+) on (?<resource>\w+), worker (?<worker>\w+), epoch (?<epoch>\d+)";
    let tables = pattern("effect-committed", fields);
    let [old, new] = [1, 2].map(|n| format!("effect_committed op{n} on r, worker w{n}, epoch {n}"));
    run(&tables, [&old, &new], 0);
    assert_has(&run(&tables, [&new, &old], 1), "FAILED no-stale-effect");
}

#[test]
fn source_code_in_a_traceback_is_not_an_event() {
    let tables =
        "rules = [{ name = 'once', unique.event = 'sent' }]".to_owned() + &pattern("sent", "Sent");
    let trace = "Traceback:\n  File \"a.py\", line 1\n    log.info('Sent %s', send())\nOSError";
    let record = serde_json::json!({ "message": "failed", "exception": trace });
    run(&tables, ["Sent 1", &format!("{trace}\n{record}")], 0);
}

#[test]
fn a_sweep_names_a_pattern_that_never_matched() {
    let patterns = pattern("charged", r"Charged (?<order>\d+)") + &pattern("charged", "Retried");
    let system = format!(
        "faults.only = ['freeze']\nclients.app.command = ['echo', 'Charged 1']\n{ONCE}{patterns}"
    );
    let report = output(project(&system, &[]).path(), "sweep --seeds 3 -j1", 0);
    assert_has(&report, "no line matched the event pattern `Retried`");
    assert_eq!(report.matches("no line matched").count(), 1, "{report}");
}

#[test]
fn a_bad_pattern_is_refused_at_its_line() {
    for (table, expected) in [
        (pattern("charged", "order (?<order>"), [":6: ", "unclosed group"]),
        (pattern("charged", "(?<!not )charged"), [":6: ", "look-around"]),
        (pattern("charged", "charged|"), [":6: ", "matches an empty line"]),
        (pattern("charged", "(?<event>a)"), [":6: ", "reserved"]),
        (pattern("charged", r"\d").replace('\'', "\""), [":6: ", "single quotes"]),
        (pattern("charged", r"\ba").replace('\'', "\""), [":6: ", "backspace"]),
        (pattern("", "a"), [":5: ", "must not be empty"]),
        (pattern("chraged", "a"), [":5: ", "but one uses `charged`"]),
    ] {
        let system = format!("clients.app.command = ['true']\n{ONCE}{table}");
        is_refused(project(&system, &[]).path(), &["run"], &expected);
    }
}

#[test]
fn an_unreadable_line_fails_only_if_a_rule_may_need_it() {
    let forms = [
        r#"INFO Webhook: {"event": "NAME", "data": {"id": "in_1..."#,
        r#"{"msg": "Webhook: {\"event\": \"NAME\", \"data\": ..."}"#,
        "{'id': 1,\n 'event': 'NAME',",
    ];
    let unrelated = forms.join("\n").replace("NAME", "invoice.paid");
    run(ONCE, [&format!("{unrelated}\nevent=charged order=1"), &unrelated], 0);
    let others = [
        r#"{"event": "effect-committed", "a..."#,
        r#"{"event": "cha"#,
        r#"{"order": 1, "ev"#,
        r#"{"event": "seen", "a{"event": "charged", "order": 1}"#,
    ];
    for line in forms.iter().chain(&others) {
        let report = run(ONCE, ["event=charged order=1", &line.replace("NAME", "charged")], 1);
        assert_has(&report, "evidence-is-whole");
    }
}

#[test]
fn a_condition_is_as_true_as_in_its_language() {
    let line = |kind: &str, condition: &str| {
        format!(
            r#"{{"antithesis_assert":{{"message":"rows","hit":true,"must_hit":true,"assert_type":"{kind}"{condition}}}}}"#
        )
    };
    let empty = line("always", r#","condition":[]"#);
    run("", [&line("sometimes", ""), &empty], 0);
    for failing in [line("always", ""), empty.replace(':', ": ")] {
        assert_has(&run("", ["", &failing], 1), "FAILED rows");
    }
}

#[test]
fn a_buffered_assertion_is_delivered_or_reported_as_not_checked() {
    require_python!();
    let stdio = "c = ctypes.CDLL(None); c.fopen.restype = ctypes.c_void_p
file = ctypes.c_void_p(c.fopen(path.encode(), b'w')); c.fputs(line.encode(), file)";
    let python = "file = open(path, 'w'); file.write(line)";
    for (write, condition, code) in [(stdio, "False", 1), (stdio, "True", 0), (python, "False", 1)]
    {
        let server = format!("import ctypes, json, os, time
fields = dict(message='rows', hit=True, must_hit=True, assert_type='always', condition={condition})
line, path = json.dumps(dict(antithesis_assert=fields)) + '\\n', os.environ['ANTITHESIS_SDK_LOCAL_OUTPUT']
{write}\ntime.sleep(1e6)");
        let system = "faults.only = ['freeze']\nhosts.api.command = ['python3', '-S', 'api.py']
            clients.till.command = ['echo', 'event=done']";
        let report =
            output(project(system, &[("api.py", &server)]).path(), "sweep --seeds 3", code);
        assert_eq!(report.contains("FAILED rows"), code == 1 && write == stdio, "{report}");
        assert_eq!(report.contains("its assertions never arrived"), write == python, "{report}");
        assert_eq!(report.contains("but wrote nothing to it"), write == python, "{report}");
    }
}

#[test]
fn patterns_beyond_a_limit_are_refused_with_that_limit() {
    for (tables, limit) in [
        (pattern("a", "a").repeat(1_025), "the limit of 64 MiB"),
        (pattern("a", "a").repeat(1_020) + &pattern("a", r"\w{8}"), "the limit of 64 MiB"),
        (pattern("a", &r"\w".repeat(100_000)), "the limit is 16 KiB"),
    ] {
        let folder = project(&format!("clients.app.command = ['true']\n{tables}"), &[]);
        is_refused(folder.path(), &["run"], &[limit]);
    }
}
