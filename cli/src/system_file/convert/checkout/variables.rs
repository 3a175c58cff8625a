//! A process's dotenv file, and the variables without which frameworks refuse to serve.

use std::path::Path;

use super::super::super::env_file::is_end_of_key;
use super::super::super::schema::EnvFormat;
use super::super::dotenv;
use super::super::interpolation::{Interpolator, Scope};
use super::super::location::shown;
use super::application::{Application, Process};
use super::text::read_text;

/// Long enough for the frameworks that demand 32 or 50 characters.
const SIGNING_KEY: &str = "holdover-dummy-key-0123456789-abcdefghijklmnopqrstuvwxyz";

/// Adds the variables of `.env`, or of its example, below those that Compose gives, and then those of the Dockerfile.
pub(super) fn add_dotenv(
    process: &mut Process,
    root: &Path,
    interpolator: &mut Interpolator,
) -> Result<(), String> {
    let environment = &mut process.service.environment;
    let candidates =
        [&*process.directory, root].map(|directory| dotenv::or_example(directory.join(".env")));
    if environment.files.is_empty()
        && let Some(path) = candidates.into_iter().find(|path| path.is_file())
    {
        let is_node = process.directory.join("package.json").is_file();
        let format = if is_node { EnvFormat::Node } else { EnvFormat::Dotenv };
        let mut variables = Scope::new();
        dotenv::read(
            (Path::new(&shown(&path)), Some(format)),
            &mut variables,
            &Scope::new(),
            interpolator,
        )?;
        variables.retain(|name, variable| !is_end_of_key(name, &variable.value));
        for (name, variable) in variables {
            environment.values.entry(name).or_insert_with(|| interpolator.value(&variable));
        }
        environment.files.push(path);
    }
    if let Some(example) = environment.files.iter().find(|path| dotenv::is_example(path)) {
        let guess = format!("{} has usable settings", shown(example));
        process.service.guess(guess);
    }
    for (name, value) in std::mem::take(&mut process.service.environment.defaults) {
        if !process.service.environment.values.contains_key(&name) {
            process.set(&name, &value);
        }
    }
    Ok(())
}

pub(super) fn add_required(
    process: &mut Process,
    application: &Application,
    interpolator: &Interpolator,
) {
    if application.code().needs_python_path {
        process.set("PYTHONPATH", "src");
    }
    let databases =
        read_text(&application.directory.join("config/database.yml")).unwrap_or_default();
    let has_section = |name| databases.lines().any(|line| line.starts_with(name));
    if has_section("production:")
        && !has_section("development:")
        && process.variable("RAILS_ENV").is_none()
    {
        process.set("RAILS_ENV", "production");
    }
    for name in process.variable_names(application) {
        let value = process.revealed(&name, interpolator);
        let value = value.as_deref();
        match name.trim_start_matches("DJANGO_").trim_start_matches("FLASK_") {
            "SECRET_KEY" | "SECRET_KEY_BASE" | "SESSION_SECRET" | "JWT_SECRET" | "AUTH_SECRET"
            | "NEXTAUTH_SECRET"
                if value.is_none() =>
            {
                process.set(&name, SIGNING_KEY);
            }
            _ if value.is_none() && application.code().signing_keys.contains(&name) => {
                process.set(&name, SIGNING_KEY);
            }
            "ALLOWED_HOSTS" if !value.is_some_and(|list| list.starts_with('[')) => {
                process.set(&name, "*");
            }
            "HOST" if matches!(value, Some("localhost" | "127.0.0.1")) => {
                process.set(&name, "0.0.0.0");
            }
            _ => {}
        }
    }
}
