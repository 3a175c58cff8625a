//! The closing lines of a sweep's text report: coverage, caveats and the verdict.

use std::fmt::Write;

use holdover_events::text::{one_line, printable};

use super::{clients, core_faults};
use crate::count::counted;
use crate::run::Offender;
use crate::sweep::results::{Ending, Results};

impl Results {
    /// Summarises the injected faults, the coverage, the caveats and the verdict.
    pub fn summary(&self) -> String {
        let (notes, warnings) = (notes(&self.caveats), warnings(self));
        let lines = clients::counts(self).into_iter().chain(super::stand_ins::summary(self));
        let clients = lines.map(|line| one_line(&line) + "\n").collect();
        let parts =
            [faults(self), situations(self), clients, notes, warnings, problems(self), rules(self)];
        let reach = self.reach().map(|reach| reach.summary() + "\n").unwrap_or_default();
        printable(&(parts.concat() + &reach + &verdict(self)))
    }
}

/// Coverage: the number of runs that reached each situation.
fn situations(results: &Results) -> String {
    if results.counts.situations.iter().next().is_none() && results.unheard_events().is_empty() {
        return String::new();
    }
    let counts: Vec<_> =
        results.counts.situations.iter().map(|one| format!("{} {}", one.name, one.runs)).collect();
    let unreached: Vec<_> = results.counts.situations.unreached().collect();
    let mut text = String::new();
    if !counts.is_empty() {
        let _ = write!(
            text,
            "situations: {} of {} reached; runs per situation:\n{}",
            counts.len() - unreached.len(),
            counts.len(),
            wrapped(&counts),
        );
    }
    let totals: Vec<_> = results
        .counts
        .situations
        .occurrences()
        .map(|(name, total)| format!("{name} {total}"))
        .collect();
    if !totals.is_empty() {
        let _ = write!(text, "occurrences over all runs:\n{}", wrapped(&totals));
    }
    if !unreached.is_empty() {
        let _ = write!(text, "never reached:\n{}", wrapped(&unreached));
    }
    if !results.unheard_events().is_empty() {
        let _ = write!(
            text,
            "not checked, because the rule never received the event:\n{}",
            wrapped(&results.unheard_events())
        );
    }
    let (missing, unknown): (Vec<_>, Vec<_>) = results
        .missing()
        .into_iter()
        .partition(|name| results.counts.situations.of(name).is_some());
    if !missing.is_empty() {
        let _ = write!(text, "REQUIRED and never reached:\n{}", wrapped(&missing));
    }
    if !unknown.is_empty() {
        let _ = write!(text, "REQUIRED but not defined:\n{}", wrapped(&unknown));
    }
    text
}

/// Wraps a comma-separated list at 100 columns.
fn wrapped(items: &[impl AsRef<str>]) -> String {
    const COLUMNS: usize = 100;
    let (mut text, mut line) = (String::new(), String::new());
    for (index, item) in items.iter().map(|item| one_line(item.as_ref())).enumerate() {
        let separator = if index + 1 < items.len() { "," } else { "" };
        if !line.is_empty() && line.len() + item.len() + 4 > COLUMNS {
            let _ = writeln!(text, " {line}");
            line.clear();
        }
        let _ = write!(line, " {item}{separator}");
    }
    let _ = writeln!(text, " {line}");
    text
}

/// The number of runs with each kind of fault.
fn faults(results: &Results) -> String {
    let injected: Vec<_> = results
        .counts
        .faults
        .of_names()
        .map(|(kind, tried)| format!("{} {}", kind.name(), tried.runs))
        .collect();
    if injected.is_empty() {
        return String::new();
    }
    format!(
        "faults injected in {}; runs per fault:\n{}",
        counted(results.counts.runs_with_faults, "run"),
        wrapped(&injected)
    )
}

/// A `note:` line for each limit of the simulation that qualifies a verdict.
pub(super) fn notes(caveats: &[String]) -> String {
    caveats.iter().map(|caveat| one_line(&format!("note: {caveat}")) + "\n").collect()
}

fn warnings(results: &Results) -> String {
    results
        .warnings()
        .iter()
        .map(|warning| one_line(&format!("warning: {warning}")) + "\n")
        .collect()
}

/// The rules that were checked and held.
fn rules(results: &Results) -> String {
    if results.own_rules().is_empty() && results.holds() {
        return "no rule was declared, so only assertions, the clients' results and the built-in checks \
                could fail\n"
            .into();
    }
    let rules = results.held_rules();
    if rules.is_empty() {
        return String::new();
    }
    format!("rules checked without a failure:\n{}", wrapped(&rules))
}

/// A line for each known failure that occurred.
pub(super) fn known(results: &Results) -> impl Iterator<Item = String> {
    let all = counted(results.counts.runs, "run");
    let occurred = results.known().filter(|(_, runs)| *runs > 0);
    occurred.map(move |(known, runs)| format!("KNOWN {known} in {runs} of {all}: {}", known.reason))
}

/// A line for each unusable shard, each saved plan that still fails, and each known failure.
fn problems(results: &Results) -> String {
    let shards = results.shard_problems.iter().map(|problem| format!("INCOMPLETE: {problem}"));
    let failed = results.corpus.iter().filter(|replay| replay.has_failed);
    let plans = failed
        .map(|replay| format!("saved plan {} fails: {}", replay.file.display(), replay.found));
    shards.chain(plans).chain(known(results)).map(|line| one_line(&line) + "\n").collect()
}

/// The bound on the failure rate of a passing sweep.
fn bound(results: &Results) -> String {
    let seeds = counted(results.counts.random_runs, "random seed");
    let below = |rate: f64| format!("below {:.3}% (3/N, 95% confidence)", 100.0 * rate);
    let rate = "the failure rate under this fault profile is";
    match (results.meaningful_failure_rate(), results.rate_after_start_up_below()) {
        (Some(all), None) => format!("Over {seeds}, {rate} {}", below(all)),
        (all, Some(most)) => {
            let boots = counted(results.independent_runs(), "boot seed");
            let all = all.map_or_else(|| "not estimated".into(), below);
            format!(
                "Over {seeds} with {boots}, {rate} {all}. For failures that do not depend on random \
                 values drawn at start-up, it is {}",
                below(most)
            )
        }
        (None, None) if results.counts.random_runs == 0 => {
            "No run used a random seed, so the failure rate is not estimated".into()
        }
        (None, None) => "Too few runs used a random seed to estimate the failure rate".into(),
    }
}

fn verdict(results: &Results) -> String {
    let Results { definition, counts, wall, planned_runs, .. } = results;
    let (runs, events) = (counts.runs, counts.events);
    let (name, rate) = (one_line(&definition.system), results.runs_per_second());
    let decimals = if rate < 10.0 { 2 } else { 0 };
    let effort = format!(
        "{}, {} in {:.1} s, {rate:.decimals$} runs per second",
        counted(runs, "run"),
        counted(events, "event"),
        wall.as_secs_f64()
    );
    if let Some(reason) = results.missing_evidence() {
        let verdict = if results.was_interrupted() { "STOPPED" } else { "FAILS" };
        return format!("{verdict} {name}: {}\n{effort}; no failure", one_line(&reason));
    }
    if let Some(shard) = results.part().filter(|_| results.holds()) {
        return format!(
            "PARTIAL {name}: shard {shard} is complete; `holdover merge` gives the verdict\n{effort}; no failure"
        );
    }
    if results.found_nothing() {
        let bound = bound(results);
        let assumptions = one_line(&definition.assumptions);
        let failure = if known(results).next().is_some() { "new failure" } else { "failure" };
        let claim = match core_faults::core_faults(results) {
            Some(tried) if results.untried() > 0 => {
                let others = core_faults::other_runs(results);
                format!("PARTIAL {name}: no {failure} in {tried}\nalso tried {others}")
            }
            Some(tried) => format!("HOLDS {name}: {tried}, {}", core_faults::other_runs(results)),
            None => format!("HOLDS {name}"),
        };
        let remaining = core_faults::remaining(results).map(|line| line + "\n").unwrap_or_default();
        return format!(
            "{claim}, assuming {assumptions}\n{remaining}{effort}; no {failure}. {bound}"
        );
    }
    let mut text = String::new();
    if let Some((_, first)) = results.divergences.first() {
        let _ = writeln!(
            text,
            "FAILS {name}: {} of {runs} runs are nondeterministic, first seed {}",
            results.divergences.len(),
            first.seed
        );
    }
    if matches!(results.ending, Ending::Hung | Ending::Interrupted) {
        let why = if results.was_interrupted() { "interrupted" } else { "a run hung" };
        let _ = writeln!(text, "INCOMPLETE: {why} after {runs} of {planned_runs} runs");
    }
    if results.corpus.iter().any(|replay| replay.has_failed) {
        let _ = writeln!(text, "FAILS {name}: a saved plan still fails");
    }
    for first in results.bugs() {
        let same = results.failures_like(&first.finding, first.run);
        let _ = writeln!(
            text,
            "FAILS {name}: {} in {same} of {runs} runs, first in {}{}",
            one_line(&first.finding),
            first.origin,
            one_line(&Offender::suffix(results.offender(first.run)))
        );
    }
    if let Some(tried) = core_faults::tried(results).filter(|_| results.part().is_none()) {
        let _ = writeln!(text, "tried {tried}");
    }
    text + &effort
}
