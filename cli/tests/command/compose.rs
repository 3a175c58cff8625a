//! `init --from`, which converts a Compose project.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;
use toml::{Table, Value, toml};

use super::host_keys::assert_has;
use super::{folder, is_refused, text};

pub(super) fn project(files: &[(&str, &str)]) -> TempDir {
    let folder = folder();
    for (name, content) in files {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
    folder
}

/// Runs a command with only these variables, and returns its output.
#[track_caller]
pub(super) fn run(folder: &Path, arguments: &str, variables: &[(&str, &str)]) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_holdover"));
    command.args(arguments.split(' ')).current_dir(folder).env_clear();
    let output = command.env("PATH", "/usr/bin:/bin").envs(variables.to_vec()).output().unwrap();
    let all = text(&output.stdout) + &text(&output.stderr);
    assert!(output.status.success(), "{all}");
    all
}

pub(super) fn system(folder: &Path) -> (String, Table) {
    let text = fs::read_to_string(folder.join("holdover.toml")).unwrap();
    let mut table: Table = text.parse().unwrap();
    table.remove("start-time").unwrap();
    (text, table)
}

#[test]
fn services_become_hosts_and_the_rest_is_listed() {
    let compose = r#"
name: shop
x-app: &app
  build: .
  restart: on-failure:3
  volumes: ["uploads:/uploads"]
services:
  API.v1:
    <<: *app
    entrypoint: ""
    command: serve --color
    working_dir: /app
    user: 1000
    deploy: {replicas: 2, resources: {limits: {memory: 1G}}}
    ports: ["53:53/udp", "127.0.0.1:80:8000"]
    links: ["db:postgres"]
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate:
    <<: *app
    command: "run #1 \"a b\" 'c\\d' e\\ f && ignored"
    stop_signal: INT
    depends_on: {db: {condition: service_healthy}}
  db:
    image: postgres:17
    restart: unless-stopped
    container_name: shop_db
    networks: {back: {aliases: [db.internal]}}
    healthcheck: {test: pg_isready -U $$USER, interval: 1s}
    stop_signal: 2
    stop_grace_period: 1m30s
    volumes: [/data, /data/inner, /run/db, "./schema.sql:/init.sql:ro", "./absent:/absent"]
    secrets: [key]
    "cap_add\n[hosts.injected]": [ALL]
  debug: {image: busybox, profiles: [debug]}
volumes: {uploads: }
networks: {back: }
secrets: {key: {file: schema.sql}}
"#;
    let folder = project(&[("app/compose.yaml", compose), ("app/schema.sql", "")]);
    let report = run(folder.path(), "init --from app --keep-images", &[]);
    let (text, table) = system(folder.path());
    let expected = toml! {
        name = "shop"
        [hosts.api-v1]
        image = "shop-API.v1"
        entrypoint = []
        command = ["serve", "--color"]
        user = "1000"
        cwd = "/app"
        replicas = 2
        aliases = ["api.v1"]
        after = ["db", "migrate"]
        stop-grace = "10s"
        restart = "on-failure"
        volumes = ["/uploads"]
        [hosts.db]
        image = "postgres:17"
        aliases = ["shop_db", "db.internal", "postgres"]
        ready = { command = ["/bin/sh", "-c", "pg_isready -U $USER"] }
        restart = "always"
        stop-signal = "SIGINT"
        stop-grace = "1m30s"
        volumes = ["/absent", "/data"]
        mounts = { "/init.sql" = "app/schema.sql", "/run/secrets/key" = "app/schema.sql" }
        [clients.migrate]
        image = "shop-migrate"
        command = ["run", "#1", "a b", "c\\d", "e f"]
        after = ["db"]
        restart = "on-failure"
        volumes = ["/uploads"]
    };
    assert_eq!(table, expected, "{text}");
    for listed in [
        "services.debug",
        "deploy.resources",
        "healthcheck.interval",
        "stop_signal",
        "volumes./data/inner",
        "volumes./run/db",
        "volumes./init.sql.read_only",
        "app/absent does not exist",
        "cannot share files",
        "shell operator",
        "restarts has no limit",
        r"cap_add\n[hosts.injected]",
        "docker compose -f app/compose.yaml build",
    ] {
        assert_has(&text, listed);
        assert_has(&report, listed);
    }
    assert_has(&text, "# ready.port = 8000");
}

#[test]
fn files_and_variables_are_combined_as_in_compose() {
    let compose = r"
include: [lib/cache.yaml]
services:
  api:
    extends: {file: lib/base.yaml, service: base}
    command: [old]
    user: root
    environment:
      - SHELL_WINS=$A
      - NESTED=${EMPTY:-${UNSET-${B}}}
      - FLAGS=${B:+on}${EMPTY:+on}${EMPTY+set}
      - PRICE=$$5
      - B
      - UNSET
    volumes: [/one, /two]
  tool: {image: tool, profiles: [tools], volumes: [/old], environment: {MODE: 0755, ON: yes}}
";
    let changes = r"
services:
  api: {command: [new], user: !reset null, environment: {PRICE: 6}, volumes: ['./lib:/two']}
  tool: {volumes: !override [/new]}
";
    let base = "services: {base: {image: api, environment: {BASE: 1}, volumes: ['.:/lib']}}";
    let folder = project(&[
        ("compose.yaml", compose),
        ("compose.override.yaml", changes),
        (".env", "\u{feff}A=file\r\nexport B=two words # comment\r\nEMPTY=\r\n"),
        ("lib/base.yaml", base),
        ("lib/cache.yaml", "services: {cache: {image: 'redis:$TAG', environment: [TAG]}}"),
        ("lib/.env", "TAG='7'"),
    ]);
    let report = run(
        folder.path(),
        "init --from compose.yaml --profile tools --keep-images",
        &[("A", "shell")],
    );
    assert_has(&report, "Not set, so empty or left out: UNSET\n");
    let expected = toml! {
        cache = { image = "redis:${TAG}", restart = "never", stop-grace = "10s", expand = true, env-from = { TAG = { file = "lib/.env", name = "TAG" } } }
        tool = { image = "tool", restart = "never", stop-grace = "10s", volumes = ["/new"], env = { MODE = "493", ON = "yes" } }
        [api]
        image = "api"
        command = ["new"]
        restart = "never"
        stop-grace = "10s"
        volumes = ["/one"]
        mounts = { "/lib" = "lib", "/two" = "lib" }
        env = { BASE = "1", FLAGS = "onset", PRICE = "6" }
        env-from = { B = { file = ".env", name = "B" }, NESTED = { file = ".env", name = "B" }, SHELL_WINS = { name = "A" } }
    };
    assert_eq!(system(folder.path()).1["hosts"], Value::from(expected));
}

#[test]
fn secrets_stay_references_and_reach_the_program() {
    let compose = r#"
services:
  api:
    image: api
    env_file: [first.env, second.env, {path: absent.env, required: false}]
    environment:
      A_COPY: $X
      DB_PASSWORD: $X
      API_TOKEN:
      URL: postgres://me:${Y}@db:${PORT}/$${literal}
      Y: another value
    command: [sh, -c, 'echo "$$A_COPY $$DB_PASSWORD $$API_TOKEN $$URL $$Y $$ONE_KEY $$TWO_KEY $$MODE $$1" | tr @- +_', --token, $Z]
"#;
    let folder = project(&[
        ("compose.yaml", compose),
        (".env", "X=hidden-x\nY=hidden-y\nZ=hidden-z\nPORT=5432"),
        ("first.env", "ONE_KEY=hidden-1\nMODE=overridden"),
        ("second.env", "TWO_KEY=hidden-2\nMODE=two words"),
    ]);
    let report = run(folder.path(), "init --from .", &[("API_TOKEN", "hidden-t")]);
    let (text, _) = system(folder.path());
    assert!(!(report.clone() + &text).contains("hidden"), "{report}{text}");
    assert_has(&report, "from this shell before each run: API_TOKEN\n");

    // The host runs on the machine's files, so that the test needs no image.
    let text = text.replace("image = \"api\"\n", "").replace("# [clients", "[clients");
    let text = text.replace(
        r#"# command = ["python3", "client.py"]"#,
        "command = ['sh', '-c', 'sleep 1; echo event=done']",
    );
    fs::write(folder.path().join("holdover.toml"), text.replace("# after =", "after =")).unwrap();
    let exports = [("API_TOKEN", "t")];
    assert_has(
        &run(folder.path(), "run holdover.toml", &exports),
        "hidden_x hidden_x t postgres://me:hidden_y+db:5432/${literal} another value hidden_1 hidden_2 two words hidden_z",
    );
}

#[test]
fn a_secret_that_compose_would_split_is_listed() {
    let folder = project(&[("compose.yaml", "services: {a: {image: a, command: serve -$FLAGS}}")]);
    let report = run(folder.path(), "init --from .", &[("FLAGS", "v --password=hidden")]);
    assert_has(&report, "command of a: a secret stays one word");
    assert!(!system(folder.path()).0.contains("hidden"));
}

#[test]
fn no_file_is_replaced() {
    let compose = ("compose.yaml", "services: {a: {image: a}}");
    let folder = project(&[compose, ("holdover.schema.json", "mine")]);
    run(folder.path(), "init --from .", &[]);
    assert_eq!(fs::read_to_string(folder.path().join("holdover.schema.json")).unwrap(), "mine");
    is_refused(folder.path(), &["init", "--from", "."], &["cannot create holdover.toml"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn bad_projects_are_refused_with_the_place() {
    let level = |n| format!("x-{n}: &n{n} [{}]\n", format!("*n{}, ", n - 1).repeat(9));
    let bomb = format!("x-0: &n0 a\n{}", (1..12).map(level).collect::<String>());
    let service = |keys: &str| format!("services: {{a: {{image: a, {keys}}}}}");
    for (compose, expected) in [
        ("services:\n  a: [\n".into(), "line 2"),
        ("services:\n  a: {}\n  a: {}".into(), "line 3"),
        (bomb, "limit"),
        ("[".repeat(10_000), "line 1"),
        (String::new(), "services: expected"),
        ("services: {a: {}}".into(), "services.a.image: expected"),
        ("include: [compose.yaml]".into(), "cycle"),
        (service("extends: a"), "services.a.extends: it forms a cycle"),
        (service("depends_on: [a]"), "services.a.depends_on: it leads into a cycle"),
        (service("depends_on: [b]"), "services.a.depends_on.b: there is no such service"),
        (service("user: '${NO_SUCH_USER:?ask ops}'"), "services.a.user: set the variable"),
        (service("user: '${A'"), "services.a.user: `${` lacks"),
        (service("user: \"\\0\""), "NUL"),
        (service("command: \"echo 'a\""), "services.a.command: expected closed quotes"),
        (service("scale: -1"), "services.a.scale: expected"),
        (service("volumes: [':/a']"), "services.a.volumes[0]: expected"),
        (service("env_file: bad.env"), "services.a.env_file: bad.env:2: a quote is not closed"),
        (service("env_file: bomb.env"), "expands to more than"),
    ] {
        let doubling = "BOMB=a\n".to_owned() + &"BOMB=$BOMB$BOMB\n".repeat(40);
        let folder = project(&[
            ("compose.yaml", &compose),
            ("bad.env", "A=1\nB='2"),
            ("bomb.env", &doubling),
        ]);
        is_refused(folder.path(), &["init", "--from", "compose.yaml"], &["compose.yaml", expected]);
        assert!(!folder.path().join("holdover.toml").exists());
    }
}
