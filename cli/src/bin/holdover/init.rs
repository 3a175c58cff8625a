//! `init`: a system file to start from.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;

use holdover::events::text::shell_word;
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
  holdover init --schema > holdover.schema.json  update the schema")]
pub(crate) struct Arguments {
    /// The file to create, or its directory. An existing file is never replaced.
    #[arg(value_name = "FILE", default_value = DEFAULT_FILE)]
    file: PathBuf,
    /// Only print the JSON Schema.
    #[arg(long, conflicts_with = "file")]
    schema: bool,
}

pub(crate) fn run(Arguments { file, schema: only_schema }: &Arguments) -> Result<Verdict, Problem> {
    let schema = system_file::json_schema()?;
    if *only_schema {
        say(schema.trim_end());
        return Ok(Verdict::Holds);
    }
    let file = if file.is_dir() { file.join(DEFAULT_FILE) } else { file.clone() };
    File::create_new(&file)
        .and_then(|mut created| created.write_all(template(Timestamp::now()).as_bytes()))
        .map_err(|error| format!("cannot create {}: {error}", file.display()))?;
    let schema_file = file.with_file_name(SCHEMA_FILE);
    fs::write(&schema_file, schema)
        .map_err(|error| format!("{}: {error}", schema_file.display()))?;
    let word = shell_word(&file.to_string_lossy());
    say(&format!(
        "wrote {} and {}\nnext: holdover run {word}\nthen: holdover sweep {word} --duration 30s",
        file.display(),
        schema_file.display(),
    ));
    Ok(Verdict::Holds)
}

/// Runs start late today, so that a certificate is valid even if it is made after the file.
fn template(now: Timestamp) -> String {
    let now = now.strftime("%FT%TZ").to_string();
    let evening = format!("{now:.10}T23:00:00Z");
    include_str!("init.toml").replace("$TODAY", &now.max(evening))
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
