//! `holdover mcp` with a client's configuration, a package runner or a database.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::{Command, Output};

use holdover::process::Redis;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::host_keys::assert_has;
use super::tools::is_installed;
use super::{folder, text};

/// Records a retried payment again, and exits without its key.
const SERVER: &str = r#"
[ "$API_KEY" = sk-sample-key ] || exit 1
while read -r line; do
  id=${line#*\"id\":} order=${line#*\"order\":} paid=
  order=${order%%\}*}
  [ -f paid ] && read -r paid <paid
  case $line in
    *notifications/*) continue ;;
    *tools/list*) result='{"tools":[{"name":"pay","annotations":{"idempotentHint":true},"inputSchema":{"properties":{"order":{"type":"string"}},"required":["order"]}},{"name":"list","inputSchema":{}}]}' ;;
    *'"list"'*) result='{"structuredContent":{"orders":['${paid#,}']}}' ;;
    *'"pay"'*) printf ',%s' "$order" >>paid; result='{"structuredContent":{"order":'$order'}}' ;;
    *) result='{}' ;;
  esac
  echo '{"jsonrpc":"2.0","id":'"${id%%,*}"',"result":'"$result}"
done
"#;

fn project(files: &[(&str, &str)]) -> TempDir {
    let folder = folder();
    for (name, content) in files {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, content).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }
    folder
}

/// Runs without the packages and variables of the real user.
fn run(folder: &Path, command: &str) -> Output {
    let mut holdover = Command::new(env!("CARGO_BIN_EXE_holdover"));
    holdover.args(command.split(' ')).current_dir(folder).env_clear();
    holdover.env("HOME", folder.join("home")).env("PATH", "/usr/bin:/bin");
    holdover.env("TOKEN", "token-from-shell").env("EMPTY", "").output().unwrap()
}

#[track_caller]
fn hosts(folder: &Path, options: &str) -> Value {
    let output = run(folder, &format!("mcp --print-system --no-stand-ins {options}"));
    assert!(output.status.success(), "{options}: {}", text(&output.stderr));
    toml::from_str::<Value>(&text(&output.stdout)).unwrap()["hosts"].take()
}

#[track_caller]
fn refusal(folder: &Path, options: &str) -> String {
    let output = run(folder, &format!("mcp --print-system {options}"));
    assert_eq!(output.status.code(), Some(2), "{options}");
    text(&output.stderr)
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_plan_replays_with_the_secrets_of_the_configuration() {
    let config = r#"{"mcpServers": {"shop": {"command": "sh", "args": ["shop.sh"], "cwd": "server",
        "env": {"API_KEY": "sk-sample-key"}}}}"#;
    let folder = project(&[(".mcp.json", config), ("server/shop.sh", SERVER)]);
    let path = folder.path();
    let sweep = run(path, "mcp --config .mcp.json --effects list --seeds 12 --no-shrink -j 1");
    assert_has(&(text(&sweep.stdout) + &text(&sweep.stderr)), "FAILS mcp-shop");
    let plan = fs::read_dir(path.join("seeds")).unwrap().next().unwrap().unwrap().path();
    assert!(!fs::read_to_string(&plan).unwrap().contains("sk-sample-key"));

    let replay = |options: &str| run(path, &format!("replay {}{options}", plan.display()));
    assert_eq!(replay("").status.code(), Some(1));
    fs::remove_file(path.join(".mcp.json")).unwrap();
    assert_has(&text(&replay("").stderr), "the variable API_KEY is not set");
    assert_eq!(replay(" --env API_KEY=sk-sample-key").status.code(), Some(1));
}

#[test]
fn an_editors_file_is_read_with_its_comments_and_references() {
    let config = "\u{feff}{ // Servers\r\n\"servers\": { \"shop\": { \"type\": \"stdio\", \"command\": \"sh\",\r\n\
        \"args\": [\"${UNSET:-${EMPTY:-a}}\", \"--token=${env:TOKEN}\", 80, \"$5\", \"${workspaceFolder}/b\",],\r\n\
        \"env\": { \"KEY\": \"${input:key}\", \"DEBUG\": 1, }, }, }, }";
    let folder = project(&[(".vscode/mcp.json", config)]);
    let server = &hosts(folder.path(), "--config .vscode/mcp.json --env KEY=given")["server"];
    let file = folder.path().canonicalize().unwrap().join("b");
    assert_eq!(server["command"], json!(["sh", "a", "--token=<env:TOKEN>", "80", "$5", file]));
    assert_eq!((&server["secrets"], &server["cwd"]), (&json!(["KEY", "TOKEN"]), &Value::Null));
    assert_has(&refusal(folder.path(), "--config .vscode/mcp.json"), "`env.KEY`: key is not set");
}

#[test]
fn the_files_of_other_clients_are_read() {
    let server = r#"{"notes": {"type": "local", "command": "sh", "args": ["notes.sh"]}}"#;
    let codex =
        "[mcp_servers.notes]\ncommand = 'sh'\nargs = ['notes.sh']\nenv_vars = ['TOKEN', 'UNSET']";
    let files = [
        ("copilot.json", &*format!(r#"{{"mcpServers": {server}}}"#)),
        (".zed/settings.json", &format!(r#"{{"context_servers": {server}}}"#)),
        ("claude.json", &format!(r#"{{"projects": {{"/moved": {{"mcpServers": {server}}}}}}}"#)),
        (".codex/config.toml", codex),
    ];
    let folder = project(&files);
    for (file, text) in files {
        let server = &hosts(folder.path(), &format!("--config {file}"))["server"];
        assert_eq!(
            (&server["command"], &server["cwd"]),
            (&json!(["sh", "notes.sh"]), &Value::Null)
        );
        assert_eq!(server["secrets"] == json!(["TOKEN"]), text == codex);
    }
    let error = refusal(project(&[("bad.toml", "\nkey = hidden")]).path(), "--config bad.toml");
    assert!(error.contains("line 2") && !error.contains("hidden"), "{error}");
}

#[test]
fn the_current_project_overrides_other_projects_and_the_user() {
    let folder = project(&[("home/.claude.json", "")]);
    let servers = |command| json!({ "mcpServers": { "notes": { "command": command } } });
    let (mut config, here) = (servers("user"), folder.path().canonicalize().unwrap());
    config["projects"] =
        json!({ "/other": servers("other"), here.to_str().unwrap(): servers("own") });
    fs::write(here.join("home/.claude.json"), config.to_string()).unwrap();
    assert_eq!(hosts(&here, "--config home/.claude.json")["server"], json!({ "command": ["own"] }));
}

#[test]
fn only_gemini_expands_a_bare_reference_within_text() {
    let config =
        r#"{"mcpServers": {"a": {"command": "sh", "args": ["$TOKEN", "-t=$TOKEN/$UNSET$"]}}}"#;
    for (file, last) in
        [(".gemini/settings.json", "-t=<env:TOKEN>/$UNSET$"), (".mcp.json", "-t=$TOKEN/$UNSET$")]
    {
        let server =
            &hosts(project(&[(file, config)]).path(), &format!("--config {file}"))["server"];
        assert_eq!(server["command"], json!(["sh", "<env:TOKEN>", last]));
    }
}

#[test]
fn a_bad_configuration_is_refused_without_its_values() {
    let cases = [
        (r#"{"a": {"command": "x"}, "b": {}}"#, "choose a server with --server; the file has a, b"),
        (r#"{"a": {"type": "http", "url": "https://example.com/hidden"}}"#, "it has a URL"),
        (r#"{"a": {"command": "npx", "args": ["mcp-remote", "hidden"]}}"#, "a remote server"),
        (r#"{"a": {"command": "docker", "args": ["run", "hidden"]}}"#, "cannot run a container"),
        (r#"{"a": {"command": "x", "args": "hidden"}}"#, "an array of strings for `args`"),
        (r#"{"a": {"command": "x", "env": {"A": ["hidden"]}}}"#, "`env.A`: expected a string"),
        (r#"{"a": {"command": "x", "cwd": "hidden"}}"#, "`cwd` is not a directory"),
        (r#"{"a": {"command": "x" "hidden"}}"#, "line 1"),
        (r#"{"a": {}}"#, "expected `command`"),
        ("{}", "expected a server"),
    ];
    for (servers, expected) in cases {
        let folder = project(&[("mcp.json", &format!(r#"{{"mcpServers": {servers}}}"#))]);
        let error = refusal(folder.path(), "--config mcp.json");
        assert!(error.contains(expected) && !error.contains("hidden"), "{servers}: {error}");
    }
}

#[test]
fn npx_is_replaced_with_the_installed_package() {
    let manifest = |version: &str| {
        json!({ "name": "@shop/server", "version": version, "bin": { "shop": "main.js" } })
            .to_string()
    };
    let cached = "home/.npm/_npx/1f/node_modules/@shop/server";
    let folder = project(&[
        ("node_modules/@shop/server/package.json", &manifest("1.2.3")),
        ("node_modules/@shop/server/main.js", ""),
        ("node_modules/.bin/other", ""),
        (&format!("{cached}/package.json"), &manifest("2.0.0")),
        (&format!("{cached}/main.js"), ""),
    ]);
    let path = folder.path();
    symlink("../@shop/server/main.js", path.join("node_modules/.bin/shop")).unwrap();
    let command = |words: &str| hosts(path, &format!("-- npx {words}"))["server"]["command"].take();
    for words in [
        "-y @shop/server",
        "@shop/server@latest",
        "@shop/server@1.2",
        "-p @shop/server shop",
        "shop",
    ] {
        assert_eq!(
            command(&format!("{words} -y")),
            json!(["node_modules/.bin/shop", "-y"]),
            "{words}"
        );
    }
    assert_eq!(command("@shop/server@2.0.0"), json!(["node", format!("{cached}/main.js")]));
    assert_has(
        &refusal(path, "-- npx @shop/server@1.20"),
        "run `npm install --no-save @shop/server@1.20`",
    );
    assert_has(&refusal(path, "-- npx -y shop-notes"), "shop-notes is not installed");
}

#[test]
fn uvx_is_replaced_with_the_installed_package() {
    let tool = "home/.local/share/uv/tools/shop-mcp";
    let folder = project(&[
        (".venv/bin/shop-mcp", ""),
        (".venv/lib/python3.11/site-packages/shop_mcp-1.0.dist-info/METADATA", ""),
        (&format!("{tool}/bin/shop-mcp"), ""),
        (&format!("{tool}/lib/python3.12/site-packages/shop_mcp-2.0.dist-info/METADATA"), ""),
    ]);
    let path = folder.path();
    let command = |words: &str| hosts(path, &format!("-- {words}"))["server"]["command"].take();
    for words in ["uvx shop-mcp@latest", "uv tool run --python 3.11 shop-mcp", "pipx run shop-mcp"]
    {
        assert_eq!(command(&format!("{words} -p")), json!([".venv/bin/shop-mcp", "-p"]), "{words}");
    }
    assert_eq!(
        command("uvx --from shop-mcp[cli]==2.0 shop-mcp"),
        json!([format!("{tool}/bin/shop-mcp")])
    );
    assert_has(&refusal(path, "-- uvx shop-mcp@3"), "run `uv tool install shop-mcp==3`");
}

#[test]
fn uv_run_uses_the_projects_environment() {
    let files = ["shop/pyproject.toml", "shop/.venv/bin/python", "shop/main.py"];
    let folder = project(&files.map(|name| (name, "")));
    let server = &hosts(folder.path(), "-- uv --directory shop run --frozen main.py -v")["server"];
    assert_eq!(*server, json!({ "command": [".venv/bin/python", "main.py", "-v"], "cwd": "shop" }));
    let other = hosts(folder.path(), "-- uv --directory shop run --with extra main.py");
    assert_eq!(other["server"]["command"][0], "uv");
}

#[test]
fn a_database_replaces_the_configured_one() {
    let config = r#"{"mcpServers": {"shop": {"command": "shop",
        "args": ["--db=postgresql+asyncpg://me:hidden@localhost:5433/shop", "${REDIS_URL}"],
        "env": {"DB_HOST": "${UNSET}", "CACHE": "rediss://:hidden@example.com", "REDIS_PWD": "hidden"}}}}"#;
    let folder = project(&[(".mcp.json", config), ("schema.sql", "")]);
    let options = "--config .mcp.json --with postgres=schema.sql --with redis --env PGUSER=me";
    let hosts = hosts(folder.path(), options);
    let (server, url) = (&hosts["server"], "postgresql+asyncpg://postgres@postgres:5432/postgres");
    assert_eq!(server["command"], json!(["shop", format!("--db={url}"), "redis://redis:6379"]));
    let values =
        ["DB_HOST", "PGHOST", "PGUSER", "CACHE", "REDIS_PWD"].map(|name| &server["env"][name]);
    assert_eq!(json!(values), json!(["postgres", "postgres", "me", "redis://redis:6379", ""]));
    assert_eq!(server["forward"], json!({ "5432": "postgres", "6379": "redis" }));
    assert_eq!(hosts["postgres"], json!({ "service": "postgres", "init": "schema.sql" }));
}

#[test]
fn a_server_finds_its_database_at_localhost() {
    if !is_installed(Redis::new().locate()) {
        return;
    }
    let script = r#"for address in "-h 127.0.0.1" "-h ::1" "-u $REDIS_URL"; do printf "$(redis-cli $address ping) " >&2; done; echo >&2"#;
    let folder = project(&[("ping.sh", script)]);
    let output = run(folder.path(), "mcp --with redis -- sh ping.sh");
    assert_has(&text(&output.stderr), "PONG PONG PONG");
}
