//! `init`: a system file to start from, or a client from a recording.

use std::fs;
use std::path::{Path, PathBuf};

use holdover_cli::conversion::{Conversion, RecordedClient};
use holdover_cli::recording::{self, Script};
use holdover_cli::text_file;
use holdover_events::text::shell_word;
use holdover_harness::plan::atomic;
use jiff::Timestamp;
use url::Url;

use crate::{Problem, Verdict, say, system_file};

pub(crate) const DEFAULT_FILE: &str = "holdover.toml";

/// The first line of the template refers to this file.
const SCHEMA_FILE: &str = "holdover.schema.json";

const SCRIPT_FILE: &str = "session.py";

/// Write a commented, working system file, and its JSON Schema for editors.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover init                                  write an example to holdover.toml
  holdover init --from .                         describe the project in this directory
  holdover init --from session.har               turn a browser's recording into a client
  holdover init --from compose.yaml              convert a Compose file
  holdover init --schema > holdover.schema.json  update the schema")]
pub(crate) struct Arguments {
    /// The file to create, or its directory. An existing file is never replaced.
    #[arg(value_name = "FILE", default_value = DEFAULT_FILE)]
    file: PathBuf,
    /// Start from a project's directory, a Compose file or a browser's recording (.har).
    ///
    /// A directory is described by its Procfile, Compose file and manifests. Repeat the option to add a recording, or
    /// Compose overrides. A single Compose file with a standard name is read together with its compose.override.yaml.
    #[arg(long, value_name = "SOURCE")]
    from: Vec<PathBuf>,
    /// Include the services of this Compose profile. It can be repeated.
    #[arg(long, value_name = "NAME", requires = "from")]
    profile: Vec<String>,
    /// Read only the Compose file, and keep each service as an image instead of using presets.
    #[arg(long, requires = "from")]
    keep_images: bool,
    /// Take a recording's requests to this origin, instead of the one with the most writes.
    #[arg(long, value_name = "URL", requires = "from", value_parser = origin)]
    origin: Option<Url>,
    /// Only print the JSON Schema.
    #[arg(long, conflicts_with_all = ["file", "from"])]
    schema: bool,
}

fn origin(text: &str) -> Result<Url, &'static str> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.ok_or("expected a URL such as http://localhost:8000")
}

pub(crate) fn run(arguments: &Arguments) -> Result<Verdict, Problem> {
    let Arguments { file, from, origin, .. } = arguments;
    let schema = system_file::json_schema()?;
    if arguments.schema {
        say(schema.trim_end());
        return Ok(Verdict::Holds);
    }
    let file = if file.is_dir() { file.join(DEFAULT_FILE) } else { file.clone() };
    let (recordings, sources): (Vec<_>, Vec<_>) =
        from.iter().cloned().partition(|path| has_extension(path, "har"));
    let script = match &recordings[..] {
        [] if origin.is_some() => return Err("--origin needs a recording: --from FILE.har".into()),
        [] => None,
        [path] => Some(recording::convert(path, origin.as_ref())?),
        _ => {
            return Err(
                "expected one recording; convert each with `holdover init NAME.py --from FILE.har`"
                    .into(),
            );
        }
    };
    match script {
        Some(script) if sources.is_empty() => write_script(&file, script)?,
        None if sources.is_empty() => write_example(&file, &schema)?,
        script => write_project(&file, &sources, script, arguments, schema)?,
    }
    Ok(Verdict::Holds)
}

fn has_extension(path: &Path, extension: &str) -> bool {
    path.extension().is_some_and(|own| own.eq_ignore_ascii_case(extension))
}

fn write_example(file: &Path, schema: &str) -> Result<(), Problem> {
    let written = create_all(&[(file.into(), template(Timestamp::now()))])?;
    let schema_file = file.with_file_name(SCHEMA_FILE);
    atomic::write(&schema_file, schema)
        .map_err(|error| format!("{}: {error}", schema_file.display()))?;
    say(&format!(
        "wrote {written} and {}\nThis is an example. To describe your own project, delete it and run: holdover init --from .\nnext: {}",
        schema_file.display(),
        commands(file)
    ));
    Ok(())
}

fn write_project(
    file: &Path,
    sources: &[PathBuf],
    script: Option<Script>,
    arguments: &Arguments,
    schema: String,
) -> Result<(), Problem> {
    let directory = fs::canonicalize(file.with_file_name("."))
        .map_err(|error| format!("cannot create {}: {error}", file.display()))?;
    let converted = system_file::convert(&Conversion {
        sources,
        profiles: &arguments.profile,
        keeps_images: arguments.keep_images,
        file: &directory.join(file.file_name().unwrap_or_default()),
        start_time: &start_time(Timestamp::now()),
        client: script.as_ref().map(|script| client(script, SCRIPT_FILE.as_ref())).as_ref(),
    })?;
    let mut report = converted.report;
    let mut files =
        vec![(file.to_owned(), format!("#:schema ./{SCHEMA_FILE}\n{}", converted.system))];
    files.extend(
        converted.scripts.into_iter().map(|(name, text)| (file.with_file_name(name), text)),
    );
    if let Some(script) = script {
        files.push((file.with_file_name(SCRIPT_FILE), script.text));
        report = format!("{}\n{report}", script.report);
    }
    let schema_file = file.with_file_name(SCHEMA_FILE);
    if schema_file.symlink_metadata().is_err() {
        files.push((schema_file, schema));
    }
    say(&format!("wrote {}\n{report}\nthen: {}", create_all(&files)?, commands(file)));
    Ok(())
}

/// `file` is the script, or the system file beside which it belongs.
fn write_script(file: &Path, script: Script) -> Result<(), Problem> {
    let (system, path, client) = if has_extension(file, "py") {
        (Path::new(DEFAULT_FILE), file.into(), client(&script, file))
    } else {
        (file, file.with_file_name(SCRIPT_FILE), client(&script, SCRIPT_FILE.as_ref()))
    };
    let tables = text_file::read(system).ok().and_then(|text| toml::from_str(&text).ok());
    let tables: serde_json::Value = tables.unwrap_or_default();
    let mut hosts = tables["hosts"].as_object().into_iter().flatten();
    let servers = hosts.clone().filter_map(|(name, host)| {
        Some((name.as_str(), u16::try_from(host["ready"]["port"].as_u64()?).ok()?))
    });
    let server = servers.min_by_key(|(name, port)| (*port != script.port, *name != "web"));
    let (host, port) = server.unwrap_or(("web", script.port));
    let mail_host =
        hosts.find(|(_, host)| host["service"] == "smtp").map(|(name, _)| name.as_str());
    let hint = if system.exists() { "" } else { ", which `holdover init --from .` writes" };
    say(&format!(
        "wrote {}\n{}\nnext: put this client in {}{hint}:\n\n{}\n\nthen: {}",
        create_all(&[(path, script.text)])?,
        script.report,
        system.display(),
        client.table("session", host, port, mail_host),
        commands(system)
    ));
    Ok(())
}

fn client(script: &Script, path: &Path) -> RecordedClient {
    RecordedClient {
        script: path.to_string_lossy().into(),
        secrets: script.secrets.clone(),
        reads_mail: script.reads_mail,
    }
}

/// Creates all files or none, and returns their names. The first must be new, and another may exist with the same text.
fn create_all(files: &[(PathBuf, String)]) -> Result<String, Problem> {
    let mut created = Vec::new();
    for (path, text) in files {
        if !created.is_empty() && text_file::read(path).is_ok_and(|old| old == *text) {
            continue;
        }
        if let Err(error) = atomic::create(path, text) {
            for path in created {
                drop(fs::remove_file(path));
            }
            return Err(format!("cannot create {}: {error}", path.display()).into());
        }
        created.push(path);
    }
    Ok(created.iter().map(|path| path.to_string_lossy()).collect::<Vec<_>>().join(" and "))
}

fn commands(file: &Path) -> String {
    let word = shell_word(&file.to_string_lossy());
    format!("holdover run {word}\nthen: holdover sweep {word} --depth quick")
}

fn template(now: Timestamp) -> String {
    include_str!("init.toml").replace("$TODAY", &start_time(now))
}

/// Runs start late today, so that a certificate is valid even if it is made after the file.
fn start_time(now: Timestamp) -> String {
    let now = now.strftime("%FT%TZ").to_string();
    let evening = format!("{now:.10}T23:00:00Z");
    now.max(evening)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_start_time_is_today_and_not_in_the_past() {
        for (now, start) in [("08:15:35.5", "23:00:00"), ("23:30:10", "23:30:10")] {
            let text = template(format!("2027-03-04T{now}Z").parse().unwrap());
            assert!(text.contains(&format!("start-time = \"2027-03-04T{start}Z\"")), "{text}");
        }
    }
}
