//! Text and JSON reports of a repair search.

use std::fmt::{self, Write};

use holdover_harness::report::count::counted;
use holdover_model::check::Judgement;
use holdover_model::design::Design;
use holdover_model::design::change::Change;
use holdover_model::design::edit::{diff, edit};
use holdover_model::repair::{Impossible, Refused, Repair, Repairs};
use holdover_model::trial::Objection;
use serde::Serialize;

use super::phrase::{self, bounds, paragraph};

/// A design file with a repair applied.
#[derive(Clone, Debug, Serialize)]
pub struct Edited {
    /// The whole file.
    pub toml: String,
    /// The diff against the original file.
    pub diff: String,
}

/// The results of a repair search, as edits of the design file.
#[derive(Clone, Debug)]
pub struct Proposal<'a> {
    found: &'a Repairs,
    /// The design to repair, with the demanded claims.
    demanded: &'a Design,
    /// The file with each repair, the cheapest first.
    pub repaired: Vec<Edited>,
    /// The file with the safe fallback, if there is no repair.
    pub safe_answer: Option<Edited>,
}

impl<'a> Proposal<'a> {
    /// Applies each repair to `text`, the source of the design. The claims in `demanded` can differ
    /// from those in `text`.
    ///
    /// # Panics
    ///
    /// Panics if `text` is not a valid design.
    pub fn new(found: &'a Repairs, demanded: &'a Design, text: &str) -> Self {
        let written = Design::from_toml("the design", text).expect("`text` is a valid design");
        let edited = |repair: &Repair| {
            let changes = written.differences(&repair.design);
            let toml = edit(text, &changes).expect("`text` is a valid design");
            Edited { diff: diff(text, &toml), toml }
        };
        let safe_answer = found.impossible.as_ref().and_then(|found| found.safe_answer.as_ref());
        Self {
            found,
            demanded,
            repaired: found.repairs.iter().map(edited).collect(),
            safe_answer: safe_answer.map(edited),
        }
    }

    /// Returns the JSON report, with the edited file and its diff for each repair.
    ///
    /// # Errors
    ///
    /// Returns an error if serialization fails.
    pub fn json(&self) -> Result<serde_json::Value, serde_json::Error> {
        let mut object = serde_json::to_value(self.found)?;
        for (index, edited) in self.repaired.iter().enumerate() {
            add(&mut object["repairs"][index], edited);
        }
        if let Some(edited) = &self.safe_answer {
            add(&mut object["impossible"]["safe_answer"], edited);
        }
        Ok(object)
    }

    /// Formats the changes, costs and diff of a repair or the safe fallback.
    fn changes(&self, repair: &Repair, edited: &Edited) -> String {
        let mut text = String::new();
        for change in &repair.changes {
            let cost = if change.setting.is_claim() {
                "a claim".to_owned()
            } else {
                format!("cost {}", self.demanded.cost(change.setting))
            };
            let _ = writeln!(text, "  {}  ({cost})", phrase::change(*change));
        }
        let runs = match repair.runs {
            0 => String::new(),
            runs => format!(", and {runs} simulated runs"),
        };
        let within = bounds(&repair.within);
        let within = format!("  verified: every interleaving within {within}{runs}");
        text + "\n" + &edited.diff + "\n" + &paragraph(&within, 4) + "\n"
    }

    fn repairs(&self) -> String {
        let found = &self.found.repairs;
        let each = found.iter().zip(&self.repaired).enumerate().map(|(index, (repair, edited))| {
            let changes = counted(repair.changes.len(), "change");
            let title = format!("repair {}: {changes}, cost {}\n", index + 1, repair.cost);
            title + &self.changes(repair, edited)
        });
        each.collect::<Vec<_>>().join("\n")
    }

    /// Explains why there is no repair, and formats the safe fallback.
    fn impossible(&self, found: &Impossible) -> String {
        let design = &self.found.design;
        let mut text = String::new();
        let mut line = |line: String| {
            let _ = writeln!(text, "{}", paragraph(&line, 4));
        };
        line(if found.is_proved {
            format!("{design} CANNOT BE REPAIRED: every allowed combination of changes is unsafe")
        } else {
            format!("{design}: NO REPAIR WAS FOUND: try a higher --changes or --memory-mib")
        });
        for claim in &found.unmet {
            let Change { setting, to } = claim.change;
            let wanted = phrase::change(Change { setting, to: self.demanded.value(setting) });
            let kept = phrase::value(to);
            line(if claim.is_proved {
                format!("  cannot be met: {wanted}; attainable: {kept}")
            } else {
                format!("  undecided: {wanted}; attainable: {kept}")
            });
        }
        for setting in &found.because {
            line(format!("  blocked by fixed setting: {}", phrase::change(*setting)));
        }
        line(format!("  remaining violation: {}", found.violation));
        let (Some(answer), Some(edited)) = (&found.safe_answer, &self.safe_answer) else {
            return text + "no safe fallback was found either\n";
        };
        text + "\nsafe fallback: disable automatic takeover and claim only attainable guarantees\n"
            + &self.changes(answer, edited)
    }
}

impl fmt::Display for Proposal<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Repairs { design, verdict, within, violation, repairs, impossible, .. } = self.found;
        match (verdict, violation) {
            (Judgement::Safe, _) => {
                let within = bounds(within);
                let line = format!("{design}: no repair needed; safe within {within}");
                writeln!(f, "{}", paragraph(&line, 2))?;
            }
            (_, Some(violation)) => {
                let line = paragraph(&format!("  {violation}"), 4);
                writeln!(f, "{design} is BROKEN\n{line}")?;
            }
            (_, None) => {
                let line = format!(
                    "{design}: NOT EXHAUSTED: the check of the original design was interrupted or \
                     needs a higher --memory-mib"
                );
                writeln!(f, "{}", paragraph(&line, 2))?;
            }
        }
        if !repairs.is_empty() {
            writeln!(f, "\n{}", self.repairs())?;
        }
        for refused in &self.found.refused {
            writeln!(f, "\n{}", self::refused(refused))?;
        }
        if let Some(impossible) = impossible {
            writeln!(f, "\n{}", self.impossible(impossible))?;
        }
        write!(f, "{}", summary(self.found))
    }
}

/// Formats a candidate that failed only in simulation.
fn refused(refused: &Refused) -> String {
    let Refused { changes, objection: Objection { violation, replay, .. } } = refused;
    let changes: Vec<_> = changes.iter().map(|change| phrase::change(*change)).collect();
    let what = match changes.as_slice() {
        [] => "original design".to_owned(),
        changes => format!("rejected candidate {}", changes.join(", ")),
    };
    let line = format!("{what}: safe within every bound, but a simulated run breaks {violation}");
    format!("{}\n  {replay}", paragraph(&line, 2))
}

fn summary(found: &Repairs) -> String {
    let mut text = String::new();
    if !found.is_complete {
        let repairs = counted(found.repairs.len(), "repair");
        let line = format!("PARTIAL: interrupted; {repairs} found so far, and more may exist");
        let _ = writeln!(text, "{line}");
    }
    if found.undecided > 0 {
        let candidates = counted(found.undecided, "candidate");
        let line = format!(
            "{candidates} ran out of memory; a higher --memory-mib may find a cheaper repair"
        );
        let _ = writeln!(text, "{}", paragraph(&line, 2));
    }
    if !found.repairs.is_empty() {
        if found.are_all {
            let _ = writeln!(text, "there is no other repair with as few changes");
        }
        let _ = writeln!(text, "the file's name, summary, source and expect fields are unchanged");
    }
    if !found.fixed.is_empty() {
        let fixed: Vec<_> = found.fixed.iter().map(|setting| setting.to_string()).collect();
        let _ = writeln!(text, "{}", paragraph(&format!("fixed: {}", fixed.join(", ")), 2));
    }
    let _ = write!(
        text,
        "candidates: {} checked; searches: {} run, {} reused; {:.1} s",
        found.candidates, found.searches, found.searches_spared, found.seconds
    );
    text
}

fn add(repair: &mut serde_json::Value, edited: &Edited) {
    repair["toml"] = edited.toml.clone().into();
    repair["diff"] = edited.diff.clone().into();
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use holdover_model::check::{Bounds, Budget, Scope};
    use holdover_model::repair::{Options, Progress, repair};

    use super::*;

    #[test]
    fn an_interrupted_search_does_not_call_a_repair_impossible() {
        let text = "fixed = [\"fence\"]\n[fence]\nenforced-at = \"proxy\"\nin-flight-writes = \"left-running\"\n";
        let design = Design::from_toml("ours.toml", text).unwrap();
        let bounds = Bounds { operations: 1, ..Bounds::default() }.with(Budget::Takeovers, 1);
        let scope = || Scope::Own(vec![bounds.clone()]);
        let whole = repair(&design, &Options { scope: scope(), ..Options::default() });
        let report = Proposal::new(&whole, &design, text).to_string();
        assert!(report.contains("CANNOT BE REPAIRED") && !report.contains("PARTIAL"), "{report}");

        let stop = AtomicBool::new(false);
        let progress = |at: Progress| {
            if at.stage != "repairs" {
                stop.store(true, Ordering::Relaxed);
            }
        };
        let options = Options {
            scope: scope(),
            stop: Some(&stop),
            progress: &progress,
            ..Options::default()
        };
        let partial = repair(&design, &options);
        let report = Proposal::new(&partial, &design, text).to_string();
        assert!(report.contains("PARTIAL: interrupted; 0 repairs found so far"), "{report}");
        assert!(!report.contains("CANNOT") && !report.contains("cannot be met"), "{report}");
    }
}
