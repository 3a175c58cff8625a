//! `init --from .`, and the presets that replace Compose's images.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use holdover::process::{MySql, Postgres};
use serde_json::{Value, json};

use super::compose::{project, run, system};
use super::host_keys::assert_has;
use super::is_refused;
use super::system_files::output;
use super::tools::is_installed;

/// Compares the value at each JSON pointer of `expected`, and returns all that was written or printed.
#[track_caller]
pub(super) fn assert_converts(files: &[(&str, &str)], expected: &Value) -> String {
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
        "/hosts/jobs/command": ["tsx", "j.ts"],
        "/hosts/jobs/env/PATH": "node_modules/.bin:${PATH}",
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
    assert_has(&output(folder.path(), "run", 0), "| seeded");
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
        (&[("Cargo.toml", "[package]\nname = 1")], "Cargo.toml:2: "),
        (&[("Cargo.toml", "[package]\nname = 'a'"), ("src/lib.rs", "")], "found no server"),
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

/// A server that answers each request with 200.
pub(super) const SERVER: &str = "import _socket, os
listener = _socket.socket()
listener.bind(('', int(os.environ['PORT'])))
listener.listen()
while True:
    peer = listener._accept()[0]
    os.read(peer, 999)
    os.write(peer, b'HTTP/1.0 200 OK\\r\\n\\r\\n')
    os.close(peer)
";

pub(super) fn make_executable(path: &Path) {
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}

#[test]
fn the_checkout_replaces_its_published_image() {
    let compose = "
services:
  app: {image: 'ghcr.io/acme/notes-api:2', environment: {SALT: sample, DATABASE_URL: 'postgres://search:x@db/notes'}}
  jobs: {image: 'ghcr.io/acme/notes-api:2', command: node jobs.js}
  search: {image: acme/notes-search}
  db: {image: postgres}";
    let package = r#"{"name": "@acme/notes", "scripts": {"start": "node a.js"}, "dependencies": {"pg": "8"}}"#;
    let code = ("a.js", "use(process.env.DATABASE_URL, process.env.POSTCODE_DATABASE_URL)");
    let expected = json!({
        "/hosts/app/command": ["node", "a.js"],
        "/hosts/app/env/SALT": "sample",
        "/hosts/jobs/command": ["node", "jobs.js"],
        "/hosts/web": null,
        "/hosts/search": null,
    });
    let all =
        assert_converts(&[("compose.yaml", compose), ("package.json", package), code], &expected);
    assert_has(&all, "Guess: `jobs.js` does not exist");
    assert!(!all.contains("`a.js` does not exist"), "{all}");
    assert_converts(
        &[("package.json", package), code],
        &json!({ "/hosts/web/env/POSTCODE_DATABASE_URL": null }),
    );
}

#[test]
fn each_service_runs_its_stage_of_the_dockerfile() {
    let compose = "
services:
  web: {build: ., ports: ['80:5000'], command: sh -c 'pg_isready -p 5432; python3 app.py'}
  worker: {build: {context: ., target: jobs}}
  mailer: {build: {context: ., target: jobs}, command: mail.py}
  admin: {build: .}
  db: {image: 'mysql:8.4', command: --mysql-native-password=ON --sql_mode=ANSI}";
    let dockerfile = r#"FROM python AS base
EXPOSE 7000
FROM base AS jobs
ENTRYPOINT ["tini", "--", "python3"]
CMD ["worker.py"]
FROM base
ENV MAIN=admin.py PIP_NO_CACHE_DIR=1
ENTRYPOINT ["./docker-entrypoint.sh"]
CMD python3 $MAIN"#;
    let expected = json!({
        "/hosts/web/ready/port": 5000,
        "/hosts/worker/command": ["python3", "worker.py"],
        "/hosts/worker/ready": null,
        "/hosts/mailer/command": ["python3", "mail.py"],
        "/hosts/admin/command/2": "exec python3 $MAIN",
        "/hosts/admin/env/MAIN": "admin.py",
        "/hosts/admin/env/PIP_NO_CACHE_DIR": null,
        "/hosts/admin/ready/port": 7000,
        "/hosts/db/settings": { "sql_mode": "ANSI" },
    });
    let files =
        [("compose.yaml", compose), ("Dockerfile", dockerfile), ("requirements.txt", "flask")];
    assert_has(&assert_converts(&files, &expected), "option --mysql-native-password of db");
    assert_converts(&files[..1], &json!({ "/hosts/db/image": "mysql:8.4" }));
}

#[test]
fn a_package_has_the_services_and_the_tool_of_its_workspace() {
    let files = [
        ("compose.yaml", "services: {web: {build: {context: ., dockerfile: apps/web/Dockerfile}}}"),
        ("pnpm-workspace.yaml", ""),
        ("pnpm-lock.yaml", ""),
        ("apps/web/Dockerfile", "FROM node\nCMD [\"./boot.sh\"]"),
        (
            "apps/web/package.json",
            r#"{"scripts": {"start": "next start"}, "dependencies": {"next": "1", "pay": "*"}}"#,
        ),
        (
            "packages/pay/package.json",
            r#"{"name": "pay", "dependencies": {"stripe": "1", "pg": "1", "pay": "*"}}"#,
        ),
        ("packages/pay/a.js", "process.env.STRIPE_KEY"),
        ("packages/unused/package.json", r#"{"name": "unused", "dependencies": {"ioredis": "1"}}"#),
    ];
    let expected = json!({
        "/hosts/web/command": ["next", "start"],
        "/hosts/web/env/PATH": "node_modules/.bin:../../node_modules/.bin:${PATH}",
        "/hosts/web/env/STRIPE_KEY": "sk_test_dummy",
        "/hosts/db/service": "postgres",
        "/hosts/redis": null,
    });
    assert_has(&assert_converts(&files, &expected), "pnpm install");
}

#[test]
fn a_script_finds_the_programs_of_its_packages() {
    require_python!();
    let package =
        r#"{"scripts": {"start": "env A='a b' wrapper runner"}, "dependencies": {"koa": "1"}}"#;
    let folder = project(&[
        ("api/package.json", package),
        ("api/server.py", SERVER),
        ("api/node_modules/.bin/wrapper", "#!/bin/sh\nexec \"$@\""),
        ("api/node_modules/.bin/runner", "#!/bin/sh\necho \"got $A\"\nexec python3 -S server.py"),
    ]);
    for name in ["wrapper", "runner"] {
        make_executable(&folder.path().join("api/node_modules/.bin").join(name));
    }
    assert!(!run(folder.path(), "init --from .", &[]).contains("does not exist"));
    assert_has(&output(folder.path(), "run", 0), "| got a b");
}

#[test]
fn a_go_module_gives_its_drivers() {
    let module = "module a.example/b\nrequire github.com/lib/pq v1.0.0\nrequire (\n\tgithub.com/redis/go-redis/v9 v9.0.0 // indirect\n)";
    let files =
        [("Procfile", "web: ./b"), ("go.mod", module), ("main.go", "os.LookupEnv(\"DB_DSN\")")];
    let expected = json!({
        "/hosts/web/env/DB_DSN": "postgresql://postgres:dummy@db:5432/postgres",
        "/hosts/web/env/PGSSLMODE": "disable",
        "/hosts/redis": null,
    });
    assert_converts(&files, &expected);
}

#[test]
fn workers_of_a_sqlite_file_join_their_server() {
    let rails =
        [("Gemfile", "gem 'rails'\ngem 'sqlite3'\ngem 'solid_queue'"), ("db/migrate/1_a.rb", "")];
    let all = assert_converts(&rails, &json!({ "/hosts/worker": null }));
    assert_has(&all, "db:prepare && { bin/jobs || ");
    let settings = "SECRET_KEY = os.getenv('NOTES_KEY')\nAWS_SECRET_KEY = os.getenv('AWS_SECRET_KEY')\nHUEY = SqliteHuey()";
    let django =
        [("requirements.txt", "django\nhuey"), ("manage.py", ""), ("settings.py", settings)];
    let all = assert_converts(
        &django,
        &json!({ "/hosts/worker": null, "/hosts/web/env/AWS_SECRET_KEY": null }),
    );
    assert_has(&all, "NOTES_KEY = \"holdover-dummy-key");
}

#[test]
fn a_worker_beside_its_server_sees_its_files_and_cannot_fail_unnoticed() {
    require_python!();
    for (worker, code, expected) in
        [("cat state && sleep 9999", 0, "| migrated"), ("cat other", 1, "error: worker failed")]
    {
        let procfile =
            format!("web: python3 -S server.py\nworker: {worker}\nrelease: echo migrated > state");
        let folder =
            project(&[("Procfile", &procfile), (".env", "DB=sqlite:state"), ("server.py", SERVER)]);
        run(folder.path(), "init --from .", &[]);
        assert_has(&output(folder.path(), "run", code), expected);
    }
}

#[test]
fn a_worker_beside_its_server_keeps_its_own_variables_private() {
    require_python!();
    let compose = "
services:
  web: {build: ., command: python3 -S server.py, ports: [80], environment: {DB: 'sqlite:a', ROLE: web}}
  jobs: {build: ., command: sh jobs.sh, env_file: jobs.env, environment: {API_TOKEN: Xk29qZt7Lw9pp}}";
    let folder = project(&[
        ("compose.yaml", compose),
        ("requirements.txt", "flask"),
        ("server.py", SERVER),
        ("jobs.env", "PASSWORD=ab'Zt7Lw9 ;c"),
        ("jobs.sh", "echo \"${#PASSWORD} bytes, role '$ROLE'\" $API_TOKEN $PASSWORD"),
    ]);
    run(folder.path(), "init --from .", &[]);
    let report = output(folder.path(), "run", 0);
    assert_has(&report, "12 bytes, role ''");
    assert!(!report.contains("Zt7Lw9"), "{report}");
}

#[test]
fn only_a_use_of_sqlite_joins_a_worker_to_its_server() {
    let compose = "services: {web: {build: ., ports: [80], depends_on: [queue], volumes: ['data:/data'], environment: {A: /data}}, queue: {image: rabbitmq}}";
    for (code, worker) in [("import sqlite3", json!(null)), ("# It once had sqlite.", json!(["b"]))]
    {
        let files = [("compose.yaml", compose), ("Procfile", "web: a\nworker: b"), ("a.py", code)];
        assert_converts(
            &files,
            &json!({ "/hosts/worker/command": worker, "/hosts/web/volumes": ["/data"] }),
        );
    }
}

#[test]
fn a_dockerfile_has_only_defaults() {
    let files = [
        ("compose.yaml", "services: {web: {build: {context: ., args: [M=prod]}}}"),
        (
            "Dockerfile",
            "ARG M=dev\nENV MODE=$M SIZE=1 API_TOKEN=a FILE=sqlite:////app/a\nCMD a $MODE $SIZE $API_TOKEN $FILE",
        ),
        ("requirements.txt", "flask"),
        (".env", "SIZE=2"),
    ];
    assert_converts(&files, &json!({ "/hosts/web/env": { "MODE": "prod", "PORT": "8000" } }));
}
