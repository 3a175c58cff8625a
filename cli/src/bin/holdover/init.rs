//! `init`: a system file to start from.

use std::fs;
use std::path::PathBuf;

use holdover::events::text::shell_word;
use holdover::plan::atomic;
use jiff::Timestamp;

use crate::{Problem, Verdict, say, system_file};

pub(crate) const DEFAULT_FILE: &str = "holdover.toml";

/// The first line of the template refers to this file.
const SCHEMA_FILE: &str = "holdover.schema.json";

/// Write a commented, working system file, and its JSON Schema for editors.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover init                                  write holdover.toml
  holdover init --from compose.yaml              convert a Compose file
  holdover init --schema > holdover.schema.json  update the schema")]
pub(crate) struct Arguments {
    /// The file to create, or its directory. An existing file is never replaced.
    #[arg(value_name = "FILE", default_value = DEFAULT_FILE)]
    file: PathBuf,
    /// Convert this Compose file, or the one in this directory. Repeat it to apply overrides.
    ///
    /// A single file with a standard name is read together with its compose.override.yaml.
    #[arg(long, value_name = "COMPOSE_FILE")]
    from: Vec<PathBuf>,
    /// Include the services of this Compose profile. It can be repeated.
    #[arg(long, value_name = "NAME", requires = "from")]
    profile: Vec<String>,
    /// Only print the JSON Schema.
    #[arg(long, conflicts_with_all = ["file", "from"])]
    schema: bool,
}

pub(crate) fn run(arguments: &Arguments) -> Result<Verdict, Problem> {
    let Arguments { file, from, profile, .. } = arguments;
    let schema = system_file::json_schema()?;
    if arguments.schema {
        say(schema.trim_end());
        return Ok(Verdict::Holds);
    }
    let file = if file.is_dir() { file.join(DEFAULT_FILE) } else { file.clone() };
    let cannot_create = |error| format!("cannot create {}: {error}", file.display());
    let (text, steps) = if from.is_empty() {
        (template(Timestamp::now()), "next:".into())
    } else {
        let directory = fs::canonicalize(file.with_file_name(".")).map_err(cannot_create)?;
        let (text, report) =
            system_file::from_compose(from, profile, &directory, &start_time(Timestamp::now()))?;
        (format!("#:schema ./{SCHEMA_FILE}\n{text}"), report + "\nthen:")
    };
    atomic::create(&file, &text).map_err(cannot_create)?;
    let (schema_file, mut written) = (file.with_file_name(SCHEMA_FILE), file.display().to_string());
    if from.is_empty() || schema_file.symlink_metadata().is_err() {
        atomic::write(&schema_file, &schema)
            .map_err(|error| format!("{}: {error}", schema_file.display()))?;
        written = format!("{written} and {}", schema_file.display());
    }
    let word = shell_word(&file.to_string_lossy());
    say(&format!(
        "wrote {written}\n{steps} holdover run {word}\nthen: holdover sweep {word} --depth effects"
    ));
    Ok(Verdict::Holds)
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
