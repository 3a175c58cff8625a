//! Results in GitHub Actions: an annotation at the source line of each failure, and a job summary.

mod workspace;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs::OpenOptions;
use std::io::{self, Write as _};
use std::path::Path;

use holdover_events::text::one_line;

use super::annotation::{self, Place};
use super::case::{Came, Case};
use super::markup::escaped;
use super::{Page, explanation, summary, terminal};
use crate::count::counted;
use crate::sweep::records::SourceRecord;
use crate::sweep::verdict::Verdict;
use crate::sweep::{Results, Shown};
use crate::system::AnySystem;
use workspace::Workspace;

/// The runner discards all of a step's summary if it is larger.
const SUMMARY_BYTES_MAX: usize = 1 << 20;

/// The most characters of one report in a summary.
const REPORT_CHARS_MAX: usize = 20_000;

/// The result of one command or test.
pub struct JobReport {
    failures: Vec<Failure>,
    /// The verdict, with what it rests on.
    closing: String,
    is_partial: bool,
    /// The work that a passing sweep could not check. The log of a green job is rarely read.
    warnings: Vec<String>,
}

struct Failure {
    /// Its case, which has failed.
    case: Case,
    source: Option<SourceRecord>,
}

impl JobReport {
    /// Reports cases that have no source lines.
    pub fn of_cases(cases: &[Case]) -> Self {
        let failed = cases.iter().filter(|case| matches!(case.came, Came::Failed { .. }));
        let failures: Vec<_> =
            failed.map(|case| Failure { case: case.clone(), source: None }).collect();
        let mut closing = format!("{} of {} failed", failures.len(), counted(cases.len(), "check"));
        for case in cases {
            if let Came::Skipped { why } = &case.came {
                let _ = write!(closing, "\nskipped {}: {why}", case.name);
            }
        }
        Self { failures, closing, is_partial: false, warnings: Vec::new() }
    }

    /// Reports a sweep, which has these cases.
    pub fn of_results(results: &Results, cases: &[Case]) -> Self {
        let mut report = Self { closing: results.summary(), ..Self::of_cases(cases) };
        report.is_partial = results.verdict() == Verdict::Partial;
        if report.is_partial {
            report.warnings = summary::unchecked_work(results);
        }
        let mut plans = BTreeSet::new();
        report.failures.retain_mut(|Failure { case, source }| {
            let Came::Failed { file: Some(plan), .. } = &case.came else { return true };
            let class = results.classes.iter().find(|class| class.file.as_ref() == Some(plan));
            let replay = results.corpus.iter().find(|replay| replay.file == *plan);
            *source =
                class.and_then(|class| class.source.clone()).or_else(|| replay?.source.clone());
            // The search may have found a saved plan again.
            plans.insert(plan.clone())
        });
        report
    }

    /// Reports a single run, which has this case.
    pub fn of_run(system: &AnySystem, shown: &Shown, case: &Case) -> Self {
        let mut report = Self::of_cases(std::slice::from_ref(case));
        if let Some((failure, finding)) =
            report.failures.first_mut().zip(shown.run.finding.as_ref())
        {
            failure.source = explanation::source(system, shown);
            let text = terminal::finding_report(system, shown, finding, Page::default());
            if let Came::Failed { file, .. } = &failure.case.came {
                failure.case.came = Came::Failed { why: String::new(), text, file: file.clone() };
            }
        }
        report
    }

    /// Whether any case has failed.
    pub(crate) fn has_failure(&self) -> bool {
        !self.failures.is_empty()
    }

    /// An `::error` command for each failure: at its source line if the workspace has that, or else at its plan.
    /// A `::warning` names each part of the application that a passing sweep could not test.
    pub fn annotations(&self) -> String {
        let workspace = Workspace::current();
        let annotate = |Failure { case, source }: &Failure| {
            let Came::Failed { file: plan, .. } = &case.came else { return None };
            let in_source = source.as_ref().and_then(|source| {
                Some(Place { file: workspace.find(source)?, line: Some(source.line) })
            });
            let at_plan =
                || Some(Place { file: workspace.relative(plan.as_deref()?)?, line: None });
            annotation::line(case, in_source.or_else(at_plan).as_ref())
        };
        let warnings = self.warnings.iter().map(|text| annotation::warning(text));
        self.failures.iter().filter_map(annotate).chain(warnings).collect()
    }

    /// Appends to the step's summary, if it has one.
    ///
    /// # Errors
    ///
    /// Fails if the file that `GITHUB_STEP_SUMMARY` names cannot be written.
    pub fn append_summary(&self) -> io::Result<()> {
        let path = std::env::var_os("GITHUB_STEP_SUMMARY").filter(|path| !path.is_empty());
        let Some(path) = path else { return Ok(()) };
        let mut file = OpenOptions::new().append(true).create(true).open(Path::new(&path))?;
        let used_bytes = usize::try_from(file.metadata()?.len()).unwrap_or(usize::MAX);
        file.write_all(self.summary(SUMMARY_BYTES_MAX.saturating_sub(used_bytes)).as_bytes())
    }

    /// The failures and then the verdict, as far as they fit. Markdown does not apply within these HTML blocks.
    fn summary(&self, bytes_max: usize) -> String {
        let block = |title: &str, text: &str| {
            let dots = if text.chars().count() > REPORT_CHARS_MAX { "..." } else { "" };
            let text = format!("{text:.REPORT_CHARS_MAX$}{dots}");
            format!("<h3>{}</h3>\n\n<pre>{}</pre>\n\n", escaped(&one_line(title)), escaped(&text))
        };
        let heading = if self.has_failure() {
            "holdover: failed"
        } else if self.is_partial {
            "holdover: no failure in a partial search"
        } else {
            "holdover: no failure"
        };
        let closing = block(heading, &self.closing);
        let mut summary = String::new();
        for Failure { case, .. } in &self.failures {
            let failure =
                block(&annotation::title(case), &annotation::message(case).unwrap_or_default());
            if summary.len() + failure.len() + closing.len() <= bytes_max {
                summary += &failure;
            }
        }
        if closing.len() <= bytes_max {
            summary += &closing;
        }
        summary
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_summary_keeps_text_as_text_and_stays_within_its_limit() {
        let came = Came::failed("</pre>\n\n# [a](b) <img src=c>");
        let report = JobReport::of_cases(&[Case::new("shop.rules", "a\n\n*b*", "", came)]);
        let whole = report.summary(SUMMARY_BYTES_MAX);
        let failure = "<h3>shop.rules a\\n\\n*b*</h3>\n\n<pre>&lt;/pre&gt;\n\n# [a](b) &lt;img src=c&gt;</pre>\n\n";
        let closing = "<h3>holdover: failed</h3>\n\n<pre>1 of 1 check failed</pre>\n\n";
        assert_eq!(whole, [failure, closing].concat());
        assert_eq!(report.summary(whole.len() - 1), closing);
        assert_eq!(report.summary(10), "");
    }
}
