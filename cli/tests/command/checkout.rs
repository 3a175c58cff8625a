//! `init --from .`, and the presets that replace Compose's images.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use holdover::process::{MySql, Postgres};
use serde_json::{Value, json};

use super::compose::{project, run, system};
use super::host_keys::assert_has;
use super::is_refused;
use super::tools::is_installed;

/// Compares the value at each JSON pointer of `expected`, and returns all that was written or printed.
#[track_caller]
fn assert_converts(files: &[(&str, &str)], expected: &Value) -> String {
    let folder = project(files);
    let report = run(folder.path(), "init --from .", &[]);
    let (text, table) = system(folder.path());
    for (pointer, value) in expected.as_object().unwrap() {
        assert_eq!(json!(table).pointer(pointer).unwrap_or_default(), value, "{pointer} in {text}");
    }
    report + &text + &fs::read_to_string(folder.path().join("holdover-db.sql")).unwrap_or_default()
}

#[test]
fn a_procfile_gives_hosts_and_a_migration() {
    let procfile = "\u{feff}web: gunicorn a.wsgi -b 0.0.0.0:$PORT\r\n# b\r\nworker: python3 w.py\r\nrelease: ./migrate";
    let expected = json!({
        "/hosts/web/command": ["gunicorn", "a.wsgi", "-b", "0.0.0.0:8000"],
        "/hosts/web/ready/port": 8000,
        "/hosts/worker/after": ["db", "release"],
        "/clients/release/prepare": true,
    });
    assert_has(&assert_converts(&[("Procfile", procfile)], &expected), "# Guess: it is needed");
}

#[test]
fn manifests_give_commands_and_stand_ins_and_no_secret_is_copied() {
    let files = [
        (
            "requirements.txt",
            "-r base.txt\nStripe==9 # pay\ntwilio\ncelery[redis]>=5\npsycopg\n# openai",
        ),
        ("base.txt", "-r requirements.txt\nDjango\ngunicorn\nmysqlclient"),
        ("manage.py", ""),
        ("shop/wsgi.py", "application = get_wsgi_application()"),
        ("shop/jobs.py", "app = Celery(broker=os.environ['BROKER_URL'])"),
        (
            ".env",
            "DATABASE_URL=mysql://ann:hidden@prod.example:1/shop?ssl=1\nSTRIPE_KEY=hidden\nSECRET_KEY=hidden",
        ),
    ];
    let expected = json!({
        "/hosts/web/command/1": "shop.wsgi:application",
        "/hosts/worker/command/2": "shop.jobs:app",
        "/hosts/worker/env-file": ".env",
        "/hosts/worker/env": {
            "BROKER_URL": "redis://redis:6379",
            "DATABASE_URL": "mysql://${REF_DATABASE_URL_USER}:dummy@db:3306/${REF_DATABASE_URL_PATH}",
            "STRIPE_KEY": "sk_test_dummy",
        },
        "/hosts/db/service": "mysql",
        "/hosts/stripe/service": "stripe",
        "/hosts/twilio/aliases": ["api.twilio.com"],
        "/hosts/model": null,
    });
    let all = assert_converts(&files, &expected);
    assert!(!all.contains("hidden"), "{all}");
}

#[test]
fn built_services_run_from_their_directory() {
    let compose = r"
services:
  api: {build: api, image: own, command: npm run dev, ports: ['80:4000'], env_file: .env, depends_on: [mongo]}
  jobs: {image: own, command: sh -c 'npm run migrate && npm run jobs'}
  ui: {build: ui, ports: [5173]}
  db: {image: 'postgres:17', environment: {POSTGRES_USER: $DB_USER}}
  mongo: {image: mongo}
  adminer: {image: adminer, depends_on: [db]}
";
    let package = r#"{"dependencies": {"express": "5"},
        "scripts": {"dev": "nodemon a.js", "start": "node a.js", "jobs": "tsx j.ts", "migrate": "knex migrate:latest"}}"#;
    let files = [
        ("compose.yaml", compose),
        (".env.example", "DB_HOST=localhost\nDB_PORT=5433\nDB_USER=ann"),
        ("api/package.json", package),
        ("ui/package.json", r#"{"devDependencies": {"vite": "7"}}"#),
    ];
    let expected = json!({
        "/hosts/api/command": ["node", "a.js"],
        "/hosts/api/cwd": "api",
        "/hosts/api/env": { "DB_HOST": "db", "DB_PORT": "5432", "PORT": "4000" },
        "/hosts/jobs/command": ["node_modules/.bin/tsx", "j.ts"],
        "/clients/migrate/command": ["npm", "run", "migrate"],
        "/hosts/mongo/image": "mongo",
        "/hosts/ui": null,
        "/hosts/adminer": null,
    });
    let all = assert_converts(&files, &expected);
    for part in [
        "services.ui",
        "services.adminer",
        "CREATE ROLE \"${REF_DB_USER}\"",
        "next: (cd api && npm install)",
    ] {
        assert_has(&all, part);
    }
}

#[test]
fn a_sqlite_file_is_migrated_on_its_own_host() {
    let files = [
        ("pyproject.toml", "[project]\ndependencies = ['fastapi', 'psycopg']"),
        (".env", "DB_ENGINE=sqlite\nDB_USER=postgres"),
        ("alembic.ini", ""),
        ("src/shop/main.py", "api = FastAPI()"),
    ];
    let line = "alembic upgrade head && exec uvicorn shop.main:api --host 0.0.0.0 --port 8000";
    assert_converts(
        &files,
        &json!({ "/hosts/web/command/2": line, "/hosts/web/env/PYTHONPATH": "src", "/hosts/db": null }),
    );
}

#[test]
fn an_image_becomes_a_preset_only_if_its_settings_fit() {
    let compose = r"
services:
  cache: {image: 'redis:7', command: redis-server --appendonly yes --save 60 1}
  custom: {image: postgres, entrypoint: /start}
  exporter: {image: acme/postgres}
  mail: {image: 'axllent/mailpit:v1', container_name: post}
";
    let expected = json!({
        "/hosts/cache/settings": { "appendonly": "yes", "appendfsync": "everysec", "save": "60 1" },
        "/hosts/custom/image": "postgres",
        "/hosts/exporter/image": "acme/postgres",
        "/hosts/mail": { "service": "smtp", "aliases": ["post"] },
    });
    assert_has(
        &assert_converts(&[("compose.yaml", compose)], &expected),
        "cannot take its entrypoint",
    );
}

/// Runs a client that reads the table of an init script, as the project's own user.
fn assert_logs_in(service: &str, line: &str) {
    let compose =
        format!("services: {{db: {{{service}, volumes: ['./sql:/docker-entrypoint-initdb.d']}}}}");
    let script = "CREATE TABLE t (a text); INSERT INTO t VALUES ('seeded');";
    let folder = project(&[("compose.yaml", &compose), ("sql/1 a.sql", script)]);
    run(folder.path(), "init --from compose.yaml", &[]);
    let client = format!("[clients.read]\nafter = 'db'\ncommand = {}", json!(["sh", "-c", line]));
    fs::write(folder.path().join("holdover.toml"), system(folder.path()).0 + &client).unwrap();
    assert_has(&super::system_files::output(folder.path(), "run", 0), "| seeded");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn presets_have_the_users_and_scripts_of_their_images() {
    if is_installed(Postgres::new().locate()) {
        let service = "image: postgres, environment: {POSTGRES_USER: Ann, POSTGRES_DB: my-notes}";
        assert_logs_in(service, "psql -At postgres://Ann:any@db/my-notes -c 'TABLE t'");
    }
    if is_installed(MySql::new().locate()) {
        let service = "image: mysql, environment: {MYSQL_USER: ann, MYSQL_PASSWORD: a'b, MYSQL_ROOT_PASSWORD: r, MYSQL_DATABASE: notes}";
        let logins = ["-uann \"-pa'b\"", "-uroot -pr", "-uroot"];
        assert_logs_in(
            service,
            &logins
                .map(|login| format!("mariadb -N -hdb {login} notes -e 'SELECT a FROM t'"))
                .join(" && "),
        );
    }
}

#[test]
fn a_bad_project_is_refused_and_nothing_is_written() {
    let procfile = ("Procfile", "web: a");
    for (files, expected) in [
        (&[][..], "found no server"),
        (&[("Procfile", "web: a\nworker")], "Procfile:2: expected NAME: COMMAND"),
        (&[("Procfile", "web: a 'b")], "Procfile:1: expected a command"),
        (&[("package.json", "{\n,")], "package.json: key must be a string at line 2"),
        (&[("pyproject.toml", "\n[a")], "pyproject.toml:2: "),
        (&[procfile, (".env", "DB=postgres://a;b@h/d")], "the name of a user"),
        (
            &[procfile, (".env", "DB=postgres://a@h/d"), ("holdover-db.sql", "mine")],
            "cannot create holdover-db.sql",
        ),
    ] {
        let folder = project(files);
        is_refused(folder.path(), &["init", "--from", "."], &[expected]);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), files.len());
    }
}

#[test]
fn each_worker_and_each_server_keeps_its_own_settings() {
    let compose = "
services:
  web: {build: ., command: python web.py, ports: ['8000:8000'], environment: {ROLE: web}}
  worker: {build: ., command: python old.py, environment: {BROKER_URL: 'redis://localhost/0'}, deploy: {replicas: 2}}
  relay: {build: ., command: python relay.py}
  cache: {image: redis, ports: ['6380:6379']}
  queue: {image: redis, ports: ['6379:6379']}";
    let procfile = "web: rm web.pid; python web.py\nworker: python jobs.py";
    let expected = json!({
        "/hosts/web/command/2": "rm web.pid; exec python web.py",
        "/hosts/worker/command": ["python", "jobs.py"],
        "/hosts/worker/env/ROLE": null,
        "/hosts/worker/env/BROKER_URL": "redis://queue:6379/0",
        "/hosts/worker/forward/6379": "queue",
        "/hosts/worker/replicas": 2,
        "/hosts/relay/command": ["python", "relay.py"],
    });
    assert_converts(&[("compose.yaml", compose), ("Procfile", procfile)], &expected);
}

#[test]
fn rails_gets_its_only_environment_and_uv_is_removed() {
    let rails = [
        ("Gemfile", "gem 'rails'\ngem 'pg'"),
        ("config/database.yml", "production:\n  adapter: postgresql"),
    ];
    assert_converts(&rails, &json!({ "/hosts/web/env/RAILS_ENV": "production" }));
    let procfile = [("Procfile", "web: uv run --active --frozen python web.py")];
    assert_converts(&procfile, &json!({ "/hosts/web/command": ["python", "web.py"] }));
}
