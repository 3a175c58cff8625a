//! `holdover zoo`: the built-in designs, checked against their expected verdicts.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use holdover::time::Instant;
use holdover_cli::cases::CaseFiles;
use holdover_cli::jobs::Jobs;
use holdover_model::design::NAMED;
use holdover_reference::report::case::of_zoo;
use holdover_reference::report::check::{zoo, zoo_summary};
use holdover_reference::zoo::check_all;

use crate::progress::Watch;
use crate::{Problem, Verdict, interrupt};

/// Check every built-in design and compare its verdict with the expected one.
///
/// Exits with 0 if every verdict is as expected, 1 otherwise, and 2 on invalid input.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    jobs: Jobs,
    /// Print JSON instead of a table.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    cases: CaseFiles,
}

pub(crate) fn run(arguments: &Arguments) -> Result<Verdict, Problem> {
    let threads = arguments.jobs.count()?;
    holdover_cli::note(&format!(
        "holdover {} zoo designs={} jobs={threads}",
        env!("CARGO_PKG_VERSION"),
        NAMED.len()
    ));
    let began = Instant::now();
    arguments.cases.check()?;
    let (stop, watch) = (interrupt::flag()?, Watch::counting());
    let (done, differing) = (AtomicU64::new(0), AtomicUsize::new(0));
    watch.count("designs", 0, NAMED.len() as u64, String::new());
    let specimens = check_all(threads, Some(&stop), &|specimen| {
        let differ = usize::from(!specimen.agrees);
        let differ = differing.fetch_add(differ, Ordering::Relaxed) + differ;
        let done = done.fetch_add(1, Ordering::Relaxed) + 1;
        let remark = format!("{differ} unexpected; {}", specimen.design);
        watch.count("designs", done, NAMED.len() as u64, remark);
    });
    watch.finish();
    if arguments.json {
        crate::say(&serde_json::to_string_pretty(&specimens)?);
    } else {
        crate::say(&zoo(&specimens));
        crate::say(&zoo_summary(&specimens, began.elapsed().as_secs_f64()));
    }
    arguments.cases.write(|| of_zoo(&specimens))?;
    let agree = specimens.iter().all(|specimen| specimen.agrees);
    Ok(if agree { Verdict::Holds } else { Verdict::Found })
}
