//! The commands that frameworks usually have, as lines for the shell.

use holdover_events::text::shell_word;

use super::super::location::shown;
use super::super::service::Role;
use super::application::{Application, NODE_PAGE_SERVERS, NODE_SERVERS};
use super::source_code;

pub(super) struct Convention {
    pub(super) line: String,
    /// The package, script or file that suggests it.
    pub(super) sign: String,
}

fn because(sign: &str, line: impl Into<String>) -> Convention {
    Convention { line: line.into(), sign: sign.into() }
}

fn script(application: &Application, names: &[&str]) -> Option<Convention> {
    let name = names.iter().find(|name| application.manifest.script(name).is_some())?;
    Some(because(&format!("the script `{name}`"), format!("npm run {name}")))
}

/// Django's `manage.py` may be one directory below the manifest.
fn manage(application: &Application, arguments: &str) -> Option<String> {
    let directories = source_code::directories(&application.directory, 1);
    let path =
        directories.iter().map(|inner| inner.join("manage.py")).find(|path| path.is_file())?;
    let path = path.strip_prefix(&application.directory).ok()?.to_string_lossy();
    let is_django = application.manifest.has("django")
        || application.code().variables.contains("DJANGO_SETTINGS_MODULE");
    is_django.then(|| format!("python3 {} {arguments}", shell_word(&path)))
}

pub(super) fn binaries(application: &Application, role: Role) -> impl Iterator<Item = Convention> {
    let cargo = &application.manifest.cargo;
    let own = application.is_rust_service().then(|| cargo.with_role(role));
    own.into_iter().flatten().map(|binary| because("Cargo.toml", cargo.program(binary)))
}

pub(super) fn web(application: &Application) -> Option<Convention> {
    if let Some(binary) = binaries(application, Role::Web).next() {
        return Some(binary);
    }
    let manifest = &application.manifest;
    let code = application.code();
    // A single thread would hide races.
    let gunicorn = |object: &str| {
        manifest
            .has("gunicorn")
            .then(|| format!("gunicorn '{object}' --threads 4 --bind 0.0.0.0:$PORT"))
    };
    if let Some(runserver) = manage(application, "runserver 0.0.0.0:$PORT") {
        let line = match code.object(&["get_wsgi_application"]) {
            Some(object) if application.has_file("manage.py") => gunicorn(object),
            _ => None,
        };
        return Some(because("Django", line.unwrap_or(runserver)));
    }
    let factories = ["create_app", "create_application", "get_app", "get_application"];
    if let Some(package) = manifest.first_of(&["fastapi", "litestar", "starlette"])
        && let Some(object) =
            code.object(&["FastAPI", "Litestar", "Starlette"]).or(code.object(&factories))
    {
        return Some(because(package, format!("uvicorn {object} --host 0.0.0.0 --port $PORT")));
    }
    if let Some(object) = flask_object(application) {
        let own = format!("flask --app '{object}' run --no-reload --host 0.0.0.0 --port $PORT");
        return Some(because("Flask", gunicorn(object).unwrap_or(own)));
    }
    if manifest.has("rails") {
        // After a reboot, a pid file on disk could name another process, and block the start.
        return Some(because(
            "Rails",
            "bundle exec rails server -b 0.0.0.0 -p $PORT --pid /dev/shm/rails.pid",
        ));
    }
    if application.has_file("config.ru") {
        return Some(because("config.ru", "bundle exec rackup --host 0.0.0.0 --port $PORT"));
    }
    script(application, &["start:prod", "start:production", "start"]).or_else(|| {
        let package = manifest.first_of(&NODE_SERVERS)?;
        let mut files =
            manifest.node.main.as_str().into_iter().chain(["server.js", "app.js", "index.js"]);
        let file = files.find(|file| application.has_file(file))?;
        Some(because(package, format!("node {}", shell_word(file))))
    })
}

fn flask_object(application: &Application) -> Option<&str> {
    application.manifest.first_of(&["flask"])?;
    application.code().object(&["Flask", "create_app"]).or(application.code().factory.as_deref())
}

pub(super) fn port(application: &Application, line: &str) -> u16 {
    let has_any = |packages: &[&str]| application.manifest.first_of(packages).is_some();
    let code = application.code();
    if application.manifest.cargo.started_by(line).next().is_some() {
        code.listener.as_ref().map(|listener| listener.port).or(code.port_setting).unwrap_or(8000)
    } else if line.contains("flask run") {
        5000
    } else if has_any(&NODE_SERVERS) || has_any(&NODE_PAGE_SERVERS) || has_any(&["rails"]) {
        3000
    } else {
        8000
    }
}

pub(super) fn worker(application: &Application) -> Option<Convention> {
    if let Some(object) = application.code().object(&["Celery"]) {
        return Some(because("Celery", format!("celery -A {object} worker --concurrency 2")));
    }
    let is_used = |(package, _): &(&str, &str)| application.manifest.has(package);
    let of_django = [
        ("django-rq", "rqworker"),
        ("django-q2", "qcluster"),
        ("django-dramatiq", "rundramatiq"),
        ("huey", "run_huey"),
    ];
    if let Some((package, command)) = of_django.into_iter().find(is_used)
        && let Some(line) = manage(application, command)
    {
        return Some(because(package, line));
    }
    let others = [
        ("rq", "rq worker"),
        ("sidekiq", "bundle exec sidekiq"),
        ("solid-queue", "bin/jobs"),
        ("good-job", "bundle exec good_job start"),
        ("delayed-job-active-record", "bundle exec rake jobs:work"),
    ];
    let other = others.into_iter().find(is_used).map(|(package, line)| because(package, line));
    other
        .or_else(|| script(application, &["worker:prod", "start:worker", "worker:start", "worker"]))
}

pub(super) fn migration(application: &Application) -> Option<Convention> {
    if let Some(binary) = binaries(application, Role::Migration).next() {
        return Some(binary);
    }
    if let Some(line) = manage(application, "migrate --noinput") {
        return Some(because("Django", line));
    }
    if application.manifest.has("flask-migrate")
        && application.has_file("migrations")
        && let Some(object) = flask_object(application)
    {
        return Some(because("Flask-Migrate", format!("flask --app '{object}' db upgrade")));
    }
    if application.manifest.has("rails") && application.has_file("db/migrate") {
        return Some(because("Rails", "bundle exec rails db:prepare"));
    }
    let by_file = |files: &[(&str, &str)]| {
        files
            .iter()
            .find(|(file, _)| application.has_file(file))
            .map(|(file, line)| because(file, *line))
    };
    by_file(&[
        ("prestart.sh", "bash prestart.sh"),
        ("scripts/prestart.sh", "bash scripts/prestart.sh"),
        ("alembic.ini", "alembic upgrade head"),
        ("config/database.yml", "bundle exec rails db:prepare"),
        ("prisma/migrations", "node_modules/.bin/prisma migrate deploy"),
    ])
    .or_else(|| {
        script(
            application,
            &["migration:run", "migrate:deploy", "migrate:up", "db:migrate", "migrate"],
        )
    })
    .or_else(|| {
        by_file(&[
            ("prisma/schema.prisma", "node_modules/.bin/prisma db push"),
            ("knexfile.js", "node_modules/.bin/knex migrate:latest"),
            (".sequelizerc", "node_modules/.bin/sequelize db:migrate"),
        ])
    })
}

/// The commands that the user runs first, because a simulation has no internet.
pub(super) fn installation(application: &Application) -> Vec<String> {
    application.manifest.installers.iter().map(|line| in_directory(application, line)).collect()
}

pub(super) fn in_directory(application: &Application, line: &str) -> String {
    let directory = shown(&application.directory);
    if directory.is_empty() {
        line.into()
    } else {
        format!("(cd {} && {line})", shell_word(&directory))
    }
}
