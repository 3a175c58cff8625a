//! `merge`: the reports of one sweep, from the results of its shards.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use holdover_harness::plan::{SavedPlan, directory};
use holdover_harness::sweep::Results;
use holdover_harness::sweep::shard::{ShardFile, merge};

use crate::reports::{self, Reports};
use crate::store::{self, Store};
use crate::{Problem, Verdict, output, page, say};

/// Combine the results of `sweep --shard` into the reports of one sweep.
///
/// Exits with 0 if the whole sweep holds. Exits with 1 if it fails, or if a shard is missing,
/// duplicated, unfinished, damaged or from another sweep. Exits with 2 if no input is a finished
/// shard. The system under test need not be installed.
#[derive(clap::Args)]
#[command(after_help = "\
Examples (after the program name):
  merge shard-*.json --html report.html    merge the output of `sweep --shard I/N --json`
  merge --store s3://sweeps/nightly-42     merge the results in a store")]
#[non_exhaustive]
pub struct Arguments {
    /// Shard results in any order, or directories or stores that contain them.
    #[arg(value_name = "FILE", required_unless_present = "store")]
    inputs: Vec<PathBuf>,
    /// The directory or URL that the shards were given as --store.
    #[arg(long, value_name = "URL")]
    store: Option<String>,
    /// Directory for the smallest plan of each class of failure [default: seeds, or holdover-seeds if the
    /// project has its own seeds directory]
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,
    #[command(flatten)]
    reports: Reports,
}

/// Merges the shards and prints the report.
///
/// # Errors
///
/// Returns an error if no input is a finished shard, or a plan or report cannot be saved.
pub fn run(arguments: &Arguments) -> Result<Verdict, Problem> {
    arguments.reports.cases.check()?;
    let parse = |name: String, bytes: Result<Vec<u8>, String>| {
        (name, bytes.and_then(|bytes| ShardFile::parse(&bytes)))
    };
    let (mut inputs, mut stores) = (Vec::new(), Vec::from_iter(arguments.store.clone()));
    for input in &arguments.inputs {
        let name = input.display().to_string();
        if input.is_dir() || name.contains("://") {
            stores.push(name);
        } else {
            inputs.push(parse(name, read(input).map_err(|error| error.to_string())));
        }
    }
    for location in stores {
        match Store::open(&location)?.read_json_files(parse) {
            Ok(files) if files.is_empty() => {
                inputs.push((location, Err("no .json files were found".into())));
            }
            Ok(files) => inputs.extend(files),
            Err(cause) => {
                inputs.push((location, Err(format!("the store is unreachable ({cause})"))));
            }
        }
    }
    let mut results =
        merge(inputs).map_err(|problems| format!("no finished shard: {}", problems.join("; ")))?;
    let plan_directory = directory::choose(arguments.save.as_deref());
    let mut saves = Vec::new();
    for mut class in std::mem::take(&mut results.classes) {
        let plan = SavedPlan::from_toml("a shard's plan", &class.plan)?;
        let file = reports::saved_or_printed(&plan, plan.save(&plan_directory));
        let file = file.map_err(|error| saves.push(Err(error))).ok();
        if !arguments.reports.json {
            let instructions = file.as_deref().map(reports::replay_instructions);
            let instructions = instructions.unwrap_or_default();
            say(&match results.symptom_report(&class) {
                Some(line) if !arguments.reports.verbose => format!("{line}\n{instructions}\n"),
                _ => results.class_report(&class, &instructions, page()),
            });
        }
        class.file = file.map(|file| file.to_string_lossy().into_owned().into());
        results.classes.push(class);
    }
    saves.push(reports::review_outcomes(&mut results, &plan_directory));
    let verdict = arguments.reports.write(&mut results, &Results::to_json);
    verdict.and_then(|verdict| output::all_written(saves).map(|()| verdict))
}

fn read(file: &Path) -> std::io::Result<Vec<u8>> {
    let (file, mut bytes) = (File::open(file)?, Vec::new());
    store::check_size(file.metadata()?.len())?;
    // A pipe has no length to check in advance.
    store::check_size(file.take(store::FILE_BYTES_MAX + 1).read_to_end(&mut bytes)? as u64)?;
    Ok(bytes)
}
