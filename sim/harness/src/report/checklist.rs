//! The result of a checklist as terminal text, JSON and a Markdown review packet.

use std::fmt::Write as _;

use holdover_events::text::{one_line, printable};
use serde_json::{Value, json};

use super::accept::{self, Saved, classes, example};
use super::summary::notes;
use crate::accept::{Judged, Observation, Review, Status};
use crate::count::counted;
use crate::sweep::system_caveats;

fn rows(review: &Review) -> impl Iterator<Item = (&Judged, &Observation)> {
    review.table.rows.iter().zip(&review.observations)
}

/// Formats the rows as plain text. A failing one has its timeline.
pub fn terminal(review: &Review, saved: &Saved) -> String {
    let table = &review.table;
    let mut text = String::new();
    for (number, (judged, observation)) in (1..).zip(rows(review)) {
        let _ = writeln!(text, "{number}. {}: {}", judged.status.as_str(), judged.row.step);
        let _ = writeln!(text, "   {}", one_line(&observation.summary));
        if judged.status == Status::Fail {
            for line in &observation.timeline {
                let _ = writeln!(text, "     {line}");
            }
        }
        if judged.example.is_some() {
            let _ = writeln!(text, "   run: {}", example(judged, saved));
        }
    }
    for (class, runs, first) in classes(table) {
        let _ = writeln!(text, "FOUND {class} in {}, first in {first}", counted(runs, "run"));
    }
    for note in &review.notes {
        let _ = writeln!(text, "note: {}", one_line(note));
    }
    text += &notes(&system_caveats(&table.acceptance.sweep.system));
    if table.left_out > 0 {
        text += "INCOMPLETE: stopped early\n";
    }
    let count = |status| table.rows.iter().filter(|row| row.status == status).count();
    let _ = write!(
        text,
        "{} {} for the {} checklist: {} pass, {} fail, {} not exercised; {}, {} with findings",
        if review.is_accepted() { "ACCEPTED" } else { "NOT ACCEPTED" },
        one_line(&table.acceptance.sweep.system.name()),
        review.checklist.as_str(),
        count(Status::Pass),
        count(Status::Fail),
        count(Status::NotExercised),
        counted(table.runs, "run"),
        table.findings.len(),
    );
    printable(&text)
}

/// The keys of [`accept::json()`], with `checklist`, `notes`, and each row's `summary` and `timeline`.
pub fn json(review: &Review, saved: &Saved) -> Value {
    let mut report = json!(accept::json(&review.table, saved));
    report["checklist"] = review.checklist.as_str().into();
    report["notes"] = json!(review.notes);
    for (index, observation) in review.observations.iter().enumerate() {
        report["rows"][index]["summary"] = json!(observation.summary);
        report["rows"][index]["timeline"] = json!(observation.timeline);
    }
    report
}

/// Text of the system under test, as one line in which Markdown finds no markup.
fn literal(text: &str) -> String {
    let mut escaped = String::new();
    for letter in one_line(text).chars() {
        if "\\`*_[]<>|&#~!$".contains(letter) {
            escaped.push('\\');
        }
        escaped.push(letter);
    }
    escaped
}

/// Formats the rows and their evidence as a document for review.
pub fn markdown(review: &Review, saved: &Saved) -> String {
    let table = &review.table;
    let system = &table.acceptance.sweep.system;
    let mut text = format!(
        "# The {} checklist for {}: {}\n\n\
         A row passes only if a run produced its evidence. The results describe these runs, and are no proof.\n\n\
         * holdover {}\n* {}\n* digest over all runs: `{}`\n\n\
         | Test step | Evidence required | Result |\n| --- | --- | --- |\n",
        review.checklist.as_str(),
        literal(&system.name()),
        if review.is_accepted() { "accepted" } else { "not accepted" },
        env!("CARGO_PKG_VERSION"),
        counted(table.runs, "run"),
        hex::encode(table.digest),
    );
    for Judged { row, status, .. } in &table.rows {
        let _ = writeln!(text, "| {} | {} | **{}** |", row.step, row.evidence, status.as_str());
    }
    for (number, (judged, observation)) in (1..).zip(rows(review)) {
        let _ = writeln!(text, "\n## {number}. {}: {}\n", judged.row.step, judged.status.as_str());
        let _ = writeln!(text, "{}", literal(&observation.summary));
        let Some(run) = &judged.example else { continue };
        text.push('\n');
        for line in &observation.timeline {
            let _ = writeln!(text, "    {line}");
        }
        let digest = &run.saved.expected.digest;
        let _ = writeln!(
            text,
            "\nRun: {}, with the digest `{digest:.16}`.",
            literal(&example(judged, saved))
        );
    }
    text += "\n## Broken rules\n\n";
    if table.findings.is_empty() {
        text += "None.\n";
    }
    for (class, runs, first) in classes(table) {
        let _ = writeln!(
            text,
            "* {} in {}, first in {}",
            literal(class),
            counted(runs, "run"),
            literal(&first)
        );
    }
    if !table.evidence.rejected.is_empty()
        || table.evidence.collisions + table.evidence.unresolved > 0
    {
        accept::evidence(&mut text, &table.evidence);
    }
    let _ = writeln!(text, "\n## Assumptions\n\n{}.\n", literal(&system.environment().to_string()));
    for note in &review.notes {
        let _ = writeln!(text, "* {}", literal(note));
    }
    text + &notes(&system_caveats(system))
}
