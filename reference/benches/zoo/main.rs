//! The number of runs that each search strategy needs to find the bug of each built-in design.
//!
//! Run `cargo bench -p holdover-reference --bench zoo`. Add `-- BASES RUNS SURVIVES` for other [`Limits`].

mod simulate;

use std::process::ExitCode;

use holdover_harness::report::table::table;
use holdover_model::parallel;
use simulate::{Detections, Hunt, Limits, Method, Simulated, simulate};

fn main() -> ExitCode {
    // Cargo passes `--bench`.
    let arguments = std::env::args().skip(1).filter(|argument| argument != "--bench");
    let numbers: Result<Vec<u64>, _> = arguments.map(|argument| argument.parse()).collect();
    let limits = match numbers.as_deref() {
        Ok([]) => Limits { bases: 1, runs_max: 300, survives: 100 },
        Ok(&[bases, runs_max, survives]) if bases > 0 && runs_max > 0 => {
            Limits { bases, runs_max, survives }
        }
        _ => {
            eprintln!(
                "expected no arguments, or BASES RUNS SURVIVES, such as `20 1000 5000`; the first two must be at least 1"
            );
            return ExitCode::from(2);
        }
    };
    let found = simulate(Method::ALL, limits, parallel::cores());
    println!("{}\n{}", simulated(&found, limits), simulated_summary(&found));
    if found.agrees() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Formats the median and 90th percentile of the runs that each search strategy needed, as a
/// Markdown table.
fn simulated(simulated: &Simulated, limits: Limits) -> String {
    let methods = || Method::ALL.iter().map(|method| method.as_str().to_owned());
    let header = ["design".into(), "invariant".into()].into_iter().chain(methods()).collect();
    let row = |hunt: &Hunt| {
        let found = hunt.found.clone().unwrap_or_default();
        let runs = Method::ALL.iter().map(|method| runs(hunt.methods.get(method), limits));
        [hunt.design.clone(), found].into_iter().chain(runs).collect()
    };
    let medians = Method::ALL.iter().map(|method| at_most(simulated.median(*method), limits));
    let median: Vec<_> = ["median".into(), String::new()].into_iter().chain(medians).collect();
    let rows: Vec<Vec<String>> =
        std::iter::once(header).chain(simulated.hunts.iter().map(row)).chain([median]).collect();
    let mut text = table(&rows);
    text.push_str("\nsafe designs\n\n");
    let header = vec!["design".to_owned(), "runs".to_owned(), "found".to_owned()];
    let rows = simulated.survivors.iter().map(|survivor| {
        let found = survivor
            .found
            .as_ref()
            .map_or("nothing".to_owned(), |(run, what)| format!("{what} in run {run}"));
        vec![survivor.design.clone(), survivor.runs.to_string(), found]
    });
    text.push_str(&table(&std::iter::once(header).chain(rows).collect::<Vec<_>>()));
    text
}

/// Summarizes the results in one line.
fn simulated_summary(simulated: &Simulated) -> String {
    let found = |method: Method| {
        let is_found = |hunt: &&Hunt| hunt.methods[&method].percentile(50).is_some();
        simulated.hunts.iter().filter(is_found).count()
    };
    let survived = simulated.survivors.iter().filter(|survivor| survivor.found.is_none()).count();
    format!(
        "{} broken designs: the default mix finds {}, the matrix {}, the uniform baseline {}; \
         {survived} of {} safe designs passed",
        simulated.hunts.len(),
        found(Method::Mix),
        found(Method::Matrix),
        found(Method::Uniform),
        simulated.survivors.len(),
    )
}

fn runs(detections: Option<&Detections>, limits: Limits) -> String {
    let Some(detections) = detections else { return String::new() };
    let median = at_most(detections.percentile(50), limits);
    if detections.0.len() == 1 {
        return median;
    }
    format!("{median} / {}", at_most(detections.percentile(90), limits))
}

fn at_most(runs: Option<u64>, limits: Limits) -> String {
    runs.map_or_else(|| format!(">{}", limits.runs_max), |runs| runs.to_string())
}
