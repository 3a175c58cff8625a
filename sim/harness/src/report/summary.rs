//! The closing lines of a sweep's text report: coverage, caveats and the verdict.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::Path;

use holdover_events::invariant::InvariantId;
use holdover_events::text::{one_line, printable};
use holdover_history::check::Harm;

use super::detail::Detail;
use super::{clients, core_faults, next_step, unchecked_plans};
use crate::count::counted;
use crate::run::{FailureSite, Reach};
use crate::sweep::causes::Symptoms;
use crate::sweep::results::{Ending, Results};
use crate::sweep::verdict::MissingReceipt;
use crate::sweep::verdict::Verdict;

impl Results {
    /// Summarises the missed coverage, the caveats and the verdict.
    pub fn summary(&self) -> String {
        summary(self, Detail::Brief)
    }

    /// The [summary](Self::summary) with its statistics, after the numbers of runs with each fault and situation.
    #[doc(hidden)]
    pub fn verbose_summary(&self) -> String {
        printable(&(faults(self) + &situations(self))) + &summary(self, Detail::Full)
    }

    /// The saved plan of the first failure.
    #[doc(hidden)]
    pub fn first_failing_plan(&self) -> Option<&Path> {
        let saved = self.corpus.iter().find(|replay| replay.has_failed).map(|replay| &*replay.file);
        self.classes.iter().find_map(|class| class.file.as_deref()).or(saved)
    }
}

fn summary(results: &Results, detail: Detail) -> String {
    let mut lines = clients::counts(results, detail);
    if detail == Detail::Full {
        lines.extend(clients::judged_runs(results));
        lines.extend(results.reach().map(Reach::summary));
    }
    lines.extend(super::stand_ins::summary(results, detail));
    let parts = [
        missed(results),
        lines.iter().map(|line| one_line(line) + "\n").collect(),
        notes(&results.caveats),
        notes(other_systems(results).as_slice()),
        warnings(results),
        outcomes(results),
        problems(results),
        rules(results),
        verdict(results, detail),
    ];
    printable(&parts.concat())
}

/// The number of runs that reached each situation.
fn situations(results: &Results) -> String {
    let tally = &results.counts.situations;
    let counts: Vec<_> = tally.iter().map(|one| format!("{} {}", one.name, one.runs)).collect();
    let totals: Vec<_> =
        tally.occurrences().map(|(name, total)| format!("{name} {total}")).collect();
    let reached = counts.len() - tally.unreached().count();
    let heading = format!("situations: {reached} of {} reached; runs per situation", counts.len());
    list(&heading, &counts) + &list("occurrences over all runs", &totals)
}

/// The situations and events that no run had. Each is listed once, under its most specific heading.
fn missed(results: &Results) -> String {
    let (tally, unheard) = (&results.counts.situations, results.unheard_events());
    // A rule without its events cannot reach the situation of the same name.
    let is_unheard = |name: &str| unheard.iter().any(|event| event.decides(name));
    let (mut required, unknown): (Vec<_>, Vec<_>) =
        results.missing().into_iter().partition(|name| tally.of(name).is_some());
    required.retain(|name| !is_unheard(name));
    let optional: Vec<_> =
        tally.unreached().filter(|name| !is_unheard(name) && !required.contains(name)).collect();
    let unexplained: Vec<_> = unheard
        .iter()
        .filter(|event| !results.explains_absence(event))
        .map(ToString::to_string)
        .collect();
    let mut explained = results.rule_in_verdict();
    if results.missing_evidence().is_none() && results.unchecked_fence().is_some() {
        explained = Some(InvariantId::NoStaleEffect.as_str());
    }
    let unwitnessed = unwitnessed_rules(results, explained);
    [
        list("situations never reached", &optional),
        list("not checked, because the rule never received the event", &unexplained),
        unwitnessed.iter().map(|line| ["not checked: ", line, "\n"].concat()).collect(),
        list("REQUIRED and never reached", &required),
        list("REQUIRED but not defined", &unknown),
    ]
    .concat()
}

/// The rules that received their events and still have no witness, with a line for each reason. It omits the one that
/// is `explained` elsewhere.
pub(super) fn unwitnessed_rules(results: &Results, explained: Option<&str>) -> Vec<String> {
    let mut rules_by_reason: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for rule in results.own_rules() {
        if let Some(gap) = results.witness_gap(rule)
            && explained != Some(rule)
            && !results.is_broken(rule)
            && results.silence(rule).is_none()
        {
            rules_by_reason.entry(gap.reason(results.definition.interface)).or_default().push(rule);
        }
    }
    let groups = rules_by_reason.into_iter();
    groups
        .map(|(reason, rules)| one_line(&format!("{}, because {reason}", rules.join(", "))))
        .collect()
}

/// A heading with its items, or nothing if there are none.
fn list(heading: &str, items: &[impl AsRef<str>]) -> String {
    if items.is_empty() { String::new() } else { format!("{heading}:\n{}", wrapped(items)) }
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
        .of_kinds()
        .map(|(kind, tried)| format!("{} {}", kind.name(), tried.runs))
        .collect();
    let runs = counted(results.counts.runs_with_faults, "run");
    list(&format!("faults injected in {runs}; runs per fault"), &injected)
}

/// A `note:` line for each limit of the simulation that qualifies a verdict.
pub(super) fn notes(caveats: &[String]) -> String {
    caveats.iter().map(|caveat| one_line(&format!("note: {caveat}")) + "\n").collect()
}

/// Counts the saved plans that did not run. A few systems are named, because one may have been renamed.
fn other_systems(results: &Results) -> Option<String> {
    const NAMES_MAX: usize = 3;
    let systems = &results.other_systems;
    let plans = counted(systems.values().sum::<u64>(), "saved plan");
    match systems.len() {
        0 => None,
        1..=NAMES_MAX => {
            let names: Vec<_> = systems.keys().map(|name| format!("`{name}`")).collect();
            Some(format!(
                "skipped {plans} of {}. If you renamed this system, change `system` in its plans",
                names.join(", ")
            ))
        }
        count => Some(format!("skipped {plans} of {count} other systems")),
    }
}

fn warnings(results: &Results) -> String {
    results
        .warnings()
        .iter()
        .map(|warning| one_line(&format!("warning: {warning}")) + "\n")
        .collect()
}

/// The outcomes that keep the sweep from passing, and the answers that it has not needed.
fn outcomes(results: &Results) -> String {
    let Some(review) = results.deciding_review() else { return String::new() };
    let mut remarks = Vec::new();
    // A part of the faults does not meet every outcome.
    if results.untried() == 0 && !results.was_interrupted() {
        remarks.extend(review.unused.iter().map(|answer| format!("no run has needed {answer}")));
    }
    remarks.extend(review.problem.iter().map(|problem| format!("not saved for review: {problem}")));
    notes(&remarks) + &review.text()
}

/// The rules that were checked and held.
fn rules(results: &Results) -> String {
    if results.own_rules().is_empty() && results.holds() && !results.lacks_rule() {
        return "no rule was declared, so only assertions, the clients' results and the built-in checks \
                could fail\n"
            .into();
    }
    // A failure ends its run before the other rules, which is no gap.
    let passed = results.counts.runs_with_faults.saturating_sub(results.failures.len() as u64);
    let unskipped_runs = |rule| {
        let skipped = results.counts.observations.activity()?.skipped_runs.get(rule)?;
        Some(passed.saturating_sub(*skipped))
    };
    let names = results.held_rules().into_iter().map(|rule| {
        match results.judged_runs(rule).or(unskipped_runs(rule)) {
            Some(judged) if judged < passed => {
                format!("{rule} (in {judged} of {passed} passing runs)")
            }
            _ => rule.into(),
        }
    });
    let names = one_line(&names.collect::<Vec<_>>().join(", "));
    if names.is_empty() { names } else { format!("rules checked without a failure: {names}\n") }
}

/// A line for each known failure that occurred.
pub(super) fn known(results: &Results) -> impl Iterator<Item = String> {
    let all = counted(results.counts.runs, "run");
    let occurred = results.known().filter(|(_, runs)| *runs > 0);
    occurred.map(move |(known, runs)| format!("KNOWN {known} in {runs} of {all}: {}", known.reason))
}

/// A line for each unusable shard, each saved plan that still fails or tests nothing, and each known failure.
fn problems(results: &Results) -> String {
    let shards = results.shard_problems.iter().map(|problem| format!("INCOMPLETE: {problem}"));
    let failed = results.corpus.iter().filter(|replay| replay.has_failed);
    let plans = failed
        .map(|replay| format!("saved plan {} fails: {}", replay.file.display(), replay.found));
    shards
        .chain(plans)
        .chain(unchecked_plans::lines(results))
        .chain(known(results))
        .map(|line| one_line(&line) + "\n")
        .collect()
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

/// The runs per second.
pub(super) fn rate(results: &Results) -> String {
    let rate = results.runs_per_second();
    let decimals = match rate {
        ..0.1 => 3,
        ..10.0 => 2,
        _ => 0,
    };
    format!("{rate:.decimals$}")
}

/// Without core faults, the statistics are the only measure of a sweep's coverage.
fn has_statistics(results: &Results, detail: Detail) -> bool {
    detail == Detail::Full || core_faults::core_faults(results).is_none()
}

fn effort(results: &Results, detail: Detail) -> String {
    let runs = counted(results.counts.runs, "run");
    let wall_s = results.wall.as_secs_f64();
    if !has_statistics(results, detail) {
        return format!("{runs} in {wall_s:.1} s");
    }
    let events = counted(results.counts.events, "event");
    format!("{runs}, {events} in {wall_s:.1} s, {} runs per second", rate(results))
}

fn verdict(results: &Results, detail: Detail) -> String {
    let Results { definition, counts, planned_runs, .. } = results;
    let runs = counts.runs;
    let heading = format!("{} {}", results.verdict().word(), one_line(&definition.system));
    let effort = effort(results, detail);
    if let Some(reason) = results.missing_evidence() {
        return format!("{effort}; no failure\n{heading}: {}", one_line(&reason));
    }
    if let Some(shard) = results.part().filter(|_| results.holds()) {
        return format!(
            "{effort}; no failure\n{heading}: shard {shard} is complete; `holdover merge` gives the verdict"
        );
    }
    if results.found_nothing() {
        return format!("{effort}; {}", without_failure(results, &heading, detail));
    }
    let mut text = effort + "\n";
    if let Some(tried) = core_faults::tried(results).filter(|_| results.part().is_none()) {
        let _ = writeln!(text, "tried {tried}");
    }
    if let Some((_, first)) = results.divergences.first() {
        let _ = writeln!(
            text,
            "{heading}: {} of {runs} runs are nondeterministic, first seed {}",
            results.divergences.len(),
            first.seed
        );
    }
    if let Some(panic) = results.panic() {
        let _ = writeln!(text, "INCOMPLETE: {panic}");
    } else if matches!(results.ending, Ending::Hung | Ending::Interrupted) {
        let why = if results.was_interrupted() { "interrupted" } else { "a run hung" };
        let _ = writeln!(text, "INCOMPLETE: {why} after {runs} of {planned_runs} runs");
    }
    if results.has_failed_replay() {
        let _ = writeln!(text, "{heading}: a saved plan still fails");
    }
    for symptoms in results.by_cause() {
        let _ = writeln!(text, "{heading}: {}", one_line(&failure_line(results, &symptoms)));
    }
    text.trim_end().into()
}

fn failure_line(results: &Results, Symptoms { worst, others }: &Symptoms<'_>) -> String {
    let site = |run| FailureSite::suffix(results.failure_site(run));
    let harm = match results.worst_harm(worst) {
        Some(Harm::Money) => " (money)",
        Some(Harm::WrongData) => " (wrong data)",
        Some(Harm::LostWork) => " (lost work)",
        Some(Harm::UnrecordedNotification) => " (unrecorded notification)",
        Some(Harm::RepeatedNotification) => " (repeated notification)",
        None => "",
    };
    let test = worst.test.as_ref().map_or_default(|test| format!(", in the test {test}"));
    let doubt =
        if results.is_unconfirmed(worst.run) { "; unconfirmed, so replay its plan" } else { "" };
    let line = format!(
        "{} in {} of {} runs, first in {}{}{harm}{test}{doubt}",
        worst.finding,
        results.failures_like(&worst.finding, worst.run),
        results.counts.runs,
        worst.origin.in_words(),
        site(worst.run)
    );
    if others.is_empty() {
        return line;
    }
    let others: Vec<_> =
        others.iter().map(|other| other.finding.clone() + &site(other.run)).collect();
    format!("{line}; the same cause breaks {}", others.join(" and "))
}

/// The limits of a whole sweep that has found nothing, and then one line with its verdict, coverage and next step.
fn without_failure(results: &Results, heading: &str, detail: Detail) -> String {
    let failure = if known(results).next().is_some() { "new failure" } else { "failure" };
    let mut lines = vec![if has_statistics(results, detail) {
        format!("no {failure}. {}", bound(results))
    } else {
        format!("no {failure}")
    }];
    // A system file states its own, and a note names those that hide an important fault.
    if has_statistics(results, detail) || !results.definition.interface.is_file() {
        lines.push(one_line(&format!("assuming {}", results.definition.assumptions)));
    }
    lines.extend(unchecked_work(results));
    lines.extend(super::databases::unread_stores(results).as_deref().map(one_line));
    let others = core_faults::other_runs(results);
    let claim = match core_faults::core_faults(results) {
        Some(tried) if results.verdict() == Verdict::Holds => format!("{tried}, {others}"),
        Some(_) if results.definition.mix.matrix == 0 && results.tried().0 == 0 => {
            format!("no {failure} in {}", counted(results.counts.runs, "random run"))
        }
        Some(tried) => {
            if detail == Detail::Full {
                lines.push(format!("also tried {others}"));
            }
            format!("no {failure} in {tried}")
        }
        None => format!("no {failure} in {}", counted(results.counts.runs, "run")),
    };
    let reason = results.undecided_part().or_else(|| results.strict_shortfall());
    let limit = match (reason, &results.reservations()[..]) {
        (Some(reason), _) => format!(", but {reason}"),
        (None, []) => String::new(),
        (None, [only]) => format!(", but with {only}"),
        (None, [first, rest @ ..]) => {
            format!(", but with {first}, and {}", counted(rest.len(), "further gap"))
        }
    };
    // That reason has its own remedy.
    let is_cut_off = results.review.open.is_empty() && results.cut_off_check().is_some();
    let next =
        if is_cut_off { String::new() } else { format!(". Next: {}", next_step::of(results)) };
    lines.push(format!("{heading}: {}", one_line(&format!("{claim}{limit}{next}"))));
    lines.join("\n")
}

/// A line for each part of the application that the sweep could not test.
pub(super) fn unchecked_work(results: &Results) -> Vec<String> {
    let mut lines = Vec::new();
    if results.lacks_rule() {
        lines.push(
            "NOT CHECKED: stale, repeated or lost writes, because no rule was declared. The sweep checked only \
             that every client finished without an error, and that no host panicked or hung. Add `.rule(..)` \
             or `ensure!`, or compare a host's rows with `.database(..)`"
                .into(),
        );
    }
    if let Some(reason) = results.unchecked_fence() {
        lines.push(one_line(&format!("NOT CHECKED: no-stale-effect, because {reason}")));
    }
    for MissingReceipt { rule, kind, runs } in results.missing_receipts() {
        lines.push(one_line(&format!(
            "NOT CHECKED: {rule}, because a receipt `{kind}` is missing in {runs}. Either the step never \
             happened, which is a bug, or only its log line is missing. Log it, also after a restart, as \
             \"Missing receipts\" in the manual shows"
        )));
    }
    if let Some(tests) = results.failing_tests() {
        lines.push(format!(
            "NOT CHECKED: {} that failed without faults",
            counted(tests.len(), "test")
        ));
    }
    if results.surviving_state().is_some() {
        lines.push(
            "NOT CHECKED: state that survives in a `static`, which needs `.isolated()`".into(),
        );
    }
    for (host, subject) in results.unread_state() {
        let data = crate::review::unread_data(host, subject);
        lines.push(one_line(&format!("NOT CHECKED: {data}, which holdover could not read")));
    }
    let unreached = results.unreached_stand_ins();
    if !unreached.is_empty() {
        let hosts = one_line(&unreached.join(", "));
        lines.push(format!("NOT CHECKED: the calls to {hosts}, which no run made"));
    }
    lines.extend(results.in_process_clients().into_iter().map(one_line).map(|client| {
        format!("NOT CHECKED: a crash or a retry of the work that {client} does in its own process")
    }));
    lines
}
