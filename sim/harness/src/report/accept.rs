//! Acceptance tables as terminal text, JSON and Markdown.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::PathBuf;

use holdover_events::text::{one_line, printable};
use serde::Serialize;

use super::summary::notes;
use crate::accept::{Evidence, Judged, Status, Table};
use crate::count::counted;
use crate::sweep::system_caveats;

/// The paths of saved example plans, by row name.
pub type Saved = BTreeMap<String, PathBuf>;

/// The table's sections, in order of first appearance.
fn sections(table: &Table) -> Vec<&str> {
    let mut sections: Vec<&str> = Vec::new();
    for judged in &table.rows {
        if !sections.contains(&judged.row.section.as_str()) {
            sections.push(&judged.row.section);
        }
    }
    sections
}

/// Every row of a section, in order.
fn of_section<'a>(table: &'a Table, section: &'a str) -> impl Iterator<Item = &'a Judged> {
    table.rows.iter().filter(move |judged| judged.row.section == section)
}

/// The saved plan or the seed that replays a row's example.
pub(super) fn example(judged: &Judged, saved: &Saved) -> String {
    match (saved.get(&judged.row.name), &judged.example) {
        (Some(path), _) => path.display().to_string(),
        (None, Some(example)) => example.origin.to_string(),
        (None, None) => "none".into(),
    }
}

/// Each class of finding, with its number of runs and its first occurrence.
pub(super) fn classes(table: &Table) -> Vec<(&str, usize, String)> {
    let mut classes: Vec<(&str, usize, String)> = Vec::new();
    for (origin, finding) in &table.findings {
        if let Some((_, runs, _)) = classes.iter_mut().find(|(class, ..)| *class == finding.class())
        {
            *runs += 1;
        } else {
            let first = format!("{origin}: {}", finding.explanation());
            classes.push((finding.class(), 1, first));
        }
    }
    classes
}

/// Formats the table as plain text.
pub fn terminal(table: &Table, saved: &Saved) -> String {
    let mut text = String::new();
    for section in sections(table) {
        let _ = writeln!(text, "{section}");
        for judged in of_section(table, section) {
            let Judged { row, status, runs, .. } = judged;
            let example = example(judged, saved);
            let _ = writeln!(
                text,
                "  {:<13}  {:<38}  {runs:>5} run{}, see {example}",
                status.as_str(),
                row.name,
                if *runs == 1 { "" } else { "s" },
            );
            if let Some(wrong) = &judged.wrong {
                let _ = writeln!(text, "                 {wrong}");
            }
        }
    }
    for (class, runs, first) in classes(table) {
        let _ = writeln!(text, "FOUND {class} in {}, first in {first}", counted(runs, "run"));
    }
    if saved.is_empty() {
        let _ =
            writeln!(text, "use `replay` to rerun a seed, and --save DIR to save the planned runs");
    }
    text += &notes(&system_caveats(&table.acceptance.sweep.system));
    if table.left_out > 0 {
        let _ =
            writeln!(text, "INCOMPLETE: stopped early; {} skipped", counted(table.left_out, "run"));
    }
    let count = |status| table.rows.iter().filter(|row| row.status == status).count();
    let verdict = if table.is_accepted() { "ACCEPTED" } else { "NOT ACCEPTED" };
    let _ = write!(
        text,
        "{verdict} {}: {} pass, {} fail, {} not exercised; {} runs, {} with findings",
        one_line(&table.acceptance.sweep.system.name()),
        count(Status::Pass),
        count(Status::Fail),
        count(Status::NotExercised),
        table.runs,
        table.findings.len(),
    );
    printable(&text)
}

/// The output of `holdover accept --json`.
#[derive(Clone, Debug, Serialize)]
pub struct AcceptReport<'a> {
    /// The holdover version.
    pub version: &'static str,
    /// The system's name.
    pub system: String,
    /// The number of random seeds run in addition to the planned runs.
    pub seeds: u64,
    /// The total number of runs.
    pub runs: u64,
    /// Whether every row passed and no run failed.
    pub accepted: bool,
    /// Every row, in order.
    pub rows: Vec<RowReport<'a>>,
    /// Every failing run.
    pub findings: Vec<FindingReport<'a>>,
    /// The number of runs that reached each situation.
    pub situations: &'a BTreeMap<String, u64>,
    /// Rejected writes, collisions and unresolved operations.
    pub evidence: &'a Evidence,
    /// SHA-256 over the runs' digests.
    pub digest: String,
}

/// One row.
#[derive(Clone, Debug, Serialize)]
pub struct RowReport<'a> {
    /// The section of the table.
    pub section: &'a str,
    /// The name.
    pub name: &'a str,
    /// The test step.
    pub step: &'a str,
    /// The required evidence.
    pub evidence: &'a str,
    /// The result.
    pub status: Status,
    /// The number of runs that exercised the row.
    pub runs: u64,
    /// A run to replay, if any run exercised the row.
    pub example: Option<ExampleReport>,
    /// The reason for a failure.
    pub wrong: Option<&'a str>,
}

/// A run to replay.
#[derive(Clone, Debug, Serialize)]
pub struct ExampleReport {
    /// The origin of the run, such as its seed.
    pub run: String,
    /// Its digest.
    pub digest: String,
    /// The path of its saved plan.
    pub saved: Option<PathBuf>,
}

/// A failing run.
#[derive(Clone, Debug, Serialize)]
pub struct FindingReport<'a> {
    /// The origin of the run, such as its seed.
    pub run: String,
    /// The broken rule or other class of finding.
    pub finding: &'a str,
    /// A one-sentence description.
    pub explanation: String,
}

/// Converts the table to a serialisable report.
pub fn json<'a>(table: &'a Table, saved: &Saved) -> AcceptReport<'a> {
    let row = |judged: &'a Judged| RowReport {
        section: &judged.row.section,
        name: &judged.row.name,
        step: &judged.row.step,
        evidence: &judged.row.evidence,
        status: judged.status,
        runs: judged.runs,
        example: judged.example.as_ref().map(|example| ExampleReport {
            run: example.origin.to_string(),
            digest: example.saved.expected.digest.clone(),
            saved: saved.get(&judged.row.name).cloned(),
        }),
        wrong: judged.wrong.as_deref(),
    };
    AcceptReport {
        version: env!("CARGO_PKG_VERSION"),
        system: table.acceptance.sweep.system.name(),
        seeds: table.acceptance.seeds,
        runs: table.runs,
        accepted: table.is_accepted(),
        rows: table.rows.iter().map(row).collect(),
        findings: table
            .findings
            .iter()
            .map(|(origin, finding)| FindingReport {
                run: origin.to_string(),
                finding: finding.class(),
                explanation: finding.explanation(),
            })
            .collect(),
        situations: &table.situations,
        evidence: &table.evidence,
        digest: hex::encode(table.digest),
    }
}

/// Formats the table and its evidence as a Markdown document for review.
pub fn markdown(table: &Table, saved: &Saved) -> String {
    let acceptance = &table.acceptance;
    let verdict = if table.is_accepted() { "accepted" } else { "not accepted" };
    let mut text = format!(
        "# Acceptance of `{}`: {verdict}\n\n\
         A row passes if at least one run exercised it and every such run produced the required \
         evidence. Missing evidence is a failure.\n\n\
         * holdover {}\n* {} runs: {} planned for the rows, and seeds 0 to {}\n\
         * digest over all runs: `{}`\n* profile: {}\n",
        acceptance.sweep.system.name(),
        env!("CARGO_PKG_VERSION"),
        table.runs,
        acceptance.rows.iter().map(|row| row.runs.len()).sum::<usize>(),
        acceptance.seeds.saturating_sub(1),
        hex::encode(table.digest),
        acceptance.sweep.profile,
    );
    for section in sections(table) {
        let _ = writeln!(
            text,
            "\n## {section}\n\n| test step | evidence required | result | runs | example | digest |\n\
             | --- | --- | --- | --- | --- | --- |"
        );
        for judged in of_section(table, section) {
            let Judged { row, status, runs, .. } = judged;
            let digest = judged.example.as_ref().map_or("", |one| &one.saved.expected.digest[..16]);
            let _ = writeln!(
                text,
                "| {} | {} | **{}** | {runs} | {} | `{digest}` |",
                row.step,
                row.evidence,
                status.as_str(),
                example(judged, saved),
            );
        }
        for judged in of_section(table, section) {
            if let Some(wrong) = &judged.wrong {
                let _ = writeln!(text, "\n{}: {wrong}.", judged.row.step);
            }
        }
    }
    findings(&mut text, table);
    evidence(&mut text, &table.evidence);
    text.push_str("\n## Situations\n\n| situation | runs |\n| --- | --- |\n");
    for (name, runs) in &table.situations {
        let runs = if *runs == 0 { "**never reached**".into() } else { runs.to_string() };
        let _ = writeln!(text, "| {name} | {runs} |");
    }
    let _ = write!(text, "\n## Assumptions\n\n{}.\n", acceptance.sweep.guide.environment());
    let _ = write!(text, "\n{}", notes(&system_caveats(&acceptance.sweep.system)));
    if let Some(about) = acceptance.sweep.system.about() {
        let _ = write!(text, "\n{about}");
    }
    text
}

fn findings(text: &mut String, table: &Table) {
    let Table { findings, runs, .. } = table;
    let _ = writeln!(text, "\n## Findings\n");
    if findings.is_empty() {
        let _ = writeln!(
            text,
            "None in {runs} runs. This is evidence about these runs only, not a proof."
        );
    }
    for (class, runs, first) in classes(table) {
        let _ = writeln!(text, "* `{class}` in {}, first in {first}", counted(runs, "run"));
    }
}

pub(super) fn evidence(text: &mut String, evidence: &Evidence) {
    text.push_str("\n## Rejected writes\n\n");
    if evidence.rejected.is_empty() {
        text.push_str("None.\n");
    }
    for (reason, count) in &evidence.rejected {
        let _ = writeln!(text, "* {reason}: {count}");
    }
    let _ = writeln!(text, "\n## Collision receipts\n\n{} in total.", evidence.collisions);
    for collision in &evidence.collision_receipts {
        let receipt = &collision.receipt;
        let _ = writeln!(
            text,
            "\n```yaml\ncollision_receipt: # {}\n  conflicting_operation_id: {}\n  \
             first_intent_hash: {}\n  second_intent_hash: {}\n  first_target: {}\n  \
             second_target: {}\n  dispatch_blocked: {}\n  decision: human_review_required\n```",
            collision.run,
            receipt.conflicting_operation_id,
            receipt.first_intent_hash,
            receipt.second_intent_hash,
            receipt.first_target,
            receipt.second_target,
            receipt.dispatch_blocked,
        );
    }
    let _ = writeln!(
        text,
        "\n## Unresolved outcomes\n\n{} in total. None of them counts as a pass.",
        evidence.unresolved
    );
    for one in &evidence.unresolved_operations {
        let status = one.status.map_or("not in any ledger", |status| status.as_str());
        let _ = writeln!(text, "* {} in {}: {status}", one.operation_id, one.run);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::accept::Acceptance;
    use crate::row::Row;
    use crate::situation::Situation;

    #[test]
    fn every_format_reports_missing_evidence() {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async { holdover_engine::emit("order") });
        });
        let orders = Situation::on::<&str>("orders", "A buyer orders.");
        let pays = Situation::on::<u32>("pays", "A buyer pays.");
        let rows = vec![Row::new("payment", "Order", "Receipt", orders, pays)];
        let table = Acceptance { rows, ..Acceptance::new(shop.sweep()).seeds(3) }.run().unwrap();
        let saved = Saved::from([("payment".into(), "payment.toml".into())]);

        let text = terminal(&table, &saved);
        for part in ["3 runs, see payment.toml", "\nnote: ", "NOT ACCEPTED shop: 0 pass, 1 fail"] {
            assert!(text.contains(part), "{text}");
        }
        assert_eq!(json(&table, &saved).rows[0].wrong, Some("the required evidence is missing"));
        assert!(markdown(&table, &saved).contains("| Order | Receipt | **fail** | 3 |"));
    }
}
