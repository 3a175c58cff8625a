//! `init --from` copies no value of an env-file or of a file that Git ignores, and its system still gets each one.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use holdover::process::Postgres;
use serde_json::json;
use tempfile::TempDir;

use super::compose::{project, run, system};
use super::host_keys::assert_has;
use super::system_files::output;
use super::tools::is_installed;

/// It is in every part of each private value. No name or shape suggests a credential.
const MARK: &str = "zq";

const PROCFILE: (&str, &str) = ("Procfile", "web: sh show.sh");

/// Converts a project, and searches all that is printed or written.
#[track_caller]
fn convert(source: &str, files: &[(&str, &str)], shell: &[(&str, &str)]) -> TempDir {
    let folder = project(files);
    let mut all = run(folder.path(), &format!("init --from {source}"), shell);
    for name in ["holdover.toml", "holdover-db.sql"] {
        all += &fs::read_to_string(folder.path().join(name)).unwrap_or_default();
    }
    // The project is named after its random directory.
    let name = folder.path().file_name().unwrap().to_str().unwrap().to_lowercase();
    let all = all.to_lowercase().replace(name.trim_start_matches('.'), "");
    assert!(!all.contains(MARK) && !all.contains("export"), "{all}");
    folder
}

/// Runs the host `web` as a client without an image, and compares the output of `line`.
#[track_caller]
fn assert_prints(folder: &TempDir, line: &str, expected: &str) {
    let (_, mut table) = system(folder.path());
    let mut web = table["hosts"].as_table_mut().unwrap().remove("web").unwrap();
    web.as_table_mut().unwrap().retain(|key, _| !["image", "ready", "stop-grace"].contains(&key));
    table.insert("clients".into(), toml::Table::from_iter([("web".into(), web)]).into());
    for (name, text) in [
        ("holdover.toml", table.to_string()),
        ("show.sh", format!("echo event=up; {line} | diff - expected")),
        ("expected", expected.into()),
    ] {
        fs::write(folder.path().join(name), text).unwrap();
    }
    output(folder.path(), "run", 0);
}

const SHOW: &str = r#"printf '<%s>' "$A" "$B" "$C" "$D" "$@""#;

#[test]
fn a_checkouts_dotenv_keeps_its_values() {
    for (manifest, text, expected) in [
        (
            "none",
            "A=zq$zq(7$$\nB=$2b$12$zq.a\nDEBUG\nC=\"zq${zq\"\nD=zq",
            "<zq$zq(7$$><$2b$12$zq.a><zq${zq><zq>",
        ),
        ("none", "A=zq\nB=zq$zq/${A}\nC=$A${zq}\nD='${zq}'", "<zq><zq$zq/zq><zq><${zq}>"),
        (
            "package.json",
            "A=`zq\nzq b`\nB=\"{\"zq\": 1}\"\nC=zq$zq\nD=\"zq\" # \"a\"",
            "<zq\nzq b><{\"zq\": 1}><zq$zq><zq>",
        ),
    ] {
        assert_prints(
            &convert(".", &[PROCFILE, (".env", text), (manifest, "{}")], &[]),
            SHOW,
            expected,
        );
    }
}

#[test]
fn no_way_through_a_compose_file_copies_a_value() {
    let cases = [
        ("env_file: [.env, more.env]", "", "<zq1><zq3><zq1/zq><'zq'>"),
        ("env_file: [{path: more.env, format: raw}]", "", "<><zq3><${A}/zq$zq><\"'zq'\">"),
        ("environment: {A: $B, B: 'a${A}', C: 'b${D}'}", "", "<zq2><azq1><bzq4><>"),
        (
            "image: 'a:$A', healthcheck: {test: a $A}",
            "environment: [A=zq$zq, B=zq$B]",
            "<zq><zqzq2><><>",
        ),
        ("user: ''", "environment: {A: zq}, command: sh show.sh zq 'zq b'", "<zq><><><><zq><zq b>"),
        (
            "user: ''",
            "command: [sh, show.sh, zq], image: zq, healthcheck: {test: [CMD, zq]}",
            "<><><><><zq>",
        ),
        ("command: sh show.sh $WORDS \"$WORDS\"", "", "<><><><><-zq><zq><-zq zq>"),
    ];
    for (public, private, expected) in cases {
        let public = format!(
            "services: {{web: {{<<: {{build: ., env_file: empty.env, command: sh show.sh}}, {public}}}}}"
        );
        let private = format!("services: {{web: {{{private}}}}}");
        let files = [
            ("compose.yaml", &*public),
            ("compose.override.yaml", &private),
            (".gitignore", "*.yaml\n!compose.yaml"),
            (".env", "A=zq1\nB=zq2\nD=zq4\nWORDS=-zq zq"),
            ("more.env", "B=zq3\nBARE\nC=${A}/zq$zq\nD=\"'zq'\""),
            // Without an `env_file`, a checkout gets all of `.env`.
            ("empty.env", ""),
            ("requirements.txt", ""),
        ];
        for source in [".", "compose.yaml"] {
            assert_prints(&convert(source, &files, &[("A", "zq1")]), SHOW, expected);
        }
    }
}

#[test]
fn an_ignored_procfile_is_referred_to() {
    for (line, expected) in [
        ("A=zq1 sh show.sh --zq 'zq 2'", "<zq1><><><><--zq><zq 2>"),
        ("B=zq; export B; sh show.sh $B", "<><zq><><><zq>"),
    ] {
        let procfile = format!("web: {line}");
        let folder = convert(".", &[("Procfile", &procfile), (".gitignore", "Procfile")], &[]);
        assert_prints(&folder, SHOW, expected);
    }
}

#[test]
fn the_last_line_of_a_key_is_no_variable() {
    for last in ["zqLine0a1b==", "zqLine0a1b2="] {
        let text = format!("A=zq1\n{last}\nB=\"{{\"zq\": 1}}\"");
        let folder = convert(".", &[PROCFILE, (".env", &text), ("package.json", "{}")], &[]);
        assert_prints(&folder, SHOW, "<zq1><{\"zq\": 1}><><>");
    }
}

#[test]
fn a_value_of_the_shell_is_referred_to() {
    let compose =
        "services: {web: {build: ., command: sh show.sh, environment: {A: $X, B: 'b${X}'}}}";
    let folder = project(&[("compose.yaml", compose), ("requirements.txt", "")]);
    let report = run(folder.path(), "init --from .", &[("X", MARK)]);
    assert_has(&report, "Export these secrets from this shell before each run: X");
    let web = &json!(system(folder.path()).1)["hosts"]["web"];
    assert_eq!(web["env-from"], json!({ "A": { "name": "X" }, "REF_X": { "name": "X" } }));
    assert_eq!(web["env"]["B"], "b${REF_X}");
    assert_has(&output(folder.path(), "run", 2), "the variable X is not set");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_preset_gets_private_names_and_settings() {
    let compose = "services: {db: {image: 'postgres:$TAG', command: -c cluster_name=$TAG, environment: [POSTGRES_USER]}}";
    let variables =
        "TAG=zq1\nPOSTGRES_USER=zq2\nA=postgres://zq2:zq@zq.example/zq3?application_name=zq4";
    let folder = convert(".", &[PROCFILE, ("compose.yaml", compose), (".env", variables)], &[]);
    if is_installed(Postgres::new().locate()) {
        let line = "psql -XAt $A -c 'SHOW cluster_name' -c 'SELECT user, current_database()' -c 'SHOW application_name'";
        assert_prints(&folder, line, "zq1\nzq2|zq3\nzq4\n");
    }
}

#[test]
fn no_error_quotes_a_private_value() {
    for file in [
        (".env", "A=${zq?zq}"),
        (".env", "A=zq\nzq zq"),
        ("compose.override.yaml", "services: {a: {environment: {A: *zq}}}"),
        ("compose.override.yaml", "x-a: ${zq?zq}"),
    ] {
        let folder = project(&[
            ("compose.yaml", "services: {a: {image: a}}"),
            (".gitignore", "*.override.*"),
            file,
        ]);
        let error = output(folder.path(), "init --from compose.yaml", 2);
        assert!(error.contains(file.0) && !error.contains(MARK), "{error}");
    }
}

#[test]
fn a_port_or_a_path_is_copied_and_listed() {
    let compose = "services: {a: {image: a, ports: ['80:$PORT'], volumes: [$DATA]}}";
    let folder = project(&[("compose.yaml", compose), (".env", "PORT=81\nDATA=/data")]);
    assert_has(&run(folder.path(), "init --from .", &[]), "copied of: DATA in .env, PORT in .env");
    assert_eq!(json!(system(folder.path()).1)["hosts"]["a"]["volumes"], json!(["/data"]));
}

#[test]
fn a_command_with_private_words_is_still_adapted() {
    for (public, private, expected) in [
        (
            "uvicorn a:b --host $HOST --port $PORT $RELOAD",
            "",
            "uvicorn a:b --host 0.0.0.0 --port 81",
        ),
        ("gunicorn -b localhost:$PORT", "", "gunicorn -b 0.0.0.0:81"),
        ("sh -c 'a $FLAGS'", "", "sh -c a ${REF_FLAGS}"),
        (
            "a",
            "command: zq runserver 127.0.0.1:81",
            "${REF_COMMAND_0} runserver 0.0.0.0:81 --noreload",
        ),
        ("a", "command: npm start", "node a.js"),
    ] {
        let public = format!(
            "services: {{web: {{build: ., env_file: empty.env, expose: [81], command: {public:?}}}}}"
        );
        let private = format!("services: {{web: {{{private}}}}}");
        let files = [
            ("compose.yaml", &*public),
            ("compose.override.yaml", &private),
            (".gitignore", "*.override.*"),
            (".env", "HOST=127.0.0.1\nPORT=81\nRELOAD=--reload\nFLAGS=-zq zq"),
            ("empty.env", ""),
            ("package.json", r#"{"scripts": {"start": "node a.js"}}"#),
        ];
        let table = json!(system(convert(".", &files, &[]).path()).1);
        let web = &table["hosts"]["web"];
        let words: Vec<String> = serde_json::from_value(web["command"].clone()).unwrap();
        assert_eq!(words.join(" "), expected);
        assert_eq!(web["ready"]["port"], 81);
    }
}

#[test]
fn a_private_command_that_is_copied_or_unsuitable_gets_a_warning() {
    let folder = project(&[
        (
            "compose.yaml",
            "services: {a: {build: .}, b: {build: ., command: sh -c 'a && b runserver 127.0.0.1:81'}}",
        ),
        ("Dockerfile", "CMD npm start"),
        ("package.json", r#"{"scripts": {"start": "node a.js"}}"#),
        (".gitignore", "*"),
    ]);
    let report = run(folder.path(), "init --from .", &[]);
    for part in
        ["Git ignores Dockerfile", "Git ignores package.json", "The command of b is private"]
    {
        assert_has(&report, part);
    }
    assert_eq!(json!(system(folder.path()).1)["hosts"]["b"]["ready"]["port"], 81);
}
