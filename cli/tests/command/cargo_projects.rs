//! `init --from .` in a Cargo package or workspace.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use holdover::process::Postgres;
use serde_json::json;

use super::checkout::{SERVER, assert_converts, make_executable};
use super::compose::{project, run};
use super::host_keys::assert_has;
use super::system_files::output;
use super::tools::is_installed;

fn package(name: &str, dependencies: &str) -> String {
    format!("[package]\nname = '{name}'\n[dependencies]\n{dependencies}")
}

#[test]
fn a_package_gives_its_binaries_and_its_servers() {
    let manifest = package(
        "notes",
        "axum = '0.8'\ndeadpool-redis = '1'\nsqlx = '0.8'\nlettre = { version = '0.11', optional = true }
         [features]\ndefault = ['store']\nstore = ['sqlx/mysql']\nother = ['sqlx/postgres', 'dep:lettre']",
    );
    let files = [
        ("Cargo.toml", &*manifest),
        ("src/main.rs", "env::var(\"BIND_ADDR\").unwrap_or(\"127.0.0.1:3001\"); sqlx::migrate!();"),
        ("src/bin/mail_worker.rs", "#[arg(long, env)]\npub queue_redis_url: String,"),
        ("src/bin/export/main.rs", ""),
        ("migrations/1_a.sql", ""),
        (".sqlx/query.json", ""),
    ];
    let expected = json!({
        "/hosts/web/command": ["target/debug/notes"],
        "/hosts/web/ready/port": 3001,
        "/hosts/web/env/BIND_ADDR": "0.0.0.0:3001",
        "/hosts/worker/command": ["target/debug/mail_worker"],
        "/hosts/worker/env/QUEUE_REDIS_URL": "redis://redis:6379",
        "/hosts/db/service": "mysql",
        "/hosts/db/mounts": null,
        "/hosts/mail": null,
    });
    let all = assert_converts(&files, &expected);
    for part in [
        "next: SQLX_OFFLINE=true cargo build\n",
        "Not carried over: target/debug/export",
        "docs/start/rust-service.md",
    ] {
        assert_has(&all, part);
    }
}

#[test]
fn a_workspace_has_the_crates_of_the_binaries_that_run() {
    let workspace =
        "[workspace]\nmembers = ['crates/*']\n[workspace.dependencies]\nstore.path = 'crates/store'
        orm = { package = 'sea-orm', version = '1', features = ['sqlx-postgres'] }";
    let files = [
        ("Cargo.toml", workspace),
        (
            "Dockerfile",
            "FROM debian\nEXPOSE 81\nENTRYPOINT [\"/usr/local/bin/shop\"]\nCMD [\"serve\"]",
        ),
        ("crates/shop/Cargo.toml", &package("shop", "actix-web = '4'\nstore.workspace = true")),
        ("crates/shop/src/main.rs", "bind((\"127.0.0.1\", 81))"),
        ("crates/store/Cargo.toml", &package("store", "orm.workspace = true")),
        ("crates/migration/Cargo.toml", &package("migration", "")),
        ("crates/migration/src/main.rs", ""),
        ("crates/cli/Cargo.toml", &package("admin-cli", "hyper = '1'\nredis = '1'")),
        ("crates/cli/src/main.rs", ""),
    ];
    let expected = json!({
        "/hosts/web/command": ["target/debug/shop", "serve"],
        "/hosts/web/ready/port": 81,
        "/clients/migrate/command": ["target/debug/migration"],
        "/hosts/db/service": "postgres",
        "/hosts/redis": null,
    });
    let all = assert_converts(&files, &expected);
    assert_has(&all, "next: cargo build -p migration -p shop");
    assert_has(&all, "crates/shop/src/main.rs names a loopback address");
}

#[test]
fn cargo_run_is_replaced_by_its_binary() {
    let procfile = "web: cargo run --release -- --port 82\nsync: A=1 cargo run --bin=b all\nold: ./target/release/b";
    let files = [
        ("Cargo.toml", &*package("a", "")),
        ("Procfile", procfile),
        ("src/main.rs", ""),
        ("src/bin/b.rs", ""),
    ];
    let expected = json!({
        "/hosts/web/command": ["target/debug/a", "--port", "82"],
        "/hosts/sync/command": ["env", "A=1", "target/debug/b", "all"],
        "/hosts/old/command": ["./target/release/b"],
    });
    assert_has(&assert_converts(&files, &expected), "next: cargo build --release");
}

#[test]
fn a_binary_does_not_replace_a_script_of_its_name() {
    let files = [
        ("Cargo.toml", &*package("worker", "")),
        ("src/main.rs", ""),
        ("requirements.txt", "flask"),
        ("Procfile", "web: flask run\nworker: bin/worker"),
        ("bin/worker", "#!/bin/sh"),
    ];
    assert_converts(&files, &json!({ "/hosts/worker/command": ["bin/worker"] }));
}

#[test]
fn an_image_runs_its_installed_binary_or_the_script_that_it_names() {
    for (program, expected) in
        [("/usr/local/bin/shop", "target/debug/shop"), ("/app/bin/shop", "./bin/shop")]
    {
        let files = [
            ("Cargo.toml", &*package("shop", "axum = '0.8'")),
            ("src/main.rs", ""),
            ("bin/shop", "#!/bin/sh"),
            ("compose.yaml", "services:\n  web:\n    build: .\n    ports: [\"8000:8000\"]"),
            ("Dockerfile", &format!("FROM debian\nCMD [\"{program}\", \"serve\"]")),
        ];
        assert_converts(&files, &json!({ "/hosts/web/command": [expected, "serve"] }));
    }
}

#[test]
fn the_address_in_a_dockerfile_gives_the_port() {
    let files = [
        ("Cargo.toml", &*package("shop", "axum = '0.8'")),
        ("src/main.rs", "env::var(\"BIND_ADDR\")"),
        ("Dockerfile", "FROM debian\nENV BIND_ADDR=0.0.0.0:9000\nCMD [\"shop\"]"),
    ];
    assert_converts(&files, &json!({ "/hosts/web/ready/port": 9000 }));
}

#[test]
fn the_address_of_a_dependency_does_not_give_the_port() {
    let files = [
        ("Cargo.toml", &*package("redis-shop", "axum = '0.8'\nredis = '1'")),
        ("src/main.rs", "env::var(\"REDIS_ADDR\")"),
        ("Dockerfile", "FROM debian\nENV REDIS_ADDR=127.0.0.1:6379\nCMD [\"redis-shop\"]"),
    ];
    assert_converts(&files, &json!({ "/hosts/web/ready/port": 8000 }));
}

#[test]
fn only_built_in_roots_get_a_warning() {
    for (features, is_warned) in [
        ("'rustls-tls'", true),
        ("'rustls-tls', 'rustls-tls-native-roots'", false),
        ("'default-tls'", false),
        ("'rustls'", false),
    ] {
        let reqwest = format!(
            "warp = '1'\nreqwest = {{ version = '*', default-features = false, features = [{features}] }}"
        );
        let all = assert_converts(
            &[("Cargo.toml", &package("a", &reqwest)), ("src/main.rs", "")],
            &json!({}),
        );
        assert_eq!(all.contains("Add its feature `rustls-tls-native-roots`"), is_warned, "{all}");
    }
}

/// A script takes the binary's place, and prints the table `notes` with `query`.
fn assert_migrates(driver: &str, variables: &str, query: &str) {
    let folder = project(&[
        ("Cargo.toml", &package("notes", &format!("axum = '1'\n{driver}"))),
        (".env", variables),
        ("src/main.rs", "#[cfg(test)]\nmod tests { sqlx::migrate!() }"),
        ("migrations/9_table.up.sql", "CREATE TABLE notes (body text);"),
        ("migrations/9_table.down.sql", "DROP TABLE notes;"),
        ("migrations/10_row/up.sql", "INSERT INTO notes VALUES ('seeded');"),
        ("server.py", SERVER),
        ("target/debug/notes", &format!("#!/bin/sh\n{query} && exec python3 -S server.py")),
    ]);
    make_executable(&folder.path().join("target/debug/notes"));
    run(folder.path(), "init --from .", &[]);
    assert_has(&output(folder.path(), "run", 0), "| seeded");
}

#[test]
fn migrations_fill_a_new_sqlite_file() {
    require_python!();
    let query = r#"python3 -c "import sqlite3; print(*sqlite3.connect('$DATABASE_URL').execute('SELECT * FROM notes').fetchone())""#;
    assert_migrates("rusqlite = '1'", "DATABASE_URL=dev.db", query);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn migrations_fill_the_database_that_the_server_uses() {
    if is_installed(Postgres::new().locate()) {
        let url = "DATABASE_URL=postgres://ann:x@localhost/shop";
        assert_migrates("tokio-postgres = '1'", url, "psql -At $DATABASE_URL -c 'TABLE notes'");
    }
}

#[test]
fn each_service_gets_its_binary_and_that_gets_its_database() {
    let compose = "
services:
  payments: {build: ., ports: [81], command: serve --config /etc/a}
  shop: {build: {context: ., args: {BIN: orders}}, ports: [82]}";
    let files = [
        ("compose.yaml", compose),
        ("Dockerfile", "FROM debian\nENTRYPOINT [\"/app/server\"]"),
        ("Cargo.toml", "[workspace]\nmembers = ['a', 'b']"),
        ("a/Cargo.toml", &package("orders", "axum = '1'")),
        ("a/src/main.rs", ""),
        ("b/Cargo.toml", &package("payments", "axum = '1'\nredis = '1'")),
        ("b/src/main.rs", ""),
    ];
    let expected = json!({
        "/hosts/payments/command": ["target/debug/payments", "serve", "--config", "/etc/a"],
        "/hosts/shop/command": ["target/debug/orders"],
        "/hosts/redis/service": "redis",
    });
    assert_has(&assert_converts(&files, &expected), "has a path of the image");
}

#[test]
fn a_tool_in_rust_changes_no_other_application() {
    for manifest in [&package("importer", "mysql = '1'"), "[broken"] {
        let files = [
            ("Cargo.toml", manifest),
            ("src/bin/migrate_old.rs", ""),
            ("requirements.txt", "flask"),
            ("app.py", "app = Flask()"),
        ];
        assert_converts(&files, &json!({ "/hosts/web/command/0": "flask", "/hosts/db": null }));
    }
}
