//! The text report of an audit. Every line with logged text goes through [`block`], which escapes it.

use std::collections::BTreeMap;
use std::time::Duration;

use holdover_audit::{Finding, Gap, RuleResult, RuleStatus, Verdict};
use holdover_cli::progress::roughly;
use holdover_events::text::{one_line, shell_word};
use holdover_harness::report::count::counted;
use holdover_model::invariant::InvariantId;

use super::cited::Cited;
use super::outcome::{Outcome, Standing};

/// The number of entries shown per section. The JSON report has more.
const SHOWN_MAX: usize = 10;

pub(super) const NOTHING_CHECKED: &str = "no rule could be checked";

/// Formats a heading with indented lines, or nothing if there are no lines.
fn block(heading: &str, lines: impl IntoIterator<Item = String>) -> String {
    let lines: Vec<_> = lines.into_iter().map(|line| one_line(&line)).collect();
    if lines.is_empty() {
        return String::new();
    }
    format!("{}\n  {}\n\n", one_line(heading), lines.join("\n  "))
}

/// Formats a block with the first few of `count` lines.
fn section(heading: &str, count: u64, lines: impl Iterator<Item = String>) -> String {
    let more = count.saturating_sub(SHOWN_MAX as u64);
    block(heading, lines.take(SHOWN_MAX).chain((more > 0).then(|| format!("and {more} more"))))
}

/// Formats a finding with the lines that it rests on.
pub(super) fn finding(finding: &Finding, cited: Cited<'_>) -> String {
    let Finding { invariant, verdict, explanation, rests_on, .. } = finding;
    let at = |place| cited.notes.file_line(place).to_string();
    let doubt = match verdict {
        Verdict::Broken => None,
        Verdict::Undetermined { unordered: Some((one, other)) } => Some(format!(
            "The order of {} and {} is unknown. Log `order` to decide it.",
            at(*one),
            at(*other)
        )),
        Verdict::Undetermined { unordered: None } => Some(
            "A missing or redelivered line could also explain this. Log `order` and the events \
             that the rule needs to decide it."
                .into(),
        ),
    };
    let heading = match doubt {
        None => format!("BROKEN {invariant}: {explanation}"),
        Some(_) => format!("UNDETERMINED {invariant}: possibly {explanation}"),
    };
    let width = rests_on.iter().map(|witness| at(witness.place).chars().count()).max().unwrap_or(0);
    let lines = rests_on.iter().map(|witness| {
        let host = witness.host.as_ref().map_or_else(String::new, |host| format!("{host}: "));
        format!("{:width$}  {host}{}", at(witness.place), cited.text(witness))
    });
    block(
        &heading,
        [format!("Rule: {}", invariant.holds_when())].into_iter().chain(doubt).chain(lines),
    )
}

/// Formats the first few findings of each verdict, and at least one for every rule.
pub(super) fn findings(outcome: &Outcome) -> String {
    let all = &outcome.report.findings;
    let mut shown = Vec::new();
    for is_broken in [true, false] {
        let mut rules = Vec::new();
        for one in all.iter().filter(|one| (one.verdict == Verdict::Broken) == is_broken) {
            if rules.len() < SHOWN_MAX || !rules.contains(&one.invariant) {
                rules.push(one.invariant);
                shown.push(finding(one, outcome.cited()));
            }
        }
    }
    if shown.len() < all.len() {
        shown.push(format!("--json lists {} more\n\n", all.len() - shown.len()));
    }
    shown.concat()
}

pub(super) fn status(rule: &RuleResult) -> &'static str {
    match rule.status() {
        RuleStatus::Holds => "holds",
        RuleStatus::Broken => "broken",
        _ => "not checked",
    }
}

/// Explains a rule's status. The text is empty if the rule holds.
pub(super) fn reason(rule: &RuleResult) -> String {
    if rule.violations > 0 {
        return counted(rule.violations, "violation");
    }
    let gaps = &rule.gaps;
    let needs: Vec<_> = gaps.iter().filter_map(Gap::need).collect();
    let partly = (rule.could_fail && !gaps.is_empty()).then(|| "partial check only".to_owned());
    let others = gaps.iter().filter(|gap| gap.need().is_none()).map(ToString::to_string);
    let needs = (!needs.is_empty()).then(|| format!("needs {}", needs.join(", ")));
    partly.into_iter().chain(others).chain(needs).collect::<Vec<_>>().join("; ")
}

/// Formats the rule table, wrapping the last column to the page.
fn rules(outcome: &Outcome) -> String {
    let width = InvariantId::ALL.iter().map(|rule| rule.as_str().len()).max().unwrap_or(0);
    let rows = outcome.rules.iter().flat_map(|rule| {
        let head = format!("{:width$}  {:11}  ", rule.invariant, status(rule));
        let mut page = holdover_cli::page();
        page.columns = page.columns.saturating_sub(head.len() + 2).max(45);
        let heads = [head.clone()].into_iter().chain(std::iter::repeat(" ".repeat(head.len())));
        let reason = page.paragraph("", &reason(rule));
        heads
            .zip(reason.lines())
            .map(|(head, line)| (head + line).trim_end().to_owned())
            .collect::<Vec<_>>()
    });
    block("rules", rows)
}

/// Lists the input that could not be read.
pub(super) fn left_out(outcome: &Outcome) -> String {
    let lines = outcome.unread().into_iter().map(|(at, why)| format!("{at}: {why}"));
    section("not read", outcome.left_out(), lines)
}

/// Lists the names in records that were not understood, and suggests a mapping.
fn mapping(outcome: &Outcome) -> String {
    const NAMES_MAX: usize = 40;
    let Some(survey) = outcome.survey() else { return String::new() };
    let list = |label: &str, names: Vec<&str>| {
        (!names.is_empty())
            .then(|| format!("{label}: {}", names[..names.len().min(NAMES_MAX)].join(", ")))
    };
    let seen = [list("fields", survey.fields()), list("events", survey.events())];
    let flags = survey
        .suggestions()
        .into_iter()
        .map(|(key, value)| format!("--map {key}={}", shell_word(value)));
    block("names seen in unrecognised records", seen.into_iter().flatten())
        + &block("suggested mapping (check it before use)", flags)
}

/// Formats everything after the findings.
pub(super) fn rest(outcome: &Outcome) -> String {
    let Outcome { report, notes, copies, .. } = outcome;
    let mut text = left_out(outcome)
        + &block("files without events", notes.files_without_events())
        + &mapping(outcome);
    if let Some(model) = &outcome.model {
        let wrong = model
            .wrong
            .iter()
            .map(|(place, wrong)| format!("{}: {wrong}", notes.file_line(*place)));
        text += &block(&format!("inconsistent with {}", outcome.design.name), wrong);
        text += &block("not compared with the design", model.unjudged());
    }
    let lines = report.unfinished.iter().map(|unfinished| {
        format!("{}: {}", notes.file_line(unfinished.last.place), unfinished.explanation)
    });
    text += &section("unfinished at the end", report.unfinished_count, lines);
    let lines = report.unknown.iter().map(|unknown| {
        let age = unknown.age_ns.map(|age| format!(" and {}", roughly(Duration::from_nanos(age))));
        let (at, lines) =
            (notes.file_line(unknown.since.place), counted(unknown.lines_since, "line"));
        format!(
            "{at}: {}, {lines}{} ago",
            outcome.cited().text(&unknown.since),
            age.unwrap_or_default()
        )
    });
    text += &section("outcome unknown", report.unknown_count, lines);
    let lines =
        copies.iter().map(|(copy, of)| format!("{} is a copy of {}", copy.display(), of.display()));
    text += &section("read once", copies.len() as u64, lines);
    text += &block("read in reverse, because the newest event comes first", notes.reversed_files());
    if !report.counts.events.is_empty() {
        text += &rules(outcome);
    }
    format!("{text}{}\n{}\n", one_line(&summary(outcome)), one_line(&verdict(outcome)))
}

fn summary(outcome: &Outcome) -> String {
    let counts = &outcome.report.counts;
    let events = format!(
        "{} from {}",
        counted(counts.events.values().sum::<u64>(), "event"),
        counted(counts.hosts, "host")
    );
    let skipped = [
        (counts.repeated, "redelivered line"),
        (outcome.notes.progress().others, "unrelated line"),
    ];
    let skipped = skipped
        .into_iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, noun)| counted(count, noun));
    let remark = match (outcome.is_default, outcome.waits_as_designed) {
        (true, _) => " (the safe default; see --design)",
        (_, true) => ", assuming that the system waits as designed",
        _ => "",
    };
    let design = format!("checked against {}{remark}", outcome.design.name);
    [events].into_iter().chain(skipped).chain([design]).collect::<Vec<_>>().join("; ")
}

fn verdict(outcome: &Outcome) -> String {
    let report = &outcome.report;
    let tally = |all: &BTreeMap<_, u64>| {
        let each = all.iter().map(|(invariant, count)| format!("{invariant} ({count})"));
        each.collect::<Vec<_>>().join(", ")
    };
    let head = match outcome.standing() {
        Standing::Broken => format!("BROKEN {}", tally(&report.broken)),
        Standing::OtherSystem => {
            format!("OTHER SYSTEM the logs are inconsistent with {}", outcome.design.name)
        }
        Standing::Incomplete if outcome.has_checked_any_rule() => {
            "INCOMPLETE no violation is proven".into()
        }
        Standing::Incomplete => format!("INCOMPLETE {NOTHING_CHECKED}"),
        Standing::Holds => "HOLDS".into(),
        Standing::NoEvidence => "NO EVIDENCE".into(),
    };
    let doubts = [
        (!report.undetermined.is_empty())
            .then(|| format!("undetermined: {}", tally(&report.undetermined))),
        (outcome.left_out() > 0).then(|| format!("not read: {}", outcome.left_out())),
        outcome.was_stopped.then(|| "interrupted".into()),
    ];
    [head].into_iter().chain(doubts.into_iter().flatten()).collect::<Vec<_>>().join("; ")
}

pub(super) const NO_EVIDENCE: &str = "no events found in the logs: expected lines such as \
    {\"event\":\"effect-committed\",\"operation_id\":\"op-7\",\"resource\":\"routes\",\"worker\":\"B\",\"epoch\":42}; \
    use --map for other field and event names";
