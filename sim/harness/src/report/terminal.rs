//! Plain-text reports of sweeps and replays.
//!
//! Control characters and CI commands in user-supplied text are escaped.

use std::fmt::Write;
use std::path::Path;
use std::time::Duration;

use holdover_events::text::{one_line, printable};

use crate::count::counted;
use crate::evidence::Secrets;
use crate::interface::Interface;
use crate::plan::{Expected, Plan};
use crate::report::explanation::Analysis;
use crate::report::page::Ink;
use crate::report::summary::notes;
use crate::report::transcript::Transcript;
use crate::report::{Page, timeline};
use crate::rule::Demand;
use crate::rule::Explanation;
use crate::rule::witness::Witnesses;
use crate::run::{FailureSite, Finding};
use crate::search::Origin;
use crate::sweep::divergence::Clues;
use crate::sweep::records::{ClassRecord, ReplayRecord, Shrinking};
use crate::sweep::{
    Divergence, Example, Outcome, Replayed, Results, Shown, Standing, Sweep, is_unheard,
    system_caveats,
};
use crate::system::AnySystem;
use crate::trace::conversation::{EPISODES_MAX, nearest_faults};
use crate::world::ReceiptSites;

/// The lines of a failure's report that has requests or output.
const REPORT_LINES_MAX: usize = 60;

/// The lines around the sections of a report: the timeline's heading, the digest, the site, the statistics and
/// the replay instructions.
const FRAME_LINES: usize = 10;

/// The lines that a timeline gets, however long the rest of its report is.
const TIMELINE_LINES_MIN: usize = 14;

/// The most faults listed in a failure's plan.
const FAULTS_MAX: usize = 6;

/// The first line of a sweep's output: the system, the number of runs and the first seed.
pub fn headline(sweep: &Sweep) -> String {
    headline_with_length(sweep, &counted(sweep.run_count(), "run"))
}

/// The [`headline`] of a sweep that only time limits.
#[doc(hidden)]
pub fn timed_headline(sweep: &Sweep, budget: Duration) -> String {
    headline_with_length(sweep, &format!("for {budget:?}"))
}

fn headline_with_length(sweep: &Sweep, length: &str) -> String {
    format!(
        "holdover {}: sweeping {}, {length} from seed {}, {}",
        env!("CARGO_PKG_VERSION"),
        one_line(&sweep.system.name()),
        sweep.seeds.start,
        counted(sweep.jobs, "job")
    )
}

/// The search parameters of a sweep, for verbose output.
pub fn parameters(sweep: &Sweep) -> String {
    let search = sweep.search();
    let matrix = search.matrix();
    let matrix = match matrix.cells() {
        0 => String::new(),
        cells => format!(
            " matrix={cells} (cells: {} without a fault, {} with one, {} with two, {} with three)",
            matrix.cells_with(0),
            matrix.cells_with(1),
            matrix.cells_with(2),
            matrix.cells_with(3),
        ),
    };
    format!(
        "parameters: seeds={}..{} mix={}{matrix} jobs={} {}",
        sweep.seeds.start, sweep.seeds.end, sweep.mix, sweep.jobs, sweep.profile,
    )
}

/// Describes a plan, indented by two spaces.
pub fn plan(system: &AnySystem, plan: &Plan) -> String {
    indented(&system.tell(plan))
}

fn indented(lines: &str) -> String {
    let lines: Vec<_> = lines.lines().map(|line| format!("  {line}")).collect();
    printable(&lines.join("\n")) + "\n"
}

/// Reports one class of failures: its count, how it was shrunk, and its example as in [`failure`].
pub fn example(example: &Example, outcome: &Outcome, again: &str, page: Page) -> String {
    let system = &outcome.sweep.system;
    let site = outcome.observations.failure_site(example.run);
    let same = outcome.failures.iter().filter(|failure| {
        failure.finding.class() == example.class.finding
            && outcome.observations.failure_site(failure.run) == site
    });
    let remark = site_line(site) + &shrinking(&ClassRecord::of(system, example), same.count());
    let details = failure_details(system, &example.shown, page);
    failure_report(&example.shown.saved.expected, example.origin, &remark, &details, again, page)
}

impl Results {
    /// Like [`example`], for one of these results' classes.
    pub fn class_report(&self, class: &ClassRecord, again: &str, page: Page) -> String {
        let remark = site_line(self.failure_site(class.run))
            + &shrinking(class, self.failures_like(&class.class.finding, class.run));
        let story = class.story.as_deref().unwrap_or_default();
        // A failure that was not run again has only what its rule says.
        let details = if class.is_explained {
            story.into()
        } else {
            let Explanation { steps, remedies, .. } = &class.expected.explanation;
            steps_section(steps, &[], page) + &remedy_section(remedies, page) + story
        };
        failure_report(&class.expected, class.origin, &remark, &details, again, page)
    }

    /// One line in place of the report, if a class is only a further symptom of another failure.
    #[doc(hidden)]
    pub fn symptom_report(&self, class: &ClassRecord) -> Option<String> {
        self.is_further_symptom(class.run).then(|| {
            let site = FailureSite::suffix(self.failure_site(class.run));
            let rule = &class.class.finding;
            one_line(&format!(
                "{rule}{site} has the same cause as a failure above. Its replay has its own report."
            ))
        })
    }

    /// Reports the first nondeterministic run, if any.
    pub fn divergence_report(&self) -> Option<String> {
        self.divergences.first().map(|(_, first)| {
            if let Some(change) = self.source_change() {
                return printable(&format!("DIVERGES {}\n{change}.", first.explanation));
            }
            divergence_report(&first.explanation, first.clues, self.definition.interface)
        })
    }
}

fn site_line(site: Option<&FailureSite>) -> String {
    site.map_or_default(|site| one_line(&format!("site: {site}")) + "\n")
}

/// Describes how a class was shrunk, if it was. Its finding occurred `failures` times.
fn shrinking(record: &ClassRecord, failures: usize) -> String {
    let ClassRecord { class, count, size, shrinking, .. } = record;
    let Some(Shrinking { size_before, runs, wall, is_finished }) = *shrinking else {
        return String::new();
    };
    let work = match size_before.workload_lines {
        0 => String::new(),
        more => format!(", {} to {}", counted(more, "workload line"), size.workload_lines),
    };
    format!(
        "class: {class}; {count} of {}\n\
         shrunk: {} to {}{work}, in {}, {:.1} s{}\n",
        counted(failures, "failure"),
        counted(size_before.faults, "fault"),
        size.faults,
        counted(runs, "run"),
        wall.as_secs_f64(),
        if is_finished { "" } else { "; stopped at the shrinking budget" },
    )
}

/// Reports a failure: its consequence, steps, remedy, timeline and plan, then the replay instructions in
/// `again`.
pub fn failure(
    system: &AnySystem,
    shown: &Shown,
    origin: Origin,
    again: &str,
    page: Page,
) -> String {
    failure_report(
        &shown.saved.expected,
        origin,
        "",
        &failure_details(system, shown, page),
        again,
        page,
    )
}

/// Reports what a run has found now, which may differ from what its plan has saved.
pub(super) fn finding_report(
    system: &AnySystem,
    shown: &Shown,
    finding: &Finding,
    page: Page,
) -> String {
    consequence(finding.class(), &finding.parts(), page) + &run_details(system, shown, page)
}

/// The records of saved plans. Each that has failed again has its report and source line, which cost a run.
#[doc(hidden)]
pub fn explain_corpus(system: &AnySystem, replayed: &[Replayed]) -> Vec<ReplayRecord> {
    let mut records: Vec<_> = replayed.iter().map(ReplayRecord::of).collect();
    for (record, Replayed { shown, .. }) in records.iter_mut().zip(replayed) {
        if let Some(finding) = &shown.run.finding
            && record.has_failed
        {
            record.report = finding_report(system, shown, finding, Page::default());
            record.source = super::explanation::source(system, shown);
        }
    }
    records
}

fn failure_report(
    expected: &Expected,
    origin: Origin,
    remark: &str,
    details: &str,
    again: &str,
    page: Page,
) -> String {
    let head = consequence(&expected.finding, &expected.explanation, page);
    let remark = page.lines(&format!("found in {}\n{remark}", origin.in_words()));
    format!("{head}{details}{remark}{}\n", printable(again))
}

/// The first section of a failure's report: what is wrong, and the evidence.
fn consequence(rule: &str, explanation: &Explanation, page: Page) -> String {
    let (consequence, evidence) = explanation.head();
    let failed = page.ink(Ink::Finding, "FAILED");
    // Colour after wrapping, because wrapping escapes control characters.
    let head =
        page.paragraph("", &format!("FAILED {rule}: {consequence}")).replacen("FAILED", &failed, 1);
    format!("{head}{}\n", page.lines(&evidence))
}

fn steps_section(steps: &[impl AsRef<str>], notes: &[String], page: Page) -> String {
    let steps =
        (1..).zip(steps).map(|(number, step)| page.item(&format!("  {number}. "), step.as_ref()));
    section("what happened", steps.chain(notes.iter().map(|note| page.paragraph("  ", note))))
}

fn versions_section(versions: &[String], page: Page) -> String {
    let Some((heading, lines)) = versions.split_first() else { return String::new() };
    section(&printable(heading), lines.iter().map(|line| page.item("  - ", line)))
}

fn remedy_section(remedies: &[String], page: Page) -> String {
    let marker = if remedies.len() > 1 { "  - " } else { "  " };
    section("how to fix it", remedies.iter().map(|remedy| page.item(marker, remedy)))
}

/// A heading, its lines and a blank line, or nothing if there are no lines.
fn section(heading: &str, lines: impl IntoIterator<Item = String>) -> String {
    let lines: String = lines.into_iter().collect();
    if lines.is_empty() { lines } else { format!("{heading}\n{lines}\n") }
}

/// The part of a failure's report that needs the system.
pub(super) fn failure_details(system: &AnySystem, shown: &Shown, page: Page) -> String {
    let mut text =
        format!("{}digest {}\n", run_details(system, shown, page), shown.saved.expected.digest);
    if let Some(divergence) = &shown.divergence {
        text.push_str(&page.paragraph("", &divergence_of(system, divergence)));
    }
    text
}

/// The steps, remedies, timeline and plan of a run.
fn run_details(system: &AnySystem, shown: &Shown, page: Page) -> String {
    let Analysis { evidence, transcript, steps, notes, statement, advice } =
        &*Analysis::of(system, shown);
    let finding = shown.run.finding.as_ref();
    let explanation = finding.map_or_default(Finding::parts);
    let remedies = [&explanation.remedies[..], advice].concat();
    let stuck = transcript.stuck.iter().map(|line| page.lines(&indented(line)));
    let story = steps_section(steps, notes, page)
        + &versions_section(&transcript.versions, page)
        + &section("stuck", stuck)
        + &remedy_section(&remedies, page);
    let mut plan =
        section("plan", [page.lines(&plan_by_relevance(system, shown, transcript, evidence))]);
    plan.extend(statement.iter().map(|statement| page.paragraph("", statement)));
    let head = consequence(finding.map_or("", Finding::class), &explanation, page);
    let other_lines =
        [&head, &story, &plan].map(|text| text.lines().count()).iter().sum::<usize>() + FRAME_LINES;
    let lines_max = REPORT_LINES_MAX.saturating_sub(other_lines).max(TIMELINE_LINES_MIN);
    let timeline = timeline::in_report(&shown.run, evidence, transcript, page, lines_max);
    format!("{story}timeline\n{timeline}\n{plan}")
}

/// Describes a plan. If it has more faults than an explanation covers, only the nearest to the evidence are
/// listed.
fn plan_by_relevance(
    system: &AnySystem,
    shown: &Shown,
    transcript: &Transcript,
    evidence: &[usize],
) -> String {
    let (plan, run) = (&shown.saved.plan, &shown.run);
    if plan.faults.len() <= EPISODES_MAX || run.finding.is_none() {
        return indented(&system.describe(plan, &transcript.labels));
    }
    let nearest = nearest_faults(plan, run, evidence, &transcript.fault_ends_ns);
    let mut order: Vec<_> = (0..plan.faults.len()).collect();
    order.sort_by_key(|index| {
        let place =
            nearest.iter().position(|fired| run.faults_fired[*fired].plan_index == Some(*index));
        place.unwrap_or(usize::MAX)
    });
    let faults = order.iter().take(FAULTS_MAX).map(|index| plan.faults[*index].clone()).collect();
    let mut text = system.describe(&Plan { faults, ..plan.clone() }, &transcript.labels);
    if let more @ 1.. = plan.faults.len().saturating_sub(FAULTS_MAX) {
        let _ = writeln!(text, "and {}, further from the evidence", counted(more, "more fault"));
    }
    indented(&text)
}

pub(super) fn divergence_of(system: &AnySystem, divergence: &Divergence) -> String {
    let advice = crate::sweep::divergence::advice(system).map(|advice| format!(". {advice}"));
    let advice = advice.unwrap_or_default();
    divergence_report(&format!("{divergence}{advice}"), divergence.clues(), system.interface())
}

fn divergence_report(divergence: &str, clues: Clues, interface: Interface) -> String {
    let causes = clues.causes(interface);
    printable(&format!(
        "DIVERGES {divergence}\n{causes} Replays are unreliable until this is fixed."
    ))
}

/// Summarises a sweep: injected faults, coverage, [caveats](Outcome::caveats) and the verdict.
pub fn summary(outcome: &Outcome) -> String {
    Results::of(outcome).verbose_summary()
}

/// Reports a replay. If the plan came from a `file`, compares the result with the saved one.
pub fn replay(system: &AnySystem, shown: &Shown, file: Option<&Path>, page: Page) -> String {
    let Shown { saved, run, divergence, .. } = shown;
    let mut text = match &run.finding {
        Some(finding) => finding_report(system, shown, finding, page),
        None => run_details(system, shown, page),
    };
    text += &page.lines(&notes(&system_caveats(system)));
    text += &printable(&shown.review.text());
    let is_unchecked = shown.is_stale() || divergence.is_some();
    let held = if is_unchecked {
        "not checked"
    } else if shown.is_known() {
        "a known failure"
    } else if !shown.review.bugs.is_empty() {
        "an outcome that is marked as a bug"
    } else if !shown.review.open.is_empty() {
        "an outcome that needs review"
    } else {
        "everything held"
    };
    let verdict = run.finding.as_ref().map_or(held, |finding| finding.class());
    let _ = writeln!(text, "digest {}\nverdict {}", hex::encode(run.digest), one_line(verdict));
    if let Some(divergence) = divergence {
        text.push_str(&page.paragraph("", &divergence_of(system, divergence)));
    }
    if file.is_none() {
        return text;
    }
    if saved.is_handwritten() {
        return text + &page.lines(&handwritten_gaps(system, shown));
    }
    if let Some(warning) = saved.program_warning() {
        text += &page.paragraph("", &warning);
    }
    let expected = &saved.expected;
    let digest = if shown.has_same_digest() { "same digest" } else { "different digest" };
    let verdict = if shown.has_same_verdict() { "same verdict" } else { "different verdict" };
    let _ = write!(text, "{digest}, {verdict}; saved by version {}", one_line(&expected.version));
    if !shown.has_same_digest() {
        text += &one_line(&format!(" (digest {}, finding {})", expected.digest, expected.finding));
    }
    text.push('\n');
    if let Some(examination) = shown.examination() {
        text += &page.paragraph("", &examination.to_string());
    }
    text
}

/// The things that a handwritten plan did not test although it held.
fn handwritten_gaps(system: &AnySystem, shown: &Shown) -> String {
    let rules = system.rules(&shown.saved.plan.work).unwrap_or_default();
    // The records of a finished run are already masked.
    let witnesses = Witnesses::of(
        rules.claims(),
        &shown.run.records,
        &ReceiptSites::default(),
        &Secrets::default(),
    );
    let mut gaps = Vec::new();
    if shown.run.finding.is_none() {
        for Demand { name, .. } in rules.demands() {
            let reason = if is_unheard(&shown.run, &name) {
                Some("it never received its event".into())
            } else {
                witnesses.gap(&name).map(|gap| gap.reason(system.interface()))
            };
            gaps.extend(reason.map(|reason| format!("rule {name}: not checked, because {reason}")));
        }
    }
    gaps.extend(shown.examination().map(|stale| stale.to_string()));
    gaps.iter().map(|line| one_line(line) + "\n").collect()
}

/// Reports replayed plans as a table, followed by the number that reproduced.
pub fn corpus(replayed: &[Replayed]) -> String {
    let name = |replayed: &Replayed| one_line(&replayed.file.to_string_lossy());
    let width = |text: &dyn Fn(&Replayed) -> String, heading: &str| {
        replayed.iter().map(|one| text(one).len()).fold(heading.len(), usize::max)
    };
    let expected = |replayed: &Replayed| one_line(&replayed.shown.saved.expected.finding);
    let found = |replayed: &Replayed| one_line(replayed.shown.found());
    let widths = [width(&name, "plan"), width(&expected, "expected"), width(&found, "found")];
    let [plan, expect, find] = widths;
    let mut text = format!(
        "{:plan$}  {:expect$}  {:find$}  {:7}  run\n",
        "plan", "expected", "found", "version"
    );
    for one in replayed {
        let _ = writeln!(
            text,
            "{:plan$}  {:expect$}  {:find$}  {:7}  {}",
            name(one),
            expected(one),
            found(one),
            one_line(&one.shown.saved.expected.version),
            one.label(),
        );
        // The row already shows that an unchanged run fails.
        if let Some(examination) =
            one.shown.examination().filter(|_| one.standing() != Standing::Same)
        {
            let _ = writeln!(text, "  {examination}");
        }
        if let Some(warning) = one.shown.saved.program_warning() {
            let _ = writeln!(text, "  {warning}");
        }
        text += &printable(&one.shown.review.text());
    }
    let saved = replayed.iter().filter(|one| !one.shown.saved.is_handwritten());
    let count = |standing| saved.clone().filter(|one| one.standing() == standing).count();
    let refound = replayed.iter().filter(|one| one.standing().is_refound()).count();
    let _ = write!(text, "{refound} of {} plans reproduce their verdict", replayed.len());
    if let now @ 1.. = count(Standing::HoldsNow) {
        let _ = write!(text, "; {now} hold now");
    }
    if let open @ 1.. = replayed.iter().filter(|one| !one.shown.review.passes()).count() {
        let _ =
            write!(text, "; {open} with an outcome that is not accepted: see `holdover review`");
    }
    // Refreshing a plan from another architecture would only make it stale there.
    let native =
        saved.clone().filter(|one| one.shown.saved.provenance.other_architecture().is_none());
    match native.filter(|one| one.standing() == Standing::StaleDigest).count() {
        0 => {}
        stale => {
            let _ = write!(
                text,
                "; {stale} with a stale digest, because the code has changed: refresh with \
                 `replay --all --update`"
            );
        }
    }
    printable(&text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::situation;
    use crate::world::Sight;

    #[test]
    fn every_verdict_has_its_caveats() {
        for result in [Ok(()), Err("sold out")] {
            let shop = crate::system("shop", move |world| {
                world.client("buyer", move || async move {
                    holdover_engine::emit("order");
                    result
                });
            });
            let outcome = shop.sweep().runs(1).run();
            assert_eq!(outcome.holds(), result.is_ok());
            let note = format!("note: {}", outcome.caveats()[0]);
            assert!(summary(&outcome).contains(&note));
            assert!(crate::report::html::sweep(&outcome, &[]).contains(&note));
        }
    }

    #[test]
    fn an_undefined_situation_is_reported_apart_from_an_unreached_one() {
        let shop = crate::system("shop", |world| world.client("buyer", || async {}));
        let down = situation!("till-down", "The till crashes.", Sight::Down { host: "till", .. });
        let sweep = shop.situation(down).sweep().runs(1).require(["till-down", "til-down"]);
        let told = summary(&sweep.run());
        assert!(told.contains("never reached:\n  till-down\n"), "{told}");
        assert!(told.contains("not defined:\n  til-down\n"), "{told}");
    }
}
