//! `holdover zoo`: the built-in designs, checked against their expected verdicts.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use holdover::time::Instant;
use holdover_cli::cases::CaseFiles;
use holdover_cli::jobs::Jobs;
use holdover_model::design::NAMED;
use holdover_reference::report::case::of_zoo;
use holdover_reference::report::check::{zoo, zoo_summary};
use holdover_reference::report::{simulated, simulated_summary};
use holdover_reference::zoo::{Limits, Method, check_all, simulate};

use crate::progress::Watch;
use crate::{Problem, Verdict, interrupt};

/// Check every built-in design and compare its verdict with the expected one.
///
/// With --simulate, searches for the same violations in simulation and reports the median and 90th
/// percentile of the runs that each search strategy needs to find them.
///
/// Exits with 0 if every verdict is as expected, 1 otherwise, and 2 on invalid input.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Use simulation instead of model checking. This is slow, mostly because a strategy that
    /// misses a bug continues until --runs-max.
    #[arg(long, conflicts_with_all = ["junit", "jsonl"])]
    simulate: bool,
    /// Number of starting seeds for each search.
    #[arg(long, value_name = "N", default_value = "20", requires = "simulate")]
    bases: u64,
    /// Maximum number of runs in one search.
    #[arg(long, value_name = "N", default_value = "1000", requires = "simulate")]
    runs_max: u64,
    /// Number of runs that a safe design must pass.
    #[arg(long, value_name = "N", default_value = "5000", requires = "simulate")]
    survive: u64,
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
    if arguments.bases == 0 || arguments.runs_max == 0 {
        return Err("--bases and --runs-max must be at least 1".into());
    }
    holdover_cli::note(&format!(
        "holdover {} zoo designs={} jobs={threads}",
        env!("CARGO_PKG_VERSION"),
        NAMED.len()
    ));
    if arguments.simulate { in_the_world(arguments, threads) } else { checked(arguments, threads) }
}

fn checked(arguments: &Arguments, threads: usize) -> Result<Verdict, Problem> {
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

fn in_the_world(arguments: &Arguments, threads: usize) -> Result<Verdict, Problem> {
    let Arguments { bases, runs_max, survive: survives, .. } = *arguments;
    let began = Instant::now();
    let (stop, watch, done) = (interrupt::flag()?, Watch::counting(), AtomicU64::new(0));
    let limits = Limits { bases, runs_max, survives };
    watch.count("searches", 0, NAMED.len() as u64, String::new());
    let found = simulate(Method::ALL, limits, threads, Some(&stop), &|at| {
        let done = done.fetch_add(1, Ordering::Relaxed) + 1;
        watch.count("searches", done, at.of, at.what.to_string());
    });
    watch.finish();
    if arguments.json {
        crate::say(&serde_json::to_string_pretty(&found)?);
    } else {
        crate::say(&simulated(&found, limits));
        crate::say(&simulated_summary(&found, began.elapsed().as_secs_f64()));
    }
    Ok(if found.agrees() { Verdict::Holds } else { Verdict::Found })
}
